--- Work that outlives its workers: whoever has something to be done submits it, and those who work share
--- it among themselves.
---
---   ROOT/Tasks/KIND-SEQ   what is to be done, for as long as it is; its data are for the handler
---   ROOT/Workers/NAME     an ephemeral of each worker: its weight, and the kinds that it can do
---   ROOT/Locks/TASK/      who does it, and which workers should not: see recipes/tasks/marks.lua
---   ROOT/Status/TASK      how it stands, its progress and its result: see recipes/tasks/status.lua
---   ROOT/Failed/TASK      what has failed too often, with its data
---
--- There is no master. Every worker follows Tasks, Workers and Locks with caches, and decides by itself
--- which are its own: see contender/shares.lua. A node that anybody creates below Tasks is a task, and one
--- that is deleted there stops.
---
--- Guarantees: as the server sees it a task runs at one worker; another begins when the handler of the
--- last has returned, or his session has ended; none is forgotten, and each ends in a result or in Failed.
--- Does not guarantee that a task runs once: a worker that dies has not finished, and who loses his
--- session as he finishes is followed by another. A handler that stood still (a long computation, a paused
--- machine) learns late that it has lost its task: `task.held` has guarded writes for that.
---
--- Workers run their own functions and commands; a node only names which. Connection loss: goes on. Loss of
--- the session: its tasks are taken over, and it takes others on the next one. Cancellation: all is let go.
--- Costs: 11 requests for a task, about one for the cleanup of its result, one more for each report, and about five
--- reads by each worker that could get it: see recipes/tasks/standby.lua.
local acl_copy = require "zklua.client.acl.copy"
local check = require "zklua.base.check"
local closing = require "zklua.base.closing"
local colon = require "zklua.base.colon"
local core = require "zklua.core"
local drain = require "zklua.task.drain"
local errand = require "zklua.recipes.tasks.errand"
local exhausted = require "zklua.contender.parents.sequence_overflow"
local flags = require "zklua.task.flag"
local graces = require "zklua.client.grace"
local ledger = require "zklua.recipes.tasks.ledger"
local marks = require "zklua.recipes.tasks.marks"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local placement = require "zklua.recipes.tasks.placement"
local readable = require "zklua.base.readable"
local reasons = require "zklua.base.reasons"
local records = require "zklua.recipes.tasks.records"
local restricted_root = require "zklua.recipes.restricted_root"
local retention = require "zklua.recipes.tasks.retention"
local retry = require "zklua.contender.retry"
local same = require "zklua.client.same_stat"
local sequence = require "zklua.base.sequence"
local shares = require "zklua.contender.shares"
local side_folders = require "zklua.recipes.side_folders"
local slots = require "zklua.recipes.tasks.slots"
local standby = require "zklua.recipes.tasks.standby"
local status = require "zklua.recipes.tasks.status"
local wrong = require "zklua.base.wrong"

local OPTIONS = { container = "boolean", grace = "any" }
local SUBMIT = check.kinds({ repeatable = "boolean", acl = "any" })
local WORK = { id = "string", handlers = "table", weight = "seconds", policy = "function", tasks = "limit",
  tries = "count", pause = "seconds", settle = "seconds", balance = "boolean|string", results = "count",
  grace = "grace", drain = "seconds", timeout = "seconds" }
local TRIES, PAUSE, SETTLE = 3, 5, 1
local LAST = 5 -- seconds after the drain limit to record how the tasks stand, as in a queue

local Tasks = {}
Tasks.__index = Tasks

local function new(client, path, options)
  paths.check(path, "path")
  options = check.options(options, OPTIONS)
  client = parents.client_for(client, options.container)
  local self = { _client = client, _path = path, _working = {}, _grace = graces.checked(client, options.grace) }
  for _, folder in ipairs({ "Tasks", "Workers", "Locks", "Status", "Failed" }) do
    self[folder] = paths.child(path, folder)
  end
  self._folders = {
    status = { path = self.Status, parent = self.Tasks, operator = "c.*r" },
    failed = { path = self.Failed, parent = self.Tasks, operator = "c.*r", has_letters = true },
  }
  return setmetatable(self, Tasks)
end

-- Submitting ---------------------------------------------------------------------------------------

--- Adds a task of this kind; its name.
function Tasks:submit(kind, data, options)
  paths.named(self.Tasks, kind)
  check.value(data == nil and "" or data, "string", "data")
  local more = { sequential = true }
  for key, value in pairs(check.options(options, SUBMIT)) do
    more[key] = value
  end
  local client, prefix = self._client, paths.child(self.Tasks, kind .. "-")
  local call, path, message, code = client:limits(options, SUBMIT), nil, nil, nil
  more.deadline, more.timeout = call.deadline, nil
  if more.acl ~= nil then -- only a missing `Tasks` would be open
    path, message, code = client:create(prefix, data, more)
  end
  if more.acl == nil or code == "NONODE" then
    local ok, why, what = restricted_root(client, { self._path, self.Tasks }, "submit", call)
    if not ok then
      return nil, why, what
    end
    more.parents = true
    path, message, code = client:create(prefix, data, more)
  end
  if path and not core.split_sequence(path) then
    return nil, ("CONNECTIONLOSS: a task of kind %s was submitted, but it finished before its name could be recovered")
      :format(kind),
      "CONNECTIONLOSS"
  end
  if not path then
    return exhausted.explain(client, self.Tasks, more.deadline, message, code)
  elseif sequence.is_exhausted(sequence.after(prefix, path) or 0) then -- the name may be that of an earlier task
    local stands, why, what = exhausted.undo(client, path, more.deadline)
    if not stands then
      return nil, why, what
    end
  end
  return paths.name(path)
