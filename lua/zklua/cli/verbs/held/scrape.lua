--- `--prometheus`: runs a listing, and prints its records as the metrics of gauges.lua.
---
--- The listing gets a shell of its own, as in view.lua, which collects the records and notices a PATH without any.
local sorted_keys = require "zklua.base.sorted_keys"

local UNKNOWN = "the result is incomplete: %s of %s is unknown, because of an ACL or a limit; see `help %s`"

local M = {}

--- Returns the declaration of the option.
---@param requires string|nil  the option without which the command is no listing
---@return table
function M.option(requires)
  return { "--prometheus", "print metrics for node_exporter's textfile collector", requires = requires,
    overridden_by = { "--watch", "--break", "--appoint" },
    only = { "without --json", function(args, sh) return not (args.json or sh.json) end } }
end

--- For `help`.
M.DETAILS = [[
--prometheus prints the metrics in docs/operating/monitoring.md. If the result is incomplete,
`scrape_success` is 0, unknown values are left out, and the exit status is not 0.]]

-- Adds a gauge to the page, with one sample for each path. Returns the first path whose value is unknown.
---@param page table
---@param name string
---@param gauge zklua.held.Gauge
---@param records table<string, table<string, table>>  by path and dialect
---@return string|nil
local function add(page, name, gauge, records)
  local unknown
  page:family(name, "gauge", gauge[2])
  for _, path in ipairs(sorted_keys(records)) do
    local total = 0 ---@type number|false|nil
    for _, record in pairs(records[path]) do
      local value = gauge[3](record)
      total = total and value and (gauge.adds and total + value or math.max(total, value))
    end
    if total then
      page:sample(total, { "path", path })
    end
    unknown = unknown or total == nil and path or nil
  end
  return unknown
end

--- Runs list(sh, sh.args), and prints the metrics after it has ended, also if it has failed.
---@param sh zklua.Shell
---@param listing string  a key of gauges.lua
---@param words string[]  the PATH arguments
---@param list fun(sh: zklua.Shell, args: table): true|nil, string|nil, string|nil
---@return true|nil, string|nil message, string|nil code
function M.run(sh, listing, words, list)
  local gauges, prometheus = require "zklua.cli.verbs.held.gauges", require "zklua.session.prometheus"
  local of, records, searched, count = gauges[listing], {}, {}, 0
  for _, word in ipairs(words[1] and words or { "." }) do
    searched[sh:path(word)] = { {} } -- one empty record, for the two gauges of the search itself
  end
  local here = setmetatable({ json = true }, { __index = sh })
  function here.emit(_, record)
    count = count + 1
    if of.has(record) then
      records[record.path] = records[record.path] or {}
      records[record.path][record.by or ""] = record
    end
  end
  function here.note(_, text, is_problem) -- cron would mail advice and "nothing found" every minute
    sh:note(is_problem and text or "", true)
  end
  function here.each(_, targets, visit)
    return sh.each(here, targets, function(client, path)
      local before = count
      local ok, message, code = visit(client, path)
      if ok and count == before and searched[path] and path ~= "/" then
        local record
        record, message, code = of.empty(client, path)
        ok, records[path] = record ~= nil or nil, record and { [""] = record } or nil
      end
      return ok, message, code
    end)
  end
  local ok, message, code = list(here, sh.args)
  local page, prefix = prometheus.page(), "zklua_" .. listing .. "_"
  for i = 1, #of do
    local gauge = of[i]
    local unknown = add(page, prefix .. gauge[1], gauge, records)
    if ok and unknown then
      ok, message, code = nil, UNKNOWN:format(prefix .. gauge[1], unknown, listing), "LIMIT"
    end
  end
  local now = os.time()
  add(page, prefix .. "scrape_success", { "", "1 if the search was complete.", function() return ok and 1 or 0 end },
    searched)
  add(page, prefix .. "scrape_timestamp_seconds", { "", "When the search ended.", function() return now end }, searched)
  sh:write(table.concat(page, "\n") .. "\n")
  return ok, message, code
end

return M
