-- What a page is told without asking, while servers and sessions come and go.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")
local visitors = require("support.visitor")
local zk = require("zklua")
local zkserver = require("support.zkserver")

describe("a page that is open #once", function()
  local started

  before_each(function()
    started = {}
  end)

  after_each(function()
    for i = #started, 1, -1 do
      (started[i].stop or started[i].close)(started[i])
    end
  end)

  -- What ends with the spec, be it as it was meant or not.
  local function ends(one)
    started[#started + 1] = one
    return one
  end

  it("starts without a server, says since when there is none, and comes back by itself #heavy", function()
    local server = ends(zkserver.start())
    server:kill()
    local visitor = ends(visitors.start({ "-s", server.connect_string }))
    local began = os.time()
    assert.is_nil(visitor:json("page").ours)
    local stream = ends(visitor:live("view=node&path=/"))
    for _ = 1, 2 do
      local stale = stream:event("stale")
      assert.is_true(math.abs(stale.since - began) < 60)
      assert.matches(server.connect_string, stale.message, 1, true)
      assert.equal("NOTCONNECTED", stale.code)
      server:restart()
      stream:event("look")
      server:kill()
    end
  end)

  it("says at once to whoever asks once that no server answers", function()
    local server = ends(zkserver.start())
    local visitor = ends(visitors.start({ "-s", server.connect_string }))
    local stream = ends(visitor:live("view=node&path=/"))
    stream:event("look")
    server:kill()
    stream:event("stale")
    for _, path in ipairs({ "children?path=/", "data?path=/" }) do
      local answer, status = visitor:json(path)
      assert.same({ 503, "NOTCONNECTED" }, { status, answer.code })
      assert.matches("^no server has responded since %d+:%d+:%d+: .*" .. server.connect_string, answer.error)
    end
    local _, lines = visitor:run({ "ls", "/" })
    assert.same({ 3, "NOTCONNECTED" }, { lines[#lines].status, lines[#lines].code })
    assert.same("down", visitor:run({ "status" })[1].mode)
    server:restart()
    stream:event("look")
    assert.same({ "zookeeper" }, visitor:json("children?path=/").names)
  end)

  it("notices soon that a server hangs", function()
    local server = ends(zkserver.start())
    local visitor = ends(visitors.start({ "-s", server.connect_string }))
    ends(visitor:live("view=node&path=/")):event("look")
    assert.equal("10000", server:logs("opened by %S+, timeout (%d+) ms"))
  end)

  it("says that only a login helps, and does not try again and again #heavy", function()
    local folder = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-users-XXXXXX"))
    local users, wrong = folder .. "/users", folder .. "/wrong"
    files.write(users, "digest:ann:secret\n")
    files.write(wrong, "digest:ann:other\n")
    assert(uv.fs_chmod(users, 384) and uv.fs_chmod(wrong, 384))
    local server = program.start({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0", "--password-file",
      users })
    local place = server:says("serving at (127%.0%.0%.1:%d+)", "stderr")
    for words, complaint in pairs({ [""] = "require authentication", [wrong] = "authentication failed" }) do
      local visitor = ends(visitors.start(words == "" and { "-s", place } or { "-s", place, "--auth", "@" .. words }))
      local stream = ends(visitor:live("view=node&path=/"))
      local stale = stream:says('event: stale\ndata: ([^\n]*"lasting":true[^\n]*)')
      assert.matches(complaint .. ": restart `zklua page` with --auth @FILE", stale, 1, true)
      local answer, status = visitor:json("children?path=/")
      assert.matches("--auth @FILE", answer.error, 1, true)
      assert.is_true(status >= 400)
      if words == wrong then
        visitor.process:says("authentication failed", "stderr")
      end
    end
    server:kill("sigterm")
    server:finish()
    os.execute("rm -r '" .. folder .. "'")
  end)

  it("has another session when one is lost #heavy", function()
    local server = ends(zkserver.start({ tick_time = 200, session_min = 400 }))
    local visitor = ends(visitors.start({ "-s", server.connect_string, "-timeout", "1000" }))
    local stream = ends(visitor:live("view=sessions"))
    local first, second
    repeat
      first = stream:event("look").data.own
    until first
    visitor.process:kill("sigstop")
    assert(zkserver.wait_for(30, function()
      return not server:four_letter("dump"):find(first, 1, true)
    end))
    visitor.process:kill("sigcont")
    repeat
      second = stream:event("look").data.own
    until second and second ~= first
    local children
    assert(zkserver.wait_for(30, function() -- this session is short too, and may expire on a busy machine
      children = (visitor:run({ "ls", "/" })[1] or {}).children
      return children
    end))
    assert.same({ "zookeeper" }, children)
  end)

  it("costs one look for all tabs, and none when the last is closed", function()
    local server = ends(zkserver.start())
    local client = ends(assert(zk.connect(server.connect_string)))
    local visitor = ends(visitors.start({ "-s", server.connect_string }))
    local tabs = {}
    local function watches()
      return tonumber(server:four_letter("wchs"):match("Total watches:(%d+)"))
    end
    for i = 1, 5 do
      tabs[i] = visitor:live("view=node&path=/")
      tabs[i]:event("look")
    end
    local one = watches()
    assert(client:create("/new"))
    for _, tab in ipairs(tabs) do
      assert.equal(2, tab:event("look").data.children)
      assert.is_true(watches() <= one)
      tab:close()
    end
    assert(zkserver.wait_for(30, function()
      return watches() == 0
    end))
  end)

  it("names what it knows nothing of", function()
    local visitor = ends(visitors.start({ "-s", "memory:" }))
    for _, query in ipairs({ "", "view=", "view=nothing", "view=../page", "view=page%", "view=zklua.cli.page.page" }) do
      local answer = visitor:get("api/live?" .. query)
      assert.is_true(answer.status == 404 or answer.status == 400, query)
    end
  end)

  it("says what is wrong with a path, whatever the view", function()
    local visitor = ends(visitors.start({ "-s", "memory:" }))
    for _, view in ipairs({ "held", "node", "largest" }) do
      local stream = visitor:live("view=" .. view .. "&path=/a//b")
      assert.equal("USAGE", stream:event("stale").code)
      stream:close()
    end
  end)
end)
