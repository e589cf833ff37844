-- The mechanisms of src/sasl: client and server in memory, and what either makes of tokens that are not right.
local core = require("zklua.core")
local kdcs = require("support.kdc")
local program = require("support.program")
local step = require("c.sasl.mock_member").step
local uv = require("luv")

-- Who speaks last and why: all tokens, the client's state and word, the server's.
local function talk(client, server, change)
  local tokens, client_state, client_word, server_state, server_word = {}, nil, nil, "more", nil
  repeat
    client_state, client_word = step(client, server_word)
    if client_state ~= "more" and not (client_state == "done" and client_word) then
      break
    end
    tokens[#tokens + 1] = client_word
    if change then
      client_word = change(#tokens, client_word) or client_word
    end
    server_state, server_word = step(server, client_word)
  until server_state ~= "more" and not (server_state == "done" and server_word) or client_state == "done"
  return { tokens = tokens, client = client_state, why = client_word, server = server_state, word = server_word }
end

describe("DIGEST-MD5", function()
  local function new(fields)
    local options = { user = "bob", password = "secret" }
    for name, value in pairs(fields or {}) do
      options[name] = value
    end
    return assert(core.sasl(options))
  end

  it("lets in who knows the password, and shows it that the server does, too", function()
    local server = new({ server = true })
    local done = talk(new(), server)
    assert.same({ "done", "done" }, { done.client, done.server })
    assert.equal("bob", server:identity())
    assert.equal("", done.tokens[1])
    assert.truthy(done.tokens[2]:find('digest-uri="zookeeper/zk-sasl-md5"', 1, true))
    assert.truthy(done.tokens[2]:find('authzid="bob"', 1, true))
  end)

  it("refuses another password, another user, and who wants to be another", function()
    local server = new({ server = true })
    assert.equal("wrong password", talk(new({ password = "Secret" }), server).word)
    assert.is_nil(server:identity())
    assert.equal("unknown user", talk(new({ user = "eve" }), new({ server = true })).word)
    -- Who is bob writes another name into his answer: the digest covers it.
    local done = talk(new(), new({ server = true }), function(_, token)
      return (token:gsub('authzid="bob"', 'authzid="eve"'))
    end)
    assert.equal("failed", done.server)
    -- Who knows the password can make it cover that.
    server = new({ server = true })
    local _, challenge = step(server)
    local answer = program.run({ "python3", "-c", [[
import hashlib, re, sys
md5 = lambda text: hashlib.md5(text)
hexed = lambda text: md5(text).hexdigest().encode()
nonce = re.search('nonce="([^"]*)"', sys.argv[1]).group(1).encode()
key = hexed(md5(b"bob:zk-sasl-md5:secret").digest() + b":" + nonce + b":c:eve")
what = hexed(b"AUTHENTICATE:zookeeper/zk-sasl-md5")
print('username="bob",realm="zk-sasl-md5",nonce="%s",cnonce="c",nc=00000001,qop=auth,authzid="eve",'
      'digest-uri="zookeeper/zk-sasl-md5",response=%s'
      % (nonce.decode(), hexed(key + b":" + nonce + b":00000001:c:auth:" + what).decode()), end="")
    ]], challenge }, { env = { LD_PRELOAD = false } }).stdout
    assert.same({ "failed", "the client's authorization ID differs from its user name" }, { step(server, answer) })
  end)

  it("refuses what was said to another service, or in another exchange", function()
    assert.equal("the client's response is for a service other than zookeeper/zk-sasl-md5",
      talk(new({ service = "imap" }), new({ server = true })).word)
    local heard = talk(new(), new({ server = true })).tokens[2]
    local done = talk(new(), new({ server = true }), function(i)
      return i == 2 and heard or nil
    end)
    assert.equal("the client's response does not match the challenge", done.word)
    done = talk(new(), new({ server = true }), function(i, token)
      return i == 2 and token .. "\0" or nil
    end)
    assert.equal("invalid DIGEST-MD5 token: it contains a NUL byte", done.word)
  end)

  it("does not take a server that cannot prove that it knows the password", function()
    local client, server = new(), new({ server = true })
    step(client)
    local _, challenge = step(server)
    assert.equal("more", (step(client, challenge)))
    assert.same({ "failed", "the server failed to prove that it knows the password" },
      { step(client, "rspauth=" .. ("0"):rep(32)) })
    assert.same({ "failed", "received a token after the exchange had finished" }, { step(client, "x") })
  end)

  it("survives each prefix of a challenge and of an answer", function()
    local _, challenge = step(new({ server = true }))
    for size = 0, #challenge - 1 do
      local client = new()
      step(client)
      step(client, challenge:sub(1, size))
      client:close()
    end
    local answer = talk(new(), new({ server = true })).tokens[2]
    for size = 0, #answer - 1 do
      local server = new({ server = true })
      step(server)
      assert.equal("failed", (step(server, answer:sub(1, size))))
      server:close()
    end
  end)

  it("has limits", function()
    local client = new()
    step(client)
    assert.same({ "failed", "token of 65537 bytes exceeds the limit of 65536" }, { step(client, ("x"):rep(65537)) })
    assert.same({ nil, "user is longer than 1023 bytes" }, { core.sasl({ user = ("x"):rep(1024), password = "x" }) })
    assert.truthy(core.sasl({ user = ("x"):rep(1023), password = "x" }))
    assert.same({ nil, "DIGEST-MD5 does not support user names that contain '\"' or '\\'" },
      { core.sasl({ user = 'b"b', password = "x" }) })
    assert.same({ nil, "DIGEST-MD5 requires a user name and a password" }, { core.sasl({ user = "bob" }) })
  end)

  it("says what to install where the library is not", function()
    local directory = assert(uv.fs_mkdtemp("/tmp/zklua-sasl.XXXXXX"))
    for name, library in pairs({ user = "libgsasl.so.18", keytab = "libgssapi_krb5.so.2" }) do
      assert(io.open(directory .. "/" .. library, "wb")):close()
      local result = program.run({ program.zklua(), "-s", "127.0.0.1:1", "-e",
        ("print(select(2, require('zklua.core').sasl({ mechanism = %q, user = 'bob', password = 'x' })))")
          :format(name == "user" and "DIGEST-MD5" or "GSSAPI") }, { env = { LD_LIBRARY_PATH = directory } })
      assert.matches(name == "user" and "^DIGEST%-MD5 needs GNU SASL 2, .*%(Debian: apt install libgsasl18%): [^\n]+\n$"
        or "^GSSAPI needs MIT Kerberos, .*%(Debian: apt install libgssapi%-krb5%-2%): [^\n]+\n$",
        result.stdout, result.stderr)
    end
    os.execute("rm -r " .. directory)
  end)
end)

describe("GSSAPI", function()
  local kdc, keytab, server_keytab

  setup(function()
    kdc = kdcs.new()
    keytab = kdc:add("app", "app")
    server_keytab = kdc:add("zookeeper/localhost", "server")
  end)

  teardown(function()
    kdc:stop()
  end)

  local function client(fields)
    local options = { mechanism = "GSSAPI", keytab = keytab, host = "localhost" }
    for name, value in pairs(fields or {}) do
      options[name] = value ~= false and value or nil
    end
    return assert(core.sasl(options))
  end

  local function server(fields)
    local options = { mechanism = "GSSAPI", server = true, keytab = server_keytab }
    for name, value in pairs(fields or {}) do
      options[name] = value
    end
    return assert(core.sasl(options))
  end

  it("lets in who has a key", function()
    local accepting = server()
    local done = talk(client(), accepting)
    assert.same({ "done", "done" }, { done.client, done.server }, tostring(done.why) .. tostring(done.word))
    assert.equal("app@" .. kdcs.REALM, accepting:identity())
    accepting = server({ principal = "zookeeper/localhost@" .. kdcs.REALM })
    assert.equal("done", talk(client({ principal = "app@" .. kdcs.REALM }), accepting).server)
  end)

  it("lets in who has a ticket", function()
    kdc:run({ "/usr/bin/kinit", "-k", "-t", keytab, "app" })
    assert.equal("done", talk(client({ keytab = false }), server()).server)
    assert.equal("done", talk(client({ keytab = false, tickets = "FILE:" .. kdc:file("tickets") }), server()).server)
    os.remove(kdc:file("tickets"))
  end)

  it("refuses a token that was seen before", function()
    local token
    assert.equal("done", talk(client(), server(), function(i, word)
      token = i == 1 and word or token
    end).server)
    local state, why = step(server(), token)
    assert.equal("failed", state)
    assert.truthy(why:find("replay"), why)
  end)

  it("says what is wrong, and what to do", function()
    local function expect(words, fields)
      local state, why = step(client(fields))
      assert.equal("failed", state)
      assert.truthy(why:find(words), why)
    end
    expect("^Kerberos: No Kerberos credentials available .*; run kinit, or use a keytab$", { keytab = false })
    expect("Server zookeeper/elsewhere@%S+ not found.*; the server's principal must be zookeeper/HOST, where HOST is "
      .. "the name that the client connects to; set the option service to use another", { host = "elsewhere" })
    expect("Server other/name@%S+ not found", { service = "other/name@" .. kdcs.REALM })
    expect("; list the keytab's principals with `klist %-k FILE`$", { principal = "nobody" })
    local old = kdc:add("old", "old")
    kdc:admin("cpw -randkey old")
    expect("; the keytab is older than the key: recreate it with kadmin ktadd$", { keytab = old })
    local word = talk(client(), server({ keytab = keytab })).word
    assert.truthy(word:find("zookeeper/localhost@%S+ not found in keytab"), word)
    os.execute("chmod o+r " .. old)
    assert.same({ nil, ("every user on this host can read the secrets in %s: run chmod o-r %s"):format(old, old) },
      { core.sasl({ mechanism = "GSSAPI", keytab = old, host = "localhost" }) })
    assert.same({ nil, "GSSAPI requires the server's host name" }, { core.sasl({ mechanism = "GSSAPI" }) })
  end)

  it("survives tokens that are cut short or changed", function()
    local first = select(2, step(client()))
    for size = 0, #first - 1, 37 do
      assert.equal("failed", (step(server(), first:sub(1, size))))
    end
    -- The client's third, about layers.
    assert.equal("failed", talk(client(), server(), function(i, token)
      return i == 3 and token:sub(1, -2) or nil
    end).server)
  end)

  it("says that no KDC answers, and can be given up while one is silent", function()
    kdc:kill()
    local other = kdc:file("server.keytab")
    local state, why = step(client({ keytab = other }))
    assert.equal("unreachable", state)
    assert.truthy(why:find("Cannot contact any KDC"), why)
    kdc:start()
    kdc:pause()
    local waiting = client({ keytab = other })
    waiting:begin()
    uv.sleep(50)
    assert.is_true(waiting:busy())
    assert.has_error(function() waiting:result() end, "this SASL exchange is busy")
    waiting:close()
    kdc:go_on()
    assert.equal("done", talk(client(), server()).server)
  end)
end)
