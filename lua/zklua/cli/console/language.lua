--- One prompt, two languages: which of them a line is in, and Lua as a console takes it.
local lasting = require "zklua.cli.console.lasting"
local typed_line = require "zklua.cli.shell.typed"

local M = {}

local KEYWORDS = {}
for word in ([[and break do else elseif end false for function goto if in local nil not or repeat
  return then true until while]]):gmatch("%a+") do
  KEYWORDS[word] = true
end

-- What behind a word says that the word is a variable: `get(`, `get.x`, `get, set =`, `get = 1`.
local function looks_like_lua(rest)
  return rest:find("^[%(%.:=,%[]") ~= nil or rest:find("^%s+=") ~= nil or rest:find("^%s*%(") ~= nil
end

--- "verb" or "lua", and what the line says in it. `=expression` is always Lua, `!verb` never.
---@param line string
---@param is_verb fun(name: string): any
---@return "verb"|"lua", string
function M.of(line, is_verb)
  local text = line:match("^%s*(.*\\ )%s*$") or line:match("^%s*(.*%S)") or "" -- an escaped space is data
  if text:sub(1, 2):find("^#%s?$") then
    return "verb", text -- a comment; #list is Lua
  elseif text:sub(1, 1) == "=" then
    return "lua", "return " .. text:sub(2)
  elseif text:sub(1, 1) == "!" then
    return "verb", text:sub(2)
  end
  local typed = text:match("^zklua%s+(%S.*)$") -- a line for a shell, from one of our pages
  if typed and is_verb(typed:match("^%S+")) then
    return "verb", typed
  end
  local name, rest = text:match("^([%a_?][%w_%-]*)(.*)$")
  if name and not KEYWORDS[name] and not looks_like_lua(rest) and is_verb(name) then
    return "verb", text
  end
  return "lua", text
end

--- The words of a verb's line; nil while a quote is open: more lines belong to it; or nil and what is wrong.
M.words = typed_line.words

--- A function of Lua's text; or nil, false where more lines belong to it; or nil and what is wrong.
---@param text string
---@param variables table
---@return function|nil, string|false|nil
function M.compile(text, variables)
  -- A <close> variable prevents a tail call, so an error handler can still see the line's variables.
  local chunk = load("local _zklua_ <close> = nil return " .. text, "=line", "t", variables)
  if chunk then
    return chunk
  end
  local message
  chunk, message = load(lasting.rewrite(text), "=line", "t", variables)
  if chunk then
    return chunk
  end
  return nil, not message:find("<eof>'?$") and message
end

--- The word that was meant as a verb and is none, in a line that is no sensible Lua.
---@param text string
---@param is_defined fun(name: string): boolean
---@return string|nil
function M.misspelt(text, is_defined)
  local name, rest = text:match("^([%a_][%w_%-]*)(.*)$")
  if not name or KEYWORDS[name] or is_defined(name) then
    return nil
  end
  local word = rest:match("^%s+(%S*)")
  if rest == "" or word and word:find("^[/%-\"'%w]") and not KEYWORDS[word] and #word > 0
    and not (word == "-" or word == "/") then
    return name
  end
end

return M
