-- The arguments of `zklua preflight`, as operators type and mistype them.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")

describe("the arguments of preflight #once", function()
  local dir

  local function preflight(...)
    local result = program.run({ program.zklua(), "preflight", ... })
    return result.stdout .. result.stderr, result.code
  end

  setup(function()
    dir = assert(uv.fs_mkdtemp("/tmp/zklua-preflight.XXXXXX"))
    assert(uv.fs_mkdir(dir .. "/conf", tonumber("700", 8)))
    files.write(dir .. "/conf/zoo.cfg", ("dataDir=%s/conf\nclientPort=0\nclientPortAddress=127.0.0.1\n"):format(dir))
  end)

  teardown(function()
    program.run({ "rm", "-rf", dir })
  end)

  it("may give JVM flags as a separate word, and more than once", function()
    local text = preflight("--jvm-flags", "-Dzookeeper.snapCount=500 -Xmx1g", "--jvm-flags=-Dzookeeper.maxCnxns=7",
      dir .. "/conf")
    assert.matches("applied +zookeeper.snapCount=500", text)
    assert.matches("applied +zookeeper.maxCnxns=7", text)
    assert.matches("ignored +%-Xmx1g", text)
    assert.matches("requires an argument", (preflight(dir .. "/conf", "--jvm-flags")))
  end)

  it("may accept findings in several options, and a name that matches none is reported", function()
    local text, code = preflight("--accept", "data", "--accept", "sesions", dir .. "/conf")
    assert.equal(0, code, text)
    assert.matches("accepted +data", text)
    assert.matches("info +accept: no `differs` or `unsafe` finding is named sesions\n", text)
  end)

  it("that name the parent of conf lead to that directory", function()
    local text, code = preflight(dir)
    assert.equal(1, code)
    assert.matches(("→ name the directory %s/conf"):format(dir), text, 1, true)
  end)
end)
