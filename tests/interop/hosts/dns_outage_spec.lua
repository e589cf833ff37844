-- While lookups fail or are slow, a client uses the last known addresses of its servers.
local child = require("support.child")
local names = require("support.names")
local program = require("support.program")
local proxy = require("support.proxy")
local uv = require("luv")
local write = require("support.file").write
local zkserver = require("support.zkserver")

local SILENT, FAILING, DELETED = "delay 1000000", "servfail", ""
local WARNING = "cannot resolve host name a%.test; using its last known address 127%.0%.0%.1\n"

describe("the last known addresses of a host name", function()
  local dir, library, proxies, handles, process

  setup(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-dns-XXXXXX"))
    library = names(dir .. "/names")
  end)

  teardown(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function answer(text)
    write(dir .. "/a.test", text)
    write(dir .. "/b.test", text)
  end

  before_each(function()
    proxies, handles = { proxy.start(zkserver.shared()), proxy.start(zkserver.shared()) }, {}
    answer("127.0.0.1")
  end)

  after_each(function()
    process:kill("sigkill")
    process:finish()
    for _, one in ipairs(proxies) do
      one:stop()
    end
    for _, handle in ipairs(handles) do
      handle:close()
    end
  end)

  local function start(code, ...)
    process = program.start({ child.INTERPRETER, "-e", ([[
      io.stdout:setvbuf("line")
      local scheduler = require("zklua.scheduler.uv").new()
      local function answer(name, text)
        require("support.file").write(os.getenv("TEST_NAMES") .. "/" .. name, text)
      end
      local function session(...)
        return require("zklua.core").client({ endpoints = { ... }, session_timeout = 30 })
      end
      local function resolve(name, is_new, client)
        client = not is_new and (client or session(name .. ":1")) or nil
        return table.concat(scheduler.resolve(name, scheduler.now() + 60, client) or { "none" }, " ")
      end
    ]] .. code):format(...) }, { env = { LUA_PATH = package.path, LUA_CPATH = package.cpath, LD_PRELOAD = library,
      TEST_NAMES = dir, ASAN_OPTIONS = "verify_asan_link_order=0" } })
  end

  local function output()
    local result = process:finish()
    assert.equal(0, result.code, result.stderr)
    return result.stdout
  end

  -- With a full accept queue, the kernel does not answer further connection requests.
  local function silence(address, port)
    handles[1] = uv.new_tcp()
    assert(handles[1]:bind(address, port))
    local is_taken, connected = false, 1
    assert(handles[1]:listen(0, function() is_taken = true end))
    for i = 2, 3 do -- libuv takes the first from the queue
      handles[i] = uv.new_tcp()
      handles[i]:connect(address, port, function() connected = i end)
      assert(program.turn_until(function() return is_taken and connected == i end))
    end
  end

  it("are used when a lookup fails or hangs, and only then", function()
    start([[
      for _, text in ipairs({ "", "127.0.0.1", "", "127.0.0.2 127.0.0.3", %q }) do
        answer("a.test", text)
        print(resolve("a.test"))
      end]], SILENT)
    assert.equal("none\n127.0.0.1\n127.0.0.1\n127.0.0.2 127.0.0.3\n127.0.0.2 127.0.0.3\n", output())
  end)

  it("are used for a new session only after a temporary failure, unless the name was deleted", function()
    start([[
      for _, text in ipairs({ "127.0.0.1", "delay 300 127.0.0.2", "servfail", "", "servfail", "127.0.0.3",
        "servfail" }) do
        answer("a.test", text)
        print(resolve("a.test", true))
      end]])
    assert.equal("127.0.0.1\n127.0.0.2\n127.0.0.2\nnone\nnone\n127.0.0.3\n127.0.0.3\n", output())
  end)

  it("of a deleted name are used only if the names of all the session's servers are deleted", function()
    start([[
      resolve("a.test")
      answer("a.test", "")
      for _, text in ipairs({ "127.0.0.2", "servfail", "", "servfail", "127.0.0.2" }) do
        answer("b.test", text)
        resolve("b.test", true)
        resolve("a.test", true)
        local found = {}
        for i, other in ipairs({ "b.test:1", "tls:b.test:1", "a.test:2", "127.0.0.2:1", "[::1]:1" }) do
          found[i] = resolve("a.test", false, session("a.test:1", other)) == "none" and "-" or "+"
        end
        print(table.concat(found))
      end]])
    assert.equal("--+--\n--+--\n+++--\n+++--\n--+--\n", output())
  end)

  it("do not lead a new client to a live server that has lost the name", function()
    start([[
      for _, text in ipairs({ "127.0.0.1", "delay 300 127.0.0.2", "127.0.0.1", "" }) do
        answer("a.test", text)
        print(require("zklua").connect("a.test:%d", { timeout = text == "127.0.0.1" and 60 or 0.7 }) ~= nil)
        resolve("a.test", true) -- ends a lookup that is still running
      end]], proxies[1].port)
    assert.equal("true\nfalse\ntrue\nfalse\n", output())
  end)

  it("are logged once for each outage", function()
    start([[
      for _, text in ipairs({ "127.0.0.1", "servfail", "servfail", "delay 300 127.0.0.1", "servfail" }) do
        answer("a.test", text)
        assert(require("zklua").connect("a.test:%d")):close()
      end]], proxies[1].port)
    local result = process:finish()
    assert.equal(0, result.code, result.stderr)
    assert.equal(2, select(2, result.stderr:gsub(WARNING, "")), result.stderr)
  end)

  it("are logged to the client's log function", function()
    start([[
      local zk = require("zklua")
      for _, text in ipairs({ "127.0.0.1", "servfail" }) do
        answer("a.test", text)
        assert(zk.connect("a.test:%d", { log = print })):close()
      end]], proxies[1].port)
    assert.matches(WARNING, output())
  end)

  it("are replaced by the result of a slow lookup", function()
    start([[
      answer("a.test", "delay 300 127.0.0.1")
      print(resolve("a.test"))
      answer("a.test", "delay 300 127.0.0.2")
      repeat until resolve("a.test") == "127.0.0.2"]])
    assert.equal("127.0.0.1\n", output())
  end)

  it("are kept for 1,024 names", function()
    start([[
      resolve("a.test")
      resolve("b.test")
      answer("a.test", "")
      answer("b.test", "")
      for i = 1, 1023 do
        resolve(i .. ".test")
      end
      print(resolve("b.test"), resolve("a.test"))]])
    assert.equal("127.0.0.1\tnone\n", output())
  end)

  -- The holder waits, or blocks its event loop, until the file "go" exists. "look-up" has it resolve both names.
  local function hold(module, servers, blocks)
    os.remove(dir .. "/go")
    start([[
      local zk, blocks = require %q, %s
      local function hold()
        local c = assert(zk.connect(%q, { session_timeout = 9, max_block = blocks and 120 or nil }))
        assert(c:lock("/dns-outage-" .. c:session().id):with(function(held)
          print("holding")
          while not io.open(os.getenv("TEST_NAMES") .. "/go") do
            if os.remove(os.getenv("TEST_NAMES") .. "/look-up") then
              zk.runtime.scheduler.resolve("a.test", zk.now() + 60)
              zk.runtime.scheduler.resolve("b.test", zk.now() + 60)
              print("looked up")
            end
            if blocks then require("luv").sleep(50) else held:sleep(0.05) end
          end
          assert(c:exists("/"))
          print("valid", held:valid())
        end))
      end
      %s]], module, tostring(blocks), servers,
      module == "zklua" and "hold()" or 'assert(require("cqueues").new():wrap(hold):loop())')
    process:says("holding")
  end

  local function assert_holds_through(one)
    one.counts.ping = nil
    assert(program.turn_until(function() return one.counts.ping or one.counts.sync end), process.stderr)
    write(dir .. "/go", "")
    assert.equal("true", process:says("valid\t(%a+)\n"))
  end

  -- Returns the proxy of the holder's session, and the other one.
  local function used_and_unused()
    local used = proxies[1].counts.create2 or proxies[1].counts.create or proxies[1].counts.multi
    return proxies[used and 1 or 2], proxies[used and 2 or 1]
  end

  for _, case in ipairs({
    { "a holder", "zklua", false, DELETED },
    { "a holder in cqueues", "zklua.cqueues", false, SILENT },
    { "the thread of max_block", "zklua", true, SILENT },
    { "the thread of max_block, whose names are all deleted,", "zklua", true, DELETED },
  }) do
    it(("let %s move to a server that it has never used"):format(case[1]), function()
      hold(case[2], ("a.test:%d,b.test:%d"):format(proxies[1].port, proxies[2].port), case[3])
      local from, to = used_and_unused()
      answer(case[4])
      from:refuse(true)
      from:cut()
      assert_holds_through(to)
    end)
  end

  for _, blocks in ipairs({ false, true }) do
    it(("do not lead %s to a deleted name's address while another name exists"):format(
      blocks and "the thread of max_block" or "a holder"), function()
      hold("zklua", ("a.test:%d,b.test:%d"):format(proxies[1].port, proxies[2].port), blocks)
      local used, unused = used_and_unused()
      write(dir .. (unused == proxies[1] and "/a.test" or "/b.test"), DELETED)
      write(dir .. "/look-up", "") -- only a finished lookup counts
      process:says("looked up")
      local function has_moved() return unused.counts.ping or unused.counts.sync end
      for _ = 1, 2 do -- the thread begins at the program's server
        local before = used.accepted
        used:cut()
        assert(program.turn_until(function() return used.accepted > before or has_moved() end))
        assert.is_nil(has_moved())
      end
      assert_holds_through(used)
    end)
  end

  it("are logged when a slow lookup fails after the client has reconnected", function()
    hold("zklua", "a.test:" .. proxies[1].port, false)
    answer("delay 600 " .. FAILING)
    proxies[1]:cut()
    assert(program.turn_until(function() return process.stderr:find(WARNING) end), process.stderr)
    assert_holds_through(proxies[1])
  end)

  it("do not keep an attempt at a silent address that the server has left", function()
    silence("127.0.0.2", proxies[1].port)
    answer("127.0.0.2")
    start([[
      resolve("a.test")
      answer("a.test", "delay 900 127.0.0.1")
      local transport = require("zklua.session.tcp").transport({ scheduler = scheduler }, "a.test:%d", {})
      assert(transport:connect(scheduler.now() + 60, { session = session("a.test:1") })):close()
      scheduler.sleep(0) -- luv crashes at exit if a handle is still closing
      print("connected")]], proxies[1].port)
    assert.equal("connected\n", output())
  end)
end)
