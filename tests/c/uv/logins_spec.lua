--- Clients that log in at `zklua server`, token by token.
local core = require("zklua.core")
local file = require("support.file")
local frames = require("support.frames")
local kdcs = require("support.kdc")
local program = require("support.program")
local talk = require("support.talk")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local SASL, EXISTS = 102, 3
local ROOT = frames.string("/") .. "\0"

local function step(exchange, token)
  exchange:begin(token)
  while exchange:busy() do
    uv.sleep(1)
  end
  return select(2, exchange:result())
end

local function open(server)
  local c = talk.open(server.port)
  c:handshake()
  return c
end

--- The answer to a token: a code, and a token or nil.
local function say(c, token)
  c:send(1, SASL, frames.string(token or ""))
  local _, code, body = c:reply()
  return code, frames.read_i32(body) >= 0 and body:sub(5) or nil
end

--- The code at the end, and what the client has said to prove who it is.
local function log_in(c, user, password)
  local exchange = assert(core.sasl({ user = user, password = password }))
  step(exchange)
  local _, challenge = say(c)
  local proof = step(exchange, challenge)
  return say(c, proof), proof
end

describe("logins at a server", function()
  local directory, users, server

  local function write(text)
    file.write(users, text)
    assert(uv.fs_chmod(users, tonumber("600", 8)))
  end

  local function serve(...)
    return zkserver.serve({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0", ... })
  end

  setup(function()
    directory = assert(uv.fs_mkdtemp("/tmp/zklua-logins.XXXXXX"))
    users = directory .. "/users"
    write("# who may come\n\ndigest:bob:se:cret\n")
    server = serve("--password-file", users)
  end)
  teardown(function()
    server:stop()
    os.execute("rm -rf '" .. directory .. "'")
  end)

  it("let in who knows a password", function()
    local c = open(server)
    assert.equal(0, (log_in(c, "bob", "se:cret")))
    c:send(2, EXISTS, ROOT)
    assert.equal(0, select(2, c:reply()))
    c:close()
  end)

  it("refuse everybody else, say why in the log, and no password", function()
    for user, password in pairs({ bob = "other-secret", eve = "se:cret", ["\194\155" .. "2J"] = "x" }) do
      local c = open(server)
      assert.equal(-124, (log_in(c, user, password)))
      assert.equal("", (c:drain()))
      c:close()
      uv.sleep(1001) -- one is told in a second
    end
    server:logs("authentication failed for 127.0.0.1:%d+: bob: wrong password")
    server:logs("authentication failed for 127.0.0.1:%d+: eve: unknown user")
    server:logs("authentication failed for 127.0.0.1:%d+: %?%?2J: unknown user") -- no terminal obeys it
    assert.is_nil(server.process.stderr:find("secret", 1, true))
  end)

  it("do not take what was said on another connection", function()
    local c, other = open(server), open(server)
    local _, proof = log_in(c, "bob", "se:cret")
    say(other)
    assert.equal(-124, (say(other, proof)))
    c:close()
    other:close()
  end)

  it("do not take garbage", function()
    for _, token in ipairs({ "", "x", ("="):rep(65536), ("x"):rep(65537), "\0\0" }) do
      local c = open(server)
      say(c)
      assert.equal(-124, (say(c, token)))
      c:close()
    end
  end)

  it("go on where clients hang up in between", function()
    for _ = 1, 50 do
      local c = open(server)
      c:send(1, SASL, frames.string(""))
      c:close()
    end
    local c = open(server)
    assert.equal(0, (log_in(c, "bob", "se:cret")))
    c:close()
  end)

  it("count what is in a JAAS file now", function()
    local jaas, config = directory .. "/jaas.conf", directory .. "/zoo.cfg"
    local function have(text)
      file.write(jaas, "Server { org.apache.zookeeper.server.auth.DigestLoginModule required " .. text .. "; };")
      assert(uv.fs_chmod(jaas, tonumber("600", 8)))
    end
    have('user_bob="1"')
    file.write(config, ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\n"
      .. "java.security.auth.login.config=%s\n"):format(directory, jaas))
    local other = zkserver.serve({ program.zklua(), "server", config })
    local function code(user, password)
      local c = open(other)
      local answer = log_in(c, user, password)
      c:close()
      return answer
    end
    assert.equal(-115, code("eve", "2"))
    have('user_bob="1" user_eve="2"')
    assert.equal(0, code("eve", "2"))
    have('user_eve="2"')
    assert.equal(-115, code("bob", "1"))
    os.remove(jaas)
    local c = open(other)
    assert.equal(-115, (say(c)))
    c:close()
    other:stop()
  end)

  it("shorten the names of this server's realm, and of no other", function()
    local kdc, config = kdcs.new(), directory .. "/realms.cfg"
    finally(function() kdc:stop() end)
    kdc:trust("OTHER.TEST")
    file.write(kdc:file("jaas"), ("Server { com.sun.security.auth.module.Krb5LoginModule required keyTab=%q\n"
      .. "principal=\"zookeeper/localhost@%s\"; };"):format(kdc:add("zookeeper/localhost", "server"), kdcs.REALM))
    assert(uv.fs_chmod(kdc:file("jaas"), tonumber("600", 8)))
    file.write(config, ("dataDir=%s/realms\nclientPort=0\nclientPortAddress=127.0.0.1\n"
      .. "java.security.auth.login.config=%s\nkerberos.removeRealmFromPrincipal=true\n")
      :format(directory, kdc:file("jaas")))
    local other = zkserver.serve({ program.zklua(), "server", config })
    for realm, name in pairs({ [kdcs.REALM] = "app", ["OTHER.TEST"] = "app@OTHER.TEST" }) do
      local c = assert(zk.connect("localhost:" .. other.port, { sasl = { keytab = kdc:add("app@" .. realm, realm) } }))
      assert.equal(name, assert(c:whoami())[2].user)
      c:close()
    end
    other:stop()
  end)

  it("map principals by auth_to_local, with the krb5.conf that a setting names", function()
    local kdc, config = kdcs.new(), directory .. "/rules.cfg"
    finally(function() kdc:stop() end)
    kdc:trust("OTHER.TEST")
    file.write(kdc:file("jaas"), ("Server { com.sun.security.auth.module.Krb5LoginModule required keyTab=%q\n"
      .. "principal=\"zookeeper/localhost@%s\"; };"):format(kdc:add("zookeeper/localhost", "server"), kdcs.REALM))
    assert(uv.fs_chmod(kdc:file("jaas"), tonumber("600", 8)))
    local rules = [[RULE:[2:$1;$2@$0]([nd]n;.*@OTHER.TEST|none)s/^.*$/hdfs/ RULE:[1:$1](x.*)s/(\\d)/<$1>/g]]
      .. [[RULE:[1:$1@$0](b.*@\\QOTHER.TEST\\E$)s/@.*// RULE:[1:$1@$0](eve.*) DEFAULT]]
    file.write(config, ("dataDir=%s/rules\nclientPort=0\nclientPortAddress=127.0.0.1\nsecurity.auth_to_local=%s\n"
      .. "java.security.auth.login.config=%s\nkerberos.removeRealmFromPrincipal=true\njava.security.krb5.conf=%s\n")
      :format(directory, rules, kdc:file("jaas"), kdc:file("krb5.conf")))
    local other = zkserver.serve({ "env", "KRB5_CONFIG=" .. file.write(kdc:file("bad.conf"), "[libdefaults]\nbad\n"),
      program.zklua(), "server", config })
    for i, case in ipairs({
      { "nn/web1@OTHER.TEST", "hdfs/web1" }, { "x1y2@" .. kdcs.REALM, "x<1>y<2>" }, { "bob@OTHER.TEST", "bob" },
      { "abe@OTHER.TEST", "abe@OTHER.TEST" }, { "eve@" .. kdcs.REALM, "eve@" .. kdcs.REALM },
      { "app@" .. kdcs.REALM, "app" },
    }) do
      local c = assert(zk.connect("localhost:" .. other.port, { sasl = { keytab = kdc:add(case[1], "user" .. i) } }))
      assert.equal(case[2], assert(c:whoami())[2].user)
      c:close()
    end
    other:stop()
  end)

  it("shorten names of the default realm, if the server's principal names no realm", function()
    local kdc = kdcs.new()
    finally(function() kdc:stop() end)
    kdc:trust("OTHER.TEST")
    file.write(kdc:file("jaas"), ("Server { com.sun.security.auth.module.Krb5LoginModule required keyTab=%q\n"
      .. 'principal="zookeeper/localhost"; };'):format(kdc:add("zookeeper/localhost", "server")))
    assert(uv.fs_chmod(kdc:file("jaas"), tonumber("600", 8)))
    local other = zkserver.serve({ "env", "KRB5_CONFIG=/dev/null", program.zklua(), "server",
      "-Djava.security.krb5.conf=" .. kdc:file("krb5.conf"), "-Djava.security.auth.login.config=" .. kdc:file("jaas"),
      file.write(directory .. "/realm.cfg", ("dataDir=%s/realm\nclientPort=0\nclientPortAddress=127.0.0.1\n"
        .. "kerberos.removeHostFromPrincipal=true\nkerberos.removeRealmFromPrincipal=true\n"):format(directory)) })
    for i, case in ipairs({ { "app/web1@" .. kdcs.REALM, "app" }, { "app@OTHER.TEST", "app@OTHER.TEST" } }) do
      local c = assert(zk.connect("localhost:" .. other.port, { sasl = { keytab = kdc:add(case[1], "user" .. i) } }))
      assert.equal(case[2], assert(c:whoami())[2].user)
      c:close()
    end
    other:stop()
  end)

  it("take superPassword in place of the password of `super`", function()
    local jaas = file.write(directory .. "/super.conf", 'Server { x required user_super="old" user_bob="1"; };')
    assert(uv.fs_chmod(jaas, tonumber("600", 8)))
    local other = zkserver.serve({ program.zklua(), "server", file.write(directory .. "/super.cfg",
      ("dataDir=%s/super\nclientPort=0\nclientPortAddress=127.0.0.1\njava.security.auth.login.config=%s\n"
        .. "SASLAuthenticationProvider.superPassword=newer\n"):format(directory, jaas)) })
    for _, case in ipairs({ { "super", "newer", 0 }, { "super", "old", -115 }, { "bob", "newer", -115 } }) do
      local c = open(other)
      assert.equal(case[3], (log_in(c, case[1], case[2])))
      c:close()
    end
    assert.not_matches("newer", other:stop().stderr)
  end)

  it("need a file that others cannot read, and that has somebody in it", function()
    local config = directory .. "/bad.cfg"
    file.write(config, ("dataDir=%s/bad\nclientPort=0\njava.security.auth.login.config=%s/bad.conf\n")
      :format(directory, directory))
    local function refusal(text, mode)
      file.write(directory .. "/bad.conf", text)
      assert(uv.fs_chmod(directory .. "/bad.conf", tonumber(mode, 8)))
      local result = program.run({ program.zklua(), "server", config }, { env = { KRB5_CONFIG = "/dev/null" } })
      assert.equal(1, result.code)
      return result.stderr
    end
    assert.matches("chmod o-r " .. directory .. "/bad.conf", refusal("Server { x required user_a=b; };", "644"),
      1, true)
    assert.matches("defines neither users", refusal("Server { x required; };", "600"), 1, true)
    assert.matches("missing section Server", refusal("Client { x required; };", "600"), 1, true)
    assert.matches("line 2", refusal("digest:a:b\nnonsense\n", "600"), 1, true)
    file.write(config, file.read(config) .. "kerberos.removeRealmFromPrincipal=true\n")
    assert.matches("need this server's realm: set principal=",
      refusal("Server { com.sun.security.auth.module.Krb5LoginModule "
      .. "required principal=\"zookeeper/zk1\"; };", "600"), 1, true)
  end)
end)
