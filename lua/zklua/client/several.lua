--- Operations that are more than one request, or about more than one node: whole paths, and many nodes at once.
--- update.lua has read-modify-write.
local acls = require "zklua.client.acl"
local by_caller = require "zklua.base.by_caller"
local errors = require "zklua.base.errors"
local fallbacks = require "zklua.client.fallbacks"
local nodes = require "zklua.client.nodes"
local check = require "zklua.base.check"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local repeatable = require "zklua.client.repeatable"
local update = require "zklua.client.update"
local watches = require "zklua.session.watches"
local wrong = require "zklua.base.wrong"

local ask = nodes.ask
local full_path = nodes.full_path

local unpack = require("zklua.base.compat").unpack

local READ_AT_ONCE = 100 -- children; each can have a megabyte
local CLOSE = 5 -- seconds that the session for creating a chroot may take to close

local M = {}

--- The most operations in one multiRead: the default of multiRead.maxOps, from Apache ZooKeeper 3.9.7 on.
M.READS_MAX = 1000

local CALL = check.kinds({})
local ENSURE = check.kinds({ acl = "any", container = "boolean" })

-- Whole paths ----------------------------------------------------------------

-- The chroot's own parents lie outside of what this session can name.
local function ensure_chroot(self, limits)
  local connection = self.connection
  local options = {}
  for key, value in pairs(connection.options) do
    options[key] = value
  end
  options.chroot, options.session, options.on_expire = nil, nil, "stop"
  options.auth = connection.credentials -- including those of add_auth, which the ACL may refer to
  local outside = require("zklua.session.connection").new(connection.runtime, options)
  local left = math.max(0, limits.deadline - connection.runtime:now())
  local ok, message, code = outside:wait_connected(left)
  if not ok then
    return nil, message, code
  end
  local above = self._class.new(outside)
  ok, message, code = above:ensure(connection.options.chroot, limits)
  outside:close(math.max(0, math.min(limits.deadline - connection.runtime:now(), CLOSE)))
  return ok, message, code
end

-- Creates without a doubt, for making it twice harms nobody.
local function make(self, path, options)
  local made, message, code, was_lost
  repeat
    was_lost = code ~= nil
    made, message, code = self:create(path, "", options)
  until code ~= "CONNECTIONLOSS" or options.fail_fast
  return made, was_lost and errors.is_outcome_unknown(code) and errors.with_uncertainty(message) or message, code
end

local function ensure(self, path, create_options, deadline, missing)
  if self:exists(path, { deadline = deadline, fail_fast = create_options.fail_fast }) then
    return true
  end
  missing[path] = true
  for _ = 1, 8 do -- a parent that vanishes again that often is being removed
    local made, message, code = make(self, path, create_options)
    if made or code == "NODEEXISTS" then
      return true
    elseif code == "UNIMPLEMENTED" and create_options.container then
      create_options.container = nil
    elseif code == "NONODE" then
      local parent = paths.parent(path)
      local outside = { deadline = deadline, acl = create_options.acl, fail_fast = create_options.fail_fast }
      if parent then
        made, message, code = ensure(self, parent, create_options, deadline, missing)
      elseif self.prefix then
        made, message, code = self:root():ensure(self.prefix, outside)
      else
        made, message, code = ensure_chroot(self, outside)
      end
      if not made then
        return nil, message, code
      end
    else
      return nil, message, code
    end
  end
  return self.connection:failed("NONODE", nil, "ensure", path)
end

--- As `c:ensure`.
---@param client zklua.Client
---@param path string
---@param options table|nil
---@param missing table<string, true>  gets the paths that did not exist
---@return true|nil, string|nil message, string|nil code
function M.ensure(client, path, options, missing)
  full_path(client, path)
  paths.check(path, "path")
  local call = client:limits(options, ENSURE)
  call.acl, call.container = options and options.acl, options and options.container
  if call.acl ~= nil then
    acls.encode(call.acl) -- raises even if the path exists
  end
  call.repeatable = not call.fail_fast and by_caller
  return ensure(client, path, call, call.deadline, missing)
end

-- Many at once ---------------------------------------------------------------

-- The codes of a multi-read whose request or reply is too long. BADARGUMENTS is Apache ZooKeeper's, for a reply above
-- multiRead.maxResponseBytes or a lowered multiRead.maxOps.
local TOO_LONG = { BADARGUMENTS = true, MARSHALLINGERROR = true, LIMIT = true, TOOLARGE = true }

