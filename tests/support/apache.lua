--- Real Apache ZooKeeper servers for specs: one, or an ensemble, on loopback.
---
--- Nothing here turns an event loop. Servers run under a watchdog shell that reads a pipe from
--- this process (apache_watchdog.sh), four-letter words go through a short-lived bash, and
--- waiting blocks the thread. So every call works in a plain spec, in a task and before any
--- loop exists, and handles of the test do not move meanwhile.
local files = require("support.file")
local java = require("support.java")
local uv = require("luv")
local ports = require("support.ports")
local proc = require("support.proc")

local apache = { NAME = "an Apache server" }

local SUPPORT = debug.getinfo(1, "S").source:match("^@(.*)/[^/]*$") or "tests/support"
-- What zookeeper.jar names of Netty is not enough for it to listen.
local JARS = "slf4j-simple netty-codec"
local START_TIMEOUT = 60 -- seconds; a loaded machine of two cores starts three servers in ten
local PATIENCE = 60 -- seconds for whatever a spec waits for; a busy machine may stand still for some of them
local ROUND = 2 -- seconds for each server, where all are asked again and again and one may stand still on purpose
local START_ATTEMPTS = 3 -- a program that is not a test may take a chosen port before the server does
-- Specs of the client run on our own server instead where this is said.
local ON_ZKLUA = os.getenv("ZKLUA_SPECS_SERVER") == "zklua"

--- Of a clock that only goes on.
local function seconds()
  return uv.hrtime() / 1e9
end
apache.seconds = seconds

local function read_file(name)
  local file = io.open(name, "rb")
  if not file then
    return nil
  end
  local text = file:read("*a")
  file:close()
  return text
end

local function quote(text)
  return "'" .. tostring(text):gsub("'", "'\\''") .. "'"
end

-- A sanitizer that the specs run under is for what is ours, and slows others down.
local PLAIN = "unset LD_PRELOAD; "

local function capture(command)
  local pipe = assert(io.popen(PLAIN .. command, "r"))
  local text = pipe:read("*a")
  pipe:close()
  return text
end

--- Blocks until `condition` answers something true; false when `timeout` seconds are over, and no sooner than a busy
--- machine needs. With 0 it is asked once.
---@param timeout number
---@param condition fun(): any
---@return any
function apache.wait_for(timeout, condition)
  local deadline = seconds() + (timeout > 0 and math.max(timeout, PATIENCE) or 0)
  local pause_ms = 5
  while true do
    local answer = condition()
    if answer then
      return answer
    end
    if seconds() >= deadline then
      return false
    end
    uv.sleep(pause_ms)
    pause_ms = math.min(pause_ms * 2, 50)
  end
end

-- What must outlive a spec file: busted unloads modules between files, but not the registry.
local function keep()
  local registry = debug.getregistry()
  if not registry["zklua.tests.apache"] then
    registry["zklua.tests.apache"] = { paths = 0 }
  end
  return registry["zklua.tests.apache"]
end

--- A port of 127.0.0.1 at which nobody listens, reserved for this process.
---@return integer
function apache.unused_port()
  return ports.reserve(1)[1]
end

--- Several at once, for which the machine's connections are looked through once.
---@param count integer
---@return integer[]
function apache.unused_ports(count)
  return ports.reserve(count)
end

