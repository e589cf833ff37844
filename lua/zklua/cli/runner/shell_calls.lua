--- Wraps the functions of Lua's standard library that wait for a shell command, so that the program keeps its holds
--- meanwhile (hold_keeper.lua). The original functions still run the command, on the program's thread.

--- The methods of a pipe that can wait for its command, apart from the iterator of `lines`.
local WAITING_METHODS = { "read", "write", "flush", "close" }

-- Takes the results of pcall, under which an error has neither the function's name nor the program's line. A wrapper
-- must call it as a tail call.
---@param name string
---@param ok boolean
---@param ... any
---@return any ...
local function results(name, ok, ...)
  if not ok then
    error((tostring((...)):gsub("'%?'", "'" .. name .. "'", 1)), 2)
  end
  return ...
end

-- Returns a function that wraps `fn` so that holds are kept while it runs.
---@param runtime zklua.Runtime
---@return fun(name: string, fn: function): function
local function new_wrap(runtime)
  local keeper
  local function finish(sessions, ...)
    if sessions then
      keeper:finish(sessions)
    end
    return ...
  end
  return function(name, fn)
    return function(...)
      keeper = keeper or next(runtime.connections) and require("zklua.cli.runner.hold_keeper").new(runtime)
      return results(name, finish(keeper and keeper:begin(), pcall(fn, ...)))
    end
  end
end

-- All files share one metatable. Only pipes get the wrapped methods: a program that hangs on a file loses its holds.
---@param pipes table<file*, true>
---@param wrap fun(name: string, fn: function): function
local function wrap_methods(pipes, wrap)
  local meta = getmetatable(io.stdout)
  local methods = meta.__index --[[@as table<string, function>]]
  local close_file, wrapped = meta.__close, {}
  local close_pipe = wrap("close", close_file)
  for _, name in ipairs(WAITING_METHODS) do
    wrapped[name] = wrap(name, methods[name])
  end
  function wrapped.lines(...)
    local ok, iterator = pcall(methods.lines, ...)
    return results("lines", ok, ok and wrap("for iterator", iterator) or iterator)
  end
  function meta.__index(file, key)
    return pipes[file] and wrapped[key] or methods[key]
  end
  function meta.__close(file)
    return (pipes[file] and close_pipe or close_file)(file)
  end
end

---@param runtime zklua.Runtime
return function(runtime)
  local wrap, popen, close = new_wrap(runtime), io.popen, io.close
  local pipes, has_methods = setmetatable({}, { __mode = "k" }), false
  local close_pipe = wrap("close", close)

  local function remember(ok, pipe, ...)
    if ok and pipe then
      if not has_methods then -- only now, because it slows down the methods of every file a little
        has_methods = true
        wrap_methods(pipes, wrap)
      end
      pipes[pipe] = true
    end
    return ok, pipe, ...
  end

  os.execute = wrap("execute", os.execute)
  function io.popen(...) ---@diagnostic disable-line: duplicate-set-field
    return results("popen", remember(pcall(popen, ...)))
  end
  function io.close(...) ---@diagnostic disable-line: duplicate-set-field
    if pipes[(...)] then
      return close_pipe(...)
    end
    return results("close", pcall(close, ...))
  end
end
