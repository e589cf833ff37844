local duration = require "zklua.cli.display.duration"
local input = require "zklua.cli.shell.input"
local recheck = require "zklua.client.mirror.recheck"
local retry = require "zklua.contender.retry"

local RETRY = 0.5 -- seconds until a read is repeated that an overloaded server has refused
local same_value = require "zklua.cli.shell.same_value"
local verbs = require "zklua.cli.shell.verb"

-- What is waited for, as a function(data, stat) with nil for an absent node; and in words.
local function condition_of(sh, args, path)
  local given = (args.gone and 1 or 0) + (args.value and 1 or 0) + (args.children and 1 or 0)
  if given > 1 then
    return nil, "use only one of --gone, --value and --children", "USAGE"
  elseif args.gone then
    return function(data) return data == nil end, "still exists"
  elseif args.value then
    local wanted, message, code = input.data(sh, args.value, path)
    if not wanted then
      return nil, message, code
    end
    return args.exact and function(data) return data == wanted end or same_value.as(wanted),
      "does not have the expected value"
  elseif args.children then
    return function(data, stat) return data ~= nil and stat.children_count >= args.children end,
      ("has fewer than %d children"):format(args.children)
  end
  return function(data) return data ~= nil end, "does not exist"
end

-- Waits for an event, or until the node must be read again without one. True, or nil, message, CODE.
local function await(sh, client, stream, deadline, seconds)
  local runtime = sh.runtime
  while true do
    local event, message, code = stream:next(math.max(0, math.min(seconds, deadline - runtime:now())))
    if event and event.type == "closed" then
      return nil, ("%s: the watch on %s was closed"):format(event.code, stream.path), event.code
    elseif not event and (code ~= "TIMEOUT" or runtime:current():interrupted() or runtime:now() >= deadline) then
      return nil, message, code
    elseif event or client:present_session().connected then
      return true
    end
  end
end

-- Looks at the node now, after each change, and now and then for changes that fire no watch
-- (client/mirror/recheck.lua).
-- True, or nil, message, CODE, and whether the server has ever answered.
local function wait(sh, client, path, is_met, deadline)
  local stream, message, code = client:watch(path)
  local seen = false -- after the first answer, an outage is waited out
  while stream do
    local data, stat, why = client:get(path)
    local again = retry.passes(client, why) or why == "TIMEOUT" and seen
    if not data and why ~= "NONODE" and not again then
      message, code = stat, why
      break
    elseif not again and is_met(data, data and stat) then
      stream:close()
      sh:emit({ path = path, data = data, stat = data and stat or nil })
      return true
    end
    local woken
    seen = true
    woken, message, code = await(sh, client, stream, deadline or math.huge, again and RETRY or recheck.INTERVAL)
    if not woken then
      break
    end
  end
  if stream then
    stream:close()
  end
  return nil, message, code, seen
end

return {
  summary = "wait until a node exists or meets a condition",
  arguments = { { "PATH", "the node" } },
  options = {
    { "-g --gone", "wait until the node does not exist" },
    { "-v --value DATA", "wait until the node's data equals DATA; @FILE reads it from a file" },
    { "--exact", "with --value: compare byte by byte", requires = "--value" },
    { "-c --children N", "wait until the node has at least N children", range = verbs.INT64 },
    { "-t --timeout TIME", "give up after TIME, such as 30s or 5m, and exit with status 4" },
  },
  details = [[
wait /app/ready && start-the-rest
wait --gone --timeout 5m /locks/migration
wait --value done /jobs/7

--value ignores whitespace around the data, such as the newline of `echo`, and the layout and key
order of JSON.

--timeout does not shorten the first attempt to connect. If no server is reachable, the command exits
with status 3 after the session timeout (30 s by default).]],

  run = function(sh, args)
    local seconds, problem
    if args.timeout then
      seconds, problem = duration.read(args.timeout)
      if not seconds then
        return nil, problem, "USAGE"
      end
    end
    local path = sh:path(args.path)
    local is_met, message, code = condition_of(sh, args, path)
    if not is_met then
      return nil, message, code
    end
    local state = message
    local deadline = seconds and sh.runtime:now() + seconds
    local client
    client, message, code = sh:client()
    if not client then
      return nil, message, code
    end
    local ok, seen
    ok, message, code, seen = wait(sh, client, path, is_met, deadline)
    if code == "TIMEOUT" and seen then
      return nil, ("TIMEOUT: %s %s after %s"):format(path, state,
        args.timeout:find("%a") and args.timeout or args.timeout .. "s"), code
    end
    return ok, message, code
  end,

  text = function() end,
}
