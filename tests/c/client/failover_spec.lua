-- Early failover of the client core, against scripted servers in virtual time.
local world = require("c.client.world")

local op = world.op
local PROBE_SESSION = "0x77"

-- A server's `mode` is "serves", "hung" (accepts and says nothing), "off" (connections hang) or "refuses".
-- Its `latency(taken)` delays a reply, and those behind it; a handshake has no `op`.
local Lab = {}
Lab.__index = Lab

local function new(options)
  options = options or {}
  local names, servers = {}, {}
  for i = 1, options.servers or 3 do
    names[i], servers[i - 1] = options.name or "s" .. i .. ":1", { mode = "serves", handshakes = {} }
  end
  local w = world.new({ endpoints = options.balancer and { "balancer:1" } or names,
    timeout = options.timeout or 30000, seed = options.seed,
    readonly = options.readonly, login = options.login, output_size_max = options.output_size_max })
  if not options.unconfigured then
    assert.are.equal("OK", w.client:set_failover(options.delay or 0, not options.one_link))
  end
  return setmetatable({ w = w, servers = servers, links = {}, replies = {}, tried = {}, password = options.password,
    balancer = options.balancer, losses = 0, probes = 0, closed_probes = 0, most_links = 0, frames = 0 }, Lab)
end

function Lab:take_events()
  local w = self.w
  for _, event in ipairs(w:drain()) do
    if event.kind == "connect" then
      local server = self.servers[self.balancer and self.balancer() or event.endpoint]
      local link = { number = event.link, server = server, opens = event.not_before, out = {},
        requests = {}, is_probe = event.reason == "probe" }
      table.insert(self.links, link)
      self.most_links = math.max(self.most_links, #self.links)
      self.probes = self.probes + (link.is_probe and 1 or 0)
      if not link.is_probe then
        self.link, self.server = link, link.server
        table.insert(self.tried, link.server)
      end
    elseif event.kind == "disconnect" then
      for i, link in ipairs(self.links) do
        if link.number == event.link then
          table.remove(self.links, i)
          break
        end
      end
    elseif event.kind == "state" and event.state == "disconnected" then
      self.losses = self.losses + 1
    elseif event.kind == "login" then
      self.link.is_logging_in = true
    elseif event.kind == "reply" then
      self.replies[event.xid] = { code = event.code, at = w.now }
    end
  end
end

function Lab:frame_for(link, taken)
  if not taken.op then
    table.insert(link.server.handshakes, taken)
    if taken.session_id and link.server.disowns then
      return world.session_frame({ timeout_ms = 0, session_id = 0 })
    end
    return world.session_frame({ timeout_ms = taken.timeout_ms, password = self.password,
      session_id = link.is_probe and PROBE_SESSION or nil, readonly = link.server.readonly })
  elseif taken.op == op.close and link.is_probe then
    self.closed_probes = self.closed_probes + 1
  end
  local result = taken.xid > 0 and world.some_result(taken.op, taken.request.path) or nil
  return world.reply_frame(taken.xid, taken.op, result, 0, self.zxid)
end

-- Returns whether anything happened on the link.
function Lab:serve(link)
  local w, server = self.w, link.server
  local is_active = not link.is_open
  if w.now < link.opens or server.mode == "off" and not link.is_open then
    return false
  elseif server.mode == "refuses" then
    w.client:disconnected(link.number)
    return true
  elseif not link.is_open then
    link.is_open = true
    w.client:connected(link.number)
  end
  for _, taken in ipairs(w:take(link.number)) do
    is_active = true
    self.frames = self.frames + 1
    if taken.op and taken.op ~= op.ping then
      table.insert(link.requests, taken)
    end
    local is_early = server.early_pings and taken.op == op.ping
    table.insert(link.out, is_early and 1 or #link.out + 1, {
      at = w.now + (server.latency and server.latency(taken) or 0), bytes = self:frame_for(link, taken) })
  end
  while server.mode == "serves" and not link.is_dead and link.out[1] and link.out[1].at <= w.now do
    is_active = true
    w:feed(table.remove(link.out, 1).bytes, link.number)
  end
  return is_active
end

-- Runs for `ms`, or until `is_done()`; returns how long that took.
function Lab:run(ms, is_done)
  local began = self.w.now
  while true do
    self:take_events()
    for _ = 1, 3 do
      local is_active = false
      for _, link in ipairs(self.links) do
        is_active = self:serve(link) or is_active
      end
      if not is_active then
        break
      end
      self:take_events()
    end
    if self.w.now >= began + ms or is_done and is_done() then
      return self.w.now - began
    end
    self.w:after(10)
  end
end

