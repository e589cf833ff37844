--- A real `zklua server` whose disk calls and sends are checked, as they happen, against the rules of durability.
---
--- Whatever the server sends to a client or another member is a promise. After each call, every state that a power
--- loss could leave is recovered as a start would recover it, and must keep all promises so far.
local file = require("support.file")
local leaders = require("support.leader")
local ports = require("support.ports")
local power_loss = require("support.power_loss")
local program = require("support.program")
local sorted_keys = require("zklua.base.sorted_keys")
local store = require("zklua_testing").store
local talk = require("support.talk")
local uv = require("luv")

local ID, PEER_ID = 2, 1
local EMPTY_NODES = 4
local EIO = require("zklua_testing").system_calls.errors.EIO
local EIO_TEXT = "[Ii][%a]*/o[%a]* error" -- in the words of libc or libuv
local COUNTER = 0xffffffff
local PACKETS = { [leaders.IDENTITY] = "IDENTITY" }
for name, number in pairs(leaders.types) do
  PACKETS[number] = name
end
local PORTS = {}
PORTS.client, PORTS.quorum, PORTS.election, PORTS.peer_quorum, PORTS.peer_election = table.unpack(ports.reserve(5))

---@class tests.Traced
---@field root string
---@field disk tests.PowerLoss
---@field process tests.Program
---@field trace string[]  each call that has ended
---@field promised { zxid: integer, accepted: integer, current: integer, texts: table<string, string> }  `texts` maps
---  bytes to a pattern: some file with such a path must contain them
---@field histories table<integer, { start: integer, nodes: table<integer, integer> }>  for each epoch of a scripted
---  leader: its last zxid before NEWLEADER, and the number of nodes after each of its transactions
---@field lists table<string, integer>  member lists, each with the zxid from which on an ACK needs it in zklua.members
---@field leader table|nil  the scripted leader
---@field received_zxid integer|nil  of a snapshot that this leader may send
---@field may_mismatch boolean|nil  the leader sends wrong digests, with which a start fails until they are recorded
---@field phase string|nil  see tests.FaultScenario
---@field inject fun(call: tests.DiskCall)|nil  may set `call.fault`, and `call.is_fatal`
local Traced = { PORTS = PORTS, EMPTY_NODES = EMPTY_NODES }
Traced.__index = Traced

Traced.MEMBERS = ("server.%d=127.0.0.1:%d:%d:participant\nserver.%d=127.0.0.1:%d:%d:participant\n"):format(
  PEER_ID, PORTS.peer_quorum, PORTS.peer_election, ID, PORTS.quorum, PORTS.election)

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
function Traced:recovered()
  return recover(self, self.disk:possible()[1])
end

--- Checks the rules now.
function Traced:check()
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

-- --- what the server promises ---------------------------------------------------------------------------------------

local function promise(self, what, value)
  if value > self.promised[what] and (what ~= "zxid" or value & COUNTER > 0) then
    demand(not self.has_failed, "%s 0x%x is acknowledged after the disk has failed", what, value)
    self.promised[what] = value
  end
end

--- Each reader handles the message at the start of `bytes`, and returns the position after it; nil if it is incomplete.
local function framed(read)
  return function(self, bytes, stream)
    if #bytes >= 4 and #bytes >= 4 + (">i4"):unpack(bytes) then
      local body, after = (">s4"):unpack(bytes)
      read(self, body, stream)
      return after
    end
  end
end

local read_reply = framed(function(self, body, stream)
  if stream.count == 0 then
    self.promised.texts[body:sub(9, 16)] = "version%-2/" -- the session id
    self.promised.texts[""] = "zklua%.secret$" -- from which its password is derived
  elseif (">i4"):unpack(body) == -1 then
    self.promised.texts[(">s4"):unpack(body, 25)] = "version%-2/" -- the path of a watch event
  else
    promise(self, "zxid", (">i8"):unpack(body, 5))
  end
end)

local read_notification = framed(function(self, body)
  local _, leader, zxid, _, epoch = (">i4i8i8i8i8"):unpack(body)
  if leader == ID then
    promise(self, "zxid", zxid)
    promise(self, "current", epoch)
  end
end)

local function read_vote(self, bytes, stream)
  if stream.count > 0 then
    return read_notification(self, bytes)
  end
  return select(4, (">i8i8s4"):unpack(bytes))
end

local function read_packet(self, bytes, stream)
  if stream.last == "SNAP" then
    local after = bytes:match("BenWasHere()")
    stream.last = not after and "SNAP" or nil
    return after
  elseif #bytes < 20 or #bytes < 20 + (">i4"):unpack(bytes, 13) then
    return nil
  end
  local kind, zxid, size = (">i4i8i4"):unpack(bytes)
  local name = PACKETS[kind]
  if name == "FOLLOWERINFO" or name == "LEADERINFO" then
    promise(self, "accepted", zxid >> 32)
  elseif name == "ACKEPOCH" then
    promise(self, "accepted", self.leader.epoch)
    promise(self, "current", (">i4"):unpack(bytes, 17))
    promise(self, "zxid", zxid)
  elseif name == "ACK" or name == "NEWLEADER" or name == "COMMIT" then
    promise(self, "current", name == "COMMIT" and 0 or zxid >> 32)
    promise(self, "zxid", zxid)
    for text, from in pairs(self.lists) do
      self.promised.texts[text] = zxid >= from and "zklua%.members$" or self.promised.texts[text]
    end
  elseif name == "IDENTITY" and (">i4"):unpack(bytes, 21) > 0 then
    self.promised.texts[("%016x"):format((">i8"):unpack(bytes, 25))] = "zklua%.ensemble$"
  end
  stream.last = name
  return 21 + math.max(size, 0)
