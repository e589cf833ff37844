--- Gives the cached subtrees their last known data before a worker's first request, so that it is there in phases that
--- cannot wait too. It comes from the cache file when nginx starts, or from a wider subtree that was cached before a
--- reload. The key "restored" of such a subtree holds the time until which reads wait for ZooKeeper's data instead.
local cache_files = require "zklua.nginx.cache_file"
local core = require "zklua.core"
local ffi = require "ffi"
local first_loads = require "zklua.nginx.first_load"
local paths = require "zklua.base.path"
local shelves = require "zklua.nginx.shelf"

ffi.cdef [[int zklua_restore_usleep(unsigned microseconds) __asm__("usleep");]]

local READ_MAX = 2 -- seconds that the disk may take
local WAIT_MAX = 10 -- seconds that the other workers wait for the one that restores
local AGE_MIN = 1.001 -- seconds: with less, copies.lua would not report the data as stale

-- Blocks: nothing can yield in init_worker.
local function pause()
  ffi.C.zklua_restore_usleep(1000)
end

local function mark(shelf, root, known)
  shelf:add_root(root)
  shelf:set("restored" .. root, core.now() + first_loads.WAIT)
  return shelf:add("known" .. root, math.min(known, core.now() - AGE_MIN))
end

-- The content; or nil, and a reason unless there is no file yet.
local function read(file)
  local job, deadline = file:job(), core.now() + READ_MAX
  job:read()
  local text, reason, code = job:result()
  while text == nil and core.now() < deadline do
    pause()
    text, reason, code = job:result()
  end
  job:close()
  if text then
    return file:parse(text)
  elseif text == nil then
    return nil, ("the disk has not responded within %d s"):format(READ_MAX)
  end
  return nil, code ~= "ENOENT" and cache_files.explain(reason or "", code) or nil
end

-- The Unix time of the subtree in the file that contains all of `root`.
local function time_of(content, root)
  for saved, time in pairs(content.roots) do
    if shelves.covers(saved, root) then
      return time
    end
  end
end

local function put_nodes(shelf, root, content)
  for i, path in ipairs(content.paths) do
    if path == root or shelves.covers(root, path) and shelf:has(paths.parent(path)) then
      local ok, problem = shelf:put(path, shelves.decode(content.records[i]))
      if not ok then
        return problem
      end
    end
  end
end

-- Returns why the file cannot be used, if so.
local function load(shelf, roots, file)
  local content, problem = read(file)
  for _, root in ipairs(content and roots or {}) do
    local time = time_of(content, root)
    if time and not problem and not shelf:has(root) then
      problem = put_nodes(shelf, root, content)
      shelf:note()
      if not problem then
        ngx.update_time()
        problem = select(2, mark(shelf, root, core.now() - (ngx.now() - time)))
      end
    end
  end
  return problem
end

-- One worker does it, once in the life of the dictionary, and only if that has nothing newer. It takes the reader's
-- part meanwhile, because the dictionary has one writer.
local function from_file(shelf, roots, file)
  if shelf:add("restoring", core.now() + WAIT_MAX) then
    if shelf:revision() == 0 and shelf:add("reader", tostring(core.pid())) then
      local _, problem = pcall(load, shelf, roots, file)
      shelf:delete("reader")
      if problem then
        ngx.log(ngx.WARN, ("zklua: ignoring cache_file %s: %s"):format(file.path, problem))
      end
    end
    shelf:set("restoring", 0)
  end
  while core.now() < (shelf:get("restoring") or 0) do
    pause()
  end
end

local function from_wider_root(shelf, root)
  local newest
  for other in shelf:each_root() do
    local known = shelves.covers(other, root) and shelf:get("known" .. other)
    newest = known and math.max(known, newest or known) or newest
  end
  if newest and not shelf:get("known" .. root) then
    mark(shelf, root, newest)
  end
end

---@param shelf table
---@param roots string[]
---@param file zklua.nginx.CacheFile|nil
return function(shelf, roots, file)
  if file then
    from_file(shelf, roots, file)
  end
  for _, root in ipairs(roots) do
    from_wider_root(shelf, root)
  end
end
