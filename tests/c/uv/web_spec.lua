--- HTTP beside ZooKeeper's protocol: who may ask, what is refused, and that nobody keeps others from it.
local apache = require("support.apache")
local backup = require("support.http_backup")
local json = require("zklua.base.json")
local files = require("support.file")
local program = require("support.program")
local talk = require("support.talk")
local uv = require("luv")
local visitor = require("support.visitor")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()
local HTTP = "admin HTTP server listening at [%d.]+:(%d+)"
local unpack = table.unpack or unpack

local function temporary()
  return assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-web-XXXXXX"))
end

describe("the HTTP of a server", function()
  local dir, server, http

  --- One with these lines in its zoo.cfg, and who asks it.
  local function serve(name, lines)
    os.execute("mkdir " .. dir .. "/" .. name)
    files.write(dir .. "/" .. name .. "/zoo.cfg", ("dataDir=%s/%s\nclientPort=0\nclientPortAddress=127.0.0.1\n"
      .. "admin.serverPort=0\nadmin.serverAddress=127.0.0.1\n%s"):format(dir, name, lines))
    local served = zkserver.serve({ ZKLUA, "server", dir .. "/" .. name .. "/zoo.cfg" })
    return served, visitor.at(tonumber(served:logs(HTTP)))
  end

  setup(function()
    dir = temporary()
    server, http = serve("usual", "4lw.commands.whitelist=*\n")
  end)

  teardown(function()
    server:stop("sigkill")
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function command(name)
    local answer = http:get("/commands/" .. name)
    assert.equal("application/json", answer.headers["content-type"])
    return assert(json.decode(answer.body))
  end

  it("is alive, ready, and lists commands that it all knows", function()
    assert.same({ 200, "live\n" }, { http:get("/live").status, http:get("/live?x=1").body })
    assert.same({ 200, "ready\n" }, { http:get("/ready").status, http:get("/ready").body })
    local count = 0
    for path, name in http:get("/commands").body:gmatch('<a href="(/commands/[%w_]+)">([%w_]+)</a>') do
      assert.equal("/commands/" .. name, path)
      assert.equal(name, command(name).command)
      count = count + 1
    end
    assert.equal(21, count)
  end)

  -- `connection: close` where nothing says when the answer ends.
  local CLOSE = { Connection = "close" }
  for _, case in ipairs({
    { "another method", 405, function() return http:request("DELETE", "/commands/ruok") end },
    { "TRACE, which would tell what others sent", 405, function() return http:request("TRACE", "/live") end },
    { "a path that is none", 404, function() return http:request("GET", "/commandsx") end },
    { "a way out", 404, function() return http:request("GET", "/../etc/passwd") end },
    { "a foreign name for this machine", 403, function()
      return http:request("GET", "/live", { Host = "evil.example:8080" })
    end },
    { "a name that begins as ours", 403, function()
      return http:request("GET", "/live", { Host = "127.0.0.1.evil.example" })
    end },
    { "no host", 400, function() return "GET /live HTTP/1.1\r\n\r\n" end },
    { "what is not HTTP", 400, function() return "\0\0\0\45" .. ("\0"):rep(45) end },
    { "two lengths", 400, function()
      return "POST /live HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nxx"
    end },
    { "a long body", 413, function() return http:request("POST", "/commands/srst", nil, ("x"):rep(5000)) end },
    { "a long head", 431, function() return http:request("GET", "/live", { X = ("x"):rep(20000) }) end },
  }) do
    it("refuses " .. case[1], function()
      local answer = http:ask(case[3]())
      assert.equal(case[2], answer.status)
      assert.equal("live\n", http:get("/live").body)
    end)
  end

  it("is called localhost, or by an address", function()
    for _, name in ipairs({ "localhost", "localhost:80", "127.0.0.1", "[::1]:5", "10.0.0.1:80" }) do
      assert.equal(200, http:get("/live", { Host = name }).status, name)
    end
  end)

  it("has any name where others reach it, and changes nothing for a page there, too", function()
    local open, all = serve("open", "4lw.commands.whitelist=*\nadmin.serverAddress=0.0.0.0\n")
    assert.equal(200, all:get("/live", { Host = "zk1.evil.example:8080" }).status)
    local page = { Host = "evil.example", Origin = "http://evil.example" }
    local answer = all:ask(all:request("POST", "/commands/srst", page, ""))
    assert.equal("It changes something: ask by POST", json.decode(answer.body).error)
    open:stop()
  end)

  it("has snapshots off by default, and says so with an error status", function()
    local plain, asker = serve("defaults", "")
    assert.equal(503, asker:get("/commands/snapshot").status)
    plain:stop()
  end)

  it("answers HEAD without a body, and requests that come together in their order", function()
    local answer = http:ask(http:request("HEAD", "/live", CLOSE))
    assert.same({ 200, "5", "" }, { answer.status, answer.headers["content-length"], answer.body })
    local connection = talk.open(http.port)
    connection:write(http:request("GET", "/live") .. http:request("GET", "/commands/ruok") ..
      http:request("GET", "/ready", CLOSE))
    local text = connection:drain()
    assert.truthy(text:match("\r\n\r\nlive\n.*\"command\" : \"ruok\".*\r\n\r\nready\n$"), text)
    connection:close()
  end)

  it("changes nothing by GET, nor for another site's page", function()
    server:four_letter("srvr")
    local function received()
      return command("srvr").server_stats.packets_received
    end
    local before = received()
    assert.is_true(before > 0)
    for _, bytes in ipairs({ http:request("GET", "/commands/srst"),
      http:request("POST", "/commands/srst", { Origin = "http://evil.example" }, "") }) do
      assert.equal("It changes something: ask by POST", json.decode(http:ask(bytes).body).error)
    end
    assert.equal(before, received())
    assert.is_nil(json.decode(http:ask(http:request("POST", "/commands/srst", nil, "")).body).error)
    assert.equal(0, received())
  end)

  it("ends a request that does not end, however busy it is", function()
    local strict, hasty = serve("strict", "admin.idleTimeout=300\n")
    for name, begins in pairs({ silent = "", half = "GET /live HTTP/1.1\r\nHo", busy = "GET /live HTTP/1.1\r\n" }) do
      local connection, timer = talk.open(hasty.port), uv.new_timer()
      uv.update_time()
      local began = uv.now()
      connection:write(begins)
      timer:start(20, 20, function()
        if name == "busy" and not connection.ended then
          connection:write("x: y\r\n")
        end
      end)
      assert.equal("", (connection:drain()))
      uv.update_time()
      assert.is_true(uv.now() - began >= 290, name) -- their clocks are not ours
      timer:close()
      connection:close()
    end
    strict:stop()
  end)

  it("has room for one more, however many are silent #heavy", function()
    local all = {}
    for i = 1, 100 do
      all[i] = talk.open(http.port)
      all[i]:write("GET ")
    end
    assert.equal("live\n", http:get("/live").body)
    for _, connection in ipairs(all) do
      connection:close()
    end
  end)

  -- Under ThreadSanitizer, collecting these megabytes in Lua strings takes longer than the time limit.
  it("keeps long answers that nobody reads for few, who came last #bulk #heavy", function()
    local holder = program.start({ ZKLUA, "-s", server.connect_string, "-e", [[
      local c = assert(zk.connect())
      for i = 1, 440 do assert(c:create("/" .. ("n"):rep(10000) .. i, "", { ephemeral = true })) end
      print("holds")
      zk.sleep(600)
    ]] })
    holder:says("holds")
    local silent = {}
    for i = 1, 12 do
      silent[i] = talk.open(http.port, { reads = false })
      silent[i]:write(http:request("GET", "/commands/dump", CLOSE))
    end
    local answer = http:get("/commands/dump") -- waits for its turn behind them
    assert.is_true(json.decode(answer.body).truncated)
    local whole = 0
    for _, connection in ipairs(silent) do
      connection:read()
      whole = whole + (connection:drain():find('"error" : null\n}\n$') and 1 or 0)
      connection:close()
    end
    assert.is_true(whole > 0 and whole < 12, whole .. " of 12")
    holder:kill("sigkill")
    holder:finish()
  end)

  it("tells of a server at work, which goes on #heavy", function()
    local writer = program.start({ ZKLUA, "-s", server.connect_string, "-e", [[
      local c = assert(zk.connect())
      c:set("/load", "x", { create = true })
      print("begins")
      while true do assert(c:set("/load", "x")) end
    ]] })
    writer:says("begins")
    local last, rises = 0, 0
    talk.wait_until("writes between questions", function()
      local zxid = command("stats").server_stats.last_processed_zxid
      assert.is_true(zxid >= last)
      rises = rises + (zxid > last and 1 or 0)
      last = zxid
      assert.equal("monitor", command("monitor").command)
      assert.equal("dump", command("dump").command)
      return rises == 5
    end)
    assert.is_nil(writer.code, writer.stderr)
    writer:kill("sigkill")
    writer:finish()
  end)
end)

describe("the HTTP of a server that requires authentication", function()
  local f

  before_each(function()
    f = backup.fixture()
  end)

  after_each(function()
    f.remove()
  end)

  local function start(lines)
    f.start(lines)
    assert(f.client:create("/private-name", "", { ephemeral = true }))
    assert(f.client:get("/private-name", { watch = function() end }))
  end

  local function lists(authorization)
    local response = f.http:get("/commands/dump", { Authorization = authorization })
    local shows = response.body:find("private-name", 1, true) ~= nil
    assert.equal(shows and 200 or 401, response.status)
    return shows
  end

  local function users()
    return "digestUsersFile=" .. f.private("users", "digest:app:pw\ndigest:super:secret\n")
  end

  it("shows no path in any response without a password, whatever the whitelist has", function()
    start(users() .. "\n4lw.commands.whitelist=*\nmetricsProvider.className=PrometheusMetricsProvider\n"
      .. "metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=0")
    local names, refused = { "wchc", "wchp", "dump;x", "./dump?x" }, {}
    for name in f.http:get("/commands").body:gmatch('href="/commands/([%w_]+)') do
      names[#names + 1] = name ~= "snapshot" and name or nil
    end
    for _, name in ipairs(names) do
      local response = f.http:get("/commands/" .. name)
      assert.not_matches("private-name", response.body, 1, true)
      refused[#refused + 1] = response.status ~= 200 and name or nil
    end
    assert.same({ "wchc", "wchp", "dump;x", "./dump?x", "dump", "watches", "watches_by_path" }, refused)
    assert.matches("Authorization: digest USER:PASSWORD.*add %-%-password%-file",
      json.decode(f.http:get("/commands/dump").body).error)
    local metrics = visitor.at(tonumber(f.server:logs("admin HTTP server listening at [^\n]*:(%d+)\n"))):get("/metrics")
    assert.matches("znode_count", metrics.body)
    assert.not_matches("private-name", metrics.body, 1, true)
  end)

  it("lists paths to a user of the password file, and by default to no four-letter command", function()
    start(users())
    assert.same({ true, false, false, false },
      { lists("digest app:pw"), lists("digest app:wrong"), lists("ip"), lists("x509") })
    for _, word in ipairs({ "dump", "wchc", "wchp", "rate", "slow" }) do
      assert.matches("not in the whitelist", f.server:four_letter(word))
    end
  end)

  it("lists no paths to an address, even if that scheme admits clients", function()
    start(users() .. "\nenforce.auth.enabled=true\nenforce.auth.schemes=digest,ip")
    assert.same({ false, true }, { lists("ip"), lists("digest app:pw") })
  end)

  it("lists paths only to a superuser if it cannot verify passwords", function()
    start("enforce.auth.enabled=true\nenforce.auth.schemes=digest")
    assert.same({ false, false, true }, { lists(nil), lists("digest any:body"), lists("digest super:secret") })
  end)
end)

describe("a member of an ensemble", function()
  local dir, processes

  setup(function()
    dir, processes = temporary(), {}
  end)

  teardown(function()
    for _, process in ipairs(processes) do
      process:kill("sigkill")
      process:finish()
    end
    os.execute("rm -rf " .. dir)
  end)

  it("lives without a leader and is not ready, says why, and is ready with one", function()
    local ports = require("support.apache").unused_ports(4)
    local function start(id)
      local own = dir .. "/" .. id
      os.execute("mkdir " .. own)
      files.write(own .. "/myid", id .. "\n")
      files.write(own .. "/zoo.cfg", ("dataDir=%s\nclientPort=0\nclientPortAddress=127.0.0.1\n"
        .. "admin.serverPort=0\nadmin.serverAddress=127.0.0.1\nadmin.commandURL=/ask\n"
        .. "server.1=127.0.0.1:%d:%d\nserver.2=127.0.0.1:%d:%d\n"):format(own, unpack(ports)))
      processes[id] = program.start({ ZKLUA, "server", own .. "/zoo.cfg" })
      return visitor.at(tonumber(processes[id]:says(HTTP, "stderr")))
    end
    local function ask(who, name)
      return json.decode(who:get("/ask/" .. name).body)
    end

    local one = start(1)
    assert.equal(200, one:get("/live").status)
    local answer = one:get("/ready")
    assert.equal(503, answer.status)
    assert.truthy(answer.body:find("^not ready: LOOKING for a leader"), answer.body)
    local told = ask(one, "srvr")
    assert.equal("This ZooKeeper instance is not currently serving requests", told.error)
    assert.truthy(told.waits:find("LOOKING for a leader", 1, true), told.waits)
    assert.equal(404, one:get("/commands/srvr").status)

    local two = start(2)
    for id, who in ipairs({ one, two }) do
      talk.wait_until("being ready", function()
        return who:get("/ready").status == 200
      end)
      talk.wait_until("the report of a leader", function() -- made once a second
        return ask(who, "lead").leader_id == 2
      end)
      assert.same({ command = "leader", is_leader = id == 2, leader_id = 2, leader_ip = "127.0.0.1" }, ask(who, "lead"))
      local state = ask(who, "zabstate")
      assert.same({ id, id == 2, true, "broadcast" }, { state.myid, state.is_leader, state.voting, state.zabstate })
    end
  end)
end)

describe("a server that nobody asked for HTTP", function()
  for _, case in ipairs({
    { "zoo.cfg without its keys", "" },
    { "admin.enableServer=false", "admin.enableServer=false\nadmin.serverPort=0\n" },
  }) do
    it("has none: " .. case[1], function()
      local server = apache.start({ command = function(dir)
        local config = files.read(dir .. "/zoo.cfg"):gsub("admin%.[^\n]*", "")
        files.write(dir .. "/zoo.cfg", config .. "\n" .. case[2])
        return zkserver.command(dir)
      end })
      finally(function() server:stop() end)
      assert.not_matches("HTTP", server:logs("^(.*)serving at"), 1, true) -- it would be logged first
    end)
  end
end)
