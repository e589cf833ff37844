-- What the readers of a cache return in nginx before its first load.
local nginx = require("support.nginx")
local zk = require("zklua")
local zkserver = require("support.zkserver")

-- By name: an expression, its results once loaded, and before that. The last are those with `strict`, if they differ.
local FAILS, RAISES = "nil NOTCONNECTED", "raises NOTCONNECTED"
local READERS = {
  get = { 'cache:get("/closed")', "yes nil", FAILS },
  children = { 'cache:children("/")', "1 nil", FAILS },
  list = { "cache:list()", "2 nil", FAILS },
  pairs = { "(cache:pairs()())", "/ nil", RAISES },
  changes = { "(function(all, _, code) return all and all:next().nodes, nil, code end)(cache:changes())", "2 nil",
    "0 nil", FAILS },
  skipped = { "cache:skipped()", "0 nil", FAILS },
  age = { "(function(age, _, code) return age and type(age), nil, code end)(cache:age())", "number nil", "number nil",
    FAILS },
  error = { "cache.error and cache.error:match('%u+')", "nil nil", "NOTCONNECTED nil" },
  data = { "live.data", "yes nil", RAISES },
  stat = { "live.stat.version", "0 nil", RAISES },
  live_get = { "live:get()", "yes nil", FAILS },
  exists = { "live.exists", "true nil", RAISES },
  live_error = { "live.error and live.error:match('%u+')", "nil nil", "NOTCONNECTED nil" },
  wait = { "live:wait(function() return true end, 1.5)", "yes nil", "nil TIMEOUT" },
  each = { [[(function(ok, data, code) return ok and data, nil, code end)(
    zk.timeout(1.5, live.each, live, function(data) return data or false end))]], "yes nil", "nil TIMEOUT" },
}

local HTTP = [[
  lua_shared_dict zklua 1m;
  init_worker_by_lua_block {
    local zk = require "resty.zklua"
    zk.start{ servers = "%s", cache = { "/flags", "/services" }, strict = %s }
    local began, cache, live = zk.now(), zk.cache("/flags"), zk.live("/flags/closed")
    local readers = { %s }
    function package.loaded.read(name)
      local ok, value, _, code = pcall(readers[name])
      if not ok then
        return "raises " .. (value:match("NOTCONNECTED") or value)
      end
      return tostring(type(value) == "table" and #value or value) .. " " .. tostring(code)
    end
    for name in pairs(readers) do
      ngx.timer.at(0, function()
        local result = package.loaded.read(name)
        ngx.log(ngx.NOTICE, "first ", name, ": ", result, zk.now() - began < 1 and ", early" or ", late")
      end)
    end
  }]]

local SERVER = [[
  location /read { content_by_lua_block { ngx.print(package.loaded.read(ngx.var.arg_name)) } }
  location /set {
    set_by_lua_block $result {
      local zk = require "resty.zklua"
      return package.loaded.read("get") .. " " .. tostring(select(3, zk.discovery("/services"):pick("mail")))
        .. " " .. tostring(zk.cache("/flags"))
    }
    return 200 $result;
  }]]

describe("the readers of a cache in a new nginx worker #once", function()
  local zookeeper

  setup(function()
    zookeeper = zkserver.start({ tick_time = 200, session_min = 400 })
    local client = assert(zk.connect(zookeeper.connect_string))
    assert(client:set("/flags/closed", "yes", { create = true }))
    client:close()
  end)

  after_each(function()
    zookeeper:resume()
  end)

  teardown(function()
    zookeeper:stop()
  end)

  local function with(is_strict, workers, fn)
    local list = {}
    for name, reader in pairs(READERS) do
      list[#list + 1] = ("%s = function() return %s end"):format(name, reader[1])
    end
    nginx.with({ workers = workers, server = SERVER,
      http = HTTP:format(zookeeper.connect_string, is_strict, table.concat(list, ",\n")) }, fn)
  end

  local function first(server, name)
    return server:logs("first " .. name .. ": ([^,]*), (%a+)")
  end

  it("are required for `strict`", function()
    nginx.with({ http = [[init_worker_by_lua_block {
      require("resty.zklua").start{ servers = "]] .. zookeeper.connect_string .. [[", strict = true }
    }]] }, function(server)
      server:logs("strict applies only to cached subtrees")
    end)
  end)

  it("wait for the first load", function()
    with(false, 1, function(server)
      for name, reader in pairs(READERS) do
        local result, when = first(server, name)
        assert(result == reader[2] or when == "late", name .. ": " .. result) -- late: the machine is busy
      end
    end)
  end)

  for column, is_strict in pairs({ [3] = false, [4] = true }) do
    it("fail after a second, with one warning, until the load" .. (is_strict and ", with `strict`" or ""), function()
      zookeeper:pause()
      with(is_strict, 3, function(server)
        assert.matches(FAILS .. " NOTCONNECTED cache /flags: not loaded yet, stale for",
          (server:get("/set")), 1, true)
        for name, reader in pairs(READERS) do
          assert.same({ name, reader[column] or reader[3], "late" }, { name, first(server, name) })
        end
        server:logs("%[warn%][^\n]*not been loaded from ZooKeeper within 1 s[^\n]* /flags, /services ")
        zookeeper:resume()
        for name, reader in pairs(READERS) do
          assert(zkserver.wait_for(20, function() return server:get("/read?name=" .. name) == reader[2] end), name)
        end
        assert.equal(1, select(2, server:log():gsub("not been loaded from ZooKeeper", "")))
      end)
    end)
  end
end)
