--- Runs a program against one simulated server, in virtual time, with a fault at a request of its choice.
local worlds = require("support.world")

local PING = "\0\0\0\8\255\255\255\254\0\0\0\11"

local M = {}

--- Returns `on_send(fault)`. From its call on, `fault(link, n)` runs before the process sends for the `n`th time.
--- Pings do not count, and requests that are sent together count once.
function M.intercept(scheduler)
  local connect, count, fault = scheduler.connect, 0, nil
  function scheduler.connect(...)
    local stream, message, code = connect(...)
    if stream then
      local write = stream.write
      function stream.write(self, bytes)
        if fault and bytes ~= PING then
          count = count + 1
          fault(self.link, count)
        end
        return write(self, bytes)
      end
    end
    return stream, message, code
  end
  return function(given)
    count, fault = 0, given
  end
end

--- Crashes the server, and starts it again after `seconds`.
function M.begin_outage(server, seconds)
  server:crash()
  server.world:at(server.world.time + seconds, server.start, server)
end

--- Runs a process to its end, and raises the errors of all its tasks.
function M.finish(world, process)
  while not process.status and world.time < 5000 do
    world:run(world.time + 10)
  end
  assert(process.status == 0, process.failure or "the program did not end")
  assert(not process.errors[1], process.errors[1])
end

--- Runs `main(zk, server, on_send, process)` as the process "client", with sessions of 40 s.
function M.play(main)
  local world, server, start = worlds()
  local on_send, process
  process = start("client", function(zk) main(zk, server, on_send, process) end, 40)
  on_send = M.intercept(process.scheduler)
  M.finish(world, process)
end

return M
