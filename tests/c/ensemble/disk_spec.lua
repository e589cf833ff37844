--- What a running ensemble of Apache's makes a member do with its disk: a tree in place of all, what
--- it has missed, and the end of a log that nobody else has.
local uv = require("luv")

local apache = require("support.apache")
local files = require("c.store.files")
local program = require("support.program")
local read_file = require("support.file").read
local store = require("zklua_testing").store
local zk = require("zklua")
local zkserver = require("support.zkserver")

describe("an observer of Apache's servers", function()
  local ensemble, dir, server, port

  setup(function()
    local line = ("127.0.0.1:%d:%d:observer"):format(apache.unused_port(), apache.unused_port())
    ensemble = apache.ensemble(3, { tick_time = 500, config = { ["server.4"] = line } })
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-observer-XXXXXX"))
    port = apache.unused_port()
    local text = read_file(ensemble.servers[1].dir .. "/zoo.cfg")
    text = text:gsub("dataDir=[^\n]*", "dataDir=" .. dir):gsub("clientPort=%d+", "clientPort=" .. port)
    for name, content in pairs({ ["zoo.cfg"] = text .. "peerType=observer\n", myid = "4\n" }) do
      local file = assert(io.open(dir .. "/" .. name, "w"))
      file:write(content)
      file:close()
    end
  end)

  teardown(function()
    if server then
      server:stop("sigkill")
    end
    ensemble:stop()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function zxid_of(one)
    return (one:four_letter("srvr") or ""):match("Zxid: (0x%x+)")
  end

  -- Until it has all; how it came to that.
  local function join()
    server = zkserver.serve({ program.zklua(), "server", dir .. "/zoo.cfg" })
    local how = server:logs("(%u+) up to zxid 0x%x+ from server")
    server:logs("serving at")
    assert(apache.wait_for(20, function()
      return zxid_of(server) == zxid_of(assert(ensemble:leader()))
    end))
    return how
  end

  local function leave(signal)
    server:stop(signal)
    server = nil
  end

  local function make(client, first, last)
    for i = first, last do
      assert(client:create("/n" .. i, "data"))
    end
  end

  it("holds what they hold, whatever it held before #once", function()
    local c = assert(zk.connect(ensemble.connect_string))
    finally(function()
      c:close()
    end)
    make(c, 1, 20)
    assert.are.equal("SNAP", join())
    make(c, 21, 30)
    leave("sigkill")
    make(c, 31, 40)
    assert.are.equal("DIFF", join())
    leave()

    -- As if a leader had told it more, and nobody else, before it was lost.
    local opened, report, recovered = store.open({ directory = dir })
    assert(opened, report.text)
    for zxid = recovered.zxid + 1, recovered.zxid + 5 do
      assert(opened:append(zxid, files.create(zxid, "/never-" .. zxid, "")))
    end
    opened:seal()
    assert(opened:flush())
    opened:close()
    assert.are.equal("TRUNC", join())
    make(c, 41, 50)

    local mine = assert(zk.connect(server.connect_string))
    assert(mine:sync("/"))
    local here, there = assert(mine:children("/")), assert(c:children("/"))
    table.sort(here)
    table.sort(there)
    assert.are.same(there, here)
    assert.are.equal(51, #here)
    mine:close()
    leave()
    local status, why, found = store.check_server({ directory = dir })
    assert.are.equal(0, status, why.text)
    assert.are.equal(53 + 1, found.nodes)
  end)

  it("keeps what they do not have, if that was not just undecided #once", function()
    if not uv.fs_stat(dir .. "/version-2") then
      join()
      leave()
    end
    -- A minute of writes is more than a leader makes whom nobody acknowledges.
    local opened, report, recovered = store.open({ directory = dir })
    assert(opened, report.text)
    for i = 1, 9 do
      local zxid = recovered.zxid + i
      local payload = files.create(zxid, "/kept-" .. i, "data " .. i)
      payload = payload:sub(1, 20) .. files.i64(1700000000000 + i * 100000) .. payload:sub(29)
      assert(opened:append(zxid, payload))
    end
    opened:seal()
    assert(opened:flush())
    opened:close()
    assert.are.equal("TRUNC", join())
    server:logs("(synchronizing with leader %d: the leader's snapshot replaced this server's data)")
    leave()
    local aside = dir .. "/zklua.replaced"
    local shown = program.run({ program.zklua(), "show", "/kept-8", "--at",
      ("0x%x"):format(recovered.zxid + 9), "--data", aside })
    assert.are.equal("data 8", (shown.stdout:gsub("%s+$", "")), shown.stderr)
    shown = program.run({ program.zklua(), "history", "/kept-9", "--data", aside })
    assert.is_truthy(shown.stdout:find("created", 1, true), shown.stderr)
    shown = program.run({ program.zklua(), "server", "--check", aside })
    assert.are.equal(0, shown.code, shown.stderr)
  end)
end)
