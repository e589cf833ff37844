-- The textbook recipes are correct under simulated faults. text_spec.lua checks their text.
local check = dofile("tools/check_docs.lua")
local program = require("support.program")
local sim = require("zklua.sim")

local PROCESSES = { "ann", "bob", "eve", "max" }
local SEEDS = 8

local function path_of(name)
  return "scripts/textbook/" .. name .. ".lua"
end

-- The captures of `pattern` in the output of all processes, as lists.
local function printed(run, pattern, names)
  local found = {}
  for _, name in ipairs(names or PROCESSES) do
    for line in run:text(name):gmatch("[^\n]+") do
      found[#found + 1] = line:find(pattern) and { line:match(pattern) } or nil
    end
  end
  return found
end

-- Calls `verify(run, data)` for each seed; `data` is what the node `options.read` holds at the end.
local function each_seed(file, options, verify)
  for seed = 1, options.faults == false and 1 or SEEDS do
    local data
    local ok, message, run = sim.run({ file = file, processes = PROCESSES, seed = seed, arguments = options.arguments,
      faults = options.faults, seconds = 10, patience = 200, check = function(c)
        data = options.read and options.read(c)
        return true
      end })
    assert(ok, message)
    ok, message = pcall(verify, run, data)
    assert(ok, ("seed %d: %s"):format(seed, tostring(message)))
  end
end

-- Runs `test(file)` on a copy of a script with one bug, and expects it to fail with `expected`.
local function catches(test, name, old, new, expected)
  local text, file = check.read_file(path_of(name)), os.tmpname()
  local from, to = text:find(old, 1, true)
  local copy = assert(io.open(file, "w"))
  copy:write(text:sub(1, from - 1), new, text:sub(to + 1))
  copy:close()
  local ok, message = pcall(test, file)
  os.remove(file)
  assert.is_false(ok)
  assert.matches(expected, tostring(message), 1, true)
end

describe("the textbook lock", function()
  local function counter(c)
    return tonumber((c:get("/textbook/counter")))
  end

  local function test(file)
    each_seed(file, { arguments = { "0.5", "4" }, read = counter }, function(run, final)
      local turns = printed(run, "^counter (%d+), fencing token (%d+)")
      table.sort(turns, function(a, b) return tonumber(a[2]) < tonumber(b[2]) end)
      for i = 2, #turns do
        assert(tonumber(turns[i][1]) > tonumber(turns[i - 1][1]), "an increment was lost")
      end
      assert(turns[1] and final >= tonumber(turns[#turns][1]), "an increment was lost")
    end)
  end

  it("counts every turn without faults", function()
    each_seed(path_of("lock"), { faults = false, read = counter }, function(_, final)
      assert.equal(20, final)
    end)
  end)

  it("loses no increment under faults, and its tokens increase", function()
    test(path_of("lock"))
  end)

  it("fails that test if it does not wait", function()
    catches(test, "lock", "#before == 0", "#before <= 1", "an increment was lost")
  end)
end)

describe("the textbook election", function()
  local function announced(c)
    local data, stat = assert(c:get("/textbook/master"))
    return { term = tonumber(data:match("%d+$")), version = stat.version }
  end

  -- Terms last longer than the faults, so overlapping terms would shorten the run.
  local function test(file)
    each_seed(file, { arguments = { "30" }, read = announced }, function(run, last)
      assert(run:seconds() >= 30 * #printed(run, "^resigning"), "two masters: their terms have overlapped")
      local terms = printed(run, "^master, term (%d+)")
      for _, term in ipairs(terms) do
        assert(tonumber(term[1]) <= last.term, "two masters: one has overwritten its successor")
      end
      assert(printed(run, "^resigning")[1] and last.version + 1 >= #terms, "a term is missing")
    end)
  end

  it("has one master at a time under faults", function()
    test(path_of("election"))
  end)

  it("gives every candidate one term without faults", function()
    each_seed(path_of("election"), { faults = false }, function(run)
      assert.equal(4, #printed(run, "^master"))
    end)
  end)

  it("fails that test if every candidate leads", function()
    catches(test, "election", "#before == 0", "#before >= 0", "two masters")
  end)
end)

describe("the textbook queue", function()
  local function left(c)
    local list = {}
    for i, name in ipairs(assert(c:children("/textbook/queue"))) do
      list[i] = assert(c:get("/textbook/queue/" .. name))
    end
    return list
  end

  -- Checks order and uniqueness, and returns the set of the items that were taken or remain.
  local function verify(run, remaining)
    local seen = {}
    local function note(data)
      assert(not seen[data], "an item was duplicated")
      seen[data] = true
    end
    for _, name in ipairs(PROCESSES) do
      local previous = ""
      for _, item in ipairs(printed(run, "^took (%S+): (.*)", { name })) do
        assert(item[1] > previous, "items were taken out of order")
        previous = item[1]
        note(item[2])
      end
    end
    for _, data in ipairs(remaining) do
      note(data)
    end
    assert(next(seen), "nothing was put")
    return seen
  end

  local function test(file)
    each_seed(file, { arguments = { "both", "10" }, read = left, faults = { "cut", "cut_inside" } }, function(run, rest)
      local seen = verify(run, rest)
      assert(#printed(run, "^put") == 40 and #rest == 0, "a call has failed")
      for _, item in ipairs(printed(run, "^put (.*)")) do
        assert(seen[item[1]], "an item was lost")
      end
    end)
  end

  it("delivers each item exactly once when connections break", function()
    test(path_of("queue"))
  end)

  it("delivers in order and at most once under all faults", function()
    each_seed(path_of("queue"), { arguments = { "both", "10" }, read = left }, verify)
  end)

  it("fails that test if the loser of a race keeps the item", function()
    catches(test, "queue", "if deleted then", "if data then", "an item was duplicated")
  end)
end)

describe("the textbook barrier", function()
  local function test(file)
    each_seed(file, { arguments = { "b", "5", "15" } }, function(run)
      assert(#printed(run, "^passed") == 0, "a party has passed too early")
    end)
  end

  it("lets all parties pass when connections break", function()
    each_seed(path_of("barrier"), { arguments = { "b", "4" }, faults = { "cut", "cut_inside" } }, function(run)
      assert.equal(4, #printed(run, "^passed"))
    end)
  end)

  it("lets no party pass under faults while one is missing", function()
    test(path_of("barrier"))
  end)

  it("fails that test if it counts a party twice", function()
    catches(test, "barrier", "#before + 1 >=", "#before + 2 >=", "too early")
  end)
end)

describe("the executable #once", function()
  for _, case in ipairs({
    { "lock", "0", "2", says = "counter 1, fencing token %d+\ncounter 2, fencing token %d+\n" },
    { "election", "0", says = "master, term %d+\nresigning\n" },
    { "queue", "put", "2", says = "put job 1 of 0x%x+\nput job 2 of 0x%x+\n" },
    { "barrier", "b", "1", says = "passed: /textbook/barrier/b is open\n" },
  }) do
    it("runs " .. path_of(case[1]), function()
      local result = program.start({ program.zklua(), path_of(case[1]), case[2], case[3] },
        { env = { ZKLUA_SERVER = "memory:" } }):finish()
      assert.matches("^" .. case.says .. "$", result.stdout)
      assert.equal(0, result.code)
    end)
  end
end)
