-- The life of nginx's workers and of what they have in ZooKeeper: reloads, ends and crashes.
local apache = require("support.apache")
local proxy = require("support.proxy")
local uv = require("luv")
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local NODE = "/web/10.0.0.7:80"

local LOCATIONS = {
  ready = [[ ngx.say(tostring(zk.cache("/flags"):ready(10))) ]],
  flag = [[ ngx.say(ngx.worker.pid(), " ", zk.live("/flags/a").data) ]],
  busy = [[
    local core = require "zklua.core"
    if ngx.shared.zklua:get("default:reader") ~= tostring(ngx.worker.pid()) then return ngx.say("no reader") end
    local over = core.now() + 1
    while core.now() < over do end
    ngx.say("the reader was busy")
  ]],
  get = [[ ngx.say((assert(zk.client():get("/flags/a")))) ]],
  lock = [[
    assert(zk.client():lock("/stock/42"):with(10, function(held)
      ngx.say("held") ngx.flush(true)
      zk.live("/flags/a"):wait(function(data) return data == ngx.var.arg_until end, 20)
      ngx.say(tostring(held:valid()))
    end))
  ]],
  late = [[
    ngx.say("begun") ngx.flush(true)
    zk.live("/flags/a"):wait(function(data) return data == ngx.var.arg_until end, 20)
    ngx.say((assert(zk.client():get("/flags/a"))))
  ]],
  idle = [[
    ngx.say("begun") ngx.flush(true)
    repeat ngx.sleep(0.005) until ngx.shared.zklua:get("go")
    ngx.say("asks") ngx.flush(true)
    ngx.say((assert(zk.client():get("/flags/a"))))
  ]],
  go = [[ ngx.shared.zklua:set("go", true) ngx.say("gone") ]],
}

