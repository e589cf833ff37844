-- Under the name zkCli.sh, zklua's own commands and options work where Apache's zkCli has none of that name.
local commands = require "support.commands"

describe("zkCli.sh #once", function()
  local cli

  before_each(function() cli = commands.new() end)
  after_each(function() cli:close() end)

  local function run(script)
    local result = cli:run({ zkcli = true, stdin = script })
    return { result.code, result.stdout }, result.stderr
  end

  it("runs zklua's commands that write", function()
    assert.same({ 0, "2 created\n[c, zookeeper]\n[]\n" },
      (run("ensure /a/x /b/y /d\ncp /a /c\nrmr /a /b\nrm /c/x\nevery -n 1 1 rm /d\nls /\nls /c\n")))
    assert.equal(7, cli:run({ zkcli = true, "lock", "/l", "--", "sh", "-c", "exit 7" }).code)
  end)

  it("takes zklua's options", function()
    assert.same({ 0, "x\ny\n-5\n[a, n, zookeeper]\n" }, (run("create -p /a/b x\nget /a/b\nset -c /c/d y\nget /c/d\n"
      .. "create /n -5\nget /n\ndelete -f /none\ndeleteall --yes /c\ndeleteall --dry-run /a\nls /\n")))
    assert.matches('"children":%["zookeeper"%]', cli:run({ zkcli = true, "ls", "--json" }).stdout)
  end)

  it("reports an option that neither program has as zkCli does", function()
    local result, errors = run("create -x /a\n")
    assert.same({ 2, "" }, result)
    assert.matches("Unrecognized option: -x", errors, 1, true)
  end)

  it("keeps zkCli's rules for the paths of those forms", function()
    for _, line in ipairs({ "rmr /a/", "rmr /", "rmr /a/*", "rmr a", "rmr /a # comment", "rmr /a /", "rm /a/b/",
      "deleteall --yes /", "deleteall -f /a/", "delete -f /a/*", "create -p /a/c/" }) do
      assert.equal("[b]\n", run("ensure /a/b\n" .. line .. "\nls /a\n")[2], line)
    end
  end)

  it("runs the aliases and commands of rc.lua, unless they replace a command", function()
    cli:file("zklua/rc.lua", [[
      aliases = { mk = "create -p", ls = "deleteall", tree = "deleteall" }
      verbs = { hello = function() return "hello" end, get = function() return "replaced" end }]])
    assert.same({ 0, "[b]\nhello\nx\n" }, (run("mk /a/b x\nls /a\nhello\nget /a/b\n")))
    assert.matches("x\n$", run("mk /a/b x\ntree /a\nget /a/b\n")[2])
  end)
end)
