--- What a power loss could leave of a directory tree, at each step of a program that is started with `env`.
---
--- The model follows the calls that support/disk_calls.lua records. A file has either its synced or its current
--- content. Each name that has changed since its directory's last sync has either its old or its new meaning. As on
--- Linux, a failed sync drops the writes that it covered: a later sync does not save them.
local disk_calls = require("support.disk_calls")
local file = require("support.file")
local uv = require("luv")

--- Paths as in tests.DiskCall, to a file's content or to true for a directory. Has no temporary or lock files.
---@alias tests.DiskState table<string, string|true>

---@class tests.PowerLoss
---@field env table<string, string>  changes for program.start
---@field calls tests.DiskCalls
local PowerLoss = {}
PowerLoss.__index = PowerLoss

local function copy(map)
  local result = {}
  for key, value in pairs(map) do
    result[key] = value
  end
  return result
end

local function new_file(text)
  return { current = text, synced = text, changes = {}, done = 0 }
end

local function new_directory(names)
  return { names = names, synced = copy(names), syncs = 0, done = 0 }
end

local function load(path)
  if uv.fs_stat(path).type ~= "directory" then
    return new_file(file.read(path))
  end
  local names = {}
  for name in uv.fs_scandir_next, assert(uv.fs_scandir(path)) do
    names[name] = load(path .. "/" .. name)
  end
  return new_directory(names)
end

--- Returns the file or directory, if it exists, and the names of its parent and its own name.
local function find(self, path)
  local node, names, name = self.root, {}, "."
  for part in path:gmatch("/([^/]+)") do
    names, name = node and node.names or {}, part
    node = names[name]
  end
  return node, names, name
end

local function changed(text, call)
  local start = text:sub(1, call.number) .. ("\0"):rep(call.number - #text)
  return call.name == "truncate" and start or start .. call.bytes .. text:sub(call.number + #call.bytes + 1)
end

local function end_sync(node, call)
  if not node.names then
    for i = node.done + 1, call.covers do
      local change = node.changes[i]
      node.synced = call.fault and change.name == "write" and node.synced or changed(node.synced, change)
    end
  elseif not call.fault and call.covers > node.done then
    node.synced = call.names
  end
  node.done = math.max(node.done, call.covers)
end

local function apply(self, call)
  local node, names, name = find(self, call.path)
  if call.name == "create" or call.name == "mkdir" then
    names[name] = node or call.name == "create" and new_file("") or new_directory({})
  elseif call.name == "unlink" then
    names[name] = nil
  elseif node and (call.name == "rename" or call.name == "link") then
    local _, other_names, other_name = find(self, call.other)
    other_names[other_name] = node
    names[name] = call.name == "link" and node or nil
  elseif node and node.changes then
    node.changes[#node.changes + 1], node.current = call, changed(node.current, call)
  end
end

--- A sync covers only what was done before it began.
function PowerLoss:began(call)
  call.node = call.name ~= "send" and find(self, call.path) or nil
  if call.name == "sync" and call.node and call.node.names then
    call.node.syncs = call.node.syncs + 1
    call.covers, call.names = call.node.syncs, copy(call.node.names)
  elseif call.name == "sync" and call.node then
    call.covers = #call.node.changes
  end
  self.observer:began(call)
end

function PowerLoss:ended(call)
  if call.name == "sync" and call.node then
    end_sync(call.node, call)
  elseif call.name ~= "sync" and call.name ~= "send" and not call.fault then
    apply(self, call)
  end
  self.observer:ended(call)
end

--- Whether this file or directory exists and has no change that a power loss could undo.
---@param path string
---@return boolean
function PowerLoss:is_synced(path)
  local node = find(self, path)
  return node ~= nil and node.synced == node.current
end

local function is_ignored(name)
  return name:find("^%.zklua%-tmp%-") or name:find("%.tmp$") or name == "zklua.lock"
end

--- Zeros at the end, which are preallocated and later trimmed, would multiply the states for nothing.
local function differ(a, b)
  local size = math.min(#a, #b)
  return a ~= b and (a:sub(1, size) ~= b:sub(1, size) or a:sub(size + 1) .. b:sub(size + 1) ~= ("\0"):rep(
    math.abs(#a - #b)))
end

--- Returns each of `states` combined with each possible content of `node`. Changes `states`.
local function expand(states, path, node)
  if not node then
    return states
  elseif not node.names then
    local has_changed = differ(node.current, node.synced)
    for i = 1, #states do
      if has_changed then
        states[#states + 1] = copy(states[i])
        states[#states][path] = node.current
      end
      states[i][path] = node.synced
    end
    return states
  end
  for _, state in ipairs(states) do
    state[path] = true
  end
  local all = copy(node.synced)
  for name, child in pairs(node.names) do
    all[name] = child
  end
  for name in pairs(all) do
    if not is_ignored(name) then
      local others = {}
      for i = 1, node.names[name] ~= node.synced[name] and #states or 0 do
        others[i] = copy(states[i])
      end
      states = expand(states, path .. "/" .. name, node.synced[name])
      for _, state in ipairs(expand(others, path .. "/" .. name, others[1] and node.names[name])) do
        states[#states + 1] = state
      end
    end
  end
  return states
end

--- What a power loss could leave now. The first state has only what was synced.
---@return tests.DiskState[]
function PowerLoss:possible()
  return expand({ {} }, ".", self.root)
end

local numbers, count = {}, 0

--- A short text that is equal for equal states.
---@param state tests.DiskState
---@return string
function PowerLoss.key(state)
  local parts = {}
  for path, content in pairs(state) do
    if not numbers[content] then
      count = count + 1
      numbers[content] = count
    end
    parts[#parts + 1] = path .. "=" .. numbers[content]
  end
  table.sort(parts)
  return table.concat(parts, " ")
end

local function files_of(state)
  local files = {}
  for path, content in pairs(state) do
    files[path:sub(3)] = content ~= true and content or nil
  end
  return files
end

--- Without an observer: every distinct state so far, in order of first appearance, as contents by file name. Also the
--- state that is durable now.
---@return table<string, string>[], table<string, string>
function PowerLoss:states()
  return self.history, files_of(self:possible()[1])
end

local function collector(self)
  local seen = {}
  return { began = function() end, ended = function()
    for _, state in ipairs(self:possible()) do
      local key = self.key(state)
      self.history[#self.history + 1], seen[key] = not seen[key] and files_of(state) or nil, true
    end
  end }
end

---@param dir string  of the spec, which removes it
---@param watched string  a directory, by its real path; what it has now counts as synced
---@param observer tests.DiskObserver|nil  is called after the model
---@return tests.PowerLoss
return function(dir, watched, observer)
  local self = setmetatable({ root = load(watched), history = {} }, PowerLoss)
  self.observer = observer or collector(self)
  self.calls = disk_calls(dir, watched, self)
  self.env = self.calls.env
  return self
end
