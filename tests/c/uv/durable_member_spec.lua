--- What a member asks of its disk, through the driver's threads, and the results that it gets.
--- durable_order_member_spec.lua checks the order of the writes.
local apache = require("support.apache")
local files = require("c.store.files")
local testing = require("zklua_testing")
local uv = require("luv")

local EPOCH = 4294967296

describe("the disk of a member", function()
  local directory, opened

  before_each(function()
    directory = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-member-XXXXXX"))
    opened = testing.durable.open(directory)
  end)

  after_each(function()
    assert.is_true((opened:close() or 0) == 0) -- a spec may have closed it
    os.execute("rm -rf '" .. directory .. "'")
  end)

  -- Nodes of a leader's transactions.
  local function learn(first, last, data)
    for zxid = first, last do
      assert.are.equal(0, opened:learn(files.create(zxid, ("/n%d"):format(zxid), data or "data")))
    end
  end

  local function run(kind, ...)
    if kind then
      opened:ask(kind, ...)
    end
    local done = assert(opened:run())
    for name, value in pairs(done) do
      done[name] = name == "digest" and value or tonumber(value)
    end
    return done
  end

  local function names()
    local list = {}
    for name in uv.fs_scandir_next, uv.fs_scandir(directory .. "/version-2") do
      if name:find("^%a+%.%x+$") then
        list[#list + 1] = name
      end
    end
    table.sort(list)
    return list
  end

  -- What a start finds there by now.
  local function on_disk()
    local copy = directory .. "/copy"
    assert(os.execute(("mkdir '%s' && cp -r '%s/version-2' '%s'"):format(copy, directory, copy)))
    local status, report, found = testing.store.check_server({ directory = copy })
    assert(os.execute(("rm -rf '%s'"):format(copy)))
    assert.are.equal(0, status, report.text)
    return { tonumber(found.zxid), found.digest }
  end

  it("reports its last zxid with the epochs, and applies only what is committed and logged", function()
    learn(EPOCH + 1, EPOCH + 50)
    local done = run("epochs", 0, 7, 1)
    assert.are.same({ 7, 1, EPOCH + 50 }, { done.accepted, done.current, done.zxid })
    assert.is_nil(done.tree) -- the leader has decided nothing yet
    opened:commit(EPOCH + 90)
    assert.are.equal(EPOCH + 50, run().tree)
  end)

  it("logs every transaction, in smaller batches, if memory is short", function()
    opened:limit(16384)
    learn(EPOCH + 1, EPOCH + 60, ("x"):rep(1000))
    opened:commit(EPOCH + 60)
    local done = run()
    assert.are.same({ EPOCH + 60, done.digest }, on_disk())
  end)

  it("fails with a message if it has no memory for a single transaction", function()
    opened:limit(16384)
    learn(EPOCH + 1, EPOCH + 1, ("x"):rep(20000))
    assert.is_false(opened:turn())
    assert.are.equal("cannot write the transaction log: not enough memory", opened:told())
  end)

  for _, limit in ipairs({ 1 << 30, 1 << 14 }) do
    it(("logs what it has taken before a stop, and nothing else, with blocks of %d bytes"):format(limit), function()
      opened:limit(limit)
      learn(EPOCH + 1, EPOCH + 2, ("x"):rep(10000))
      opened:turn()
      learn(EPOCH + 3, EPOCH + 3)
      assert.are.same({ EPOCH + 2, EPOCH + 2 }, { opened:stop(), on_disk()[1] })
    end)
  end

  it("takes back the end of the log, and the server is read from there", function()
    learn(EPOCH + 1, EPOCH + 30)
    opened:commit(EPOCH + 30)
    local at_30 = run()
    learn(EPOCH + 31, EPOCH + 50)
    opened:commit(EPOCH + 40)
    run()
    local done = run("truncate", EPOCH + 30)
    assert.are.same({ EPOCH + 30, EPOCH + 30, at_30.digest }, { done.zxid, done.tree, done.digest })
    assert.are.same({ EPOCH + 30, at_30.digest }, on_disk())
    -- The log goes on, in another epoch.
    learn(2 * EPOCH + 1, 2 * EPOCH + 5)
    opened:commit(2 * EPOCH + 5)
    done = run("reload")
    assert.are.same({ 2 * EPOCH + 5, 2 * EPOCH + 5 }, { done.zxid, done.tree })
    assert.are.same({ 2 * EPOCH + 5, done.digest }, on_disk())
  end)

  it("tells of a cut that it cannot make, and nothing has changed", function()
    learn(EPOCH + 1, EPOCH + 9)
    opened:commit(EPOCH + 5)
    local before = run()
    assert.are.same(before, run("truncate", 77))
    assert.are.equal("cannot truncate " .. directory .. "/version-2 to zxid 0x4d: that transaction is missing",
      opened:told())
    learn(EPOCH + 10, EPOCH + 12)
    assert.are.equal(EPOCH + 12, run().zxid)
  end)

  it("announces a truncation or a reload, and starts no purge beside it", function()
    opened:close()
    opened = testing.durable.open(directory, 1)
    learn(EPOCH + 1, EPOCH + 1)
    run()
    for count, kind in ipairs({ "truncate", "reload" }) do
      uv.sleep(2) -- until a purge is due
      run(kind, 77)
      assert.are.same({ count, 0 }, { opened:rebuilds() })
    end
  end)

  it("has a leader's tree in place of all there was", function()
    learn(EPOCH + 1, EPOCH + 20)
    opened:commit(EPOCH + 20)
    local before = run()
    local done = run("renew", EPOCH + 20)
    assert.are.same(before, done)
    assert.are.same({ ("snapshot.%x"):format(EPOCH + 20) }, names())
    learn(EPOCH + 21, EPOCH + 24)
    opened:commit(EPOCH + 24)
    done = run()
    assert.are.same({ EPOCH + 24, EPOCH + 24 }, { done.zxid, done.tree })
    assert.are.same({ EPOCH + 24, done.digest }, on_disk())
  end)

  it("makes snapshots while clients are served, and gives one up when that ends", function()
    opened:serve(1)
    for _, first in ipairs({ 1, 151 }) do -- megabytes, of which it is still writing behind the log
      learn(EPOCH + first, EPOCH + first + 149, ("x"):rep(20000))
      opened:commit(EPOCH + first + 149)
      run()
    end
    opened:serve()
    assert.are.equal(EPOCH + 300, run("truncate", EPOCH + 300).tree)
    local before = names()
    for _ = 1, 20 do
      opened:turn()
      uv.sleep(1)
    end
    assert.are.same(before, names())
    opened:serve(2)
    learn(2 * EPOCH + 1, 2 * EPOCH + 300)
    opened:commit(2 * EPOCH + 300)
    assert(apache.wait_for(20, function()
      opened:turn()
      return #names() > #before + 1 -- and another log
    end))
  end)

  -- As the only voter of an ensemble, which must begin an epoch that nobody has promised yet.
  it("is taken over by Apache's server, and given back #once", function()
    learn(2 * EPOCH + 1, 2 * EPOCH + 20)
    opened:commit(2 * EPOCH + 20)
    run("renew", 2 * EPOCH + 20)
    learn(2 * EPOCH + 21, 2 * EPOCH + 40)
    run("truncate", 2 * EPOCH + 30)
    run("epochs", 0, 3, 2)
    opened:close()

    local server = apache.start()
    finally(function()
      server:stop()
    end)
    server:kill()
    local data = server.dir .. "/data"
    assert(os.execute(("rm -rf '%s'/* && cp -r '%s/version-2' '%s' && echo 1 > '%s/myid'")
      :format(data, directory, data, data)))
    local config = assert(io.open(server.dir .. "/zoo.cfg", "a"))
    config:write("standaloneEnabled=false\ninitLimit=10\nsyncLimit=5\n")
    config:write(("server.1=127.0.0.1:%d:%d\n"):format(apache.unused_port(), apache.unused_port()))
    config:close()
    server:restart()
    assert.are.equal("leader", server:mode())
    assert.are.equal(4, math.floor(tonumber(server:four_letter("srvr"):match("Zxid: (0x%x+)")) / EPOCH))
    local metrics = server:metrics()
    assert.are.equal("0", metrics.digest_mismatches_count)
    assert.are.equal(30 + 5, tonumber(metrics.znode_count)) -- with those that every server has
    server:kill()

    opened = testing.durable.open(data)
    local done = run()
    assert.are.same({ 4, 4 }, { done.accepted, done.current })
  end)

  it("fails for good where its directory has gone", function()
    learn(EPOCH + 1, EPOCH + 3)
    run()
    assert(uv.fs_rename(directory .. "/version-2", directory .. "/elsewhere"))
    opened:ask("epochs", 0, 2, 2)
    assert.is_nil((opened:run()))
    assert.is_truthy(opened:told():find("version-2 changed while the server was running", 1, true))
    assert.is_nil((opened:run()))
  end)
end)
