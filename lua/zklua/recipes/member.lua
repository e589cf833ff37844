--- An ephemeral node that heals: there for as long as its owner wants it, over all of its sessions.
---
--- Guarantees: after an expiry the node is made again on the client's new session, with the data
--- last set; one that an older session of this client has left behind is replaced, and nobody sees it gone.
--- The same holds for a node of one of `replaces`, at the first creation only.
--- `close` deletes the node, whichever of the member's sessions owns it. Does not
--- guarantee presence at any moment: between an expiry and the new session it is not there, and others see it go.
---
--- ZooKeeper has no write that depends on a node's owner. So each write follows a read of the owner, names the version
--- that was read, and is never sent again without another read.
---
--- Errors of the first creation are the caller's: NODEEXISTS (another client's node has the name),
--- NOAUTH. The first creation waits for another session's node, which may be that of the program's crashed run: one
--- watch, no polling. Later ones are tried again; a node of another client in our place is waited out.
--- Connection loss: goes on. Cancellation of the first creation: nothing is left. A node that
--- somebody deletes is made again.
---
--- The node is looked after for as long as there is the client, whether or not anybody has what
--- was handed out.
local by_caller = require "zklua.base.by_caller"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local errors = require "zklua.base.errors"
local gone = require "zklua.contender.gone"
local retry = require "zklua.contender.retry"
local parents = require "zklua.contender.parents"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"

local RETRY = 1 -- seconds between attempts that the server refuses
local EXPIRY = 2 -- session timeouts within which a server expires a silent session: it checks once in each tick
local PATIENCE = 0.5 -- seconds that `close` waits for the deletion, which then continues in the background

local Member = {}
Member.__index = Member

local M = {}

local function closed(self)
  return nil, ("CLOSED: the member %s was closed"):format(self._path), "CLOSED"
end

-- Notes that the node may belong to `session`, which has no id until it has connected.
local function use_session(self, session)
  local last = self._session
  if last and last.id then
    self._owners[last.id] = true
  end
  self._session = session
end

-- Whether the node belongs to one of the sessions that this member has used.
local function is_own(self, stat)
  local owner = stat.ephemeral_owner
  return owner ~= nil and (owner == self._session.id or self._owners[owner] == true)
end

-- Returns true when the node exists and belongs to the present session; otherwise nil, message, code, and the
-- other session that owns the node.
local function make(self, deadline)
  local client, path = self._client, self._path
  local limit = { deadline = deadline }
  parents.used(client)
  while not self._closed do
    local session = client:present_session()
    use_session(self, session)
    local before = self._may_have_node
    self._may_have_node = true -- set first, since the host may end this coroutine during the call
    local made, stat, code =
      client:create(path, self._data, { ephemeral = true, deadline = deadline, repeatable = by_caller })
    self._may_have_node = before or made ~= nil or errors.is_outcome_unknown(code)
    if made then
      self._owners = {} -- no earlier session has the node
      return true
    end
    local message = stat
    if code == "NODEEXISTS" then
      stat, message, code = client:exists(path, limit)
      local write = stat and { version = stat.version, deadline = deadline, repeatable = by_caller }
      if stat and session.id and stat.ephemeral_owner == session.id then
        -- By a create whose reply was lost; or by this program, elsewhere and with other data.
        made = client:get(path, limit) == self._data
        if not made then
          made, message, code = client:set(path, self._data, write)
        end
        if made then
          self._owners, self._may_have_node = {}, true
          return true
        end
      elseif stat and (is_own(self, stat) or self._replaces[stat.ephemeral_owner]) then
        -- In one, so that others never miss it. The next attempt finds it made.
        self._may_have_node = true
        made, message, code = client:transaction():without_stats():delete(path, { version = stat.version })
          :create(path, self._data, { ephemeral = true }):commit({ deadline = deadline, repeatable = by_caller })
      elseif stat then
        local owner = stat.ephemeral_owner
        local advice = owner and ("; its owner is session %s: use another name, or stop that program and wait for its "
          .. "session to expire"):format(owner) or ""
        return nil, ("NODEEXISTS: %s already exists and does not belong to this session%s"):format(path, advice),
          "NODEEXISTS", owner
      end
    elseif code == "NONODE" then
      made, message, code = parents.ensure(client, paths.parent(path), deadline)
    end
    local passing = retry.passes(client, code)
    if code and code ~= "NONODE" and code ~= "BADVERSION" and not passing then
      return nil, message, code
    elseif passing then
      made, message, code = retry.pause(client, deadline)
      if not made then
        return nil, message, code
      end
    end
  end
  return closed(self)
