-- The scheduler in a real nginx: it meets the contract, in a handler, and sessions live as long as they are needed.
local contract = require("lua.scheduler.contract")
local listen = require("lua.scheduler.listen")
local nginx = require("support.nginx")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

-- For each who connects: something that echoes at another port, until it hears a line.
local function echoes()
  local control = uv.new_tcp()
  control:bind("127.0.0.1", 0)
  control:listen(16, function()
    local peer, port, close = uv.new_tcp(), listen()
    control:accept(peer)
    peer:write(port .. "\n")
    peer:read_start(function(_, chunk)
      if not chunk then
        peer:close()
      elseif close then
        close(function()
          peer:write("closed\n")
        end)
        close = nil
      end
    end)
  end)
  return control
end

describe("in nginx #once", function()
  local server, control

  setup(function()
    control = echoes()
    server = nginx.start({ server = ([[
    location /case {
      content_by_lua_block {
        local ok, failure = pcall(require("lua.scheduler.ngx_cases"), tonumber(ngx.var.arg_number), %d)
        ngx.print(ok and "passed" or tostring(failure))
      }
    }]]):format(control:getsockname().port) })
  end)

  teardown(function()
    server:stop()
    control:close()
  end)

  local number = 0
  contract(describe, function(name)
    number = number + 1
    local path = "/case?number=" .. number
    it(name, function()
      local from = #server:log()
      local body = server:get(path)
      assert(body == "passed", ("%s\n%s"):format(body, server:log():sub(from + 1)))
    end)
  end, assert, { name = "ngx", last_words = false })
end)

