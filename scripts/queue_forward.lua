-- Keeps many delayed items away from a queue's workers: they wait in a second queue until they are due.
--
-- Run `zklua scripts/queue_forward.lua /outbox-later /outbox`, on two hosts for availability. Then run
-- `zklua queue put --delay 5 /outbox-later letter` and `zklua queue take /outbox`.
-- Each item moves in one transaction, so a crash or a lost reply neither loses nor repeats it.
--
-- Both queues must have the default dialect, and the target's `limit` is ignored. Only the data and
-- the ACL move: the new item has no id and the default priority. The forwarder needs the permission
-- a on an item whose ACL has passwords. An open item, and a target that it creates, get ZKLUA_ACL.
local zk = require "zklua"

local from, to = arg[1], arg[2]
assert(to and from ~= to, "usage: zklua queue_forward.lua FROM TO, with the paths of two different queues")
local c = assert(zk.connect())
assert(c:ensure(to))

---@param item zklua.Item
---@return any ok, string|nil message
local function move(item)
  local acl, why = c:get_acl(item.path)
  if not acl then
    return nil, why --[[@as string]]
  end
  for _, entry in ipairs(acl) do
    if entry.scheme == "digest" and entry.id:find(":x$") then -- the server has hidden the hash
      return nil, "cannot copy its ACL; grant this client the permission a (admin) on the item"
    end
  end
  local is_open = #acl == 1 and acl[1].scheme == "world" and acl[1].perms == 31
  local refusal = is_open and select(2, c:queue(to):put_all({})) -- a restricted target takes no open item
  if refusal then
    return nil, refusal
  end
  local ok, message, code, index = item:transaction():delete(item.path)
    :create(to .. "/qn-", item.data, { sequential = true, acl = not is_open and acl or nil }):commit()
  if code == "NONODE" and index == 2 then -- the target was deleted
    assert(c:ensure(to))
    return move(item)
  end
  return ok, message
end

-- Without `tries`, a failed move is retried for ever, and no item is dead-lettered.
assert(c:queue(from):each(move, { tasks = 32 }))
