--- /commands/snapshot on a standalone server: the response, its limits and its failures.
local backup = require("support.http_backup")
local files = require("support.file")
local json = require("zklua.base.json")
local patience = require("support.patience")
local program = require("support.program")
local slow_disk = require("support.slow_disk")
local talk = require("support.talk")
local uv = require("luv")
local zk = require("zklua")

local PATH, SUPER = backup.PATH, backup.SUPER
local CLOSING = { Authorization = SUPER.Authorization, Connection = "close" }

describe("the HTTP command snapshot", function()
  local f

  before_each(function()
    f = backup.fixture()
  end)

  after_each(function()
    f.remove()
  end)

  local function file_of(response)
    return ("%s/data/version-2/snapshot.%s"):format(f.dir, response.headers.last_zxid:sub(3))
  end

  local function list_snapshots()
    return program.run({ "sh", "-c", "ls -A | grep snapshot" }, { cwd = f.dir .. "/data/version-2" }).stdout
  end

  local function replace_data(name, content)
    f.stop()
    os.execute(("rm -r '%s/data' && mkdir -p '%s/data/version-2'"):format(f.dir, f.dir))
    files.write(f.dir .. "/data/version-2/" .. name, content)
  end

  -- Returns the server's descriptor of the snapshot that is being downloaded, as a path.
  local function find_descriptor(name)
    local descriptors = ("/proc/%d/fd/"):format(f.server.process.pid)
    for number in uv.fs_scandir_next, assert(uv.fs_scandir(descriptors)) do
      if (uv.fs_readlink(descriptors .. number) or ""):find(name .. " (deleted)", 1, true) then
        return descriptors .. number
      end
    end
  end

  -- More than the kernel buffers for a client that does not read.
  local function fill()
    for i = 1, 16 do
      assert(f.client:create("/large" .. i, string.char(i):rep(1000000)))
    end
  end

  -- Starts a download that reads nothing. Returns the connection, the snapshot's name and its size.
  local function stall()
    local zxid = assert(f.client:set("/", "")).mzxid
    local connection = talk.open(f.http.port, { reads = false })
    connection:write(f.http:request("GET", PATH, CLOSING))
    local name = ("snapshot.%x"):format(zxid)
    local size = f.server:logs("sending " .. name .. ", (%d+) bytes")
    return connection, name, tonumber(size)
  end

  -- Returns the Content-Length, and the body up to the end of the connection.
  local function finish(connection)
    local parts, ended = {}, false
    connection.socket:read_start(function(_, bytes)
      parts[#parts + 1], ended = bytes, not bytes
    end)
    talk.wait_until("the end of the download", function() return ended end)
    connection:close()
    local text = table.concat(parts)
    return tonumber(text:match("Content%-Length: (%d+)")), text:sub(select(2, text:find("\r\n\r\n", 1, true)) + 1)
  end

  for _, case in ipairs({
    { "", "" }, { "digest.enabled=false", "" }, { "snapshot.compression.method=gz", ".gz" },
    { "snapshot.compression.method=gz\ndigest.enabled=false", ".gz" },
  }) do
    local settings, suffix = case[1], case[2]
    local tag = settings == "" and "" or " #heavy"
    it("sends a new snapshot that a server starts from, with: " .. settings:gsub("\n", " ") .. tag, function()
      f.start(settings)
      assert(f.client:create("/kept", ("x"):rep(700000)))
      local response = f.http:get(PATH, SUPER)
      assert.same({ 200, "application/octet-stream", "0x2", tostring(#response.body) }, { response.status,
        response.headers["content-type"], response.headers.last_zxid, response.headers.snapshot_size })
      assert.equal(('attachment; filename="snapshot.2%s"'):format(suffix), response.headers["content-disposition"])
      assert.equal("snapshot.0\n", list_snapshots())
      assert(f.client:create("/later"))
      f.start(settings)
      assert.truthy(f.client:exists("/later"))
      replace_data("snapshot.2" .. suffix, response.body)
      f.start(settings)
      assert.equal(700000, #f.client:get("/kept"))
      assert.is_falsy(f.client:exists("/later"))
      assert.is_nil(f.stop().stderr:find("under the name", 1, true))
    end)

    it("gives the right name of a renamed backup, with: " .. settings:gsub("\n", " ") .. " #heavy", function()
      f.start(settings)
      assert(f.client:create("/kept"))
      local body = f.http:get(PATH, SUPER).body
      for _, zxid in ipairs({ "0", "1", "ffff" }) do
        local warning = ("snapshot%%.%s%s was taken at zxid 0x2, [^\n]* under the name snapshot%%.2%s\n")
          :format(zxid, suffix, suffix)
        replace_data("snapshot." .. zxid .. suffix, body)
        local check = program.run({ program.zklua(), "server", "--check", f.dir .. "/zoo.cfg" })
        assert.matches(warning, check.stdout .. check.stderr)
        f.start(settings)
        assert.matches(warning, f.stop().stderr)
      end
    end)
  end

  it("does not warn of a snapshot that is ahead of its name while logs continue it, like Apache's", function()
    f.start()
    assert(f.client:create("/kept"))
    files.write(f.dir .. "/data/version-2/snapshot.1", f.http:get(PATH, SUPER).body)
    f.start()
    assert.is_nil(f.stop().stderr:find("under the name", 1, true))
  end)

  it("is served under each spelling of its URL that Apache ZooKeeper serves", function()
    f.start()
    for _, path in ipairs({ "/commands/%73napshot", "/%63ommands%2Fsnap", "/commands;x/snapshot;a=b?streaming=true",
      "/commands/./snapshot", "/commands/x/../snapshot" }) do
      assert.same({ path, "ZKSN" }, { path, f.http:get(path, SUPER).body:sub(1, 4) })
    end
    backup.refusal(501, f.http:get("/commands/%72estore;a"))
    assert.same({ command = "ruok" }, json.decode(f.http:get("/commands/%72uok;a").body))
  end)

  it("has status 404 for a misspelled name, while other unknown commands keep 200", function()
    f.start()
    for _, name in ipairs({ "snapshot/", "/snapshot", "Snapshot", "SNAP", "snapshots", "snapshot%20", "snapshot%",
      "snapshot%00", "snapshot/.", "snapshot%3Fstreaming=true", "snapshot&streaming=true", "commands/snapshot",
      "restore/", "Restore", "rest/", "/rest" }) do
      assert.matches("snapshot and restore", backup.refusal(404, f.http:get("/commands/" .. name, SUPER)))
    end
    for _, name in ipairs({ "restart", "sna", "last_snapshot", "%", "%7", "%zz" }) do
      assert.same({ name, 200 }, { name, f.http:get("/commands/" .. name).status })
    end
    assert.equal(404, f.http:get("/commands/../../../snapshot").status)
  end)

  it("only writes the snapshot with streaming=false, and rejects other values", function()
    f.start()
    for _, query in ipairs({ "?streaming=false", "?x=1&streaming=FALSE&streaming=true" }) do
      local response = f.http:get("/commands/snap" .. query, SUPER)
      assert.same({ 200, { command = "snapshot" } }, { response.status, json.decode(response.body) })
      assert.equal(tonumber(response.headers.snapshot_size), uv.fs_stat(file_of(response)).size)
    end
    assert.equal("ZKSN", f.http:get(PATH .. "?streaming=True&", SUPER).body:sub(1, 4))
    for _, value in ipairs({ "1", "yes", "" }) do
      assert.matches("true or false", backup.refusal(400, f.http:get(PATH .. "?streaming=" .. value, SUPER)))
    end
    local head = f.http:ask(f.http:request("HEAD", PATH, CLOSING))
    assert.same({ 200, "", head.headers.snapshot_size }, { head.status, head.body, head.headers["content-length"] })
  end)

  it("keeps the connection usable for the next request", function()
    f.start()
    local connection = talk.open(f.http.port)
    connection:write(f.http:request("GET", PATH, SUPER) .. f.http:request("GET", "/live", { Connection = "close" }))
    talk.wait_until("both responses", function() return connection.ended end)
    connection:close()
    assert.matches("\r\n\r\nZKSN.*/HTTP/1.1 200 OK.*\r\n\r\nlive\n$", connection.input)
  end)

  it("is rate limited, and a refused request does not use up the interval", function()
    f.start("admin.rateLimiterIntervalInMS=3600000")
    backup.refusal(403, f.http:get(PATH, { Authorization = "digest any:body" }))
    assert.equal(200, f.http:get(PATH, SUPER).status)
    assert.matches("one snapshot every 3600000 ms", backup.refusal(429, f.http:get(PATH, SUPER)))
  end)

  it("has an error status if the snapshot cannot be saved, and works again afterwards", function()
    f.start()
    assert(f.client:sync("/"))
    for name, path in pairs({ [".zklua-tmp-snapshot.1"] = PATH, ["snapshot.1"] = PATH .. "?streaming=false" }) do
      local obstacle = f.dir .. "/data/version-2/" .. name
      assert(uv.fs_mkdir(obstacle, tonumber("700", 8)))
      assert.matches("cannot write the snapshot", backup.refusal(500, f.http:get(path, SUPER)))
      assert(uv.fs_rmdir(obstacle))
      assert.equal(200, f.http:get(path, SUPER).status)
    end
  end)

  it("waits for a slow disk beyond admin.idleTimeout, while writes continue #heavy", function()
    local disk = slow_disk(f.dir)
    f.start("admin.idleTimeout=1000", { env = disk.env })
    assert(f.client:create("/before"))
    disk:hold("*snapshot.")
    local connection = talk.open(f.http.port, { reads = false })
    connection:write(f.http:request("GET", PATH, CLOSING))
    patience.eventually(zk, function() return disk:reached() end)
    assert(f.client:create("/during"))
    assert.matches("for another request", backup.refusal(429, f.http:get(PATH, SUPER)))
    local idle = {}
    for i = 1, 40 do
      idle[i] = talk.open(f.http.port)
    end
    for _, other in ipairs(idle) do
      talk.wait_until("the idle timeout", function() return other.ended end)
      other:close()
    end
    disk:release()
    local length, body = finish(connection)
    assert.same({ length, true, false }, { #body, body:find("/before") ~= nil, body:find("/during") ~= nil })
  end)

  it("does not reuse a snapshot that began earlier, and keeps the file if a snapshot was due #heavy", function()
    local disk = slow_disk(f.dir)
    f.start("snapCount=4", { env = disk.env })
    disk:hold("*snapshot.")
    patience.eventually(zk, function() return assert(f.client:set("/", "")) and disk:reached() end)
    for i = 1, 10 do
      assert(f.client:create("/acknowledged" .. i))
    end
    local zxid = assert(f.client:set("/", "")).mzxid
    local connection = talk.open(f.http.port, { reads = false })
    connection:write(f.http:request("GET", PATH, CLOSING))
    assert.equal(200, f.http:get("/live").status)
    assert.matches("for another request", backup.refusal(429, f.http:get(PATH, SUPER)))
    disk:release()
    local _, body = finish(connection)
    assert.truthy(body:find("/acknowledged10", 1, true))
    assert.is_true(body == files.read(("%s/data/version-2/snapshot.%x"):format(f.dir, zxid)))
  end)

  describe("with stalled readers #bulk #heavy", function()
    it("allows four downloads, which survive a flood of connections", function()
      f.start("admin.idleTimeout=600000")
      fill()
      local downloads, flood = {}, {}
      for i = 1, 4 do
        local connection, name = stall()
        downloads[i] = { connection = connection, content = files.read(assert(find_descriptor(name))) }
      end
      assert.matches("4 snapshots are being downloaded", backup.refusal(429, f.http:get(PATH, SUPER)))
      for i = 1, 40 do
        flood[i] = talk.open(f.http.port)
      end
      talk.wait_until("an eviction", function() return flood[12].ended end)
      for _, connection in ipairs(flood) do
        connection:close()
      end
      for _, download in ipairs(downloads) do
        assert.is_true(download.content == select(2, finish(download.connection)))
      end
      assert.equal(200, f.http:get(PATH .. "?streaming=false", SUPER).status)
    end)

    it("ends short of Content-Length after a read error, an idle timeout or a stop", function()
      local function is_short(connection, size)
        local length, body = finish(connection)
        assert.same({ size, true }, { length, #body < size })
      end
      f.start("admin.idleTimeout=600000")
      fill()
      local connection, name, size = stall()
      files.write(assert(find_descriptor(name)), "")
      is_short(connection, size)
      f.server:logs("cannot read snapshot%.%x+ at offset %d+: the file was truncated")

      local other, _, other_size = stall()
      assert.equal(0, f.stop().code)
      is_short(other, other_size)

      f.start("admin.idleTimeout=1000")
      connection, name, size = stall()
      patience.eventually(zk, function() return not find_descriptor(name) end)
      is_short(connection, size)
    end)
  end)

  it("has no counterpart restore, which fails with an error status", function()
    f.start()
    for _, request in ipairs({ f.http:request("POST", "/commands/restore", SUPER, "ZKSN"),
      f.http:request("GET", "/commands/rest") }) do
      assert.matches("restore is not supported: stop the server", backup.refusal(501, f.http:ask(request)))
    end
    local upload = f.http:ask(f.http:request("POST", "/commands/restore", SUPER, ("x"):rep(5000)))
    assert.equal(413, upload.status)
    assert.matches("restore is not supported: stop the server", upload.body)
  end)
end)
