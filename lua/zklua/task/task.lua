--- Tasks: coroutines that can be waited for, named and cancelled. This is the only place that
--- parks; everything that waits does it by `task:park` in a loop that looks at its own condition
--- and at `task:interrupted`.
---
--- What ends waits from outside is a *scope*. The innermost scope of a task is `task.scope`, and
--- a task is its own outermost one. Once a scope is cancelled, every wait inside it returns nil
--- with the scope's message and code, until the scope ends. A scope with a `limit` cancels itself
--- when that time has come. A *barrier* hides the scopes outside of it: shielded clean-up.
---
--- A coroutine of the program's own, resumed inside of a task, has scopes of its own, and below
--- them those of whoever has resumed it now: a generator that yields while it holds a lock takes
--- that scope with it, and the next wait may be in another task.
---
--- The scope of a function under a hold has a `lease` (contender/held/lease.lua). While that is in doubt, no wait
--- inside begins or ends.
---
--- A wake-up may be spurious: whoever parks must check.
local assertion = require "zklua.base.assertion"
local colon = require "zklua.base.colon"
local deadlines = require "zklua.task.deadline"
local handlers = require "zklua.base.handlers"
local ignored = require "zklua.base.ignored"
local in_order = require "zklua.base.in_order"
local wrong = require "zklua.base.wrong"

local unpack = require("zklua.base.compat").unpack
local traceback = debug.traceback

local Scope = {}
Scope.__index = Scope

--- Makes every current and later wait inside return nil, message, code. Only the first counts.
---@param message string
---@param code string
function Scope:cancel(message, code)
  if not self.code and not self.ended then
    self.message, self.code = message, code
    self.task.wake:set()
  end
end

local Task = {}
Task.__index = Task

local M = {}

function M.new(runtime, name)
  runtime.task_count = runtime.task_count + 1
  local task = setmetatable({
    number = runtime.task_count,
    runtime = runtime,
    name = name,
    wake = runtime.scheduler.event(),
    signalled = false, -- by an event it waits for
    refused = 0, -- waits in a row that were ended as soon as they began
    ended = false,
    outer = nil,
    message = nil,
    code = false, -- why its waits end
    limit = nil,
  }, Task)
  task.task = task
  task.root = task
  task.scope = task
  return task
end

--- What waits in a coroutine of the program's own: as a task, but that it has no life and belongs
--- to another.
function M.inside(runtime)
  local self = setmetatable({ runtime = runtime }, Task)
  self.base = setmetatable({ task = self }, Scope)
  self.scope = self.base
  return self
end

--- From now on it runs inside of `outer`, another of them or a task.
function M.move(inside, outer)
  inside.base.outer = outer.scope
  inside.root, inside.wake = outer.root, outer.wake
end

-- Waiting --------------------------------------------------------------------

--- Why waits of this task must end: message, code; nothing while they need not.
---@param is_optional boolean|nil  the call succeeds without this wait, so no scope records it as cut short
function Task:interrupted(is_optional)
  local scope = self.scope
  repeat
    if scope.code then
      scope.told = scope.told or not is_optional -- so that one can see whether something was cut short
      return scope.message, scope.code
    elseif scope.limit and self.runtime:now() >= scope.limit then
      if not is_optional then
        scope.message, scope.code, scope.told = scope.limit_message, "TIMEOUT", true
      end
      return scope.limit_message, "TIMEOUT"
    elseif scope.barrier then
      return nil
    end
    scope = scope.outer
  until not scope
  return nil
end

--- Why a wait of this task was ended, for who may not have looked: message, code; nothing when none was.
function Task:cut_short()
  local scope = self.scope
  repeat
    if scope.told then
      return scope.message, scope.code
    end
    scope = not scope.barrier and scope.outer
  until not scope
  return nil
end

--- When the scopes around this task end its waits, or nil.
function Task:limit_of_scopes()
  local scope, limit = self.scope, nil
  repeat
    limit = deadlines.earlier(limit, scope.limit)
    scope = not scope.barrier and scope.outer
  until not scope
  return limit
end

