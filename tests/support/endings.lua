--- Every public call that ends a hold or a membership, for specs that make them where nothing can wait.
--- It runs in every host, so it requires nothing.
local M = {}

local WAIT = 30

local function method(object, name, argument)
  return function() return object[name](object, argument) end
end

local function at_end_of_scope(object)
  return function()
    getmetatable(object).__close(object)
    return true
  end
end

local function take(c, path, options)
  local queue = c:queue(path, options)
  assert(queue:put("a"))
  return assert(queue:take(WAIT))
end

-- Whether the item of `take` can be taken again.
local function is_requeued(c, path)
  return c:queue(path):take(0)
end

local function is_finished(c, path)
  return c:queue(path):size() == 0
end

-- Each row gets a client, a path and the module, and returns the call. Unless a row has `has_ended`, the call must
-- delete all ephemeral nodes below the path. One with `may_raise` needs the server's answer. One with `needs_commit`
-- raises in a transaction.
local ROWS = {
  { "release of a lock", function(c, path) return method(assert(c:lock(path):acquire(WAIT)), "release") end },
  { "<close> of a lock", function(c, path) return at_end_of_scope(assert(c:lock(path):acquire(WAIT))) end },
  { "release of an inner hold", function(c, path)
    local lock = c:lock(path, { reentrant = true })
    local outer, inner = assert(lock:acquire(WAIT)), assert(lock:acquire(WAIT))
    assert(outer:release())
    return method(inner, "release")
  end },
  { "release of a read lock", function(c, path)
    return method(assert(c:rwlock(path):read():acquire(WAIT)), "release")
  end },
  { "release of permits", function(c, path)
    return method(assert(c:semaphore(path, { permits = 3 }):acquire({ count = 2, wait = WAIT })), "release")
  end },
  { "release of a multilock", function(c, path)
    return method(assert(c:multilock({ path .. "/a", path .. "/b" }):acquire(WAIT)), "release")
  end },
  { "release of a static term", function(c, path)
    return method(assert(c:election(path .. "/leader", { mode = "static" }):latch(WAIT)), "release")
  end },
  { "resign after latch", function(c, path)
    local election = c:election(path)
    assert(election:latch(WAIT))
    return method(election, "resign")
  end },
  { "resign from a campaign", function(c, path, zk)
    local election, leads = c:election(path), zk.flag()
    zk.spawn(election.campaign, election, function() return leads:set() and zk.sleep(math.huge) end)
    assert(leads:wait(WAIT))
    return method(election, "resign")
  end },
  { "delete of a protected node", function(c, path)
    return method(assert(c:create_protected(path .. "/node-", "")), "delete")
  end },
  { "close of a member", function(c, path) return method(assert(c:member(path .. "/a", "")), "close") end },
  { "close of a group's member", function(c, path) return method(assert(c:group(path):join("a")), "close") end },
  { "close of a registration", function(c, path)
    return method(assert(c:discovery(path):register("web", { address = "127.0.0.1", port = 80 })), "close")
  end },
  { "close of a partition", function(c, path, zk)
    local partition, works = c:partition(path, { "a" }, { settle = 0 }), zk.flag()
    zk.spawn(partition.each, partition, function() works:set() end)
    assert(works:wait(WAIT))
    return method(partition, "close")
  end },
  { "close of a worker of tasks", function(c, path, zk)
    local tasks, works = c:tasks(path), zk.flag()
    assert(tasks:submit("job", ""))
    zk.spawn(tasks.work, tasks, { settle = 0, handlers = { job = function()
      return works:set() and zk.sleep(math.huge)
    end } })
    assert(works:wait(WAIT))
    return method(tasks, "close")
  end },
  { "release of an item", function(c, path) return method(take(c, path), "release") end, has_ended = is_requeued },
  { "retry of an item with a delay", function(c, path) return method(take(c, path), "retry", { delay = 0.001 }) end,
    has_ended = is_requeued },
  { "close of a queue", function(c, path, zk)
    local queue = c:queue(path)
    local worker = zk.spawn(queue.each, queue, error)
    return method(queue, "close"), method(worker, "done")
  end },
  { "held:with", may_raise = true, function(c, path)
    return method(assert(c:lock(path):acquire(WAIT)), "with", function() end)
  end },
  { "downgrade", may_raise = true, function(c, path)
    return method(assert(c:rwlock(path):write():acquire(WAIT)), "downgrade")
  end, has_ended = function(c, path) return assert(c:children(path))[1]:find("READ") end },
  { "done of an item", needs_commit = true, function(c, path) return method(take(c, path), "done") end,
    has_ended = is_finished },
  { "fail of an item", needs_commit = true, function(c, path) return method(take(c, path), "fail", "why") end,
    has_ended = is_finished },
  { "done of an item, and then its <close>", needs_commit = true, has_ended = is_finished, function(c, path)
    local item = take(c, path)
    return function() return item:done() and at_end_of_scope(item)() end
  end },
  { "release of an item without a lease", may_raise = true, has_ended = is_requeued, function(c, path)
    return method(take(c, path, { lease = false }), "release")
  end },
  { "leave of a barrier", may_raise = true, function(c, path)
    local barrier = c:barrier(path, { parties = 1 })
    assert(barrier:enter(WAIT))
    return method(barrier, "leave")
  end },
  { "close of a client", has_own_client = true, function(c, path)
    assert(c:lock(path):acquire(WAIT))
    return method(c, "close")
  end },
}

