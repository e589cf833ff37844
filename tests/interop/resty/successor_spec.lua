-- An exiting worker must find the next one without ngx.worker.pids: lua-nginx-module before 0.10.23 lacks that
-- function, and later ones list at most four processes for each worker.
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

describe("the member of an nginx #once", function()
  local client, server

  local function start(http)
    local servers = zkserver.shared().connect_string
    client = assert(zk.connect(servers))
    server = workers({ workers = 1, http = http, locations = { hold = "ngx.say('held') ngx.flush(true) ngx.sleep(60)" },
      start = ([[ servers = "%s", timeout = 40, member = { ["/successor"] = "a" } ]]):format(servers) })
    assert(client:group("/successor"):wait(1, 20))
  end

  after_each(function()
    server:stop()
    client:delete("/successor", { recursive = true })
    client:close()
  end)

  local function reload_without_gap()
    local function owner()
      return assert(client:exists("/successor/a"), "the member has a gap").ephemeral_owner
    end
    local before = owner()
    server.process:kill("sighup")
    local deadline = os.time() + 30
    while owner() == before do
      assert(os.time() < deadline, server:log())
    end
  end

  it("survives a reload without ngx.worker.pids, and is deleted when nginx exits", function()
    start("init_by_lua_block { ngx.worker.pids = nil }")
    reload_without_gap()
    assert.equal(0, server:quit().code)
    assert.same({}, (client:children("/successor")))
    assert.not_matches("traceback", server:log())
  end)

  it("survives a reload while many old workers still have requests", function()
    start()
    for round = 1, 5 do
      local request = server:request("/hold")
      request:says("held")
      reload_without_gap()
      server:logs(("gracefully shutting down.*"):rep(round))
    end
  end)
end)