for _, kind in ipairs({ zkserver, apache }) do
  describe("workers of nginx on " .. kind.NAME .. " #once", function()
    local zookeeper, client, server

    setup(function()
      zookeeper = kind.start({ tick_time = 200, session_min = 400 })
      client = assert(zk.connect(zookeeper.connect_string))
    end)

    before_each(function()
      assert(client:set("/flags/a", "1", { create = true }))
      server = workers({ locations = LOCATIONS,
        start = ([[ servers = "%s", cache = { "/flags" }, member = { ["/web"] = "10.0.0.7:80" } ]]):format(
          zookeeper.connect_string) })
      assert.equal("true\n", (server:get("/ready")))
      assert(client:group("/web"):wait(1, 20))
    end)

    after_each(function()
      server:quit() -- else its session would go on for a while
      server:stop()
    end)

    teardown(function()
      client:close()
      zookeeper:stop()
    end)

    local function owner()
      local stat = assert(client:exists(NODE))
      return stat.ephemeral_owner
    end

    -- Reloads, and waits for the end of the workers there were.
    local function replace(changes)
      local old = server:workers()
      server:reload(changes)
      for _, pid in ipairs(old) do
        server:worker_ends(pid)
      end
    end

    -- Runs fn() while somebody looks at the machine's member all the time; how often it was not there.
    local function count_gaps(fn, group)
      local looks, gaps, over = 0, 0, false
      local observer = zk.spawn(function()
        while not over do
          looks = looks + 1
          gaps = gaps + (assert(client:children(group or "/web"))[1] and 0 or 1)
          zk.sleep(0.001)
        end
      end)
      fn()
      while looks <= 10 and not observer:done() do
        zk.sleep(0.001)
      end
      over = true
      assert(observer:wait())
      return gaps
    end

    it("hand on the machine's member at a reload, without a gap and without a failed request", function()
      local before = owner()
      assert.equal(0, count_gaps(function()
        for _ = 1, 3 do
          local old = server:workers()
          server:reload()
          for _ = 1, 20 do
            assert.equal("1\n", (server:get("/get")))
          end
          for _, pid in ipairs(old) do
            server:worker_ends(pid)
          end
        end
      end))
      assert.are_not.equal(before, owner())
      assert.equal(3, #server:workers())
      assert.is_nil(server:log():match("cannot recreate member[^\n]*"))
    end)

    it("still warn when another client has taken the member's node", function()
      assert(client:transaction():delete(NODE):create(NODE, "", { ephemeral = true }):commit())
      finally(function() client:delete(NODE) end)
      server:logs("cannot recreate member /web/10.0.0.7:80, will retry: NODEEXISTS")
    end)

    it("hand it on at a reload that comes while they take it over", function()
      local way = proxy.start(zookeeper)
      local other = workers({ workers = 1, start = ([[ servers = "%s", member = { ["/other"] = "a" } ]]):format(
        way.connect_string) })
      finally(function()
        other:stop()
        way:stop()
      end)
      assert(client:group("/other"):wait(1, 20))
      assert.equal(0, count_gaps(function()
        way:hold_reply("multi") -- the second worker has the member, and does not know it yet
        other:reload()
        while way.hits == 0 do
          zk.sleep(0.005)
        end
        other:reload()
        local old = other:workers()
        way:resume()
        for i = 1, #old - 1 do
          other:worker_ends(old[i])
        end
      end, "/other"))
    end)

    it("hand it on when the one that holds it is killed", function()
      local before = owner()
      assert.equal(0, count_gaps(function()
        for _, pid in ipairs(server:workers()) do
          uv.kill(pid, "sigkill")
          server:worker_ends(pid)
        end
        assert(kind.wait_for(20, function()
          return owner() ~= before
        end))
      end))
    end)

    it("take it away when nginx ends", function()
      assert.equal(0, server:quit().code)
      assert.equal(0, #assert(client:children("/web")))
    end)

    it("keep what a request holds until it is over, across a reload", function()
      local request = server:request("/lock?until=2")
      request:says("held")
      local old = server:workers()
      server:reload()
      assert.equal("BUSY", select(3, client:lock("/stock/42"):try()))
      assert(client:set("/flags/a", "2"))
      assert.equal("held\ntrue\n", (request:finish()))
      for _, pid in ipairs(old) do
        server:worker_ends(pid)
      end
      assert(assert(client:lock("/stock/42"):try()):release())
    end)

    it("free it at the latest with worker_shutdown_timeout", function()
      replace({ main = "worker_shutdown_timeout 1s;" })
      local request = server:request("/lock?until=never")
      request:says("held")
      assert.equal("BUSY", select(3, client:lock("/stock/42"):try()))
      server:reload()
      assert(assert(client:lock("/stock/42"):acquire(6)):release()) -- before the session could expire
    end)

    it("have one connection while nobody asks for more", function()
      assert(kind.wait_for(20, function()
        return zookeeper:metrics().num_alive_connections == "3" -- with ours, and that of this question
      end), "one")
      assert(server:get("/get"))
      assert.equal("4", zookeeper:metrics().num_alive_connections)
    end)

    it("agree again when one has stood still for a while", function()
      local pids = server:workers()
      finally(function() -- nginx does not end without them
        for _, pid in ipairs(pids) do
          uv.kill(pid, "sigcont")
        end
      end)
      for i, pid in ipairs(pids) do
        local value = "after " .. i
        server:stop_worker(pid)
        assert(client:set("/flags/a", value .. " at first"))
        assert(kind.wait_for(60, function()
          return server:get("/flag"):find(" at first", 1, true)
        end), "another has taken its part, if it had one")
        assert(client:set("/flags/a", value))
        uv.kill(pid, "sigcont")
        local agreed = {}
        assert(kind.wait_for(60, function()
          local body = server:get("/flag")
          agreed[body:match("^%d+")] = body:find(" " .. value .. "\n", 1, true)
          for _, other in ipairs(pids) do
            if not agreed[tostring(other)] then
              return false
            end
          end
          return true
        end), value)
      end
      assert.equal(1, #assert(client:children("/web")))
    end)

    it("keep their parts while one of them is busy", function()
      local before, busy = owner(), nil
      assert(kind.wait_for(20, function()
        busy = server:get("/busy")
        return busy == "the reader was busy\n"
      end), busy)
      assert.equal("1\n", (server:get("/get")))
      zk.sleep(0.5) -- another would have taken it by now
      assert.equal(before, owner())
    end)

    it("give a session to a request that comes to need one after a reload", function()
      local first = server:request("/late?until=3")
      first:says("begun")
      assert(server:get("/get"))
      local old = server:workers()
      server:reload()
      assert(client:set("/flags/a", "3"))
      assert.equal("begun\n3\n", (first:finish()))
      for _, pid in ipairs(old) do
        server:worker_ends(pid)
      end
    end)

    it("give one to a request that first asks while the worker ends its session", function()
      local way = proxy.start(zookeeper)
      local other = workers({ workers = 1, locations = LOCATIONS,
        start = ([[ servers = "%s" ]]):format(way.connect_string) })
      finally(function()
        other:stop()
        way:stop()
      end)
      assert(other:get("/get"))
      local request = other:request("/idle")
      request:says("begun")
      way:hold_request("close")
      other:reload()
      while way.hits == 0 do
        zk.sleep(0.005)
      end
      assert.equal("gone\n", (other:get("/go")))
      request:says("asks")
      way:resume()
      assert.equal("begun\nasks\n1\n", (request:finish()))
    end)

    it("give one to a request that first asks after ZooKeeper has not let the others end", function()
      local way = proxy.start(zookeeper)
      local other = workers({ workers = 1, locations = LOCATIONS,
        start = ([[ servers = "%s", member = { ["/silent"] = "a" } ]]):format(way.connect_string) })
      finally(function()
        other:stop()
        way:stop()
      end)
      assert(client:group("/silent"):wait(1, 20))
      assert(other:get("/get"))
      local request = other:request("/idle")
      request:says("begun")
      way:pause()
      other:reload()
      other:logs("sessions left to expire: 2")
      way:resume()
      assert.equal("gone\n", (other:get("/go")))
      assert.equal("begun\nasks\n1\n", (request:finish()))
    end)
  end)
end

describe("an exiting nginx worker #once", function()
  it("cancels the holders and candidates that no open request awaits, and fails no request", function()
    local zookeeper = zkserver.start()
    local client = assert(zk.connect(zookeeper.connect_string))
    local server = workers({ workers = 1,
      start = ([[ servers = "%s", cache = { "/go" }, timeout = 20 ]]):format(zookeeper.connect_string),
      locations = {
        start = [[ require("interop.resty.exiting").start() ]],
        run = [[ ngx.print(assert(require("interop.resty.exiting").requests[ngx.var.args]()) and "done") ]],
      } })
    finally(function()
      server:stop()
      client:close()
      zookeeper:stop()
    end)
    local ending = { leader = 1, standby = 2, latch = 1, polling = 1, lock = 1, started = 1, flag = 1 }
    local staying, requests = { spawned = 1, awaited = 1, served = 1, polled = 1, pool = 1 }, {}
    local function await_nodes(folder, counts, count)
      for name, usual in pairs(counts) do
        assert(zkserver.wait_for(20, function()
          return #(client:children(folder .. name) or {}) == (count or usual)
        end), name)
      end
    end
    assert(server:get("/start"))
    for i, name in ipairs({ "spawned", "awaited", "served", "later", "cached", "starter", "polling", "flag" }) do
      requests[i] = server:request("/run?" .. name)
    end
    await_nodes("/ends/", ending)
    await_nodes("/stays/", staying)
    local old = server:workers()[1]
    server:reload()
    server:logs("the late campaign has ended")
    await_nodes("/ends/", ending, 0)
    await_nodes("/stays/", staying)
    assert(client:create("/go", "now"))
    for _, request in ipairs(requests) do
      assert.same({ "done", 200 }, { request:finish() })
    end
    server:worker_ends(old)
  end)

  it("exits although a reconnection begins in the turn in which it gives up its sessions", function()
    local zookeeper = zkserver.start()
    local way = proxy.start(zookeeper)
    -- The pause before a reconnection is random. Here it ends just as the worker gives up.
    local server = workers({ workers = 1, start = ([[ servers = "%s" ]]):format(way.connect_string), locations = {
      arm = [[
        assert(zk.client():exists("/"))
        local scheduler = zk.client().runtime.scheduler
        local dismiss, due = scheduler.dismiss, scheduler.event()
        zk.client().connection.session.driver.transports[1].pause = function()
          ngx.log(ngx.NOTICE, "pause begins")
          due:wait()
          ngx.log(ngx.NOTICE, "pause ends")
        end
        function scheduler.on_exit(done) done() end -- saves the 5 s that sessions have to close
        function scheduler.dismiss()
          due:set()
          dismiss()
        end
        ngx.say(ngx.worker.pid())
      ]] } })
    finally(function()
      server:stop()
      way:stop()
      zookeeper:stop()
    end)
    local pid = tonumber((server:get("/arm")))
    way:refuse(true)
    way:cut()
    server:logs("pause begins")
    server:reload()
    server:logs("pause ends")
    server:worker_ends(pid)
    assert.not_matches("%[alert%]", server:log())
  end)
end)
