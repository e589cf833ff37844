-- Settings while things go wrong: programs publish and roll back, a person sets the node by hand, at times
-- to what is not fit, and others follow, each with a file that outlives it.
--
-- The server's log says what each version was: so is it in the history, and every version that was
-- acknowledged is there with its number. A follower is never given what is not fit, nor an older version
-- after a newer one; it begins with one that its machine had before. When all is well, all have the last.
local files = require("sim.files")
local histories = require("sim.history")
local trials = require("sim.trials")

local PATH, FILE = "/app/settings", "/var/settings"

local MAY_FAIL = { BADVERSION = true, NONODE = true, TIMEOUT = true, NOTCONNECTED = true,
  CONNECTIONLOSS = true, SESSIONEXPIRED = true }

local function is_fit(data)
  return not data:find("^bad")
end

local function publisher(trial)
  return function(zk, name)
    local world = trial.world
    local c = assert(zk.connect({ timeout = 1000 }))
    local settings, count = c:settings(PATH, { check = is_fit }), 0
    local function publish(data)
      local version, message, code = settings:publish(data, { timeout = 3, note = "by " .. name })
      assert(version or MAY_FAIL[code], message)
      if version then
        trial.published[#trial.published + 1] = { version = version, data = data }
      end
      return version
    end
    while not trial.healing do
      count = count + 1
      local what = world:random(name)
      if what < 0.7 then
        publish(("%s %d"):format(name, count))
      elseif what < 0.9 then
        local _, message, code = settings:roll_back(world:pick(name, 0, count), { timeout = 3 })
        assert(not code or MAY_FAIL[code] or code == "BADDATA", message)
      else
        assert(settings:publish("bad") == nil)
      end
      zk.sleep(world:random(name))
    end
    zk.sleep(5) -- for the last set by hand
    repeat until publish("last of " .. name)
    return c
  end
end

local function person(trial)
  return function(zk, name)
    local world = trial.world
    local c = assert(zk.connect({ timeout = 1000 }))
    while not trial.healing do
      c:set(PATH, (world:random(name) < 0.3 and "bad " or "") .. ("by hand %.3f"):format(zk.now()),
        { timeout = 3 })
      zk.sleep(world:random(name) * 2)
    end
    return c
  end
end

local function fault(trial, name, message, ...)
  trial.fault = trial.fault or (name .. ": " .. message):format(...)
end

local function follower(trial)
  return function(zk, name)
    local machine = name:match("^[^.]+")
    local disk = trial.disks[machine] or {}
    trial.disks[machine] = disk
    for _, process in ipairs(trial.processes) do
      if process.name == name then
        files(process, disk)
      end
    end
    local c = assert(zk.connect({ wait = false }))
    local settings, last, had = c:settings(PATH, { check = is_fit, file = FILE }), -1, disk[FILE]
    local task = zk.spawn(function()
      settings:each(function(data, stat)
        if not is_fit(data) then
          fault(trial, name, "was given %q", data)
        elseif stat and stat.version <= last then
          fault(trial, name, "was given version %d after %d", stat.version, last)
        elseif not stat and (data ~= had or last >= 0) then
          fault(trial, name, "was given %q of a file that had %q", data, tostring(had))
        end
        last = stat and stat.version or last
        trial.given[name] = data
        zk.sleep(trial.world:random(name) * 0.5)
      end)
    end)
    while not trial.healing do
      zk.sleep(0.5)
    end
    return c, function()
      task:cancel()
    end
  end
end

-- What each version was, in the order of the log.
local function versions_of(trial)
  local versions = {}
  for _, state in ipairs(histories.of(trial.server):states(PATH)) do
    versions[#versions + 1] = state.data or nil
  end
  return versions
end

local function judge(trial)
  local versions = versions_of(trial)
  for _, one in ipairs(trial.published) do
    if versions[one.version + 1] ~= one.data then
      return nil, ("version %d was published as %q, and is %q"):format(one.version, one.data,
        tostring(versions[one.version + 1]))
    end
  end
  local history = trial:look(function(c)
    return assert(c:settings(PATH):history())
  end)
  for _, one in ipairs(history) do
    if versions[one.version + 1] ~= one.data then
      return nil, ("the history has %q as version %d"):format(one.data, one.version)
    end
  end
  local last = versions[#versions]
  if last ~= history[#history].data then
    return nil, "the history does not end with what there is"
  end
  for _, process in ipairs(trial.processes) do
    local given = process.status == nil and trial.given[process.name]
    local kept = given and trial.disks[process.name:match("^[^.]+")][FILE]
    if given and (given ~= last or kept ~= last) then
      return nil, ("%s has %q, and in its file %q; there is %q"):format(process.name, given, tostring(kept), last)
    end
  end
  return trial.fault == nil or nil, trial.fault
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.published, trial.given, trial.disks = {}, {}, {}
  for i = 1, trial.world:pick("settings", 1, 3) do
    trial:start("publisher-" .. i, publisher(trial), { replaced = true })
  end
  trial:start("person", person(trial), { replaced = true })
  for i = 1, trial.world:pick("settings", 1, 4) do
    trial:start("follower-" .. i, follower(trial), { replaced = true })
  end
  return trial:run(judge)
end