---@class tests.ApacheOptions
---@field build tests.ApacheBuild|nil  default: the reference (java.lua), or zklua with ZKLUA_SPECS_SERVER
---@field builds table<integer, tests.ApacheBuild>|nil  members of an ensemble that run another build
---@field tick_time integer|nil       milliseconds, default 2000; sessions live 2 to 20 ticks
---@field session_min integer|nil     milliseconds
---@field session_max integer|nil     milliseconds, default 60000
---@field readonly boolean|nil        serves reads without a quorum (ensembles)
---@field local_sessions boolean|nil  sessions are local and upgraded at need (ensembles)
---@field force_sync boolean|nil      default false: a killed server loses nothing, a machine would
---@field heap_mb integer|nil         default 96
---@field http boolean|nil           what its AdminServer needs, too; `config` has to say where it is
---@field server_jit boolean|nil      full compilation instead of a quick start
---@field config table<string, any>|nil      more lines of zoo.cfg
---@field properties table<string, any>|nil  more -D properties
---@field command (fun(dir: string): string)|nil  runs another server on DIR/zoo.cfg (zkserver.lua)
---@field ours table<integer, boolean>|nil       members of an ensemble that `zklua server` runs
---@field observers table<integer, boolean>|nil  members that have no vote
---@field around (fun(id: integer, dir: string): string|nil)|nil  what runs a member's command, for a
---  shell: "env NAME=VALUE", "unshare --mount"; it has to exec
---@field host (fun(id: integer): string)|nil    a member's address, default 127.0.0.1
---@field way (fun(from: integer, to: integer, port: integer): integer)|nil  the port at which server
---  `from` of an ensemble reaches what server `to` sends its followers at `port`

