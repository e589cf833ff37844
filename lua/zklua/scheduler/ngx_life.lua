--- Whether a request of nginx's is over; a timer is one as well.
---
--- When nginx frees a request it calls functions in C, and could not call Lua. The one that it is given here is
--- libc's sem_post, which adds one to a number that is ours. Somebody has to look there.
local ffi = require "ffi"
local base = require "resty.core.base"

-- With names of our own, whatever else is declared in this worker.
ffi.cdef [[
  typedef struct zklua_ngx_cleanup {
    void (*handler)(void *data);
    void *data;
    struct zklua_ngx_cleanup *next;
  } zklua_ngx_cleanup;
  typedef struct {
    int64_t semaphore[4]; /* a sem_t; zeros are one that nobody has posted */
    double request; /* the same for a main request and its subrequests, and never reused */
    bool can_jump;
    int ctx_ref; /* which ngx.ctx the request had, if it can jump */
  } zklua_ngx_life;
  zklua_ngx_cleanup *zklua_ngx_http_cleanup_add(void *request, size_t size) __asm__("ngx_http_cleanup_add");
  zklua_ngx_cleanup *zklua_ngx_stream_cleanup_add(void *request, size_t size) __asm__("ngx_stream_lua_cleanup_add");
  int zklua_ngx_ctx_ref(void *request, int *in_ssl_phase, int *ssl_ctx_ref) __asm__("ngx_http_lua_ffi_get_ctx_ref");
  void zklua_sem_post(void *semaphore) __asm__("sem_post");
  int zklua_sem_getvalue(void *semaphore, int *value) __asm__("sem_getvalue");
]]

local C = ffi.C
local new_life = ffi.typeof("zklua_ngx_life")
local life_pointer = ffi.typeof("zklua_ngx_life *")
local number = ffi.new("int[1]")
local cleanup_add = C[("zklua_ngx_%s_cleanup_add"):format(ngx.config.subsystem)]

--- The phases in which `ngx.req.set_uri` can jump. stream {} has none.
local JUMP_PHASES = { rewrite = true, server_rewrite = true }

local M = {}
local requests = 0 -- how many have been numbered

-- Identifies the running request's ngx.ctx. A jump resets it; an assignment to ngx.ctx does not change it.
local function ctx_ref()
  return C.zklua_ngx_ctx_ref(base.get_request(), nil, nil)
end

--- Something that stands for the life of the request that runs here. It must be kept until that has ended.
---@return ffi.cdata*
function M.here()
  local life = new_life()
  local cleanup = cleanup_add(base.get_request(), 0)
  if cleanup == nil then
    error("not enough memory", 0)
  end
  cleanup.data, cleanup.handler = life, C.zklua_sem_post
  repeat -- subrequests add to the main request's list
    cleanup = cleanup.next
  until cleanup == nil or cleanup.handler == C.zklua_sem_post
  if cleanup == nil then
    requests = requests + 1
  end
  life.request = cleanup == nil and requests or ffi.cast(life_pointer, cleanup.data).request
  if JUMP_PHASES[ngx.get_phase()] and ngx.ctx then -- reading ngx.ctx creates it
    life.can_jump, life.ctx_ref = true, ctx_ref()
  end
  return life
end

---@param life ffi.cdata*
---@return boolean
function M.ended(life)
  C.zklua_sem_getvalue(life, number)
  return number[0] > 0
end

--- Whether the request has ended, or has jumped to another location with `ngx.req.set_uri`. After a jump nginx may
--- reuse the same coroutine in the same phase. Call it only in the coroutine for which `life` was created.
---@param life ffi.cdata*
---@return boolean
function M.moved(life)
  return M.ended(life) or life.can_jump and life.ctx_ref ~= ctx_ref()
end

--- A number that no other request of this worker has at the same time.
---@return integer
function M.number()
  return tonumber(ffi.cast("uintptr_t", base.get_request()))
end

return M
