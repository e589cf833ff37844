--- A work queue: by priority, then first in, first out. lua/library/zklua.lua has its guarantees.
---
--- Put (`add` below) creates a persistent sequential node, `PATH/qn-SEQ`. Its name has the priority and the due time
--- (items.lua, clock.lua). The same transaction creates its id, if any (ids.lua). limit.lua decides whether it fits.
---
--- Take (`Queue:_take`) joins the client's one consumer of this queue (consumer.lua), whose `step`
---   1. updates its view of the first items (view.lua), by a listing (view/listing.lua), a probe (view/range.lua) or
---      events (view/feed.lua);
---   2. chooses items, or waits in line, by its ticket (supply.lua, tickets.lua);
---   3. creates `PATH-claims/NAME`, an ephemeral node, and reads the item (claim.lua). Only this excludes others.
---
--- Acknowledge (`Item:done` in item.lua) deletes the item and its claim in one transaction (acknowledge.lua), which
--- checks that the queue is still the same one (generation.lua). That transaction can also create a dead letter
--- (aside.lua) or a delayed retry (delayed_retry.lua). With `lease = false`, `take` sends it at once
--- (unleased_item.lua).
---
--- `each` (pool.lua, worker.lua) repeats take and acknowledge, counts attempts (worker/attempt_counts.lua), records
--- failures (worker/failures.lua), isolates crashes (worker/isolate.lua) and skips faulty items
--- (worker/faulty_items.lua). It begins each take during the acknowledgement before it (`Consumer:reserve`), so a job
--- takes two round trips and one fsync. `remove` (remove.lua) deletes an item that has no claim.
---
--- Requests: 1 to put; 2 to take a batch, and 2 more among other consumers; 2 to acknowledge. An id adds 2 to
--- the put, 2 to the acknowledgement, and 1 to that of each earlier item. A delayed retry takes up to about 10.
--- Reading ACLs adds 1 to a client's first put (../restricted_root.lua), 1 to a take with `lease = false`
--- (client/acl/copy.lua), and 3 to a dead letter (../side_folders.lua).
local aside = require "zklua.recipes.queue.aside"
local colon = require "zklua.base.colon"
local clock = require "zklua.recipes.queue.clock"
local check = require "zklua.base.check"
local consumers = require "zklua.recipes.queue.consumer"
local contents = require "zklua.recipes.queue.contents"
local drain = require "zklua.task.drain"
local exhausted = require "zklua.contender.parents.sequence_overflow"
local flags = require "zklua.task.flag"
local graces = require "zklua.client.grace"
local ids = require "zklua.recipes.queue.ids"
local items = require "zklua.recipes.queue.items"
local limits = require "zklua.recipes.queue.limit"
local plain_hold = require "zklua.contender.held.acquire_grace"
local readable = require "zklua.base.readable"
local removal = require "zklua.recipes.queue.remove"
local restricted_root = require "zklua.recipes.restricted_root"
local retry = require "zklua.contender.retry"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local workers = require "zklua.recipes.queue.pool"
local wrong = require "zklua.base.wrong"

local OPTIONS = { lease = "boolean", limit = "limit", id = "string", dialect = "string|table", container = "boolean",
  grace = "grace" }
local EACH = { tasks = "count", tries = "count", pause = "seconds", wait = "seconds", grace = "grace",
  backoff = "seconds", max_backoff = "seconds", drain = "seconds", isolate = "seconds", timeout = "seconds" }
local PUT = check.kinds({ repeatable = "boolean", priority = "version", delay = "seconds" })
local PUT_ONE = check.kinds({ repeatable = "boolean", priority = "version", delay = "seconds", id = "string" })
local SIZE = check.kinds({ state = "string" })
local ID = { id = "string" }
local STATES = { ready = true, delayed = true, leased = true }

local Queue = {}
Queue.__index = Queue

---@param has_leases boolean
---@param options any
local function check_grace_applies(has_leases, options)
  if not has_leases and graces.split(options) then
    wrong("grace cannot be used with lease = false, where an item cannot be lost to another worker")
  end
end

local function new(client, path, options)
  paths.check_below_root(path, "path")
  options = check.options(options, OPTIONS)
  check_grace_applies(options.lease ~= false, options)
  local place = items.place(path, options.dialect)
  local dialect = options.dialect or "apache"
  client = parents.client_for(client, options.container, dialect, true)
  place.client = client
  local self = setmetatable({
    _client = client,
    _path = path,
    _place = place,
    _roots = { path, place.items ~= path and place.items or nil },
    _key = table.concat({ client.prefix or "", path, type(dialect) == "table" and "/" .. dialect.prefix or dialect,
      tostring(client.keeps_parents) }, "\0"),
    _limit = options.limit,
    _puts = options.limit and limits.puts(place, true),
    _lease = options.lease ~= false,
    _grace = graces.checked(client, options.grace),
    _id = options.id or client.id,
    _closed = flags.new(client.runtime),
  }, Queue)
  function place.on_added(prefix)
    local consumer = consumers.running(client, self._key) or self._consumer
    return consumer and consumer.supply.view:added(paths.name(prefix) .. "0000000000")
  end
  return self
