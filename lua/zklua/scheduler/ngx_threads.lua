--- What nginx knows of its light threads, and reports to nobody: which have been killed, and which started which.
--- Ask only about the threads of a request that has not ended: nginx's records of them are freed with it.
local ffi = require "ffi"

-- The first fields of nginx's record of a coroutine, in http {} and in stream {}. `is_light_thread` verifies them.
ffi.cdef [[
  typedef struct zklua_ngx_coroutine { void *data; uintptr_t co; struct zklua_ngx_coroutine *parent; }
    zklua_ngx_coroutine;
  uintptr_t zklua_ngx_request_of(uintptr_t co) __asm__("lua_getexdata");
  zklua_ngx_coroutine *zklua_ngx_record_of(uintptr_t co) __asm__("lua_getexdata2");
]]

local C = ffi.C
local RECORD = ffi.typeof("zklua_ngx_coroutine *")
local DEPTH_MAX = 100 -- a coroutine that resumes its own parent makes a cycle
local raw_status, raw_yield = rawget(coroutine, "_status"), rawget(coroutine, "_yield")

-- The functions that end a phase, and with it the calling thread.
local LEAVING = {}
for _, fn in pairs({ ngx.exit, ngx.exec, ngx.redirect, ngx.req.set_uri }) do
  LEAVING[fn] = true
end

local M = {}

---@class zklua.LightThread
---@field co thread
---@field request integer  see ngx_life.lua
---@field descendant thread|nil  one that it has started, and that was alive at the last check

---@param co thread
---@return number|nil
local function address(co)
  return tonumber(("%p"):format(co))
end

--- Whether the running coroutine is from `ngx.thread.spawn`. A thread cannot kill itself, and the refusal says why.
---@param co thread
---@param place any  nginx's record of it
---@return boolean
function M.is_light_thread(co, place)
  local record = ffi.cast(RECORD, place)
  return record ~= nil and record.parent ~= nil and record.co == address(co)
    and select(2, ngx.thread.kill(co)) == "killer not parent"
end

-- Whether a dead thread has ended its phase. nginx's record of it is that of a killed thread, so only the function in
-- which it is suspended can tell. lua-resty-core calls Lua's own yield both to exit and to wait. A function that waits
-- is still on the stack, to return the result, and has the yield as an upvalue; ngx.exit leaves no frame.
---@param co thread
---@param top function
---@return boolean
local function has_left(co, top)
  if top ~= raw_yield then
    return LEAVING[top] == true
  end
  local caller = debug.getinfo(co, 1, "fu")
  for i = 1, caller and not LEAVING[caller.func] and caller.nups or 0 do
    if select(2, debug.getupvalue(caller.func, i)) == raw_yield then
      return false
    end
  end
  return true
end

--- A thread that is killed inside `coroutine.resume` or `wrap` is "alive": the inner coroutine runs on, and resumes it.
---@param co thread
---@return "alive"|"killed"|"ended"  ended: by itself, also with an error or by leaving the phase
function M.state(co)
  local status = coroutine.status(co)
  if status ~= "dead" and status ~= "zombie" then
    return "alive"
  end
  local top = debug.getinfo(co, 0, "fS")
  if not top or raw_status(co) == "dead" or has_left(co, top.func) then
    return "ended"
  end
  local _, wrapped = debug.getupvalue(top.func, 1)
  if top.what == "C" and type(wrapped) == "thread" and raw_status(wrapped) ~= "dead" then
    return M.state(wrapped)
  end
  return top.func == rawget(coroutine, "__resume") and "alive" or "killed"
end

--- Returns the handlers and light threads that can still run, as a list for each request.
---@param requests table<integer, any>  has the numbers of the requests as keys: see ngx_life.lua
---@return table<integer, thread[]>
function M.alive(requests)
  local lists = {}
  for number in pairs(requests) do
    lists[number] = {}
  end
  for key, anchors in pairs(debug.getregistry()) do -- nginx anchors them in a table under a light userdata
    for _, co in pairs(type(key) == "userdata" and type(anchors) == "table" and anchors or {}) do
      local list = type(co) == "thread" and lists[tonumber(C.zklua_ngx_request_of(address(co)))]
      if list and debug.getinfo(co, 0, "") and M.state(co) == "alive" then
        list[#list + 1] = co
      end
    end
  end
  return lists
end

--- Returns one of `threads` that `ancestor` has started, directly or through others.
---@param ancestor thread
---@param threads thread[]
---@return thread|nil
function M.descendant(ancestor, threads)
  local wanted = address(ancestor)
  for _, co in ipairs(threads) do
    local record = C.zklua_ngx_record_of(address(co))
    for _ = 1, DEPTH_MAX do
      record = record.parent
      if record == nil then
        break
      elseif record.co == wanted then
        return co
      end
    end
  end
end

return M
