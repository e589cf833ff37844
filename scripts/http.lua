-- A minimal HTTP server and client, which the example programs use to call each other.
--
-- A browser works as a client too: open http://127.0.0.1:7001/lock while an example listens at that address.
local uv = require "luv"
local zk = require "zklua"

local LIMIT = 8192 -- bytes of a question
local M = {}

--- Answers at `address`, HOST:PORT, with what `fn(word)` returns. `close` it when that is over.
function M.serve(address, fn)
  local host, port = address:match("^(.+):(%d+)$")
  local server = uv.new_tcp()
  assert(server:bind(host, tonumber(port)))
  assert(server:listen(128, function()
    local socket, question = uv.new_tcp(), ""
    server:accept(socket)
    socket:read_start(function(_, text)
      question = question .. (text or "")
      local word = question:match("^GET /(%S*) .-\r\n\r\n")
      if word then
        socket:read_stop()
        zk.spawn(function() -- a callback cannot wait, a task can
          local answer = not server:is_closing() and fn(word)
          if not server:is_closing() then -- connections outlive their listener, and `fn` may have waited
            socket:write("HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\n\r\n" .. answer)
          end
          socket:shutdown(function() socket:close() end)
        end)
      elseif not text or #question > LIMIT then
        socket:close()
      end
    end)
  end))
  return server
end

--- What the one at `address` says about `word`; nil when it does not within `seconds`.
function M.ask(address, word, seconds)
  local host, port = address:match("^(.+):(%d+)$")
  local socket, answer, over = uv.new_tcp(), "", zk.flag()
  -- luv raises when that is no address.
  local ok = pcall(socket.connect, socket, host, tonumber(port), function(problem)
    if problem then
      return over:set(problem)
    end
    socket:write(("GET /%s HTTP/1.0\r\n\r\n"):format(word))
    socket:read_start(function(_, text)
      answer = answer .. (text or "")
      return text or over:set("end")
    end)
  end)
  ok = ok and over:wait(seconds) and over.reason == "end"
  socket:close()
  return ok and answer:match("^HTTP/1.0 200.-\r\n\r\n(.*)") or nil
end

return M
