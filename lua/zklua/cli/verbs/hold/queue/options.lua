--- Validates the values of the options of `queue`, before anything connects or changes.
local actions = require "zklua.cli.verbs.hold.actions"
local ids = require "zklua.recipes.queue.ids"

---@param args table
---@return string|nil problem
local function check_backoff(args)
  if not args.backoff then
    return nil
  elseif args.max_backoff and args.max_backoff < args.backoff then
    return ("--max-backoff (%g s) must be at least --backoff (%g s)"):format(args.max_backoff, args.backoff)
  elseif args.dialect == "kazoo" or args.dialect == "kazoo-locking" then
    return ("--backoff cannot be used with --dialect %s: kazoo would take the item at once"):format(args.dialect)
  end
end

---@param args table
---@return string|nil problem
local function check_id(args)
  local given = args.id
  args.id = given[#given]
  if not args.id then
    return nil
  elseif given[2] and args.action == "remove" then
    return "give --id only once: `queue remove` would leave the other item in the queue"
  elseif #args.id > ids.MAX then
    return ("invalid --id: expected 1 to %d bytes, got %d"):format(ids.MAX, #args.id)
  elseif args.action == "put" and args.data[2] then
    return ("--id requires exactly one item, got %d"):format(#args.data)
  end
end

---@param args table
---@return string|nil problem
local function read_names(args)
  if args.all then
    args.is_verbatim = nil -- an empty list does not cancel --all
  end
  local has_list = args.data[1] or args.is_verbatim
  if args.lines and has_list then
    return "--lines reads standard input, and cannot be used with DATA or --; for a file, use < FILE"
  elseif args.action == "remove" and (not args.id) == (not has_list) then
    return args.id and "name the items or use --id, not both" or "name the items to remove, or use --id"
  elseif args.action ~= "retry" and args.action ~= "discard" then
    return nil
  end
  args.names = has_list and args.data or nil
  if args.all and args.names then
    return "name the dead letters or use --all, not both"
  elseif args.action == "discard" and not (args.names or args.all) then
    return "name the dead letters to discard, or use --all"
  end
end

--- Also converts the worker's times in `args` to seconds, keeps the last id, and sets `args.names` for dead letters.
---@param args table
---@return string|nil problem
return function(args)
  return actions.read_times(args) or check_backoff(args) or check_id(args) or read_names(args)
end
