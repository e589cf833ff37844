--- The lines of a file, or of standard input, while the sessions live on. A byte-order mark is dropped, and
--- UTF-16 is an error.
local core = require "zklua.core"
local uv = require "luv"

local Lines = {}
Lines.__index = Lines

local M = {}

local CHUNK = 256 * 1024
local MARK_MAX = 4 -- bytes of the longest byte-order mark
local NODE_MAX = 64 * 1024 * 1024 -- the largest reply that a command reads, so `dump` writes no larger node
local ESCAPED_MAX = 6 -- bytes that stand for one in JSON, as in \u0001
local OVERHEAD_MAX = 16 * 1024 * 1024 -- a record's ACL, other fields and whitespace

--- `-` is standard input. Or nil, message, CODE.
---@param name string
---@param request_max integer|nil  raises the limit of a line or record
---@return table|nil, string|nil, string|nil
function M.open(runtime, name, request_max)
  local file, problem = 0, nil
  if name ~= "-" then
    file, problem = uv.fs_open(name, "r", 0)
    if not file then
      return nil, problem:gsub("^%w+: ", ""), "USAGE" -- "no such file or directory: NAME"
    end
  end
  local stat = uv.fs_fstat(file)
  return setmetatable({
    runtime = runtime, file = file, name = name == "-" and "standard input" or name,
    waits = not stat or stat.type ~= "file", size = stat and stat.type == "file" and stat.size or nil,
    text = "", at = 1, number = 0, ended = false,
    limit = ESCAPED_MAX * math.max(request_max or 0, NODE_MAX) + OVERHEAD_MAX,
  }, Lines)
end

-- The next bytes; "" at the end; nil, message, CODE.
local function read(self)
  if self.waits then
    local event = self.runtime:event()
    local polled = pcall(self.runtime.scheduler.when_readable, self.file, function()
      event:set()
    end) -- /dev/null cannot be polled, and does not make anybody wait
    if polled then
      event:wait()
    end
  end
  local ok, message, code = self.runtime:pause()
  if not ok then
    return nil, message, code
  end
  local has_memory, bytes, problem = pcall(uv.fs_read, self.file, CHUNK, -1)
  if not has_memory then
    error("not enough memory", 0) -- as Lua does
  elseif not bytes then
    return nil, ("%s: %s"):format(self.name, problem), "USAGE"
  end
  return bytes
end

-- Like `read`, for the beginning. A pipe may deliver too few bytes at first to tell the encoding.
local function read_first(self)
  local start = ""
  repeat
    local bytes, message, code = read(self)
    if not bytes then
      return nil, message, code
    end
    start, self.ended = start .. bytes, bytes == ""
  until self.ended or #start > MARK_MAX or start:find("\n", 1, true)
  self.has_begun = true
  local text, problem = core.saved_text(start)
  if not text then
    return nil, ("%s: %s"):format(self.name, problem), "BADDATA"
  end
  return text
end

--- Returns nil, message, CODE for a line or record that exceeds `limit`.
---@param what string
---@param number integer  of its first line
function Lines:too_long(what, number)
  return nil, ("%s, line %d: the %s is longer than the limit of %.0f bytes; a larger --request-max raises it")
    :format(self.name, number, what, self.limit), "BADDATA"
end

--- The next line without its end, and whether it had one; nil at the end; nil, message, CODE.
---@param piece integer|nil  return a longer line in pieces of at least this size, with `is_cut` set before the last
function Lines:next(piece)
  local parts, size, number = nil, 0, self.number + (self.is_cut and 0 or 1)
  self.is_cut = false
  while true do
    local to = self.text:find("\n", self.at, true)
    if to then
      local line = self.text:sub(self.at, to - 1)
      self.at, self.number = to + 1, number
      if parts then
        parts[#parts + 1] = line
        line = table.concat(parts)
      end
      return line, true
    end
    parts = parts or {}
    parts[#parts + 1] = self.text:sub(self.at)
    size = size + #parts[#parts]
    if piece and size >= piece then
      self.text, self.at, self.number, self.is_cut = "", 1, number, true
      return table.concat(parts), false
    elseif size > self.limit then
      return self:too_long("line", number)
    end
    local bytes, message, code = "", nil, nil
    if not self.ended then
      bytes, message, code = (self.has_begun and read or read_first)(self)
    end
    if not bytes then
      return nil, message, code
    elseif bytes == "" then
      self.ended, self.text, self.at = true, "", 1
      local rest = table.concat(parts)
      if rest == "" then
        return nil
      end
      self.number = number
      return rest, false
    end
    self.text, self.at = bytes, 1
  end
end

--- The size of the next line, if `next` can return it without reading.
---@return integer|nil
function Lines:next_size()
  local to = self.text:find("\n", self.at, true)
  return to and to - self.at
end

--- The end of a regular file, at most so many bytes; nil for others.
function Lines:tail(count)
  return self.size and uv.fs_read(self.file, count, math.max(0, self.size - count))
end

function Lines:close()
  if self.file ~= 0 then
    uv.fs_close(self.file)
  end
end

return M
