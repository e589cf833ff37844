-- start{ cache_file = PATH }: the caches of an nginx that starts while ZooKeeper is unreachable.
local files = require("support.file")
local nginx = require("support.nginx")
local proxy = require("support.proxy")
local slow_disk = require("support.slow_disk")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local HTTP = [[
  lua_shared_dict zklua %s;
  init_worker_by_lua_block {
    local zk = require "resty.zklua"
    local began = zk.now()
    %s
    zk.start{ servers = "%s", cache = { %s }, cache_file = %s, strict = %s }
    ngx.timer.at(0, function()
      local data = zk.live("/flags/deep/a"):get()
      ngx.log(ngx.NOTICE, "first read: ", data, zk.now() - began < 0.9 and ", early" or ", late")
    end)
  }]]

-- set_by_lua cannot wait.
local SERVER = [[
  location /flags {
    set_by_lua_block $result {
      local cache = require("resty.zklua").cache(ngx.var.arg_path or "/flags")
      local nodes, _, code = cache:list()
      local parts = { code or cache.stale and "stale" or "fresh" }
      for _, node in ipairs(nodes or {}) do
        parts[#parts + 1] = node.data ~= "" and node.name .. "=" .. node.data or nil
      end
      return table.concat(parts, " ")
    }
    return 200 $result;
  }
  location /pick {
    set_by_lua_block $result { return assert(require("resty.zklua").discovery("/services"):pick("mail")).port }
    return 200 $result;
  }
  location /age { content_by_lua_block { ngx.print(require("resty.zklua").cache("/flags"):age()) } }]]

describe("nginx's cache_file #once", function()
  local zookeeper, client, way, dir, path, server

  local function http(options)
    return HTTP:format(options.size or "1m", options.code or "", options.servers or way.connect_string,
      options.cache or '"/flags", "/services"', options.no_file and "nil" or ("%q"):format(path), not options.lenient)
  end

  local function start(options)
    options = options or {}
    if server then
      server:stop()
    end
    server = nginx.start({ workers = options.workers or 2, http = http(options), server = SERVER, env = options.env,
      main = "env SLOW_DISK;" })
  end

  local function reload(options)
    local workers = server:workers()
    server:reload({ http = http(options) })
    for _, pid in ipairs(workers) do
      server:worker_ends(pid)
    end
  end

  -- Keeps the loop running, which the proxy needs.
  local function eventually(condition)
    local deadline = zk.now() + 30
    while not condition() do
      assert(zk.now() < deadline, server:log())
      zk.sleep(0.005)
    end
  end

  local function shows(text)
    eventually(function() return server:get("/flags") == text end)
  end

  local function saves(text)
    eventually(function() return uv.fs_stat(path) and files.read(path):find(text, 1, true) end)
  end

  -- Leaves a good file, and ZooKeeper unreachable.
  local function prepare()
    start()
    saves("\none\n")
    server:stop()
    way:refuse(true)
    return files.read(path)
  end

  setup(function()
    zookeeper = zkserver.start({ tick_time = 200, session_min = 400 })
    client = assert(zk.connect(zookeeper.connect_string, { auth = { { "digest", "owner:secret" } } }))
    assert(client:discovery("/services"):register("mail", { address = "127.0.0.1", port = 25 }))
  end)

  before_each(function()
    assert(client:delete("/flags", { recursive = true, missing_ok = true }))
    assert(client:create("/flags/deep/a", "one", { parents = true }))
    way, server = proxy.start(zookeeper), nil
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-cache-XXXXXX"))
    path = dir .. "/cache"
  end)

  after_each(function()
    server:stop()
    way:stop()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  teardown(function()
    client:close()
    zookeeper:stop()
  end)

  it("is left to the workers by a privileged agent", function()
    prepare()
    way:refuse(false)
    -- The agent needs a patched nginx. Here the only worker has no id instead, as the agent has none.
    server = nginx.start({ http = "init_by_lua_block { ngx.worker.id = function() end }" .. http({}), server = SERVER })
    server:logs("first read: nil, late")
    assert.equal("NOTCONNECTED", (server:get("/flags")))
  end)

  it("serves stale flags and instances from the first request, until ZooKeeper is back", function()
    local binary, began = "\0\255\r\nend 1 2\n", zk.now()
    assert(client:create("/flags/b", binary))
    local before = prepare()
    local stopped = zk.now()
    assert.equal(tonumber("600", 8), uv.fs_stat(path).mode % 4096)
    assert(client:delete("/flags/deep", { recursive = true }))
    assert(client:create("/flags/c", "new"))
    start({ workers = 4 })
    for _ = 1, 8 do
      assert.equal("25", (server:get("/pick")))
      assert.equal("stale b=" .. binary .. " a=one", (server:get("/flags")))
    end
    server:logs("serving stale data for /flags %(%d+ s old%), /services")
    local least = zk.now() - stopped
    local age = tonumber((server:get("/age")))
    assert(age > least - 0.01 and age < zk.now() - began + 1.1, age)
    assert.equal(before, files.read(path))
    way:refuse(false)
    shows("fresh b=" .. binary .. " c=new")
    saves("\nnew\n")
    assert.is_nil(files.read(path):find("/flags/deep", 1, true))
  end)

  it("is used after a second where a read can wait, unless ZooKeeper has answered", function()
    prepare()
    way:refuse(false)
    assert(client:set("/flags/deep/a", "two"))
    way:pause()
    start()
    assert.same({ "one", "late" }, { server:logs("first read: (%a+), (%a+)") })
    server:stop()
    way:resume()
    start()
    local data, when = server:logs("first read: (%a+), (%a+)")
    assert(data == "two" or when == "late", data)
  end)

  it("is ignored if it is corrupt, of another version, or not private, and then replaced", function()
    local good = prepare()
    for _, case in ipairs({
      { (good:gsub("\none\n", "\nonf\n")), "it is corrupt" }, { (good:gsub("end %x+\n$", "")), "it is corrupt" },
      { "", "it is corrupt, or not a cache file" }, { (good:gsub("1", "2", 1)), "it has format version 2" },
      { good, "another user owns it or can write to it", mode = "666" },
    }) do
      assert(uv.fs_chmod(files.write(path, case[1]), tonumber(case.mode or "600", 8)))
      start()
      server:logs("%[warn%][^\n]*ignoring cache_file [^\n]*: " .. case[2])
      assert.equal("NOTCONNECTED", (server:get("/flags")))
    end
    way:refuse(false)
    eventually(function() return uv.fs_stat(path).mode % 4096 == tonumber("600", 8) end)
  end)

  it("is ignored for another ensemble or chroot, but not for a changed list of servers", function()
    prepare()
    local other = proxy.start(zookeeper)
    finally(function() other:stop() end)
    other:refuse(true)
    for servers, what in pairs({ [other.connect_string] = "ensemble", [way.connect_string .. "/app"] = "chroot" }) do
      start({ servers = servers })
      server:logs("ignoring cache_file [^\n]*: it is from another " .. what)
      assert.equal("NOTCONNECTED", (server:get("/flags")))
    end
    start({ servers = other.connect_string .. "," .. way.connect_string })
    assert.equal("stale a=one", (server:get("/flags")))
  end)

  it("serves only the subtrees that it has in full", function()
    prepare()
    start({ cache = '"/flags/deep", "/other"' })
    assert.equal("stale a=one", (server:get("/flags?path=/flags/deep")))
    assert.equal("NOTCONNECTED", (server:get("/flags?path=/other")))
    start({ cache = '"/"' })
    assert.equal("NOTCONNECTED", (server:get("/flags")))
  end)

  it("does not replace the dictionary's newer data at a reload", function()
    local old = prepare()
    way:refuse(false)
    assert(client:set("/flags/deep/a", "two"))
    start()
    saves("\ntwo\n")
    way:refuse(true)
    way:cut()
    for _, cache in ipairs({ '"/flags"', '"/flags/deep"' }) do
      files.write(path, old)
      reload({ cache = cache })
      assert.matches(" a=two$", (server:get("/flags?path=/flags/deep")))
    end
  end)

  it("is read at a reload that repairs it, adds it, or adds a subtree", function()
    prepare()
    for _, case in ipairs({ { mode = "666" }, { no_file = true }, { cache = '"/services"' } }) do
      assert(uv.fs_chmod(path, tonumber(case.mode or "600", 8)))
      start(case)
      server:logs("has not been loaded from ZooKeeper") -- by now a worker is the reader
      assert(uv.fs_chmod(path, tonumber("600", 8)))
      reload({})
      assert.equal("stale a=one", (server:get("/flags")))
      assert.equal("25", (server:get("/pick")))
    end
  end)

  it("fills in a wider subtree around the dictionary's newer data", function()
    assert(client:create("/flags/b", "old"))
    assert(client:create("/flags/deep/gone", "old"))
    prepare()
    way:refuse(false)
    assert(client:set("/flags/deep/a", "two"))
    assert(client:delete("/flags/deep/gone"))
    start({ cache = '"/flags/deep"', no_file = true })
    eventually(function() return server:get("/flags?path=/flags/deep") == "fresh a=two" end)
    way:refuse(true)
    way:cut()
    reload({})
    assert.equal("stale b=old a=two", (server:get("/flags")))
  end)

  describe("at a reload to another chroot", function()
    local other

    before_each(function()
      other = way.connect_string .. "/other"
      assert(client:delete("/other", { recursive = true, missing_ok = true }))
      assert(client:create("/other/services", "theirs", { parents = true }))
    end)

    it("is not needed for strict reads to fail until the load, unlike lenient ones", function()
      assert(client:create("/other/flags/b", "new", { parents = true }))
      start({ no_file = true })
      shows("fresh a=one")
      eventually(function() return server:get("/pick") == "25" end)
      way:refuse(true)
      way:cut()
      reload({ no_file = true, servers = other, lenient = true })
      assert.matches(" a=one$", (server:get("/flags")))
      for _, cache in ipairs({ '"/flags/deep"', '"/flags", "/services"' }) do
        reload({ no_file = true, servers = other, cache = cache })
        assert.equal("NOTCONNECTED", (server:get("/flags?path=/flags/deep")))
      end
      assert.equal(500, select(2, server:get("/pick")))
      server:logs("%[warn%][^\n]*/flags is from another chroot[^\n]*old values are served")
      server:logs("%[warn%][^\n]*/flags is from another chroot[^\n]*reads fail")
      way:refuse(false)
      shows("fresh b=new")
    end)

    it("never gets the old chroot's data", function()
      assert(client:create("/other/flags", "", { acl = "creator" }))
      prepare()
      start()
      reload({ servers = other, lenient = true })
      way:refuse(false)
      saves("\ntheirs\n")
      assert.is_nil(files.read(path):find("/flags", 1, true))
    end)

    it("replaces the old chroot's data", function()
      assert(client:create("/other/flags/b", "new", { parents = true }))
      prepare()
      way:refuse(false)
      start({ servers = other, no_file = true })
      shows("fresh b=new")
      way:refuse(true)
      way:cut()
      reload({})
      assert.equal("stale a=one", (server:get("/flags")))
    end)
  end)

  it("is written once a second after a burst of five", function()
    local began = zk.now()
    start()
    for i = 1, 8 do
      assert(client:set("/flags/deep/a", "value" .. i))
      saves("\nvalue" .. i .. "\n")
    end
    assert(zk.now() - began >= 2)
  end)

  it("is rewritten without changes, to keep its age right", function()
    start({ code = 'require("zklua.nginx.cache.file_saver").REFRESH = 0.1' })
    saves("\none\n")
    local function time()
      return tonumber(files.read(path):match("\nroot %d+ %d+\n/flags([%d.]+)\n"))
    end
    local first = time()
    eventually(function() return time() > first + 1 end)
  end)

  it("gives a discovery its instances only after ZooKeeper's first second", function()
    prepare()
    start({ workers = 1, code = [[ngx.timer.at(0, function()
      local port = zk.discovery("/services"):pick("mail").port
      ngx.log(ngx.NOTICE, "first pick: ", port, zk.now() - began < 1 and ", early" or ", late")
    end)]] })
    assert.same({ "25", "late" }, { server:logs("first pick: (%d+), (%a+)") })
  end)

  it("is neither restored nor overwritten in part if the dictionary is too small", function()
    assert(client:create("/flags/large", ("x"):rep(300000)))
    local good = prepare()
    start({ size = "256k" })
    server:logs("ignoring cache_file [^\n]*: LIMIT: no memory")
    assert.equal("NOTCONNECTED", (server:get("/flags")))
    way:refuse(false)
    server:logs("%[error%][^\n]*LIMIT: no memory")
    server:quit()
    assert.equal(good, files.read(path))
  end)

  it("has the other subtrees if an ACL denies one", function()
    assert(client:create("/private", "", { acl = "creator" }))
    start({ cache = '"/private", "/flags"' })
    saves("\none\n")
    assert.is_nil(files.read(path):find("/private", 1, true))
  end)

  it("has the last of many changes after nginx -s quit", function()
    start({ code = 'require("zklua.nginx.cache.file_saver").EXIT = 30' }) -- for a busy disk
    for i = 1, 10 do
      assert(client:set("/flags/deep/a", "value" .. i))
      shows("fresh a=value" .. i)
    end
    server:quit()
    assert.matches("\nvalue10\n", files.read(path), 1, true)
    assert.is_nil(uv.fs_stat(path .. ".tmp"))
  end)

  it("holds up neither requests nor the exit while the disk hangs", function()
    local good, disk = prepare(), slow_disk(dir)
    way:refuse(false)
    disk:hold("cache.tmp")
    start({ workers = 1, env = disk.env })
    eventually(function() return disk:reached() end)
    assert(client:set("/flags/deep/a", "two"))
    shows("fresh a=two")
    assert.equal(0, server:quit().code)
    assert.matches("may lack the last changes", server:log())
    assert.equal(good, files.read(path))
    start()
    saves("\ntwo\n")
  end)

  it("is written once its directory exists, with one warning until then", function()
    path = dir .. "/later/cache"
    start()
    server:logs("cannot write cache_file [^\n]*No such file or directory; put it in a directory that belongs to")
    assert(uv.fs_mkdir(dir .. "/later", tonumber("700", 8)))
    saves("\none\n")
    server:logs("is up to date again")
    assert.equal(1, select(2, server:log():gsub("%[warn%][^\n]*cache_file", "")))
  end)

  it("starts at nginx's prefix, and is refused where it cannot work", function()
    server = nginx.start({ http = ([[
      lua_shared_dict zklua 1m;
      init_worker_by_lua_block {
        local zk = require "resty.zklua"
        for i, options in ipairs({ { "kept" }, { "./kept" }, { "" }, { "/var/" }, { true }, { "other", {} } }) do
          ngx.log(ngx.NOTICE, "case ", i, ": ", select(2, pcall(zk.start,
            { name = "e" .. i, servers = "%s", cache = options[2] or { "/flags" }, cache_file = options[1] })))
        end
      }]]):format(way.connect_string) })
    server:logs('case 2: [^\n]*/kept is already used by the ensemble "e1" in http {}')
    server:logs('case 3: [^\n]*cache_file must be the path of a file, not ""')
    server:logs("case 4: [^\n]*cache_file must be the path of a file")
    server:logs("case 5: [^\n]*cache_file must be a string")
    server:logs("case 6: [^\n]*cache_file has nothing to keep")
    path = server.dir .. "/kept"
    saves("\none\n")
  end)
end)
