--- What zkCli took before 3.5 and tutorials still print, as the options of today. Each function is
--- for the field `words` of a verb.
local verbs = require "zklua.cli.shell.verb"

local M = {}

-- Whether the word is an option whose value is the next word: "-v", or "-sv" of several.
local function takes_next(word, verb)
  if word:find("^%-%-") then
    word = word:find("=", 1, true) and "" or word
  elseif word:find("^%-%a") then
    word = "-" .. word:sub(-1)
  end
  for _, option in ipairs(verb.options or {}) do
    if option[1]:find(" %u+$") and (" " .. option[1] .. " "):find(" " .. word .. " ", 1, true) then
      return true
    end
  end
  return false
end

-- Where the arguments stand among the words.
local function arguments_in(words, verb)
  local places, i = {}, 1
  while words[i] do
    if words[i] == "--" then
      for rest = i + 1, #words do
        places[#places + 1] = rest
      end
      break
    elseif words[i]:find("^%-%D") then
      i = i + (takes_next(words[i], verb) and 1 or 0)
    else
      places[#places + 1] = i
    end
    i = i + 1
  end
  return places
end

-- The words with an option in front, and without the one that said so.
local function rewritten(words, place, ...)
  local new = { ... }
  for i, word in ipairs(words) do
    new[#new + 1] = i ~= place and word or nil
  end
  return new
end

--- The words that ask for a watch after a path.
M.WATCH = { watch = true, ["true"] = true, ["1"] = true }

--- `get /a watch` as `get -w /a`. Only behind an absolute path, since a verb takes several nodes, and
--- these are names for nodes, too.
function M.watch(words, verb)
  local places = arguments_in(words, verb)
  if #places == 2 and words[places[1]]:find("^/") and M.WATCH[words[places[2]]] then
    return rewritten(words, places[2], "-w")
  end
  return words
end

--- `set /a x 3` as `set -v 3 /a x`: the `count`-th argument is a version when it is a number and the
--- last, unless there is a `-v`.
function M.version(words, verb, count)
  local places = arguments_in(words, verb)
  local last = places[count]
  if #places == count and words[places[1]]:find("^/") and words[last]:find("^%-?%d+$")
    and not verbs.has_option(verb, words, "version") then
    return rewritten(words, last, "-v", words[last])
  end
  return words
end

return M
