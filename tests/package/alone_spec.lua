local capabilities = require("support.capabilities")
local program = require("support.program")
local roots = require("support.root")
local uv = require("luv")

-- The executable copied alone into a root directory in which there is nothing but libc.
describe("zklua alone #once", function()
  it("needs no library but libc", function()
    for line in io.popen("ldd " .. program.zklua()):lines() do
      assert.truthy(line:find("libc.so", 1, true) or line:find("libm.so", 1, true)
        or line:find("ld-linux", 1, true) or line:find("vdso", 1, true), line)
    end
  end)

  it("loads modules in C from outside, and of its own those inside", function()
    local result = program.run({ program.zklua(), "-e", [[
      print(require("lfs").currentdir())
      print(package.preload.luv == select(1, package.searchers[1]("luv")), require("cjson").encode({ 1 }))
    ]] }, { cwd = "/", env = { LUA_PATH = false, LUA_CPATH = false } })
    assert.equal("/\ntrue\t[1]\n", result.stdout, result.stderr)
  end)

  local it = capabilities.guard("mount_namespace", "chroot")
  local root, zklua

  lazy_setup(function()
    root, zklua = roots.new(), program.zklua()
    root:add(zklua)
  end)

  lazy_teardown(function()
    root:remove()
  end)

  it("runs a program", function()
    local file = assert(io.open(root.path .. "/tmp/program.lua", "w"))
    file:write([[
      local zk = require "zklua"
      local c = assert(zk.connect("memory:"))
      print(c:create("/a", ...), require("cjson").encode({ (c:get("/a")) }))]])
    file:close()
    local result = root:run(zklua, "/tmp/program.lua", "x")
    assert.equal('/a\t["x"]\n', result.stdout, result.stderr)
  end)

  it("holds a lock on its own local:", function()
    local result = root:run(zklua, "-s", "local:/tmp/state", "-e", [[
      local c = assert(zk.connect())
      assert(c:lock("/l"):with(function(held) print("token", held.token) end))]])
    assert.truthy(result.stdout:find("^token\t%d+\n$"), result.stderr)
    local lock = assert(io.open(root.path .. "/tmp/state/local.lock"))
    assert(uv.kill(tonumber(lock:read("*a"):match(" (%d+)\n$")), "sigterm")) -- needed no more
    lock:close()
  end)

  it("serves, and its verbs ask", function()
    local server = root:start(zklua, "server", "--memory", "--listen", "127.0.0.1:0")
    local address = "127.0.0.1:" .. server:says("127%.0%.0%.1:(%d+)", "stderr")
    local function ask(...)
      local result = root:run(zklua, "-s", address, ...)
      assert.equal(0, result.code, result.stderr)
      return result.stdout
    end
    ask("create", "/a", "x")
    assert.equal("a\nzookeeper\n", ask("ls", "/"))
    assert.equal("x\n", ask("get", "/a"))
    assert.equal("inside\n", ask("lock", "/l", "--", zklua, "-e", "print('inside')"))
    server:kill("sigterm")
    assert.equal(0, server:finish().code)
  end)
end)
