--- The work that finalizers leave to a runtime.
local finalizer = require "zklua.base.finalizer"
local in_finalizer = require "zklua.base.in_finalizer"

local M = {}

--- An object for something to hold. Once it has been collected, fn() is called by the next task
--- that waits, whatever for. It must not wait itself.
function M.when_dropped(self, fn)
  return finalizer(function()
    table.insert(self.dropped, fn)
  end)
end

--- In a finalizer, leaves fn(...) to a task and returns true. For calls that use `pairs`: see base/finalizer.lua.
function M.postpones(self, fn, ...)
  return in_finalizer() and self:spawn(fn, ...) ~= nil
end

-- A finalizer may append between any two instructions, so the list is replaced, never shortened.
-- Errors, as in the child of a fork, are ignored.
function M.clean_up(self)
  local dropped = self.dropped
  self.dropped = {}
  for _, fn in ipairs(dropped) do
    pcall(fn)
  end
end

return M
