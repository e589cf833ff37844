--- A Debian machine of tools/vm. /share/new has the package under test and the texts of its manual, /share/old those of
--- the last release, and /share/upgrade the steps that only the working tree has. /share/1.0 and /share/1.1 have the
--- texts of those releases, because a machine keeps the overrides that were copied from them.
--- ZKLUA_SPECS_COMMIT tests a commit instead of the working tree.
local certificates = require("support.certificates")
local files = require("support.file")
local manual = require("package.systemd.manual")
local program = require("support.program")
local releases = require("package.releases.list")
local uv = require("luv")

local NOT_ON_MIRROR = 69 -- the exit status of tools/vm_image

local Guest = {}
Guest.__index = Guest

-- Without the time limit of program.run: tools/vm has its own.
local function run(argv, stdin)
  local process = program.start(argv, { stdin = stdin })
  while process.open > 0 do
    uv.run("once")
  end
  return process:finish()
end

local function output(argv, stdin)
  local result = run(argv, stdin)
  assert(result.code == 0 and result.signal == 0, result.stdout .. result.stderr)
  return (result.stdout:gsub("\n$", ""))
end

local function write_all(folder, texts)
  output({ "mkdir", "-p", folder })
  for name, text in pairs(texts) do
    files.write(folder .. "/" .. name, text)
  end
end

local function share_version(folder, commit)
  local build = program.build()
  if commit then
    output({ "tools/build_release", commit })
    build = "build/releases/" .. commit .. "/source/build"
  end
  write_all(folder, manual.setups(commit))
  output({ "cpack", "--config", build .. "/CPackConfig.cmake", "-D", "CPACK_COMPONENTS_ALL=zklua", "-B", folder })
end

--- Builds the image of a Debian release if necessary, and returns whether the mirror lacks that release.
function Guest.is_unavailable(suite)
  return run({ "tools/vm_image", suite }).code == NOT_ON_MIRROR
end

function Guest.new()
  return setmetatable({ folder = output({ "mktemp", "-d" }) }, Guest)
end

--- Boots a new machine with this Debian release.
function Guest:boot(suite)
  local share = self.folder .. "/share"
  self:vm("new", output({ "tools/vm_image", suite }))
  share_version(share .. "/new", os.getenv("ZKLUA_SPECS_COMMIT"))
  share_version(share .. "/old", releases[#releases].commit)
  for _, release in ipairs(releases) do
    if release.version == "1.0" or release.version == "1.1" then
      write_all(share .. "/" .. release.version, manual.setups(release.commit))
    end
  end
  write_all(share .. "/upgrade", manual.upgrade_steps())
  local made = certificates.new():issue("zk1", { hosts = "DNS:zk1" })
  write_all(share .. "/secrets", { password = "digest:jobs:secret\n", ["ca.pem"] = made:read("ca.pem"),
    ["zk1.pem"] = made:read("zk1.pem"), ["zk1.key"] = made:read("zk1.key") })
  made:remove()
  output({ "cp", "-r", "tests/package/systemd/guest/.", share })
  self:vm("up")
  self:run("prepare_machine")
end

--- Runs a command of tools/vm.
function Guest:vm(...)
  output({ "tools/vm", self.folder, ... })
end

--- Runs a bash script with the functions of guest/steps.bash, and returns its output. Raises if a command fails.
function Guest:run(script)
  return output({ "tools/vm", self.folder, "run" }, ". /share/steps.bash\n" .. script)
end

function Guest:remove()
  self:vm("cut")
  output({ "rm", "-rf", self.folder })
end

return Guest
