--- `require` as the zklua executable has it: a module may wait while it is loaded, as one does
--- that connects. The one in C cannot be left by a wait. Of several tasks that ask for a module one
--- loads it, and the others wait for that. Modules that require each other are told so, where Lua's
--- own would load them again until its stack is full.
local files = require "zklua.base.file"
local lua_source = require "zklua.base.lua_source"
local tasks = require "zklua.task.task"

local loaded, searchers = package.loaded, package.searchers

-- What loads the module, and what is known of it. The message is Lua's.
local function find(name)
  local tried = {}
  for _, search in ipairs(searchers) do
    local ok, loader, extra = pcall(search, name)
    if not ok then -- Lua reports UTF-16 as a syntax error
      local file = package.searchpath(name, package.path)
      error(file and select(2, lua_source(files.read(file) or "", file)) or loader, 0)
    elseif type(loader) == "function" then
      return loader, extra
    end
    tried[#tried + 1] = loader
  end
  error(("module '%s' not found:\n\t%s"):format(name, table.concat(tried, "\n\t")), 3)
end

---@param runtime table
---@return fun(name: string): any, any
return function(runtime)
  local loading = {} -- name -> the task that loads it, and an event for those who wait
  local waiting = {} -- task -> what it waits for, one of the above

  -- Whether `other` is over only when this task goes on.
  local function waits_for(task, other)
    while other and other.task ~= task do
      other = waiting[other.task]
    end
    return other ~= nil
  end

  local function load_module(name)
    local loader, extra = find(name)
    local value = loader(name, extra)
    if value ~= nil then
      loaded[name] = value
    elseif loaded[name] == nil then
      loaded[name] = true
    end
    return loaded[name], extra
  end

  local function finish(name, ok, ...)
    loading[name].over:set()
    loading[name] = nil
    if not ok then
      error((...), 0)
    end
    return ...
  end

  return function(name)
    if loaded[name] then
      return loaded[name]
    end
    local task, other = runtime:current() or false, loading[name]
    while not loaded[name] and other do
      if waits_for(task, other) then
        error(("circular require of module '%s'"):format(name), 2)
      end
      waiting[task] = other
      local ok, message = other.over:wait()
      waiting[task] = nil
      other.over:set() -- for the next who waits
      if not ok then
        error(message, 2)
      end
      other = loading[name]
    end
    if loaded[name] then
      return loaded[name]
    end
    loading[name] = { task = task, over = runtime:event() }
    return finish(name, xpcall(load_module, tasks.keep_trace(task or {}), name))
  end
end
