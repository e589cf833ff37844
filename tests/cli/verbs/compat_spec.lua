--- `--compat` against zkCli itself, Apache's in Java, at the same server: one process of it is given
--- all commands, and so is one shell of ours. What differs on purpose is named here, with the reason.
local apache = require "support.apache"
local uv = require "luv"
local zk = require "zklua"
local zkcli = require "support.zkcli"

local ZONE = "America/New_York"

-- Reasons for other words on standard error. On standard output there is none but those of `out`.
local OLD = "ours does not scold for an old form"
local USAGE = "what is wrong with a line is said in our own words"

-- What is in no order with zkCli, as several ephemerals, is sorted with us and not looked at here.
-- $ is a node of each program's own, % one that both only read; its stats are compared to the letter.
local CASES = {
  { "ls %" }, { "ls -s %" }, { "ls -R %" }, { "get %" }, { "get -s %" }, { "get %/null" },
  { "get -s %/null" }, { "stat %" }, { "stat %/container" }, { "stat %/ttl" }, { "getAcl %" },
  { "getAcl -s %/acl" }, { "getAllChildrenNumber %" }, { "get %/lines" }, { "get %/größe" },
  { "ls % watch", err = OLD }, { "get % true", err = OLD }, { "stat % watch", err = OLD },
  { "ls2 %", out = "newer ones have lost it, tutorials have not", err = OLD },
  { "create $ top" }, { "create $ top" }, { "create $/a" }, { "get $/a" },
  { "create $/b 'two words'" }, { 'create $/c "in \'quotes\'" world:anyone:cr' }, { "get $/b" },
  { "create $/none/x y" }, { "create -s $/s- x" }, { "create -s $/ x" }, { "create -e $/e x" },
  { "create $/e/x y" }, { "create -s -e $/se x" }, { "create -c $/con" }, { "create -t 60000 $/t x" },
  { "create -s -t 60000 $/st x" }, { "create -c -e $/x", err = USAGE },
  { "create -t 5 -e $/x", err = USAGE }, { "create -t 0 $/x", err = USAGE },
  { "create $/acl x world:anyone:r,ip:10.0.0.0/8:cdrwa,digest:u:abc=:rw" }, { "getAcl $/acl" },
  { "get -s $/acl" }, { "create $/x x nonsense", err = USAGE },
  { "create $/empty ''" }, { "get -s $/empty" }, { 'create "$/with blank" "x  y"' },
  { "get '$/with blank'" }, { "ls -s -R $" },
  { "create -es $/es x" }, { "create $/größe größe" },
  { "get $/größe" }, { "create $/json '{\"a\": [1, 2]}'" }, { "get $/json" }, { "get -sw %/b" },
  { "ls $" }, { "ls -s $" }, { "ls -R $" }, { "ls $/nope" }, { "ls -R $/nope" },
  { "get $/nope" }, { "stat $/nope" }, { "stat $/e" }, { "getAcl $/nope" },
  { "set $ one" }, { "set -s $ two" }, { "set -v 77 $ three" }, { "set -v 2 $ three" },
  { "set $/nope x" }, { "get $" },
  { "setAcl $/a world:anyone:cdrwa" }, { "setAcl -s $/a world:anyone:cdrwa" },
  { "setAcl -v 55 $/a world:anyone:r" }, { "setAcl -R $/a world:anyone:cdrwa" },
  { "getEphemerals $/es" }, { "getEphemerals $/none" }, { "getAllChildrenNumber $" },
  { "getAllChildrenNumber $/none" },
  { "listquota $" }, { "delquota $" }, { "setquota -n 1000 $" }, { "listquota $" },
  { "setquota -b 100000 $" }, { "setquota -N 2000 $" }, { "setquota -B 200000 $" },
  { "listquota $" }, { "get /zookeeper/quota$/zookeeper_limits" }, { "setquota -n 1 $" },
  { "setquota -b 1 $" }, { "setquota -n 5 $/none", err = USAGE }, { "delquota -b $" },
  { "delquota -N $" }, { "listquota $" }, { "delquota $" }, { "delquota $" },
  { "ls /zookeeper/quota$" },
  { "sync $" }, { "config" }, { "config -c" }, { "config -s" }, { "whoami" },
  { "addauth digest user:password" }, { "whoami" },
  { "get -w $" }, { "set $ fire" }, { "set $ nothing" }, { "ls -w $" }, { "stat -w $" },
  { "create $/child" }, { "set $ fire" }, { "stat -w $/later" }, { "create $/later" },
  { "get -w $/later" }, { "ls -w $/later" }, { "delete $/later" },
  { "get -w $/a" }, { "removewatches $/a -c" }, { "removewatches $/a -d" }, { "removewatches $/a" },
  { "addWatch -m PERSISTENT $/a" }, { "create $/a/x" }, { "set $/a x" }, { "set $/a/x x" },
  { "removewatches $/a" }, { "addWatch -m PERSISTENT_RECURSIVE $/a" }, { "create $/a/y" }, { "set $/a/y x" },
  { "get -w $/a" }, { "set $/a again" }, { "removewatches $/a -a" }, { "addWatch -m NO $", err = USAGE },
  { "delete $" }, { "delete -v 9 $/b" }, { "delete $/b" }, { "delete $/b" },
  { "deleteall $/a" }, { "deleteall $/a" }, { "deleteall $" }, { "ls $" },
  { "version", out = "it is another program's version" },
  { "nonsense", err = "zkCli prints all of its commands" },
}

