--- The metrics of each listing, for scrape.lua. Their names are a contract with docs/metrics/alerts.yml.
local look = require "zklua.cli.held.look"

---@class zklua.held.Gauge
---@field [1] string  the name, after `zklua_LISTING_`
---@field [2] string  the help text
---@field [3] fun(record: table): number|false|nil  false: it does not apply; nil: it is unknown
---@field adds boolean|nil  the values of two dialects at one path are added; otherwise the higher one counts

---@class zklua.held.Gauges
---@field [integer] zklua.held.Gauge
---@field has fun(record: table): any  whether a record has metrics
---@field empty fun(client: zklua.Client, path: string): table|false|nil, string?, string?  the record for a PATH
---  at or below which nothing was found; false: none

---@param ready integer|nil
---@param since number|nil
---@return number|nil
local function age(ready, since)
  return ready == 0 and 0 or ready and since and math.max(0, os.time() - math.floor(since))
end

-- Returns an `empty` function: a node without children gets `record`, and a missing one is an error.
---@param record table|false
---@param suffixes string[]|nil  of nodes beside it, which must be readable or missing
---@return function
local function if_leaf(record, suffixes)
  ---@param client zklua.Client
  ---@param path string
  ---@return table|false|nil record, string|nil message, string|nil code
  return function(client, path)
    for _, suffix in ipairs(suffixes or {}) do
      local _, message, code = client:children(path .. suffix)
      if code and code ~= "NONODE" then
        return nil, message --[[@as string]], code
      end
    end
    local stat, message, code = client:exists(path)
    if stat == false then
      return nil, ("NONODE: %s does not exist; check the path, or create it"):format(path), "NONODE"
    end
    return stat and stat.children_count == 0 and record, message, code
  end
end

-- Returns whether a queue's workers are counted: nil if an ACL hides one, and false if they are too many to read.
---@param queue table
---@return boolean|nil
local function has_workers(queue)
  if queue.busy or not queue.unreadable then
    return queue.busy ~= nil
  end
end

-- Returns a count of a pool that is right only if the state of each task is known.
---@param pool table
---@param count integer|nil
---@return integer|nil
local function exact(pool, count)
  return pool.states.unknown == 0 and count or nil
end

---@type table<string, zklua.held.Gauges>
return {
  queues = {
    has = function(queue) return queue.kind == "queue" and not queue.dead_letters_of end,
    empty = if_leaf({ ready = 0, running = 0, delayed = 0, dead = 0, busy = 0, idle = {} }, { "-failed", "-claims" }),
    { "ready_items", "Items that are due and that no worker holds.", function(q) return q.ready end, adds = true },
    { "running_items", "Items that a worker holds.", function(q) return q.running end, adds = true },
    { "delayed_items", "Items that are not due yet.", function(q) return q.delayed end, adds = true },
    { "dead_items", "Dead letters.", function(q) return q.dead end },
    { "oldest_ready_age_seconds", "Time since the oldest ready item was added or became due; 0 if there is none.",
      function(q) return age(q.ready, q.ready_since) end },
    { "busy_workers", "Sessions that hold an item.", function(q) return has_workers(q) and q.busy end },
    { "idle_workers", "Sessions that wait for an item and hold none.",
      function(q) return has_workers(q) and #q.idle end },
  },
  tasks = {
    has = function(pool) return pool.states end,
    empty = if_leaf({ states = { waiting = 0, running = 0, failed = 0, unknown = 0 }, busy = 0, holders = {},
      unread = 0 }),
    { "ready_items", "Tasks that wait for a worker.", function(p) return exact(p, p.states.waiting) end },
    { "running_items", "Tasks that a worker runs.", function(p) return exact(p, p.states.running) end },
    { "dead_items", "Tasks whose attempts have all failed.", function(p) return p.states.failed end },
    { "oldest_ready_age_seconds", "Time since the first waiting task was submitted or retried; 0 if there is none.",
      function(p) return age(exact(p, p.states.waiting), p.ready_since) end },
    { "busy_workers", "Workers that run a task.", function(p) return exact(p, p.busy) end },
    { "idle_workers", "Workers that run no task.",
      function(p) return exact(p, p.busy and math.max(0, #p.holders + p.unread - p.busy)) end },
  },
  once = {
    has = function(job) return job.last end,
    empty = if_leaf(false),
    { "last_success_timestamp_seconds", "Start of the last successful run; 0 if none, absent during the first run.",
      function(job) return job.last_success or job.runs and not (job.running and job.runs == 1) and 0 end },
    { "last_success_duration_seconds", "Duration of the last successful run; 0 if there is none.",
      function(job) return job.last_success_seconds or job.runs and 0 end },
    { "period_seconds", "The job's period, if it has one.", function(job) return job.every or false end },
    { "running", "1 if the last run is in progress.", function(job) return job.running and 1 or 0 end },
    { "failed", "1 if the last run has failed.", function(job) return job.failed and 1 or 0 end },
  },
  elections = {
    has = function(election) return election.kind == "election" end,
    empty = function(client, path) -- the node is deleted with its last candidate; kazoo's elections look like locks
      local things, message, code = look(client, path)
      local lock = things and things[1] and things[1].kind == "lock" and things[1].path == path and things[1]
      return lock or (things or code == "NONODE") and { holders = {}, waiting = {}, unread = 0 } or nil, message, code
    end,
    { "has_leader", "1 if the election has a leader.", function(e) return e.holders[1] and 1 or 0 end },
    { "candidates", "Candidates, including the leader.", function(e) return #e.holders + #e.waiting + e.unread end,
      adds = true },
  },
}
