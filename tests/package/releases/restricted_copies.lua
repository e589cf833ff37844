--- A second user, who still runs 1.1, continues with the restricted copies that today's client has made. Then the
--- changelog's commands find and restrict the open copies of 1.1.
local assert = require("luassert")
local files = require("support.file")
local program = require("support.program")

local BEGIN = [[
  local c = assert(zk.connect({ log = function() end }))
  local pool, settings = c:tasks("/pool"), c:settings("/s")
  local acl = { zk.acl.digest("ann", "x"), zk.acl.digest("bob", "x", "rw") }
]]

---@param old string  the release's executable
---@param servers string
return function(old, servers)
  local function run(zklua, user, code)
    local result = program.run({ zklua, "-s", servers, "-e", BEGIN .. code },
      { env = { ZKLUA_AUTH = "digest:" .. user .. ":x" } })
    assert(result.code == 0, result.stderr)
    return result.stdout
  end
  run(program.zklua(), "ann", [[
    assert(c:create("/s", "zero", { acl = acl }) and settings:publish("one"))
    assert(c:create("/q/qn-", "item", { sequential = true, parents = true, acl = acl }))
    assert(assert(c:queue("/q"):take(60)):fail("no"))
    assert(c:create("/pool/Tasks/pay", "task", { parents = true, acl = acl }))
    zk.spawn(pool.work, pool, { tries = 1, settle = 0, handlers = { pay = function() return nil, "no" end } })
    assert(select(3, pool:result("pay", 60)) == "EXHAUSTED")]])
  assert.equal("2\t3\tzero\titem\ttask\n", run(old, "bob", [[
    assert(assert(c:queue("/q"):failed())[1]:release() and pool:retry("pay"))
    print(assert(settings:publish("two")), assert(settings:roll_back(0)), c:get("/s"),
      assert(c:queue("/q"):take(60)).data, (c:get("/pool/Tasks/pay")))]]))
  assert.equal("4\t5\n",
    run(program.zklua(), "ann", 'print(assert(settings:roll_back(2)), #assert(settings:history()))'))

  local function step(start)
    local command = assert(files.read("CHANGELOG.md"):match("`(zklua " .. start .. "[^`]*)`"))
    return program.run({ "sh", "-c", command }, { env = { ZKLUA_SERVER = servers, ZKLUA_AUTH = "digest:ann:x",
      PATH = program.build() .. ":" .. os.getenv("PATH") } }).stdout
  end
  run(old, "ann",
    'assert(c:create("/app/db", "", { acl = acl, parents = true }) and c:settings("/app/db"):publish("a"))')
  assert.matches(" /app/db/history/0000000001\n", step("find /app"))
  step("setAcl %-R /app")
  assert.equal("world:anyone:cdrwa /app\n", step("find /app"))
end
