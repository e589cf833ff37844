local apache = require "support.apache"
local servers = require "zklua.cli.admin.servers"
local shells = require "support.shell"
local speakers = require "support.speaker"
local zk = require "zklua"
local zkserver = require "support.zkserver"

-- A shell whose client has not connected, for servers named so.
local function shell_of(text)
  local sh = shells.new({ connect = { servers = text } }).shell
  sh:use(nil)
  return sh
end

describe("the servers of an ensemble", function()
  it("are those that the client was given, where it is one server", function()
    local server = zkserver.shared()
    assert.same({ server.connect_string }, servers.find(shell_of(server.connect_string)))
    assert.same({ "memory:" }, servers.find(shell_of("memory:")))
  end)

  it("are also those that the ensemble lists beside them", function()
    local conf = "clientPort=2181\nserverId=1\nmembership: \n%s\nversion=0"
    for _, case in ipairs({
      { "server.1=a:1:2;2181\nserver.2=b:1:2:participant;0.0.0.0:2182\nserver.3=c:1:2;c2:2183", "b:2182 c2:2183" },
      { "server.1=a:1:2:participant\nserver.2=b:1:2:participant\nserver.3=c:1:2:observer", "b:2181 c:2181" },
      { "server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4", "" }, -- where clients connect cannot be told
    }) do
      local server = speakers.start({ conf = conf:format(case[1]) })
      local list = servers.find(shell_of(server.endpoint))
      assert.equal(server.endpoint, table.remove(list, 1))
      assert.equal(case[2], table.concat(list, " "))
      server:stop()
    end
  end)

  it("are no more than an ensemble can have, whatever a server says", function()
    local list = {}
    for i = 1, 1000 do
      list[i] = ("server.%d=h%d:2888:3888:participant;2181\n"):format(i, i)
    end
    local server = speakers.start({ conf = "serverId=1\n" .. table.concat(list) })
    assert.equal(255, #servers.find(shell_of(server.endpoint)))
    server:stop()
  end)

  it("are in a network, whatever a server says: others would be started here", function()
    local place = os.tmpname()
    os.remove(place)
    for _, member in ipairs({ "h:1:2;local:" .. place .. ":1", "h:1:2;memory::1", "local:1:2", "memory:1:2" }) do
      local server = speakers.start({
        conf = "clientPort=1\nserverId=1\nserver.2=" .. member .. "\nserver.3=c:1:2;3\n" })
      assert.same({ server.endpoint, "c:3" }, servers.find(shell_of(server.endpoint)))
      server:stop()
    end
  end)

  it("are asked at the same time, so that one that hangs delays nobody", function()
    local server, silent = zkserver.shared(), speakers.start({ srvr = false })
    local began = zk.now()
    local endpoints = { silent.endpoint, server.connect_string, "127.0.0.1:" .. apache.unused_port(),
      "nobody.invalid:2181" }
    for i = 5, 24 do
      endpoints[i] = silent.endpoint
    end
    local answers = servers.ask(zk.runtime, endpoints, "srvr", 2)
    assert.is_true(zk.now() - began < 30) -- one after the other takes longer
    assert.equal("TIMEOUT", answers[1].code)
    assert.matches("^Zookeeper version", answers[2].text)
    assert.same({ "NOTCONNECTED", "NOTCONNECTED" }, { answers[3].code, answers[4].code })
    silent:stop()
  end)
end)
