--- Splits a set of items among its members, each of which works on its share: see contender/shares.lua.
---
--- Guarantees: as the server sees it an item has one owner, who has its lock; another has it only when the
--- work of the last has ended, or his session has. When members come or go, as few items move as an even
--- distribution needs. Does not guarantee that an owner that stood still notices in time that it has lost
--- an item: the guarded writes of `held` and `held.token` are for that. Nor that an item has an owner at
--- any moment: between two it has none.
---
--- All members must have the same items; partition/monitor.lua warns if they do not.
--- Errors: NOAUTH and FOREIGN of a single item go to the log, and it
--- is tried again. Connection loss: goes on. Loss of the session: the items are lost, and the member is
--- there again on the next one. Cancellation: all is let go. Costs: see contender/shares.lua.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local graces = require "zklua.client.grace"
local monitors = require "zklua.recipes.partition.monitor"
local outage = require "zklua.contender.held.outage_errors"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local returned = require "zklua.base.callback_results"
local shares = require "zklua.contender.shares"
local stored = require "zklua.base.node_text"
local warn_if_forked = require "zklua.client.fork_warning"
local wrong = require "zklua.base.wrong"

local OPTIONS = { id = "string", weight = "seconds", settle = "seconds", container = "boolean", grace = "grace" }
local SETTLE = 1 -- seconds

local Partition = {}
Partition.__index = Partition

-- A copy of the items, which must be valid and distinct names.
local function checked(items)
  local list, seen = {}, {}
  for i, item in ipairs(items) do
    paths.named("/", item)
    if seen[item] then
      wrong(("item %d is a duplicate: %q"):format(i, item))
    end
    list[i], seen[item] = item, true
  end
  return list
end

local function is_same(list, other)
  for i = 1, #other + 1 do
    if list[i] ~= other[i] then
      return false
    end
  end
  return true
end

local function describe(data)
  local weight = stored.number(data)
  return { weight = weight and weight > 0 and weight or 1 }
end

-- What gives the items: a folder has them as its children.
local function source(items)
  if type(items) == "string" then
    return paths.check(items, "items")
  elseif type(items) == "function" then
    local last
    return function()
      local list = items()
      last = last and is_same(list, last) and last or checked(list)
      return last
    end
  end
  check.value(items, "table", "items")
  local list, meta = checked(items), getmetatable(items)
  if not list[1] and type(meta) == "table" and meta.__call then
    wrong("items must be a list, a path or a function, not a callable table")
  end
  return function()
    return list
  end
end

local function new(client, path, items, options)
  paths.check(path, "path")
  options = check.options(options, OPTIONS)
  client = parents.client_for(client, options.container)
  check.only_items(items, "items")
  local weight = options.weight or 1
  if not (weight > 0 and weight < math.huge) then
    wrong("weight must be greater than 0")
  end
  local id = options.id or client.id:gsub("/", "-")
  paths.named(path, id)
  return setmetatable({ _client = client, _path = path, _shares = shares.new(client, {
    members = paths.child(path, "members"), locks = paths.child(path, "locks"), id = id,
    data = ("%g"):format(weight), settle = options.settle or SETTLE, items = source(items),
    describe = describe, monitor = monitors.new(client, path, id) }),
    _grace = graces.checked(client, options.grace) }, Partition)
end

--- Takes part: runs fn(item, held) for each item that is ours, in a task of its own.
---@return true|nil, string|nil message, string|nil code
function Partition:each(fn, options)
  check.value(fn, "function", "fn")
  options = check.options(options, { grace = "any" })
  return self._shares:run(function(item, held)
    local has_returned = outage.call(held, function()
      local function judge(...) -- a function that was asked to stop has not failed
        return held.lost:is_set() or self._client.runtime:current():cut_short() or returned.raise_failure(...)
      end
      judge(fn(item, held))
    end, "the item is released and assigned again")
    held:sleep(has_returned and math.huge or outage.PAUSE) -- it is ours until it goes
  end, graces.of_function(self._client, options.grace, self._grace))
end

--- The items that are ours now, sorted.
function Partition:mine()
  warn_if_forked(self._client.connection)
  return self._shares:mine()
end

--- The function of the items gives others now.
function Partition:refresh()
  self._shares:refresh()
  return true
end

--- Lets go of all, and ends `each`.
function Partition:close()
  self._shares:close()
  return true
end

function Partition:__tostring()
  return ("partition %s, %d items assigned to this member"):format(self._path, #self:mine())
end

colon(Partition, "partition")

return { new = new }
