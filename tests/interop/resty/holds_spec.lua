-- The holds of a request in its other phases, after an internal redirect, and in a timer that outlasts it.
local check = dofile("tools/check_docs.lua")
local patience = require("support.patience")
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local PHASES = { "set", "header_filter", "body_filter", "balancer", "log" }

-- Functions that acquire each kind of hold. A second call would have to wait for the first.
local HTTP = [[
  upstream nowhere {
    server 0.0.0.1;
    balancer_by_lua_block { require("shared").run() return ngx.exit(500) }
  }
  init_by_lua_block {
    local function taker(open, method, options)
      return function(path, wait)
        local recipe = open(require("resty.zklua").client(), path)
        return recipe[method or "acquire"](recipe, { wait = wait or 30, count = options and options.count })
      end
    end
    package.loaded.shared = { KINDS = {
      lock = taker(function(c, path) return c:lock(path) end),
      writer = taker(function(c, path) return c:rwlock(path):write() end),
      permits = taker(function(c, path) return c:semaphore(path, { permits = 3 }) end, nil, { count = 2 }),
      multilock = taker(function(c, path) return c:multilock({ path .. "/a", path .. "/b" }) end),
      term = taker(function(c, path) return c:election(path) end, "latch"),
      static_term = taker(function(c, path) return c:election(path, { mode = "static" }) end, "latch"),
    }, OTHERS = {
      reentrant = taker(function(c, path) return c:lock(path, { reentrant = true }) end),
      reader = taker(function(c, path) return c:rwlock(path):read() end),
      permit = taker(function(c, path) return c:semaphore(path, { permits = 2 }) end),
      item = taker(function(c, path) return c:queue(path):put("a") and c:queue(path) end, "take"),
    } }
    local shared = package.loaded.shared
    function shared.acquire(wait)
      local kind = ngx.var.arg_kind
      return (shared.KINDS[kind] or shared.OTHERS[kind])(ngx.var.arg_path, wait)
    end
  }
]]

