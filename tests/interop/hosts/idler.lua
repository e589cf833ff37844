-- Programs without an event loop, for idle_spec.lua: idler.lua CASE SERVERS ROOT SESSION_TIMEOUT
-- Each prepares, blocks until it has read a line, and prints the outcome of its first call.
local name, servers, root, session_timeout = ...
local zk = require("zklua")

local cases = {}

local function connect(options)
  options = options or {}
  options.session_timeout, options.timeout = tonumber(session_timeout), 30
  local c = assert(zk.connect(servers, options))
  assert(c:ensure(root .. "/node"))
  return c:at(root)
end

local function idle()
  print("idle")
  io.stdout:flush()
  assert(io.read())
end

local function nothing() end

local function add_node(c)
  return c:create("/node/n", "", { sequential = true })
end

local FIRST_CALLS = {
  get = function(c) return c:get("/node") end,
  set = function(c) return c:set("/node", "x") end,
  delete = function(c) return c:delete("/node") end,
  ephemeral = function(c) return c:create("/mine", "", { ephemeral = true }) end,
  transaction = function(c) return c:transaction():create("/a"):set("/node", "x"):commit() end,
  repeatable = function(c) return c:set("/node", "x", { repeatable = true }) end,
  fail_fast = function(c) return c:set("/node", "x", { fail_fast = true }) end,
  read_many = function(c) return c:read_many({ { "get", "/node" }, { "children", "/" } }) end,
  with = function(c) return c:lock("/lock"):with(nothing) end,
  try = function(c) return c:lock("/lock"):try() end,
  counter = function(c) return c:counter("/counter"):add(1) end,
  put = function(c) return c:queue("/queue"):put("x") end,
  put_delayed = function(c) return c:queue("/queue"):put("x", { delay = 1 }) end,
  protected = function(c) return c:create_protected("/node/p-") end,
  after_pause = function(c) return zk.pause() and add_node(c) end,
  in_new_task = function(c) return select(2, zk.spawn(add_node, c):wait()) end,
}

for call, fn in pairs(FIRST_CALLS) do
  cases[call] = function()
    local c = connect()
    idle()
    return fn(c)
  end
end

function cases.in_blocking_task()
  local c = connect()
  return select(2, zk.spawn(function()
    idle()
    return c:get("/node")
  end):wait())
end

function cases.in_order()
  local c = connect()
  idle()
  assert(zk.group(function(group)
    for i = 1, 5 do
      group:spawn(function() assert(c:create("/node/" .. i .. "-", "", { sequential = true })) end)
    end
  end))
  local names = assert(c:children("/node"))
  for i = 1, 5 do
    assert(names[i] == ("%d-%010d"):format(i, i - 1), names[i])
  end
  return #names == 5
end

function cases.member()
  local c = connect()
  assert(c:member("/member", ""))
  idle()
  assert(add_node(c))
  return c:wait_until(30, function(reader) return reader:exists("/member") end)
end

function cases.fail_fast_only()
  local c = connect({ fail_fast = true })
  idle()
  local data, message, code = c:get("/node")
  assert(c.connection.settling, "the call has waited for the attempt to connect")
  return data, message, code
end

function cases.max_block()
  local c = connect({ max_block = 60 })
  idle()
  return add_node(c)
end

function cases.stop()
  local c = connect({ on_expire = "stop" })
  idle()
  return add_node(c)
end

-- The call must write nothing, and the next call must work.
local function refused(c, ...)
  assert(#assert(c:children("/node")) == 0, "the write was applied")
  return ...
end

function cases.with_ephemeral()
  local c, lost = connect(), nil
  assert(c:create("/mine", "", { ephemeral = true }))
  c:on("expired", function(paths) lost = paths[1] end)
  idle()
  local ok, message, code = refused(c, add_node(c))
  assert(lost == root .. "/mine")
  return ok, message, code
end

function cases.with_lock()
  local c = connect()
  local held = assert(c:lock("/lock"):acquire())
  idle()
  local ok, message, code = refused(c, add_node(c))
  assert(held.lost:is_set())
  return ok, message, code
end

function cases.with_lock_and_sleep()
  local c = connect()
  assert(c:lock("/lock"):acquire())
  assert(c:cache("/node"):ready(30))
  idle()
  zk.sleep(0.05)
  return refused(c, add_node(c))
end

function cases.told_of_loss()
  local c = connect()
  local held = assert(c:lock("/lock"):acquire())
  idle()
  assert(held.lost:wait(30))
  return add_node(c)
end

-- These run before the idle time.
local PREPARATIONS = {
  with_protected = function(c) return c:create_protected("/p-") end,
  in_barrier = function(c) return c:barrier("/barrier", { parties = 1 }):enter() end,
  member_taken = function(c) return c:member("/member", "") end,
  after_item = function(c)
    local queue = c:queue("/queue")
    return queue:put("x") and assert(queue:take()):done()
  end,
  after_recursive_delete = function(c)
    for _, path in ipairs({ "/tree/one/a", "/tree/two/a", "/tree/two/b" }) do
      assert(c:create(path, "", { ephemeral = true, parents = true }))
    end
    return c:delete("/tree", { recursive = true })
  end,
}

for case, prepare in pairs(PREPARATIONS) do
  cases[case] = function()
    local c = connect()
    assert(prepare(c))
    idle()
    return add_node(c)
  end
end

function cases.with_found_lock()
  local c = connect()
  local session = c.connection.session
  local await = session.await
  function session.await(...) -- loses the reply to the create
    local code, a, b = await(...)
    if not code and type(a) == "string" and a:find("/lock/", 1, true) then
      session.await = nil
      return "CONNECTIONLOSS"
    end
    return code, a, b
  end
  assert(c:lock("/lock"):acquire())
  assert(session.await == await, "no reply was lost")
  idle()
  return add_node(c)
end

function cases.fenced()
  local c = connect()
  local held = assert(c:lock("/lock"):acquire())
  idle()
  return refused(c, held:create("/node/n"))
end

function cases.inside_with()
  local c = connect()
  return refused(c, c:lock("/lock"):with({ grace = false }, function()
    idle()
    assert(add_node(c))
  end))
end

local ok, message, code = cases[name]()
print(ok and "ok" or code, not ok and message or "")
