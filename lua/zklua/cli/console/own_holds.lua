--- Reports when a line waits for a lock, permit or leadership that earlier lines hold. Only a later line could release
--- that, so the wait would last until Ctrl-C.
local M = {}

local DELAY = 0.5 -- seconds; a shorter wait needs no explanation
local MESSAGE = "waiting for %s %s, which an earlier line holds; press Ctrl-C and release it first"

---@class zklua.console.Contest  one call that acquires, and then its hold
---@field task zklua.Task
---@field place string  the servers and the full path
---@field held table|false|nil  set by contender/seat.lua: nil while the call waits, false if it has failed

-- Returns the holds at a place that no running task will release.
---@param contests table<zklua.console.Contest, true>
---@param place string
---@return table[]
local function idle_holds(contests, place)
  local holds = {}
  for contest in pairs(contests) do
    local held = contest.place == place and contest.task.ended and contest.held
    for _, single in ipairs(held and not held._over and held._scopes == 0 and held:_singles() or {}) do
      holds[#holds + 1] = single
    end
  end
  return holds
end

-- Whether these holds alone keep a contender waiting.
---@param holds table[]
---@param client zklua.Client
---@param seats table
---@return boolean
local function are_blocking(holds, client, seats)
  if holds[1] and seats.what == "semaphore" then
    return #holds + seats.count > (seats:number(client:never()) or math.huge)
  elseif holds[1] and seats.kind == "read" then -- a reader waits only behind a writer
    for _, contender in ipairs(seats:read(client:never()) or {}) do
      if contender.excludes then
        return true
      end
    end
    return false
  end
  return holds[1] ~= nil and holds[1]._of.what ~= "semaphore" -- its permits block only a semaphore
end

--- Starts to follow the calls that acquire, in all tasks of the console.
---@param console { runtime: zklua.Runtime, shell: zklua.Shell, task: zklua.Task|nil }
function M.follow(console)
  local runtime, contests = console.runtime, setmetatable({}, { __mode = "k" })
  function runtime.on_contend(_, client, seats, stay)
    local task, options = runtime:waiter("acquire").root, client.connection.options
    while task.group do
      task = task.group.owner.root
    end
    local contest = { task = task,
      place = table.concat(options.endpoints, ",") .. (options.chroot or "") .. client:resolve(seats.path) }
    contests[contest] = not task.background or nil
    if stay and task == console.task then
      runtime:daemon(function()
        runtime:sleep(DELAY)
        local holds = contest.held == nil and not client:is_closed() and idle_holds(contests, contest.place) or {}
        if are_blocking(holds, client, seats) and contest.held == nil and not task.ended then
          console.shell:note(MESSAGE:format(seats.what, seats.path))
        end
      end)
    end
    return contest
  end
end

return M
