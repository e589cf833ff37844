--- The warning that a member logs when its leader makes it discard transactions.
local Processes = require("c.ensemble.processes")
local files = require("c.store.files")
local program = require("support.program")
local store = require("zklua_testing").store
local zk = require("zklua")

local VOTERS = { 1, 2, 3 }

describe("a member that truncates its transaction log #once", function()
  local servers, client

  ---@param id integer
  ---@return integer
  local function last_zxid(id)
    return tonumber(servers:await(id, "Zxid: 0x(%x+)"), 16)
  end

  before_each(function()
    servers = Processes.new()
    for _, id in ipairs(VOTERS) do
      servers:start(id, VOTERS)
    end
    servers:leader(VOTERS)
    client = assert(zk.connect(servers:address(1), { session_timeout = 10 }))
    assert(client:create("/a", ""))
    for _, id in ipairs(VOTERS) do
      servers:await(id, ("Zxid: 0x%x\n"):format(last_zxid(1)))
    end
  end)

  after_each(function()
    client:close()
    servers:close()
  end)

  it("logs the number and zxid range of uncommitted proposals", function()
    client:close()
    for _, id in ipairs(VOTERS) do
      servers:stop(id)
    end
    local opened, report, recovered = store.open({ directory = servers.directory .. "/1" })
    assert(opened, report.text)
    for zxid = recovered.zxid + 1, recovered.zxid + 20 do
      assert(opened:append(zxid, files.create(zxid, "/proposed-" .. zxid, "")))
    end
    opened:seal()
    assert(opened:flush())
    opened:close()
    servers:start(2, VOTERS)
    servers:start(3, VOTERS)
    servers:leader({ 2, 3 })
    local one = servers:start(1, VOTERS)
    one:says("serving at", "stderr")
    local kept = tonumber(one.stderr:match("TRUNC up to zxid 0x(%x+)"), 16)
    local last = recovered.zxid + 20
    assert.matches(("warn  discarded %d logged transactions %%(zxid 0x%x to 0x%x%%) that the leader does not have; "
      .. "this server has no record that any was committed"):format(last - kept, kept + 1, last), one.stderr)
    assert.not_matches("are lost", one.stderr)
    local copy = one.stderr:match("a copy is kept: read it with `zklua history / %-r %-%-data (%S+)`")
    local shown = program.run({ program.zklua(), "history", "/", "-r", "--data", copy })
    assert.are.equal(20, select(2, shown.stdout:gsub("/proposed%-", "")), shown.stdout .. shown.stderr)
  end)

  it("logs that committed transactions are lost if the others start from a backup", function()
    local directory, kept = servers.directory, last_zxid(1)
    assert(os.execute(("cd '%s' && mkdir backup && cp -a 2 3 backup"):format(directory)))
    for i = 1, 3 do
      assert(client:create("/acknowledged-" .. i, ""))
    end
    local one = servers.running[1]
    one:kill("sigstop")
    servers:stop(2, "sigkill")
    servers:stop(3, "sigkill")
    assert(os.execute(("cd '%s' && rm -r 2 3 && mv backup/* ."):format(directory)))
    servers:start(2, VOTERS)
    servers:start(3, VOTERS)
    servers:leader({ 2, 3 })
    one:kill("sigcont")
    one:says("are lost", "stderr")
    assert.matches(("warn  discarded 3 logged transactions %%(zxid 0x%x to 0x%x%%) that the leader does not have; "
      .. "those up to zxid 0x%x had been committed"):format(kept + 1, kept + 3, kept + 3), one.stderr)
  end)
end)
