-- A client must learn at once that its connection is closed, not after a backlog of replies.
local frames = require("support.frames")
local program = require("support.program")
local talk = require("support.talk")
local zkserver = require("support.zkserver")

local CREATE, EXISTS, GET, SIZE = 1, 3, 4, 1000000

describe("a connection that the server closes at once", function()
  it("is reset if the kernel still has replies for it", function()
    local server = zkserver.serve({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0" })
    local slow, other, resumed = talk.open(server.port), talk.open(server.port), talk.open(server.port)
    finally(function()
      for _, link in ipairs({ slow, other, resumed }) do
        link:close()
      end
      server:stop("sigkill")
    end)
    local session = slow:handshake()
    slow.socket:recv_buffer_size(65536)
    slow.socket:read_stop()
    slow:send(1, CREATE, talk.create_record("/large", ("x"):rep(SIZE)))
    slow:send(2, GET, frames.string("/large") .. "\0")
    slow:send(3, CREATE, talk.create_record("/done"))
    other:handshake()
    assert(zkserver.wait_for(60, function()
      other:send(1, EXISTS, frames.string("/done") .. "\0")
      return select(2, other:reply()) == 0
    end))
    resumed:handshake(session)
    slow:read()
    assert.is_true(#slow:drain() < SIZE / 2)
  end)
end)
