--- One use of every recipe, writing command and writing operation, for specs that look at what a server has logged.
--- workload_spec.lua fails when one is missing. Some locks and permits stay held, so that their nodes are compared.
local assert = require("luassert")
local frames = require("support.frames")
local program = require("support.program")
local talk = require("support.talk")
local zk = require("zklua")

local workload = {}

local DAY = 86400

local function guarded_write(held, path)
  return held:set(path .. "-guarded", "written by the holder", { create = true })
end

local function hold(recipe, path)
  assert(recipe:with({ wait = 60 }, function(held)
    return assert(guarded_write(held, path))
  end))
end

--- By the name of the client's method. `path` is new.
---@type table<string, fun(c: zklua.Client, path: string)>
workload.RECIPES = {
  create_protected = function(c, path)
    local node = assert(c:create_protected(path .. "/lock-"))
    assert(node:predecessors())
    assert(node:hold():release())
  end,
  retry = function(c, path)
    assert(c:retry(c.ensure, c, path))
  end,
  wait_until = function(c, path)
    assert(c:wait_until(function(read) return not read:children(path .. "/missing") end))
  end,
  lock = function(c, path)
    for _, dialect in ipairs({ "curator", "kazoo", "apache" }) do
      hold(c:lock(path .. "/" .. dialect, { dialect = dialect }), path)
    end
  end,
  rwlock = function(c, path)
    local lock = c:rwlock(path)
    local held = assert(lock:write():acquire())
    assert(held:downgrade())
    assert(held:release())
    assert(assert(lock:read():acquire()):release())
  end,
  semaphore = function(c, path)
    hold(c:semaphore(path, { permits = 3 }), path)
    assert(c:semaphore(path, { permits = 3 }):acquire({ count = 2 }))
  end,
  multilock = function(c, path) hold(c:multilock({ path .. "/a", path .. "/b" }), path) end,
  election = function(c, path)
    local term = assert(c:election(path):latch())
    assert(guarded_write(term, path))
    assert(term:release())
    assert(guarded_write(assert(c:election(path .. "-static", { mode = "static" }):latch()), path))
  end,
  queue = function(c, path)
    local queue = c:queue(path)
    assert(queue:put("first"))
    assert(queue:put_all({ "second", "third", "stays" }))
    assert(assert(queue:take()):done())
    assert(assert(queue:take()):fail("on purpose"))
    assert(assert(queue:take()):release())
    assert(assert(queue:take()):retry({ delay = DAY }))
    assert(queue:put("unique", { id = "id" }))
    assert(queue:remove((assert(queue:put("removed", { id = "other" })))))
    assert(assert(queue:failed())[1]:release())
    queue:close()
  end,
  barrier = function(c, path)
    local barrier = c:barrier(path, { parties = 1 })
    assert(barrier:enter())
    assert(barrier:leave())
  end,
  gate = function(c, path)
    assert(c:gate(path):close())
    assert(c:gate(path):open())
  end,
  countdown = function(c, path)
    local countdown = c:countdown(path, { count = 1 })
    assert(countdown:report("done"))
    assert(countdown:wait())
  end,
  counter = function(c, path)
    assert(c:counter(path):add(2))
    assert(c:counter(path):set(7))
  end,
  member = function(c, path) assert(assert(c:member(path, "here")):set("still here")) end,
  group = function(c, path) assert(c:group(path):join("one", "data")) end,
  discovery = function(c, path) assert(c:discovery(path):register("web", { address = "localhost", port = 80 })) end,
  settings = function(c, path)
    assert(c:settings(path):publish("first"))
    assert(c:settings(path):publish("second"))
  end,
  share = function(c, path) assert(c:share(path, function() return "computed" end)) end,
  tasks = function(c, path)
    local tasks = c:tasks(path)
    local name = assert(tasks:submit("echo", "data"))
    local worker = zk.spawn(function()
      tasks:work({ handlers = { echo = function(task) return task.data end } })
    end)
    assert.are.equal("data", (assert(tasks:result(name))))
    tasks:close()
    worker:wait()
  end,
  once = function(c, path) assert(c:once(path, function() return true end)) end,
  journal = function(c, path) assert(c:journal(path):append("entry")) end,
  partition = function(c, path)
    local partition, started = c:partition(path, { "item" }), zk.channel(1)
    local worker = zk.spawn(function()
      partition:each(function(item, held)
        started:put(item)
        held:sleep(DAY)
      end)
    end)
    assert.are.equal("item", (started:take(60)))
    partition:close()
    worker:wait()
  end,
  ids = function(c, path) assert(c:ids(path):next()) end,
  inspect = function(c, path)
    assert(c:lock(path):acquire())
    assert(c:inspect(path))
  end,
}

local CREATES = {
  plain = {}, sequential = { sequential = true }, ephemeral = { ephemeral = true }, container = { container = true },
  ttl = { ttl = DAY }, ["ttl-sequential"] = { ttl = DAY, sequential = true },
  acl = { acl = { zk.acl.world("ra") } },
}

