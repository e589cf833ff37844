-- Caches, live values and discovery in a program that does not run the event loop. The cases are in reader.lua. They
-- mostly sleep, so they all run at the same time.
local program = require("support.program")
local zkserver = require("support.zkserver")

local LUA = rawget(_G, "jit") and "luajit" or "lua5.4"
local BOTH, PLAIN, CQUEUES = { "zklua", "zklua.cqueues" }, { "zklua" }, { "zklua.cqueues" }

local CASES = {
  { "cache", BOTH, "sees changes in a cache" },
  { "live", PLAIN, "sees changes of a live value, and still gets them from wait" },
  { "unseen", BOTH, "gets a change from wait unless it has had the data" },
  { "unseen_in_task", PLAIN, "wakes a waiting task once for a change" },
  { "pair", BOTH, "sees changes in data and stat, each pair of one revision" },
  { "pair_busy", PLAIN, "sees such pairs in a loop that never blocks" },
  { "pair_blocked", PLAIN, "sees such pairs with a blocking call between the two reads" },
  { "pair_after_stray", PLAIN, "sees such pairs after a single read of one field" },
  { "pair_across_rounds", PLAIN, "sees changes if it blocks only between data and stat" },
  { "pair_after_wait", PLAIN, "begins a new pair after a wait" },
  { "lost_update", BOTH, "gets no version that is newer than its data" },
  { "hidden", PLAIN, "gets a change from wait that the fields do not show yet" },
  { "pair_of_two_values", PLAIN, "keeps the pairs of two live values through one blocking call" },
  { "get", PLAIN, "gets the data and the stat of one revision from get" },
  { "settings", PLAIN, "sees settings through a live value, and through each when it pauses" },
  { "pick", PLAIN, "no longer picks an instance that was removed" },
  { "pending", PLAIN, "finds a cache stale until a change is applied" },
  { "task", BOTH, "sees changes in a task that blocks the loop, and runs no other task" },
  { "order", PLAIN, "runs what a task's reads have postponed before a later task" },
  { "in_callback", PLAIN, "sees changes in a luv callback" },
  { "idle", BOTH, "finds an unchanged cache fresh" },
  { "after_block", PLAIN, "finds an unchanged cache fresh after a task has blocked" },
  { "pairs", PLAIN, "sees no change during pairs, and sees it after a break" },
  { "children", PLAIN, "sees no change during a loop over children" },
  { "numeric", PLAIN, "sees no change during a numeric for over children" },
  { "callbacks", BOTH, "runs tasks and watch functions only at its next wait, in order" },
  { "luv", BOTH, "runs none of its own luv callbacks" },
  { "limit", PLAIN, "finds a cache stale when too many tasks wait" },
  { "heartbeats", PLAIN, "sends heartbeats" },
  { "expiry", BOTH, "recovers from a session expiry" },
  { "expiry_with_timer", PLAIN, "finds a cache stale if reconnecting would run its luv timer" },
  { "expiry_in_task", PLAIN, "leaves reconnecting to the next wait of a task" },
  { "max_block_with_timer", PLAIN, "keeps its lock with max_block if reads cannot reconnect" },
  { "max_block_never_waits", BOTH, "is warned once that a task with max_block sees no change" },
  { "max_block_pauses", BOTH, "sees the change without that warning if it pauses" },
  { "max_block_long_call", BOTH, "is not warned of one long blocking call" },
  { "controller", CQUEUES, "sees changes in a coroutine that blocks its controller" },
}

local function start(case, module, server)
  local paths = ("package.path, package.cpath = %q, %q"):format(package.path, package.cpath)
  return program.start({ LUA, "-e", paths, "tests/interop/hosts/reader.lua", case, module, server.connect_string,
    program.zklua() }, { stdin = true })
end

local function assert_passes(process)
  local result = process:finish()
  assert.same({ "ok", 0, 0 }, { result.stdout:match("(%a*)\n$"), result.code, result.signal }, result.stderr)
  return result
end

describe("a program that only reads", function()
  local server
  local processes = {}

  setup(function()
    server = zkserver.start({ tick_time = 250 })
    for _, case in ipairs(CASES) do
      for _, module in ipairs(case[2]) do
        processes[case[1] .. module] = start(case[1], module, server)
      end
    end
  end)

  teardown(function()
    for _, process in pairs(processes) do
      process:kill("sigkill")
    end
    server:stop()
  end)

  it("recovers from a restart of its server", function()
    local own = zkserver.start()
    finally(function() own:stop() end)
    local process = start("restart", "zklua", own)
    process:says("ready")
    own:kill()
    process:says("stale")
    own:restart()
    process.input:write("\n")
    assert_passes(process)
  end)

  it("keeps its lock and sees changes with max_block", function()
    local own = zkserver.start()
    finally(function() own:stop() end)
    local process = start("max_block", "zklua", own)
    process:says("pause")
    own:pause()
    process.input:write("\n")
    process:says("resume")
    own:resume()
    assert_passes(process)
  end)

  for _, case in ipairs(CASES) do
    for _, module in ipairs(case[2]) do
      it(("%s (%s)"):format(case[3], module), function()
        local result = assert_passes(processes[case[1] .. module])
        assert.equal(case[1] == "limit", result.stderr:find("10000 tasks and callbacks wait", 1, true) ~= nil)
        if case[1] ~= "max_block_with_timer" then -- which is warned on a busy machine
          assert.equal(case[1] == "max_block_never_waits" and 1 or 0,
            select(2, result.stderr:gsub("with max_block[^\n]*call zk.pause", "")), result.stderr)
        end
      end)
    end
  end
end)
