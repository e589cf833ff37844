-- Each recipe, and Patroni, is found by exactly one command.
local desks = require "support.shell"
local json = require "zklua.cli.display.json"
local zk = require "zklua"

local COMMANDS = { "locks", "elections", "queues", "tasks", "members", "services" }

describe("the kind of what is held", function()
  local server, desk, client

  before_each(function()
    server = zk.server()
    client = assert(server:client({ id = "ann" }))
    desk = desks.new({}, client)
  end)

  after_each(function()
    client:close()
  end)

  local function ids(list)
    local all = {}
    for i, one in ipairs(list) do
      all[i] = one.id
    end
    return table.concat(all, ",")
  end

  -- One line for each thing that a command lists: "COMMAND KIND PATH HOLDERS<WAITING".
  local function listed(path, commands)
    local lines = {}
    for _, command in ipairs(commands or COMMANDS) do
      for record in assert(desk:run(command .. " --json " .. (path or ""))):gmatch("[^\n]+") do
        local thing = json.decode(record)
        lines[#lines + 1] = ("%s %s %s %s<%s"):format(command, thing.kind, thing.path, ids(thing.holders),
          ids(thing.waiting))
      end
    end
    return table.concat(lines, "\n")
  end

  local function eventually_lists(expected)
    local deadline = zk.now() + 30
    while listed() ~= expected and zk.now() < deadline do
      zk.sleep(0.005)
    end
    assert.equal(expected, listed())
  end

  it("does not list a queue's counts of attempts as another queue", function()
    local queue = client:queue("/q")
    assert(queue:put("a"))
    assert(queue:each(function(item) assert(item:release({ delay = 100 })) end, { tries = 3, wait = 0 }))
    assert.equal(1, (client:count("/q-tries")))
    assert.matches("^queues queue /q [^\n]*$", listed())
  end)

  for name, options in pairs({
    default = {}, kazoo = { dialect = "kazoo" }, apache = { dialect = "apache" }, latch = { dialect = "curator-latch" },
    ["custom prefix"] = { dialect = { prefix = "sub" } }, priority = { priority = 7, dialect = "kazoo" },
  }) do
    it("is an election for c:election: " .. name .. (name == "default" and "" or " #heavy"), function()
      local election = client:election("/app/e", options)
      assert(election:latch())
      zk.spawn(function()
        return client:election("/app/e", { id = "bob", dialect = options.dialect }):latch()
      end)
      eventually_lists("elections election /app/e ann<bob")
      assert.equal("ann,bob", ids(assert(election:candidates())))
      assert.equal("locks election /app/e ann<bob\nelections election /app/e ann<bob", listed("/app/e"))
    end)
  end

  it("is an election while a candidate waits behind one that looks like a lock's, and stores only its id", function()
    assert(client:create("/e/_c_0f7a3c3e-5f0a-4a3f-9a53-0a1b2c3d4e5f-lock-", "selector",
      { parents = true, ephemeral = true, sequential = true }))
    assert.equal("locks lock /e selector<", listed())
    zk.spawn(function() return client:election("/e"):latch() end)
    eventually_lists("elections election /e selector<ann")
    local node = assert(client:election("/e"):candidates())[2].path
    assert.matches("^/e/_c_[%x-]+election%-lock%-0000000001$", node)
    assert.equal("ann", (client:get(node)))
  end)

  it("is shown by `locks` too if the election itself is named, before the locks below it", function()
    assert(client:election("/app/e"):latch())
    assert.equal("", listed("/app", { "locks" }) .. listed("/app/*", { "locks" }))
    assert.matches("^/app/e +ann", desk:run("locks /app/e/"))
    assert(client:lock("/app/e/below"):acquire())
    assert.equal("locks election /app/e ann<\nlocks lock /app/e/below ann<", listed("/app/e", { "locks" }))
  end)

  it("is an election for a static one, whose leader --break removes", function()
    local term = assert(client:election("/app/chief", { mode = "static" }):latch())
    assert(client:election("/app/line"):latch())
    assert(client:create("/app/worker", "", { ephemeral = true }))
    local elections = "elections election /app/chief ann<\nelections election /app/line ann<"
    assert.equal(elections .. "\nmembers group /app worker<", listed())
    assert.equal(elections, listed("/app", { "elections" }))
    assert.equal("locks election /app/chief ann<\nelections election /app/chief ann<", listed("/app/chief"))
    assert(desk:run("elections --yes --break /app/chief"))
    assert(term.lost:wait(30))
    assert.same({ "line", "worker" }, (client:children("/app")))
  end)

  it("is a lock or a semaphore in every dialect, and for c:share", function()
    assert(client:lock("/a", { dialect = { prefix = "sub" } }):acquire())
    assert(client:semaphore("/b", { permits = 2, dialect = "kazoo" }):acquire())
    assert(client:create("/c/my-election-lock-", "eve", { parents = true, ephemeral = true, sequential = true }))
    zk.spawn(function()
      return client:share("/d/report", function() client:gate("/d"):wait() end)
    end)
    eventually_lists("locks lock /a ann<\nlocks semaphore /b ann<\nlocks lock /c eve<\n"
      .. "locks lock /d/report-computing ann<")
  end)

  describe("of Patroni", function()
    local function add_member(cluster, number, more)
      local data = ('{"conn_url":"postgres://10.0.0.%d:5432/postgres","api_url":"http://10.0.0.%d:8008/patroni",'
        .. '"state":"running","role":"replica"%s}'):format(number, number, more or "")
      assert(client:create(cluster .. "/members/pg" .. number, data, { ephemeral = true, parents = true }))
    end

    for _, cluster in ipairs({ "/service/shop", "/shop", "/db/prod/citus/0" }) do
      it("is an election and a group at " .. cluster .. (cluster == "/service/shop" and "" or " #heavy"), function()
        add_member(cluster, 1)
        add_member(cluster, 2)
        add_member(cluster, 3, ',"tags":{"nofailover":true}')
        add_member(cluster, 4, ',"tags":{"failover_priority":0}')
        local group = ("\nmembers group %s/members pg1,pg2,pg3,pg4<"):format(cluster)
        assert.equal(("elections election %s/leader <pg1,pg2"):format(cluster) .. group, listed())
        assert(client:create(cluster .. "/leader", "pg2", { ephemeral = true }))
        local election = ("elections election %s/leader pg2<pg1"):format(cluster)
        assert.equal(election .. group, listed())
        assert.equal(election, listed(cluster, { "elections" }))
        assert.equal(election:gsub("^elections", "locks") .. "\n" .. election, listed(cluster .. "/leader"))
        assert.matches("pg2 at 10%.0%.0%.2 +for %d+s +1 waiting: pg1 at 10%.0%.0%.1\n", desk:run("elections"))
      end)
    end

    it("is an election without members once it is initialized, but not any node called leader", function()
      assert(client:create("/s/leader", "pg1", { ephemeral = true, parents = true }))
      assert.equal("members group /s leader<", listed())
      assert(client:create("/s/initialize", "7587912345678901234"))
      assert(client:create("/s/config", "{}"))
      assert.equal("elections election /s/leader pg1<", listed())
    end)

    it("has no standby whose nofailover tag is a string or a number that Patroni takes as true", function()
      for number, tag in ipairs({ '"true"', "1", "0", '""' }) do
        add_member("/s", number, (',"tags":{"nofailover":%s}'):format(tag))
      end
      assert.equal("elections election /s/leader <pg3,pg4", listed("/s", { "elections" }))
    end)

    it("does not show the password in an old member's URL", function()
      local url = "postgres://rep:secret@db1:5432/postgres?application_name=http://db1:8008/"
      assert(client:create("/s/members/pg1", url, { ephemeral = true, parents = true }))
      assert.matches("^/s/members/pg1 +db1 +for ", desk:run("members"))
    end)
  end)
end)
