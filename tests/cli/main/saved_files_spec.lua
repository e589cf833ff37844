--- Text files as editors save them: each kind gives the same result in every form, and UTF-16 is named.
local apache = require "support.apache"
local certificates = require "support.certificates"
local core = require "zklua.core"
local files = require "support.file"
local program = require "support.program"
local uv = require "luv"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local ZKLUA, BOM = program.zklua(), "\239\187\191"

-- The second form has the mark directly before the content, and CR alone; the first has everything else.
local FORMS = {
  function(text) return BOM .. "\r\n \t\r\n" .. text:gsub("\n", " \t\r\n\r\n") end,
  function(text) return BOM .. text:gsub("\n$", ""):gsub("\n", "\r") end,
}
local WIDE = {
  function(text) return "\255\254" .. text:gsub(".", "%0\0") end,
  function(text) return (text:gsub(".", "\0%0")) end,
}

describe("the encoding of a saved file", function()
  it("is named by its mark", function()
    for bytes, name in pairs({
      ["\255\254a\0"] = "UTF-16", ["\254\255\0a"] = "UTF-16", ["\255\254\0\0a\0\0\0"] = "UTF-32",
    }) do
      local text, problem = core.saved_text(bytes)
      assert.same({ nil, name, name }, { text, problem:match("is (%S+);.* %-f (%S+)") })
    end
  end)

  it("is not UTF-8 with a NUL in the first two bytes", function()
    for _, bytes in ipairs({ "1\0", "\0001\0\n", "a\0\0\0", "\0\0\0a" }) do
      assert.same({ nil, "not UTF-8 text: it has a NUL byte, as UTF-16 does; save it as UTF-8" },
        { core.saved_text(bytes) })
    end
  end)

  it("leaves other bytes as they are", function()
    for _, bytes in ipairs({ "", "1", "a\r\n ", "caf\233", "set /a x\0y\n", string.dump(function() end),
      "\31\139\8\0\0\0\0\0\0\3", "a" .. BOM }) do
      assert.equal(bytes, core.saved_text(bytes))
      assert.equal(bytes, core.saved_text(BOM .. bytes))
    end
  end)
end)

