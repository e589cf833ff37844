--- One leader among many candidates.
---
--- Dynamic (default): candidates stand in line, the first leads; one departure wakes one. Static:
--- whoever first creates one node leads, the others watch it; a departure wakes all.
---
--- Of candidates in line those with the smaller `priority` go first when a leader is to be found, and
--- `appoint` names the next one; see candidates.lua.
---
--- Guarantees: as the server sees it there is one leader; when the leader's session ends, another
--- candidate takes over; terms have growing tokens. Does not guarantee that a leader that stood
--- still notices in time: guarded writes and `term.token` are for that. And nothing at all for
--- `fallback`, whom `leader` names when no server answers: another may lead whom the servers know, if it
--- is we who are cut off.
---
--- Errors: BUSY (`latch` with `wait`), FOREIGN, NOAUTH. Connection loss: standing and leading go
--- on; `term.doubt` says so. Cancellation: steps down or leaves the line. Loss of the session: who
--- waits stands again on a new one; a term ends in LOST, and then `campaign` stands again.
local changes = require "zklua.recipes.election.leaders"
local colon = require "zklua.base.colon"
local graces = require "zklua.client.grace"
local in_order = require "zklua.base.in_order"
local check = require "zklua.base.check"
local outage = require "zklua.contender.held.outage_errors"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local plain_hold = require "zklua.contender.held.acquire_grace"
local readable = require "zklua.base.readable"
local running = require "zklua.contender.held.running"
local seat = require "zklua.contender.seat"
local tasks = require "zklua.task.task"
local with_step_down = require "zklua.recipes.election.step_down"
local wrong = require "zklua.base.wrong"

local unpack = require("zklua.base.compat").unpack
local OPTIONS = { id = "string", data = "string", mode = "string", dialect = "string|table",
  priority = "version", fallback = "string", container = "boolean", grace = "grace" }
local MODES = { dynamic = "zklua.recipes.election.candidates", static = "zklua.contender.office" }

local DEPOSED = 2 * seat.REJOIN -- seconds before a leader whose node was deleted is a candidate again

-- After these nobody knows who leads.
local CANNOT_TELL = { NOTCONNECTED = true, CONNECTIONLOSS = true, TIMEOUT = true, SESSIONEXPIRED = true }

local Election = {}
Election.__index = Election

local function new(client, path, options)
  paths.check(path, "path")
  options = check.options(options, OPTIONS)
  client = parents.client_for(client, options.container, options.dialect)
  local mode = options.mode or "dynamic"
  local seats = MODES[mode]
    or wrong(("mode must be \"dynamic\" or \"static\", not %q"):format(mode))
  if options.priority and mode == "static" then
    wrong('priority requires mode = "dynamic": in a static election the first candidate becomes the leader')
  elseif options.dialect and options.dialect ~= "kazoo" and mode == "static" then -- kazoo's makes parents persistent
    wrong('dialect has no effect with mode = "static", whose node has a fixed name: remove it')
  end
  return setmetatable({
    _client = client,
    _seats = require(seats).new(client, path, { what = "election",
      id = options.data or options.id, dialect = options.dialect, priority = options.priority }),
    _grace = graces.checked(client, options.grace),
    _fallback = options.fallback,
    _races = setmetatable({}, { __mode = "k" }), -- scopes; one that has ended ignores `cancel`
    _terms = setmetatable({}, { __mode = "k" }), -- handed out by `latch`
    _count = 0, -- of both
  }, Election)
end

local function note(self, set, member)
  self._count = self._count + 1
  set[member] = self._count
end

-- Waits for a term. After the last term's node was deleted, the standbys go first, even if theirs were deleted too.
local function stand(self, deadline)
  local client, last = self._client, self._term
  if last and last._lost_at and last._node.session.alive then
    local now = client.runtime:now()
    local pause = math.min(last._lost_at + DEPOSED - now, (deadline - now) / 2)
    if pause > 0 then
      local ok, message, code = client.runtime:sleep(pause)
      if not ok then
        return nil, message, code
      end
    end
  end
  return seat.take(client, self._seats, deadline, true)
end

-- Runs fn(term). When another is appointed, waits in it end as if the term were lost; but it is ours until
-- `fn` has ended, so that two never lead at a time.
local function serve(self, term, fn)
  return self._client.runtime:scope(function(scope)
    term.asked:on(function()
      scope:cancel(("LOST: stepped down as leader of %s because another candidate was appointed")
        :format(self._seats.path), "LOST")
    end)
    return fn(term)
  end)
end

