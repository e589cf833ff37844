--- Runs the executable under its two names, with a configuration folder of its own.
local files = require "support.file"
local program = require "support.program"
local uv = require "luv"

---@class tests.Commands
---@field folder string  a scratch folder, which is also XDG_CONFIG_HOME
---@field server string
local Commands = {}
Commands.__index = Commands

local M = {}

---@param server string|nil  default: memory:
---@param executable string|nil  default: the build under test
---@return tests.Commands
function M.new(server, executable)
  local folder = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-commands-XXXXXX"))
  assert(uv.fs_mkdir(folder .. "/zklua", tonumber("700", 8)))
  assert(uv.fs_mkdir(folder .. "/bin", tonumber("700", 8)))
  for _, name in ipairs({ "zklua", "zkCli.sh" }) do
    assert(uv.fs_symlink(executable or program.zklua(), folder .. "/bin/" .. name))
  end
  return setmetatable({ folder = folder, server = server or "memory:" }, Commands)
end

--- Writes a file in the folder that only its owner can read, and returns its path.
---@param name string
---@param text string
---@return string
function Commands:file(name, text)
  local path = files.write(self.folder .. "/" .. name, text)
  assert(uv.fs_chmod(path, tonumber("600", 8)))
  return path
end

--- Starts `zklua ARGUMENTS`, or `zkCli.sh -server SERVER ARGUMENTS` if `line.zkcli` is set.
---@param line { [integer]: string, zkcli: boolean|nil, stdin: string|nil, env: table|nil }
---@return tests.Program
function Commands:start(line)
  local argv = line.zkcli and { self.folder .. "/bin/zkCli.sh", "-server", self.server }
    or { self.folder .. "/bin/zklua" }
  for _, word in ipairs(line) do
    argv[#argv + 1] = word
  end
  local env = { XDG_CONFIG_HOME = self.folder, ZKLUA_SERVER = self.server }
  for name, value in pairs(line.env or {}) do
    env[name] = value
  end
  return program.start(argv, { stdin = line.stdin, env = env, cwd = self.folder })
end

--- Like `start`, and returns the result of the program.
function Commands:run(line)
  return self:start(line):finish()
end

function Commands:close()
  program.run({ "rm", "-rf", self.folder })
end

return M
