local apache = require("support.apache")
local capabilities = require("support.capabilities")
local certificates = require("support.certificates")
local files = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")

-- An Apache installation whose bin/zkServer.sh is a link to zklua.
describe("zkServer.sh in an Apache installation #once", function()
  local DEMAND = "-Dzookeeper.sessionRequireClientSASLAuth=true"
  local root, port, running

  local function write(name, text)
    files.write(root .. "/" .. name, text)
    assert(uv.fs_chmod(root .. "/" .. name, 384))
    return root .. "/" .. name
  end

  local function configure(name, more)
    return write(name, ("dataDir=%s/data\nclientPort=%d\nclientPortAddress=127.0.0.1\npreAllocSize=64\n"
      .. "admin.enableServer=false\n%s"):format(root, port, more or ""))
  end

  local function script(env, ...)
    return program.run({ root .. "/bin/zkServer.sh", ... }, { env = env, cwd = root })
  end

  local function serve(env, argv)
    running = program.start(argv or { root .. "/bin/zkServer.sh", "start-foreground" }, { env = env, cwd = root })
    running:says(" info  s[a-z]+ing a[ts] ", "stderr")
  end

  -- The arguments that the server would get.
  local function command(env, ...)
    local result = script(env, ...)
    assert.equal(0, result.code, result.stderr)
    return result.stdout:match("' server (.*) > '"):gsub("'", ""):gsub(root:gsub("%p", "%%%0"), ""), result.stderr
  end

  local function refused(env, ...)
    local result = script(env, ...)
    assert.same({ 2, "Starting zookeeper ... FAILED TO START\n" }, { result.code, result.stdout }, result.stderr)
    assert.is_nil(uv.fs_stat(root .. "/data"))
    return result.stderr
  end

  local function anonymous_write()
    return program.run({ program.zklua(), "-s", "127.0.0.1:" .. port, "create", "/a", "x" }).code == 0
  end

  before_each(function()
    root, port = assert(uv.fs_realpath(assert(uv.fs_mkdtemp("/tmp/zklua-script.XXXXXX")))), ports.reserve(1)[1]
    for _, name in ipairs({ "bin", "conf", "other" }) do
      assert(uv.fs_mkdir(root .. "/" .. name, 448))
    end
    assert(uv.fs_symlink(program.zklua(), root .. "/bin/zkServer.sh"))
    configure("conf/zoo.cfg")
    write("jaas", 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="pw"; };')
  end)

  after_each(function()
    if running then
      running:kill("sigkill")
      running:finish()
      running = nil
    end
    script({}, "stop", "conf/zoo.cfg")
    os.execute("rm -rf '" .. root .. "'")
  end)

  it("finds the zoo.cfg with Apache's precedence", function()
    local other = { ZOOCFGDIR = root .. "/other" }
    configure("other/zoo.cfg")
    configure("other/two.cfg")
    assert.equal("/bin/../conf/zoo.cfg", (command({}, "print-cmd")))
    assert.equal("/other/zoo.cfg", (command(other, "print-cmd")))
    assert.equal("conf/zoo.cfg", (command(other, "--config", "conf", "print-cmd")))
    assert.equal("/other/two.cfg", (command(other, "print-cmd", "two.cfg")))
    assert.equal("conf/zoo.cfg", (command(other, "print-cmd", "conf/zoo.cfg")))
    assert.equal("other/two.cfg", (command({ ZOOCFGDIR = "other", ZOOCFG = "two.cfg" }, "print-cmd")))
    local found = program.run({ "/bin/sh", "-c", "zkServer.sh print-cmd" }, { env = { PATH = root .. "/bin" } })
    assert.equal("Using config: " .. root .. "/bin/../conf/zoo.cfg\n", found.stderr)
    write("conf/zookeeper-env.sh", "ZOOCFGDIR=$ZOOKEEPER_PREFIX/other\nZOOCFG=two.cfg\n")
    write("other/java.env", "JVMFLAGS=-Da=$1\n")
    assert.equal("-Da=print-cmd /bin/../other/two.cfg", (command({}, "print-cmd")))
  end)

  it("takes a plain name from the working directory", function()
    configure("zoo.cfg")
    local arguments, messages = command({}, "print-cmd", "zoo.cfg")
    assert.equal("zoo.cfg", arguments)
    assert.matches("conf/zoo.cfg is another file of that name", messages, 1, true)
    assert.equal("conf/zoo.cfg", (command({}, "--config", "conf", "print-cmd", "zoo.cfg")))
  end)

  it("does not fall back to the default server if the named configuration is missing", function()
    assert.matches("cannot read other/zoo.cfg", refused({ ZOOCFGDIR = "other" }, "start"), 1, true)
    assert.matches("cannot read .*/conf/none.cfg", refused({ ZOOCFG = "none.cfg" }, "start"))
  end)

  it("orders the JVM flags as a JVM does, ignores heap options and shows no password", function()
    write("options", '# comment\n"-Df=a b" -Xss1m\n')
    local arguments, messages = command({
      JAVA_TOOL_OPTIONS = "-Da='1 2'", JDK_JAVA_OPTIONS = "-Db", _JAVA_OPTIONS = "-De=5",
      SERVER_JVMFLAGS = "-Xmx1g -Dc=3\n-XX:+UseG1GC --add-opens a/b=c", CLIENT_JVMFLAGS = "-Dno=0",
      JVMFLAGS = "-Dzookeeper.ssl.keyStore.password=hunter2 @options",
    }, "print-cmd", "conf/zoo.cfg")
    assert.equal("-Da=1 2 -Db= -Dc=3 -Dzookeeper.ssl.keyStore.password=*** -Df=a b -De=5 conf/zoo.cfg", arguments)
    assert.not_matches("hunter2", messages)
    messages = refused({ JVMFLAGS = "-Da.password=two hunter2" }, "start")
    assert.matches("JVMFLAGS: a word after -Da.password is not a JVM option", messages, 1, true)
    assert.not_matches("hunter2", messages)
    assert.matches("-dzookeeper.x is not a JVM option", refused({ JVMFLAGS = "-dzookeeper.x=1" }, "start"), 1, true)
  end)

  it("enforces authentication that java.env demands in bash syntax #extra", function()
    write("conf/java.env", ('declare -a more=(%s)\n[[ -n $ZOOCFGDIR ]] && SERVER_JVMFLAGS+=" ${more[*]}"\n'
      .. "exec 9>lock\n[ -f /none ] && exit 1\n"):format(DEMAND))
    serve({ SERVER_JVMFLAGS = "-Djava.security.auth.login.config=jaas" })
    assert.is_false(anonymous_write())
    assert.equal(0, script({}, "status", "conf/zoo.cfg").code)
  end)

  it("reads an environment file with a byte-order mark and CRLF, and names CR and UTF-16 #heavy", function()
    write("conf/java.env", '\239\187\191JVMFLAGS="-Da=1 \\\r\n -Db=2"\r\n\r\nJAVA_TOOL_OPTIONS=-Dunexported\r\n')
    assert.equal("-Da=1 -Db=2 /bin/../conf/zoo.cfg", (command({}, "print-cmd")))
    for _, ending in ipairs({ "\r", "\nA=1\n" }) do
      write("conf/java.env", "# comment\rJVMFLAGS=-Da=1" .. ending)
      assert.matches("java.env has a CR without an LF: remove it, or save", refused({}, "start"), 1, true)
    end
    write("conf/java.env", "\255\254" .. ("JVMFLAGS=-Da=1\n"):gsub(".", "%0\0"))
    assert.matches("java.env is UTF-16", refused({}, "start"), 1, true)
  end)

  it("names the file and line of a shell error, but not its text #heavy", function()
    for text, message in pairs({
      ['A=1\nJVMFLAGS="-Dp=hunter2\n'] = "java.env:2: syntax error",
      ["A=1\nJVMFLAGS=-Xmx1g -Dp=hunter2\n"] = "java.env:2: an assignment fails",
      ["exit 0\n"] = "java.env: the shell exited before the end",
    }) do
      write("conf/java.env", text)
      local messages = refused({}, "start")
      assert.matches(message, messages, 1, true)
      assert.not_matches("hunter2", messages)
    end
    write("conf/java.env", "JVMFLAGS=-Da=1\nno-such-command\n")
    local arguments, messages = command({}, "print-cmd")
    assert.equal("-Da=1 /bin/../conf/zoo.cfg", arguments)
    assert.matches("warning: .*java.env:2: a command failed", messages)
  end)

  it("uses /bin/sh where there is no bash, and refuses what that cannot run #heavy", function()
    local env = { PATH = root .. "/bin" }
    write("conf/java.env", "JVMFLAGS=-Da=1\n")
    assert.equal("-Da=1 /bin/../conf/zoo.cfg", (command(env, "print-cmd")))
    if not uv.fs_realpath("/bin/sh"):find("bash$") then
      write("conf/java.env", "A=1\nJVMFLAGS+=-Da=1\n")
      assert.matches("java.env:2: /bin/sh reports an error, and bash is not installed", refused(env, "start"), 1, true)
    end
  end)

  local function preflight(env, ...)
    return program.run({ program.zklua(), "preflight", ... }, { env = env, cwd = root })
  end

  for _, name in ipairs({ "bin/zkEnv.sh", "libexec/zkEnv.sh" }) do
    it("refuses a demand for authentication in " .. name .. ", and names other properties there", function()
      local message = name:gsub("%.", "%%.") .. " sets %-Dzookeeper.session"
      assert(uv.fs_mkdir(root .. "/libexec", 448))
      write(name, ('export SERVER_JVMFLAGS="-Xmx1g %s $SERVER_JVMFLAGS"\n'):format(DEMAND))
      assert.matches(message, refused({}, "start"))
      assert(uv.fs_mkdir(root .. "/other/conf", 448))
      assert.matches(message, refused({}, "start", configure("other/conf/zoo.cfg")))
      local result = program.run({ program.zklua(), "server", "zoo.cfg" }, { cwd = root .. "/conf" })
      assert.equal(2, result.code)
      assert.matches(message, result.stderr)
      assert.matches("refused .*" .. message, preflight({}, "conf").stdout)
      assert.matches(message, preflight({ PATH = root .. "/bin" }, "other/conf").stdout)
      assert.matches(message, preflight({ ZOOBINDIR = "bin" }, "other/conf").stdout)
      write(name, "JVMFLAGS=-Djute.maxbuffer=9999\n")
      serve({})
      assert.matches("warning: %S*zkEnv.sh sets %-Djute.maxbuffer", running.stderr)
      assert.equal(1, select(2, running.stderr:gsub(" sets %-D", "")))
    end)
  end

  it("follows the files that zkEnv.sh names by absolute paths #heavy", function()
    local inner = write("other/in ner.sh", "JVMFLAGS=" .. DEMAND)
    local options = write("other/options", "# options\n" .. DEMAND)
    local outer = write("other/outer.sh", (". %s/bin/zkEnv.sh\nsource '%s'\n"):format(root, inner))
    for _, text in ipairs({ '. "' .. inner .. '"', ("if true; then . %s; fi"):format(outer),
      ("[ -f /none ] || source %s # more"):format(outer), "SERVER_JVMFLAGS=@" .. options,
      ('JVMFLAGS="-Xmx1g -XX:VMOptionsFile=%s -Xms1g"'):format(options) }) do
      write("bin/zkEnv.sh", text)
      assert.matches("/other/[^/]* sets %-Dzookeeper.session", refused({}, "start"))
    end
    write("bin/zkEnv.sh", "")
    assert.matches("options sets %-Dzookeeper.session", refused({ JAVA_OPTS = "@" .. options }, "start"))
  end)

  it("follows the files that are named with the variables of Apache's script #heavy", function()
    write("other/sasl.sh", "JVMFLAGS=" .. DEMAND)
    for _, text in ipairs({ '. "$ZOOCFGDIR/../other/sasl.sh"', '. "${ZOOBINDIR}"/../other/sasl.sh',
      "source $ZOOBIN/../other/sasl.sh", 'JVMFLAGS="@${ZOOKEEPER_PREFIX}/other/sasl.sh"' }) do
      write("bin/zkEnv.sh", text)
      assert.matches("/other/sasl.sh sets %-Dzookeeper.session", refused({}, "start"))
      assert.matches("refused .*/other/sasl.sh sets %-Dzookeeper.session", preflight({}, "conf").stdout)
    end
    write("other/java.env", "JVMFLAGS=" .. DEMAND)
    write("bin/zkEnv.sh", '. "$ZOOKEEPER_PREFIX/other/java.env"')
    assert.matches("/other/java.env sets %-Dzookeeper.session", refused({}, "start"))
    write("bin/zkEnv.sh", "")
    for _, variable in ipairs({ "ZOOCFGDIR", "ZOOBINDIR" }) do
      write("conf/java.env", (". $%s/../other/sasl.sh"):format(variable))
      local result = program.run({ program.zklua(), "server", "conf/zoo.cfg" }, { cwd = root })
      assert.equal(2, result.code)
      assert.matches("/other/sasl.sh sets %-Dzookeeper.session", result.stderr)
    end
  end)

  it("follows a file whose content becomes flags #heavy", function()
    write("other/flags", DEMAND)
    for _, text in ipairs({ 'JVMFLAGS="$JVMFLAGS $(cat %s/other/flags)"', "SERVER_JVMFLAGS=`cat %s/other/flags`",
      'export JAVA_OPTS="$(< "%s/other/flags")"', 'JVMFLAGS=$(cat "$ZOOCFGDIR/../other/flags")' }) do
      write("bin/zkEnv.sh", text:format(root))
      assert.matches("/other/flags sets %-Dzookeeper.session", refused({}, "start"))
    end
    for _, text in ipairs({ 'PID=$(cat "$PIDFILE")', 'JVMFLAGS="-Dapp.token=$(cat %s/other/flags)"',
      'CLIENT_JVMFLAGS="$(cat %s/other/flags)"' }) do
      write("bin/zkEnv.sh", text:format(root))
      local result = preflight({}, "conf")
      assert.matches("applied +dataDir", result.stdout)
      assert.not_matches("other/flags", result.stdout)
      assert.not_matches("names a file", result.stdout)
    end
  end)

  it("says what it cannot search, and is silent about the usual sources #heavy", function()
    for i = 1, 5 do
      write("other/" .. i, (". %s/other/%d\n"):format(root, i + 1))
    end
    local many = {}
    for i = 1, 40 do
      many[i] = ". " .. write("other/many" .. i, "")
    end
    for text, message in pairs({
      ["\255\254" .. ("JVMFLAGS=" .. DEMAND):gsub(".", "%0\0")] = "zkEnv.sh .*UTF%-16",
      ['. "$HOME/hunter2.sh"'] = "zkEnv.sh names a file .*absolute path",
      ['ZOOCFGDIR=/none; . "$ZOOCFGDIR/hunter2.sh"'] = "zkEnv.sh names a file .*absolute path",
      ["JVMFLAGS=@hunter2"] = "zkEnv.sh names a file .*absolute path",
      [". " .. root .. "/other/1"] = "other/5 .*limit is 4 levels",
      [table.concat(many, "\n")] = "many40 .*32 files",
    }) do
      write("bin/zkEnv.sh", text)
      local report = preflight({}, "conf").stdout
      assert.matches(message, report)
      assert.not_matches("hunter2", report)
    end
    write("bin/zkEnv.sh", '. "${ZOOCFGDIR}/zookeeper-env.sh"\n. "$ZOOCFGDIR/java.env"\n[ -f /none ] && . /none\n'
      .. 'find . -name "${A[@]}" "$@" # . $B\nJVMFLAGS="-Dp=@word"\n'
      .. 'export CLIENT_JVMFLAGS="-Xmx1g -Djava.security.auth.login.config=client"\n')
    assert.not_matches("zkEnv", preflight({}, "conf").stdout)
  end)

  it("searches an edited zkServer.sh for demands only #heavy", function()
    local stock = '#!/bin/bash\n. "$ZOOBINDIR"/zkEnv.sh\nA=-Dzookeeper.datadir.autocreate=false\n'
    assert(os.remove(root .. "/bin/zkServer.sh"))
    write("bin/zkServer.sh", stock)
    assert.not_matches("bin/zkServer.sh [a-z]+s ", preflight({}, "conf").stdout)
    write("bin/zkServer.sh", stock .. "java " .. DEMAND)
    assert.matches("refused .*zkServer.sh sets %-Dzookeeper.session", preflight({}, "conf").stdout)
    assert(os.remove(root .. "/bin/zkServer.sh") and uv.fs_symlink(program.zklua(), root .. "/bin/zkServer.sh"))
  end)

  it("refuses each unread flag that would be recorded, if the server has what it protects #heavy", function()
    write("bin/zkEnv.sh", "JVMFLAGS=-Dzookeeper.digestUsersFile=users")
    assert.matches("sets -Dzookeeper.digestUsersFile", refused({}, "start"), 1, true)
    write("bin/zkEnv.sh", "JVMFLAGS=-Dzookeeper.ssl.trustStore.location=ca")
    configure("conf/zoo.cfg", "secureClientPort=0\nssl.keyStore.location=store\n")
    assert.matches("zklua: %S*zkEnv.sh sets %-Dzookeeper.ssl.trustStore", refused({}, "start"))
    configure("conf/zoo.cfg")
    serve({})
    assert.matches("warning: %S*zkEnv.sh sets %-Dzookeeper.ssl.trustStore", running.stderr)
  end)

  it("reaches a running server although its java.env has grown above 16 MiB #heavy", function()
    write("conf/zookeeper-env.sh", "ZOOPIDFILE=" .. root .. "/pid")
    assert.equal(0, script({}, "start").code)
    write("conf/java.env", ("#"):rep(16 * 1024 * 1024 + 1))
    finally(function() os.remove(root .. "/conf/java.env") end)
    assert.equal(0, script({}, "status").code)
    local result = script({}, "--config", "conf", "stop")
    assert.equal("Stopping zookeeper ... STOPPED\n", result.stdout)
    assert.matches("warning: %S*java.env is ignored: it is larger than 16 MiB", result.stderr)
  end)

  it("names Debian's environment file once, although zkEnv.sh links to it #heavy", function()
    assert(uv.fs_symlink(write("conf/environment", "JAVA_OPTS=-Djute.maxbuffer=9999\n"), root .. "/bin/zkEnv.sh"))
    serve({})
    assert.equal(1, select(2, running.stderr:gsub(" sets %-D", "")))
  end)

  it("neither runs nor mentions a zkEnv.sh without ZooKeeper's properties", function()
    write("bin/zkEnv.sh", 'SERVER_JVMFLAGS="-Xmx1g -Dzookeeper.log.dir=. $SERVER_JVMFLAGS"\nexit 1\n')
    serve({})
    assert.not_matches("zkEnv", running.stderr)
  end)

  it("gives environment files the same variables in preflight #heavy", function()
    local report = 'echo "$1 $ZOOBIN $ZOOBINDIR $ZOOKEEPER_PREFIX $(cd "$ZOOCFGDIR"; pwd -P)" >' .. root .. "/seen"
    local function check(directory)
      write(directory .. "/java.env", report)
      local expected = ("start @/bin @/bin @/bin/.. %s\n"):gsub("@", root)
        :format(uv.fs_realpath(root .. "/" .. directory))
      assert.equal(0, program.run({ "../bin/zkServer.sh", "start" }, { cwd = root .. "/other" }).code)
      assert.equal(expected, files.read(root .. "/seen"))
      script({}, "stop")
      for _, argument in ipairs({ directory, directory .. "/zoo.cfg", "bin/../" .. directory .. "/" }) do
        assert(os.remove(root .. "/seen"))
        preflight({}, argument)
        assert.equal(expected, files.read(root .. "/seen"), argument)
      end
    end
    check("conf")
    assert(uv.fs_mkdir(root .. "/etc", 448) and uv.fs_rename(root .. "/conf", root .. "/etc/zookeeper"))
    check("etc/zookeeper")
    assert(uv.fs_rename(root .. "/etc/zookeeper", root .. "/other/linked"))
    assert(uv.fs_symlink("other/linked", root .. "/conf"))
    check("conf")
  end)

  it("takes environment files of up to 16 MiB #heavy", function()
    local function padded(name, text, size)
      return write(name, "#" .. ("x"):rep(size - #text - 2) .. "\n" .. text)
    end
    padded("conf/java.env", "JVMFLAGS=-Da=1\n", 16 * 1024 * 1024)
    assert.equal("-Da=1 /bin/../conf/zoo.cfg", (command({}, "print-cmd")))
    assert(os.remove(root .. "/conf/java.env"))
    padded("bin/zkEnv.sh", "JVMFLAGS=" .. DEMAND, 16 * 1024 * 1024)
    assert.matches("zkEnv.sh sets -Dzookeeper.session", refused({}, "start"), 1, true)
    assert(os.remove(root .. "/bin/zkEnv.sh"))
    for _, name in ipairs({ "conf/java.env", "conf/zookeeper-env.sh", "conf/environment", "bin/zkEnv.sh" }) do
      local path, message = padded(name, "A=1\n", 16 * 1024 * 1024 + 1), name .. " is larger than 16 MiB"
      assert.matches(message, refused({}, "start"), 1, true)
      assert.matches(message, preflight({}, "conf").stdout, 1, true)
      assert.matches(message, program.run({ program.zklua(), "server", root .. "/conf/zoo.cfg" }).stderr, 1, true)
      assert(os.remove(path))
    end
    local endless = program.run({ "sh", "-c", 'yes | "$0" preflight conf --env-file /dev/stdin', program.zklua() },
      { cwd = root })
    assert.matches("/dev/stdin is larger than 16 MiB", endless.stdout, 1, true)
  end)

  it("limits the variables and the errors of environment files #heavy", function()
    local LIMITS = "set more than 1048576 bytes of variables, or write 65536 bytes of errors"
    local function accepts(text)
      write("conf/java.env", text)
      local result = script({}, "print-cmd")
      assert.is_true(result.code == 0 or result.stderr:find(LIMITS, 1, true) ~= nil, result.stderr)
      return result.code == 0
    end
    assert.is_true(accepts("CLIENT_JVMFLAGS=" .. ("x"):rep(1020 * 1024)))
    assert.is_false(accepts("CLIENT_JVMFLAGS=" .. ("x"):rep(1024 * 1024)))
    assert.is_true(accepts("echo " .. ("x"):rep(63 * 1024) .. " >&2"))
    assert.is_false(accepts("echo " .. ("x"):rep(64 * 1024) .. " >&2"))
  end)

  it("limits the number of JVM options and the size of their file #heavy", function()
    command({ JVMFLAGS = ("-Xmx1g "):rep(1024) }, "print-cmd")
    assert.matches("too many JVM options: the limit is 1024", refused({ JVMFLAGS = ("-Xmx1g "):rep(1025) }, "start"))
    local flags = { JVMFLAGS = "@" .. write("options", (" "):rep(1024 * 1024)) }
    command(flags, "print-cmd")
    write("options", (" "):rep(1024 * 1024 + 1))
    assert.matches("options: File too large", refused(flags, "start"))
  end)

  describe("with a named pipe #heavy", function()
    local function make_pipe(name)
      assert.equal(0, program.run({ "mkfifo", "-m", "600", root .. "/" .. name }).code)
    end

    -- Waits until the program names `name`, and then writes to the pipe once.
    local function feed(argv, name)
      running = program.start(argv, { cwd = root })
      running:says("waiting for %S*" .. name, "stderr")
      program.run({ "sh", "-c", "echo JVMFLAGS=-Dzookeeper.snapCount=77 >pipe" }, { cwd = root })
      local result = running:finish()
      running = nil
      return result.stdout
    end

    it("names the environment file that waits for it", function()
      make_pipe("pipe")
      write("conf/java.env", ". ./pipe\n")
      finally(function() os.remove(root .. "/conf/java.env") end) -- or `stop` would wait too
      assert.matches("snapCount=77", feed({ root .. "/bin/zkServer.sh", "print-cmd" }, "java.env"))
    end)

    it("reads it once as the --env-file of preflight", function()
      make_pipe("pipe")
      assert.matches("applied +zookeeper.snapCount=77",
        feed({ program.zklua(), "preflight", "conf", "--env-file", "pipe" }, "pipe"))
    end)

    it("does not source it as java.env, like Apache's script, and says so", function()
      make_pipe("conf/java.env")
      serve({})
      assert.matches("java.env is not read, because it is a named pipe", running.stderr, 1, true)
    end)
  end)

  -- Runs shell commands with mounts and a network of their own.
  local function isolated(commands)
    capabilities.need(pending, "mount_namespace", "network_namespace")
    return program.run({ "unshare", "--mount", "--net", "bash", "-c",
      "mount -t tmpfs none /var/lib || exit 99\n" .. commands }, { cwd = root })
  end

  it("refuses an environment file by name where there is no shell #extra", function()
    write("conf/java.env", "JVMFLAGS=" .. DEMAND)
    local result = isolated("mount --bind /dev/null /bin/sh && exec bin/zkServer.sh start-foreground")
    assert.equal(2, result.code)
    assert.matches("cannot source .*/conf/java.env: /bin/sh: ", result.stderr)
  end)

  it("starts the default server without a zoo.cfg, unless a packaged one would be passed over #extra", function()
    os.remove(root .. "/conf/zoo.cfg")
    local result = isolated([[
      ip link set lo up && mount -t tmpfs none /etc && mkdir -p /etc/zookeeper/conf || exit 99
      try() { bin/zkServer.sh start && bin/zkServer.sh stop; }
      touch /etc/zookeeper/conf/zoo.cfg; try
      rm /etc/zookeeper/conf/zoo.cfg; try
      touch /etc/zookeeper/conf/zoo.cfg; try]])
    assert.equal("Starting zookeeper ... FAILED TO START\n"
      .. ("Starting zookeeper ... STARTED\nStopping zookeeper ... STOPPED\n"):rep(2), result.stdout)
    assert.matches("use --config /etc/zookeeper/conf", result.stderr, 1, true)
  end)

  it("puts the pid file and the log where the variables say, and stops a server after a bad edit #heavy", function()
    write("conf/zookeeper-env.sh", "ZOOPIDFILE=run/zk/pid\nZOO_LOG_DIR=log/zk\nUSER=me\nHOSTNAME=here\n")
    assert.equal("Starting zookeeper ... STARTED\n", script({}, "start").stdout)
    local pid = tonumber(files.read(root .. "/run/zk/pid"))
    assert.equal(("Client port found: %d. Client address: 127.0.0.1. Client SSL: false.\nMode: standalone\n")
      :format(port), script({}, "status").stdout)
    assert.is_truthy(apache.wait_for(30, function()
      return files.read(root .. "/log/zk/zookeeper-me-server-here.out"):find("serving at")
    end))
    configure("conf/zoo.cfg", "tickTime=soon\n")
    assert.equal(2, script({}, "restart").code)
    assert.equal(0, uv.kill(pid, 0))
    assert.equal("Stopping zookeeper ... STOPPED\n", script({}, "stop").stdout)
    assert.equal("Stopping zookeeper ... no zookeeper to stop (could not find file run/zk/pid)\n",
      script({}, "stop").stdout)
  end)

  it("stops the process of a pid file without a lock only if it is Apache's server", function()
    local env = { ZOOPIDFILE = root .. "/pid" }
    for _, class in ipairs({ "Other", "org.apache.zookeeper.server.quorum.QuorumPeerMain" }) do
      running = program.start({ "/bin/sh", "-c", "echo $$; read line", class }, { stdin = true })
      write("pid", running:says("(%d+)\n"))
      assert.matches(class == "Other" and "no zookeeper to stop" or "STOPPED", script(env, "stop").stdout)
      running:kill("sigkill")
      assert.equal(class == "Other" and 9 or 15, running:finish().signal)
      running = nil
    end
  end)

  it("looks for no other pid file than ZOOPIDFILE", function()
    finally(function() script({}, "stop") end)
    assert.equal(0, script({}, "start").code)
    assert.matches("no zookeeper to stop", script({ ZOOPIDFILE = root .. "/pid" }, "stop").stdout)
    assert.matches("STOPPED", script({}, "stop").stdout)
  end)

  it("waits for the exit of Apache's server, which loses its command line before it closes its ports #heavy", function()
    local exiting = [[trap 'exec sh -c "sleep 0.3; : >$1"' TERM; echo $$; while :; do sleep 0.05; done]]
    running = program.start({ "/bin/sh", "-c", exiting, "org.apache.zookeeper.server.quorum.QuorumPeerMain",
      root .. "/closed" })
    write("pid", running:says("(%d+)\n"))
    assert.matches("STOPPED", script({ ZOOPIDFILE = root .. "/pid" }, "stop").stdout)
    assert.truthy(uv.fs_stat(root .. "/closed"))
  end)

  it("creates no data directory with ZOO_DATADIR_AUTOCREATE_DISABLE", function()
    local result = script({ ZOO_DATADIR_AUTOCREATE_DISABLE = "1" }, "start")
    assert.equal(1, result.code)
    assert.matches("data directory is missing at " .. root .. "/data", result.stdout, 1, true)
    assert.is_nil(uv.fs_stat(root .. "/data"))
  end)

  it("reports the status of a server that accepts only TLS #extra", function()
    local made = certificates.new()
    made:authority("clients")
    made:issue("server"):issue("client", { by = "clients" })
    finally(function() made:remove() end)
    made:pkcs12("server", "secret")
    made:pkcs12("client", "other")
    local function tls(name, address, client_auth)
      return write(name, ("dataDir=%s/data\nsecureClientPort=%d\nsecureClientPortAddress=%s\nssl.clientAuth=%s\n"
        .. "ssl.keyStore.location=%s\nssl.keyStore.password=secret\nssl.trustStore.location=%s\npreAllocSize=64\n"
        .. "admin.enableServer=false\n")
        :format(root, port, address, client_auth, made:file("server.p12"), made:file("clients.pem")))
    end
    for _, client_auth in ipairs({ "none", "need" }) do
      tls("conf/zoo.cfg", "127.0.0.1", client_auth)
      serve({})
      assert.equal(("Client port found: %d. Client address: 127.0.0.1. Client SSL: true.\nMode: standalone\n")
        :format(port), script({}, "status").stdout)
      -- Under another name of its address the status socket is not found, as for another user.
      local other = tls("other/zoo.cfg", "localhost", client_auth)
      assert.equal(client_auth == "none" and 0 or 1, script({}, "status", other).code)
      assert.equal(0, script({ CLIENT_JVMFLAGS = "-Dzookeeper.ssl.keyStore.password=other "
        .. "-Dzookeeper.ssl.keyStore.location=" .. made:file("client.p12") }, "status", other).code)
      write("password", "\r\nother\r\n")
      assert.equal(0, script({ CLIENT_JVMFLAGS = "-Dzookeeper.ssl.keyStore.passwordPath=password "
        .. "-Dzookeeper.ssl.keyStore.location=" .. made:file("client.p12") }, "status", other).code)
      running:kill("sigterm")
      assert.equal(0, running:finish().code)
      running = nil
      assert.equal(1, script({}, "status").code)
    end
  end)

  it("answers with Apache's bytes while it has no leader, and gives the reason apart #heavy", function()
    local sentence, more = "This ZooKeeper instance is not currently serving requests", ports.reserve(4)
    configure("conf/zoo.cfg", ("4lw.commands.whitelist=*\nserver.1=127.0.0.1:%d:%d\nserver.2=127.0.0.1:%d:%d\n")
      :format(more[1], more[2], more[3], more[4]))
    assert(uv.fs_mkdir(root .. "/data", 448))
    write("data/myid", "1")
    serve({})
    assert.truthy(apache.wait_for(30, function()
      return (apache.four_letter({ port = port }, "wait") or ""):find("^LOOKING for a leader")
    end))
    for word in ("conf cons crst dirs dump mntr srst srvr stat wchc wchp wchs"):gmatch("%S+") do
      assert.equal(sentence .. "\n", apache.four_letter({ port = port }, word), word)
    end
    assert.equal(sentence, apache.four_letter({ port = port }, "hash"))
    local result = script({}, "status")
    assert.equal(1, result.code)
    assert.matches("\nError contacting service. It is probably not running.\n$", result.stdout)
    assert.matches("not serving: LOOKING for a leader", result.stderr)
    result = program.run({ program.zklua(), "-s", "127.0.0.1:" .. port, "status" })
    assert.matches("LOOKING for a leader", result.stdout .. result.stderr)
  end)

  describe("and zklua server", function()
    local function server(...)
      return { program.zklua(), "server", ... }
    end

    it("takes JVM options before the zoo.cfg, and hides their secrets #extra", function()
      serve({ KAFKA_OPTS = DEMAND }, server("-Xmx1g", DEMAND, "-Djava.security.auth.login.config=jaas",
        "-Dzookeeper.DigestAuthenticationProvider.superDigest=super:hunter2", "conf/zoo.cfg"))
      assert.is_false(anonymous_write())
      assert.not_matches("hunter2", files.read(("/proc/%d/cmdline"):format(uv.process_get_pid(running.handle))))
    end)

    it("refuses a demand for authentication that it does not read", function()
      local result = program.run(server("conf/zoo.cfg"), { cwd = root, env = { KAFKA_OPTS = DEMAND } })
      assert.equal(2, result.code)
      assert.matches("KAFKA_OPTS sets -Dzookeeper.sessionRequireClientSASLAuth", result.stderr, 1, true)
      write("conf/environment", ('JAVA_OPTS="%s"\n'):format(DEMAND))
      assert.matches("conf/environment sets -Dzookeeper.session", refused({}, "start"), 1, true)
      configure("other/zoo.cfg")
      write("other/java.env", "JVMFLAGS=" .. DEMAND)
      assert.matches("other/java.env sets -Dzookeeper.session", refused({}, "start", "other/zoo.cfg"), 1, true)
    end)

    it("starts with a JAAS section without users, unless every client must authenticate", function()
      local flag = "-Djava.security.auth.login.config="
        .. write("jaas", 'Server { a.PlainLoginModule required username="app" password="pw"; };')
      local result = program.run(server(flag, DEMAND, "conf/zoo.cfg"), { cwd = root })
      assert.equal(1, result.code)
      assert.matches("defines neither users", result.stderr, 1, true)
      serve({}, server(flag, "conf/zoo.cfg"))
      assert.matches("jaas defines neither users .* so no client can authenticate with SASL", running.stderr)
      assert.is_true(anonymous_write())
      assert.is_nil((zk.connect("127.0.0.1:" .. port, { sasl = { user = "app", password = "pw" } })))
    end)

    it("does not take requireClientAuthScheme for a demand, because Apache ignores it", function()
      serve({ KAFKA_OPTS = "-Dzookeeper.requireClientAuthScheme=sasl" }, server("conf/zoo.cfg"))
      assert.is_true(anonymous_write())
    end)

    it("warns of other properties that it does not read, unless the zoo.cfg has them", function()
      configure("conf/zoo.cfg", "snapCount=1000\n")
      write("conf/java.env", ("# %s\nJVMFLAGS='-Djute.maxbuffer=9999 -Dzookeeper.snapCount=9'\n"):format(DEMAND))
      serve({ JAVA_OPTS = "-Dzookeeper.log.dir=." }, server("conf/zoo.cfg"))
      assert.matches("warning: conf/java.env sets -Djute.maxbuffer", running.stderr, 1, true)
      assert.equal(1, select(2, running.stderr:gsub(" sets %-D", "")))
    end)
  end)
end)
