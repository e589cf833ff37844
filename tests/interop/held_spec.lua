-- kazoo and Curator at a zklua follower, while the leader of three real servers is killed.
local java = require("support.java")
local processes = require("c.ensemble.processes")
local program = require("support.program")
local uv = require("luv")

local ALL = { 1, 2, 3 }
local CLIENTS = {
  { "/usr/bin/python3", "tests/interop/peers/kazoo_held.py" },
  { "java", "-Xmx96m", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
    "-cp", java.class_path("slf4j-simple slf4j-api guava netty-all snappy-java metrics-core curator-client "
      .. "curator-framework curator-recipes"), "tests/interop/peers/CuratorHeld.java" },
}

local function start_client(command, address)
  local argv = {}
  for i, word in ipairs(command) do
    argv[i] = word
  end
  argv[#argv + 1], argv[#argv + 2] = address, "/watched"
  return program.start(argv, { stdin = true })
end

describe("clients of a follower stay connected when the leader is killed #slow #once", function()
  for _, case in ipairs({
    { name = "and the follower follows the next", at = 1, apache = {} },
    { name = "and the follower leads next", at = 2, apache = {} },
    { name = "with Apache ZooKeeper as the leader before and after", at = 1, apache = { [2] = true, [3] = true } },
  }) do
    it(case.name, function()
      -- Held connections are closed after a tick without a leader, which has to suffice for a busy JVM.
      local all, clients = processes.new("tickTime=15000"), {}
      finally(function()
        for _, client in ipairs(clients) do
          client:kill("sigkill")
          client:finish()
        end
        all:close()
      end)
      local function start(id)
        all:start(id, ALL, { apache = case.apache[id] and java.REFERENCE })
      end
      start(3)
      start(2)
      assert.equal(3, all:leader({ 2, 3 }))
      start(1)
      all:leader(ALL)
      assert.equal(0, all:run(3, "create", "/watched", "old").code)
      for i, command in ipairs(CLIENTS) do
        clients[i] = start_client(command, all:address(case.at))
        clients[i]:says("data old")
      end
      assert.equal(0, all:run(2, "sync", "/").code) -- with equal logs, the higher id wins

      all:stop(3, "sigkill")
      for i, client in ipairs(clients) do
        uv.write(client.input, "/during-" .. i .. "\n")
      end
      assert.equal(2, all:leader({ 1, 2 }))
      assert.equal(0, all:run(2, "set", "/watched", "new").code)
      for i, client in ipairs(clients) do
        client:says("created /during")
        client:says("data new")
        uv.write(client.input, "/after-" .. i .. "\n")
        client:says("created /after")
        assert.equal(1, select(2, client.stdout:gsub("state ", "")), client.stdout)
      end
    end)
  end
end)
