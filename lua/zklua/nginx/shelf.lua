--- What the workers of a machine know together of one ensemble: nodes, in a shared dictionary of nginx.
---
--- One worker writes, all read. A revision counts the changes, and each of the latest ones names its node: so
--- who looks compares one number, and reads what has changed since. Nothing is ever thrown out to make room, as
--- nginx would: a node that is missing here does not exist.
local core = require "zklua.core"
local indexes = require "zklua.nginx.cache.child_index"
local paths = require "zklua.base.path"
local sorted_keys = require "zklua.base.sorted_keys"

local M = {}

--- Changes that are remembered. Who has missed more looks through everything.
local CHANGES_MAX = 1000

--- Bytes of a key in nginx.
local KEY_MAX = 65535

--- The parts of a stat, as they stand in a node's record.
local NUMBERS = { "czxid", "mzxid", "pzxid", "ctime", "mtime", "version", "cversion", "aversion", "data_length",
  "children_count" }
local WRITTEN = ("%.0f "):rep(#NUMBERS) .. "%s %s\n"
local READ = "^" .. ("(%S+) "):rep(#NUMBERS) .. "(%S+) (%S+)\n()"

local Shelf = {}
Shelf.__index = Shelf

--- That of ensemble `name` in `dictionary`; or nil and what is wrong.
---@param dictionary table  of ngx.shared
---@param called string  as nginx.conf calls it
function M.new(dictionary, called, name)
  local self = setmetatable({ dictionary = dictionary, called = called, prefix = name .. ":",
    nodes = name .. ":node", revision_key = name .. ":revision", index = indexes.new(dictionary, name .. ":") }, Shelf)
  if not self:revision() then
    self:set("indexed", true) -- workers of 1.2 read it
  end
  local ok, problem = dictionary:safe_add(self.revision_key, 0)
  if not ok and problem ~= "exists" then
    return nil, self:full(problem)
  end
  return self
end

--- What to do about a dictionary that takes no more.
function Shelf:full(problem)
  return ("LIMIT: %s (lua_shared_dict %s is too small at %d kB; increase its size)"):format(problem, self.called,
    self.dictionary:capacity() / 1024)
end

--- A value that is no node, as the others see it: nil where there is none.
function Shelf:get(key)
  return self.dictionary:get(self.prefix .. key)
end

--- True, or nil and what is wrong. `seconds`: how long it is there; nil for ever.
function Shelf:set(key, value, seconds)
  local ok, problem = self.dictionary:safe_set(self.prefix .. key, value, seconds or 0)
  return ok or nil, problem and self:full(problem)
end

--- As set, unless there is one: then false.
function Shelf:add(key, value, seconds)
  local ok, problem = self.dictionary:safe_add(self.prefix .. key, value, seconds)
  if ok or problem == "exists" then
    return ok
  end
  return nil, self:full(problem)
end

function Shelf:delete(key)
  self.dictionary:delete(self.prefix .. key)
end

-- Sources: a reload may change the ensemble or the chroot, and the dictionary outlasts it ---

--- What differs between two sources of data, or nil. One server in common is enough: members get replaced.
---@param own { servers: string[], chroot: string }
---@param servers string  separated by commas
---@param chroot string
---@return string|nil
function M.mismatch(own, servers, chroot)
  local is_shared = false
  for _, server in ipairs(own.servers) do
    is_shared = is_shared or ("," .. servers .. ","):find("," .. server .. ",", 1, true) ~= nil
  end
  if not is_shared then
    return ("another ensemble (%s, not %s)"):format(servers, table.concat(own.servers, ","))
  end
  return chroot ~= own.chroot and ("another chroot (%s, not %s)"):format(chroot, own.chroot) or nil
end

--- Sets this worker's source. The key "source" of a subtree holds that of its nodes.
---@param options { endpoints: string[], chroot: string|nil }
---@param is_strict boolean|nil  data from another source counts as not loaded
function Shelf:set_source(options, is_strict)
  self.servers, self.chroot, self.is_strict = options.endpoints, options.chroot or "/", is_strict
  self.source = table.concat(self.servers, ",") .. "\n" .. self.chroot
end

--- Where a subtree's nodes are from, if not from this worker's source.
---@param root string
---@return string|nil
function Shelf:other_source(root)
  local source = self:get("source" .. root)
  if not source or source == self.source then
    return nil
  end
  local servers, chroot = source:match("^(.*)\n(.*)$")
  return not servers and "an earlier ensemble or chroot" or M.mismatch(self, servers, chroot)
end

--- Call before writing nodes: the subtrees from other sources may be mixed from then on, and belong to none.
function Shelf:disown_others()
  for root in self:each_root() do
    if self:other_source(root) then -- a value of the same size needs no free memory
      self:set("source" .. root, ("-"):rep(#self:get("source" .. root)))
    end
  end
end

--- When a subtree was last known to be up to date; nil if it has not been loaded.
---@param root string
---@return number|nil
function Shelf:known(root)
  return not (self.is_strict and self:other_source(root)) and self:get("known" .. root) or nil
end

-- Nodes ----------------------------------------------------------------------

local function encode(data, stat)
  local numbers = {}
  for i, name in ipairs(NUMBERS) do
    numbers[i] = stat[name]
  end
  numbers[#numbers + 1] = stat.ephemeral_owner or "-"
  numbers[#numbers + 1] = stat.null and "null" or "-"
  return WRITTEN:format(unpack(numbers)) .. data
end

local function decode(text)
  local fields = { text:match(READ) }
  local stat = setmetatable({}, core.stat)
  for i, name in ipairs(NUMBERS) do
    stat[name] = tonumber(fields[i])
  end
  local owner, null = fields[#NUMBERS + 1], fields[#NUMBERS + 2]
  stat.ephemeral_owner = owner ~= "-" and owner or nil
  stat.null = null == "null" or nil
  return text:sub(fields[#NUMBERS + 3]), stat
end

--- Data and stat of a record.
M.decode = decode

--- A node as one string; nil when there is none. The cache file has these too: see its VERSION before changing them.
function Shelf:record(path)
  return (self.dictionary:get(self.nodes .. path))
end

--- Remembers that a subtree is cached on its own.
function Shelf:add_root(root)
  local known = self:get("roots") or ""
  if not known:find("\n" .. root .. "\n", 1, true) then
    self:set("roots", known .. "\n" .. root .. "\n")
  end
end

--- An iterator over the subtrees that are or were cached on their own.
function Shelf:each_root()
  return (self:get("roots") or ""):gmatch("[^\n]+")
end

--- Data and stat of a node; nil when there is none.
function Shelf:node(path)
  local text = self.dictionary:get(self.nodes .. path)
  if text then
    return decode(text)
  end
  return nil
end

--- An iterator over the names on page 1, 2, ... of a node's children; nil after the last page.
function Shelf:names(parent, number)
  local page = self.index:page(parent, number)
  return page and page:gmatch("[^/]+") or nil
end

--- An iterator over the paths of a node's children, each with the number of its page.
function Shelf:each_child(parent)
  local number, names = 1, self:names(parent, 1)
  return function()
    while names do
      local name = names()
      if name then
        return paths.child(parent, name), number
      end
      number = number + 1
      names = self:names(parent, number)
    end
  end
end

--- The next path of a depth-first walk from `root`, and whether it has children; nil at the end, after which the walk
--- starts again. `stack` is the walk's state, at first empty.
function Shelf:walk(root, stack)
  local path = not stack[1] and root or nil
  while stack[1] and not path do
    path = stack[#stack]()
    stack[#stack] = path and stack[#stack] or nil
  end
  local is_parent = path and self:names(path, 1) ~= nil
  stack[#stack + 1] = is_parent and self:each_child(path) or nil
  return path, is_parent
end

--- Whether there is such a node.
function Shelf:has(path)
  return self.dictionary:get(self.nodes .. path) ~= nil
end

--- Whether there is such a node, and the index has it.
function Shelf:is_listed(path)
  local text, page = self.dictionary:get(self.nodes .. path)
  return text ~= nil and self.index:has(path, page)
end

--- The sorted names of a node's children; nil when there is no such node.
function Shelf:children(path)
  if not self.dictionary:get(self.nodes .. path) then
    return nil
  end
  local set, number, names = {}, 1, self:names(path, 1)
  while names do
    for name in names do
      set[name] = true
    end
    number = number + 1
    names = self:names(path, number)
  end
  return sorted_keys(set)
end

--- Tells the others that a node has changed; without a path, that any may have. Returns the revision.
function Shelf:note(path)
  local revision = self.dictionary:incr(self.revision_key, 1)
  -- Where there is no room, the others look through everything.
  self.dictionary:safe_set(self.prefix .. "change/" .. revision % CHANGES_MAX, revision .. " " .. (path or ""))
  return revision
end

--- Whether a node can have this path here. Anybody may make one that is too long.
function Shelf:has_room_for(path)
  return #self.nodes + #path <= KEY_MAX
end

--- True, nil, whether the record has changed, and its page if the index had it; or nil and what is wrong.
function Shelf:put(path, data, stat)
  local key, text = self.nodes .. path, encode(data, stat)
  local old, known = self.dictionary:get(key) -- the flags of a record are its page in the index
  local page, problem = self.index:add(path, known)
  local ok = page ~= nil
  if ok and (text ~= old or page ~= known) then
    ok, problem = self.dictionary:safe_set(key, text, 0, page)
  end
  if page and not ok then -- nginx has removed the old record
    self.index:remove(path, page)
  end
  return ok or nil, problem and self:full(problem), text ~= old, ok and page == known and page or nil
end

--- Returns whether there was such a node. `page`: where the index lists it, if the caller has found it there.
function Shelf:remove(path, page)
  local old, known = self.dictionary:get(self.nodes .. path)
  self.dictionary:delete(self.nodes .. path)
  if known then
    self.index:remove(path, known)
  end
  if page and page ~= known then
    self.index:remove(path, page)
  end
  return old ~= nil
end

--- A number that is another after each change.
function Shelf:revision()
  return self.dictionary:get(self.revision_key)
end

--- The paths of what has changed after revision `from`, up to `to`, in order; nil when that is not known.
function Shelf:changes(from, to)
  if to - from > CHANGES_MAX then
    return nil
  end
  local list = {}
  for revision = from + 1, to do
    local change = self.dictionary:get(self.prefix .. "change/" .. revision % CHANGES_MAX)
    local number, path = (change or ""):match("^(%d+) (/.*)$")
    if tonumber(number) ~= revision then
      return nil
    end
    list[#list + 1] = path
  end
  return list
end

--- Whether `path` is `root` or lies below it.
function M.covers(root, path)
  return root == "/" or path == root or path:sub(1, #root + 1) == root .. "/"
end

--- `path` as it is called below `root`, which covers it: the root itself is "/".
function M.inside(root, path)
  return root == "/" and path or path == root and "/" or path:sub(#root + 1)
end

--- The full path of one that `inside` has returned.
function M.outside(root, path)
  return root == "/" and path or path == "/" and root or root .. path
end

return M
