-- Commands with default settings on a real ensemble of three, one of which is stopped.
local apache = require("support.apache")
local Processes = require("c.ensemble.processes")
local program = require("support.program")

local ALL = { 1, 2, 3 }
local PATIENCE = 16 -- seconds; less than a client needs to give up on a connection without another server's answer

-- The words before and after the path.
local HOLDERS = { { { "lock" } }, { { "elect" } }, { { "semaphore" }, "2" }, { { "once" } }, { { "queue", "take" } } }

describe("with a stopped server #once #slow", function()
  local ensemble, leader, started

  local function start(...)
    local list = ("%s,%s,%s"):format(ensemble:address(1), ensemble:address(2), ensemble:address(3))
    started[#started + 1] = program.start({ program.zklua(), "-s", list, ... }, { stdin = true })
    return started[#started]
  end

  local function count_sessions(id)
    ensemble:srvr(id) -- reads the logs
    return select(2, (apache.four_letter({ port = ensemble.ports[id] }, "cons") or ""):gsub("to=30000", ""))
  end

  -- Starts a command that runs until the file `release` exists.
  local function start_holder(holder, path)
    local words = { (table.unpack or unpack)(holder[1]) }
    words[#words + 1] = path
    words[#words + 1] = holder[2]
    for _, word in ipairs({ "--", "sh", "-c", 'echo started; until [ -e "$0" ]; do sleep 0.2; done',
      ensemble.directory .. "/release" }) do
      words[#words + 1] = word
    end
    start((table.unpack or unpack)(words)):says("started")
  end

  before_each(function()
    ensemble, started = Processes.new("syncLimit=6\nmaxSessionTimeout=30000"), {}
    for id in ipairs(ALL) do
      ensemble:start(id, ALL)
    end
    leader = ensemble:leader(ALL)
  end)

  after_each(function()
    require("support.file").write(ensemble.directory .. "/release", "")
    for _, process in ipairs(started) do
      if not process.code then
        process:kill("sigkill")
      end
      process:finish()
    end
    ensemble:close()
  end)

  for _, role in ipairs({ "follower", "leader" }) do
    it("commands keep what they hold when it is their " .. role, function()
      local victim = role == "leader" and leader or leader % 3 + 1
      for _, holder in ipairs(HOLDERS) do
        local before = count_sessions(victim)
        repeat -- each picks a server at random
          local path = "/held" .. #started
          if holder[1][1] == "queue" then
            assert.equal(0, ensemble:run(victim % 3 + 1, "queue", "put", path, "item").code)
          end
          start_holder(holder, path)
        until count_sessions(victim) > before
      end
      ensemble.running[victim]:kill("sigstop")
      assert(apache.wait_for(PATIENCE, function()
        return count_sessions(victim % 3 + 1) + count_sessions((victim + 1) % 3 + 1) >= #started
      end), "the sessions have not moved")
      require("support.file").write(ensemble.directory .. "/release", "")
      for _, process in ipairs(started) do
        local result = process:finish()
        assert.same({ 0, 0, "started\n" }, { result.code, result.signal, result.stdout }, result.stderr)
      end
    end)
  end

  it("new commands pass it, whichever server they try first", function()
    ensemble.running[leader % 3 + 1]:kill("sigstop")
    for i = 1, 5 do
      start("get", "/zookeeper")
      start("lock", "-n", "/n" .. i, "--", "true")
      start("lock", "-w", "0.1", "/w" .. i, "--", "true")
    end
    for _, process in ipairs(started) do
      local result = process:finish()
      assert.equal(0, result.code, result.stderr)
    end
  end)
end)
