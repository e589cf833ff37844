-- Commands do not report "nothing found" when a server, an ACL or a limit has kept them from seeing everything.
local desks = require "support.shell"
local json = require "zklua.cli.display.json"
local limits = require "zklua.cli.admin.doctor.limits"
local speakers = require "support.speaker"
local uv = require "luv"
local zk = require "zklua"
local zkserver = require "support.zkserver"

local SECRET = { { scheme = "digest", id = "x:y", perms = "rwcda" }, { scheme = "world", id = "anyone", perms = "cd" } }

-- A proxy that passes sessions through, and gives the answer to each four-letter command to `alter`.
local function start_front(port, alter)
  local listener = uv.new_tcp()
  assert(uv.tcp_bind(listener, "127.0.0.1", 0))
  uv.listen(listener, 16, function()
    local near, far, word, answer = uv.new_tcp(), uv.new_tcp(), nil, ""
    local function close()
      for _, stream in ipairs(uv.is_closing(near) and {} or { near, far }) do
        uv.close(stream)
      end
    end
    uv.accept(listener, near)
    uv.tcp_connect(far, "127.0.0.1", port, function()
      uv.read_start(near, function(_, bytes)
        word = word == nil and (bytes or ""):match("^%l%l%l%l$") or word or false
        return bytes and uv.write(far, bytes) or close()
      end)
      uv.read_start(far, function(_, bytes)
        if word and bytes then
          answer = answer .. bytes
        elseif word then
          uv.write(near, alter(word, answer), close)
        else
          return bytes and uv.write(near, bytes) or close()
        end
      end)
    end)
  end)
  return listener, "127.0.0.1:" .. uv.tcp_getsockname(listener).port
end

describe("a server whose four-letter commands fail #once", function()
  local server, listener, client, desk, alter

  setup(function()
    server = zkserver.start({ config = { ["4lw.commands.whitelist"] = "*" } })
    local endpoint
    listener, endpoint = start_front(server.port, function(word, text)
      return alter[word] and alter[word](text) or text
    end)
    client = assert(zk.connect(endpoint, { id = "web-1/4711" }))
    desk = desks.new({}, client)
    assert(client:lock("/a/first"):acquire())
    assert(client:lock("/a/second"):acquire())
  end)

  teardown(function()
    client:close()
    uv.close(listener)
    server:stop()
  end)

  it("lists members below an unreadable child of a group, and fails for that child", function()
    alter = {}
    local owner = assert(zk.connect(server.connect_string))
    finally(function()
      owner:set_acl("/app/secret", "open")
      owner:delete("/app", { recursive = true })
      owner:close()
    end)
    for _, path in ipairs({ "/app/monitor", "/app/secret/w1", "/app/secret/workers/w2" }) do
      assert(owner:create(path, "", { ephemeral = true, parents = true }))
    end
    assert(owner:set_acl("/app/secret", { zk.acl.world("cda") }))
    local _, message, _, out = desk:run("members /app")
    assert.matches("\n/app/secret/workers/w2 ", out)
    assert.matches("^NOAUTH: .* /app/secret", message)
  end)

  for name, change in pairs({
    ["is empty"] = function() return "" end,
    ["is of another product"] = function() return "Sessions dump (1):\n0x1\n" end,
    ["ends within a line"] = function(text) return text:match("^(.-\t/a/%l)") end,
    ["ends after a line"] = function(text) return text:match("^(.-\t/a/[^\n]*\n)") end,
  }) do
    it("is searched if `dump` " .. name, function()
      alter = { dump = change }
      assert.matches("^/a/first [^\n]*\n/a/second [^\n]*\n$", desk:run("locks"))
      assert.matches("^NOANSWER: .* `dump`.*; searching the tree instead\n$", desk.said)
    end)
  end

  it("is believed if it is of 3.4, whose `dump` ends with the nodes", function()
    alter = { dump = function(text) return text:match("^(.-\n)Connections dump") end,
      srvr = function(text) return (text:gsub("version: [^,]*", "version: 3.4.14")) end }
    assert.matches("^/a/first [^\n]*\n/a/second [^\n]*\n$", desk:run("locks"))
    assert.equal("", desk.said)
  end)

  it("makes doctor fail, where it would take missing metrics for good ones", function()
    local window = limits.WINDOW
    finally(function() limits.WINDOW = window end)
    limits.WINDOW, alter = 0, { mntr = function() return "" end }
    assert(client:create("/hidden", "", { acl = SECRET }))
    local _, _, code, out = desk:run("doctor --json --skip disk,purge,settings,space")
    assert(client:delete("/hidden"))
    local found = {}
    for line in out:gmatch("[^\n]+") do
      local finding = json.decode(line)
      found[finding.severity .. " " .. finding.check] = finding.what
    end
    assert.equal("SICK", code)
    assert.matches("without answering `mntr`", found["soon words"], 1, true)
    assert.equal("no permission to read /hidden: not checked", found["note coverage"])
  end)
end)

