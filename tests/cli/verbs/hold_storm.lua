--- Commands that exclude each other by `zklua lock`, while everything around them is killed, stopped
--- and cut off. All of them, with what they start, want one flock of this machine: who does not get it
--- at once has run beside another. Of the three processes that watch over a command, one is always up.
local places = require("support.local")
local proc = require("support.proc")
local program = require("support.program")
local proxies = require("support.proxies")
local uv = require("luv")
local zkserver = require("support.zkserver")

local TIMEOUT = 3 -- seconds, of the sessions
local SLOTS = 3

-- One child has a session of its own, one ignores SIGTERM: both have the flock, too. Half of them would
-- outlive the session by far.
local COMMAND = [[
exec 9>>"$DIR/flock"
flock -n -E 75 9
case $? in
  0) ;;
  75) echo "$ZKLUA_HOLDER runs beside another" >>"$DIR/overlaps"; exit 9 ;;
  *) exit 9 ;; # it was killed, and we will be
esac
echo "$ZKLUA_TOKEN ${ZKLUA_HOLDER#*/}" >>"$DIR/tokens"
setsid sleep "$SECONDS_EACH" &
sh -c 'trap "" TERM; sleep $SECONDS_EACH; sleep 0.1' &
wait
]]

local Storm = {}
Storm.__index = Storm

local function seconds()
  return uv.hrtime() / 1e9
end

-- The processes that a command has above it: see src/main/supervisor/front.h.
local function keeper_of(front)
  return proc.child_named(front or 0, "zk-keeper")
end

local function guard_of(front)
  return proc.child_named(keeper_of(front) or 0, "zk-guard")
end

local function signal(pid, name)
  if pid then
    uv.kill(pid, name)
  end
end