end

-- The path of new items, which the server completes.
local function new_item(self, options, call)
  local priority, delay = options and options.priority, options and options.delay
  local layout, due, message, code = self._place.layout, nil, nil, nil
  items.check(layout, priority, delay)
  if delay and delay > 0 then
    clock.warn_of_date(self._client, delay)
  end
  message, code = select(2, restricted_root(self._client, self._roots, "put", call))
  if delay and delay > 0 and not code then
    message, code = select(2, self._client.connection:settle("put", self._path, call.deadline, call.fail_fast))
    if not code then
      due, message, code = clock.due(self._client, delay, call.deadline, call.fail_fast)
    end
  end
  return not code and paths.child(self._place.items, items.name(layout, priority, due)), message, code
end

local function duplicate(path, id)
  return nil, ("NODEEXISTS: item %s already has the id %s; nothing was added"):format(path, readable.words(id)),
    "NODEEXISTS", path
end

local function add(self, list, options, kinds)
  local call, repeatable = self._client:limits(options, kinds), options and options.repeatable
  local client, layout = self._client, self._place.layout
  local id_path, stale = options and options.id and ids.path(self._place, options.id), nil
  local path, why, reason = new_item(self, options, call)
  if not path then
    return nil, why, reason
  end
  local write = { deadline = call.deadline, fail_fast = call.fail_fast, repeatable = repeatable }
  while true do
    local fits = true
    if self._limit then
      fits, why, reason = limits.fits(self._place, self._puts, #list, self._limit, call)
    end
    if fits == nil then
      return nil, why, reason
    elseif not fits then
      local found = id_path and ids.find(self._place, id_path, call)
      if found and found.item then
        return duplicate(found.item, options.id)
      end
      return nil, ("FULL: queue %s has reached its limit of %d"):format(self._path, self._limit), "FULL"
    end
    local transaction = client:transaction():without_stats()
    for _, data in ipairs(list) do
      transaction:create(path, items.pack(layout, data), { sequential = true })
    end
    local id = id_path and ids.create(ids.delete(transaction, stale), id_path, paths.name(path))
    local results, message, code, index = limits.commit(self._place, #list, transaction, write)
    local failed = transaction.paths[index]
    self._place.on_added(path)
    if results then
      local added = {}
      for i = 1, #list do
        added[i] = results[i].path
      end
      if id then
        ids.complete(self._place, id, paths.name(added[1]), call.deadline)
      end
      return added
    elseif code == "NONODE" and not (stale and (failed == stale.link or failed == id_path)) then
      results, message, code = retry.ensure(client, paths.parent(failed or path), call.deadline)
    elseif code == "NONODE" or code == "NODEEXISTS" and id and failed == id_path then
      results, message, code = ids.find(self._place, id_path, call)
      if results and results.item then
        return duplicate(results.item, options.id)
      elseif results and results.id and results.id.link == failed then
        return nil, ("BADDATA: %s is missing; delete %s too"):format(failed, id_path), "BADDATA"
      end
      stale = results and results.id
    end
    if not results then
      return exhausted.explain(client, self._place.items, call.deadline, message, code)
    end
  end
end

--- Adds an item at the end; its path.
function Queue:put(data, options)
  check.value(data, "string", "data")
  local added, message, code, existing = add(self, { data }, options, PUT_ONE)
  if existing then
    return nil, message, code, existing
  elseif not added then
    return nil, message, code
  end
  return added[1]
end

--- Adds all or none, in this order, in one transaction; their paths.
function Queue:put_all(list, options)
  check.value(list, "table", "list")
  check.only_items(list, "list")
  for i, data in ipairs(list) do
    check.value(data, "string", ("list[%d]"):format(i))
  end
  return add(self, list, options, PUT)
end

-- The consumer for a take. A handle keeps its last one, so that its round outlasts a pause. A new handle begins at the
-- front of the queue, also where another handle has given an item back.
local function consumer_of(self)
  local consumer = consumers.running(self._client, self._key) or self._consumer
    or consumers.new(self._place, self._key)
  if not self._consumer then
    consumer.supply.view:rewind()
  end
  self._consumer = consumer
  return consumer
end

--- Takes the first item that is due and nobody works on, waiting at most `wait` seconds for one.
---@param reserved zklua.QueueTake|nil  see pool.lua
function Queue:_take(options, reserved)
  local client, deadline = self._client, self._client:deadline(options)
  local answered = client:answered(deadline)
  local item, message, code
  repeat
    if self._closed.reason then
      return nil, self._closed.reason, "CLOSED"
    end
    item, message, code = client.connection:enter("take")
    if item then
      item, message, code =
        consumer_of(self):take(self._id, self._closed, deadline, answered, not self._lease, reserved)
    end
    if item then
      item, message, code = item:_unpack()
    end
    if item and not self._lease then
      item, message, code = item:_take_for_good()
    end
  until item or code
  if item then
    return item
  end
  return nil, message, code
end

local take = plain_hold(Queue._take, function(item) item:_release_unused() end)

function Queue:take(options)
  check_grace_applies(self._lease, options)
  return take(self, options)
end

--- `for item in queue:items() do`; ends when this handle is closed or the task cancelled.
function Queue:items(options)
  options = { grace = check.options(options, { grace = "grace" }).grace, wait = math.huge }
  check_grace_applies(self._lease, options)
  return function()
    local item, message, code = self:take(options)
    if not item and code ~= "CLOSED" and code ~= "CANCELLED" then
      error(message, 2)
    end
    return item
  end
end

--- Works on one item after the other, several at a time: see pool.lua.
function Queue:each(fn, options)
  check.value(fn, "function", "the first argument, fn,")
  options = check.options(options, EACH)
  if options.tasks == 0 or options.tries == 0 then
    wrong((options.tasks == 0 and "tasks" or "tries") .. " must be at least 1")
  elseif (options.tries or options.backoff) and not self._lease then
    wrong((options.tries and "tries" or "backoff")
      .. " requires leases: with lease = false, a failed item is dead-lettered immediately")
  elseif options.backoff and not self._place.layout.delays then
    wrong("backoff is not supported by kazoo's queues, which cannot store a delay: use pause")
  elseif options.backoff and options.backoff <= 0 then
    wrong("backoff must be greater than 0")
  elseif options.timeout and options.timeout <= 0 then
    wrong("timeout must be greater than 0")
  elseif options.max_backoff and not options.backoff then
    wrong("max_backoff requires backoff")
  elseif options.max_backoff and options.max_backoff < options.backoff then
    wrong(("max_backoff must be at least backoff (%g), not %g"):format(options.backoff, options.max_backoff))
  elseif options.isolate and options.isolate < 0 then
    wrong("isolate must not be negative")
  elseif options.isolate and not self._lease then
    wrong("isolate requires leases: with lease = false, the item of a worker that crashes is not taken again")
  end
  check_grace_applies(self._lease, options)
  local runtime, settings = self._client.runtime, {}
  for name in pairs(EACH) do
    settings[name] = options[name]
  end
  settings.grace = graces.of_function(self._client, options.grace, self._grace)
  local function stop()
    settings.is_draining = true
    self:close()
  end
  return drain(runtime, options.drain, stop, workers.each, runtime, self, fn, settings)
end

--- Counts the items, or those in `options.state`.
function Queue:size(options)
  local state = check.options(options, SIZE).state
  if state and not STATES[state] then
    wrong(('state must be "ready", "delayed" or "leased", not %q'):format(state))
  end
  local call, message, code = retry.begin(self._client, "size", self._path, options, SIZE)
  if not call then
    return nil, message, code
  end
  return contents.size(self._place, state, call.deadline)
end

-- An operator has one result, so a failure is raised. A program may have set its own `size` field on the handle.
function Queue:__len()
  local size, message = Queue.size(self)
  return size or wrong(message)
end

--- Returns the next item without taking it.
function Queue:peek(options)
  local call, message, code = retry.begin(self._client, "peek", self._path, options)
  if not call then
    return nil, message, code
  end
  return contents.peek(self._place, call.deadline)
end

--- Removes an item that is not leased, by its name, its path or `{ id = }`.
function Queue:remove(item, options)
  return self:_remove(item, options, removal.ADVICE)
end

---@param item any
---@param options any
---@param advice zklua.RemovalAdvice
---@return zklua.PeekedItem|nil item, string|nil message, string|nil code
function Queue:_remove(item, options, advice)
  check.value(item, "string|table", "item")
  if type(item) == "table" then
    check.value(check.options(item, ID).id, "string", "item.id")
  end
  local call, message, code = retry.begin(self._client, "remove", self._path, options)
  if not call then
    return nil, message, code
  elseif type(item) == "table" then
    return removal.by_id(self._place, item.id, { deadline = call.deadline }, advice)
  end
  return removal.by_name(self._place, item, { deadline = call.deadline }, advice)
end

--- What was put aside, oldest first.
function Queue:failed(options)
  local list, message, code = aside.list(self._client, self._place, self._client:deadline(options))
  if not list then
    return nil, message, code
  end
  return list
end

function Queue:__tostring()
  return ("queue %s%s%s"):format(self._path, self._lease and "" or ", without leases",
    self:_is_closed() and ", closed" or "")
end

--- Whether `close` was called.
function Queue:_is_closed()
  return self._closed:is_set()
end

--- Wakes whoever takes from this handle with CLOSED; the queue and other handles go on.
function Queue:close()
  return self._place.client.runtime:postpones(self.close, self)
    or self._closed:set(("CLOSED: this handle of queue %s was closed"):format(self._place.items))
end

colon(Queue, "queue")

return { new = new }
