-- The checker must find each way in which a history can be wrong, and pass all that are right. What
-- is right is also asked of a search that tries every order, which small histories allow.
local linear = require("interop.linear")

-- An operation per line: who, from, to ("?": nobody knows), what. "write a 1" wrote a as version 1;
-- "swap 1 b 2" the same where the version was 1, and "swap 1 b no" was refused; "read a 1".
local function history(text)
  local list = {}
  for line in text:gmatch("[^\n]+") do
    local by, from, to, kind, words = line:match("^%s*(%S+) (%S+) (%S+) (%S+) (.*)$")
    local one = { key = "/r", by = by, from = tonumber(from), to = tonumber(to), kind = kind }
    if kind == "swap" then
      one.expected, words = words:match("^(%d+) (.*)$")
      one.expected = tonumber(one.expected)
    end
    local value, version = words:match("^(%S+) ?(%S*)$")
    one.value, one.version = value == "-" and "" or value, tonumber(version)
    one.refused = version == "no" or nil
    list[#list + 1] = one
  end
  return list
end

local RIGHT = {
  ["one after the other"] = [[
    a 1 2 write x 1
    b 3 4 read x 1
    a 5 6 swap 1 y 2
    b 7 8 read y 2]],
  ["reads beside a write, of before and after it"] = [[
    a 1 9 write x 1
    b 2 3 read - 0
    b 4 5 read x 1
    c 2 5 read - 0]],
  ["a refused swap beside the write that it missed"] = [[
    a 1 5 write x 1
    b 2 6 swap 0 y no]],
  ["a write without an answer that happened, long after"] = [[
    a 1 ? write x
    b 2 3 read - 0
    b 4 5 read x 1]],
  ["one that never happened"] = [[
    a 1 ? write x
    b 2 3 read - 0
    b 4 5 write y 1]],
  ["one that happened, and was written over before anybody read it"] = [[
    a 1 ? write x
    a 1 ? swap 1 z
    b 4 5 write y 3]],
}

local WRONG = {
  ["a lost write"] = { [[
    a 1 2 write x 1
    b 3 4 write y 1]], "written twice" },
  ["a read of what nobody wrote"] = { "a 1 2 read x 1", "was not written" },
  ["a read of a refused value"] = { [[
    a 1 2 write x 1
    b 3 4 swap 0 y no
    b 5 6 read y 2]], "was not written" },
  ["a read before the write"] = { [[
    a 1 2 read x 1
    b 3 4 write x 1]], "must have happened later" },
  ["an old version after the answer to a write"] = { [[
    a 1 2 write x 1
    b 3 4 read - 0]], "an old version" },
  ["an old version after somebody read the new one"] = { [[
    a 1 9 write x 1
    b 2 3 read x 1
    c 4 5 read - 0]], "an old version" },
  ["versions against the order of the writes"] = { [[
    a 1 2 write x 2
    b 3 4 write y 1]], "must have happened later" },
  ["two swaps of one version"] = { [[
    a 1 5 swap 0 x 1
    b 1 5 swap 0 y 1]], "written twice" },
  ["a swap of a version that was not there"] = { [[
    a 1 2 write x 1
    a 3 4 write y 2
    b 5 6 swap 1 z 3]], "other than the next" },
  ["a swap refused though its version was there all the time"] = { [[
    a 1 2 write x 1
    b 3 4 swap 1 y no]], "nobody can have written version 2" },
  ["a version that nobody wrote"] = { [[
    a 1 2 write x 1
    b 3 4 write y 3]], "nobody can have written version 2" },
  ["one write that happened twice"] = { [[
    a 1 ? write x
    b 3 4 read x 1
    b 5 6 write y 2
    b 7 8 read x 3]], "not its own" },
  ["a write without an answer that happened before it was called"] = { [[
    a 1 2 write x 2
    b 3 ? write y]], "nobody can have written version 1" },
  ["another value at a version"] = { [[
    a 1 2 write x 1
    b 1 ? write y
    b 3 4 read y 1]], "not its own" },
  ["data before the first write"] = { [[
    a 1 ? write x
    b 3 4 read x 0]], "was not written" },
}

--- Tries every order: Wing and Gong's search.
local function some_order(operations)
  local done = {}
  local function go(version, value)
    local first = math.huge -- what is called after an answer happens after that
    for _, one in ipairs(operations) do
      first = math.min(first, not done[one] and one.to or math.huge)
    end
    if first == math.huge then
      return true -- the rest may not have happened
    end
    for _, one in ipairs(operations) do
      if not done[one] and one.from <= first then
        local possible, next_version, next_value = true, version, value
        if one.kind == "read" then
          possible = one.version == version and one.value == value
        elseif one.refused then
          possible = one.expected ~= version
        else
          possible = (one.version or version + 1) == version + 1
            and (one.expected or version) == version
          next_version, next_value = version + 1, one.value
        end
        if possible then
          done[one] = true
          if go(next_version, next_value) then
            return true
          end
          done[one] = nil
        end
      end
    end
    return false
  end
  return go(0, "")
end

-- What some clients see of a register that is right, but for a slip of memory now and then.
local function random_history(random)
  local list, version, value, now = {}, 0, "", 0
  for i = 1, random(2, 7) do
    now = now + random(0, 2)
    local one = { key = "/r", by = "c" .. i, from = now - random(0, 3), to = now + random(0, 3) }
    one.kind = ({ "read", "write", "swap" })[random(3)]
    if one.kind == "read" then
      one.value, one.version = value, version
    else
      one.value = "v" .. i
      one.expected = one.kind == "swap" and math.max(0, version - random(0, 1)) or nil
      one.refused = one.expected and one.expected ~= version or nil
      local lost = random(4) == 1
      if not one.refused and not (lost and random(2) == 1) then
        version, value = version + 1, one.value
        one.version = version
      end
      if lost then
        one.to, one.version, one.refused = nil, nil, nil
      end
    end
    list[i] = one
  end
  local slip = list[random(#list)]
  if random(3) == 1 and slip.version then
    slip.version = math.max(slip.kind == "read" and 0 or 1, slip.version + random(-1, 1))
  elseif random(3) == 1 and slip.to then
    slip.from, slip.to = slip.from + 3, slip.to + 3
  elseif random(3) == 1 and slip.kind == "read" then
    slip.value = "v" .. random(#list)
  end
  return list
end

describe("the checker of linearizability", function()
  for name, text in pairs(RIGHT) do
    it("passes " .. name, function()
      assert.is_true(some_order(history(text)))
      linear.check(history(text))
    end)
  end

  for name, case in pairs(WRONG) do
    it("finds " .. name, function()
      assert.is_false(some_order(history(case[1])))
      local ok, message = pcall(linear.check, history(case[1]))
      assert.is_false(ok)
      assert.matches(case[2], message, 1, true)
    end)
  end

  it("agrees with a search through every order #heavy", function()
    local seed = require("support.seeds")(1)
    math.randomseed(seed)
    local right, wrong = 0, 0
    for i = 1, 2000 do
      local one = random_history(math.random)
      local possible = some_order(one)
      local ok, message = pcall(linear.check, one)
      if ok ~= possible then
        error(("seed %d, history %d: %s\n%s"):format(seed, i, tostring(message),
          require("pl.pretty").write(one)))
      end
      right, wrong = right + (ok and 1 or 0), wrong + (ok and 0 or 1)
    end
    assert.is_true(right > 200 and wrong > 200)
  end)

  it("bears as many old reads as it is told to, and counts them", function()
    local text = "a 1 2 write x 1\nb 3 4 read - 0\nb 5 6 read x 1\nb 7 8 read - 0"
    assert.equal(2, linear.check(history(text), 2).stale)
    assert.has_error(function() linear.check(history(text), 1) end)
  end)

  it("takes registers apart", function()
    local both = history("a 1 2 write x 1\nb 3 4 read - 0")
    both[2].key = "/other"
    assert.equal(2, linear.check(both).registers)
  end)
end)
