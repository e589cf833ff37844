-- A worker process of the stress test: zklua worker.lua NAME SEED SESSION_TIMEOUT
--
-- It uses all recipes at once until the node /stop exists, and prints one line for each outcome:
-- "SUBJECT OUTCOME [VALUE]". A failure that the API reference does not allow raises an error.
-- The last release runs it too, so it uses only the API of that release.
local zk = require "zklua"

local NAME, SEED, SESSION_TIMEOUT = arg[1], tonumber(arg[2]), tonumber(arg[3])
local PERMITS, WRITES = 2, 3

-- After these a write may have been applied.
local UNKNOWN = { CONNECTIONLOSS = true, TIMEOUT = true, SESSIONEXPIRED = true, LOST = true }
local NOT_DONE = { NOTCONNECTED = true, BUSY = true, EMPTY = true, NONODE = true }

math.randomseed(SEED)
io.stdout:setvbuf("line")
local c = assert(zk.connect({ session_timeout = SESSION_TIMEOUT, timeout = 50, log = function() end }))

local function report(subject, outcome, value, result, message, code)
  assert(result or UNKNOWN[code] or NOT_DONE[code], message)
  if result or UNKNOWN[code] then
    print(("%s %s%s %s"):format(subject, result and "" or "maybe-", outcome, value))
  end
end

local count = 0
local function new_item()
  count = count + 1
  return NAME .. ":" .. count
end

local function take(subject, lease)
  local item, message, code = c:queue("/work/" .. subject, { lease = lease }):take({ wait = 0.5 })
  report(subject, "taken", item and item.data or "-", item, message, code)
  if item and lease and math.random() < 0.2 then
    report(subject, "delayed", item.data, item:release({ delay = 0.1 }))
  elseif item then
    report(subject, "done", item.data, item:done())
  end
end

local function add()
  local amount = math.random(9)
  local sum, message, code = c:counter("/counter"):add(amount)
  report("counter", "added", amount .. "=" .. (sum or ""), sum, message, code)
end

-- Appends its token to the subject's log several times, with fenced writes.
local function hold(subject, held, message, code)
  report(subject, "held", "-", held, message, code)
  for _ = 1, held and WRITES or 0 do
    local entry = "/log/" .. subject .. "/entry-"
    report(subject, "written", "-", held:create(entry, held.token_text, { sequential = true }))
    zk.sleep(math.random() * 0.03)
  end
  return held and assert(held:release())
end

-- Each is { tasks, the longest pause in seconds, one step }. The pauses let the queues run empty now and then.
local WORKLOADS = {
  { 1, 0.4, function()
    local item, id = new_item(), math.random() < 0.5 and "id-" .. math.random(5) or nil
    local path, message, code = c:queue("/work/leased"):put(item, { id = id })
    if not (id and code == "NODEEXISTS") then
      report("leased", "put", item, path, message, code)
    end
  end },
  { 1, 0.8, function() -- as another program would, which makes the queue's node a container
    local item = new_item()
    c:ensure("/work/once", { container = true })
    report("once", "put", item, c:create("/work/once/qn-", item, { sequential = true }))
  end },
  { 2, 0.05, function() take("leased", true) end },
  { 2, 0.05, function() take("once", false) end },
  { 4, 0.2, add },
  { 1, 0.5, function() hold("lock", c:lock("/work/lock"):acquire(1)) end },
  { 2, 0.5, function() hold("semaphore", c:semaphore("/work/semaphore", { permits = PERMITS }):acquire(1)) end },
  { 1, 0.5, function() hold("election", c:election("/work/election", { mode = "static" }):latch(1)) end },
}

local stopped = false
assert(zk.group(function(group)
  for _, workload in ipairs(WORKLOADS) do
    for _ = 1, workload[1] do
      group:spawn(function()
        while not stopped and zk.sleep(math.random() * workload[2]) do
          workload[3]()
        end
      end)
    end
  end
  while not stopped and zk.sleep(0.2) do
    stopped = c:exists("/stop")
  end
end))
