-- The unit, the guide's overrides and the package's scripts, with the mounts and variables that systemd would set up.
-- The optional job `systemd` tests them on a booted system.
local capabilities = require("support.capabilities")
local certificates = require("support.certificates")
local files = require("support.file")
local ports = require("support.ports")
local program = require("support.program")
local roots = require("support.root")

local UNIT, GUIDE = files.read("packaging/zklua-server.service"), files.read("docs/operating/server.md")
local PRIVATE_TMP = [[
  for tmp in /tmp /var/tmp; do
    mkdir -p $tmp/systemd-private-$$/tmp && mount --bind $tmp/systemd-private-$$/tmp $tmp
  done
]]
local DISCONNECTED_TMP = "mkdir /new; mount -t tmpfs none /new; mkdir /new/tmp; mount --bind /new/tmp /tmp\n"

local function override(title)
  return (assert(GUIDE:match("```ini(\n.-)```", (assert(GUIDE:find(title, 1, true))))))
end

describe("the service's unit and overrides #once", function()
  it("use only specifiers of systemd 247", function()
    assert.is_nil((UNIT .. GUIDE):match("%%%f[%a][^Stn]"))
  end)

  it("wait for the disk and have no private /tmp with a zoo.cfg", function()
    local lines = override("To use a `zoo.cfg`")
    assert.matches("[Unit]\nRequiresMountsFor=" .. lines:match("\nReadWritePaths=(%S+)") .. "\n", lines, 1, true)
    assert.matches("\nPrivateTmp=no\n", lines, 1, true)
  end)

  it("disable Apache's service, and wait for its stop", function()
    assert.matches("disable zookeeper && systemctl stop zookeeper &&", GUIDE, 1, true) -- --now skips an init script
    assert.matches("\nAfter=[^\n]* zookeeper%.service", UNIT)
  end)
end)

