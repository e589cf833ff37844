local shell_word = require "zklua.cli.display.shell_word"
local words = require "zklua.cli.shell.words"

describe("a line's words", function()
  for _, case in ipairs({
    { "", {} },
    { "   ", {} },
    { "ls /", { "ls", "/" } },
    { "  create\t/a  b ", { "create", "/a", "b" } },
    { "create /a 'two words'", { "create", "/a", "two words" } },
    { [[create /a "a \"b\" \n\\"]], { "create", "/a", 'a "b" \n\\' } },
    { [[create /a 'a \n']], { "create", "/a", "a \\n" } },
    { [[get /with\ blank]], { "get", "/with blank" } },
    { "set /a ''", { "set", "/a", "" } },
    { [[set /a "x"y' z'\!]], { "set", "/a", "xy z!" } },
    { [[set /a {"k":"v"} it's ^\d+\.$ C:\temp\\x 说“好”]],
      { "set", "/a", '{"k":"v"}', "it's", [[^\d+\.$]], [[C:\temp\\x]], "说“好”" } },
    { [[set /a "^\d+\[" "\$\é"]], { "set", "/a", [[^\d+\[]], [[$\é]] } },
    { [[set /a \ x\ \ y\ ]], { "set", "/a", " x  y " } },
    { [[show --at="1h ago" -- --k="v"]], { "show", "--at=1h ago", "--", '--k="v"' } },
    { "set /a —dash", { "set", "/a", "—dash" } },
    { "set /a #fff a#b '#' # it's a comment", { "set", "/a", "#fff", "a#b", "#" } },
    { "set /a 'x\n# y' #", { "set", "/a", "x\n# y" } },
    { "#\tonly a comment", {} },
    { "create /a “typeset words” ‘too’", { "create", "/a", "typeset words", "too" } },
    { "get –s —watch −v /a", { "get", "-s", "--watch", "-v", "/a" } },
    { "set /a 'don’t – ever'", { "set", "/a", "don’t – ever" } },
    { "set /a \"not closed", { "set", "/a", "not closed" } },
    { "set /a end\\", { "set", "/a", "end\\" } },
    { "ls /größe", { "ls", "/größe" } },
  }) do
    it("of " .. case[1], function()
      assert.same(case[2], words.texts(case[1]))
    end)
  end

  it("have places, and say which quote is open", function()
    assert.same({ { text = "get", from = 1, to = 3 },
      { text = "/a b", from = 5, to = 9, quote = "'" } }, (words.split("get '/a b")))
  end)

  it("follow a shell's rules for the completion of a shell", function()
    assert.equal("/a(b c", words.split([[get /a\(b" c]], true)[2].text)
  end)

  it("are read back from how they are quoted", function()
    for _, text in ipairs({ "", "/a", "a b", "don't", 'say "no"', "a\nb\\'", "\0'", "#", "“a”", "a\\", "—x",
      '{"k":"it\'s"}' }) do
      assert.same({ "get", text }, words.texts("get " .. words.quote(text)))
      assert.same({ "get", text }, words.texts("get " .. shell_word(text)))
    end
  end)
end)
