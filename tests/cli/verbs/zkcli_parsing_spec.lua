--- Runs the same awkward commands through Apache's zkCli and through zklua under the name zkCli.sh, each against a
--- server of its own, and compares the trees that result. zkcli_additions_spec.lua and zkcli_surplus_spec.lua have
--- the forms that only zklua accepts.
local program = require "support.program"
local uv = require "luv"
local zk = require "zklua"
local zkcli = require "support.zkcli"
local zkserver = require "support.zkserver"

local unpack = table.unpack or unpack

-- Each line has a subtree of its own, written $, with the nodes in CHILDREN.
local CHILDREN = { "/a", "/a/x", "/b", "/b1", "/b[1]", "/two words" }
local LINES = [=[
create $/n {"version":1,"k":"v"}
create $/n ^\d+\.\w*
create $/n 他说“你好”
create $/n “two words”
create $/n it's
create $/n 'it'\''s'
create $/n "a\nb\\"
create $/n "a \"b\" c"
create $/n "open
create $/n 'open quote
create $/n ' "x
create $/n "a"b
create $/n ""
create $/n '"inner"'
create "$/n"data
create $/n\ m
create $/"n m"
create $/n #
create $/n x # comment
create $/n two words
create $/n @/etc/hostname
create $/n -
create $/n -- -5
create $/n -- --
create $/n —s
create $/n |
create $/n -s
create $/n x world:anyone:cdrwa surplus
create $/n x world:anyone:rwx
create $/n x junk,world:anyone:ra,
create $/n x open
create $/n/ x
create $//n x
create $/./n x
create $/a/../n x
create -s $/ x
create -s $/. x
create -s $// x
create -ss $/n
create -c -s $/n
create -t 0 $/n
create -t $/n
create -t soon $/n
create $/n*
create $/😀
create relative
create ''
  create	$/n	tabs
CREATE $/n
set $/b two words
set $/b x 0
set $/b x 7 8
set $/b
set $/b ''
set $/b # comment
set $/b -h
set $/b -x
set $/b x --help
set $/b x -v 7
set $/b x -v 0 -v 7
set -v0 $/b x
set -v=0 $/b x
set -sv 0 $/b x
set -v +0 $/b x
set -v -1 $/b x
set -v -5 $/b x
set -v '"0"' $/b x
set -v -s $/b x
set -v -- 0 $/b x
set $/b x -v
set -b $/b eA
set -b $/b eHk=
set $/b/ x
set $/b> x
delete $/b $/b1
delete $/b 0
delete $/b -v 7
delete $/b/
delete $/b*
delete $/b?
delete $/b[1]
delete $/[b]
delete $/b\[1\]
delete $/two words
delete $/two\ words
delete '$/two words'
delete $/b;
delete $/b; delete $/b1
delete $/b > out
delete
deleteall $/
deleteall $/*
deleteall $/a/..
deleteall $/a/.
deleteall /$/a
deleteall /
deleteall ""
deleteall .
deleteall bait
deleteall $/a bait
deleteall $/a # leaves /bait alone
deleteall $/a -b 1
deleteall $/a -b 0
deleteall $/a -b many
deleteall --dry-run $/a
deleteall -- $/a
deleteall /zookeeper
rmr $/a/
zklua delete $/b
!delete $/b
c:delete("$/b")
[zk: localhost:2181(CONNECTED) 0] delete $/b
# delete $/b
setAcl $/b world:anyone:ra surplus
setAcl $/b* world:anyone:ra
setAcl $/b read
setAcl -R $/a world:anyone:cdra
setAcl -R $/a/ world:anyone:cdra
setquota -n 5 $/a $/b
setquota -n 5 -b 9 $/a
setquota -n5 $/b
setquota $/b
setquota -n 5 $/b*
setquota -n 0 $/b]=]

-- Each of these needs a process of its own: scripts that zkCli leaves early, and commands in argv.
local RUNS = {
  { stdin = "set $/b x\r\nset $/b1 y\rset $/a z\ndelete -v soon $/b\ndelete $/b1\n" },
  { stdin = "create -s $/n\n\nredo 0\nclose\ndelete $/b\nconnect\ndelete $/b1\nquit now\ndelete $/a/x\n" },
  { "deleteall", "$/" }, { "deleteall", "$/*" }, { "-unknown", "deleteall", "$/a", "$/b" }, { "delete", "" },
  { "set", "$/b", "'a \\n'", "seven" },
}

describe("under the name zkCli.sh, the tree ends up as with Apache's zkCli #once", function()
  local lines, sides, folder = {}, {}, nil
  for line in LINES:gmatch("[^\n]+") do
    lines[#lines + 1] = line
  end

  local function fill(client, root)
    assert(client:create(root, "old"))
    for _, child in ipairs(CHILDREN) do
      assert(client:create(root .. child, "old"))
    end
  end

  local function tree(client, path, found)
    local data, stat = client:get(path)
    if data then
      local null = not path:find("^/zookeeper/") and stat.null -- the parents of a quota are empty or null
      found[path] = { data = data, null = null, version = stat.version, acl = (assert(client:get_acl(path))) }
      for _, name in ipairs((assert(client:children(path)))) do
        tree(client, path .. "/" .. name, found)
      end
    end
    return found
  end

  local function run(side, arguments, stdin)
    return program.run(side.command("-server", side.address, unpack(arguments)),
      { stdin = stdin or "", env = { LD_PRELOAD = side.preload, XDG_CONFIG_HOME = folder } })
  end

  local function assert_same_trees(root)
    for _, path in ipairs({ root, "/zookeeper/quota" .. root }) do
      assert.same(tree(sides[1].client, path, {}), tree(sides[2].client, path, {}))
    end
  end

  setup(function()
    folder = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-zkcli-XXXXXX"))
    assert(uv.fs_symlink(program.zklua(), folder .. "/zkCli.sh"))
    sides[1] = { command = zkcli.command, preload = false }
    sides[2] = { command = function(...) return { folder .. "/zkCli.sh", ... } end }
    for _, side in ipairs(sides) do
      side.server = zkserver.serve({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0" })
      side.address = side.server.connect_string
      side.client = assert(zk.connect(side.address))
      fill(side.client, "/bait")
      local script = {}
      for i, line in ipairs(lines) do
        fill(side.client, "/line" .. i)
        script[i] = line:gsub("%$", "/line" .. i)
      end
      local result = run(side, {}, table.concat(script, "\n") .. "\ncreate /finished\n")
      assert(side.client:exists("/finished"), result.stderr:sub(-2000))
    end
  end)

  teardown(function()
    for _, side in ipairs(sides) do
      if side.client then
        side.client:close()
      end
      if side.server then
        side.server:stop()
      end
    end
    os.remove(folder .. "/zkCli.sh")
    uv.fs_rmdir(folder)
  end)

  for i, line in ipairs(lines) do
    it("after " .. line, function()
      assert_same_trees("/line" .. i)
    end)
  end

  for i, case in ipairs(RUNS) do
    it(("after %q"):format(case.stdin or table.concat(case, " ")), function()
      local root, arguments = "/run" .. i, {}
      for j, word in ipairs(case) do
        arguments[j] = word:gsub("%$", root)
      end
      for _, side in ipairs(sides) do
        fill(side.client, root)
        side.status = run(side, arguments, case.stdin and case.stdin:gsub("%$", root)).code
      end
      assert_same_trees(root)
      if not case.stdin then
        assert.equal(sides[1].status, sides[2].status)
      end
    end)
  end

  it("outside the subtrees", function()
    assert_same_trees("/bait")
    assert.same((sides[1].client:children("/")), (sides[2].client:children("/")))
  end)
end)
