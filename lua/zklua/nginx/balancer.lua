--- `services:balance`: all that `balancer_by_lua_block` has to do, in http {} and in stream {}.
---
--- nginx runs that block once for each attempt, so the instances that a request has tried are kept in ngx.ctx.
local check = require "zklua.base.check"
local discovery = require "zklua.recipes.discovery"
local readable = require "zklua.base.readable"
local requests = require "zklua.recipes.discovery.request"
local wrong = require "zklua.base.wrong"

local OPTIONS = requests.kinds({ tries = "count" })
local TRIES = 3
local NONE = {}
local WEIGHTED = requests.new(NONE, "weighted", true)

--- NGX_BUSY. nginx then acts as for an upstream without live servers: status 502, `error_page` and
--- `proxy_cache_use_stale`. Any other way to fail in this phase gives status 500.
local NO_LIVE_UPSTREAMS = -3

local STATE = {} -- the key in ngx.ctx

local M = {}

local function check_request(options)
  if options == nil then
    return WEIGHTED, TRIES
  end
  check.options(options, OPTIONS)
  if options.tries == 0 or options.tries and options.tries > 1000 then
    wrong(("tries must be from 1 to 1000, not %d"):format(options.tries))
  elseif options.by == "least" then
    wrong('balance does not support by = "least", because it does not see the end of a request: use pick and done')
  end
  return requests.new(options, "weighted", true), options.tries or TRIES
end

local function warn_of_unreachable(view)
  for entry in view.enabled:each() do
    if not entry.is_reachable and not entry.is_resolving and not entry.is_reported then
      local one = entry.instance
      entry.is_reported = true
      ngx.log(ngx.WARN, "zklua: ", readable.words(one.path), " gets no traffic: ",
        one.ip and "it has no port from 1 to 65535"
        or one.address and ('cannot resolve its host name "%s"'):format(readable.words(one.address))
        or "it has no address")
    end
  end
  view.checked_version = view.version
end

local function choose(view, request)
  local entry, pool = view:choose(request)
  if not entry then
    for waiting in view.enabled:each() do
      view.host:await_address(waiting)
    end
    entry, pool = view:choose(request)
  end
  if view.checked_version ~= view.version then
    warn_of_unreachable(view)
  end
  return entry, pool
end

-- Requests that were in flight together fail together; that counts as one failure.
local function count_failure(entry)
  if not entry.view.host:excluded_until(entry) then
    entry.view:fail(entry)
  end
end

local function give_up(message)
  ngx.log(ngx.ERR, "zklua: ", message)
  return ngx.exit(NO_LIVE_UPSTREAMS)
end

--- The method `balance` of a registry.
---@param self table
---@param service string
---@param options resty.zklua.BalanceOptions|nil
---@return zklua.Instance|nil
function M.balance(self, service, options)
  if type(self) ~= "table" then
    wrong("balance is a method: call it with a colon, as in services:balance()")
  elseif ngx.get_phase() ~= "balancer" then
    wrong(("balance must be called in balancer_by_lua_block, not in the phase %s: use pick there"):format(
      ngx.get_phase()))
  end
  local request, tries = check_request(options)
  local nginx, context = require "ngx.balancer", ngx.ctx
  local failure = nginx.get_last_failure()
  local state = failure and context[STATE]
  if state and failure == "failed" then -- "next" is a status such as 404, for which nginx blames no server
    count_failure(state.entry)
  end
  local view, message = discovery.look(self, service, nil, NONE)
  if not view then
    return give_up(message)
  end
  local entry, pool = choose(view, request)
  if not entry then
    return give_up((select(2, discovery.empty(self, service, view, request))))
  elseif state then
    state.tried = state.tried or {}
    state.tried[state.entry.endpoint] = true
    entry = state.tried[entry.endpoint] and pool:other(state.tried) or entry
    state.entry = entry
  else
    context[STATE], tries = { entry = entry }, math.min(tries, #pool.members)
    if tries > 1 then
      nginx.set_more_tries(tries - 1)
    end
  end
  local ok, problem = nginx.set_current_peer(entry.instance.ip, entry.instance.port)
  if not ok then
    return give_up(("cannot connect to %s: %s"):format(tostring(entry.instance), problem))
  end
  return entry.instance
end

return M
