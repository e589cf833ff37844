--- What this machine lets a test do. Each capability is probed by trying it, because the user id does not decide it:
--- root in an unprivileged container cannot create a namespace. A skip has the fixed reason of what is missing.
local busted = require("busted")
local program = require("support.program")
local uv = require("luv")

local capabilities = {}

local AS_NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups"

--- The user for tests of what only applies to an ordinary user: this process's, or nobody in place of root.
--- `owner` is for chown, and `prefix` makes a shell run a command as that user. Needs "ordinary_user".
capabilities.ORDINARY = uv.getuid() == 0 and { owner = "65534:65534", prefix = AS_NOBODY }
  or { owner = ("%d:%d"):format(uv.getuid(), uv.getgid()), prefix = "" }

--- Returns the arguments that run a program as the ordinary user.
---@param ... string  the program and its arguments
---@return string[]
function capabilities.as_ordinary_user(...)
  local argv = {}
  for word in capabilities.ORDINARY.prefix:gmatch("%S+") do
    argv[#argv + 1] = word
  end
  for _, word in ipairs({ ... }) do
    argv[#argv + 1] = word
  end
  return argv
end

-- A probe that runs a shell script in an empty temporary directory.
local function shell(script)
  return function()
    local dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-probe-XXXXXX"))
    local result = program.run({ "sh", "-ec", script }, { cwd = dir, env = { LD_PRELOAD = false } })
    program.run({ "rm", "-rf", dir })
    return result.code == 0 and result.signal == 0
  end
end

local function binds_ipv6()
  local socket = uv.new_tcp()
  local bound = socket:bind("::1", 0)
  socket:close()
  uv.run("nowait")
  return bound ~= nil
end

local function has_apache_3_4()
  return uv.fs_stat(require("support.java").V3_4.class_path) ~= nil
end

local function has_apache_3_8()
  local java = require("support.java")
  return java.BUILDS[#java.BUILDS] == java.OLDEST
end

-- Asks the executable, because it may be linked with another libuv than this process.
local function has_tested_libuv()
  local result = program.run({ program.zklua(), "-e", "print(require('luv').version())" })
  return require("zklua_testing").durable.starts_standby(assert(tonumber(result.stdout), result.stderr))
end

-- By name: the reason for a skip, and the probe.
local PROBES = {
  apache_3_4 = { "Apache ZooKeeper 3.4.13 is not installed: it comes from Debian 11", has_apache_3_4 },
  apache_3_8 = { "Apache ZooKeeper 3.8.0 is not installed", has_apache_3_8 },
  change_user = { "cannot change the user", shell(AS_NOBODY .. " true") },
  chown = { "cannot change the owner of a file", shell("touch file; chown 12345:12345 file; chmod 600 file") },
  chroot = { "cannot change the root directory", shell("PATH=$PATH:/usr/sbin; chroot / true") },
  clickhouse = { "ClickHouse is not installed", function() return require("support.clickhouse").INSTALLED end },
  device = { "cannot create a device file", shell("mknod null c 1 3; echo >null") },
  ipv6 = { "cannot listen on the IPv6 loopback address", binds_ipv6 },
  mount = { "cannot mount a file system", shell("mkdir disk; mount -t tmpfs none disk; umount disk") },
  mount_namespace = { "cannot create a mount namespace",
    shell("mkdir disk; unshare --mount sh -ec 'mount -t tmpfs none disk; mount -t proc proc disk'") },
  network_namespace = { "cannot create a network namespace", shell("unshare --net ip link set lo up") },
  nginx_stream = { "nginx has no stream Lua module", function() return require("support.nginx").has_stream_lua() end },
  ordinary_user = { "cannot run as an ordinary user",
    shell(("chown %s .; %s true"):format(capabilities.ORDINARY.owner, capabilities.ORDINARY.prefix)) },
  pid_namespace = { "cannot create a PID namespace", shell("unshare --pid --fork true") },
  ptrace = { "cannot trace a process that is not a child", shell([[sleep 60 >&- 2>&- & trap "kill $!" EXIT
    python3 -c "import ctypes; assert ctypes.CDLL(None).ptrace(0x4206, $!, 0, 0) == 0"]]) },
  script = { "the script command of util-linux is not installed", shell("script --version") },
  seccomp_notify = { "cannot suspend system calls with seccomp",
    shell("uname -m | grep -Eqx 'x86_64|aarch64'; grep -qw user_notif /proc/sys/kernel/seccomp/actions_avail;"
      .. " { echo 5.19; uname -r; } | sort -CV") },
  setuid = { "cannot run a setuid program",
    shell(('chmod 711 .; cp "$(command -v id)" .; chmod 4755 id; test "$(%s ./id -u)" = 0'):format(AS_NOBODY)) },
  tarantool = { "Tarantool is not installed", shell(require("support.unpacked").tarantool() .. " --version") },
  tested_libuv = { "the standby thread is not used with this version of libuv", has_tested_libuv },
  user_binfmt = { "cannot register an emulator in a user namespace, which needs Linux 6.7",
    shell("mkdir disk; unshare --map-root-user --mount mount -t binfmt_misc none disk") },
  user_mount = { "cannot mount a file system in a user namespace",
    shell("mkdir disk; unshare --map-root-user --mount mount -t tmpfs none disk") },
  user_network = { "cannot create a network in a user namespace",
    shell("unshare --map-root-user --net sh -ec 'ip link set lo up; ip rule add blackhole;"
      .. " echo 1 >/proc/sys/net/ipv4/ip_forward'") },
  user_process = { "cannot create PID and time namespaces in a user namespace",
    shell("unshare --map-root-user --pid --time --fork --mount-proc true") },
  xattr = { "cannot set an extended attribute", shell([[python3 -c 'import os; os.setxattr(".", "user.a", b"")']]) },
}

local results = {}

--- Returns the reason for a skip if one of the capabilities is missing.
---@param ... string  names in PROBES
---@return string|nil
function capabilities.missing(...)
  for _, name in ipairs({ ... }) do
    local probe = PROBES[name] or error("unknown capability: " .. name, 2)
    if results[name] == nil then
      results[name] = probe[2]()
    end
    if not results[name] then
      return probe[1]
    end
  end
  return nil
end

--- Skips the running test if one of the capabilities is missing. Outside a test, it only records one skip.
---@param pending fun(reason: string)  busted's, which only the spec file sees
---@param ... string
function capabilities.need(pending, ...)
  local reason = capabilities.missing(...)
  if reason then
    pending(reason)
  end
end

--- Returns an `it` that skips its tests if there is a reason. A skipped test runs no `before_each` or `lazy_setup`.
---@param reason string|nil
---@return fun(name: string, test: function)
function capabilities.it_unless(reason)
  return not reason and busted.it or function(name)
    busted.describe(name, function() busted.pending(reason) end) -- the block keeps the test's name and tags
  end
end

--- Returns an `it` for tests that all need the capabilities.
---@param ... string
---@return fun(name: string, test: function)
function capabilities.guard(...)
  return capabilities.it_unless(capabilities.missing(...))
end

return capabilities
