local screens = require "zklua.cli.display.screen"
local stats = require "zklua.cli.display.stats"
local when = require "zklua.cli.display.when"

local function screen(width)
  return screens.new(function() return width, width and 24 end, function() end)
end

describe("a stat", function()
  local now = os.time() * 1000
  local exact = when.exact(now - 600000)
  local stat = {
    czxid = 0x100000002, mzxid = 0x100000007, pzxid = 0x100000009, ctime = now - 600000, mtime = now - 600000,
    version = 3, cversion = 12, aversion = 1, data_length = 12345, children_count = 1234,
  }

  it("begins with what matters, and has the rest behind it", function()
    assert.equal(([[
version   3  ACL version 1
size      12.3 KB
children  1,234  cversion 12  zxid 0x100000009
changed   10 minutes ago  %s  zxid 0x100000007
created   10 minutes ago  %s  zxid 0x100000002]]):format(exact, exact), stats.lines(stat, screen()))
  end)

  it("fits a narrow terminal", function()
    assert.equal("version   3\nsize      12.3 KB\nchildren  1,234\nchanged   10 minutes ago\ncreated   10 minutes ago",
      stats.lines(stat, screen(24)))
  end)

  it("says whose an ephemeral node is, and what no client has made", function()
    local other = setmetatable({ ephemeral_owner = "0x1000abc", mtime = 0 }, { __index = stat })
    local lines = stats.lines(other, screen(80))
    assert.matches("\nowner     0x1000abc  ephemeral\nchanged   never\n", lines)
    assert.equal("12.3 KB, version 3, never changed", stats.brief(other, screen(80)))
  end)
end)
