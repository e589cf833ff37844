--- Judges the results of a release's own tests against the intended breaks of breaks.lua.
local files = require("support.file")

local outcomes = {}

---@class tests.Outcome
---@field case string  for a skipped case, the reason
---@field status "passed"|"failed"|"skipped"
---@field details string

--- Parses the output of `busted -o TAP`. Raises if busted ended early, or ran no case.
---@param output string
---@return tests.Outcome[]
function outcomes.parse(output)
  local list = {}
  for line in output:gmatch("[^\n]+") do
    local passed, failed = line:match("^ok %d+ %- (.*)"), line:match("^not ok %d+ %- (.*)")
    local skipped = passed and passed:match("^# SKIP (.*)")
    if passed or failed then
      list[#list + 1] = { case = skipped or passed or failed, details = "",
        status = skipped and "skipped" or passed and "passed" or "failed" }
    elseif list[1] and line:find("^#") then
      list[#list].details = list[#list].details .. "\n" .. line
    end
  end
  assert(list[1] and output:find(("\n1..%d\n"):format(#list), 1, true), "incomplete results:\n" .. output)
  return list
end

local function find(list, case)
  for _, one in ipairs(list) do
    if one.case == case then
      return one
    end
  end
end

--- Returns the failures that are not intended, or "".
---@param list tests.Outcome[]
---@param breaks tests.Break[]
---@return string
function outcomes.failures(list, breaks)
  local problems = {}
  for _, one in ipairs(list) do
    if one.status == "failed" and not find(breaks, one.case) then
      problems[#problems + 1] = ("failed, and is not in breaks.lua: %s%s"):format(one.case, one.details)
    end
  end
  return table.concat(problems, "\n")
end

--- Returns what is wrong with an intended break, or nil.
---@param entry tests.Break
---@param list tests.Outcome[]
---@param release { version: string, source: string }
---@param changelog string
---@return string|nil
function outcomes.problem_of(entry, list, release, changelog)
  local outcome = find(list, entry.case)
  local unreleased = changelog:match("\n## (.-)\n## " .. release.version:gsub("%.", "%%.") .. "%s") or ""
  if not pcall(files.read, release.source .. "/" .. entry.example) then
    return ("release %s has no example %s"):format(release.version, entry.example)
  elseif not outcome then
    return ("release %s has no case %q"):format(release.version, entry.case)
  elseif outcome.status ~= "failed" then
    return ("%s passes: remove it from breaks.lua"):format(entry.example)
  elseif not entry.step:find("%S") or not unreleased:gsub("%s+", " "):find(entry.step, 1, true) then
    return ("CHANGELOG.md has no upgrade step with %q above the section of %s"):format(entry.step, release.version)
  end
  return nil
end

return outcomes
