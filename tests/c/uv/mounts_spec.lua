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
end)