--- Commits every kind of create between other operations, and then a transaction that fails after a create.
local function commit_all(owner, path, options)
  local transaction = owner:transaction():create(path, "old"):create(path .. "/deleted")
  for name, kind in pairs(CREATES) do
    transaction:create(path .. "/" .. name, name, kind)
  end
  assert(transaction:check(path):set(path, "new"):delete(path .. "/deleted"):commit(options))
  local failing = owner:transaction():create(path .. "/undone"):check(path .. "/missing")
  local _, message, code, index = failing:commit(options)
  assert.are.same({ "NONODE", 2 }, { code, index }, message)
end

--- Sends every kind of create, a set and a delete, each as a call of its own.
local function write_all(owner, path, repeatable)
  assert(owner:create(path, "old", { repeatable = repeatable }))
  for name, kind in pairs(CREATES) do
    local options = { repeatable = repeatable }
    for key, value in pairs(kind) do
      options[key] = value
    end
    assert(owner:create(path .. "/" .. name, name, options))
  end
  assert(owner:set(path, "new", { repeatable = repeatable }))
  assert(owner:delete(path .. "/plain", { repeatable = repeatable }))
end

--- The ways in which a program writes its own nodes. `path` is new, and its parent exists.
---@type table<string, fun(c: zklua.Client, path: string)>
workload.WRITES = {
  plain = function(c, path)
    write_all(c, path)
    assert(c:set_acl(path, { zk.acl.world("cdra") }))
    assert(c:update(path .. "/updated", function() return "updated" end, { create = true }))
  end,
  transaction = commit_all,
  repeatable = function(c, path)
    write_all(c, path, true)
    commit_all(c, path .. "/transaction", { repeatable = true })
  end,
  fenced = function(c, path)
    local held = assert(c:lock(path .. "-lock"):acquire())
    write_all(held, path)
    commit_all(held, path .. "/transaction")
  end,
}

---@class tests.Workplace
---@field c zklua.Client
---@field server tests.ApacheServer
---@field path string  a node with the child `a`
---@field run fun(...: string): string  runs zklua on the server, and returns its output

local function broken(command, take)
  ---@param place tests.Workplace
  return function(place)
    local holder = assert(zk.connect(place.server.connect_string))
    assert(take(holder, place.path .. "/held"))
    place.run(command, "--break", "--yes", place.path .. "/held")
    holder:close()
  end
end

local function runs(command, ...)
  local words = { ... }
  ---@param place tests.Workplace
  return function(place)
    local line = { command }
    for i, word in ipairs(words) do
      line[i + 1] = word:gsub("^PATH", place.path)
    end
    place.run((table.unpack or unpack)(line))
  end
end

--- By the command's name.
---@type table<string, fun(place: tests.Workplace)>
workload.COMMANDS = {
  create = function(place)
    for _, flag in ipairs({ "--parents", "--sequential", "--ephemeral", "--container", "--ttl=86400000" }) do
      place.run("create", flag, place.path .. "/new" .. flag:match("%-%a+"), "data")
    end
  end,
  set = runs("set", "PATH", "new"),
  delete = runs("delete", "PATH/a"),
  deleteall = runs("deleteall", "--yes", "PATH"),
  ensure = runs("ensure", "PATH/b/c"),
  setAcl = runs("setAcl", "-R", "--yes", "PATH", "world:anyone:cdrwa,ip:127.0.0.1:r"),
  setquota = runs("setquota", "-n", "100", "PATH"),
  delquota = function(place)
    place.run("setquota", "-b", "1000", place.path)
    place.run("delquota", place.path)
  end,
  cp = runs("cp", "PATH", "PATH-copy"),
  mirror = runs("mirror", "--yes", "PATH", "PATH-mirror"),
  load = function(place)
    local file = place.server.dir .. "/workload.dump"
    place.run("dump", "--yes", place.path, file)
    place.run("load", file, place.path .. "-loaded")
  end,
  restore = function(place)
    local zxid = ("0x%x"):format(assert(place.c:exists(place.path .. "/a")).czxid)
    assert(place.c:delete(place.path .. "/a"))
    place.run("restore", "--yes", place.path, "--at", zxid, "--data", place.server.dir .. "/data",
      "--to", place.server.connect_string)
    assert.is_truthy((place.c:exists(place.path .. "/a")))
  end,
  edit = function(place)
    place.run("edit", place.path)
    assert.are.equal("edited", (place.c:get(place.path)))
  end,
  lock = runs("lock", "PATH/lock", "--", "true"),
  semaphore = runs("semaphore", "PATH/semaphore", "2", "--", "true"),
  elect = runs("elect", "PATH/election", "--", "true"),
  once = runs("once", "PATH/once", "--", "true"),
  member = runs("member", "PATH/member", "data", "--", "true"),
  register = function(place)
    place.run("register", "web", "h:80", "--path", place.path, "--",
      program.zklua(), "-s", place.server.connect_string, "wait", place.path .. "/web/h:80")
  end,
  queue = function(place)
    place.run("queue", "put", place.path .. "/queue", "one", "two")
    place.run("queue", "take", place.path .. "/queue", "--", "true")
    assert(assert(place.c:queue(place.path .. "/queue"):take()):fail("on purpose"))
    place.run("queue", "retry", place.path .. "/queue")
  end,
  task = function(place)
    local tasks = place.c:tasks(place.path .. "/pool")
    place.run("task", "submit", place.path .. "/pool", "kind", "data")
    place.run("task", "remove", place.path .. "/pool", assert(tasks:list())[1].name)
  end,
  locks = broken("locks", function(c, path) return c:lock(path):acquire() end),
  elections = broken("elections", function(c, path) return c:election(path):latch() end),
  expire = function(place) -- Apache does not support it
    local victim = assert(zk.connect(place.server.connect_string))
    local result = program.run({ program.zklua(), "-s", place.server.connect_string, "expire", "--yes",
      victim:session().id })
    assert.are.equal(1, result.code, result.stderr)
    victim:close()
  end,
}

