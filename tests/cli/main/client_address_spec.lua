-- Where the server listens when clientPort, clientPortAddress and its line server.N each say something.
local apache = require("support.apache")
local capabilities = require("support.capabilities")
local certificates = require("support.certificates")
local program = require("support.program")
local uv = require("luv")
local write = require("support.file").write

describe("the client address #once", function()
  local dir, process, made, key_store

  lazy_setup(function()
    made = certificates.new()
    made:issue("one", { hosts = "IP:127.0.0.1" })
    made:write("one.both", made:read("one.pem") .. made:read("one.key"))
    assert(uv.fs_chmod(made:file("one.both"), tonumber("600", 8)))
    key_store = "ssl.clientAuth=none\nssl.keyStore.location=" .. made:file("one.both") .. "\n"
  end)

  lazy_teardown(function() made:remove() end)

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-address-XXXXXX"))
    write(dir .. "/myid", "1\n")
  end)

  after_each(function()
    if process then
      process:kill("sigkill")
      process:finish()
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  for _, kind in ipairs({
    { "a standalone server", "", announces = "serving" },
    { "the only member", "standaloneEnabled=false", announces = "accept clients" },
    { "one of two members", "server.2=127.0.0.1:<4>:<5>", announces = "accept clients" },
  }) do
    -- <1> to <6> stand for free ports.
    local function start(client, settings)
      local ports = apache.unused_ports(6)
      local function fill(text)
        return (text:gsub("<(%d)>", function(i) return ports[tonumber(i)] end))
      end
      process = program.start({ program.zklua(), "server", write(dir .. "/zoo.cfg", fill(table.concat({
        "dataDir=" .. dir, "preAllocSize=64", "server.1=127.0.0.1:<2>:<3>;" .. client, kind[2], settings, "",
      }, "\n"):gsub("<TLS>", key_store))) })
      return fill
    end

    for _, case in ipairs({
      { "127.0.0.1:<1>", "clientPort=<1>", "127.0.0.1:<1>" },
      { "127.0.0.1:<1>", "clientPort=<1>\nclientPortAddress=0.0.0.0", "127.0.0.1:<1>" },
      { "127.0.0.1:<1>", "clientPortAddress=[::]", "127.0.0.1:<1>" },
      { "127.0.0.1:<1>", "clientPort=<1>\nclientPortAddress=localhost", "127.0.0.1:<1>" },
      { "localhost:<1>", "clientPort=<1>\nclientPortAddress=127.0.0.1", "127.0.0.1:<1>" },
      { "0.0.0.0:<1>", "clientPort=<1>\nclientPortAddress=127.0.0.1", "127.0.0.1:<1>" },
      { "<1>", "clientPortAddress=127.0.0.1", "127.0.0.1:<1>" },
      { ":<1>", "", "127.0.0.1:<1>" },
      { "127.0.0.1:<1>", "clientPort=<6>", "127.0.0.1:<6>", note = "port <1> of server.1 is ignored" },
      { "[::1]:<1>", "clientPort=<1>", "[::1]:<1>", needs = "ipv6" },
      { "127.0.0.1:<1>;127.0.0.1:<6>", "<TLS>", "127.0.0.1:<1>, tls:127.0.0.1:<6>" },
      { ";127.0.0.1:<6>", "<TLS>", "tls:127.0.0.1:<6>" },
      { ";<6>", "<TLS>secureClientPortAddress=127.0.0.1", "tls:127.0.0.1:<6>" },
      { ";127.0.0.1:<6>", "<TLS>secureClientPort=<6>", "tls:127.0.0.1:<6>" },
      { ";127.0.0.1:<6>", "<TLS>secureClientPort=<1>", "tls:127.0.0.1:<1>", note = "port <6> of server.1 is ignored" },
      { "127.0.0.1:<1>;127.0.0.1:<6>", "", "127.0.0.1:<1>", note = "stays closed" },
      { "127.0.0.1:<1>;", "", "127.0.0.1:<1>" },
    }) do
      it(("of %s with ;%s and {%s} is %s"):format(kind[1], case[1], case[2]:gsub("\n", " "), case[3]), function()
        if case.needs then
          capabilities.need(pending, case.needs)
        end
        local fill = start(case[1], case[2])
        assert.equal(fill(case[3]), process:says(kind.announces .. " at ([^\n]-%d)[ \n]", "stderr"))
        local log = process.stderr:gsub("note: authentication and TLS protect only the client port", "")
        local _, notes = log:gsub(fill(case.note or "note:"), "")
        assert.equal(case.note and 1 or 0, notes, process.stderr)
      end)
    end

    for _, case in ipairs({
      { ";127.0.0.1:<1>", "", "set ssl.keyStore.location" },
      { ";127.0.0.1:<1>", "<TLS>secureClientPortAddress=127.0.0.2", "secureClientPortAddress=127.0.0.2 differs" },
      { ";127.0.0.1:<1>", "<TLS>ssl.crl=true", "ssl.crl" },
      { "<1>;tls", "<TLS>", "invalid TLS address" },
      { "<1>;<6>;127.0.0.1:1", "<TLS>", "invalid TLS address" },
    }) do
      it(("of %s with ;%s and {%s} is refused"):format(kind[1], case[1], case[2]), function()
        start(case[1], case[2])
        local result = process:finish()
        assert.equal(2, result.code)
        assert.matches(case[3], result.stderr, 1, true)
      end)
    end

    it("of " .. kind[1] .. " cannot be two addresses", function()
      start("127.0.0.1:<1>", "clientPort=<1>\nclientPortAddress=127.0.0.2")
      local result = process:finish()
      assert.equal(2, result.code)
      assert.matches("zoo.cfg:3: clientPortAddress=127.0.0.2 differs from the client address 127.0.0.1 of server.1",
        result.stderr, 1, true)
    end)
  end
end)
