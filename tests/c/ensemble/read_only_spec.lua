--- What monitoring and the command line see of a member in read-only mode. Sessions: tests/sim/read_only_spec.lua.
local apache = require("support.apache")
local processes = require("c.ensemble.processes")
local program = require("support.program")

describe("a member in read-only mode", function()
  it("says so, is not ready, and accepts writes again with a quorum", function()
    local all = processes.new("readonlymode.enabled=true")
    finally(function() all:close() end)
    local http = apache.unused_ports(1)[1]
    local function ask(text)
      return apache.four_letter({ port = all.ports[1] }, text)
    end
    local function ready()
      return program.run({ "curl", "-s", "--noproxy", "*", "-w", "%{http_code}",
        "127.0.0.1:" .. http .. "/ready" }).stdout
    end
    all:start(1, { 1, 2 },
      { more = "admin.enableServer=true\nadmin.serverAddress=127.0.0.1\nadmin.serverPort=" .. http })
    all:start(2, { 1, 2 })
    all:leader({ 1, 2 })
    assert.equal(0, all:run(1, "create", "/a", "old").code)
    all:stop(2)

    all:await(1, "\nREAD%-ONLY mode; serving only read%-only clients\n.*\nMode: read%-only\n")
    assert.equal("ro", ask("isro"))
    assert.matches("zk_server_state\tread-only\n", ask("mntr"), 1, true)
    assert.matches("^not ready: read%-only, LOOKING for a leader: .*503$", ready())
    assert.equal("old\n", all:run(1, "-r", "get", "/a").stdout)
    assert.matches("read-only", all:run(1, "-r", "set", "/a", "new").stderr, 1, true)

    all:start(2, { 1, 2 })
    assert.equal(0, all:run(2, "set", "/a", "new").code)
    all:await(1, "Mode: [fl]")
    assert.equal("rw", ask("isro"))
    assert.equal("ready\n200", ready())
  end)
end)
