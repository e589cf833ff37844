-- Whatever a forked child does, and however it ends, its parent's connection keeps working.
local apache = require("support.apache")
local certificates = require("support.certificates")
local places = require("support.local")
local program = require("support.program")
local zkserver = require("support.zkserver")

local LUA = rawget(_G, "jit") and "luajit" or "lua5.4"

-- The child's code, and its exit status.
local CHILDREN = {
  { "return", 0 },
  { "error('failed', 0)", 1 },
  { "os.exit(3)", 3 },
  { "os.exit(4, true)", 4 },
  { "uv.kill(uv.os_getpid(), 'sigterm')", -15 },
  { "c = nil collectgarbage() collectgarbage() return", 0 },
  { "uv.walk(function(handle) if not uv.is_closing(handle) then uv.close(handle) end end) uv.run() return", 0 },
  { "zk.sleep(0.05) return", 0 },
  { "assert(connect():set(path, 'child')) assert(zk.run({ 'true' }).code == 0) return", 0 },
}

-- A reply is waiting in the socket when the child runs.
local PARENT = [[
  package.path, package.cpath = %q, %q
  local zk, uv, host = require(%q), require("luv"), require("zklua_testing").host
  local function connect()
    return assert(zk.connect(%q, { session_timeout = 30, tls = %s, log = function() end }))
  end
  local c = connect()
  local path = assert(c:create("/fork-", "", { ephemeral = true, sequential = true }))
  local states = {}
  c:on("state", function(state) states[#states + 1] = state end)
  local job = zk.spawn(zk.run, { "sh", "-c", "sleep 0.01; echo done" })
  local function ask() return c:set(path, "parent", { timeout = 25 }) end
  local writer = zk.spawn(ask)
  zk.pause()
  local child = host.split()
  if child == 0 then %s end
  local status = host.wait(child)
  assert(select(2, writer:wait()) and ask())
  print(status, #states, select(2, job:wait()).stdout)]]

describe("a forked child", function()
  local made, server, secure, place

  setup(function()
    made, place, secure = certificates.new(), places.new(), apache.unused_port()
    made:issue("server", { hosts = "IP:127.0.0.1" })
    made:pkcs12("server", "secret")
    server = zkserver.start({ config = {
      secureClientPort = secure, secureClientPortAddress = "127.0.0.1", ["ssl.clientAuth"] = "none",
      ["ssl.keyStore.location"] = made:file("server.p12"), ["ssl.keyStore.password"] = "secret",
    } })
  end)

  teardown(function()
    server:stop()
    place:remove()
    made:remove()
  end)

  local function check(module, servers, tls)
    local env = { PATH = program.build() .. ":" .. os.getenv("PATH") } -- local: starts zklua
    for _, child in ipairs(CHILDREN) do
      local code = PARENT:format(package.path, package.cpath, module, servers, tls or "nil", child[1])
      local result = program.run({ LUA, "-" }, { stdin = code, env = env })
      local about = child[1] .. "\n" .. result.stderr
      assert.equal(child[2] .. "\t0\tdone\n\n", result.stdout, about)
      assert.is_true(child[2] == 1 or result.stderr == "", about)
    end
  end

  it("does not disturb a TCP connection", function()
    check("zklua", server.connect_string)
  end)

  it("does not disturb a TLS connection", function()
    check("zklua", "127.0.0.1:" .. secure, ("{ ca = %q }"):format(made:file("ca.pem")))
  end)

  it("does not disturb a connection to local:", function()
    check("zklua", place.servers)
  end)

  it("does not disturb a connection in cqueues", function()
    check("zklua.cqueues", server.connect_string)
  end)

  describe("that reads from memory", function()
    local WARNING = "zklua: this process uses a client of its parent: [^\n]*; connect again after fork\n"
    local READER = [[
      package.path, package.cpath = %q, %q
      local zk, uv, host = require("zklua"), require("luv"), require("zklua_testing").host
      local warnings = 0
      zk.runtime.write_stderr = function(text)
        warnings = warnings + 1
        io.stderr:write(text)
      end
      local c = assert(zk.connect("memory:"))
      assert(c:ensure("/a"))
      local live, cache, closed = assert(c:live("/a")), c:cache("/a"), assert(c:live("/a"))
      local services, ids, stream = c:discovery("/services"), c:ids("/ids"), assert(c:watch("/a"))
      local members, leaders = c:group("/group"):changes(), c:election("/election"):changes()
      local partition = c:partition("/partition", { "a" })
      assert(services:register("web", { address = "127.0.0.1", port = 1 }))
      assert(cache:ready(30) and services:pick("web") and ids:next() and members:next() and leaders:next() == false)
      closed:close()
      local function in_child(fn)
        local child = host.split()
        if child == 0 then
          fn()
          os.exit(warnings)
        end
        return child
      end
      -- Returns a function that reads until it is warned, and once more.
      local function until_warned(read, pause)
        return function()
          local limit = zk.now() + 30
          repeat
            read()
            pause()
          until warnings > 0 or zk.now() > limit
          read()
        end
      end
      local function block() uv.sleep(20) end
      local function wait() zk.sleep(0.02) end
      %s]]

    local function run(code)
      local result = program.run({ LUA, "-" },
        { stdin = READER:format(package.path, package.cpath, code) })
      assert.equal(0, result.code, result.stderr)
      return result.stderr:gsub(WARNING, "")
    end

    it("is warned once, whether or not it runs the loop", function()
      assert.same({ "", 20 }, { run([[
        local children = {}
        for _, read in ipairs({
          function() assert(live.data) end, function() assert(live:get()) end, function() assert(cache:get("/")) end,
          function() assert(services:pick("web")) end,
          function() assert(partition:mine()) end, function() assert(cache:list()) end,
        }) do
          children[#children + 1] = in_child(until_warned(read, block))
          children[#children + 1] = in_child(until_warned(read, wait))
        end
        for _, next in ipairs({
          function(seconds) return live:wait(nil, seconds) end, function(seconds) return stream:next(seconds) end,
          function(seconds) return members:next(seconds) end, function(seconds) return leaders:next(seconds) end,
        }) do
          children[#children + 1] = in_child(function() next(0.01) end)
          children[#children + 1] = in_child(function() next(0.01) next(0.01) end)
        end
        for _, child in ipairs(children) do
          assert(host.wait(child) == 1)
        end]]) })
    end)

    it("gets an error instead of the IDs and the lock of its parent", function()
      assert.same({ "", 0 }, { run([[
        local lock, used_up = c:lock("/lock", { reentrant = true }), c:ids("/single", { block = 1 })
        assert(lock:acquire() and used_up:next())
        local function raises(fn, ...)
          local ok, message = pcall(fn, ...)
          assert(not ok and message:find("belongs to the parent process; connect again after fork"), message)
        end
        assert(host.wait(in_child(function()
          raises(ids.next, ids)
          raises(used_up.next, used_up, 30)
          raises(ids.next, c:ids("/ids"), 30)
          raises(lock.acquire, lock)
        end)) == 0)
        assert(ids:next() == 2 and c:close())
        assert(host.wait(in_child(function() raises(ids.next, ids) end)) == 0)]]) })
    end)

    it("is not warned about its own client or a closed value, and neither is the parent", function()
      assert.same({ "", 0 }, { run([[
        assert(host.wait(in_child(function()
          local own = assert(assert(zk.connect(]] .. ("%q"):format(server.connect_string) .. [[)):live("/"))
          zk.sleep(0.3) -- the refresher notices the fork
          assert(own.data and closed.data)
        end)) == 0)
        os.execute("true")
        io.popen("true"):close()
        assert(live.data and cache:get("/") and services:pick("web") and ids:next())]]) })
    end)
  end)
end)
