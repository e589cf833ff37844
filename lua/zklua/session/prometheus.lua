--- What a program's clients have counted, as text for Prometheus.
---
--- Names and labels are a contract with dashboards: docs/metrics has one. The number of series has a limit: operations
--- are known, and contender/times.lua bounds the paths.
local metrics = require "zklua.session.metrics"
local sorted_keys = require "zklua.base.sorted_keys"

-- Powers of two microseconds that a histogram has a bucket for: up to 4 s for requests, to 18 minutes for locks.
local REQUESTS = { 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22 }
local LOCKS = { 10, 12, 14, 16, 18, 20, 22, 24, 26, 28, 30 }

local STATES = { "connecting", "connected", "readonly", "disconnected" }

local ESCAPES = { ["\\"] = "\\\\", ['"'] = '\\"', ["\n"] = "\\n" }

local prometheus = {}

local Page = {}
Page.__index = Page

function Page:say(...)
  self[#self + 1] = table.concat({ ... })
end

function Page:family(name, kind, help)
  self.name = name
  self:say("# HELP ", name, " ", help)
  self:say("# TYPE ", name, " ", kind)
end

-- One sample; `labels` is a list of names and values.
function Page:sample(value, labels, suffix, le)
  local texts = { self.label }
  for i = 1, #(labels or {}), 2 do
    texts[#texts + 1] = ('%s="%s"'):format(labels[i], labels[i + 1]:gsub('[\\"\n]', ESCAPES))
  end
  texts[#texts + 1] = le and ('le="%s"'):format(le)
  self:say(self.name, suffix or "", texts[1] and "{" .. table.concat(texts, ",") .. "}" or "", " ",
    ("%.14g"):format(value))
end

function Page:histogram(distribution, labels, powers)
  local count, i = 0, 0
  for _, power in ipairs(powers) do
    while i <= power do
      count, i = count + (distribution.histogram[i] or 0), i + 1
    end
    self:sample(count, labels, "_bucket", ("%.10g"):format(2 ^ power / 1e6))
  end
  self:sample(distribution.count, labels, "_bucket", "+Inf")
  self:sample(distribution.sum, labels, "_sum")
  self:sample(distribution.count, labels, "_count")
end

local function say_requests(page, sums)
  local names = sorted_keys(sums.operations)
  page:family("zklua_request_duration_seconds", "histogram", "Request latency, from the call to its reply.")
  for _, name in ipairs(names) do
    page:histogram(sums.operations[name], { "operation", name }, REQUESTS)
  end
  page:family("zklua_request_errors_total", "counter", "Replies with an error code, such as NONODE.")
  for _, name in ipairs(names) do
    page:sample(sums.operations[name].errors, { "operation", name })
  end
  page:family("zklua_requests_pending", "gauge", "Requests waiting for a reply.")
  page:sample(sums.pending)
end

local COUNTERS = {
  { "reconnects", "zklua_reconnects_total", "Times a session was resumed on a new connection." },
  { "expiries", "zklua_session_expiries_total", "Sessions that expired, losing their locks and ephemeral nodes." },
  { "watch_events", "zklua_watch_events_total", "Watch events received from servers." },
  { "bytes_in", "zklua_received_bytes_total", "Bytes received from servers." },
  { "bytes_out", "zklua_sent_bytes_total", "Bytes sent to servers." },
}

local function say_sessions(page, runtime, sums)
  local clients = {}
  for connection in pairs(runtime.connections) do
    clients[connection.state] = (clients[connection.state] or 0) + 1
  end
  page:family("zklua_clients", "gauge", "Open clients by the state of their connection.")
  for _, state in ipairs(STATES) do
    page:sample(clients[state] or 0, { "state", state })
  end
  for _, counter in ipairs(COUNTERS) do
    page:family(counter[2], "counter", counter[3])
    page:sample(sums[counter[1]] or 0)
  end
end

local function say_locks(page, locks)
  local function each(fn)
    for _, key in ipairs(sorted_keys(locks)) do
      fn(locks[key], { "kind", locks[key].what, "path", locks[key].path })
    end
  end
  page:family("zklua_lock_wait_seconds", "histogram", "Time spent waiting to acquire a lock, permit or leadership "
    .. "(successful waits only).")
  each(function(lock, labels)
    page:histogram(lock.waits, labels, LOCKS)
  end)
  page:family("zklua_lock_hold_seconds", "histogram", "Time a lock, permit or leadership was held, until it was "
    .. "released or lost.")
  each(function(lock, labels)
    page:histogram(lock.holds, labels, LOCKS)
  end)
  page:family("zklua_locks_held", "gauge", "Locks, permits and leaderships that the process holds now.")
  each(function(lock, labels)
    page:sample(lock.held, labels)
  end)
  page:family("zklua_lock_busy_total", "counter", "Attempts to acquire that failed with BUSY.")
  each(function(lock, labels)
    page:sample(lock.busy, labels)
  end)
end

--- Returns an empty page: a list of lines, to which `family` and `sample` add.
---@param label string|nil  as for `text`
---@return table
function prometheus.page(label)
  return setmetatable({ label = label }, Page)
end

---@param label string|nil  that every sample gets, as 'worker="1"'
---@return string
function prometheus.text(runtime, label)
  local page, sums = prometheus.page(label), metrics.of_program(runtime)
  say_requests(page, sums)
  say_sessions(page, runtime, sums)
  say_locks(page, runtime.locks)
  page:say("")
  return table.concat(page, "\n")
end

return prometheus
