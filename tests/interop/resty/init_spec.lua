-- resty.zklua required in init_by_lua, in nginx's master process, as APISIX requires its discovery modules.
local nginx = require("support.nginx")
local program = require("support.program")
local zkserver = require("support.zkserver")

local function http(init)
  return ([[
    lua_shared_dict zklua 1m;
    init_by_lua_block { local zk = require "resty.zklua" %s }
    init_worker_by_lua_block { require("resty.zklua").start{ servers = "%s", cache = { "/zookeeper" } } }]]):format(
    init or "", (zkserver.shared().connect_string:gsub("127.0.0.1", "localhost")))
end

local function location(text)
  return ([[location / { content_by_lua_block {
    local zk = require "resty.zklua"
    assert(zk.cache("/zookeeper"):ready(30))
    assert(zk.client():exists("/", { timeout = 30 }))
    ngx.print("%s")
  } }]]):format(text)
end

describe("resty.zklua in init_by_lua #once", function()
  it("works with strict globals", function()
    local strict = http():gsub("init_by_lua_block {", '%0 require "pl.strict"')
    nginx.with({ http = strict, server = location("strict") }, function(server)
      assert.equal("strict", (server:get("/")))
      assert.not_matches("declared", server:log())
    end)
  end)

  it("takes the default ACL from ZKLUA_ACL", function()
    nginx.with({ main = "env ZKLUA_ACL=read;", http = http(), server = [[location / { content_by_lua_block {
      local c = require("resty.zklua").client()
      local path = assert(c:create("/default-acl-", "", { ephemeral = true, sequential = true, timeout = 30 }))
      ngx.print(assert(c:get_acl(path, { timeout = 30 }))[1].perms)
    } }]] }, function(server)
      assert.equal("1", (server:get("/")))
    end)
  end)

  it("survives repeated reloads, a failed one, and nginx -t", function()
    nginx.with({ http = http(), server = location("0") }, function(server)
      for round = 1, 3 do
        local old = server:workers()[1]
        if round == 2 then
          server:reload({ http = http("error('a mistake')") }, "a mistake")
        end
        server:reload({ http = http(), server = location(round) })
        assert.equal(tostring(round), (server:get("/")))
        server:worker_ends(old)
      end
      local test = program.run({ nginx.EXECUTABLE, "-t", "-p", server.dir, "-c", server.dir .. "/nginx.conf", "-e",
        "stderr" }, { env = { LD_PRELOAD = false } })
      assert.equal(0, test.code, test.stderr)
      assert.not_matches("code cache", server:log(), 1, true)
    end)
  end)

  it("rejects calls that need a worker, and works in the workers afterwards", function()
    local init = [[
      for name, call in pairs({
        connect = function() zk.connect("127.0.0.1:1") end,
        background = function() zk.connect("127.0.0.1:1", { wait = false }) end,
        get = function() zk.client():get("/") end,
        cache = function() zk.cache("/zookeeper") end,
        spawn = function() zk.spawn(function() ngx.log(ngx.ERR, "the task ran") end) end,
      }) do
        ngx.log(ngx.ERR, name, ": ", select(2, pcall(call)))
      end]]
    nginx.with({ http = http(init), server = location("ok") }, function(server)
      assert.equal("ok", (server:get("/")))
      for _, name in ipairs({ "connect", "background", "get", "cache", "spawn" }) do
        assert.matches(" " .. name .. ": [^\n]*init", (server:log():gsub("init_by_lua[^ ]*:%d+", "")))
      end
      assert.not_matches("the task ran", server:log(), 1, true)
      assert.equal(0, server:quit().code)
    end)
  end)

  it("still rejects lua_code_cache off", function()
    local options = { http = 'lua_code_cache off; init_by_lua_block { require "resty.zklua" }',
      server = "location / { content_by_lua_block { ngx.print(1) } }" }
    nginx.with(options, function(server)
      server:get("/")
      server:get("/")
      server:logs("zklua requires nginx's Lua code cache, or each request would open its own session: remove "
        .. "`lua_code_cache off`")
    end)
  end)
end)
