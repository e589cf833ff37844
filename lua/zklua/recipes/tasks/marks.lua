--- Sends a task to other workers after it has failed on this one.
---
--- The worker leaves a mark: the ephemeral node `Locks/TASK/WORKER.mark`, which all workers see in their caches.
--- It stays until the task or the worker ends. A mark gives workers a level, and a task goes to the lowest level that
--- has a free slot. The data are one of these words:
---
---   broken  as `failed`, and its other attempts fail too: level 3
---   failed  an attempt has failed here: level 2, and level 1 for the other workers of this host
---   host    an attempt has failed on this host: level 1 for all of its workers
---   doubt   this worker may be broken: level 1
---
--- With the word `denied`, the worker lacks a permission, and does not get the task. That mark ends after a minute.
--- A worker of 1.2 reads no marks, and would keep leaving the task to this one, which therefore takes none meanwhile.
---
--- While " wait" follows the word, the task waits for a slot of the lowest level, which must be below that of the
--- mark's worker. Only a last attempt does that, and the mark's worker ends the wait.
local paths = require "zklua.base.path"
local sorted_keys = require "zklua.base.sorted_keys"

local SUFFIX = ".mark" -- a name that ends in a number would be a contender for the lock
local MARKS_MAX = 1000 -- of one worker; the server deletes a session's nodes in one transaction
local FAILURES = 3 -- of one handler in a row, after which a worker is taken to be broken
local WAIT, WAIT_IF_BROKEN = 1800, 86400 -- seconds, since another worker has last taken a waiting task
local RETURN = 300 -- seconds in which a worker that has left is expected to return
local PROVEN, PROVEN_ALONE = 60, 600 -- seconds that a worker must have run to be trusted after crashes
local REVIEW = 5 -- seconds between two checks of a wait
local RECHECK = 60 -- seconds after which a permission may have been granted
local LOG_AFTER = 60 -- seconds of a wait

---@class zklua.TaskMark
---@field word "broken"|"failed"|"host"|"doubt"|"denied"
---@field node zklua.Member|nil
---@field blocks boolean|nil  this worker takes no tasks while it has the mark
---@field is_taken boolean|nil  another worker has the task
---@field timer zklua.Task|nil  ends the wait; it stays set, since an attempt waits only once

---@class zklua.TaskMarks
---@field private client zklua.Client
---@field private folder string
---@field private id string
---@field private notes_of fun(name: string): table<string, string>|nil
---@field private workers zklua.PoolWorker[]
---@field private own zklua.PoolWorker|nil
---@field private size integer  of the pool, with the workers that are expected to return
---@field private vacant_until number|nil
---@field private failures table<string, integer>  by handler: this worker's failed attempts since its last success
---@field private began number
---@field private taken_at number  when another worker last took a task that was waiting
---@field private marks table<string, zklua.TaskMark>  by task
---@field private count integer
---@field blocking integer  the marks that block
---@field private on_change fun()  of `blocking`
---@field private quiet_until number|nil  for errors about permissions
---@field private has_logged boolean|nil
local Marks = {}
Marks.__index = Marks

local LEVELS = { doubt = 1, host = 1, failed = 2, broken = 3 }

local M = { LEVEL_MAX = LEVELS.broken }

--- The default name of a worker is HOST-PID.
---@param name string
---@return string
local function host_of(name)
  return name:match("^(.*)%-%d+$") or name
end

