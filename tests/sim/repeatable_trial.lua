-- Writes with `repeatable = true` while things go wrong: each happens once, or says that it may have.
--
-- Each writes a word that no other does, so the server's log tells how often it has happened, and
-- when, which has to be what the call has returned. Items are there to be deleted by one of all: who
-- is told that it was he, was. Some calls have little time, so that the next ones come behind a
-- write of which nobody knows.
local histories = require("sim.history")
local trials = require("sim.trials")

local TASKS, TURNS, ITEMS = 3, 5, 6

-- After these a write has surely not happened, and may have.
local NOT_DONE = { NOTCONNECTED = true, NONODE = true }
local MAYBE = { CONNECTIONLOSS = true, TIMEOUT = true, SESSIONEXPIRED = true }

-- Each: the stat, and the path of a new node; or nil, message, code.
local WRITES = {
  function(c, word, options)
    local data, stat, code = c:update("/counter", function(text)
      return ("%d %s"):format(text:match("^%d+") + 1, word)
    end, options)
    if data then
      return stat
    end
    return nil, stat, code
  end,
  function(c, word, options)
    return c:set("/board", word, options)
  end,
  function(c, word, options)
    options.sequential = true
    local path, stat, code = c:create("/log/entry-", word, options)
    if path then
      return stat, path
    end
    return nil, stat, code
  end,
  function(c, word, options)
    local results, message, code = c:transaction():create("/log/" .. word, word)
      :check("/counter"):commit(options)
    if results then
      return results[1].stat, results[1].path
    end
    return nil, message, code
  end,
}

-- Writes once, and notes what is said of it. Until then nobody knows: the process may be killed.
local function write(trial, c, name, word, options)
  local note = { word = word, outcome = "unknown" }
  trial.notes[#trial.notes + 1] = note
  local stat, path, code = WRITES[trial.world:pick(name, 1, #WRITES)](c, word, options)
  assert(stat or NOT_DONE[code] or MAYBE[code], path)
  note.outcome = stat and "done" or MAYBE[code] and "unknown" or "not done"
  note.stat, note.path = stat, stat and path
end

local function take(trial, c, name, options)
  local path = "/items/" .. trial.world:pick(name, 1, ITEMS)
  local note = { path = path, outcome = "unknown" }
  trial.taken[#trial.taken + 1] = note
  local done, message, code = c:delete(path, options)
  assert(done or NOT_DONE[code] or MAYBE[code], message)
  note.outcome = done and "done" or MAYBE[code] and "unknown" or "not done"
end

local function worker(trial)
  return function(zk, name)
    local world = trial.world
    local c = assert(zk.connect({ timeout = 1000, repeatable = true }))
    zk.group(function(g)
      for task = 1, TASKS do
        g:spawn(function()
          for turn = 1, TURNS do
            local options = { timeout = world:random(name) < 0.3 and world:random(name) or 100 }
            if world:random(name) < 0.2 then
              take(trial, c, name, options)
            else
              write(trial, c, name, ("%s-%d-%d"):format(name, task, turn), options)
            end
            zk.sleep(world:random(name) * 2)
          end
        end)
      end
    end)
    return c
  end
end

local function check_note(note, writes)
  local times = #writes
  if times > 1 or note.outcome == "done" and times == 0 or note.outcome == "not done" and times > 0 then
    return nil, ("%s: %s, and it was written %d times"):format(note.word, note.outcome, times)
  elseif note.stat and note.stat.mzxid ~= writes[1].zxid then
    return nil, ("%s: written at zxid %d, not at %d"):format(note.word, writes[1].zxid,
      note.stat.mzxid)
  elseif note.path and note.path ~= writes[1].path then
    return nil, ("%s: is at %s, not at %s"):format(note.word, writes[1].path, note.path)
  end
  return true
end

local function judge(trial)
  local writes, deleted = {}, {}
  for _, change in ipairs(histories.of(trial.server).changes) do
    local word = change.type ~= "deleted" and change.node.data:match("[^ ]*$")
    if word then
      writes[word] = writes[word] or {}
      table.insert(writes[word], change)
    else
      deleted[change.path] = true
    end
  end
  for _, note in ipairs(trial.notes) do
    local ok, message = check_note(note, writes[note.word] or {})
    if not ok then
      return nil, message
    end
  end
  for i = 1, ITEMS do
    local path, done, unknown = "/items/" .. i, 0, 0
    for _, note in ipairs(trial.taken) do
      done = done + (note.path == path and note.outcome == "done" and 1 or 0)
      unknown = unknown + (note.path == path and note.outcome == "unknown" and 1 or 0)
    end
    local wanted = deleted[path] and 1 or 0
    if done > wanted or done + unknown < wanted then
      return nil, ("%s was deleted %d times, and %d were told so"):format(path, wanted, done)
    end
  end
  return true
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines)
  local trial = trials.new(seed, lines)
  trial.notes, trial.taken = {}, {}
  trial:look(function(c)
    assert(c:create("/counter", "0"))
    assert(c:create("/board", ""))
    assert(c:ensure("/log"))
    for i = 1, ITEMS do
      assert(c:create("/items/" .. i, "", { parents = true }))
    end
  end)
  for i = 1, trial.world:pick("repeatable", 2, 5) do
    trial:start("worker-" .. i, worker(trial))
  end
  return trial:run(judge)
end
