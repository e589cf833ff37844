--- Adds the idle workers and the counts of ready, running, delayed and dead items to the queues that `c:inspect` finds.
--- Also finds those that it cannot: a queue with only dead letters or workers, a custom prefix, or too many items.
---
--- It lists names, and reads only the stat of the oldest ready item. Due times are compared with this host's clock,
--- because reading the server's clock is a write.
local aside = require "zklua.recipes.queue.aside"
local claim_names = require "zklua.cli.held.claims"
local contents = require "zklua.recipes.queue.contents"
local core = require "zklua.core"
local failing_items = require "zklua.cli.held.failing_items"
local items = require "zklua.recipes.queue.items"
local oldest = require "zklua.cli.held.oldest"
local paths = require "zklua.base.path"
local readable_id = require "zklua.cli.held.readable_id"
local roster = require "zklua.contender.roster"
local uv = require "luv"

local LISTED_MAX = 1000000 -- children; the names of more may exceed the limit of a reply
local CONSUMERS_MAX = 1000 -- claims, tickets and worker nodes that are read
local SAMPLE = 20 -- children that show what a parent holds
local DIALECTS = { "apache", "curator", "kazoo" }
local IS_DIALECT = { apache = true, curator = true, kazoo = true }
local INACCESSIBLE = { NONODE = true, NOAUTH = true }

local unpack = require("zklua.base.compat").unpack

local M = {}

---@return number  milliseconds since 1970
local function now()
  local seconds, microseconds = uv.gettimeofday()
  return seconds * 1000 + microseconds / 1000
end

-- Returns the dialect in which an item or a dead letter has this name; nil if the name has no sequence number.
---@param name string
---@return zklua.QueueDialect|nil
local function dialect_of(name)
  name = aside.item_name(name)
  for _, dialect in ipairs(DIALECTS) do
    if items.read(items.place("", dialect).layout, name) then
      return dialect
    end
  end
  local stem = core.split_sequence(name)
  local prefix = stem and stem:gsub("^|%x+|", "")
  return prefix and { prefix = prefix:match("^(.+)%-0%d%d$") or prefix:match("^(.+)[1-9]%d%d$") or prefix }
end

-- kazoo's two queues name their items alike; only the locking one has the child `entries`.
---@param client zklua.Client
---@param path string
---@param dialect zklua.QueueDialect|nil
---@return zklua.QueuePlace|nil, string|nil message, string|nil code
local function place_in(client, path, dialect)
  if dialect == "kazoo" then
    local stat, message, code = client:exists(items.place(path, "kazoo-locking").items)
    if stat == nil then
      return nil, message, code
    end
    dialect = stat and "kazoo-locking" or dialect
  end
  local place = items.place(path, dialect)
  place.client, place.on_added = client, function() end
  return place
end

--- Returns the nodes of the queue at `path`, in the dialect of the item or dead letter `name`.
---@param client zklua.Client
---@param path string
---@param name string
---@return zklua.QueuePlace|nil, string|nil message, string|nil code
function M.place(client, path, name)
  return place_in(client, path, dialect_of(name))
end

