--- Starts Apache ZooKeeper and then zklua on generated configurations, in the same directories. Compares whether they
--- serve, and what `conf` reports.
local apache = require("support.apache")
local file = require("support.file")
local generator = require("interop.differential.config.generator")
local java = require("support.java")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")

local run = {}

local BATCH = 40 -- cases in one JVM, which stay up until it ends
local PORTS = 5
local HARNESS = assert(uv.fs_realpath(debug.getinfo(1, "S").source:match("^@(.*)/") .. "/StartEach.java"))
-- These depend on what has been written, not on the configuration.
local UNCOMPARED = { dataDirSize = true, dataLogSize = true, version = true }

local function write_files(case)
  assert(uv.fs_stat(case.dir) or uv.fs_mkdir(case.dir, 448))
  if case.files["data/myid"] then
    uv.fs_mkdir(case.dir .. "/data", 448)
  end
  for name, text in pairs(case.files) do
    file.write(case.dir .. "/" .. name, text)
  end
end

local function run_apache(cases, root, locale)
  local argv = { "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m",
    "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", "-Djava.net.preferIPv4Stack=true",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", HARNESS, java.class_path("slf4j-simple netty-codec") }
  for _, case in ipairs(cases) do
    write_files(case)
    argv[#argv + 1] = case.dir
    argv[#argv + 1] = tostring(case.ports[1])
  end
  local jvm = program.start(argv, { cwd = root, env = { LD_PRELOAD = false, LC_ALL = locale } })
  for _, case in ipairs(cases) do
    jvm:says("/" .. case.name .. "%.\n")
    case.apache = uv.fs_stat(case.dir .. "/apache.conf") and file.read(case.dir .. "/apache.conf")
  end
  jvm:finish()
end

local function run_zklua(case, root, zklua)
  write_files(case) -- with reconfigEnabled, Apache has rewritten them
  local server = program.start({ zklua, "server", case.dir .. "/zoo.cfg" }, { cwd = root })
  program.turn_until(function() return server.code or server.stderr:find(" from zxid") end)
  if not server.code then
    case.zklua = apache.wait_for(30, function()
      local answer = apache.four_letter({ port = case.ports[1] }, "conf")
      return answer and not answer:find("not currently serving") and answer
    end)
  end
  server:kill("sigkill")
  local result = server:finish()
  case.log, case.crashed = result.stderr, result.signal ~= 0 and result.signal ~= 9
end

local function fields(conf)
  local all = {}
  for line in conf:gmatch("[^\n]+") do
    local key, value = line:match("^([^=]*)=?(.*)$")
    if key == "dataDir" or key == "dataLogDir" then
      value = uv.fs_realpath(value) or value -- Apache keeps "./" in the name
    end
    all[key] = not UNCOMPARED[key] and value or nil
  end
  return all
end

local function known_for(case, field)
  for known, applies in pairs(case.known) do
    if applies and known.field == field then
      return "known: " .. known.name
    end
  end
end

-- Returns the name of the result, and a description if it is a failure.
local function judge(case)
  if case.crashed then
    return "FAILED", "zklua crashes"
  elseif not case.apache then
    return case.zklua and "only zklua starts" or "both refuse"
  elseif not case.zklua then
    local known = known_for(case, nil)
    return known or "FAILED", not known and "only Apache starts" or nil
  end
  local theirs, ours, result, differences = fields(case.apache), fields(case.zklua), "both start, same conf", {}
  for key in pairs(fields(case.apache .. "\n" .. case.zklua)) do
    if theirs[key] ~= ours[key] then
      result = known_for(case, key) or result
      differences[#differences + 1] = not known_for(case, key)
        and ("%s: Apache %s, zklua %s"):format(key, tostring(theirs[key]), tostring(ours[key])) or nil
    end
  end
  table.sort(differences)
  return #differences > 0 and "FAILED" or result, differences[1] and table.concat(differences, "; ")
end

local function describe(case, text)
  local parts = { ("seed %d: %s\n"):format(case.seed, text) }
  for name, content in pairs(case.files) do
    parts[#parts + 1] = ("--- %s\n%s\n"):format(name, (content:gsub("\r\n?", "\\r\n")))
  end
  return table.concat(parts) .. "--- zklua's log\n" .. case.log .. "\n"
end

--- Returns how often each result occurred. `options.write` gets the description of each failure.
---@param seeds integer[]
---@param options { write: fun(text: string), zklua: string|nil, locale: string|nil, verbose: boolean|nil }
---@return table<string, integer>
function run.run(seeds, options)
  local counts, reserved = {}, ports.reserve(PORTS * math.min(#seeds, BATCH))
  for first = 1, #seeds, BATCH do
    local root = assert(uv.fs_realpath(assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-config-XXXXXX"))))
    local cases = {}
    for i = 1, math.min(BATCH, #seeds - first + 1) do
      local own = { (table.unpack or unpack)(reserved, PORTS * (i - 1) + 1, PORTS * i) }
      cases[i] = generator.case(seeds[first + i - 1], root, own)
    end
    run_apache(cases, root, options.locale or "C.UTF-8")
    for _, case in ipairs(cases) do
      run_zklua(case, root, options.zklua or program.zklua())
      local result, failure = judge(case)
      counts[result] = (counts[result] or 0) + 1
      if failure or options.verbose then
        options.write(describe(case, failure or result))
      end
    end
    program.run({ "rm", "-rf", root })
  end
  return counts
end

return run
