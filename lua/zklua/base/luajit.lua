--- A fault of LuaJIT (2.1 of January 2023, Debian 12's) that can stop a program for ever.
---
--- A compiled `pairs` loop that has to end in a way that it has not ended in before leaves its
--- machine code, to go on by recording that way. Where nothing is recorded it enters the same code
--- again, and again. That is so in finalizers, see finalizer.lua; and whenever the collector has
--- work to do, which it always has after a pause of 100 % or little more: then any loop can be the
--- last.
local compat = require "zklua.base.compat"

local PAUSE_LEAST = 110 -- per cent; it was seen up to 101

--- What to tell a program whose collector is set so; nil when all is well.
---@return string|nil
return function()
  if not compat.jit then
    return nil
  end
  local pause = collectgarbage("setpause", 200)
  collectgarbage("setpause", pause)
  return pause < PAUSE_LEAST and ('collectgarbage("setpause", %d) can make LuaJIT hang in any loop over pairs; use '
    .. '%d or more'):format(pause, PAUSE_LEAST) or nil
end