local SERVER = [[
  log_subrequest on;
  location /set { set_by_lua_block $a { require("shared").run() } return 200; }
  location /header_filter { header_filter_by_lua_block { require("shared").run() } return 200; }
  location /body_filter { body_filter_by_lua_block { require("shared").run() } return 200 "a"; }
  location /balancer { proxy_pass http://nowhere; }
  location /log { log_by_lua_block { require("shared").run() } return 200; }

  location /limited {
    access_by_lua_block { ngx.ctx.held = assert(require("shared").acquire()) }
    content_by_lua_block { ngx.print("served") }
    log_by_lua_block {
      ngx.log(ngx.NOTICE, ngx.var.arg_path, ": ", ngx.ctx.held:valid(), " ", (ngx.ctx.held:release()))
    }
  }

  location /finished {
    access_by_lua_block { ngx.ctx.held = assert(require("shared").acquire()) }
    content_by_lua_block { ngx.print("served") }
    log_by_lua_block {
      local held, path, how, method = ngx.ctx.held, ngx.var.arg_path, ngx.var.arg_use:match("(%a+)_(%a+)")
      local function finish()
        local _, ok, message = pcall(held[method], held, ({ fail = "why", delete = "/a", with = error })[method])
        ngx.log(ngx.NOTICE, path, ": ", tostring(message or ok), ".")
      end
      if how == "timer" then ngx.timer.at(0, finish)
      elseif how == "late" then ngx.timer.at(0, function() held.lost:wait() finish() end)
      elseif how == "task" then require("resty.zklua").spawn(finish)
      else finish() end
    }
  }
  location /finalizers {
    content_by_lua_block {
      local count, timers = 0, ngx.timer.pending_count()
      local function add() count = count + 1 end
      for _ = 1, 1500 do
        getmetatable(newproxy(true)).__gc = function() require("resty.zklua").spawn(add) end
      end
      collectgarbage()
      local are_free = ngx.timer.pending_count() < timers + 10
      for _ = 1, 3000 do
        if count < 1500 then
          collectgarbage()
          ngx.sleep(0.01)
        end
      end
      ngx.print(count, " ", are_free)
    }
  }
  location /refused {
    access_by_lua_block {
      ngx.ctx.held = assert(require("shared").acquire())
      assert(require("resty.zklua").client():set_acl(ngx.ctx.held.path:match("(.*)/"), "read"))
    }
    content_by_lua_block { ngx.print("served") }
    log_by_lua_block { ngx.ctx.held:done() }
  }

  location /first { access_by_lua_block { assert(require("shared").acquire()) } try_files /none /second?$args; }
  location /second {
    access_by_lua_block { ngx.ctx.message = select(2, require("shared").acquire(0)) }
    content_by_lua_block { ngx.print(ngx.ctx.message or "served") }
  }
  location /phases {
    access_by_lua_block { assert(require("shared").acquire()) }
    content_by_lua_block { ngx.print(select(2, require("shared").acquire(0)) or "served") }
  }
  location /inner { content_by_lua_block { ngx.print(select(2, require("shared").acquire(0)) or "") } }
  location /subrequests {
    content_by_lua_block {
      ngx.location.capture("/inner?" .. ngx.var.args)
      ngx.print(ngx.location.capture("/inner?" .. ngx.var.args).body)
    }
  }
  location /after_subrequest {
    access_by_lua_block { ngx.location.capture("/inner?" .. ngx.var.args) }
    content_by_lua_block { ngx.print(select(2, require("shared").acquire(0)) or "served") }
  }
  location /handed_on {
    access_by_lua_block {
      local held = assert(require("shared").acquire())
      require("resty.zklua").spawn(held.release, held)
    }
    content_by_lua_block { ngx.print(select(2, require("shared").acquire()) or "served") }
  }
  location /two_threads {
    access_by_lua_block { assert(require("shared").acquire()) }
    content_by_lua_block {
      local acquire = require("shared").acquire
      for _, thread in ipairs({ ngx.thread.spawn(acquire, 0), ngx.thread.spawn(acquire, 0) }) do
        ngx.print(select(4, ngx.thread.wait(thread)) or "inside", " ")
      end
    }
  }
  location /keeping {
    content_by_lua_block {
      assert(require("shared").acquire())
      local socket = ngx.socket.tcp()
      assert(socket:connect("127.0.0.1", ngx.var.server_port))
      assert(socket:send("GET /inner?" .. ngx.var.args .. "\r\n"))
      ngx.print((socket:receive("*a")))
    }
  }
]]

local LOCATIONS = {
  endings = [[
    local endings, name = require "support.endings", ngx.var.arg_place
    local function connect() return assert(zk.connect(ngx.var.arg_servers, { timeout = 30 })) end
    ngx.print(endings.failures(zk, connect, "/endings-" .. name, endings.PLACES[name] or function(fn)
      require("shared").run = fn
      ngx.location.capture("/" .. name)
    end))
  ]],
  -- Each use is the timer's first, since any of them could make the loss known to the others. Those that end the hold
  -- succeed until its node is deleted.
  hand_over = [[
    local held, use, path = assert(require("shared").acquire()), ngx.var.arg_use, ngx.var.arg_path
    local USES = {
      valid = function() return held:valid(), "-", "LOST" end,
      sleep = function() return held:sleep(0) end,
      set = function() return held:set("/written", "", { create = true }) end,
      with = function() return held:with(error) end,
      release = function() return held:release() end,
      done = function() return held:done() end,
    }
    ngx.timer.at(0, function()
      if use == "release" or use == "done" then held.lost:wait() end
      local ok, message, code = USES[use]()
      ngx.log(ngx.NOTICE, path, ": ", ok and "succeeded" or code, " ", message, ".")
    end)
  ]],
  threads = [[
    local held = assert(require("shared").acquire())
    local thread = ngx.thread.spawn(require("shared").acquire)
    assert(held:release())
    ngx.print(select(3, ngx.thread.wait(thread)) or "served")
  ]],
}

local KINDS = { "lock", "writer", "permits", "multilock", "term", "static_term" }

describe("a hold of an nginx request #once", function()
  local zookeeper, server, c
  local count = 0

  setup(function()
    local example = check.read_file("docs/developing/openresty.md"):match("(location /report .-\n  })")
    zookeeper = zkserver.start()
    c = assert(zk.connect(zookeeper.connect_string, { timeout = 30, session_timeout = 40 }))
    server = workers({ workers = 1, http = HTTP, server = SERVER .. example, locations = LOCATIONS,
      start = ('servers = "%s", timeout = 30, session_timeout = 40'):format(zookeeper.connect_string) })
  end)

  teardown(function()
    server:stop()
    c:close()
    zookeeper:stop()
  end)

  -- Requests a location with a new path for its recipe. Returns the body and that path.
  local function get(location, kind, use)
    count = count + 1
    local path = ("/%s%d"):format(kind, count)
    return server:get(("/%s?kind=%s&path=%s&use=%s"):format(location, kind, path, use or "")), path
  end

  local function await_release(path)
    patience.eventually(zk, function()
      return require("support.endings").has_no_ephemerals(c, path)
    end)
  end

  for _, place in ipairs({ "gsub", "finalizer", (table.unpack or unpack)(PHASES) }) do
    it("ends in the background, or stays as it was, in " .. place, function()
      assert.same({ "", 200 }, { server:get(("/endings?place=%s&servers=%s"):format(place, zookeeper.connect_string)) })
    end)
  end

  it("starts the tasks of finalizers without a further call, and takes no timer for each", function()
    assert.same({ "1500 true", 200 }, { server:get("/finalizers") })
  end)

  for _, kind in ipairs(KINDS) do
    it("is still held in the log phase, and is released there: " .. kind, function()
      local body, path = get("limited", kind)
      assert.same({ "served", "true true" }, { body, server:logs(path .. ": (%a+ %a+)") })
      await_release(path)
    end)

    it("is named in the BUSY of another handler of its request: " .. kind, function()
      for location, phase in pairs({ first = "access", phases = "access", subrequests = "content",
        after_subrequest = "content" }) do
        assert.matches("^BUSY: .*; this request already holds .* in the " .. phase .. " phase", (get(location, kind)))
      end
    end)
  end

  it("is not named in the BUSY of another request", function()
    assert.matches("^BUSY: [^;]*$", (get("keeping", "lock")))
  end)

  it("is waited for by a later handler, since a task may release it", function()
    assert.equal("served", (get("handed_on", "lock")))
  end)

  it("does not admit the light threads of a later handler, even if it is reentrant", function()
    assert.equal("BUSY BUSY ", (get("two_threads", "reentrant")))
  end)

  for _, kind in ipairs({ "reader", "permit" }) do
    it("can be acquired again by a later handler: " .. kind, function()
      for _, location in ipairs({ "first", "phases" }) do
        local body, path = get(location, kind)
        assert.equal("served", body)
        await_release(path)
      end
    end)
  end

  for _, how in ipairs({ "direct", "timer", "task" }) do
    it("is ended by the log phase: " .. how, function()
      for _, kind in ipairs(KINDS) do
        local _, path = get("finished", kind, how .. "_release")
        assert.equal("true", server:logs(path .. ": (%a+)"))
        await_release(path)
      end
      for _ = 1, 50 do -- zklua's look for ended requests must not come between the releases of its parts
        local _, path = get("finished", "multilock", how .. "_release")
        assert.equal("true", server:logs(path .. ": (%a+)"))
      end
      for method, dead_letters in pairs({ done = 0, fail = 1 }) do
        local _, path = get("finished", "item", how .. "_" .. method)
        assert.equal("true", server:logs(path .. ": (%a+)"))
        patience.eventually(zk, function() return c:queue(path):size() == 0 end)
        assert.equal(dead_letters, #assert(c:queue(path):failed()))
      end
    end)
  end

  it("logs an acknowledgement that fails in the background, or comes too late", function()
    local _, path = get("refused", "item")
    server:logs("%[warn%][^\n]*item:done has failed[^\n]*NOAUTH[^\n]*" .. path)
    _, path = get("finished", "item", "late_done")
    server:logs("%[warn%][^\n]*LOST: item " .. path .. "[^\n]*directly in the log phase")
  end)

  it("names an earlier phase for work under it that the log phase cannot do", function()
    for _, method in ipairs({ "delete", "with" }) do
      local _, path = get("finished", "lock", "direct_" .. method)
      server:logs(path .. ": [^\n]*cannot wait[^\n]*earlier phase")
    end
  end)

  it("is waited for by another thread of its handler", function()
    assert.equal("served", (get("threads", "lock")))
  end)

  for _, kind in ipairs({ "item", (table.unpack or unpack)(KINDS) }) do
    it("is lost to a timer as soon as the request has ended: " .. kind, function()
      for _, use in ipairs({ "valid", "sleep", "set", "release", kind == "item" and "done" or "with" }) do
        local _, path = get("hand_over", kind, use)
        local code, message = server:logs(path .. ": (%a+) ([^\n]*)%.")
        assert.equal("LOST", code, use)
        assert.matches(use == "valid" and "-" or "released at the end of the request", message, 1, true)
        if kind ~= "item" then -- a consumer keeps a node of its own
          await_release(path)
        end
      end
      assert.is_false((c:exists("/written")))
      server:logs("%[warn%][^\n]*zklua: LOST: %a+ /" .. kind .. "%d[^\n]*released at the end of the request")
    end)
  end

  it("is acquired by the timer in the guide's example", function()
    assert.equal("the report is being refreshed\n", (server:get("/report")))
    patience.eventually(zk, function() return c:exists("/report") end)
    await_release("/locks/report")
  end)
end)
