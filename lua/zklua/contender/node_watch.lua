--- Watches the node of a hold, for its deletion and for requests to release it.
local retry = require "zklua.contender.retry"
local revocation = require "zklua.contender.revocation"

local SHORT = 0.01 -- seconds; what is released before is not worth a watch

-- Reads our nodes, and sets watches on them. Returns true if it has to wait for those now.
local function watch(held, read)
  local node = held._node
  for _, path in ipairs(held:_paths()) do
    local data, stat, code = held._client:get(path, read)
    if not data and code ~= "NONODE" then
      return nil, stat, code
    elseif node == held._node then -- `_move` may have replaced it
      held:_verify(path, data and stat)
    end
    if held._over or node ~= held._node then
      return false
    elseif data and revocation.is_asked(data) then
      held.asked:set()
    end
  end
  return true
end

-- Follows our node until it is gone, and hears what is written into it. Looks again after each event
-- instead of believing it.
local function follow(held)
  local client, wake = held._client, held._client.runtime:event()
  local read = { watch = wake, deadline = client:never() }
  held._wake = wake
  while not held._over do
    local watching, message, code = watch(held, read)
    if watching then
      wake:wait()
    end
    for _, path in ipairs(held._node.reusable and held:_paths() or {}) do
      client:unwatch(path, "data", wake) -- it has not fired, or it is on a successor's node
    end
    if code and not held._over and not (retry.PASSING[code] and retry.pause(client)) then
      return nil, message, code -- the end of the session is told by `on_end`
    end
  end
end

-- What was handed out on one session and is not followed yet: one task looks after all of it, since
-- most is released before it is SHORT old.
local function look_after(runtime, session)
  repeat
    local young = session.young
    session.young = {}
    runtime:sleep(SHORT)
    for _, held in ipairs(young) do
      if not held._over then
        runtime:daemon(follow, held)
      end
    end
  until not session.young[1]
  session.young = nil
end

local function follow_soon(held)
  local runtime, session = held._client.runtime, held._node.session
  if not session.young then
    session.young = {}
    runtime:daemon(look_after, runtime, session)
  end
  table.insert(session.young, held)
end

return follow_soon
