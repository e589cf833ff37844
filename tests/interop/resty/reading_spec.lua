-- What the workers of nginx read from memory: in every phase, the same in all, while ZooKeeper is away as well.
local uv = require("luv")
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

-- All that is said until `count` workers have said it.
local function ask_all(server, path, count)
  local said, seen = {}, 0
  assert(zkserver.wait_for(20, function()
    local body = assert(server:get(path))
    local pid, text = body:match("^(%d+) (.*)\n$")
    assert(pid, body)
    seen = seen + (said[pid] and 0 or 1)
    said[pid] = text
    return seen == count
  end))
  return said
end

describe("nodes in the memory of nginx's workers #once", function()
  local zookeeper, client, server

  setup(function()
    zookeeper = zkserver.start({ tick_time = 200, session_min = 400 })
    client = assert(zk.connect(zookeeper.connect_string))
    assert(client:set("/flags/closed", "no", { create = true }))
    assert(client:set("/flags/deep/down", "here", { create = true }))
    assert(client:discovery("/services"):register("mail", { id = "one", address = "127.0.0.1", port = 1 }))
    server = workers({
      start = ('servers = "%s", cache = { "/flags", "/flags/deep", "/services" }'):format(zookeeper.connect_string),
      http = [[
        upstream behind {
          server 0.0.0.1;
          balancer_by_lua_block {
            local one = assert(require("resty.zklua").discovery("/services"):pick("mail"))
            ngx.ctx.picked = one.address .. ":" .. one.port
            assert(require("ngx.balancer").set_current_peer("127.0.0.1", ngx.var.server_port))
          }
        }]],
      server = [[
        location /phases {
          set_by_lua_block $first { return require("resty.zklua").cache("/flags"):get("/closed") }
          rewrite_by_lua_block { ngx.ctx.rewrite = require("resty.zklua").live("/flags/closed").data }
          access_by_lua_block { ngx.ctx.access = require("resty.zklua").cache("/flags/deep"):get("/down") }
          proxy_pass http://behind/answer;
          header_filter_by_lua_block {
            local zk = require "resty.zklua"
            ngx.header["X-Read"] = table.concat({ ngx.var.first, ngx.ctx.rewrite, ngx.ctx.access, ngx.ctx.picked,
              zk.live("/flags/deep/down").data }, " ")
          }
          body_filter_by_lua_block {
            local data = require("resty.zklua").live("/flags/closed").data
            ngx.arg[1] = ngx.arg[1]:upper() .. (ngx.arg[2] and data or "")
          }
          log_by_lua_block {
            local cache = require("resty.zklua").cache("/flags")
            ngx.log(ngx.NOTICE, "the log has read ", cache:get("/closed"), ", age ", cache:age())
          }
        }]],
      locations = {
        answer = [[ ngx.print("answer ") ]],
        ready = [[ ngx.say(ngx.worker.pid(), " ", tostring(zk.cache("/flags"):ready(10))) ]],
        names = [[
          local cache = zk.cache("/flags")
          local list = {}
          for path, node in cache:pairs() do list[#list + 1] = path .. "=" .. node.data end
          ngx.say(ngx.worker.pid(), " ", table.concat(list, " "), " ", tostring(cache.stale), " ",
            tostring(zk.live("/flags/deep").exists))
        ]],
        modify = [[
          local services, cache = zk.discovery("/services"), zk.cache("/services")
          assert(cache:ready(10))
          local function counts()
            local lists = { services:instances("mail"), services:services(), cache:children("/mail"), cache:list() }
            for _, list in ipairs(lists) do
              ngx.print(#list, " ")
              table.remove(list)
            end
          end
          counts()
          counts()
          services:services()[1] = "MAIL"
          ngx.say(services:changes():next().mail.providers[1].id)
          table.remove(services:services())
        ]],
        wait = [[
          local value = zk.live("/flags/closed")
          ngx.say("waiting") ngx.flush(true)
          ngx.say("it is " .. tostring(value:wait(function(data) return data == "yes" end, 10)))
        ]],
        changes = [[
          for change in zk.cache("/flags/deep"):changes() do
            ngx.say(change.type, " ", change.path) ngx.flush(true)
            if change.path == "/last" then break end
          end
        ]],
        count = [[
          ngx.say(ngx.worker.pid(), " ", #(zk.cache("/flags"):children("/deep/many") or {}), " ",
            #(zk.cache("/flags/deep"):children("/many") or {}))
        ]],
        last = [[ local cache = zk.cache("/flags") ngx.say(cache:get("/last"), " ", tostring(cache.stale)) ]],
        away = [[
          local cache = zk.cache("/flags")
          ngx.say(ngx.worker.pid(), " ", cache:get("/closed"), " ", tostring(cache.stale), " ",
            tostring(cache:age() > 0))
        ]],
        uncovered = [[ ngx.say(select(2, pcall(zk.cache, "/other"))) ngx.say(select(2, pcall(zk.live, "/flagsy"))) ]],
      },
    })
    ask_all(server, "/ready", 3)
  end)

  teardown(function()
    server:stop()
    client:close()
    zookeeper:stop()
  end)

  it("are not affected by a request that modifies the lists that it gets", function()
    assert.equal("1 1 1 3 1 1 1 3 one\n", (server:get("/modify")))
  end)

  it("are read in every phase", function()
    local request = server:request("/phases")
    assert.equal("ANSWER no", (request:finish()))
    assert.equal("no no here 127.0.0.1:1 here", request.bytes:match("X%-Read: ([^\r]*)"))
    server:logs("the log has read no, age 0")
  end)

  it("are the same in all workers, and follow every change", function()
    local function all_say(wanted)
      assert(zkserver.wait_for(20, function()
        for _, text in pairs(ask_all(server, "/names", 3)) do
          if text ~= wanted then
            return false
          end
        end
        return true
      end), wanted)
    end
    all_say("/= /closed=no /deep= /deep/down=here false true")
    assert(client:set("/flags/deep/down/more", "1", { create = true }))
    assert(client:delete("/flags/closed"))
    all_say("/= /deep= /deep/down=here /deep/down/more=1 false true")
    assert(client:delete("/flags/deep", { recursive = true }))
    assert(client:set("/flags/closed", "no", { create = true }))
    all_say("/= /closed=no false false")
    assert(client:set("/flags/deep/down", "here", { create = true }))
    all_say("/= /closed=no /deep= /deep/down=here false true")
  end)

  it("are all there after more changes than anybody remembers", function()
    assert(client:ensure("/flags/deep/many"))
    local function all_have(count)
      assert(zkserver.wait_for(20, function()
        for _, text in pairs(ask_all(server, "/count", 3)) do
          if text ~= count .. " " .. count then
            return false
          end
        end
        return true
      end), count)
    end
    for from = 1, 3000, 500 do
      local txn = client:transaction()
      for i = from, from + 499 do
        txn:create("/flags/deep/many/" .. i, "")
      end
      assert(txn:commit())
    end
    all_have(3000)
    assert(client:delete("/flags/deep/many", { recursive = true }))
    all_have(0)
  end)

  it("follow the others when one has a name that is too long for nginx", function()
    local long = "/flags/" .. ("x"):rep(70000)
    assert(client:create(long, ""))
    assert(client:create("/flags/last", "after it"))
    assert(zkserver.wait_for(20, function()
      return server:get("/last"):find("after it false", 1, true)
    end))
    server:logs("LIMIT: a node under /flags is not cached: its path of 70007 bytes")
    assert(client:delete(long))
    assert(client:delete("/flags/last"))
  end)

  it("wake who waits for a change, in any worker", function()
    local requests = {}
    for i = 1, 6 do
      requests[i] = server:request("/wait")
      requests[i]:says("waiting")
    end
    assert(client:set("/flags/closed", "yes"))
    for _, request in ipairs(requests) do
      assert.equal("waiting\nit is yes\n", (request:finish()))
    end
    assert(client:set("/flags/closed", "no"))
  end)

  it("tell their changes, below a part as well", function()
    local request = server:request("/changes")
    request:says("snapshot /\n")
    assert(client:set("/flags/deep/down", "there"))
    request:says("changed /down\n")
    assert(client:delete("/flags/deep/down"))
    request:says("removed /down\n")
    assert(client:create("/flags/deep/last", ""))
    assert.equal("snapshot /\nchanged /down\nremoved /down\nadded /last\n", (request:finish()))
    assert(client:set("/flags/deep/down", "here", { create = true }))
    assert(client:delete("/flags/deep/last"))
  end)

  it("that nobody follows are refused, and it is said what to do", function()
    local body = server:get("/uncovered")
    assert.matches('cache /other: this path is not cached; add it to start{ cache = { "/other" } }', body, 1, true)
    assert.matches("live /flagsy: this path is not cached", body, 1, true)
  end)

  it("stay while ZooKeeper is away, and say how old they are", function()
    zookeeper:pause()
    assert(zkserver.wait_for(20, function()
      for _, text in pairs(ask_all(server, "/away", 3)) do
        if text ~= "no true true" then
          return false
        end
      end
      return true
    end), "stale")
    zookeeper:resume()
    assert(zkserver.wait_for(20, function()
      return server:get("/away"):find("no false false", 1, true)
    end), "fresh again")
  end)

  it("are read by another worker after a crash", function()
    local readers = {}
    for _, pid in ipairs(server:workers()) do
      readers[pid] = true
    end
    for pid in pairs(readers) do -- the reader is among them
      uv.kill(pid, "sigkill")
      server:worker_ends(pid)
      local value = tostring(pid)
      assert(client:set("/flags/closed", value))
      assert(zkserver.wait_for(20, function()
        return server:get("/away"):find(" " .. value .. " false", 1, true)
      end), "a new reader")
    end
    assert(client:set("/flags/closed", "no"))
  end)
end)

describe("a machine in nginx #once", function()
  it("is an instance of a service below a chroot that nobody has made", function()
    local zookeeper = zkserver.start({ tick_time = 200, session_min = 400 })
    local client = assert(zk.connect(zookeeper.connect_string))
    local server = workers({
      start = [[ servers = "]] .. zookeeper.connect_string .. [[/shop", cache = { "/services" },
        member = { ["/services/web"] = { address = "10.0.0.7", port = 80, id = "one" } } ]],
      locations = { pick = [[
        local one = zk.discovery("/services"):pick("web")
        ngx.say(one and one.address .. ":" .. one.port, " ", tostring(zk.discovery("/services"):services()))
      ]], register = [[
        local services = zk.discovery("/services", { container = false })
        ngx.say(assert(services:register("mail", { port = 25 })):close(), " ", services == zk.discovery("/services"))
      ]] },
    })
    assert(zkserver.wait_for(20, function()
      return server:get("/pick") == "10.0.0.7:80 web\n"
    end))
    assert.equal("10.0.0.7", assert(client:discovery("/shop/services"):pick("web")).address)
    assert.equal("true false\n", (server:get("/register")))
    assert(client:exists("/shop/services/mail"))
    server:quit()
    server:stop()
    client:close()
    zookeeper:stop()
  end)

  it("starts without ZooKeeper, and says so", function()
    local server = workers({ start = 'servers = "127.0.0.1:1", cache = { "/flags" }, member = { ["/web"] = "a" }',
      locations = { ready = [[
        local cache = zk.cache("/flags")
        local _, _, code = cache:ready(0.1)
        ngx.say(code, " ", tostring(cache:get("/a")), " ", tostring(cache.stale))
      ]] } })
    assert.equal("TIMEOUT nil true\n", (server:get("/ready")))
    server:logs("could not connect to any server yet: 127.0.0.1:1: ")
    assert.equal(0, server:quit().code)
    server:stop()
  end)

  it("has every function that the API's file names", function()
    local names = {}
    for name in assert(io.open("lua/library/resty.lua")):read("*a"):gmatch("\nfunction zk%.([%w_]+)") do
      names[#names + 1] = name
    end
    assert.equal(7, #names)
    local server = workers({ start = 'servers = "127.0.0.1:1"', locations = {
      kinds = ('for name in ("%s"):gmatch("%%S+") do ngx.print(type(zk[name]), " ") end'):format(
        table.concat(names, " ")) } })
    assert.equal(("function "):rep(#names), (server:get("/kinds")))
    server:stop()
  end)
end)