--- Returns the leases of the holds under which the running code works, the innermost first.
---@return zklua.Lease[]
function Task:leases()
  local scope, leases = self.scope, {}
  repeat
    leases[#leases + 1] = scope.lease and not scope.lease.is_over and scope.lease or nil
    scope = not scope.barrier and scope.outer
  until not scope
  return leases
end

-- Returns nothing for a cancelled task, which only has to finish. After a timeout, the work would continue.
---@return zklua.Lease|nil
local function lease_in_doubt(task)
  local scope, lease = task.scope, nil
  repeat
    lease = scope.lease and scope.lease:check() and scope.lease or lease
    if scope.code and scope.code ~= "TIMEOUT" then
      return nil
    end
    scope = not scope.barrier and scope.outer
  until not scope
  return lease
end

-- See Runtime:if_gone.
local function waker(task)
  return function()
    task.wake:set()
  end
end

---@param lease zklua.Lease
local function wait_for_change(task, lease)
  local off = lease:on_change(waker(task))
  task.wake:wait(nil)
  off()
end

--- Suspends the task while one of its leases is in doubt.
---@return boolean was_suspended  then it may have used up a wake-up
function Task:hold_back()
  local lease = lease_in_doubt(self)
  local was_suspended = lease ~= nil
  while lease do
    wait_for_change(self, lease)
    lease = lease_in_doubt(self)
  end
  return was_suspended
end

-- Clean-up is shielded, and must not wait for anything else.
local function is_shielded(task)
  local scope = task.scope
  while scope and not scope.barrier do
    scope = scope.outer
  end
  return scope ~= nil
end

--- Gives way until woken, until `deadline`, or for no reason at all.
function Task:park(deadline)
  local kept = self.runtime.kept
  if self.scope == self and not kept then
    return self.wake:wait(deadline)
  end
  local woken = self.wake:wait(deadlines.earlier(deadline, self:limit_of_scopes()))
  woken = kept and not is_shielded(self) and kept:hold(self, deadline) or woken
  return self:hold_back() or woken
end

--- Parks until `deadline`: true, or nil, message, CODE.
function Task:sleep_until(deadline)
  repeat
    local message, code = self:interrupted()
    if code then
      return nil, message, code
    end
    local woken = self:park(deadline)
  until not woken and self.runtime:now() >= deadline
  local message, code = self:interrupted()
  if code then
    return nil, message, code
  end
  return true
end

-- Scopes ---------------------------------------------------------------------

-- Errors pass through scopes and groups as they are; their first traceback is kept for the
-- report, since passing an error on loses it.
local function keep_trace(task)
  task.keep_trace = task.keep_trace or function(message)
    if not task.trace or not rawequal(task.trace_of, message) then
      local explain = task.runtime and task.runtime.explain
      task.trace_of, task.trace = message, traceback(explain and explain(message) or tostring(message), 2)
    end
    return message
  end
  return task.keep_trace
end
M.keep_trace = keep_trace

--- A function can end by passing on `message`, which ended its waits: by assert(call()), or by
--- returning what the call had returned. Then this is what the call said, which names it; else nil.
--- `ok, ...` is what pcall says of the function.
local function passed_on(message, ok, first, second)
  local words = first
  if ok then
    words = rawequal(first, nil) and second
  end
  words = message and assertion.unwrap(words)
  local from = type(words) == "string" and words:find(message, 1, true)
  return from and words:sub(from) or nil -- without the place that error() puts in front
end
M.passed_on = passed_on

local function leave(task, scope, ok, ...)
  task.scope = scope.outer
  scope.ended = true
  if ok then
    return ...
  end
  local words = passed_on(scope.message, ok, ...)
  if words then
    return nil, words, scope.code
  end
  error((...), 0)
end

--- A scope for the running task; `fields` may set `barrier`, or `limit` and `limit_message`.
function M.scope(task, fields)
  local scope = fields or { task = nil, outer = nil, ended = nil } -- with places for these
  scope.task = task
  scope.outer = task.scope
  return setmetatable(scope, Scope)
end

--- Calls fn(...) inside `scope` and returns what it returns. Errors pass through, but for the one
--- that says no more than what the scope has said to a wait: nil, message, CODE.
function M.enter(scope, fn, ...)
  local task = scope.task
  task.scope = scope
  return leave(task, scope, xpcall(fn, keep_trace(task), ...))
end

-- Life -----------------------------------------------------------------------

local function pack(...)
  return { n = select("#", ...), ... }
end

local function finish(task, ok, ...)
  local runtime = task.runtime
  task.ended = true
  local words = passed_on(task.message, ok, ...)
  if words then -- it has ended as it was asked to
    task.results = pack(nil, words, task.code)
  elseif ok then
    task.results = pack(true, ...)
  else
    task.failed, task.failure = true, (...)
  end
  if task.at_end then
    for fn in task.at_end:each() do
      fn()
    end
  end
  for _, waiter in ipairs(task.waiters or {}) do
    waiter.wake:set()
  end
  if task.failed and not task.group and not (task.waiters and task.waiters[1]) then
    runtime:report(task.failure, task.trace or tostring(task.failure), task)
  end
end

--- The body of a task's coroutine.
function M.run(task, fn, ...)
  task:hold_back()
  finish(task, xpcall(fn, keep_trace(task), ...))
end

--- The host has ended the task's coroutine. `failure` is what that is for a task of ours.
function M.gone(task, failure)
  finish(task, not failure, failure)
end

--- Calls fn() when the task ends. Returns a function that takes it off.
function Task:on_end(fn)
  self.at_end = self.at_end or handlers.new()
  return self.at_end:add(fn)
end

function Task:done()
  return self.ended
end

--- Makes every current and later wait of the task return nil, message, "CANCELLED", except in
--- shielded clean-up. A task that never waits runs on.
function Task:cancel(message, code)
  if type(message) ~= "string" then -- the library passes a reason
    ignored.argument(self, "task:cancel", 1, message)
  end
  code = code or "CANCELLED"
  message = message or ("%s: the task %s was cancelled"):format(code, self:label())
  Scope.cancel(self, message, code)
  return true
end

--- What messages call it: its name, else where its function stands.
function Task:label()
  if not self.name and self.fn then
    local info = debug.getinfo(self.fn, "S")
    self.name = ("%s:%d"):format(info.short_src, info.linedefined)
  end
  return self.name or "?"
end

--- "task report.lua:12, running"
function Task:__tostring()
  return ("task %s, %s"):format(self:label(), self.failed and "failed: " .. tostring(self.failure)
    or self.ended and "done" or self.code and "cancelled" or "running")
end

local function remove(list, value)
  for i = #list, 1, -1 do
    if list[i] == value then
      table.remove(list, i)
      return
    end
  end
end

--- Waits until the task has ended: true and what its function returned. An error in it is raised
--- here.
---@param timeout number|nil
function Task:wait(timeout)
  local runtime = self.runtime
  local deadline = runtime:deadline(timeout)
  if not self.ended then
    local waiter = runtime:waiter("task:wait")
    if waiter.root == self then
      wrong("a task cannot wait for itself")
    end
    self.waiters = self.waiters or {}
    self.waiters[#self.waiters + 1] = waiter
    while not self.ended do
      local message, code = waiter:interrupted()
      if not code and deadline and runtime:now() >= deadline then
        code = "TIMEOUT"
        message = ("TIMEOUT: the task %s did not finish within %g s"):format(self:label(), timeout)
      end
      if code then
        remove(self.waiters, waiter)
        return nil, message, code
      end
      waiter:park(deadline)
    end
  elseif runtime.kept then
    runtime.kept:progress()
  end
  if self.failed then
    self.heard = true
    local task = runtime:current()
    if task then
      task.trace_of, task.trace = self.failure, self.trace
    end
    error(self.failure, 0)
  end
  return unpack(self.results, 1, self.results.n)
end

-- Groups ---------------------------------------------------------------------

local Group = {}
Group.__index = Group

--- Returns whether `task` is `owner`, or belongs to one of its groups at any depth.
---@param task zklua.Task|nil
---@param owner zklua.Task|nil
---@return boolean
function M.is_within(task, owner)
  while task and task ~= owner do
    task = task.group and task.group.owner.root
  end
  return task ~= nil
end

--- Returns whether `task` runs a campaign's `step_down`, or belongs to a group of a task that does.
---@param task zklua.Task|nil
---@return boolean
function M.is_in_step_down(task)
  while task and not task.is_stepping_down do
    task = task.group and task.group.owner.root
  end
  return task ~= nil
end

local function cancel_group(group, message, code)
  group.cancelled = group.cancelled or { message, code }
  for _, task in ipairs(in_order(group.tasks)) do
    task:cancel(message, code)
  end
  group.scope:cancel(message, code)
end

local function fail_group(group, failure, trace)
  if not group.failed then
    group.failed, group.failure, group.trace = true, failure, trace
    cancel_group(group, "CANCELLED: another task of the group failed", "CANCELLED")
  end
end

-- Puts a new task of a group under a lease. Its loss cancels the group even while the owner runs shielded code.
---@param lease zklua.Lease
local function inherit(group, task, lease)
  local function cancel_if_lost()
    if lease.reason and not group.cancelled then
      cancel_group(group, lease.reason, "LOST")
    end
  end
  task.scope = M.scope(task, { lease = lease })
  task:on_end(lease:on_change(cancel_if_lost))
  cancel_if_lost()
end

--- Starts a task of the group.
function Group:spawn(fn, ...)
  if self.ended then
    wrong("the group has already finished")
  end
  local task = self.runtime:spawn(fn, ...)
  task.group = self
  self.count = self.count + 1
  self.tasks[task] = self.count
  task:on_end(function()
    self.tasks[task] = nil
    if task.failed then
      fail_group(self, task.failure, task.trace)
    end
    self.owner.wake:set()
  end)
  for _, lease in ipairs(self.leases) do
    inherit(self, task, lease)
  end
  if self.cancelled then
    task:cancel(self.cancelled[1], self.cancelled[2])
  end
  return task
end

--- Ends every wait of the group, which is no failure of it.
function Group:cancel()
  if not self.cancelled then
    self.enough = true
    cancel_group(self, "CANCELLED: the group was cancelled", "CANCELLED")
  end
  return true
end

function Group:__tostring()
  return ("group, %d of %d tasks running"):format(#in_order(self.tasks), self.count)
end

--- Calls fn(group, ...) and returns when it and all tasks of the group have ended: true and what
--- fn returned. The first error cancels the rest and is raised; cancellation of the caller reaches
--- them all, and is what is returned then.
function M.group(owner, fn, ...)
  local group = setmetatable(
    { runtime = owner.runtime, owner = owner, tasks = {}, count = 0, leases = owner:leases() }, Group)
  group.scope = M.scope(owner)
  local off = owner.runtime:if_gone(cancel_group, group,
    "CANCELLED: the task that started the group has ended", "CANCELLED")
  local results = pack(pcall(M.enter, group.scope, fn, group, ...))
  local why, reason = owner:interrupted()
  if passed_on(why, results[1], results[2], results[3]) then
    cancel_group(group, why, reason)
  elseif not results[1] then
    fail_group(group, results[2], owner.trace)
  end
  while next(group.tasks) do
    local message, code = owner:interrupted()
    if code and not group.cancelled then
      cancel_group(group, message, code)
    end
    -- Its tasks were told; they end in their own time, and a group never leaves one behind.
    owner.wake:wait(not group.cancelled and owner:limit_of_scopes() or nil)
  end
  group.ended = true
  owner:hold_back()
  if off then
    off()
  end
  if group.failed then
    owner.trace_of, owner.trace = group.failure, group.trace
    error(group.failure, 0)
  elseif group.cancelled then
    local words = passed_on(group.cancelled[1], unpack(results, 1, 3))
    if words or not group.enough then
      return nil, words or group.cancelled[1], group.cancelled[2]
    end
  end
  return unpack(results, 1, results.n)
end

colon(Task, "task", { "cancel", "done", "wait" })
colon(Group, "group")

return M
