--- What is shown in grey behind a half-typed line: the rest of the verb's usage.
local compat = require "zklua.base.compat"
local completion = require "zklua.cli.shell.completion"
local verbs = require "zklua.cli.shell.verb"
local words = require "zklua.cli.shell.words"

local M = {}

--- The rest of the usage behind what was typed, or nil.
---@param line string  of a verb
---@param find fun(name: string): table|nil
---@return string|nil
function M.of(line, find)
  local list = words.split(line)
  local last = list[#list]
  local verb = list[1] and find(list[1].text)
  if not verb or #list == 1 and last.to == #line or last.quote then
    return nil
  end
  local texts = {}
  for i = 2, #list do
    texts[i - 1] = list[i].text
  end
  local argument, place, is_more = completion.next_argument(verb, texts)
  local rest = {
    options = #list == 1 and verb.options or nil,
    arguments = argument and not is_more and { compat.unpack(verb.arguments, place) } or {},
  }
  local usage = verbs.usage("", rest):gsub("^ ", "")
  return usage ~= "" and (last.to == #line and " " or "") .. usage or nil
end

return M
