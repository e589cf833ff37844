-- Until when a call may take or wait, and the line that is blamed for what is no option.
local core = require("zklua.core")
local Client = require("zklua.client.client")
local FOREVER = require("zklua.task.deadline").FOREVER

local CLIENT = { runtime = { now = function() return 100 end, scheduler = {} } }

local function a_call(options)
  return (Client.deadline(CLIENT, options))
end

describe("a deadline", function()
  for _, case in ipairs({
    { options = { wait = 2 }, is = 102 },
    { options = { timeout = 2 }, is = 102 },
    { options = { wait = 5, timeout = 2 }, is = 102 },
    { options = { deadline = 101 }, is = 101 },
    { options = { wait = 5, deadline = 101 }, is = 101 },
    { options = { wait = -1 }, is = 100 },
    { options = { wait = 0 }, is = 100 },
    { options = { wait = math.huge }, is = 100 + FOREVER },
    { options = {}, is = 100 + FOREVER },
    { options = nil, is = 100 + FOREVER },
  }) do
    it("is " .. case.is, function()
      assert.equal(case.is, a_call(case.options))
    end)
  end

  for _, case in ipairs({
    { "soon", "options must be a table, such as { timeout = 5 }, not a string" },
    { { soon = 1 }, "unknown option \"soon\"" },
    { { 1 }, "unknown option \"1\"" },
    { { wait = "1" }, "wait must be a number of seconds" },
    { { timeout = 0 / 0 }, "timeout must be a number of seconds" },
  }) do
    it("is not made: " .. case[2], function()
      local ok, message = pcall(function()
        a_call(case[1])
      end)
      assert.is_false(ok)
      assert.matches("limits_spec.lua:%d+: ", message)
      assert.matches(case[2], message, 1, true)
    end)
  end
end)

describe("the limits of a request", function()
  local zk, c

  before_each(function()
    zk = require("zklua.facade").new(require("zklua.runtime").new())
    c = assert(zk.connect("memory:", { timeout = 7 }))
  end)

  after_each(function()
    c:close()
  end)

  for _, case in ipairs({
    { options = nil, seconds = 7 },
    { options = { timeout = 1 }, seconds = 1 },
    { options = { fail_fast = true }, seconds = 7, fail_fast = true },
    { options = { fail_fast = false, timeout = 1 }, seconds = 1, fail_fast = false },
  }) do
    it(("are %d s, and fail_fast %s"):format(case.seconds, tostring(case.fail_fast)), function()
      local before = core.now()
      local limits = c:limits(case.options)
      assert.is_true(limits.deadline >= before + case.seconds)
      assert.is_true(limits.deadline <= core.now() + case.seconds)
      assert.equal(case.fail_fast, limits.fail_fast)
    end)
  end

  it("are the deadline that was given", function()
    assert.same({ deadline = 105 }, c:limits({ deadline = 105 }))
    assert.error_matches(function() c:limits({ deadline = 105, timeout = 3 }) end, "timeout has no effect beside")
  end)
end)
