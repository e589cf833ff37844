--- Generates deep pipelines: sequences (see generator.lua) in which one session sends all its requests without
--- waiting, and reads the replies slowly. A second session only watches, so a seed has one correct transcript.
---
--- The step "pipeline" has `batches`, lists of requests that are sent a moment apart, and `stalls` (see link.lua).
local random = require("interop.differential.random")

local pipelines = {}

local CREATE, DELETE, EXISTS, GET_DATA, SET_DATA, GET_ACL, SET_ACL, GET_CHILDREN, SYNC = 1, 2, 3, 4, 5, 6, 7, 8, 9
local PING, GET_CHILDREN2, CHECK, MULTI, CREATE2, REMOVE_WATCHES, MULTI_READ = 11, 12, 13, 14, 15, 18, 22
local GET_EPHEMERALS, COUNT_DESCENDANTS, ADD_WATCH, CLOSE_SESSION = 103, 104, 106, -11
local PING_XID, RECURSIVE, ANY_WATCH = -2, 1, 3
local ANY_VERSION, WRONG_VERSION = -1, 1000000
local ALL, ALL_BUT_READ = 31, 30
local OPEN = { { permissions = ALL, scheme = "world", id = "anyone" } }
local TIMEOUT_MS = 60000
local MIB = 1024 * 1024
local VALUE_MAX = 1000000 -- fits in jute.maxbuffer
local LONG_NAME, LONG_NAMES_MAX = 20000, 30
local BURSTS = 3

---@class differential.PipelineState
---@field random table
---@field root string
---@field exists table<string, boolean>  by path, after the requests so far
---@field values integer                 how many were generated
---@field requests table[]               of the current step
---@field xid integer
---@field ping_weight integer|nil

---@param g differential.PipelineState
---@param record table
local function add(g, record)
  g.xid = g.xid + 1
  g.requests[#g.requests + 1] = {
    xid = g.xid, op = record.op, record = record, special = record.op == PING and PING_XID or nil,
  }
end

-- Single requests ---------------------------------------------------------------------------------

-- All values differ, so a read shows which write it has seen.
local function value(g, size)
  g.values = g.values + 1
  return g.values .. ("."):rep(size or g.random:weighted({ 80, 0, 19, 500, 1, 40000 }))
end

local function small_node(g)
  return g.root .. "/n" .. g.random:below(6)
end

local function create(g, path, size)
  g.exists[path] = true
  return {
    op = g.random:pick({ CREATE, CREATE2 }), path = path, data = value(g, size), acl = OPEN,
    flags = g.random:below(2), -- persistent or ephemeral
  }
end

local function delete(g, path)
  g.exists[path] = nil
  return { op = DELETE, path = path, version = ANY_VERSION }
end

local function put(g, path, size)
  return g.exists[path] and { op = SET_DATA, path = path, data = value(g, size), version = ANY_VERSION }
    or create(g, path, size)
end

local function change(g, path)
  return g.exists[path] and g.random:chance(35) and delete(g, path) or put(g, path)
end

local function failing_write(g, path)
  return g.random:pick({
    { op = SET_DATA, path = path, data = "never", version = WRONG_VERSION },
    { op = DELETE, path = path, version = WRONG_VERSION },
    { op = CREATE, path = g.exists[path] and path or path .. "/orphan", data = "never", acl = OPEN, flags = 0 },
  })
end

-- Apache has races after a multi that it rolls back, and between setACL and later writes (known.unsent). So a multi
-- fails before its first change, and every ACL permits all writes.
local function multi(g, path)
  local operations = { { op = CHECK, path = g.root, version = ANY_VERSION } }
  if g.random:chance(25) then
    operations[2] = failing_write(g, path)
    operations[3] = { op = DELETE, path = path, version = ANY_VERSION }
  else
    for i = 1, 1 + g.random:below(3) do
      operations[i + 1] = change(g, i == 1 and path or small_node(g))
    end
  end
  return { op = MULTI, operations = operations }
end

local function set_acl(g, path, long_ids)
  local permissions = not long_ids and g.random:chance(30) and ALL_BUT_READ or ALL
  local acl = { { permissions = permissions, scheme = "world", id = "anyone" } }
  for i = 1, long_ids or 0 do
    acl[i + 1] = { permissions = ALL, scheme = "digest", id = value(g, LONG_NAME) .. ":hash" }
  end
  return { op = SET_ACL, path = path, acl = acl, version = ANY_VERSION }
end

local function create_sequential(g)
  return { op = CREATE, path = g.root .. "/s-", data = "", acl = OPEN, flags = 2 + g.random:below(2) }
end

local function read(g, path, op)
  op = op or g.random:weighted({ 8, GET_DATA, 4, EXISTS, 2, GET_ACL, 2, GET_CHILDREN, 2, GET_CHILDREN2,
    2, MULTI_READ, 1, SYNC, 1, COUNT_DESCENDANTS, 1, GET_EPHEMERALS })
  if op == MULTI_READ then
    return { op = op, operations = {
      { op = GET_DATA, path = small_node(g) }, { op = GET_DATA, path = path }, { op = GET_CHILDREN, path = path },
    } }
  end
  return { op = op, path = path, watch = g.random:chance(40) }
end

local function read_root(g)
  return read(g, g.root, g.random:pick({ GET_CHILDREN, GET_CHILDREN2, COUNT_DESCENDANTS }))
end

