--- Runs the real tools/test on a directory of a few spec files with its own table of jobs.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")

local Tree = {}
Tree.__index = Tree

--- Writes a file below the directory.
function Tree:write(name, text)
  assert(os.execute(("mkdir -p \"$(dirname '%s/%s')\""):format(self.path, name)))
  files.write(self.path .. "/" .. name, text)
end

--- Starts a command line. The settings of the run that this test is part of do not reach it.
function Tree:start(line, changes)
  local env = { ZKLUA_SPECS_DIR = self.path, ZKLUA_TIME_LIMIT = false, ZKLUA_SEEDS = false, ZKLUA_SPECS_SERVER = false,
    ZKLUA_SPECS_APACHE = false }
  for name, value in pairs(changes or {}) do
    env[name] = value
  end
  return program.start({ "bash", "-c", "exec " .. line }, { env = env })
end

--- Runs a command line. The result also has `last`, the last line of the output.
function Tree:run(line, changes)
  local result = self:start(line, changes):finish()
  result.last = result.stdout:match("([^\n]*)\n$")
  return result
end

function Tree:remove()
  os.execute(("rm -rf '%s'"):format(self.path))
end

return function()
  local tree = setmetatable({ path = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-runner-XXXXXX")) },
    Tree)
  tree:write("allowed_skips.txt", "# a comment\r\nan allowed reason \r\n")
  return tree
end
