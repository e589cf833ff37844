--- The table of all public calls that can wait for a server, for specs that check a rule on each of them.
--- support/exempt_calls.lua lists the other public functions, and every_call_spec.lua checks that none is in neither.
---
--- A row is named after its function in lua/library/zklua.lua, and then after its variant. Tag a variant `#heavy`.
--- Its `call(c, given, prepared, zk, work)` succeeds on a healthy server. `given` is a new table of options, usually
--- with a `timeout`. `work` is a function for a recipe to run, which returns a string.
---
--- These specs in tests/lua/recipes read the table. All are in virtual time.
---
--- * every_call_spec.lua checks each of RULES except `cancellation` and `second_call`, and the field `blocked`.
--- * interrupted_spec.lua checks those two rules.
--- * hung_server_spec.lua checks the move to another server, for rows with the field `failover`. It reads no rule: the
---   rule `hung_server`, which has only one server, is in every_call_spec.lua.
--- * fail_fast_spec.lua checks the field `background`. The rule `fail_fast` is in every_call_spec.lua.
---
--- The field `limit` states which time limit a call has. The rule `limit`, a key of `except`, checks that it keeps it.

-- The optional fields of a row.
local FIELDS = {
  before = true, -- before(c, zk) returns `prepared`
  -- The kind of time limit comes from the declaration. If that has none, `limit` is "client" for the client's timeout,
  -- "wait" if `call` applies `given` in another way, or a fixed number of seconds.
  limit = true,
  overrun = true, -- the seconds by which the rule `hung_server` lets it exceed that limit
  blocked = true, -- a function like `call` that waits for a condition which never comes true, and fails at its limit
  except = true, -- for each rule in RULES that does not apply, the reason
  is_uncontended = true, -- it would wait for a hold, but finds it free
  has_company = true, -- other tasks of the client create ephemeral nodes during the call
  again = true, -- the error code of a second call, if an interrupted one has taken effect
  -- For interrupted_spec.lua:
  is_complete = true, -- even after a success, it keeps no ephemeral node
  loses_reply = true, -- the reply to its first request is lost
  -- For hung_server_spec.lua, which takes the rows that have `failover`:
  failover = true, -- a list of options, each of which is `given` once
  finish = true, -- finish(c, result, prepared, zk) completes the use of the recipe, as by a release
  after = true, -- after(c) checks what that use has left
  -- For fail_fast_spec.lua:
  background = true, -- background(result, other, c, zk) checks that the result keeps working, with a second client
}

local RULES = {
  limit = true, -- it ends at its time limit if the server is dead or hangs
  hung_server = true, -- the part of `limit` in which the server hangs at each request in turn
  default_limit = true, -- without a time limit in `zklua.CallOptions`, it has the client's timeout
  limit_after_work = true, -- that limit also applies once `work` has run
  slow_server = true, -- replies may take longer than the client's timeout, if the call's limit is longer
  fail_fast = true,
  cancellation = true,
  second_call = true, -- after a cancellation, it can be called again
  views = true,
  acl = true,
  readonly = true, -- with --readonly it changes nothing, and succeeds or fails at once
}

local FUNCTIONS = require("support.public_functions")

local ROWS = {}

