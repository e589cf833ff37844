--- A named pipe that is full until the spec reads it, as the standard error of a program.
local program = require("support.program")
local uv = require("luv")

local FullPipe = {}
FullPipe.__index = FullPipe

--- Starts argv with the pipe as its standard error.
function FullPipe:start(argv, options)
  self.process = program.start({ "sh", "-c", 'exec "$@" 2>"$0"', self.path, (table.unpack or unpack)(argv) }, options)
  return self.process
end

--- Reads until all writers have exited. Returns the program's result, with their text as `stderr`.
function FullPipe:finish()
  local pipe, chunks = uv.new_pipe(false), {}
  pipe:open(self.reader)
  self.reader = nil
  pipe:read_start(function(_, chunk)
    chunks[#chunks + 1] = chunk
    if not chunk then
      pipe:close()
    end
  end)
  assert(program.turn_until(function() return pipe:is_closing() end), "standard error stays open")
  local result = self.process:finish()
  result.stderr = table.concat(chunks):gsub("%z", "")
  return result
end

function FullPipe:close()
  if self.process then
    self.process:kill("sigkill")
  end
  if self.reader then
    uv.fs_close(self.reader)
  end
  os.remove(self.path)
end

return function()
  local path, flags = os.tmpname(), uv.constants
  os.remove(path)
  assert(program.run({ "mkfifo", path }).code == 0)
  local reader = assert(uv.fs_open(path, flags.O_RDONLY + flags.O_NONBLOCK, 0))
  local writer = assert(uv.fs_open(path, flags.O_WRONLY + flags.O_NONBLOCK, 0))
  repeat until not uv.fs_write(writer, ("\0"):rep(4096))
  uv.fs_close(writer)
  return setmetatable({ path = path, reader = reader }, FullPipe)
end
