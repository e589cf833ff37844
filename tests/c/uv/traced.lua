--- A real `zklua server` whose disk calls and sends are checked, as they happen, against the rules of durability.
---
--- Whatever the server sends to a client or another member is a promise (c/uv/promises.lua). After each call, every
--- state that a power loss could leave must keep all promises so far (c/uv/durability_rules.lua).
local file = require("support.file")
local ports = require("support.ports")
local power_loss = require("support.power_loss")
local program = require("support.program")
local promises = require("c.uv.promises")
local rules = require("c.uv.durability_rules")
local talk = require("support.talk")

local ID, PEER_ID = 2, 1
local demand = rules.demand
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
local Traced = { ID = ID, PORTS = PORTS, EMPTY_NODES = rules.EMPTY_NODES }
Traced.__index = Traced

Traced.MEMBERS = ("server.%d=127.0.0.1:%d:%d:participant\nserver.%d=127.0.0.1:%d:%d:participant\n"):format(
  PEER_ID, PORTS.peer_quorum, PORTS.peer_election, ID, PORTS.quorum, PORTS.election)

Traced.check, Traced.recovered = rules.check, rules.recovered

-- --- the disk's observer ---------------------------------------------------------------------------------------------

function Traced:began(call)
  if self.inject and call.name ~= "send" then
    self.inject(call)
  end
  if call.name == "rename" and not self.is_repeating then
    rules.check_rename(self, call)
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
    promises.read_sent(self, call)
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
  rules.put(root, options.files or options.member and { ["."] = true, ["./data"] = true, ["./data/myid"] = ID .. "\n" }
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
