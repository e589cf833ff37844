--- `queue put --lines`: adds the lines of standard input as they arrive, in batches of those that are already read.
local input = require "zklua.cli.shell.input"

local BATCH_BYTES = 128 * 1024 -- of a transaction with several items
local OVERHEAD = 200 -- bytes of an item in a request, beside its data and the queue's path

---@param sh zklua.Shell
---@param path string
---@param add fun(list: string[]): true|nil, string|nil, string|nil
---@return true|nil, string|nil message, string|nil code
return function(sh, path, add)
  if sh:has_more_lines() then
    return nil, "queue: --lines cannot read standard input, because commands are read from it", "USAGE"
  end
  local lines = assert(sh:lines("-"))
  lines.limit = input.limit(sh)
  local most, batch, bytes, count, last = math.min(BATCH_BYTES, lines.limit / 4), {}, 0, 0, 0
  repeat
    local line, message, code = lines:next()
    local data = line and line:gsub("\r$", "") or ""
    if data ~= "" then
      batch[#batch + 1], bytes = data, bytes + #data + #path + OVERHEAD
    end
    local next_size = lines:next_size()
    if batch[1] and not (next_size and bytes + next_size < most) then
      message, code = select(2, add(batch))
      if not code then
        batch, bytes, count, last = {}, 0, count + #batch, lines.number
      end
    end
    if code then
      return nil, ("%s; %d %s added before that%s"):format(message, count, count == 1 and "line was" or "lines were",
        count > 0 and ", up to line " .. last or ""), code
    end
  until not line
  return true
end
