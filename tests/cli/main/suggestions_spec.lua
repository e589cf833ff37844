-- What zklua suggests for commands that newcomers guess, and for a refused connection.
local file = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()

describe("a guessed command #once", function()
  local dir

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-guess-XXXXXX"))
  end)

  after_each(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function run(...)
    return program.run({ ZKLUA, ... }, { cwd = dir, env = { HOME = dir, XDG_CONFIG_HOME = dir } })
  end

  for word, advice in pairs({
    start = "use its `zkServer.sh start`",
    ["start-foreground"] = "run `zklua server --data DIR` or `zklua server ZOO.CFG`",
    stop = "use `zkServer.sh stop`", restart = "use `zkServer.sh restart`", status = "run `zklua -s HOST:PORT status`",
  }) do
    it("server " .. word .. " names the right one", function()
      for _, result in ipairs({ run("server", word), run("server", word, "zoo.cfg"),
        run("server", word, "--memory"), run("server", "--memory", word) }) do
        assert.equal(2, result.code)
        assert.matches(("zklua server has no command '%s'"):format(word), result.stderr, 1, true)
        assert.matches(advice, result.stderr, 1, true)
      end
    end)
  end

  it("server start still reads a configuration file of that name", function()
    file.write(dir .. "/start", ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n"):format(dir))
    local server = zkserver.serve({ ZKLUA, "server", "start" }, { cwd = dir })
    assert.equal(0, server:stop().code)
  end)

  for word, advice in pairs({ ui = "did you mean page%?", backup = "did you mean dump%?.*zklua server %-%-salvage" }) do
    it(word .. " names the right one, unless rc.lua defines it", function()
      local result = run("-s", "memory:", word)
      assert.equal(2, result.code)
      assert.matches(advice, result.stderr)
      assert(uv.fs_mkdir(dir .. "/zklua", tonumber("700", 8)))
      file.write(dir .. "/zklua/rc.lua", ("aliases = { %s = 'ls /' }\n"):format(word))
      result = run("-s", "memory:", word)
      assert.same({ 0, "zookeeper\n" }, { result.code, result.stdout }, result.stderr)
    end)
  end
end)

describe("a refused connection #once", function()
  local port = ports.reserve(1)[1]
  local here, other = "127.0.0.1:" .. port, "127.0.0.2:" .. port
  local START, NAME = ("`zklua server --data DIR --port %d`"):format(port), "with -s HOST:PORT"

  -- The last line of the errors.
  local function failure(status, servers, ...)
    local result = program.run({ ZKLUA, "-s", servers, "-timeout", "300", ... })
    assert.equal(status, result.code, result.stderr)
    return result.stderr:match("([^\n]*)\n$")
  end

  local function advice(text)
    return { start = text:find(START, 1, true) ~= nil, name = text:find(NAME, 1, true) ~= nil }
  end

  it("on this host suggests zklua server and -s", function()
    for _, text in ipairs({ failure(3, here, "ls", "/"), failure(3, "localhost:" .. port, "ls", "/"),
      failure(3, here, "status"), failure(3, here, "top", "-n", "1"), failure(69, here, "lock", "/a", "--", "true"),
      failure(3, here, "doctor"), failure(3, here, "-e", "assert(zk.connect())") }) do
      assert.same({ start = true, name = true }, advice(text), text)
    end
  end)

  it("has that advice in the first warning, long before the timeout", function()
    local waiting = program.start({ ZKLUA, "-s", here, "-timeout", "600000", "ls", "/" })
    local warning = waiting:says("(could not connect to any server yet[^\n]*)\n", "stderr")
    waiting:kill("sigterm")
    waiting:finish()
    assert.same({ start = true, name = true }, advice(warning), warning)
  end)

  it("at another address, or of an ensemble, does not suggest a new server", function()
    for _, text in ipairs({ failure(3, other, "ls", "/"), failure(3, here .. "," .. other, "ls", "/"),
      failure(3, here .. "," .. other, "status") }) do
      assert.same({ start = false, name = true }, advice(text), text)
    end
  end)

  it("does not suggest -s for a server that the program names itself", function()
    local text = failure(3, "memory:", "-e", ("assert(zk.connect(%q))"):format(here))
    assert.same({ start = true, name = false }, advice(text), text)
  end)

  it("is the only failure with that advice", function()
    local silent = uv.new_tcp()
    finally(function() silent:close() end)
    assert(silent:bind("127.0.0.1", 0) and silent:listen(8, function() end))
    local text = failure(3, ("%s,127.0.0.1:%d"):format(here, silent:getsockname().port), "ls", "/")
    assert.same({ start = false, name = false }, advice(text), text)
  end)
end)