-- Whether a multi-read that has failed with `code` is to be repeated as single reads. ClickHouse Keeper may reject all
-- of it for one forbidden node.
local function needs_single_reads(self, code)
  local server = self.connection.server
  return code == "UNIMPLEMENTED" and server:lacks("multi_read") or code == "NOAUTH" and server.keeper
end

local function check_reads(self, list)
  check.value(list, "table", "list")
  local operations = {}
  for i, item in ipairs(list) do
    if type(item) ~= "table" or item[1] ~= "get" and item[1] ~= "children" then
      wrong(('list[%d] must be { "get", path } or { "children", path }'):format(i))
    end
    if type(item[2]) ~= "string" or paths.problem(item[2]) then
      paths.check(item[2], ("path of list[%d]"):format(i))
    end
    if next(item, (next(item, (next(item))))) then -- it has a third field
      wrong(("list[%d] takes no options: give only an operation and a path"):format(i))
    end
    operations[i] = { item[1], full_path(self, item[2]) }
  end
  return operations
end

-- `operations` have full paths.
local function read_many(self, operations, options)
  local results, message, code = ask(self, "read_many", operations[1][2], options, nil, true,
    function(link, deadline, fail_fast)
      return link:multi_read(operations, deadline, fail_fast)
    end)
  if code and needs_single_reads(self, code) then
    results, message, code = fallbacks.read_many(self, operations, self:limits(options))
  end
  if not results then
    return nil, message, code
  end
  for i = 1, #results do
    if results[i].children then
      table.sort(readable.names(results[i].children))
    end
  end
  return results
end