end

local READERS = { [PORTS.client] = read_reply, [PORTS.quorum] = read_packet, [PORTS.peer_quorum] = read_packet,
  [PORTS.peer_election] = read_vote }

local function read_sent(self, call)
  local own, peer = call.path:match("(%d+)>(%d+)")
  local read = READERS[tonumber(own)] or READERS[tonumber(peer)]
  local stream = self.streams[call.path] or { bytes = "", count = 0 }
  if stream.is_text then
    return
  end
  self.streams[call.path], stream.bytes = stream, stream.bytes .. call.bytes
  for after in function() return read(self, stream.bytes, stream) end do
    stream.bytes, stream.count = stream.bytes:sub(after), stream.count + 1
  end
end

function Traced:began(call)
  if self.inject and call.name ~= "send" then
    self.inject(call)
  end
  if call.name == "rename" and not self.is_repeating then
    check_rename(self, call)
  end
end

function Traced:ended(call)
  if self.disk.calls.errors[1] then
    return
  end
  self.trace[#self.trace + 1] = ("%s %s%s%s"):format(call.name, call.path,
    call.other ~= "." and " " .. call.other or "", call.fault and " FAILS" or "")
  self.has_failed = self.has_failed or call.is_fatal
  if call.name == "send" then
    read_sent(self, call)
  elseif call.name == "unlink" and not self.is_member and call.node and call.path:find("/%l+%.%x+$") then
    self.has_purged = true
  end
  if not call.path:find("/%.zklua%-tmp%-") or call.name == "rename" then
    self:check()
  end
end

-- --- the server -----------------------------------------------------------------------------------------------------

