local command_line = require "zklua.cli.runner.command_line"

-- What a line is read as when we are called by the name zkCli.sh.
local function read(...)
  local plan, message = command_line.read({ [0] = "/usr/bin/zkCli.sh", ... })
  if not plan then
    return message
  end
  return { plan.action, plan.servers, table.concat(plan.words or {}, " ") }
end

describe("called zkCli.sh, a line", function()
  for name, case in pairs({
    ["is a command of zkCli"] = { { "-server", "zk1:2181/app", "-r", "-timeout", "5000", "ls", "-s", "/" },
      { "verb", "zk1:2181/app", "ls -s /" } },
    ["has a server anyway"] = { { "get", "/a" }, { "verb", "localhost:2181", "get /a" } },
    ["may have options that we do not need"] = { { "-waitforconnection", "-client-configuration", "x",
      "get", "/a" }, { "verb", "localhost:2181", "get /a" } },
    ["without a command is the console"] = { { "-server", "zk1" }, { "console", "zk1", "" } },
    ["names a script by no path"] = { { "a.lua" }, { "verb", "localhost:2181", "a.lua" } },
    ["is told what is missing"] = { { "-server" }, "-server requires a value" },
  }) do
    it(name, function()
      assert.same(case[2], read((table.unpack or unpack)(case[1])))
    end)
  end

  it("prints what zkCli prints", function()
    assert.is_true(command_line.read({ [0] = "zkCli.sh", "ls", "/" }).compat)
    assert.is_nil(command_line.read({ [0] = "zklua", "ls", "/" }).compat)
  end)
end)
