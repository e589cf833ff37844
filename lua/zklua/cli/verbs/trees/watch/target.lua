--- The FILE of `watch --output`, and whether its content still needs a successful run of COMMAND.
---
--- An empty marker file records that need. It is created before FILE is replaced and removed after COMMAND has
--- succeeded, so a process that is killed in between leaves the run to its successor.
---
--- Several watchers may share FILE. Only one of them has to replace it, so each also remembers which file its own
--- COMMAND has last seen.
local core = require "zklua.core"
local file = require "zklua.base.file"
local uv = require "luv"

local LINKS_MAX = 40 -- as in src/lua/output_file.c
local PRIVATE = tonumber("600", 8)

---@class zklua.watch.Target
---@field name string
---@field marker string|nil  the marker's name; nil without COMMAND
---@field is_pending boolean  COMMAND has yet to succeed
---@field seen string|nil  the file's identity when COMMAND last started, or at startup
local Target = {}
Target.__index = Target

local M = {}

local function cannot_write(name, reason)
  return nil, ("cannot write %s: %s"):format(name, reason)
end

-- Our own files are beside the target of a symbolic link, because only that directory has to be writable.
local function follow_links(name)
  for _ = 1, LINKS_MAX do
    local link = uv.fs_readlink(name)
    if not link then
      break
    end
    name = link:find("^/") and link or name:match("^(.-)[^/]*$") .. link
  end
  return name
end

local function identity_of(name)
  local stat = uv.fs_stat(name)
  return stat and ("%s %s.%s"):format(stat.ino, stat.mtime.sec, stat.mtime.nsec)
end

--- Checks that the file can be replaced, without changing it.
---@param name string
---@param has_command boolean
---@return zklua.watch.Target|nil, string|nil message
function M.open(name, has_command)
  local output, reason = core.output_file(name, true)
  if not output then
    return cannot_write(name, reason)
  end
  output:discard()
  local marker = has_command and follow_links(name):gsub("[^/]+$", ".%0.pending") or nil
  local is_pending = marker ~= nil and uv.fs_lstat(marker) ~= nil and uv.fs_stat(name) ~= nil
  local self = setmetatable({ name = name, marker = marker, is_pending = is_pending, seen = identity_of(name) }, Target)
  return self
end

--- Whether the file exists and contains exactly `data`.
---@param data string
---@return boolean
function Target:contains(data)
  local stat = uv.fs_stat(self.name)
  return stat ~= nil and stat.type == "file" and stat.size == #data and (file.read(self.name) or "") == data
end

-- Returns the reason if the marker cannot be created.
local function create_marker(self)
  local descriptor, reason, code = uv.fs_open(self.marker, "wx", PRIVATE)
  if descriptor then
    uv.fs_close(descriptor)
  end
  return code ~= "EEXIST" and reason or nil
end

--- Writes `data` to a hidden file in the same directory, with the attributes that `replace` would give it.
--- The caller removes that file.
---@param data string
---@param is_shared boolean|nil  as for `replace`
---@return string|nil name  an absolute path that ends with the target's name
---@return string|nil message
function Target:write_copy(data, is_shared)
  local directory, reason = uv.fs_realpath(follow_links(self.name):match("^(.-)[^/]*$") .. ".")
  if not directory then
    return cannot_write(self.name, reason)
  end
  local name = ("%s/.zklua-%s.%s"):format(directory, core.random_hex(4), self.name:match("[^/]*$"))
  local done, problem = file.write(self.name, data, true, is_shared, name)
  if not done then
    return cannot_write(self.name, problem)
  end
  return name
end

--- Replaces the content. A failure changes nothing.
---@param data string
---@param is_shared boolean|nil  a new file follows the umask, instead of getting mode 0600
---@return true|nil, string|nil message  with true: a warning
function Target:replace(data, is_shared)
  local problem = self.marker and create_marker(self)
  if problem then
    return cannot_write(self.name, problem)
  end
  local done, reason = file.write(self.name, data, true, is_shared)
  if not done then
    if self.marker and not self.is_pending then
      uv.fs_unlink(self.marker)
    end
    return cannot_write(self.name, reason)
  end
  self.is_pending = self.marker ~= nil
  return true, reason
end

--- Makes a run of COMMAND pending if another process has replaced the file since the last one started.
function Target:notice_replacement()
  if self.marker and identity_of(self.name) ~= self.seen then
    self.is_pending = true
    create_marker(self)
  end
end

--- Records that COMMAND starts. Returns the file's content.
---@return string|nil
function Target:begin_run()
  self.seen = identity_of(self.name)
  return file.read(self.name)
end

--- Records that COMMAND has succeeded. A marker that cannot be removed costs one more run after a restart.
function Target:clear_pending()
  self.is_pending = false
  uv.fs_unlink(self.marker)
end

return M
