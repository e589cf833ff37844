--- `zk`: the functions of the module over one runtime. What a program may do without is loaded when
--- it asks for it: most of the time that a short one takes would else go there.
local acl = require "zklua.client.acl"
local core = require "zklua.core"
local errors = require "zklua.base.errors"
local null = require "zklua.client.null"
local path = require "zklua.base.path"
local wrong = require "zklua.base.wrong"

local M = {}

-- The values of ZKLUA_API, each with the module that restores its meanings, if it has one. The few meanings of 0.3
-- are selected in place, by `runtime.is_0_3`.
local APIS = { [""] = false, ["0.1"] = "zklua.api_0_1", ["0.3"] = false, ["0.4"] = false }

--- Returns the error message for an unknown value of ZKLUA_API, nil for a known one.
---@param api string
---@return string|nil
function M.api_problem(api)
  return APIS[api] == nil and ('invalid ZKLUA_API %q: use "0.1" or "0.3" for a program written for that release, '
    .. 'or unset it ("0.4" means the same)'):format(api) or nil
end

--- The module as a program sees it.
---@param runtime table
---@param api string|nil  a value of ZKLUA_API; default: that of the environment
---@return zklua
function M.new(runtime, api)
  api = api or os.getenv("ZKLUA_API") or ""
  if M.api_problem(api) then
    wrong(M.api_problem(api))
  end
  runtime.is_0_3 = api == "0.3"
  local zk = {
    _VERSION = core._VERSION,
    acl = acl,
    code = errors.codes,
    code_of = errors.code_of,
    coroutine = runtime.scheduler.coroutine,
    format_zxid = core.format_zxid,
    hostname = core.hostname,
    layouts = runtime.layouts,
    null = null,
    path = path,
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
    local result, message, code = require("zklua.task.child").run(runtime, argv, options)
    if result then
      return result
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
    return runtime:now()
  end

  function zk.event()
    return runtime:event()
  end

  function zk.flag()
    return require("zklua.task.flag").new(runtime)
  end

  function zk.channel(size)
    local channel = require("zklua.task.channel").new(runtime, size)
    return channel
  end

  -- Tail calls, so that the runtime's complaints point at the program.
  function zk.spawn(...)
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

  if APIS[api] then
    require(APIS[api]).adapt(zk, runtime)
  end

  for name, fn in pairs(zk) do
    if type(fn) == "function" and fn ~= core[name] then -- C names the line itself
      zk[name] = function(first, ...)
        if first == zk then
          wrong(("%s is a function: call it with a dot, as in zk.%s()"):format(name, name))
        end
        return fn(first, ...)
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
