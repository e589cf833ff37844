-- Calls, recipes and commands where the replies of ClickHouse Keeper differ from ZooKeeper's (support/old_keeper.lua).
local apache = require("support.apache")
local cases = require("interop.old_servers.recipe_cases")
local old_server = require("support.old_server")
local patience = require("support.patience")
local program = require("support.program")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local eventually, result = cases.eventually, cases.result
local FIRST = "0000000000"

describe("on an imitation of ClickHouse Keeper #once", function()
  local server, root, c, writer

  local function connect(options)
    options.log = function() end
    return assert(zk.connect(server.connect_string .. root, options))
  end

  lazy_setup(function() server = old_server.start("keeper") end)
  lazy_teardown(function() server:stop() end)

  before_each(function()
    root = apache.fresh_path()
    c, writer = connect({ session_timeout = 40 }), connect({ session_timeout = 40 })
    assert(c:ensure("/"))
  end)

  after_each(function()
    local expiries = c:metrics().expiries
    c:close()
    writer:close()
    assert.equal(0, expiries)
  end)

  -- Returns the events of a stream up to now, as "type path; type path".
  local function events(stream)
    patience.until_quiet(c)
    local list = {}
    for event in function() return (stream:next(0)) end do
      list[#list + 1] = event.type .. " " .. event.path
    end
    return table.concat(list, "; ")
  end

  local function run_at(servers, stdin, ...)
    local done = program.start({ program.zklua(), "-s", servers, ... }, { stdin = stdin }):finish()
    assert.equal(0, done.code, done.stderr)
    return done.stdout
  end

  local function run(...)
    return run_at(server.connect_string .. root, ...)
  end

  local function write_often(path)
    local transaction = writer:transaction()
    for _ = 1, 100 do
      transaction:set(path, "x")
    end
    assert(transaction:commit())
  end

  it("a session timeout below 10 s is raised, and a lock is valid for that long", function()
    local short = connect({ session_timeout = 0.4 })
    finally(function() short:close() end)
    assert.equal(10, short:session().timeout)
    local held = assert(short:lock("/l"):acquire())
    zk.sleep(0.5)
    assert.is_true(held:valid())
  end)

  describe("a multiRead", function()
    it("reports each missing node, in any position", function()
      assert(writer:create("/a", "1"))
      local parts = assert(c:read_many({ { "get", "/x" }, { "get", "/a" }, { "children", "/y" }, { "children", "/" },
        { "get", "/z" } }))
      assert.same({ "NONODE", "1", "NONODE", "a", "NONODE" },
        { parts[1].code, parts[2].data, parts[3].code, parts[4].children[1], parts[5].code })
      assert.equal("NONODE", assert(c:listings({ "/x", "/" }, c:limits()))[1].code)
    end)

    it("reports a forbidden node, and reads the others", function()
      assert(writer:create("/secret", "", { acl = zk.acl.digest("ann", "secret") }))
      local parts = assert(c:read_many({ { "get", "/secret" }, { "children", "/" } }))
      assert.same({ "NOAUTH", "secret" }, { parts[1].code, parts[2].children[1] })
      parts = assert(c:listings({ "/secret", "/" }, c:limits()))
      assert.same({ "NOAUTH", "secret" }, { parts[1].code, parts[2].listing:names()[1] })
    end)
  end)

  describe("a sequential create", function()
    it("fires a one-shot watch on its name, also below parents that are still missing", function()
      local path, seen = "/a/b/n-0000000001", {}
      assert.is_false(c:exists(path, { watch = function(event) seen[#seen + 1] = event.type .. " " .. event.path end }))
      for _, step in ipairs({ { "/a" }, { "/a/b" }, { "/a/b/n-", { sequential = true } } }) do
        assert(writer:create(step[1], "", step[2]))
        patience.until_quiet(c)
      end
      assert.same({}, seen)
      assert.equal(path, (writer:create("/a/b/n-", "", { sequential = true })))
      eventually(function() return seen[1] end)
      assert(writer:set(path, "1"))
      patience.until_quiet(c)
      assert.same({ "created " .. path }, seen)
      assert.equal(0, c:present_session().core:info().watches)
    end)

    it("is not waited for after the watch has been removed or has fired", function()
      for i, finish in ipairs({ c.unwatch, function(_, path) writer:create(path) end }) do
        local path, event = "/plain" .. i .. FIRST, zk.event()
        assert.is_false(c:exists(path, { watch = event }))
        finish(c, path, event)
        patience.until_quiet(c)
        assert.equal(0, c:present_session().core:info().watches)
      end
    end)

    it("reaches a stream and a live value of its name", function()
      local stream, live = assert(c:watch("/n-" .. FIRST)), assert(c:live("/n-" .. FIRST))
      assert(writer:create("/n-", "1", { sequential = true }))
      assert.equal("created /n-" .. FIRST, events(stream))
      eventually(function() return live.data == "1" end)
    end)

    it("is not reported as the creation of its prefix", function()
      assert(writer:create("/w/job/old", "", { parents = true }))
      local tree, missing = assert(c:watch("/w", { recursive = true })), assert(c:watch("/w/n-"))
      assert(writer:create("/w/job", "", { sequential = true }))
      assert.equal("created /w/job0000000001", events(tree))
      assert(writer:set("/w/job", "1"))
      assert.equal("changed /w/job", events(tree))
      assert(writer:create("/w/n-", "", { sequential = true }))
      assert.equal("gap /w/n-", events(missing)) -- the node may also have come and gone
      assert(writer:create("/w/n-"))
      assert.equal("created /w/n-", events(missing))
    end)

    it("ends the wait for a countdown before its periodic check", function()
      local waiter = zk.spawn(function() return c:countdown("/c", { count = 2 }):wait({ wait = 9 }) end)
      for _, name in ipairs({ "a", "b" }) do
        patience.until_quiet(c)
        assert(writer:countdown("/c", { count = 2 }):report(name))
      end
      assert.is_true((result(waiter)))
    end)
  end)

  describe("the empty ACL of an open node", function()
    it("reads as the open ACL", function()
      assert.same({ { perms = 31, scheme = "world", id = "anyone" } }, (c:get_acl("/")))
      assert(c:set_acl("/", (c:get_acl("/"))))
    end)

    it("is dumped, loaded, copied and compared as on ZooKeeper", function()
      assert(writer:create("/app/a", "1", { parents = true }))
      local dump = run(nil, "dump", "/app")
      assert.not_matches("acl", dump)
      run(dump, "load", "-", "/loaded")
      run(dump:gsub('{"data"', '{"acl":[],"data"'), "load", "-", "/from-0.4")
      run(nil, "cp", "/app", "/copied")
      for _, path in ipairs({ "/loaded", "/from-0.4", "/copied" }) do
        assert.equal("", run(nil, "diff", path, server.backend.connect_string .. root .. "/app"))
      end
    end)
  end)

  describe("a write to a child", function()
    before_each(function()
      assert(writer:create("/w/a", "", { parents = true }))
    end)

    for _, recursive in ipairs({ true, false }) do
      it("adds no event to a " .. (recursive and "recursive" or "plain") .. " watch, and hides no gap", function()
        local stream = assert(c:watch("/w", { recursive = recursive }))
        for i, step in ipairs({ { "create", "created" }, { "delete", "deleted" } }) do
          assert(writer:set("/w/a", tostring(i)))
          assert.equal(recursive and "changed /w/a" or "", events(stream))
          assert(writer[step[1]](writer, "/w/b"))
          assert.equal(recursive and step[2] .. " /w/b" or "children /w", events(stream))
        end
        assert(writer:transaction():create("/w/c"):set("/w/a", "3"):commit())
        assert.not_matches("gap", events(stream))
        assert(writer:transaction():create("/w/brief"):delete("/w/brief"):commit())
        assert.equal(recursive and "gap /w" or "children /w; children /w", events(stream))
        assert(writer:transaction():create("/w/d"):create("/w/e"):create("/w/f"):commit())
        assert.equal(recursive and "created /w/d; created /w/e; created /w/f" or "children /w; children /w; gap /w",
          events(stream))
      end)
    end

    it("does not hide a child that came and went beside one that stays", function()
      local stream = assert(c:watch("/w", { recursive = true }))
      assert(writer:transaction():set("/w/a", "1"):create("/w/brief"):delete("/w/brief"):create("/w/b"):commit())
      assert.equal("gap /w", assert(events(stream):match("gap.*")))
    end)

    it("does not turn a numbered note beside a lock into a contender", function()
      assert(writer:create("/l/note-0000000020", "", { parents = true }))
      write_often("/l/note-0000000020")
      local held = assert(writer:lock("/l"):acquire())
      local waiter = zk.spawn(function() return c:lock("/l"):acquire({ wait = 20 }) end)
      patience.until_quiet(c)
      assert(held:release())
      assert(result(waiter))
    end)

    it("does not count as a sequence number in a dump or a copy", function()
      assert(writer:create("/w/n-", "", { sequential = true }))
      write_often("/w/a")
      assert.not_matches("sequence", run(nil, "dump", "/w"))
      run(nil, "cp", "/w", server.backend.connect_string .. root .. "/copy")
      assert.equal("/copy/n-0000000002", (c:create("/copy/n-", "", { sequential = true })))
    end)

    it("does not keep a copy from raising the counter of its target", function()
      write_often("/w/a")
      assert(writer:create("/source/n-0000000020", "", { parents = true }))
      run(nil, "cp", "--overwrite", "--yes", "/source", "/w")
      assert.same({ "a", "n-0000000020" }, (c:children("/w")))
      assert.equal("/w/n-0000000021", (c:create("/w/n-", "", { sequential = true })))
    end)
  end)

  it("a queue reads the server's time without /zookeeper, even before its chroot exists", function()
    local fresh = assert(zk.connect(server.connect_string .. root .. "/missing"))
    finally(function() fresh:close() end)
    assert(fresh:queue("/q"):put("late", { delay = 0.01 }))
    assert.equal("late", assert(fresh:queue("/q"):take(60)).data)
    assert.not_matches("zklua", table.concat(fresh:children("/"), " "))
  end)

  it("a dump of the root leaves out Keeper's own nodes", function()
    local backend = zkserver.start()
    local empty = old_server.start("keeper", backend)
    finally(function()
      empty:stop()
      backend:stop()
    end)
    local dump = run_at(empty.connect_string, nil, "dump", "/")
    assert.not_matches("keeper", dump)
    run_at(empty.connect_string, dump, "load", "-", "/")
  end)
end)
