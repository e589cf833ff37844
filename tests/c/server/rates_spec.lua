--- The word rate: who asks for what, and how often.
local host = require("c.server.host")

describe("rates", function()
  local h, new = host.for_each(after_each, { commands = "*" })

  --- Lines of one kind, as lists of their fields; and the length of the window.
  local function told(kind)
    local list, lines = {}, host.lines(h:ask("rate"))
    for _, line in ipairs(lines) do
      local name, reads, writes, what = line:match("^(%w+)\t([%d.]+)\t([%d.]+)\t(.*)$")
      if name == kind then
        list[#list + 1] = { tonumber(reads), tonumber(writes), what }
      end
    end
    return list, tonumber(lines[1]:match("^window_ms\t(%d+)$"))
  end

  it("are exact while there are few requests", function()
    new()
    local c, d = h:attach(), h:attach()
    c:ask("create", { path = "/a", acl = host.OPEN_ACL })
    h:after(9500)
    for _ = 1, 10 do
      h:after(500)
      for _ = 1, 30 do
        c:get("/a")
      end
      c:set("/a", "1")
      d:get("/a")
      d:get("/none")
      c:send("ping")
      h:settle()
      h:after(500)
    end
    assert.are.equal(("window_ms\t10000\npath\t31.0\t1.0\t/a\npath\t1.0\t0.0\t/none\n" ..
      "session\t30.0\t1.0\t%s\nsession\t2.0\t0.0\t%s\n"):format(c.session, d.session), h:ask("rate"))
    h:after(5000)
    assert.are.same({ 15.5, 0.5, "/a" }, told("path")[1])
    h:after(5000)
    assert.are.equal("window_ms\t10000\n", h:ask("rate"))
  end)

  it("begin anew with srst, and follow sessions that move", function()
    new()
    local c = h:attach()
    c:get("/old")
    h:ask("srst")
    c:get("/a")
    local again = assert(h:connect())
    again:handshake({ session_id = c.session, password = c.password })
    again:get("/a")
    local sessions, window_ms = told("session")
    assert.are.equal(1000, window_ms) -- that second began with nothing
    assert.are.same({ { 2, 0, c.session } }, sessions)
    assert.are.same({ { 2, 0, "/a" } }, told("path"))
  end)

  it("of a million paths are right but for chance, in the same memory #heavy", function()
    new()
    local c = h:attach()
    local frame = host.request_frame(1, host.op.exists, { path = "/p/0000000" })
    local head, tail = frame:match("^(.*/p/)%d+(.*)$")
    local random, counts, all = math.random, {}, 0
    math.randomseed(11)
    local before = h.server:memory().bytes
    for _ = 1, 120 do
      local frames = {}
      for i = 1, 2000 do -- 20,000 a second; the busiest has a twentieth, the tenth a hundredth
        local rank = math.floor(1e6 ^ random())
        counts[rank] = (counts[rank] or 0) + 1
        frames[i] = ("%s%07d%s"):format(head, rank, tail)
      end
      c:feed(table.concat(frames))
      c.bytes = ""
      h:after(100)
      all = all + 2000
    end
    local paths = told("path")
    assert.are.equal(32, #paths)
    local told_of, sum, expected = {}, 0, 0
    for _, path in ipairs(paths) do
      told_of[path[3]] = path[1]
    end
    for rank = 1, 10 do
      local truth = counts[rank] / 12
      local rate = assert(told_of[("/p/%07d"):format(rank)], "not among the busiest: " .. rank)
      assert.is_true(math.abs(rate - truth) < 5 * truth / math.sqrt(counts[rank] / all * 5000))
      sum, expected = sum + rate, expected + truth
    end
    assert.is_true(math.abs(sum / expected - 1) < 0.1, ("%g for %g"):format(sum, expected))
    local session = told("session")[1]
    assert.is_true(math.abs(session[1] / 20000 - 1) < 0.05, session[1])
    assert.is_true(h.server:memory().bytes - before < 300000)
  end)

  it("last for a flood that comes at once, and are exact again behind it", function()
    new()
    local c = h:attach()
    h:after(5000)
    c:feed(host.request_frame(1, host.op.exists, { path = "/flood" }):rep(200000))
    c.bytes = ""
    h:after(1000)
    local paths, window_ms = told("path")
    assert.are.equal("/flood", paths[1][3])
    assert.is_true(math.abs(paths[1][1] * window_ms / 1000 / 200000 - 1) < 0.01, paths[1][1])
    for _ = 1, 2 do -- a second of the flood, and one in which the interval is still its
      h:after(1000)
      c:send("ping")
    end
    for _ = 1, 100 do
      h:after(100)
      c:send("exists", { path = "/calm" })
    end
    paths, window_ms = told("path")
    assert.are.equal(10000, window_ms)
    assert.are.same({ { 10, 0, "/calm" } }, paths)
  end)

  it("take one operation of a multi for all", function()
    new()
    local c = h:attach()
    local operations = {}
    for i = 1, 10 do
      operations[i] = { op = host.op.check, path = "/m" .. i % 2, version = -1 }
    end
    for _ = 1, 100 do
      c:send("multi", { operations = operations })
    end
    h:settle()
    local paths = told("path")
    assert.are.equal(1000, paths[1][2] + paths[2][2])
    assert.is_true(paths[1][2] < 700)
    assert.are.same({ { 0, 100, c.session } }, told("session"))
  end)

  it("tell names that harm nobody: cut, and in one line", function()
    new()
    local c = h:attach()
    c:send("exists", { path = "/a\n\tpath\27[2J" })
    c:send("exists", { path = "/" .. ("é"):rep(77) .. "123" }) -- the longest that is whole
    c:send("exists", { path = "/" .. ("é"):rep(100) })
    local names = {}
    for _, path in ipairs(told("path")) do
      names[path[3]] = true
    end
    assert.are.same({ ["/a??path?[2J"] = true, ["/" .. ("é"):rep(77) .. "123"] = true,
      ["/" .. ("é"):rep(77) .. "..."] = true }, names)
  end)

  it("cut off who asks for them when there is no memory, and nobody else", function()
    new()
    local c = h:attach()
    c:get("/a")
    local asks = assert(h:connect())
    h.server:fail(2) -- the first is for output
    asks:feed("rate")
    h.server:fail(0)
    assert.are.equal("at once", asks.gone)
    assert.are.same({ { 1, 0, "/a" } }, told("path"))
  end)
end)
