--- Barriers, countdowns and partitions that a running program of the last release shares with the current library.
local assert = require("luassert")
local program = require("support.program")
local zk = require("zklua")

local OLD = [[
  local c = assert(zk.connect({ id = "old" }))
  assert(c:barrier("/b", { parties = 2 }):wait(100))
  assert(c:countdown("/c", { count = 2 }):report())
  assert(c:countdown("/c", { count = 2 }):wait(100))
  local partition = c:partition("/p", { "a", "b", "c", "d" }, { settle = 0 })
  assert(partition:each(function() end))]]

---@param old string  the release's executable
---@param servers string
---@param processes tests.Program[]  gets the process, which the caller ends
return function(old, servers, processes)
  local function members(zklua, path)
    return program.run({ zklua, "-s", servers, "-e", [[
      local found = assert(assert(zk.connect()):inspect(arg[1]))
      for _, one in ipairs(found[1].holders) do
        io.write(#found, " ", found[1].kind, " ", one.id, "\n")
      end]], path }).stdout
  end
  zk.test(function()
    local warnings = {}
    local c = assert(zk.connect(servers, { id = "new", log = function(level, text)
      warnings[#warnings + 1] = level == "warning" and text or nil
    end }))
    local barrier = c:barrier("/b", { parties = 2 })
    local entering = zk.spawn(barrier.enter, barrier)
    repeat assert(zk.sleep(0.01)) until (c:children("/b") or {})[1]
    assert.equal("1 barrier new\n", members(old, "/b"))
    processes[#processes + 1] = program.start({ old, "-s", servers, "-e", OLD })
    assert.same({ true, true }, { entering:wait() })
    assert(barrier:leave())
    local countdown = c:countdown("/c", { count = 2 })
    assert(countdown:report() and countdown:wait())

    local partition = c:partition("/p", { "a", "b", "c", "d" }, { settle = 0, weight = 3 })
    zk.spawn(partition.each, partition, function() end)
    repeat assert(zk.sleep(0.01)) until #partition:mine() == 3 and #(c:children("/p/members") or {}) == 2
    for _, zklua in ipairs({ old, program.zklua() }) do
      assert.equal("1 partition new\n1 partition old\n", members(zklua, "/p"))
    end
    assert.same({}, warnings)
    assert.equal("", processes[#processes].stderr)
  end, { timeout = 120 })()
end
