-- ZKLUA_ACL, and `acl` in rc.lua.
local commands = require("support.commands")

describe("the default ACL #once", function()
  local shell

  before_each(function()
    shell = commands.new()
  end)

  after_each(function()
    shell:close()
  end)

  -- Runs the lines in one process, as ann. Digests are left out of the output.
  local function run(acl, lines)
    local result = shell:run({ stdin = lines, env = { ZKLUA_ACL = acl, ZKLUA_AUTH = "digest:ann:example" } })
    assert(result.code == 0, result.stderr)
    return (result.stdout:gsub("digest:ann:[^:]+", "ann"):gsub("world:anyone:cdrwa", "open"):gsub("\n", " "))
  end

  it("applies to the nodes of commands, but not to a given ACL or a quota", function()
    assert.equal("/q/qn-0000000000 ann:cdrwa ann:cdrwa /a/b ann:cdrwa open open open open ", run("creator", [[
      queue put /q item
      getAcl /q
      getAcl /q/qn-0000000000
      create -p /a/b data open
      getAcl /a
      getAcl /a/b
      setquota -n 5 /a
      getAcl /zookeeper/quota/a
      getAcl /zookeeper/quota/a/zookeeper_limits
      getAcl /zookeeper/quota/a/zookeeper_stats]]))
  end)

  it("applies to a copied tree only with --no-acl", function()
    assert.equal("/a/b 2 created open open 2 created ann:cdrwa ann:cdrwa ", run("creator", [[
      create --parents-acl open /a/b data open
      cp /a /copy
      getAcl /copy
      getAcl /copy/b
      cp --no-acl /a /other
      getAcl /other
      getAcl /other/b]]))
  end)

  it("applies to scripts, but not to a recipe's copy of an open node, or a client with its own", function()
    local result = shell:run({ "-e", [[
      local c, own = assert(zk.connect()), assert(zk.connect({ acl = "open" }))
      local function show(path)
        local acl = assert(c:get_acl(path))
        io.write(acl[1].scheme, acl[2] and acl[2].perms or "", " ")
      end
      assert(own:queue("/q"):put("a") and own:queue("/q"):put("b") and own:create("/s", "old"))
      assert(c:queue("/q"):take():fail("no") and c:queue("/q", { lease = false }):take():release())
      assert(c:settings("/s"):publish("new") and c:settings("/new"):publish("first"))
      for _, path in ipairs({ "/q-failed/qn-0000000000", "/q/qn-0000000002", "/s/history", "/s/history/0000000001",
        "/q-failed", "/new", "/new/history", "/new/history/0000000000" }) do
        show(path)
      end]], env = { ZKLUA_ACL = "auth::cdrwa,world:anyone:cr", ZKLUA_AUTH = "digest:ann:example" } })
    assert.same({ "world world world world digest5 digest5 digest1 digest5 ", "" }, { result.stdout, result.stderr })
  end)

  it("comes from rc.lua unless the variable is set", function()
    for _, value in ipairs({ '"ip:127.0.0.1:cdr"', '{ { scheme = "ip", id = "127.0.0.1", perms = "cdr" } }' }) do
      shell:file("zklua/rc.lua", "acl = " .. value)
      assert.equal("/a ip:127.0.0.1:cdr ", run("", "create /a\ngetAcl /a"))
    end
    shell:file("zklua/rc.lua", 'acl, history = "read", "1d"')
    assert.equal("/a world:anyone:r ", run("", "create /a\ngetAcl /a"))
    assert.equal("/a open ", run("open", "create /a\ngetAcl /a"))
  end)

  it("is an error at the start if it is malformed", function()
    local function fails(pattern, acl)
      for _, line in ipairs({ { "ls", "/" }, { "-e", "print(1)" } }) do
        line.env = { ZKLUA_ACL = acl }
        local result = shell:run(line)
        assert.same({ 2, "" }, { result.code, result.stdout })
        assert.matches(pattern, result.stderr)
        assert.not_matches("hunter2", result.stderr)
      end
    end
    for _, acl in ipairs({ "private", "world:anyone:rwx", "world:all:r", "digest:ann:hunter2:r",
      "world:anyone:r, auth::cdrwa" }) do
      fails("ZKLUA_ACL: invalid ACL entry.*creator, read and open", acl)
    end
    for _, value in ipairs({ '"private"', "{}", "true", '{ { scheme = "world", id = "anyone", perms = "r" }, a = 1 }',
      '{ { scheme = "digest", id = "ann:hunter2", perms = "r" } }' }) do
      shell:file("zklua/rc.lua", "acl = " .. value)
      fails("rc%.lua:", false)
    end
  end)

  it("fails without a login only at a create, and is named there", function()
    local function error_of(line, acl)
      local result = shell:run({ stdin = "ls /\n" .. line, env = { ZKLUA_ACL = acl } })
      assert.same({ 1, "zookeeper\n" }, { result.code, result.stdout })
      return result.stderr
    end
    for _, line in ipairs({ "create /a", "queue put /q a", "cp --no-acl /zookeeper /a" }) do
      assert.matches("INVALIDACL: .* of ZKLUA_ACL; .*%-%-auth", error_of(line, "creator"))
    end
    shell:file("zklua/rc.lua", 'acl = "creator"')
    assert.matches("INVALIDACL: .* of acl in /.*rc%.lua", error_of("ensure /a", false))
  end)

  it("needs no login for the transient nodes of a copy, or of the queue's clock", function()
    local result = shell:run({ env = { ZKLUA_ACL = "creator" }, stdin = [[
      create --parents-acl open /q/qn-0000000005 item open
      cp /q /copy]] })
    assert.equal(0, result.code, result.stderr)
    assert.equal("1\n", shell:run({ env = { ZKLUA_ACL = "creator" }, "-e", [[
      assert(zk.connect({ acl = "open" }):queue("/q"):put("later", { delay = 1000 }))
      print(assert(zk.connect():queue("/q"):size({ state = "delayed" })))]] }).stdout)
  end)

  it("does not make a script read an rc.lua that has no such setting", function()
    shell:file("zklua/rc.lua", 'server = "oracle:2181" mistake')
    assert.equal("1\n", shell:run({ "-e", "assert(zk.connect()) print(1)" }).stdout)
  end)
end)
