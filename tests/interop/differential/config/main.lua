--- The command line of `tools/differential --config`.
local run = require("interop.differential.config.run")

local first, count = tonumber(arg[1]), tonumber(arg[2])
local options = { write = function(text) io.stdout:write(text) end, verbose = count == 1 }
local is_valid = first and count and first >= 0 and count >= 1
for i = 3, #arg, 2 do
  local name = ({ ["--zklua"] = "zklua", ["--locale"] = "locale" })[arg[i]]
  is_valid = is_valid and name and arg[i + 1]
  options[name or ""] = arg[i + 1]
end
if not is_valid then
  io.stderr:write("usage: tools/differential --config SEED COUNT [--zklua EXECUTABLE] [--locale LOCALE]\n")
  os.exit(2)
end

local seeds, results = {}, {}
for i = 1, count do
  seeds[i] = first + i - 1
end
io.stdout:setvbuf("line")
local counts = run.run(seeds, options)
for result in pairs(counts) do
  results[#results + 1] = result
end
table.sort(results)
for _, result in ipairs(results) do
  print(("%5d  %s"):format(counts[result], result))
end
os.exit(counts.FAILED and 1 or 0)