describe("du", function()
  it("prints no sum for a tree that may not be read", function()
    local desk = desks.new()
    assert(desk.client:create("/open", "abc"))
    assert(desk.client:create("/shut", "", { acl = SECRET }))
    local _, _, code, out = desk:run("du -s /shut /open /shut")
    assert.equal("NOAUTH", code)
    assert.matches("^ +3 +1 +3 +/open\n$", out)
  end)
end)

describe("an unreadable entry", function()
  local desk, client

  -- Returns the output of a command that must fail with NOAUTH.
  local function denied(line)
    local _, _, code, out = desk:run(line)
    assert.equal("NOAUTH", code, line)
    return out
  end

  before_each(function()
    desk = desks.new({ connect = { servers = "memory:" } }) -- `once` requires a named server
    client = desk.client
    assert(client:ensure("/t/a/x") and client:ensure("/t/m/k") and client:ensure("/t/z/y"))
    assert(client:set_acl("/t/m", SECRET))
  end)

  it("is marked by `tree` and `ls -R`", function()
    assert.equal("/t\n  a\n    x\n  m (no permission)\n  z\n    y\n", denied("tree /t"))
    assert.matches('{"depth":1,"path":"/t/m","unreadable":true}', denied("tree --json /t"), 1, true)
    assert.matches('{"path":"/t/m","unreadable":true}', denied("ls -R --json /t"), 1, true)
  end)

  it("does not keep `ls -R -w`, a wildcard or `deleteall` from the others", function()
    assert.matches("/t/z/y\n$", denied("ls -R -w /t"))
    assert.matches("/t/a/x\n.* /t/z/y\n$", denied("getAcl /t/*/*"))
    denied("delete --if-exists /t/*/k*")
    denied("deleteall --yes /t")
    assert.same({ "m" }, (client:children("/t")))
  end)

  it("makes `deleteall /` fail, although later nodes are deleted", function()
    assert(client:set_acl("/t", SECRET) and client:create("/z"))
    denied("deleteall --yes /")
    assert.is_false((client:exists("/z")))
  end)

  it("is marked among holders and members", function()
    assert(client:lock("/l"):acquire())
    local held = assert(client:lock("/l"):contenders())[1]
    assert(client:group("/g"):join("ann") and client:group("/g"):join("bob"))
    assert(client:set_acl(held.path, SECRET) and client:set_acl("/g/ann", SECRET))
    assert.matches("^/l .* %(no read permission%)\n$", denied("locks /l"))
    assert.matches("^/g/ann +ann %(no read permission%)\n/g/bob ", denied("members /g"))
    assert.is_true(json.decode(denied("members --json /g")).holders[1].unreadable)
  end)

  it("fails `queues` if it hides a count, but not if it is an item", function()
    assert(client:set_acl(assert(client:queue("/q"):put("x")), SECRET))
    assert.matches("1 item +oldest %(no permission%)", assert(desk:run("queues /q")))
    assert.equal(1, json.decode(assert(desk:run("queues --json /q"))).ready)
    assert(client:set_acl("/q-failed", SECRET, { create = true }))
    assert.is_true(json.decode(denied("queues --json /q")).unreadable)
  end)

  it("is marked among the runs of a job, whose state is then unknown", function()
    local job = client:once("/j/job", { id = "ann" })
    job:run(function() return nil, "failed" end)
    assert(job:run(function() end))
    local path = assert(job:runs())[2].path
    assert(client:set_acl(path, SECRET))
    assert.same({ path = path, unreadable = true }, assert(job:runs())[2])
    assert.matches("^ann .*failed\n/j/job/runs/%S+  %(no permission%)\n$", denied("once --status /j/job"))
    assert.equal("/j/job  (no permission)\n", denied("once --list /j"))
  end)
end)

