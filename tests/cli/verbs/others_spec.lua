local acl_text = require "zklua.client.acl_text"
local desks = require "support.shell"
local hexdump = require "zklua.cli.display.hexdump"
local member_lists = require "zklua.cli.admin.member_list"
local program = require "support.program"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local CONFIG = "server.1=zk1:2888:3888:participant;0.0.0.0:2181\n"
  .. "server.2=[fe80::2]:2888:3888:observer;10.0.0.2:2182\nserver.3=zk3:2888:3888\nversion=10000000a"

describe("an acl as a word", function()
  for text, count in pairs({ ["world:anyone:r"] = 1, ["ip:::1:cdrwa,auth::r"] = 2,
    ["x509:CN=a,O=b:r,digest:u:AAAAAAAAAAAAAAAAAAAAAAAAAAA=:rw"] = 2 }) do
    it("is " .. text, function()
      assert.equal(count, #assert(acl_text.parse(text)))
    end)
  end

  it("is not what has no permissions, or no id", function()
    for _, text in ipairs({ "", "world", "world:anyone", "world:anyone:x", "world:anyone:r,", ":a:r" }) do
      local acl, message, code = acl_text.parse(text)
      assert.same({ nil, "USAGE" }, { acl, code })
      assert.matches("Expected scheme:id:perms", message, 1, true)
    end
  end)
end)

describe("the configuration of an ensemble", function()
  it("says where clients connect", function()
    assert.equal("zk1:2181,10.0.0.2:2182", member_lists.connect_string(CONFIG))
    assert.equal("10000000a", (select(2, member_lists.parse(CONFIG))))
  end)

  it("is read from a file as reconfig wants it", function()
    assert.equal("server.1=a:1:2;3,server.2=b:1:2;3",
      member_lists.of_file("tickTime=1\nserver.1=a:1:2;3\r\nserver.2 = b:1:2;3 \n"))
    assert.is_nil(member_lists.of_file("tickTime=1\n"))
  end)

  it("keeps the groups and weights of a file", function()
    assert.equal("server.1=a:1:2;3,group.1=1,weight.1=2",
      member_lists.of_file("group.1=1\r\nserver.1=a:1:2;3\n weight.1 = 2 \n#weight.1=3\n"))
  end)

  it("reads the groups and weights of a file in any syntax of a zoo.cfg", function()
    assert.equal("server.1=a:1:2;3,group.+1=1,weight.1=0,weight.99999999999999999999=x",
      member_lists.of_file("server.1=a:1:2;3\ngroup.+1=1\nweight.1: 0\ngroup.id=x\nweight.99999999999999999999=x"))
  end)

  it("is not read from a file in which a member has no address", function()
    for _, line in ipairs({ "server.2=", "server.2 = \t", "server.2", "server.2:", "server.2 b" }) do
      for _, rest in ipairs({ "", "\r\n", "\nserver.3=c:1:2;3\n" }) do
        assert.same({ nil, line }, { member_lists.of_file("server.1=a:1:2;3\n" .. line .. rest) })
      end
    end
  end)

  it("is not read from a file in which a member's key is misspelled", function()
    for _, line in ipairs({ "sever.2=b:1:2;3", "Server.2=b:1:2", "server2=b:1:2", "server.2 b:1:2", "grop.1=1:2:3" }) do
      assert.same({ nil, line }, { member_lists.of_file("server.1=a:1:2;3\r\n" .. line .. "\r\n") })
    end
    assert.equal("server.1=a:1:2", member_lists.of_file("clientPortAddress=0:0:0:0:0:0:0:1\nserver.1=a:1:2"))
  end)

  it("has no member that is commented out in the file", function()
    assert.equal("server.2=b:1:2;3",
      member_lists.of_file("#server.1=a:1:2;3\r\nserver.2=b:1:2;3\n  # server.3=c:1:2;3\r! server.4=d:1:2;3"))
    assert.equal("server.2=b:1:2;3", member_lists.of_file("#server.1=a:1:2;3\r\nserver.2=b:1:2;3"))
  end)
end)

it("zkCli's hexdump has 16 bytes a line, in a box", function()
  assert.equal([[
         +-------------------------------------------------+
         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |
+--------+-------------------------------------------------+----------------+
|00000000| 30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66 |0123456789abcdef|
|00000010| 0a ff                                           |..              |
+--------+-------------------------------------------------+----------------+]],
    hexdump.boxed("0123456789abcdef\n\255"))
end)

describe("verbs about who may do what", function()
  it("change a whole tree, and tell what they cannot change", function()
    local desk = desks.new()
    assert(desk:run("ensure /a/b/c /a/d"))
    assert(desk:run("setAcl /a/d world:anyone:r"))
    local _, _, code = desk:run("setAcl -R /a world:anyone:cdra")
    assert.equal("NOAUTH", code)
    assert(desk:run("ensure /closed/b/c"))
    assert(desk:run("setAcl -R /closed world:anyone:a")) -- though the last could not list the first
    assert.equal("world:anyone:a\n", desk:run("getAcl /closed/b/c"))
    assert.equal("world:anyone:cdra /a\nworld:anyone:cdra /a/b/c\nworld:anyone:r /a/d\n",
      desk:run("getAcl /a /a/b/c /a/d"))
  end)

  it("go on over a lost connection, also where the first request took their own right", function()
    local server = zk.server()
    local client = server:client({ timeout = 0.3 })
    local desk = desks.new(nil, client)
    for i = 1, 20 do
      assert(client:create("/a/" .. i, "", { parents = true }))
    end
    server:drop_reply(client, 30) -- behind those that list the nodes
    assert.equal("", (desk:run("setAcl -R /a world:anyone:r")))
    assert.equal("", desk.said)
    assert.equal(("world:anyone:r /a/*\n"):rep(20), (desk:run("getAcl /a/*"):gsub("/%d+", "/*")))

    -- When no server comes back that is said once, not for each node.
    assert(client:create("/b/c/d", "", { parents = true }))
    local set_acl = client.set_acl
    function client.set_acl(...)
      client.set_acl = set_acl
      server:stop()
      return set_acl(...)
    end
    local _, message, code = desk:run("setAcl -R /b world:anyone:r")
    assert.same({ "NOTCONNECTED", "" }, { code, desk.said })
    assert.matches("setAcl /b", message)
  end)

  it("log in with what is in a file", function()
    local desk, name = desks.new(), os.tmpname()
    local file = assert(io.open(name, "w"))
    file:write("me:secret\n")
    file:close()
    assert(desk:run("addauth digest @" .. name))
    os.remove(name)
    assert.matches("digest:me\n", desk:run("whoami"))
    assert.equal("USAGE", (select(3, desk:run("addauth digest @" .. name))))
  end)

  it("log in with what --auth takes, and tell no password that stands in the wrong place", function()
    local desk = desks.new()
    assert(desk:run("addauth digest:me:secret"))
    assert.matches("digest:me\n", desk:run("whoami"))
    local _, message, code = desk:run("addauth digest:me:secret more")
    assert.equal("AUTHFAILED", code)
    assert.matches("authentication failed for scheme digest", message)
    assert.not_matches("secret", message)
  end)
end)

describe("verbs about quotas", function()
  it("keep to one quota on the way down", function()
    local desk = desks.new()
    assert(desk:run("ensure /a/b/c /a/d"))
    assert(desk:run("setquota -n 2 -B 1000 /a/b"))
    assert.equal("/a/b: 2 nodes of 2\n/a/b: 0 bytes of 1000 (hard limit)\n", desk:run("listquota /a/b"))
    for _, path in ipairs({ "/a", "/a/b/c" }) do
      local _, message = desk:run("setquota -n 5 " .. path)
      assert.equal("/a/b already has a quota, and quotas cannot be nested", message)
    end
    assert(desk:run("setquota -n 5 /a/d"))
    assert(desk:run("setquota -n 1 /a/b"))
    assert.equal("/a/b already has 2 nodes, which exceeds its quota of 1\n", desk.said)
    assert(desk:run("delquota /a/b /a/d"))
    assert.equal("", desk:run("ls /zookeeper/quota"))
    assert.equal("NONODE", (select(3, desk:run("delquota /a/b"))))
  end)

  it("set hard limits that apply without a zoo.cfg, and print a note if a zoo.cfg leaves them off", function()
    local f = require("support.http_backup").fixture()
    local plain = zkserver.serve({ program.zklua(), "server", "--memory", "--port", "0" })
    finally(function()
      plain:stop()
      f.remove()
    end)
    local function try(address)
      local result = program.run({ program.zklua(), "-s", address },
        { stdin = "ensure /soft /hard\nsetquota -n 9 /soft\nsetquota -N 2 /hard\ncreate /hard/1\ncreate /hard/2\n" })
      return { rejects = result.stderr:find("QUOTAEXCEEDED") ~= nil,
        notes = select(2, result.stderr:gsub("enforceQuota=true", "")) }, result.stderr
    end
    for _, address in ipairs({ "memory:", plain.connect_string }) do
      assert.same({ rejects = true, notes = 0 }, (try(address)))
    end
    assert.matches("of its quota: writes are rejected\n",
      program.run({ program.zklua(), "-s", plain.connect_string, "doctor" }).stdout)
    f.start()
    local outcome, stderr = try(f.server.connect_string)
    assert.same({ rejects = false, notes = 1 }, outcome)
    assert.matches("this server does not enforce it", stderr)
    assert(f.client:create("/zookeeper/enforceQuota", "true")) -- a client's node is no report of the server
    assert.matches("does not report whether",
      program.run({ program.zklua(), "-s", f.server.connect_string, "setquota", "-N", "2", "/hard" }).stderr)
    assert(f.client:delete("/hard/2") and f.client:delete("/hard/1") and f.client:delete("/zookeeper/enforceQuota"))
    f.start("enforceQuota=true")
    assert.same({ rejects = true, notes = 0 }, (try(f.server.connect_string)))
  end)

  it("refuse what is no quota", function()
    local desk = desks.new()
    for _, line in ipairs({ "setquota /", "setquota -n 0 /", "setquota -n 1 /zookeeper" }) do
      assert.equal("USAGE", (select(3, desk:run(line))), line)
    end
  end)
end)

describe("watches of the console", function()
  local desk

  before_each(function()
    desk = desks.new({ interactive = true })
    assert(desk:run("ensure /a/b"))
    desk.said = ""
  end)

  -- What was noted since the last line that was run, once all is told that has happened.
  local function noted()
    desk.client:sync()
    zk.pause()
    zk.pause()
    return desk.said
  end

  it("tell each change once", function()
    assert(desk:run("get -w /a"))
    assert(desk:run("stat -w /a"))
    assert(desk:run("ls -w /a"))
    desk.client:set("/a", "x")
    desk.client:set("/a", "y")
    desk.client:delete("/a", { recursive = true })
    assert.equal("changed /a\nchildren /a\n", noted())
    assert(desk:run("addWatch /c"))
    assert(desk:run("addWatch /c"))
    desk.client:create("/c")
    assert(desk:run("get -w /c"))
    desk.client:set("/c", "x")
    desk.client:create("/c/d")
    assert.equal("changed /c\ncreated /c/d\n", noted())
  end)

  it("can be taken off, by their kind", function()
    assert(desk:run("get -w /a"))
    assert(desk:run("addWatch -m persistent /a"))
    assert.equal("NOWATCHER", (select(3, desk:run("removewatches -c /a"))))
    assert(desk:run("removewatches -p /a"))
    assert(desk:run("removewatches /a"))
    desk.client:set("/a", "x")
    assert.equal("", noted())
  end)

  it("are quiet when they are told to be", function()
    assert(desk:run("get -w /a"))
    desk.shell.print_watches = false
    desk.client:set("/a", "x")
    assert.equal("", noted())
  end)
end)

it("config -c of a server on its own is a failure, for it would name no server", function()
  assert.equal("EMPTY", (select(3, desks.new():run("config -c"))))
end)

describe("reconfig", function()
  for enabled, expected in pairs({ ["false"] = "RECONFIGDISABLED", ["true"] = "UNIMPLEMENTED" }) do
    it("fails on a standalone server with reconfigEnabled=" .. enabled .. " #once", function()
      local server = require("support.zkserver").start({ config = { reconfigEnabled = enabled } })
      local client = assert(zk.connect(server.connect_string))
      local _, message, code = desks.new(nil, client):run("reconfig -remove 3")
      client:close()
      server:stop()
      assert.equal(expected, code)
      assert.matches(enabled == "true" and "requires an ensemble" or "set reconfigEnabled=true", message, 1, true)
      assert.matches("docs/operating/membership%.md$", message)
    end)
  end

  for line, reason in pairs({
    ["reconfig"] = "reconfig requires --add",
    ["reconfig -remove 3 -members x"] = "--members and --file cannot be used with",
    ["reconfig -file /no/such"] = "/no/such: No such file",
    ["reconfig -v x -remove 3"] = 'invalid --version "x": expected a hexadecimal number',
  }) do
    it("refuses " .. line, function()
      local _, message, code = desks.new():run(line)
      assert.equal("USAGE", code)
      assert.matches(reason, message, 1, true)
    end)
  end
end)
