--- By priority, then first in, first out; any number of producers and consumers.
---
--- An item is a persistent sequential node `PATH/qn-SEQ`, or one in another program's layout (see
--- items.lua). Taking one makes an ephemeral claim of the same name in `PATH-claims` (see claim.lua). All handles of a
--- path on one client take through one consumer (see consumer.lua), so a handle has no state on the server.
---
--- Lease (default): the item stays until `item:done()`; its claim goes with the worker's session,
--- and then another takes it. At least once: handling must bear a repetition. `lease = false`: `take`
--- also deletes the item that it has claimed. At most once.
---
--- Guarantees: no item is lost or taken by two at a time; none is taken before it is due by the
--- server's clock; taken by priority, then in order of creation (completion is the consumers' affair; an
--- item given back, and a more urgent one, come with the next reading of the list, see supply.lua).
--- Errors: EMPTY, FULL, CLOSED, NOAUTH, FOREIGN (see reading.lua). `put` with its reply lost:
--- CONNECTIONLOSS, may have been added; with `repeatable` it is added once. `take` with its reply
--- lost: looked into, nothing is lost but without leases, when the session ends just then; that is
--- told, SESSIONEXPIRED. Cancelled or timed out it has taken nothing. The limit is looked at before
--- each `put`: producers at once can exceed it.
--- Requests: to put 1, with a delay 2; to take a batch of items 2 and its share of a reading; to finish one 2.
local added_argument = require "zklua.base.added_argument"
local aside = require "zklua.recipes.queue.aside"
local colon = require "zklua.base.colon"
local clock = require "zklua.recipes.queue.clock"
local check = require "zklua.base.check"
local consumers = require "zklua.recipes.queue.consumer"
local contents = require "zklua.recipes.queue.contents"
local exhausted = require "zklua.contender.exhausted"
local flags = require "zklua.task.flag"
local graces = require "zklua.client.grace"
local items = require "zklua.recipes.queue.items"
local plain_hold = require "zklua.contender.plain_hold"
local retry = require "zklua.contender.retry"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local workers = require "zklua.recipes.queue.worker"
local wrong = require "zklua.base.wrong"

local OPTIONS = { lease = "boolean", limit = "limit", id = "string", dialect = "string|table", container = "boolean",
  grace = "grace" }
local EACH = { tasks = "count", tries = "count", pause = "seconds", wait = "seconds", grace = "grace" }
local PUT = check.kinds({ repeatable = "boolean", priority = "version", delay = "seconds" })
local SIZE = check.kinds({ state = "string" })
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
  local self = setmetatable({
    _client = client,
    _path = path,
    _place = place,
    _source = { client = client, items = place.items, claims = place.claims, layout = place.layout },
    _key = table.concat({ client.prefix or "", path, type(dialect) == "table" and "/" .. dialect.prefix or dialect,
      tostring(client.keeps_parents) }, "\0"),
    _limit = options.limit,
    _lease = options.lease ~= false,
    _grace = graces.checked(client, options.grace),
    _id = options.id or client.id,
    _closed = flags.new(client.runtime),
  }, Queue)
  function place.on_added(prefix)
    local consumer = consumers.running(client, self._key) or self._consumer
    return consumer and consumer.supply:added(paths.name(prefix))
  end
  return self
end

-- The path of new items, which the server completes.
local function new_item(self, options, call)
  local priority, delay = options and options.priority, options and options.delay
  local layout, due = self._place.layout, nil
  items.check(layout, priority, delay)
  if delay and delay > 0 then
    local now, latest, code = clock.now(self._client, call.deadline)
    if not now then
      return nil, latest, code
    end
    due = math.min(math.ceil(latest + delay * 1000), items.LATEST)
  end
  return paths.child(self._place.items, items.name(layout, priority, due))
end

