-- Closes each kind of handle at every step of its background work. Once `close` has returned, no create request is
-- sent and no callback runs. In the end no ephemeral node, watch or task is left.
local nets = require("zklua.scheduler.sim_net")
local processes = require("zklua.sim.process")
local servers = require("zklua.sim.server")
local worlds = require("zklua.scheduler.sim_world")

local DELAY = 0.001 -- seconds, of every packet: so the time at which a request was sent is known
local BUSY = 0.15 -- seconds after a disturbance in which each step is tried
local SESSION = 4 -- seconds
local PATH = "/app/x"

-- Each opens something, and sets `t.close` as soon as it can be closed. `t.called` is its callback, and `t.spawn`
-- starts a task that must end. `notes` is a path that the subject may still write while it releases its work.
local SUBJECTS = {}

local function cancelling(t, fn, ...)
  local task = t.spawn(fn, ...)
  t.close = function() task:cancel() end
end

-- Two tasks read the stream.
local function reading(t, stream, handle)
  t.close = function() (handle or stream):close() end
  for _ = 1, 2 do
    t.spawn(function()
      while stream:next() do
        t.called()
      end
    end)
  end
end

function SUBJECTS.member(t, c)
  local member = assert(c:member(PATH .. "/m", "1"))
  t.close = function() assert(member:close()) end
end

SUBJECTS["registration that is cancelled"] = function(t, c)
  local member
  local task = t.spawn(function()
    member = c:discovery("/app"):register("x", { port = 1 })
  end)
  t.close = function()
    task:cancel()
    assert(task:wait() or task:done())
    assert(not member or member:close())
  end
end

SUBJECTS["stream of a group"] = function(t, c)
  reading(t, (c:group(PATH):changes()))
end

SUBJECTS["stream of a service"] = function(t, c)
  local services = c:discovery("/app")
  local stream = services:changes("x")
  reading(t, stream)
  t.close = function() stream:close() end
  t.finally = function() services:close() end
end

SUBJECTS["discovery"] = function(t, c)
  local services = c:discovery("/app")
  reading(t, services:changes("x"), services)
  reading(t, services:changes(), services)
end

SUBJECTS["watch stream"] = function(t, c)
  reading(t, (assert(c:watch("/app", { recursive = true })):detach()))
end

SUBJECTS["cache"] = function(t, c)
  local cache = c:cache("/app")
  local changes = cache:changes()
  reading(t, changes)
  t.close = function()
    changes:close()
    cache:close()
  end
end

SUBJECTS["cache on a server without persistent watches"] = function(t, c)
  c.connection.server:learn({ minor = 5 })
  c.connection:server_changed(c:present_session())
  SUBJECTS.cache(t, c)
end

SUBJECTS["live value"] = function(t, c, zk)
  local live = assert(c:live(PATH))
  t.close = function() live:close() end
  t.spawn(live.each, live, function()
    t.called()
    zk.sleep(0.01)
  end)
end

SUBJECTS["settings follower"] = function(t, c, zk)
  local settings = c:settings(PATH)
  cancelling(t, settings.each, settings, function()
    t.called()
    zk.sleep(0.01)
  end)
end

SUBJECTS["journal reader"] = function(t, c)
  local journal = c:journal("/app/log")
  cancelling(t, journal.each, journal, "r", t.called)
end

function SUBJECTS.partition(t, c)
  local partition = c:partition("/app/p", { "a" }, { settle = 0 })
  t.close = function() partition:close() end
  t.spawn(partition.each, partition, t.called)
end

SUBJECTS["tasks worker"] = function(t, c, zk)
  local tasks = c:tasks("/app")
  t.notes = "/app/Status/"
  t.spawn(function()
    t.close = function() tasks:close() end
    tasks:work({ settle = 0, handlers = { job = function()
      t.called()
      zk.sleep(0.02)
    end } })
  end)
end

SUBJECTS["request that the host aborts"] = function(t, c)
  local scheduler, is_over = c.runtime.scheduler, false
  local request = scheduler.request(function()
    assert(c:live(PATH)):close()
    assert(c:watch(PATH)):close()
    assert(c:member(PATH .. "/m", "1")):close()
    is_over = true
  end)
  t.close = function() return is_over or scheduler.abort(request) end
end

function SUBJECTS.client(t, c, zk)
  t.spawn(c.member, c, PATH .. "/m", "1")
  t.spawn(function()
    local settings = c:settings(PATH)
    settings:each(function()
      t.called()
      zk.sleep(0.01)
    end)
  end)
  reading(t, (c:group(PATH):changes()))
  t.close = function() c:close() end
  t.may_leave_session = true
end

local function write(c)
  for i = 1, 2 do
    assert(c:set(PATH, tostring(i), { create = true }))
    assert(c:create(PATH .. "/other-", '{"port":1}', { sequential = true, ephemeral = true }))
    assert(c:journal("/app/log"):append("entry"))
  end
  assert(c:tasks("/app"):submit("job"))
end

