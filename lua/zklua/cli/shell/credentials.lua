--- Passwords from where nobody else sees them: the arguments of a program are shown to everybody on
--- the machine.
local core = require "zklua.core"
local home = require "zklua.cli.shell.home"
local invisible = require "zklua.cli.shell.invisible"

local M = {}

local SIZE_MAX = 1024 * 1024 -- bytes of a password file

--- The first line of a file that is neither blank nor a comment, as the server has them among its users. The file is
--- not for everybody to read. Or nil, message, "USAGE".
---@param name string
---@return string|nil, string|nil, string|nil
function M.read_file(name)
  local is_private, why = core.is_private(home(name))
  if not is_private then
    return nil, why, "USAGE"
  end
  local text, problem = core.read_input(home(name), SIZE_MAX)
  if text then
    text, problem = core.saved_text(text)
  end
  problem = problem or text:find("\0", 1, true) and "it has a NUL byte, as UTF-16 does; save it as UTF-8"
  if problem then
    return nil, ("%s: %s"):format(name, problem), "USAGE"
  end
  for line in text:gmatch("[^\r\n]+") do
    if line:find("^[^#]") and line:find("%S") then
      return line
    end
  end
  return nil, name .. " contains no credentials; expected a line such as digest:user:password", "USAGE"
end

--- Returns the credentials that an ID from a file stands for. Trailing spaces may be part of a digest password, or left
--- by an editor, so both forms are sent. A server that refuses the second still admits the client.
---@param scheme string
---@param id string
---@return string[][]
function M.of_saved(scheme, id)
  local trimmed = id:match("^.*[^ \t\r]") or id
  if scheme == "ensemble" or trimmed == id then
    return { { scheme, trimmed } }
  end
  return { { scheme, id }, scheme == "digest" and { scheme, trimmed, _optional = true } or nil }
end

-- Appends the credentials of "scheme:id", which may be @FILE, to the list. Returns nil, or what is wrong.
local function append(list, text, origin, warn)
  local is_file, message = text:sub(1, 1) == "@", nil
  warn(invisible.warning(origin, text, ":"))
  if is_file then
    origin = ("%s: the line in %s"):format(origin, text:sub(2))
    text, message = M.read_file(text:sub(2))
    if not text then
      return message
    end
    warn(invisible.warning(origin, text:find("^ensemble:") and text:match("^.*[^ \t\r]") or text, ":"))
  end
  local scheme, id = text:match("^([^:]+):(.*)$")
  if not scheme then -- the text may be a password
    return "invalid credentials: expected SCHEME:ID, such as digest:USER:PASSWORD"
  end
  for _, credential in ipairs(is_file and M.of_saved(scheme, id) or { { scheme, id } }) do
    list[#list + 1] = credential
  end
end

local PUBLIC = "--auth: other users of this host can read command-line arguments; use --auth @FILE or "
  .. "ZKLUA_AUTH instead"

--- Who the line and the environment say we are, as `auth` of zk.connect; or nil and what is wrong.
--- There may be something to say beside the list, too.
---@param variable string|nil  ZKLUA_AUTH: an identity a line
---@param options string[]|nil  what --auth was given
---@param warn fun(text: string|nil)  gets the warnings about invisible characters
---@return string[][]|nil, string|nil
function M.collect(variable, options, warn)
  local list, warning = {}, nil
  for line in (variable or ""):gmatch("[^\r\n]+") do
    local message = append(list, line, "ZKLUA_AUTH", warn)
    if message then
      return nil, "ZKLUA_AUTH: " .. message
    end
  end
  for _, text in ipairs(options or {}) do
    local message = append(list, text, "--auth", warn)
    if message then
      return nil, "--auth: " .. message
    end
    warning = text:sub(1, 1) ~= "@" and PUBLIC or warning
  end
  return list, warning
end

return M
