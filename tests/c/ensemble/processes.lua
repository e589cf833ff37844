--- Members as real processes on loopback, zklua's or Apache's, whose zoo.cfg a test changes between restarts.
local apache = require("support.apache")
local java = require("support.java")
local program = require("support.program")
local uv = require("luv")
local write = require("support.file").write

local MEMBERS_MAX = 5
local PATIENCE = 90 -- seconds; a JVM starts slowly on a busy machine

---@class tests.Processes
---@field directory string
---@field running table<integer|string, tests.Program>
local Processes = {}
Processes.__index = Processes

---@param settings string|nil  lines for every zoo.cfg
---@param ids integer[]|nil  the server id of member 1, 2, ...; default: that number
---@return tests.Processes
function Processes.new(settings, ids)
  return setmetatable({
    directory = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-processes-XXXXXX")),
    ports = apache.unused_ports(3 * MEMBERS_MAX), running = {}, settings = settings or "", ids = ids or {},
  }, Processes)
end

---@param id integer
---@return string  where clients connect
function Processes:address(id)
  return "127.0.0.1:" .. self.ports[id]
end

---@param id integer
---@return string  its line server.N
function Processes:line(id)
  return ("server.%d=127.0.0.1:%d:%d:participant;%s"):format(self.ids[id] or id, self.ports[MEMBERS_MAX + id],
    self.ports[2 * MEMBERS_MAX + id], self:address(id))
end

---@param id integer|string
---@param signal string|nil  default SIGTERM
---@return tests.Program|nil  the process, which has exited
function Processes:stop(id, signal)
  local process = self.running[id]
  if process then
    process:kill(signal or "sigterm")
    process:finish()
    self.running[id] = nil
  end
  return process
end

--- Starts or restarts a member.
---@param id integer
---@param voters integer[]
---@param options { apache: table|nil, more: string|nil, java: string[]|nil, executable: string|nil,
---  env: table|nil }|nil  a build of support/java.lua; more lines for zoo.cfg; flags for the JVM; another zklua than
---  the one under test; changes to its environment
---@return tests.Program
function Processes:start(id, voters, options)
  options = options or {}
  self:stop(id)
  local folder = ("%s/%d"):format(self.directory, id)
  uv.fs_mkdir(folder, tonumber("700", 8))
  local lines = { "tickTime=500", "initLimit=40", "syncLimit=20", "preAllocSize=64", "dataDir=" .. folder,
    "admin.enableServer=false", "4lw.commands.whitelist=*", self.settings, options.more or "" }
  for _, voter in ipairs(voters) do
    lines[#lines + 1] = self:line(voter)
  end
  write(folder .. "/myid", ("%d\n"):format(self.ids[id] or id))
  local config = write(folder .. "/zoo.cfg", table.concat(lines, "\n") .. "\n")
  local command = options.apache and {
    "java", "-Xmx96m", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-XX:TieredStopAtLevel=1",
    "-Dzookeeper.fastleader.maxNotificationInterval=1000", "-cp", java.class_path("netty-codec", options.apache),
    "org.apache.zookeeper.server.quorum.QuorumPeerMain", config,
  } or { options.executable or program.zklua(), "server", config }
  for _, flag in ipairs(options.apache and options.java or {}) do
    table.insert(command, 2, flag)
  end
  self.running[id] = program.start(command, { env = options.env })
  return self.running[id]
end

---@param id integer
---@return string  the answer to srvr; empty without one
function Processes:srvr(id)
  uv.run("nowait") -- reads the logs, so that no pipe fills up
  return apache.four_letter({ port = self.ports[id] }, "srvr") or ""
end

--- Waits until the answer to srvr matches, or the reason why the server does not serve.
---@param id integer
---@param pattern string
---@return string
function Processes:await(id, pattern)
  local function state()
    local answer = self:srvr(id)
    local is_waiting = answer:find("not currently serving", 1, true)
    return answer .. (is_waiting and apache.four_letter({ port = self.ports[id] }, "wait") or "")
  end
  return apache.wait_for(PATIENCE, function() return state():match(pattern) end)
    or error(("server %d does not say %s:\n%s\n%s"):format(id, pattern, state(), self.running[id].stderr), 2)
end

--- Waits until all of `ids` serve, and one of them leads.
---@param ids integer[]
---@return integer leader
function Processes:leader(ids)
  return assert(apache.wait_for(PATIENCE, function()
    local leaders = {}
    for _, id in ipairs(ids) do
      leaders[#leaders + 1] = self:await(id, "Mode: (%a+)") == "leader" and id or nil
    end
    return #leaders == 1 and leaders[1]
  end), "there is not exactly one leader")
end

--- Runs zklua as a client of one member.
---@param id integer
---@param ... string
---@return { code: integer, stdout: string, stderr: string }
function Processes:run(id, ...)
  return program.run({ program.zklua(), "-s", self:address(id), ... })
end

function Processes:close()
  for id in pairs(self.running) do
    self:stop(id, "sigkill")
  end
  os.execute("rm -rf '" .. self.directory .. "'")
end

return Processes
