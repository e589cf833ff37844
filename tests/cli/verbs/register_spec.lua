-- `zklua register`, as a process beside a real server.
local commands = require("support.commands")
local file = require("support.file")
local json = require("zklua.base.json")
local patience = require("support.patience")
local proxies = require("support.proxy")
local terminals = require("support.terminal")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local unpack = table.unpack or unpack

-- Prints its process id. On a signal it lists the instances, as seen at that moment.
local BACKEND = [[
trap 'echo "TERM [$(zklua ls /services/web 2>/dev/null)]"; exit 7' TERM
trap 'echo INT; exit 8' INT
trap 'echo HUP' HUP
echo "pid $$"
while :; do sleep 0.05; done]]

describe("register #once", function()
  local server, root, c, shell, running, proxy

  before_each(function()
    server, root, running, proxy = zkserver.shared(), zkserver.fresh_path("register"), {}, nil
    c = assert(zk.connect(server.connect_string .. root))
    assert(c:ensure("/"))
    shell = commands.new(server.connect_string .. root)
  end)

  after_each(function()
    for _, one in ipairs(running) do
      one:kill("sigkill")
    end
    if proxy then
      proxy:stop()
    end
    for _, one in ipairs(running) do
      one:finish()
    end
    c:close()
    shell:close()
  end)

  local function start(line)
    line.env = { PATH = shell.folder .. "/bin:" .. os.getenv("PATH") }
    running[#running + 1] = shell:start(line)
    return running[#running]
  end

  local function backend(...)
    local line = { ... }
    for _, word in ipairs({ "--", "sh", "-c", BACKEND }) do
      line[#line + 1] = word
    end
    local one = start(line)
    return one, tonumber(one:says("pid (%d+)"))
  end

  local function proxied()
    proxy = proxies.start(server)
    return proxy.connect_string .. root
  end

  local function names(path)
    return c:children(path or "/services/web") or {}
  end

  local function has_instances(count, path)
    patience.eventually(zk, function()
      return #names(path) == count
    end)
  end

  local function exits(pid)
    patience.eventually(zk, function()
      return not uv.kill(pid, 0)
    end)
  end

  local function instance(path, options)
    local all = assert(c:discovery(path or "/services", options):instances("web"))
    assert.equal(1, #all)
    return all[1]
  end

  it("registers an address with its weight and metadata until a signal arrives", function()
    patience.despite_pauses(function()
      local one = start({ "register", "web", "[0::1]:80", "--path", "/other", "--weight", "8",
        "--meta", "zone=replaced", "--meta", "zone=a", "--meta", 'note=x="y z"' })
      one:says("registered", "stderr")
      local found = instance("/other")
      assert.same({ "[::1]:80", "::1", 80, 8 }, { found.id, found.address, found.port, found.weight })
      assert.same({ metadata = { weight = "8", zone = "a", note = 'x="y z"' } }, found.payload)
      one:kill("sigterm")
      local result = one:finish()
      assert.same({ 15, "zklua: web [0::1]:80: registered\nzklua: web [0::1]:80: deregistered\n" },
        { result.signal, result.stderr })
      assert.same({}, names("/other/web"))
    end)
  end)

  it("writes the payload class for Spring Cloud", function()
    start({ "register", "web", "h:80", "--dialect", "spring", "--weight", "2" }):says("registered", "stderr")
    assert.same({ ["@class"] = "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance", id = "h:80",
      name = "web", metadata = { weight = "2" } }, instance().payload)
  end)

  local function spring_node(address, ...)
    start({ "register", "web", address, "--dialect", "spring", ... }):says("registered", "stderr")
    return assert(json.decode((assert(c:get("/services/web/" .. address)))))
  end

  it("writes the uriSpec from which Spring Cloud builds the URI", function()
    for address, expected in pairs({ ["h:80"] = "{scheme}://{address}:{port}",
      ["[::1]:80"] = "{scheme}://[{address}]:{port}" }) do
      local spec = ""
      for _, part in ipairs(spring_node(address).uriSpec.parts) do
        assert.is_boolean(part.variable)
        spec = spec .. (part.variable and "{" .. part.value .. "}" or part.value)
      end
      assert.equal(expected, spec)
    end
  end)

  it("takes an instance of weight 0 out of service for Spring Cloud, unless it has a status", function()
    assert.same({ weight = "0", instance_status = "OUT_OF_SERVICE" },
      spring_node("h:80", "--weight", "0").payload.metadata)
    assert.same({ weight = "0", instance_status = "UP" },
      spring_node("h:81", "--weight", "0", "--meta", "instance_status=UP").payload.metadata)
  end)

  it("writes a Dubbo URL, and deletes only the one of an earlier run", function()
    local dubbo = c:discovery("/dubbo", { dialect = "dubbo" })
    local function earlier(zone)
      local name, data = require("zklua.layouts.services").dubbo.write("web", { address = "[::1]", port = 80,
        scheme = "tri", payload = { weight = "50", zone = zone, timestamp = "1" } })
      return assert(c:create("/dubbo/web/providers/" .. name, data, { ephemeral = true, parents = true }))
    end
    local same, other = earlier("a"), earlier("b")
    start({ "register", "web", "[::1]:80", "--dialect", "dubbo", "--scheme", "tri", "--weight", "50", "--meta",
      "zone=a" }):says("registered", "stderr")
    assert.is_false(c:exists(same))
    assert(c:delete(other))
    local found = assert(dubbo:pick("web"))
    assert.same({ "tri", "[::1]", 80, 50, "a" },
      { found.scheme, found.address, found.port, found.weight, found.payload.zone })
  end)

  it("rejects invalid arguments before it starts the command #heavy", function()
    for _, case in ipairs({
      { "invalid address", "web", "80" }, { "invalid address", "web", "h:0" }, { "invalid address", "web", "h:65536" },
      { "invalid address", "web", "::1:80" }, { "invalid address", "web", "[1:::2]:80" },
      { "invalid address", "web", "a;b:80" }, { "not a wildcard", "web", "0.0.0.0:80" },
      { "not a wildcard", "web", "[0::0]:80" }, { "use --path", "/services/web", "h:80" },
      { "invalid service", "..", "h:80" }, { "invalid --path", "web", "h:80", "--path", "services" },
      { "invalid --dialect", "web", "h:80", "--dialect", "kazoo" },
      { "invalid --weight", "web", "h:80", "--weight", "-1" },
      { "expected KEY=VALUE", "web", "h:80", "--meta", "zone" },
      { "use --weight", "web", "h:80", "--meta", "weight=1" },
      { "UTF-8", "web", "h:80", "--meta", "a=\255" },
      { 'cannot contain "&"', "web", "h:80", "--dialect", "dubbo", "--meta", "a=1&b=2" },
      { "requires --dialect dubbo", "web", "h:80", "--scheme", "tri" },
      { "requires --check", "web", "h:80", "--check-timeout", "1" },
      { "--check is empty", "web", "h:80", "--check", "" },
      { "at least 100ms", "web", "h:80", "--check", "true", "--check-interval", "0" },
      { "--fall requires --check", "web", "h:80", "--fall", "3" },
      { "--rise requires --check", "web", "h:80", "--rise", "1" },
      { "invalid --fall 0: expected at least 1", "web", "h:80", "--check", "true", "--fall", "0" },
      { "invalid --rise -2: expected at least 1", "web", "h:80", "--check", "true", "--rise", "-2" },
      { "expected an integer", "web", "h:80", "--check", "true", "--fall", "1.5" },
      { "--drain: invalid duration", "web", "h:80", "--drain", "soon" },
    }) do
      local line = { "register", unpack(case, 2) }
      line[#line + 1], line[#line + 2], line[#line + 3] = "--", "echo", "started"
      local result = shell:run(line)
      assert.same({ 64, "" }, { result.code, result.stdout }, case[1])
      assert.matches(case[1], result.stderr, 1, true)
    end
  end)

  it("registers only while the check passes, and logs each change once", function()
    local one, pid = backend("register", "web", "h:80", "--check-interval", "100ms", "--check-timeout", "1m", "--check",
      [[echo >>runs; test -e healthy || { printf 'first\nnot \033ready\n' >&2; exit 3; }]])
    patience.eventually(zk, function()
      return (uv.fs_stat(shell.folder .. "/runs") or { size = 0 }).size >= 3
    end)
    assert.same({}, names())
    shell:file("healthy", "")
    one:says(": registered", "stderr")
    assert.is_nil(instance().payload)
    os.remove(shell.folder .. "/healthy")
    one:says("deregistered", "stderr")
    assert.same({}, names())
    local failed = "health check failed: exit status 3: not [^\27\n]+ready\n"
    assert.matches("^" .. failed .. "health check passed\nregistered\n" .. failed .. "deregistered\n$",
      (one.stderr:gsub("[^\n]*cannot deregister yet[^\n]*\n", ""):gsub("zklua: web h:80: ", "")
        :gsub("zklua: [^\n]*\n", "")))
    shell:file("healthy", "")
    has_instances(1)
    assert(uv.kill(pid, 0))
  end)

  it("changes state only after --rise passes or --fall failures in a row #heavy", function()
    -- Each check waits for the test to give it an exit status.
    local one = start({ "register", "web", "h:80", "--rise", "2", "--fall", "3", "--check-interval", "100ms",
      "--check-timeout", "1h", "--check",
      'echo >>runs; f=status$(grep -c "" runs); until test -s $f; do sleep 0.02; done; exit $(cat $f)' })
    local count = 0
    local function after(statuses, instances)
      for status in statuses:gmatch(".") do
        count = count + 1
        shell:file("status" .. count, status)
      end
      patience.eventually(zk, function()
        return (uv.fs_stat(shell.folder .. "/runs") or { size = 0 }).size > count
      end)
      has_instances(instances)
    end
    after("0110", 0)
    after("0", 1)
    one:says(": registered", "stderr")
    local created = assert(c:exists("/services/web/h:80")).czxid
    after("110011", 1)
    assert.equal(created, assert(c:exists("/services/web/h:80")).czxid)
    after("1", 0)
    one:says("deregistered", "stderr")
    after("10", 0)
    after("0", 1)
    one:says("deregistered.*: registered\n", "stderr")
    local lines = {}
    for line in one.stderr:gmatch("web h:80: ([^\n]*)") do
      if not line:find("^cannot") then
        lines[#lines + 1] = line:gsub("^health check ", ""):gsub(": exit status 1$", "")
      end
    end
    assert.same({ "passed (1 of 2)", "failed", "passed (1 of 2)", "passed (2 of 2)", "registered",
      "failed (1 of 3)", "failed (2 of 3)", "passed", "failed (1 of 3)", "failed (2 of 3)", "failed (3 of 3)",
      "deregistered", "passed (1 of 2)", "passed (2 of 2)", "registered" }, lines)
  end)

  it("kills a hung check with its children, and leaves no zombie", function()
    local one = backend("register", "web", "h:80", "--check-interval", "100ms", "--check-timeout", "500ms", "--check",
      "test -e hang || exit 0; sleep 600 & echo $! >>children; wait")
    one:says(": registered", "stderr")
    shell:file("hang", "")
    one:says("timed out after 0.5 s.*deregistered", "stderr")
    patience.eventually(zk, function()
      return (uv.fs_stat(shell.folder .. "/children") or { size = 0 }).size > 0
    end)
    exits(tonumber(file.read(shell.folder .. "/children"):match("%d+")))
  end)

  it("leaves no check running when a signal kills it #heavy", function()
    for _, signal in ipairs({ "sigquit", "sigkill" }) do
      local one = start({ "register", "web", "h:80", "--check-timeout", "1h", "--check",
        "echo $$ >" .. signal .. "; exec sleep 100" })
      local name = shell.folder .. "/" .. signal
      patience.eventually(zk, function()
        return (uv.fs_stat(name) or { size = 0 }).size > 0
      end)
      one:kill(signal)
      exits(tonumber(file.read(name):match("%d+")))
    end
  end)

  it("deregisters, drains and then signals the command, whose status it returns", function()
    patience.despite_pauses(function()
      local one = backend("register", "web", "h:80", "--drain", "300ms")
      one:says(": registered", "stderr")
      one:kill("sighup")
      one:says("HUP")
      assert.same({ "h:80" }, names())
      one:kill("sigterm")
      local result = one:finish()
      assert.equal(7, result.code)
      assert.matches("TERM %[%]\n$", result.stdout)
      assert.matches("deregistered\n.*draining for 0.3 s\n", result.stderr)
    end)
  end)

  it("keeps the command running during the drain period, until a second signal", function()
    local one = backend("register", "web", "h:80", "--drain", "1h", "--check", "true", "--check-interval", "100ms")
    one:says(": registered", "stderr")
    one:kill("sigterm")
    one:says("draining", "stderr")
    one:kill("sighup")
    one:says("HUP")
    assert.same({}, names())
    one:kill("sigint")
    assert.equal(8, one:finish().code)
  end)

  it("deregisters on Ctrl-C without a drain period #extra", function()
    local terminal = terminals.start({ program.zklua(), "-s", shell.server, "register", "web", "h:80", "--drain", "1h",
      "--", "sh", "-c", "trap 'echo INT; read line; exit 8' INT; echo ready; while :; do sleep 0.05; done" })
    terminal:shows("ready")
    terminal:shows(": registered")
    terminal:type("\3")
    terminal:shows("INT")
    terminal:shows("deregistered")
    terminal:type("\n")
    terminal:wait("the exit", function(self) return self.status end)
    assert.equal(8, terminal.status)
    assert.not_matches("draining", terminal.screen)
    terminal:finish()
  end)

  it("deregisters when the command exits, and registers none that cannot start", function()
    local one = start({ "register", "web", "h:80", "--drain", "1h", "--", "sh", "-c",
      "until test -e stop; do sleep 0.05; done; exit 5" })
    has_instances(1)
    shell:file("stop", "")
    assert.equal(5, one:finish().code)
    assert.same({}, names())
    local result = shell:run({ "register", "other", "h:80", "--", "./missing" })
    assert.same({ 127, "zklua: ./missing: command not found\n" }, { result.code, result.stderr })
  end)

  it("kills the command and deregisters when it is killed", function()
    local one, pid = backend("register", "web", "h:80", "--drain", "1h")
    has_instances(1)
    one:kill("sigkill")
    one:finish()
    assert.is_nil(uv.kill(pid, 0))
    has_instances(0)
  end)

  it("replaces the node of an earlier run, but not a persistent node", function()
    assert(c:create("/services/web/h:80", "old", { ephemeral = true, parents = true }))
    start({ "register", "web", "h:80" }):says("registered, replacing the node of session " .. c:session().id, "stderr")
    assert.equal(80, instance().port)
    assert(c:create("/services/web/h:81", "static"))
    local result = shell:run({ "register", "web", "h:81" })
    assert.equal(75, result.code)
    assert.matches("NODEEXISTS", result.stderr)
  end)

  it("leaves the node to the process that has registered last, while that one runs #heavy", function()
    shell:file("healthy", "")
    local first = start({ "register", "web", "h:80", "--weight", "1", "--check", "test -e healthy",
      "--check-interval", "100ms" })
    first:says(": registered", "stderr")
    local second = start({ "register", "web", "h:80", "--weight", "2" })
    second:says("registered, replacing", "stderr")
    os.remove(shell.folder .. "/healthy")
    first:says("deregistered", "stderr")
    shell:file("healthy", "")
    second:says("cannot recreate member", "stderr")
    assert.equal(1, instance().weight)
    first:kill("sigterm")
    first:finish()
    has_instances(1)
    assert.equal(2, instance().weight)
  end)

  it("stops the command if the first registration is rejected", function()
    assert(c:create("/services", "", { acl = "read" }))
    local result = shell:run({ "register", "web", "h:80", "--", "sleep", "600" })
    assert.equal(1, result.code)
    assert.matches("NOAUTH", result.stderr)
  end)

  it("retries a later registration that is rejected #heavy", function()
    assert(c:ensure("/services/web"))
    shell:file("healthy", "")
    local one = backend("register", "web", "h:80", "--check", "test -e healthy", "--check-interval", "100ms")
    one:says(": registered", "stderr")
    os.remove(shell.folder .. "/healthy")
    has_instances(0)
    assert(c:set_acl("/services/web", { { scheme = "world", id = "anyone", perms = "ra" } }))
    shell:file("healthy", "")
    one:says("cannot register, will retry: NOAUTH", "stderr")
    assert(c:set_acl("/services/web", "open"))
    has_instances(1)
  end)

  it("starts the command without ZooKeeper, and registers again after a session expiry #heavy", function()
    local servers = proxied()
    proxy:refuse()
    local one, pid = backend("-s", servers, "-timeout", "1500", "register", "web", "h:80")
    one:says("cannot register, will retry", "stderr")
    proxy:refuse(false)
    has_instances(1)
    proxy:refuse()
    proxy:cut()
    has_instances(0)
    proxy:refuse(false)
    has_instances(1)
    assert(uv.kill(pid, 0))
  end)

  it("opens a new session after a later authentication failure", function()
    local one, pid = backend("-s", proxied(), "--auth", "digest:ann:secret", "register", "web", "h:80")
    one:says(": registered", "stderr")
    proxy:fail_reply("auth", -115) -- AUTHFAILED
    proxy:cut()
    one:says("registered, replacing", "stderr")
    assert(uv.kill(pid, 0))
  end)

  it("stops the command although ZooKeeper hangs #heavy", function()
    local one = backend("-s", proxied(), "register", "web", "h:80", "--drain", "100ms")
    one:says(": registered", "stderr")
    proxy:pause()
    one:kill("sigterm")
    one:says("TERM %[h:80%]")
    one:says("cannot deregister yet", "stderr")
    proxy:resume()
    assert.equal(7, one:finish().code)
  end)

  it("logs a deregistration that ZooKeeper confirms late #heavy", function()
    local one = backend("-s", proxied(), "register", "web", "h:80", "--drain", "1h")
    one:says(": registered", "stderr")
    proxy:pause()
    one:kill("sigterm")
    one:says("cannot deregister yet", "stderr")
    proxy:resume()
    one:says("deregistered", "stderr")
    assert.same({}, names())
  end)

  it("exits without a command although ZooKeeper hangs #heavy", function()
    local one = start({ "-s", proxied(), "register", "web", "h:80" })
    one:says(": registered", "stderr")
    proxy:pause()
    one:kill("sigterm")
    local result = one:finish()
    assert.equal(15, result.signal)
    assert.matches("cannot deregister yet", result.stderr)
    assert.not_matches("still waiting", result.stderr)
  end)
end)

describe("a registration", function()
  it("succeeds if a persistent node at its path is deleted just after it was read", function()
    local server = zk.server()
    finally(function()
      server:close()
    end)
    local c, logged = assert(zk.connect(server.connect_string)), {}
    local settings = assert(require("zklua.cli.verbs.hold.register.settings").read({
      service = "web", host_port = "h:80", meta = {} }))
    local name = settings.layout.write("web", settings.instance)
    local path = assert(c:create("/services/web/" .. name, "", { parents = true }))
    local registration = require("zklua.cli.verbs.hold.register.registration").new(c, settings, {
      log = function(text) logged[#logged + 1] = text end })
    zk.spawn(c.delete, c, path) -- its request follows the read on the same session
    assert(registration:create())
    assert.same({ "registered" }, logged)
    assert.equal(c:session().id, c:exists(path).ephemeral_owner)
  end)
end)
