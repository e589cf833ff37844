-- Runs inside nginx: handlers whose light threads end in various ways. Each raises if a lock is free too early or too
-- late. All run at once, in one request that outlasts them.
local zk = require "resty.zklua"

local spawn, wait, kill = ngx.thread.spawn, ngx.thread.wait, ngx.thread.kill
local LONG, SETTLED = 1000, 0.6 -- seconds; zklua looks for killed threads every 0.2 s

local function await(condition, what)
  for _ = 1, 2000 do
    if condition() then
      return
    end
    ngx.sleep(0.01)
  end
  error("not in time: " .. what, 2)
end

local function has(lock, count)
  await(function() return #assert(lock:contenders()) == count end, count .. " contenders")
end

local function stays_held(lock)
  ngx.sleep(SETTLED)
  assert(#assert(lock:contenders()) == 1, "released too early")
end

-- Starts fn, and kills it once it has called its argument.
local function kill_when_ready(fn)
  local is_ready = false
  local thread = spawn(fn, function() is_ready = true end)
  await(function() return is_ready end, "the thread")
  assert(kill(thread))
end

local function nap(ready)
  ready()
  ngx.sleep(LONG)
end

local cases = {}

function cases.killed_in_with(lock)
  kill_when_ready(function(ready) lock:with(function() nap(ready) end) end)
  has(lock, 0)
end

function cases.killed_after_acquire(lock)
  kill_when_ready(function(ready)
    local held = assert(lock:acquire())
    nap(ready)
    held:release()
  end)
  has(lock, 0)
end

-- It is suspended in the same function as a thread that has called ngx.exit.
function cases.killed_in_a_semaphore(lock)
  kill_when_ready(function(ready)
    assert(lock:acquire())
    ready()
    return require("ngx.semaphore").new():wait(LONG)
  end)
  has(lock, 0)
end

function cases.killed_while_waiting(lock)
  local held = assert(lock:acquire())
  local thread = spawn(function() lock:acquire(LONG) end)
  has(lock, 2)
  assert(kill(thread))
  has(lock, 1)
  assert(held:valid())
end

function cases.killed_with_permits(_, path)
  local semaphore = zk.client():semaphore(path, { permits = 2 })
  kill_when_ready(function(ready) semaphore:with({ count = 2 }, function() nap(ready) end) end)
  assert(semaphore:acquire({ count = 2 }))
end

function cases.killed_leader(_, path)
  local election = zk.client():election(path)
  kill_when_ready(function(ready) election:campaign(function() nap(ready) end) end)
  assert(election:latch())
end

function cases.killed_with_an_item(_, path)
  local queue = zk.client():queue(path)
  assert(queue:put("a"))
  kill_when_ready(function(ready)
    assert(queue:take(20))
    nap(ready)
  end)
  assert(assert(queue:take(20)).data == "a")
end

function cases.killed_in_a_channel()
  local channel = zk.channel()
  assert(kill(spawn(function() channel:take() end)))
  local taker = spawn(function() return channel:take(20) end)
  assert(channel:put("a"))
  assert(select(2, wait(taker)) == "a")
end

function cases.returned_hold(lock)
  local _, held = wait(spawn(function() return lock:acquire() end))
  stays_held(lock)
  assert(held:valid())
end

function cases.stored_hold(lock)
  local held
  kill_when_ready(function(ready)
    held = assert(lock:acquire())
    nap(ready)
  end)
  assert(held.lost:wait(20))
end

function cases.hold_in_ctx(lock)
  wait(spawn(function()
    ngx.ctx.held = assert(lock:acquire())
    error("a mistake")
  end))
  stays_held(lock)
end

function cases.hold_in_a_wrap(lock)
  local held = coroutine.wrap(function() return lock:acquire() end)()
  stays_held(lock)
  assert(held:valid())
end

-- nginx ends the thread without unwinding its stack.
function cases.error_in_a_wrap(lock)
  wait(spawn(function() lock:with(coroutine.wrap(function() error("a mistake") end)) end))
  has(lock, 0)
end

-- Work that a killed holder has started runs on.
for name, start in pairs({
  thread = function(work) wait(spawn(work)) end,
  grandchild = function(work) wait(spawn(function() spawn(work) end)) ngx.sleep(LONG) end,
  task = function(work) zk.spawn(work):wait() end,
  group = function(work) zk.group(function(group) group:spawn(work) end) end,
}) do
  cases["killed_with_a_" .. name] = function(lock)
    local is_done = false
    kill_when_ready(function(ready)
      lock:with(function()
        start(function()
          ready()
          await(function() return is_done end, "the parent")
        end)
      end)
    end)
    stays_held(lock)
    is_done = true
    has(lock, 0)
  end
end

-- Returns a line for each case that has failed.
local function run()
  local threads, failures = {}, {}
  for name, case in pairs(cases) do
    local path = ("/%s/%s"):format(ngx.config.subsystem, name)
    threads[name] = spawn(function() return pcall(case, zk.client():lock(path), path) end)
  end
  for name, thread in pairs(threads) do
    local _, ok, failure = wait(thread)
    failures[#failures + 1] = not ok and ("%s: %s\n"):format(name, failure) or nil
  end
  return table.concat(failures)
end

local calls = {
  direct = function(fn, ...) fn(...) end,
  tail = function(fn, ...) return fn(...) end,
  pcall = pcall,
  wrap = function(fn, ...) coroutine.wrap(function(...) fn(...) end)(...) end,
  resume = function(fn, ...) coroutine.resume(coroutine.create(function(...) fn(...) end), ...) end,
}

local function lock_of_connection(name)
  return zk.client():lock(("/%s/%s-%s"):format(ngx.config.subsystem, name, ngx.var.remote_port))
end

-- Kills one holder, and lets another end the phase with fn(...) straight afterwards. `call` is a key of `calls`.
local function leave(call, fn, ...)
  local killed, kept = lock_of_connection("killed"), lock_of_connection("kept")
  spawn(function(...)
    assert(kept:acquire())
    kill_when_ready(function(ready)
      killed:with(function(held)
        ready()
        held:sleep(LONG)
      end)
    end)
    return calls[call](fn, ...)
  end, ...)
end

-- Runs later in a request that has called `leave`.
local function check_left()
  local ok, failure = pcall(function()
    has(lock_of_connection("killed"), 0)
    stays_held(lock_of_connection("kept"))
  end)
  return ok and "" or failure
end

return { run = run, leave = leave, check_left = check_left }
