-- The public building blocks of recipes. tests/sim/examples.lua runs them under simulated faults.
local patience = require("support.patience")
local zk = require("zklua")

describe("a protected node", function()
  local function spec(name, body)
    it(name, patience.test(function()
      local server = zk.server()
      body(assert(server:client({ id = "ann" })), assert(server:client({ id = "bob" })), server)
    end))
  end

  local function code_of(result, _, code)
    assert.is_nil(result)
    return code
  end

  -- Starts `node:wait_for(name)` in a task, and returns once its watch is set.
  local function waiting(c, node, name)
    local task = zk.spawn(node.wait_for, node, name)
    patience.until_quiet(c)
    assert.is_false(task:done())
    return task
  end

  spec("is ephemeral, has Curator's name, and contains its data or the client's id", function(ann)
    local node = assert(ann:create_protected("/a/b/lock-", { timeout = 30 }))
    assert.matches("^/a/b/_c_%x+%-%x+%-%x+%-%x+%-%x+%-lock%-0000000000$", node.path)
    assert.equal("/a/b/" .. node.name, node.path)
    local data, stat = ann:get(node.path)
    assert.same({ "ann", ann:session().id }, { data, stat.ephemeral_owner })
    assert.equal("x", (ann:get(assert(ann:create_protected("/", "x")).path)))
    assert.equal("protected node " .. node.path, tostring(node))
  end)

  for _, fault in ipairs({ "drop_reply", "drop_request" }) do
    spec("exists once after " .. fault, function(ann, bob, server)
      assert(bob:ensure("/a"))
      server[fault](server, ann)
      local node = assert(ann:create_protected("/a/n-"))
      assert.same({ node.name }, (bob:children("/a")))
      server[fault](server, ann)
      assert.same({}, (node:predecessors()))
    end)
  end

  spec("deletes a late duplicate of itself instead of listing it", function(ann)
    local node = assert(ann:create_protected("/a/n-"))
    assert(ann:create(node.path:sub(1, -11), "", { ephemeral = true, sequential = true }))
    assert.same({}, (node:predecessors()))
    assert.same({ node.name }, (ann:children("/a")))
  end)

  spec("lists earlier sequential siblings by number, whatever their prefix", function(ann, bob)
    assert(bob:create("/a/z-", "", { sequential = true, parents = true }))
    assert(bob:create("/a/plain"))
    local first = assert(bob:create_protected("/a/write-"))
    local node = assert(ann:create_protected("/a/read-"))
    assert(bob:create_protected("/a/read-"))
    assert.same({ "z-0000000000", first.name }, (node:predecessors()))
  end)

  spec("waits for a deletion, through a change of data and a broken connection", function(ann, bob, server)
    local first = assert(bob:create_protected("/a/n-"))
    local task = waiting(ann, assert(ann:create_protected("/a/n-")), first.name)
    assert(bob:set(first.path, "changed"))
    server:cut(ann)
    patience.until_quiet(ann)
    assert.is_false(task:done())
    assert(first:delete())
    assert.same({ true, true }, { task:wait() })
  end)

  spec("keeps its position after a timeout or cancellation", function(ann, bob)
    local first, node = assert(bob:create_protected("/a/n-")), assert(ann:create_protected("/a/n-"))
    assert.equal("TIMEOUT", code_of(node:wait_for(first.name, 0)))
    local task = waiting(ann, node, first.name)
    task:cancel()
    task:wait()
    assert.same({ first.name }, (node:predecessors()))
  end)

  spec("fails for good when its session expires", function(ann, bob, server)
    local first, node = assert(bob:create_protected("/a/n-")), assert(ann:create_protected("/a/n-"))
    local task = waiting(ann, node, first.name)
    server:expire(ann)
    assert.equal("SESSIONEXPIRED", code_of(select(2, task:wait())))
    patience.eventually(zk, function() return ann:exists("/") end)
    assert.equal("SESSIONEXPIRED", code_of(node:predecessors()))
    assert.equal("LOST", code_of(node:hold():create("/late")))
    assert.is_true(node:delete())
  end)

  spec("is LOST when another client deletes it", function(ann, bob)
    local node = assert(ann:create_protected("/a/n-"))
    local held = node:hold()
    assert(bob:delete(node.path))
    assert(held.lost:wait())
    assert.equal("LOST", code_of(node:predecessors()))
    assert.equal("LOST", code_of(held:create("/late")))
  end)

  spec("is held once, with its czxid as the token, until either object ends it", function(ann)
    for _, finish in ipairs({ function(node) return node:delete() end, function(_, held) return held:release() end }) do
      local node = assert(ann:create_protected("/a/n-"))
      local held = node:hold()
      assert.equal(held, node:hold())
      assert.equal(ann:exists(node.path).czxid, held.token)
      assert.is_true(finish(node, held))
      assert.same({ false, false, true }, { held:valid(), (ann:exists(node.path)), node:delete() })
      assert.equal("LOST", code_of(node:predecessors()))
      assert.error_matches(function() node:hold() end, "already deleted")
    end
  end)

  spec("uses the paths of a view", function(ann, bob)
    local view = ann:at("/app")
    local first, node = assert(bob:create_protected("/app/n-")), assert(view:create_protected("/n-"))
    assert.equal("/" .. node.name, node.path)
    assert.same({ first.name }, (node:predecessors()))
    local task = waiting(ann, node, first.name)
    assert(first:delete())
    assert.same({ true, true }, { task:wait() })
    assert(node:hold():create("/proof"))
    assert(node:delete())
    assert.same({ "proof" }, (bob:children("/app")))
  end)

  spec("shares a wait queue with c:lock if it is named lock-", function(ann, bob)
    local node = assert(ann:create_protected("/a/lock-"))
    assert.matches("held by ann", select(2, bob:lock("/a"):try()), 1, true)
    assert(node:delete())
    assert(bob:lock("/a"):try())
    assert.equal(1, #assert(ann:create_protected("/a/lock-")):predecessors())
  end)

  spec("rejects invalid arguments at the caller's line", function(ann)
    local node, later = assert(ann:create_protected("/a/n-")), assert(ann:create_protected("/a/n-"))
    for _, case in ipairs({
      { "must start with", function() ann:create_protected("n-") end },
      { "data", function() ann:create_protected("/a/n-", 1) end },
      { "ephemeral", function() ann:create_protected("/a/n-", { ephemeral = false }) end },
      { "colon", function() ann.create_protected("/a/n-") end },
      { "colon", function() node.predecessors() end },
      { "wait", function() node:predecessors({ wait = 1 }) end },
      { "name", function() node:wait_for(nil) end },
      { "not a predecessor", function() node:wait_for(node.name) end },
      { "not a predecessor", function() node:wait_for(later.name) end },
      { "not a predecessor", function() later:wait_for(node.path) end },
    }) do
      assert.matches("create_protected_spec.lua:%d+: .*" .. case[1], select(2, pcall(case[2])))
    end
  end)
end)

describe("node:hold", function()
  -- Calls body(node, ann, bob, server, zk) in virtual time. The node is ann's, whose timeout is 2 s.
  local function spec(name, body)
    it(name, function()
      local world, _, start = require("support.world")()
      local process = start("test", function(own)
        local server = own.server()
        local ann = assert(server:client({ timeout = 2, session_timeout = 30, log = function() end }))
        body(assert(ann:create_protected("/a/n-")), ann, assert(server:client()), server, own)
      end)
      world:run(100)
      assert.equal(0, process.status, process.failure)
    end)
  end

  local function assert_never_starts(held)
    assert.equal("LOST", select(3, held:with(function() error("the work has started") end)))
  end

  local function assert_lost(held)
    assert.same({ false, true }, { held:valid(), held.lost:is_set() })
    assert_never_starts(held)
  end

  for name, prepare in pairs({
    ["was deleted"] = function(node, _, bob) assert(bob:delete(node.path)) end,
    ["was deleted with its parent"] = function(node, _, bob) assert(bob:delete(node.path) and bob:delete("/a")) end,
    ["was replaced by another session's"] = function(node, _, bob)
      assert(bob:delete(node.path) and bob:create(node.path, "", { ephemeral = true }))
    end,
    ["was deleted, and the first reply is lost"] = function(node, ann, bob, server)
      assert(bob:delete(node.path))
      server:drop_reply(ann)
    end,
    ["was deleted after its listing"] = function(node, _, bob)
      assert(node:predecessors() and bob:delete(node.path))
    end,
    ["was listed by another task, and then deleted"] = function(node, _, bob, _, own)
      assert(own.spawn(node.predecessors, node):wait() and bob:delete(node.path))
    end,
    ["has expired with its session"] = function(_, ann, _, server) server:expire(ann) end,
  }) do
    spec("is lost if the node " .. name, function(node, ...)
      prepare(node, ...)
      local held = node:hold()
      assert.equal(held, node:hold())
      assert_lost(held)
    end)
  end

  spec("reads the node after a wait that zklua does not see, such as ngx.sleep", function(node, _, bob, _, own)
    own.spawn(function() return own.sleep(1) and bob:delete(node.path) end)
    assert(node:predecessors())
    own.runtime.scheduler.sleep(2)
    assert_lost(node:hold())
  end)

  spec("is lost for a second task that calls it during the read", function(node, _, bob, _, own)
    assert(bob:delete(node.path))
    local first = own.spawn(node.hold, node)
    assert_lost(select(2, own.spawn(node.hold, node):wait()))
    assert(first:wait())
  end)

  spec("does not take a refused read for an answer", function(node, ann, bob)
    assert(bob:delete(node.path))
    function ann.get()
      ann.get = nil
      return nil, "THROTTLEDOP", "THROTTLEDOP"
    end
    assert_lost(node:hold())
  end)

  spec("does not wait for a connection with fail_fast", function(_, _, _, server, own)
    local node = assert(assert(server:client({ fail_fast = true, log = function() end })):create_protected("/a/n-"))
    server:stop()
    assert(own.sleep(0.1))
    local began = own.now()
    node:hold()
    assert.equal(began, own.now())
  end)

  spec("sends no request directly after a listing", function(node, _, _, server, own)
    assert(node:predecessors())
    server:stop()
    local began = own.now()
    assert.is_true(node:hold():with(function() assert.equal(began, own.now()) end))
  end)

  spec("reads the node once, for the check and the watch", function(node, ann, bob, _, own)
    local before = ann:metrics().frames_out
    local held = node:hold()
    assert(own.sleep(1) and node:hold():valid())
    assert.equal(before + 1, ann:metrics().frames_out)
    assert(bob:delete(node.path) and held.lost:wait(1))
  end)

  spec("needs no permission to read the node", function(node, _, bob, _, own)
    assert(bob:set_acl(node.path, { own.acl.world("wa") }))
    assert.same({ true, 1 }, { node:hold():with(function() return 1 end) })
  end)

  for name, hold in pairs({
    ["where it cannot wait"] = function(node) return coroutine.wrap(node.hold)(node) end,
    ["after a timeout of its task"] = function(node, _, own)
      local held
      own.timeout(0, function() held = node:hold() end)
      return held
    end,
    ["in an outage"] = function(node, server, own)
      server:stop()
      local began, held = own.now(), node:hold()
      assert.near(2, own.now() - began, 0.01)
      own.spawn(function() return own.sleep(3) and server:start() end)
      return held
    end,
  }) do
    spec("returns a hold " .. name .. ", whose work starts if the node exists", function(node, _, _, server, own)
      assert.same({ true, 1 }, { hold(node, server, own):with(function() return 1 end) })
    end)

    spec("returns a hold " .. name .. ", whose work needs the node", function(node, _, bob, server, own)
      assert(bob:delete(node.path))
      assert_never_starts(hold(node, server, own))
    end)
  end

  spec("lets held:with give up on a node that it cannot read, and deletes that", function(node, ann, _, server, own)
    server:stop()
    assert.equal("TIMEOUT", select(3, node:hold():with({ wait = 1 }, error)))
    server:start()
    assert(own.sleep(5))
    assert.is_false(ann:exists(node.path))
  end)

  spec("starts no work if the session ends before the node is read", function(node, _, _, server)
    server:stop()
    assert_never_starts(node:hold())
  end)
end)
