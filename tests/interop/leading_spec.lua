-- A server of ours leads two of Apache's, through deaths on both sides.
local uv = require("luv")

local apache = require("support.apache")
local program = require("support.program")
local raw = require("support.raw")

describe("an ensemble led by ours #slow #once", function()
  local ensemble, ours, one, two

  setup(function()
    -- With equal data the highest id wins, and ours speaks long before the others do.
    ensemble = apache.ensemble(3, { ours = { [3] = true }, tick_time = 1000, config = { syncLimit = 30 } })
    one, two, ours = table.unpack(ensemble.servers)
  end)
  teardown(function()
    ensemble:stop()
  end)

  local function wait_leader(server)
    assert.is_truthy(apache.wait_for(60, function()
      return server:mode() == "leader" and ensemble:wait_leader(0, true)
    end), ensemble:describe())
  end

  --- Writes at one server, and what all have is the same soon after.
  local function write(server, path)
    assert(raw.create(server, path, path))
    local function tree(of)
      return program.run({ program.zklua(), "-s", of.connect_string, "dump", "/" }).stdout
    end
    assert.is_truthy(apache.wait_for(20, function()
      local expected = tree(server)
      for _, other in ipairs(ensemble.servers) do
        if other:alive() and tree(other) ~= expected then
          return false
        end
      end
      return expected:find(path, 1, true)
    end), ensemble:describe())
  end

  it("takes writes anywhere", function()
    wait_leader(ours)
    write(ours, "/ours")
    write(one, "/one")
    write(two, "/two")
  end)

  it("brings followers up to date that were away", function()
    one:kill()
    write(two, "/without-one")
    one:restart()
    wait_leader(ours)
    write(one, "/with-one")
  end)

  it("follows while it was away, and leads again", function()
    ensemble:wait_same_zxid()
    ours:kill()
    wait_leader(two)
    write(one, "/without-ours")
    ours:restart()
    wait_leader(two)
    write(ours, "/with-ours")
  end)

  it("cuts what a leader before had written alone", function()
    local lost = program.start({ program.zklua(), "-s", two.connect_string, "-e",
      'c = zk.connect() c:get("/") print("here") io.read() c:create("/lost")' }, { stdin = true })
    lost:says("here")
    ensemble:wait_same_zxid()
    one:pause() -- who is dead would be missed at once, and then nobody is led any more
    ours:pause()
    uv.write(lost.input, "\n")
    uv.run("nowait")
    assert.is_truthy(apache.wait_for(60, function()
      return io.popen("grep -c /lost " .. two.dir .. "/data/version-2/log.*"):read("*a"):find("[1-9]\n")
    end))
    two:kill()
    one:kill()
    ours:kill()
    lost:kill()
    lost:finish()
    one:restart({ wait = false })
    ours:restart()
    wait_leader(ours)
    write(one, "/without-two")
    two:restart()
    wait_leader(ours)
    write(two, "/all")
    assert.is_nil((raw.read(two, "/lost")))
    ours:logs("TRUNC up to zxid 0x%x+ for server 2")
    two:restart()
    wait_leader(ours)
    assert.is_nil((raw.read(two, "/lost")))
  end)
end)
