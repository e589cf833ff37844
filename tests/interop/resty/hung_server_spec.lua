-- An nginx worker with default settings whose server stops answering, while another one serves.
local proxy = require("support.proxy")
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local LOCATIONS = {
  read = [[ ngx.print(zk.client():get("/s/a") or "failed") ]],
  cached = [[ ngx.print(zk.cache("/s"):get("/a") or "failed") ]],
  write = [[ ngx.print(zk.client():set("/s/b", "") and "ok" or "failed") ]],
  lock = [[ ngx.print(select(3, zk.client():lock("/l"):with(function() end)) or "ok") ]],
  session = [[ ngx.print(zk.client():sync() and zk.client():session().id or "") ]],
  server = [[ ngx.print(zk.client():server() or "none") ]],
  limits = [[ local given = zk.client().connection.options; ngx.print(given.failover_delay, " ", given.timeout) ]],
  timers = [[ ngx.print(ngx.timer.running_count()) ]],
}

describe("nginx with a hung server #once", function()
  local zookeeper, owner, routes, server

  local function eventually(path, expected)
    assert(zkserver.wait_for(30, function() return server:get(path) == expected end), server:log())
  end

  -- Silences the route that the requests' session uses.
  local function hang()
    eventually("/read", "a")
    routes[1]:take_counts()
    eventually("/read", "a")
    routes[select(2, routes[1]:take_counts()).get and 1 or 2]:pause()
  end

  local function start(options)
    server = workers({ workers = 1, locations = LOCATIONS,
      start = ('servers = "%s,%s", %s'):format(routes[1].connect_string, routes[2].connect_string, options or "") })
  end

  before_each(function()
    zookeeper = zkserver.start()
    owner = assert(zk.connect(zookeeper.connect_string))
    assert(owner:create("/s/a", "a", { parents = true }) and owner:create("/s/b", ""))
    routes = { proxy.start(zookeeper), proxy.start(zookeeper) }
  end)

  after_each(function()
    server:stop()
    routes[1]:stop()
    routes[2]:stop()
    owner:close()
    zookeeper:stop()
  end)

  -- Without a move, the client would stay for 20 s.
  for path, expected in pairs({ ["/read"] = "a", ["/lock"] = "ok" }) do
    it(("continues %s on the same session, and keeps no timer"):format(path), function()
      start("session_timeout = 30")
      eventually(path, expected)
      local session, timers = server:get("/session"), server:get("/timers")
      hang()
      local began = zk.now()
      repeat
        local answer = server:get(path)
        assert(answer ~= "BUSY" and zk.now() - began < 9, answer)
      until answer == expected
      eventually("/session", session)
      eventually("/timers", timers)
      assert.is_nil(server:log():find("%[error%]"), server:log())
    end)
  end

  for options, expected in pairs({ [""] = "0.5 1", ["failover_delay = false"] = "false 1" }) do
    it(("has a failover delay and a call timeout of %s with { %s }"):format(expected, options), function()
      start(options)
      eventually("/limits", expected)
    end)
  end

  it("names the connected server, and does not wait for one", function()
    start()
    assert.equal("none", (server:get("/server")))
    eventually("/read", "a")
    local first = server:get("/server") == routes[1].connect_string and 1 or 2
    routes[first]:pause()
    eventually("/read", "a")
    assert.equal(routes[3 - first].connect_string, (server:get("/server")))
  end)

  it("leaves the server after a plain write has timed out", function()
    start("session_timeout = 30")
    hang()
    local began = zk.now()
    assert.equal("failed", (server:get("/write")))
    eventually("/read", "a")
    assert(zk.now() - began < 9)
  end)

  it("keeps its caches current", function()
    start('cache = { "/s" }')
    eventually("/cached", "a")
    local hung = routes[routes[1].counts.add_watch and 1 or 2]
    hung:pause()
    assert(owner:set("/s/a", "b"))
    eventually("/cached", "b")
    assert.is_nil(server:log():find("has expired"), server:log())
  end)

  it("ends its worker while both links are silent", function()
    start()
    hang()
    routes[1]:pause()
    routes[2]:pause()
    assert.equal("failed", (server:get("/read")))
    assert.equal("failed", (server:get("/read")))
    assert.equal(0, server:quit().code)
    assert.is_nil(server:log():find("%[alert%]"), server:log())
  end)
end)
