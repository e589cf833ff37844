local verb = require "zklua.cli.shell.verb"

local MAIL = {
  summary = "sends something",
  arguments = { { "PATH", "where to" }, { "DATA*", "what" } },
  options = { { "-s --stat", "tells more" }, { "-v --version N", "only this one" },
    { "-t --to NAME", "whom" } },
  details = "mail /a b",
}

describe("a verb", function()
  for _, case in ipairs({
    { { "/a" }, { path = "/a", data = {} } },
    { { "/a", "x", "y" }, { path = "/a", data = { "x", "y" } } },
    { { "-s", "/a" }, { path = "/a", data = {}, stat = true } },
    { { "/a", "–s" }, { path = "/a", data = {}, stat = true } },
    { { "-sv", "3", "/a", "--json" }, { path = "/a", data = {}, stat = true, version = 3, json = true } },
    { { "--to=you", "/a", "-5" }, { path = "/a", data = { "-5" }, to = "you" } },
    { { "-v", "-1", "/a" }, { path = "/a", data = {}, version = -1 } },
    { { "/a", "--", "-s" }, { path = "/a", data = { "-s" } } },
  }) do
    it("reads " .. table.concat(case[1], " "), function()
      assert.same(case[2], verb.read("mail", MAIL, case[1]))
    end)
  end

  for _, case in ipairs({
    { {}, "mail: missing argument 'PATH'" },
    { { "-q", "/a" }, "mail: unknown option '-q'" },
    { { "/a", "--auth", "@file" }, "mail: put --auth before the command: zklua --auth ID mail ..." },
    { { "/a", "--request-max", "8M" }, "mail: put --request-max before the command" },
    { { "-v", "soon", "/a" }, 'mail: invalid number "soon": expected an integer' },
    { { "/a", "--to" }, "mail: option '--to' requires an argument" },
  }) do
    it("says what is wrong with " .. table.concat(case[1], " "), function()
      local args, message = verb.read("mail", MAIL, case[1])
      assert.is_nil(args)
      assert.matches(case[2], message, 1, true)
      assert.matches("\nusage: mail [-s] [-v N] [-t NAME] PATH [DATA...]", message, 1, true)
    end)
  end

  it("builds its parser once, and keeps nothing of an earlier line", function()
    local send = { arguments = MAIL.arguments, options = { { "-t --to NAME", "whom", repeatable = true } } }
    local argparse = getmetatable(require("argparse")())
    local built = spy.on(argparse.__index, "add_help")
    finally(function() built:revert() end)
    assert.same({ path = "/a", data = { "x" }, to = { "you" }, yes = true },
      verb.read("send", send, { "-t", "you", "/a", "x", "--yes" }))
    local calls = #built.calls
    assert.is_nil(verb.read("send", send, { "-t", "them", "/a", "y", "-q" }))
    assert.same({ path = "/b", data = {}, to = {} }, verb.read("send", send, { "/b" }))
    assert.is_true(calls > 0)
    assert.equal(calls, #built.calls)
  end)

  it("is asked for its help by -h alone, for among others that may be data", function()
    for line, asks in pairs({ ["-h"] = true, ["/a --help"] = true, ["/a -h"] = false, ["-- -h"] = false }) do
      local list = {}
      for word in line:gmatch("%S+") do
        list[#list + 1] = word
      end
      assert.equal(asks, verb.asks_for_help(list), line)
    end
  end)

  it("has its help from the same table", function()
    assert.equal([[
mail [-s] [-v N] [-t NAME] PATH [DATA...]
  sends something

  PATH             where to
  DATA             what
  -s, --stat       tells more
  -v, --version N  only this one
  -t, --to NAME    whom

mail /a b]], verb.help("mail", MAIL))
  end)
end)