end

-- In nginx, another worker takes the node over on purpose: see nginx/reader.lua.
local function is_handed_over(client, code)
  local has_successor = client.connection.has_successor
  return code == "NODEEXISTS" and has_successor and has_successor()
end

-- How long to leave it after a failure. An expiry is no refusal: a new session comes, and everybody
-- sees us gone until then.
local function pause(self, message, code)
  local client, passes = self._client, retry.PASSING[code] or code == "SESSIONEXPIRED"
  if not client:present_session().alive then
    return
  elseif not passes and code ~= "CLOSED" and code ~= self._refused and not is_handed_over(client, code) then
    self._refused = code
    client.connection:log("warning", ("cannot recreate member %s, will retry: %s"):format(self._path,
      message))
  end
  client.runtime:sleep(passes and 0.05 or RETRY)
end

-- Looks after every change of the node and of the session, and makes it again.
local function keep(self)
  local client, wake = self._client, self._wake
  local read = { watch = wake, deadline = client:never() }
  while not self._closed do
    local stat, message, code = client:exists(self._path, read)
    if self._closed then
      break
    elseif stat and stat.ephemeral_owner == client:present_session().id then
      self._refused = nil
      wake:wait()
    elseif code and code ~= "NONODE" then
      if not client:present_session().alive then
        return -- on_expire = "stop", or the client was closed
      end
      pause(self, message, code)
    else
      client:unwatch(self._path, nil, wake)
      local made
      made, message, code = make(self, client:never())
      if not made then
        pause(self, message, code)
      end
    end
  end
  client:unwatch(self._path, nil, wake) -- its own, or of a look that was under way
end

local function delete(self, version)
  local client, path = self._client, self._path
  local call = { repeatable = by_caller, fail_fast = false, deadline = client:never() }
  if self._marks_removal then
    local done, message, code = client:transaction():set(path, self._data, { version = version }):delete(path)
      :commit(call)
    if code ~= "NOAUTH" and code ~= "NONODE" then
      return done, message, code
    end
  end
  call.version, call.missing_ok = version, true
  return client:delete(path, call)
end

-- Deletes the node if it is the member's. An earlier session can outlive a later one on the server, so this continues
-- on new sessions. The read follows every create that was sent before.
local function remove(self)
  local client, path = self._client, self._path
  while not client:is_closed() and client:present_session().alive do
    local stat, message, code = client:exists(path, { fresh = true, fail_fast = false, deadline = client:never() })
    local is_gone = stat ~= nil
    if stat and is_own(self, stat) then
      is_gone, message, code = delete(self, stat.version)
    end
    if is_gone then
      parents.child_deleted(client, paths.parent(path))
      break
    elseif code ~= "BADVERSION" and code ~= "SESSIONEXPIRED" and code ~= "CLOSED" and not retry.PASSING[code] then
      return nil, message, code
    elseif not retry.pause(client) then
      break
    end
  end
  return true
end

-- Waits until `deadline` for the node to be deleted, and then creates it. `taken` is the message if it stays.
local function make_when_free(self, deadline, taken)
  local client = self._client
  while true do
    local ok, message, code = gone(client, self._path, deadline, deadline)
    if code == "TIMEOUT" and client.runtime:now() >= deadline then -- else it is that of a scope around us
      return nil, taken, "NODEEXISTS"
    elseif ok then
      ok, message, code = make(self, deadline)
    end
    if code ~= "NODEEXISTS" then
      return ok, message, code
    end
    taken = message
  end
end

-- The first creation. By default it waits for as long as the session of a crashed run can last.
local function make_first(self, waits)
  local client, deadline = self._client, self._client:deadline(waits)
  if deadline <= client.runtime:now() and client:present_session().connected then -- the server needs time to answer
    return make(self, math.min(client:answered(deadline), type(waits) == "table" and waits.deadline or math.huge))
  end
  local ok, message, code, owner = make(self, deadline)
  local in_request = client.runtime.scheduler.in_request
  if code ~= "NODEEXISTS" or not (waits or owner) then
    return ok, message, code
  elseif waits or in_request and in_request() then
    return make_when_free(self, deadline, message)
  end
  local seconds = EXPIRY * (client:present_session().timeout or client.connection.session_timeout)
  local attaches = client.connection:metrics().attaches
  client.connection:log("warning", ("%s already exists; waiting up to %g s for its session, %s, to expire")
    :format(self._path, seconds, owner))
  ok, message, code = make_when_free(self, client.runtime:now() + seconds, message)
  if (code == "NODEEXISTS" or code == "NOTCONNECTED")
    and (client.connection.outage or client.connection:metrics().attaches > attaches) then
    return make_first(self) -- a restarted server or a new leader gives each session a full timeout
  end
  return ok, message, code
