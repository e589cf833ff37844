-- New data below a restricted root, and the folders beside it: recipes/restricted_root.lua and side_folders.lua.
local company = require("support.company")
local users = require("support.users")

describe("a restricted root", function()
  local us, zk = company.for_each(before_each, after_each)
  local ann, bob, stranger
  local known = users.for_each(us, before_each, function(...) ann, bob, stranger = ... end)
  local acl, acl_of, client = known.acl, known.acl_of, known.client

  local function create(path, text)
    assert(ann:create(path, "", { parents = true, acl = acl(text) }))
  end

  local function put(c) return c:queue("/r"):put("secret") end
  local function submit(c) return c:tasks("/r"):submit("job", "secret") end

  for _, case in ipairs({
    { "put", "/r", put },
    { "put_all", "/r", function(c) return c:queue("/r"):put_all({ "secret" }, { delay = 5 }) end },
    { "a put in kazoo's locking queue", "/r/entries",
      function(c) return c:queue("/r", { dialect = "kazoo-locking" }):put("secret") end },
    { "submit", "/r", submit },
    { "submit", "/r/Tasks", submit },
    { "append", "/r", function(c) return c:journal("/r"):append("secret") end },
  }) do
    local root, store = case[2], case[3]
    it(("refuses %s below %s without a default ACL"):format(case[1], root), function()
      create(root, "ann:cdrwa")
      for _, text in ipairs({ "ann:cdrwa", "ann:cdrwa,world:r", "ann:cdrwa,world:cw", "ann:cdrwa,host:cdrw" }) do
        assert(ann:set_acl(root, acl(text)))
        for _, c in ipairs({ ann, stranger }) do
          local _, message, code = store(c)
          assert.same({ "NOAUTH", {} }, { code, (ann:children(root)) })
          assert.matches(root .. " is restricted.*set ZKLUA_ACL .* or to open$", message)
        end
      end
      assert(store(client("ann", { acl = "open" })))
      assert(ann:set_acl(root, acl("ann:cdrwa,world:crw")) and store(ann))
    end)
  end

  it("allows c:create, and a task with an ACL of its own once Tasks exists", function()
    create("/r", "ann:cdrwa")
    assert.matches("is restricted", (select(2, ann:tasks("/r"):submit("job", "", { acl = "creator" }))))
    create("/r/Tasks", "ann:cdrwa")
    assert.equal("ann:cdrwa", acl_of("/r/Tasks/" .. assert(ann:tasks("/r"):submit("job", "", { acl = "creator" }))))
    assert.equal("open", acl_of((assert(ann:create("/r/Tasks/other")))))
  end)

  it("is checked once for each client, and overlapping puts keep their order", function()
    local c, proxy = us:proxied()
    assert(c:ensure("/r"))
    proxy:hold_reply("get_acl")
    local count, tasks = 0, {}
    local function put_next()
      count = count + 1
      return assert(c:queue("/r"):put(tostring(count)))
    end
    for i = 1, 5 do
      tasks[i] = zk.spawn(put_next)
    end
    us:eventually(function() return proxy.hits == 1 end)
    local leaver = zk.spawn(function() return c:queue("/r"):put("late", { timeout = 0.01 }) end)
    local code = select(4, leaver:wait())
    assert(code == "TIMEOUT" or code == "NOTCONNECTED", code) -- on a busy machine, its time can end before it waits
    proxy:resume()
    repeat -- these arrive before, with and after the reply
      tasks[#tasks + 1] = zk.spawn(put_next)
      zk.sleep(0)
    until tasks[1]:done()
    for i, task in ipairs(tasks) do
      assert.same({ true, ("/r/qn-%010d"):format(i - 1) }, { task:wait() })
    end
    assert.equal(1, select(2, proxy:take_counts()).get_acl)
  end)

  it("is checked although the first caller leaves, or the reply is lost", function()
    local c, proxy = us:proxied(known.options_of("ann"))
    create("/r", "ann:cdrwa")
    proxy:hold_reply("get_acl")
    local first, second = zk.spawn(put, c), zk.spawn(put, c)
    us:eventually(function() return proxy.hits == 1 end)
    first:cancel()
    proxy:cut()
    proxy:resume()
    assert.matches("is restricted", (select(3, second:wait())))
    assert.same({}, (ann:children("/r")))
  end)

  it("is checked again for a patient call, after a call with fail_fast has lost the connection", function()
    local c, proxy = us:proxied()
    proxy:hold_reply("get_acl")
    local hasty = zk.spawn(function() return c:queue("/r"):put("a", { fail_fast = true }) end)
    local patient = zk.spawn(put, c)
    us:eventually(function() return proxy.hits == 1 end)
    proxy:refuse(true)
    proxy:cut()
    assert.is_nil((select(2, hasty:wait())))
    proxy:resume()
    proxy:refuse(false)
    assert.same({ true, "/r/qn-0000000000" }, { patient:wait() })
  end)

  it("is checked for a put that begins between the reply and the puts that have waited for it", function()
    local server = assert(zk.server())
    finally(function() server:close() end)
    local c = assert(server:client())
    assert(c:ensure("/r"))
    local first, second = zk.spawn(put, c), nil
    zk.spawn(function()
      second = zk.spawn(function() return c:exists("/") and put(c) end) -- its reply follows that of the check
    end)
    assert.same({ "/r/qn-0000000000", "/r/qn-0000000001" }, { (select(2, first:wait())), (select(2, second:wait())) })
  end)

  describe("of a queue", function()
    local function fail(worker, text)
      assert(ann:create("/q/qn-", "secret", { sequential = true, acl = acl(text) }))
      return assert(worker:queue("/q"):take(30)):fail("no")
    end

    local function plant()
      return stranger:transaction():create("/q-failed/qn-99", "forged"):create("/q-failed/qn-99/reason", "no"):commit()
    end

    for _, exists in ipairs({ false, true }) do
      it("gives its ACL to the folder of dead letters, for all workers, if that " .. (exists and "is open" or "is new"),
        function()
          assert(not exists or stranger:create("/q-failed"))
          create("/q", "ann:cdrwa,bob:dr,cid:c,dan:r,world:r")
          assert(fail(ann, "ann:cdrwa") and fail(bob, "ann:cdrwa,bob:ra"))
          assert.equal("ann:cdrwa,bob:cdr,cid:c,dan:dr,world:r", acl_of("/q-failed"))
          assert.equal("NOAUTH", (select(3, plant())))
          assert(assert(ann:queue("/q"):failed())[2]:release())
        end)
    end

    it("names the folder of dead letters to a worker that was added to the queue, until another adds it", function()
      create("/q", "ann:cdrwa")
      assert(fail(ann, "ann:cdrwa") and ann:set_acl("/q", acl("ann:cdrwa,bob:cdrwa")))
      assert.matches("^NOAUTH: .*change that of /q%-failed too$", (select(2, fail(bob, "bob:cdrwa"))))
      assert(fail(ann, "ann:cdrwa"))
      assert.equal("ann:cdrwa,bob:cdrwa", acl_of("/q-failed"))
    end)

    it("lets a worker that cannot read its ACL fail an item, with a warning about the open folder", function()
      create("/q", "ann:cdrwa,bob:dr")
      assert(fail(bob, "ann:cdrwa,bob:ra"))
      assert.same({ "open", 1 }, { acl_of("/q-failed"), #known.warned() })
      assert.matches("^/q%-failed is created open, .*permission a on /q; .*setAcl", known.warned()[1])
    end)

    for _, text in ipairs({ "host:cdrwa", "eve:cdrwa,world:dr", "world:dr", "ann:cdr,world:a" }) do
      it("gets no dead letter back from a folder that a stranger has created, with " .. text, function()
        create("/q", "ann:cdrwa")
        assert(stranger:create("/q-failed") and plant() and stranger:set_acl("/q-failed", acl(text)))
        for _, c in ipairs({ ann, client("ann", { acl = "creator" }) }) do
          assert.matches("may be forged", (select(2, assert(c:queue("/q"):failed())[1]:release())))
        end
      end)
    end

    for name, prepare in pairs({
      ["had dead letters before"] = function()
        assert(stranger:create("/q-failed") and plant() and fail(ann, "ann:ra"))
      end,
      ["is new, but the worker cannot read the queue's ACL"] = function() assert(fail(bob, "bob:ra") and plant()) end,
    }) do
      it("gets no dead letter back from an open folder that " .. name, function()
        create("/q", "ann:cdrwa,bob:dr")
        prepare()
        local forged = assert(ann:queue("/q"):failed())[2]
        assert.same({ "forged", "open" }, { forged.data, acl_of("/q-failed") })
        assert.matches("^NOAUTH: the ACL of /q%-failed is not limited to the users of /q, .*setAcl$",
          (select(2, forged:release())))
        assert.equal(0, ann:queue("/q"):size())
        assert(ann:set_acl("/q-failed", "creator") and forged:release())
      end)
    end
  end)

  describe("of a pool", function()
    local function work(c)
      local pool = c:tasks("/r")
      zk.spawn(pool.work, pool, { id = c == bob and "bob" or "ann", tries = 1, settle = 0,
        handlers = { job = function() return "done" end } })
      us:eventually(function() return ann:exists(c == bob and "/r/Workers/bob" or "/r/Workers/ann") end)
      return pool
    end

    it("gives the ACL of Tasks to Status and Failed, also if they are open", function()
      create("/r/Tasks", "ann:cdrwa,bob:dr,cid:cr,dan:r")
      assert(stranger:ensure("/r/Status/old"))
      work(ann):close()
      local text = "ann:cdrwa,bob:cdr,cid:cdr,dan:r"
      assert.same({ text, text }, { acl_of("/r/Status"), acl_of("/r/Failed") })
    end)

    it("gives it to them at the first restricted task, if the worker has started earlier", function()
      local pool = work(ann)
      assert(ann:set_acl("/r/Tasks", "creator"))
      assert(pool:result(assert(pool:submit("job", "", { acl = "creator" })), 30) and pool:close())
      assert.same({ "ann:cdrwa", "ann:cdrwa" }, { acl_of("/r/Status"), acl_of("/r/Failed") })
    end)

    it("gets no open folders from a worker that starts first, or that cannot read the ACL of Tasks", function()
      create("/r", "ann:cdrwa,bob:cdrw")
      local first = work(bob)
      assert.is_false(ann:exists("/r/Tasks"))
      create("/r/Tasks", "ann:cdrwa,bob:cdrw,cid:c")
      local name = assert(ann:tasks("/r"):submit("job", "", { acl = acl("ann:cdrwa,bob:cdrwa") }))
      assert.matches("ACL of /r/Tasks, .*permission a", us:eventually(function() return known.warned()[1] end))
      assert.is_false(ann:exists("/r/Status"))
      local second = work(ann)
      assert.same({ "done", "ann:cdrwa,bob:cdrw,cid:c" }, { second:result(name, 30), acl_of("/r/Status") })
      assert(first:close() and second:close())
    end)

    it("gets open folders for an open task from a worker that cannot read the ACL of Tasks", function()
      create("/r/Tasks", "ann:cdrwa,bob:cdrw")
      local pool = work(bob)
      assert(pool:result(assert(ann:tasks("/r"):submit("job", "", { acl = "open" })), 30) and pool:close())
      assert.same({ "open", "open" }, { acl_of("/r/Status"), acl_of("/r/Failed") })
    end)

    it("gets no task back from an open Failed", function()
      create("/r/Tasks", "ann:cdrwa")
      assert(stranger:ensure("/r/Failed/forged") and stranger:ensure("/r/Status/forged"))
      work(ann):close()
      assert.matches("/r/Failed is not limited", (select(2, ann:tasks("/r"):retry("forged"))))
      assert.same({}, (ann:children("/r/Tasks")))
    end)
  end)

  it("of a journal's readers shows a position that the client may not read as false", function()
    create("/r-readers/audit", "ann:cdrwa")
    assert.same({ audit = false }, stranger:journal("/r"):readers())
  end)
end)
