--- A root directory with nothing in it but what a spec puts there: whoever runs in it finds nothing
--- else of this machine, except /proc. Needs the capabilities "mount_namespace" and "chroot".
local program = require("support.program")

local Root = {}
Root.__index = Root

local root = {}

local function sh(script, ...)
  local result = program.run({ "sh", "-euc", script, "sh", ... }, { env = { LD_PRELOAD = false } })
  assert(result.code == 0, result.stderr)
  return result.stdout
end

function root.new()
  local self = setmetatable({ path = sh("mktemp -d"):match("%S+") }, Root)
  sh('cd "$1" && mkdir -p dev proc tmp && touch dev/null', self.path)
  return self
end

--- Copies files of this machine, each with the libraries that it needs. The root has no ld.so.cache, so these are the
--- system's, even if a compiler has added its own.
function Root:add(...)
  sh([[
    root=$1
    shift
    for file; do
      LD_LIBRARY_PATH=/lib/$(cc -print-multiarch) ldd "$file" | grep -o '/[^ ]*' | sort -u | while read -r library; do
        mkdir -p "$root${library%/*}"
        cp -L "$library" "$root$library"
      done
      mkdir -p "$root${file%/*}"
      cp -L "$file" "$root$file"
    done]], self.path, ...)
end

--- As program.start, in there. The mount goes with the last process that sees it.
function Root:start(...)
  return program.start({ "unshare", "--mount", "sh", "-c",
    'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"', self.path, ... }, { env = {
      LUA_PATH = false, LUA_CPATH = false, LD_PRELOAD = false, PATH = "/usr/sbin:/usr/bin:/sbin:/bin",
    } })
end

function Root:run(...)
  return self:start(...):finish()
end

function Root:remove()
  os.execute("rm -rf '" .. self.path .. "'")
end

return root
