--- The word slow: requests whose answers took long.
local host = require("c.server.host")

describe("slow requests", function()
  local c
  local h, begin = host.for_each(after_each, { commands = "*" })
  local function new(options)
    begin(options)
    c = h:attach()
  end

  --- The disk takes so long for what was asked.
  local function disk_takes(ms)
    h:log()
    h:set_time(h.now + ms)
    h:commit()
  end

  local function line(took, operation, session, path)
    return ("slow\t%d\t%d\t%s\t%s\t%s\n"):format(host.WALL + h.now - host.NOW, took, operation,
      session, path)
  end

  it("are told with all that waited for them, the newest first", function()
    new()
    assert.are.equal("threshold_ms\t1000\n", h:ask("slow"))
    c:create("/a")
    disk_takes(1000) -- not more than that
    assert.are.equal("threshold_ms\t1000\n", h:ask("slow"))
    c:set("/a", "1")
    c:get("/a")
    c:create("/a") -- refused: its transaction says nothing about it
    disk_takes(1001)
    assert.are.equal("threshold_ms\t1000\n" .. line(1001, "CREA", c.session, "-") ..
      line(1001, "GETD", c.session, "/a") .. line(1001, "SETD", c.session, "/a"), h:ask("slow"))
    assert.is_truthy(h:ask("mntr"):find("\nzk_slow_requests\t3\n", 1, true))
    h:ask("srst")
    assert.are.equal("threshold_ms\t1000\n", h:ask("slow"))
    assert.is_truthy(h:ask("mntr"):find("\nzk_slow_requests\t0\n", 1, true))
  end)

  it("count although who asked has gone", function()
    new({ slow_request = 50 })
    c:create("/a")
    h:log()
    c:close()
    disk_takes(60)
    assert.are.equal("threshold_ms\t50\n" .. line(60, "CREA", c.session, "/a"), h:ask("slow"))
  end)

  it("are noted by nobody who does not want them", function()
    new({ slow_request = -1 })
    c:create("/a")
    disk_takes(5000)
    assert.are.equal("threshold_ms\t-1\n", h:ask("slow"))
  end)

  it("are a hundred at most, and one a minute in the news", function()
    new({ slow_request = 1 })
    h:news()
    for i = 1, 120 do
      c:create("/" .. i)
    end
    disk_takes(2)
    local event = h.server:event()
    assert.are.same({ "late", "CREA /1", 2, c.session },
      { event.kind, event.detail, event.number, event.session })
    assert.are.same({}, h:news())
    local lines = host.lines(h:ask("slow"))
    assert.are.equal(101, #lines)
    assert.is_truthy(lines[2]:find("\t/120$"))
    assert.is_truthy(lines[101]:find("\t/21$"))
    h:set_time(h.now + 60000)
    c:set("/1", "")
    disk_takes(2)
    assert.are.equal("SETD /1", h.server:event().detail)
  end)
end)
