--- Names and streams of the uv scheduler. An endpoint is an address and a port, or a Unix socket:
--- `{ pipe = PATH }`, of any length, in a directory that is this user's alone; "FULL" is one where
--- too many wait to be let in.
local reasons = require "zklua.base.reasons"
local uv = require "luv"
local buffered_read = require "zklua.scheduler.buffered_read"
local core = require "zklua.core"
local resolver = require "zklua.scheduler.resolver"
local within = require "zklua.scheduler.uv_directory"

local M = {}

--- Chunks read ahead of a reader (64 KiB at most each, as luv reads). A reader that stays away
--- leaves the rest in the socket, where it gathers without waking anybody.
local READ_AHEAD_MAX = 1

local LOOK_AHEAD_MAX = 64 -- chunks that `has_ended` reads
local JUST_POLLED = 20 -- milliseconds
local CHUNK_MAX = 65536
local LOOP_PATIENCE = 0.5 -- seconds for which a connection attempt that a read has started waits for the loop

--- What people call the failures they meet; the others show libuv's name.
local SENTENCES = {
  ECONNREFUSED = reasons.REFUSED,
  ECONNRESET = reasons.PEER_RESET,
  EHOSTUNREACH = "no route to host",
  ENETUNREACH = "network is unreachable",
  ETIMEDOUT = "no response",
  EADDRNOTAVAIL = "address not available",
  EACCES = "permission denied",
  EPERM = "operation not permitted",
  EAGAIN = "the server's listen backlog is full",
  ENOENT = "no server is listening at this socket path",
  EMFILE = "too many open files",
  ENFILE = "too many open files",
  EPIPE = reasons.PEER_CLOSED,
  EADDRINUSE = "address already in use",
}

--- Connections that the system lets in before a program has taken them.
local BACKLOG = 64

local function sentence(err)
  local name = tostring(err):match("^E[A-Z0-9_]+") or tostring(err)
  return SENTENCES[name] or name
end

--- Keeps a handle's socket, if it has one, away from forked children.
---@param handle userdata
function M.isolate(handle)
  local fd = uv.fileno(handle)
  if fd then
    core.isolate_socket(fd)
  end
end

local Stream = {}
Stream.__index = Stream

Stream.read = buffered_read(function(self)
  local chunks = self.chunks
  local chunk = chunks[1]
  if chunks[2] then
    table.remove(chunks, 1)
    return chunk
  end
  chunks[1] = nil
  if self.stopped and not self.closed then
    self.stopped = false
    uv.read_start(self.handle, self.on_read)
  end
  return chunk
end)

--- Parks until the system has taken all of `bytes`; one writer at a time.
function Stream:write(bytes)
  if self.closed then
    return nil, "closed locally", "CLOSED"
  end
  -- Nearly always the socket takes everything at once, which saves a request and a callback.
  local count = uv.try_write(self.handle, bytes) or 0
  if count == #bytes then
    return true
  end
  local failure
  local finished = false
  local scheduler = self.scheduler
  local request, err = uv.write(self.handle, bytes:sub(count + 1), function(write_err)
    scheduler._enter()
    scheduler._requests = scheduler._requests - 1
    failure, finished = write_err, true
    self.writable:set()
    scheduler._leave()
  end)
  if not request then
    return nil, sentence(err), "IO"
  end
  scheduler._requests = scheduler._requests + 1
  while not finished do
    self.writable:wait()
  end
  if self.closed then
    return nil, "closed locally", "CLOSED"
  elseif failure then
    return nil, sentence(failure), "IO"
  end
  return true
end

