-- docs/reference/configuration.md lists what the product accepts, with the defaults that it uses.
local uv = require("luv")
local file = require("support.file")
local program = require("support.program")
local zkserver = require("support.zkserver")

describe("the configuration reference #once", function()
  local page, source, dir, server

  setup(function()
    package.path = "./tools/?.lua;" .. package.path
    source = require("reference.server_source")
    page = file.read("docs/reference/configuration.md")
  end)

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-configuration-XXXXXX"))
  end)

  after_each(function()
    if server then
      server:stop()
      server = nil
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  -- The second column of the first row for `name`, without backticks.
  local function default_of(name, text)
    local cell = (text or page):match("\n| `" .. name:gsub("%p", "%%%0") .. "[ `][^|]*| ([^|]-) |")
    return (assert(cell, name .. " is not on the page"):gsub("`", ""))
  end

  local function without_file()
    return page:match("### Defaults without a zoo%.cfg(.-)\n###")
  end

  local function conf()
    local values = {}
    for key, value in server:four_letter("conf"):gmatch("(%w+)=([^\n]*)") do
      values[key] = value
    end
    return values
  end

  it("lists every environment variable that the source names", function()
    local names = {}
    local pattern = [[getenv\("[A-Z_]+"|"ZKLUA_[A-Z_]*[A-Z]"|([{,]|^ +) ZKLUA_[A-Z_]+ =]]
    for name in program.run({ "grep", "-rhoE", pattern, "lua/zklua", "src" }).stdout:gmatch("%u[%u_]+") do
      names[name] = true
    end
    assert.is_true(names.ZKLUA_SERVER and names.ZKLUA_TASK and names.NOTIFY_SOCKET)
    for prefix, module in pairs({ ZKLUA_TLS = "zklua.session.tls", ZKLUA_SASL = "zklua.session.login" }) do
      names[prefix] = true
      for _, option in ipairs(require(module).NAMES) do
        names[prefix .. "_" .. option:upper()] = true
      end
    end
    for name in pairs(names) do
      assert.truthy(page:find("\n| `" .. name .. "` |", 1, true), name .. " is not in tools/reference/environment.lua")
    end
    for name in page:gmatch("\n| `(ZKLUA_[%u_]+)` |") do
      assert.is_true(names[name], name .. " is not used")
    end
  end)

  it("lists every option of zklua and of zklua server", function()
    local client = file.read("lua/zklua/cli/runner/command_line.lua")
    local options = file.read("src/main/server/server.c")
    for option in client:gmatch('%["(%-[%l-]+)"%] =') do
      options = options .. '"' .. option .. '"'
    end
    assert.matches('"--readonly"', options, 1, true)
    for option in options:gmatch('"(%-%-?%l[%l-]*)"') do
      assert.truthy(page:find("`" .. option:gsub("%-", "%%-") .. "[ `]"), option .. " is not on the page")
    end
  end)

  it("is generated from the help that the server prints", function()
    assert.equal(program.run({ program.zklua(), "server", "--help" }).stdout, source.help())
  end)

  it("cannot be generated if a zoo.cfg key has no description, or a description no key", function()
    local configuration, keys = require("reference.configuration"), source.keys()
    keys[#keys + 1] = { name = "newKey", status = "applied" }
    assert.error_matches(function() configuration.zoo_cfg(keys) end, "the zoo.cfg key newKey has no description")
    keys = source.keys()
    local removed = table.remove(keys, 1).name
    assert.error_matches(function() configuration.zoo_cfg(keys) end, "describes " .. removed)
  end)

  it("states the defaults of a server with a zoo.cfg", function()
    server = zkserver.serve({ program.zklua(), "server", file.write(dir .. "/zoo.cfg",
      ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n4lw.commands.whitelist=conf\n"):format(dir)) })
    local values = conf()
    assert.equal(values.tickTime, default_of("tickTime"))
    assert.equal(values.maxClientCnxns, default_of("maxClientCnxns"))
    assert.equal(values[default_of("dataLogDir")], values.dataLogDir)
    for _, key in ipairs({ "minSessionTimeout", "maxSessionTimeout" }) do
      assert.equal(tonumber(values[key]), default_of(key):match("^(%d+) ticks$") * values.tickTime)
    end
  end)

  it("states the defaults of a server without a zoo.cfg", function()
    server = zkserver.serve({ program.zklua(), "server", "--memory", "--port", "0" })
    local values = conf()
    for _, key in ipairs({ "tickTime", "maxClientCnxns", "maxSessionTimeout" }) do
      assert.equal(values[key], default_of(key, without_file()))
    end
  end)

  it("gives each server option the default of the setting behind it", function()
    assert.equal(default_of("autopurge.history", without_file()), default_of("--history"))
    assert.equal(default_of("autopurge.historySize"), default_of("--history-size"))
    assert.equal(default_of("request.warningthresholdms"), default_of("--slow"))
    local address = source.find("src/main/server/plan_cfg.c", 'listen%[0%] = "(.-)"')
    assert.equal(address, default_of("--listen"))
    assert.equal(address, "127.0.0.1:" .. default_of("--port"))
  end)
end)
