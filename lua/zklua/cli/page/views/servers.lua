--- How each server is at this moment: what `status` tells. It needs no session, and so works when nothing else does.
local health = require "zklua.cli.page.health"
local membership = require "zklua.cli.admin.membership"
local servers = require "zklua.cli.admin.servers"
local vitals = require "zklua.cli.admin.vitals"
local words = require "zklua.cli.admin.words"

local M = { every = 2, sessionless = true }

--- What they do now is the difference to the look before; of the first that is the last sample of the plots.
--- `problem` is the error that `status` would exit with. A record with a `problem` also gets `reason`, and one
--- that does not count may get `remark`, to display.
---@return { records: zklua.admin.Vitals[], health: zklua.page.Health, unasked: integer, advice: string|nil,
---  problem: string|nil }|nil, table|string|nil, string|nil
function M.look(page, _, kept)
  local message, code, look
  if not kept then
    kept = page.series and page.series.look and { endpoints = page.series.endpoints, look = page.series.look } or {}
  end
  local endpoints = kept.endpoints
  if not endpoints then
    endpoints, message, code = servers.find(page.sh)
    if not endpoints then
      return nil, message, code
    end
  end
  look, message, code = vitals.look(page.runtime, endpoints, kept.look)
  if not look then
    return nil, message, code
  end
  for _, record in ipairs(look.records) do
    record.reason, record.remark = record.problem and vitals.reason(record), membership.remark(record)
  end
  page.latest = look
  return { records = look.records, health = health.of(look, not page.away), unasked = look.unasked,
    advice = words.advice(look.refused) or look.failure, problem = select(2, vitals.verdict(look.records)) },
    { endpoints = endpoints, look = look }
end

return M