-- Specs use `row.prepare(c, zk)` and `row.call(c, given, prepared, zk[, on_work])`.
local function add(name, row, call)
  for field in pairs(row) do
    assert(FIELDS[field], field)
  end
  row.except = row.except or {}
  for rule, reason in pairs(row.except) do
    assert(RULES[rule] and type(reason) == "string", name)
  end
  row.name, row.covers = name, name:match("^[%w_.:]+")
  function row.prepare(c, zk)
    return row.before and row.before(c, zk)
  end
  function row.call(c, given, prepared, zk, on_work)
    return call(c, given, prepared, zk, function()
      if on_work then
        on_work()
      end
      return "result"
    end)
  end
  assert(FUNCTIONS[row.covers] ~= nil, row.covers .. " is not a public function")
  row.limit = FUNCTIONS[row.covers] or row.limit
  assert(row.limit or row.except.limit, name .. " needs a time limit, or a reason for having none")
  ROWS[#ROWS + 1] = row
end

local function with(given, more)
  for name, value in pairs(more) do
    given[name] = value
  end
  return given
end

local function idle() end

-- Returns a `call` of a method of the prepared object, with these arguments and then the options.
local function method(name, first, second)
  return function(_, given, object)
    if second then
      return object[name](object, first, second, given)
    elseif first then
      return object[name](object, first, given)
    end
    return object[name](object, given)
  end
end

local function create(path, data)
  return function(c)
    return assert(c:create(path, data or "", { parents = true }))
  end
end

-- Changes the nodes once the call is waiting. The change is repeated after an outage.
local function soon(c, zk, change)
  zk.spawn(function()
    zk.sleep(0.1)
    c:retry(100, change)
  end)
end

local function is_empty(path)
  return function(c)
    assert(not (c:children(path) or {})[1], path .. " has children")
  end
end

local function has_data(path, data)
  return function(c)
    assert(c:get(path) == data, path .. " has other data")
  end
end

local NO_LIMIT = { {} }

-- Exceptions that several rows share.
local ENDLESS = "it takes no time limit, and runs through outages until it is cancelled"
local UNTIL_LOST = "it takes no time limit, and continues after connection loss until the hold is lost"
local NO_REQUEST = "it sends no request itself, but waits for a watch that outlasts outages"
local OWN_CHANGE = "the row waits for a change that it makes with the same client"
local CLEANUP = "it cannot fail or be cancelled; without a connection, it continues in the background"

local function loop(readonly)
  return { limit = ENDLESS, fail_fast = ENDLESS, readonly = readonly }
end

local function cleanup(fields)
  return with(fields, { limit = 0.5, except = { fail_fast = CLEANUP, cancellation = CLEANUP } })
end

-- The client -------------------------------------------------------------------------------------

local function connect(c, zk)
  return zk.connect({ timeout = c.connection.timeout })
end

add("zk.connect", { limit = "client", except = { fail_fast = "its purpose is to wait for a connection" } },
  function(c, _, _, zk) return connect(c, zk) end)

-- It waits only until the version is detected. A simulated client never detects it, so this one forgets it meanwhile.
add("Client:supports", { before = function(c) return c.connection.server.kind end }, function(c, given, kind)
  c.connection.server.kind = nil
  local _, message, code = c:supports("ttl", given)
  c.connection.server.kind = kind
  return not code or nil, message, code
end)

add("Client:close", { before = function(c, zk) return assert(connect(c, zk)) end,
  except = { fail_fast = CLEANUP, cancellation = CLEANUP },
}, function(_, given, other) return other:close(given.timeout) end)

local NODE = create("/n", "a")

add("Client:create", { again = "NODEEXISTS" }, function(c, given) return c:create("/n", "a", given) end)
add("Client:create with parents, repeatable", { again = "NODEEXISTS", failover = NO_LIMIT, finish = function(c)
  assert(c:set("/n", "b", { repeatable = true }))
  assert(c:update("/n", function(data) return data .. "c" end, { repeatable = true }))
end, after = has_data("/n", "bc") }, function(c, given)
  return c:create("/n", "a", with(given, { parents = true, repeatable = true }))
end)
add("Client:create of a sequential node, repeatable #heavy", { is_complete = true, loses_reply = true },
  function(c, given) return c:create("/x", with(given, { sequential = true, repeatable = true })) end)
add("Client:get", { before = NODE, failover = NO_LIMIT, finish = function(c, data)
  assert(data == "a" and c:children("/n") and c:sync() and c:read_many({ { "get", "/n" } }))
end }, function(c, given) return c:get("/n", given) end)
add("Client:set", {}, function(c, given) return c:set("/top/n", "a", with(given, { create = true })) end)
add("Client:delete", { before = NODE, again = "NONODE" }, function(c, given) return c:delete("/n", given) end)
add("Client:delete of a subtree, repeatable", { before = function(c)
  assert(c:ensure("/n/a/b") and c:ensure("/n/a/c/d"))
end, again = "NONODE", failover = NO_LIMIT, after = is_empty("/n") }, function(c, given)
  return c:delete("/n/a", with(given, { recursive = true, repeatable = true }))
end)
add("Client:update", {}, function(c, given)
  return c:update("/top/n", function() return "a" end, with(given, { create = true }))
end)
add("Client:ensure", { failover = NO_LIMIT, after = has_data("/a/b", "") }, function(c, given)
  return c:ensure("/a/b", given)
end)
for _, name in ipairs({ "exists", "children", "get_acl", "sync", "ephemerals", "count" }) do
  add("Client:" .. name, { before = NODE }, function(c, given) return c[name](c, "/n", given) end)
end
add("Client:children with fresh #heavy", { before = NODE }, function(c, given)
  return c:children("/n", with(given, { fresh = true }))
end)

local NOT_REPEATABLE = { slow_server = "it has no option `repeatable`, so a lost reply is CONNECTIONLOSS" }

add("Client:set_acl", { before = function(c) return assert(NODE(c) and c:get_acl("/n")) end, except = NOT_REPEATABLE },
  function(c, given, acl) return c:set_acl("/n", acl, given) end)
add("Client:whoami", {}, function(c, given) return c:whoami(given) end)
add("Client:config", {}, function(c, given) return c:config(given) end)
add("Client:reconfig", { except = NOT_REPEATABLE }, function(c, given)
  local result, message, code = c:reconfig({ leaving = "2" }, given)
  return result or code == "RECONFIGDISABLED" or code == "UNIMPLEMENTED" or nil, message, code -- a standalone server
end)
add("Client:read_many", { before = NODE }, function(c, given)
  return c:read_many({ { "get", "/n" }, { "children", "/n" } }, given)
end)
add("Client:add_auth", {}, function(c, given) return c:add_auth("digest", "ann:secret", given) end)
add("Client:inspect", { before = function(c) return assert(c:lock("/l"):acquire()) end }, function(c, given)
  return c:inspect("/l", given)
end)
add("Transaction:commit", { again = "NODEEXISTS" }, function(c, given)
  return c:transaction():create("/n", "a"):commit(given)
end)

-- Watches and caches -----------------------------------------------------------------------------

add("Client:watch", { background = function(stream, other)
  assert(other:create("/n"))
  repeat until assert(stream:next(1)).type == "created"
end }, function(c, given) return c:watch("/n", given) end)

add("Client:live", { background = function(live, other)
  assert(other:create("/n", "a"))
  assert(live:wait(function(data) return data end, 1) == "a")
end }, function(c, given) return c:live("/n", given) end)

local function load(cache, timeout)
  local ok, message, code = cache:ready(timeout)
  return ok and cache, message, code
end

add("Client:cache", { before = create("/n/a", "a"), failover = NO_LIMIT, finish = function(_, cache)
  assert(cache:get("/a") == "a" and cache:close())
end, except = { default_limit = "its options are for `cache:ready`, which has no limit by default" },
}, function(c, given) return load(assert(c:cache("/n", given))) end)

add("Cache:ready", {}, function(c, given) return load(assert(c:cache("/n")), given.timeout) end)
add("Cache:get", { before = create("/n/a", "a"), limit = "wait" }, function(c, given)
  return assert(c:cache("/n", given)):get("/a")
end)

local RETURNS_AT_ONCE = "it returns at once and loads in the background; other rows wait for that"
local function at_once(background)
  return { background = background, limit = 0, except = { hung_server = RETURNS_AT_ONCE, slow_server = RETURNS_AT_ONCE,
    fail_fast = RETURNS_AT_ONCE, cancellation = RETURNS_AT_ONCE } }
end

add("Client:cache without `ready`", at_once(function(cache, other, _, zk)
  assert(other:create("/n/a", "a", { parents = true }) and zk.sleep(1))
  assert(cache:get("/a") == "a")
end), function(c) return c:cache("/n") end)

local function set_node(c) return c:set("/n", "b", { create = true, timeout = 100 }) end

-- Rows for the two ways to read a stream. `open(c)` returns one that has no value left, and `change(c)` adds one.
local function stream(class, variant, open, change)
  local function fields(more) return with(more, { before = open, has_company = class == "Changes" }) end
  local function read(_, given, it) return it:next(given.timeout) end
  local next_fields = fields({ blocked = read, except = { fail_fast = NO_REQUEST, readonly = OWN_CHANGE } })
  add(class .. ":next" .. variant, next_fields, function(c, given, it, zk)
    soon(c, zk, function() return change(c) end)
    return read(c, given, it)
  end)
  add(class .. ":each" .. variant, fields({ except = loop(OWN_CHANGE), again = "CLOSED" }),
  function(c, _, it, zk, work)
    soon(c, zk, function() return change(c) end)
    return it:each(work)
  end)
end

local function drained(it)
  assert(it:next() ~= nil)
  return it
end

stream("Stream", "", function(c) return assert(c:watch("/n")) end, set_node)
stream("CacheChanges", "", function(c) return drained(assert(load(c:cache("/n"))):changes()) end, set_node)
stream("Changes", " of a group", function(c) return drained(assert(c:group("/g"):changes())) end, function(c)
  return c:create("/g/a", "", { ephemeral = true, parents = true, timeout = 100 })
end)

local function live(c) return assert(c:live("/n")) end

add("Live:wait", { before = live, except = { fail_fast = NO_REQUEST, readonly = OWN_CHANGE },
  blocked = function(_, given, value) return value:wait(idle, given.timeout) end,
}, function(c, given, value, zk)
  soon(c, zk, function() return set_node(c) end)
  return value:wait(function(data) return data end, given.timeout)
end)
add("Live:each", { before = live, except = loop(OWN_CHANGE) }, function(c, _, value, zk)
  soon(c, zk, function() return set_node(c) end)
  return value:each(function(data) return data end)
end)

-- Holds ------------------------------------------------------------------------------------------

local function release(_, held)
  assert(held:valid() and held:release())
end

local function delete_ephemerals(other, c)
  for _, path in ipairs(assert(c:ephemerals("/"))) do
    assert(other:delete(path))
  end
end

local function notices_deletion(held, other, c)
  assert(held:valid())
  delete_ephemerals(other, c)
  assert(held.lost:wait(1) and not held:valid())
end

-- Another task takes the hold, and releases it once `call` is waiting.
local function hand_over(take)
  return function(c, zk)
    local held = select(2, assert(zk.spawn(take, c):wait()))
    return function()
      zk.spawn(function()
        zk.sleep(0.1)
        held:release()
      end)
    end
  end
end

local ONE = { permits = 1 }
local NO_WAITER = is_empty("/top/r")

-- Each gets rows for `acquire`, `try` and the listed methods. "after" is an `acquire` that follows a holder.
-- `acquire` and `try` have further fields of those rows.
local LOCKS = {
  { "Lock", "", function(c) return c:lock("/top/r") end, "after", "with", "contenders", "revoke",
    acquire = { failover = { {}, { wait = 0.1 } }, after = NO_WAITER, background = notices_deletion },
    try = { failover = NO_LIMIT, after = NO_WAITER } },
  { "Lock", " with a prefix #heavy", function(c) return c:lock("/top/r", { dialect = { prefix = "n" } }) end,
    "after", "revoke" },
  { "Lock", " of a write lock", function(c) return c:rwlock("/top/r"):write() end },
  { "Lock", " of a read lock #heavy", function(c) return c:rwlock("/top/r"):read() end, "revoke" },
  { "Multilock", "", function(c) return c:multilock({ "/a", c:semaphore("/b", ONE), "/c" }) end, "with" },
  { "Multilock", " of two paths #heavy", function(c) return c:multilock({ "/a", "/b" }) end,
    acquire = { failover = NO_LIMIT, after = is_empty("/b"), background = notices_deletion } },
  { "Semaphore", "", function(c) return c:semaphore("/top/r", ONE) end, "after", "with", "contenders",
    acquire = { background = notices_deletion } },
  { "Semaphore", " in kazoo's dialect #heavy",
    function(c) return c:semaphore("/top/r", { permits = 1, dialect = "kazoo" }) end },
}

for _, case in ipairs(LOCKS) do
  local new = case[3]
  local function named(name) return case[1] .. ":" .. name .. case[2] end
  local function take(c, given) return new(c):acquire(given) end
  add(named("acquire"), with({ is_uncontended = true, finish = release }, case.acquire or {}), take)
  add(named("try"), with({ finish = release }, case.try or {}), function(c, given) return new(c):try(given) end)
  for i = 4, #case do
    local row = case[i]
    if row == "after" then
      local fields = { before = hand_over(take), blocked = take }
      add(named("acquire after a holder"), fields, function(c, given, release_soon)
        release_soon()
        return take(c, given)
      end)
    elseif row == "with" then
      add(named("with"), { is_complete = true }, function(c, given, _, _, work) return new(c):with(given, work) end)
    else
      add(named(row), { before = function(c) return assert(take(c)) end }, function(c, given)
        local lock = new(c)
        return lock[row](lock, given)
      end)
    end
  end
end

local function hold(c) return assert(c:lock("/l"):acquire()) end

add("Lock:acquire with a prefix, of an existing path #heavy", { before = create("/l"), failover = NO_LIMIT,
  finish = release, after = is_empty("/l"), background = notices_deletion,
}, function(c, given) return c:lock("/l", { dialect = { prefix = "sub" } }):acquire(given) end)

add("Lock:acquire with a grace, beside a child that ends in digits #heavy", { before = create("/l/1700000000") },
  function(c, given) return c:lock("/l", { grace = 2 }):acquire(given) end)

add("Lock:acquire, and then a request to release it #heavy", { background = function(held, other)
  assert(other:lock("/l"):revoke() and held.asked:wait(1))
end }, function(c, given) return c:lock("/l"):acquire(given) end)

add("Lock:revoke for a waiter #heavy", { before = hold, has_company = true, failover = NO_LIMIT,
  finish = function(_, waiter, held) assert(held:release() and waiter:wait()) end, after = is_empty("/l"),
}, function(c, given, _, zk)
  local waiter = zk.spawn(function()
    local held = c:lock("/l"):acquire()
    return held and release(c, held)
  end)
  zk.sleep(0.05)
  local ok, message, code = c:lock("/l"):revoke(given)
  return ok and waiter, message, code
end)

local function two_permits(c) return c:semaphore("/s", { permits = 2 }) end

add("Semaphore:acquire of several permits #heavy", { failover = { { wait = 1 } }, finish = release,
  after = is_empty("/s/leases") }, function(c, given) return two_permits(c):acquire(with(given, { count = 2 })) end)
add("Semaphore:with of several permits #heavy", { is_complete = true }, function(c, given, _, _, work)
  return two_permits(c):with(with(given, { count = 2 }), work)
end)
add("Semaphore:acquire of several permits of a stored number #heavy", { is_uncontended = true,
  before = create("/s", "3") }, function(c, given) return c:semaphore("/s"):acquire(with(given, { count = 2 })) end)
add("Multilock:with of two paths #heavy", { is_complete = true }, function(c, given, _, _, work)
  return c:multilock({ "/x/a", "/x/b" }):with(given, work)
end)

add("Held:release", cleanup({ before = hold }), function(_, _, held) return held:release() end)
add("Held:with", { before = hold, again = "LOST", except = { fail_fast = "it needs no request before its function" } },
  function(_, given, held, zk)
    local ok, slept, message, code = held:with(given, function() return zk.sleep(0.1) end)
    if not ok then
      return nil, slept, message
    end
    return slept, message, code
  end)
add("WriteHeld:downgrade", { before = function(c) return assert(c:rwlock("/l"):write():acquire()) end, limit = "client",
}, function(_, _, held) return held:downgrade() end)
add("Lock:acquire of a write lock, and then a downgrade #heavy", { failover = NO_LIMIT, after = is_empty("/l"),
  finish = function(_, held) assert(held:downgrade() and held:release()) end,
}, function(c, given) return c:rwlock("/l"):write():acquire(given) end)

for variant, options in pairs({ [""] = {}, [" with a prefix #heavy"] = { dialect = { prefix = "n" } } }) do
  local function fenced(name, again, call)
    add(name .. variant, { again = again, before = function(c)
      assert(c:create("/n", ""))
      return assert(c:lock("/l", options):acquire())
    end }, call)
  end
  fenced("Held:set", nil, function(_, given, held) return held:set("/new/n", "a", with(given, { create = true })) end)
  fenced("Held:create", "NODEEXISTS", method("create", "/new", "a"))
  fenced("Held:delete", "NONODE", method("delete", "/n"))
  fenced("Transaction:commit of a hold", nil, function(_, given, held)
    return held:transaction():set("/n", "a"):commit(given)
  end)
end

add("Held:set of the lock's own path #heavy", { before = function(c)
  assert(c:create("/l", "0") and hold(c):release())
  return hold(c)
end }, method("set", "/l", "a"))

-- Elections --------------------------------------------------------------------------------------

for _, case in ipairs({ { "", {}, "/top/r" }, { " in static mode", { mode = "static" }, "/top" } }) do
  local variant = case[1]
  local function new(c) return c:election("/top/r", case[2]) end
  local function latch(c, given) return new(c):latch(given) end
  add("Election:latch" .. variant, { is_uncontended = true, failover = NO_LIMIT, finish = release,
    after = is_empty(case[3]), background = notices_deletion }, latch)
  local fields = { before = hand_over(latch), blocked = latch }
  add("Election:latch after a leader" .. variant, fields, function(c, given, release_soon)
    release_soon()
    return latch(c, given)
  end)
  add("Election:campaign" .. variant, { is_complete = true, except = { limit = ENDLESS } }, function(c, _, _, _, work)
    return new(c):campaign(work)
  end)
  for _, name in ipairs({ "leader", "candidates" }) do
    add("Election:" .. name .. variant, { before = function(c) return latch(c) end }, function(c, given)
      local election = new(c)
      return election[name](election, given)
    end)
  end
  add("Changes:next of an election" .. variant, { before = function(c) return latch(c) end },
    function(c, given) return new(c):changes():next(given.timeout) end)
  add("Election:resign" .. variant, cleanup({ before = function(c)
    local election = new(c)
    return assert(election:latch()) and election
  end }), function(_, _, election) return election:resign() end)
end

add("Election:latch in static mode after the leader's node was deleted #heavy", { before = function(c)
  assert(c:election("/e", { mode = "static" }):latch() and c:delete("/e"))
end }, function(c, given) return c:election("/e", { mode = "static" }):latch(given) end)

-- The leader releases when this candidate and a preferred one wait, and the preferred one leads for a moment.
add("Election:latch before a preferred candidate #heavy", { before = function(c)
  return assert(c:election("/e"):latch())
end }, function(c, given, term, zk)
  zk.spawn(function()
    zk.spawn(function() c:election("/e", { priority = 1 }):campaign(idle) end)
    c:wait_until(function(read) return #(read:children("/e") or {}) == 3 end)
    term:release()
  end)
  return c:election("/e"):latch(given)
end)

-- The end of this name promises a confirmation, which an observer waits for.
add("Election:leader that has not confirmed #heavy", { before = function(c)
  assert(c:create("/e/_c_00000000-0000-0000-0000-1ead1ead1ead-lock-", "paused", { sequential = true, ephemeral = true,
    parents = true }))
end }, function(c, given) return c:election("/e"):leader(given) end)

add("Election:changes", at_once(function(leaders, other)
  assert(other:election("/e", { id = "bob" }):latch())
  assert((leaders:next(1) or assert(leaders:next(1))).id == "bob")
end), function(c) return c:election("/e"):changes() end)

add("Election:appoint", { before = function(c, zk)
  assert(c:election("/e", { id = "first" }):latch())
  zk.spawn(function() c:election("/e", { id = "second" }):latch() end)
  zk.sleep(0.1)
end }, function(c, given) return c:election("/e"):appoint("second", given) end)

-- Barriers ---------------------------------------------------------------------------------------

local function party(c) return c:barrier("/top/b", { parties = 2 }) end

local function other_party(c, zk, delay, leaves)
  return zk.spawn(function()
    zk.sleep(delay)
    local barrier = party(c)
    return barrier:enter(30) and leaves and barrier:leave(30)
  end)
end

for _, name in ipairs({ "enter", "wait" }) do
  for _, is_last in ipairs({ false, true }) do
    add(("Barrier:%s as the %s party"):format(name, is_last and "last" or "first"), {
      has_company = not is_last,
      blocked = not is_last and function(c, given)
        local barrier = party(c)
        return barrier[name](barrier, given)
      end or nil,
      except = { second_call = is_last and "the other party may have passed, and does not return" or nil },
      before = function(c, zk) return is_last and other_party(c, zk, 0, name == "wait") and zk.sleep(0.1) end,
    }, function(c, given, _, zk)
      local barrier = party(c)
      if not is_last then
        other_party(c, zk, 0.1, name == "wait")
      end
      return barrier[name](barrier, given)
    end)
  end
end

add("Barrier:enter together with the other party #heavy", { has_company = true, failover = NO_LIMIT,
  finish = function(_, both) assert(both.barrier:leave() and select(2, both.other:wait())) end,
  after = is_empty("/top/b"), except = { views = "random names decide which party's node is deleted first" },
}, function(c, given, _, zk)
  local both = { barrier = party(c), other = other_party(c, zk, 0, true) }
  local ok, message, code = both.barrier:enter(given)
  return ok and both, message, code
end)

add("Barrier:wait as the only party #heavy", { is_complete = true }, function(c, given)
  return c:barrier("/x", { parties = 1 }):wait(given)
end)

add("Barrier:leave", { except = { second_call = "a party whose `leave` fails has left" }, before = function(c, zk)
  local barrier = party(c)
  other_party(c, zk, 0, true)
  return assert(barrier:enter()) and barrier
end }, method("leave"))

add("Gate:close", { failover = NO_LIMIT, finish = function(c)
  assert(c:gate("/top/r"):open() and c:gate("/top/r"):wait(0))
end }, function(c, given) return c:gate("/top/r"):close(given) end)
add("Gate:open", { before = create("/g") }, function(c, given) return c:gate("/g"):open(given) end)
add("Gate:wait", {}, function(c, given) return c:gate("/top/r"):wait(given) end)
add("Gate:wait until it opens", { before = create("/g"), except = { readonly = OWN_CHANGE },
  blocked = function(c, given) return c:gate("/g"):wait(given) end,
}, function(c, given, _, zk)
  soon(c, zk, function() return c:gate("/g"):open() end)
  return c:gate("/g"):wait(given)
end)

local function countdown(c, count) return c:countdown("/top/r", { count = count or 1 }) end
local function report(c) return assert(countdown(c):report("a")) and countdown(c) end

add("Countdown:report", {}, function(c, given) return countdown(c, 2):report("a", given) end)
add("Countdown:report without a name #heavy", { failover = NO_LIMIT, finish = function(c)
  assert(countdown(c):wait(0))
end }, function(c, given) return countdown(c):report(nil, given) end)
add("Countdown:wait", { before = report,
  blocked = function(c, given) return c:countdown("/other", { count = 1 }):wait(given) end,
}, method("wait"))
add("Countdown:reports", { before = report }, method("reports"))

-- Queues -----------------------------------------------------------------------------------------

local function queue(c, options) return c:queue("/top/q", options) end
local function put(c) return assert(queue(c):put("a")) end
local function take(c) return put(c) and assert(queue(c):take()) end
local function dead_letter(c)
  assert(take(c):fail("why"))
  return assert(queue(c):failed())[1]
end

local function has_items(count)
  return function(c)
    assert(queue(c):size() == count, "the queue has another size")
    is_empty("/top/q-claims")(c)
  end
end

add("Queue:put", {}, function(c, given) return queue(c):put("a", given) end)
add("Queue:put with a delay, repeatable #heavy", { failover = NO_LIMIT, after = has_items(1) }, function(c, given)
  return queue(c):put("a", with(given, { repeatable = true, delay = 60 }))
end)
add("Queue:put_all", {}, function(c, given) return queue(c):put_all({ "a", "b" }, given) end)
add("Queue:take", { before = put, failover = { { wait = 0 } }, finish = function(_, item) assert(item:done()) end,
  after = has_items(0), background = notices_deletion }, function(c, given) return queue(c):take(given) end)
add("Queue:take without a lease", { before = put, failover = { { wait = 0 } }, after = has_items(0),
  finish = function(_, item) assert(item.data == "a") end,
  except = { hung_server = "a call that times out has taken nothing, so it awaits the outcome of its delete" },
}, function(c, given) return queue(c, { lease = false }):take(given) end)
add("Queue:take, and then a dead letter #heavy", { before = put, failover = { { wait = 0 } }, after = has_items(1),
  finish = function(c, item) assert(item:fail("no") and assert(queue(c):failed())[1]:release()) end,
}, function(c, given) return queue(c):take(given) end)
add("Queue:items", { before = put, except = { limit = ENDLESS } }, function(c, _, _, zk)
  local ok, item = pcall(queue(c):items())
  if not ok then
    return nil, item, item:match("(%u+): ")
  elseif not item then -- the task was cancelled
    return zk.sleep(0)
  end
  return item
end)
add("Queue:each", { before = put, limit = "client", failover = NO_LIMIT, after = has_items(0),
  except = { hung_server = "`wait` limits the idle time; writes for a taken item continue until its lease is lost" },
}, function(c) return queue(c):each(idle, { wait = 0, tries = 2 }) end)
add("Queue:peek", { before = put }, function(c, given) return queue(c):peek(given) end)
add("Queue:size", { before = put }, function(c, given) return queue(c):size(with(given, { state = "ready" })) end)
add("Queue:remove", { before = put, again = "NONODE" }, function(c, given, path)
  return queue(c):remove(path, given)
end)
add("Queue:failed", { before = dead_letter }, function(c, given) return queue(c):failed(given) end)
add("FailedItem:release", { before = dead_letter, again = "LOST" }, method("release"))
add("FailedItem:release of a deleted queue #heavy", { again = "LOST", before = function(c)
  local item = dead_letter(c)
  return assert(c:delete("/top/q")) and item
end }, method("release"))
add("FailedItem:done", { before = dead_letter, again = "LOST" }, method("done"))

add("Item:done", { before = take, again = "LOST", except = { limit = UNTIL_LOST } },
  function(_, _, item) return item:done() end)
add("Item:fail", { before = take, again = "LOST", except = { limit = UNTIL_LOST } },
  function(_, _, item) return item:fail("why") end)
add("Item:release", cleanup({ before = take }), function(_, _, item) return item:release() end)
add("Item:retry", cleanup({ before = take }), function(_, _, item) return item:retry() end)
local KEEPS_TRYING = "it waits for 5 s whatever happens, and then continues in the background"
add("Item:release with a delay", { before = take, limit = 5,
  except = { slow_server = KEEPS_TRYING, fail_fast = KEEPS_TRYING, cancellation = KEEPS_TRYING },
}, function(_, _, item) return item:release({ delay = 3600 }) end)

local function take_for_good(c) return put(c) and assert(queue(c, { lease = false }):take()) end

for _, name in ipairs({ "release", "retry" }) do
  add(("Item:%s without a lease"):format(name), { before = take_for_good, limit = "client" },
    function(_, _, item) return item[name](item) end)
end
add("Item:fail without a lease", { before = take_for_good, limit = "client",
  except = { hung_server = "it creates a missing PATH-failed without a time limit, because giving up loses the item" },
}, function(_, _, item) return item:fail("why") end)

local function put_with_id(c)
  return assert(c:queue("/q"):put("a", { id = "order", delay = 3600 }))
end

add("Queue:put with a limit, a delay and an id", { again = "NODEEXISTS" }, function(c, given)
  return c:queue("/q", { limit = 5 }):put("a", with(given, { id = "order", delay = 3600 }))
end)
add("Queue:put with the id of a deleted item #heavy", { again = "NODEEXISTS", before = function(c)
  assert(c:delete(put_with_id(c)))
end }, function(c, given) return c:queue("/q"):put("a", with(given, { id = "order", repeatable = true })) end)
add("Queue:remove by id", { before = put_with_id, again = "NONODE" }, function(c, given)
  return c:queue("/q"):remove({ id = "order" }, given)
end)
add("Queue:size of the delayed items", { before = put_with_id }, function(c, given)
  return c:queue("/q"):size(with(given, { state = "delayed" }))
end)
add("Queue:take beside an item for tomorrow #heavy", { before = function(c)
  assert(c:queue("/q"):put("a", { delay = 86400 }) and c:queue("/q"):put("b"))
end }, function(c, given) return c:queue("/q"):take(given) end)
add("Queue:take of kazoo's locking queue #heavy", { before = function(c)
  assert(c:queue("/q", { dialect = "kazoo-locking" }):put("a"))
end }, function(c, given) return c:queue("/q", { dialect = "kazoo-locking" }):take(given) end)
add("Queue:peek at the end of the sequence counter #heavy", { before = function(c)
  assert(c:create("/q/qn-2147483647", "a", { parents = true }) and c:create("/q/qn--2147483648", "b"))
end }, function(c, given) return c:queue("/q"):peek(given) end)
add("Queue:take of a later item", {
  blocked = function(c, given) return c:queue("/q"):take(given) end,
}, function(c, given, _, zk)
  zk.spawn(function()
    zk.sleep(0.1)
    c:queue("/q"):put("a", { timeout = 30 })
  end)
  return c:queue("/q"):take(given)
end)

-- Members and discovery --------------------------------------------------------------------------

local function member(c) return assert(c:member("/m", "a")) end
local function join(c) return assert(c:group("/g"):join("a", "a")) and c:group("/g") end
local function register(c) return assert(c:discovery("/d"):register("a", { port = 80 })) end

add("Client:member", { failover = NO_LIMIT, after = is_empty("/top"), finish = function(c, it)
  assert(it:set("b") and c:get("/top/r") == "b" and it:close())
end, background = function(_, other, c, zk)
  delete_ephemerals(other, c)
  zk.sleep(1)
  has_data("/top/r", "a")(other)
end }, function(c, given) return c:member("/top/r", "a", given) end)
add("Member:set", { before = member }, method("set", "b"))
add("Member:close", cleanup({ before = member }), function(_, _, it) return it:close() end)

add("MemberGroup:join", { failover = NO_LIMIT, after = NO_WAITER, finish = function(c, it)
  assert(c:group("/top/r"):wait(1) and it:close())
end }, function(c, given) return c:group("/top/r"):join("a", "a", given) end)
add("MemberGroup:members", { before = join }, method("members"))
add("MemberGroup:wait", { before = join, blocked = method("wait", 2) }, method("wait", 1))

add("Discovery:register", { failover = NO_LIMIT, finish = function(_, it) assert(it:close()) end,
  after = is_empty("/top/r/a"),
}, function(c, given) return c:discovery("/top/r"):register("a", { port = 80 }, given) end)
add("Discovery:services", { before = register }, function(c, given) return c:discovery("/d"):services(given) end)
add("Discovery:instances", { before = register }, function(c, given) return c:discovery("/d"):instances("a", given) end)
add("Discovery:pick", { before = register }, function(c, given) return c:discovery("/d"):pick("a", given) end)

-- These return a stream at once, whose first value needs the server.
for name, open in pairs({
  ["MemberGroup:changes"] = function(c) return c:group("/g"):changes() end,
  ["Discovery:changes"] = function(c) return c:discovery("/d"):changes("a") end,
}) do
  add(name, { limit = "wait" }, function(c, given)
    return assert(open(c)):next(given.timeout)
  end)
end

-- Values -----------------------------------------------------------------------------------------

local function counter(c) return c:counter("/top/r") end

add("Counter:get", { before = create("/top/r", "1") }, function(c, given) return counter(c):get(given) end)
add("Counter:add", { is_complete = true, failover = NO_LIMIT, after = has_data("/top/r", "2"),
  finish = function(c, value) assert(value == 1 and counter(c):add() == 2) end,
}, function(c, given) return counter(c):add(1, given) end)
add("Counter:set", { before = counter }, method("set", 5))
add("Counter:reserve", { before = counter }, method("reserve", 5))
add("Ids:next", { before = function(c) return c:ids("/top/r") end }, method("next"))
add("Ids:next with blocks of 1 #heavy", { before = function(c) return c:ids("/n", { block = 1 }) end,
  failover = NO_LIMIT, finish = function(_, id, ids) assert(id < assert(ids:next())) end }, method("next"))

local function published(c)
  local settings = c:settings("/s")
  return assert(settings:publish("a") and settings:publish("b")) and settings
end

add("Settings:publish", { failover = NO_LIMIT, after = has_data("/top/r", "b"), finish = function(c, version)
  assert(version == 0 and c:settings("/top/r"):publish("b") == 1)
end }, function(c, given) return c:settings("/top/r"):publish("a", given) end)
add("Settings:history", { before = published }, method("history"))
add("Settings:roll_back", { before = published }, method("roll_back", 0))
add("Settings:each", { before = published, except = { limit = ENDLESS } }, function(_, _, settings, _, work)
  return settings:each(work)
end)

local function appended(c) return assert(c:journal("/j"):append("a")) and c:journal("/j") end

add("Journal:append", { is_complete = true }, function(c, given) return c:journal("/top/r"):append("a", given) end)
add("Journal:append that trims #heavy", { before = function(c, zk) return appended(c) and zk.sleep(2) end,
  failover = NO_LIMIT, finish = function(_, number) assert(number == 1) end,
}, function(c, given) return c:journal("/j", { keep = 1 }):append("new", with(given, { repeatable = true })) end)
add("Journal:read", { before = appended }, method("read", 0))
add("Journal:readers", { before = function(c)
  return assert(appended(c):each("reader", function() return true end)) and c:journal("/j")
end }, method("readers"))
add("Journal:each", { before = function(c) return appended(c) and appended(c) end, except = { limit = ENDLESS } },
  function(_, _, journal, _, work) return journal:each("reader", work) end)

-- Jobs -------------------------------------------------------------------------------------------

local STORES = "the limit is for the wait before the work, and must not discard a computed result"

add("Client:share", { except = { limit_after_work = STORES }, failover = NO_LIMIT, after = has_data("/top/r", "result"),
  is_complete = true, finish = function(_, data) assert(data == "result") end,
}, function(c, given, _, _, work) return c:share("/top/r", given, work) end)
add("Client:share of a stored result", { before = NODE }, function(c, given) return c:share("/n", given, error) end)
add("Client:share after another caller", { before = function(c, zk)
  local began, done = zk.flag(), zk.flag()
  zk.spawn(c.share, c, "/s", function()
    began:set()
    return done:wait() and "a"
  end)
  return began:wait() and done
end, blocked = function(c, given) return c:share("/s", given, error) end }, function(c, given, done, zk, work)
  soon(c, zk, function() done:set() end)
  return c:share("/s", given, work)
end)

add("Client:once", { except = { limit = "its `timeout` limits the job; `once:run` takes a `wait`" },
  failover = NO_LIMIT, finish = function(c) assert(c:once("/o", {}, idle) == false) end,
}, function(c, _, _, _, work) return c:once("/o", {}, work) end)
local RECORDS = "the limit is for the wait for another run; each request for the records has the client's timeout"
-- It continues after a timeout of an optional record, so a second request can use up the client's timeout of 1 s.
add("Once:run", { is_complete = true, overrun = 1,
  except = { slow_server = RECORDS, limit_after_work = "it keeps trying to record the outcome until the lock is lost" },
}, function(c, given, _, _, work) return c:once("/top/r", { tries = 1 }):run(given, work) end)
add("Once:run of a job that is done", { before = function(c) return assert(c:once("/o", {}, idle)) end,
  blocked = function(c, given, _, zk)
    assert(zk.spawn(function() return c:lock("/o/lock"):acquire() end):wait())
    return c:once("/o"):run(given, error)
  end, except = { slow_server = RECORDS },
}, function(c, given)
  local has_run, message, code = c:once("/o"):run(given, error)
  return has_run == false or nil, message, code
end)
add("Once:runs", { before = function(c) return assert(c:once("/o", {}, idle)) and c:once("/o") end }, method("runs"))

add("Partition:each", { except = { limit = ENDLESS }, failover = NO_LIMIT }, function(c)
  local shards = c:partition("/p", { "a" }, { settle = 0 })
  return shards:each(function() shards:close() end)
end)

local function submit(c) return assert(c:tasks("/t"):submit("job", "a")) end

-- Starts a worker, and returns its handle and its coroutine.
local function worker(c, zk, handler)
  local tasks = c:tasks("/t")
  return tasks, zk.spawn(tasks.work, tasks, { settle = 0, tries = 1, handlers = { job = handler } })
end

local function finished(handler)
  return function(c, zk)
    local name, tasks, working = submit(c), worker(c, zk, handler)
    tasks:result(name)
    return assert(tasks:close() and working:wait()) and name
  end
end

add("Tasks:submit", { is_complete = true }, function(c, given) return c:tasks("/top/r"):submit("job", "a", given) end)
add("Tasks:list", { before = submit }, function(c, given) return c:tasks("/t"):list(given) end)
add("Tasks:remove", { before = submit, failover = NO_LIMIT, after = is_empty("/t/Tasks") }, function(c, given, name)
  return c:tasks("/t"):remove(name, given)
end)
add("Tasks:retry", { before = finished(function() return nil, "no" end), again = "NONODE" }, function(c, given, name)
  return c:tasks("/t"):retry(name, given)
end)
add("Tasks:result", { before = finished(function() return "b" end) },
  function(c, given, name) return c:tasks("/t"):result(name, given) end)
add("Tasks:result of a running task #heavy", { before = submit, has_company = true, failover = NO_LIMIT,
  blocked = function(c, given, name) return c:tasks("/t"):result(name, given) end,
  finish = function(_, run) assert(run.result == "b" and run.tasks:close() and run.working:wait()) end,
  except = { slow_server = "the worker's requests have the client's timeout", readonly = OWN_CHANGE },
}, function(c, given, name, zk)
  local tasks, working = worker(c, zk, function() return "b" end)
  local result, message, code = tasks:result(name, given)
  return result and { result = result, tasks = tasks, working = working }, message, code
end)
add("Tasks:work", { before = submit, except = { limit = ENDLESS } }, function(c, _, _, zk)
  local tasks = c:tasks("/t")
  return tasks:work({ settle = 0, tries = 100, handlers = { job = function()
    return tasks:close() and zk.sleep(math.huge) -- the task stays unfinished
  end } })
end)
add("TaskInHand:report", { except = { limit = UNTIL_LOST, fail_fast = UNTIL_LOST }, before = function(c, zk)
  local running = zk.channel(1)
  submit(c)
  worker(c, zk, function(task) return running:put(task) and zk.sleep(math.huge) end)
  return assert(running:take())
end }, function(_, _, task) return task:report("half") end)

-- Building blocks --------------------------------------------------------------------------------

local OUTLASTS = { fail_fast = "with a time limit, it repeats its function after NOTCONNECTED" }

add("Client:retry", { before = NODE, except = OUTLASTS }, function(c, given)
  return c:retry(given, c.get, c, "/n", { timeout = 100 })
end)

local function wait_for_node(c, given) return c:wait_until(given, function(read) return read:exists("/n") end) end

add("Client:wait_until", { except = with({ readonly = OWN_CHANGE }, OUTLASTS), blocked = wait_for_node,
}, function(c, given, _, zk)
  soon(c, zk, function() return set_node(c) end)
  return wait_for_node(c, given)
end)
for _, name in ipairs({ "get", "exists", "children" }) do
  add("WaitReader:" .. name, { before = NODE, limit = "wait", except = OUTLASTS }, function(c, given)
    return c:wait_until(given, function(read) return read[name](read, "/n", { fresh = true }) end)
  end)
end

local function protected(c) return assert(c:create_protected("/p/n-")) end

add("Client:create_protected", { failover = NO_LIMIT, after = is_empty("/top"), finish = function(_, node)
  assert(#assert(node:predecessors()) == 0 and node:delete())
end }, function(c, given) return c:create_protected("/top/r-", "a", given) end)
add("ProtectedNode:predecessors", { before = protected }, method("predecessors"))

local function wait_for_first(_, given, nodes, zk) return nodes[2]:wait_for(zk.path.name(nodes[1].path), given) end

add("ProtectedNode:wait_for", { before = function(c) return { protected(c), protected(c) } end,
  blocked = wait_for_first, except = { readonly = OWN_CHANGE } }, function(c, given, nodes, zk)
    soon(c, zk, function() return nodes[1]:delete() end)
    return wait_for_first(c, given, nodes, zk)
  end)
local ALWAYS_HOLDS = "it returns the hold even if its read fails; `held:with` then reports the failure"
add("ProtectedNode:hold", { before = protected, limit = "client", background = notices_deletion,
  except = { fail_fast = ALWAYS_HOLDS, cancellation = ALWAYS_HOLDS } }, function(_, _, node) return node:hold() end)
add("ProtectedNode:delete", cleanup({ before = protected }), function(_, _, node) return node:delete() end)

return ROWS
