--- A client that can reach a quorum keeps its session, and waits no longer than a bound. ../README.md derives the
--- limits, which are for the default settings.
local clients = require("sim.trusting.client")

local M = {}

-- All in seconds.
local STEP = 0.05 -- between two samples
local SLACK = 0.1 -- for sampling, the network and the disks
local LEADER_TIMER = 3 -- until a leader that hears no quorum steps down: failoverDelay and a tick
local LEARNER_TIMER = 11 -- until a silent link ends a learner's role: syncLimit, which a leader checks each half tick
local HOLD = 2 -- from the loss of the role until the member closes its connections
local EARLY = 2 -- until a leader that hears no quorum closes its shortest sessions: failoverDelay and half a tick
local ELECTION = 2 -- from the fault until the other members serve
local FAILED_TERMS = 8 -- added to that if the faulty member can win first
local DURATION_MAX = 120 -- of an episode

---@class sim.trusting.Fault
---@field is_silent boolean|nil  the faulty member needs a timer to detect it
---@field elects boolean|nil  it causes an election
---@field may_win boolean|nil  the faulty member can still get votes
---@field isolates boolean|nil  it may keep other members from joining the leader

-- The time from the fault until the faulty member has closed its connections, unless it serves again.
local function release_time(fault)
  return HOLD + (not fault.is_silent and 0 or fault.elects and LEADER_TIMER or LEARNER_TIMER)
end

-- The same for a connection with this timeout, if a silent leader's own timers close it.
local function early_time(fault, timeout)
  local is_short = fault.is_silent and fault.elects and timeout <= 3 * LEADER_TIMER
  return not is_short and release_time(fault) or timeout <= 3 * EARLY and EARLY or LEADER_TIMER
end

-- For how long a connection may be silent, and a client may wait. For how long it can pause and keep its session.
---@param fault sim.trusting.Fault
local function limits(fault, timeout)
  local release = release_time(fault)
  local silence = math.min(release, 2 / 3 * timeout)
  if not fault.elects then
    return silence, silence, math.max(2 / 9 * timeout, 2 / 3 * timeout - release)
  end
  return silence, math.max(silence, ELECTION + (fault.may_win and FAILED_TERMS or 0)),
    timeout - early_time(fault, timeout)
end

local function is_available(healthy, fault)
  local serving = 0
  for _, member in ipairs(healthy) do
    serving = serving + (member.serves and 1 or 0)
  end
  return serving >= (fault.isolates and 1 or #healthy)
end

-- Adds one step to a client's times since its last reply. A pause is the client's own only while the healthy members
-- would serve it; otherwise it is a part of the wait.
local function sample(holder, clock, is_own_pause)
  local is_waiting = not holder.member or holder.waiting[1]
  local is_silent = is_waiting and not holder.is_pausing and clock.stream == holder.stream
  clock.silent, clock.stream = is_silent and clock.silent + STEP or 0, holder.stream
  if clock.served_at ~= holder.served_at then
    clock.served_at, clock.silent, clock.waited, clock.paused = holder.served_at, 0, 0, 0
  elseif is_own_pause then
    clock.paused = clock.paused + STEP
  elseif is_waiting then
    clock.waited = clock.waited + STEP
  end
end

local function judge(run, holder, clock, fault)
  local silence, wait, spare = limits(fault, holder.timeout)
  local function complain(format, ...)
    run:complain("%s (%s, %s, timeout %g s) %s", holder.name, holder.route.name, holder.habit, holder.timeout,
      format:format(...))
  end
  local release = holder.member and holder.member.serves and early_time(fault, holder.timeout) or release_time(fault)
  if clock.stranded > release + SLACK then
    complain("is still connected to that member after %g s", release)
  elseif clock.silent > silence + SLACK then
    complain("is neither answered nor disconnected within %g s", silence)
  elseif clock.waited > wait + SLACK then
    complain("waits for more than %g s", wait)
  elseif clock.is_lost and clock.paused < spare - SLACK then
    complain("loses its session, although it has paused for only %.2f s of %.2f", clock.paused, spare)
  elseif clock.is_lost then
    run:count("sessions lost after long pauses")
  end
end

-- Whether a sync has been answered on the client's connection. It sends none to a member that is `cut_off`, so that
-- the client's habit decides what that member hears.
local function is_served(holder, clock, cut_off)
  if holder.member and holder.member ~= cut_off and clock.asked ~= holder.stream then
    clock.asked = holder.stream
    holder:send(clients.SYNC, function(code)
      clock.synced = code == 0 and holder.stream
    end)
  end
  return holder.member and clock.synced == holder.stream
end

--- Lets time pass from the fault until each holder is served again or has lost its session. If the faulty member runs
--- an earlier release, only the run's own checks of safety apply.
---@param fault sim.trusting.Fault
function M.check(run, faulty, healthy, fault)
  local earlier, began, clocks = run.server.modules, run.world.time, {}
  -- A winner with a blocked port makes its learners faulty too.
  local is_judged = not (earlier[faulty.id] or fault.elects and fault.may_win and next(earlier))
  run:count("of these, judged for safety only", is_judged and 0 or 1)
  repeat
    run:pass(STEP)
    local left, can_serve = 0, is_available(healthy, fault)
    local cut_off = faulty.serves_since <= began and faulty
    for i, holder in ipairs(run.holders) do
      local clock = clocks[i] or {}
      clocks[i] = clock
      if not clock.is_lost then
        sample(holder, clock, holder.is_pausing and can_serve)
        clock.stranded = holder.member == cut_off and run.world.time - began or 0
        clock.is_lost = holder.is_over or run.rival.held[holder.locks[1]]
        if is_judged then
          judge(run, holder, clock, fault)
        end
        left = left + (is_served(holder, clock, cut_off) and 0 or 1)
      end
    end
    local is_late = run.world.time > began + DURATION_MAX
    if is_late and is_judged then
      run:complain("%d clients are not served again", left)
    end
  until left == 0 or is_late or run.wrong
end

--- After a lag at `member`: each holder is served again in its session, unless that member runs an earlier release.
function M.check_kept(run, member)
  if run.server.modules[member.id] then
    return run:count("of these, judged for safety only")
  end
  local clocks = {}
  run:await(run.holders, "get a reply after the lag", function(holder)
    clocks[holder] = clocks[holder] or {}
    if holder.is_over or run.rival.held[holder.locks[1]] then
      run:complain("%s (%s, %s, timeout %g s) loses its session", holder.name, holder.route.name, holder.habit,
        holder.timeout)
    end
    return is_served(holder, clocks[holder])
  end)
end

return M
