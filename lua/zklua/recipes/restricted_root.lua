--- Refuses to store data with the open ACL below a recipe's restricted root. The root's ACL is not inherited: it can
--- name readers that the data is not meant for, and lack workers that only the children name.
---
--- A client checks each root once. Calls that overlap share that read, and continue in the order in which they came.
local acl_copy = require "zklua.client.acl.copy"
local handlers = require "zklua.base.handlers"

local KNOWN_MAX = 10000 -- roots of one client; then it forgets them all

local REFUSAL = "NOAUTH: %s is restricted%s, but the new node would be open to every client, so nothing was written "
  .. "(%s); set ZKLUA_ACL to entries for all producers and workers, or to open"

---@class zklua.RootCheck
---@field waiting table|nil  the events of the calls that wait for it; nil when it is over
---@field fail_fast boolean
---@field restricted zklua.OriginalAcl|nil
---@field message string|nil
---@field code string|nil

---@param client zklua.Client
---@param roots string[]
---@param check zklua.RootCheck
local function read(client, roots, check)
  local replies = {}
  for i, root in ipairs(roots) do
    replies[i] = acl_copy.request(client, root, { deadline = client:never(), fail_fast = check.fail_fast })
  end
  for _, reply in ipairs(replies) do
    local root, message, code = reply()
    if not (root and (root.is_missing or root.world:find("c.*r"))) then
      check.restricted, check.message, check.code = root, message, code or "NOAUTH"
      return
    end
  end
end

-- A call that arrives while the others have been woken, but have not run, waits behind them.
---@param client zklua.Client
---@param check zklua.RootCheck
local function wake_in_order(client, check)
  while not check.waiting:empty() do
    local waiting = assert(check.waiting)
    check.waiting = handlers.new()
    for event in waiting:each() do
      event:set()
    end
    client.runtime:sleep(0)
  end
  check.waiting = nil
end

-- The check runs in a task of its own, so that any caller can leave. Only one that has passed is remembered.
---@param client zklua.Client
---@param roots string[]
---@param key string
---@param fail_fast boolean
---@return zklua.RootCheck
local function start(client, roots, key, fail_fast)
  local connection, check = client.connection, { waiting = handlers.new(), fail_fast = fail_fast }
  if not connection.root_checks or connection.root_check_count == KNOWN_MAX then
    connection.root_checks, connection.root_check_count = {}, 0
  end
  local checks = assert(connection.root_checks)
  checks[key], connection.root_check_count = check, connection.root_check_count + 1
  client.runtime:daemon(function()
    read(client, roots, check)
    checks[key] = not check.code and check or nil
    wake_in_order(client, check)
  end):on_end(function()
    if check.waiting and checks[key] == check then -- the host has killed the task
      checks[key] = nil
    end
  end)
  return check
end

--- Returns true if a node with the client's default ACL may be created below these roots.
---@param client zklua.Client
---@param roots string[]  the recipe's path, and then the parent of the new node if that is another
---@param op string  for messages
---@param call { deadline: number, fail_fast: boolean }
---@return true|nil ok, string|nil message, string|nil code
local function allows_default(client, roots, op, call)
  local connection, key = client.connection, client:resolve(roots[#roots])
  local check = connection.root_checks and connection.root_checks[key]
  if connection.acl or check and not check.waiting then
    return true
  end
  local ok, message, code = connection:settle(op, roots[1], call.deadline, call.fail_fast)
  if not ok then
    return nil, message, code
  elseif call.fail_fast and not connection.session.connected then
    return connection:failed("NOTCONNECTED", nil, op, roots[1])
  end
  check = connection.root_checks and connection.root_checks[key] or start(client, roots, key, call.fail_fast)
  if check.waiting then
    local event = client.runtime:event()
    local leave = check.waiting:add(event)
    ok, message, code = event:wait_until(call.deadline)
    leave()
  end
  if ok == false then
    code = connection.session.connected and "TIMEOUT" or "NOTCONNECTED"
    return connection:failed(code, nil, "get_acl", roots[1])
  elseif not ok then
    return nil, message, code
  end
  local root = check.restricted
  if root then
    return nil, REFUSAL:format(root.path, root.stat and "" or " (this client may not read it)", op), "NOAUTH"
  elseif check.code and check.fail_fast and not call.fail_fast then
    return allows_default(client, roots, op, call)
  end
  return not check.code or nil, check.message, check.code
end

return allows_default
