-- With --readonly, every client of the process rejects writes. every_call_spec.lua has the rule for each call.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local REFUSAL = "READONLY: --readonly does not allow writes (delete /orders)"
local DELETE = 'assert(assert(require("zklua").connect()):delete("/orders"))'

describe("--readonly #once", function()
  local server, c, folder

  setup(function()
    server = zkserver.start()
    c = assert(zk.connect(server.connect_string))
    assert(c:create("/orders", "7"))
    folder = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-readonly-XXXXXX"))
    assert(uv.fs_mkdir(folder .. "/zklua", 448))
    files.write(folder .. "/tidy.lua", DELETE)
    files.write(folder .. "/zklua/rc.lua", 'verbs = { tidy = function(sh) return sh:client():delete("/orders") end }')
  end)

  teardown(function()
    c:close()
    server:stop()
    os.execute("rm -r '" .. folder .. "'")
  end)

  local function run(words, stdin)
    return program.run({ program.zklua(), "--readonly", (table.unpack or unpack)(words) },
      { stdin = stdin, env = { XDG_CONFIG_HOME = folder, ZKLUA_SERVER = server.connect_string } })
  end

  it("rejects the writes of scripts, console lines and custom commands", function()
    for _, result in ipairs({ run({ folder .. "/tidy.lua" }), run({ "-e", DELETE }), run({ "-" }, DELETE),
      run({}, 'assert(c:delete("/orders"))\n'), run({ "tidy" }) }) do
      assert.equal(1, result.code, result.stderr)
      assert.matches(REFUSAL, result.stderr, 1, true)
    end
    assert.equal("7", (c:get("/orders")))
  end)

  it("rejects those of a script's further runtime #extra", function()
    local result = run({ "-e", [[
      local other, controller = require("zklua.cqueues"), require("cqueues").new()
      controller:wrap(function()
        local c <close> = assert(other.connect())
        assert(c:delete("/orders"))
      end)
      assert(controller:loop())]] })
    assert.equal(1, result.code, result.stderr)
    assert.matches(REFUSAL, result.stderr, 1, true)
  end)

  it("reads a queue that has delayed items", function()
    local queue = c:queue("/mail")
    assert(queue:put("due", { delay = 0.001 }) and queue:put("later", { delay = 3600 }))
    local result = run({ "-e", [[
      local queue = assert(zk.connect()):queue("/mail")
      while assert(queue:size({ state = "ready" })) == 0 do
        zk.sleep(0.05)
      end
      print(assert(queue:peek()).data, (queue:size({ state = "delayed" })))]] })
    assert.same({ 0, "due\t1\n" }, { result.code, result.stdout }, result.stderr)
  end)

  it("rejects a reconfig", function()
    local result = run({ "-e", 'print((select(3, assert(zk.connect()):reconfig({ leaving = "3" }))))' })
    assert.same({ 0, "READONLY\n" }, { result.code, result.stdout }, result.stderr)
  end)

  it("allows reads, watches and authentication, without a warning", function()
    local result = run({ "-e", [[
      local c = assert(zk.connect({ auth = { { "digest", "ann:secret" } } }))
      assert(c:add_auth("digest", "bob:secret") and c:sync("/"))
      print((c:get("/orders")), c:live("/orders").data, select(3, c:set("/orders", "8")) == zk.code.READONLY)]] })
    assert.same({ 0, "7\t7\ttrue\n", "" }, { result.code, result.stdout, result.stderr })
  end)

  it("does not resume a session, whose ephemeral nodes its exit would delete", function()
    local session = c:session()
    assert(c:create("/worker", "", { ephemeral = true }))
    local result = run({ "-e", ("assert(zk.connect({ session = { id = %q, password = %q } }))")
      :format(session.id, session.password) })
    assert.equal(1, result.code)
    assert.matches("READONLY: --readonly does not allow resuming a session", result.stderr, 1, true)
    assert.truthy(c:exists("/worker"))
  end)
end)
