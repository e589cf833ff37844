-- A large cache is loaded in steps of bounded work, and is read correctly meanwhile.
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local NODES = 3000

-- Counts the nodes that are put into a cache, removed from one, or moved to or from the dictionary, and keeps the
-- largest count between two sleeps.
local COUNT = [[
  init_by_lua_block {
    local work, sleep = { now = 0, most = 0, all = 0 }, ngx.sleep
    package.loaded.work = work
    local function count(owner, name)
      local original = owner[name]
      owner[name] = function(...)
        work.now, work.all = work.now + 1, work.all + 1
        work.most = math.max(work.most, work.now)
        return original(...)
      end
    end
    local cached, shelves = require "zklua.client.cached", require "zklua.nginx.shelf"
    local Shelf = getmetatable(shelves.new(ngx.shared.zklua, "zklua", "spec"))
    count(cached, "put") count(cached, "remove") count(Shelf, "put") count(Shelf, "remove") count(Shelf, "node")
    require("zklua.client.mirror.recheck").INTERVAL = 0.1
    ngx.sleep = function(seconds)
      work.now = 0
      sleep(seconds)
      work.now = 0
    end
  }
]]

local SERVER = [[
  location /first {
    set_by_lua_block $said {
      local work, cache = require "work", require("resty.zklua").cache("/s")
      local before = work.all
      local said = { cache:get("/many/" .. ]] .. NODES .. [[), tostring(cache:get("/none")), #cache:children("/many"),
        tostring(cache:ready()), tostring(work.all - before < 500) }
      return table.concat(said, " ")
    }
    return 200 $said;
  }
]]

describe("a large cache in nginx #once", function()
  local zookeeper, client, server

  local function write(op, data)
    for from = 1, NODES, 1000 do
      local txn = client:transaction()
      for i = from, from + 999 do
        txn[op](txn, "/s/many/" .. i, data)
      end
      assert(txn:commit())
    end
  end

  local function shows(wanted)
    assert(zkserver.wait_for(30, function() return server:get("/list") == wanted end), server:log())
  end

  local function reload()
    local old = server:workers()[1]
    server:reload()
    server:worker_ends(old)
  end

  local function assert_short_steps()
    local most = tonumber((server:get("/most")))
    assert(most > 0 and most < NODES / 3, most)
  end

  setup(function()
    zookeeper = zkserver.start()
    client = assert(zk.connect(zookeeper.connect_string))
    assert(client:ensure("/s/many"))
    write("create", "old")
    server = workers({ workers = 1, dictionary = "lua_shared_dict zklua 16m;", http = COUNT, server = SERVER,
      start = ('servers = "%s", cache = { "/s" }'):format(zookeeper.connect_string),
      locations = {
        most = [[ ngx.print(require("work").most) ]],
        heap = [[ collectgarbage() collectgarbage() ngx.print(collectgarbage("count")) ]],
        get = [[ ngx.print((zk.cache("/s"):get(ngx.var.arg_path))) ]],
        list = [[
          local cache, counts = zk.cache("/s"), { old = 0, new = 0, [""] = 0 }
          assert(cache:ready(30))
          require("work").now = 0
          for _, node in cache:pairs() do counts[node.data] = counts[node.data] + 1 end
          ngx.print(counts.old, " ", counts.new)
        ]],
      } })
    shows(NODES .. " 0")
  end)

  teardown(function()
    server:stop()
    client:close()
    zookeeper:stop()
  end)

  it("is read from ZooKeeper and shared in short steps", assert_short_steps)

  it("answers a new worker's first read before it is loaded, in a phase that cannot wait", function()
    reload()
    assert.equal(("old nil %d true true"):format(NODES), (server:get("/first")))
    assert.equal(NODES .. " 0", (server:get("/list")))
    assert_short_steps()
  end)

  it("loses a node whose deletion fired no watch", function()
    local function gives(wanted)
      assert(zkserver.wait_for(30, function() return server:get("/get?path=/many/hidden") == wanted end), server:log())
    end
    assert(client:create("/s/many/hidden", "here"))
    gives("here")
    assert(client:set_acl("/s/many/hidden", zk.acl.digest("other", "secret")))
    assert(client:delete("/s/many/hidden"))
    gives("nil")
  end)

  it("follows a burst of changes, and the removal of all nodes, in short steps", function()
    write("set", "new")
    shows("0 " .. NODES)
    assert(client:delete("/s/many", { recursive = true }))
    shows("0 0")
    assert_short_steps()
  end)

  it("stays out of the reader's Lua heap while only get is called", function()
    local function heap_once_read(mark)
      assert(client:set("/s/mark", mark, { create = true }))
      assert(zkserver.wait_for(60, function() return server:get("/get?path=/mark") == mark end), server:log())
      return tonumber((server:get("/heap")))
    end
    reload()
    local empty = heap_once_read("empty")
    for parent = 1, 12 do
      local txn = client:transaction()
      txn:create("/s/" .. parent)
      for i = 1, 1000 do
        txn:create(("/s/%d/%d"):format(parent, i))
      end
      assert(txn:commit())
    end
    heap_once_read("written")
    heap_once_read("stored") -- a scan may read a mark before the other nodes, but not two
    reload()
    heap_once_read("taken over")
    local grown = heap_once_read("scanned") - empty
    assert(grown < 2000, grown .. " kB") -- a copy takes about 1 kB per node
    assert.equal("", (server:get("/get?path=/12/1000")))
  end)
end)
