--- Limits the contenders that one client has in one wait queue, because each hand-over lists all of them.
---
--- Up to CONTENDERS_MAX calls contend in their own tasks. Further calls wait in memory, and background contenders wait
--- for them. Such a contender belongs to no call: at the front, it gives its nodes to the oldest call that can use
--- them. So a call that gives up leaves its position to the next. Otherwise, in an overloaded queue with equal
--- timeouts, every contender would reach the front just as its time runs out.
---
--- Tries have a limit of their own, so that they need not wait for the contenders that stay.
local deadlines = require "zklua.task.deadline"
local ephemeral = require "zklua.contender.ephemeral"
local flags = require "zklua.task.flag"
local handlers = require "zklua.base.handlers"
local readers = require "zklua.contender.line.reader_batch"
local tasks = require "zklua.task.task"

local CONTENDERS_MAX = 32

---@class zklua.LocalContender
---@field seats table  as of seat.lua
---@field place table|nil  set by seat.lua
---@field ahead zklua.LocalContender|nil  the previous one, if it blocks this one; see `Place:follow`
---@field group zklua.CallGroup|nil  of one in the background, until it is at the front or cancelled
---@field task zklua.Task|nil

---@class zklua.CallGroup  calls that can use each other's nodes
---@field calls integer
---@field contenders integer

---@class zklua.QueuedCall
---@field seats table
---@field group zklua.CallGroup
---@field number integer  in order of arrival
---@field deadline number  math.huge: none
---@field answer zklua.Flag  its reason is { place, message, code }; an empty one means that it has given up
---@field unlist function|nil  while it is among the `calls` of its queue

---@class zklua.LocalQueue  its items are the contenders, the oldest first
---@field [integer] zklua.LocalContender
---@field connection zklua.Connection
---@field key string
---@field calls table  of base/handlers.lua; this and the following fields are set once a call waits in memory
---@field groups table<string, zklua.CallGroup>
---@field arrivals integer
---@field refusals integer|nil  how often the oldest call has timed out
---@field batch "sent"|"rejected"|nil  of readers; after a rejection, each reader needs a contender
---@field stand function  as of `M.stand`
---@field stay boolean
---@field busy zklua.Flag|nil  its reason is the message of BUSY
---@field holder string|false|nil  the node that this message names; false: it has left
---@field looked_up integer|nil  `arrivals` when the holder was last looked up

local M = {}

local balance ---@type fun(queue: zklua.LocalQueue)

---@param queue zklua.LocalQueue
---@param contender zklua.LocalContender
local function finish(queue, contender)
  local i = 1
  while queue[i] ~= contender do
    i = i + 1
  end
  table.remove(queue, i)
  if queue.calls then
    balance(queue)
  end
  if not queue[1] then
    queue.connection.wait_queues[queue.key] = nil
  end
end

---@param contender zklua.LocalContender
local function retire(contender)
  contender.group.contenders, contender.group = contender.group.contenders - 1, nil
end

---@param call zklua.QueuedCall
local function unlist(call)
  if call.unlist then
    call.unlist()
    call.unlist, call.group.calls = nil, call.group.calls - 1
  end
end

-- A call may overtake only calls that time out no later than it does, which cannot deadlock.
---@param call zklua.QueuedCall
---@param latest number  the latest deadline of those calls
---@return boolean
local function may_overtake(call, latest)
  return latest < math.huge and latest <= call.deadline
end

-- Returns the oldest call of `group`, if it may overtake those before it.
---@param queue zklua.LocalQueue
---@param group zklua.CallGroup
---@return zklua.QueuedCall|nil
local function next_of(queue, group)
  local latest = -math.huge
  for call in queue.calls:each() do
    if call.group == group or latest == math.huge or group.calls == 0 then
      return call.group == group and may_overtake(call, latest) and call or nil
    end
    latest = math.max(latest, call.deadline)
  end
end

