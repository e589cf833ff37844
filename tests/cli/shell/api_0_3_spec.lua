-- ZKLUA_API=0.3 in commands. tests/package/releases/command_lines.lua compares more lines with that release itself.
local commands = require "support.commands"
local program = require "support.program"
local zkserver = require "support.zkserver"

describe("with ZKLUA_API=0.3 #once", function()
  local cli, servers

  before_each(function() cli, servers = commands.new(), {} end)
  after_each(function()
    for _, server in ipairs(servers) do
      server:stop()
    end
    cli:close()
  end)

  local function output(line, api)
    line.api = api
    return cli:run(line).stdout
  end

  -- Starts a server with the default four-letter commands.
  local function serve()
    local name = "zoo" .. #servers
    servers[#servers + 1] = zkserver.serve({ program.zklua(), "server", cli:file(name .. ".cfg",
      ("dataDir=%s/%s\nclientPort=0\nclientPortAddress=127.0.0.1\n"):format(cli.folder, name)) })
    return servers[#servers].connect_string
  end

  it("piped lines and aliases have a shell's quoting, and 0.1 changes nothing", function()
    cli:file("zklua/rc.lua", [[aliases = { mk = 'create /b x"y"' }]])
    local line = { stdin = 'create /a {\\"a\\":1}\nmk\nget /a /b\n' }
    assert.equal('/a\n/b\n{"a":1}\nxy\n', output(line, "0.3"))
    for _, api in ipairs({ "", "0.1", "0.4" }) do
      assert.equal('/a\n/b\n{\\"a\\":1}\nx"y"\n', output(line, api))
    end
  end)

  it("zkCli.sh takes wildcards and trailing slashes", function()
    local line = { zkcli = true, stdin = "create -p /app/one x\nget /app/o*\nls /app/\n" }
    assert.same({ "x\n[one]\n", "" }, { output(line, "0.3"), output(line) })
  end)

  it("^ is a member of a set, and the current path is no pattern", function()
    local line = { stdin = "ensure /a/k /a/x\ndelete /a/[^k]\nls /a\n" }
    assert.same({ "x\n", "k\n" }, { output(line, "0.3"), output(line) })
    assert.equal("keep\n", output({ stdin = "ensure /a[1]/x /a1/keep\ncd /a[1]\ndelete *\nls /a1\n" }, "0.3"))
  end)

  it("an election is a lock", function()
    local line = { "-e", 'c = zk.connect() c:election("/e"):latch() print(c:inspect("/e")[1].kind)' }
    assert.same({ "lock\n", "election\n" }, { output(line, "0.3"), output(line) })
  end)

  it("an incomplete or inconsistent result is a warning #heavy", function()
    cli.server = serve()
    assert.equal(0, cli:run({ "create", "/private", "", "world:anyone:c" }).code)
    for pattern, line in pairs({ NOAUTH = { "queues" }, whitelist = { "top", "-n", "1" },
      INCONSISTENT = { "-s", cli.server .. "," .. serve(), "status" } }) do
      assert.equal(1, cli:run(line).code, pattern)
      line.api = "0.3"
      local result = cli:run(line)
      assert.equal(0, result.code, result.stderr)
      assert.matches(pattern, result.stderr)
    end
  end)
end)

describe("a command #once", function()
  local cli

  before_each(function() cli = commands.new() end)
  after_each(function() cli:close() end)

  it("warns about an unknown value of ZKLUA_API, and ignores it #heavy", function()
    for api, found in pairs({ ["0.3\r"] = "ZKLUA_API ends with a carriage return (U+000D)",
      ["0.3 "] = "ZKLUA_API ends with a space (U+0020)", ["0.3.0"] = '"0.3.0"' }) do
      for _, line in ipairs({ { "ls", "/" }, { zkcli = true, "ls", "/" }, { "lock", "/l", "--", "true" },
        { stdin = 'create /a {"a":1}\nget /a\n' } }) do
        local expected = cli:run(line).stdout
        line.api = api
        local result = cli:run(line)
        assert.same({ 0, expected }, { result.code, result.stdout })
        assert.equal(1, select(2, result.stderr:gsub("warning: ignored invalid ZKLUA_API", "")), result.stderr)
        assert.matches(found, result.stderr, 1, true)
      end
    end
  end)

  it("does not warn about a value that Lua programs accept", function()
    for _, api in ipairs({ "", "0.1", "0.3", "0.4" }) do
      assert.equal("", cli:run({ api = api, "ls", "/" }).stderr)
    end
  end)
end)
