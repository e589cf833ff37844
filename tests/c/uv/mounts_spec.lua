-- A server whose disk is in /etc/fstab and not mounted: it begins with nothing only where that is
-- meant. In a mount namespace of its own, with an fstab of its own.
local uv = require("luv")
local capabilities = require("support.capabilities")
local program = require("support.program")
local write = require("support.file").write

local ZKLUA = program.zklua()
local unpack = table.unpack or unpack

describe("a server on a disk of /etc/fstab", function()
  local dir

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-mounts-XXXXXX"))
    write(dir .. "/fstab", ("# a disk\n/dev/none %s/disk ext4 defaults 0 2\n"):format(dir))
    assert(uv.fs_mkdir(dir .. "/disk", 448))
  end)

  after_each(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  -- Runs a server there after `command`, and ends it when it serves.
  local function run(command, ...)
    return program.run({ "unshare", "--mount", "sh", "-c", [[
      mount --bind "$0/fstab" /etc/fstab || exit 99
      cd "$0" && eval "$1" && shift
      "$@" 2>log & server=$!
      while kill -0 $server && ! grep -q serving log; do sleep 0.01; done 2>/dev/null
      kill $server 2>/dev/null
      wait $server; status=$?
      cat log >&2
      exit $status]], dir, command, ZKLUA, "server", "--listen", "127.0.0.1:0", ... })
  end

  for _, case in ipairs({
    { name = "is refused while that is not mounted", data = "/disk", command = ":", code = 1 },
    { name = "is refused below it, too", data = "/disk/a/b", command = ":", code = 1 },
    { name = "is refused where there is no such place", data = "/disk", command = "rmdir disk",
      code = 1 },
    { name = "serves where it is mounted", data = "/disk", code = 0,
      command = "mount -t tmpfs tmpfs disk" },
    { name = "serves where somebody has made the directory", data = "/disk", code = 0,
      command = "mkdir disk/version-2" },
    { name = "serves beside it", data = "/disk2", command = ":", code = 0 },
  }) do
    it(case.name, function()
      capabilities.need(pending, "mount_namespace")
      local result = run(case.command, unpack({ "--data", dir .. case.data }))
      assert.equal(case.code, result.code, result.stderr)
      local text = case.code == 0 and "kept in " .. dir .. case.data .. ", which is new\n"
        or "the disk that /etc/fstab lists for " .. dir .. "/disk is not mounted"
      assert.truthy(result.stderr:find(text, 1, true), result.stderr)
      assert.equal(case.code == 0, uv.fs_stat(dir .. "/disk/version-2") ~= nil
        or case.data == "/disk2" or case.command:find("tmpfs") ~= nil)
    end)
  end

  for size, is_preallocated in pairs({ ["80m"] = false, ["140m"] = true }) do
    it("preallocates its log only if that leaves room for a snapshot: " .. size, function()
      capabilities.need(pending, "mount_namespace")
      local result = program.run({ "unshare", "--mount", "sh", "-c", [[
        cd "$0" && mount -t tmpfs -o "size=$2" tmpfs disk || exit 99
        "$1" server --listen 127.0.0.1:0 --data disk 2>log & server=$!
        while kill -0 $server && ! grep -q serving log; do sleep 0.01; done
        "$1" -s "$(grep -o '127[0-9.]*:[0-9]*' log | head -n 1)" create /a >&2 && cat disk/version-2/log.* | wc -c
        kill $server; wait $server]], dir, ZKLUA, size })
      assert.equal(is_preallocated, assert(tonumber(result.stdout), result.stderr) == 64 * 1024 * 1024)
    end)
  end

  local function bound(name) -- as systemd does for ReadWritePaths
    return ("mount --rbind '%s' '%s'"):format(name, name)
  end

  -- `entry` replaces that of the disk. `@` is the test's directory.
  for _, case in ipairs({
    { "refuses a mount point that is bound onto itself", bound("disk") },
    { "refuses it if its parent is bound too", bound("@") .. " && cd @ && " .. bound("disk") },
    { "refuses it below a tmpfs, as with DynamicUser", entry = "/dev/none @/disk/state ext4 defaults",
      data = "disk/state", "mkdir disk/state old && mount --bind disk/state old && mount -t tmpfs none disk"
        .. " && mkdir disk/state && mount --bind old disk/state" },
    { "refuses it with a space in its name", "mkdir 'a b' && " .. bound("a b"), data = "a b",
      entry = "/dev/none @/a\\040b ext4 defaults" },
    { "refuses it in place of a bind mount", "mkdir other && " .. bound("disk"), entry = "@/other @/disk none bind" },
    { "refuses it in place of a subvolume", bound("disk"), entry = "/dev/none @/disk btrfs subvol=zk" },
    { "refuses a disk with a final slash", ":", entry = "/dev/none @/disk/ ext4 defaults", data = "disk/a" },
    { "serves on a disk with a final slash", "mount -t tmpfs none disk", entry = "/dev/none @/disk/ ext4 defaults" },
    { "serves where a link has replaced an old mount point", "ln -s disk link",
      entry = "/dev/none @/link ext4 defaults", data = "link" },
    { "serves on a disk with a space in its name", "mkdir 'a b' && mount -t tmpfs none 'a b'", data = "a b",
      entry = "/dev/none @/a\\040b ext4 defaults" },
    { "serves on a disk that is bound onto itself", "mount -t tmpfs none disk && " .. bound("disk") },
    { "serves on a disk that is mounted later", bound("disk") .. " && mount -t tmpfs none disk" },
    { "serves on a bind mount from the same file system", "mkdir other && mount --bind other disk" },
    { "serves on a volume that has the same path in another file system",
      "mkdir other && mount -t tmpfs none other && mkdir -p other@/disk && mount --bind other@/disk disk" },
    { "serves on a directory that fstab binds onto itself", bound("disk"), entry = "@/disk @/disk none bind,noexec" },
    { "serves on the root file system", ":", entry = "/dev/none / ext4 defaults" },
  }) do
    it(case[1], function()
      capabilities.need(pending, "mount_namespace")
      if case.entry then
        write(dir .. "/fstab", case.entry:gsub("@", dir) .. " 0 0\n")
      end
      local result = run(case[2]:gsub("@", dir), "--data", dir .. "/" .. (case.data or "disk"))
      local serves = case[1]:find("^serves")
      assert.equal(serves and 0 or 1, result.code, result.stderr)
      assert.matches(serves and "which is new" or "is not mounted", result.stderr)
    end)
  end
end)