local function watch(g, path)
  path = g.random:chance(30) and g.root or path
  return g.random:chance(50) and { op = ADD_WATCH, path = path, kind = g.random:below(2) }
    or { op = REMOVE_WATCHES, path = path, kind = ANY_WATCH }
end

local function ping()
  return { op = PING }
end

local WRITES = { 12, change, 4, multi, 3, failing_write, 2, set_acl, 1, create_sequential }

local function write(g, path)
  return g.random:weighted(WRITES)(g, path)
end

local function add_small_requests(g, count)
  local mix = { 20, read, 3, read_root, 3, watch, g.random:pick({ 1, 10, 40 }), write, g.ping_weight, ping }
  for _ = 1, count do
    add(g, g.random:weighted(mix)(g, small_node(g)))
  end
end

-- Bursts of large replies -------------------------------------------------------------------------

-- Each of these adds the writes that make replies about `path` large. It returns the size of a reply, the operations
-- that have one, and a node whose change they would show.

local function grow_data(g, path)
  local size = g.random:pick({ 30000, 200000, 600000, VALUE_MAX })
  local record = put(g, path, size)
  add(g, g.random:chance(30) and { op = MULTI, operations = { record } } or record)
  return size, { GET_DATA, GET_DATA, MULTI_READ }, path
end

local function grow_children(g, path)
  local child
  for i = 1, LONG_NAMES_MAX do
    child = ("%s/%d%s"):format(path, i, ("n"):rep(LONG_NAME))
    local record = create(g, child, 0)
    record.flags = 0 -- the paths of a session's ephemeral nodes must fit in one transaction
    add(g, record)
  end
  return LONG_NAMES_MAX * LONG_NAME, { GET_CHILDREN, GET_CHILDREN2, MULTI_READ }, child
end

local function grow_acl(g, path)
  local count = 2 + g.random:below(LONG_NAMES_MAX - 1)
  add(g, set_acl(g, path, count))
  return count * LONG_NAME, { GET_ACL }, path
end

--- Adds what precedes the pipeline. The function that it returns adds 3 to 24 MiB of reads, and then usually a write
--- that they must not see. The node grows before the pipeline, or in it, directly before the reads.
---@param g differential.PipelineState
---@param path string
---@return fun()
local function prepare_burst(g, path)
  local grow = g.random:weighted({ 4, grow_data, 1, grow_children, 1, grow_acl })
  if grow ~= grow_data or g.random:chance(50) then
    add(g, { op = CREATE, path = path, data = "", acl = OPEN, flags = 0 })
    g.exists[path] = true
  end
  local size, ops, target
  if g.random:chance(35) then
    size, ops, target = grow(g, path)
  end
  return function()
    if not size then
      size, ops, target = grow(g, path)
    end
    local interleaved = g.random:pick({ 0, 10, 50 })
    for _ = 1, math.ceil(g.random:pick({ 3, 5, 12, 24 }) * MIB / size) do
      add(g, read(g, path, g.random:pick(ops)))
      add_small_requests(g, g.random:chance(interleaved) and 1 or 0)
    end
    if g.random:chance(80) then
      add(g, write(g, target))
      add(g, read(g, path, g.random:pick(ops)))
    end
  end
end

-- Sequences ---------------------------------------------------------------------------------------

local function take_requests(g)
  local requests = g.requests
  g.requests = {}
  return requests
end

local function stalls(g)
  local list = {}
  for i = 1, g.random:pick({ 0, 1, 3, 3, 30 }) do
    list[i] = { time_ms = i <= 3 and 20 + g.random:below(100) or 3, then_bytes = g.random:below(3 * MIB) }
  end
  return list
end

---@param seed integer
---@return table sequence
function pipelines.sequence(seed)
  local g = { random = random.new(seed), root = "/pipeline-" .. seed, exists = {}, values = 0, requests = {}, xid = 0 }
  -- A ping can delay later requests, which would hide a write that overtakes a read. So some pipelines have none.
  g.ping_weight = g.random:pick({ 0, 1, 5 })
  add(g, { op = ADD_WATCH, path = g.root, kind = RECURSIVE })
  local watching = take_requests(g)

  local bursts = {}
  add(g, put(g, small_node(g)))
  for i = 1, 1 + g.random:below(BURSTS) do
    bursts[i] = prepare_burst(g, g.root .. "/large" .. i)
  end
  local preparation = take_requests(g)

  local batches = {}
  for _, add_burst in ipairs(bursts) do
    add_small_requests(g, g.random:weighted({ 1, 0, 4, 30, 4, 200, 1, 1200 }))
    if g.random:chance(25) then
      batches[#batches + 1] = take_requests(g)
    end
    add_burst()
  end
  add_small_requests(g, g.random:pick({ 0, 30 }))
  local closes = g.random:chance(50)
  if closes then
    add(g, { op = CLOSE_SESSION })
  end
  batches[#batches + 1] = take_requests(g)

  return { seed = seed, root = g.root, setup = "full", is_pipeline = true, steps = {
    { kind = "connect", connection = 1, session = 1, timeout_ms = TIMEOUT_MS },
    { kind = "connect", connection = 2, session = 2, timeout_ms = TIMEOUT_MS },
    { kind = "send", connection = 2, requests = watching },
    { kind = "send", connection = 1, requests = preparation },
    { kind = "pipeline", connection = 1, batches = batches, stalls = stalls(g), closes = closes },
    { kind = "barrier", unordered = closes and "last transaction" },
  } }
end

return pipelines
