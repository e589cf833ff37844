-- A program that asks for the behaviour of a release before 1.0 is refused.
local program = require("support.program")

local REFUSAL = '"Programs that set ZKLUA_API" in docs/operating/upgrading.md'

local function run(value, argv, stdin)
  return program.run(argv, { stdin = stdin,
    env = { ZKLUA_API = value, ZKLUA_SERVER = "memory:", LUA_PATH = package.path, LUA_CPATH = package.cpath } })
end

describe("ZKLUA_API #once", function()
  local zklua = program.zklua()

  it("below 1.0 stops scripts, commands and piped lines, and names the upgrade step", function()
    for _, value in ipairs({ "0.1", "0.7", "0.5\r", "1x" }) do
      for _, result in ipairs({ run(value, { zklua, "-e", "print(1)" }), run(value, { zklua, "ls", "/" }),
        run(value, { zklua }, "ls /\n") }) do
        assert.same({ 2, "" }, { result.code, result.stdout })
        assert.matches(REFUSAL, result.stderr, 1, true)
      end
    end
  end)

  it("below 1.0 keeps the library from loading", function()
    local result = run("0.4", { "lua5.4", "-e", 'require "zklua" print(1)' })
    assert.same({ 1, "" }, { result.code, result.stdout })
    assert.matches(REFUSAL, result.stderr, 1, true)
  end)

  it("may be empty, or name a release with the current behaviour", function()
    for _, value in ipairs({ "", "1.0", "1.2", "1.2\r", "2.0" }) do
      local result = run(value, { zklua, "-e", "print(1)" })
      assert.same({ 0, "1\n", "" }, { result.code, result.stdout, result.stderr })
    end
  end)
end)