describe("a request in nginx #once", function()
  local zk, c, lock, server

  -- Modules may be loaded before nginx forks its workers.
  local HTTP = [[
  init_by_lua_block { require("zklua.scheduler.ngx") require("zklua.client.client") }
  init_worker_by_lua_block {
    local scheduler = require("zklua.scheduler.ngx").new()
    zk = require("zklua.facade").new(require("zklua.runtime").new({ scheduler = scheduler }))
    function client()
      shared = shared or assert(zk.connect("%s", { timeout = 20, session_timeout = 60 })) -- nothing here expires
      return shared
    end
    function hold()
      return assert(client():lock("%s"):acquire(20))
    end
  }]]

  local LOCATIONS = [[
    lua_check_client_abort on;
    location /exit { content_by_lua_block {
      ngx.thread.spawn(function() hold() ngx.sleep(1000) end)
      ngx.thread.spawn(function() hold() end) -- stands in line
      client():get("/")
      ngx.exit(204)
    } }
    location /wait { content_by_lua_block {
      hold()
      ngx.say("held")
      ngx.flush(true)
      ngx.sleep(1000)
    } }
    location /line { content_by_lua_block {
      ngx.say("waits")
      ngx.flush(true)
      hold()
    } }
    location /error { content_by_lua_block {
      zk.timeout(20, function()
        hold()
        error("as a handler does")
      end)
    } }
    location /exec { content_by_lua_block {
      hold()
      zk.timeout(0.01, function()
        ngx.exec("/after")
      end)
    } }
    location /after { content_by_lua_block {
      zk.sleep(0.02)
      ngx.say((select(3, zk.sleep(0.02))))
    } }
    location /jump { rewrite_by_lua_block {
      hold()
      zk.timeout(0.01, function()
        ngx.req.set_uri("/jumped", true)
      end)
    } }
    location /jumped { rewrite_by_lua_block {
      zk.sleep(0.02)
      ngx.say((select(3, zk.sleep(0.02))))
      ngx.exit(200)
    } }
    location /kill { content_by_lua_block {
      local held = hold()
      local thread = ngx.thread.spawn(hold)
      client():get("/")
      ngx.thread.kill(thread)
      held:release()
    } }
    location /slow { content_by_lua_block {
      local path = assert(client():create("/slow-", "", { ephemeral = true, sequential = true }))
      ngx.say("made ", path)
      ngx.flush(true)
      local live = assert(client():live(path))
      while live.data == "" do
        zk.sleep(0.01)
      end
      ngx.say(live.data)
    } }
    location /access {
      access_by_lua_block { hold() }
      content_by_lua_block { ngx.say(#client():lock("%s"):contenders()) }
    }
    location /task { content_by_lua_block {
      local how = ngx.var.arg_how
      local function fail()
        error("in a coroutine that is nginx's")
      end
      local task = zk.spawn(function()
        if how == "exit" then
          ngx.exit(200)
        end
        coroutine.wrap(fail)()
      end)
      ngx.say(select(2, pcall(task.wait, task, 20)))
    } }
    location /get { content_by_lua_block { ngx.say((client():get("/"))) } }
    location /connect { content_by_lua_block {
      local other = assert(zk.connect("%s", { timeout = 20 }))
      ngx.say((other:get("/")))
      other:close()
    } }
    location /size { content_by_lua_block {
      jit.flush() -- what is compiled comes and goes
      collectgarbage()
      collectgarbage()
      ngx.say(collectgarbage("count"), " ", ngx.timer.running_count())
    } }
    location /log {
      content_by_lua_block { ngx.say(said) }
      log_by_lua_block { said = select(2, pcall(shared.get, shared, "/")) }
    }
    location /timer { content_by_lua_block {
      local event = zk.event()
      ngx.timer.at(0, function()
        hold()
        event:set()
      end)
      assert(event:wait(20))
    } }
]]

  setup(function()
    zk = require("zklua")
    local servers = zkserver.shared().connect_string
    local path = zkserver.fresh_path("ngx")
    c = assert(zk.connect(servers))
    lock = c:lock(path)
    server = nginx.start({ http = HTTP:format(servers, path), server = LOCATIONS:format(path, servers) })
  end)

  teardown(function()
    server:stop()
    c:close()
  end)

  local function is_free()
    local held, message = lock:acquire(15)
    assert(held, ("%s\n%s"):format(message, server:log()))
    held:release()
    assert.same({}, lock:contenders())
  end

  for _, case in ipairs({
    { "exit", "ends by ngx.exit", 204 }, { "error", "fails", 500 },
    { "kill", "has killed one of its threads", 200 }, { "timer", "has left a timer behind", 200 },
  }) do
    it("holds nothing any more when it " .. case[2], function()
      assert.equal(case[3], select(2, server:get("/" .. case[1])))
      is_free()
    end)
  end

  it("holds nothing any more when its client has hung up", function()
    local request = server:request("/wait")
    request:says("held")
    request:hang_up()
    is_free()
  end)

  it("leaves the line when its client has hung up, as many others do", function()
    local held, requests = assert(lock:acquire(15)), {}
    for i = 1, 100 do
      requests[i] = server:request("/line")
      requests[i]:says("waits")
    end
    while #lock:contenders() < 1 + 32 do -- the others wait in memory
      zk.sleep(0.01)
    end
    for _, request in ipairs(requests) do
      request:hang_up()
    end
    while #lock:contenders() > 1 do
      zk.sleep(0.01)
    end
    held:release()
  end)

  it("begins anew where it is led, and holds on", function()
    assert.same({ "nil\n", 200 }, { server:get("/exec") })
    is_free()
    assert.same({ "nil\n", 200 }, { server:get("/jump") })
    is_free()
  end)

  it("goes on while nginx reloads, and the session ends behind it", function()
    local old = server:workers()[1]
    local request = server:request("/slow")
    local path = request:says("made (%S+)\n")
    server:reload()
    assert(c:set(path, "go on"))
    assert.matches("\ngo on\n$", (request:finish()))
    server:worker_ends(old)
    assert.is_false((c:exists(path)))
  end)

  it("holds nothing any more when worker_shutdown_timeout has ended it, and all connections", function()
    local options = { main = "worker_shutdown_timeout 1s;" }
    for name, value in pairs(server.options) do
      options[name] = value
    end
    nginx.with(options, function(other)
      local old = other:workers()[1]
      other:request("/wait"):says("held")
      other:reload()
      is_free()
      other:worker_ends(old)
    end)
  end)

  it("hears of its tasks that nginx has ended, and nothing else goes with them", function()
    for _, how in ipairs({ "exit", "wrap", "exit" }) do
      assert.matches("terminated from outside before it finished", (server:get("/task?how=" .. how)), 1, true)
    end
    assert.same({ "1\n", 200 }, { server:get("/access") })
  end)

  it("leaves nothing behind, nor does a connection", function()
    local function use(count)
      for i = 1, count do
        assert.same({ "\n", 200 }, { server:get(i % 10 == 0 and "/connect" or "/get") })
      end
      return server:get("/size"):match("^(%S+) (%d+)\n$")
    end
    local size, timers = use(300)
    local later, timers_later = use(6000)
    assert.is_true(timers_later - timers < 10, timers_later) -- some come and go
    -- The size varies by over 100 KB with the timing of the collector, so the limit needs many requests.
    assert.is_true(later - size < 300, later - size) -- KB: 50 bytes per request
  end)

  it("is told where nginx lets nothing wait", function()
    server:get("/get")
    server:get("/log")
    assert.matches("get cannot wait in the nginx phase log: start a task", (server:get("/log")), 1, true)
  end)

  it("holds from one phase to the next", function()
    assert.same({ "1\n", 200 }, { server:get("/access") })
    is_free()
  end)
end)

describe("nginx #once", function()
  local LOCATION = [[
    location / { content_by_lua_block {
      local ok, message = pcall(function()
        return require("zklua.scheduler.ngx").new()
      end)
      ngx.say(ok and "made" or message)
    } }]]

  it("is told what to do when its Lua files are read anew for each request", function()
    nginx.with({ http = "lua_code_cache off;", server = LOCATION }, function(server)
      assert.equal("made\n", (server:get("/")))
      assert.matches("zklua requires nginx's Lua code cache, or each request would open its own session: remove "
        .. "`lua_code_cache off`", (server:get("/")), 1, true)
    end)
  end)

  it("is told what to do when the module is for another Lua", function()
    nginx.with({ cpath = program.build() .. "/lua5.4/?.so", server = LOCATION }, function(server)
      assert.matches("^zklua%.core was built for a different Lua version than nginx uses: put the LuaJIT module first "
        .. "in lua_package_cpath", (server:get("/")))
    end)
  end)
end)
