-- Readers and writers while things go wrong, some of whom go on as readers after they have written, and
-- some of whom ask others to go.
--
-- The judgement is the server's tree: whoever writes under the guard of what he holds has his node
-- there at that very transaction, and before it stands no writer, or before a writer's nobody; and who
-- comes after a writer has a larger token. In half of the seeds an operator deletes nodes. Afterwards nobody
-- waits, and no node is left.
local histories = require("sim.history")
local holders = require("sim.holders")
local overlaps = require("support.overlaps")

local PATH = "/jobs/rwlock"

-- What a downgrade may end with.
local MAY_STAY = { LOST = true, TIMEOUT = true, NOTCONNECTED = true, CONNECTIONLOSS = true }

local function enter(trial, c, name, patience)
  local world, lock = trial.world, c:rwlock(PATH, { dialect = trial.dialect })
  local writes = world:random(name) < 0.4
  if world:random(name) < 0.2 then
    lock:write():revoke(1)
  end
  local shares = { overlaps.rwlock(PATH, false), writes and overlaps.rwlock(PATH, true) or nil }
  local side = lock[writes and "write" or "read"](lock)
  return holders.with(trial, name, shares, side, { wait = patience }, function(held)
    if not holders.write(trial, name, held) then
      return false
    elseif writes and world:random(name) < 0.7 then
      shares[2].ends = world.time
      local down, message, code = held:downgrade()
      assert(down or MAY_STAY[code], message)
    end
    return holders.write(trial, name, held) and (held.asked:is_set() or holders.write(trial, name, held))
  end)
end

local function is_reader(path)
  return path:find("__READ__", 1, true) ~= nil or path:find("__rlock__", 1, true) ~= nil
end

local function judge(trial)
  local newest = 0 -- the token of a writer
  return holders.judge(trial, { PATH }, function(tree, write)
    if not write then
      return nil
    end
    local path, token = write.nodes[1].path, write.nodes[1].token
    if token < newest then
      return ("%s wrote with token %d after %d"):format(write.name, token, newest)
    elseif not tree[path] then
      return write.name .. " wrote without its node"
    end
    newest = is_reader(path) and newest or token
    for _, other in ipairs(histories.children(tree, PATH, "%d+$")) do
      if other.path:match("%d+$") < path:match("%d+$") and not (is_reader(path) and is_reader(other.path)) then
        return ("%s wrote behind %s"):format(write.name, other.path)
      end
    end
  end)
end

--- One seed: true, or nil and what went wrong; and the trial.
return function(seed, lines, tasks)
  local trial = holders.new(seed, lines)
  trial.dialect = trial.world:random("dialect") < 0.5 and "kazoo" or "curator"
  holders.start(trial, "rwlock", 8, enter, tasks)
  return trial:run(judge)
end
