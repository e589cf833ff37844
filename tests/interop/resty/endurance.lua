--- What nginx with resty.zklua has to bear: calls, lost connections, reloads and a server that is killed, all under
--- load. Each part takes how much of it there is to be, and returns figures; what must not happen is in `failures`.
local load = require("interop.resty.load")
local proxy = require("support.proxy")
local workers = require("interop.resty.workers")
local zkserver = require("support.zkserver")

--- Requests at any time.
local WIDTH = 16

--- Sessions of the worker, each to an ensemble of its own, as it believes: so each cut is many losses.
local SESSIONS = 20

--- Milliseconds that a connection lives before it is cut: one that ends sooner counts as a server that does not work.
local LIFE = 1200

local LOCATIONS = {
  cached = [[ ngx.say((zk.cache("/flags"):get("/a"))) ]],
  ready = [[ ngx.say(tostring(zk.cache("/flags"):ready(10))) ]],
  get = [[ ngx.say((assert(zk.client():get("/flags/a")))) ]],
  lock = [[ assert(zk.client():lock("/locks/" .. ngx.var.connection % 50):with(10, function() ngx.say(1) end)) ]],
  calls = [[ for _ = 1, 100 do assert(zk.client():get("/flags/a")) end ngx.say(1) ]],
  all = ([[ for i = 1, %d do assert(zk.ensemble("e" .. i).client():get("/flags/a")) end ngx.say(1) ]]):format(SESSIONS),
  memory = [[ ngx.sleep(0.12) -- ended requests are found within two looks of scheduler/ngx_visitors.lua
    jit.flush() collectgarbage() collectgarbage() ngx.say(collectgarbage("count")) ]],
}

---@class tests.Endurance
local Endurance = {}
Endurance.__index = Endurance

--- kB that the worker has: of Lua without what is compiled, which comes and goes.
local function memory(self)
  return tonumber((self.nginx:get("/memory")))
end

-- Runs fn(load) under load. What it returns, and what went wrong.
local function under_load(self, paths, fn)
  local requests = load(self.nginx, WIDTH, paths, "1\n")
  local figures = fn(requests)
  requests:stop()
  figures.failures = requests.failures
  return figures
end

--- So many requests, a quarter of which makes 100 calls each; and how much the memory has grown, in kB, since the
--- first tenth of them.
function Endurance:requests(count)
  local function run(number) -- it measures at rest, since the requests in flight hold a varying amount
    local figures = under_load(self, { "/cached", "/get", "/lock", "/calls" }, function(requests)
      requests:more(number)
      return {}
    end)
    return figures.failures, memory(self)
  end
  local failures, before = run(count / 10)
  local later, after = run(count)
  return { failures = table.move(later, 1, #later, #failures + 1, failures), lua_kb = after - before }
end

--- So many losses of the connections that all sessions have.
function Endurance:reconnects(count)
  return under_load(self, { "/cached", "/all", "/lock" }, function(requests)
    for _ = 1, count do
      requests:go_on(LIFE)
      self.way:cut()
      requests:more(WIDTH)
    end
    return {}
  end)
end

--- Sessions at the server.
function Endurance:sessions()
  return tonumber(self.zookeeper:metrics().global_sessions)
end

--- So many reloads, each as soon as the new workers serve; and the sessions there are when the old ones have ended.
function Endurance:reloads(count)
  local figures = under_load(self, { "/cached", "/get", "/lock" }, function(requests)
    for _ = 1, count do
      self.nginx:reload()
      requests:more(WIDTH)
    end
    return {}
  end)
  local list = self.nginx:workers()
  for i = 1, #list - 1 do
    self.nginx:worker_ends(list[i])
  end
  figures.sessions = self:sessions()
  return figures
end

--- The server is killed and begun again, so many times, while some requests read from memory and others ask it.
function Endurance:crashes(count)
  return under_load(self, { "/cached" }, function(requests)
    local asking = load(self.nginx, WIDTH, { "/get" }, "1\n")
    for _ = 1, count do
      asking:more(WIDTH)
      self.zookeeper:kill()
      requests:more(WIDTH * 10)
      self.zookeeper:restart()
      asking:more(WIDTH)
    end
    asking:stop()
    table.move(asking.failures, 1, #asking.failures, #requests.failures + 1, requests.failures)
    return {}
  end)
end

function Endurance:stop()
  self.nginx:stop()
  if self.way then
    self.way:stop()
  end
  self.zookeeper:stop()
end

local M = {}

---@param cut boolean|nil  for `reconnects`: all passes a proxy, which is slow
---@return tests.Endurance
function M.start(cut)
  local zookeeper = zkserver.start({ tick_time = 200, config = { forceSync = "no" } })
  local self = setmetatable({ zookeeper = zookeeper }, Endurance)
  self.way = cut and proxy.start(self.zookeeper) or nil
  local servers = (self.way or zookeeper).connect_string
  local zklua = require("support.program").zklua()
  assert(os.execute(("%s -s %s create -p /flags/a 1 >/dev/null"):format(zklua, self.zookeeper.connect_string)))
  local start = ([[ servers = "%s", cache = { "/flags" }, timeout = 10 ]]):format(servers)
  for i = 1, SESSIONS do
    start = start .. ([[ } zk.start{ name = "e%d", servers = "%s", timeout = 10 ]]):format(i, servers)
  end
  self.nginx = workers({ workers = 1, locations = LOCATIONS, start = start })
  assert(self.nginx:get("/ready") == "true\n")
  return self
end

return M
