--- The rules of durability for c/uv/traced.lua. Each state that a power loss could leave is recovered as a start would
--- recover it, and compared with what the server has promised. `self` is a tests.Traced.
local file = require("support.file")
local sorted_keys = require("zklua.base.sorted_keys")
local store = require("zklua_testing").store
local uv = require("luv")

local EMPTY_NODES = 4
local COUNTER = 0xffffffff

-- --- what a start would find ----------------------------------------------------------------------------------------

local recovered, on_disk = {}, {}

--- Changes the files in `directory` to those of `state`.
local function put(directory, state)
  local before = on_disk[directory] or {}
  local old = sorted_keys(before)
  for i = #old, 1, -1 do
    if before[old[i]] ~= state[old[i]] then
      assert(os.remove(directory .. old[i]:sub(2)))
    end
  end
  for _, path in ipairs(sorted_keys(state)) do
    if state[path] == true and not before[path] then
      assert(uv.fs_mkdir(directory .. path:sub(2), tonumber("700", 8)))
    elseif state[path] ~= before[path] then
      file.write(directory .. path:sub(2), state[path])
    end
  end
  on_disk[directory] = state
end

local function snapshots_of(self, state)
  local list = {}
  for path in pairs(state) do
    local zxid = path:sub(1, #self.data) == self.data and path:match("^/version%-2/snapshot%.(%x+)$", #self.data + 1)
    list[#list + 1] = zxid and { path = path, zxid = tonumber(zxid, 16) } or nil
  end
  table.sort(list, function(a, b) return a.zxid < b.zxid end)
  return list
end

local function recover(self, state)
  local key = self.disk.key(state)
  if not key:find("/log%.") and not key:find("/snapshot%.") then
    return { zxid = 0, nodes = EMPTY_NODES }
  elseif not recovered[key] then
    local copy = self.dir .. "/recovered"
    put(copy, state)
    local status, report, found = store.check_server({ directory = copy .. self.data:sub(2),
      log_directory = copy .. self.log_data:sub(2) })
    recovered[key] = { failure = status ~= 0 and report.text, zxid = tonumber(found.zxid or 0), nodes = found.nodes }
  end
  return recovered[key]
end

-- --- the rules ------------------------------------------------------------------------------------------------------

local function demand(condition, format, ...)
  if not condition then
    error(format:format(...), 0)
  end
end

--- Whether the data is the history of a leader of `epoch` or later, up to `zxid` at least.
local function holds(self, found, zxid, epoch)
  for led, history in pairs(self.histories) do
    if led >= epoch and history.nodes[zxid] and history.nodes[found.zxid] == found.nodes then
      return found.zxid >= zxid
    end
  end
  return not next(self.histories) and found.zxid >= zxid
end

local function contains(state, pattern, text)
  for path, content in pairs(state) do
    if content ~= true and content:find(text, 1, true) and path:find(pattern) then
      return true
    end
  end
end

--- Purging keeps three snapshots, and the logs that the oldest remaining one needs.
local function check_retention(self, state, snapshots)
  demand(not self.has_purged or #snapshots >= 3, "only %d snapshots are left after a purge", #snapshots)
  local older = {}
  for path, content in pairs(state) do
    older[path] = content
  end
  for i = 2, #snapshots do
    older[snapshots[i].path] = nil
  end
  local found = recover(self, older)
  demand(not found.failure and found.zxid >= self.promised.zxid, "the oldest snapshot lacks its logs: %s",
    found.failure)
end

local function check_state(self, state)
  local found, promised, snapshots = recover(self, state), self.promised, snapshots_of(self, state)
  demand(not found.failure or self.may_mismatch and found.failure:find("inconsistent"), "a start fails: %s",
    found.failure)
  demand(found.failure or holds(self, found, promised.zxid, 0), "zxid 0x%x was acknowledged, but a start finds 0x%x "
    .. "with %d nodes", promised.zxid, found.zxid, found.nodes)
  demand(promised.zxid == 0 or #snapshots > 0, "there is no snapshot, which Apache ZooKeeper needs")
  local accepted = tonumber(state[self.data .. "/version-2/acceptedEpoch"] or 0)
  local current = tonumber(state[self.data .. "/version-2/currentEpoch"] or 0)
  demand(accepted >= promised.accepted, "epoch %d was accepted, but acceptedEpoch is %d", promised.accepted, accepted)
  demand(current >= promised.current, "epoch %d was announced, but currentEpoch is %d", promised.current, current)
  local history = self.histories[current]
  demand(not history or found.failure or holds(self, found, history.start, current),
    "currentEpoch is %d, but the data at zxid 0x%x is not the history of that epoch", current, found.zxid)
  for text, pattern in pairs(promised.texts) do
    demand(contains(state, pattern, text), "no file that matches %s contains %q", pattern, text)
  end
  if not self.is_member and #snapshots > 1 or self.has_purged then
    check_retention(self, state, snapshots)
  end
end

--- What a start would find of the synced data.
---@return { zxid: integer, nodes: integer }
local function recover_synced(self)
  return recover(self, self.disk:possible()[1])
end

--- Checks the rules now.
local function check(self)
  for _, state in ipairs(self.is_repeating and {} or self.disk:possible()) do
    local ok, failure = pcall(check_state, self, state)
    demand(ok, "%s\nif a power loss leaves only: %s", failure, ok or table.concat(sorted_keys(state), " "))
  end
end

local function check_rename(self, call)
  demand(self.disk:is_synced(call.path), "%s is renamed before it is synced", call.path)
  local zxid = tonumber(call.other:match("/snapshot%.(%x+)$") or "0", 16)
  if zxid & COUNTER > 0 and zxid ~= self.received_zxid then
    demand(self:recovered().zxid >= zxid, "%s is ahead of the synced log", call.other)
  end
end

return { EMPTY_NODES = EMPTY_NODES, check = check, check_rename = check_rename, demand = demand, put = put,
  recovered = recover_synced }
