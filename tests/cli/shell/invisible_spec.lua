-- Invisible characters in a path, a command or a password are named in a warning, and are kept.
local commands = require "support.commands"
local program = require "support.program"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local NBSP, ZWSP, BOM = "\194\160", "\226\128\139", "\239\187\191"

describe("an invisible character #once", function()
  local cli

  before_each(function() cli = commands.new() end)
  after_each(function() cli:close() end)

  local function assert_warns(expected, line, status)
    local result = cli:run(line)
    assert.matches(expected, result.stderr, 1, true)
    assert.not_matches("secret", result.stderr)
    assert.equal(status or 0, result.code, result.stderr)
    return result.stdout
  end

  it("stays in a path #heavy", function()
    for char, name in pairs({ [" "] = "a space (U+0020)", [NBSP] = "a no-break space (U+00A0)",
      [ZWSP] = "a zero-width space (U+200B)" }) do
      local warning, path = "warning: argument 1 of create ends with " .. name, "/a" .. char
      assert.equal(path .. "\n", assert_warns(warning, { "create", path, "x" }))
      assert_warns(warning, { zkcli = true, "create", path })
      assert_warns("line 2: " .. warning, { stdin = ("ls /\ncreate '%s'\n"):format(path) })
    end
    assert_warns("argument 1 of lock ends with a no-break", { "lock", "/l" .. NBSP, "--", "true" })
    assert_warns("argument 2 of cp contains a space", { "cp", "/zookeeper/quota", "/a /b" })
    assert_warns("argument 1 of get ends with a carriage return (U+000D)", { "get", "/a\r" }, 2)
    assert_warns("argument 2 of create ends with a space", { "create", "/a", "@file " }, 2)
  end)

  it("is named in a command, an option or the program to run", function()
    assert_warns("the command's name starts with a zero-width space", { ZWSP .. "ls", "/" }, 2)
    assert_warns("line 1: warning: the command's name contains a no-break", { stdin = "ls" .. NBSP .. "/\n" }, 2)
    assert_warns("the line starts with a byte-order mark (U+FEFF)", { stdin = "ls /\n" .. BOM .. "ls /\n" }, 2)
    assert_warns("argument 2 of ls ends with a carriage return", { "ls", "/", "--json\r" }, 2)
    assert_warns("argument 1 contains a no-break space", { "-s" .. NBSP .. "memory:", "ls", "/" }, 2)
    assert_warns("argument 3 ends with a zero-width space", { zkcli = true, "-r" .. ZWSP, "ls", "/" })
    assert_warns("the script's name ends with a space", { "./job.lua " }, 2)
    assert.equal("x\r\n", assert_warns("argument 4 of lock ends with a carriage return",
      { "lock", "/l", "--", "echo", "x\r" }))
  end)

  it("is named in a chroot", function()
    assert_warns("the server address in ZKLUA_SERVER ends with a no-break space",
      { "-e", "", env = { ZKLUA_SERVER = "memory:/app" .. NBSP } })
  end)

  it("is named in credentials, which are sent as they are #heavy", function()
    local script = "create /a x auth::cdrwa\ngetAcl /a\n"
    for char, name in pairs({ [" "] = "a space (U+0020)", ["\t"] = "a tab (U+0009)", [NBSP] = "a no-break space" }) do
      local id, found = "ann:secret" .. char, " ends with " .. name
      cli:file("auth", "digest:" .. id .. "\r\n")
      cli:file("id", id .. "\n")
      for warning, line in pairs({
        ["--auth: the line in auth"] = { "--auth", "@auth", stdin = script },
        ["warning: --auth"] = { "--auth", "digest:" .. id, stdin = script },
        ["ZKLUA_AUTH: the line in auth"] = { env = { ZKLUA_AUTH = "@auth" }, stdin = script },
        ["warning: ZKLUA_AUTH"] = { env = { ZKLUA_AUTH = "digest:" .. id }, stdin = script },
        ["argument 2 of addauth"] = { stdin = ("addauth digest '%s'\n"):format(id) .. script },
        ["the line in id"] = { stdin = "addauth digest @id\n" .. script },
      }) do
        assert.matches(zk.acl.digest("ann", "secret" .. char).id, assert_warns(warning .. found, line), 1, true)
      end
    end
  end)

  it("is named in SASL credentials", function()
    assert_warns("the SASL password ends with a carriage return",
      { "-e", "", env = { ZKLUA_SASL_USER = "ann", ZKLUA_SASL_PASSWORD = "secret\r" } })
    cli:file("zklua/rc.lua", 'sasl = { jaas = "jaas" }')
    cli:file("jaas", 'Client { x.DigestLoginModule required username="ann" password="secret' .. ZWSP .. '"; };')
    assert_warns("the password in jaas ends with a zero-width space", { "-e", "" })
  end)

  it("is named by a server", function()
    local users = cli:file("users", "digest:ann:secret \ndigest:bob" .. ZWSP .. ":secret\r\n")
    local server = zkserver.serve({ program.zklua(), "server", cli:file("zoo.cfg ", ("dataDir=%s/data%s\nclientPort=0\n"
      .. "clientPortAddress=127.0.0.1\ndigestUsersFile=%s\n"):format(cli.folder, NBSP, users)) })
    server:stop()
    local log = server.process.stderr
    for _, note in ipairs({ "argument 1 ends with a space", "the value of dataDir ends with a no-break space",
      "the password of ann ends with a space", '" ends with a zero-width space' }) do
      assert.matches(note, log, 1, true)
    end
    assert.not_matches("secret", log)
  end)

  it("gets no warning in data, or where it is removed #heavy", function()
    cli:file("auth", BOM .. "digest:ann:two words\r\n")
    for _, line in ipairs({
      { "create", "/two words", " x\r\n" .. NBSP }, { "queue", "put", "/q", "a ", "b\r" },
      { "find", "/", "--data=a ", "--name", "a b" }, { "every", "-n", "1", "1", "create", "/a", "x " },
      { "lock", "/l", "--", "sh", "-c", "true\n\ttrue " }, { "-s", " memory:/zookeeper ", "ls", "/" },
      { "--auth", "@auth", stdin = BOM .. "ls / \r\n" },
    }) do
      local result = cli:run(line)
      assert.same({ 0, "" }, { result.code, result.stderr })
    end
  end)
end)