local function config_text(dir, port, options, members, id)
  local config = {
    dataDir = dir .. "/data",
    clientPort = port,
    clientPortAddress = options.host and options.host(id) or "127.0.0.1",
    tickTime = options.tick_time or 2000,
    maxSessionTimeout = options.session_max or 60000,
    minSessionTimeout = options.session_min,
    maxClientCnxns = 0,
    extendedTypesEnabled = "true",
    preAllocSize = 1024,
    ["admin.enableServer"] = "false",
    ["4lw.commands.whitelist"] = "*",
  }
  if members then
    -- In ticks; generous, because a busy machine must not look like a failed server.
    local tick = config.tickTime
    config.initLimit = math.max(10, math.ceil(15000 / tick))
    config.syncLimit = math.max(5, math.ceil(5000 / tick))
    for i, member in ipairs(members) do
      local quorum_port = member.quorum_port
      if options.way and i ~= id then
        quorum_port = options.way(id, i, quorum_port)
      end
      local observes = (options.observers or {})[i]
      config["server." .. i] = ("%s:%d:%d%s"):format(options.host and options.host(i) or "127.0.0.1",
        quorum_port, member.election_port, observes and ":observer" or "")
      if observes and i == id then
        config.peerType = "observer"
      end
    end
    if options.local_sessions then
      config.localSessionsEnabled = "true"
      config.localSessionsUpgradingEnabled = "true"
    end
  end
  for key, value in pairs(options.config or {}) do
    config[key] = value
  end
  local lines = {}
  for key, value in pairs(config) do
    lines[#lines + 1] = key .. "=" .. tostring(value)
  end
  table.sort(lines)
  return table.concat(lines, "\n") .. "\n"
end

local function java_command(dir, options, id)
  local build = (options.builds or {})[id] or options.build
  local command = {
    "java",
    "-cp", java.class_path(JARS .. (options.http and " servlet-api" or ""), build),
    "-Xmx" .. (options.heap_mb or 96) .. "m",
    "-XX:+UseSerialGC",
    "-XX:-UsePerfData",
    "-Djava.net.preferIPv4Stack=true",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
    "-Dzookeeper.forceSync=" .. (options.force_sync and "yes" or "no"),
    "-Dreadonlymode.enabled=" .. (options.readonly and "true" or "false"),
    -- A vote that was lost is repeated within a second, not within a minute.
    "-Dzookeeper.fastleader.maxNotificationInterval=1000",
  }
  if not options.server_jit then
    command[#command + 1] = "-XX:TieredStopAtLevel=1"
  end
  for key, value in pairs(options.properties or {}) do
    command[#command + 1] = "-D" .. key .. "=" .. tostring(value)
  end
  command[#command + 1] = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
  command[#command + 1] = dir .. "/zoo.cfg"
  for i, word in ipairs(command) do
    command[i] = quote(word)
  end
  return table.concat(command, " ")
end

---@class tests.ApacheServer
---@field host string
---@field port integer
---@field connect_string string  "127.0.0.1:PORT"
---@field dir string             configuration, data, log
---@field pid integer|nil        of the Java process
---@field leader tests.ApacheServer|nil  of the shared observer
local Server = {}
Server.__index = Server

local function new_server(port, options, members, id)
  local dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-apache-XXXXXX"))
  assert(uv.fs_mkdir(dir .. "/data", 448))
  files.write(dir .. "/zoo.cfg", config_text(dir, port, options, members, id))
  if id then
    files.write(dir .. "/data/myid", id .. "\n")
  end
  local command = options.command
  if not command and (options.ours or {})[id] then
    command = require("support.zkserver").command
  end
  local host = options.host and options.host(id) or "127.0.0.1"
  -- exec makes the watchdog our own child, whose parent's death is ours.
  local watchdog = assert(io.popen((PLAIN .. "exec setpriv --pdeathsig TERM sh %s %s %s %s"):format(
    quote(SUPPORT .. "/apache_watchdog.sh"), quote(dir), options.around and options.around(id, dir) or "",
    command and command(dir) or java_command(dir, options, id)), "w"))
  watchdog:setvbuf("no")
  return setmetatable({
    host = host,
    port = port,
    connect_string = host .. ":" .. port,
    dir = dir,
    _watchdog = watchdog,
    _is_java = not command,
  }, Server)
end

function Server:_launch()
  os.remove(self.dir .. "/pid")
  assert(self._watchdog:write("start\n"))
  self.pid = tonumber(apache.wait_for(10, function()
    return (read_file(self.dir .. "/pid") or ""):match("%d+")
  end) or error("the watchdog did not start the server", 2))
end

-- The states of all threads of the Java process, as /proc has them: "SSRZ", "" when it is gone. Also their names.
local function states(self)
  local tasks = self.pid and uv.fs_scandir(("/proc/%d/task"):format(self.pid))
  local id, list, names = tasks and uv.fs_scandir_next(tasks), {}, {}
  while id do -- to the end: luv frees the list there
    local stat = read_file(("/proc/%d/task/%s/stat"):format(self.pid, id)) or ""
    names[#names + 1], list[#list + 1] = stat:match("%((.*)%) (%a)")
    id = uv.fs_scandir_next(tasks)
  end
  return table.concat(list), names
end

--- Whether the server's process has yet to end. A stopped one is alive.
---@return boolean
function Server:alive()
  return self.pid ~= nil and proc.lives(self.pid)
end

--- What the server at `self.port` answers to `word`, or nil when it does not answer.
---@param word string
---@param patience integer|nil  seconds
---@return string|nil
function apache.four_letter(self, word, patience)
  local script = ("exec 3<>/dev/tcp/%s/%d && printf %%s %s >&3 && cat <&3"):format(
    self.host or "127.0.0.1", self.port, quote(word))
  local answer = capture(("exec timeout %d bash -c %s 2>/dev/null"):format(patience or PATIENCE, quote(script)))
  return answer ~= "" and answer or nil
end

Server.four_letter = apache.four_letter

--- "standalone", "leader", "follower", "observer", "read-only"; nil while the server does not serve.
---@param patience integer|nil  that of `four_letter`
---@return string|nil
function Server:mode(patience)
  local answer = self:alive() and self:four_letter("srvr", patience)
  return answer and answer:match("Mode: (%S+)") or nil
end

--- The lines of `mntr`, as a table of strings by name without the "zk_".
---@return table<string, string>|nil
function Server:metrics()
  local answer = self:four_letter("mntr")
  if not answer then
    return nil
  end
  local metrics = {}
  for name, value in answer:gmatch("zk_(%S+)\t([^\n]*)") do
    metrics[name] = value
  end
  return metrics
end

--- The server's own complaints, for a message.
---@return string
function Server:log()
  return read_file(self.dir .. "/log") or ""
end

--- Waits until the log matches `pattern`, and returns the captures. A server can reply before its line is in the file.
---@param pattern string
---@return string ...
function Server:logs(pattern)
  if not apache.wait_for(PATIENCE, function() return self:log():find(pattern) end) then
    error(("the server log does not match %q:\n%s"):format(pattern, self:log()), 2)
  end
  return self:log():match(pattern)
end

--- Waits until the server serves; false when it ended or did not within the time.
---@param timeout number|nil
---@return boolean
function Server:wait_serving(timeout)
  apache.wait_for(timeout or START_TIMEOUT, function()
    return not self:alive() or self:mode(ROUND)
  end)
  return self:mode() ~= nil
end

function Server:_signal_and_wait(name)
  if not self:alive() then
    return
  end
  uv.kill(self.pid, name)
  if not apache.wait_for(10, function() return not self:alive() end) then
    error("process " .. self.pid .. " outlived " .. name, 3)
  end
end

--- SIGKILL; returns when the process is gone. Its data stay for `restart`.
function Server:kill()
  self:_signal_and_wait("sigkill")
end

--- SIGTERM; returns when the process is gone. Its data stay for `restart`.
function Server:terminate()
  self:_signal_and_wait("sigterm")
end

--- SIGSTOP: connections stay open and nothing answers, once each thread has heard of it.
function Server:pause()
  uv.kill(self.pid, "sigstop")
  if not apache.wait_for(10, function() return not states(self):find("[^TZX]") end) then
    error("process " .. self.pid .. " does not stop", 2)
  end
end

--- SIGCONT.
function Server:resume()
  uv.kill(self.pid, "sigcont")
end

--- Runs the server again on its data and its port, killing it first if need be.
---@param options { wait: boolean|nil }|nil  wait = false returns before it serves
---@return tests.ApacheServer self
function Server:restart(options)
  self:kill()
  self:_launch()
  if not (options and options.wait == false) and not self:wait_serving() then
    error("the server does not serve again: " .. self:log(), 2)
  end
  return self
end

--- Ends the server for good and removes its data.
function Server:stop()
  local watchdog = self._watchdog
  if watchdog then
    self._watchdog = nil
    watchdog:write("stop\n") -- a program that a failed spec has left running keeps the other end open
    watchdog:close() -- waits until the watchdog has cleaned up
    self.pid = nil
  end
end

--- Starts one server and waits until it serves.
---@param options tests.ApacheOptions|nil
---@return tests.ApacheServer
function apache.start(options)
  if ON_ZKLUA and not (options and (options.command or options.build)) then
    return require("support.zkserver").start(options)
  end
  local log
  for _ = 1, START_ATTEMPTS do
    local server = new_server(ports.reserve(1)[1], options or {})
    server:_launch()
    if server:wait_serving() then
      return server
    end
    log = server:log()
    server:stop()
  end
  error("the server does not start: " .. log, 2)
end

---@class tests.ApacheEnsemble
---@field servers tests.ApacheServer[]
---@field connect_string string
local Ensemble = {}
Ensemble.__index = Ensemble

--- The server that leads now, or nil during an election.
---@return tests.ApacheServer|nil leader, integer|nil index
function Ensemble:leader()
  for i, server in ipairs(self.servers) do
    if server:mode(ROUND) == "leader" then
      return server, i
    end
  end
end

--- Waits until a leader serves and, when `all`, every other server that runs follows it.
---@param timeout number|nil
---@param all boolean|nil
---@return tests.ApacheServer|nil
function Ensemble:wait_leader(timeout, all)
  return apache.wait_for(timeout or START_TIMEOUT, function()
    local leader
    for _, server in ipairs(self.servers) do
      local mode = server:mode(ROUND)
      if mode == "leader" then
        leader = server
      elseif all and server:alive() and mode ~= "follower" and mode ~= "observer" then
        return nil
      end
    end
    return leader
  end) or nil
end

-- Whether no thread of a Java process has work, except those of the JIT compiler.
local function is_idle(server)
  local letters, names = states(server)
  for i, name in ipairs(names) do
    if letters:sub(i, i):find("[RD]") and not name:find("Compiler") then
      return false
    end
  end
  return true
end

--- Kills the leader while clients write. If it has Apache followers, it is stopped first, until those are idle.
---
--- An Apache follower that loses its leader replays its log without waiting for its commit thread. If that thread is
--- behind, it applies a transaction after later ones, so that a deleted node can reappear on that member.
---@param leader tests.ApacheServer
function Ensemble:kill_leader(leader)
  for _, server in ipairs(self.servers) do
    if server ~= leader and server._is_java then
      leader:pause()
      apache.wait_for(PATIENCE, function() return is_idle(server) end)
    end
  end
  leader:kill()
end

--- Waits until all members have applied the same transactions. An election compares zxids before ids, so call this
--- before expecting a particular leader. Members that synchronized in different ways differ until the next write.
function Ensemble:wait_same_zxid()
  assert(apache.wait_for(PATIENCE, function()
    local first
    for _, server in ipairs(self.servers) do
      local zxid = (server:four_letter("srvr") or ""):match("Zxid: (0x%x+)")
      first = first or zxid
      if not zxid or zxid ~= first then
        return false
      end
    end
    return true
  end), "the members' zxids stay different")
end

--- How each server is and what it complained of last, for a message.
---@return string
function Ensemble:describe()
  local lines = {}
  for i, server in ipairs(self.servers) do
    lines[i] = ("\nserver %d, port %d: %s\n%s"):format(i, server.port,
      server:alive() and (server:mode(ROUND) or "not serving") or "dead",
      server:log():gsub("\n\tat [^\n]*", ""):sub(-2000))
  end
  return table.concat(lines)
end

--- Ends all servers and removes their data.
function Ensemble:stop()
  for _, server in ipairs(self.servers) do
    server:stop()
  end
end

local function try_ensemble(count, options)
  local reserved, members = ports.reserve(3 * count), {}
  for i = 1, count do
    members[i] = {
      client_port = reserved[3 * i - 2], quorum_port = reserved[3 * i - 1], election_port = reserved[3 * i],
    }
  end
  local servers, names = {}, {}
  for i, member in ipairs(members) do
    servers[i] = new_server(member.client_port, options, members, i)
    names[i] = servers[i].connect_string
  end
  for _, server in ipairs(servers) do
    server:_launch()
  end
  return setmetatable({ servers = servers, connect_string = table.concat(names, ",") }, Ensemble)
end

--- Starts `count` servers that form a quorum, and waits until all serve.
---@param count integer
---@param options tests.ApacheOptions|nil
---@return tests.ApacheEnsemble
function apache.ensemble(count, options)
  local log
  for _ = 1, START_ATTEMPTS do
    local ensemble = try_ensemble(count, options or {})
    local deadline = seconds() + START_TIMEOUT
    if ensemble:wait_leader(deadline - seconds(), true) then
      return ensemble
    end
    log = ensemble.servers[1]:log()
    ensemble:stop()
  end
  error("the ensemble does not form: " .. log, 2)
end

--- One server for all spec files of this run, started at the first use. Short ticks, so
--- that sessions from 400 ms on are granted and expire quickly. Use `fresh_path` below.
---@return tests.ApacheServer
function apache.shared()
  if ON_ZKLUA then
    return require("support.zkserver").shared()
  end
  local kept = keep()
  if not (kept.shared and kept.shared:alive()) then
    -- The registry outlives the specs; lua_close then ends the watchdog's input.
    kept.shared = apache.start({ tick_time = 200, session_min = 400 })
  end
  return kept.shared
end

--- A path that no other test of this machine uses: "/t-PROCESS-COUNT".
---@param name string|nil  a word for whoever reads a dump
---@return string
function apache.fresh_path(name)
  local kept = keep()
  kept.paths = kept.paths + 1
  return ("/t-%d-%d%s"):format(uv.os_getpid(), kept.paths, name and "-" .. name or "")
end

return apache
