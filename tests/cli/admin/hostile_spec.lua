--- What others have written costs no more than its length. A pattern that can divide blanks in many ways would take
--- hours for each of these texts.
local changes = require "zklua.cli.display.changes"
local ensembles = require "zklua.cli.admin.member_list"
local lines = require "zklua.cli.verbs.held.lines"
local places = require "zklua.cli.held.places"
local program = require "support.program"
local reports = require "zklua.cli.admin.reports"
local screens = require "zklua.cli.display.screen"
local uv = require "luv"
local zk = require "zklua"

local SIZE, SECONDS = 500000, 2
local BLANKS = "a" .. (" "):rep(SIZE) .. "b"

describe("a hostile text", function()
  local started
  before_each(function()
    started = os.clock()
  end)
  after_each(function()
    assert.is_true(os.clock() - started < SECONDS)
  end)

  it("can be a server's answer", function()
    assert.equal(BLANKS, reports.srvr("Mode: " .. BLANKS).mode)
    assert.equal(BLANKS, reports.mntr("zk_version\t" .. BLANKS).version)
    assert.same({}, reports.cons(("[1]x("):rep(SIZE / 5) .. (")"):rep(SIZE) .. "x"))
    assert.equal("h:" .. BLANKS, ensembles.parse("server.1=h:1:2;h:" .. BLANKS)[1].bound)
  end)

  it("can be a node's name #heavy", function()
    local screen = screens.new(function() return 80, 24 end)
    local thing = { path = "/" .. BLANKS, kind = "queue", holders = {}, waiting = {}, unread = 0 }
    assert.matches("none in progress", lines.texts({ thing }, screen)[1])
    local found = places.new(zk.server():client(), { group = true })
    found:add("/" .. ("1"):rep(SIZE) .. "b", true)
    assert.equal(1, #found:take())
    found:add(("/consumers"):rep(SIZE / 10) .. "/x", true)
    assert.matches("deleted", changes.text({ change = "deleted", path = thing.path, zxid = 1, time = 1 }, screen,
      { paths = true }))
  end)

  it("adds no line to what has happened", function()
    local screen = screens.new(function() end)
    local text = changes.text({ change = "deleted", path = "/a\n/b", zxid = 1, time = 1, session = "0x1",
      held = { "/c\27\n/d" } }, screen, { paths = true })
    assert.matches("/a\\n/b  by session 0x1 %(owner of /c\\x1B\\n/d%)$", text)
    text = changes.text({ change = "deleted", zxid = 1, time = 1, session = "0x1", holder = "a\27\nb" }, screen, {})
    assert.matches("by session 0x1 %(a\\x1B\\nb%)$", text)
  end)

  it("is one word of a line that is to be typed", function()
    local shell_word = require "zklua.cli.display.shell_word"
    for _, text in ipairs({ "/a", "/$(id)", "/a;id", "/it's `id`", "", "/a\nid", "/é b" }) do
      local shell = assert(io.popen("printf %s " .. shell_word(text)))
      assert.equal(text, shell:read("*a"))
      shell:close()
      assert.same({ text }, require("zklua.cli.shell.words").texts(shell_word(text)))
    end
  end)

  it("can be data behind what is damaged in a log, and look like the beginnings of long entries #heavy", function()
    local dir = assert(uv.fs_mkdtemp("/tmp/zklua-hostile-XXXXXX"))
    assert(uv.fs_mkdir(dir .. "/version-2", 448))
    local log = assert(io.open(dir .. "/version-2/log.1", "wb"))
    log:write("ZKLG\0\0\0\2", ("\0"):rep(8), ("\1"):rep(40), ("\0\0\0\0\1\1\1\1\0\15\0\0"):rep(80000), BLANKS, BLANKS)
    log:close()
    local reader = assert(io.popen(("(ulimit -t 5; exec '%s' history /a --data %s) 2>&1; echo $?; rm -r %s"):format(
      program.zklua(), dir, dir)))
    assert.matches("\n0\n$", reader:read("*a"))
    reader:close()
  end)
end)
