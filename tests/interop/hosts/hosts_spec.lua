-- The same recipes in every host that the library has: recipes.lua is played in each as it stands.
local child = require("support.child")
local nginx = require("support.nginx")
local program = require("support.program")
local recipes = require("interop.hosts.recipes")
local sim = require("zklua.sim")
local zkserver = require("support.zkserver")

local LIMIT = 60 -- seconds, for all cases in one host

--- Programs for the interpreter that runs this: each plays the cases, and prints what comes of them.
local PROGRAMS = {
  ["a program without a loop"] = [[
    require("interop.hosts.play")(require("zklua"), nil, print)
  ]],

  ["a program that runs luv"] = [[
    local uv = require("luv")
    local zk = require("zklua")
    local ticks, timer = 0, uv.new_timer()
    timer:start(1, 1, function() ticks = ticks + 1 end)
    zk.spawn(function()
      local before = ticks
      require("interop.hosts.play")(zk, nil, print)
      assert(ticks > before, "the program's own timer stood still")
      timer:close()
    end)
    uv.run()
  ]],

  ["a program with cqueues, but no loop"] = [[
    require("interop.hosts.play")(require("zklua.cqueues"), nil, print)
  ]],

  ["a program that runs cqueues"] = [[
    local cqueues = require("cqueues")
    local controller, over, ticks = cqueues.new(), false, 0
    controller:wrap(function()
      while not over do
        cqueues.sleep(0.001)
        ticks = ticks + 1
      end
    end)
    controller:wrap(function()
      require("interop.hosts.play")(require("zklua.cqueues"), nil, print)
      assert(ticks > 0, "the program's own coroutine stood still")
      over = true
    end)
    assert(controller:loop())
  ]],
}

--- Host -> a function that plays the cases there and returns what they say.
local HOSTS = {
  ["the simulator"] = function()
    local lines = {}
    assert(sim.run({ processes = 1, faults = false, main = function(zk)
      require("interop.hosts.play")(zk, nil, function(line)
        lines[#lines + 1] = line .. "\n"
      end)
    end }))
    return table.concat(lines)
  end,

  ["the executable #once"] = function(servers)
    local result = program.run({ program.zklua(), "-e", PROGRAMS["a program without a loop"] },
      { env = { ZKLUA_SERVER = servers, LUA_PATH = package.path } })
    return result.stdout .. result.stderr
  end,

  ["nginx #once"] = function(servers)
    local said
    nginx.with({ server = ([[
      location /play {
        content_by_lua_block {
          local scheduler = require("zklua.scheduler.ngx").new()
          local zk = require("zklua.facade").new(require("zklua.runtime").new({ scheduler = scheduler }))
          require("interop.hosts.play")(zk, "%s", ngx.say)
        }
      }]]):format(servers) }, function(server)
      said = server:get("/play")
    end)
    return said
  end,
}

for name, code in pairs(PROGRAMS) do
  HOSTS[name .. ", " .. child.INTERPRETER] = function(servers)
    return (child.run(code, servers, LIMIT))
  end
end

for name, play in pairs(HOSTS) do
  describe("in " .. name, function()
    local said

    setup(function()
      local server, path = zkserver.shared(), zkserver.fresh_path("hosts")
      local c = assert(require("zklua").connect(server.connect_string))
      assert(c:ensure(path))
      c:close()
      said = "\n" .. play(server.connect_string .. path)
    end)

    for _, case in ipairs(recipes) do
      it(case.name, function()
        assert.equal("ok", said:match("\n" .. case.name .. ": ([^\n]*)") or said)
      end)
    end
  end)
end
