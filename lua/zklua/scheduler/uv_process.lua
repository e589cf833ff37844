--- Child processes of the uv scheduler.
local uv = require "luv"
local core = require "zklua.core"
local net = require "zklua.scheduler.uv_net"

local M = {}

local CHUNK, READS_MAX = 65536, 32 -- bytes of one read, and reads in one turn of the loop, as in libuv

-- Collects the output of a pipe up to `limit` bytes, and drops the rest, so that the child never blocks. Calls
-- finish(fits) at its end, or when memory runs out. Returns the poll handle, and a function that gives the text.
-- It does not use uv.read_start, which allocates each chunk where no pcall can catch a failure.
local function collect(scheduler, pipe, limit, finish)
  local fd, parts, size, cut = uv.fileno(pipe), {}, 0, false
  local function read() -- returns whether the output has ended
    for _ = 1, READS_MAX do
      local chunk, _, code = uv.fs_read(fd, CHUNK, -1)
      if not chunk or chunk == "" then
        return code ~= "EAGAIN"
      elseif #chunk > limit - size then
        chunk, cut = chunk:sub(1, limit - size), true
      end
      if #chunk > 0 then
        parts[#parts + 1] = chunk
        size = size + #chunk
      end
    end
  end
  local poll = assert(uv.new_poll(fd))
  uv.poll_start(poll, "r", function()
    local fits, has_ended = pcall(read)
    if not fits then
      parts = nil
      collectgarbage()
    elseif not has_ended then
      return
    end
    scheduler._enter()
    scheduler._close(poll)
    scheduler._close(pipe)
    finish(fits)
    scheduler._leave()
  end)
  return poll, function() -- nil: it does not fit into memory
    if not parts then
      return nil, cut
    end
    local fits, text = pcall(table.concat, parts)
    parts = nil
    return fits and text or nil, cut
  end
end

-- This process's environment with `changes` over it, as core.spawn wants it.
local function environment(changes)
  if not changes then
    return nil
  end
  local all, list = uv.os_environ(), {}
  for name, value in pairs(changes) do
    all[name] = tostring(value)
  end
  for name, value in pairs(all) do
    list[#list + 1] = name .. "=" .. value
  end
  return list
end

local function strings(argv)
  local words = {}
  for i = 1, #argv do
    words[#words + 1] = tostring(argv[i])
  end
  return words
end

-- The child may close its input early. If the host has reset SIGPIPE to its default action, the signal is caught for as
-- long as any input is being written.
local function feed(scheduler, pipe, bytes)
  if #bytes == 0 then
    scheduler._close(pipe)
    return
  end
  local inputs = scheduler._inputs
  inputs.count, inputs.must_undo = inputs.count + 1, core.survive_broken_pipes() or inputs.must_undo
  uv.write(pipe, bytes, function()
    inputs.count = inputs.count - 1
    if inputs.count == 0 and inputs.must_undo then
      inputs.must_undo = false
      core.survive_broken_pipes(true)
    end
    scheduler._close(pipe)
  end)
end

local function open(fd)
  local pipe = uv.new_pipe(false)
  uv.pipe_open(pipe, fd)
  net.isolate(pipe)
  return pipe
end

-- Calls changed(state) whenever the guard reports something, until it has exited.
local function follow(scheduler, guard, control, changed)
  local poll = assert(uv.new_poll(control))
  net.isolate(poll)
  uv.poll_start(poll, "r", function()
    scheduler._enter()
    local state = guard:state()
    if state.ended then
      scheduler._close(poll)
      guard:close()
    end
    changed(state)
    scheduler._leave()
  end)
end

-- Calls fn() when the loop has read all input that is pending now, and the tasks have seen it.
local function after_input(scheduler, fn)
  scheduler.background(function()
    scheduler.sleep(0)
    fn()
  end)
end

local function run(scheduler, argv, options, done)
  local guard, control, stdin, stdout, stderr = core.spawn(options, strings(argv), environment(options.env),
    options.leases)
  if not guard then
    local message, code = uv.translate_sys_error(control)
    return nil, message, code
  end
  local state, pipes, polls, readers, unread = {}, {}, {}, {}, 0
  local is_stopped, is_done = false, false
  scheduler._guards[guard] = true

  local function finish()
    if is_done then
      return
    end
    is_done, scheduler._guards[guard] = true, nil
    local result = { code = state.code, signal = state.signal }
    for name, read in pairs(readers) do
      local cut
      result[name], cut = read()
      result.truncated = result.truncated or cut or nil
      result.is_out_of_memory = result.is_out_of_memory or not result[name] or nil
      scheduler._close(polls[name])
    end
    for name, pipe in pairs(pipes) do
      if is_stopped or name ~= "stdin" then -- a daemon may still be reading
        scheduler._close(pipe)
      end
    end
    if state.leftovers and not is_stopped then -- after Ctrl-C, the child's failure is not the reason
      options.on_leftovers(state.leftovers, (state.first_leftover:gsub("%c", "")))
    end
    done(result, state.had_sigterm)
  end

  local function advance()
    if state.ended and (unread == 0 or is_stopped or state.lapsed) then
      finish()
    elseif state.ended == "killed" then
      after_input(scheduler, finish)
    elseif state.code and unread == 0 then
      after_input(scheduler, function() -- the Ctrl-C that ended the child also cancels its task, which then calls stop
        guard:complete()
      end)
    end
  end

  local function stop(patience)
    is_stopped = true
    guard:stop(patience)
    advance()
  end

  for name, fd in pairs({ stdout = stdout, stderr = stderr }) do
    if fd >= 0 then
      pipes[name], unread = open(fd), unread + 1
      polls[name], readers[name] = collect(scheduler, pipes[name], options.limit, function(fits)
        unread = unread - 1
        if fits then
          advance()
        else
          stop()
        end
      end)
    end
  end
  if stdin >= 0 then
    pipes.stdin = open(stdin)
    feed(scheduler, pipes.stdin, options.stdin)
  end
  follow(scheduler, guard, control, function(new)
    local old = state
    state = new
    if new.lapsed and not old.lapsed then
      options.on_lapse(new.lapsed)
    end
    if new.refused and not old.refused then
      options.warn(("cannot signal process %s, which belongs to another user"):format(new.refused))
    end
    if new.ended == "killed" and not old.ended then
      options.warn("its guard process was killed, so some of its processes may still be running")
    end
    advance()
  end)
  return {
    stop = stop,
    set_leases = function(leases)
      guard:set_leases(leases)
    end,
  }
end

--- Adds `run_process` to a uv scheduler. task/child.lua has its contract.
function M.attach(scheduler)
  scheduler._inputs = { count = 0, must_undo = false }
  scheduler._guards = {}
  function scheduler.run_process(argv, options, done)
    return run(scheduler, argv, options, done)
  end

  --- Sends a signal to each running child, but not to its descendants.
  ---@param signal integer
  function scheduler.signal_children(signal)
    for guard in pairs(scheduler._guards) do
      guard:signal(signal)
    end
  end

  --- Whether this host certainly has no process with that id.
  function scheduler.has_exited(pid)
    return select(3, uv.kill(pid, 0)) == "ESRCH"
  end
end

return M
