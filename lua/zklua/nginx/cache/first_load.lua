--- What a worker's reads do until a cached subtree has been loaded from ZooKeeper.
---
--- During the worker's first second, a read waits where its phase can. Data from the cache file does not end that wait,
--- because ZooKeeper may be about to send newer data; it serves the reads that cannot wait, and all later ones.
local core = require "zklua.core"

local PAUSE = 0.005 -- seconds between a waiting read's checks

---@class zklua.nginx.FirstLoad
---@field runtime zklua.Runtime
---@field shelf table
---@field root string
---@field deadline number|nil  the end of the first second
---@field is_over boolean  there is data, and nothing to wait for: reads check only this
local FirstLoad = {}
FirstLoad.__index = FirstLoad

local M = {}

--- Seconds for which reads wait.
M.WAIT = 1

---@param runtime zklua.Runtime
---@param shelf table
---@param root string  the cached subtree
---@return zklua.nginx.FirstLoad
function M.new(runtime, shelf, root)
  return setmetatable({ runtime = runtime, shelf = shelf, root = root, is_over = false }, FirstLoad)
end

---@param code string
---@param path string
---@return string
function M.message(code, path)
  return ("%s: %s has not been loaded since nginx started"):format(code, path)
end

-- Whether there is data, and whether to wait for ZooKeeper's.
local function inspect(self)
  local now, shelf = core.now(), self.shelf
  local has_data = shelf:known(self.root) ~= nil
  local awaited_until = has_data and (shelf:get("restored" .. self.root) or now) or math.huge
  local is_awaited = now < math.min(awaited_until, self.deadline or math.huge)
  self.is_over = has_data and not is_awaited
  return has_data, is_awaited
end

--- Starts the first second, unless a read has. It does not start in init_worker, which may take long.
function FirstLoad:begin()
  self.deadline = self.deadline or core.now() + M.WAIT
end

--- Waits, if this is the time and place for it. Returns true if the read can go on, or nil, message, CODE.
---@param path string  for the message
---@param deadline number|nil  the caller's own
---@return true|nil, string|nil, string|nil
function FirstLoad:await(path, deadline)
  local has_data, is_awaited = inspect(self)
  while is_awaited and core.now() < (deadline or math.huge) and self.runtime.scheduler.waiting() do
    self:begin()
    local ok, message, code = self.runtime:sleep(PAUSE)
    if not ok and not has_data then
      return nil, message, code
    end
    has_data, is_awaited = inspect(self)
    is_awaited = is_awaited and ok == true
  end
  if has_data then
    return true
  end
  return nil, M.message("NOTCONNECTED", path), "NOTCONNECTED"
end

--- The same only for restored data, for a reader that has its own time limit while there is none.
function FirstLoad:await_newer()
  if inspect(self) then
    self:await(self.root)
  end
end

--- Logs the subtrees that ZooKeeper has not sent: once for all workers.
---@param runtime zklua.Runtime
---@param shelf table
---@param roots string[]
function M.warn(runtime, shelf, roots)
  local late, missing, restored = {}, {}, {}
  for _, root in ipairs(roots) do
    local known = shelf:known(root)
    if not known then
      late[#late + 1], missing[#missing + 1] = root, root
    elseif shelf:get("restored" .. root) then
      late[#late + 1], restored[#restored + 1] = root, ("%s (%.0f s old)"):format(root, core.now() - known)
    end
  end
  if not late[1] or shelf:add("warned" .. late[1], true) == false then
    return
  end
  for _, root in ipairs(late) do -- another worker may find only some of them missing
    shelf:set("warned" .. root, true)
  end
  local effects = {}
  effects[1] = restored[1] and "serving stale data for " .. table.concat(restored, ", ")
  effects[#effects + 1] = missing[1] and ("reads of %s fail with NOTCONNECTED"):format(table.concat(missing, ", "))
  runtime:log("warning", ("the cache has not been loaded from ZooKeeper within %d s; until it is: %s"):format(M.WAIT,
    table.concat(effects, "; ")))
end

return M
