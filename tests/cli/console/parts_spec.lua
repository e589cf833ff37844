-- What the console is made of, without a terminal.
local history = require("zklua.cli.console.history")
local language = require("zklua.cli.console.language")
local lasting = require("zklua.cli.console.lasting")
local transcript = require("zklua.cli.console.transcript")
local uv = require("luv")

describe("a line of the console", function()
  local VERBS = { get = true, ls = true, find = true, lock = true, ["?"] = true }

  for _, case in ipairs({
    { "ls", "verb" }, { "  ls /a ", "verb", "ls /a" }, { "ls .", "verb" }, { "ls ..", "verb" },
    { "find /a -name x", "verb" }, { "!ls = 1", "verb", "ls = 1" }, { "get /a=b", "verb" },
    { "zklua ls /a", "verb", "ls /a" }, { "zklua = ls", "lua" }, { "zklua nothing", "lua" },
    { "?", "verb" }, { " ? ls", "verb", "? ls" }, { "zklua ? ls", "verb", "? ls" },
    { "ls.x", "lua" }, { "get(1)", "lua" }, { "get (1)", "lua" }, { "get = 1", "lua" },
    { "get, set = 1, 2", "lua" }, { "lock:acquire()", "lua" }, { "ls[1]", "lua" },
    { "=ls", "lua", "return ls" }, { "print(1)", "lua" }, { "for i = 1, 2 do", "lua" }, { "", "lua" },
  }) do
    it(("%q is %s"):format(case[1], case[2]), function()
      local kind, text = language.of(case[1], function(name) return VERBS[name] end)
      assert.equal(case[2], kind)
      assert.equal(case[3] or case[1], text)
    end)
  end

  it("is a command if it starts with any alias", function()
    local verbs = require("zklua.cli.verbs")
    for _, group in ipairs(verbs.groups()) do
      for alias in pairs(group.aliases or {}) do
        assert.same({ "verb", alias }, { language.of(alias, verbs.find) })
        assert.same({ "verb", alias .. " ls" }, { language.of(alias .. " ls", verbs.find) })
      end
    end
  end)

  it("with an open quote wants more lines", function()
    assert.is_nil(language.words("create /a '{"))
    assert.same({ "create", "/a", "{\n}" }, language.words("create /a '{\n}'"))
  end)

  it("has no pipes, and does not take what is behind one for nodes", function()
    local list, problem = language.words("ls / | grep a")
    assert.same({ nil, "| is a shell operator: run `zklua ls / | grep a` in a shell, or put the operator in quotes" },
      { list, problem })
    assert.same({ "set", "/a", "|" }, language.words("set /a '|'"))
  end)

  for _, case in ipairs({
    { "local x = 1", "x = 1" },
    { "local x", "x = nil;" },
    { "local a, b <const> = f() g(a)", "a, b = f() g(a)" },
    { "local function f() local y = 2 return y end", "function f() local y = 2 return y end" },
    { "for i = 1, 3 do local z = i end local q = 1", "for i = 1, 3 do local z = i end q = 1" },
    { "x = [[local a]] -- local b", "x = [[local a]] -- local b" },
    { "x = 'a\\'local b' local c = 1", "x = 'a\\'local b' c = 1" },
    { "--[==[ local a ]] ]==] local b = 1", "--[==[ local a ]] ]==] b = 1" },
    { "repeat local a = 1 until a local b = a", "repeat local a = 1 until a b = a" },
    { "local", "local" },
  }) do
    it("lasts: " .. case[1], function()
      assert.equal(case[2], (lasting.rewrite(case[1]):gsub("%s+", " "):gsub("^ ", ""):gsub(" $", "")))
    end)
  end

  for _, case in ipairs({
    { "ls /", "ls /" },
    { "one\ntwo", "one|two" },
    { "[zk: localhost:2181(CONNECTED) 0] ls /\n[a, b]\n[zk: a:1,[::1]:2(CONNECTED) 1] get /a\r\nx", "ls /|get /a" },
    { "127.0.0.1:2181 /app> ls\na b\nprod (disconnected) /> for i = 1, 2 do\n...> print(i)\n...> end\n1\n2",
      "ls|for i = 1, 2 do|print(i)|end" },
  }) do
    it("is found in what was pasted: " .. case[1]:gsub("\n", " "), function()
      assert.equal(case[2], table.concat(transcript.lines(case[1]), "|"))
    end)
  end
end)

describe("the history of lines", function()
  local name

  before_each(function()
    name = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-history-XXXXXX")) .. "/history"
  end)

  after_each(function()
    os.execute("rm -r '" .. name:match("^(.*)/") .. "'")
  end)

  local function nothing() end

  it("keeps the last thousand, and lines of several", function()
    local one = history.open(name, nothing)
    one:add("for i = 1, 2 do\n  print('\\n')\nend")
    for i = 1, 1300 do
      one:add("ls /" .. i)
    end
    local lines = history.open(name, nothing).lines
    assert.equal(1000, #lines)
    assert.equal("ls /301", lines[1])
    assert.equal("ls /1300", lines[#lines])
    one:add("a\\n\nb") -- to the file that was written anew
    lines = history.open(name, nothing).lines
    assert.equal("a\\n\nb", lines[#lines])
  end)

  it("keeps no secret", function()
    local one = history.open(name, nothing)
    for _, line in ipairs({ "addauth digest a:b", " ls", "zk.connect('x', { auth = {} })", "c:add_auth('x', 'y')",
      "setAcl / digest:me:xyz=:r", "password = 1", "sasl = { user = 'a', PASSWORD = 'b' }", "ADDAUTH x y",
      "zk.connect('x', { auth\n= { 'x' } })", "pass = 'b'", "passphrase='b'", "my_secret = 'b'", "local pw = 'b'",
      "ls /open" }) do
      one:add(line)
    end
    assert.same({ "ls /open" }, history.open(name, nothing).lines)
  end)
end)
