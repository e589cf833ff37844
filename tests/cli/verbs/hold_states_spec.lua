-- The cases of hold/run.lua that a test cannot reach through the executable: a hold that has lapsed or is released
-- although its session and lease last, a lock in a view on `local:`, and each form of a result. So a stub replaces the
-- supervisor's processes. Add a case that the executable can reach to hold_start_spec.lua or hold_stop_spec.lua.
local hold = require("zklua.cli.verbs.hold.run")
local places = require("support.local")
local uv = require("luv")
local zk = require("zklua")

describe("a command under a lock #once", function()
  local place, client

  setup(function()
    place = places.new()
  end)

  teardown(function()
    place:remove()
  end)

  before_each(function()
    client = assert(zk.connect({ servers = place.servers, log = function() end }))
  end)

  after_each(function()
    client:close()
    for _, name in ipairs({ "ZKLUA_TOKEN", "ZKLUA_TOKEN_DECIMAL", "ZKLUA_HOLDER" }) do
      uv.os_unsetenv(name)
    end
  end)

  -- Runs a command that has exited at once. Its host lock is busy at the first `busy` attempts.
  -- Returns the stub, with the names in `sealed`, the last time for SIGKILL in `kill_at`, and `has_started`.
  local function run(view, held, path, busy, on_start)
    local command = { pid = 1, sealed = {} }
    for _, name in ipairs({ "asked", "signal", "release" }) do
      command[name] = function() end
    end
    function command.seal(file, name)
      assert.equal(place.directory .. "/commands.lock", file)
      command.sealed[#command.sealed + 1] = name
      return #command.sealed > busy and assert(uv.fs_open("/dev/null", "r", 0))
    end
    function command.hold(_, _, kill_at)
      command.kill_at = kill_at
    end
    function command.start()
      local pipe = assert(uv.pipe())
      uv.fs_close(pipe.write)
      command.has_started = true
      return pipe.read
    end
    function command.collect(descriptor)
      uv.fs_close(descriptor)
      return 0, nil, false
    end
    command.result = assert(hold.run(view, command, { "true" },
      { kind = "lock", path = path, held = held, on_start = on_start }))
    return command
  end

  it("starts while the lock is held, with SIGKILL in the future", function()
    local command = run(client, assert(client:lock("/p"):acquire()), "/p", 0)
    assert.same({ true, 0 }, { command.has_started, command.result.code })
    assert.is_true(command.kill_at > client.runtime:now())
  end)

  -- A deleted node or an expired session sets both `lost` and `_over`. Each of these sets only one of them.
  for name, finish in pairs({
    ["its lease has lapsed, although the session lives"] = function(held) held:_lapse() end,
    ["it is released"] = function(held) assert(held:release()) end,
  }) do
    for busy, when in pairs({ [0] = "", [math.huge] = ", and does not wait for the host lock" }) do
      it("does not start if " .. name .. when, function()
        local held = assert(client:lock("/p"):acquire())
        finish(held)
        local command = run(client, held, "/p", busy)
        assert.same({ true, 1 }, { command.result.lost, #command.sealed })
        assert.is_nil(command.has_started)
      end)
    end

    it("is due for SIGKILL at once if " .. name, function()
      local held = assert(client:lock("/p"):acquire())
      local command = run(client, held, "/p", 0, function() finish(held) end)
      assert.is_true(command.has_started and command.kill_at < 0) -- 0 would mean never
    end)
  end

  it("takes the host lock of the full path at each attempt, whichever view names it", function()
    for view, path in pairs({ [client] = "/a/b/p", [client:at("/a")] = "/b/p", [client:at("/a/b")] = "/p" }) do
      local held = assert(view:lock(path):acquire())
      assert.same({ "/a/b/p", "/a/b/p", "/a/b/p" }, run(view, held, path, 2).sealed)
      assert(held:release())
    end
  end)
end)

describe("the result of a command #once", function()
  -- `once` and `queue` store these texts, and scripts compare them.
  it("counts as done only with status 0 and no request to stop, and has a fixed `reason`", function()
    for _, case in ipairs({
      { { code = 0 }, "exit status 0", true },
      { { code = 1 }, "exit status 1", false },
      { { code = 0, stopped = true }, "was told to end: exit status 0", false },
      { { signal = 9, stopped = true }, "was ended by signal 9", false },
      { { code = 0, lost = true }, "was cut short, for what it ran under was in doubt", false },
      { { signal = 9, lost = true }, "was cut short, for what it ran under was in doubt", false },
    }) do
      assert.same({ case[2], case[3] }, { hold.describe(case[1]), hold.is_done(case[1]) })
    end
    assert.is_false(hold.is_done(nil))
  end)

  it("gives no status 0 for work that was stopped without a signal from the caller", function()
    local sh, signal = {}, nil
    local command = { asked = function() end, end_by = function(number) signal = number end }
    hold.finish_work(sh, command, { code = 0, stopped = true })
    assert.same({ 143, 15 }, { sh.status, signal })
  end)
end)
