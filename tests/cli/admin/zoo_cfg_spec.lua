--- The commands read zoo.cfg and server.N lines with the server's parsers.
local member_list = require "zklua.cli.admin.member_list"
local program = require "support.program"
local uv = require "luv"
local zkserver = require "support.zkserver"
local zoo_cfg = require "zklua.cli.admin.zoo_cfg"

local ZKLUA = program.zklua()

describe("a zoo.cfg that a command reads", function()
  local dir

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-zoo-cfg-XXXXXX"))
  end)

  after_each(function()
    os.execute("rm -r '" .. dir .. "'")
  end)

  local function read(text)
    local file = assert(io.open(dir .. "/zoo.cfg", "wb"))
    assert(file:write(text))
    assert(file:close())
    return zoo_cfg.read(dir .. "/zoo.cfg")
  end

  it("may have been written by --to-ensemble into a folder with a non-ASCII name #once", function()
    local server = zkserver.serve({ ZKLUA, "server", "--data", dir .. "/data", "--listen", "127.0.0.1:0" })
    server.process:kill("sigterm")
    server.process:finish()
    local out = dir .. "/集群"
    local result = program.run({ ZKLUA, "server", "--to-ensemble", "a,b,c", dir .. "/data", out })
    assert.equal(0, result.code, result.stderr)
    local config = assert(zoo_cfg.read(out .. "/server.1/zoo.cfg"))
    assert.equal(out, config.dataDir:sub(1, #out))
    assert.is_table(uv.fs_stat(config.dataDir .. "/myid"))
  end)

  it("may have spaces around a role, as in Apache ZooKeeper #once", function()
    read(("dataDir=%s\nserver.1=a:1:2:participant ;3\nserver.2=b:1:2: observer;3\nserver.3=c:1:2;3\n"):format(dir))
    local result = program.run({ ZKLUA, "server", dir .. "/zoo.cfg" })
    assert.matches("myid: No such file or directory", result.stderr, 1, true) -- checked after the lines are accepted
  end)

  it("has the syntax of Java's properties", function()
    assert.same({ a = "1", b = "two words", ["c-d"] = "/x/y", e = "集:\\" },
      read("\239\187\191a=0\r\n# b=1\n! b=2\n b two words \nc-d: /x\\\n   /y\ne=\\u96c6\\:\\\\\na = 1"))
    assert.same({}, read(""))
  end)

  it("is read past the errors for which a server refuses it", function()
    assert.same({ a = "C:users", b = "ud800u0041", c = "u0000", d = "x", dataDir = "/d" },
      read("a=C:\\users\nb=\\ud800u0041\nc=\\u0000\nd=x\0y\n\0\0\n=1\ndataDir=/d\n\0\0"))
  end)
end)

describe("a server.N line that a command reads", function()
  for value, wanted in pairs({
    ["a:1:2"] = { host = "a", port = "1" },
    ["a"] = { host = "a" },
    [";2181"] = { host = "", client = ":2181", bound = "2181" },
    ["[::1]:1:2:observer;[::]:3"] = { host = "[::1]", port = "1", observer = true, client = "[::1]:3",
      bound = "[::]:3" },
    ["a:1:2:OBSERVER ;b:3"] = { host = "a", port = "1", observer = true, client = "b:3", bound = "b:3" },
    ["a:1:2: observer;3"] = { host = "a", port = "1", observer = true, client = "a:3", bound = "3" },
    ["a:1:2:observer|b:4:5;3"] = { host = "a", port = "1", observer = true, client = "a:3", bound = "3" },
    ["a:1:2|b:4:5:participant;:3"] = { host = "a", port = "1", client = "a:3", bound = ":3" },
    ["observer:1:2;fe80::1:3"] = { host = "observer", port = "1", client = "fe80::1:3", bound = "fe80::1:3" },
    ["[::1:1:2;b:x"] = { host = "[", bound = "b:x" },
  }) do
    it("may be " .. value, function()
      wanted.id, wanted.observer = "7", wanted.observer or false
      assert.same({ wanted }, (member_list.parse("server.7 = " .. value .. " \r\n")))
    end)
  end
end)
