--- What time it is at the server, so that clocks of machines do not matter.
---
--- Only a write tells it: a node that comes and goes in one transaction, beside the proofs of
--- client/repeatable.lua, where no program looks and nothing of it is left. Asked once for KEPT
--- seconds and session; in between our own clock goes on from there. When in the time between question
--- and answer the server has looked at its clock is not known. So there are two answers: it is no earlier
--- than the one, for who takes what is due, and no later than the other, for who says when that is. The
--- clocks of an ensemble's members may differ: it is its leader's. ClickHouse Keeper has no /zookeeper, so there the
--- node is a child of the client's root.
local by_caller = require "zklua.base.by_caller"
local caller = require "zklua.base.caller"
local core = require "zklua.core"
local ignored = require "zklua.base.ignored"
local readonly = require "zklua.base.readonly"
local retry = require "zklua.contender.retry"

local LATEST = 16 ^ 11 - 1 -- that fits into a name
local DATE_MIN = 1e9 -- seconds: a delay of 31 years, or a Unix time in 2001
local KEPT = 10 -- seconds
local SLOW = 0.5 -- seconds; an answer that took longer says little, and mostly the question waited for a connection

local clock = {}

-- One question: the server's time, when it was asked and when it was answered.
local function ask(client, deadline, fail_fast)
  local is_keeper = client.connection.server.keeper
  local path, asked = (is_keeper and "/zklua-" or "/zookeeper/zklua-") .. core.random_hex(8), client.runtime:now()
  local results, message, code = client:root():transaction():create(path, "", { ephemeral = true, acl = "open" })
    :set(path, ""):delete(path):commit({ deadline = deadline, fail_fast = fail_fast, repeatable = by_caller })
  if code == "NONODE" and client.connection.server.keeper then -- it was not detected yet, or the chroot is missing
    return nil, select(2, client:root():ensure("/", { deadline = deadline, fail_fast = fail_fast }))
  end
  return results and { time = results[2].stat.mtime, at = client.runtime:now(), asked = asked }, message, code
end

--- Milliseconds since 1970: at least, and at most.
---@param client zklua.Client
---@param deadline number
---@param fail_fast boolean|nil  default: the client's
---@return number|nil, number|string|nil message, string|nil code
function clock.now(client, deadline, fail_fast)
  local session, now = client:present_session(), client.runtime:now()
  local known, message, code = session.clock, nil, nil
  if readonly.is_set then -- it can neither ask nor take an item, so this host's clock will do
    return os.time() * 1000, os.time() * 1000 + 1000
  elseif not known or now - known.at > KEPT then
    for _ = 1, 2 do
      known, message, code =
        retry.persist(client, session, "while reading the server's time", ask, client, deadline, fail_fast)
      if not known then
        return nil, message, code
      elseif known.at - known.asked <= SLOW then
        break
      end
    end
    session.clock, now = known, client.runtime:now()
  end
  return known.time + (now - known.at) * 1000, known.time + 1 + (now - known.asked) * 1000
end

--- The due time of an item with a delay in seconds.
---@param client zklua.Client
---@param delay number
---@param deadline number
---@param fail_fast boolean|nil  default: the client's
---@return integer|nil, number|string|nil message, string|nil code
function clock.due(client, delay, deadline, fail_fast)
  local now, latest, code = clock.now(client, deadline, fail_fast)
  return now and math.min(math.ceil(latest + delay * 1000), LATEST), code and latest, code
end

--- Warns if a delay looks like a date, once for each line of the program. math.huge means "never".
---@param client zklua.Client
---@param delay number
function clock.warn_of_date(client, delay)
  if delay >= DATE_MIN and delay < math.huge then
    local _, place = caller()
    local start = (place and place .. ": " or "") .. "the delay"
    ignored.warn_once(client, start, ("%s %.0f looks like a date, so the item will wait for over 30 years. "
      .. "A delay is in seconds from now: for a Unix time T in seconds, use T - os.time() in Lua, or "
      .. "$((T - $(date +%%s))) in a shell"):format(start, delay))
  end
end

return clock
