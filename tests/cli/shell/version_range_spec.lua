-- A node's version has 32 bits, however a command is given it.
local commands = require "support.commands"

describe("a version #once", function()
  local cli

  before_each(function() cli = commands.new() end)
  after_each(function() cli:close() end)

  it("that is out of range is a usage error, and nothing is written #heavy", function()
    for _, command in ipairs({ "set /a new %s", "set -v %s /a new", "delete /a %s", "rm --version=%s /a",
      "setAcl -v %s /a world:anyone:c" }) do
      for _, version in ipairs({ "2147483648", "-2147483649", "99999999999999999999" }) do
        local result = cli:run({ stdin = ("create /a old\n" .. command .. "\nget /a\n"):format(version) })
        assert.matches(("invalid version %s: expected an integer from -2147483648 to 2147483647"):format(version),
          result.stderr, 1, true)
        assert.equal(2, result.code)
        assert.matches("old\n$", result.stdout)
      end
    end
  end)

  it("at either end of the range is sent", function()
    for _, version in ipairs({ "2147483647", "-2147483648" }) do
      assert.matches("BADVERSION", cli:run({ stdin = ("create /a old\nset /a new %s\n"):format(version) }).stderr)
    end
  end)
end)
