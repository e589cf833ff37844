-- Who is there. tests/lua/recipes/member_spec.lua has what one member does.
local zk = require("zklua")

-- A periodic recheck within a wait would hide a lost watch event. busted loads the module anew for each file.
require("zklua.client.mirror.recheck").INTERVAL = 3600

describe("a group", function()
  local function it_waits(name, fn)
    it(name, zk.test(function()
      local server = zk.server()
      local c = assert(server:client())
      fn(server, c, c:group("/app/group"))
    end))
  end

  local function names_of(list)
    local names = {}
    for i, member in ipairs(list) do
      names[i] = member.name .. "=" .. member.data
    end
    return table.concat(names, " ")
  end

  it_waits("lists who is there, and nothing else", function(server, c, group)
    assert.same({}, group:members())
    local ann = assert(group:join("ann", "10.0.0.7"))
    assert(server:client():group("/app/group"):join("bob"))
    assert(c:create("/app/group/settings", "no member"))
    local list = assert(group:members())
    assert.equal("ann=10.0.0.7 bob=", names_of(list))
    assert.equal("/app/group/ann", list[1].path)
    assert.equal(assert(c:exists("/app/group/ann")).ctime / 1000, list[1].since)
    assert(ann:close())
    assert.equal("bob=", names_of(group:members()))
    assert.equal("NODEEXISTS", select(3, group:join("bob", "", 0)))
  end)

  it_waits("gives lists that are independent of each other", function(_, _, group)
    assert(group:join("bob", "b"))
    assert(group:join("eve", "e"))
    local changes = group:changes()
    local first = assert(changes:next())
    local ann = assert(group:join("ann", "a"))
    local second = assert(changes:next())
    second[2].data, second[2].name, second[2].extra, second[3] = "modified", "zed", true, nil
    assert(ann:close())
    assert.same(assert(group:members()), assert(changes:next()))
    assert.equal("bob=b eve=e", names_of(first))
  end)

  it_waits("is up to date after more changes than are remembered", function(_, c, group)
    local ann = assert(group:join("ann"))
    local changes = group:changes()
    assert.equal("ann=", names_of(assert(changes:next())))
    for round = 1, 11 do
      for _, operation in ipairs({ "create", "delete" }) do
        local transaction = c:transaction()
        for i = 1, 100 do
          transaction[operation](transaction, ("/app/group/%d-%d"):format(round, i))
        end
        assert(transaction:commit())
        while changes._cache._state.count ~= (operation == "create" and 102 or 2) do
          zk.sleep(0.001)
        end
      end
    end
    assert(group:join("bob"))
    assert(ann:close())
    assert.is_true(changes:each(function(list) return names_of(list) == "bob=" or nil end))
  end)

  it_waits("tells of each change, and of the last state always", function(server, c, group)
    local seen, task = {}, nil
    task = zk.spawn(function()
      return group:changes():each(function(list)
        seen[#seen + 1] = names_of(list)
        return seen[#seen]:find("end=", 1, true) and "done" or nil
      end)
    end)
    local other = assert(server:client()):group("/app/group")
    local function step(fn, ...)
      local result = assert(fn(...))
      assert(zk.sleep(0.02))
      return result
    end
    assert(zk.sleep(0.02))
    local ann = step(other.join, other, "ann", "1")
    step(c.create, c, "/app/group/settings", "no member")
    step(c.set, c, "/app/group", "of the group itself")
    step(ann.set, ann, "2")
    step(other.join, other, "bob", "")
    step(ann.close, ann)
    step(other.join, other, "end")
    assert.same({ true, "done" }, { task:wait(25) })
    assert.same({ "", "ann=1", "ann=2", "ann=2 bob=", "bob=", "bob= end=" }, seen)
    assert(zk.sleep(0.02))
    assert.equal(0, c:present_session().core:info().watches)
  end)

  it_waits("waits for so many", function(server, _, group)
    assert.equal("", names_of(assert(group:wait(0, 0))))
    local task = zk.spawn(group.wait, group, 3)
    local clients = {}
    for i = 1, 3 do
      assert(zk.sleep(0.01))
      assert.is_false(task:done())
      clients[i] = assert(server:client())
      assert(clients[i]:group("/app/group"):join("member-" .. i))
    end
    assert.equal("member-1= member-2= member-3=", names_of(select(2, task:wait(25))))
    assert.equal(3, #assert(group:wait(2, 0)))
    local list, message, code = group:wait(4, 0.01)
    assert.same({ nil, "TIMEOUT: only 3 of 4 members of group /app/group are present", "TIMEOUT" },
      { list, message, code })
  end)

  it_waits("is followed over a new session, on which its own members come again", function(server, c, group)
    local member = assert(group:join("ann", "1"))
    local changes = group:changes()
    assert.equal("ann=1", names_of(assert(changes:next(25))))
    server:expire(c)
    repeat
      local list = assert(changes:next(25))
    until names_of(list) == "ann=1"
    assert.equal("ann=1", names_of(assert(group:members())))
    assert(member:close())
    assert.equal("", names_of(assert(changes:next(25))))
    local waiting = zk.spawn(changes.next, changes)
    assert(zk.sleep(0.01))
    changes:close()
    assert.equal("CLOSED", select(4, waiting:wait(25)))
  end)

  it_waits("leaves nothing when a wait is cancelled", function(_, c, group)
    local task = zk.spawn(group.wait, group, 1)
    assert(zk.sleep(0.02))
    task:cancel()
    assert.equal("CANCELLED", select(3, task:wait(25)))
    assert(zk.sleep(0.02))
    assert.equal(0, c:present_session().core:info().watches)
  end)

  it_waits("blames the line that uses it wrongly", function(_, _, group)
    for message, wrong in pairs({
      ['name must not contain "/": "a/b"'] = function() group:join("a/b") end,
      ["name must be a string, not nil"] = function() group:join() end,
      ["data must be a string, not a number"] = function() group:join("a", 5) end,
      ["count must be a non-negative integer, not nil"] = function() group:wait() end,
    }) do
      local ok, raised = pcall(wrong)
      assert.is_false(ok)
      assert.matches("group_spec.lua:%d+: ", raised)
      assert.truthy(raised:find(message, 1, true), raised)
    end
  end)

  it_waits("says of which node it may not know", function(server, c)
    assert(c:add_auth("digest", "ann:secret"))
    assert(c:create("/app/group", "", { acl = "creator", parents = true }))
    local list, message, code = assert(server:client()):group("/app/group"):wait(1, 5)
    assert.same({ nil, "NOAUTH" }, { list, code })
    assert.matches("permission denied for /app/group ", message, 1, true)
  end)
end)
