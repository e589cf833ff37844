--- Each job of src/uv/disk/durable.c on a simulated disk: with a failure at each of its calls, and with changes that
--- arrive before the loop has taken its result.
local E = require("c.store.system_calls").errors
local files = require("c.store.files")
local testing = require("zklua_testing")

local ZXID, DATA = 3 * 4294967296, "data/version-2"
local LOG_FAILED, JOB_FAILED = "cannot write the transaction log: ", "cannot continue with this data directory: "
local ERRORS = { "EIO", "ENOSPC", "EDQUOT", "ENOENT", "ESTALE", "EINTR", "EROFS", "ENOMEM", "EACCES" }
-- No job may survive a failure of these calls.
local WRITES = { "write", "sync", "rename", "link", "sync_directory" }
-- These may be optional, and ENOENT may be an answer. Any other error must have the same effect as EIO.
local OTHERS = { "open", "read", "list", "remove", "truncate", "make_directory" }

describe("the disk jobs of a member", function()
  local disk, driver

  local function close()
    assert.are.equal(0, driver and driver:close() or 0)
    driver = nil
  end

  after_each(close)

  local function learn(first, last)
    for zxid = ZXID + first, ZXID + last do
      assert(driver:learn(files.create(zxid, "/n" .. zxid, "data")) == 0)
    end
  end

  -- Logs and commits two batches. The watermark is then due in 500 ms, and the directory check in 1000 ms.
  local function start(is_empty)
    close()
    disk = testing.disk.new()
    driver = testing.durable.open("data", 0, disk)
    assert(driver:pump())
    driver:advance(500)
    for i = 1, is_empty and 0 or 2 do
      learn(2 * i - 1, 2 * i)
      driver:commit(ZXID + 2 * i)
      assert(driver:drain())
    end
    assert(driver:drain())
  end

  -- `rebuilds`: the logger has the server during the job. `awaited`: the member waits for the job's result.
  local JOBS = {
    { "the first flush", LOG_FAILED, function() learn(1, 2) end, is_empty = true },
    { "a later flush", LOG_FAILED, function() learn(5, 6) end },
    { "the sync of the watermark", LOG_FAILED, function() driver:advance(500) end, ignores_directory = true },
    { "saving mismatches", JOB_FAILED, function() driver:note_digest(ZXID + 4, true) end },
    { "saving the epochs", JOB_FAILED, function() driver:ask("epochs", 0, 9, 8) end, awaited = true },
    { "saving the identity", JOB_FAILED, function() driver:set_identity(1) end, awaited = true },
    { "saving the member lists", JOB_FAILED, function() driver:change_lists() end, awaited = true },
    { "a truncation", JOB_FAILED, function() driver:ask("truncate", ZXID + 3) end, awaited = true, rebuilds = true },
    { "a reload", JOB_FAILED, function() driver:ask("reload") end, awaited = true, rebuilds = true },
    { "saving a leader's snapshot", JOB_FAILED, function() driver:ask("renew", ZXID + 4) end, awaited = true },
  }

  for _, job in ipairs(JOBS) do
    JOBS[job[1]] = job
  end

  -- The driver has logged why it failed, has reported no result, and starts nothing more.
  local function check_stopped(job, before, what)
    local message, calls = driver:told(), disk:calls()
    assert(message:sub(1, #job[2]) == job[2] and message:find("data/", #job[2], true), what .. ": " .. message)
    before.awaits_job, before.server_failed = job.awaited or false, not job.rebuilds
    driver:advance(5000)
    assert(not driver:pump() and not driver:drain() and disk:calls() == calls, what)
    for name, value in pairs(driver:state()) do
      assert(value == before[name], what .. ": " .. name)
    end
  end

  -- Returns whether the driver stopped when the job's nth call of this kind failed.
  local function stops(job, call, nth, name)
    start(job.is_empty)
    local before = driver:state()
    disk:fail(call, E[name], nth, nth)
    job[3]()
    local what = ("%s %d with %s"):format(call, nth, name)
    if driver:drain() then
      driver:advance(1000) -- the directory check finds a failure that the store has recorded
      assert(driver:drain(), "a result was reported after " .. what)
      return false
    end
    check_stopped(job, before, what)
    return true
  end

  local function count_calls(job, call)
    start(job.is_empty)
    local before = disk:calls(call)
    job[3]()
    assert(driver:drain(), driver:told())
    assert.is_false(driver:state().awaits_job)
    return disk:calls(call) - before
  end

  local function remove_log()
    disk:write(DATA, ("log.%x"):format(ZXID + 1), nil)
  end

  for _, job in ipairs(JOBS) do
    it("stop the server and report no result after any error in " .. job[1], function()
      local count = 0
      for _, call in ipairs(WRITES) do
        for nth = 1, count_calls(job, call) do
          count = count + 1
          for _, name in ipairs(ERRORS) do
            assert(stops(job, call, nth, name), ("survived %s %d with %s"):format(call, nth, name))
          end
        end
      end
      for _, call in ipairs(OTHERS) do
        for nth = 1, count_calls(job, call) do
          if stops(job, call, nth, "EIO") then
            count = count + 1
            for _, name in ipairs(ERRORS) do
              assert(name == "EIO" or stops(job, call, nth, name) or name == "ENOENT",
                ("survived %s %d with %s"):format(call, nth, name))
            end
          end
        end
      end
      assert.is_true(count > 0)
    end)

    if not job.is_empty and not job.ignores_directory then
      it("stop the server if the log was removed before " .. job[1], function()
        start()
        local before = driver:state()
        remove_log()
        job[3]()
        assert.is_false(driver:drain())
        assert.matches("changed while the server was running", driver:told())
        check_stopped(job, before, job[1])
      end)
    end
  end

  it("check the directory every second while nothing is written", function()
    for checks = 0, 2 do
      start()
      for _ = 1, checks do
        driver:advance(1000)
        assert.is_true(driver:drain())
      end
      local before = driver:state()
      remove_log()
      driver:advance(999)
      assert.is_true(driver:drain())
      driver:advance(1)
      assert.is_false(driver:drain())
      check_stopped({ "the check", LOG_FAILED }, before, "the check")
    end
  end)

  for name, last in pairs({
    ["a later flush"] = 6, ["saving mismatches"] = 4, ["saving the epochs"] = 4, ["saving the identity"] = 4,
    ["saving the member lists"] = 4,
  }) do
    it("report no transaction as durable that arrives during " .. name, function()
      start()
      JOBS[name][3]()
      assert.is_true(driver:pump())
      learn(last + 1, 9)
      assert.is_true(driver:pump() and driver:settle())
      assert.are.equal(ZXID + last, tonumber(driver:state().zxid))
      assert.is_true(driver:drain())
      assert.are.equal(ZXID + 9, tonumber(driver:state().zxid))
    end)
  end

  it("save a mismatch that is found while an earlier one is being saved", function()
    local LATER = ZXID + 4294967296
    start()
    driver:note_digest(ZXID + 4, true)
    for _, change in ipairs({ { LATER + 1, false }, { LATER + 5, true } }) do
      assert.is_true(driver:pump())
      driver:note_digest(change[1], change[2])
      assert.is_true(driver:pump() and driver:settle())
      assert.is_true(driver:state().saves_mismatches)
    end
    assert.is_true(driver:drain())
    assert.is_false(driver:state().saves_mismatches)
    assert.are.equal("0000000300000004 0000000400000000\n0000000400000005 7fffffffffffffff\n",
      disk:read(DATA, "zklua.mismatches"))
  end)

  it("save an identity that changes while an earlier one is being saved", function()
    start()
    driver:set_identity(1)
    assert.is_true(driver:pump())
    driver:set_identity(2)
    assert.is_true(driver:pump() and driver:settle())
    assert.are.equal("0000000000000001 proposed\n", disk:read(DATA, "zklua.ensemble"))
    assert.is_true(driver:drain())
    assert.are.equal("0000000000000002 proposed\n", disk:read(DATA, "zklua.ensemble"))
  end)
end)