describe("a saved file #once", function()
  local made, dir, server
  setup(function()
    made = certificates.new()
    made:issue("zk", { hosts = "IP:127.0.0.1" })
    made:openssl("pkey -in zk.key -traditional -aes128 -passout pass:secret -out locked.key")
    made:pkcs12("zk", "secret")
  end)
  teardown(function() made:remove() end)
  before_each(function()
    dir = assert(uv.fs_mkdtemp(made:file("case-XXXXXX")))
  end)
  after_each(function()
    if server then
      server:stop("sigkill")
      server = nil
    end
  end)

  local function write(name, text)
    files.write(dir .. "/" .. name, text)
    assert(uv.fs_chmod(dir .. "/" .. name, 384))
    return dir .. "/" .. name
  end

  local function run(argv, stdin)
    table.insert(argv, 1, ZKLUA)
    return program.run(argv, { stdin = stdin, cwd = dir, env = { XDG_CONFIG_HOME = dir, ZKLUA_SERVER = false } })
  end

  local function serve(...)
    if server then
      server:stop("sigkill")
    end
    server = zkserver.serve({ ZKLUA, "server", ... }, { cwd = dir })
    return server.connect_string
  end

  local function assert_names_utf16(result)
    assert.matches("UTF%-16[ %a]*; save it as UTF%-8", result.stdout .. result.stderr)
    assert.not_equal(0, result.code)
  end

  for name, case in pairs({
    ["commands"] = { "create /a x\nget /a\n", "/a\nx\n", { "-s", "memory:" }, stdin = true, refuses_cr = true },
    ["a Lua script"] = { "#!/usr/bin/env zklua\nprint(7)\n", "7\n", { "-s", "memory:", "./file" } },
    ["a Lua script on standard input"] = { "print(7)\n", "7\n", { "-s", "memory:", "-" }, stdin = true },
    ["a Lua module"] = { "return 7\n", "7\n",
      { "-s", "memory:", "-e", "package.path = './?' print((require 'file'))" } },
    ["rc.lua"] = { "server = 'memory:'\n", "zookeeper\n", { "ls", "/" }, file = "zklua/rc.lua" },
  }) do
    it("works as " .. name, function()
      assert(uv.fs_mkdir(dir .. "/zklua", 448))
      local function run_with(form)
        write(case.file or "file", form(case[1]))
        return run({ (table.unpack or unpack)(case[3]) }, case.stdin and form(case[1]) or nil)
      end
      for i in ipairs(FORMS) do
        local result = run_with(FORMS[i])
        if i == 2 and case.refuses_cr then
          assert.matches("line 1 has a CR without an LF", result.stderr, 1, true)
        else
          assert.same({ case[2], "" }, { result.stdout, result.stderr })
        end
        assert_names_utf16(run_with(WIDE[i]))
      end
    end)
  end

  it("is named as UTF-16 by load, reconfig, --auth and --data", function()
    for _, wide in ipairs(WIDE) do
      write("file", wide("dataDir=data\n"))
      assert_names_utf16(run({ "-s", "memory:", "load", "file" }))
      assert_names_utf16(run({ "-s", "memory:", "reconfig", "--file", "file" }))
      assert_names_utf16(run({ "-s", "memory:", "--auth", "@file", "ls", "/" }))
      assert_names_utf16(run({ "show", "/a", "--at", "0x2", "--data", "file" }))
    end
    write("file", "\95\32" .. WIDE[2](":secret\n")) -- the first character is Chinese
    assert_names_utf16(run({ "-s", "memory:", "--auth", "@file", "ls", "/" }))
  end)

  it("is uploaded byte for byte", function()
    local address = serve("--memory", "--listen", "127.0.0.1:0")
    local c = assert(zk.connect(address))
    finally(function() c:close() end)
    for i, bytes in ipairs({ FORMS[1]("a\n"), WIDE[1]("a\n"), WIDE[2]("a\n") }) do
      assert.equal(0, run({ "-s", address, "create", "/n" .. i, "-" }, bytes).code)
      assert.equal(bytes, (c:get("/n" .. i)))
    end
  end)

  it("configures a server", function()
    assert(uv.fs_mkdir(dir .. "/data", 448))
    local quorum, election = apache.unused_port(), apache.unused_port()
    local texts = {
      ["zoo.cfg"] = "dataDir=data\nclientPort=0\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n"
        .. "secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location=key.pem\n"
        .. "ssl.keyStore.passwordPath=password\nssl.trustStore.location=ca.pem\ndigestUsersFile=users\n"
        .. "java.security.auth.login.config=jaas\nstandaloneEnabled=false\ndynamicConfigFile=members\n",
      members = ("server.12=127.0.0.1:%d:%d\n"):format(quorum, election),
      ["data/myid"] = "12\n",
      ["key.pem"] = made:read("zk.pem") .. made:read("locked.key"),
      ["ca.pem"] = made:read("ca.pem"),
      password = "secret\n",
      users = "digest:app:pw\n",
      jaas = 'Server {\n org.apache.zookeeper.server.auth.DigestLoginModule required\n user_bob="pw";\n};\n',
    }
    for _, form in ipairs(FORMS) do
      for name, text in pairs(texts) do
        write(name, form(text))
      end
      local address = serve("zoo.cfg")
      local result = run({ "-s", address, "--auth", "digest:app:pw", "ls", "/" })
      assert.equal("zookeeper\n", result.stdout, result.stderr)
      assert(zk.connect(address, { sasl = { user = "bob", password = "pw" } })):close()
    end
    server:stop("sigkill")
    server = nil
    for name, text in pairs(texts) do
      for _, wide in ipairs(WIDE) do
        write(name, wide(text))
        local result = run({ "server", "zoo.cfg" })
        assert_names_utf16(result)
        assert.matches(name, result.stderr, 1, true)
      end
      write(name, text)
    end
  end)

  it("stops the start as a myid of one digit in UTF-16, with the cause and the remedy", function()
    assert(uv.fs_mkdir(dir .. "/data", 448))
    write("zoo.cfg", "dataDir=data\nclientPort=0\nstandaloneEnabled=false\nserver.1=127.0.0.1:2888:3888\n")
    for bytes, cause in pairs({ ["\255\2541\0\r\0\n\0"] = "the text is UTF%-16", ["1\0"] = "not UTF%-8 text" }) do
      write("data/myid", bytes)
      local result = run({ "server", "zoo.cfg" })
      assert.equal(2, result.code)
      assert.matches("data/myid: " .. cause .. "[^\n]*; save it as UTF%-8", result.stderr)
    end
  end)

  it("keeps a store password that has a mark and trailing spaces", function()
    local password = BOM .. "secret  "
    made:openssl(("pkcs12 -export -in zk.pem -inkey zk.key -passout file:%s -out odd.p12"):format(
      write("password", password .. "\n")))
    serve(write("zoo.cfg", "dataDir=data\nadmin.enableServer=false\nsecureClientPort=0\n"
      .. "ssl.clientAuth=none\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.passwordPath=password\n"
      .. "ssl.keyStore.location="
      .. write("odd.p12", made:read("odd.p12"))))
    assert.is_number(server.port)
  end)

  it("has an invisible character in a store password named", function()
    write("password", "secret\194\160\n")
    local result = run({ "server", write("zoo.cfg", "dataDir=data\nadmin.enableServer=false\nsecureClientPort=0\n"
      .. "ssl.clientAuth=none\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.passwordPath=password\n"
      .. "ssl.keyStore.location="
      .. write("key.pem", made:read("zk.pem") .. made:read("locked.key"))) })
    assert.matches("wrong password; the password ends with a no-break space (U+00A0)", result.stderr, 1, true)
  end)

  it("has a password that is valid with and without its trailing spaces", function()
    local clean, spaced = write("clean", "digest:super:pw\n"), write("spaced", FORMS[1]("digest:super:pw\n"))
    for _, users in ipairs({ clean, spaced }) do
      local address = serve("--memory", "--listen", "127.0.0.1:0", "--password-file", users)
      assert.equal(0, run({ "-s", address, "--auth", "@clean", "create", "/a", "x", "ip:192.0.2.1:r" }).code)
      for _, auth in ipairs({ "@clean", "@spaced", "digest:super:pw \t" }) do
        assert.equal("x\n", run({ "-s", address, "--auth", auth, "get", "/a" }).stdout)
      end
      assert.matches("AUTHFAILED", run({ "-s", address, "--auth", "digest:super:p ", "get", "/a" }).stderr)
    end
  end)

  it("has the same users and password with mixed line ends", function()
    local users = write("users", "# users\rdigest:app:pw\rdigest:bob:other\n")
    local address = serve("--memory", "--listen", "127.0.0.1:0", "--password-file", users)
    for _, auth in ipairs({ "@users", "digest:app:pw", "digest:bob:other" }) do
      assert.equal("zookeeper\n", run({ "-s", address, "--auth", auth, "ls", "/" }).stdout)
    end
  end)

  it("opens nodes whose ACL has either form of that password", function()
    local address = serve("--memory", "--listen", "127.0.0.1:0")
    write("spaced", "digest:app:pw \n")
    write("bare", "app:pw \n")
    for i, password in ipairs({ "pw", "pw " }) do
      local acl = "digest:" .. zk.acl.digest("app", password).id .. ":r"
      assert.equal(0, run({ "-s", address, "create", "/n" .. i, "x", acl }).code)
      assert.equal("x\n", run({ "-s", address, "--auth", "@spaced", "get", "/n" .. i }).stdout)
      assert.equal("x\n", run({ "-s", address }, "addauth digest @bare\nget /n" .. i).stdout)
    end
  end)

  it("connects although the server refuses the second form of a password", function()
    local address = serve("--memory", "--listen", "127.0.0.1:0", "--password-file", write("users", "digest:app:pw\n"))
    local auth = { { "digest", "app:pw" }, { "digest", "app:other", _optional = true } }
    local c = assert(zk.connect(address, { auth = auth }))
    finally(function() c:close() end)
    assert.same({ "zookeeper" }, (c:children("/")))
  end)
end)
