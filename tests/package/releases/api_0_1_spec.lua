-- ZKLUA_API: which programs it affects, and in which hosts. checks.lua runs the same programs on 0.1 itself.
local files = require("support.file")
local nginx = require("support.nginx")
local program = require("support.program")
local programs = require("package.releases.programs_0_1")

local PLAY = 'require("package.releases.programs_0_1").play(%s)'

local function run(argv, api)
  return program.run(argv, { env = { ZKLUA_API = api or false, ZKLUA_SERVER = "memory:", LUA_PATH = package.path,
    LUA_CPATH = argv[1] == "luajit" and program.build() .. "/luajit/?.so;;" or package.cpath } })
end

local function in_host(interpreter, code)
  return function()
    local result = run({ interpreter or program.zklua(), "-e", code }, "0.1")
    return result.stdout .. result.stderr
  end
end

local function in_nginx(api, code)
  local body
  nginx.with({ main = ("env ZKLUA_API=%s;"):format(api), http = [[
    lua_shared_dict zklua 1m;
    init_worker_by_lua_block { require("resty.zklua").start({ servers = "memory:" }) }]],
    server = "location /play { content_by_lua_block { " .. code .. " } }" }, function(server)
    body = server:get("/play")
  end)
  return body
end

local HOSTS = {
  ["the executable"] = in_host(nil, PLAY:format("zk, print")),
  ["Lua 5.4"] = in_host("lua5.4", PLAY:format('require("zklua"), print')),
  LuaJIT = in_host("luajit", PLAY:format('require("zklua"), print')),
  cqueues = in_host("lua5.4", PLAY:format('require("zklua.cqueues"), print')),
  ["the simulator"] = function()
    local file = files.write(os.tmpname(), PLAY:format('require("zklua"), print'))
    local said = in_host(nil, ([[
      local ok, message, run = require("zklua.sim").run({ file = %q, processes = 1, faults = false })
      print(run:text("process-1"), assert(ok, message))]]):format(file))()
    os.remove(file)
    return said
  end,
  nginx = function()
    return in_nginx("0.1", PLAY:format('require("resty.zklua"), ngx.say'))
  end,
}

describe("ZKLUA_API #once", function()
  for host, play in pairs(HOSTS) do
    it("0.1 restores the meanings of 0.1 in " .. host, function()
      local said = "\n" .. play()
      for _, one in ipairs(programs) do
        assert(said:find("\n" .. one.name .. ": ok\n", 1, true), said)
      end
    end)
  end

  it("0.1 applies to the shared client of nginx", function()
    local code = 'ngx.say(select(2, pcall(function() require("resty.zklua").client():create("/a", { ttl = 0.5 }) end)))'
    assert.matches("ttl must be an integer number of milliseconds", in_nginx("0.1", code))
  end)

  it("unset keeps the current meanings", function()
    local said = run({ program.zklua(), "-e", PLAY:format("zk, print, function(one) return one.conflict end") }).stdout
    for _, one in ipairs(programs) do
      assert(not one.conflict or said:find(one.name .. ": ", 1, true), said)
    end
    assert.not_matches(": ok\n", said, 1, true)
  end)

  it("loads its module only for 0.1", function()
    for api, loaded in pairs({ [""] = false, ["0.1"] = true, ["0.3"] = false, ["0.4"] = false }) do
      local result = run({ program.zklua(), "-e", 'print(package.loaded["zklua.api_0_1"] ~= nil)' }, api)
      assert.equal(tostring(loaded) .. "\n", result.stdout, result.stderr)
    end
  end)

  it("0.1 leaves newer recipes working", function()
    local result = run({ program.zklua(), "-e", [[
      local permit = assert(assert(zk.connect()):semaphore("/s", { permits = 1 }):acquire())
      local c = assert(zk.connect())
      assert(c:multilock({ c:lock("/a"), "/b" }):with(function() end))
      assert(c:lock("/a", { dialect = { prefix = "own-" } }):with(function() end))
      for _ = 1, 3 do collectgarbage() c:sync() end
      print(permit:valid(), c:counter("/n"):add(2))]] }, "0.1")
    assert.matches("^true\t2", result.stdout .. result.stderr)
  end)

  it("rejects an unknown value", function()
    for _, api in ipairs({ "0.2", "0.1.0", "1", "old" }) do
      local result = run({ program.zklua(), "-e", "print(1)" }, api)
      assert.same({ 2, "" }, { result.code, result.stdout })
      assert.matches(('invalid ZKLUA_API "%s"'):format(api), result.stderr, 1, true)
    end
    assert.matches('invalid ZKLUA_API "old"', run({ "lua5.4", "-e", 'require "zklua"' }, "old").stderr, 1, true)
  end)

  it("0.1 and unknown values do not affect commands or the console", function()
    for _, api in ipairs({ "0.1", "old" }) do
      local result = program.run({ program.zklua(), "-s", "memory:" }, { env = { ZKLUA_API = api },
        stdin = "create -t 60000 /a x\nsetAcl -R /a world:anyone:r\nget /a\n" })
      assert.equal(0, result.code, result.stderr)
      assert.matches("x\n$", result.stdout)
      assert.equal(0, run({ program.zklua(), "lock", "/l", "--", "true" }, api).code)
    end
  end)
end)
