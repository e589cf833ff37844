--- The order of a standalone server's writes, syncs and replies. Every case checks c/uv/durability_rules.lua.
local Traced = require("c.uv.traced")
local each_fault = require("c.uv.each_fault")
local frames = require("support.frames")
local talk = require("support.talk")
local uv = require("luv")

local CREATE, EXISTS = 1, 3
local E = require("zklua_testing").system_calls.errors
local LOG = "log%.%x+$"
local PURGING = "snapCount=2\nautopurge.purgeInterval=1\n" -- a snapshot and a new log after every two writes
local APART = { data = "./a/b/data", logs = "./c/d/logs" }

describe("a standalone server", function()
  local dir, run
  local nodes = 0

  setup(function()
    dir = uv.fs_realpath(assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-order-XXXXXX")))
  end)

  teardown(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  after_each(function()
    run = run and run:close()
  end)

  local function start(options)
    run = Traced.new(dir, options or {})
    run:start()
    return run:client()
  end

  local function send_create(link, path)
    nodes = nodes + 1
    link:send(nodes, CREATE, talk.create_record(path or "/n" .. nodes))
  end

  local function succeeds(link)
    assert.equal(0, (select(2, link:reply())))
  end

  local function write(server, link, count)
    for _ = 1, count do
      send_create(link)
      succeeds(link)
      server:settle()
    end
  end

  -- A session and a write on each start, so that the server has promised all that it has recovered.
  local function serve(server)
    server:start()
    write(server, server:client(), 1)
  end

  for name, options in pairs({
    ["a new directory"] = {},
    ["an existing empty directory"] = { data = "." },
    ["nested new directories"] = { data = APART.data },
    ["nested new directories, with a separate dataLogDir"] = APART,
  }) do
    it("acknowledges its first session and write only when they are durable, in " .. name, function()
      run = Traced.new(dir, options)
      serve(run)
      assert.equal(2, run.promised.zxid)
      assert.equal(0, run:stop("sigterm").code)
    end)
  end

  it("syncs the parents of a dataDir and a dataLogDir that `mkdir -p` has just created", function()
    run = Traced.new(dir, APART)
    for _, path in ipairs({ "./a", "./a/b", APART.data, "./c", "./c/d", APART.logs }) do
      assert(uv.fs_mkdir(run.root .. path:sub(2), tonumber("700", 8)))
      run.disk:ended({ name = "mkdir", path = path, other = "." })
    end
    serve(run)
    assert.equal(2, run.promised.zxid)
    run:stop("sigterm")
    run.trace = {}
    serve(run)
    assert.equal(0, run:count("^sync %.$") + run:count("^sync %./[ac]$")) -- a restart does not repeat it
  end)

  -- With few writes in a batch the loop's thread flushes, and with more the logger does.
  for _, batch in ipairs({ 1, 4 }) do
    it(("acknowledges no write, session or watch that arrives during the flush of %d others"):format(batch), function()
      local first = start()
      local second, watcher = run:client(), run:client()
      watcher:send(1, EXISTS, frames.string("/watched") .. "\1")
      watcher:reply()
      run.disk.calls:hold(LOG)
      local request = frames.frame(frames.i32(1) .. frames.i32(CREATE) .. talk.create_record("/first", "", 2))
      first:write(request:rep(batch))
      run:settle()
      send_create(second, "/watched")
      local late = run:connect()
      late:write(frames.frame((">i4i8i4i8s4"):pack(0, 0, 30000, 0, ("\0"):rep(16))))
      run:settle()
      assert.same({ "", "", "", "" }, { first.input, second.input, watcher.input, late.input })
      run.disk.calls:hold()
      assert.truthy(late:frame())
      succeeds(second)
      assert.equal(-1, (watcher:reply()))
      run:settle()
      assert.equal(4 + batch, run.promised.zxid)
      assert.truthy(run.promised.texts["/watched"])
    end)
  end

  it("finishes the writes that it has begun when it is stopped, and acknowledges them afterwards", function()
    local link = start()
    run.disk.calls:hold(LOG)
    for _ = 1, 2 do
      send_create(link)
      run:settle()
    end
    run.process:kill("sigterm")
    run:logs("stopping")
    run:settle()
    run.disk.calls:hold()
    assert.equal(0, run:stop().code)
    assert.equal(3, run:recovered().zxid)
  end)

  for name, options in pairs({
    ["one directory"] = { config = PURGING },
    ["a separate dataLogDir"] = { config = PURGING, data = APART.data, logs = APART.logs },
    ["snapshots in the middle of logs of a limited size"] = {
      config = "snapCount=4\nautopurge.purgeInterval=1\ntxnLogSizeLimitInKb=1\n" },
  }) do
    it("purges only what newer snapshots and logs have durably replaced, with " .. name, function()
      local link = start(options)
      write(run, link, 4)
      run.disk.calls:hold("snapshot") -- new logs begin while a snapshot is not synced
      link:send(1, CREATE, talk.create_record("/large", ("x"):rep(2000)))
      succeeds(link)
      write(run, link, 4)
      run.disk.calls:hold()
      local last = nodes + 30
      while run:count("^unlink .*/snapshot%.") < 3 or run:count("^unlink .*/log%.") < 2 do
        assert.is_true(nodes < last, "nothing is purged")
        write(run, link, 1)
      end
    end)
  end

  it("purges history, and only that, to make room on a full disk, and logs it once", function()
    local link = start({ config = PURGING .. "autopurge.history=1d\n" })
    write(run, link, 9)
    assert.not_matches("disk is full", run.process.stderr)
    for purged = 1, 2 do
      run:fail_next("^write .*log%.", E.ENOSPC, false)
      write(run, link, 1)
      assert.equal(purged, run:count("^unlink .*/snapshot%."))
    end
    assert.equal(1, select(2, run.process.stderr:gsub("warn  the disk is full: purging history", "")))
  end)

  it("reports each of its threads whose sync hangs, also after a pause of the process", function()
    local link = start({ config = PURGING })
    local function pending(kind)
      return tonumber(run:ask("mntr"):match(kind .. "_pending_ms\t(%d+)"))
    end
    run.disk.calls:hold("snapshot", "mark$")
    write(run, link, 1)
    run:wait(function() return #run.disk.calls.waiting == 2 end)
    run.disk.calls:hold("snapshot", "mark$", LOG)
    send_create(link)
    run:settle()
    run.process:kill("sigstop")
    uv.sleep(350) -- ZKL_JOB_PAUSE_MS and more
    run.process:kill("sigcont")
    for _, job in ipairs({ "saving a snapshot", "fsyncing zklua.mark", "writing and fsyncing the transaction log" }) do
      run:logs("warn  a disk operation has been pending for %d+ s %(" .. job)
    end
    assert.is_true(pending("log") >= 3000 and pending("background") >= 3000)
    run.disk.calls:hold()
    succeeds(link)
    run:logs("warn  slow disk: writing and fsyncing the transaction log took")
  end)

  it("acknowledges nothing more after the watermark's thread has failed to sync, and exits", function()
    local link = start()
    run:fail_next("^sync .*mark$", E.EIO, true)
    run.disk.calls:hold("mark$")
    write(run, link, 1)
    run:wait(function() return run.disk.calls.waiting[1] end)
    run.disk.calls:hold("mark$", LOG)
    send_create(link)
    run:settle()
    run.disk.calls:hold(LOG)
    run:settle()
    assert.truthy(link.ended) -- at once, not when the log's sync returns
    run.disk.calls:hold()
    run:assert_fails("cannot write the transaction log: [^\n]*zklua.mark")
    assert.equal(2, run.promised.zxid)
  end)

  it("exits with a message if its directory is moved while nobody writes", function()
    run = Traced.new(dir, {})
    run:start()
    run:settle()
    assert(uv.fs_rename(run.root .. "/data/version-2", run.root .. "/data/elsewhere"))
    run:assert_fails("version%-2 changed while the server was running")
  end)

  it("does not start without each of its four disk threads", function()
    local refusals = 0
    for failing = 1, math.huge do
      local threads = 0
      run = Traced.new(dir, {})
      function run.inject(call)
        threads = threads + (call.name == "thread" and 1 or 0)
        call.fault = call.name == "thread" and threads == failing and E.EAGAIN or nil
      end
      if not pcall(run.start, run) then
        run:assert_fails("cannot start the disk I/O threads")
        refusals = refusals + 1
      end
      run = run:close()
      if threads < failing then
        break
      end
    end
    assert.equal(4, refusals)
  end)

  it("exits with a message if a call fails that a write depends on, and loses nothing after a restart", function()
    assert.is_true(20 < each_fault({
      new = function() return Traced.new(dir, { config = PURGING, logs = "./logs" }) end,
      play = function(server)
        server.phase = "first start"
        server:start()
        server.phase = "serving"
        local link = server:client()
        write(server, link, 2)
        server.disk.calls:hold(LOG)
        send_create(link)
        server:kill()
        server.phase = "restart"
        server:start()
        server.phase = "serving"
        write(server, server:client(), 3)
      end,
      outcome = function(point)
        if point:find("^serving: .*snapshot") then
          return not point:find(": unlink .*tmp") and "warn" or nil
        elseif point:find("^serving: allocate") or point:find("^serving: truncate") then
          return "continue"
        end
        return (point:find(": sync") or point:find("^serving: write") or point:find("^serving: rename")) and "exit"
      end,
      after_exit = function(server)
        server.phase = nil
        serve(server)
      end,
    }))
  end)
end)
