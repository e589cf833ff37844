-- scripts/nginx_upstream.lua with a real nginx, whose configuration uses no Lua.
local capabilities = require("support.capabilities")
local file = require("support.file")
local nginx = require("support.nginx")
local patience = require("support.patience")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local EMPTY = "upstream web {\n  server 127.0.0.1:1 down;\n}\n"

describe("nginx_upstream.lua #once", function()
  local c, servers, folder, conf, backends, server, script

  -- Starts the script for a file, under an optional wrapper command.
  local function follow(name, ...)
    local command = { ... }
    for _, word in ipairs({ program.zklua(), "-s", servers, "scripts/nginx_upstream.lua", "web", name,
      nginx.EXECUTABLE, "-e", "stderr", "-c", server.dir .. "/nginx.conf" }) do
      command[#command + 1] = word
    end
    return program.start(command, { env = { LD_PRELOAD = false } })
  end

  before_each(function()
    servers = zkserver.shared().connect_string .. zkserver.fresh_path("upstream")
    c = assert(zk.connect(servers))
    assert(c:ensure("/services/web"))
    folder, backends = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-upstream-XXXXXX")), ports.reserve(2)
    conf = file.write(folder .. "/web.conf", EMPTY)
    server = nginx.start({
      http = ("include %s/*.conf; server { listen 127.0.0.1:%d; listen 127.0.0.1:%d; return 200 $server_port; }")
        :format(folder, backends[1], backends[2]),
      server = "location / { proxy_pass http://web; }",
    })
    script = follow(conf)
    script:says("updated", "stderr")
  end)

  after_each(function()
    script:kill("sigkill")
    script:finish()
    server:stop()
    c:close()
    program.run({ "rm", "-rf", folder })
  end)

  local function register(id, address, port, metadata)
    return assert(c:discovery("/services"):register("web",
      { id = id, address = address, port = port, payload = { metadata = metadata } }))
  end

  local function renders(text)
    patience.eventually(zk, function()
      return file.read(conf) == text
    end)
  end

  local function answers(wanted)
    patience.eventually(zk, function()
      local body, status = server:get("/")
      return (status == 200 and tonumber(body) or status) == wanted
    end)
  end

  it("sends traffic to the instances in service, and answers 502 without any", function()
    answers(502)
    register("drained", "127.0.0.1", 2, { instance_status = "OUT_OF_SERVICE" })
    register("idle", "127.0.0.1", 3, { weight = "0" })
    local a, b = register("a", "127.0.0.1", backends[1]), register("b", "127.0.0.1", backends[2], { weight = "3" })
    renders(("upstream web {\n  server 127.0.0.1:%d weight=1;\n  server 127.0.0.1:%d weight=3;\n}\n")
      :format(backends[1], backends[2]))
    answers(backends[1])
    answers(backends[2])
    a:close()
    b:close()
    renders(EMPTY)
    answers(502)
  end)

  it("keeps the mode of the file, and creates a private one", function()
    assert(uv.fs_chmod(conf, tonumber("640", 8)))
    register("a", "127.0.0.1", backends[1])
    answers(backends[1])
    assert.equal("640", ("%o"):format(uv.fs_stat(conf).mode % 512))
    script:kill("sigkill")
    script:finish()
    assert(os.remove(conf))
    script = follow(conf)
    script:says("updated", "stderr")
    assert.equal("600", ("%o"):format(uv.fs_stat(conf).mode % 512))
  end)

  it("lets no name or data add anything to the file", function()
    for i, address in ipairs({ "1.2.3.4:80; }", "127.0.0.1\n", "127.0.0.1; include /x", "$host", "unix", "UNIX:/x",
      "::1]:80; #", "a b", '"a"', "" }) do
      register("bad" .. i, address, 80)
    end
    register("name", ("x"):rep(64) .. ".invalid", 80) -- too long a label, so no name server is asked
    register("port", "127.0.0.1", 70000)
    assert(c:create("/services/web/text", "}\nserver { listen 1; }"))
    assert(c:create("/services/web/fraction", '{"id":"f","address":"127.0.0.1","port":1.5}'))
    register("x; } $y #", "127.0.0.1", 4, { weight = "2; }" })
    register("z", "::1", 5)
    renders("upstream web {\n  server 127.0.0.1:4 weight=1;\n  server [::1]:5 weight=1;\n}\n")
    script:says('ignored "/services/web/bad1": invalid address or port', "stderr")
  end)

  it("restores the old file if the new one makes the whole configuration invalid", function()
    script:kill("sigkill")
    script:finish()
    for _, old in ipairs({ "# old\n", false }) do
      local other = folder .. "/other.conf" -- a second upstream of that name
      local _ = old and file.write(other, old) or os.remove(other)
      script = follow(other)
      script:says("duplicate upstream.*did not update", "stderr")
      script:kill("sigterm")
      script:finish()
      assert.equal(old and "other.conf\nweb.conf\n" or "web.conf\n", program.run({ "ls", folder }).stdout)
      assert.equal(old, old and file.read(other))
    end
    script = follow(conf)
  end)

  it("installs its file while the rest of the configuration is invalid, as when another upstream is missing", function()
    file.write(folder .. "/rest.conf", "nonsense;")
    register("a", "127.0.0.1", backends[1])
    script:says("cannot reload", "stderr")
    assert.matches(":" .. backends[1], file.read(conf), 1, true)
  end)

  it("leaves out an address that nginx rejects, and keeps the old file if that leaves none", function()
    local a = register("a", "127.0.0.1", backends[1])
    answers(backends[1])
    local before = file.read(conf)
    register("b", "1:::2", 80)
    a:close()
    script:says("invalid IPv6 address.*did not update", "stderr")
    assert.equal(before, file.read(conf))
    register("c", "127.0.0.1", backends[2])
    answers(backends[2])
  end)

  capabilities.guard("mount_namespace")("adds a host name once it resolves #extra", function()
    script:kill("sigkill")
    script:finish()
    file.write(folder .. "/hosts", "")
    file.write(folder .. "/nsswitch", "passwd: files\ngroup: files\nhosts: files\n")
    register("a", "127.0.0.1", 1)
    register("b", "one", 2)
    script = follow(conf, "unshare", "--mount", "sh", "-ec",
      'mount --bind "$0/hosts" /etc/hosts; mount --bind "$0/nsswitch" /etc/nsswitch.conf; exec "$@"', folder)
    renders("upstream web {\n  server 127.0.0.1:1 weight=1;\n}\n")
    file.write(folder .. "/hosts", "127.0.0.1 one\n")
    renders("upstream web {\n  server 127.0.0.1:1 weight=1;\n  server one:2 weight=1;\n}\n")
  end)
end)
