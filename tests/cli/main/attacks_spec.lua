--- What only a whole server can show to somebody who means harm. What its parts withstand stands with
--- them: the table in SECURITY.md says where.
local certificates = require("support.certificates")
local core = require("zklua.core")
local files = require("support.file")
local frames = require("support.frames")
local program = require("support.program")
local talk = require("support.talk")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()
local AUTH_INFO, AUTH = 107, 100
local WORDS = { "conf", "cons", "crst", "dirs", "dump", "envi", "hash", "isro", "mntr", "ruok", "srvr", "stat", "wchc",
  "wchp", "wchs" }

describe("an attacker", function()
  local made, server, secure

  setup(function()
    made = certificates.new()
    made:issue("server", { hosts = "DNS:localhost" })
    made:pkcs12("server", "planted-store")
    made:write("users", "digest:app:planted-user\n")
    local config = made:write("zoo.cfg", table.concat({
      "dataDir=" .. made:file("data"), "clientPort=0", "clientPortAddress=127.0.0.1", "secureClientPort=0",
      "secureClientPortAddress=127.0.0.1", "ssl.keyStore.location=" .. made:file("server.p12"),
      "ssl.keyStore.password=planted-store", "ssl.clientAuth=none", "digestUsersFile=" .. made:file("users"),
      "4lw.commands.whitelist=*", "audit.enable=true", "",
    }, "\n"))
    os.execute("cd " .. made.directory .. " && chmod 600 users zoo.cfg server.p12")
    server = zkserver.serve({ ZKLUA, "server", config })
    secure = tonumber(server.process.stderr:match("tls:127%.0%.0%.1:(%d+)"))
  end)

  teardown(function()
    server:stop("sigkill")
    made:remove()
  end)

  local function log_in(options)
    local c, _, code = zk.connect(server.connect_string, options)
    if c then
      c:create("/mine", "x", { acl = "creator" })
      c:close()
    end
    return code or "OK"
  end

  -- Before anybody logs in by SASL: GNU SASL does not clear all of its own.
  it("finds no password in the server's memory #once", function()
    assert.equal("OK", log_in({ auth = { { "digest", "app:planted-user" } } }))
    local link = talk.open(server.port) -- in pieces
    link:handshake()
    local packet = frames.i32(-4) .. frames.i32(AUTH) .. frames.i32(0) .. frames.string("digest")
      .. frames.string("app:planted-user")
    packet = frames.i32(#packet) .. packet
    link:write(packet:sub(1, 20))
    server:four_letter("ruok")
    link:write(packet:sub(21))
    link:reply()
    link:close()
    local memory, size = assert(io.open("/proc/" .. server.process.pid .. "/mem", "rb")), 0
    for low, high in files.read("/proc/" .. server.process.pid .. "/maps"):gmatch("(%x+)%-(%x+) rw%S+ %x+ %S+ 0 ") do
      local from, to = tonumber(low, 16), tonumber(high, 16)
      memory:seek("set", from)
      local bytes = memory:read(to - from) or ""
      size = size + #bytes
      assert.is_nil(bytes:find("planted-user", 1, true))
    end
    memory:close()
    assert.is_true(size > 100000)
  end)

  it("finds no password in what the server says, writes or is called", function()
    assert.equal("OK", log_in({ auth = { { "digest", "app:planted-user" } } }))
    assert.equal("AUTHFAILED", log_in({ auth = { { "digest", "app:planted-wrong" } } }))
    assert.equal("OK", log_in({ sasl = { user = "app", password = "planted-user" } }))
    assert.equal("AUTHFAILED", log_in({ sasl = { user = "app", password = "planted-wrong" } }))
    local process = server.process
    local said = { process.stderr, process.stdout, files.read("/proc/" .. process.pid .. "/cmdline") }
    for _, word in ipairs(WORDS) do
      said[#said + 1] = server:four_letter(word) or ""
    end
    assert.is_true(#table.concat(said) > 2000)
    local listing = assert(io.popen("find " .. made:file("data") .. " -type f"))
    for name in listing:lines() do
      said[#said + 1] = files.read(name)
    end
    listing:close()
    local text = table.concat(said, "\n")
    assert.is_truthy(text:find("operation=authentication\tresult=failure", 1, true)) -- the audit log is among them
    local at = text:find("planted", 1, true)
    assert.is_nil(at and text:sub(at - 80, at + 20))
  end)

  it("finds no password in the list of processes", function()
    local silent = uv.new_tcp()
    silent:bind("127.0.0.1", 0)
    silent:listen(8, function() end)
    local child = program.start({ ZKLUA, "-s", "127.0.0.1:" .. silent:getsockname().port, "addauth", "digest",
      "me:planted" })
    local line
    zkserver.wait_for(20, function()
      line = files.read("/proc/" .. child.pid .. "/cmdline")
      return line:find("me:x", 1, true)
    end)
    child:kill("sigkill")
    child:finish()
    silent:close()
    assert.matches("addauth%zdigest%zme:xxxxxxx%z", line)
  end)

  it("finds no port but those that are configured", function()
    local sockets, ports = {}, {}
    local folder = "/proc/" .. server.process.pid .. "/fd/"
    for name in uv.fs_scandir_next, assert(uv.fs_scandir(folder)) do
      sockets[(uv.fs_readlink(folder .. name) or ""):match("^socket:%[(%d+)%]$") or ""] = true
    end
    for _, family in ipairs({ "tcp", "tcp6", "udp", "udp6" }) do
      for port, state, inode in files.read("/proc/net/" .. family)
        :gmatch("%d+: %x+:(%x+) %x+:%x+ (%x+) %S+ %S+ %S+ +%d+ +%d+ (%d+)") do
        if sockets[inode] and (state == "0A" or family:find("udp")) then
          ports[#ports + 1] = tonumber(port, 16)
        end
      end
    end
    local expected = { server.port, secure }
    table.sort(ports)
    table.sort(expected)
    assert.are.same(expected, ports)
  end)

  it("is not believed to come from elsewhere", function()
    for _, claim in ipairs({ "PROXY TCP4 10.0.0.1 10.0.0.2 5 2181\r\n",
      "GET / HTTP/1.1\r\nX-Forwarded-For: 10.0.0.1\r\n\r\n" }) do
      local link = talk.open(server.port)
      link:write(claim)
      assert.equal("", (link:drain()))
    end
    local link = talk.open(server.port)
    link:handshake()
    link:send(-4, AUTH, frames.i32(0) .. frames.string("digest") .. frames.string("app:planted-user"))
    link:send(-4, AUTH, frames.i32(0) .. frames.string("ip") .. frames.string("10.0.0.1"))
    link:send(1, AUTH_INFO)
    link:reply()
    link:reply()
    local _, code, names = link:reply()
    link:close()
    assert.equal(0, code)
    assert.matches("127.0.0.1", names, 1, true)
    assert.is_nil(names:find("10.0.0.1", 1, true))
  end)

  it("finds no address in the executable that is fixed, or that he could write over", function()
    local pipe = assert(io.popen("unset LD_PRELOAD; readelf -lWd " .. ZKLUA))
    local text = pipe:read("*a")
    pipe:close()
    assert.matches("Flags: NOW PIE", text, 1, true)
    assert.matches("GNU_RELRO", text, 1, true)
    assert.matches("GNU_STACK +%S+ %S+ %S+ %S+ %S+ RW ", text)
  end)

  it("gets no second handshake on a connection", function()
    local peer = program.start({ "openssl", "s_client", "-tls1_2", "-connect", "localhost:" .. secure },
      { stdin = true, env = { LD_PRELOAD = false } })
    peer:says("Verify return code")
    uv.write(peer.input, "R\n")
    peer:says("no renegotiation", "stderr")
    peer:kill("sigkill")
    peer:finish()
    local link = talk.open(secure, { tls = assert(core.tls({ ca = made:file("ca.pem") })) })
    link:write("ruok")
    assert.equal("imok", (link:drain()))
  end)
end)
