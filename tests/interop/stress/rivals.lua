--- Two holder processes that compete for every recipe, and the faults that make one take over from the other.
local activities = require "interop.stress.activity"
local core = require "zklua.core"
local program = require "support.program"
local proxy = require "support.proxy"
local zk = require "zklua"

local SUBJECTS = { "lock", "rwlock", "semaphore", "multilock", "campaign", "once", "share", "queue", "partition",
  "journal", "handler", "command", "nested-lock", "nested-once" }
local PATIENCE = 120 -- seconds for one takeover

local Rivals = {}
Rivals.__index = Rivals

local M = {}

local function start_holder(self)
  local holder = { name = "holder-" .. #self.holders + 1, proxy = proxy.start(self.server) }
  holder.process = program.start({ program.zklua(), "tests/interop/stress/holder.lua", holder.name, self.root,
    self.activity.path, tostring(self.session_timeout) },
    { env = { ZKLUA_SERVER = holder.proxy.connect_string, ZKLUA_GRACE = self.grace or false } })
  table.insert(self.holders, holder)
  return holder
end

-- Waits until `holder` has worked on each of `subjects`. Meanwhile it calls `provoke`, if given.
local function await_work(self, holder, subjects, provoke)
  local began = activities.now()
  for _, subject in ipairs(subjects) do
    while not self.activity:subjects_since(holder.name, began)[subject] do
      assert(not holder.process.code, holder.process.stderr)
      assert(activities.now() < began + PATIENCE, ("%s has not got %s/%s"):format(holder.name, self.root, subject))
      if provoke then
        provoke()
      end
      assert(zk.sleep(provoke and 1 or 0.1))
    end
  end
end

-- Each strikes `victim`, and returns when `rival` has taken over.
local FAULTS = {}

function FAULTS.partition(self, victim, rival)
  victim.proxy:pause()
  assert(zk.sleep(self.session_timeout * 4 / 3)) -- until its client gives up the session
  await_work(self, rival, SUBJECTS)
  victim.proxy:resume()
end

function FAULTS.pause(self, victim, rival)
  victim.process:kill("sigstop")
  await_work(self, rival, SUBJECTS)
  victim.process:kill("sigcont")
end

function FAULTS.kill(self, victim, rival)
  assert(not victim.process.code, victim.process.stderr)
  victim.process:kill("sigkill")
  await_work(self, rival, SUBJECTS)
  await_work(self, rival, SUBJECTS) -- a process that has survived records itself meanwhile
end

local function appoint(self, holder)
  await_work(self, holder, { "campaign", "nested-lock" }, function()
    self.client:election(self.root .. "/campaign"):appoint(holder.name, 1)
  end)
end

-- Deletes the nodes of the other holder.
local function delete_for(self, holder)
  local c, path = self.client, self.root .. "/rwlock"
  await_work(self, holder, { "rwlock" }, function()
    for _, name in ipairs(c:children(path) or {}) do
      local id, stat = c:get(path .. "/" .. name)
      if id and id ~= holder.name then
        self.activity:excuse(core.format_zxid(stat.czxid))
        c:delete(path .. "/" .. name)
      end
    end
  end)
end

--- Starts the holders, and strikes them in turn with `faults`, of which "kill" can only be the last. Before that, an
--- operator moves the leadership and the read-write lock to the second holder and back.
---@param faults string[]
function Rivals:play(faults)
  assert(self.client:queue(self.root .. "/queue"):put("item"))
  assert(self.client:tasks(self.root .. "/handler"):submit("job", ""))
  assert(self.client:tasks(self.root .. "/command"):submit("job", ""))
  local victim = start_holder(self)
  await_work(self, victim, SUBJECTS)
  local rival = start_holder(self)
  assert(zk.group(function(group)
    for _, move in ipairs({ appoint, delete_for }) do
      group:spawn(function()
        move(self, rival)
        move(self, victim)
      end)
    end
  end))
  for _, fault in ipairs(faults) do
    FAULTS[fault](self, victim, rival)
    victim, rival = rival, victim
  end
end

function Rivals:stop()
  self.activity:close()
  for _, holder in ipairs(self.holders) do
    holder.process:kill("sigkill")
    holder.process:finish()
    holder.proxy:stop()
  end
end

---@param options { session_timeout: number, grace: string|nil }  grace: the value of ZKLUA_GRACE
function M.new(server, client, root, options)
  return setmetatable({ server = server, client = client, root = root, holders = {}, grace = options.grace,
    session_timeout = options.session_timeout,
    activity = activities.new(options.session_timeout, tonumber(options.grace or "")) }, Rivals)
end

return M