--- Adds the methods to the class of clients.
function M.attach(Client)
  Client.update = update.run

  function Client:ensure(path, options)
    return M.ensure(self, path, options, {})
  end

  function Client:read_many(list, options)
    local operations = check_reads(self, list)
    check.only_items(list, "list")
    if not operations[1] then
      check.options(options, CALL)
      return {}
    end
    local results, message, code = read_many(self, operations, self:limits(options))
    if not results then
      return nil, message, code
    end
    return readable.record(results)
  end

  --- The same for what need not be of one moment: where the answer is too long for one, or the names are, by
  --- several requests, one after the other in the order of the list. zklua's server limits a reply to
  --- jute.maxbuffer or 4 MiB, whichever is more, and the caller does not know the sizes of the nodes.
  ---@param options { deadline: number }
  ---@param per_node boolean|nil  a node over `reply_max` is a result with the code TOOLARGE, and does not fail the call
  ---@param last_code string|nil  of a request for the same list, of several nodes
  function Client:read_parts(list, options, per_node, last_code)
    local results, message, code = nil, nil, "LIMIT"
    if #list <= M.READS_MAX and not TOO_LONG[last_code] then
      results, message, code = ((self.prefix or not list[1]) and self.read_many or read_many)(self, list, options)
    end
    if not TOO_LONG[code] then
      return results, message, code
    elseif #list == 1 and code == "TOOLARGE" then
      if per_node then
        return { { op = "error", code = code } }
      end
      return nil, message, code
    elseif #list == 1 then -- for a list of names that alone is too long
      local op, result, stat = list[1][1], nil, nil
      result, stat, code = self[op](self, list[1][2], options)
      if result or code == "NONODE" or code == "NOAUTH" then
        return { { op = result and op or "error", [op == "get" and "data" or op] = result, code = code,
          stat = result and stat } }
      end
      return nil, stat, code
    end
    results = {}
    local part = math.min(math.ceil(#list / 2), M.READS_MAX)
    for first = 1, #list, part do
      local found = { unpack(list, first, math.min(first + part - 1, #list)) }
      found, message, code = self:read_parts(found, options, per_node)
      if not found then
        return nil, message, code
      end
      for _, result in ipairs(found) do
        results[#results + 1] = result
      end
    end
    return results
  end

  --- Submits the gets of `read_parts` as one request, and returns a function that waits for their results. After a
  --- failure, that returns nil and a code for `read_parts`.
  ---@param list { [1]: "get", [2]: string }[]  not empty
  ---@param deadline number
  ---@return (fun(): table[]|nil, string|nil) await
  ---@return table|nil request  as from `Session:begin`
  function Client:begin_reads(list, deadline)
    local session, task = self.connection.session, self.runtime:current()
    local xid = session.core:multi_read(self.prefix and check_reads(self, list) or list, deadline, false)
    local reply = xid and session:begin(task, xid)
    return function()
      if reply then
        local code, results = session:settle(task, reply, xid)
        return not code and session.alive and results or nil, code
      end
    end, reply
  end

  --- Lists the children of several nodes, in one request if the server allows it, else in the order given. Each result
  --- has a `listing` (see `Client:listing`), or the `code` NONODE or NOAUTH.
  ---@param list string[]  paths
  ---@param options zklua.GetOptions  a `watch` needs one request for each node
  ---@param stats_of string[]|nil  result i also has the `stat` of path i of these. Without a multi-read, each result
  ---  has that of its own node instead
  ---@return { listing: zklua.core.Listing?, stat: zklua.Stat?, code: string? }[]|nil, string? message, string? code
  function Client:listings(list, options, stats_of)
    local operations = {}
    for i, path in ipairs(list) do
      operations[i] = { "children", self.prefix and full_path(self, path) or path }
    end
    for i = 1, stats_of and #stats_of or 0 do
      operations[#list + i] = { "get", full_path(self, stats_of[i]) }
    end
    local results, message, code
    if not options.watch and #operations <= M.READS_MAX then
      results, message, code = ask(self, "read_many", operations[1][2], options, nil, true,
        function(link, deadline, fail_fast)
          return link:multi_read(operations, deadline, fail_fast, true)
        end)
    end
    if results then
      for i = #operations - #list, 1, -1 do
        results[i].stat = table.remove(results).stat
      end
      return results
    elseif code and not (TOO_LONG[code] or needs_single_reads(self, code)) then
      return nil, message, code
    end
    results = {}
    for i, path in ipairs(list) do
      local listing
      listing, message, code = self:listing(path, options)
      if not listing and code ~= "NONODE" and code ~= "NOAUTH" then
        return nil, message, code
      end
      results[i] = { listing = listing, stat = listing and message, code = code }
    end
    return results
  end

  --- The children of a node that need not be there: none then.
  function Client:names_below(path, options)
    local names, message, code = self:children(path, options)
    if code == "NONODE" then
      return readable.names({})
    end
    return names, message, code
  end

  --- Reads the data of children, and returns the results of describe(path, data, stat) in order. A child that may not
  --- be read gives the result of `on_denied`, or is omitted without it. Deleted children and nil results are omitted.
  ---@param names string[]|nil  nil: of all that there are
  ---@param options { deadline: number }
  ---@param on_denied (fun(path: string): table|nil)|nil  as `describe`, for each child that the client may not read
  ---@return table[]|nil, string|nil message, string|nil code
  function Client:read_children(parent, names, options, describe, on_denied)
    local found = {}
    if not names then
      local message, code
      names, message, code = self:names_below(parent, options)
      if not names then
        return nil, message, code
      end
    end
    for from = 1, #names, READ_AT_ONCE do
      local wanted = {}
      for i = from, math.min(from + READ_AT_ONCE - 1, #names) do
        wanted[#wanted + 1] = { "get", paths.child(parent, names[i]) }
      end
      local results, message, code = self:read_parts(wanted, options)
      if not results then
        return nil, message, code
      end
      for i, result in ipairs(results) do
        found[#found + 1] = result.data and describe(wanted[i][2], result.data, result.stat) or nil
        if on_denied and result.code == "NOAUTH" then
          found[#found + 1] = on_denied(wanted[i][2])
        end
      end
    end
    return found
  end

  function Client:count(path, options)
    local full, call = full_path(self, path), self:limits(options)
    local count, message, code = ask(self, "count", path, call, nil, true, function(link, deadline, fast)
      return link:count(full, deadline, fast)
    end)
    if code == "UNIMPLEMENTED" and self.connection.server:lacks("count") then
      return fallbacks.count(self, path, call)
    elseif count then
      return count
    end
    return nil, message, code
  end

  function Client:ephemerals(path, options)
    return M.ephemerals(self, path or "/", options)
  end
end

--- Lists the session's ephemeral nodes at or below a path.
---@param client zklua.Client
---@param path string
---@param options zklua.CallOptions|nil
---@param by_prefix boolean|nil  also those that only begin like `path`, as in Apache ZooKeeper's getEphemerals
---@return string[]|nil, string|nil message, string|nil code
function M.ephemerals(client, path, options, by_prefix)
  local full = full_path(client, path)
  local all, message, code = ask(client, "ephemerals", path, options, nil, true, function(link, deadline, fast)
    return link:ephemerals(full, deadline, fast)
  end)
  if not all then
    return nil, message, code
  end
  -- The server matches a prefix of text: for /app it also returns /apple.
  local top = by_prefix and (client.prefix or "/") or full
  local found = {}
  for _, one in ipairs(all) do
    if (top == "/" or (one .. "/"):sub(1, #top + 1) == top .. "/") and not repeatable.is_proof(one) then
      found[#found + 1] = watches.relative(one, client.prefix)
    end
  end
  table.sort(found)
  return readable.names(found)
end

return M
