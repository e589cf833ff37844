--- The format of the file that `start{ cache_file = PATH }` names.
---
--- The first line is "zklua cache VERSION". Each entry is a line "KIND KEY_SIZE VALUE_SIZE", then key, value and a
--- newline. The last line is "end CHECKSUM", an MD5 that is chained through all entries.
---
---   ensemble  the servers, separated by commas; the chroot
---   root      the path of a cached subtree; the Unix time at which it was last known to be up to date
---   node      its path; its record, as in shelf.lua. A parent comes before its children
---   kept      "/", the Unix time at which a service became empty, and the path of an instance that `keep_last` keeps;
---             its record
local core = require "zklua.core"
local libc = require "zklua.scheduler.ngx_libc"
local shelves = require "zklua.nginx.shelf"
local wrong = require "zklua.base.wrong"

local VERSION = 1
local HEAD = ("zklua cache %d\n"):format(VERSION)
local MIB_MAX = 64

---@class zklua.nginx.CacheFile
---@field path string
---@field servers string[]
---@field chroot string
local CacheFile = {}
CacheFile.__index = CacheFile

---@class zklua.nginx.CacheFileWriter
---@field job zklua.core.PrivateFile
---@field size integer  bytes so far
---@field sum string
local Writer = {}
Writer.__index = Writer

---@class zklua.nginx.CacheFileContent
---@field roots table<string, number>  Unix times by path
---@field paths string[]
---@field records string[]
---@field kept { time: number, path: string, record: string }[]

local M = {}

-- Two users of one path would overwrite each other's data. http {} and stream {} share only the worker's environment.
local function claim(path, name)
  local variable = "ZKLUA_NGINX_FILE_" .. ngx.md5(path)
  local user = ("the ensemble %q in %s {}"):format(name, ngx.config.subsystem)
  local other = os.getenv(variable)
  if other and other ~= user then
    wrong(("cache_file %s is already used by %s: give each start its own file"):format(path, other))
  end
  libc.setenv(variable, user)
end

--- Raises for a path that cannot be used. Does not touch the disk.
---@param path string  a relative one starts at nginx's prefix
---@param name string  of the ensemble
---@param options { endpoints: string[], chroot: string|nil }
---@return zklua.nginx.CacheFile
function M.new(path, name, options)
  if path == "" or path:find("/$") or path:find("%c") then
    wrong(("cache_file must be the path of a file, not %q"):format(path))
  end
  path = (path:find("^/") and path or ngx.config.prefix() .. "/" .. path):gsub("//+", "/"):gsub("/%./", "/")
  claim(path, name)
  return setmetatable({ path = path, servers = options.endpoints, chroot = options.chroot or "/" }, CacheFile)
end

--- The reason for a failed read or write, with advice.
---@param reason string
---@param code string|nil
---@return string
function M.explain(reason, code)
  if code == "EFBIG" then
    return ("it exceeds the limit of %d MiB; cache smaller subtrees"):format(MIB_MAX)
  elseif code == "ENOENT" or code == "EACCES" then
    return reason .. "; put it in a directory that belongs to the user of nginx's workers, who must own the file too"
  end
  return reason
end

--- An object that reads or writes the file once, on a thread.
---@return zklua.core.PrivateFile
function CacheFile:job()
  return core.private_file(self.path, MIB_MAX * 1024 * 1024)
end

-- Writing ----------------------------------------------------------------------

--- Starts a new content, in memory outside the Lua heap.
---@return zklua.nginx.CacheFileWriter
function CacheFile:writer()
  local writer = setmetatable({ job = self:job(), size = 0, sum = "" }, Writer)
  writer.job:add(HEAD)
  writer:add("ensemble", table.concat(self.servers, ","), self.chroot)
  return writer
end

--- Returns false once the content is too large.
---@param kind "ensemble"|"root"|"node"|"kept"
---@param key string
---@param value string
---@return boolean
function Writer:add(kind, key, value)
  local entry = kind .. " " .. #key .. " " .. #value .. "\n" .. key .. value .. "\n"
  self.size, self.sum = self.size + #entry, ngx.md5(self.sum .. entry)
  return self.job:add(entry)
end

--- Starts to replace the file; `job` has the result.
function Writer:commit()
  self.job:add("end " .. self.sum .. "\n")
  self.job:write()
end

-- Reading ----------------------------------------------------------------------

--- What the file's bytes hold, or nil and why they cannot be used.
---@param text string
---@return zklua.nginx.CacheFileContent|nil, string|nil
function CacheFile:parse(text)
  local version, at = text:match("^zklua cache (%d+)\n()")
  if not version then
    return nil, "it is corrupt, or not a cache file"
  elseif tonumber(version) ~= VERSION then
    return nil, ("it has format version %s, and this zklua reads version %d"):format(version, VERSION)
  end
  local content, sum, servers, chroot = { roots = {}, paths = {}, records = {}, kept = {} }, "", nil, nil
  while true do
    local kind, key_size, value_size, from = text:match("^(%l+) (%d+) (%d+)\n()", at)
    local after = kind and from + key_size + value_size + 1
    if not kind or after > #text then
      break
    end
    local key, value = text:sub(from, from + key_size - 1), text:sub(from + key_size, after - 2)
    if kind == "ensemble" then
      servers, chroot = key, value
    elseif kind == "root" then
      content.roots[key] = tonumber(value)
    elseif kind == "kept" then
      local time, path = key:match("^/(%d+%.%d+)(/.+)$")
      content.kept[#content.kept + 1] = time and { time = tonumber(time), path = path, record = value }
    else
      content.paths[#content.paths + 1], content.records[#content.records + 1] = key, value
    end
    sum, at = ngx.md5(sum .. text:sub(at, after - 1)), after
  end
  if text:sub(at) ~= "end " .. sum .. "\n" or not servers then
    return nil, "it is corrupt"
  end
  local other = shelves.mismatch(self, servers, chroot or "")
  return not other and content or nil, other and "it is from " .. other
end

return M
