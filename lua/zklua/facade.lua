--- `zk`: the functions of the module over one runtime. What a program may do without is loaded when
--- it asks for it: most of the time that a short one takes would else go there.
local acl = require "zklua.client.acl"
local api_variable = require "zklua.base.api_variable"
local core = require "zklua.core"
local errors = require "zklua.base.errors"
local ignored = require "zklua.base.ignored"
local null = require "zklua.client.null"
local path = require "zklua.base.path"
local simulation = require "zklua.base.simulation"
local wrong = require "zklua.base.wrong"

local M = {}

-- Returns a copy of `zk.acl` or `zk.path` whose functions warn about surplus arguments.
local function checked_module(runtime, prefix, module)
  local copy = {}
  for name, value in pairs(module) do
    copy[name] = type(value) == "function" and ignored.checked(runtime, prefix .. name, value) or value
  end
  return setmetatable(copy, getmetatable(module))
end

--- The module as a program sees it.
---@param runtime table
---@return zklua
function M.new(runtime)
  local problem = api_variable()
  if problem then
    wrong(problem)
  end
  local zk = {
    _VERSION = core._VERSION,
    acl = checked_module(runtime, "zk.acl.", acl),
    code = errors.codes,
    code_of = errors.code_of,
    coroutine = runtime.scheduler.coroutine,
    format_zxid = core.format_zxid,
    hostname = core.hostname,
    layouts = runtime.layouts,
    null = null,
    path = checked_module(runtime, "zk.path.", path),
    runtime = runtime,
  }

  function zk.connect(servers, options)
    local client, message, code = require("zklua.client.client").connect(runtime, servers, options)
    if client then
      return client
    end
    return nil, message, code
  end

  function zk.run(argv, options)
    local result, message, code, failed = require("zklua.task.child").run(runtime, argv, options)
    if result then
      return result
    elseif failed then
      return nil, message, code, failed
    end
    return nil, message, code
  end

  function zk.server(options)
    return require("zklua.testing.server").new(runtime, options)
  end

  function zk.test(fn, options)
    return require("zklua.testing.test").new(runtime, fn, options)
  end

  function zk.prometheus()
    return require("zklua.session.prometheus").text(runtime)
  end

  function zk.now()
    return simulation.world and simulation.world.time or runtime:now()
  end

  function zk.event()
    return runtime:event(true)
  end

  function zk.flag()
    return require("zklua.task.flag").new(runtime, runtime:event(true))
  end

  function zk.channel(size)
    local channel = require("zklua.task.channel").new(runtime, size)
    return channel
  end

  -- Tail calls, so that the runtime's complaints point at the program.
  function zk.spawn(...)
    simulation.refuse_if_running("spawn")
    return runtime:spawn(...)
  end

  function zk.group(...)
    return runtime:group(...)
  end

  function zk.timeout(...)
    return runtime:timeout(...)
  end

  function zk.shield(...)
    return runtime:shield(...)
  end

  function zk.sleep(seconds)
    return runtime:catch_up(runtime:sleep(seconds))
  end

  function zk.pause()
    return runtime:catch_up(runtime:pause())
  end

  local counts = {} -- of parameters, before they are hidden behind `...`
  for name, fn in pairs(zk) do
    counts[name] = type(fn) == "function" and ignored.parameters(fn) or nil
  end
  counts.code_of = math.huge -- it may be given all results of a failed call

  for name, fn in pairs(zk) do
    if type(fn) == "function" and fn ~= core[name] then -- C names the line itself
      local count = counts[name]
      local checked = ignored.checked(runtime, "zk." .. name, fn, count)
      zk[name] = function(...)
        local a, b, c = ...
        if a == zk then
          wrong(("%s is a function: call it with a dot, as in zk.%s()"):format(name, name))
        elseif a and count < 1 or b and count < 2 or c then
          return checked(...)
        end
        return fn(...)
      end
    end
  end
  return setmetatable(zk, {
    __tostring = function()
      return "zklua " .. core._VERSION
    end,
  })
end

return M
