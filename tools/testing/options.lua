--- The command line of tools/test, whose header describes it.
local uv = require("luv")

local options = {}

local TIME_LIMIT = 5200 -- seconds
local SEED_MAX = 10000000
local FLAGS = { ["--all"] = true, ["--quick"] = true, ["--failed"] = true, ["--list"] = true, ["--strict"] = true }

---@class testing.Options
---@field jobs string[]       the names after --job
---@field patterns string[]
---@field all boolean|nil
---@field quick boolean|nil
---@field plain boolean|nil   the command line selects no job and no file
---@field list boolean|nil
---@field failed boolean|nil
---@field strict boolean|nil
---@field build string|nil    a CMake build directory to test in place of build/release
---@field seed integer|nil    set exactly when the search job is selected
---@field seeds string|nil    ZKLUA_SEEDS
---@field time_limit integer  seconds

---@param text string|nil
---@return integer|nil
local function positive(text)
  return math.tointeger(tonumber((text or ""):match("^[1-9]%d*$") or "") or 0.5)
end

--- Returns the options, or nil and what is wrong with the command line.
---@param words string[]
---@return testing.Options|nil, string|nil
function options.parse(words)
  local limit = os.getenv("ZKLUA_TIME_LIMIT") or ""
  local time_limit = limit == "" and TIME_LIMIT or positive(limit)
  if not time_limit then
    return nil, ("ZKLUA_TIME_LIMIT must be a positive number of seconds, not '%s'"):format(limit)
  end
  ---@type testing.Options
  local parsed = { jobs = {}, patterns = {}, time_limit = time_limit,
    seeds = (os.getenv("ZKLUA_SEEDS") or ""):match(".+") }
  local search, others, i = false, false, 1
  while words[i] do
    local word, value = words[i]:match("^(%-%-%a+)=(.*)$")
    word = word or words[i]
    others = others or word ~= "--failed" and word ~= "--offline" and word ~= ""
    if word == "--job" or word == "--seed" or word == "--build" then
      if not value then
        i = i + 1
        value = words[i]
      end
      if word == "--seed" then
        parsed.seed = positive(value)
        if not parsed.seed or parsed.seed > SEED_MAX then
          return nil, ("--seed needs a number from 1 to %d"):format(SEED_MAX)
        end
      elseif word == "--build" then
        parsed.build = value and uv.fs_stat(value .. "/CMakeCache.txt") and uv.fs_realpath(value)
        if not parsed.build then
          return nil, "--build needs a directory that CMake has configured, absolute or relative to the source tree"
        end
      elseif not value then
        return nil, "--job needs a name; tools/test --list prints the names"
      else
        parsed.jobs[#parsed.jobs + 1] = value
        search = search or value == "search"
      end
    elseif not value and FLAGS[word] then
      parsed[word:sub(3)] = true
    elseif word:find("^%-") and words[i] ~= "--offline" then
      return nil, ("unknown option %s; see tools/test --help"):format(words[i])
    elseif word ~= "--offline" and word ~= "" then
      local cwd = uv.cwd() .. "/" -- a path may come from the shell's completion
      parsed.patterns[#parsed.patterns + 1] = word:sub(1, #cwd) == cwd and word:sub(#cwd + 1) or word:gsub("^%./", "")
    end
    i = i + 1
  end
  if parsed.failed and others then
    return nil, "--failed takes the options and patterns of the last run; add only --offline"
  elseif (parsed.all and 1 or 0) + (parsed.quick and 1 or 0) + (parsed.jobs[1] and 1 or 0) > 1 then
    return nil, "use only one of --quick, --all and --job"
  elseif parsed.build and (parsed.all or parsed.jobs[1]) then
    return nil, "--build runs the core job or --quick; the other jobs make their own builds"
  elseif parsed.seed and not search then
    return nil, "--seed applies only to --job search; set ZKLUA_SEEDS to select the seeds of another job"
  elseif parsed.seeds and search then
    return nil, "--job search takes its own seeds: unset ZKLUA_SEEDS, and use --seed N"
  elseif parsed.seeds and not (parsed.seeds:find("^%d+$") or parsed.seeds:find("^%d+%-%d+$")) then
    return nil, ("ZKLUA_SEEDS must be a count or a range such as 16-21, not '%s'"):format(parsed.seeds)
  end
  parsed.plain = not (parsed.all or parsed.quick or parsed.jobs[1] or parsed.patterns[1])
  if parsed.build and not parsed.quick then
    parsed.jobs = { "core" }
  end
  parsed.strict = parsed.strict or parsed.all
  parsed.seed = parsed.seed or search and math.random(1000, SEED_MAX) or nil
  return parsed
end

return options