function Lab:connect()
  local took = self:run(60000, function() return self.w.state == "connected" end)
  assert.are.equal("connected", self.w.state)
  return took
end

-- Returns the request's code and how long it took.
function Lab:await(xid)
  local took = self:run(60000, function() return self.replies[xid] end)
  return self.replies[xid].code, took
end

-- Reads until it succeeds, as a program would; returns how long that took.
function Lab:read(submit)
  local began = self.w.now
  for _ = 1, 5 do
    if self:await((submit or self.w.get)(self.w, "/a")) == "OK" then
      return self.w.now - began
    end
  end
  error("the read does not succeed")
end

function Lab:others(fields)
  for _, server in pairs(self.servers) do
    for name, value in pairs(server ~= self.server and fields or {}) do
      server[name] = value
    end
  end
end

function Lab:everywhere(latency)
  for _, server in pairs(self.servers) do
    server.latency = latency
  end
end

describe("early failover", function()
  local lab, w
  local function start(options)
    lab = new(options)
    w = lab.w
  end
  local function connected(options)
    start(options)
    lab:connect()
    lab:run(2000)
  end
  after_each(function()
    w:free()
  end)

  describe("leaves a hung server", function()
    it("after another one has granted a probe a session of its own", function()
      connected()
      local hung = lab.server
      hung.mode = "hung"
      assert.are.equal(1200, lab:read())
      assert.are_not.equal(hung, lab.server)
      local probe, resumed = lab.server.handshakes[1], lab.server.handshakes[2]
      assert.are.same({ nil, ("\0"):rep(16) }, { probe.session_id, probe.password })
      assert.are.equal(world.SESSION, resumed.session_id)
      assert.are.same({ 1, 1, 1 }, { lab.probes, lab.closed_probes, #lab.links })
      assert.are.equal(world.SESSION, w.client:info().session_id)
      assert.are.equal(30000, w.client:info().timeout)
    end)

    for _, timeout in ipairs({ 2000, 4000, 10000, 30000 }) do
      local tag = timeout > 4000 and " #heavy" or ""
      it(("while idle, with a third of a %d ms lease to spare"):format(timeout) .. tag, function()
        connected({ timeout = timeout })
        lab.server.mode = "hung"
        lab:run(2 * timeout, function()
          assert.is_true(w.client:info().valid_until - w.now > timeout / 3)
        end)
        assert.are.equal(1, lab.losses)
      end)
    end

    it("again and again", function()
      connected()
      for _ = 1, 6 do
        local hung = lab.server
        hung.mode = "hung"
        assert.are.equal(1200, lab:read())
        hung.mode = "serves"
      end
    end)

    it("past other servers that are dead or hung #heavy", function()
      for seed = 1, 20 do
        if seed > 1 then
          w:free()
        end
        connected({ servers = 5, seed = seed })
        lab.server.mode = "hung"
        local modes = { "hung", "refuses" }
        for i = 0, 4 do
          lab.servers[i].mode = lab.servers[i] ~= lab.server and table.remove(modes) or lab.servers[i].mode
        end
        assert.is_true(lab:read() <= 2200)
        assert.are.equal(2, #lab.tried)
      end
    end)

    it("soon after the others have elected a leader", function()
      connected()
      lab.server.mode = "hung"
      lab:others({ mode = "refuses" })
      local xid = w:get("/a")
      lab:run(10000)
      assert.are.same({ 0, nil }, { lab.losses, lab.replies[xid] })
      assert.is_true(lab.probes < 30)
      lab:others({ mode = "serves" })
      assert.is_true(lab:read() <= 1200)
    end)

    it("in time to save a session that is as short as the ensemble's wait for its leader #heavy", function()
      for seed = 1, 33 do
        if seed > 1 then
          w:free()
        end
        start({ timeout = 10000, seed = seed })
        lab:connect()
        lab:run(seed * 100)
        local leader = lab.server
        local function followers(mode)
          for _, server in pairs(lab.servers) do
            server.mode = server == leader and "hung" or mode
          end
        end
        followers("hung")
        lab:run(9900)
        followers("refuses")
        lab:run(700)
        followers("serves")
        lab:run(5000)
        assert.are.equal("connected", w.state, "seed " .. seed)
      end
    end)

    it("and tries it last afterwards", function()
      for seed = 1, 10 do
        if seed > 1 then
          w:free()
        end
        connected({ servers = 5, seed = seed })
        local hung = lab.server
        hung.mode = "hung"
        lab:others({ mode = "refuses" })
        local xid = w:get("/a")
        lab:run(1000)
        local spare = lab.servers[0] == hung and lab.servers[1] or lab.servers[0]
        spare.mode = "serves"
        lab:await(xid)
        lab:connect()
        spare.mode, lab.tried = "refuses", {}
        lab:run(5000, function() return lab.server == hung end)
        assert.are.equal(5, #lab.tried)
      end
    end)

    it("that still sends watch events but gets no requests", function()
      connected()
      lab:await(w:add_watch("/w"))
      local deaf = lab.link
      lab.server.mode = "hung"
      local xid = w:get("/a")
      local took = lab:run(5000, function()
        if w.now % 100 == 0 then
          w:feed(world.watch_frame(world.type.changed, "/w"), deaf.number)
        end
        return lab.replies[xid]
      end)
      assert.is_true(took < 1300)
    end)

    it("to close the session", function()
      connected()
      lab.server.mode = "hung"
      w.client:close(w.now + 5000)
      assert.are.equal(1200, lab:run(6000, function() return w.ended end))
      assert.are.equal(world.SESSION, lab.server.handshakes[2].session_id)
    end)

    for _, mode in ipairs({ "hung", "off" }) do
      it(("that is %s at the first connection"):format(mode), function()
        start()
        lab:take_events()
        lab.server.mode = mode
        assert.are.equal(1200, lab:connect())
      end)
    end

    it("at a reconnection, although the attempts have been given more time", function()
      connected()
      local hung = lab.server
      lab:others({ mode = "refuses" })
      hung.mode = "refuses"
      lab:run(3000)
      hung.mode = "hung"
      lab:run(10000, function() return lab.server == hung and lab.link.is_open end)
      for _, server in pairs(lab.servers) do
        server.mode = server == hung and "hung" or "serves"
      end
      assert.are.equal(1200, lab:connect())
    end)

    it("after the configured delay", function()
      connected({ delay = 3000 })
      lab.server.mode = "hung"
      assert.are.equal(3200, lab:read())
    end)
  end)

  describe("with a write in flight", function()
    it("waits a third of the session timeout", function()
      connected()
      lab.server.mode = "hung"
      assert.are.same({ "CONNECTIONLOSS", 10200 }, { lab:await(w:create("/n")) })
    end)

    it("waits as long if the write is behind a read", function()
      connected()
      lab.server.mode = "hung"
      w:get("/a")
      lab:run(1100)
      assert.are.same({ "CONNECTIONLOSS", 9100 }, { lab:await(w:create("/n")) })
    end)

    it("does not wait for one that is marked as repeatable, before or after it is sent", function()
      connected()
      lab.server.mode = "hung"
      w.client:set_repeatable(w:create("/m"))
      local xid = w:create("/n")
      lab:run(100)
      w.client:set_repeatable(xid)
      w.client:set_repeatable(xid)
      assert.are.same({ "CONNECTIONLOSS", 1100 }, { lab:await(xid) })
    end)

    it("does not wait for one that has been answered, or has timed out", function()
      connected()
      lab:await(w:create("/m"))
      lab.server.mode = "hung"
      w:create("/n", { deadline = w.now + 500 })
      assert.are.equal(1200, lab:read())
    end)
  end)

  describe("stays", function()
    local function assert_stayed(xid)
      assert.are.equal("OK", (lab:await(xid)))
      lab:run(5000)
      assert.are.same({ 0, 1 }, { lab.losses, #lab.links })
    end

    it("for a slow write, without a probe", function()
      connected()
      lab.server.latency = function(taken) return taken.op == op.create and 9000 end
      assert_stayed(w:create("/n"))
      assert.are.equal(0, lab.probes)
    end)

    it("for a repeatable write that is slow on every server", function()
      connected()
      lab:everywhere(function(taken) return taken.op == op.ping and 0 or 3000 end)
      local xid = w:create("/n")
      w.client:set_repeatable(xid)
      assert_stayed(xid)
    end)

    it("when a stalled leader answers the probe first", function()
      connected()
      local resumes = w.now + 1500
      lab:everywhere(function() return resumes - w.now end)
      lab.server.latency = function() return resumes + 150 - w.now end
      assert_stayed(w:get("/a"))
      assert.are.equal(1, lab.closed_probes)
    end)

    it("while a large reply trickles in", function()
      connected()
      lab.server.mode = "hung"
      local xid = w:get("/a")
      lab:run(0)
      local bytes = table.remove(lab.link.out, 1).bytes
      for i = 1, 15 do
        lab:run(900)
        w:feed(bytes:sub(i, i), lab.link.number)
      end
      w:feed(bytes:sub(16), lab.link.number)
      lab.server.mode = "serves"
      assert_stayed(xid)
      assert.are.equal(0, lab.probes)
    end)

    it("while a backlog of watch events is ahead of the reply", function()
      connected()
      lab:await(w:add_watch("/w"))
      lab.server.latency = function() return 4000 end
      local xid = w:get("/a")
      lab:run(3900, function()
        w:feed(world.watch_frame(world.type.changed, "/w"):rep(10), lab.link.number)
      end)
      lab.server.latency = nil
      assert_stayed(xid)
      assert.are.equal(0, lab.probes)
    end)

    it("while a backlog of watch events arrives in segments, after a stall", function()
      connected()
      lab:await(w:add_watch("/w"))
      lab.server.mode = "hung"
      local xid, link = w:get("/a"), lab.link
      lab:run(1100)
      local bytes = world.watch_frame(world.type.changed, "/w"):rep(2000) .. table.remove(link.out, 1).bytes
      lab.server.mode = "serves"
      for at = 1, #bytes, 1448 do -- 36 kB/s
        assert.are.equal(link, lab.link)
        w:feed(bytes:sub(at, at + 1447), link.number)
        lab:run(40)
      end
      assert_stayed(xid)
    end)

    for _, kind in ipairs({ "repeatable", "unrepeatable" }) do
      it(("while a large %s write crosses a link of 64 kB/s"):format(kind), function()
        connected()
        lab.server.latency = function(taken) return taken.op == op.set and 900000 / 64 end
        local xid = w:submit({ op = op.set, path = "/a", data = ("x"):rep(900000), version = -1 })
        w.client:set_repeatable(kind == "repeatable" and xid or 0)
        assert_stayed(xid)
      end)
    end

    it("when the client itself was paused", function()
      connected()
      local xid = w:get("/a")
      lab:serve(setmetatable({ server = { mode = "hung" } }, { __index = lab.link }))
      w:after(8000)
      lab:take_events()
      assert_stayed(xid)
    end)

    it("and sends only its pings over a round trip of 300 ms #heavy", function()
      start({ timeout = 3000 })
      lab:everywhere(function() return 300 end)
      lab:connect()
      lab.frames = 0
      lab:run(60000)
      assert.are.same({ 0, 0, 60 }, { lab.losses, lab.probes, lab.frames })
    end)

    it("if the other servers grant local sessions but have no leader, and keeps one probe waiting", function()
      connected()
      lab:everywhere(function(taken) return taken.op == op.sync and 8000 end)
      assert.are.equal("OK", (lab:await(w:submit({ op = op.sync, path = "/" }))))
      assert.are.same({ 0, 2 }, { lab.losses, lab.probes })
    end)

    it("if the other servers are read-only", function()
      connected()
      lab:others({ readonly = true })
      lab.server.latency = function(taken) return taken.op == op.get and 5000 end
      assert_stayed(w:get("/a"))
    end)

    for name, options in pairs({
      ["with one server and one link"] = { servers = 1, one_link = true },
      ["when it is switched off"] = { delay = -1 },
      ["on a server that gives sessions no password, as Keeper does"] = { password = ("\0"):rep(16) },
    }) do
      it(name, function()
        connected(options)
        lab.server.latency = function(taken) return taken.op == op.get and 15000 end
        assert_stayed(w:get("/a"))
        assert.are.equal(0, lab.probes)
      end)
    end
  end)

  describe("under one name", function()
    local ENSEMBLE_ZXID, STANDALONE_ZXID = "0x100000005", "0x5"

    local function serving(zxid, options)
      start(options)
      lab.zxid = zxid
      lab:connect()
      lab:await(w:get("/a"))
      lab:run(2000)
    end

    local function assert_stays(xid, most_probes)
      assert.are.same({ "OK", 0 }, { (lab:await(xid)), lab.losses })
      assert.is_true(lab.probes <= most_probes, lab.probes)
    end

    for what, zxid in pairs({ ["an ensemble"] = ENSEMBLE_ZXID, ["servers that have shown no zxid"] = 0 }) do
      it("leaves a hung server within 2 s through a load balancer before " .. what, function()
        local target = 0
        serving(zxid, { balancer = function() return target end })
        lab.server.mode, target = "hung", 1
        assert.is_true(lab:read() < 2000)
        assert.are.equal(lab.servers[1], lab.server)
      end)
    end

    it("leaves it for a write as with a list", function()
      local target = 0
      serving(ENSEMBLE_ZXID, { balancer = function() return target end })
      lab.server.mode, target = "hung", 1
      assert.is_true(select(2, lab:await(w:create("/n"))) < 11000)
    end)

    for what, picks in pairs({ ["the probe"] = { 0, 0, 1, 1 }, ["every other connection"] = { 0, 1, 0, 1, 0 } }) do
      it("gets past a load balancer that gives the hung server " .. what, function()
        serving(ENSEMBLE_ZXID, { balancer = function() return table.remove(picks, 1) end })
        lab.server.mode = "hung"
        assert.is_true(lab:read() < 3000)
      end)
    end

    it("probes its own address too, if the name's other one refuses", function()
      serving(ENSEMBLE_ZXID, { servers = 2, name = "zk:1" })
      lab:others({ mode = "refuses" })
      lab.link.is_dead = true
      assert.is_true(lab:read() < 2000)
    end)

    it("passes a hung server at the first connection", function()
      local picks = { 0, 1, 1 }
      start({ balancer = function() return table.remove(picks, 1) end })
      lab.servers[0].mode = "hung"
      assert.is_true(lab:connect() < 2000)
    end)

    it("replaces a dead connection to a standalone server within 2 s", function()
      serving(STANDALONE_ZXID, { servers = 1 })
      lab.link.is_dead = true
      assert.is_true(lab:read() < 2000)
    end)

    for what, options in pairs({ address = { servers = 1 }, addresses = { servers = 2, name = "zk:1" } }) do
      describe("stays at a standalone server with its " .. what, function()
        before_each(function()
          serving(STANDALONE_ZXID, options)
        end)

        it("that serves new clients ahead of an expensive read", function()
          lab.server.early_pings = true
          lab:everywhere(function(taken) return taken.op == op.get and 15000 or taken.op == op.ping and 300 end)
          assert_stays(w:get("/a"), 0)
        end)

        it("that has not come to a ping behind many requests", function()
          lab:everywhere(function(taken) return taken.op == op.get and 9000 end)
          for _ = 1, 300 do
            w:get("/a")
          end
          assert_stays(w:get("/a"), 0)
        end)

        it("whose disk delays its write, and adds no write of a probe", function()
          lab:everywhere(function(taken) return taken.op ~= op.ping and taken.op and 15000 end)
          local xid = w:create("/n")
          w.client:set_repeatable(xid)
          assert_stays(xid, 0)
        end)

        it("whose disk delays everything, and probes it only at first #heavy", function()
          lab:everywhere(function() return 4000 end)
          for _ = 1, 10 do
            assert_stays(w:get("/a"), 3)
          end
        end)

        it("that is paused, and leaves it few probes", function()
          lab.server.mode = "hung"
          lab:others({ mode = "hung" })
          local xid = w:get("/a")
          lab:run(15000)
          lab.server.mode = "serves"
          lab:others({ mode = "serves" })
          assert_stays(xid, 6)
        end)
      end)
    end

    it("gives a slow server the whole timeout, however many addresses its name has", function()
      start({ servers = 4, name = "zk:1", delay = -1, timeout = 8000 })
      lab:everywhere(function(taken) return not taken.op and 6000 end)
      lab:connect()
    end)
  end)

  it("returns to a paused server if no other knows the session, which may be local", function()
    connected()
    local home = lab.server
    home.mode = "hung"
    lab:others({ disowns = true })
    w:get("/a")
    lab:run(15000)
    home.mode = "serves"
    lab:connect()
    assert.are.same({ world.SESSION, 3 }, { w.client:info().session_id, #lab.tried })
  end)

  it("takes such a session as expired if its server stays silent", function()
    connected()
    lab.server.mode = "hung"
    lab:others({ disowns = true })
    w:get("/a")
    assert.is_true(lab:run(30000, function() return w.ended end) < 21000)
    assert.are.equal("expired", w.state)
  end)

  it("moves only once for a read that takes every server long", function()
    connected()
    lab:everywhere(function(taken) return taken.op == op.children and 5000 end)
    assert.are.equal(1200 + 5000, lab:read(w.children))
    assert.are.equal(1, lab.losses)
  end)

  it("moves again for a request that was not retried after the last move", function()
    connected()
    for _ = 1, 2 do
      local hung = lab.server
      hung.mode = "hung"
      assert.are.same({ "CONNECTIONLOSS", 1200 }, { lab:await(w:get("/a")) })
      hung.mode = "serves"
      lab:run(2000)
    end
  end)

  it("moves only once for credentials that take every server long", function()
    start()
    lab:everywhere(function(taken) return taken.op == op.auth and 5000 end)
    w:auth("user:password")
    assert.are.equal(1200 + 5000, lab:connect())
  end)

  it("sends few probes to an ensemble that stays slow #heavy", function()
    connected()
    lab:everywhere(function() return 1500 end)
    for _ = 1, 40 do
      lab:read()
    end
    assert.are.equal(0, lab.losses)
    assert.are.same({ 1, 1 }, { lab.probes, lab.closed_probes })
    lab:everywhere(nil)
    lab:run(10000)
    lab.server.mode = "hung"
    assert.are.equal(1200, lab:read())
  end)

  it("begins its search again when the server list changes", function()
    connected()
    lab.server.mode = "hung"
    local xid = w:get("/a")
    lab:run(1100)
    w.client:set_endpoints({ "s1:1", "s2:1", "s3:1" })
    assert.are.same({ "CONNECTIONLOSS", 200 }, { lab:await(xid) })
    assert.are.equal(2, lab.probes)
  end)

  it("rejects a negative delay", function()
    start()
    assert.are.equal("ARGUMENT", w.client:set_failover(-2, true))
  end)

  for name, readonly in pairs({ ["with one link"] = false, ["with readonly_allowed"] = true }) do
    describe("without set_failover, " .. name .. (readonly and ", #heavy" or ","), function()
      -- Connects, and pauses the server, which it returns.
      local function paused(output_size_max)
        connected({ unconfigured = true, readonly = readonly, output_size_max = output_size_max })
        lab.server.mode = "hung"
        return lab.server
      end
      -- Runs until the client has left its server, and waits for the next one's handshake.
      local function moving()
        lab:others({ latency = function(taken) return taken.session_id and 500 end })
        lab:run(1300)
        assert.are.equal("disconnected", w.state)
      end
      local function sent(field)
        local values = {}
        for i, taken in ipairs(lab.link.requests) do
          values[i] = taken[field]
        end
        return values
      end

      it("sends every kind of read again, in order and without allocating", function()
        paused()
        local first = lab.link
        for kind in ("get exists get_acl get_children children sync ephemerals count whoami add_watch"):gmatch("%S+") do
          assert(w:submit({ op = op[kind], path = "/" .. kind, watch = true }))
        end
        w:submit({ op = op.check_watches, path = "/get", kind = 3 })
        w:submit({ op = op.multi_read, operations = { { op = op.get, path = "/a" } } })
        lab:run(1100)
        w.client:fail(1, 1e15)
        for xid = 1, 12 do
          assert.are.equal("OK", (lab:await(xid)))
        end
        assert.are.equal(1, lab.losses)
        assert.are.same(first.requests, lab.link.requests)
      end)

      it("sends them before a partly written request and later ones", function()
        paused()
        w:get("/a")
        w:take(lab.link.number)
        w:create("/partly")
        w.client:sent(lab.link.number, #w.client:output(lab.link.number) - 1)
        lab.link.opens = math.huge -- its socket takes no more
        w:get("/queued")
        moving()
        assert.are.equal("OK", (lab:await(w:create("/later"))))
        assert.are.same({ 1, 2, 3, 4 }, sent("xid"))
      end)

      it("sends them after the login, credentials and watches, and sets their own watches once", function()
        start({ unconfigured = true, readonly = readonly, login = true })
        local function log_in()
          lab:run(3000)
          assert.are.same({ true, {} }, { lab.link.is_logging_in, sent("op") })
          w.client:logged_in(lab.link.number)
        end
        log_in()
        lab:await(w:get("/old", true))
        lab.server.mode = "hung"
        local auth, read = w:auth("user:password"), w:get("/a", true)
        log_in()
        assert.are.same({ "OK", "OK" }, { lab:await(auth), (lab:await(read)) })
        assert.are.same({ op.auth, op.set_watches, op.get }, sent("op"))
        w:feed(world.watch_frame(world.type.changed, "/a"):rep(2), lab.link.number)
        assert.are.same({ "watch 3 /a" }, w:events())
      end)

      it("leaves out reads that time out or are cancelled, before or during the move", function()
        paused()
        w:add_watch("/a", false, { deadline = w.now + 500 })
        w:get("/b", true, { deadline = w.now + 1400 })
        local cancelled, read = w:get("/c", true), w:get("/a", true)
        moving()
        w.client:cancel(cancelled)
        for xid, code in ipairs({ "TIMEOUT", "TIMEOUT", "CANCELLED", "OK" }) do
          assert.are.equal(code, (lab:await(xid)))
        end
        assert.are.same({ read }, sent("xid"))
        assert.is_true(lab.link.requests[1].request.watch) -- the persistent watch no longer serves it
      end)

      for _, mode in ipairs({ "hung", "off", "refuses" }) do
        it("completes a read if the other servers are unavailable: " .. mode, function()
          local server = paused()
          lab:others({ mode = mode })
          local read = w:get("/a")
          lab:run(7000)
          server.mode = "serves"
          assert.are.equal("OK", (lab:await(read)))
        end)
      end

      it("completes a read after a second move", function()
        paused()
        lab:others({ latency = function(taken) return taken.op == op.get and 60000 end })
        local read = w:get("/a")
        lab:run(2000)
        lab:others({ mode = "serves", latency = false })
        assert.are.same({ "OK", 1200 + 10200 - 2000 }, { lab:await(read) })
      end)

      it("fails a read that is slow on every server after two thirds of the timeout", function()
        paused().mode = "serves"
        lab:everywhere(function(taken) return taken.op == op.get and 60000 end)
        assert.are.same({ "CONNECTIONLOSS", 20000 }, { lab:await(w:get("/a", true)) })
      end)

      it("fails reads at that time if no server takes the session, but not a request that was never sent", function()
        paused()
        local first, second = w:get("/a", true, { fail_fast = true }), w:get("/b")
        moving()
        lab.server.mode = "refuses"
        lab:others({ mode = "refuses" })
        local unsent = w:get("/c")
        assert.are.same({ "CONNECTIONLOSS", 20000 - 1300 }, { lab:await(first) })
        assert.are.same({ "CONNECTIONLOSS", 0 }, { lab:await(second) })
        lab:others({ mode = "serves" })
        assert.are.equal("OK", (lab:await(unsent)))
        assert.are.same({ unsent }, sent("xid"))
      end)

      it("gives the reads of a later move their own time", function()
        paused()
        lab:await(w:get("/a"))
        lab:run(15500)
        lab:others({ mode = "serves" })
        lab.server.mode = "hung"
        local read = w:get("/a")
        moving()
        assert.are.same({ "OK", 400 }, { lab:await(read) })
      end)

      it("sends a read again that follows the removal of a watch", function()
        paused().mode = "serves"
        lab:await(w:add_watch("/a", false))
        lab.server.mode = "hung"
        w.client:unwatch("/a", world.kind.persistent)
        local old = lab.link
        assert.are.same({ "OK", 1200 }, { lab:await(w:get("/b")) })
        assert.are.same({ 3, { op.get } }, { #old.requests, sent("op") })
      end)

      it("completes a read if the program closes during the move", function()
        paused()
        local read = w:get("/a")
        moving()
        w.client:close(w.now + 5000)
        assert.are.equal("OK", (lab:await(read)))
        assert.are.same({ op.get, op.close }, sent("op"))
      end)

      it("fails a read if the close times out during the move", function()
        paused()
        local read = w:get("/a", true)
        moving()
        w.client:close(w.now + 10)
        assert.are.equal("CLOSED", (lab:await(read)))
      end)

      it("fails a read if the session expires during the move", function()
        local server = paused()
        lab:others({ disowns = true })
        local read = w:get("/a", true)
        server.disowns = true
        moving()
        server.mode = "serves"
        assert.are.equal("SESSIONEXPIRED", (lab:await(read)))
      end)

      it("fails a read whose connection breaks", function()
        paused()
        local read = w:get("/a")
        lab:run(1100)
        w.client:disconnected(lab.link.number)
        assert.are.equal("CONNECTIONLOSS", (lab:await(read)))
      end)

      it("moves to deliver a closeSession that follows a read", function()
        paused()
        local read = w:get("/a")
        w.client:close(w.now + 5000)
        assert.are.same({ "CONNECTIONLOSS", 1200 }, { lab:await(read) })
        lab:run(0)
        assert.are.same({ "closed", { op.close } }, { w.state, sent("op") })
      end)

      it("waits longer for a write, and then moves early again", function()
        paused()
        local read, write = w:get("/a"), w:create("/n")
        assert.are.same({ "CONNECTIONLOSS", readonly and 10200 or 20000 - 2000 }, { lab:await(write) })
        assert.are.equal("CONNECTIONLOSS", (lab:await(read)))
        lab:await(w:create("/n"))
        lab:others({ mode = "serves" })
        lab.server.mode = "hung"
        assert.are.same({ "OK", 1200 }, { lab:await(w:get("/other")) })
      end)

      for what, follow in pairs({
        ["with a repeatable write in flight"] = function() w.client:set_repeatable(w:create("/n")) end,
        ["with a timed-out write in flight"] = function() w:create("/n", { deadline = w.now + 500 }) end,
        ["once set_failover is called"] = function() w.client:set_failover(0, readonly) end,
      }) do
        it("sends nothing again " .. what, function()
          paused()
          local read = w:get("/a")
          lab:run(100)
          follow()
          assert.are.same({ "CONNECTIONLOSS", 1100 }, { lab:await(read) })
        end)
      end

      it("does not count the reads that it keeps against output_size_max", function()
        paused(1000)
        local path = "/" .. ("x"):rep(900)
        w:get(path)
        moving()
        assert.are.equal("OK", (lab:await(assert(w:get(path)))))
        assert(w:get(path))
        assert.are.same({ nil, "LIMIT" }, { w:get(path) })
      end)

      it("keeps a limited amount of reads, and fails them if there are more", function()
        paused(100000)
        local read
        for _ = 1, 100 do
          read = assert(w:get("/" .. ("x"):rep(10000)))
          lab:run(0)
        end
        assert.is_true(w.client:memory().bytes < 250000)
        assert.are.same({ "CONNECTIONLOSS", 1200 + 9 * 20 }, { lab:await(read) }) -- 20 ms per KiB
      end)
    end)
  end

  describe("for a driver that has not allowed a second link", function()
    after_each(function()
      assert.are.equal(1, lab.most_links)
    end)

    it("moves by default for a read, without a probe", function()
      connected({ unconfigured = true })
      lab.server.mode = "hung"
      assert.are.equal(1200, lab:read())
    end)

    describe("by default, if the next server is hung too,", function()
      local read, began
      before_each(function()
        connected({ unconfigured = true })
        lab.server.mode = "hung"
        lab:others({ mode = "hung" })
        read, began = w:get("/a"), w.now
        lab:run(1200)
      end)
      -- Runs until a third server has the read, which it answers after 500 ms.
      local function resent()
        lab:others({ mode = "serves" })
        lab:everywhere(function(taken) return taken.op == op.get and 500 end)
        lab:connect()
        lab.tried[2].mode = "serves"
        lab:run(10)
      end
      local function disconnect()
        w.client:disconnected(lab.link.number)
        lab:take_events()
      end
      local function session_moved()
        w:feed(world.reply_frame(read, op.get, nil, -118), lab.link.number)
      end

      it("gives its handshake 4 s", function()
        lab:others({ mode = "serves" })
        assert.are.equal(4000, lab:run(30000, function() return #lab.tried == 3 end))
        lab:run(100)
        assert.are.equal("OK", lab.replies[read].code)
      end)

      it("tells the driver when the read will fail", function()
        lab:run(16000)
        assert.are.equal(began + 20000, w.client:deadline())
      end)

      for how, take_over in pairs({ ["a disconnect"] = disconnect, SESSIONMOVED = session_moved }) do
        it("completes the reads when the abandoned handshake causes " .. how, function()
          local later = w:get("/b")
          resent()
          take_over()
          lab:run(700)
          assert.are.same({ "OK", "OK" }, { lab.replies[read].code, lab.replies[later].code })
        end)
      end

      it("reports SESSIONMOVED if a write is in flight", function()
        w:create("/n")
        resent()
        session_moved()
        assert.are.same({ "SESSIONMOVED", 0 }, { lab:await(read) })
      end)

      it("fails a read that loses more connections than handshakes were abandoned", function()
        resent()
        disconnect()
        resent()
        disconnect()
        assert.are.same({ "CONNECTIONLOSS", 0 }, { lab:await(read) })
      end)

      it("reports SESSIONMOVED after two thirds of the timeout", function()
        resent()
        lab:run(20000)
        read = w:get("/a")
        lab:run(10)
        session_moved()
        assert.are.same({ "SESSIONMOVED", 0 }, { lab:await(read) })
      end)

      it("does not count the abandoned handshake for a later move", function()
        resent()
        lab:run(20000)
        lab.server.mode = "hung"
        read = w:get("/a")
        lab:run(1300)
        disconnect()
        assert.are.same({ "CONNECTIONLOSS", 0 }, { lab:await(read) })
      end)
    end)

    it("stays by default for a write, a read behind one, a sync, a ping and a handshake #heavy", function()
      start({ unconfigured = true })
      lab:everywhere(function(taken) return not taken.op and 3000 or taken.op ~= op.get and 15000 end)
      assert.are.equal(3000, lab:connect())
      w:create("/n")
      assert.are.equal("OK", (lab:await(w:get("/a"))))
      lab:run(30000)
      assert.are.equal("OK", (lab:await(w:submit({ op = op.sync, path = "/" }))))
      assert.are.equal(1, #lab.tried)
    end)

    it("passes a hung server at the first connection, if it has asked for failover", function()
      start({ one_link = true })
      lab:take_events()
      lab.server.mode = "hung"
      assert.are.equal(1200, lab:connect())
    end)

    it("stays for a slow write", function()
      connected({ one_link = true })
      lab.server.latency = function(taken) return taken.op == op.create and 9000 end
      assert.are.equal("OK", (lab:await(w:create("/n"))))
    end)

    it("gets a session from servers that are all slow, and resumes it", function()
      start({ one_link = true })
      lab:everywhere(function(taken) return not taken.op and 2500 end)
      assert.are.equal(1200 + 2500, lab:connect())
      w.client:disconnected(lab.link.number)
      lab:take_events()
      lab:connect()
      assert.are.equal(world.SESSION, w.client:info().session_id)
    end)
  end)
end)
