-- A zoo.cfg whose member list is in a dynamicConfigFile.
local apache = require("support.apache")
local program = require("support.program")
local uv = require("luv")
local write = require("support.file").write
local zoo_cfg = require("zklua.cli.admin.zoo_cfg")

describe("dynamicConfigFile #once", function()
  local dir, ports, server, line

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-dynamic-XXXXXX"))
    ports = apache.unused_ports(3)
    line = ("server.1=127.0.0.1:%d:%d:participant;127.0.0.1:%d\n"):format(ports[2], ports[3], ports[1])
    write(dir .. "/myid", "1\n")
  end)

  after_each(function()
    if server then
      server:kill("sigkill")
      server:finish()
      server = nil
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function configure(name, members, settings)
    if members then
      write(dir .. "/" .. name, members)
    end
    return write(dir .. "/zoo.cfg", ("%sdataDir=%s\nstandaloneEnabled=false\npreAllocSize=64\n"
      .. "admin.enableServer=false\ndynamicConfigFile=%s/%s\n"):format(settings or "", dir, dir, name))
  end

  for name, version in pairs({ ["zoo.cfg.dynamic.10000002a"] = "10000002a", ["zoo.cfg.dynamic"] = "0" }) do
    it("takes the members from " .. name .. ", and version " .. version .. " from that name", function()
      local config = configure(name, line,
        "server.2=127.0.0.1:1:2\nreconfigEnabled=" .. tostring(version ~= "0") .. "\n")
      server = program.start({ program.zklua(), "server", config })
      server:says("serving at", "stderr")
      assert.matches("zoo.cfg:1: note: server.2 is ignored: dynamicConfigFile has the member list", server.stderr)
      assert.equal(line .. "version=" .. version .. "\n",
        program.run({ program.zklua(), "-s", "127.0.0.1:" .. ports[1], "config" }).stdout)
      assert(uv.fs_symlink(program.zklua(), dir .. "/zkServer.sh"))
      assert.equal(("Client port found: %d. Client address: 127.0.0.1. Client SSL: false.\nMode: leader\n")
        :format(ports[1]),
        program.run({ dir .. "/zkServer.sh", "status", config }).stdout)
    end)
  end

  for _, case in ipairs({
    { "version=5\n", "members:2: version is not allowed in a dynamic configuration file: remove it, and end the name "
      .. "of the file with .5" },
    { "tickTime=5\n", "members:2: tickTime is not allowed in a dynamic configuration file: move it to zoo.cfg" },
    { "server.2=127.0.0.1:1\n", "members:2: server.2=127.0.0.1:1 must be HOST:2888:3888" },
    { "server.2=\\u12\n", "members:2: \\u must be followed by four hexadecimal digits" },
    { ("#"):rep(2 ^ 20), "members: File too large" },
  }) do
    it("fails with: " .. case[2], function()
      local result = program.run({ program.zklua(), "server", configure("members", line .. case[1]) })
      assert.equal(2, result.code)
      assert.matches(dir .. "/" .. case[2], result.stderr, 1, true)
    end)
  end

  it("makes --check and --to-ensemble treat the directory as a member's", function()
    server = program.start({ program.zklua(), "server", configure("members", line) })
    server:says("serving at", "stderr")
    assert.equal(0, program.run({ program.zklua(), "-s", "127.0.0.1:" .. ports[1], "create", "/a" }).code)
    server:kill("sigterm")
    server:finish()
    server = nil
    local config = dir .. "/zoo.cfg"
    assert.equal(0, program.run({ program.zklua(), "server", "--check", config }).code)
    local copied = program.run({ program.zklua(), "server", "--to-ensemble", "a,b,c", config, dir .. "/out" })
    assert.matches("were not copied: preAllocSize, admin.enableServer;", copied.stderr, 1, true)
    write(dir .. "/version-2/zklua.alone", "1") -- which only a member rejects
    assert.matches("was written by a standalone server",
      program.run({ program.zklua(), "server", "--check", config }).stderr)
  end)

  it("does not start with a .dynamic.next that is no member list", function()
    write(dir .. "/zoo.cfg.dynamic.next", "server.1=")
    local result = program.run({ program.zklua(), "server", configure("members", line) })
    assert.equal(2, result.code)
    assert.matches("zoo.cfg.dynamic.next: not a member list", result.stderr, 1, true)
  end)

  it("gives the Lua tools the same members as the server", function()
    local config = assert(zoo_cfg.read(configure("members", "server.1=a:1:2\ndataDir=/b\n", "server.2=b:1:2\n")))
    assert.same({ "a:1:2", nil, dir }, { config["server.1"], config["server.2"], config.dataDir })
    write(dir .. "/zoo.cfg", "dynamicConfigFile=members\n")
    assert.equal("a:1:2", assert(zoo_cfg.read(dir .. "/zoo.cfg", dir))["server.1"])
  end)

  it("is reported by the server, --check and doctor when it is missing", function()
    local config = configure("members")
    assert(uv.fs_mkdir(dir .. "/version-2", tonumber("700", 8)))
    for _, command in ipairs({ { "server", config }, { "server", "--check", config },
      { "doctor", "--data", config } }) do
      local result = program.run({ program.zklua(), (table.unpack or unpack)(command) })
      assert.not_equal(0, result.code)
      assert.matches("cannot read .*members", result.stdout .. result.stderr)
    end
  end)
end)
