--- Which requests get the whole tree from /commands/snapshot.
local backup = require("support.http_backup")
local files = require("support.file")
local talk = require("support.talk")
local zk = require("zklua")

local acl = zk.acl

describe("access to the HTTP command snapshot", function()
  local f

  before_each(function()
    f = backup.fixture()
  end)

  after_each(function()
    f.remove()
  end)

  local function get(authorization, headers)
    headers = headers or {}
    headers.Authorization = authorization
    return f.http:get(backup.PATH, headers)
  end

  local function allows(authorization)
    local response = get(authorization)
    assert.same({ 200, "ZKSN" }, { response.status, response.body:sub(1, 4) })
  end

  local function refuses(status, text, authorization, headers)
    assert.matches(text, backup.refusal(status, get(authorization, headers)), 1, true)
  end

  local function sasl()
    return "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n"
      .. "java.security.auth.login.config=" .. f.private("jaas",
        'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="pw"; };')
  end

  it("is off unless the setting is true, even for a superuser", function()
    f.start("admin.snapshot.enabled=false")
    refuses(503, "set admin.snapshot.enabled=true", "digest super:secret")
    assert.is_nil(f.http:get("/commands").body:find("/commands/snapshot", 1, true))
  end)

  it("needs credentials of a scheme that HTTP can carry", function()
    f.start()
    refuses(401, "authentication required", nil)
    refuses(401, "authentication required", "")
    for _, header in ipairs({ "digest", "Basic c3VwZXI6c2VjcmV0", "world anyone", "super", "auth", "sasl super",
      "Digest super:secret",
      "digest " .. ("x"):rep(4000) .. ":pw" }) do
      refuses(401, "unsupported scheme: send the header 'Authorization: digest USER:PASSWORD'", header)
    end
    refuses(401, "no verified client certificate", "x509 CN=super")
  end)

  it("is given only to a superuser while any client may change the ACL of /", function()
    f.start()
    local joe = acl.digest("joe", "pw")
    for _, root in ipairs({ { acl.world() }, { acl.world("a"), joe }, { acl.ip("0.0.0.0/0"), joe } }) do
      assert(f.client:set_acl("/", root))
      for _, header in ipairs({ "digest joe:pw", "digest super:wrong", "ip" }) do
        refuses(403, "any client may change the ACL of /", header)
      end
      allows("digest super:secret")
    end
  end)

  it("needs every permission from entries that name the identity", function()
    f.start()
    for _, root in ipairs({
      { acl.world("cdrw"), acl.digest("joe", "pw", "a") },
      { acl.digest("joe", "pw", "drwa") },
      { acl.digest("joe", "pw", "crwa") },
      { acl.digest("joe", "pw", "cdwa") },
      { acl.digest("joe", "pw", "cdra") },
      { acl.digest("joe", "pw", "cdrw") },
      { acl.digest("joe", "other") },
      { acl.ip("127.0.0.1"), acl.digest("ann", "pw") },
    }) do
      assert(f.client:set_acl("/", root))
      refuses(403, "does not name this identity", "digest joe:pw")
    end
    assert(f.client:set_acl("/", { acl.world("cdrw"), acl.digest("joe", "p w", "cd"),
      acl.digest("joe", "p w", "rwa") }))
    allows("digest joe:p w")
    refuses(403, "does not name this identity", "digest any:body")
    refuses(403, "does not name this identity", "ip")
  end)

  it("accepts a single address, but no network and no address from a header", function()
    f.start("IPAuthenticationProvider.usexforwardedfor=true")
    assert(f.client:set_acl("/", { acl.ip("127.0.0.0/8"), acl.ip("192.0.2.7") }))
    refuses(403, "does not name this identity", "ip 192.0.2.7", { ["X-Forwarded-For"] = "192.0.2.7" })
    for _, address in ipairs({ "127.0.0.1", "127.0.0.1/32" }) do
      assert(f.client:set_acl("/", acl.ip(address)))
      allows("ip")
    end
  end)

  it("does not accept the address of a request that may come from a web page", function()
    f.start("admin.serverAddress=0.0.0.0")
    assert(f.client:set_acl("/", { acl.ip("127.0.0.1"), acl.digest("joe", "pw") }))
    for _, headers in ipairs({ { Host = "rebound.example:8080" }, { Host = "127.0.0.1.example" },
      { Host = "localhost.example" }, { Origin = "http://other.example" }, { Origin = "null" } }) do
      refuses(403, "send the header 'Host: localhost'", "ip", headers)
      assert.equal(200, get("digest joe:pw", headers).status)
    end
    assert.equal(200, get("ip", { Host = "localhost" }).status)
    allows("ip")
  end)

  it("is given only to a superuser with skipACL", function()
    f.start("skipACL=yes")
    assert(f.client:set_acl("/", acl.digest("joe", "pw")))
    refuses(403, "skipACL", "digest joe:pw")
    allows("digest super:secret")
  end)

  it("respects digestUsersFile and the schemes that clients must use", function()
    local root = { acl.digest("joe", "pw"), acl.digest("former", "pw"), acl.ip("127.0.0.1") }
    f.start()
    assert(f.client:set_acl("/", root))
    f.start("enforce.auth.enabled=true\nenforce.auth.schemes=digest")
    refuses(401, "requires another authentication scheme", "ip")
    allows("digest former:pw")
    f.start("enforce.auth.enabled=false\ndigestUsersFile=" .. f.private("users", "digest:joe:pw\n"))
    refuses(401, "unknown user", "digest former:pw")
    refuses(401, "requires another authentication scheme", "ip")
    allows("digest joe:pw")
  end)

  it("is given only to a superuser if clients must use SASL #extra", function()
    f.start()
    assert(f.client:set_acl("/", acl.digest("joe", "pw")))
    for _, demand in ipairs({ "sessionRequireClientSASLAuth=true",
      "enforce.auth.enabled=true\nenforce.auth.schemes=sasl" }) do
      f.start(demand .. "\n" .. sasl())
      allows("digest super:secret")
      refuses(401, "authenticate as a superuser", "digest super:wrong")
      refuses(401, "authenticate as a superuser", "digest joe:pw")
    end
  end)

  it("is the subject of a warning at startup if any client could grant it to itself #extra", function()
    local function warns(settings)
      f.start(settings)
      return f.stop().stderr:find("any client may change the ACL of /", 1, true) ~= nil
    end
    assert.is_true(warns())
    assert.is_true(warns("enforce.auth.enabled=true\nenforce.auth.schemes=digest"))
    assert.is_false(warns("enforce.auth.enabled=false\nadmin.snapshot.enabled=false"))
    assert.is_false(warns("skipACL=yes"))
    f.start()
    assert(f.client:set_acl("/", acl.world("cdrw")))
    assert.is_false(warns())
    f.start()
    assert(f.client:set_acl("/", acl.world()))
    assert.is_false(warns("sessionRequireClientSASLAuth=true\n" .. sasl()))
  end)

  it("throttles guesses, and logs and audits requests without their passwords", function()
    f.start("audit.enable=true\naudit.file=" .. f.dir .. "/audit.log")
    allows("digest super:secret")
    local guesses = f.http:request("GET", backup.PATH, { Authorization = "digest super:guessed" }):rep(8)
    local connection = talk.open(f.http.port)
    for sent = 8, 2000, 8 do
      connection:write(guesses)
      talk.wait_until("the responses", function() return select(2, connection.input:gsub("\n}\n", "")) == sent end)
      if connection.input:find("HTTP/1.1 429", 1, true) then
        break
      end
    end
    connection:close()
    assert.matches("too many failed attempts from this address", connection.input, 1, true)
    local log, audit = f.stop().stderr, files.read(f.dir .. "/audit.log")
    assert.matches("authentication failed for 127.0.0.1:%d+: HTTP command snapshot: not a superuser", log)
    assert.matches("HTTP command snapshot from 127.0.0.1: sending snapshot%.%x+, %d+ bytes", log)
    assert.matches("user=super,127.0.0.1\tip=127.0.0.1\toperation=snapshot\tresult=invoked\n", audit, 1, true)
    assert.matches("user=super,127.0.0.1\tip=127.0.0.1\toperation=authentication\tresult=failure\n", audit, 1, true)
    for _, password in ipairs({ "guessed", "super:secret" }) do
      assert.is_nil((log .. audit):find(password, 1, true))
    end
  end)
end)
