--- Connects a scripted peer (support/leader.lua, c/ensemble/learner.lua) to a real server through a TCP socket.
local uv = require("luv")

local M = {}

--- Passes what arrives on `socket` to `script:feed`, and sends what `script:take` then returns. Gives the script the
--- fields `socket` and `closed`, and a function `flush` that sends its output at other times.
---@param errors string[]|nil  collects what `feed` raises; without it, an error ends the test process
function M.attach(socket, script, errors)
  socket:nodelay(true)
  script.socket = socket
  function script.flush()
    local bytes = script:take()
    if bytes ~= "" and not socket:is_closing() then
      socket:write(bytes)
    end
  end
  socket:read_start(function(_, bytes)
    script.closed = not bytes
    local ok, failure = pcall(script.feed, script, bytes or "")
    if not ok then
      table.insert(errors or error(failure, 0), failure)
    end
    script.flush()
  end)
  return script
end

--- Attaches a new script to each connection that arrives at a loopback port.
---@param port integer
---@param new_script fun(): table
---@param handles table  a list that gets each new handle; the caller closes them
---@param errors string[]|nil  see `attach`
function M.listen(port, new_script, handles, errors)
  local listener = uv.new_tcp()
  handles[#handles + 1] = listener
  assert(listener:bind("127.0.0.1", port))
  assert(listener:listen(8, function()
    local socket = uv.new_tcp()
    handles[#handles + 1] = socket
    listener:accept(socket)
    M.attach(socket, new_script(), errors)
  end))
end

return M
