-- How a member finds the others by their names, whatever the name server and the network make of them.
local apache = require("support.apache")
local certificates = require("support.certificates")
local core = require("zklua.core")
local names = require("support.names")
local program = require("support.program")
local write = require("support.file").write
local uv = require("luv")

describe("a member of an ensemble #once", function()
  local dir, running

  before_each(function()
    dir, running = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-line-XXXXXX")), {}
  end)

  after_each(function()
    for _, process in ipairs(running) do
      process:kill("sigkill")
      process:finish()
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  it("waits neither for names that nobody knows nor for addresses without a way", function()
    local library = names(dir .. "/names")
    local ports, servers = apache.unused_ports(13), {}
    for i, host in ipairs({ "both", "both", "both", "gone4", "gone5" }) do
      servers[i] = ("server.%d=%s:%d:%d\n"):format(i, host, ports[i], ports[5 + i])
    end
    for i = 1, 3 do
      local data = ("%s/%d"):format(dir, i)
      assert(uv.fs_mkdir(data, 448))
      write(data .. "/myid", i .. "\n")
      running[i] = program.start({ program.zklua(), "server", write(data .. "/zoo.cfg", table.concat({
        "tickTime=500\nquorumListenOnAllIPs=true\nclientPortAddress=127.0.0.1\nclientPort=", ports[10 + i],
        "\ndataDir=", data, "\n", table.concat(servers),
      })) }, { env = { LD_PRELOAD = library } })
    end
    for _, process in ipairs(running) do
      process:says("serving at", "stderr")
    end
    for _, process in ipairs(running) do
      process:kill("sigterm")
    end
    for _, process in ipairs(running) do
      assert.is_true(process:finish().seconds < 20) -- not as long as the name server is waited for
    end
  end)
end)

-- Three of them, all at localhost.
describe("members with TLS #once", function()
  local made, ports, running, ways, said

  setup(function()
    made = certificates.new()
    made:authority("other")
    made:issue("member", { hosts = "DNS:localhost" })
    made:issue("old", { subject = "/CN=localhost" }) -- as keytool makes them
    made:issue("stray", { hosts = "DNS:elsewhere" })
    made:issue("foreign", { hosts = "DNS:localhost", by = "other" })
    for _, name in ipairs({ "member", "old", "stray", "foreign" }) do
      made:write(name .. ".both", made:read(name .. ".pem") .. made:read(name .. ".key"))
      os.execute("chmod 600 " .. made:file(name .. ".both"))
    end
    made:pkcs12("member", "secret")
  end)

  teardown(function()
    made:remove()
  end)

  before_each(function()
    ports, running, ways, said = apache.unused_ports(12), {}, {}, {}
  end)

  after_each(function()
    for _, process in pairs(running) do
      process:kill("sigkill")
      process:finish()
    end
    for _, handle in ipairs(ways) do
      handle:close()
    end
  end)

  -- A port that leads to another one; `said` gets what the one who calls it says, and hears.
  local function way(port)
    local door = uv.new_tcp()
    assert(door:bind("127.0.0.1", 0))
    door:listen(16, function()
      local caller, called = uv.new_tcp(), uv.new_tcp()
      door:accept(caller)
      ways[#ways + 1], ways[#ways + 2] = caller, called
      local function pass(from, to)
        local at = #said + 1
        said[at] = ""
        from:read_start(function(_, bytes)
          said[at] = said[at] .. (bytes or "")
          if not bytes then
            to:shutdown()
          else
            to:write(bytes)
          end
        end)
      end
      called:connect("127.0.0.1", port, function(failed)
        if not failed then
          pass(caller, called)
          pass(called, caller)
        end
      end)
    end)
    ways[#ways + 1] = door
    return door:getsockname().port
  end

  -- `host` is what it calls the others' machine; `overheard`: it reaches them through us.
  local function start(id, tls, host, overheard, env)
    local data = made:file(tostring(id))
    os.execute("mkdir -p " .. data)
    os.remove(data .. "/zklua.auth") -- an earlier start may have required TLS
    write(data .. "/myid", id .. "\n")
    local lines = { "tickTime=500", "clientPortAddress=127.0.0.1", "clientPort=" .. ports[id], "dataDir=" .. data,
      "4lw.commands.whitelist=*", tls }
    for i = 1, 3 do
      local quorum, election = ports[3 + i], ports[6 + i]
      if overheard and i ~= id then
        quorum, election = way(quorum), way(election)
      end
      lines[#lines + 1] = ("server.%d=%s:%d:%d"):format(i, host or "localhost", quorum, election)
    end
    running[id] = program.start({ program.zklua(), "server", write(data .. "/zoo.cfg", table.concat(lines, "\n")) },
      { env = env })
    return running[id]
  end

  local function with(name, more)
    return ("sslQuorum=true\nssl.quorum.keyStore.location=%s\nssl.quorum.trustStore.location=%s\n%s"):format(
      made:file(name), made:file("ca.pem"), more or "")
  end

  local function create(path)
    local result = program.run({ program.zklua(), "-s", ("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d"):format(ports[1],
      ports[2], ports[3]), "create", path, "a word that nobody else should read" })
    assert.equal(0, result.code, result.stderr)
  end

  local function serving(...)
    for _, id in ipairs({ ... }) do
      running[id]:says("serving at", "stderr")
    end
  end

  it("elect, write and outlive their leader, and no byte of it is plain", function()
    start(1, with("member.p12", "ssl.quorum.keyStore.password=secret\nssl.quorum.protocol=TLSv1.3"), nil, true)
    start(2, with("member.both"), nil, true)
    start(3, with("old.both"), nil, true)
    serving(1, 2, 3)
    create("/before")
    running[apache.wait_for(60, function()
      for id = 1, 3 do
        if (apache.four_letter({ port = ports[id] }, "srvr") or ""):find("Mode: leader", 1, true) then
          return id
        end
      end
    end)]:kill("sigkill")
    create("/after")
    local records = 0
    for _, bytes in ipairs(said) do
      while #bytes >= 5 do
        local kind, version, size = (">BBxI2"):unpack(bytes)
        assert.is_true(kind >= 20 and kind <= 23 and version == 3, kind)
        bytes = bytes:sub(6 + size)
        records = records + 1
      end
    end
    assert.is_true(records > 20)
  end)

  it("are changed one after the other, and go on meanwhile", function()
    local steps = { with("member.both", "portUnification=true\nsslQuorum=false"),
      with("member.both", "portUnification=true"), with("member.both") }
    for i = 2, #steps do
      for id = 1, 3 do
        start(id, steps[id == 2 and i or i - 1])
      end
      serving(1, 2, 3)
      for id = 1, 3 do
        running[id]:kill("sigterm")
      end
      for id = 1, 3 do
        assert.equal(0, running[id]:finish().code)
      end
    end
  end)

  it("find each other while a stranger without a certificate calls them without end", function()
    local context = assert(core.tls({ verify = "unchecked" })):connection("localhost")
    context:feed()
    local hello, over = context:output(), false
    local function call(port)
      local socket = uv.new_tcp()
      socket:bind("127.0.0.9", 0)
      local function again()
        if not socket:is_closing() then
          socket:close(function() return not over and call(port) end)
        end
      end
      socket:connect("127.0.0.1", port, function(failed)
        if failed then
          return again()
        end
        socket:read_start(function(_, bytes) return not bytes and again() end)
        socket:write(hello)
      end)
    end
    start(1, with("member.both"))
    start(2, with("member.both"))
    for _ = 1, 80 do
      for _, port in ipairs({ 4, 5, 7, 8 }) do
        call(ports[port])
      end
    end
    serving(1, 2)
    over = true
  end)

  it("know a host whose name is spelt in full", function()
    local env = { LD_PRELOAD = names(made:file("names")) }
    start(1, with("member.both"), "localhost.", false, env)
    start(2, with("member.both"), "localhost.", false, env)
    serving(1, 2)
  end)

  it("say that they lack TLS to whoever has it", function()
    start(1, "")
    start(2, with("member.both"))
    running[1]:says("rejected 127.0.0.1: the peer uses TLS; set sslQuorum=true on this server too", "stderr")
  end)

  it("refuse who is none, and both sides say what to do", function()
    start(1, with("member.both"))
    start(2, with("member.both"))
    serving(1, 2)
    for _, case in ipairs({
      { tls = with("foreign.both"), mended = true, here = "certificate was issued by an untrusted certificate "
        .. "authority",
        there = "server [12] %(localhost%): peer rejected our certificate: unknown certificate authority; each "
          .. "member" },
      { tls = with("stray.both"), here = "certificate is valid for elsewhere, not for an allowed host; each member "
        .. "needs a certificate for",
        there = "server [12] %(localhost%): peer rejected our certificate" },
      { tls = with("member.both"):gsub("ca.pem", "other.pem"),
        there = "server [12] %(localhost%): certificate was issued "
        .. "by an untrusted certificate authority: CN=ca,O=Specs; each member needs a certificate" },
      { tls = with("member.both"), host = "127.0.0.1",
        there = "server [12] %(127.0.0.1%): certificate is valid for localhost, not for the address 127.0.0.1; each" },
      { tls = "", here = "rejected 127.0.0.1: the peer does not use TLS; set sslQuorum=true on the peer too",
        there = "no leader yet: 1 of 3 servers reachable; localhost:%d+: connection closed by peer %(see its log%); " },
    }) do
      local stranger = start(3, case.tls, case.host)
      stranger:says(case.there, "stderr")
      if case.here then
        running[2]:says(case.here, "stderr")
      end
      if case.mended then -- and no restart
        made:write("foreign.both", made:read("member.both"))
        stranger:says("serving at", "stderr")
      end
      stranger:kill("sigkill")
      stranger:finish()
    end
  end)
end)