-- The lines for one program, and how its own node is to be read.
local function script(own, shared)
  local lines = {}
  for i, case in ipairs(CASES) do
    lines[i] = case[1]:gsub("%$", own):gsub("%%", (shared:gsub("%%", "%%%%")))
  end
  return lines
end

describe("--compat prints what zkCli prints #once", function()
  local zone = os.getenv("TZ")
  local theirs, ours

  local function set_zone(name)
    if name then
      uv.os_setenv("TZ", name)
    else
      uv.os_unsetenv("TZ")
    end
    os.time({ year = 2000, month = 1, day = 1 }) -- looks at it again
  end

  setup(function()
    local server, shared = apache.shared(), apache.fresh_path("shared")
    local client = assert(zk.connect(server.connect_string))
    for path, data in pairs({ [""] = "data", ["/null"] = zk.null, ["/lines"] = "a\nb\n",
      ["/größe"] = "größer", ["/b"] = "x", ["/a/z"] = "x", ["/b/y"] = "x", ["/a/z/w"] = "x" }) do
      assert(client:create(shared .. path, data, { parents = true }) or client:set(shared .. path, data))
    end
    assert(client:create(shared .. "/container", { container = true }))
    assert(client:create(shared .. "/ttl", { ttl = 3600 }))
    assert(client:create(shared .. "/acl", { acl = { zk.acl.world("r"), zk.acl.ip("10.0.0.0/8") } }))
    client:close()
    local java, lua = apache.fresh_path("zkcli"), apache.fresh_path("zklua")
    set_zone(ZONE)
    theirs = zkcli.theirs(server, script(java, shared), ZONE)
    ours = zkcli.ours(server, script(lua, shared))
    set_zone(zone)
    for result, own in pairs({ [theirs] = java, [ours] = lua }) do
      for _, list in pairs(result) do
        for i, text in ipairs(list) do
          list[i] = text:gsub(own:gsub("%p", "%%%0"), "$")
        end
      end
    end
  end)

  for i, case in ipairs(CASES) do
    it(("%d: %s"):format(i, case[1]), function()
      local exact = not case[1]:find("$", 1, true)
      for _, output in ipairs({ "out", "err" }) do
        local expected, actual = theirs[output][i], ours[output][i]
        if not exact then
          expected, actual = zkcli.masked(expected), zkcli.masked(actual)
        end
        if case[output] then
          assert.not_equal(expected, actual, "there is no difference any more: " .. case[output])
        else
          assert.equal(expected, actual)
        end
      end
    end)
  end

  it("and tells the same events", function()
    local expected = {}
    for i, event in ipairs(theirs.events) do
      expected[i] = event:gsub(" zxid: %-?%d+$", "") -- printed by zkCli since 3.9
    end
    assert.same(expected, ours.events)
  end)
end)
