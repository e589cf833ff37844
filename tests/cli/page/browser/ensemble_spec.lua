-- The web UI of a three-member ensemble in a browser: the health in the header, the plots' legends, and History.
local apache = require("support.apache")
local browsers = require("support.browser")
local program = require("support.program")
local visitors = require("support.visitor")

local VIEWS = { h = "Recipes", s = "Servers", e = "Sessions", t = "Tree", y = "History", l = "Largest", c = "Console" }
local PHONE = { width = 390, height = 844 }

describe("an ensemble in a browser #once", function()
  local browser, ensemble, visitor, followers
  setup(function()
    browser, followers = browsers.start(), {}
    ensemble = apache.ensemble(3, { ours = { true, true, true }, tick_time = 200 })
    local names = {} -- the followers first: they are the ones that fail
    for _, server in ipairs(ensemble.servers) do
      followers[#followers + 1] = server:mode() == "follower" and server or nil
    end
    for i, server in ipairs({ followers[1], followers[2], (ensemble:leader()) }) do
      names[i] = server.connect_string
    end
    assert.equal(0, program.run({ program.zklua(), "-s", names[3], "create", "-p", "/app/motd", "hello" }).code)
    visitor = visitors.start({ "-s", table.concat(names, ",") })
  end)
  teardown(function()
    visitor:stop()
    ensemble:stop()
    browser:stop()
  end)

  local function open(place)
    browser:look({})
    browser:open(visitor:address(place))
  end

  local function is_accessible()
    assert.same({}, browser:audit())
    browser:look({ dark = true })
    assert.same({}, browser:audit())
    browser:look(PHONE)
    assert.equal(PHONE.width, browser:run("return document.documentElement.scrollWidth"))
    assert.is_true(browser:run([[const box = document.querySelector(".health a").getBoundingClientRect();
      return box.width > 0 && box.left >= 0 && box.right <= innerWidth]]))
  end

  it("gives each server a colour and a line style, which each plot's legend names", function()
    open("#/servers")
    browser:shows("✓%s+3 of 3 serving", ".health")
    for _, server in ipairs(ensemble.servers) do
      browser:shows(server.connect_string, ".legend")
    end
    for _, dark in ipairs({ false, true }) do
      browser:look({ dark = dark })
      assert.same({ 3, 3 }, browser:run([[
        const lines = [...document.querySelector(".legend").querySelectorAll("i")].map(one => getComputedStyle(one));
        return ["borderTopColor", "borderTopStyle"].map(name => new Set(lines.map(line => line[name])).size)]]))
    end
    assert.is_true(browser:run([[return [...document.querySelectorAll("figure")]
      .every(figure => figure.querySelectorAll(".legend li").length === 3)]]))
    browser:look({})
    browser:wait("the time at the pointer", function()
      local at = browser:run([=[const box = document.querySelector(".plot").getBoundingClientRect();
        return [box.right - 4, box.top + 40]]=])
      browser:command("Input.dispatchMouseEvent", { type = "mouseMoved", x = at[1], y = at[2] })
      return browser:text("figcaption"):find("%d+:%d+:%d+")
    end)
    is_accessible()
    assert.same({}, browser:complaints())
  end)

  it("opens History on the whole tree, and can still show the root alone", function()
    open("#/history")
    browser:shows("Recent changes to the whole tree.*created /app/motd")
    browser:click("input[type=checkbox]")
    browser:shows("no recorded changes to /")
    browser:click("input[type=checkbox]")
    browser:shows("created /app/motd")
    assert.equal("#/history?below=1", browser:run("return location.hash"))
  end)

  it("shows History while a member hangs", function()
    local other = visitors.start({ "-s", followers[1].connect_string .. "," .. followers[2].connect_string })
    followers[1]:pause()
    finally(function()
      followers[1]:resume()
      other:stop()
    end)
    browser:wait("a session", function() return other:json("children?path=/").names end)
    browser:open(other:address("#/history"))
    browser:shows("created /app/motd")
  end)

  it("does not keep showing the last health while zklua page hangs", function()
    open("#/tree")
    browser:shows("3 of 3 serving", ".health")
    visitor.process:kill("sigstop")
    finally(function() visitor.process:kill("sigcont") end)
    browser:shows("%?%s+Health unknown", ".health")
    visitor.process:kill("sigcont")
    browser:shows("3 of 3 serving", ".health")
  end)

  it("shows a member that is down on every view, and leads to it by keyboard", function()
    followers[1]:kill()
    open("#/servers")
    browser:shows("!%s+2 of 3 serving", ".health")
    for key, title in pairs(VIEWS) do
      browser:type("Escape", key)
      browser:shows(title, "h1")
      browser:shows("!%s+2 of 3 serving", ".health")
    end
    open("#/held")
    browser:shows("2 of 3 serving", ".health")
    local details = browser:run("return document.querySelector('.health a').title")
    assert.matches(followers[1].connect_string, details, 1, true)
    is_accessible()
    browser:run("document.querySelector('header .help').focus()")
    browser:type("Shift+Tab")
    assert.equal("link 2 of 3 serving", browser:focus())
    browser:type("Enter")
    browser:shows(followers[1].connect_string .. "%s+down")
  end)

  it("shows the loss of the quorum without the Servers view, and the end of zklua page", function()
    open("#/tree")
    followers[1]:kill()
    followers[2]:kill()
    browser:shows("✕%s+No quorum: 0 of 3 serving", ".health")
    is_accessible()
    visitor.process:kill("sigterm")
    browser:shows("%?%s+Health unknown", ".health")
  end)
end)