local function multi(...)
  local parts = {}
  for i, part in ipairs({ ... }) do
    parts[i] = frames.i32(part[1]) .. "\0" .. frames.i32(-1) .. part[2]
  end
  return table.concat(parts) .. frames.i32(-1) .. "\1" .. frames.i32(-1)
end

local NULL, ANY_VERSION = frames.i32(-1), frames.i32(-1)
local OPEN = frames.acl({ { perms = 31, scheme = "world", id = "anyone" } })

--- Requests as any client may send them, alone and in a multi: each way to create, and null data.
---@param path string  a node that exists
---@return { [1]: integer, [2]: string }[]  operation and record, in order
local function requests_below(path)
  local function create(op, name, flags)
    local ttl = op == 21 and frames.i64(DAY * 1000) or ""
    return { op, frames.string(path .. name) .. NULL .. OPEN .. frames.i32(flags) .. ttl }
  end
  local function versioned(op, name, middle)
    return { op, frames.string(path .. name) .. (middle or "") .. ANY_VERSION }
  end
  local function writes(top)
    return create(1, top, 0), create(1, top .. "/plain-", 3), create(15, top .. "/stat", 0),
      create(15, top .. "/stat-", 2), create(15, top .. "/ephemeral", 1), create(19, top .. "/container", 4),
      create(21, top .. "/ttl", 5), create(21, top .. "/ttl-", 6), versioned(5, top, frames.string("data")),
      versioned(5, top, NULL), versioned(2, top .. "/stat")
  end
  return {
    { 14, multi(versioned(13, ""), writes("/multi")) },
    { 14, multi(create(15, "/undone", 0), versioned(13, "/missing"), versioned(2, "/multi")) },
    { 14, multi() },
    versioned(2, "/missing"),
    versioned(7, "/multi", OPEN),
    writes("/alone"),
  }
end

--- Sends the requests of `requests_below` without zklua's client. They include a create2 in a multi.
---@param server tests.ApacheServer
---@param path string  a node that exists
function workload.send_requests(server, path)
  local connection = talk.open(server.port)
  connection:handshake()
  local requests = requests_below(path)
  requests[#requests + 1] = { -11, "" }
  for xid, request in ipairs(requests) do
    connection:send(xid, request[1], request[2])
    local _, code = connection:reply()
    local is_missing = request[1] == 2 and request[2]:find("/missing", 1, true)
    assert.are.equal(is_missing and -101 or 0, code, "request " .. xid)
  end
  connection:close()
end

--- Runs one entry of COMMANDS on a server, at the new node `path`.
---@param name string
---@param c zklua.Client
---@param server tests.ApacheServer
---@param path string
function workload.run_command(name, c, server, path)
  local function run(...)
    local result = program.run({ program.zklua(), "-s", server.connect_string, ... },
      { env = { VISUAL = false, EDITOR = "sed -i s/old/edited/" } })
    assert.are.equal(0, result.code, table.concat({ ... }, " ") .. ": " .. result.stderr)
    return result.stdout
  end
  assert(c:create(path, "old", { parents = true }))
  assert(c:create(path .. "/a", "child"))
  workload.COMMANDS[name]({ c = c, server = server, path = path, run = run })
end

--- Runs all of it on a server, below the new node `root`. Returns the client, whose ephemeral nodes still exist.
---@param server tests.ApacheServer
---@param root string
---@return zklua.Client
function workload.run(server, root)
  local c = assert(zk.connect(server.connect_string))
  assert(c:create(root, ""))
  workload.send_requests(server, root)
  for name, use in pairs(workload.RECIPES) do
    use(c, root .. "/recipes/" .. name)
  end
  for name, write in pairs(workload.WRITES) do
    write(c, root .. "/" .. name)
  end
  for name in pairs(workload.COMMANDS) do
    workload.run_command(name, c, server, root .. "/commands/" .. name)
  end
  -- A queue's consumer deletes its worker node after a second without work. The tree must not change after this call.
  for _, claims in ipairs({ "/recipes/queue-claims", "/commands/queue/queue-claims" }) do
    local deadline = zk.now() + 60
    while table.concat(c:children(root .. claims) or {}, " "):find("-worker", 1, true) do
      assert(zk.now() < deadline, "a worker is left in " .. claims)
      zk.sleep(0.05)
    end
  end
  return c
end

return workload
