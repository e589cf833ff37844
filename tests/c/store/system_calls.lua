--- Records the system calls of src/store/posix.c on a temporary directory, and makes chosen ones fail.
--- In paths and recorded calls, "$" is that directory and "<PATH>" is a descriptor of PATH.
local system_calls = require("zklua_testing").system_calls
local uv = require("luv")

local M = { errors = system_calls.errors }

local top

--- Returns `text` with the real directory in place of "$".
function M.real(text)
  return (text:gsub("%$", function() return top end))
end

--- The reverse of `real`.
function M.short(text)
  return (text:gsub(top:gsub("%p", "%%%0"), "$"))
end

--- Returns "<PATH>" for an open descriptor, or "<closed>".
function M.describe(descriptor)
  return "<" .. M.short(uv.fs_readlink(("/proc/self/fd/%d"):format(descriptor)) or "closed") .. ">"
end

--- Returns the sorted names in a directory.
function M.names(path)
  local names = {}
  for name in uv.fs_scandir_next, assert(uv.fs_scandir(M.real(path))) do
    names[#names + 1] = name
  end
  table.sort(names)
  return names
end

--- Returns the descriptors that are open on the temporary directory or a file in it.
function M.open_files()
  local found = {}
  for _, name in ipairs(M.names("/proc/self/fd")) do
    found[#found + 1] = M.describe(tonumber(name)):match("^<%$.*")
  end
  return found
end

local function remove_tree(path)
  if not uv.fs_unlink(path) then
    for _, name in ipairs(M.names(path)) do
      remove_tree(path .. "/" .. name)
    end
    assert(uv.fs_rmdir(path))
  end
end

--- Removes the temporary directory.
function M.remove()
  if top then
    remove_tree(top)
  end
  top = nil
end

--- Replaces the temporary directory with an empty one.
function M.reset()
  M.remove()
  top = assert(uv.fs_realpath(assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-calls-XXXXXX"))))
end

--- Runs `action`, and returns its system calls. Syncs are only recorded, since a busy disk makes them slow.
---@param answer fun(call: string, index: integer): any  see tests/binding/system_calls.c
---@param action function
---@param stale_errno integer|nil  what errno holds at the start
---@return string[]
function M.record(answer, action, stale_errno)
  local calls = {}
  system_calls.hook(function(line)
    local call = M.short(line):gsub("<(%-?%d+)>", function(descriptor) return M.describe(tonumber(descriptor)) end)
    calls[#calls + 1] = call
    assert(#calls < 200, "endless system calls")
    return answer(call, #calls) or call:find("^f%l*sync ") and true or nil
  end, stale_errno)
  local ok, why = pcall(action)
  system_calls.hook(nil)
  assert(ok, why)
  return calls
end

--- Runs `action` while standard input is closed, so that the first new descriptor is 0.
function M.without_stdin(action)
  local saved = system_calls.dup(0)
  uv.fs_close(0)
  local ok, why = pcall(action)
  if saved >= 0 then
    uv.fs_close(0) -- in case that `action` has left it open
    system_calls.dup(saved)
    uv.fs_close(saved)
  end
  assert(ok, why)
end

return M
