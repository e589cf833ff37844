--- The global variables of a simulated process: the standard library, without what would reach out
--- of the simulation. Time is the process's, chance the world's, and output goes to the process.
local code = require "zklua.sim.code"
local compat = require "zklua.base.compat"
local core = require "zklua.core"

local M = {}

local PLAIN = {
  "_VERSION", "assert", "error", "getmetatable", "ipairs", "next", "pairs", "pcall",
  "rawequal", "rawget", "rawlen", "rawset", "select", "setmetatable", "tonumber", "tostring",
  "type",   "newproxy", "unpack", "warn", "xpcall", "jit",
}
local LIBRARIES = { "string", "table", "math", "utf8", "bit" }
--- Of debug, what looks and does not reach into others.
local LOOKS = { "traceback", "getinfo", "getlocal" }

local FILES = "keep the data in tables or nodes instead of files"
local MODULES = "it is not a Lua file on package.path, and C modules could access the real machine; add its directory "
  .. "to package.path, or put a Lua replacement in package.preload"
local NO_INPUT = "a simulated process has no standard input; pass arguments instead"

local function copy(from)
  local to = {}
  for key, value in pairs(from) do
    to[key] = value
  end
  return to
end

local function refusal(what, instead)
  return function()
    error(("%s is not available in a simulation: %s"):format(what, instead), 2)
  end
end

-- What is refused in table `to`, each with what to do instead.
local function refuse(to, prefix, names, instead)
  for _, name in ipairs(names) do
    to[name] = refusal(prefix .. name, instead)
  end
end

local function add_loading(env)
  function env.load(chunk, name, mode, other)
    return load(chunk, name, mode or "bt", other or env)
  end
  env.loadstring = env.load
  function env.loadfile(name)
    return code.load_file(name, env)
  end
  function env.dofile(name)
    local fn, message = code.load_file(name, env)
    return (fn or error(message, 2))()
  end
end

-- Returns the loader of a module, or nil and a message.
local function find_module(name, env)
  local ours, is_json = name:find("^zklua%."), name == "cjson" or name == "cjson.safe"
  local file = not ours and package.searchpath(name, env.package.path)
  if file then
    return code.load_file(file, env)
  elseif ours or core.library and core.library(name) then
    return code.load_library(name, env.package.path, env)
  elseif is_json and pcall(require, name) then
    return function()
      return require(name).new() -- it does no I/O, and each instance has its own settings
    end
  end
  return nil, ("module '%s' is not available in a simulation: %s"):format(name,
    is_json and "install lua-cjson, or use the zklua executable" or MODULES)
end

-- `preload` are modules that are given; others are files found on the real path.
local function add_require(env, preload)
  local loaded = {}
  env.package = { loaded = loaded, preload = preload, path = package.path, cpath = "",
    config = package.config }
  for name in pairs(env) do
    if type(env[name]) == "table" then
      loaded[name] = env[name]
    end
  end
  function env.require(name)
    if loaded[name] ~= nil then
      return loaded[name]
    end
    local loader = preload[name]
    if not loader then
      local message
      loader, message = find_module(name, env)
      if not loader then
        error(message, 2)
      end
    end
    local value = loader(name)
    if value ~= nil then
      loaded[name] = value
    elseif loaded[name] == nil then
      loaded[name] = true
    end
    return loaded[name]
  end
end

-- The zone is that of no machine: UTC.
local function utc_time(when)
  local fields = copy(when)
  fields.isdst = false
  local time = os.time(fields)
  local utc = os.date("!*t", time)
  utc.isdst = false
  return time + os.difftime(time, os.time(utc))
end

local function add_os(env, process)
  local system = process.core
  env.os = {
    time = function(when)
      return when and utc_time(when) or math.floor(process:wall())
    end,
    date = function(format, time)
      format = "!" .. (format or "%c"):gsub("^!", "")
      return os.date(format, time or math.floor(process:wall()))
    end,
    clock = system.now,
    difftime = os.difftime,
    getenv = function(name)
      return process.env[name]
    end,
    setlocale = function() end,
    exit = function(status)
      process:exit(status)
      error("the process has exited", 0) -- where a function in C cannot be left otherwise
    end,
  }
  refuse(env.os, "os.", { "execute" }, "commands cannot be run, with zk.run either; replace the command with a "
    .. "Lua function")
  refuse(env.os, "os.", { "remove", "rename", "tmpname" }, FILES)
