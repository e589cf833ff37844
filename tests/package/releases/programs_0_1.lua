--- Programs that depend on the meanings of release 0.1. They pass on 0.1 itself, and with ZKLUA_API=0.1 in every
--- host. Each gets `zk` and a private server. `conflict` marks those that must fail without the variable.
local programs = {}

local function program(name, fn)
  programs[#programs + 1] = { name = name, run = fn }
end

local function conflict(name, fn)
  programs[#programs + 1] = { name = name, run = fn, conflict = true }
end

local function equal(expected, actual)
  if expected ~= actual then
    error(("expected %s, got %s"):format(tostring(expected), tostring(actual)), 2)
  end
end

-- "1 nil 3": all values, including trailing nils.
local function text(...)
  local words = {}
  for i = 1, select("#", ...) do
    words[i] = tostring((select(i, ...)))
  end
  return table.concat(words, " ")
end

local function code_of(...)
  return (select(3, ...))
end

local function raises(pattern, fn, ...)
  local ok, message = pcall(fn, ...)
  assert(not ok and tostring(message):find(pattern), "did not raise " .. pattern .. ": " .. tostring(message))
end

local function eventually(zk, condition)
  local deadline = zk.now() + 20
  while not condition() do
    assert(zk.now() < deadline, "the condition did not become true")
    zk.sleep(0.005)
  end
end

local function values()
  return 1, nil, 3, nil
end

conflict("task:wait, zk.timeout, zk.shield and zk.group return bare results", function(zk)
  equal("1 nil 3 nil", text(zk.spawn(values):wait()))
  equal("", text(zk.spawn(function() end):wait()))
  equal("a b", text(zk.timeout(60, function(...) return ... end, "a", "b")))
  equal("1 nil 3 nil", text(zk.shield(values)))
  equal("1 nil 3 nil", text(zk.group(function(group) return group:spawn(values):wait() end)))
end)

conflict("zk.timeout leaves the result and the error to its function", function(zk)
  equal("fallback", zk.timeout(0.001, function() return zk.sleep(60) or "fallback" end))
  raises("TIMEOUT", zk.timeout, 0.001, function() assert(zk.sleep(60)) end)
end)

conflict("a cancelled task that raises the code has ended normally", function(zk)
  local task = zk.spawn(function() error(code_of(zk.sleep(60))) end)
  task:cancel()
  equal("CANCELLED", code_of(task:wait()))
end)

program("errors keep their value", function(zk, server)
  local c, failure = server:client(), {}
  local function fail() error(failure) end
  equal(failure, select(2, pcall(zk.timeout, 60, fail)))
  equal(failure, select(2, pcall(zk.group, function(group) group:spawn(fail) assert(zk.sleep(60)) end)))
  equal(failure, select(2, pcall(function() c:lock("/l"):with(fail) end)))
  equal(failure, select(2, pcall(function() c:election("/e"):campaign(fail) end)))
  equal(0, #c:children("/l") + #c:children("/e"))
end)

conflict("campaign returns bare results, and with returns true first", function(_, server)
  local c = server:client()
  equal("1 nil 3 nil", text(c:election("/e"):campaign(values)))
  equal("true 1 nil 3 nil", text(c:lock("/l"):with(values)))
  local election = c:election("/e")
  equal("resigned", election:campaign(function() election:resign() return "resigned" end))
end)

for name, run in pairs({
  with = function(c, fn) return c:lock("/l"):with(fn) end,
  campaign = function(c, fn) return c:election("/e"):campaign(fn) end,
}) do
  conflict(name .. " raises an assert that failed with LOST", function(_, server)
    local c, terms = server:client(), 0
    raises("LOST", run, c, function(held)
      terms = terms + 1
      if terms == 1 then
        server:expire(c)
        held:sleep(60)
        assert(held:create("/charged"))
      end
    end)
  end)
end

conflict("ttl is in milliseconds", function(_, server)
  local c, month = server:client(), { ttl = 30 * 24 * 3600 * 1000 }
  assert(c:create("/a", "", month))
  assert(c:at("/a"):create("/b", month))
  assert(c:transaction():check("/a"):create("/c", "", month):commit())
  assert(c:lock("/l"):with(function(held)
    assert(held:create("/d", "", month))
    assert(held:transaction():create("/e", "", month):commit())
  end))
  equal(30 * 24 * 3600 * 1000, month.ttl)
end)

conflict("since is in milliseconds", function(_, server)
  local c = server:client()
  local lock = c:lock("/l")
  local held = assert(lock:acquire())
  local found = { lock:contenders()[1] }
  for _, mode in ipairs({ "dynamic", "static" }) do
    local election = c:election("/" .. mode, { mode = mode })
    assert(election:latch())
    for _, leader in ipairs({ election:leader(), election:candidates()[1], (election:changes():next()),
      (election:changes()()), (election:changes():each(function(first) return first end)) }) do
      found[#found + 1] = leader
    end
  end
  equal(11, #found)
  for _, contender in ipairs(found) do
    equal(tostring(c:exists(contender.path).ctime), tostring(contender.since))
  end
  held:release()
end)

conflict("recipes ignore numbered children that they do not know", function(_, server)
  local c = server:client()
  for _, path in ipairs({ "/l/note-", "/e/note-", "/q/entry-100-" }) do
    assert(c:create(path, "x", { sequential = true, parents = true }))
  end
  assert(c:lock("/l"):try())
  equal(1, #c:lock("/l"):contenders())
  equal(false, c:election("/e"):leader())
  assert(c:election("/e"):latch({ wait = 60 }))
  assert(c:queue("/q"):put("a"))
  equal("a", assert(c:queue("/q"):take()).data)
  equal("EMPTY", code_of(c:queue("/q"):take({ wait = 0 })))
end)

program("a lock still reports the contender of another dialect", function(_, server)
  assert(server:client():lock("/l", { dialect = "kazoo" }):acquire())
  local c = server:client()
  assert(c:create("/l/0123abcd__lock__", "", { sequential = true, ephemeral = true }))
  equal("FOREIGN", code_of(c:lock("/l"):acquire({ wait = 60 })))
end)

conflict("a static election waits for a persistent node", function(zk, server)
  local c = server:client()
  assert(c:create("/e"))
  local election = c:election("/e", { mode = "static" })
  equal("BUSY", code_of(election:latch({ wait = 0.05 })))
  zk.spawn(function() c:delete("/e") end)
  assert(election:latch())
end)

for name, wait in pairs({
  acquire = function(c) return c:lock("/w"):acquire({ wait = 60 }) end,
  with = function(c) return c:lock("/w"):with({ wait = 60 }, error) end,
  latch = function(c) return c:election("/w"):latch({ wait = 60 }) end,
  enter = function(c) return c:barrier("/w", { parties = 3 }):enter({ wait = 60 }) end,
}) do
  program(name .. " ends when the session expires", function(zk, server)
    local c, other, code = server:client(), server:client(), nil
    local held = assert(other:lock("/w"):acquire())
    zk.spawn(function() code = code_of(wait(c)) end)
    eventually(zk, function() return #other:children("/w") == 2 end)
    server:expire(c)
    eventually(zk, function() return code end)
    equal("SESSIONEXPIRED", code)
    equal(1, #other:children("/w"))
    held:release()
  end)
end

conflict("leaving a barrier after an expiry is SESSIONEXPIRED", function(zk, server)
  local c = server:client()
  local barrier, id = c:barrier("/b", { parties = 1 }), c:session().id
  assert(barrier:enter())
  server:expire(c)
  eventually(zk, function() return c:state() == "connected" and c:session().id ~= id end)
  equal("SESSIONEXPIRED", code_of(barrier:leave()))
end)

program("member with a time does not wait for a taken name", function(zk, server)
  local member, start = assert(server:client():member("/m", "ann")), zk.now()
  equal("NODEEXISTS", code_of(server:client():member("/m", "bob", { wait = 60 })))
  assert(zk.now() - start < 60)
  member:close()
end)

conflict("undocumented arguments are accepted", function(zk, server)
  local c = server:client()
  assert(c:queue("/q"):put("x", { wait = 60 }))
  assert(c:queue("/q"):put_all({ "x" }, { wait = 60 }))
  assert(c:queue("/q", { limit = 3.5 }):put("x"))
  assert(c:lock("/l"):try("ignored"):valid({ timeout = 5 }))
  local member = assert(c:member("/m", "x"))
  assert(member:set(c:get("/m"))) -- with the stat as a second argument
  member:close()
  assert(member:set("late"))
  assert(c:ensure("/a", false))
  equal(false, c:unwatch("/a"))
  equal(nil, c:cache("/"):get("no path"))
  local item = assert(c:queue("/q", { lease = false }):take())
  assert(item:done() and item:done())
  equal("/a", zk.path.join("/a", nil))
end)

conflict("state handlers get the reasons of 0.1", function(zk, server)
  local c, reason = server:client(), nil
  c:on("state", function(state, why) reason = state == "disconnected" and why or reason end)
  server:cut(c)
  eventually(zk, function() return reason end)
  equal("driver", reason)
  c:close()
end)

-- Runs `fn` in a task, so that nothing stays on this stack.
local function apart(zk, fn)
  zk.spawn(fn):wait()
end

program("a client that was dropped ends its session, with its lock and member", function(zk)
  local c = assert(zk.connect("memory:"))
  apart(zk, function()
    local dropped = assert(zk.connect("memory:"))
    assert(dropped:at("/"):lock("/dropped"):acquire())
    assert(dropped:member("/dropped/member", ""))
  end)
  eventually(zk, function()
    collectgarbage()
    return #c:children("/dropped") == 0
  end)
  c:close()
end)

program("a running task keeps the session of a lock that it holds", function(_, server)
  local c = server:client()
  assert(server:client():lock("/l"):acquire())
  for _ = 1, 5 do
    collectgarbage()
    assert(c:sync())
  end
  equal(1, #c:children("/l"))
end)

program("whatever was made from a client keeps its session", function(zk, server)
  local c, kept = server:client(), {}
  assert(c:queue("/q"):put("x"))
  assert(c:create("/alive"))
  apart(zk, function()
    for i, make in ipairs({
      function(other) return other:at("/a") end,
      function(other) return other:lock("/l"):acquire() end,
      function(other) return other:lock("/k"):acquire().lost end,
      function(other) return other:queue("/q"):take() end,
      function(other) return other:queue("/q"):items() end,
      function(other) return other:member("/m", "") end,
      function(other) return other:live("/a") end,
    }) do
      local other = server:client()
      assert(other:create("/alive/" .. i, "", { ephemeral = true }))
      kept[i] = assert(make(other))
    end
  end)
  for _ = 1, 5 do
    collectgarbage()
    assert(c:sync())
  end
  equal(#c:children("/alive"), #kept)
end)

program("objects keep their identity and take fields", function(_, server)
  local c = server:client()
  local lock = c:lock("/l", { reentrant = true })
  local held = assert(lock:acquire())
  equal(held, lock:acquire())
  local get, calls = c.get, 0
  c.label = "mine"
  function c.get(...)
    calls = calls + 1
    return get(...)
  end
  assert(c:get("/"))
  equal("mine 1", text(c.label, calls))
end)

--- Runs the programs that `wanted` selects (default: all) and calls say("NAME: ok"), or with the error.
---@param zk zklua
---@param say fun(line: string)
---@param wanted (fun(program: table): boolean)|nil
function programs.play(zk, say, wanted)
  for _, one in ipairs(programs) do
    if not wanted or wanted(one) then
      local server = zk.server()
      local ok, message = pcall(one.run, zk, server)
      say(one.name .. ": " .. (ok and "ok" or tostring(message):gsub("\n", "; ")))
      server:close()
    end
  end
end

return programs
