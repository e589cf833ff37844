--- Functions of the C library that nginx's Lua API lacks.
local ffi = require "ffi"

-- Under names of their own, since other modules of the host may declare the same functions differently.
ffi.cdef [[
  int zklua_ngx_setenv(const char *name, const char *value, int overwrite) __asm__("setenv");
  int zklua_ngx_usleep(unsigned int microseconds) __asm__("usleep");
]]

local M = {}

--- Sets a variable in the environment of this process.
---@param name string
---@param value string
function M.setenv(name, value)
  ffi.C.zklua_ngx_setenv(name, value, 1)
end

--- Blocks the worker.
---@param microseconds integer
function M.usleep(microseconds)
  ffi.C.zklua_ngx_usleep(microseconds)
end

return M
