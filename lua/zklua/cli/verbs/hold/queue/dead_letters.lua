--- The actions `queue failed`, `queue retry` and `queue discard`.
local aside = require "zklua.recipes.queue.aside"
local paths = require "zklua.base.path"
local sorted_keys = require "zklua.base.sorted_keys"

local METHODS = { retry = "release", discard = "done" }
local OUTCOMES = { failed = "read", retry = "retried", discard = "discarded" }

-- Returns the dead letters with these names or paths, each once and in their own order.
---@param list zklua.FailedItem[]
---@param names string[]
---@return zklua.FailedItem[]|nil selected, string|nil unknown_name
local function select_named(list, names)
  local by_name, is_named, selected = {}, {}, {}
  for _, item in ipairs(list) do
    by_name[item.path], by_name[paths.name(item.path)] = item, item
  end
  for _, name in ipairs(names) do
    if not by_name[name] then
      return nil, name
    end
    is_named[by_name[name]] = true
  end
  for _, item in ipairs(list) do
    selected[#selected + 1] = is_named[item] and item or nil
  end
  return selected
end

-- Returns the children that these names or paths can mean, so that no others are read.
---@param names string[]
---@return string[]
local function children_of(names)
  local children = {}
  for _, name in ipairs(names) do
    local child = name:match("[^/]*$")
    children[child] = child ~= "" and not paths.problem("/" .. child) or nil
  end
  return sorted_keys(children)
end

---@param sh zklua.Shell
---@param queue table
---@param args table  `names` is nil for all dead letters
---@return true|nil, string|nil message, string|nil code
return function(sh, queue, args)
  local place = queue._place --[[@as zklua.QueuePlace]]
  local list, message, code =
    aside.list(place.client, place, place.client:deadline(), args.names and children_of(args.names))
  if not list then
    return nil, message, code
  elseif args.names then
    local unknown
    list, unknown = select_named(list, args.names)
    if not list then
      return nil, ("NONODE: queue %s has no dead letter %q, so nothing was changed; list them with `queue failed`")
        :format(args.path, unknown), "NONODE"
    end
  end
  local method, denied, reason = METHODS[args.action], 0, nil
  for _, item in ipairs(list) do
    message, code = nil, nil
    if method then
      message, code = select(2, item[method](item))
    elseif item.unreadable then
      message, code = select(2, place.client.connection:failed("NOAUTH", nil, "get", item.path))
    end
    if code == "NOAUTH" then
      denied, reason = denied + 1, reason or message
    elseif code and (code ~= "LOST" or args.names) then -- LOST: another client has requeued or deleted it
      return nil, message, code
    end
    if not (method and code) or code == "LOST" and args.action == "retry" then
      sh:emit({ path = item.path, data = item.data, reason = item.reason, unreadable = item.unreadable })
    end
  end
  if reason then
    return nil, ("NOAUTH: %d of %d dead letter%s could not be %s: %s"):format(denied, #list, #list == 1 and "" or "s",
      OUTCOMES[args.action], (reason:gsub("^NOAUTH: ", ""))), "NOAUTH"
  end
  return true
end
