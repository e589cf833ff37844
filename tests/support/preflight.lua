-- An installation in a temporary directory, for `zklua preflight`.
local cjson = require("cjson")
local files = require("support.file")
local program = require("support.program")
local store_files = require("c.store.files")
local uv = require("luv")

local Installation = {}
Installation.__index = Installation

local M = {}

-- It has an empty snapshot in data/version-2, and the id 1.
function M.new()
  local dir = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-preflight.XXXXXX"))
  local self = setmetatable({ dir = dir, snapshot = dir .. "/data/version-2/snapshot.0" }, Installation)
  assert(uv.fs_mkdir(dir .. "/data", tonumber("700", 8)))
  assert(uv.fs_mkdir(dir .. "/data/version-2", tonumber("700", 8)))
  files.write(self.snapshot, store_files.snapshot({}))
  files.write(dir .. "/data/myid", "1\n")
  return self
end

-- `settings` are separated by white space: lines of zoo.cfg, and JVM flags, which begin with a dash. Returns the last
-- finding of each name, the exit status and the output.
function Installation:check(settings, env)
  local lines, flags = {}, {}
  for key, value in pairs({ dataDir = self.dir .. "/data", clientPort = 2181 }) do
    lines[#lines + 1] = not (" " .. settings):find(" " .. key .. "=") and key .. "=" .. value or nil
  end
  for setting in settings:gmatch("%S+") do
    table.insert(setting:find("^%-") and flags or lines, setting)
  end
  assert(uv.fs_chmod(files.write(self.dir .. "/zoo.cfg", table.concat(lines, "\n")), tonumber("600", 8)))
  local result = program.run({ program.zklua(), "preflight", "--json", self.dir,
    "--jvm-flags=" .. table.concat(flags, " ") }, { env = env })
  local found = {}
  for line in result.stdout:gmatch("[^\n]+") do
    local finding = cjson.decode(line)
    found[finding.check or "summary"] = finding
  end
  return found, result.code, result.stdout .. result.stderr
end

-- Starts a process whose command line is that of Apache ZooKeeper with these flags.
function Installation:start_jvm(...)
  local words = { "sh", "-c", "echo ready; read line", ... }
  words[#words + 1] = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
  words[#words + 1] = self.dir .. "/zoo.cfg"
  local jvm = program.start(words, { stdin = true })
  jvm:says("ready")
  return jvm
end

function Installation:remove()
  program.run({ "rm", "-rf", self.dir })
end

return M
