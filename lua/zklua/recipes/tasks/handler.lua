--- Calls the handler of a task, and decides what its outcome means.
local attempt = require "zklua.recipes.attempt"
local command = require "zklua.recipes.tasks.command"
local is_shortage = require "zklua.task.shortage"
local outage = require "zklua.contender.held.outage_errors"
local reasons = require "zklua.base.reasons"
local returned = require "zklua.base.callback_results"

local unpack = require("zklua.base.compat").unpack
local RESULT_MAX = 1000000 -- bytes, unless request_max is raised
local OVERHEAD = 48575 -- bytes of request_max that are left for the rest of the request

-- Returns the text to store for the results of a handler that has succeeded, or nil and why there is none.
---@param first any
---@param ... any
---@return string|nil result, string|nil why
local function result_of(first, ...)
  local second, third = ...
  if rawequal(first, true) and not (rawequal(second, "exit") and rawequal(third, 0)) then
    return result_of(...) -- of pcall, zk.timeout or lock:with, but not of os.execute
  elseif type(first) == "number" and math.abs(first) >= 1e14 and math.abs(first) < 2 ^ 63 and first % 1 == 0 then
    return ("%d"):format(first) -- tostring keeps only 14 digits of a float
  elseif type(first) == "string" or type(first) == "number" then
    return tostring(first)
  elseif returned.is_command(first) then
    return result_of((first.stdout or ""):match("^.*[^\n]")) -- without its last newlines, as a shell's $(...)
  elseif not first or rawequal(first, true) or io.type(first) or returned.is_write(first) then
    return ""
  end
  return nil, ("its result is a %s, which cannot be stored; return a string, such as JSON, or nothing")
    :format(type(first))
end

--- Frees the slot when the handler has ended.
---@param client zklua.Client
---@param worker zklua.TaskWorker
---@param job zklua.TaskInHand
---@param handler function|string[]
---@param slot zklua.TaskSlot
---@param refund fun()  see attempt.lua
---@return string|nil result, string|nil failure, boolean|nil is_excused  the attempt does not count
return function(client, worker, job, handler, slot, refund)
  local runtime, connection = client.runtime, client.connection
  local task, began = assert(runtime:current()), runtime:now()
  local results, why, trace = attempt(job.held, function()
    if type(handler) == "table" then
      return command(runtime, handler, job.held, { stdin = job.data, check = false,
        env = { ZKLUA_TASK = job.name, ZKLUA_TOKEN = job.held.token_text,
          ZKLUA_TOKEN_DECIMAL = ("%d"):format(job.held.token), ZKLUA_PATH = job._places.task,
          ZKLUA_ATTEMPT = ("%d"):format(job.tries) } })
    end
    return handler(job)
  end, worker.timeout, nil, refund)
  worker.slots:free(slot)
  local ok, result = results[1], nil
  if not why then
    result, why = result_of(unpack(results, 2, results.n))
  end
  if result then
    if #result <= math.max(RESULT_MAX, connection.request_max - OVERHEAD) then
      return result
    end
    why = ("its result of %d bytes does not fit into a node; see request_max"):format(#result)
  end
  ---@cast why string
  if outage.lapse_behind(job.held, why, began) then
    return nil, why, true
  elseif is_shortage(runtime, why, worker.slots:is_busy()) then
    if worker.slots:lower() then
      connection:log("warning", ("task %s has to wait, and this worker takes fewer tasks: %s; set the option tasks, or "
        .. "raise the limits of the process"):format(job.name, why))
    end
    return nil, why, true
  elseif worker.on_start_failure and results[4] and why:find(": " .. reasons.NOT_STARTED, 1, true) then
    worker.on_start_failure(results[4])
    return nil, why, true
  elseif type(handler) == "table" and results[4] == "CANCELLED" and not task:interrupted() then
    connection:log("warning", ("task %s will run again, because its command got SIGTERM too and may not have finished; "
      .. "under systemd, set KillMode=mixed"):format(job.name))
  elseif not task:interrupted() then
    local told = ("task %s has failed: %s"):format(job.name, why)
    if ok then
      connection:log("warning", told)
    else
      connection:report(why, trace or told)
    end
  end
  return nil, why, type(handler) == "table" and results[4] == "LOST" -- a function's LOST may be that of another lock
end
