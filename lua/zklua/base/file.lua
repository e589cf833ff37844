--- Reads and writes whole files under any scheduler. The calls block the event loop, and a write includes an fsync,
--- so they are for small files.
local core = require "zklua.core"

local file = {}

--- The bytes of a file; nil for one that is not there, or empty: a machine that fails may leave it so.
---@param name string
---@return string|nil
function file.read(name)
  local handle = io.open(name, "rb")
  local bytes = handle and handle:read("*a")
  if handle then
    handle:close()
  end
  return bytes ~= "" and bytes or nil
end

--- Replaces the content of a file; a failure leaves the old content. Links, mode and owner are kept: see
--- core.output_file. Several processes may do so at a time.
---@param name string
---@param bytes string
---@param atomic boolean|nil  as for core.output_file
---@param is_shared boolean|nil  likewise
---@param instead string|nil  with `atomic`: write this file, in the same directory, with the attributes of `name`
---@return true|nil, string|nil problem  with true: a warning
function file.write(name, bytes, atomic, is_shared, instead)
  local output, problem = core.output_file(name, atomic, is_shared)
  local count
  if output then
    count, problem = output:write(bytes)
  end
  if count == #bytes then
    return output:commit(instead)
  elseif count then
    output:discard()
    problem = "the reading process is too slow"
  end
  return nil, problem
end

return file
