--- A file system of its own for a directory of a server, to be full when a spec wants that. Needs the capability
--- "mount_namespace". Other processes do not see what is there; it goes with the one that holds it, and that with us.
local program = require("support.program")

local PLAIN = { env = { LD_PRELOAD = false } }

---@class tests.SmallDisk
---@field enter string  runs a command that sees it, for a shell
local SmallDisk = {}
SmallDisk.__index = SmallDisk

--- Takes all room that there is.
function SmallDisk:fill()
  os.execute(("%s sh -c 'cat /dev/zero >%s/filler' 2>/dev/null"):format(self.enter, self.dir))
end

function SmallDisk:free()
  assert(os.execute(("%s rm %s/filler"):format(self.enter, self.dir)))
end

function SmallDisk:remove()
  self.holder:kill("sigkill")
  self.holder:finish()
end

--- One of `size` ("24m") at `dir`, with the files that are there.
---@return tests.SmallDisk
return function(dir, size)
  local holder = program.start({ "setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "sh", "-euc", [[
    cp -a "$0" "$0.before"
    mount -t tmpfs -o size="$1" tmpfs "$0"
    cp -a "$0.before/." "$0"
    rm -r "$0.before"
    echo there
    exec sleep infinity]], dir, size }, PLAIN)
  holder:says("there")
  return setmetatable({
    dir = dir, holder = holder, enter = ("nsenter --mount --root --wd --target %d"):format(holder.pid),
  }, SmallDisk)
end
