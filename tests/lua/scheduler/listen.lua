--- Something that accepts and echoes, in libuv's loop: its port, and what closes it and then calls `done`.
local uv = require("luv")

return function()
  local server = uv.new_tcp()
  server:bind("127.0.0.1", 0)
  server:listen(16, function()
    local peer = uv.new_tcp()
    server:accept(peer)
    peer:read_start(function(_, chunk)
      if chunk then
        peer:write(chunk)
      else
        peer:close()
      end
    end)
  end)
  return server:getsockname().port, function(done)
    server:close(done)
  end
end
