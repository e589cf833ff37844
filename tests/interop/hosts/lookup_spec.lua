-- A DNS lookup that never returns delays neither the exit of a process nor other names.
local names = require("support.names")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

local LUA = rawget(_G, "jit") and "luajit" or "lua5.4"
local SIGINT, SIGTERM = 2, 15

describe("a DNS lookup that hangs", function()
  local dir, env

  setup(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-lookup-XXXXXX"))
    env = { LD_PRELOAD = names(dir .. "/names"), ASAN_OPTIONS = "verify_asan_link_order=0" }
  end)

  teardown(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function zklua(...)
    return program.start({ program.zklua(), ... }, { env = env })
  end

  local function lua(code)
    local prelude = ("package.path, package.cpath = %q, %q "):format(package.path, package.cpath)
    return program.run({ LUA, "-e", prelude .. code }, { env = env })
  end

  for _, module in ipairs({ "zklua", "zklua.cqueues" }) do
    for _, ending in ipairs({ "", "os.exit(0)", "os.exit(0, true)" }) do
      it(("lets a program that uses %s end with %q"):format(module, ending), function()
        local result = lua(("print(select(3, require(%q).connect('gone', { session_timeout = 0.1 }))) %s"):format(
          module, ending))
        assert.same({ "TIMEOUT\n", 0 }, { result.stdout, result.code })
      end)
    end
  end

  it("runs once for a name, and does not block other names", function()
    local result = lua([[
      local scheduler = require("zklua.scheduler.uv").new()
      for i = 1, 16 do
        assert(select(3, scheduler.resolve("gone" .. i % 8, scheduler.now() + 0.001)) == "TIMEOUT")
      end
      print(#assert(scheduler.resolve("both")))]])
    assert.equal("2\n", result.stdout)
    assert.is_true(select(2, result.stderr:gsub("resolving", "")) <= 8, result.stderr)
  end)

  it("lets a command that times out exit #once", function()
    local result = zklua("-timeout", "200", "-s", "gone:1", "ls", "/"):finish()
    assert.matches("TIMEOUT: could not connect to any server", result.stderr)
    assert.equal(0, result.signal)
    assert.are_not.equal(0, result.code)
  end)

  it("lets a command exit that has reached another server #once", function()
    local result = zklua("-s", "gone:1," .. zkserver.shared().connect_string, "ls", "/"):finish()
    assert.equal(0, result.code, result.stderr)
  end)

  for _, case in ipairs({
    { "a command", "sigint", SIGINT, { "-s", "gone:1", "ls", "/" } },
    { "a script", "sigterm", SIGTERM, { "-e", "zk.connect('gone:1')" } },
    { "a server that is starting", "sigterm", SIGTERM, { "server", "--open", "--listen", "gone:1" } },
  }) do
    it(("lets %s end on %s #once"):format(case[1], case[2]), function()
      local process = zklua((table.unpack or unpack)(case[4]))
      process:says("resolving gone", "stderr")
      process:kill(case[2])
      assert.equal(case[3], process:finish().signal)
    end)
  end
end)
