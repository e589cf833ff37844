local columns = require "zklua.cli.display.columns"
local screens = require "zklua.cli.display.screen"
local visible = require "zklua.cli.display.visible"

local function screen(width)
  return screens.new(function() return width, width and 24 end, function() end)
end

describe("names", function()
  local names = {}
  for i = 1, 30 do
    names[i] = (i % 4 == 0 and "日本語-" or "host-") .. i
  end

  it("stand side by side, downwards", function()
    assert.equal("a   ccc  e\nbb  d", columns.names({ "a", "bb", "ccc", "d", "e" }, screen(12)))
    assert.equal("a  bb  ccc", columns.names({ "a", "bb", "ccc" }, screen(10)))
    assert.equal("a   ccc\nbb", columns.names({ "a", "bb", "ccc" }, screen(9)))
  end)

  for _, width in ipairs({ 1, 20, 80, 200 }) do
    it(("fill %d columns, and all of them are there"):format(width), function()
      local text, count = columns.names(names, screen(width)), 0
      for line in text:gmatch("[^\n]+") do
        assert.is_true(visible.width(line) <= math.max(width, visible.width("日本語-28")), line)
      end
      for _ in text:gmatch("%S+") do
        count = count + 1
      end
      assert.equal(#names, count)
    end)
  end

  it("are never cut, and cannot move the cursor", function()
    assert.equal(("x"):rep(50) .. "\n\\x1B[2J", columns.names({ ("x"):rep(50), "\27[2J" }, screen(20)))
  end)

  it("are one a line and as they are where there is no terminal", function()
    assert.equal("a\n\27b\nc", columns.names({ "a", "\27b", "c" }, screen()))
    assert.equal("", columns.names({}, screen()))
    assert.equal("", columns.names({}, screen(80)))
  end)
end)

describe("a table", function()
  local rows = { { "path", "size", "what" }, { "/日本", 5, "text" }, { "/a\27[2J", 1234, "a long story" } }

  it("has its numbers at the right", function()
    assert.equal("path       size  what\n/日本         5  text\n/a\\x1B[2J  1234  a long story",
      columns.table(rows))
  end)

  it("is cut to a narrow terminal", function()
    assert.equal("path       size  wh…\n/日本         5  te…\n/a\\x1B[2J  1234  a …", columns.table(rows, 20))
    assert.equal(columns.table(rows), columns.table(rows, 200))
  end)
end)
