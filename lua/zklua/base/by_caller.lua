--- The library's own third value of the option `repeatable`: the caller resolves a lost reply itself, or ignores it.
---
--- The write is sent once and without a proof, as with false. But its CONNECTIONLOSS never reaches the program, so the
--- session need not wait for its reply before it leaves a silent server.
---
--- `check.options` does not check a table with this value, so it must have no unchecked option of the program.
---@type any
local by_caller = {}

return by_caller
