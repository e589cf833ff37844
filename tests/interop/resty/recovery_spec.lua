-- The caches of nginx's workers after failures that the reader has to recover from.
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

describe("the caches in nginx #once", function()
  local zookeeper, owner, server

  local function start(options, dictionary)
    server = workers({ workers = 2, dictionary = dictionary,
      start = ('servers = "%s", cache = { "/s" }, %s'):format(zookeeper.connect_string, options or ""),
      locations = {
        names = [[ ngx.print(table.concat(zk.cache("/s"):children("/") or {}, " ")) ]],
      } })
  end

  local function shows(names)
    assert(zkserver.wait_for(30, function() return server:get("/names") == names end), server:log())
  end

  before_each(function()
    zookeeper = zkserver.start({ tick_time = 200, session_min = 400 })
    owner = assert(zk.connect(zookeeper.connect_string, { auth = { { "digest", "owner:secret" } } }))
    assert(owner:create("/s/a", "", { parents = true }))
  end)

  after_each(function()
    server:stop()
    owner:close()
    zookeeper:stop()
  end)

  it("skip an unreadable node until its ACL is opened", function()
    assert(owner:create("/s/private", "", { acl = "creator" }))
    start()
    shows("a")
    server:logs("NOAUTH: [^\n]*/s/private")
    assert(owner:set_acl("/s/private", "open"))
    shows("a private")
  end)

  it("use the room that deleted nodes have left in a full dictionary", function()
    assert(owner:set("/s/a", ("x"):rep(150000)))
    start(nil, "lua_shared_dict zklua 256k;")
    shows("a")
    assert(owner:create("/s/b", ("x"):rep(150000)))
    server:logs("LIMIT: no memory")
    assert(owner:delete("/s/a"))
    shows("b")
  end)

  it("get a new session although on_expire is stop", function()
    start('on_expire = "stop", session_timeout = 0.5')
    shows("a")
    zookeeper:pause()
    server:logs("has expired")
    zookeeper:resume()
    assert(owner:create("/s/b", "", { repeatable = true }))
    shows("a b")
  end)
end)