--- Whether the peer has ended the stream. Unless the loop has just polled, it reads ahead to find out, without waiting.
function Stream:has_ended()
  local is_current = uv.hrtime() / 1e6 < uv.now() + JUST_POLLED
  while not (is_current or self.ended or self.closed or self.chunks[LOOK_AHEAD_MAX]) do
    local chunk, _, name = uv.fs_read(uv.fileno(self.handle), CHUNK_MAX, -1)
    if not chunk or chunk == "" then
      return name ~= "EAGAIN"
    end
    self.chunks[#self.chunks + 1] = chunk
    self.readable:set()
  end
  return self.ended ~= nil
end

--- What the socket takes at once and without the loop; for a process that is about to end.
function Stream:write_last(bytes)
  if not self.closed then
    pcall(uv.try_write, self.handle, bytes)
  end
end

--- Waits without the loop, at most `seconds`, until the peer has ended the stream in answer.
function Stream:drain(seconds)
  local socket = not self.closed and uv.fileno(self.handle)
  if socket then
    core.drain(socket, seconds)
  end
end

function Stream:close()
  if not self.closed then
    self.closed, self.scheduler._streams[self] = true, nil
    self.scheduler._close(self.handle)
    self.readable:set()
  end
end

local function new_stream(scheduler, handle, is_pipe)
  local self = setmetatable({
    scheduler = scheduler,
    handle = handle,
    chunks = {},
    readable = scheduler.event(),
    writable = scheduler.event(),
  }, Stream)
  local enter, leave = scheduler._enter, scheduler._leave
  function self.on_read(err, chunk)
    enter()
    if chunk then
      local ahead = #self.chunks
      self.chunks[ahead + 1] = chunk
      if ahead >= READ_AHEAD_MAX then
        self.stopped = true
        uv.read_stop(handle)
      end
    elseif err then
      self.ended, self.ended_code = sentence(err), "IO"
    else
      self.ended, self.ended_code = reasons.PEER_CLOSED, "EOF"
    end
    self.readable:set()
    leave()
  end
  if not is_pipe then
    uv.tcp_nodelay(handle, true)
  end
  uv.unref(handle)
  uv.read_start(handle, self.on_read)
  scheduler._streams[self] = true
  return self
end

-- Does what the loop does for a readable socket. The socket is non-blocking.
local function read_directly(stream)
  local socket = not stream.stopped and not stream.ended and uv.fileno(stream.handle)
  if socket then
    local chunk, err, name = uv.fs_read(socket, CHUNK_MAX, -1)
    if name ~= "EAGAIN" then
      stream.on_read(err, chunk ~= "" and chunk or nil)
    end
  end
end

-- As tcp_connect does: a request, or nil and why not.
local function connect_pipe(handle, path, done)
  local directory, name = path:match("^(.*)/([^/]+)$")
  return within(directory, name, function(socket)
    return uv.pipe_connect(handle, socket, done) -- libuv calls connect() at once
  end)
end

--- Adds `resolve`, `connect` and `listen` to a uv scheduler.
function M.attach(scheduler)
  resolver.attach(scheduler)
  scheduler._streams = {} -- those that are open

  -- Reads one chunk from each open stream, without the loop.
  function scheduler._read_sockets()
    for stream in pairs(scheduler._streams) do
      read_directly(stream)
    end
  end

  --- Calls accepted(stream) for who connects to an address of this machine; it is called from the loop, and must not
  --- wait. { port =, close = function() }, or nil, message, CODE. It does not keep a program alive. Port 0: any.
  function scheduler.listen(host, port, accepted)
    local handle = uv.new_tcp()
    uv.unref(handle)
    local ok, err = uv.tcp_bind(handle, host, port)
    if ok then
      ok, err = uv.listen(handle, BACKLOG, function(problem)
        local peer = uv.new_tcp()
        if problem or not uv.accept(handle, peer) then
          return scheduler._close(peer)
        end
        scheduler._enter()
        accepted(new_stream(scheduler, peer))
        scheduler._leave()
      end)
    end
    if not ok then
      scheduler._close(handle)
      return nil, ("%s:%d: %s"):format(host, port, sentence(err)), "LISTEN"
    end
    return { port = uv.tcp_getsockname(handle).port, close = function()
      scheduler._close(handle)
    end }
  end

  function scheduler.connect(endpoint, deadline)
    if scheduler._avoids_loop then -- a failure at once would lengthen the pause before the next attempt
      local loop_runs = scheduler.event()
      scheduler.background(loop_runs.set, loop_runs)
      if not loop_runs:wait(scheduler.now() + LOOP_PATIENCE) or scheduler._avoids_loop then
        return nil, "the event loop is not running (call zk.pause)", "TIMEOUT"
      end
    end
    local done = scheduler.event()
    local failure
    local function connected(err)
      scheduler._enter()
      scheduler._requests = scheduler._requests - 1
      failure = err
      done:set()
      scheduler._leave()
    end
    local handle, ok, request, err
    if endpoint.pipe then
      handle = uv.new_pipe(false)
      ok, request, err = pcall(connect_pipe, handle, endpoint.pipe, connected)
    else
      handle = uv.new_tcp()
      ok, request, err = pcall(uv.tcp_connect, handle, endpoint.host, endpoint.port, connected)
    end
    scheduler._handles[handle] = true
    if not ok or not request then
      scheduler._close(handle)
      return nil, sentence(not ok and request or err), "CONNECT"
    end
    scheduler._requests = scheduler._requests + 1
    M.isolate(handle)
    if not done:wait(deadline) then
      scheduler._close(handle)
      return nil, "no response", "TIMEOUT"
    elseif failure then
      scheduler._close(handle)
      return nil, sentence(failure), failure:find("^EAGAIN") and "FULL" or "CONNECT"
    end
    return new_stream(scheduler, handle, endpoint.pipe)
  end
end

return M
