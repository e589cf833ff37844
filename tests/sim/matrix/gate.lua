--- The gate: the subject waits at one that the company has closed, then closes and opens it.
local histories = require "sim.history"

local PATH = "/app/gate"

local function company(zk, run)
  local gate = run:client(zk, "operator"):gate(PATH)
  run:persist(zk, gate.close, gate)
  zk.sleep(1.3)
  run:persist(zk, gate.open, gate)
  run.opened = #run.server.log
end

local function subject(zk, run, h)
  h.c = assert(zk.connect({ id = "subject" }))
  h.gate = h.c:gate(PATH)
  run:begin("waiting")
  local ok, _, code = h.gate:wait(run:limit())
  if not ok then
    return code
  end
  run.passed = #run.server.log
  for _, step in ipairs({ "close", "open" }) do
    run:enter("changing")
    local changed, _, failure = h.gate[step](h.gate, run:limit())
    if not changed then
      return failure
    end
    local there = histories.of(run.server).nodes[PATH] ~= nil
    if there ~= (step == "close") then
      return step .. " was not done"
    end
  end
  return "ok"
end

local function judge(_, run)
  local open
  histories.replay(run.server, function(tree, txn)
    local index = txn and txn.index - 1 or #run.server.log
    open = open or index > 0 and index <= (run.passed or 0) and tree["/app"] and not tree[PATH]
  end)
  return run.passed and not open and "it passed before the gate was open" or nil
end

local function left()
  return {}
end

local COMMON = { cancelled = "CANCELLED", timed_out = "TIMEOUT", out_of_time = "TIMEOUT",
  collected = "ok dropped" }

return {
  {
    name = "gate", subject = subject, company = company, judge = judge, left = left,
    outcomes = { waiting = COMMON, changing = COMMON },
  },
}
