local pagers = require "zklua.cli.display.pager"
local screens = require "zklua.cli.display.screen"
local shells = require "zklua.cli.shell.shell"
local verbs = require "zklua.cli.verbs"
local zk = require "zklua"

local function screen(columns, rows, environment)
  return screens.new(function() return columns, rows end, function(name)
    return (environment or {})[name] or name == "TERM" and "xterm" or nil
  end)
end

describe("a screen", function()
  it("has colours on a terminal, unless somebody does not want them", function()
    assert.equal("\27[1;31mno\27[0m", screen(80, 24):paint("problem", "no"))
    for _, plain in ipairs({ screen(80, 24, { NO_COLOR = "1" }), screen(80, 24, { TERM = "dumb" }), screen() }) do
      assert.equal("no", plain:paint("problem", "no"))
    end
    assert.is_true(screen(80, 24, { NO_COLOR = "" }).colours)
  end)

  it("asks for its size each time, and has one where the terminal does not know", function()
    local columns = 80
    local resized = screens.new(function() return columns, 24 end)
    assert.equal(80, (resized:size()))
    columns = 132
    assert.equal(132, (resized:size()))
    assert.same({ 80, 24 }, { screen(0, 0):size() })
    assert.same({ 100, 30 }, { screen(0, 0, { COLUMNS = "100", LINES = "30" }):size() })
  end)

  it("replaces a line by one that fits", function()
    assert.equal("\r50 of 100\27[K", screen(20, 24):instead("50 of 100"))
    assert.equal("\r50 of 100…\27[K", screen(11, 24):instead("50 of 100 nodes"))
  end)

  it("obeys nothing of a text but our colours", function()
    assert.equal("\27[2ma\27[0m\\x1B[2J\n", screen(80, 24):filter("\27[2ma\27[0m\27[2J\n"))
    assert.equal("\\x1B[2ma\n", screen(80, 24, { TERM = "dumb" }):filter("\27[2ma\n"))
    assert.equal("\27[2J", screen():filter("\27[2J"))
  end)
end)

describe("a verb on a terminal", function()
  local client, out, paged

  before_each(function()
    client = zk.server():client()
    out, paged = {}, nil
  end)

  local function run(words, columns, rows, has_pager)
    local shell = shells.new(client.runtime, zk, {
      find = verbs.find, near = verbs.near, screen = screen(columns, rows, { NO_COLOR = "1" }),
      write = function(text) out[#out + 1] = text end,
      say = function(text) out[#out + 1] = "! " .. text .. "\n" end,
      page = function(text)
        paged = text
        return has_pager ~= false
      end,
    })
    shell:use(client)
    shell:run(words)
    return table.concat(out)
  end

  it("says which data are whose, in the order of what happens", function()
    client:create("/a", "1\n")
    client:create("/b", "\27[2J")
    assert.equal("/a:\n1\n! NONODE: /x does not exist (get)\n/b:\nbinary, 4 bytes:\n"
      .. "0000  1b 5b 32 4a                                       |.[2J|\n",
      run({ "get", "/a", "/x", "/y", "/b" }, 80, 24))
    assert.is_nil(paged)
  end)

  it("pages what is longer than the screen, counting lines that wrap", function()
    client:create("/a", "1\n2\n3\n4")
    assert.equal("1\n2\n3\n4\n", run({ "get", "/a" }, 80, 5))
    assert.is_nil(paged)
    out = {}
    assert.equal("", run({ "get", "/a" }, 80, 4))
    assert.equal("1\n2\n3\n4\n", paged)
    client:set("/a", ("x"):rep(300))
    assert.equal("", run({ "get", "/a" }, 80, 4))
  end)

  it("writes it all where there is no pager", function()
    client:create("/a", "1\n2\n3\n4")
    assert.equal("1\n2\n3\n4\n", run({ "get", "/a" }, 80, 4, false))
  end)

  it("shows what goes on as it comes", function()
    local shown = {}
    local pager = pagers.new(client.runtime, screen(80, 4), function(text)
      shown[#shown + 1] = text
    end, error)
    pager:write("1\n2\n3\n4\n5\n")
    assert.same({}, shown)
    while not shown[1] do
      zk.sleep(0.01)
    end
    pager:write("6\n")
    assert.same({ "1\n2\n3\n4\n5\n", "6\n" }, shown)
    pager:finish()
    assert.equal(2, #shown)
  end)

  it("pages nothing where $PAGER says so", function()
    for pager, is_there in pairs({ [""] = false, cat = false, more = true }) do
      assert.equal(is_there, pagers.command(zk, function(name)
        return ({ PAGER = pager, TERM = "xterm" })[name]
      end) ~= nil)
    end
  end)
end)
