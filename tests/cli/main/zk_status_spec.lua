-- `zkServer.sh status`, the container's health check. zk_server_env_spec.lua runs it on servers that serve.
local apache = require("support.apache")
local certificates = require("support.certificates")
local files = require("support.file")
local patience = require("support.patience")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")

describe("zkServer.sh status #once", function()
  local made, port

  local function configure(text)
    assert(uv.fs_chmod(made:write("zoo.cfg", "dataDir=data\nadmin.enableServer=false\n" .. text), tonumber("600", 8)))
  end

  local function script(command)
    return program.start({ made:file("zkServer.sh"), command, "./zoo.cfg" }, { cwd = made.directory })
  end

  before_each(function()
    made, port = certificates.keytool_stores(), ports.reserve(1)[1]
    assert(uv.fs_symlink(program.zklua(), made:file("zkServer.sh")))
  end)

  after_each(function()
    made:remove()
  end)

  it("fails with the reason if a member that accepts only TLS has no leader", function()
    local more = ports.reserve(4)
    configure(("secureClientPort=%d\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location=ec.jks\n"
      .. "ssl.keyStore.password=secret\nssl.trustStore.location=ca.pem\ninitLimit=10\nsyncLimit=5\n"
      .. "server.1=127.0.0.1:%d:%d\nserver.2=127.0.0.1:%d:%d\n"):format(port, more[1], more[2], more[3], more[4]))
    assert(uv.fs_mkdir(made:file("data"), tonumber("700", 8)))
    made:write("data/myid", "1\n")
    local server = script("start-foreground")
    finally(function()
      server:kill("sigkill")
      server:finish()
    end)
    server:says("starting as server 1", "stderr")
    assert(os.remove(made:file("ec.jks"))) -- only the status socket can answer now
    local result = script("status"):finish()
    assert.equal(1, result.code)
    assert.matches("the server is running but not serving: .*leader", result.stderr)
  end)

  it("keeps waiting for the answer after it was stopped and continued", function()
    configure(("clientPort=%d\nclientPortAddress=127.0.0.1\n"):format(port))
    local listener, waiting = uv.new_tcp(), 0
    finally(function() listener:close() end)
    assert(listener:bind("127.0.0.1", port))
    assert(listener:listen(8, function() waiting = waiting + 1 end))
    patience.despite_pauses(function()
      local status, link = script("status"), uv.new_tcp()
      local function reaches(state)
        assert(apache.wait_for(60, function()
          return status.code or files.read(("/proc/%d/stat"):format(status.pid)):find("%) [Z" .. state .. "] ")
        end))
      end
      assert(program.turn_until(function() return waiting > 0 end))
      waiting = waiting - 1
      assert(listener:accept(link))
      reaches("S")
      status:kill("sigstop")
      reaches("T")
      status:kill("sigcont")
      reaches("S")
      link:try_write("Mode: leader\n")
      link:shutdown()
      local result = status:finish()
      link:close()
      assert.matches("\nMode: leader\n$", result.stdout)
    end)
  end)
end)