-- Returns the children with the lowest numbers, then those without one, and the parent's stat; false if it is missing.
---@param client zklua.Client
---@param path string
---@return string[]|false|nil names, any stat_or_message, string|nil code
local function sample(client, path)
  local stat, message, code = client:exists(path)
  if not stat or stat.children_count == 0 or stat.children_count > LISTED_MAX then
    return stat and {}, stat or message, code
  end
  local listing, why, reason = client:listing(path, { deadline = client:deadline() })
  if not listing then
    return nil, why, reason
  end
  local names = listing:lowest(SAMPLE)
  for position = 1, #names < SAMPLE and math.min(listing:count(), 2 * SAMPLE) or 0 do
    local name = listing:name(position) --[[@as string]]
    names[#names + 1] = #names < SAMPLE and not core.split_sequence(name) and name or nil
  end
  return names, stat
end

---@class zklua.held.DeadLetters
---@field names string[]  of the first ones
---@field count integer
---@field version string|nil  changes whenever one is added or removed; nil if there are none

--- Finds the dead letters of the queue at `path`. The name PATH-failed does not identify them, because any queue may
--- have that name; only a dead letter has a child `reason`.
---@param client zklua.Client
---@param path string
---@return zklua.held.DeadLetters|nil, string|nil message, string|nil code
function M.dead_letters(client, path)
  local parent, dead = path .. "-failed", { names = {}, count = 0 }
  local names, stat, code = sample(client, parent)
  if not names then
    return (names == false or code == "NONODE") and dead or nil, stat, code
  end
  local reads = {}
  for i, name in ipairs(names) do
    reads[i] = { "children", paths.child(parent, name) }
  end
  local results, message
  results, message, code = client:read_parts(reads, { deadline = client:deadline() })
  if not results then
    return nil, message, code
  end
  for i, result in ipairs(results) do
    local is_letter = result.code == "NOAUTH" or result.children and result.children[1] == "reason"
    dead.names[#dead.names + 1] = is_letter and names[i] or nil
  end
  if dead.names[1] or stat.children_count > LISTED_MAX then
    dead.count = math.max(#dead.names, stat.children_count - #names + #dead.names)
    dead.version = core.format_zxid(stat.pzxid)
  end
  return dead
end

-- Reads the consumers of a queue: the claims, and one entry for each session that has only tickets or worker nodes.
-- `busy` counts the sessions with a claim; it is nil unless all consumers were read.
---@param client zklua.Client
---@param parent string  of the claims
---@return { holders: zklua.Found[], idle: zklua.Found[], busy: integer?, unreadable: true? }|nil, string?, string?
local function read_consumers(client, parent)
  local names, message, code = client:children(parent)
  if not names and code ~= "NONODE" then
    return nil, message --[[@as string]], code
  end
  names = names or {}
  table.sort(names, function(a, b) return a > b end) -- worker nodes last: without its claim, a busy one would seem idle
  local nodes, unreadable
  nodes, message, code = client:read_children(parent, { unpack(names, 1, math.min(#names, CONSUMERS_MAX)) },
    { deadline = client:deadline() }, function(path, data, stat)
      return stat.ephemeral_owner and roster.contender(path, readable_id(data), stat)
    end, function() unreadable = true end)
  if not nodes then
    return nil, message, code
  end
  table.sort(nodes, function(a, b) return a.token < b.token or a.token == b.token and a.path < b.path end)
  local holders, idle, workers, is_busy, busy = {}, {}, {}, {}, 0
  for _, one in ipairs(nodes) do
    local name, worker = paths.name(one.path), workers[one.session]
    if claim_names.is_consumer(name) then
      workers[one.session] = worker and worker.id ~= "" and worker or one
    else
      local id = one.id:match("^%S+ %d+ (.+)$")
      one.id, one.host = id or worker and worker.id or one.id, worker and worker.host
      busy = busy + (is_busy[one.session] and 0 or 1)
      holders[#holders + 1], is_busy[one.session] = one, true
    end
  end
  for _, one in ipairs(nodes) do
    if workers[one.session] == one and not is_busy[one.session] then
      idle[#idle + 1], one.id = one, one.id ~= "" and one.id or "session " .. one.session
    end
  end
  return { holders = holders, idle = idle, unreadable = unreadable,
    busy = not unreadable and #names <= CONSUMERS_MAX and busy or nil }
end

--- For a search: returns the path of the queue that a node beside it suggests, or nil.
---@param node zklua.trees.Node
---@return string|nil
function M.owner(node)
  local path = node.children_count > 0 and node.path:match("^(.*[^/])%-failed$")
    or node.path:match("^(.*[^/])%-claims$") or node.depth > 1 and node.children_count > 0
    and node.path:match("^(.*[^/])/taken$")
  return path and not paths.problem(path) and path or nil
end

-- Returns the dialect of a queue that `c:inspect` has not recognised; false if there is none at `path`.
---@param client zklua.Client
---@param path string
---@param dead { names: string[] }
---@param is_too_large boolean
---@return zklua.QueueDialect|false|nil, string|nil message, string|nil code
local function infer(client, path, dead, is_too_large)
  if dead.names[1] then
    return dialect_of(dead.names[1]) or "apache"
  end
  local claims, message, code = client:exists(path .. "-claims")
  if claims == nil then
    return nil, message, code
  end
  local children = claims and claims.children_count > 0 and claims.children_count <= CONSUMERS_MAX
    and client:children(path .. "-claims")
  if children and children[1] and not claim_names.is_folder(path .. "-claims", children) then
    claims = false -- an application's node
  end
  local names = (claims or is_too_large) and sample(client, path) -- a failure only leaves the node unrecognised
  local dialect = names and names[1] and dialect_of(names[1])
  if dialect or is_too_large then
    return (claims or IS_DIALECT[dialect]) and dialect or false
  end
  -- Without items, only its workers show a queue. Their nodes do not name a dialect, and a prefix names none either.
  dialect = claims and { prefix = "qn-" } or "kazoo-locking"
  local consumers
  consumers, message, code = read_consumers(client, items.place(path, dialect).claims)
  return consumers and consumers.idle[1] ~= nil and dialect, message, code
end

-- Sets the counts, the failing items and the idle workers of a finding, and returns the next due time, or false.
---@param client zklua.Client
---@param thing table
---@param dialect zklua.QueueDialect|false|nil
---@return number|false|nil, string|nil message, string|nil code
local function count(client, thing, dialect)
  if not dialect then -- another program's layout, which has no delays
    thing.ready, thing.running, thing.delayed = #thing.waiting + thing.unread, #thing.holders, 0
    thing.idle, thing.busy, thing.ready_since = {}, #thing.holders, thing.waiting[1] and thing.waiting[1].since
    return false
  elseif thing.unread > LISTED_MAX then
    return false
  end
  local place, message, code = place_in(client, thing.path, dialect)
  local counts, consumers
  if place then
    counts, message, code = contents.count(place, now(), client:deadline())
  end
  if place and counts then
    thing.ready, thing.running, thing.delayed = counts.ready, counts.leased, counts.delayed
    consumers, message, code = read_consumers(client, place.claims)
  end
  if not (place and counts and consumers) then
    return nil, message, code
  elseif thing.kind == "unknown" then
    thing.kind, thing.by, thing.holders = "queue", IS_DIALECT[dialect] and dialect or nil, consumers.holders
    thing.unread = counts.ready + counts.delayed
  end
  thing.idle, thing.busy, thing.unreadable = consumers.idle, consumers.busy, consumers.unreadable
  local since
  since, message, code = oldest(client, place.items, counts.oldest)
  if since or INACCESSIBLE[code] then
    thing.ready_since = since and counts.ready > 0 and math.min(since, (counts.first_due or now()) / 1000) or nil
    message, code = select(2, failing_items(place, thing))
  end
  if code and not INACCESSIBLE[code] then
    return nil, message, code
  end
  return counts.next_due or false
end

-- If a finding is the list of another queue's dead letters, marks it; its items count for that queue only.
---@param client zklua.Client
---@param thing table
---@return zklua.held.DeadLetters|false|nil, string|nil message, string|nil code
local function mark_dead_letters(client, thing)
  local queue = thing.path:match("^(.*[^/])%-failed$")
  if not queue or paths.problem(queue) then
    return false
  end
  local dead, message, code = M.dead_letters(client, queue)
  if dead and dead.count > 0 then
    thing.dead_letters_of, thing.ready, thing.running, thing.delayed, thing.dead = queue, 0, 0, 0, 0
    thing.kind, thing.idle = "queue", {}
    return dead
  end
  return dead and false, message, code
end

--- Completes the result of look.lua, which are the last three arguments. A count or a worker that an ACL hides is left
--- out, and the finding gets `unreadable`.
--- The list gets the fields `next_due` and `dead_version`; for a queue that `c:inspect` has missed, also `inferred`,
--- which is its finding, and `search_below`.
---@param client zklua.Client
---@param path string
---@param things table|nil
---@param message string|nil
---@param code string|nil
---@return table|nil, string|nil message, string|nil code
function M.complete(client, path, things, message, code)
  if path == "/" or not things and code ~= "NONODE" then
    return things, message, code
  end
  local dead, why, reason = M.dead_letters(client, path)
  if not dead and not INACCESSIBLE[reason] then
    return nil, why, reason
  end
  local all, dialects, too_large, is_dead_hidden = things or {}, {}, nil, reason == "NOAUTH"
  for _, thing in ipairs(all) do
    if thing.kind == "queue" then
      dialects[thing] = IS_DIALECT[thing.by] and thing.by or false
    end
    too_large = thing.kind == "unknown" and thing or too_large
  end
  if not next(dialects) then
    local dialect
    dialect, why, reason = infer(client, path, dead or { names = {} }, too_large ~= nil)
    if dialect == nil and not INACCESSIBLE[reason] then
      return nil, why, reason
    elseif not dialect then
      return things, message, code
    elseif not too_large then
      all[#all + 1] = { kind = "queue", path = path, by = IS_DIALECT[dialect] and dialect or nil, holders = {},
        waiting = {}, unread = 0 }
      all.search_below, all.inferred = things ~= nil, all[#all]
    end
    dialects[too_large or all[#all]] = dialect
  end
  local dead_count = dead and dead.count
  all.dead_version = dead and dead.version
  for _, thing in ipairs(all) do
    if dialects[thing] ~= nil then
      local letters, due
      letters, why, reason = mark_dead_letters(client, thing)
      if letters == false then
        due, why, reason = count(client, thing, dialects[thing])
        thing.dead, dead_count = dead_count, dead and 0 -- of two dialects at one path, the first has them
      end
      if not letters and due == nil and not INACCESSIBLE[reason] then
        return nil, why, reason
      end
      thing.unreadable = thing.unreadable or reason == "NOAUTH" or is_dead_hidden or nil
      all.dead_version = letters and letters.version or all.dead_version
      all.next_due = due and math.min(due, all.next_due or due) or all.next_due
    end
  end
  return all
end

--- Whether an item that was delayed when `complete` returned these findings is due now.
---@param things table
---@return boolean
function M.has_come_due(things)
  return things.next_due ~= nil and things.next_due <= now()
end

--- Gives each waiting item with a due time the fields `due`, in seconds since 1970, and `delayed`.
---@param thing zklua.Finding
function M.mark_delayed(thing)
  local layout = IS_DIALECT[thing.by] and items.place("", thing.by).layout
  for _, one in ipairs(layout and thing.waiting or {} --[[@as table[] ]]) do
    local due = (items.read(layout, paths.name(one.path)) or {}).due
    rawset(one, "due", due and due / 1000)
    rawset(one, "delayed", due and due > now() or nil)
  end
end

return M