-- Returns the readers that have no contender, up to the first call of another group.
---@param queue zklua.LocalQueue
---@param group zklua.CallGroup
---@param is_overloaded boolean  then they overtake such calls where they may
---@return zklua.QueuedCall[]
local function waiting_readers(queue, group, is_overloaded)
  local batch, covered, room, latest = {}, group.contenders, readers.BYTES_MAX, -math.huge
  for call in queue.calls:each() do
    if call.group ~= group and is_overloaded then
      latest = math.max(latest, call.deadline)
    elseif call.group ~= group or not may_overtake(call, latest) or room < readers.size(call.seats) then
      break
    elseif covered > 0 then
      covered = covered - 1
    else
      batch[#batch + 1], room = call, room - readers.size(call.seats)
    end
  end
  return batch
end

---@param client zklua.Client
---@param place table|false|nil
local function discard(client, place)
  for _, node in ipairs(place and (place.nodes or { place.node }) or {}) do
    ephemeral.sweep(client, node)
  end
end

-- Gives `place` to `call`, or deletes its nodes if there is no call, or it has given up.
---@param client zklua.Client
---@param call zklua.QueuedCall|nil
---@param place table|false|nil
---@param message string|nil
---@param code string|nil
local function deliver(client, call, place, message, code)
  if call and not call.answer.reason then
    unlist(call)
    call.answer:set({ place, message, code })
  else
    discard(client, place)
  end
end

-- Admits the readers in memory beside `place`. Returns whether that is still known to be at the front.
---@param queue zklua.LocalQueue
---@param group zklua.CallGroup
---@param place table
---@param is_overloaded boolean
---@return boolean
local function admit_readers(queue, group, place, is_overloaded)
  local batch = queue.batch and {} or waiting_readers(queue, group, is_overloaded)
  if not batch[1] then
    return true
  end
  queue.batch = "sent"
  local places, is_at_front = readers.admit(place.node, batch)
  queue.batch = is_at_front and not places[1] and "rejected" or nil
  for i, admitted in ipairs(places) do
    deliver(batch[i].seats.client, batch[i], admitted)
  end
  return is_at_front
end

---@param queue zklua.LocalQueue
---@param contender zklua.LocalContender
---@param group zklua.CallGroup
local function contend(queue, contender, group)
  local seats, arrivals, refusals = contender.seats, queue.arrivals, queue.refusals
  local client = seats.client ---@type zklua.Client
  local place, message, code = queue.stand(client, seats, client:never(), client:never(), queue.stay, contender)
  contender.task = nil
  if contender.group and place and seats.kind == "read"
    and not admit_readers(queue, group, place, queue.refusals ~= refusals) then
    discard(client, place)
  elseif place then
    place.id = seats.id
    deliver(client, next_of(queue, group), place)
  elseif contender.group then
    for call in queue.calls:each() do -- a later call needs a later answer, and LIMIT may be due to a long id
      if call.group == group and call.number <= arrivals and (code ~= "LIMIT" or call.seats.id == seats.id) then
        deliver(client, call, place, message, code)
      end
    end
  end
  if contender.group then
    retire(contender)
  end
  finish(queue, contender)
end

---@param contender zklua.LocalContender
local function cancel(contender)
  retire(contender)
  contender.task:cancel()
end

-- Starts a contender for each of the oldest calls that have none, while there is room.
---@param queue zklua.LocalQueue
local function fill(queue)
  local room, seen = queue.batch == "sent" and 0 or CONTENDERS_MAX - #queue, {}
  local calls = queue.calls:first(room > 0 and CONTENDERS_MAX or 0) ---@type zklua.QueuedCall[]
  for i = 1, #calls do
    local group = calls[i].group
    local count = (seen[group] or 0) + 1
    seen[group] = count
    if count > group.contenders and room > 0 then
      local seats, last = calls[i].seats, queue[#queue]
      local is_behind = last and last.group == group and queue.stay and seats.kind and seats.kind ~= "read"
      local contender = { seats = seats, group = group, ahead = is_behind and last or nil }
      queue[#queue + 1], group.contenders, room = contender, count, room - 1
      contender.task = queue.connection.runtime:daemon(contend, queue, contender, group)
    end
  end
end

-- Cancels the contenders that no call can use, and fills the queue again.
function balance(queue)
  local has_surplus = false
  for _, group in pairs(queue.groups) do
    has_surplus = has_surplus or group.contenders > group.calls
  end
  for i = has_surplus and #queue or 0, 1, -1 do
    local group = queue[i].task and queue[i].group
    if group and group.contenders > group.calls then
      cancel(queue[i])
    end
  end
  for _, contender in ipairs(queue) do -- the first one must not keep the oldest call waiting
    if contender.task and contender.group then
      if next_of(queue, contender.group) then
        break
      end
      cancel(contender)
    end
  end
  fill(queue)
end

---@param queue zklua.LocalQueue
---@param call zklua.QueuedCall
local function give_up(queue, call)
  unlist(call)
  discard(call.seats.client, call.answer.reason and call.answer.reason[1])
  call.answer:set({})
  balance(queue)
end

---@param queue zklua.LocalQueue
---@param seats table
local function describe(queue, seats)
  local message
  message, queue.holder = seats:busy(queue.holder)
  queue.busy:set(message)
end

-- Returns the message of BUSY if the server has shown a rival to a contender. Simultaneous calls share its requests.
-- The holder is looked up only if that has not happened since the call arrived, and is named until it has left.
---@param queue zklua.LocalQueue
---@param call zklua.QueuedCall
---@param waited number  seconds
---@return string|nil
local function busy_message(queue, call, waited)
  local runtime, i = queue.connection.runtime, 1
  while queue[i] and not (queue[i].place and queue[i].place:has_rival(waited)) do
    i = i + 1
  end
  if not queue[i] then
    return nil
  elseif not queue.busy or queue.busy.reason then
    if call.number > (queue.looked_up or 0) then
      queue.looked_up, queue.holder = queue.arrivals, nil
    end
    if queue.holder ~= false then
      queue.busy = flags.new(runtime)
      runtime:daemon(describe, queue, call.seats)
    end
  end
  local flag = queue.busy --[[@as zklua.Flag]]
  runtime:shield(flag.wait, flag)
  return flag.reason
end

-- Makes the nodes of a background contender the caller's own.
---@param seats table
---@param place table
---@return table place
local function adopt(seats, place)
  local client = seats.client ---@type zklua.Client
  for _, node in ipairs(place.nodes or { place.node }) do
    ephemeral.tie(client, node)
    if place.id ~= seats.id then -- only observers read it, so the caller need not wait, and it may fail
      client.runtime:updater(client.set, client, node.path, seats.id, { version = 0, repeatable = true })
    end
  end
  return place
end

---@param queue zklua.LocalQueue
---@param seats table
---@param deadline number
---@param answered number
---@param stay boolean
---@return table|false|nil place, string|nil message, string|nil code
local function wait_in_memory(queue, seats, deadline, answered, stay)
  local runtime, name = queue.connection.runtime, seats:group()
  runtime:waiter("acquire") -- these raise before anything is changed
  queue.connection.session:check_process()
  if queue.connection.fail_fast and not queue.connection.session.connected then
    return queue.connection:failed("NOTCONNECTED", nil, "acquire", seats.path)
  end
  local start, group = runtime:now(), queue.groups[name] or { calls = 0, contenders = 0 }
  queue.groups[name], queue.arrivals, group.calls = group, queue.arrivals + 1, group.calls + 1
  local call = { seats = seats, group = group, number = queue.arrivals, answer = flags.new(runtime),
    deadline = deadline - start < deadlines.FOREVER / 2 and deadline or math.huge }
  call.unlist = queue.calls:add(call)
  fill(queue)
  local off = runtime:if_gone(give_up, queue, call)
  local is_answered, message, code = call.answer:wait((queue.stay and deadline or answered) - start)
  if off then
    off()
  end
  local answer = is_answered and call.answer.reason or {}
  if answer[1] then
    return adopt(seats, answer[1])
  elseif answer[3] then
    return answer[1], answer[2], answer[3]
  end
  if is_answered == false and queue.calls:first(1)[1] == call then -- not just one with a shorter wait
    queue.refusals = (queue.refusals or 0) + 1
  end
  give_up(queue, call)
  message = is_answered == false and queue.stay and busy_message(queue, call, runtime:now() - start) or message
  if code then
    return nil, message, code
  elseif message then
    return false, message, "BUSY"
  elseif runtime:now() >= answered then
    return queue.connection:failed("TIMEOUT", nil, "acquire", seats.path)
  end
  return M.stand(queue.stand, seats.client, seats, deadline, answered, stay) -- after `deadline`, as a try
end

--- Returns the results of stand(client, seats, deadline, answered, stay, contender), which may run in another task.
---@param stand function
---@param client zklua.Client
---@param seats table  as of seat.lua, with a `key` that is equal for the same wait queue
---@param deadline number
---@param answered number
---@param stay boolean
---@return table|false|nil place, string|nil message, string|nil code
function M.stand(stand, client, seats, deadline, answered, stay)
  local connection, runtime = client.connection, client.runtime
  local left = deadline - runtime:now()
  local stays = stay and left > 0
  local key = stays and seats.key or seats.key .. "/try"
  local queue = connection.wait_queues[key] or { nil, connection = connection, key = key }
  connection.wait_queues[key] = queue
  local contender = { seats = seats, place = nil }
  if #queue >= CONTENDERS_MAX or queue.calls and not queue.calls:empty() then
    -- Observers must see a candidate that may stay for ever, or that differs from the others.
    if seats.what ~= "election" or left < deadlines.FOREVER / 2 and seats.id == client.id and not seats.priority then
      if not queue.calls then
        queue.calls, queue.groups, queue.arrivals, queue.stand, queue.stay = handlers.new(), {}, 0, stand, stays
      end
      return wait_in_memory(queue, seats, deadline, answered, stay)
    end
    contender.ahead = stays and queue[#queue] or nil
  end
  queue[#queue + 1] = contender
  local off = runtime:if_gone(finish, queue, contender)
  local ok, place, message, code = xpcall(stand, tasks.keep_trace(runtime:current() or {}), client, seats, deadline,
    answered, stay, contender)
  if off then
    off()
  end
  finish(queue, contender)
  if not ok then
    error(place, 0)
  end
  return place, message, code
end

return M