end

-- Waits until the node at `path` has been deleted or replaced. `task.stat` gets its stat, if it still existed.
local function await_deletion(client, path, task, deadline, answered)
  local node, message, code = client:sync(path, { deadline = answered }) -- another client may have submitted it
  if node then
    node, message, code = client:live(path, { deadline = answered })
  end
  if not node then
    return nil, message, code
  end
  task.stat = task.stat or node.stat
  local data
  data, message, code = closing(node, node.wait, node, function(_, stat)
    return not (stat and same.node(stat, task.stat))
  end, deadline - client.runtime:now())
  return data ~= nil or nil, message, code
end

--- Waits until a task is done: its result. EXHAUSTED: it has failed too often. NONODE: it was removed.
function Tasks:result(name, options)
  local client, deadline = self._client, self._client:deadline(options)
  local answered = client:answered(deadline)
  local path, task = paths.named(self.Tasks, name), {}
  local ok, message, code =
    retry.insist(client, "waiting for the deletion of " .. path, await_deletion, client, path, task, deadline, answered)
  if not ok then
    local is_late = code == "TIMEOUT" and not client.runtime:waiter("result"):cut_short() -- not by an enclosing limit
    return nil, is_late and ("TIMEOUT: task %s did not finish before the timeout"):format(name) or message, code
  end
  local data
  data, message, code = retry.on_each(client, client.get, client, paths.child(self.Status, name),
    { deadline = answered })
  local noted = data and status.read(data)
  if data and not noted then
    return nil, ("BADDATA: cannot parse %s/%s"):format(self.Status, name), "BADDATA"
  end
  local state = noted and (not task.stat or noted.of == core.format_zxid(task.stat.czxid)) and noted.state
  if state == "done" then
    return noted.text
  elseif state == "failed" then
    return nil, ("EXHAUSTED: task %s has failed %d times; the last attempt was by %s: %s"):format(name, noted.tries,
      readable.words(noted.worker), readable.words(noted.reason)), "EXHAUSTED"
  elseif noted or code == "NONODE" then
    return nil, ("NONODE: task %s was removed, or its result is no longer retained"):format(name), "NONODE"
  end
  return nil, message, code
end

--- Takes a task away, wherever it is; who works on it stops.
function Tasks:remove(name, options)
  local client = self._client
  local call, ok, message, code = client:limits(options), true, nil, nil
  call.missing_ok, call.repeatable = true, true -- a second delete could hit a new task of the same name
  for _, folder in ipairs({ "Tasks", "Failed", "Status" }) do
    local path = paths.named(self[folder], name)
    if ok then
      ok, message, code = client:delete(path, call)
    end
    if code == "NOAUTH" and call.repeatable then -- perhaps only the proof below /zookeeper is forbidden
      call.repeatable = false
      ok, message, code = client:delete(path, call)
    end
  end
  return ok, message, code
end

--- Gives back one that has failed too often.
function Tasks:retry(name, options)
  local client, failed = self._client, paths.named(self.Failed, name)
  local call = client:limits(options)
  local acl_reply = acl_copy.request_whole(client, failed, call)
  local may_retry = side_folders.check_retry(client, self._folders.failed, call)
  local data, message, code = client:get(failed, call)
  local done, original
  if data then
    original, message, code = acl_reply()
  end
  if original then
    message, code = select(2, may_retry())
  end
  if original and not code then
    call.repeatable = true
    done, message, code = acl_copy.commit(client:transaction():without_stats():delete(failed)
      :delete(paths.child(self.Status, name))
      :create(paths.child(self.Tasks, name), data, { acl = original.acl }), call)
  end
  return done and true, message, code
end

--- All tasks by name: those that wait, run, have failed too often, and the last that are done.
function Tasks:list(options)
  return ledger.list(self._client, self, self._client:limits(options))
end

-- Working ------------------------------------------------------------------------------------------

-- The options of `work`, checked.
local function checked_work(options)
  options = check.options(options, WORK)
  for kind, handler in pairs(options.handlers or wrong("handlers must be a table of functions")) do
    check.only_items(handler, "handlers." .. tostring(kind), "a command takes no options; call zk.run in a function")
    if not ledger.is_kind(kind) then
      wrong(("handlers: invalid task kind %q"):format(tostring(kind)))
    elseif type(handler) ~= "function" and not (type(handler) == "table" and type(handler[1]) == "string") then
      wrong(('handlers.%s must be a function, or a command such as { "tar", "-c" }'):format(kind))
    end
  end
  local weight = options.weight or 1
  if not (weight > 0 and weight < math.huge) or options.tries == 0 or options.tasks == 0 then
    wrong(options.tries == 0 and "tries must be at least 1" or options.tasks == 0 and "tasks must be at least 1"
      or "weight must be greater than 0")
  elseif type(options.balance) == "string" and options.balance ~= "members" then
    wrong(('balance must be true, false or "members", not %q'):format(options.balance))
  elseif options.timeout and options.timeout <= 0 then
    wrong("timeout must be greater than 0")
  end
  return options
