--- Checks that nginx starts from the cache file of another release while ZooKeeper is down.
local assert = require("luassert")
local apache = require("support.apache")
local files = require("support.file")
local nginx = require("support.nginx")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local HTTP = [[
  lua_shared_dict zklua 1m;
  init_worker_by_lua_block {
    require("resty.zklua").start{ servers = "%s/shop", cache = { "/flags", "/services" }, cache_file = %q, %s }
  }]]

local SERVER = [[
  location / { content_by_lua_block {
    for _, node in ipairs(require("resty.zklua").cache("/flags"):list() or {}) do
      local stat = node.stat
      ngx.say(node.path, "=", node.data, " ", stat.version, " ", tostring(stat.mzxid), " ", tostring(stat.null))
    end
  } }
  location /instances { content_by_lua_block {
    for _, one in ipairs(require("resty.zklua").discovery("/services"):instances("web") or {}) do
      ngx.print(one.id, " ", one.address, ":", one.port, " ", one.weight)
    end
  } }]]

local INSTANCE = '{"id":"a","address":"127.0.0.1","port":8080,"payload":{"weight":7}}'

---@param path string  of a cache file that does not exist yet
---@param writer tests.NginxOptions  `path` and `cpath` of the library that writes it
---@param reader tests.NginxOptions  the same for the one that reads it
---@param keeps_last boolean|nil  the only instance of a service is deleted first, and both keep it with `keep_last`
return function(path, writer, reader, keeps_last)
  local zookeeper = zkserver.serve({ program.zklua(), "server", "--memory", "--port", tostring(ports.reserve(1)[1]) })
  local http = HTTP:format(zookeeper.connect_string, path, keeps_last and "keep_last = 900" or "")
  local function is_saved(text)
    return uv.fs_stat(path) and files.read(path):find(text)
  end
  local function list_with(library, change)
    local text
    nginx.with({ http = http, server = SERVER, path = library.path, cpath = library.cpath }, function(server)
      assert(apache.wait_for(60, function()
        text = assert(server:get("/"))
        return text:find("last") and server:get("/instances") ~= "" and is_saved("last") and is_saved("8080")
      end), text)
      if change then
        change()
      end
      assert.equal("a 127.0.0.1:8080 7", (server:get("/instances")))
    end)
    return text
  end

  local ok, before = pcall(function()
    local c = assert(zk.connect(zookeeper.connect_string))
    for name, data in pairs({ binary = "\0\255\nend\n", null = zk.null, ["größe/a b"] = "last" }) do
      assert(c:create("/shop/flags/" .. name, data, { parents = true }))
    end
    assert(c:create("/shop/services/web/a", INSTANCE, { parents = true }))
    c:close()
    return list_with(writer, keeps_last and function()
      assert.equal(0, program.run({ program.zklua(), "-s", zookeeper.connect_string, "delete",
        "/shop/services/web/a" }).code)
      assert(apache.wait_for(60, function() return is_saved("\nkept ") end))
    end)
  end)
  zookeeper:stop()
  assert(ok, before)
  assert.equal(before, list_with(reader))
end