--- Places that every host has. Each calls its argument there.
M.PLACES = {
  gsub = function(fn) return ("x"):gsub("x", function() fn() end) end,
  sort = function(fn)
    table.sort({ 1, 2 }, function() fn() end) -- two items take one comparison
  end,
  coroutine = function(fn) coroutine.wrap(fn)() end,
  finalizer = function(fn)
    local has_run = false
    local function finalize()
      has_run = true
      fn()
    end
    if rawget(_G, "newproxy") then
      getmetatable(rawget(_G, "newproxy")(true)).__gc = finalize
    else
      setmetatable({}, { __gc = finalize })
    end
    repeat collectgarbage("step") until has_run
  end,
}

--- Whether no ephemeral node is at or below `path`.
function M.has_no_ephemerals(c, path)
  local stat = c:exists(path)
  for _, name in ipairs(stat and c:children(path) or {}) do
    if not M.has_no_ephemerals(c, path .. "/" .. name) then
      return false
    end
  end
  return not (stat and stat.ephemeral_owner)
end

local function check(zk, c, own, path, row, place)
  local call, has_ended = row[2](own, path, zk)
  has_ended = has_ended or function() return (row.has_ended or M.has_no_ephemerals)(c, path) end
  local ok, result, message
  place(function()
    if ok == nil then
      ok, result, message = pcall(call)
    end
  end)
  if ok == false then
    assert(row.may_raise and result:find("cannot wait") or row.needs_commit and result:find("commit it first"), result)
    assert(not has_ended(), "it has raised an error, and ended the hold")
    result, message = call()
  end
  assert(result, message or "it was not called")
  local limit = zk.now() + WAIT
  while not has_ended() do
    assert(zk.now() < limit, "it has not taken effect")
    zk.sleep(0.001)
  end
end

--- Makes each call at `place`. Returns a line for each that neither takes effect nor raises without any effect.
---@param zk zklua
---@param connect fun(): zklua.Client
---@param root string  a path that does not exist
---@param place fun(fn: function)  calls fn at that place
---@return string
function M.failures(zk, connect, root, place)
  local c, lines = connect(), {}
  for i, row in ipairs(ROWS) do
    local ok, message = pcall(check, zk, c, row.has_own_client and connect() or c, root .. "/" .. i, row, place)
    lines[#lines + 1] = not ok and ("%s: %s\n"):format(row[1], tostring(message)) or nil
  end
  c:close()
  return table.concat(lines)
end

return M