--- Stands, and runs `fn(term)` for each term, until it returns or raises while leading.
---@return true|nil, any ...  what `fn` returned, or message and code
function Election:campaign(fn, options)
  if type(fn) == "table" and type(options) == "function" then -- the order of `lock:with`
    fn, options = options, fn
  end
  check.value(fn, "function", "fn")
  local client = self._client
  options = check.options(options, { grace = "any", step_down = "function" })
  local grace = graces.of_function(client, options.grace, self._grace)
  local run = options.step_down and with_step_down or running.run
  return client.runtime:scope(function(scope)
    note(self, self._races, scope)
    if options.step_down then -- for `c:close`
      local connection = client.connection
      connection.step_downs = connection.step_downs or setmetatable({}, { __mode = "k" })
      connection.step_downs[scope] = client.runtime.wait_count -- their order
    end
    local has_led = false
    while true do
      local term, message, code = stand(self, client:never())
      if term then
        self._term, has_led = term, true
        local results, lost = run(term, grace, function()
          return outage.call(term, function()
            return serve(self, term, fn)
          end, "the leader steps down and stays a candidate")
        end, options.step_down, scope)
        local has_returned = results[2]
        local resigned = has_returned and tasks.passed_on(scope.message, unpack(results, 2, 4))
        if resigned then
          return nil, resigned, scope.code
        elseif not lost and not term.asked:is_set() then
          if has_returned then
            return unpack(results, 2, results.n)
          end
          client.runtime:sleep(outage.PAUSE)
        end
      elseif has_led and code == "NOTCONNECTED" then -- with fail_fast, in the outage that has ended the term
        client.runtime:sleep(outage.PAUSE)
      else
        return nil, message, code
      end
    end
  end)
end

--- Stands until elected, at most `wait` seconds. BUSY: not in time, and who leads since when.
local function latch(self, options)
  local client, deadline = self._client, self._client:deadline(options)
  return client.runtime:scope(function(scope)
    note(self, self._races, scope)
    local term, message, code = stand(self, deadline)
    if not term then
      return nil, message, code
    end
    note(self, self._terms, term)
    self._term = term
    return term
  end)
end
Election.latch = plain_hold(latch)

--- Leaves the race and steps down: waits of a campaign's function end with CANCELLED, and it steps
--- down when the function has returned.
function Election:resign()
  if self._client.runtime:postpones(self.resign, self) then
    return true
  end
  for _, scope in ipairs(in_order(self._races)) do
    scope:cancel("CANCELLED: resigned from " .. self._seats.path, "CANCELLED")
  end
  for _, term in ipairs(in_order(self._terms)) do
    if not term._over then
      term:release()
    end
  end
  return true
end

--- What this object knows without asking.
function Election:__tostring()
  if self._term and not self._term._over then
    return tostring(self._term)
  end
  local standing = false
  for scope in pairs(self._races) do
    standing = standing or not scope.ended
  end
  return ("election %s, %s"):format(self._seats.path, standing and "candidate" or "not a candidate")
end

--- All candidates in order, the leader first (static: the leader alone).
function Election:candidates(options)
  local seats, deadline = self._seats, self._client:deadline(options)
  local list, message, code = seats:contenders(deadline)
  if not (list and list[1] and seats.may_lead) or list[1].unreadable then
    return list, message, code
  end
  local leader
  leader, message, code = seats:first(deadline)
  if leader and leader.token ~= list[1].token then -- the first one has left, perhaps without leading
    list, message, code = seats:contenders(deadline)
  end
  return leader ~= nil and list or nil, message, code
end

--- Who leads; false when nobody does. The fallback when that is not known in time.
function Election:leader(options)
  local client, fallback = self._client, self._fallback
  local deadline = fallback and options == nil and client:limits().deadline or client:deadline(options)
  local leader, message, code = self._seats:first(deadline)
  if fallback and CANNOT_TELL[code] then
    return readable.contender({ id = fallback, fallback = true })
  end
  return leader, message, code
end

--- Makes the candidate `id` the next to lead: see candidates.lua.
---@return true|nil, string|nil message, string|nil code
function Election:appoint(id, options)
  check.value(id, "string", "id")
  if not self._seats.appoint then
    wrong('appoint requires mode = "dynamic": a static election has no queue of candidates')
  end
  local client = self._client
  return self._seats:appoint(id, options == nil and client:limits().deadline or client:deadline(options))
end

--- A stream of leaders, false while there is none; the present one comes first.
function Election:changes()
  return changes.new(self._client, self._seats)
end

colon(Election, "election")

return { new = new }
