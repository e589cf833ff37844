-- `watch --output FILE`.
local capabilities = require("support.capabilities")
local commands = require("support.commands")
local files = require("support.file")
local patience = require("support.patience")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local unpack = require("zklua.base.compat").unpack

local FILE = "etc/app.conf"
-- Prints the file, and fails while `broken` exists.
local RELOAD = { "sh", "-c", 'test ! -e broken && echo "loaded $(cat etc/app.conf)."' }

describe("watch --output #once", function()
  local c, shell, started, watcher

  local function start(line)
    watcher = shell:start(line)
    started[#started + 1] = watcher
  end

  local function watch(command)
    local line = { "watch", "--output", FILE, "/config", command and "--" }
    for _, word in ipairs(command or {}) do
      line[#line + 1] = word
    end
    start(line)
  end

  local function stop(signal)
    watcher:kill(signal)
    return watcher:finish()
  end

  local function script(text)
    local ran = program.run({ "sh", "-c", text, program.zklua() }, { cwd = shell.folder,
      env = { ZKLUA_SERVER = shell.server, XDG_CONFIG_HOME = shell.folder, LD_PRELOAD = false } })
    return ran.stdout .. ran.stderr
  end

  local function content()
    return files.read(shell.folder .. "/" .. FILE)
  end

  local function wait_for_reload(data)
    watcher:says("loaded " .. data .. "%.")
    patience.eventually(zk, function()
      return not uv.fs_stat(shell.folder .. "/etc/.app.conf.pending")
    end)
  end

  local function reloads()
    return select(2, watcher.stdout:gsub("loaded", ""))
  end

  before_each(function()
    local servers = zkserver.shared().connect_string .. zkserver.fresh_path("output")
    c, shell, started = assert(zk.connect(servers)), commands.new(servers), {}
    assert(c:create("/config", "new", { parents = true }))
    script("mkdir etc; printf old >etc/app.conf")
  end)

  after_each(function()
    for _, process in ipairs(started) do
      process:kill("sigkill")
      process:finish()
    end
    c:close()
    shell:close()
  end)

  it("writes the exact bytes without a command, and prints no data", function()
    start({ "watch", "--json", "--output", FILE, "/config" })
    watcher:says('^{"change":"written","file":"etc/app.conf","path":"/config","version":0}\n')
    for version, data in ipairs({ "\0\255\r\n", "", "x", zk.null, ("y"):rep(900000) }) do
      assert(c:set("/config", data))
      watcher:says(('"version":%d}'):format(version))
      assert.equal(data == zk.null and "" or data, content())
    end
    assert.equal("app.conf\n", script("ls -A etc"))
  end)

  it("renames a new file over the target of a link, and keeps the mode", function()
    script("mkdir real; mv etc/app.conf real; chmod 600 real/app.conf; ln -s ../real/app.conf etc; ln real/app.conf b")
    watch()
    watcher:says("version 0 written to etc/app.conf")
    assert.equal("newold600\n../real/app.conf\napp.conf\n",
      script("cat real/app.conf b; stat -c %a real/app.conf; readlink etc/app.conf; ls -A real"))
  end)

  it("creates a missing file with the umask, also for empty data", function()
    assert(c:set("/config", ""))
    started[1] = program.start({ "sh", "-c", 'umask 027; exec "$0" -s "$1" watch --output new /config',
      program.zklua(), shell.server }, { cwd = shell.folder, env = { XDG_CONFIG_HOME = shell.folder } })
    started[1]:says("written")
    assert.equal("640 0\n", script("stat -c '%a %s' new"))
  end)

  it("creates a private file if the node is restricted by then, and keeps the mode of an existing one", function()
    assert(c:delete("/config") and c:add_auth("digest", "ann:secret"))
    started[1] = program.start({ "sh", "-c", 'umask 022; exec "$0" -s "$1" watch --output new /config',
      program.zklua(), shell.server }, { cwd = shell.folder,
      env = { XDG_CONFIG_HOME = shell.folder, ZKLUA_AUTH = "digest:ann:secret" } })
    started[1]:says("does not exist", "stderr")
    assert(c:create("/config", "secret", { acl = { zk.acl.digest("ann", "secret"), zk.acl.world("w") } }))
    started[1]:says("version 0 written")
    assert.equal("600\n", script("stat -c %a new; chmod 640 new"))
    assert(c:set("/config", "other"))
    started[1]:says("version 1 written")
    assert.equal("640\n", script("stat -c %a new"))
  end)

  it("keeps the owner, or refuses the file #extra", function()
    capabilities.need(pending, "change_user", "chown")
    script("chown 4321:5678 etc/app.conf; chmod 666 etc/app.conf; chown 1234 etc; chmod 755 .")
    assert.matches("cannot write etc/app.conf: cannot keep its owner", script([[cp "$0" copy
      HOME=/nonexistent XDG_CONFIG_HOME= setpriv --reuid 1234 --regid 1234 --clear-groups \
        ./copy watch --output etc/app.conf /config]]))
    assert.equal("old", content())
    watch(RELOAD)
    wait_for_reload("new")
    assert.equal("4321:5678 666\napp.conf\n", script("stat -c '%u:%g %a' etc/app.conf; ls -A etc"))
  end)

  for _, last in ipairs({ "newer", "new" }) do
    it("reloads if another watcher has replaced the file during its command, finally with " .. last, function()
      watch({ "sh", "-c", RELOAD[3] .. "; until test -e go; do sleep 0.02; done" })
      local slow = watcher
      slow:says("loaded new%.")
      watch()
      for version, data in ipairs({ "between", last }) do
        assert(c:set("/config", data))
        watcher:says(("version %d written"):format(version))
      end
      script("touch go")
      slow:says(("loaded new%%.\n.*loaded %s%%."):format(last))
    end)
  end

  it("keeps extended attributes, and takes no ACL from the directory #extra", function()
    capabilities.need(pending, "xattr")
    script([[python3 -c 'import os, struct
os.setxattr("etc/app.conf", "user.label", b"a\0b"); os.setxattr("etc/app.conf", "user.empty", b"")
entries = [(1, 6, -1), (2, 6, 1234), (4, 4, -1), (16, 6, -1), (32, 0, -1)]
os.setxattr("etc", "system.posix_acl_default", b"\2\0\0\0" + b"".join(struct.pack("<HHi", *e) for e in entries))']])
    watch()
    watcher:says("version 0 written")
    assert.equal("[('user.empty', b''), ('user.label', b'a\\x00b')]\n", script([[python3 -c 'import os
print(sorted((n, os.getxattr("etc/app.conf", n)) for n in os.listxattr("etc/app.conf") if n != "security.selinux"))']]))
    assert.equal("", watcher.stderr)
  end)

  it("warns about an extended attribute that it cannot keep, as dump does #extra", function()
    capabilities.need(pending, "xattr", "change_user", "chown")
    local said = script([[cp "$0" copy; chmod 755 .; cp etc/app.conf etc/dump; chown -R 1234:1234 etc; chmod 200 etc/*
      python3 -c 'import os; [os.setxattr("etc/" + n, "user.unreadable", b"") for n in ("app.conf", "dump")]'
      export HOME=/nonexistent XDG_CONFIG_HOME=; user="setpriv --reuid 1234 --regid 1234 --clear-groups"
      $user ./copy dump --yes /config etc/dump
      $user ./copy watch --output etc/app.conf /config >log &
      until grep -q written log; do sleep 0.02; done; kill $!; wait]])
    for _, name in ipairs({ "dump", "app.conf" }) do
      assert.matches("warning: cannot keep the extended attribute user.unreadable of etc/" .. name, said, 1, true)
    end
    assert.equal("new", content())
  end)

  it("reloads only for new content, also after a restart", function()
    watch(RELOAD)
    wait_for_reload("new")
    assert.equal(15, stop("sigterm").signal)
    watch(RELOAD)
    assert(c:set("/config", "new"))
    patience.eventually(zk, function() -- until the watcher has seen the node both present and absent
      assert(c:delete("/config"))
      assert(zk.sleep(0.05))
      assert(c:create("/config", "new"))
      assert(zk.sleep(0.05))
      return select(2, watcher.stderr:gsub("does not exist", "")) >= 2
    end)
    assert(c:set("/config", "newer"))
    wait_for_reload("newer")
    assert.equal(1, reloads())
  end)

  it("leaves the file alone while the node is missing or unreadable", function()
    assert(c:delete("/config"))
    watch(RELOAD)
    watcher:says("/config does not exist; leaving etc/app.conf unchanged", "stderr")
    assert.equal("", stop("sigterm").stdout)
    assert(c:create("/config", "secret", { acl = { { scheme = "world", id = "anyone", perms = "a" } } }))
    watch(RELOAD)
    watcher:says("NOAUTH.*retrying", "stderr")
    assert.equal("old", content())
    assert(c:set_acl("/config", "open"))
    wait_for_reload("secret")
    assert(c:delete("/config"))
    watcher:says("does not exist", "stderr")
    assert.equal("secret", content())
    assert.equal(1, reloads())
  end)

  it("retries a failed command although the node does not change #heavy", function()
    shell:file("broken", "")
    watch(RELOAD)
    watcher:says("the command failed: exit status 1; retrying in 2 s", "stderr")
    script("rm broken")
    wait_for_reload("new")
  end)

  it("runs the command that a killed process has left, even without a server", function()
    watch({ "sh", "-c", "echo started; exec sleep 600" })
    watcher:says("started")
    stop("sigkill")
    shell.server = "127.0.0.1:" .. ports.reserve(1)[1]
    watch(RELOAD)
    wait_for_reload("new")
  end)

  it("retries a command that has started before, and is missing now", function()
    files.write(shell.folder .. "/reload", "#!/bin/sh\n" .. RELOAD[3])
    script("chmod +x reload")
    watch({ "./reload" })
    wait_for_reload("new")
    script("mv reload away")
    assert(c:set("/config", "newer"))
    watcher:says("reload[^\n]*; retrying", "stderr")
    script("mv away reload")
    wait_for_reload("newer")
  end)

  it("keeps the file while the node has never had data, also if it is created again", function()
    assert(c:delete("/config") and c:ensure("/config"))
    watch(RELOAD)
    watcher:says("/config was created without data; leaving etc/app.conf unchanged", "stderr")
    assert.equal("old", content())
    assert(c:set("/config", "new"))
    wait_for_reload("new")
    assert(c:transaction():delete("/config"):create("/config", zk.null):commit())
    watcher:says("without data.*without data", "stderr")
    assert.same({ "new", 1 }, { content(), reloads() })
    assert(c:set("/config", ""))
    wait_for_reload("")
    assert.equal("", content())
  end)

  it("creates a missing file from a node that has never had data", function()
    assert(c:delete("/config") and c:ensure("/config"))
    script("rm " .. FILE)
    watch(RELOAD)
    wait_for_reload("")
    assert.equal("", content())
  end)

  it("retries a failed write, and runs the command only after it", function()
    watch(RELOAD)
    wait_for_reload("new")
    script("mv etc away")
    assert(c:set("/config", "newer"))
    watcher:says("cannot write etc/app.conf: [^\n]*[Nn]o such file[^\n]*; retrying", "stderr")
    script("mv away etc")
    wait_for_reload("newer")
    assert.equal(2, reloads())
  end)

  it("leaves the old file on a full disk, and at a mount point #extra", function()
    capabilities.need(pending, "mount_namespace")
    assert(c:set("/config", ("x"):rep(100000)))
    shell:file("script", [[
      mount -t tmpfs -o size=64k tmpfs etc; echo old | tee etc/app.conf mounted >source; mount --bind source mounted
      for name in etc/app.conf mounted; do
        : >log; "$1" watch --output $name /config -- echo reloaded >>log 2>&1 &
        until grep -m 1 retrying log; do sleep 0.05; done
        kill $!; wait; cat $name
      done; ls -A etc]])
    assert.matches("app.conf: No space left[^\n]*\nold\n[^\n]*mounted: it is a mount point[^\n]*\nold\napp.conf\n",
      script('unshare --mount sh script "$0"'))
  end)

  it("waits for a server that is down, and continues after session expiry #heavy", function()
    local address = "127.0.0.1:" .. ports.reserve(1)[1]
    shell.server = address
    start({ "-timeout", "1000", "watch", "--output", FILE, "/config", "--", "sh", "-c", RELOAD[3] })
    watcher:says("could not connect to any server yet", "stderr")
    assert.equal("old", content())
    for _, data in ipairs({ "first", "second" }) do -- the second server does not know the session
      local server = zkserver.serve({ program.zklua(), "server", "--memory", "--listen", address })
      started[#started + 1] = server.process
      assert.equal(0, shell:run({ "create", "/config", data }).code)
      wait_for_reload(data)
      server:stop("sigkill")
    end
    assert.matches("has expired", watcher.stderr)
  end)

  it("works in a batch, with a file that has the name of the relative path", function()
    assert(c:create("/config/etc", "below"))
    shell:file("lines", "cd /config\nwatch --output etc etc -- ./missing\n")
    assert.matches("below$", script('rm -r etc; "$0" <lines >log 2>&1; cat etc'))
  end)

  it("runs the command at startup with -i, although the file is current", function()
    script("printf new >etc/app.conf")
    start({ "watch", "-i", "--output", FILE, "/config", "--", RELOAD[1], RELOAD[2], RELOAD[3] })
    wait_for_reload("new")
    assert(c:set("/config", "newer"))
    wait_for_reload("newer")
    assert.equal(2, reloads())
  end)

  describe("--check", function()
    -- Counts its runs, and rejects data that starts with "bad", with a diagnosis before its last line.
    local CHECK = [[echo "$ZKLUA_VERSION" >>checks; if grep ^bad "$ZKLUA_FILE"; then echo 'test failed'; exit 3; fi]]

    local function check(command, ...)
      start({ "watch", "--output", FILE, "/config", "--check", command, ... })
    end

    local function rejects(version)
      watcher:says(("version %d failed the check[^\n]*\n"):format(version), "stderr")
    end

    local function wait_for_file(name)
      patience.eventually(zk, function() return uv.fs_stat(shell.folder .. "/" .. name) end)
    end

    it("rejects each bad version once, and checks only data that differs from the file", function()
      assert(c:set("/config", "bad\27"))
      check(CHECK, "-i", "--", unpack(RELOAD))
      rejects(1)
      assert.equal("zklua: /config: version 1 failed the check; leaving etc/app.conf unchanged: exit status 3: "
        .. "bad\\x1B | test failed\n", watcher.stderr)
      assert(c:create("/config/child") and c:delete("/config/child") and c:set("/config", "bad\27"))
      rejects(2)
      assert.same({ "oldapp.conf\n", "" }, { script("cat etc/app.conf; ls -A etc"), watcher.stdout })
      for _, data in ipairs({ "old", "good" }) do
        assert(c:set("/config", data))
        wait_for_reload(data)
      end
      assert.same({ "1\n2\n4\n", 2 }, { script("cat checks"), reloads() })
    end)

    it("creates no file from bad data, and tells a new node's version from the old one's", function()
      script("rm " .. FILE)
      assert(c:transaction():delete("/config"):create("/config", "bad"):commit())
      check(CHECK, "--json")
      watcher:says('^{"change":"rejected","file":"etc/app.conf","path":"/config","reason":"exit [^"]*","version":0}\n')
      assert.equal("", script("ls -A etc"))
      assert(c:transaction():delete("/config"):create("/config", "good"):commit())
      watcher:says('"written"')
      assert.equal("good", content())
    end)

    it("gives only the check a hidden copy, which it may change", function()
      script("mkdir real; mv etc/app.conf real/x; chmod 640 real/x; ln -s ../real/x etc/app.conf")
      check([[{ cat; stat -c " %a %n $ZKLUA_PATH" "$ZKLUA_FILE"; } >seen; echo edited >"$ZKLUA_FILE"]],
        "--", "sh", "-c", 'echo "loaded $(cat etc/app.conf)$ZKLUA_FILE."')
      wait_for_reload("new")
      assert.matches("^new 640 /.*/real/%.zklua%-%x+%.app%.conf /config\n$", script("cat seen"))
      assert.not_matches("zklua", script("ls -A etc real"))
    end)

    it("continues to retry the reload of the last good version", function()
      check(CHECK, "--", "sh", "-c", 'test -e go && echo "loaded $(cat) $ZKLUA_VERSION."')
      watcher:says("the command failed", "stderr")
      assert(c:set("/config", "bad"))
      watcher:says("failed the check.*the command failed", "stderr")
      script("touch go")
      wait_for_reload("new 0")
      assert.equal("0\n1\n", script("cat checks"))
    end)

    it("ends with the newest data if the node changes during a check", function()
      check("touch began; until test -e go; do sleep 0.02; done", "--", unpack(RELOAD))
      wait_for_file("began")
      assert(c:set("/config", "newer"))
      script("touch go")
      wait_for_reload("newer")
    end)

    it("rejects a version at the time limit, also in a batch", function()
      start({ stdin = "watch --output etc/app.conf --check 'sleep 600' --check-timeout 100ms /config\n" })
      watcher:says("version 0 failed the check[^\n]*: timed out after 0.1 s", "stderr")
      assert.equal("oldapp.conf\n", script("cat etc/app.conf; ls -A etc"))
    end)

    for signal, number in pairs({ sigint = 2, sigterm = 15, sigkill = 9 }) do
      for name, command in pairs({ with = { "--", "touch", "reloaded" }, without = {} }) do
        it(("leaves no check and no copy after %s, %s a command"):format(signal, name), function()
          script("touch etc/.app.conf.pending")
          check("echo $$ >pid; mv pid began; exec sleep 600", unpack(command))
          wait_for_file("began")
          local result = stop(signal)
          assert.same({ number, "" }, { result.signal, result.stderr })
          patience.eventually(zk, function()
            return script("ls -A etc; grep -s sleeping /proc/$(cat began)/status") == ".app.conf.pending\napp.conf\n"
          end)
          assert.equal("old", script("cat etc/app.conf reloaded 2>/dev/null"))
        end)
      end
    end
  end)

  for message, line in pairs({
    ["--check is empty"] = { "watch", "--output", FILE, "--check", " ", "/config" },
    ["--check requires --output"] = { "watch", "--check", "true", "/config" },
    ["--check-timeout requires --check"] = { "watch", "--output", FILE, "--check-timeout", "1s", "/config" },
    ["invalid --check-timeout 0"] = { "watch", "--output", FILE, "--check", "true", "--check-timeout", "0", "/config" },
    ["cannot be used with --recursive"] = { "watch", "-R", "--output", FILE, "/config" },
    ["--initial applies only with a command"] = { "watch", "-i", "--output", FILE, "/config" },
    ["does not support --dry-run"] = { "watch", "--dry-run", "--output", FILE, "/config" },
    ["missing the command"] = { "watch", "--output", FILE, "/config", "--" },
    ["requires the name of a regular file"] = { "watch", "--output", "-", "/config" },
    ["cannot write etc: not a regular file"] = { "watch", "--output", "etc", "/config" },
    ["cannot write fifo: not a regular file"] = { "watch", "--output", "fifo", "/config" },
    ["cannot write none/a: No such file"] = { "watch", "--output", "none/a", "/config", "--", "true" },
  }) do
    it("is a usage error: " .. message, function()
      script("mkfifo fifo")
      local result = shell:run(line)
      assert.matches(message, result.stderr, 1, true)
      assert.equal(table.concat(line, " "):find("/config --", 1, true) and 64 or 2, result.code)
      assert.equal("old", content())
    end)
  end
end)
