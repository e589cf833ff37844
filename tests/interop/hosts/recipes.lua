--- What the recipes promise wherever the library runs: cases that every host of hosts_spec.lua plays
--- as they stand. Each is fn(zk, connect), and raises where something is not as promised.
---
--- Here is no busted, and in some hosts no main thread: only the library, and Lua.
local WAIT = 30 -- seconds, for what comes in milliseconds; the first hosts wait for less by themselves

local function same(wanted, got)
  if wanted ~= got then
    error(("wanted %s, got %s"):format(tostring(wanted), tostring(got)), 2)
  end
end

-- Until so many stand in line.
local function line_up(zk, lock, count)
  while #assert(lock:contenders()) ~= count do
    assert(zk.sleep(0.002))
  end
end

return {
  { name = "a lock goes from one to the next", play = function(zk, connect)
    local mine, theirs, order = connect():lock("/lock"), connect():lock("/lock"), ""
    local held = assert(mine:acquire(WAIT))
    local other = zk.spawn(function()
      return theirs:with({ wait = WAIT }, function(later)
        order = order .. "theirs"
        return later.token
      end)
    end)
    line_up(zk, mine, 2)
    order = order .. "mine "
    assert(held:release())
    local _, ok, token = other:wait(WAIT)
    same(true, ok)
    same(true, token > held.token)
    same("mine theirs", order)
  end },

  { name = "who is next leads when the leader has gone", play = function(zk, connect)
    local first, second = connect({ id = "first" }), connect({ id = "second" })
    assert(first:election("/leader"):latch(WAIT))
    local led = zk.event()
    local campaign = zk.spawn(function()
      return second:election("/leader"):campaign(function(term)
        led:set()
        return term:valid()
      end)
    end)
    same("first", assert(second:election("/leader"):leader()).id)
    assert(first:close())
    same(true, led:wait(WAIT))
    same(true, (select(3, campaign:wait(WAIT))))
  end },

  { name = "a queue gives each item once, in order", play = function(zk, connect)
    local queue, taken = connect():queue("/queue"), {}
    local worker = zk.spawn(function()
      local items = connect():queue("/queue")
      while #taken < 3 do
        local item = assert(items:take(WAIT))
        taken[#taken + 1] = item.data
        assert(item:done())
      end
    end)
    for _, data in ipairs({ "a", "b", "c" }) do
      assert(queue:put(data))
    end
    same(true, (worker:wait(WAIT)))
    same("a b c", table.concat(taken, " "))
  end },

  { name = "a cache follows a change", play = function(_, connect)
    local writer = connect()
    assert(writer:create("/settings", "old"))
    local cache = connect():cache("/settings")
    assert(cache:ready(WAIT))
    local changes = cache:changes()
    assert(changes:next(WAIT)) -- all there is
    assert(writer:set("/settings", "new"))
    same("new", assert(changes:next(WAIT)).data)
    same("new", (cache:get("/")))
    cache:close()
  end },

  { name = "the end of a session is told, and a new one follows", play = function(_, connect)
    local c = connect()
    local held, session = assert(c:lock("/lock"):acquire(WAIT)), c:session()
    repeat -- whoever goes on with it ends it, unless we come back before that
      local ok, other = pcall(connect, { session = { id = session.id, password = session.password } })
      if ok then
        other:close()
      end
    until not ok
    same(true, held.lost:wait(WAIT))
    same(false, (held:valid()))
    assert(c:lock("/lock"):acquire(WAIT)):release()
    same(false, c:session().id == session.id)
  end },

  { name = "who is cancelled leaves the line", play = function(zk, connect)
    local lock, code = connect():lock("/lock"), nil
    local held = assert(lock:acquire(WAIT))
    local waiting = zk.spawn(function()
      code = select(3, connect():lock("/lock"):acquire(WAIT))
    end)
    line_up(zk, lock, 2)
    waiting:cancel()
    line_up(zk, lock, 1)
    waiting:wait(WAIT)
    same("CANCELLED", code)
    assert(held:release())
  end },

  { name = "an error inside of a lock releases it, and goes on", play = function(_, connect)
    local lock = connect():lock("/lock")
    local ok, message = pcall(lock.with, lock, { wait = WAIT }, function()
      error("oops", 0)
    end)
    same(false, ok)
    same("oops", message)
    assert(connect():lock("/lock"):try()):release()
  end },
}
