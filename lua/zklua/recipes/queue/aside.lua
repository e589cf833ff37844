--- Items of a queue that were put aside, `PATH-failed/NAME` with a child `reason`, for a person to
--- look at and to give back.
local acl_copy = require "zklua.client.acl.copy"
local colon = require "zklua.base.colon"
local exhausted = require "zklua.contender.parents.sequence_overflow"
local items = require "zklua.recipes.queue.items"
local retry = require "zklua.contender.retry"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local same = require "zklua.client.same_stat"
local side_folders = require "zklua.recipes.side_folders"
local uuid = require "zklua.base.uuid"

local CUT_SIZES, CUT_MARK = { 4096, 100, 0 }, "[cut]" -- bytes of a reason that does not fit, and what follows them

local FailedItem = {}
FailedItem.__index = FailedItem

local aside = {}

---@param place zklua.QueuePlace
---@return zklua.SideFolder
local function folder_of(place)
  return { path = place.failed, parent = place.items, operator = "r", has_letters = true }
end

-- Returns the ACL of a dead letter whose item has `acl`. Workers and operators must create and delete its child, so the
-- item's writers and named readers get `c` and `d`. If every client may read the item, the queue's users get them too:
-- `world` only if it could delete the item, or if no user is known.
---@param acl zklua.LetteredEntry[]
---@param queue zklua.OriginalAcl
---@return zklua.LetteredEntry[]
local function letter_acl(acl, queue)
  local list, needs_queue, has_user = {}, false, false
  for _, entry in ipairs(acl) do
    local is_user = entry.perms:find(entry.scheme == "world" and "w" or "[rw]")
    acl_copy.grant(list, entry, entry.perms .. (is_user and "cd" or ""))
    needs_queue = needs_queue or not is_user and entry.perms:find("r") and not entry.perms:find("cd")
    has_user = has_user or is_user
  end
  if needs_queue and ((queue.world or ""):find("d") or not has_user and (not queue.acl or queue.is_incomplete)) then
    acl_copy.grant(list, { scheme = "world", id = "anyone" }, "cd")
  end
  for _, entry in ipairs(needs_queue and queue.acl or {}) do
    acl_copy.grant(list, entry, entry.scheme ~= "world" and entry.perms:find("[cd]") and "cd" or "")
  end
  return list
end

--- Prepares `PATH-failed`, and adds the operations that put an item aside. If they fail with NONODE, call it again.
--- Returns the transaction, or nil, message, code.
---@param limit zklua.CallOptions  for that folder
function aside.add(transaction, item, reason, limit)
  local name = paths.name(item._path)
  name = item._is_retry and items.with_due(item._place.layout, name) or name -- its "|" would need quotes in a shell
  item._aside = item._aside or paths.child(item._place.failed, name)
  local acl = item._original_acl.acl
  local queue, message, code = side_folders.prepare(item._client, folder_of(item._place), item._original_acl, limit)
  if not queue then
    return nil, message, code
  end
  return transaction:without_stats():create(item._aside, item._data, { acl = acl and letter_acl(acl, queue) })
    :create(item._aside .. "/reason", reason, { acl = acl })
end

--- Adds the remedy to the NOAUTH of a dead letter's create.
---@param message string
---@param place zklua.QueuePlace
---@return string
function aside.advise(message, place)
  return side_folders.advise(message, folder_of(place))
end

--- Returns the results of `store(reason)`, which is repeated with a shorter reason while that may be too large for a
--- request or a quota.
---@param reason string
---@param store fun(reason: string): true|nil, string|nil, string|nil
---@return true|nil, string|nil message, string|nil code
function aside.fit(reason, store)
  local ok, message, code = store(reason)
  for _, size in ipairs(CUT_SIZES) do
    if (code == "LIMIT" or code == "QUOTAEXCEEDED") and #reason > size + #CUT_MARK then
      -- The last character may be incomplete.
      ok, message, code = store(reason:sub(1, size):gsub("[\194-\244][\128-\191]*$", "") .. CUT_MARK)
    end
  end
  return ok, message, code
end

--- A queue that was deleted and begun anew counts from the start, and what it had laid aside before
--- is still there.
function aside.rename(item)
  item._aside = item._aside .. "-" .. uuid(true)
end

--- Returns a dead letter's name without the unique part that `aside.rename` may have appended.
---@param name string
---@return string
function aside.item_name(name)
  local id = "%-" .. ("%x"):rep(8) .. ("%-" .. ("%x"):rep(4)):rep(3) .. "%-" .. ("%x"):rep(12) .. "$"
  return (name:gsub(id, ""))