end

-- Splits the options into those of a wait (or nil), the set of sessions to replace, and `container`.
local function split(options)
  local waits, replaces, container = options, {}, nil
  if type(options) == "table" then
    waits = nil
    for name, value in pairs(options) do
      if name == "replaces" then
        check.value(value, "table", name)
      elseif name == "container" then
        check.value(value, "boolean", name)
        container = value
      else
        waits = waits or {}
        waits[name] = value
      end
    end
    check.only_items(options.replaces, "replaces", 'list the session ids, as in { "0x1a" }')
    for i, id in ipairs(options.replaces or {}) do
      check.value(id, "string", ("replaces[%d]"):format(i))
      replaces[id] = true
    end
  end
  return waits, replaces, container
end

---@param options zklua.MemberOptions|number|nil
---@return zklua.Member|nil, string|nil message, string|nil code
function M.new(client, path, data, options)
  paths.check(path, "path")
  check.value(data, "string", "data")
  local waits, replaces, container = split(options)
  client = parents.client_for(client, container)
  local self = setmetatable({ _client = client, _path = path, _data = data, _owners = {}, _replaces = replaces,
    _wake = client.runtime:event() }, Member)
  local off = client.runtime:if_gone(self._stop, self)
  local ok, message, code = make_first(self, waits)
  if off then
    off()
  end
  if not ok then
    self:close()
    return nil, message, code
  end
  self._replaces = {} -- or two members that name each other would replace each other without end
  client.connection.recreated[client:resolve(path)] = true
  self._keeper = client.runtime:daemon(keep, self)
  return self
end

--- Changes the data, now and for every healing. Leaves another session's node alone.
---@return true|nil, string|nil message, string|nil code
function Member:set(data, options)
  check.value(data, "string", "data")
  local client, path = self._client, self._path
  local call = client:limits(options)
  self._data = data
  while not self._closed do
    local stat, message, code = client:exists(path, call)
    if self._closed then
      break
    elseif stat == false or stat and stat.ephemeral_owner ~= client:present_session().id then
      return true -- is being healed, with the new data
    elseif stat then
      stat, message, code = client:set(path, self._data,
        { version = stat.version, deadline = call.deadline, fail_fast = call.fail_fast, repeatable = by_caller })
    end
    if stat or code == "NONODE" then
      return true
    elseif retry.passes(client, code) then
      local ok, why, what = retry.pause(client, call.deadline)
      if not ok then
        return nil, why, what
      end
    elseif code ~= "BADVERSION" then
      return nil, message, code
    end
  end
  return closed(self)
end

function Member:__tostring()
  return ("member %s: %s%s"):format(self._path, readable.data(self._data),
    self._closed and ", closed" or "")
end

--- As `close`, but does not wait.
---@param is_marked boolean|nil  as `close_marked`
function Member:_stop(is_marked)
  local client = self._client
  self._marks_removal = self._marks_removal or is_marked
  if self._closed then
    return
  end
  self._closed = true
  if self._keeper then
    client.connection.recreated[client:resolve(self._path)] = nil
    self._keeper:cancel() -- this withdraws a request that waits for a connection
  end
  if self._may_have_node and not client:is_closed() then -- otherwise a node of this session is the program's
    use_session(self, client:present_session())
    self._removal = client.runtime:daemon(remove, self)
  end
end

--- Deletes the node and stops recreating it. If it cannot wait for the server, the deletion follows in the background.
---@return true|nil, string|nil message, string|nil code
function Member:close()
  if self._client.runtime:postpones(self.close, self) then
    return true
  end
  self:_stop()
  local client, removal = self._client, self._removal
  self._removal = nil
  if removal and not client:is_closed() and client:present_session():is_responsive() and client.runtime:can_wait() then
    local _, has_ended, ok, message, code = client.runtime:shield(removal.wait, removal, PATIENCE)
    if has_ended and not ok then
      return nil, message, code
    end
  end
  return true
end

--- As `close`, but rewrites the node in the transaction that deletes it. A watcher can tell that from a session expiry.
---@return true|nil, string|nil message, string|nil code
function M.close_marked(member)
  member._marks_removal = true
  return member:close()
end

colon(Member, "member")

return M
