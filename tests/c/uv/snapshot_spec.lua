--- /commands/snapshot on a standalone server: the response, its limits and its failures.
local backup = require("support.http_backup")
local files = require("support.file")
local json = require("zklua.base.json")
local patience = require("support.patience")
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

  local function file_of(response, suffix)
    return ("%s/data/version-2/snapshot.%s%s"):format(f.dir, response.headers.last_zxid:sub(3), suffix or "")
  end

  -- More than the kernel buffers for a client that does not read.
  local function fill()
    for i = 1, 16 do
      assert(f.client:create("/large" .. i, string.char(i):rep(1000000)))
    end
  end

  -- Starts a download that reads nothing. Returns the connection, the file and its size.
  local function stall()
    local zxid = assert(f.client:set("/", "")).mzxid
    local connection = talk.open(f.http.port, { reads = false })
    connection:write(f.http:request("GET", PATH, CLOSING))
    local name = ("snapshot.%x"):format(zxid)
    local size = f.server:logs("sending " .. name .. ", (%d+) bytes")
    return connection, f.dir .. "/data/version-2/" .. name, tonumber(size)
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
    it("sends a new snapshot that a server starts from, with: " .. settings:gsub("\n", " "), function()
      f.start(settings)
      assert(f.client:create("/kept", ("x"):rep(700000)))
      local response = f.http:get(PATH, SUPER)
      local name = file_of(response, suffix)
      assert.same({ 200, "application/octet-stream", "0x2", tostring(#response.body) }, { response.status,
        response.headers["content-type"], response.headers.last_zxid, response.headers.snapshot_size })
      assert.equal(('attachment; filename="snapshot.2%s"'):format(suffix), response.headers["content-disposition"])
      assert.is_true(files.read(name) == response.body)
      assert(f.client:create("/later"))
      f.start(settings)
      assert.truthy(f.client:exists("/later"))
      f.stop()
      os.execute(("rm -r '%s/data' && mkdir -p '%s/data/version-2'"):format(f.dir, f.dir))
      files.write(name, response.body)
      f.start(settings)
      assert.equal(700000, #f.client:get("/kept"))
      assert.is_falsy(f.client:exists("/later"))
    end)
  end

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
    local obstacle = f.dir .. "/data/version-2/snapshot.1"
    assert(f.client:sync("/"))
    assert(uv.fs_mkdir(obstacle, tonumber("700", 8)))
    assert.matches("cannot write the snapshot", backup.refusal(500, f.http:get(PATH, SUPER)))
    assert(uv.fs_rmdir(obstacle))
    assert.equal(200, f.http:get(PATH, SUPER).status)
  end)

  it("waits for a slow disk beyond admin.idleTimeout, while writes continue", function()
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

  describe("with stalled readers #bulk", function()
    it("allows four downloads, which survive a purge and a flood of connections", function()
      f.start("admin.idleTimeout=600000")
      fill()
      local downloads, flood = {}, {}
      for i = 1, 4 do
        local connection, name = stall()
        downloads[i] = { connection = connection, content = files.read(name) }
        assert(os.remove(name))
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
      files.write(name, "")
      is_short(connection, size)
      f.server:logs("cannot read snapshot%.%x+ at offset %d+: the file was truncated")
      assert(os.remove(name))

      connection, name, size = stall()
      assert.equal(0, f.stop().code)
      is_short(connection, size)
      assert(os.remove(name))

      f.start("admin.idleTimeout=1000")
      connection, name, size = stall()
      local descriptors = ("/proc/%d/fd/"):format(f.server.process.pid)
      patience.eventually(zk, function()
        for number in uv.fs_scandir_next, assert(uv.fs_scandir(descriptors)) do
          if uv.fs_readlink(descriptors .. number) == name then
            return false
          end
        end
        return true
      end)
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