end

local function add_io(env, process)
  local function stream(name)
    local file = {}
    function file:write(...)
      for i = 1, select("#", ...) do
        process:print(name, tostring((select(i, ...))))
      end
      return self
    end
    function file:flush() return self end
    function file:setvbuf() return true end
    function file:close() return true end
    return file
  end
  env.io = { stdout = stream("stdout"), stderr = stream("stderr") }
  function env.io.write(...)
    return env.io.stdout:write(...)
  end
  env.io.stdin = stream("stdin")
  refuse(env.io, "io.", { "open", "lines", "input", "output", "tmpfile" }, FILES)
  refuse(process.core, "core.", { "output_file", "private_file" }, FILES)
  refuse(env.io, "io.", { "popen" }, "commands cannot be run, with zk.run either")
  refuse(env.io, "io.", { "read" }, NO_INPUT)
  refuse(env.io.stdin, "io.stdin:", { "read", "lines", "write" }, NO_INPUT)
  function env.io.close() return true end
  function env.io.type(file)
    local known = file == env.io.stdout or file == env.io.stderr or file == env.io.stdin
    return known and "file" or nil
  end
  function env.print(...)
    local words = {}
    for i = 1, select("#", ...) do
      words[i] = tostring((select(i, ...)))
    end
    process:print("stdout", table.concat(words, "\t") .. "\n")
  end
end

-- What looks at the program, without the doors to others: registry, upvalues, hooks.
local function add_debug(env)
  env.debug = {}
  for _, name in ipairs(LOOKS) do
    env.debug[name] = debug[name]
  end
  refuse(env.debug, "debug.", { "debug", "getregistry", "getupvalue", "setupvalue", "upvalueid",
    "upvaluejoin", "setlocal", "sethook", "gethook", "getmetatable", "setmetatable", "getuservalue",
    "setuservalue", "getfenv", "setfenv" }, "it could access other simulated processes")
  if compat.setfenv then
    refuse(env, "", { "getfenv", "setfenv" }, "use load with an environment table")
  end
end

-- The metatable of strings belongs to all; a process sees a copy, and its own library in it.
local function add_string_methods(env)
  local shared = getmetatable("")
  local own = copy(shared)
  own.__index = env.string
  function env.getmetatable(value)
    if type(value) == "string" then
      return own
    end
    return getmetatable(value)
  end
  return {
    enter = function()
      shared.__index = own.__index
    end,
    leave = function()
      shared.__index = string
    end,
  }
end

-- The collector is the host's, and so is what it is set to.
local function add_collector(env, process)
  function env.collectgarbage(what)
    if what == nil or what == "collect" then
      collectgarbage()
      collectgarbage() -- what finalizers have left
      process:finalize()
    elseif what == "count" then
      return collectgarbage("count")
    elseif what == "setpause" then
      return 200 -- what it is unless somebody sets it
    end
    return what == "isrunning" or 0
  end
end

-- Chance that follows from the world's seed and the process's name.
local function add_random(env, process)
  local world, name = process.world, process.name .. " math.random"
  function env.math.random(low, high)
    if not low then
      return world:random(name)
    elseif not high then
      low, high = 1, low
    end
    return world:pick(name, low, high)
  end
  function env.math.randomseed() end
end

--- A table of globals for `process`, which has world, name, core, env, wall(), print(name, text)
--- and exit(status).
---@param preload table<string, function>
function M.new(process, preload)
  local env = {}
  env._G = env
  for _, name in ipairs(PLAIN) do
    env[name] = compat.global(name)
  end
  for _, name in ipairs(LIBRARIES) do
    env[name] = compat.global(name) and copy(compat.global(name))
  end
  add_debug(env)
  add_loading(env)
  env.coroutine = copy(process.scheduler.coroutine)
  process.scheduler.strings = add_string_methods(env)
  add_os(env, process)
  add_io(env, process)
  add_random(env, process)
  add_collector(env, process)
  preload["zklua.core"] = function()
    return process.core
  end
  add_require(env, preload)
  return env
end


return M
