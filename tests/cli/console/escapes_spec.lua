-- A piped word with a shell's escapes is stored as typed, with a warning.
local commands = require "support.commands"

describe("a piped word #once", function()
  local cli

  before_each(function() cli = commands.new() end)
  after_each(function() cli:close() end)

  -- Returns the lines of `script` that got a warning.
  local function warned(script, options)
    local line, lines, found = options or {}, {}, {}
    line.stdin = script .. "\n"
    for text in line.stdin:gmatch("[^\n]+") do
      lines[#lines + 1] = text
    end
    for number in cli:run(line).stderr:gmatch("line (%d+): warning: [^\n]*ZKLUA_API=0.3") do
      found[#found + 1] = lines[tonumber(number)]
    end
    return table.concat(found, "\n")
  end

  local ESCAPED = [==[
create /a \{\"port\":80\}
create /b {\"a\":1}
create /"web1" up
create /c key='value'
create /d it\'s
create /e\[1\] x
ensure /f\*
set /a C:\\temp
set /a "now\!"
set /a a\,b\;c
set /a "a\db"
set /a C:\temp
set /a ^\d+\.\w*
set /a {'a':1}
set /a ['a','b']
set /a {a:"b"}
set /a a'b\ c'
queue put /q a"b c"
queue put /q a"b  c"
addauth digest ann:pa\$word]==]

  it("gets a warning if release 0.3 removed its escapes", function()
    assert.equal(ESCAPED, warned(ESCAPED))
    assert.equal("", warned(ESCAPED, { api = "0.3" }))
  end)

  it("is stored as typed, with status 0, and the warning does not quote it", function()
    local result = cli:run({ stdin = "create /a secret\\$\nget /a\n" })
    assert.same({ 0, "/a\nsecret\\$\n" }, { result.code, result.stdout })
    assert.matches("^zklua: line 1: warning: argument 2 has a shell's backslashes or quotes", result.stderr)
    assert.not_matches("secret", result.stderr)
  end)

  it("gets none if it is meant literally, or means what it meant", function()
    assert.equal("", warned([==[
create /a {"k":"v","quote":"a\"b","path":"c:\\d"}
set /a ["x","y"]
set /a it's # Bob's "comment" a\$
set /a '^\d+\.\w*'
set /a {"k":"it's\ mine"}
find / --data={"k":"v"}
set /a two\ words
set /a '{\"a\":1}'
set /a "a \"b\" \\ \n"
set /a 'it'\''s'
delete -f /g/a\[1]
find / --name="a b"]==]))
  end)

  it("gets one under the name zkCli.sh, which has no escapes at all", function()
    local script = 'create /a {\\"a\\":1}\ncreate /b\\ c\ncreate /c "a\\nb"\ndelete /d\\*'
    assert.equal(script, warned(script .. "\ncreate /e {\"a\":1}\ncreate /f 'a b'", { zkcli = true }))
  end)
end)
