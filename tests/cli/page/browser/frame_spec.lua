-- What all views have in common, and those that people leave open all day: seen in a browser, used as one does.
local browsers = require("support.browser")
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")
local visitors = require("support.visitor")
local zkserver = require("support.zkserver")

-- A holder is a process of its own: what leads a browser turns no loop, and its sessions would starve.
local HOLD = [[
  held = zk.connect({ id = os.getenv "WHO" }):lock(os.getenv "WHAT"):acquire()
  io.write("held\n")
  io.flush()
  zk.event():wait()]]
local HOSTILE = "<img src=x onerror=document.title='caught'>"

describe("a page in a browser #once", function()
  local browser, server, visitor, settings, holders
  setup(function()
    browser, server = browsers.start(), zkserver.start()
    settings = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-page-XXXXXX"))
    assert(uv.fs_mkdir(settings .. "/zklua", 448))
    files.write(settings .. "/zklua/rc.lua",
      ('servers = { shop = { %q, production = true, colour = "#c2410c" } }'):format(server.connect_string))
    visitor = visitors.start({ "-s", "shop" }, { "--write" }, { env = { XDG_CONFIG_HOME = settings } })
  end)
  teardown(function()
    visitor:stop()
    server:stop()
    browser:stop()
    os.execute("rm -r '" .. settings .. "'")
  end)

  local function open(place)
    browser:open(visitor:address(place))
  end

  before_each(function() holders = {} end)

  local function want(path, id)
    local holder = program.start({ program.zklua(), "-e", HOLD },
      { env = { ZKLUA_SERVER = server.connect_string, WHAT = path, WHO = id } })
    holders[holder] = true
    return holder
  end

  local function hold(path, id)
    local holder = want(path, id or "ann")
    holder:says("held\n")
    return holder
  end

  local function release(holder)
    holders[holder] = nil
    holder:kill("sigterm")
    holder:finish()
  end

  after_each(function()
    for holder in pairs(holders) do
      release(holder)
    end
  end)

  -- The paths of the rows that are shown, in their order.
  local function rows()
    return browser:run([[return [...document.querySelectorAll(".thing")].filter(row => row.checkVisibility())
      .map(row => row.querySelector(".path").textContent)]])
  end

  it("says whose ensemble it is, wherever one looks", function()
    for _, place in ipairs({ "", "#/held", "#/servers", "#/sessions" }) do
      open(place)
      assert.equal("production", browser:shows("shop%s+(production)", "header"))
      assert.equal("#c2410c", browser:run([[return getComputedStyle(document.documentElement)
        .getPropertyValue("--cluster")]]))
      assert.matches("shop$", browser:run("return document.title"))
    end
    assert.same({}, browser:complaints())
  end)

  it("tells what would be there, with a command that makes it", function()
    open("#/held")
    browser:shows("No recipes in use")
    browser:shows("zklua %-s shop lock /locks/nightly %-%- sleep 60")
  end)

  it("goes by keys alone", function()
    hold("/locks/keys")
    open("#/held")
    browser:shows("/locks/keys")
    browser:type("j", "Enter")
    assert.equal("button Details of /locks/keys", browser:focus())
    browser:shows("holder%s+ann")
    browser:type("/", "keys no more")
    browser:hides("holder%s+ann")
    assert.equal("searchbox Filter", browser:focus())
    assert.equal("#/held?filter=keys+no+more", browser:run("return location.hash"))
    browser:type("Escape", "s")
    browser:shows("Last hour")
    browser:type("?")
    browser:shows("previous row", "dialog")
    browser:type("Escape", "e")
    browser:shows("[2-9] sessions")
    assert.same({}, browser:complaints())
  end)

  it("keeps rows in their places while things come and go", function()
    local b = hold("/locks/b")
    hold("/locks/c")
    open("#/held")
    browser:wait("both rows", function() return #rows() == 2 end)
    hold("/locks/a")
    browser:wait("a third row", function() return #rows() == 3 end)
    assert.same({ "/locks/b", "/locks/c", "/locks/a" }, rows())
    release(b)
    browser:shows("/locks/b.-no longer in use.-/locks/c")
    assert.same({ "/locks/b", "/locks/c", "/locks/a" }, rows())
    hold("/locks/b")
    browser:hides("no longer in use")
  end)

  it("lets no name pass for another, or push others out of sight", function()
    hold("/locks/\226\128\174nigol", "\226\128\174toor")
    hold("/locks/" .. ("n"):rep(20000), ("n"):rep(280))
    for _, place in ipairs({ "#/held", "#/sessions" }) do
      open(place)
      browser:shows("/locks/\\u{202E}nigol")
      browser:shows("nnn … nnn")
      assert.is_false(browser:run("return document.documentElement.scrollWidth > innerWidth"))
    end
    open("#/held")
    browser:shows("\\u{202E}toor")
  end)

  it("shows names as they are, and runs none of them", function()
    hold("/locks/" .. HOSTILE, HOSTILE)
    open("#/held")
    browser:click("[data-row]", HOSTILE)
    browser:shows("holder%s+<img src=x onerror=")
    open("#/sessions?sort=ephemerals")
    browser:shows("/locks/<img src=x onerror=")
    assert.equal(0, browser:run("return document.images.length"))
    assert.matches("shop$", browser:run("return document.title"))
    assert.same({}, browser:complaints())
  end)

  it("takes a lock away once its ensemble's name is typed, and the next has it", function()
    hold("/locks/wanted")
    local second = want("/locks/wanted", "bob")
    open("#/held")
    browser:shows("/locks/wanted.-ann.-1 waiting")
    browser:click("[aria-label='Details of /locks/wanted']") -- what has just gone may stand above it
    browser:click("button", "Remove")
    browser:shows("Remove ann.- from /locks/wanted%?", "dialog")
    browser:type("sho")
    assert.is_true(browser:run("return document.querySelector('dialog .main').disabled"))
    browser:type("p", "Enter")
    second:says("held\n")
    browser:shows("/locks/wanted.-bob.-holder%s+bob")
    assert.same({}, browser:complaints())
  end)

  it("shows a note in place of the plots when dygraph.js defines nothing", function()
    open("#/held")
    browser:run("Object.defineProperty(window, 'Dygraph', { get() {}, set() {} })")
    browser:run("location.hash = '#/servers'")
    browser:shows(server.connect_string .. "%s+standalone")
    browser:shows("No plots: zklua was built without dygraphs")
    assert.same({}, browser:complaints())
  end)

  it("draws the last hour, and tells it to who does not see it", function()
    open("#/servers")
    browser:shows(server.connect_string .. "%s+standalone")
    browser:wait("a plot", function()
      return browser:run("return document.querySelector('.plot canvas')?.width")
    end)
    browser:wait("its words", function()
      return browser:run("return document.querySelector('.plot').ariaLabel"):find(server.connect_string, 1, true)
    end)
    assert.same({}, browser:complaints())
  end)

  it("says since when it is stale, and comes back by itself", function()
    hold("/locks/stale")
    open("#/held")
    browser:shows("/locks/stale")
    server:kill()
    browser:shows("Stale since %d+%-%d+%-%d+ %d+:%d+:%d+", "#stale")
    browser:shows("/locks/stale")
    server:restart()
    browser:hides("Stale", "#stale")
    browser:shows("/locks/stale")
    browser:complaints()
  end)
end)
