--- What `require "resty.zklua"` returns: the library as any program has it, and what the workers of nginx share.
local check = require "zklua.base.check"
local earlier_holds = require "zklua.nginx.earlier_holds"
local ensembles = require "zklua.nginx.ensemble"
local escape = require("zklua.base.log").escape
local facade = require "zklua.facade"
local ignored = require "zklua.base.ignored"
local runtimes = require "zklua.runtime"
local sorted_keys = require "zklua.base.sorted_keys"
local step_down = require "zklua.nginx.step_down"
local killed_threads = require "zklua.nginx.killed_threads"
local workers = require "zklua.nginx.workers"
local wrong = require "zklua.base.wrong"

local LEVELS = { error = "ERR", warning = "WARN", info = "INFO" }

local M = {}

local function log(level, message)
  ngx.log(ngx[LEVELS[level]], "zklua: ", escape(message))
end

--- The module of a worker.
function M.new()
  local runtime = runtimes.new({
    scheduler = require("zklua.scheduler.ngx").new(),
    connect = { session_timeout = 10, timeout = 1, failover_delay = 0.5 }, -- a move fits in a call's timeout
    log = log,
    on_error = function(_, trace, _, is_handled)
      if not is_handled then
        log("error", tostring(trace))
      end
    end,
  })
  local zk, known, scheduler = facade.new(runtime), {}, runtime.scheduler
  local counted -- of all workers, from `start` on
  local leave, dismiss = scheduler.on_exit, scheduler.dismiss

  local function find(name)
    known[name] = known[name] or ensembles.new(runtime, name)
    return known[name]
  end

  -- Whether a request is not over that has waited for ZooKeeper.
  local function is_used()
    for _, task in pairs(runtime.tasks) do
      if task.is_hosts then
        return true
      end
    end
    return false
  end

  local function wait_for_late_requests()
    while is_used() do
      runtime:sleep(0.02)
    end
  end

  local function for_each(method)
    for _, name in ipairs(sorted_keys(known)) do
      known[name][method](known[name])
    end
  end

  runtime.earlier_holds = earlier_holds()
  scheduler.on_exiting = step_down.track_contests(runtime)
  function scheduler.on_killed(...)
    killed_threads(runtime, ...)
  end

  -- No request uses a session any more, and the worker is to end.
  function scheduler.on_exit(done)
    runtime:daemon(function()
      for_each("leave")
      wait_for_late_requests()
      step_down.all(runtime)
      wait_for_late_requests()
      for_each("finish")
      leave(function()
        for_each("renew")
        done()
      end)
    end)
  end

  -- Sessions have not ended in time, and whoever looks after them is ended.
  function scheduler.dismiss()
    dismiss()
    if next(runtime.connections) then
      log("warning", ("the worker is exiting and ZooKeeper is not responding; sessions left to expire: %d"):format(
        runtime.open_count))
    end
    for connection in pairs(runtime.connections) do
      connection:close_soon(0)
    end
    for_each("forget")
  end

  -- The functions for one ensemble.
  local function attach(module, name)
    local ensemble = find(name)
    function module.client()
      return ensemble.client
    end
    function module.cache(path)
      return ensemble:cache(path)
    end
    function module.live(path)
      return ensemble:live(path)
    end
    function module.discovery(path, options)
      return ensemble:discovery(path, options)
    end
    for _, key in ipairs({ "client", "cache", "live", "discovery" }) do
      module[key] = ignored.checked(runtime, "zk." .. key, module[key])
    end
    return module
  end

  function zk.start(options, ...)
    check.value(options, "table", "options")
    if options == zk then
      wrong("start is a function: call it with a dot, as in zk.start{ ... }")
    end
    ignored.surplus(runtime, "zk.start", 1, options, ...)
    local name = options.name or "default"
    check.value(name, "string", "name")
    if ngx.get_phase() ~= "init_worker" then
      wrong("start must be called in init_worker_by_lua_block, once per worker")
    elseif find(name).options then
      wrong(("start: %s is already started; give a second ensemble its own name: start{ name = ... }"):format(name))
    end
    local ok, problem = pcall(find(name).start, find(name), options)
    if not ok then
      find(name).problem = problem
      error(problem, 0)
    end
    scheduler.reserve_timers()
    counted = counted or workers.new(runtime, ngx.shared[options.dictionary or ensembles.DICTIONARY])
  end

  function zk.prometheus()
    return (counted or workers.new(runtime)):text()
  end

  function zk.ensemble(name)
    check.value(name, "string", "name")
    return attach({}, name)
  end

  for _, key in ipairs({ "prometheus", "ensemble" }) do
    zk[key] = ignored.checked(runtime, "zk." .. key, zk[key])
  end
  return attach(zk, "default")
end

return M
