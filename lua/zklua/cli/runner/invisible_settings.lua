--- Warns about invisible characters in zklua's own options and settings.
local connect_string = require "zklua.session.connect_string"
local invisible = require "zklua.cli.shell.invisible"
local servers = require "zklua.session.servers"
local uv = require "luv"

local M = {}

-- Options whose value is code, or is checked where it is used.
local CHECKED_ELSEWHERE = { ["-e"] = true, ["--auth"] = true, ["-s"] = true, ["-server"] = true, ["--server"] = true }

--- Warns about the options before a command, or about all words if they were not understood.
---@param words string[]
---@param plan zklua.CommandLine|nil
---@param warn fun(text: string|nil)
function M.options(words, plan, warn)
  for i = 1, plan and (plan.own_words or 0) or #words do
    if not CHECKED_ELSEWHERE[words[i - 1]] and not (plan and words[i]:find("^%-%-server=")) then
      warn(invisible.warning("argument " .. i, words[i], plan and ""))
    end
  end
  warn(plan and plan.file and invisible.warning("the script's name", plan.file, "/"))
end

-- Returns a warning about the address of the servers. Spaces that its parser removes do not count.
local function servers_warning(given, machine)
  local address, origin = servers.find(given, machine)
  if type(address) ~= "string" then
    return nil
  end
  local place = connect_string.parse(address, machine)
  local what = (given or not origin) and "the server address" or "the server address in " .. origin
  return invisible.warning(what, place and table.concat(place.endpoints, ",") .. (place.chroot or "") or address, "/")
end

-- Calls `warn` for the quoted values of a JAAS file.
local function check_jaas(name, warn)
  local file = io.open(name, "rb")
  local text = file and file:read("*a") or ""
  if file then
    file:close()
  end
  for option, value in text:gmatch('([%w_]+)%s*=%s*"([^"\n]*)"') do
    warn(invisible.warning(("the %s in %s"):format(option, name), value, ""))
  end
end

--- Warns about the servers and the SASL credentials of the command line, the environment and rc.lua. Their other
--- mistakes are reported when a client connects.
---@param given string|nil  the value of -s
---@param machine table|nil  a scheduler's
---@param warn fun(text: string|nil)
function M.settings(given, machine, warn)
  warn(servers_warning(given, machine))
  local is_valid, sasl = pcall(servers.options, "sasl", machine)
  sasl = is_valid and sasl or {}
  for _, name in ipairs({ "user", "password", "principal", "keytab", "jaas" }) do
    warn(invisible.warning("the SASL " .. name, sasl[name] or "", ""))
  end
  if sasl.jaas and (uv.fs_stat(sasl.jaas) or {}).type == "file" then -- a pipe can be read only once
    check_jaas(sasl.jaas, warn)
  end
end

return M
