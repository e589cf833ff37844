--- The findings of `preflight`, and its verdict.
local sorted_keys = require "zklua.base.sorted_keys"

local M = {}

---@alias zklua.preflight.Outcome "applied"|"ignored"|"ok"|"info"|"warning"|"accepted"|"differs"|"unsafe"|"refused"

--- In the order of the output: what needs action comes last, next to the verdict.
---@type zklua.preflight.Outcome[]
M.OUTCOMES = { "applied", "ignored", "ok", "info", "warning", "accepted", "differs", "unsafe", "refused" }

local ACCEPTABLE = { differs = true, unsafe = true }

---@class zklua.preflight.Finding
---@field outcome zklua.preflight.Outcome
---@field check string        the name of a check or of a setting; --accept takes it
---@field what string|nil
---@field advice string|nil
---@field value string|nil    of a setting, unless it may be secret
---@field where string|nil    "zoo.cfg:3", the origin of a JVM flag, or a server
---@field setting boolean|nil `check` names a setting

---@class zklua.preflight.Report
---@field private accepted table<string, boolean>
---@field private findings zklua.preflight.Finding[]
local Report = {}
Report.__index = Report

---@param accept string|nil  names of findings, separated by commas
---@return zklua.preflight.Report
function M.new(accept)
  local accepted = {}
  for name in (accept or ""):gmatch("[^,%s]+") do
    accepted[name] = true
  end
  return setmetatable({ accepted = accepted, findings = {} }, Report)
end

---@param finding zklua.preflight.Finding
function Report:insert(finding)
  if ACCEPTABLE[finding.outcome] and self.accepted[finding.check] then
    finding.outcome = "accepted"
  end
  self.findings[#self.findings + 1] = finding
end

---@param outcome zklua.preflight.Outcome
---@param check string
---@param what string
---@param advice string|nil
---@param where string|nil
function Report:add(outcome, check, what, advice, where)
  self:insert({ outcome = outcome, check = check, what = what, advice = advice, where = where })
end

--- Returns the finding of a setting that Apache ZooKeeper and zklua both apply, or nil.
---@param name string  without the prefix "zookeeper."
---@return zklua.preflight.Finding|nil finding
---@return integer|nil index
function Report:find_applied(name)
  for index, finding in ipairs(self.findings) do
    if finding.setting and finding.outcome == "applied" and finding.check:gsub("^zookeeper%.", "") == name then
      return finding, index
    end
  end
end

--- Changes an applied setting to `differs`, for a reason that the configuration alone does not show.
---@param name string
---@param what string
---@param advice string
function Report:mark_differs(name, what, advice)
  local finding, index = self:find_applied(name)
  if finding then
    table.remove(self.findings, index)
    finding.outcome, finding.what, finding.advice = "differs", what, advice
    self:insert(finding)
  end
end

--- Reports the names in --accept that changed no finding, such as misspelled ones.
function Report:add_unused_accepts()
  local used = {}
  for _, finding in ipairs(self.findings) do
    used[finding.check] = used[finding.check] or finding.outcome == "accepted"
  end
  for _, name in ipairs(sorted_keys(self.accepted)) do
    if not used[name] then
      self:add("info", "accept", "no `differs` or `unsafe` finding is named " .. name)
    end
  end
end

---@return zklua.preflight.Finding[] findings  sorted by outcome
---@return table<zklua.preflight.Outcome, integer> counts
function Report:sorted()
  local sorted, counts = {}, {}
  for _, outcome in ipairs(M.OUTCOMES) do
    counts[outcome] = 0
    for _, finding in ipairs(self.findings) do
      if finding.outcome == outcome then
        sorted[#sorted + 1], counts[outcome] = finding, counts[outcome] + 1
      end
    end
  end
  return sorted, counts
end

--- Returns "1 node" or "2 nodes".
---@param count number
---@param noun string
---@return string
function M.plural(count, noun)
  return ("%.0f %s%s"):format(count, noun, count == 1 and "" or "s")
end

return M
