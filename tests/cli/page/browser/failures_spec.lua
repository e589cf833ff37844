-- Failed jobs in the web UI: a queue's counts, its dead letters and their buttons, and the jobs of `once`.
local browsers = require("support.browser")
local json = require("zklua.cli.display.json")
local visitors = require("support.visitor")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local HTML = "<img src=x onerror=document.title='caught'>"

describe("failed jobs in a browser #once", function()
  local browser, server, client, writer, reader

  setup(function()
    browser, server = browsers.start(), zkserver.start()
    client = assert(zk.connect(server.connect_string, { id = "mail-1/610", session_timeout = 30 }))
    writer = visitors.start({ "-s", server.connect_string }, { "--write" })
    reader = visitors.start({ "-s", server.connect_string })
  end)
  teardown(function()
    writer:stop()
    reader:stop()
    client:close()
    server:stop()
    browser:stop()
  end)

  local function add_dead_letter(queue, data, reason)
    assert(queue:put(data))
    assert(assert(queue:take()):fail(reason))
  end

  local function open(visitor, path)
    browser:look({})
    browser:open(visitor:address("#/held"))
    browser:click(("button[aria-label='Details of %s']"):format(path))
  end

  local function post(visitor, order)
    local answer = visitor:ask(visitor:request("POST", "api/dead_letter", nil, json.encode(order)))
    return answer.status, json.decode(answer.body).code
  end

  local function check_appearance()
    assert.same({}, browser:audit())
    browser:look({ dark = true })
    assert.same({}, browser:audit())
    browser:look({ width = 390, height = 844 })
    assert.equal(390, browser:run("return document.documentElement.scrollWidth"))
    assert.equal(0, browser:run("return document.images.length"))
    assert.same({}, browser:complaints())
  end

  it("shows the counts, and dead letters as text within the limits", function()
    local queue = client:queue("/mail")
    add_dead_letter(queue, HTML, HTML)
    add_dead_letter(queue, "\27[31m\0\255\254", "bell\7 \226\128\174")
    add_dead_letter(queue, ("订单"):rep(166666), "邮箱不存在")
    for _ = 1, 19 do
      add_dead_letter(queue, "", "timeout")
    end
    assert(queue:put_all({ "a", "b", "c" }))
    assert(queue:put("tomorrow", { delay = 86400 }))
    assert(queue:take())
    open(reader, "/mail")
    browser:shows("2 ready%s+1 running%s+1 delayed%s+22 dead")
    browser:shows("20 of 22 are shown.*delayed until")
    local text = browser:text(".letters")
    for _, part in ipairs({ HTML, "\\x1B[31m\\x00\\xFF\\xFE", "bell\\x07 \\u{202E}", "邮箱不存在", "订单订单",
      "The first 2.0 KB of 1.0 MB." }) do
      assert.truthy(text:find(part, 1, true), part)
    end
    assert.is_true(#text < 6000)
    assert.equal(0, browser:run("return document.querySelectorAll('.letters button').length"))
    check_appearance()
  end)

  it("retries a dead letter in its dialect, and discards one after confirmation", function()
    local queue = client:queue("/locking", { dialect = "kazoo-locking" })
    add_dead_letter(queue, "first", "bad")
    add_dead_letter(queue, "second", "bad")
    open(writer, "/locking")
    browser:click(".letters button", "Retry")
    browser:shows("Requeued entry%-100%-0000000000")
    assert.equal("first", assert(queue:peek()).data)
    browser:hides("first", ".letters")
    browser:click(".letters button", "Discard")
    browser:shows("Discard the dead letter /locking%-failed/entry%-100%-0000000001%?", "dialog")
    browser:click("dialog button", "Cancel")
    assert.equal(1, #assert(queue:failed()))
    browser:click(".letters button", "Discard")
    browser:click("dialog button", "Confirm")
    browser:shows("1 ready%s+0 running%s+0 delayed%s+0 dead.-Discarded entry%-100%-0000000001")
    assert.equal(0, #assert(queue:failed()))
  end)

  it("reports a dead letter that another client has just handled", function()
    local queue = client:queue("/race", { dialect = "curator" })
    add_dead_letter(queue, "framed", "bad")
    open(writer, "/race")
    browser:shows("Data%s+framed%s*$", ".letters")
    browser:click(".letters button", "Discard")
    browser:shows("Discard the dead letter", "dialog")
    assert(assert(queue:failed())[1]:release())
    browser:click("dialog button", "Confirm")
    browser:shows("queue%-0000000000 was already retried or discarded by another client")
    assert.equal(1, queue:size())
    assert.matches("409", table.concat(browser:complaints()))
  end)

  it("refuses what is read-only, unconfirmed, invalid or meant for an earlier node of that name", function()
    local queue = client:queue("/guarded", { dialect = { prefix = "item-" } })
    add_dead_letter(queue, "x", "bad")
    local letter = reader:json("dead_letters?queue=/guarded").letters[1]
    local function order(changes)
      local all = { action = "retry", queue = "/guarded", name = letter.name, created = letter.created }
      for key, value in pairs(changes) do
        all[key] = value
      end
      return all
    end
    assert.same({ 403, "READONLY" }, { post(reader, order({})) })
    assert.same({ 403, "READONLY" }, { post(reader, order({ action = "discard", yes = true })) })
    assert.same({ 409, "CONFIRM" }, { post(writer, order({ action = "discard" })) })
    assert.same({ 409, "LOST" }, { post(writer, order({ created = "0x1" })) })
    for _, changes in ipairs({ { action = "take" }, { name = ".." }, { name = "a/b" },
      { queue = "/" }, { queue = 1 } }) do
      assert.same({ 400, "USAGE" }, { post(writer, order(changes)) })
    end
    assert.equal(1, #assert(queue:failed()))
    assert.same({ 200 }, { post(writer, order({})) })
    assert.equal("x", assert(queue:peek()).data)
  end)

  it("lists jobs, exhausted and failed ones first, also as they change", function()
    local function fail() return nil, "disk full " .. HTML end
    assert(client:once("/cron/a", { every = 0.001 }, function() end))
    assert(client:once("/cron/b", { every = 0.001 }, function() end))
    assert.is_nil(client:once("/cron/c", { tries = 3 }, fail))
    assert.is_nil(client:once("/cron/d", { tries = 1 }, fail))
    open(reader, "/cron/c")
    browser:shows("/cron/d.-exhausted.-/cron/c.-mail%-1/610: disk full <img.-failed.-Last success%s+none"
      .. ".-/cron/a.-ok.-/cron/b", ".part-jobs")
    zk.sleep(0.01)
    assert.is_nil(client:once("/cron/b", { every = 0.001 }, fail))
    browser:shows("/cron/d.-/cron/b.-failed.-/cron/c.-/cron/a", ".part-jobs")
    check_appearance()
  end)

  it("runs `queue failed`, `once --status` and `once --list` in a read-only console", function()
    add_dead_letter(client:queue("/console"), "order 7", "no stock")
    assert.is_nil(client:once("/cron/report", function() return nil, "no printer" end))
    browser:look({})
    browser:open(reader:address("#/console"))
    browser:shows("Console", "h1")
    browser:type("queue failed /console", "Enter", "once --status /cron/report", "Enter")
    browser:type("once --list /cron", "Enter", "queue take /console", "Enter")
    browser:shows("no stock%s+order 7.*no printer.*/cron/report[^\n]*no printer.*runs only `queue failed`")
  end)
end)
