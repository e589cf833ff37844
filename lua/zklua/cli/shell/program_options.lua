--- The arguments of the executable that come before a command, or instead of one, for completion. Options are declared
--- as those of a command. tests/cli/shell/completion_spec.lua compares them with the parser and the help texts.
local M = {}

--- The options before a command or script; runner/command_line.lua reads them.
M.GLOBAL = {
  { "-s --server -server SERVERS" }, { "-e CODE" }, { "-timeout MS" }, { "-r" }, { "--json" }, { "--compat" },
  { "--auth ID" }, { "--request-max SIZE" }, { "--readonly" }, { "--literal" }, { "-n" }, { "--help" }, { "--version" },
}

--- The names of the options of `zklua server`; src/main/server/server.c reads them.
M.SERVER = {
  "--audit", "--ca", "--cert", "--check", "--check-restart", "--data", "--ensemble", "--explain", "--help",
  "--history", "--history-size", "--http", "--key", "--listen", "--local", "--memory", "--open", "--password-file",
  "--port", "--salvage", "--slow", "--step", "--to-ensemble",
}

--- Whether the first argument after the options names a script, and not a command.
---@param word string
---@return boolean
function M.is_script(word)
  return word == "-" or word:find("/", 1, true) ~= nil or word:find("%.lua$") ~= nil
end

return M
