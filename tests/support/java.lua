--- The builds of Apache ZooKeeper that tests run, and the class paths of Java programs that use them.
---
--- `ZKLUA_SPECS_APACHE` selects the reference build: `3.8.0` for Debian 12's, or the class path of any other.
--- Without it the reference is Debian 13's 3.9, which `tools/setup apache` unpacks into build/apache.
local uv = require("luv")

local java = {}

local SYSTEM = "/usr/share/java"
local SUPPORT = debug.getinfo(1, "S").source:match("^@(.*)/[^/]*$") or "tests/support"
local BUILD = assert(uv.fs_realpath(SUPPORT .. "/../..")) .. "/build"
local UNPACKED = BUILD .. "/apache" .. SYSTEM

---@class tests.ApacheBuild
---@field name string        for the names of tests
---@field class_path string  the server and the client
---@field folder string      where its other jars are, such as zookeeper-recipes-queue.jar

-- The manifest of Debian's zookeeper.jar names the system's zookeeper-jute.jar, so the matching one comes first.
local function packaged(name, folder)
  return { name = name, folder = folder, class_path = folder .. "/zookeeper-jute.jar:" .. folder .. "/zookeeper.jar" }
end

--- The oldest build that storage and mixed-ensemble tests run.
---@type tests.ApacheBuild
java.OLDEST = packaged("3.8.0", SYSTEM)

--- Debian 11's build, the oldest server that the client supports.
---@type tests.ApacheBuild
java.V3_4 = { name = "3.4.13", folder = BUILD .. "/apache-3.4" .. SYSTEM }
java.V3_4.class_path = java.V3_4.folder .. "/zookeeper.jar"

local function reference()
  local chosen = os.getenv("ZKLUA_SPECS_APACHE") or ""
  if chosen == "" then
    return packaged("3.9", UNPACKED)
  elseif chosen == java.OLDEST.name then
    return java.OLDEST
  end
  return { name = "of ZKLUA_SPECS_APACHE", class_path = chosen, folder = UNPACKED }
end

--- The build that every test runs unless it names another.
---@type tests.ApacheBuild
java.REFERENCE = reference()

--- The builds that storage and mixed-ensemble tests run, the reference first.
--- Debian 13 has no 3.8.0; tools/test reports that.
---@type tests.ApacheBuild[]
java.BUILDS = { java.REFERENCE }
if java.REFERENCE ~= java.OLDEST and uv.fs_stat(SYSTEM .. "/zookeeper-3.8.0.jar") then
  java.BUILDS[2] = java.OLDEST
end

--- Returns a class path: Apache ZooKeeper, then the named jars.
---@param names string|nil  names without ".jar", separated by spaces
---@param build tests.ApacheBuild|nil  default: the reference
---@return string
function java.class_path(names, build)
  build = build or java.REFERENCE
  -- Java skips a missing jar and would load Debian 12's build through Curator's manifest instead.
  for entry in build.class_path:gmatch("[^:]+") do
    if not uv.fs_stat((entry:gsub("%*$", ""))) then
      error(("%s does not exist: run tools/setup apache, or correct ZKLUA_SPECS_APACHE"):format(entry), 2)
    end
  end
  local entries = { build.class_path }
  for name in (names or ""):gmatch("%S+") do
    entries[#entries + 1] = ("%s/%s.jar"):format(name:find("^zookeeper") and build.folder or SYSTEM, name)
  end
  return table.concat(entries, ":")
end

--- Returns whether a build is release `version` or a later one.
---@param version string  such as "3.9.3"
---@param build tests.ApacheBuild|nil  default: the reference
---@return boolean
function java.at_least(version, build)
  local function rank(text)
    local major, minor, patch = text:match("(%d+)%.(%d+)%.(%d+)")
    return major and (major * 1000 + minor) * 1000 + patch or error("no version in: " .. text, 3)
  end
  build = build or java.REFERENCE
  if not build.rank then
    local command = "unset LD_PRELOAD; java -cp '%s' org.apache.zookeeper.version.VersionInfoMain 2>&1"
    local pipe = assert(io.popen(command:format((java.class_path(nil, build):gsub("'", "'\\''")))))
    build.rank = rank(pipe:read("*a"))
    pipe:close()
  end
  return build.rank >= rank(version)
end

return java
