--- Warns about options before a command, a script or -e that have no effect there. shell/no_effect.lua covers the
--- options of commands.
local M = {}

-- The options that only commands obey, as fields of the plan. --literal is not among them: paths in Lua are literal.
local FOR_COMMANDS = {
  { "json", "--json" }, { "compat", "--compat" }, { "no_writes", "--readonly" }, { "no_newline", "-n" },
}

-- Code without any of these cannot read its arguments, or load other code that does.
local READS_ARGUMENTS = { "arg", "...", "require", "dofile", "load", "_G", "_ENV", "debug" }

---@param code string
---@return boolean
local function may_read_arguments(code)
  for _, text in ipairs(READS_ARGUMENTS) do
    if code:find(text, 1, true) then
      return true
    end
  end
  return false
end

--- Call it after `plan.action` is final: "console" means the one on a terminal.
---@param plan zklua.CommandLine
---@param warn fun(text: string)
function M.check(plan, warn)
  for _, text in ipairs(plan.warnings or {}) do
    warn(text)
  end
  if plan.action == "console" and plan.no_newline then
    warn("-n has no effect in the console")
  elseif plan.action == "script" or plan.action == "code" then
    for _, option in ipairs(FOR_COMMANDS) do
      if plan[option[1]] then
        warn(option[2] .. " has no effect on Lua code: it applies only to commands")
      end
    end
  end
  if plan.action == "code" and plan.arguments[1] and not may_read_arguments(plan.code) then
    warn("the arguments after -e CODE have no effect: they are not run, and CODE does not read `arg`")
  end
end

return M
