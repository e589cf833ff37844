-- Failed jobs in the web UI: a queue's counts, its items, its dead letters and their buttons, and the jobs of `once`.
local browsers = require("support.browser")
local json = require("zklua.cli.display.json")
local program = require("support.program")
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

  it("shows the attempts and the last reason of a failing item as text", function()
    local worker = assert(zk.connect(server.connect_string, { log = function() end }))
    finally(function() worker:close() end)
    local function fail(reason)
      local queue = worker:queue("/failing")
      assert(queue:each(function() return nil, queue:close() and reason end))
    end
    assert(client:queue("/failing"):put("a"))
    fail("no paper")
    open(reader, "/failing")
    browser:shows("1 failing.*1 failed attempt%s+no paper")
    fail(HTML .. "\7\255" .. ("x"):rep(1000))
    browser:shows("2 failed attempts%s+<img src=x.*\\x07\\xFFx+%[cut%]", ".failing")
    check_appearance()
    assert(assert(client:queue("/failing"):take()):done())
    browser:hides("1 failing")
  end)

  it("shows the counts, and dead letters as text within the limits", function()
    local queue = client:queue("/mail")
    for _ = 1, 19 do
      add_dead_letter(queue, "", "timeout")
    end
    add_dead_letter(queue, HTML, HTML)
    add_dead_letter(queue, "\27[31m\0\255\254", "bell\7 \226\128\174")
    add_dead_letter(queue, ("订单"):rep(166666), "邮箱不存在")
    assert(queue:put_all({ "a", "b", "c" }))
    assert(queue:put("tomorrow", { delay = 86400 }))
    assert(queue:take())
    open(reader, "/mail")
    browser:shows("2 ready%s+1 running%s+1 delayed%s+22 dead")
    browser:shows("1–20 of 22, newest first.*delayed until")
    local top = browser:run([[document.querySelector(".letters .cards").scrollTop = 200;
      const top = (element) => element.getBoundingClientRect().top;
      return (top(document.querySelector(".more table")) - top(document.querySelector(".letters"))) / innerHeight]])
    assert.is_true(top < 0.6, "the consumers are too far below the dead letters' heading")
    assert(queue:put("d"))
    browser:shows("3 ready")
    assert.equal(200, browser:run('return document.querySelector(".letters .cards").scrollTop'))
    local text = browser:text(".letters")
    for _, part in ipairs({ HTML, "\\x1B[31m\\x00\\xFF\\xFE", "bell\\x07 \\u{202E}", "邮箱不存在", "订单订单",
      "The first 2.0 KB of 1.0 MB." }) do
      assert.truthy(text:find(part, 1, true), part)
    end
    assert.is_true(#text < 6000)
    assert.falsy(text:find("Retry") or text:find("Discard"))
    check_appearance()
  end)

  it("shows the start of each waiting item as text, and fetches it once", function()
    local queue = client:queue("/waiting", { dialect = "curator" })
    assert(queue:put_all({ HTML, "\27[31m\0\255", "", "secret" }))
    assert(client:set_acl("/waiting/queue-0000000003", { { scheme = "world", id = "anyone", perms = "w" } }))
    assert(client:create("/waiting/queue-", "unframed", { sequential = true }))
    assert(client:create("/waiting/queue-", "\0\1\0\1\1\0\0\0\3one\1\0\0\0\3two\2", { sequential = true }))
    for i = 1, 20 do
      assert(queue:put("order " .. i))
    end
    open(reader, "/waiting")
    browser:shows("1%. item%s+<img src=x.-2%. item%s+\\x1B%[31m\\x00\\xFF%s.-3%. item%s+empty.-4%. item%s+no permission"
      .. ".-5%. item%s+unframed.-6%. item%s+one and 1 more in this node.-26%. item%s+order 20%s")
    assert(queue:put_all({ ("订单"):rep(166666), ("\255"):rep(1000) }))
    assert.equal(("\\xFF"):rep(24), browser:shows("28%. item%s+(%S+)… %(1%.0 KB%)"))
    assert.equal(198, #browser:shows("27%. item%s+(%S+)… %(1%.0 MB%)"))
    assert.same({ 2, 6, 20 }, browser:run([[return performance.getEntriesByType("resource")
      .filter(one => one.name.includes("api/queue_items")).map(one => one.name.split("queue-").length - 1)
      .sort((a, b) => a - b)]]))
    check_appearance()
    for _, names in ipairs({ "", "..", "a//b", ("a/"):rep(20) .. "a" }) do
      assert.equal(400, reader:get("api/queue_items?queue=/waiting&names=" .. names).status, names)
    end
    assert.equal("NONODE", reader:json("queue_items?queue=/waiting&names=queue-0000000099").items[1].code)
  end)

  it("pages through dead letters by the time of their failure", function()
    local queue = client:queue("/paged")
    assert(queue:put("oldest item", { priority = 5 }))
    local slow = assert(queue:take())
    for i = 1, 44 do
      add_dead_letter(queue, "order " .. i .. ".", "bad")
    end
    assert(slow:fail("late"))
    open(writer, "/paged")
    browser:shows("1–20 of 45.-oldest item.-order 44%..*order 26%.%s*$", ".letters")
    browser:click(".letters button", "Older")
    browser:shows("21–40 of 45.-order 25%..*order 6%.%s*$", ".letters")
    browser:click(".letters button", "Older")
    browser:shows("41–45 of 45.-order 5%..*order 1%.%s*$", ".letters")
    assert.equal("button Older", browser:focus())
    for _, letter in ipairs(assert(queue:failed())) do
      assert(not letter.data:find("^order [1-5]%.") or letter:done())
    end
    browser:shows("21–40 of 40", ".letters") -- its page no longer exists
    browser:click(".letters button", "Newer")
    browser:shows("1–20 of 40.-oldest item", ".letters")
    assert.equal("oldest item", reader:json("dead_letters?queue=/paged").letters[1].data.text) -- the lowest number
    assert.equal("order 6.", reader:json("dead_letters?queue=/paged").letters[2].data.text)
    assert.equal(400, reader:get("api/dead_letters?queue=/paged&from=-1").status)
  end)

  it("retries all dead letters in each dialect, but not the items of a queue that only has such a name", function()
    for i, dialect in ipairs({ "apache", "curator", "kazoo", "kazoo-locking", { prefix = "item-" } }) do
      local queue = client:queue("/dialect" .. i, { dialect = dialect })
      add_dead_letter(queue, "first", "bad")
      add_dead_letter(queue, "second", "bad")
      assert.same({ 200 }, { post(writer, { action = "retry_all", queue = "/dialect" .. i, yes = true }) })
      assert.same({ 2, "first", 0 }, { queue:size(), assert(queue:peek()).data, #assert(queue:failed()) })
      local name = queue:peek().path:match("[^/]+$")
      assert.equal("first", reader:json(("queue_items?queue=/dialect%d&names=%s"):format(i, name)).items[1].data.text)
    end
    assert(client:queue("/logins-failed"):put("x"))
    assert.same({ 200 }, { post(writer, { action = "retry_all", queue = "/logins", yes = true }) })
    assert.same({ 1, false }, { client:queue("/logins-failed"):size(), (client:exists("/logins")) })
  end)

  it("retries a dead letter in its dialect, and discards one after confirmation", function()
    local queue = client:queue("/locking", { dialect = "kazoo-locking" })
    add_dead_letter(queue, "first", "bad")
    add_dead_letter(queue, "second", "bad")
    open(writer, "/locking")
    browser:click(".letters button", "Retry entry-100-0000000000")
    browser:shows("Requeued entry%-100%-0000000000")
    assert.equal("first", assert(queue:peek()).data)
    browser:hides("Data%s+first", ".letters")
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
    assert.same({ 403, "READONLY" }, { post(reader, order({ action = "retry_all", yes = true })) })
    assert.same({ 409, "CONFIRM" }, { post(writer, order({ action = "retry_all" })) })
    assert.same({ 409, "LOST" }, { post(writer, order({ created = "0x1" })) })
    for _, changes in ipairs({ { action = "take" }, { name = ".." }, { name = "a/b" },
      { queue = "/" }, { queue = 1 } }) do
      assert.same({ 400, "USAGE" }, { post(writer, order(changes)) })
    end
    assert.equal(1, #assert(queue:failed()))
    assert.same({ 200 }, { post(writer, order({})) })
    assert.equal("x", assert(queue:peek()).data)
  end)

  it("shows idle workers of an empty queue as they come, work and go", function()
    assert(client:create("/idle", ""))
    local function start(id)
      return program.start({ program.zklua(), "-s", server.connect_string, "-e", [[
        zk.connect({ id = os.getenv "ID", session_timeout = 10 }):queue("/idle"):each(function() zk.sleep(600) end)]] },
        { env = { ID = id } })
    end
    browser:look({})
    browser:open(reader:address("#/held"))
    local ann, bob = start("ann"), start("bob")
    finally(function()
      for _, worker in ipairs({ ann, bob }) do
        worker:kill("sigkill")
        worker:finish()
      end
    end)
    browser:shows("/idle%s+2 idle%s+0 ready")
    browser:click("button[aria-label='Details of /idle']")
    browser:shows("idle%s.-0x%x+.-idle%s.-0x%x+", ".more:not([hidden])")
    check_appearance()
    assert(client:queue("/idle"):put("x"))
    local busy = browser:shows("/idle%s+(%a+)[^\n]*; 1 idle%s+0 ready%s+1 running")
    local idle = busy == "ann" and bob or ann
    idle:kill("sigterm")
    browser:hides("; 1 idle")
    browser:shows("/idle%s+" .. busy)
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

  -- Last, because the view searches for new queues less often among many nodes.
  it("retries thousands of dead letters in their order after confirmation, and reports what remains", function()
    assert(client:create("/bulk-failed", ""))
    for from = 0, 2099, 700 do
      local transaction = client:transaction():without_stats()
      for i = from, from + 699 do
        local path = ("/bulk-failed/qn-%010d"):format(i)
        transaction:create(path, tostring(i)):create(path .. "/reason", "outage")
      end
      assert(transaction:commit())
    end
    local renamed = "/bulk-failed/qn-0000000000-0a1b2c3d-0000-4000-8000-00000000000f"
    assert(client:transaction():create(renamed, "2100"):create(renamed .. "/reason", "again"):commit())
    assert(client:set_acl("/bulk-failed/qn-0000002090", { { scheme = "world", id = "anyone", perms = "w" } }))
    assert(client:create("/bulk", ""))
    open(writer, "/bulk")
    browser:shows("1–20 of 2,101, newest first among the 2,000 last enqueued.-again.*qn%-0000002090%s*no permission",
      ".letters")
    local page = reader:json("dead_letters?queue=/bulk&from=1999").letters
    assert.same({ "101", "100", "82" }, { page[1].data.text, page[2].data.text, page[20].data.text })
    browser:click(".letters button", "Retry all")
    browser:shows("Retry all dead letters of /bulk%?.*2,101", "dialog")
    browser:click("dialog button", "Cancel")
    assert.equal(0, client:queue("/bulk"):size())
    browser:click(".letters button", "Retry all")
    browser:click("dialog button", "Confirm")
    browser:shows("Requeued 2,100 dead letters. 1 not requeued: no permission to read the dead letter qn%-0000002090")
    local numbers = assert(client:read_children("/bulk", nil, {}, function(_, data) return tonumber(data) end))
    assert.equal(2100, #numbers)
    for i, number in ipairs(numbers) do
      assert.equal(i <= 2090 and i - 1 or i, number)
    end
  end)
end)
