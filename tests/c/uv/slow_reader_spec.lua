-- A client that reads its replies slowly, and sends nothing meanwhile.
local uv = require("luv")
local frames = require("support.frames")
local program = require("support.program")
local talk = require("support.talk")
local zkserver = require("support.zkserver")

local CREATE, EXISTS, GET, EPHEMERAL = 1, 3, 4, 1
local TIMEOUT_MS = 4000

describe("a slow reader #heavy", function()
  it("keeps its session while its socket drains, and no longer", function()
    local server = zkserver.serve({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0" })
    local other = talk.open(server.port)
    -- Their replies fill the server's output, or only the kernel's.
    local readers = { [20] = talk.open(server.port), [2] = talk.open(server.port) }
    finally(function()
      other:close()
      for _, link in pairs(readers) do
        link:close()
      end
      server:stop("sigkill")
    end)
    local function has_session(count)
      other:send(1, EXISTS, frames.string("/reader" .. count) .. "\0")
      return select(2, other:reply()) == 0
    end
    other:handshake()
    other:send(1, CREATE, talk.create_record("/large", ("x"):rep(1000000)))
    other:reply()
    for count, link in pairs(readers) do
      link.socket:recv_buffer_size(65536)
      link:handshake({ timeout = TIMEOUT_MS })
      link:send(1, CREATE, talk.create_record("/reader" .. count, "", EPHEMERAL))
      link:reply()
      link.socket:read_stop()
      for xid = 2, count + 1 do
        link:send(xid, GET, frames.string("/large") .. "\0")
      end
    end
    local until_ns = uv.hrtime() + 1.5 * TIMEOUT_MS * 1e6
    while uv.hrtime() < until_ns do
      uv.sleep(100)
      for count, link in pairs(readers) do
        uv.fs_read(link.socket:fileno(), 16384)
        assert.is_true(has_session(count), count .. " replies")
      end
    end
    assert(zkserver.wait_for(30, function() return not has_session(20) and not has_session(2) end))
  end)

  it("that dies loses its session, although its requests would take minutes #slow", function()
    local server = zkserver.serve({ program.zklua(), "server", "--memory", "--listen", "127.0.0.1:0" })
    local other, reader = talk.open(server.port), talk.open(server.port)
    finally(function()
      other:close()
      server:stop("sigkill")
    end)
    other:handshake()
    reader:handshake({ timeout = TIMEOUT_MS })
    reader:send(1, CREATE, talk.create_record("/large", ("x"):rep(1000000), EPHEMERAL))
    reader:reply()
    reader.socket:read_stop()
    local get = frames.string("\0\0\0\2\0\0\0" .. string.char(GET) .. frames.string("/large") .. "\0")
    reader:write(get:rep(2000000))
    assert(zkserver.wait_for(30, function()
      uv.run("nowait")
      return reader.socket:get_write_queue_size() == 0
    end))
    reader:close()
    assert(zkserver.wait_for(30, function()
      other:send(1, EXISTS, frames.string("/large") .. "\0")
      return select(2, other:reply()) ~= 0
    end))
  end)
end)