---@param path string
---@return boolean
function M.is_mark(path)
  return path:sub(-#SUFFIX) == SUFFIX
end

--- Whether a worker has no permission for a task.
---@param notes table<string, string>|nil
---@param worker zklua.PoolWorker
---@return boolean
function M.is_denied(notes, worker)
  return notes ~= nil and notes[worker.name .. SUFFIX] == "denied"
end

--- Returns the workers' levels by name, and the lowest level of a worker that makes the task wait.
---@param notes table<string, string>  the data of the nodes beside a task's lock, by name
---@param workers zklua.PoolWorker[]
---@return table<string, integer> levels, integer|nil waits
function M.levels(notes, workers)
  local hosts, levels, waits = {}, {}, nil
  for name, data in pairs(notes) do
    if LEVELS[data:match("^%l+")] and not data:find("^doubt") then
      hosts[host_of(name:sub(1, -#SUFFIX - 1))] = true
    end
  end
  for _, worker in ipairs(workers) do
    local data = notes[worker.name .. SUFFIX] or ""
    levels[worker.name] = LEVELS[data:match("^%l+")] or hosts[host_of(worker.name)] and 1 or 0
    waits = data:find(" wait$") and math.min(waits or M.LEVEL_MAX, levels[worker.name]) or waits
  end
  return levels, waits
end

---@param levels table<string, integer>
---@param limit integer
---@return boolean
function M.has_level_below(levels, limit)
  for _, level in pairs(levels) do
    if level < limit then
      return true
    end
  end
  return false
end

---@param client zklua.Client
---@param folder string  of the locks
---@param id string
---@param notes_of fun(name: string): table<string, string>|nil
---@param on_change fun()
---@return zklua.TaskMarks
function M.new(client, folder, id, notes_of, on_change)
  return setmetatable({ client = client, folder = folder, id = id, notes_of = notes_of, began = client.runtime:now(),
    taken_at = -math.huge, marks = {}, count = 0, failures = {}, workers = {}, size = 0, blocking = 0,
    on_change = on_change }, Marks)
end

---@private
---@param name string
function Marks:remove(name)
  local mark = self.marks[name]
  self.marks[name], self.count = nil, self.count - 1
  if mark.timer then
    mark.timer:cancel()
  end
  if mark.node then
    mark.node:_stop()
  end
  if mark.blocks then
    self.blocking = self.blocking - 1
    self.on_change()
  end
end

--- Follows a task, for the option `on_item` of shares.lua.
---@param name string
---@param exists boolean
---@param owner string|nil
function Marks:see_task(name, exists, owner)
  local mark, is_taken = self.marks[name], owner ~= nil and owner ~= self.id
  if mark and not exists then
    self:remove(name)
  elseif mark then
    self.taken_at = mark.timer and is_taken and not mark.is_taken and self.client.runtime:now() or self.taken_at
    mark.is_taken = is_taken
  end
end

--- Follows the pool, for the option `on_look` of shares.lua.
---@param workers zklua.PoolWorker[]
function Marks:see_workers(workers)
  local now = self.client.runtime:now()
  if #workers >= self.size or self.vacant_until and now >= self.vacant_until then
    self.size, self.vacant_until = #workers, nil
  elseif #workers < #self.workers then
    self.vacant_until = now + RETURN
  end
  self.workers = workers
  for _, worker in ipairs(workers) do
    self.own = worker.name == self.id and worker or self.own
  end
end

--- Deletes all marks. It does not wait.
function Marks:close()
  for _, name in ipairs(sorted_keys(self.marks)) do
    self:remove(name)
  end
end

--- Returns the key of a task's handler.
---@private
---@param task zklua.Placed
---@return string
function Marks:handler_of(task)
  return self.own and self.own.kinds[task.kind] and task.kind or "*"
end

--- Counts an attempt of this worker.
---@param task zklua.Placed
---@param has_failed boolean
function Marks:count_attempt(task, has_failed)
  local handler = self:handler_of(task)
  self.failures[handler] = has_failed and (self.failures[handler] or 0) + 1 or nil
end

---@private
---@param task zklua.Placed
---@return boolean
function Marks:is_broken(task)
  return (self.failures[self:handler_of(task)] or 0) >= FAILURES
end

--- Whether a worker that handles the task would have a lower level than this one, with a mark of `word`.
---@private
---@param task zklua.Placed
---@param word string
---@return boolean
function Marks:has_better(task, word)
  local notes, capable = self.notes_of(task.name) or {}, {}
  notes[self.id .. SUFFIX] = word
  for _, worker in ipairs(self.workers) do
    local has_handler = worker.kinds[task.kind] or worker.kinds["*"]
    capable[#capable + 1] = has_handler and not M.is_denied(notes, worker) and worker or nil
  end
  local levels = M.levels(notes, capable)
  return M.has_level_below(levels, levels[self.id] or 0)
end

--- As `has_better`, but also while a worker that has left may return.
---@private
---@param task zklua.Placed
---@param word string
---@return boolean
function Marks:expects_better(task, word)
  return self.client.runtime:now() < (self.vacant_until or 0) or self:has_better(task, word)
end

--- Writes a mark. At the limit, it replaces one whose task runs elsewhere. The caller keeps its slot while it waits for
--- that, which it does for at most WAIT, and only while another worker could do better.
---@private
---@param task zklua.Placed
---@param word string
---@param suffix string
---@param stop zklua.Flag
---@return zklua.TaskMark|nil
function Marks:write(task, word, suffix, stop)
  local name, deadline = task.name, self.client.runtime:now() + WAIT
  while not self.marks[name] and self.count >= MARKS_MAX do
    local first
    for other, mark in pairs(self.marks) do
      first = mark.is_taken and (not first or other < first) and other or first
    end
    if first then
      self:remove(first)
    elseif self.client.runtime:now() >= deadline or not self:expects_better(task, word)
      or stop:wait(REVIEW) ~= false then
      return nil
    end
  end
  local mark = self.marks[name] or {}
  self.marks[name], self.count, mark.word = mark, self.count + (self.marks[name] and 0 or 1), word
  if mark.node then
    mark.node:set(word .. suffix) -- if this fails, a node that is created again still gets these data
    return mark
  end
  local path = paths.child(paths.child(self.folder, name), self.id .. SUFFIX)
  mark.node = self.client:member(path, word .. suffix, { container = true, wait = 0 })
  if mark.node and self.marks[name] ~= mark then -- the task or the worker has ended meanwhile
    mark.node:_stop()
  end
  return mark.node and mark
end

--- Makes the workers prefer another one for the next attempt. The caller holds the task's lock, and then releases it.
---@param task zklua.Placed
---@param stop zklua.Flag
function Marks:pass_on(task, stop)
  local mark = self.marks[task.name]
  if mark and mark.timer then
    mark.timer:cancel()
    mark.timer = nil
  end
  if self.size > 1 then
    self:write(task, "failed", "", stop)
  end
end

--- Leaves a task to the other workers after NOAUTH. The caller holds the task's lock, and then releases it.
---@param task zklua.Placed
---@param message string
---@param stop zklua.Flag
function Marks:deny(task, message, stop)
  local runtime = self.client.runtime
  if runtime:now() >= (self.quiet_until or 0) then
    self.quiet_until = runtime:now() + RECHECK
    self.client.connection:log("error", ("cannot run %s: %s. It waits for that, or for another worker; further such "
      .. "tasks are not reported for %d s"):format(task.name, message, RECHECK))
  end
  local mark = self:write(task, "denied", "", stop)
  if not mark then
    stop:wait(REVIEW)
    return
  end
  for _, worker in ipairs(self.marks[task.name] == mark and self.workers or {}) do
    if not (mark.blocks or worker.reads_marks) and (worker.kinds[task.kind] or worker.kinds["*"]) then
      mark.blocks, self.blocking = true, self.blocking + 1
      self.on_change()
    end
  end
  runtime:daemon(function()
    if runtime:sleep(RECHECK) and self.marks[task.name] == mark and (mark.blocks or mark.word == "denied") then
      self:remove(task.name)
    end
  end)
end

--- Returns why a last attempt is likely to fail on this worker, if it is: a mark's word, and when a crash stops being a
--- reason.
---@private
---@param task zklua.Placed
---@param past zklua.TaskHistory
---@return string|nil word, number|nil trusted_at
function Marks:doubt(task, past)
  local mark = self.marks[task.name]
  if past.is_last and (mark and (LEVELS[mark.word] or 0) >= LEVELS.failed or past.worker == self.id) then
    return self:is_broken(task) and "broken" or "failed"
  elseif past.is_last and host_of(past.worker) == host_of(self.id) then
    return "host"
  elseif past.is_last and self:is_broken(task) then
    return "doubt"
  elseif past.deaths > 0 and self.own.stat.czxid > past.stat.czxid then -- this worker may be in a crash loop
    return "doubt", self.began + (past.is_suspect and PROVEN_ALONE or PROVEN)
  end
end

--- Returns whether an attempt that could make a dead letter is left to other workers. The caller holds the task's lock,
--- and then releases it.
---@param task zklua.Placed
---@param past zklua.TaskHistory
---@param stop zklua.Flag
---@return boolean
function Marks:declines(task, past, stop)
  local runtime, mark = self.client.runtime, self.marks[task.name]
  local word, trusted_at = self:doubt(task, past)
  if not word or mark and mark.timer then
    return false
  end
  local since = runtime:now()
  -- An earlier run of this worker may have seen a better one, which is restarting too.
  local is_restart = self.own.stat.czxid > past.stat.mzxid and self.own.stat.ctime - past.stat.mtime < RETURN * 1000
  local first_until = is_restart and self.began + PROVEN or 0
  local function waits()
    local now = runtime:now()
    if trusted_at then
      return now < trusted_at and self:has_better(task, word)
    end
    return now < math.max(since, self.taken_at) + (self:is_broken(task) and WAIT_IF_BROKEN or WAIT)
      and (now < first_until or self:expects_better(task, word))
  end
  local written = waits() and self:write(task, word, " wait", stop)
  if not written then
    return false
  end
  written.timer = runtime:daemon(function()
    while runtime:sleep(REVIEW) and waits() do
      if not (written.is_taken or self.has_logged) and runtime:now() >= since + LOG_AFTER then
        self.has_logged = true
        self.client.connection:log("warning", ("task %s is waiting for a free slot of another worker, because its last "
          .. "attempt may fail on this one; further such tasks are not reported"):format(task.name))
      end
    end
    written.node:set(written.word, { deadline = self.client:never(), fail_fast = false })
  end)
  return true
end

return M
