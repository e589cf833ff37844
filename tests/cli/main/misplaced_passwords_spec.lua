-- A password in the wrong place is in no output.
local files = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")

local ZKLUA = program.zklua()
local KEY = "ssl.keyStore.password"
local FLAG = "-Dzookeeper." .. KEY
-- Each has MARK, which no output may contain.
local MARK = "ub4dor"
local PASSWORDS = { "Tr0ub4dor", "ub4dorable", "Tr0ub4dor==", "Tr0ub4dor=3", "x:Tr0ub4dor&3", "my.Tr0ub4dor" }

-- In these, @ is the password.
local LINES = {
  KEY .. "@", KEY .. "=\n@", KEY .. "=first-half\n@", KEY .. "=\n\n# comment\n  @", "#" .. KEY .. "=\n@",
  "zookeeper." .. KEY .. "@", FLAG .. "@", "ssl.keyStore.pasword=\n@", "metricsProvider." .. KEY .. "@",
  "DigestAuthenticationProvider.superDigest=\n@", "SASLAuthenticationProvider.superPassword@",
  "ssl.keyStore.passwordPath=@", "ssl.keyStore.type=@", "sessionPassword=@", "ssl.clientAuth=@", "tickTime=@",
  "snapCount=@", "sslQuorum=@", "skipACL=@", "extendedTypesEnabled=@", "ssl.enabledProtocols=TLSv1.2,@",
  "peerType=@", "server.1=@", "authProvider.1=@", "snapshot.compression.method=@", "tickTime=2000 @",
  "tickTime=2000\\\n" .. KEY .. "=@", "dataLogDir=/none " .. KEY .. "=@", "server.1=a:1:2 " .. KEY .. " @",
  "ssl.keyStore.location=/none\\\n" .. KEY .. "=@", "clientPortAddress=127.0.0.1 " .. KEY .. ":@",
  KEY .. ".@=x", "digestUsersFile=digest:app:@", "digestUsersFile=app:@", "dynamicConfigFile=@", "superUser=super:@",
  'java.security.auth.login.config=Server { a.DigestLoginModule required user_bob="@"; };',
  "enforce.auth.enabled=true\nenforce.auth.schemes=digest:app:@",
  "enforce.auth.enabled=true\nenforce.auth.schemes=ip,@",
  "secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location=@",
  "secureClientPort=0\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location=/none/k.jks @",
}
local FLAGS = {
  FLAG .. ":@", FLAG .. "@", FLAG .. "= @", FLAG .. " @", FLAG .. "=half @", FLAG .. "=half -@", FLAG .. "=half @@",
  FLAG .. "= -D@", FLAG .. ":@ half", "-dzookeeper." .. KEY .. ":@", "-Djavax.net.ssl.keyStorePassword:@",
  "-Dzookeeper.snapCount=1" .. FLAG .. "=@", "-Dzookeeper.snapCount=@", "-Dzookeeper.ssl.keyStore.passwordPath=@",
  "-Dother.apiKey=@", "-Dother.url=db://user:@/x:1", "-javaagent:agent.jar=password=@", "-Xmx1g" .. FLAG .. ":@",
  "-Djava.security.auth.login.config=/none" .. FLAG .. "=@", FLAG .. "=half -Xrest@",
  "-Dzookeeper.digestUsersFile=digest:app:@", "-Djava.security.auth.login.config=@", "-Dzookeeper.superUser=super:@",
  "-Dzookeeper.ssl.keyStore.pssword=@", "-Dother.pwd=@", "-Dother.login=app:@", "-Dother.url=db://x/?password=@",
}

local function fill(template, password)
  return (template:gsub("(@?)@", function(at)
    return at .. password
  end))
end

