--- Command lines whose results must be the same with a release's executable and with today's. Each case starts from
--- the tree of comparison.lua. Output that is not JSON is compared exactly, so do not print text meant for people.

---@class tests.CommandCase
---@field name string
---@field releases string  the releases to compare with; one that gave a wrong result is left out
---  Of those that need the same ZKLUA_API, name only the last: it has passed the comparison with the others.
---@field is_default boolean|nil  today's executable needs no ZKLUA_API
---@field holder string[]|nil  a command that runs meanwhile, and has started once it prints `ready`
---@field words string|nil  4lw.commands.whitelist of the server (default: all)
---@field lines table[]  as tests.Commands:run takes them

local LAST = "1.1"
local LATER = "0.3 0.4 " .. LAST -- than 0.1, which has no commands
local READY = { "--", "sh", "-c", "echo ready; exec sleep 600" }

local function holder(...)
  local words = { ... }
  for _, word in ipairs(READY) do
    words[#words + 1] = word
  end
  return words
end

-- One run of the executable for each line of `text`, whose words are separated by spaces.
local function each_line(text, is_zkcli)
  local lines = {}
  for line in text:gmatch("%S[^\n]*") do
    local words = { zkcli = is_zkcli }
    for word in line:gmatch("%S+") do
      words[#words + 1] = word
    end
    lines[#lines + 1] = words
  end
  return lines
end

-- One run for each line of `text`, which is piped in. `$` stands for a path of the line's own.
local function each_piped(text, is_zkcli)
  local lines = {}
  for line in text:gmatch("%S[^\n]*") do
    lines[#lines + 1] = { zkcli = is_zkcli, stdin = line:gsub("%$/", "/line" .. #lines .. "-") .. "\n" }
  end
  return lines
end

local QUOTING = [==[
  create $/a \{\"port\":80\}
  create $/a {\"a\":1}
  create $/a {"a":1}
  create $/"web1" up
  create $/"b c" x
  create $/b\ c x
  create $/a key="a b"
  create $/a it\'s
  create $/a 'it'\''s'
  create $/a C:\\temp\new
  create $/a "\d \n \" \$ \! \\"
  create $/a 他说“你好”
  create $/a #
  create $/a x # comment
  create $/a a\;b\&c\|d
  create $/a ''
  create $/a it's
  create $/a x > out
  create $/a 'x' 'world:anyone:'cdra
  set /app/a1 a"b"'c'\d]==]

local WILDCARDS = [=[
  --json get /app/a*
  --json get /app/a?
  --json get /app/??
  --json get /app/[^a]*
  --json get /app/[!a]*
  --json get /app/a[[:digit:]]
  --json get /app/a\*
  --json get /app/b\*
  --json get /app/a[1]
  --json get /app/*/x
  --json ls /app/
  --json ls /app//a1/../dir/.
  --json find /app --name [^a]*
  delete -f /app/[^k]*
  deleteall /app/dir//
  deleteall /app//*]=]

local LISTINGS = [[
  --json locks
  --json elections
  --json queues
  --json tasks
  --json members
  --json services]]

---@type tests.CommandCase[]
return {
  { name = "Lua code and its exit statuses", releases = "0.1 " .. LATER, lines = {
    { "-e", 'local c = zk.connect() c:create("/new", arg[1]) print((c:get("/new"))) c:close()', "a \\b\255" },
    { "-e", 'assert(zk.connect():create("/app", ""))' },
    { "-e", "os.exit(7)" },
    { "-e", "not Lua" },
    { "-", stdin = 'print(#require("zklua").connect():children("/app"))' },
    { "missing.lua" },
    { "--no-such-option" },
  } },
  { name = "commands on nodes", releases = LAST, is_default = true, lines = each_line([[
    --json create -p /new/child x
    --json create /new/child again
    --json create -s /new/item- {"a":"b\c"}
    --json create -b /new/bytes /wA=
    --json set /app/a1 stale 7
    --json set /app/a1 fresh 0
    --json set -c /made @@home
    --json get -s /app/a1 /new/bytes /none
    --json ls -R /app/dir
    --json stat /app
    --json setAcl /made world:anyone:ra
    --json getAcl /made
    --json count /app
    --json cp /app/dir /copy
    --json delete /app
    --json delete /app/k1 7
    --json rmr /app/dir
    --json wait --timeout 0.05 /none
    get /app/a1
    get app
    no-such-command]]) },
  { name = "zkCli's commands", releases = LAST, is_default = true, lines = each_line([[
    create /new x
    create /new again
    set -v 7 /new stale
    set /new fresh 0
    get /new
    ls /app/dir
    getAcl /new
    delete /app
    deleteall /app/dir
    no-such-command]], true) },
  { name = "versions, zklua's commands and its options in zkCli.sh", releases = LAST, is_default = true,
    lines = each_line([[
      set /app/a1 stale 7
      set /app/a1 any -1
      delete /app/a1 0
      delete /app/a1 1
      create -p /new/child x
      set -c /made x
      delete -f /none /app/k1
      ensure /one/two
      rmr /app/dir /one
      lock /new -- false
      --json cp /new /copy
      --json queue put /jobs one]], true) },
  { name = "extra words, wildcards and trailing slashes in zkCli.sh", releases = LATER, lines = each_line([[
    get /app/a?
    ls /app/dir/
    set /app/a1 two words
    delete /app/a1 /app/k1
    delete /app/b*
    deleteall /app/dir/
    deleteall /]], true) },
  { name = "quoting in piped lines", releases = LATER, lines = each_piped(QUOTING .. "\nensure $/a #b") },
  { name = "quoting in lines piped to zkCli.sh", releases = LATER, lines = each_piped(QUOTING, true) },
  { name = "whole scripts", releases = LATER, lines = {
    { stdin = "# a comment\r\ncreate /a 'two\r\nlines'\r\ncd /app\ndelete a?\nset k1 x\\ \nget /none\nls dir\n" },
    { stdin = 'create /lua x\nc:set("/lua", "y").version\n', zkcli = true },
    { "--compat", "deleteall", "/" },
  } },
  { name = "wildcards and trailing slashes", releases = LATER, lines = each_line(WILDCARDS) },
  { name = "the results that 0.7 has changed", releases = "0.6", lines = {
    { "--json", "queue", "put", "/q", "--", "-", stdin = "input" },
    { "-e", [[
      local c = assert(zk.connect())
      assert(c:create("/q/qn-", "unreadable", { sequential = true, acl = zk.acl.world("a") }))
      assert(c:create("/idle-claims/_c_a-worker", "ann", { parents = true }))
      assert(c:create("/idle"))
      print((pcall(require("zklua.sim").run, { main = function() end, check = function() error("wrong") end })))]] },
    { "--json", "queues", "/idle" },
    { "queues", "-l", "/idle" },
    { "queue", "take", "-a", "-n", "/q" },
  } },
  { name = "wait --value", releases = LATER, lines = {
    { "wait", "--timeout", "0.05", "--value", "old ", "/app/a1" }, { "wait", "--value", "old", "/app/a1" },
  } },
  { name = "listings with a subtree that is not readable", releases = LATER, words = "srvr",
    holder = holder("lock", "/held"), lines = each_line(LISTINGS .. "\n--json top -n 1\n--json locks /private") },
  { name = "listings of an election", releases = LATER, holder = holder("elect", "/held"),
    lines = each_line(LISTINGS .. "\n--json elections /held\n--json locks /h*") },
  { name = "locks of the election itself", releases = "0.3 " .. LAST, holder = holder("elect", "/held"),
    lines = each_line("--json locks /held") },
  { name = "the kinds of elections in c:inspect", releases = LATER, lines = { { "-e", [[
    local c = assert(zk.connect())
    assert(c:ensure("/static"))
    assert(c:election("/line"):campaign())
    assert(c:election("/static/leader", { mode = "static" }):campaign())
    for _, path in ipairs({ "/line", "/static", "/static/leader" }) do
      for _, found in ipairs(assert(c:inspect(path))) do
        print(path, found.kind, #found.holders)
      end
    end]] }, { stdin = 'e = c:election("/e"):campaign()\nc:inspect("/e")[1].kind\n' } } },
}
