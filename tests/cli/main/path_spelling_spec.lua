-- A non-ASCII path in a zoo.cfg: the server, `server --check` and the Lua commands find the same files.
local file = require("support.file")
local program = require("support.program")
local uv = require("luv")
local zkserver = require("support.zkserver")
local zoo_cfg = require("zklua.cli.admin.zoo_cfg")

local ZKLUA = program.zklua()
local PLAIN, DOUBLE = "caf\195\169", "caf\195\131\194\169"

describe("a non-ASCII path in zoo.cfg #once", function()
  local dir

  before_each(function()
    dir = assert(uv.fs_realpath(assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-spelling-XXXXXX"))))
  end)

  after_each(function()
    program.run({ "rm", "-rf", dir })
  end)

  local function config(text)
    return file.write(dir .. "/zoo.cfg", text:gsub("DIR", function() return dir end)
      .. "\nclientPort=0\nclientPortAddress=127.0.0.1\n4lw.commands.whitelist=conf\n")
  end

  local function serve(text)
    local server = zkserver.serve({ ZKLUA, "server", config(text) })
    local conf = server:four_letter("conf")
    return conf, server:stop().stderr
  end

  local function fill(name)
    serve("dataDir=DIR/new")
    assert(uv.fs_rename(dir .. "/new", dir .. "/" .. name))
  end

  for name, case in pairs({
    ["as written"] = { PLAIN, PLAIN },
    ["Apache's in a UTF-8 locale"] = { PLAIN, DOUBLE },
    ["Apache's in the C locale"] = { PLAIN, "caf??" },
    ["Apache's for a file in ISO 8859-1"] = { "caf\233", PLAIN },
    ["Apache's for an escape in the C locale"] = { "caf\\u00e9\\ud83d\\ude80", "caf??" },
    ["Apache's for an escape in an ISO 8859-1 locale"] = { "caf\\u00e9\\u6570", "caf\233?" },
  }) do
    it("means the spelling that holds data: " .. name, function()
      local wanted = dir .. "/" .. case[2]
      fill(case[2])
      if uv.fs_mkdir(dir .. "/" .. PLAIN, 448) then
        file.write(dir .. "/" .. PLAIN .. "/myid", "1\n")
      end
      assert.matches("dataDir=" .. wanted .. "/version-2\n", serve("\239\187\191dataDir=DIR/" .. case[1]), 1, true)
      assert.equal(wanted, zoo_cfg.read(dir .. "/zoo.cfg").dataDir)
      local checked = program.run({ ZKLUA, "server", "--check", dir .. "/zoo.cfg" })
      assert.equal(0, checked.code, checked.stderr)
    end)
  end

  it("is refused by every command if two spellings hold data", function()
    fill(PLAIN)
    fill(DOUBLE)
    local name = config("dataDir=DIR/" .. PLAIN)
    local message = ("dataDir is ambiguous: both %s/%s and %s/%s hold data"):format(dir, PLAIN, dir, DOUBLE)
    for _, argv in ipairs({ { ZKLUA, "server", name }, { ZKLUA, "server", "--check", name }, { ZKLUA, "doctor", name },
      { ZKLUA, "history", "/", "--data", name } }) do
      local result = program.run(argv)
      assert.not_equal(0, result.code)
      assert.matches(message, result.stderr .. result.stdout, 1, true)
    end
    assert.matches(PLAIN .. "/version-2\n", serve("dataDir=DIR/caf\\u00e9"), 1, true)
  end)

  it("may have a link from one spelling to the other", function()
    fill(DOUBLE)
    assert(uv.fs_symlink(DOUBLE, dir .. "/" .. PLAIN))
    local _, log = serve("dataDir=DIR/" .. PLAIN)
    assert.not_matches("8859", log)
    assert.equal(dir .. "/" .. PLAIN, zoo_cfg.read(dir .. "/zoo.cfg").dataDir)
  end)

  it("starts at the server's working directory if it is relative", function()
    assert(uv.fs_mkdir(dir .. "/" .. DOUBLE, 448))
    file.write(dir .. "/" .. DOUBLE .. "/myid", "1\n")
    local long = PLAIN:rep(1000)
    local read = zoo_cfg.read(config("dataDir=" .. PLAIN .. "\ndataLogDir=" .. long), dir)
    assert.same({ DOUBLE, long }, { read.dataDir, read.dataLogDir })
  end)

  it("is created as written, with a note", function()
    local conf, log = serve("dataDir=DIR/" .. PLAIN)
    assert.matches(PLAIN .. "/version-2\n", conf, 1, true)
    assert.matches("but Apache ZooKeeper would use " .. dir .. "/" .. DOUBLE, log, 1, true)
  end)

  it("is also chosen for dataLogDir, dynamicConfigFile and key stores", function()
    assert(uv.fs_mkdir(dir .. "/" .. DOUBLE, 448))
    assert(uv.fs_mkdir(dir .. "/" .. DOUBLE .. "/version-2", 448))
    file.write(dir .. "/" .. DOUBLE .. "/members", "server.4=localhost:2888:3888\n")
    file.write(dir .. "/" .. DOUBLE .. "/keys", "")
    local conf, log = serve((("dataDir=DIR/data\ndataLogDir=X\ndynamicConfigFile=X/members\n"
      .. "ssl.keyStore.location=X/keys"):gsub("X", "DIR/" .. PLAIN)))
    assert.matches("dataLogDir=" .. dir .. "/" .. DOUBLE .. "/version-2\n", conf, 1, true)
    assert.matches("ssl.keyStore.location: using " .. dir .. "/" .. DOUBLE .. "/keys", log, 1, true)
    local read = zoo_cfg.read(dir .. "/zoo.cfg")
    assert.same({ dir .. "/" .. DOUBLE, "localhost:2888:3888" }, { read.dataLogDir, read["server.4"] })
  end)
end)