end

-- The path of a new item of the same priority, which the server completes.
local function way_back(place, name)
  return paths.child(place.items, items.split(place.layout, aside.item_name(name)) or items.name(place.layout))
end

--- What was put aside of a queue, in order; {} when nothing ever was.
---@param place zklua.QueuePlace
---@param names string[]|nil  read only these children; those that are missing are left out
---@return zklua.FailedItem[]|nil, string|nil message, string|nil code
function aside.list(client, place, deadline, names)
  local path, limit, reasons, message, code = place.failed, { deadline = deadline }, {}, nil, nil
  if not names then
    names, message, code = client:names_below(path, limit)
  end
  if not names then
    return nil, message, code
  end
  for i, name in ipairs(names) do
    reasons[i] = name .. "/reason"
  end
  local reason_of, by_path, list, ok = {}, {}, {}, nil
  local function deny(at)
    by_path[at] = { unreadable = true, path = at, _path = at }
  end
  ok, message, code = client:read_children(path, reasons, limit, function(at, reason)
    reason_of[paths.parent(at)] = reason
  end, function(at)
    deny(paths.parent(at))
  end)
  if ok then
    ok, message, code = client:read_children(path, names, limit, function(at, data, stat)
      local parts, reason = items.unpack(place.layout, data), reason_of[at] -- nil: another client has removed it
      by_path[at] = reason and { data = parts and parts[1] or data, reason = reason, path = at, _data = data,
        _path = at, _stat = stat, _place = place, _new_item = way_back(place, paths.name(at)) } or by_path[at]
    end, deny)
  end
  for _, name in ipairs(names) do
    local letter = by_path[paths.child(path, name)]
    if letter then
      letter._client, list[#list + 1] = client, setmetatable(letter, FailedItem)
    end
  end
  return ok and list, message, code
end

local function gone(self)
  return nil, ("LOST: %s was already requeued or deleted"):format(self._path), "LOST"
end

-- One attempt to take it away, and with `back` to put it into the queue in the same transaction: true; nil to
-- make it again, or with message and code.
local function try(self, back, limit)
  local client, read = self._client, { deadline = limit.deadline }
  local acl_reply = back and acl_copy.request_whole(client, self._path, read)
  local may_retry = back and side_folders.check_retry(client, folder_of(self._place), read)
  local stat, why, what = client:exists(self._path, read)
  if stat == nil then
    return nil, why, what
  elseif not (stat and same.node(stat, self._stat)) then -- a later dead letter can have the same name
    return gone(self)
  end
  local transaction = client:transaction():without_stats():delete(self._path .. "/reason"):delete(self._path)
  if back then
    local original, message, code = acl_reply()
    if original then
      message, code = select(2, may_retry())
    end
    if code then
      return nil, message, code
    end
    local acl = original.acl -- readers had `c` and `d` only for the child `reason`
    transaction:create(self._new_item, self._data, { sequential = true,
      acl = acl and acl_copy.children_for_writers(acl) })
  end
  local ok, message, code, index = acl_copy.commit(transaction, limit)
  if code == "NONODE" and transaction.paths[index] == self._new_item then
    return nil, select(2, retry.ensure(client, paths.parent(self._new_item), limit.deadline))
  elseif code == "NONODE" then
    return gone(self)
  elseif not ok then
    return exhausted.explain(client, paths.parent(self._new_item), limit.deadline, message, code)
  elseif back then
    self._place.on_added(self._new_item)
  end
  return true
end

local function finish(self, options, back)
  local client, deadline = self._client, self._client:deadline(options)
  local ok, message, code = client.connection:settle(back and "release" or "done", self._path, deadline)
  if not ok then
    return nil, message, code
  elseif not self._stat then
    return client.connection:failed("NOAUTH", nil, "get", self._path)
  end
  return retry.persist(client, client:present_session(), "while requeuing or deleting " .. self._path, try, self, back,
    { deadline = deadline, repeatable = true })
end

--- Gives it back, to the end of the queue.
---@return true|nil, string|nil message, string|nil code
function FailedItem:release(options)
  return finish(self, options, true)
end

--- Done with it: gone.
---@return true|nil, string|nil message, string|nil code
function FailedItem:done(options)
  return finish(self, options, false)
end

function FailedItem:__tostring()
  return ("failed item %s: %s"):format(self._path, self.unreadable and "(no permission)"
    or readable.words(tostring(self.reason)))
end

colon(FailedItem, "failed_item")

return aside
