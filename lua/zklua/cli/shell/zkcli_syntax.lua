--- Splits lines and reads options as Apache's zkCli does, for the program name zkCli.sh.
--- tests/cli/verbs/zkcli_parsing_spec.lua compares the results with zkCli itself.
local M = {}

-- Returns the word that starts exactly at `at`, with its quotes, or nil.
local function word_at(line, at)
  return line:match("^[^\"']%S*", at) or line:match('^"[^"]*"', at) or line:match("^'[^']*'", at)
end

--- Returns the words of a line. Quotes group only at the start of a word, a quote that is never closed is skipped, and
--- there are no escapes or comments.
---@param line string
---@return string[]
function M.split(line)
  local words, at = {}, 1
  while at <= #line do
    local from = line:match("^%s*()", at)
    if from > at and not word_at(line, from) then
      from = from - 1 -- zkCli's regular expression backtracks, and the space starts the word
    end
    local word = word_at(line, from)
    if word then
      words[#words + 1] = word:find("^[\"']") and word:sub(2, -2) or word
      at = line:match("^%s*()", from + #word)
    else
      at = at + 1
    end
  end
  return words
end

---@class zklua.zkcli.Option
---@field field string  the key in the command's `args`
---@field value string|nil  the kind of value that the option takes

-- Returns the options in one word as a list of { name, value }, or nil if one is unknown: -s, -sv3, -v=3, -add.
local function options_in(word, known)
  local text = word:sub(2)
  local name, value = text:match("^(.-)=(.*)$")
  if name then
    return #name == 1 and known[name] and known[name].value and { { name, value } } or nil
  elseif known[text] then
    return { { text } }
  end
  local list = {}
  for i = 1, #text do
    name = text:sub(i, i)
    if not known[name] then
      return nil
    elseif known[name].value and i < #text then
      list[i] = { name, text:sub(i + 1) }
      break
    end
    list[i] = { name }
  end
  return list
end

-- Returns whether a word can be the value of the option before it.
local function is_value(word, known)
  return word and word ~= "--" and not (word:find("^%-") and (known[word:match("^%-([^=]*)")] or known[word:sub(2, 2)]))
end

--- Separates options from arguments. Returns the options by name (true, or the first value given) and the arguments;
--- or nil and an error message.
---@param words string[]  the command's name comes first
---@param known table<string, zklua.zkcli.Option>
---@return table<string, string|true>|nil, string[]|string
function M.options(words, known)
  local given, arguments, has_ended, i = {}, {}, false, 2
  while words[i] do
    local word = words[i]
    if has_ended or not word:find("^%-.") then
      arguments[#arguments + 1] = word
    elseif word == "--" then
      has_ended = true
    else
      local list = options_in(word, known)
      if not list then
        return nil, "Unrecognized option: " .. word
      end
      for _, option in ipairs(list) do
        local name, value = option[1], option[2]
        if known[name].value and not value then
          i = i + 1
          if not is_value(words[i], known) then
            return nil, "Missing argument for option: " .. name
          end
          value = words[i]:match('^"([^"]*)"$') or words[i]
        end
        given[name] = given[name] or value or true
      end
    end
    i = i + 1
  end
  return given, arguments
end

return M
