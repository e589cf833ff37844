-- Recipes whose stats mislead: in a copy, where many nodes share one new zxid and all versions are 0, and after the
-- server's clock was ahead.
local shell = require("support.shell")
local with_clock = require("support.wrong_clock")
local zk = require("zklua")

local YEAR = 365 * 86400

-- Runs fn(client, copy, warnings). copy() copies /old to /new.
local function with_copy(fn)
  return zk.test(function()
    local warnings = {}
    local c = assert(zk.server():client({ id = "ann", log = function(level, line)
      warnings[#warnings + 1] = level == "warning" and line or nil
    end }))
    fn(c, function() assert(shell.new(nil, c):run("cp /old /new")) end, warnings)
  end, { timeout = 60 })
end

local function append(log, count)
  for i = 1, count do
    assert(log:append(tostring(i)))
  end
end

-- The numbers of the first entry that a reader gets and of its last one, which is `last` unless it is stuck.
local function read_to(log, reader, last)
  local first, latest
  zk.timeout(20, log.each, log, reader, function(entry)
    first, latest = first or entry.number, entry.number
    return latest == last or nil
  end)
  return { first, latest }
end

describe("a copy of a queue", function()
  it("attaches no id to a later item of the same name", with_copy(function(c, copy)
    assert(c:queue("/old/q"):put("mail", { id = "a" }))
    assert(c:delete("/old/q", { recursive = true }))
    assert(c:queue("/old/q"):put("invoice"))
    assert(c:create("/old/q-gap"))
    for i = 1, 500 do -- so that the item and the id are not copied in one transaction
      assert(c:create("/old/q-gap/" .. i))
    end
    copy()
    assert.equal("NONODE", select(3, c:queue("/new/q"):remove({ id = "a" })))
  end))

  it("removes no other item for an id that lacks its item's number", with_copy(function(c, copy)
    assert(c:queue("/old/q"):put_all({ "a", "b", "c" }))
    assert(c:create("/old/q-ids/new/0123456789abcdef", "id-a", { parents = true }))
    assert(c:create("/old/q-ids/id-a", "new/0123456789abcdef qn-"))
    copy()
    assert.equal("NONODE", select(3, c:queue("/new/q"):remove({ id = "a" })))
  end))

  it("ends no other item's id when a zxid repeats", with_copy(function(c, copy)
    assert(c:queue("/old/q"):put_all({ "a", "b" }))
    assert(c:create("/old/q-ids"))
    copy()
    local link = zk.format_zxid(assert(c:exists("/new/q/qn-0000000000")).czxid)
    assert(c:create("/new/q-ids/" .. link, "id-b"))
    assert(c:create("/new/q-ids/id-b", link .. " qn-0000000001"))
    assert(assert(c:queue("/new/q"):take()):done())
    assert.equal("NODEEXISTS", (select(3, c:queue("/new/q"):put("again", { id = "b" }))))
  end))
end)

describe("a copy of a journal", function()
  it("gives each reader all entries, and warns the ones that start again", with_copy(function(c, copy, warnings)
    append(c:journal("/old/log"), 120)
    read_to(c:journal("/old/log"), "billing", 9)
    copy()
    local log = c:journal("/new/log")
    assert.same({ 0, 119 }, read_to(log, "stock", 119))
    assert.same({ 0, 20 }, read_to(log, "billing", 20))
    assert.same({ 21, 119 }, read_to(log, "billing", 119))
    assert.equal(1, #warnings)
    assert.matches("reader /new/log-readers/billing starts again", warnings[1], 1, true)
  end))
end)

describe("a copy of tasks", function()
  it("gives no new task the name of a finished one", with_copy(function(c, copy)
    local old = c:tasks("/old/t")
    local name = assert(old:submit("print"))
    local worker = zk.spawn(old.work, old, { settle = 0, handlers = { print = function() return "done" end } })
    assert.equal("done", (old:result(name)))
    old:close()
    assert(worker:wait())
    copy()
    assert.equal("print-0000000001", (c:tasks("/new/t"):submit("print")))
  end))

  it("leaves the counter of another program's node of that name", with_copy(function(c, copy)
    assert(c:delete((assert(c:create("/old/Tasks/a", "", { parents = true })))))
    copy()
    assert.equal(0, assert(c:exists("/new/Tasks")).cversion)
  end))
end)

describe("a copy of settings", function()
  it("keeps the history, and continues its versions", with_copy(function(c, copy)
    for _, value in ipairs({ "a", "b", "c" }) do
      assert(c:settings("/old/s"):publish(value))
    end
    copy()
    local settings = c:settings("/new/s")
    local function history()
      local list = {}
      for i, entry in ipairs(assert(settings:history())) do
        list[i] = entry.version .. entry.data
      end
      return table.concat(list, " ")
    end
    assert.equal("BADVERSION", select(3, settings:publish("d", { version = 2 })))
    assert.equal(3, (settings:publish("d", { version = 0 })))
    assert.equal(4, (settings:roll_back(0, { version = 3 })))
    assert.equal("0a 1b 2c 3d 4a", history())
    assert.equal(4, assert(c:exists("/new/s")).version)
  end))
end)

describe("after the server's clock was ahead", function()
  for _, count in ipairs({ 1, 1100 }) do
    it(("a journal with %d misdated entries is trimmed #heavy"):format(count), with_clock(function(own, c, set_clock)
      local log = c:journal("/log", { keep = 100 })
      set_clock(YEAR)
      append(log, count)
      set_clock(0)
      for i = 1, 30 do
        append(log, 1)
        local size = assert(c:exists("/log")).children_count
        assert.is_true(size >= (i <= 10 and count + i or 10), size)
        assert(own.sleep(9.9))
      end
      assert.is_true(assert(c:exists("/log")).children_count <= 13)
    end))
  end

  it("a journal loses no entry to a correction in two steps", with_clock(function(own, c, set_clock)
    local log = c:journal("/log", { keep = 86400 })
    for _, offset in ipairs({ YEAR, 0, YEAR - 600 }) do
      set_clock(offset)
      assert(own.sleep(1))
      append(log, 2)
    end
    assert.equal(6, assert(c:exists("/log")).children_count)
  end))

  it("a consumer reports a misdated item, and no long delay", with_clock(function(own, c, set_clock, warnings)
    local queue = c:queue("/q")
    assert(queue:put("reminder", { delay = YEAR / 2 }))
    assert.equal("EMPTY", select(3, queue:take({ wait = 20 })))
    set_clock(YEAR)
    local path = assert(queue:put("retry", { delay = 60 }))
    assert(own.sleep(20))
    assert.same({}, warnings)
    set_clock(0)
    assert.equal("EMPTY", select(3, c:queue("/q"):take({ wait = 100 })))
    assert.equal(1, #warnings)
    assert.matches(path, warnings[1], 1, true)
  end))
end)
