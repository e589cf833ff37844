--- Compiles a library that replaces functions of libc in a program that a test starts.
local file = require("support.file")
local uv = require("luv")

local compiled = {}

--- Returns the changes of the environment that preload the library, as a new table to which the caller may add.
---@param path string  without a suffix: PATH.c and PATH.so are written, unless PATH.so already has this source
---@param source string  in C
---@return table<string, string>
return function(path, source)
  if compiled[path] ~= source or not uv.fs_stat(path .. ".so") then
    file.write(path .. ".c", source)
    assert(os.execute(("unset LD_PRELOAD; cc -shared -fPIC -o '%s.so' '%s.c' -ldl"):format(path, path)))
    compiled[path] = source
  end
  return { LD_PRELOAD = path .. ".so " .. (os.getenv("LD_PRELOAD") or ""), ASAN_OPTIONS = "verify_asan_link_order=0" }
end