describe("top #once", function()
  local ANSWERS = {
    srvr = "Zookeeper version: 3.9.3\nZxid: 0x5\nMode: standalone\nNode count: 5\n",
    cons = " /10.0.0.1:4000[1](queued=0,recved=1,sent=1,sid=0x1,lop=PING,est=1798066966003,to=30000)\n\n",
    dump = "SessionTracker dump:\nephemeral nodes dump:\nSessions with Ephemerals (0):\nConnections dump:\n",
  }

  it("fails if sessions or their nodes may be missing", function()
    local cases = {
      {},
      { word = "cons", expected = "`cons` is disabled" },
      { word = "cons", text = "", expected = "without answering `cons`" },
      { word = "cons", text = ANSWERS.cons:sub(1, 40), expected = "in the middle of its response to `cons`" },
      { word = "dump", text = "", expected = "without answering `dump`" },
    }
    local tasks = {}
    for i, case in ipairs(cases) do
      local answers = { srvr = ANSWERS.srvr, cons = ANSWERS.cons, dump = ANSWERS.dump, conf = "clientPort=1\n" }
      answers[case.word or ""] = case.text
      case.server = speakers.start(answers)
      local desk = desks.new({ connect = { servers = case.server.endpoint } })
      desk.shell:use(nil)
      tasks[i] = zk.spawn(function() return { desk:run("top -n 1") } end)
    end
    for i, case in ipairs(cases) do
      local _, result = assert(tasks[i]:wait())
      case.server:stop()
      assert.equal(case.expected and "INCOMPLETE", result[3])
      assert.matches(case.expected or "10.0.0.1:4000", result[2] or result[1], 1, true)
    end
  end)
end)

for mode, whitelist in pairs({ ["with `dump`"] = "*", ["without `dump`"] = "srvr" }) do
  describe("what is held, " .. mode .. " #once", function()
    local server, client, desk

    setup(function()
      server = zkserver.start({ config = { ["4lw.commands.whitelist"] = whitelist } })
    end)

    teardown(function()
      server:stop()
    end)

    before_each(function()
      client = assert(zk.connect(server.connect_string, { id = "web-1/4711" }))
      desk = desks.new({}, client)
    end)

    after_each(function()
      client:close()
    end)

    it("is incomplete where an ACL hides a place, and the rest is printed", function()
      assert(client:lock("/one/open"):acquire())
      assert(client:lock("/one/shut"):acquire())
      assert(client:set_acl("/one/shut", SECRET))
      for _, command in ipairs({ "locks /one", "queues /one" }) do
        local _, message, code, out = desk:run(command)
        assert.equal("NOAUTH", code, command)
        assert.matches("incomplete: no permission to read /one/shut", message, 1, true)
        assert.equal(command == "locks /one" and "/one/open" or nil, out:match("^%S+"))
        assert.is_nil(desk.said:find("no %a+ found"))
      end
    end)

    it("is incomplete where an ACL hides the data by which a node is recognised", function()
      assert(client:ensure("/two"))
      assert(client:create("/two/controller", '{"brokerid":1}', { ephemeral = true, acl = SECRET }))
      for _, command in ipairs({ "members /two", "services /two", "elections /two" }) do
        local _, message, code = desk:run(command)
        assert.equal("NOAUTH", code, command)
        assert.matches("no permission to read /two/controller", message, 1, true)
      end
      assert.same({ "/two/controller" }, assert(client:inspect("/two")).unreadable)
    end)

    it("is found behind more persistent siblings than are read", function()
      local transaction = client:transaction():create("/three", "")
      for i = 1, 150 do
        transaction:create("/three/config-" .. i, "")
      end
      assert(transaction:create("/three/owner", "db1:80", { ephemeral = true }):commit())
      assert.matches("^/three/owner +db1 [^\n]*\n$", desk:run("members /three"))
    end)
  end)
end