describe("as a service #once,", function()
  local it = capabilities.guard("mount_namespace", "chroot")
  local root, server

  -- Starts a script with its own /tmp, /var, /etc and /run, and this machine's programs.
  local function start(script)
    return program.start({ "unshare", "--mount", "sh", "-euc", [[
      mount --bind "$0" "$0" && cd "$0"
      for name in bin dev lib lib64 proc usr; do
        [ ! -d /$name ] || { mkdir -p $name && mount --rbind /$name $name; }
      done
      mount --bind sbin usr/sbin
      exec env -i PATH=/usr/sbin:/usr/bin:/bin unshare --root=. sh -ec "$1"]], root.path, script })
  end

  local function sh(script)
    local result = start(script):finish()
    assert.equal(0, result.code, result.stderr)
    return result.stdout .. result.stderr
  end

  -- Returns the start of a client's command line.
  local function serve(script)
    server = start("echo $$ >/pid\n" .. script)
    return "zklua -s 127.0.0.1:" .. server:says("serving at %S+:(%d+)", "stderr")
  end

  local function with_cfg(settings)
    files.write(root.path .. "/zoo.cfg", settings:gsub(" ", "\n")
      .. "\nclientPort=0\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n")
    return "exec zklua server /zoo.cfg"
  end

  -- A server with data in a private /tmp, as earlier releases ran it: it starts if it passes for a temporary one.
  local function in_private_tmp(mounts, settings)
    with_cfg(settings)
    return mounts .. "cp /zoo.cfg /tmp; SYSTEMD_EXEC_PID=1 exec zklua server /tmp/zoo.cfg"
  end

  before_each(function()
    root, server = roots.new(), nil
    assert.equal(0, program.run({ "sh", "-euc", [[
      mkdir "$0/sbin" && cp "$1" packaging/postinst packaging/prerm "$0/sbin" && cd "$0"
      mkdir -p var/tmp var/lib/zklua-server run/systemd/system etc/needrestart/conf.d
      printf '#!/bin/sh\nif [ $1 = show ]; then cat /pid; else echo "called: $*"; fi\n' >sbin/systemctl
      chmod +x sbin/*
      ln -s /bin/true sbin/sync # it would wait for the writes of all other tests
      ]], root.path, program.zklua() }).code)
  end)

  after_each(function()
    if server then
      server:kill("sigkill")
      server:finish()
    end
    root:remove()
  end)

  describe("the server", function()
    local CREDENTIAL = [[
      export CREDENTIALS_DIRECTORY=/run/credentials/zklua-server.service
      umask 077; mkdir -p $CREDENTIALS_DIRECTORY; echo digest:jobs:secret >$CREDENTIALS_DIRECTORY/]]
    local START = "\nexec zklua server --listen 127.0.0.1:0 "

    it("requires the password of the guide's override", function()
      local options = override("To serve other hosts"):match('ZKLUA_OPTIONS=(.-)"')
        :gsub("%%(.)", { t = "/run", n = "zklua-server.service" })
      local client = serve(CREDENTIAL .. "password" .. START .. "--memory " .. options)
      assert.matches("authentication", sh("! " .. client .. " create /a"))
      sh(client .. " --auth digest:jobs:secret create /a")
      assert.not_matches("credential 'password'", server.stderr)
    end)

    local CHILD = "\nzklua server --listen 127.0.0.1:0 "

    for _, case in ipairs({
      { "refuses --open beside the credential", CREDENTIAL .. "password" .. START .. "--memory --open", "'password'" },
      { "refuses it under a wrapper too",
        CREDENTIAL .. "password; export SYSTEMD_EXEC_PID=1" .. START .. "--data /data --open", "'password'" },
      { "accepts --open beside another credential", CREDENTIAL .. "zk1.key" .. START .. "--memory --open" },
      { "refuses a private /tmp", PRIVATE_TMP .. "export SYSTEMD_EXEC_PID=$$" .. START .. "--data /tmp/a/zk",
        "/tmp/a/zk" },
      { "refuses a private /tmp in memory", DISCONNECTED_TMP .. START .. "--data /tmp/zk", "/tmp/zk" },
      { "accepts a shared /tmp in memory", "mount -t tmpfs none /tmp" .. START .. "--data /tmp/zk" },
      { "refuses a link into it", PRIVATE_TMP .. "ln -s tmp /link" .. START .. "--data /link/zk", "/link/zk" },
      { "refuses a relative path in it", PRIVATE_TMP .. "cd /tmp" .. START .. "--data zk", "zk" },
      { "accepts --memory in it", PRIVATE_TMP .. "cd /tmp" .. START .. "--memory" },
      { "refuses a dataLogDir in a private /var/tmp, also under a wrapper",
        PRIVATE_TMP .. "export SYSTEMD_EXEC_PID=1\n", "/var/tmp/log", cfg = "dataDir=/data dataLogDir=/var/tmp/log" },
      { "accepts data outside a private /tmp", PRIVATE_TMP .. START .. "--data /tmpdata" },
      { "accepts a directory that is bound into it",
        PRIVATE_TMP .. "mkdir /tmp/zk; mount --bind /var/lib /tmp/zk" .. START .. "--data /tmp/zk" },
      { "accepts the shared /tmp", "export SYSTEMD_EXEC_PID=$$" .. START .. "--data /tmp/zk" },
      { "accepts being another service's temporary server",
        PRIVATE_TMP .. CREDENTIAL .. "password; export SYSTEMD_EXEC_PID=1" .. START .. "--data /tmp/zk --open" },
    }) do
      it(case[1], function()
        local script = case[2] .. (case.cfg and with_cfg(case.cfg) or "")
        if not case[3] then
          return serve(script)
        end
        local result = start(script):finish()
        assert.equal(2, result.code)
        assert.equal(case[3], result.stderr:match("(%S+) is in the service's private")
          or result.stderr:match("loads the credential (%S+),"))
      end)
    end

    it("is another service's temporary server also without systemd's variable, and as local:", function()
      sh(PRIVATE_TMP .. CHILD .. [[--data /tmp/zk 2>/log &
        until grep -qs 'serving at' /log; do kill -0 $!; sleep 0.05; done
        kill $!
        zklua -s local:/tmp/local create /a]])
    end)

    for _, settings in ipairs({ "dataDir=/tmp/zk", "dataDir=/data dataLogDir=/tmp/zk" }) do
      it("names ReadWritePaths for a new or used read-only directory: " .. settings, function()
        local read_only = "mount --bind -o ro /tmp /tmp; ! (" .. with_cfg(settings) .. ")"
        assert.matches("Read%-only file system.*ReadWritePaths", sh(read_only))
        serve(with_cfg(settings))
        server:kill("sigterm")
        server:finish()
        assert.matches("Read%-only file system.*ReadWritePaths", sh(read_only))
      end)
    end
  end)

  it("the guide's rescue neither overwrites its copy nor kills a server whose data it does not copy", function()
    local rescue = files.read("docs/operating/upgrading.md"):match("### Move data out.-```sh systemd(.-)```")
    sh(serve(in_private_tmp(PRIVATE_TMP, "dataDir=/var/tmp/zk")) .. " create /a kept")
    assert.equal(1, start(rescue):finish().code)
    rescue = rescue:gsub("/tmp", "/var/tmp")
    sh(rescue)
    server:finish()
    serve(in_private_tmp(PRIVATE_TMP, "dataDir=/var/tmp/zk"))
    assert.equal(1, start(rescue):finish().code)
    server:kill("sigkill")
    server:finish()
    assert.equal("kept\n", sh(serve(with_cfg("dataDir=/var/lib/zklua-server/saved-tmp/zk")) .. " get /a"))
  end)

  describe("the package", function()
    it("restarts and stops the server, unless policy-rc.d forbids that", function()
      serve(PRIVATE_TMP .. with_cfg("dataDir=/data"))
      local scripts = "postinst configure 1.0.0; prerm remove"
      assert.matches("called: try%-restart zklua%-server.*called: stop zklua%-server", sh(scripts))
      sh([[printf '#!/bin/sh\nexit 101\n' >/sbin/policy-rc.d; chmod +x /sbin/policy-rc.d]])
      assert.equal("called: daemon-reload\ncalled: disable zklua-server\n", start(scripts):finish().stdout)
    end)

    it("does not restart a server in a private /tmp in memory", function()
      serve(in_private_tmp(DISCONNECTED_TMP, "dataDir=/tmp/zk"))
      assert.matches("was not restarted", sh("postinst configure 1.0.0"), 1, true)
    end)

    local function assert_left_running(reason)
      local printed = sh("postinst configure 1.0.0; ls /etc/needrestart/conf.d")
      assert.not_matches("called: %S*restart", printed)
      assert.matches("zklua.*%.conf.*was not restarted.*" .. reason .. ".*systemctl restart zklua%-server", printed)
    end

    for _, case in ipairs({
      { "a misspelt key", "echo admin.needClientAuht=true >>/zoo.cfg", "needClientAuht" },
      { "a lost demand for authentication", "sed -i /digestUsersFile/d /zoo.cfg", "was served with" },
      { "an unread flag", "echo JVMFLAGS=-Dzookeeper.sessionRequireClientSASLAuth=true >/java.env", "java.env" },
      { "a damaged key store", "echo secureClientPort=0 ssl.clientAuth=none ssl.keyStore.location=/pid | xargs -n1 "
        .. ">>/zoo.cfg", "client%-tls" },
      { "a unit that has changed", "mkdir -p /etc/systemd/system; touch -d tomorrow /etc/systemd/system/"
        .. "zklua-server.service", "Changed since.*/etc/systemd" },
    }) do
      it("does not restart a server into " .. case[1], function()
        local client = serve("(umask 077; echo digest:app:pw >/users)\n"
          .. with_cfg("dataDir=/data digestUsersFile=/users"))
        sh(case[2])
        assert_left_running(case[3])
        sh(client .. " --auth @/users create /a")
      end)
    end

    it("checks with the server's environment, mounts, directory and user, and changes no file", function()
      serve([[
        chmod 755 /; mount -t tmpfs none /run; cd /run; mkdir credentials; export CREDENTIALS_DIRECTORY=credentials
        exec setpriv --reuid 1 --regid 1 --groups 7 zklua server --port 0 --data data --open]])
      local run = "/proc/$(cat /pid)/root/run"
      local list = "ls -lRA --full-time " .. run
      local before = sh(list)
      assert.equal("", sh("zklua server --check-restart $(cat /pid)"))
      assert.equal(before, sh(list))
      sh("cd " .. run .. "/credentials; touch password; chmod 700 .")
      assert.matches("called: try-restart", sh("postinst configure 1.0.0"), 1, true)
      sh("cd " .. run .. "/credentials; chgrp 7 .; chmod 750 .")
      assert_left_running("credential 'password'")
    end)

    it("checks a password that the server has hidden in its arguments", function()
      serve("export FLAG=-Dzookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=\n"
        .. with_cfg("dataDir=/data"):gsub("server", "server $FLAG"))
      assert.equal("", sh("grep -q =xxxx /proc/$(cat /pid)/cmdline; zklua server --check-restart $(cat /pid)"))
    end)

    it("does not restart a server into TLS settings that reject every client or member", function()
      local made, member_ports = certificates.new(), ports.reserve(2)
      finally(function() made:remove() end)
      made:dated_authority("sub", { by = "ca", from = -1, to = 30 })
      made:issue("own", { by = "sub", hosts = "IP:127.0.0.1" })
      made:crl("current", "sub", -1, 30)
      made:crl("expired", "sub", -9, -1)
      made:revoke("sub")
      assert(os.execute(("cp -r '%s' '%s/tls'"):format(made.directory, root.path)))
      sh([[cd /tls; umask 077; cat own.key own.pem sub.pem >keys; cat ca.pem ca.crl >revoked; echo 1 >myid
        for list in current expired; do
          mkdir $list; cp sub.pem $list.pem $list; openssl rehash $list
        done]])
      serve(with_cfg("dataDir=/data"))
      local CLIENTS = "dataDir=/data secureClientPort=0 ssl.keyStore.location=/tls/keys"
      local MEMBERS = ("dataDir=/tls standaloneEnabled=false server.1=127.0.0.1:%d:%d sslQuorum=true "
        .. "ssl.quorum.keyStore.location=/tls/keys ssl.quorum.trustStore.location=/tls/")
        :format(member_ports[1], member_ports[2])
      for settings, reason in pairs({
        [CLIENTS] = "client%-tls: .*set ssl.trustStore.location",
        [CLIENTS .. " ssl.trustStore.location=/tls/expired"] = "client%-tls: .*CN=sub.* has expired.*replace",
        [MEMBERS .. "expired"] = "quorum%-tls: .*CN=sub.* has expired.*replace",
        [MEMBERS .. "revoked"] = "quorum%-tls: .*revoked.*replace",
      }) do
        with_cfg(settings)
        assert_left_running(reason)
      end
      for _, settings in ipairs({ CLIENTS .. " ssl.clientAuth=none", CLIENTS .. " ssl.trustStore.location=/tls/current",
        MEMBERS .. "current", MEMBERS .. "ca.pem" }) do
        with_cfg(settings)
        sh("zklua server --check-restart $(cat /pid)")
      end
    end)

    it("names preflight for a hidden password that it cannot find", function()
      serve(with_cfg("dataDir=/data"):gsub("server", "server -Dzookeeper.ssl.keyStore.password=secret") .. "")
      assert_left_running("hidden the value of %-Dzookeeper.ssl.keyStore.password.*zklua preflight ZOO.CFG")
    end)

    it("has nothing to check for the server of local:", function()
      server = start("echo $$ >/pid; echo started; exec zklua server --local /local")
      server:says("started")
      assert.equal("", sh("until [ -S /local/sock ]; do sleep 0.01; done; zklua server --check-restart $(cat /pid)"))
    end)

    it("does not restart a server that it cannot check", function()
      server = start("echo $$ >/pid; echo started; exec sleep 600")
      server:says("started")
      assert_left_running("its command is not `zklua server`.*zklua preflight ZOO.CFG")
    end)

    it("restarts a server in the shared /tmp", function()
      serve(with_cfg("dataDir=/tmp/zk"))
      assert.matches("called: try-restart", sh("postinst configure 1.0.0"), 1, true)
    end)

    for _, settings in ipairs({ "dataDir=/tmp/zookeeper", "dataDir=/data dataLogDir=/var/tmp/log",
      "dataDir=/tmp/zk dataLogDir=/var/tmp/zk" }) do
      it("does not restart a server in a private /tmp, and prints steps that keep its nodes: " .. settings, function()
        sh(serve(in_private_tmp(PRIVATE_TMP, settings)) .. " create /a kept")
        local printed = sh("postinst configure 1.0.0")
        assert.not_matches("called: %S*restart", printed)
        local needrestart = [[perl -e 'do $_ for </etc/needrestart/conf.d/*.conf>;
          print "skipped" if grep { "zklua-server.service" =~ $_ } keys %{$nrconf{override_rc}}']]
        assert.equal("skipped", sh(needrestart))
        local moved = settings
        for from, to in printed:gmatch("(/%S+) with (/[%w/-]+)") do
          moved = moved:gsub("=" .. from, "=" .. to)
        end
        assert.matches("called: restart", sh(printed:match("\n    ([^\n]+)")))
        server:finish()
        assert.equal("", sh(needrestart))
        assert.equal("kept\n", sh(serve(PRIVATE_TMP .. with_cfg(moved)) .. " get /a"))
        assert.matches("called: try-restart", sh("postinst configure 1.0.0"), 1, true)
      end)
    end
  end)
end)
