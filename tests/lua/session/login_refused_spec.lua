-- Logins by SASL that come to nothing: servers that know none or send malformed tokens, options that do not fit, and
-- what is never told of them. c/sasl/false_server_spec.lua has the servers that do not prove their identity.
local facades = require "zklua.facade"
local frames = require "support.frames"
local patience = require "support.patience"
local program = require "support.program"
local runtimes = require "zklua.runtime"
local uv = require "luv"
local zkserver = require "support.zkserver"

local PASSWORD = "never-to-be-seen"
local BOB = { user = "bob", password = PASSWORD }

describe("who logs in by SASL", function()
  local zk, told

  before_each(function()
    told = {}
    zk = facades.new(runtimes.new({ log = function(_, text) told[#told + 1] = text end }))
  end)

  after_each(function()
    zk.runtime:close(1)
    assert.not_matches(PASSWORD, table.concat(told, "\n"), 1, true)
  end)

  local function refused(servers, options)
    local c, message, code = zk.connect(servers, options)
    assert.is_nil(c)
    assert.not_matches(PASSWORD, message, 1, true)
    return code .. " " .. message
  end

  -- A server that grants a session, and answers each token with what `answer()` gives: the bytes behind the
  -- header.
  local function serve(answer)
    local listener = uv.new_tcp()
    assert(listener:bind("127.0.0.1", 0))
    local self = { connect_string = "127.0.0.1:" .. listener:getsockname().port, listener = listener }
    listener:listen(8, function()
      local peer, input, greeted = uv.new_tcp(), "", false
      listener:accept(peer)
      peer:read_start(function(_, bytes)
        if not bytes then
          return peer:close()
        end
        input = input .. bytes
        while #input >= 4 do
          local a, b, c, d = input:byte(1, 4)
          local size = ((a * 256 + b) * 256 + c) * 256 + d
          if #input < 4 + size then
            return
          end
          local xid = input:sub(5, 8)
          input = input:sub(5 + size)
          local body
          if not greeted then
            greeted = true
            body = frames.i32(0) .. frames.i32(10000) .. frames.i64(7) .. frames.string(("p"):rep(16)) .. "\0"
          else
            body = xid .. frames.i64(0) .. frames.i32(0) .. answer()
          end
          peer:write(frames.i32(#body) .. body)
        end
      end)
    end)
    return self
  end

  it("is told that the server knows none, unless that is allowed", function()
    local server = zkserver.start()
    assert.equal(("AUTHFAILED AUTHFAILED: SASL authentication failed at %s: the server does not support SASL; set "
      .. "required = false to connect without authentication. For DIGEST-MD5, Apache ZooKeeper 3.9.6 and later "
      .. "need fips-mode=false in zoo.cfg")
      :format(server.connect_string), refused(server.connect_string, { sasl = BOB }))
    local c = assert(zk.connect(server.connect_string,
      { sasl = { user = "bob", password = PASSWORD, required = false } }))
    assert(c:exists("/"))
    server:stop()
  end)

  it("takes no token of a wrong length for one", function()
    for _, bytes in ipairs({ "", "\127\255\255\255x", "\255\255\255\254", "\0\0\0\1xy" }) do
      local server = serve(function() return bytes end)
      local _, message = patience.until_message(0.3, "the response is not in the ZooKeeper protocol", function(timeout)
        return nil, refused(server.connect_string, { sasl = BOB, timeout = timeout })
      end)
      assert.matches("^TIMEOUT .* the response is not in the ZooKeeper protocol", message)
      server.listener:close()
    end
  end)

  it("may say so in files, which nobody else reads, and in the environment", function()
    local home = assert(uv.fs_mkdtemp("/tmp/zklua-login.XXXXXX"))
    local server = zkserver.start()
    assert(uv.fs_mkdir(home .. "/zklua", 448))
    local name = home .. "/zklua/rc.lua"
    local file = assert(io.open(name, "wb"))
    assert(file:write(("sasl = { user = 'bob', password = %q }\n"):format(PASSWORD)))
    file:close()
    local function says(environment)
      environment.XDG_CONFIG_HOME = home
      local result = program.run({ program.zklua(), "-s", server.connect_string, "ls", "/" }, { env = environment })
      assert.not_matches(PASSWORD, result.stderr .. result.stdout, 1, true)
      return result.stdout .. result.stderr
    end
    uv.fs_chmod(name, 420)
    assert.matches(("every user on this host can read the secrets in %s: run chmod o-r %s")
      :format(name, name), says({}),
      1, true)
    uv.fs_chmod(name, 384)
    assert.matches("the server does not support SASL; set required = false to connect without authentication", says({}),
      1, true)
    assert.equal("zookeeper\n", says({ ZKLUA_SASL = "off" }))
    assert.equal("zookeeper\n",
      says({ ZKLUA_SASL_USER = "eve", ZKLUA_SASL_PASSWORD = "x", ZKLUA_SASL_REQUIRED = "off" }))
    server:stop()
    os.execute("rm -r " .. home)
  end)

  describe("raises for", function()
    for _, case in ipairs({
      { "sasl applies to network servers only", "memory:", true },
      { 'unknown option "pass"', "a", { pass = "x" } },
      { 'sasl.mechanism must be "DIGEST-MD5" or "GSSAPI", not "PLAIN"', "a", { mechanism = "PLAIN" } },
      { "sasl requires user and password for DIGEST-MD5", "a", { user = "bob" } },
      { "sasl.keytab cannot be used with DIGEST-MD5", "a", { user = "bob", password = "x", keytab = "x" } },
      { "sasl.user cannot be used with GSSAPI", "a", { mechanism = "GSSAPI", user = "bob" } },
      { "sasl.password cannot be used with sasl.jaas; set it in the JAAS file", "a", { jaas = "x", password = "x" } },
      { "sasl must be a boolean or a table", "a", "bob" },
    }) do
      it(case[1], function()
        local ok, message = pcall(function() zk.connect(case[2], { sasl = case[3] }) end)
        assert.is_false(ok)
        assert.matches("login_refused_spec.lua:%d+: ", message)
        assert.matches(case[1], message, 1, true)
      end)
    end
  end)
end)