end

-- Without a limit, the first worker takes the whole backlog, so some of it must move to the next.
---@return zklua.Balance
local function balance_of(options)
  if options.balance ~= nil then
    return options.balance
  end
  return options.policy and "members" or (options.tasks or math.huge) == math.huge and "joins"
end

-- Creates the folders, which stay when they are empty. Below a restricted pool, `Tasks` is left to a client with a
-- default ACL. A worker that may not create the others reports that with each task.
---@return true|nil, string|nil message, string|nil code
local function create_folders(self)
  local client = self._client
  local limit = client:limits({ deadline = client:never() })
  local ok, message, code = client:exists(self.Tasks, limit)
  if ok == false then
    ok, message, code = restricted_root(client, { self._path, self.Tasks }, "work", limit)
    if ok then
      ok, message, code = client:ensure(self.Tasks, limit)
      if not ok then
        return nil, message, code
      end
    end
  end
  if ok then
    ok, message, code = records.prepare_folders(client, self._folders)
  end
  if ok or code == "NOAUTH" then
    return true
  end
  return nil, message, code
end

local function prepare(self, worker)
  local ok, message, code = retry.insist(self._client, "while creating " .. self.Tasks, create_folders, self)
  if ok then
    worker.retention:tidy()
  end
  return ok, message, code
end

--- Works until `close`: true; or nil, message, code.
function Tasks:work(options)
  options = checked_work(options)
  local client, handlers, balance, share = self._client, options.handlers, balance_of(options), nil
  local worker = { id = options.id or client.id:gsub("/", "-"), tries = options.tries or TRIES,
    pause = options.pause or PAUSE, drain = options.drain, timeout = options.timeout, balance = balance,
    on_start_failure = self._on_start_failure, pinned = {}, retention = retention.new(client, self, options.results),
    draining = flags.new(client.runtime), abandoned = flags.new(client.runtime) }
  paths.named(self.Workers, worker.id)
  local function data()
    return placement.encode(options.weight or 1, worker.marks.blocking > 0 and 0 or worker.slots:limit(), handlers)
  end
  local function publish()
    share:set_data(data())
  end
  worker.slots = slots.new(client.runtime, { most = options.tasks or math.huge, pause = worker.pause,
    draining = worker.draining, on_change = publish })
  worker.marks = marks.new(client, self.Locks, worker.id, function(name) return share:notes(name) end, publish)
  local grace = graces.of_function(client, options.grace, self._grace)
  local new_share = options.policy and shares.new or standby.new -- a custom policy may choose any worker
  share = new_share(client, { members = self.Workers, locks = self.Locks, items = self.Tasks,
    id = worker.id, data = data(), settle = options.settle or SETTLE,
    describe = placement.decode, place = placement.rule(options.policy, balance),
    is_eager = balance ~= true, -- otherwise a task that was placed during a burst would soon be moved
    is_sticky = balance ~= true, may_move = function(name) return not worker.pinned[name] end,
    on_item = function(...) worker.marks:see_task(...) end, on_look = function(...) worker.marks:see_workers(...) end,
    on_stop = function() worker.marks:close() end,
    uniform = not options.policy, kind_of = ledger.kind_of, prepare = function() return prepare(self, worker) end })
  self._working[#self._working + 1] = share
  local function stop()
    worker.draining:set()
    publish()
    share:drain()
    client.runtime:daemon(function()
      client.runtime:sleep(options.drain + LAST)
      worker.abandoned:set(reasons.SIGNAL)
    end)
  end
  return drain(client.runtime, options.drain, stop, share.run, share, function(name, held)
    local kind = ledger.kind_of(name)
    worker.retention:tidy()
    return errand.run(client, worker, { name = name, kind = kind }, { task = paths.child(self.Tasks, name),
      status = paths.child(self.Status, name), failed = paths.child(self.Failed, name), folders = self._folders },
      handlers[kind] or handlers["*"], held)
  end, grace)
end

--- Stops what this handle works on, and leaves it to others.
function Tasks:close()
  if self._client.runtime:postpones(self.close, self) then
    return true
  end
  for _, share in ipairs(self._working) do
    share:close()
  end
  self._working = {}
  return true
end

function Tasks:__tostring()
  local mine = {}
  for _, share in ipairs(self._working) do
    for _, name in ipairs(share:mine()) do
      mine[#mine + 1] = name
    end
  end
  return ("tasks %s, %s"):format(self._path, mine[1] and "working on " .. table.concat(mine, " ")
    or "none assigned to this worker")
end

colon(Tasks, "tasks")

return { new = new }