--- Raises the first violation of a rule, with the calls that led to it.
function Traced:verify()
  local failure = self.disk.calls.errors[1]
  if failure then
    error(("%s\nafter these calls:\n  %s\n%s"):format(failure,
      table.concat(self.trace, "\n  ", math.max(1, #self.trace - 20)), self.process.stderr), 0)
  end
end

--- Turns the loop until `condition` holds. Raises if the server exits first, or has broken a rule.
function Traced:wait(condition)
  program.turn_until(function() return condition() or self.disk.calls.errors[1] or self.process.open == 0 end)
  self:verify()
  return condition() or error("the server has exited or does not proceed:\n" .. self.process.stderr, 2)
end

--- Waits until the server has done all that it can do without a held sync.
function Traced:settle()
  self:wait(self.disk.calls:idle())
end

function Traced:logs(pattern)
  return self:wait(function() return self.process.stderr:match(pattern) end)
end

--- How many calls match `pattern`.
function Traced:count(pattern)
  local count = 0
  for _, line in ipairs(self.trace) do
    count = count + (line:find(pattern) and 1 or 0)
  end
  return count
end

--- Makes the next call whose line in `trace` would match `pattern` fail.
---@param pattern string
---@param errno integer
---@param is_fatal boolean  whether the server must acknowledge nothing afterwards
function Traced:fail_next(pattern, errno, is_fatal)
  function self.inject(call)
    if (call.name .. " " .. call.path):find(pattern) then
      call.fault, call.is_fatal, self.inject = errno, is_fatal, nil
    end
  end
end

--- Asserts that the server exits with status 1, and logs an error that matches `pattern`.
function Traced:assert_fails(pattern)
  local result = self:stop()
  demand(result.code == 1 and result.stderr:find(" error [^\n]*" .. pattern), "it has exited with status %d:\n%s",
    result.code, result.stderr)
end

--- Returns the answer to a four-letter word.
function Traced:ask(word)
  local link = self:connect()
  self.streams[PORTS.client .. ">" .. link.socket:getsockname().port] = { is_text = true }
  link:write(word)
  return (link:drain())
end

function Traced:start()
  self.has_failed, self.streams = false, {}
  self.earlier_log = self.process and self.earlier_log .. self.process.stderr or ""
  self.process = program.start({ program.zklua(), "server", self.config }, { env = self.disk.env })
  self:logs(self.is_member and "starting as server" or "serving at")
end

--- Waits for the server's exit, after sending it `signal` if that is given.
function Traced:stop(signal)
  if signal then
    self.process:kill(signal)
  end
  program.turn_until(function() return self.process.open == 0 or self.disk.calls.errors[1] end)
  self:verify()
  demand(self.process.open == 0, "the server does not exit:\n%s", self.process.stderr)
  return self.process:finish()
end

--- Kills the server between two disk calls, or in a held sync. The operating system keeps what it has written.
function Traced:kill()
  self:settle()
  self:stop("sigkill")
  self.disk.calls:hold()
end

--- Has `handle` closed with this object.
function Traced:own(handle)
  self.handles[#self.handles + 1] = handle
  return handle
end

--- Returns a connection that the server has accepted.
---@return tests.Talk
function Traced:connect()
  local link = talk.open(PORTS.client)
  self:own(link.socket):nodelay(true)
  self:settle()
  demand(not link.ended, "the server has closed a new connection")
  return link
end

--- Returns a connection with a new session.
---@return tests.Talk
function Traced:client()
  local link = self:connect()
  link:handshake({ timeout = 4000000 })
  return link
end

function Traced:close()
  if self.process then
    self.process:kill("sigkill")
    self.process:finish()
  end
  for _, handle in ipairs(self.handles) do
    if not handle:is_closing() then
      handle:close()
    end
  end
  self.disk.calls:close()
end

--- Names a call in a way that does not change between runs. A sync is known by the call whose effect it saves.
--- The watermark's own thread follows the clock, so its calls have no name.
local function describe(run, call)
  local previous = call.name == "sync" and call.previous
  if call.name == "sync" and call.path:find("/zklua%.mark$") and (not previous or previous.name == "sync") then
    return nil
  end
  return (("%s: %s %s%s"):format(run.phase, call.name, call.path,
    previous and (" after %s %s"):format(previous.name, previous.path) or ""):gsub("(%l%.)%d%x*", "%1N"))
end

--- Returns the call that has failed, if any. Adds the points that it reaches to `points`.
local function run_with_fault(run, scenario, point, points)
  local hit
  run.is_repeating = point -- the undisturbed run has checked everything up to the fault
  function run.inject(call)
    local name = run.phase and describe(run, call)
    if name and not point and not points[name] and scenario.outcome(name) then
      points[#points + 1], points[name] = name, true
    elseif name and name == point and not hit then
      hit, call.fault, call.is_fatal, run.is_repeating = call, EIO, scenario.outcome(name) == "exit", false
    end
  end
  local finished, problem = pcall(scenario.play, run)
  run:verify()
  if hit and hit.is_fatal then
    run:assert_fails(EIO_TEXT)
    if scenario.after_exit then
      scenario.after_exit(run)
    end
  else
    demand(finished, "%s", problem)
    local log = run.earlier_log .. run.process.stderr
    demand(not hit or scenario.outcome(point) == "continue" or log:find(" warn [^\n]*" .. EIO_TEXT),
      "it has logged no warning:\n%s", log)
  end
  return hit
end

---@class tests.FaultScenario
---@field new fun(): tests.Traced
---@field play fun(run: tests.Traced)  faults are injected only while it has set `run.phase`, which is part of a point
---@field outcome fun(point: string): "exit"|"warn"|"continue"|nil  what the server must do; nil: no fault there
---@field after_exit fun(run: tests.Traced)|nil

--- Plays a scenario undisturbed, and then once for each distinct disk call, which fails with EIO.
---@param scenario tests.FaultScenario
---@return integer  how many faults were injected
function Traced.with_each_fault(scenario)
  local points, count = { false }, 0
  for i = 1, math.huge do
    if points[i] == nil then
      return count
    end
    local run = scenario.new()
    local ok, result = pcall(run_with_fault, run, scenario, points[i], points)
    run:close()
    demand(ok, "with a fault at %s:\n%s", points[i] or "no call", result)
    count = count + (result and 1 or 0)
  end
end

local runs = 0

---@param dir string  of the spec, which removes it
---@param options { data: string|nil, logs: string|nil, config: string|nil, member: boolean|nil,
---  files: tests.DiskState|nil }  dataDir and dataLogDir as paths of a state; more lines for zoo.cfg; whether the
---  server is one of two voters, with PORTS.peer_* for the other; what is on the disk at first
---@return tests.Traced
function Traced.new(dir, options)
  runs = runs + 1
  local root = ("%s/disk%d"):format(dir, runs)
  local self = setmetatable({
    dir = dir, root = root, data = options.data or "./data", log_data = options.logs or options.data or "./data",
    is_member = options.member, trace = {}, histories = {}, lists = {}, handles = {},
    promised = { zxid = 0, accepted = 0, current = 0, texts = {} },
  }, Traced)
  put(root, options.files or options.member and { ["."] = true, ["./data"] = true, ["./data/myid"] = ID .. "\n" }
    or { ["."] = true })
  -- No timeout ends while a test holds the disk.
  self.config = file.write(root .. ".cfg", ("dataDir=%s\ndataLogDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n"
    .. "preAllocSize=8\ntickTime=60000\nadmin.enableServer=false\n4lw.commands.whitelist=*\n%s%s"):format(
    root .. self.data:sub(2), root .. self.log_data:sub(2), PORTS.client, options.config or "",
    options.member and Traced.MEMBERS or ""))
  self.disk = power_loss(dir, root, self)
  return self
end

return Traced
