/* The methods of a client for its keepalive thread: see lua/library/core.lua and keepalive.h. */
#include <sys/mman.h>

#include "client/handover.h"
#include "lua/binding.h"
#include "lua/keepalive.h"
#include "process/shared_memory.h"

atomic_llong *zkl_shared_lease(struct zkl_binding *binding)
{
    if (binding->shared_lease == NULL) binding->shared_lease = zkl_map_shared(sizeof(atomic_llong));
    return binding->shared_lease;
}

void zkl_free_shared_lease(struct zkl_binding *binding)
{
    if (binding->shared_lease != NULL) munmap(binding->shared_lease, sizeof(atomic_llong));
    binding->shared_lease = NULL;
}

/* A forked child does not have the thread, which may have held the mutex: its memory is left alone. */
void zkl_end_keepalive(struct zkl_binding *binding)
{
    if (binding->forks == zkl_fork_count()) zkl_keepalive_end(binding->keepalive);
    binding->keepalive = NULL;
}

void zkl_check_in(struct zkl_binding *binding)
{
    if (!zkl_keepalive_check_in(binding->keepalive, binding->core)) zkl_end_keepalive(binding);
}

void zkl_read_info(struct zkl_binding *binding, struct zkl_client_info *info)
{
    if (binding->keepalive != NULL) zkl_keepalive_take_lease(binding->keepalive, binding->core);
    zkl_client_info(binding->core, info);
}

/* keep_alive(max_block, options, TLS context) */
static int method_keep_alive(lua_State *L)
{
    struct zkl_binding *binding = zkl_check_client(L);
    int64_t max_block_ms = zkl_arg_time_ms(L, ZKL_ARG(2, "max_block"));
    luaL_argcheck(L, max_block_ms >= 0 && max_block_ms <= INT32_MAX, 2, "out of range");
    luaL_argcheck(L, binding->system == NULL, 1, "is simulated");
    luaL_argcheck(L, binding->keepalive == NULL, 1, "has a thread already");
    luaL_checktype(L, 3, LUA_TTABLE);
    lua_settop(L, 4);
    lua_pushvalue(L, 3);
    lua_insert(L, 1); /* where the fields are read; the TLS context is now at 5 */
    luaL_checkstack(L, LUA_MINSTACK, "options");
    struct zkl_access access = { .sasl = zkl_sasl_fields(L) };
    access.server_name = zkl_text_field(L, "server_name");
    access.jaas = zkl_text_field(L, "jaas");
    access.section = zkl_text_field(L, "section");
    lua_getfield(L, 1, "optional");
    access.is_login_optional = lua_toboolean(L, -1);
    lua_getfield(L, 1, "rotation");
    access.rotation = (size_t)lua_tointeger(L, -1);
    if (!lua_isnil(L, 5)) access.tls = zkl_tls_take_context(L, 5);
    binding->keepalive = zkl_keepalive_start(&access, max_block_ms, binding->core,
                                             zkl_shared_lease(binding));
    lua_pushboolean(L, binding->keepalive != NULL);
    return 1;
}

static int method_check_in(lua_State *L)
{
    struct zkl_binding *binding = zkl_check_client(L);
    if (binding->keepalive != NULL) zkl_check_in(binding);
    lua_pushboolean(L, zkl_client_drain_superseded(binding->core));
    struct zkl_handover_info info;
    zkl_client_handover_info(binding->core, &info);
    lua_pushnumber(L, (lua_Number)zkl_keepalive_gap_ms(info.timeout_ms) / 1000.0);
    return 2;
}

static int method_progress(lua_State *L)
{
    static const char *const names[] = { NULL, "blocked", "tried", "taken" };
    struct zkl_binding *binding = zkl_check_client(L);
    if (binding->keepalive == NULL) return 0;
    lua_pushstring(L, names[zkl_keepalive_progress(binding->keepalive)]);
    return 1;
}

static int method_set_has_hold(lua_State *L)
{
    struct zkl_binding *binding = zkl_check_client(L);
    if (binding->keepalive != NULL) {
        zkl_keepalive_set_has_hold(binding->keepalive, lua_toboolean(L, 2));
    }
    return 0;
}

static int method_overran(lua_State *L)
{
    struct zkl_binding *binding = zkl_check_client(L);
    lua_pushboolean(L,
                    binding->keepalive == NULL || zkl_keepalive_take_overrun(binding->keepalive));
    return 1;
}

static int method_set_renewing(lua_State *L)
{
    struct zkl_binding *binding = zkl_check_client(L);
    int64_t margin_ms = lua_toboolean(L, 2) ? zkl_arg_time_ms(L, ZKL_ARG(2, "margin")) : -1;
    if (binding->keepalive != NULL) zkl_keepalive_set_renewing(binding->keepalive, margin_ms);
    return 0;
}

static int method_keepalive_trouble(lua_State *L)
{
    struct zkl_binding *binding = zkl_check_client(L);
    char trouble[ZKL_TROUBLE_SIZE] = "";
    if (binding->keepalive != NULL) zkl_keepalive_trouble(binding->keepalive, trouble);
    if (trouble[0] == '\0') return 0;
    lua_pushstring(L, trouble);
    return 1;
}

const luaL_Reg zkl_keepalive_methods[] = {
    { "keep_alive", method_keep_alive },
    { "check_in", method_check_in },
    { "progress", method_progress },
    { "set_has_hold", method_set_has_hold },
    { "overran", method_overran },
    { "set_renewing", method_set_renewing },
    { "keepalive_trouble", method_keepalive_trouble },
    { NULL, NULL },
};
