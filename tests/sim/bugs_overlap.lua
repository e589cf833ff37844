--- Seeded bugs that let a holder's work overlap with its successor's. bugs.lua describes the fields.
return {
  {
    name = "lease-never-lapses", trial = "election", from = 15,
    what = "a function gets LOST only when the client gives up its session",
    { file = "lua/zklua/contender/held/lease.lua", from = "  elseif renewal.is_silent then",
      to = "  elseif false then" },
  },
  {
    name = "grace-ignored", trial = "lock", from = 20,
    what = "a function with a grace gets LOST no earlier than one without",
    { file = "lua/zklua/contender/held/lease.lua", from = "graces.margins(self._grace,", to = "graces.margins(0," },
  },
  {
    name = "not-held-back", trial = "lock", from = 45,
    what = "a function continues after a pause, before the server has confirmed its session",
    { file = "lua/zklua/task/task.lua", from = "return self:hold_back() or woken", to = "return woken" },
  },
  {
    name = "child-unbound", trial = "lock", from = 121,
    what = "a child process is not bound to the leases around it",
    { file = "lua/zklua/task/child.lua", from = "{}, task:leases(), {}", to = "{}, {}, {}" },
  },
  {
    name = "outer-loss-hidden", trial = "once", from = 136,
    what = "a nested recipe's last write hides LOST from the enclosing function",
    { file = "lua/zklua/contender/held/final_writes.lua", from = 'scope:cancel(lease.reason, "LOST")', to = "" },
  },
}
