--- Who may come to a server that other machines reach, and files with secrets.
local capabilities = require("support.capabilities")
local certificates = require("support.certificates")
local core = require("zklua.core")
local frames = require("support.frames")
local program = require("support.program")
local talk = require("support.talk")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()
local unpack = table.unpack or unpack

describe("a server that other machines reach", function()
  local dir, server
  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-admission-XXXXXX"))
  end)
  after_each(function()
    if server then
      server:stop("sigkill")
      server = nil
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function write(name, text, mode)
    name = dir .. "/" .. name
    local file = assert(io.open(name, "wb"))
    assert(file:write(text))
    assert(file:close())
    assert(uv.fs_chmod(name, mode or 384)) -- 0600
    return name
  end

  local function refused(arguments, ...)
    local result = program.run({ ZKLUA, "server", "--memory", unpack(arguments) })
    assert.equal(2, result.code, result.stderr)
    for _, text in ipairs({ ... }) do
      assert.truthy(result.stderr:find(text, 1, true), result.stderr)
    end
    assert.is_nil(result.stderr:find("secret-word", 1, true))
  end

  local function serve(...)
    server = zkserver.serve({ ZKLUA, "server", ... })
    return server.connect_string
  end

  local function code_of(address, auth)
    local c, _, code = zk.connect(address, { auth = auth, timeout = 25 })
    if c then
      _, _, code = c:get("/")
      c:close()
    end
    return code or "OK"
  end

  for _, address in ipairs({ "*:0", "0.0.0.0:0", "[::]:0", "192.0.2.1:0", "zk1:0", "127.0.0.1:0,*:0" }) do
    it("asks who may come to " .. address, function()
      refused({ "--listen", address }, "--password-file", "--open", "tls:")
    end)
  end

  it("asks who may come by TLS as well, which every client speaks", function()
    refused({ "--listen", "tls:*:0", "--cert", "x.pem" }, "--password-file", "--open",
      "--listen tls:*:0 --cert FILE --ca")
  end)

  it("does not ask where it is for this machine alone, or was told #extra", function()
    capabilities.need(pending, "ipv6")
    serve("--memory", "--listen", "127.0.0.2:0,[::1]:0,localhost:0,unix:" .. dir .. "/s")
    server:stop("sigkill")
    assert.equal("OK", code_of(serve("--memory", "--listen", "*:0", "--open")))
  end)

  it("is not told that everybody may come, and who may", function()
    refused({ "--open", "--password-file", write("users", "digest:app:secret-word\n") }, "cannot be used together")
  end)

  it("lets in who knows a password, and tells the others", function()
    local file = write("users", "# one a line\n\ndigest:app:secret-word\r\ndigest:bob:b:c\n")
    local address = serve("--memory", "--listen", "*:0", "--password-file", file)
    server:logs("note: passwords are sent to %*:0 in plaintext")
    assert.equal("OK", code_of(address, { { "digest", "app:secret-word" } }))
    assert.equal("OK", code_of(address, { { "digest", "bob:b:c" } }))
    assert.equal("AUTHFAILED", code_of(address, { { "digest", "app:secret" } }))
    assert.equal("AUTHFAILED", code_of(address, { { "digest", "app:secret-word" }, { "digest", "eve:x" } }))
    assert.equal("SESSIONCLOSEDREQUIRESASLAUTH", code_of(address))
  end)

  it("shares a password file with a byte-order mark with its clients", function()
    local file = write("users", "\239\187\191digest:app:secret-word\r\n")
    local address = serve("--memory", "--listen", "127.0.0.1:0", "--password-file", file)
    local result = program.run({ ZKLUA, "-s", address, "--auth", "@" .. file, "whoami" })
    assert.matches("digest:app\n", result.stdout .. result.stderr, 1, true)
  end)

  it("tells nobody about its clients where somebody has to log in, at this machine either", function()
    local file = write("users", "digest:app:secret-word\n")
    serve("--memory", "--listen", "127.0.0.1:0", "--password-file", file)
    assert.matches("not in the whitelist", server:four_letter("cons"))
    server:stop("sigkill")
    serve("--memory", "--listen", "127.0.0.1:0")
    assert.is_nil(server:four_letter("cons"):find("whitelist", 1, true))
  end)

  it("hears ten guesses a second once a hundred were wrong", function()
    local file = write("users", "digest:app:secret-word\n")
    serve("--memory", "--listen", "127.0.0.1:0", "--password-file", file)
    local unheard
    for i = 1, 2000 do
      local link = talk.open(server.port)
      link:handshake()
      link:send(-4, 100, frames.i32(0) .. frames.string("digest") .. frames.string("app:" .. i))
      unheard = link:drain() == "" and i
      link:close()
      if unheard then
        break
      end
    end
    assert.is_true(unheard and unheard > 100)
  end)

  it("has a superuser, if the file has one who is called so", function()
    local file = write("users", "digest:super2:a\ndigest:app:b\ndigest:super:secret-word\n")
    local address = serve("--memory", "--listen", "*:0", "--password-file", file)
    local app = assert(zk.connect(address, { auth = { { "digest", "app:b" } } }))
    assert(app:create("/closed", "", { acl = { { scheme = "digest", id = "nobody:x", perms = "r" } } }))
    for auth, wanted in pairs({ ["super:secret-word"] = "OK", ["super2:a"] = "NOAUTH", ["app:b"] = "NOAUTH" }) do
      local c = assert(zk.connect(address, { auth = { { "digest", auth } } }))
      local data, _, code = c:get("/closed")
      assert.equal(wanted, data and "OK" or code)
      c:close()
    end
    app:close()
  end)

  it("refuses a file of passwords that others can read, or that is none", function()
    local function with(text, mode)
      return { "--listen", "*:0", "--password-file", write("users", text, mode) }
    end
    refused(with("digest:app:secret-word\n", 420), "chmod o-r " .. dir .. "/users") -- 0644
    refused(with("digest:a:b\napp:secret-word\n"), "users: line 2: expected digest:USER:PASSWORD")
    refused(with("digest:a:secret-word\0x\n"), "users: line 1: expected digest:USER:PASSWORD")
    refused(with("digest:a:secret-word\255\n"), "users: cannot add user 1: ")
    refused(with("app:secret-word\n"), "users: line 1: expected digest:USER:PASSWORD")
    refused(with("digest:a:" .. ("x"):rep(600) .. "\n"), "shorter than 512 bytes")
    refused(with("digest:b:1\ndigest:a:secret-word\n#\ndigest:ab:3\ndigest:a:secret-word\n"),
      "users: lines 2 and 5 define the same user")
    local many = {}
    for i = 1, 1001 do
      many[i] = "digest:" .. i .. ":b\n"
    end
    refused(with(table.concat(many)), "users: cannot add user 1001: the limit is 1000")
    refused(with("# nobody\n"), "contains no users")
    refused({ "--listen", "*:0", "--password-file", dir .. "/none" }, "none: No such file")
  end)

  -- Mode 0644, links, and no chmod: the mount is read-only.
  it("takes secrets as Kubernetes hands them to a container #extra", function()
    capabilities.need(pending, "mount_namespace")
    local made = certificates.new()
    finally(function() made:remove() end)
    made:issue("server", { hosts = "DNS:localhost" })
    write("users", "digest:app:secret-word\n")
    server = zkserver.serve({ "unshare", "--mount", "sh", "-euc", [[
      mkdir "$2/secrets"
      mount -t tmpfs none "$2/secrets"
      cd "$2/secrets"
      mkdir ..1
      cp "$3/server.pem" "$3/server.key" "$2/users" ..1
      chmod 644 ..1/*
      ln -s ..1 ..data
      ln -s ..data/* .
      mkdir "$2/disk"
      mount -t ramfs none "$2/disk"
      cp users "$2/disk"
      mount -o remount,ro "$2/disk"
      for public in users "$2/disk/users"; do # it could be made private; no disk for secrets
        "$1" server --memory --listen "*:0" --password-file "$public" 2>&1 | grep "chmod o-r $public"
      done
      mount -o remount,ro "$2/secrets"
      exec "$1" server --memory --listen tls:127.0.0.1:0 --cert server.pem --key server.key --password-file users]],
      "sh", ZKLUA, dir, made.directory }, { env = { LD_PRELOAD = false } })
    for mechanism, login in pairs({ auth = { { "digest", "app:secret-word" } },
      sasl = { user = "app", password = "secret-word" } }) do
      local c = assert(zk.connect("tls:localhost:" .. server.port, { [mechanism] = login, timeout = 25,
        tls = { ca = made:file("ca.pem") } }))
      assert(c:get("/"))
      c:close()
    end
  end)

  it("is what its zoo.cfg says, whose secrets are not for everybody", function()
    local users = write("users", "digest:app:secret-word\n")
    local text = ("dataDir=%s/data\nclientPort=0\nDigestAuthenticationProvider.superDigest=super:secret-word\n")
      :format(dir)
    assert.equal("OK", code_of(serve(write("zoo.cfg", text, 420)))) -- 0644
    server:logs("zoo.cfg:3: note: every user on this host can read the secrets in .*: run chmod o%-r ")
    server:stop("sigterm")
    local address = serve(write("zoo.cfg", text .. "digestUsersFile=" .. users .. "\n"))
    assert.equal("SESSIONCLOSEDREQUIRESASLAUTH", code_of(address))
    assert.equal("OK", code_of(address, { { "digest", "app:secret-word" } }))
  end)

  it("trusts no client certificate without a trust store, even from a CA of the system #extra", function()
    local made = certificates.new()
    finally(function() made:remove() end)
    made:issue("server", { hosts = "DNS:localhost" })
    made:issue("stranger")
    local text = table.concat({ "dataDir=" .. dir .. "/data", "secureClientPort=0", "secureClientPortAddress=127.0.0.1",
      "ssl.keyStore.location=" .. write("server.pem", made:read("server.pem") .. made:read("server.key")),
      "digestUsersFile=" .. write("users", "digest:app:secret-word\n"), "ssl.clientAuth=want", "" }, "\n")
    local env = { SSL_CERT_FILE = made:file("ca.pem") } -- stands for the system's CAs
    local stranger = { cert = made:file("stranger.pem"), key = made:file("stranger.key"), ca = made:file("ca.pem") }
    local function code(tls, auth)
      local c = assert(zk.connect("tls:localhost:" .. server.port, { auth = auth, timeout = 25, tls = tls }))
      local _, _, refusal = c:get("/")
      c:close()
      return refusal or "OK"
    end
    server = zkserver.serve({ ZKLUA, "server", write("zoo.cfg", text) }, { env = env })
    local link = talk.open(server.port, { tls = assert(core.tls(stranger)) })
    pcall(function() link:write("srvr") return link:drain() end)
    link:close()
    server:logs("untrusted certificate authority")
    assert.equal("OK", code({ ca = stranger.ca }, { { "digest", "app:secret-word" } }))
    server:stop("sigkill")
    server = zkserver.serve({ ZKLUA, "server", write("zoo.cfg", text .. "ssl.trustStore.location=" .. stranger.ca) })
    assert.equal("OK", code(stranger))
  end)
end)
