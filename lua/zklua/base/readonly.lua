--- The executable's flag --readonly. It belongs to the process and not to a runtime, because a script can create
--- more runtimes, as zklua.cqueues does. A simulated process has its own copy of this module.

---@class zklua.Readonly
---@field is_set boolean  every new session rejects writes with READONLY
return { is_set = false }