-- Each returns when the steps that are to be tried begin.
local DISTURBANCES = {
  ["while it starts"] = false,
  ["while nodes change"] = function(t)
    t.other.runtime:spawn(write, t.operator)
  end,
  ["after its nodes are deleted"] = function(t)
    t.other.runtime:spawn(t.operator.delete, t.operator, "/app", { recursive = true })
  end,
  ["after its session expires"] = function(t)
    t.server:expire(t.c:session().id)
  end,
  ["after an outage that its old session survives on the server"] = function(t)
    local session = t.c:present_session()
    t.server:crash()
    t.world:run(t.world.time + SESSION * 4 / 3 + 0.01) -- until the client gives up its session
    assert(not session.alive)
    t.server:start()
    while not t.c:present_session().id do
      t.world:step()
    end
  end,
  ["during an outage"] = function(t)
    t.server:crash()
    t.world:run(t.world.time + SESSION * 4 / 3 + 0.01) -- until the client gives up its session
    t.world:at(t.world.time + 2 * BUSY, t.server.start, t.server)
  end,
}

local function new_world()
  local world = worlds.new({ seed = 1, lines = true })
  nets.of(world, { delay_min = DELAY, delay_max = DELAY, pieces = 0 })
  local function start(name)
    return processes.start(world, { name = name, servers = "10.0.0.1", main = function(zk) zk.sleep(math.huge) end,
      connect = { session_timeout = SESSION, log = function() end } })
  end
  return world, servers.new(world, { tick_time = 0.5 }), start("subject"), start("other")
end

local function finish(t, process, fn)
  local task, limit = process.runtime:spawn(fn), t.world.time + 60
  while not task:done() do
    assert(t.world:step() and t.world.time < limit, "a call does not return")
  end
  assert(not task.failed, task.failure)
end

local function count_tasks(process)
  local count = 0
  for _ in pairs(process.runtime.tasks) do
    count = count + 1
  end
  return count
end

-- Returns what is wrong after the close, if anything.
local function judge(t)
  local world, watches = t.world, t.c.connection.watches
  for i = t.first_line, world.line_count do
    local time, who, what = (table.unpack or unpack)(world.lines[i])
    if who == "subject" and what:find("^>.*create ") and time > t.closed_at + DELAY + 1e-5
      and not (t.notes and what:find(t.notes, 1, true)) then
      return "sent " .. what
    end
  end
  if t.late then
    return "a callback ran"
  elseif t.subject.errors[1] then
    return t.subject.errors[1]
  end
  for _, kind in ipairs({ 1, 2, 4, 8, 16, "emulated" }) do
    if next(watches[kind]) then
      return "a watcher of kind " .. kind .. " stays"
    end
  end
  return count_tasks(t.subject) > 1 and "a task stays" or nil
end

-- Closes the subject after so many steps. Returns whether these were within BUSY, and what is wrong.
local function try(t, open, disturb, steps)
  local world, zk = t.world, t.subject.zk
  t.first_line = world.line_count + 1
  function t.called()
    t.late = t.late or t.closed_at
  end
  t.spawn = zk.spawn
  finish(t, t.other, function()
    t.operator = assert(t.other.zk.connect({ session_timeout = 10 }))
    write(t.operator)
  end)
  finish(t, t.subject, function()
    t.c = assert(zk.connect())
    open(t, t.c, zk)
  end)
  if disturb then
    world:run(world.time + 1)
    disturb(t)
  end
  local began = world.time
  while steps > 0 or not t.close do
    steps = steps - 1
    world:step()
  end
  local was_busy = world.time < began + BUSY
  finish(t, t.subject, function()
    t.close()
    t.closed_at = world.time
  end)
  finish(t, t.subject, function()
    zk.sleep(1)
    return t.finally and t.finally()
  end)
  world:run(world.time + 1)
  local problem = judge(t)
  finish(t, t.other, function()
    for _, folder in ipairs({ PATH, "/app/log-readers/r", "/app/p/members", "/app/p/locks/a", "/app/Workers" }) do
      for _, name in ipairs(t.operator:children(folder) or {}) do
        local owner = t.operator:exists(folder .. "/" .. name).ephemeral_owner
        -- The locks of an expired session are the server's to delete; a member replaces its node, so it deletes it.
        if not name:find("^other") and not t.may_leave_session and (owner == t.c:session().id or folder == PATH) then
          t.left = ("%s/%s stays"):format(folder, name)
        end
      end
    end
    write(t.operator)
    assert(t.operator:delete("/app", { recursive = true }))
    t.operator:close()
  end)
  world:run(world.time + 0.1)
  problem = problem or t.left or judge(t) or t.server.core:info().watches > 0 and "the server keeps a watch"
  finish(t, t.subject, function() t.c:close() end)
  return was_busy, problem
end

for subject, open in pairs(SUBJECTS) do
  describe("closing a " .. subject .. " leaves nothing", function()
    for when, disturb in pairs(DISTURBANCES) do
      it(when, function()
        local world, server, process, other = new_world()
        local steps, busy = 0, true
        while busy do
          local t, problem = { world = world, server = server, subject = process, other = other }, nil
          busy, problem = try(t, open, disturb, steps)
          assert(not problem, ("after %d steps: %s"):format(steps, problem))
          server:crash()
          server.log, server.durable = {}, 0
          server:start()
          steps = steps + 1
        end
      end)
    end
  end)
end
