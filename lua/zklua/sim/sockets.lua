--- Between a core that does no I/O and the streams of a simulated network: each stream has a number
--- in the core, a coroutine that feeds it and one that writes what the core has for it.
local Sockets = {}
Sockets.__index = Sockets

require("zklua.base.compat").jit_off(true, true) -- see scheduler/sim.lua

local M = {}

---@class zklua.sim.sockets.Host
---@field scheduler table
---@field core fun(): table  feed, output and closed are called, with the number first
---@field work fun()  comes after each of these calls: sees what has changed in the core

---@param host zklua.sim.sockets.Host
function M.new(host)
  return setmetatable({ host = host, open = {} }, Sockets)
end

-- The core knows it no more, or is told now.
local function close(self, socket)
  local number, host = socket.number, self.host
  if number then
    socket.number = nil
    self.open[number] = nil
    host.core():closed(number)
    socket.stream:close()
    socket.more:set()
    socket.readable:set()
    host.work()
  end
end

local function read(self, socket)
  local host = self.host
  while socket.number do
    if socket.reads then
      local bytes = socket.stream:read()
      if not bytes then
        return close(self, socket)
      elseif socket.number then
        if socket.tap then
          socket.tap:feed(bytes)
        end
        host.core():feed(socket.number, bytes)
        host.work()
      end
    else
      socket.readable:wait()
    end
  end
end

local function write(self, socket)
  local host = self.host
  while socket.number do
    if socket.ending == "at once" then
      return close(self, socket)
    end
    local bytes = host.core():output(socket.number)
    if bytes then
      if socket.tap then
        socket.tap:output(bytes)
      end
      if not socket.stream:write(bytes) then
        return close(self, socket)
      end
      if socket.number then
        host.work()
      end
    elseif socket.ending then
      return close(self, socket)
    else
      socket.more:wait()
    end
  end
end

--- From here on the stream belongs to `number`. A tap hears what passes.
function Sockets:add(number, stream, tap)
  local scheduler = self.host.scheduler
  local socket = {
    number = number, -- nil once the core knows it no more
    stream = stream,
    reads = true,
    more = scheduler.event(),
    readable = scheduler.event(),
    tap = tap,
  }
  self.open[number] = socket
  scheduler.daemon(read, self, socket)
  scheduler.daemon(write, self, socket)
end

--- Something about it has changed in the core.
---@param reads boolean
---@param ending "after output"|"at once"|nil
function Sockets:changed(number, reads, ending)
  local socket = self.open[number]
  socket.reads, socket.ending = reads, ending
  socket.more:set()
  socket.readable:set()
end

--- Closes it now.
function Sockets:close(number)
  close(self, self.open[number])
end

function Sockets:close_all()
  local numbers = {}
  for number in pairs(self.open) do
    numbers[#numbers + 1] = number
  end
  table.sort(numbers)
  for _, number in ipairs(numbers) do
    self:close(number)
  end
end

return M
