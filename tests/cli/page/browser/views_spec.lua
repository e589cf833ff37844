-- What holds for every view of the page, with a company at work: it can be read in the light, in the dark and on a
-- phone, by everybody; names of nodes are never run; nothing is asked of another host, and nothing goes wrong unseen.
local browsers = require("support.browser")
local program = require("support.program")
local visitors = require("support.visitor")
local zkserver = require("support.zkserver")

local HOSTILE = "<img src=x onerror=document.title='caught'>"
local STRANGER = [[
  local name = os.getenv "NAME"
  local c = assert(zk.connect({ id = name }))
  assert(c:create("/" .. name, name:rep(100)))
  assert(c:set("/" .. name, name:rep(101)))
  assert(c:lock("/locks/" .. name):acquire())
  print("ready")
  io.stdout:flush()
  zk.event():wait()]]
local PLACE = HOSTILE:gsub("[^%w]", function(byte) return ("%%%02x"):format(byte:byte()) end)

-- Name, place, and what is there once it shows all; `type`: what is typed for that.
local VIEWS = {
  { "held", "#/held", "<img src=x.*mail%-1/610", title = "Recipes" },
  { "servers", "#/servers", "standalone.*Round trip %(ms%)" },
  { "sessions", "#/sessions?sort=ephemerals", "<img src=x" },
  { "tree", "#/tree/" .. PLACE, "<img src=x.*Stat.*Versions" },
  { "history", "#/history/" .. PLACE, "changed.*<img src=x.*created" },
  { "largest", "#/largest", "Busiest paths.*/app/settings" },
  { "console", "#/console", "> ls.*<img src=x", type = { "ls /", "Enter" } },
}

describe("in a browser #once", function()
  local browser, server, visitor, programs
  setup(function()
    browser, server = browsers.start(), zkserver.start()
    local options = { env = { ZKLUA_SERVER = server.connect_string, NAME = HOSTILE } }
    programs = {
      program.start({ program.zklua(), "tests/cli/page/town.lua" }, options),
      program.start({ program.zklua(), "-e", STRANGER }, options),
    }
    for _, one in ipairs(programs) do
      one:says("ready\n")
    end
    visitor = visitors.start({ "-s", server.connect_string }, { "--write" })
  end)
  teardown(function()
    visitor:stop()
    for _, one in ipairs(programs) do
      one:kill("sigkill")
      one:finish()
    end
    server:stop()
    browser:stop()
  end)

  for _, view in ipairs(VIEWS) do
    it(view[1] .. " is fit to be seen", function()
      browser:look({})
      browser:open(visitor:address(view[2]))
      if view.type then
        browser:shows(view.title or view[1]:gsub("^%l", string.upper), "h1")
        browser:type((table.unpack)(view.type))
      end
      browser:shows(view[3])
      assert.same({}, browser:audit())
      browser:look({ dark = true })
      assert.same({}, browser:audit())
      browser:look({ width = 390, height = 844 })
      assert.equal(390, browser:run("return document.documentElement.scrollWidth"))

      assert.equal(0, browser:run("return document.images.length"))
      assert.not_equal("caught", browser:run("return document.title"))
      assert.same({}, browser:run([[return performance.getEntriesByType("resource").map(one => one.name)
        .filter(name => !name.startsWith(location.origin) && !name.startsWith("data:"))]]))
      assert.same({}, browser:complaints())
    end)
  end

  it("explains the age bar, and marks a dead-letter queue", function()
    browser:look({})
    browser:open(visitor:address("#/held"))
    browser:shows("age bar end at 1 minute, 1 hour, 1 day and 30 days")
    browser:shows("/queues/mail%s.-13 ready%s+1 running%s+0 delayed%s+2 dead")
    browser:open(visitor:address("#/tree/queues/mail-failed"))
    browser:shows("dead%-letter queue.*no such mailbox", ".uses")
  end)

  it("says that the age of a holder or leader includes its wait, on a phone too", function()
    browser:open(visitor:address("#/held"))
    for _, look in ipairs({ { width = 390, height = 844 }, {} }) do
      browser:look(look)
      for part, label in pairs({ locks = "age, including the wait", elections = "age of candidacy" }) do
        local heading = (".part-%s > thead .time"):format(part)
        browser:shows(label, heading)
        assert.equal("none",
          browser:run("return getComputedStyle(document.querySelector(arguments[0])).clipPath", heading))
      end
    end
    browser:open(visitor:address("#/tree/locks/" .. PLACE))
    browser:shows("Ages include the time spent waiting", ".uses")
  end)

  it("has a heading above each column of the tree", function()
    browser:open(visitor:address("#/tree/app"))
    browser:shows("name%s+children%s+size%s+modified", ".headings")
    browser:shows("orders%s+400 ›%s+0 bytes", ".children")
    for _, look in ipairs({ { width = 390, height = 844 }, {} }) do
      browser:look(look)
      assert.is_true(browser:run([[
        const edges = row => [...row.children].slice(-3).map(cell => cell.getBoundingClientRect().right).join();
        return [...document.querySelectorAll(".children li")]
          .every(row => edges(row) === edges(document.querySelector(".headings")))]]))
    end
  end)

  it("100,000 children are at hand", function()
    assert.equal(0, program.run({ program.zklua(), "-s", server.connect_string, "-e", [[
      local c = zk.connect()
      assert(c:create("/many"))
      for hundred = 0, 99 do
        local all = c:transaction()
        for i = 0, 999 do
          all:create(("/many/order-%02d%03d"):format(hundred, i), "")
        end
        assert(all:commit())
      end]] }).code)
    browser:open(visitor:address("#/tree/many"))
    browser:shows("100,000 children")
    browser:type("j", "End")
    browser:shows("order%-99999", ".node h2")
    browser:type("/", "4711")
    browser:shows("order%-04711.*order%-94711", ".children")
    assert.is_true(browser:run("return document.querySelectorAll('*').length") < 1000)
    assert.same({}, browser:complaints())
  end)

  it("finds what is held among more than it shows", function()
    local crowd = program.start({ program.zklua(), "-e", [[
      local c = zk.connect()
      assert(c:create("/crowd"))
      for _ = 1, 3 do
        local all = c:transaction()
        for i = 1, 400 do
          local path = ("/crowd/%d-%d"):format(_, i)
          all:create(path, ""):create(path .. "/lock-0000000001", "ann", { ephemeral = true })
        end
        assert(all:commit())
      end
      assert(c:lock("/zebra"):acquire())
      print "ready"
      io.stdout:flush()
      zk.event():wait()]] }, { env = { ZKLUA_SERVER = server.connect_string } })
    programs[#programs + 1] = crowd
    crowd:says("ready\n")
    browser:open(visitor:address("#/held"))
    browser:shows("more paths are not shown; use Filter")
    browser:type("/", "ZEBRA")
    browser:shows("/zebra", "tbody.thing:not([hidden])")
    assert.same({}, browser:complaints())
  end)

  it("has the way to what it shows in sight, on a phone, too", function()
    browser:look({ width = 390, height = 844 })
    browser:open(visitor:address("#/console"))
    browser:wait("its name among the views", function()
      return browser:run([[const link = document.querySelector("nav [aria-current=page]");
        return link !== null && link.getBoundingClientRect().right <= innerWidth]])
    end)
  end)
end)
