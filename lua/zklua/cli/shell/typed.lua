--- Turns a line typed in the console, a script or the web UI into a command's words. Shell syntax that these do not
--- support is rejected, because its words would be taken for paths.
local words = require "zklua.cli.shell.words"

local M = {}

local OPERATORS = { ["|"] = true, ["||"] = true, ["&&"] = true, [">"] = true, [">>"] = true, ["<"] = true }

-- Pasted from web pages or typed with a Chinese input method: no-break and ideographic space, full-width # and ;.
local LOOKALIKES = { ["\194\160"] = " ", ["\227\128\128"] = " ", ["\239\188\131"] = "#", ["\239\188\155"] = ";" }

-- Returns whether a command writes to every node that follows it, as `deleteall` does.
local function writes_many(verb)
  local first = verb and verb.arguments and verb.arguments[1]
  return first and verb.writes and first[1] == "PATH+"
end

-- Returns whether a word starts a comment in another syntax than ours.
local function starts_comment(typed, rest, follows_path)
  if typed:find("^#") or typed:find(" #") or typed:find("#$") and rest:find("%S") then
    return true
  end
  return follows_path and (typed == "//" or typed == "--" and rest:find("^%s+[^%s/'\"-]")
    or typed:find("^/%*") and rest:find("%*/$"))
end

-- Returns advice if the unquoted word `typed` was probably not meant as a path. `rest` is the line after it.
local function advice_for(typed, rest, follows_path)
  for char, ascii in pairs(LOOKALIKES) do
    typed = typed:gsub(char, ascii)
  end
  local quote = typed:match("^[^'\"]+(['\"])[^'\"]*$")
  if starts_comment(typed, rest, follows_path) then
    return "start a comment with # and a space"
  elseif typed:find("^[;&|<>]") or typed:find("^%d>") or typed:find(";$") and rest:find("%S") then
    return "write one command per line, without redirection"
  elseif quote and rest:find(quote, 1, true) then
    return "quotes group words only at the start of a word"
  end
end

-- Returns whether an unquoted word opens a JSON value, or a quote as in key="a b", that is closed later in the line.
local function is_cut(line, word)
  local after = line:match("^%b{}()", word.from) or line:match("^%b[]()", word.from)
  if after then
    return after > word.to + 1
  end
  local quote = word.text:match("[=:/](['\"])[^'\"]*$")
  return quote and select(2, word.text:gsub(quote, "")) % 2 == 1 and line:find(quote, word.to + 1, true)
end

-- For a command that stores data, returns the first word that is only the start of a value.
local function cut_value(line, list, verb)
  local takes_data = false
  for _, argument in ipairs(verb and verb.arguments or {}) do
    takes_data = takes_data or argument[1]:find("^DATA")
  end
  for _, word in ipairs(takes_data and list or {}) do
    local typed = line:sub(word.from, word.to)
    if verb.command and typed == "--" then
      break
    elseif typed == word.text and is_cut(line, word) then
      return typed
    end
  end
end

--- Returns the words of a command; nil while a quote is open; or nil and an error message.
---@param line string
---@param find (fun(name: string): table|nil)|nil  looks up a command
---@param is_last boolean|nil  no more lines can follow, so an open quote ends with this one
---@return string[]|nil, string|nil
function M.words(line, find, is_last)
  local list = words.split(line)
  local texts, follows_path = {}, false
  if list[1] and list[#list].quote and not is_last then
    return nil
  end
  local verb = list[1] and find and find(list[1].text)
  local is_guarded, cut = writes_many(verb), cut_value(line, list, verb)
  if cut then
    return nil, ("%s was not run because a space splits the value after %s: put all of it in quotes, as in "
      .. "'{\"k\": 1}'"):format(list[1].text, cut)
  end
  for i, word in ipairs(list) do
    local typed = line:sub(word.from, word.to)
    local advice = is_guarded and typed == word.text
      and advice_for(typed, line:sub(word.to + 1, list[#list].to), follows_path)
    if OPERATORS[typed] then
      return nil, ("%s is a shell operator: run `zklua %s` in a shell, or put the operator in quotes")
        :format(typed, line)
    elseif advice then
      return nil, ("%s was not run because of %s: %s. If it is a path, put all of it in quotes"):format(list[1].text,
        typed, advice)
    end
    follows_path = follows_path or i > 1 and not typed:find("^%-")
    texts[i] = word.text
  end
  return texts
end

return M
