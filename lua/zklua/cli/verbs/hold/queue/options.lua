--- Validates the options of `queue` that apply to one action only, before anything connects or changes.
local duration = require "zklua.cli.display.duration"
local ids = require "zklua.recipes.queue.ids"

local WORKER_TIMES = { "backoff", "max_backoff", "drain" }
--- The other actions ignore these where they do not apply, and released scripts may rely on that.
local NOT_FOR_DISCARD = { "nonblock", "wait", "tries", "priority", "delay" }

---@param args table
---@return string|nil problem
local function read_times(args)
  for _, key in ipairs(WORKER_TIMES) do
    local flag, text = "--" .. key:gsub("_", "-"), args[key]
    if text then
      if args.action ~= "take" or not (args.command and args.command[1]) then
        return flag .. " applies only to `queue take PATH -- COMMAND`"
      end
      local seconds, problem = duration.read(text)
      if not seconds then
        return flag .. ": " .. problem
      end
      args[key] = seconds
    end
  end
end

---@param args table
---@return string|nil problem
local function check_backoff(args)
  if not args.backoff then
    return args.max_backoff and "--max-backoff requires --backoff"
  elseif args.backoff == 0 then
    return "--backoff must be greater than 0"
  elseif args.max_backoff and args.max_backoff < args.backoff then
    return ("--max-backoff (%g s) must be at least --backoff (%g s)"):format(args.max_backoff, args.backoff)
  elseif args.dialect == "kazoo" or args.dialect == "kazoo-locking" then
    return ("--backoff cannot be used with --dialect %s: kazoo would take the item at once"):format(args.dialect)
  end
end

---@param args table
---@return string|nil problem
local function check_id(args)
  if not args.id then
    return nil
  elseif args.action ~= "put" then
    return "--id applies only to `queue put`"
  elseif #args.id == 0 or #args.id > ids.MAX then
    return ("invalid --id: expected 1 to %d bytes, got %d"):format(ids.MAX, #args.id)
  elseif args.data[2] then
    return ("--id requires exactly one item, got %d"):format(#args.data)
  end
end

---@param args table
---@return string|nil problem
local function read_names(args)
  if args.action ~= "retry" and args.action ~= "discard" then
    return nil
  end
  for _, name in ipairs(args.command or {}) do -- `retry PATH -- ITEM` must not mean all
    table.insert(args.data, name)
  end
  args.names = args.data[1] and args.data
  if args.names and args.all and args.action == "discard" then -- 0.5 accepted both for `retry`
    return "name the dead letters or use --all, not both"
  end
end

---@param args table
---@return string|nil problem
local function check_discard(args)
  if args.action ~= "discard" then
    return nil
  end
  for _, key in ipairs(NOT_FOR_DISCARD) do
    if args[key] then
      return ("--%s does not apply to `queue discard`"):format(key)
    end
  end
  if not (args.names or args.all) then
    return "name the dead letters to discard, or use --all"
  end
end

--- Also converts the worker's times in `args` to seconds, and sets `args.names` if dead letters are named.
---@param args table
---@return string|nil problem
return function(args)
  return read_times(args) or check_backoff(args) or check_id(args) or read_names(args) or check_discard(args)
end
