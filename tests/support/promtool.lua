--- Prometheus' own checks, of Debian's package `prometheus`, which tools/setup unpacks: installed it would start.
local program = require("support.program")
local unpacked = require("support.unpacked")

local promtool = {}

local ROOT = unpacked.root("prometheus")
local PROMTOOL = ROOT == "" and "promtool" or ROOT .. "/usr/bin/promtool"

local STYLE = 3 -- its status for metrics that are well-formed, but called or built as they should not be

local function run(words, options)
  options = options or {}
  options.env = { LD_PRELOAD = false }
  return program.run({ PROMTOOL, (table.unpack or unpack)(words) }, options)
end

--- Runs `promtool WORD...` and fails with what it has to complain about.
---@param options table|nil  of program.run
function promtool.run(words, options)
  local result = run(words, options)
  assert(result.code == 0, result.stdout .. result.stderr)
  return result.stdout
end

--- What a server prints at /metrics: well-formed, and named as Prometheus wants it.
function promtool.check_metrics(text)
  return promtool.run({ "check", "metrics" }, { stdin = text })
end

--- The same where names are not ours to choose: what is not as Prometheus wants it, a line each.
function promtool.complaints(text)
  local result = run({ "check", "metrics" }, { stdin = text })
  assert(result.code == 0 or result.code == STYLE, result.stdout .. result.stderr)
  return result.stdout .. result.stderr
end

return promtool
