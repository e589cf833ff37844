--- Containers without Docker: the image's root directory, made and run as docs/container/Dockerfile says, in a chroot
--- with its own mounts and network. A host is a set of namespaces with a bridge, a name server and no route out.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")

local M = {}

local DOMAIN = "default.svc.cluster.local"
local GATEWAY = "10.77.0.254"
local PLAIN = { env = { LD_PRELOAD = false } }

local function append(list, more)
  for _, item in ipairs(more) do
    list[#list + 1] = item
  end
  return list
end

local function check(result)
  assert(result.code == 0, result.stdout .. result.stderr)
  return result.stdout
end

--- The strings of a list such as ["/usr/bin/zklua", "server"].
function M.words(list)
  local words = {}
  for word in assert(list):gmatch('"([^"]*)"') do
    words[#words + 1] = word
  end
  return words
end

-- `last` is the pattern of the last stage. A later instruction overrides an earlier one.
local function read_dockerfile(last)
  local stage = assert(files.read("docs/container/Dockerfile"):match("\nFROM scratch" .. last .. ".-\nFROM "))
  local image = { directories = {}, env = {}, user = stage:match(".*\nUSER (%S+)") }
  for directory in stage:gmatch("%-%-chown=1000:1000 /empty (%S+)") do
    image.directories[#image.directories + 1] = directory
  end
  for line in stage:gmatch("\nENV ([^\n]+)") do
    for name, value in line:gmatch("(%S-)=(%S+)") do
      image.env[name] = value
    end
  end
  image.entrypoint = M.words(stage:match("\nENTRYPOINT (%b[])"))
  image.command = M.words(stage:match("\nCMD (%b[])"))
  image.health = M.words(stage:match("\nHEALTHCHECK.-CMD (%b[])"))
  return image
end

local Host = {}
Host.__index = Host

local Container = {}
Container.__index = Container

function M.host()
  local self = setmetatable({ image = read_dockerfile(""), compat = read_dockerfile(".- AS compat"), running = {},
    count = 0 }, Host)
  self.path = check(program.run({ "mktemp", "-d" })):match("%S+")
  check(program.run({ "docs/container/root", program.build(), self.path .. "/image" }, PLAIN))
  self.holder = program.start({ "unshare", "--mount", "--net", "sh", "-euc", [[
    mount -t tmpfs none /run # where `ip netns` keeps names
    # Without an address of its own, a bridge changes it as ports are added, and ARP caches are then wrong.
    ip link add switch address 02:00:00:00:00:01 type bridge
    ip addr add "$1/24" dev switch
    ip link set switch up
    ip link set lo up
    mkdir "$2"
    exec lua5.4 tests/support/dns.lua "$@"]], "sh", GATEWAY, self.path .. "/names" }, PLAIN)
  self.holder:says("ready")
  return self
end

function Host:start(argv)
  -- Without --root, entering a mount namespace would leave a chroot in which the tests run.
  return program.start(append({ "nsenter", "--mount", "--net", "--root", "--wd", "--target",
    tostring(self.holder.pid) }, argv), PLAIN)
end

function Host:sh(script, ...)
  return check(self:start({ "sh", "-euc", "umask 022\n" .. script, "sh", ... }):finish())
end

--- A new directory to mount, by default owned as a named volume is.
function Host:volume(name, owner)
  local path = self.path .. "/volumes/" .. name
  self:sh('mkdir -p "$1" && chown "$2" "$1"', path, owner or "1000:1000")
  return path
end

--- A new file to mount.
function Host:file(text)
  self.count = self.count + 1
  local path = files.write(self.path .. "/file" .. self.count, text)
  assert(uv.fs_chmod(path, tonumber("644", 8)))
  return path
end

function Host:publish(name, address)
  assert(os.rename(self:file(address), ("%s/names/%s.%s"):format(self.path, name, DOMAIN)))
end

--- The status and body of an HTTP request from the host; status 0 without a response.
function Host:get(address, port, path)
  local result = self:start({ "curl", "-sm5", "--noproxy", "*", "-w", "\n%{http_code}",
    ("http://%s:%d%s"):format(address, port, path) }):finish()
  local body, status = result.stdout:match("^(.*)\n(%d+)$")
  return tonumber(status), body
end

--- A container that has not started. options: env, mounts (path inside -> path outside), user, read_only, command,
--- entrypoint, no_capabilities, and compat (the image of that target).
function Host:create(options)
  local image = self.path .. (options.compat and "/compat" or "/image")
  if options.compat then
    check(program.run({ "sh", "-euc", [[
      [ ! -d "$1/compat" ] || exit 0
      docs/container/root --tools "$1/tools"
      cp -al "$1/image" "$1/compat"
      cp -al --remove-destination "$1/tools/." "$1/compat"]], "sh", self.path }, PLAIN))
  end
  self.count = self.count + 1
  local name = "c" .. self.count
  local container = setmetatable({ host = self, options = options, name = name, root = self.path .. "/" .. name,
    address = "10.77.0." .. self.count, image = options.compat and self.compat or self.image }, Container)
  self:sh([[
    image=$1 root=$2 name=$3 address=$4 gateway=$5 domain=$6
    ip netns add "$name"
    ip link add "$name" master switch up type veth peer name eth0 netns "$name"
    printf 'addr add %s/24 dev eth0\nlink set eth0 up\nlink set lo up\n' "$address" | ip -n "$name" -batch -
    cp -al "$image" "$root"
    mount --bind "$root" "$root"
    cd "$root"
    for directory in $7; do
      mkdir ".$directory" # fails if the image has it: then no builder would give it an owner
      chown 1000:1000 ".$directory"
    done
    mkdir proc dev
    mount -t proc proc proc
    touch dev/null
    mount --bind /dev/null dev/null
    echo 127.0.0.1 localhost >etc/hosts
    printf 'nameserver %s\nsearch %s\noptions ndots:5\n' "$gateway" "$domain" >etc/resolv.conf]],
    image, container.root, name, container.address, GATEWAY, DOMAIN,
    table.concat(self.image.directories, " "))
  local mounts = options.mounts or {}
  local targets = {}
  for target in pairs(mounts) do
    targets[#targets + 1] = target
  end
  table.sort(targets) -- a parent comes first
  for _, target in ipairs(targets) do
    self:sh([[
      if [ -d "$1" ]; then mkdir -p "$2"; else mkdir -p "${2%/*}"; [ -e "$2" ] || touch "$2"; fi
      mount --bind "$1" "$2"
      case $2 in */run/secrets/*) mount -o remount,bind,ro "$2"; esac # as Compose mounts a secret]],
      mounts[target], container.root .. target)
  end
  if options.read_only then
    self:sh('mount -o remount,bind,ro "$1"', container.root)
  end
  return container
end

--- Kills every container.
function Host:clear()
  for _, process in ipairs(self.running) do
    process:kill("sigkill")
    process:finish()
  end
  self.running = {}
end

function Host:close()
  self:clear()
  self.holder:kill("sigkill") -- its mounts go with it
  self.holder:finish()
  os.execute("rm -rf '" .. self.path .. "'")
end

function Container:spawn(argv)
  local image, options = self.image, self.options
  local command = { "nsenter", "--net=/run/netns/" .. self.name }
  if options.no_capabilities then
    append(command, { "setpriv", "--bounding-set=-all,+sys_chroot" })
  end
  append(command, { "env", "-i" })
  for _, variables in ipairs({ image.env, options.env or {} }) do
    for name, value in pairs(variables) do
      command[#command + 1] = name .. "=" .. value
    end
  end
  command[#command + 1] = "/usr/sbin/chroot"
  if options.user ~= "root" then
    command[#command + 1] = "--userspec=" .. (options.user or image.user)
  end
  command[#command + 1] = self.root
  return self.host:start(append(command, argv))
end

--- As `docker exec`.
function Container:exec(...)
  return self:spawn({ ... }):finish()
end

--- The output of a zklua command that must succeed.
function Container:zklua(...)
  return check(self:exec("zklua", ...))
end

function Container:start()
  local image = self.image
  self.process = self:spawn(append(append({}, self.options.entrypoint or image.entrypoint),
    self.options.command or image.command))
  table.insert(self.host.running, self.process)
  return self
end

function Container:is_healthy()
  return self:spawn(self.image.health):finish().code == 0
end

function Container:wait_until_serving()
  self.process:says("serving at", "stderr")
  return self
end

--- As `docker stop`. Returns the log.
function Container:stop()
  self.process:kill("sigterm")
  local result = self.process:finish()
  check(result)
  return result.stderr
end

--- Takes the container off the network without closing its connections, and kills it.
function Container:vanish()
  self.host:sh('ip link set "$1" down', self.name)
  self.process:kill("sigkill")
  self.process:finish()
end

--- The reply to a four-letter command.
function Container:ask(word, port)
  return check(self.host:start({ "bash", "-c", 'exec 3<>"/dev/tcp/$1/$2" && printf %s "$3" >&3 && cat <&3', "bash",
    self.address, tostring(port or 2181), word }):finish())
end

function Host:run(options)
  return self:create(options):start():wait_until_serving()
end

return M