describe("a misplaced password #once", function()
  local dir, port, running

  local function write(name, text)
    assert(uv.fs_chmod(files.write(dir .. "/" .. name, text), 384))
    return dir .. "/" .. name
  end

  local function configure(more)
    return write("zoo.cfg", ("dataDir=%s/data\nclientPort=%d\nclientPortAddress=127.0.0.1\npreAllocSize=64\n"
      .. "4lw.commands.whitelist=*\n%s\n"):format(dir, port[1], more or ""))
  end

  local function run(env, ...)
    local result = program.run({ ... }, { env = env, cwd = dir })
    return result.stdout .. result.stderr
  end

  local function start(env, ...)
    running = program.start({ ... }, { env = env, cwd = dir })
    assert(program.turn_until(function()
      return running.open == 0 or running.stderr:find(" info  serving at ")
    end))
    return running.open > 0
  end

  local function stop()
    running:kill("sigkill")
    local log = running:finish().stderr
    running = nil
    return log
  end

  -- The log of a server, and what it tells others if it starts.
  local function served(env, ...)
    local text = ""
    if start(env, ...) then
      for _, word in ipairs({ "conf", "envi" }) do
        text = text .. run(nil, "bash", "-c", 'exec 3<>"/dev/tcp/127.0.0.1/$0" && printf $1 >&3 && cat <&3',
          tostring(port[1]), word)
      end
      assert.matches("clientPort=", text)
      text = text .. run(nil, ZKLUA, "doctor", "-v", dir .. "/data")
    end
    return text .. stop()
  end

  local function assert_hidden(what, text)
    assert.truthy(#text > 0)
    assert.is_nil(text:match("[^\n]*" .. MARK .. "[^\n]*"), what)
  end

  before_each(function()
    dir, port = assert(uv.fs_realpath(assert(uv.fs_mkdtemp("/tmp/zklua-misplaced.XXXXXX")))), port or ports.reserve(2)
    assert(uv.fs_symlink(ZKLUA, dir .. "/zkServer.sh"))
  end)

  after_each(function()
    if running then
      stop()
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  for _, template in ipairs(LINES) do
    it("#extra is not printed from the line " .. template:gsub("\n", "<LF>"):gsub("#", "<hash>"), function()
      start(nil, ZKLUA, "server", configure()) -- creates the data for --to-ensemble
      stop()
      for i, password in ipairs(PASSWORDS) do
        local cfg = configure(fill(template, password))
        local text = served(nil, ZKLUA, "server", cfg) .. run(nil, ZKLUA, "preflight", "--json", cfg)
          .. run(nil, ZKLUA, "server", "--to-ensemble", "a,b,c", cfg, "out" .. i)
        if i == 1 then
          text = text .. run(nil, ZKLUA, "preflight", cfg)
        end
        assert_hidden(password, text)
      end
    end)
  end

  for _, template in ipairs(FLAGS) do
    it("#extra is not printed from the flags " .. template, function()
      local cfg, script = configure(), dir .. "/zkServer.sh"
      for _, password in ipairs(PASSWORDS) do
        local flags = fill(template, password)
        local env = { JVMFLAGS = flags }
        assert_hidden(password, served(env, script, "start-foreground", cfg) .. run(env, script, "print-cmd", cfg)
          .. served(env, ZKLUA, "server", cfg) .. run(nil, ZKLUA, "preflight", "--json", "--jvm-flags", flags, cfg)
          .. run(nil, ZKLUA, "server", "--memory", (flags:match("%S+"))))
      end
    end)
  end

  it("is not printed if it continues the value of any key #heavy", function()
    local lines = {}
    for key in files.read("tests/cli/main/apache_keys.txt"):gsub("#[^\n]*", ""):gmatch("%S+") do
      lines[#lines + 1] = ("%s=1\\\n%s=%s"):format(key, KEY, PASSWORDS[1])
    end
    local cfg = configure(table.concat(lines, "\n"))
    assert_hidden("all", served(nil, ZKLUA, "server", cfg) .. run(nil, ZKLUA, "preflight", cfg))
  end)

  it("is not printed as a passwordPath that is used", function()
    local log = served(nil, ZKLUA, "server", configure(
      ("secureClientPort=%d\nssl.keyStore.location=/none\n%sPath=%s"):format(port[2], KEY, PASSWORDS[1])))
    assert_hidden("passwordPath", log)
    assert.matches("a passwordPath names no existing file", log)
  end)

  it("is not printed from a dynamic file, a JAAS file or a password file #heavy", function()
    for _, template in ipairs({ KEY .. "@", KEY .. "=\n@", "@", "version=@" }) do
      local dynamic = write("dynamic", fill(template, PASSWORDS[1]))
      assert_hidden(template, served(nil, ZKLUA, "server", configure("dynamicConfigFile=" .. dynamic)))
    end
    for _, template in ipairs({ 'Server { m required user_a"@"; };', "Server { m required user_a=x @; };",
      'Server { m required user_a="@; };', "Server { @ };", "@", "digest:@", "digest:app:\n@", "@:app:x" }) do
      local name = write("users", fill(template, PASSWORDS[1]))
      for _, key in ipairs({ "java.security.auth.login.config", "digestUsersFile" }) do
        assert_hidden(template, served(nil, ZKLUA, "server", configure(key .. "=" .. name)))
      end
    end
  end)

  it("is not printed as a misplaced argument", function()
    for _, template in ipairs({ FLAG .. ":@", KEY .. "=@", "--password=@", "digest:app:@", "app:@", "@" }) do
      local word = fill(template, PASSWORDS[1])
      for _, text in ipairs({ run(nil, ZKLUA, "server", "--memory", word),
        run(nil, ZKLUA, "server", "--memory", "--port", "0", "--password-file", word) }) do
        assert_hidden(template, text)
        assert.matches("password", text)
      end
    end
    for _, option in ipairs({ "--check", "--ensemble", "--listen", "--key" }) do
      assert_hidden(option, run(nil, ZKLUA, "server", option, "digest:app:" .. PASSWORDS[1]))
    end
    assert_hidden("before the command", run(nil, ZKLUA, FLAG .. ":" .. PASSWORDS[1], "server"))
  end)

  it("is removed from the server's command line", function()
    assert.is_true(start(nil, ZKLUA, "server", FLAG .. ":" .. PASSWORDS[1], configure()))
    assert_hidden("ps", files.read("/proc/" .. running.pid .. "/cmdline"))
  end)

  it("leaves the place, the key and ordinary mistakes in the messages", function()
    local log = served(nil, ZKLUA, "server", configure(table.concat({ KEY .. PASSWORDS[1], "tickTim=1", "fooBar=1",
      KEY .. "=x", "ssl.keyStore.passwordPth=/x", "broker.id=1", "initLimit=10s", "sslQuorum=enabled",
      "syncLimit=5 # ticks", "maxSessionTimeout=${TIMEOUT}", "minSessionTimeout=" .. PASSWORDS[1] }, "\n")))
    for _, part in ipairs({ "zoo.cfg:6: note: unknown key 'ssl.keyStore.password***' is ignored", "'tickTim'",
      "'fooBar'", "'ssl.keyStore.passwordPth'", "'broker.id'", "not '10s'", "not 'enabled'", "not '5 # ticks'",
      "not '${TIMEOUT}'", "zoo.cfg:16: minSessionTimeout must be a whole number", "not '***'" }) do
      assert.matches(part, log, 1, true)
    end
  end)

  it("is not printed by the commands that inspect a zoo.cfg #heavy", function()
    start(nil, ZKLUA, "server", configure()) -- creates the data
    stop()
    for _, template in ipairs({ "jute.maxbuffer=@", "dataDir=/none ssl.keystore.password=@", "dataDir=digest:app:@",
      "dataLogDir=/none ssl.keyStore.Password=@", "dynamicConfigFile=/none ssl.keystore.password=@",
      "dynamicConfigFile=@" }) do
      local cfg = configure(fill(template, PASSWORDS[1]))
      assert_hidden(template, run(nil, ZKLUA, "doctor", cfg) .. run(nil, ZKLUA, "history", "/", "--data", cfg)
        .. run(nil, ZKLUA, "server", "--check", cfg))
    end
  end)

  it("does not cost a typing error its text", function()
    local lines = { "peerType=observor", "maxClientCnxns=unlimited", "dataFileMode=rw-r-----", "[zookeeper]",
      "; comment", "// comment", "metricsProvider.className=prometheus", "server.1=http://zk1:2888:3888",
      "initLimit={{ init_limit }}", "syncLimit=5 # for slower disks", "tickTime2000", "ssl.clientAuth=requried",
      "snapshot.compression.method=zstandard", "maxSessionTimeout=２０００", "digestUsersFile=conf/passwords.txt" }
    local cfg = configure(table.concat(lines, "\n"))
    local log, report = served(nil, ZKLUA, "server", cfg), run(nil, ZKLUA, "preflight", cfg)
    assert.not_matches("***", log .. report, 1, true)
    for _, line in ipairs(lines) do
      assert.matches(line:match("=(.*)") or "'" .. line:match("%S+") .. "'", log .. report, 1, true)
    end
  end)

  it("is hidden with an explanation, and with the keys around it #heavy", function()
    for line, expected in pairs({
      ["tickTime=@"] = "not '***' (*** hides text that may be a password)",
      ["tickTime=2000,sslQuorum=true;server.2=@"] = "*** hides text that may be a password, and the keys sslQuorum, "
        .. "server.2: put each setting on a line of its own",
      ["tickTime=2000 " .. KEY .. "=@"] = "and the key " .. KEY .. ":",
      [KEY .. "@"] = "*** hides text that may be a password",
      ["digestUsersFile=/none @"] = "digestUsersFile=/none *** names no existing file (*** hides text",
      ["enforce.auth.enabled=true\nenforce.auth.schemes=@"] = "not '***' (*** hides text",
    }) do
      assert.matches(expected, served(nil, ZKLUA, "server", configure(fill(line, PASSWORDS[1]))), 1, true)
    end
  end)

  it("is not suspected in the name of a file that exists #extra", function()
    local name = write("my " .. PASSWORDS[1], 'Server { a.DigestLoginModule required user_app="x"; };')
    for _, prefix in ipairs({ "", "=", "file://" }) do
      local log = served(nil, ZKLUA, "server", configure("java.security.auth.login.config=" .. prefix .. name))
      assert.matches(" info  serving at ", log)
    end
  end)

  it("is not printed by print-cmd after a misspelled name, even if it is short or a number", function()
    for _, name in ipairs({ "-Dzookeeper.ssl.keyStore.pasword", "-Dother.pwd", "-Dother.apiKey" }) do
      for _, password in ipairs({ "123456", "admin", "keystore", "my.old.dog" }) do
        local printed = run({ JVMFLAGS = name .. "=" .. password }, dir .. "/zkServer.sh", "print-cmd", configure())
        assert.matches("'" .. name .. "=***'", printed, 1, true)
      end
    end
  end)

  it("is not suspected by print-cmd in the ordinary values of other properties", function()
    local flags = { "-Duser.timezone=Europe/Berlin", "-Dlog4j.configuration=file:log4j.properties", "-Da=payments",
      "-Djava.rmi.server.hostname=zookeeper1", "-Dzookeeper.log.threshold=WARNING", "-Dzookeeper.foo=barbarbar",
      "-Dzookeeper.superUser=administrator", "-Dzookeeper.clientPortAddress=compass1", "-Db=https://host:8443/a?b=c",
      "-Dc=zk1:2181,zk2:2181/app", "-Dd=/run/secrets/tls.conf", "-Dzookeeper.root.logger=INFO,ROLLINGFILE",
      "-Djava.security.egd=file:/dev/./urandom", "-De=[::1]:80", "-Dlog4j2.configurationFile=classpath:log4j2.xml" }
    assert.matches(" server '" .. table.concat(flags, "' '") .. "' '" .. dir,
      run({ JVMFLAGS = table.concat(flags, " ") }, dir .. "/zkServer.sh", "print-cmd", configure()), 1, true)
  end)

  describe("that print-cmd has hidden", function()
    local SUPER = "-Dzookeeper.DigestAuthenticationProvider.superDigest="

    local function printed_command(cfg)
      local id = require("zklua.core").digest_id("super", PASSWORDS[1])
      write("java.env", ("SERVER_JVMFLAGS='%s%s -Dother.token=x'\n"):format(SUPER, id))
      local result = program.run({ dir .. "/zkServer.sh", "--config", dir, "print-cmd", cfg or configure() })
      assert.matches(SUPER .. "***", result.stdout, 1, true)
      return "exec " .. result.stdout:match("^(.*) > ")
    end

    it("is found by the printed command", function()
      assert.is_true(start(nil, "sh", "-c", printed_command()))
      local env = { ZKLUA_AUTH = "digest:super:" .. PASSWORDS[1] }
      assert.matches("\nsuper:\n", run(env, ZKLUA, "-s", "127.0.0.1:" .. port[1], "whoami"))
    end)

    it("is found in the directory of --config, if the zoo.cfg is elsewhere", function()
      assert(uv.fs_mkdir(dir .. "/other", 448) and uv.fs_rename(configure(), dir .. "/other/z.cfg"))
      assert.is_true(start(nil, "sh", "-c", printed_command(dir .. "/other/z.cfg")))
      local env = { ZKLUA_AUTH = "digest:super:" .. PASSWORDS[1] }
      assert.matches("\nsuper:\n", run(env, ZKLUA, "-s", "127.0.0.1:" .. port[1], "whoami"))
    end)

    it("is never replaced by the placeholder", function()
      local command = printed_command()
      assert(os.remove(dir .. "/java.env"))
      assert.is_false(start(nil, "sh", "-c", command))
      assert.matches(SUPER .. "*** stands for the value in SERVER_JVMFLAGS", stop(), 1, true)
    end)
  end)
end)
