-- Error messages name the part of the request that is wrong, and the setting that applies.
local acl_text = require "zklua.client.acl_text"
local desks = require "support.shell"
local patience = require "support.patience"
local version_conflict = require "zklua.cli.shell.version_conflict"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local function contains(message, ...)
  for _, part in ipairs({ ... }) do
    assert.matches(part, message, 1, true)
  end
end

describe("the error message", function()
  local desk, client

  before_each(function()
    desk = desks.new()
    client = desk.client
    assert(client:create("/a", ""))
  end)

  local function failure(line, expected_code)
    local _, message, code = desk:run(line)
    assert.equal(expected_code, code, line)
    return message
  end

  it("for a malformed ACL names the entry and the fault", function()
    for acl, fault in pairs({
      ["world:anyone:rwx"] = 'entry 1 ("world:anyone:rwx"): unknown permission "x"',
      ["world:anyone:r,ip:10.0.0.1:R"] = 'entry 2 ("ip:10.0.0.1:R"): unknown permission "R"',
      ["world:anyone:rwx,ip:10.0.0.1:r"] = 'entry 1 ("world:anyone:rwx"): unknown permission "x"',
      ["x509:CN=a,O=b:rz"] = 'entry 1 ("x509:CN=a,O=b:rz"): unknown permission "z"',
      ["world:anyone"] = 'entry 1 ("world:anyone"): the id or the permissions are missing',
      ["world:anyone:"] = 'entry 1 ("world:anyone:"): the permissions are missing',
      [":anyone:r"] = 'entry 1 (":anyone:r"): the scheme is missing',
      ["world:anyone:r,"] = 'entry 2 (""): the entry is empty',
    }) do
      contains(failure("setAcl /a " .. acl, "USAGE"), "invalid ACL " .. fault, "scheme:id:perms")
    end
  end)

  it("for a malformed ACL does not show a password", function()
    for _, acl in ipairs({ "digest:bob:hunter2", "digest:bob:hunter2:rx", "digest:bob:hunter2:r",
      "world:anyone:x,digest:bob:hunter2:r", "x509:CN=a,digest:bob:hunter2", "digets:bob:hunter2" }) do
      local message = failure("setAcl /a " .. acl, "USAGE")
      contains(message, "invalid ACL entry 1")
      assert.not_matches("hunter2", message, 1, true)
    end
  end)

  it("for a malformed ACL shows neither text nor a letter that may belong to a password", function()
    for acl, fault in pairs({
      ["auth:bob:hunter2:rx"] = 'entry 1 ("auth:..."): the permissions are missing or invalid',
      ["auth:bob:hunter2"] = 'entry 1 ("auth:..."): the permissions are missing or invalid',
      ["auth:hunter2"] = 'entry 1 ("auth:..."): the id or the permissions are missing',
      ["auth::hunter2"] = 'entry 1 ("auth:..."): the permissions are missing or invalid',
      ["sasl:bob:card5"] = 'entry 1 ("sasl:..."): the permissions are missing or invalid',
      ["world:bob:hunter2:rx"] = 'entry 1 ("world:..."): the permissions are missing or invalid',
      ["ip:bob:1234:rx"] = 'entry 1 ("ip:..."): the permissions are missing or invalid',
      ["x509:CN=bob:hunter2:rx"] = 'entry 1 ("x509:..."): the permissions are missing or invalid',
      [":bob:hunter2"] = "entry 1: the scheme is missing",
      ["hunter2"] = "entry 1: the id or the permissions are missing",
      ["hunter2,world:anyone:x"] = "entry 1: the permissions are missing or invalid",
      ["digets:bob:hunter2"] = 'entry 1 ("digets:..."): the permissions are missing or invalid',
      ["digest:bob:pa:sw,ord"] = 'entry 1 ("digest:..."): the permissions are missing or invalid',
      ["digest:bob:a:r,secret"] = "entry 2: the id or the permissions are missing",
      ["auth:bob:a:r,sec:r:et"] = "entry 2: the permissions are missing or invalid",
      ["auth:bob:a:r,ip:1:r,ip:2:x"] = "entry 3: the permissions are missing or invalid",
    }) do
      local expected = "invalid ACL " .. fault .. ". Expected scheme:id:perms[,...] with permissions from cdrwa, "
        .. "such as world:anyone:cdrwa"
      contains(failure("setAcl /a " .. acl, "USAGE"), expected)
      assert.same({ nil, expected, "USAGE" }, { acl_text.parse(acl, true) })
    end
    contains(failure("setAcl /a digest:bob:pa:sw,ord:r", "USAGE"), '("digest:..."): the permissions are missing or')
  end)

  it("for a rejected ACL does not name a scheme that may belong to a password", function()
    for acl, fault in pairs({
      ["auth:bob:a:r,hunter2:b:r"] = 'check entry 1 (scheme "auth"), entry 2',
      ["hunter2,world:anyone:r"] = "check entry 1",
    }) do
      local message = failure("setAcl /a " .. acl, "INVALIDACL")
      contains(message, fault)
      assert.not_matches("hunter2", message, 1, true)
    end
  end)

  it("for invalid permissions in Lua does not name a letter that may belong to a password", function()
    for _, entry in ipairs({ zk.acl.digest("bob", "rw", "hunter2"), zk.acl.sasl("bob", "card5"),
      zk.acl.auth("hunter2") }) do
      local _, message = pcall(client.set_acl, client, "/a", entry)
      contains(message, "ACL entry 1: ", "rwcda")
      assert.not_matches('"."', message)
    end
  end)

  it("is not given with --compat for an ACL that zkCli accepts", function()
    assert.same({ { scheme = "digest", id = "bob:hunter2", perms = "r" } },
      acl_text.parse("digest:bob:hunter2:r", true))
    assert.same({ { scheme = "auth", id = "bob:pa,ss", perms = "r" } }, acl_text.parse("auth:bob:pa,ss:r", true))
  end)

  it("for an ACL that the server rejects names the entry and its scheme or id", function()
    for acl, fault in pairs({
      ["world:anyone:r,world:bob:r"] = 'entry 2: the id of the scheme "world" must be "anyone"',
      ["auth::r,ip:10.0.0.300:r"] = 'entry 2: the id of the scheme "ip" must be an IP address',
      ["world:anyone:r,wrold:anyone:r"] = 'check entry 2 (scheme "wrold")',
      ["ip:10.0.0.0/8:r,auth::r"] = 'check entry 2 (scheme "auth")',
    }) do
      contains(failure("setAcl /a " .. acl, "INVALIDACL"), fault)
      contains(failure("create /b x " .. acl, "INVALIDACL"), fault)
    end
    local acl = { zk.acl.world("r"), { scheme = "digest", id = "bob", perms = "r" } }
    contains(select(2, client:transaction():create("/b", "", { acl = acl }):commit()),
      'entry 2: the id of the scheme "digest" must be USER:HASH')
  end)

  it("for an ACL with too many entries names the limit", function()
    local message = failure("setAcl /a " .. ("world:anyone:r,"):rep(1000) .. "world:anyone:w", "INVALIDACL")
    contains(message, "it has 1001 entries, and zklua server accepts at most 1000")
    assert.not_matches("authentication", message, 1, true)
  end)

  it("for an unknown permission in Lua names the entry and the letter", function()
    local _, message = pcall(client.set_acl, client, "/a", { zk.acl.world("r"), zk.acl.auth("rx") })
    contains(message, 'entry 2: unknown permission "x"')
  end)

  it("for BADVERSION gives the expected and the actual version in the shell", function()
    assert(client:set("/a", "1"))
    assert(client:set("/a", "2"))
    assert(client:set_acl("/a", "open"))
    for _, line in ipairs({ "set -v 7 /a x", "delete -v 7 /a" }) do
      contains(failure(line, "BADVERSION"), "/a has data version 2, expected 7")
    end
    for _, line in ipairs({ "setAcl -v 7 /a open", "setAcl -R -v 7 /a open" }) do
      contains(failure(line, "BADVERSION"), "/a has ACL version 1, expected 7")
    end
    desk = desks.new({ compat = true }, client)
    assert.equal("version No is not valid : /a", failure("set -v 7 /a x", "BADVERSION"))
  end)

  it("gives the actual version only for BADVERSION, if it differs, and without --compat", function()
    local function explain(code, expected, compat)
      local sh = { args = { version = expected }, compat = compat }
      function sh.client()
        return client
      end
      return version_conflict.explain(sh, "set", "/a", "original", code)
    end
    contains(explain("BADVERSION", 7), "/a has data version 0, expected 7")
    assert.equal("original", explain("NOAUTH", 7))
    assert.equal("original", explain("BADVERSION", 0))
    assert.equal("original", explain("BADVERSION", 7, true))
  end)

  it("for BADVERSION gives the expected version in Lua", function()
    contains(select(2, client:set("/a", "", { version = 7 })), "expected data version 7")
    contains(select(2, client:set_acl("/a", "open", { version = 7 })), "expected ACL version 7")
    contains(select(2, client:transaction():check("/a", { version = 7 }):commit()), "expected data version 7")
  end)

  it("for a reply that is too large names the limit and jute.maxbuffer", function()
    local server = zk.server()
    assert(server:client():create("/big", ("x"):rep(100000)))
    local _, message, code = server:client({ reply_max = 65536 }):read_many({ { "get", "/big" } })
    assert.equal("TOOLARGE", code)
    contains(message, "65536 bytes", "reply_max", "jute.maxbuffer")
    local reader = server:client({ reply_max = 65536 })
    _, message, code = patience.until_message(0.1, { "received a", "sent again" }, function(timeout)
      return reader:get("/big", { timeout = timeout })
    end)
    assert.equal("NOTCONNECTED", code)
    contains(message, "reply_max", "jute.maxbuffer", "the request could not be sent again (get /big)")
    assert.not_matches("was not sent", message, 1, true)
    assert.not_matches("ZooKeeper protocol", message, 1, true)
    assert(server:client():create("/acl", "", { acl = { zk.acl.world(), zk.acl.digest(("u"):rep(70000), "p") } }))
    _, message = patience.until_message(0.1, "sent again", function(timeout)
      return server:client({ reply_max = 65536 }):get_acl("/acl", { timeout = timeout })
    end)
    contains(message, "the request could not be sent again (get_acl /acl)")
  end)

  it("for a TTL node that the server does not support names extendedTypesEnabled #once", function()
    local server = zkserver.start({ config = { extendedTypesEnabled = false } })
    local remote = assert(zk.connect(server.connect_string))
    finally(function()
      remote:close()
      server:stop()
    end)
    desk = desks.new(nil, remote)
    contains(failure("create -t 1000 /t", "UNIMPLEMENTED"), "extendedTypesEnabled=true")
    contains(select(2, remote:transaction():create("/t", "", { ttl = 1 }):commit()), "extendedTypesEnabled=true")
  end)
end)