local function add(self, list, options)
  local call, repeatable = self._client:limits(options, PUT), options and options.repeatable
  local client, layout = self._client, self._place.layout
  local path, why, reason = new_item(self, options, call)
  if not path then
    return nil, why, reason
  end
  local write = { deadline = call.deadline, fail_fast = call.fail_fast, repeatable = repeatable }
  while true do
    local stat = self._limit and client:exists(self._place.items, call)
    if stat and stat.children_count + #list > self._limit then
      return nil, ("FULL: queue %s has reached its limit of %d"):format(self._path, self._limit), "FULL"
    end
    local transaction = client:transaction()
    for _, data in ipairs(list) do
      transaction:create(path, items.pack(layout, data), { sequential = true })
    end
    local results, message, code = transaction:commit(write)
    self._place.on_added(path)
    if code == "NONODE" then
      results, message, code = retry.ensure(client, self._place.items, call.deadline)
    elseif results then
      local added = {}
      for i, result in ipairs(results) do
        added[i] = result.path
      end
      return added
    end
    if not results then
      return exhausted.explain(client, self._place.items, call.deadline, message, code)
    end
  end
end

--- Adds an item at the end; its path.
function Queue:put(data, options)
  check.value(data, "string", "data")
  local added, message, code = add(self, { data }, options)
  if not added then
    return nil, message, code
  end
  return added[1]
end

--- Adds all or none, in this order, in one transaction; their paths.
function Queue:put_all(list, options)
  check.value(list, "table", "list")
  for i, data in ipairs(list) do
    check.value(data, "string", ("list[%d]"):format(i))
  end
  return add(self, list, options)
end

-- The consumer for a take. A handle keeps its last one, so that its round outlasts a pause. A new handle begins at the
-- front of the queue, also where another handle has given an item back.
local function consumer_of(self)
  local consumer = consumers.running(self._client, self._key) or self._consumer
    or consumers.new(self._source, self._place, self._key)
  if not self._consumer then
    consumer.supply:rewind()
  end
  self._consumer = consumer
  return consumer
end

--- Takes the first item that is due and nobody works on, waiting at most `wait` seconds for one.
function Queue:_take(options)
  local client, deadline = self._client, self._client:deadline(options)
  local answered = client:answered(deadline)
  local item, message, code
  repeat
    if self._closed.reason then
      return nil, self._closed.reason, "CLOSED"
    end
    item, message, code = client.connection:enter("take")
    if item then
      item, message, code = consumer_of(self):take(self._id, self._closed, deadline, answered)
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

local take = plain_hold(Queue._take)

function Queue:take(options)
  check_grace_applies(self._lease, options)
  return take(self, options)
end

--- `for item in queue:items() do`; ends when this handle is closed or the task cancelled.
function Queue:items(options)
  options = added_argument.options(self._client, "queue:items", options, { grace = "any" })
  options.wait = math.huge
  return function()
    local item, message, code = self:take(options)
    if not item and code ~= "CLOSED" and code ~= "CANCELLED" then
      error(message, 2)
    end
    return item
  end
end

--- Works on one item after the other, several at a time: see worker.lua.
function Queue:each(fn, options)
  check.value(fn, "function", "the first argument, fn,")
  options = check.options(options, EACH)
  if options.tasks == 0 or options.tries == 0 then
    wrong((options.tasks == 0 and "tasks" or "tries") .. " must be at least 1")
  elseif options.tries and not self._lease then
    wrong("tries requires leases: with lease = false, a failed item is dead-lettered immediately")
  end
  check_grace_applies(self._lease, options)
  return workers.each(self._client.runtime, self, fn, { tasks = options.tasks, tries = options.tries,
    pause = options.pause, wait = options.wait, grace = graces.of_function(self._client, options.grace, self._grace) })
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
  return contents.size(self._source, state, call.deadline)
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
  return contents.peek(self._source, call.deadline)
end

--- What was put aside, oldest first.
function Queue:failed(options)
  return aside.list(self._client, self._place, self._client:deadline(options))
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
  return self._closed:set(("CLOSED: this handle of queue %s was closed"):format(self._place.items))
end

colon(Queue, "queue")

return { new = new }