function Storm:later(after, fn)
  self.due[#self.due + 1] = { at = seconds() + after, fn = fn }
end

-- Stops a process, or with -PID a group, until its session is long gone, or only for a moment.
function Storm:stop(pid, slot, part)
  if pid then
    local process = slot.process
    signal(pid, "sigstop")
    self:later(self.random() < 0.5 and 0.2 or 2 * TIMEOUT, function()
      signal(pid, "sigcont")
      process.down[part] = nil
    end)
  end
end

-- The last word is who of the three is down then.
local MISHAPS = {
  { "the front is killed", function(_, front) signal(front, "sigkill") end, "front" },
  { "the keeper is killed", function(_, front) signal(keeper_of(front), "sigkill") end, "keeper" },
  { "the guard is killed", function(_, front) signal(guard_of(front), "sigkill") end, "guard" },
  { "the front is stopped", function(storm, front, slot) storm:stop(front, slot, "front") end, "front" },
  { "the keeper is stopped", function(storm, front, slot)
    storm:stop(keeper_of(front), slot, "keeper")
  end, "keeper" },
  { "the guard is stopped", function(storm, front, slot)
    storm:stop(guard_of(front), slot, "guard")
  end, "guard" },
  { "the job is stopped", function(storm, front, slot) storm:stop(-front, slot, "front") end, "front" },
  { "it is asked to end", function(_, front) signal(front, "sigterm") end },
  { "the server is killed", function(storm)
    if storm.place then
      if storm.place:alive() then
        storm.place:signal("sigkill")
      end
    else
      storm.server:kill()
      storm.server:restart()
    end
  end },
  { "the network is cut", function(storm, _, slot)
    storm.proxies:order(slot.port, "pause")
    storm:later(storm.random() < 0.5 and 0.2 or 2 * TIMEOUT, function()
      storm.proxies:order(slot.port, "resume")
    end)
  end },
}

-- Whether somebody still watches over the command when one more is down.
local function is_watched(slot, part)
  local down, count = slot.process.down, 0
  for _, one in ipairs({ "front", "keeper", "guard" }) do
    count = count + ((down[one] or one == part) and 1 or 0)
  end
  return count < 3
end

function Storm:start(slot)
  slot.process = program.start({ "setsid", program.zklua(), "-s", slot.servers,
    "-timeout", tostring(TIMEOUT * 1000), "lock", "/storm", "--", "sh", "-c", COMMAND },
    { env = { DIR = self.dir, SECONDS_EACH = self.random() < 0.5 and "0.1" or 4 * TIMEOUT } })
  slot.process.down = {}
end

-- Turns the loop for a while; who has ended begins again.
function Storm:pass(time)
  local timer, over = uv.new_timer(), false
  timer:start(math.floor(time * 1000), 0, function() over = true end)
  while not over do
    uv.run("once")
  end
  timer:close()
  for i = #self.due, 1, -1 do
    if self.due[i].at <= seconds() then
      table.remove(self.due, i).fn()
    end
  end
  for _, slot in ipairs(self.slots) do
    if slot.process.open == 0 then
      self:start(slot)
    end
  end
end

local function lines_of(name)
  local list, found = {}, io.open(name)
  for line in found and found:lines() or function() end do
    list[#list + 1] = line
  end
  return list
end

-- Mostly the one that has the lock, by what its command has said last.
function Storm:choose()
  local lines = lines_of(self.dir .. "/tokens")
  local holder = tonumber((lines[#lines] or ""):match(" (%d+)$"))
  for _, slot in ipairs(self.slots) do
    if slot.process.pid == holder and self.random() < 0.8 then
      return slot
    end
  end
  return self.slots[1 + math.floor(self.random() * SLOTS)]
end

-- Where the commands find each other: a server behind a proxy for each, or `local:`.
function Storm:open(on_local)
  if on_local then
    self.place = places.new()
  else
    self.proxies = proxies.start()
    self.server = zkserver.start({ tick_time = 200, session_min = 400 })
  end
  for i = 1, SLOTS do
    local port = self.proxies and self.proxies:add(self.server.port)
    self.slots[i] = { port = port, servers = port and "127.0.0.1:" .. port or self.place.servers }
    self:start(self.slots[i])
  end
end

function Storm:close()
  for _, slot in ipairs(self.slots) do
    slot.process:kill("sigterm")
    slot.process:finish()
  end
  if self.place then
    self.place:remove()
  else
    self.proxies:stop()
    self.server:stop()
  end
end

-- How many commands have run, and who beside another.
function Storm:judge()
  local overlaps, tokens = lines_of(self.dir .. "/overlaps"), lines_of(self.dir .. "/tokens")
  for i = 2, #tokens do
    if tonumber(tokens[i]:match("^%S+")) <= tonumber(tokens[i - 1]:match("^%S+")) then
      overlaps[#overlaps + 1] = ("token %s came after %s"):format(tokens[i], tokens[i - 1])
    end
  end
  os.execute("rm -rf '" .. self.dir .. "'")
  return #tokens, overlaps
end

--- Lets `count` mishaps happen. Returns how many commands have run, and what was wrong.
---@param options { seed: integer, count: integer, on_local: boolean|nil, told: fun(text: string)|nil }
---@return integer runs, string[] overlaps
return function(options)
  local state = options.seed * 7919 + 17
  local function random()
    state = (state * 16807) % 2147483647
    return state / 2147483647
  end
  local self = setmetatable({
    random = random, due = {}, slots = {},
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-storm-XXXXXX")),
  }, Storm)
  self:open(options.on_local)
  for _ = 1, options.count do
    self:pass(0.1 + random() * 0.9)
    local mishap = MISHAPS[1 + math.floor(random() * (#MISHAPS - (self.place and 1 or 0)))]
    local slot = self:choose()
    if not mishap[3] or is_watched(slot, mishap[3]) then
      if options.told then
        options.told(("%s (%d)"):format(mishap[1], slot.process.pid))
      end
      slot.process.down[mishap[3] or ""] = true
      mishap[2](self, slot.process.pid, slot)
    end
  end
  while self.due[1] do
    self:pass(0.1)
  end
  self:close()
  return self:judge()
end
