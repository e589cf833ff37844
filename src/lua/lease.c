/* The methods of a client for its work lease: see lua/library/core.lua and client/lease.h. */
#include "client/lease.h"

#include "lua/binding.h"
#include "lua/keepalive.h"

/* Argument 2 is the margin. */
static struct zkl_lease_plan read_plan(lua_State *L)
{
    struct zkl_binding *binding = zkl_check_client(L);
    int64_t margin_ms = lua_isnoneornil(L, 2) ? 0 : zkl_arg_time_ms(L, ZKL_ARG(2, "margin"));
    luaL_argcheck(L, margin_ms >= 0 && margin_ms <= INT32_MAX, 2, "out of range");
    if (binding->keepalive != NULL) zkl_keepalive_take_lease(binding->keepalive, binding->core);
    struct zkl_lease_plan plan;
    zkl_client_plan_lease(binding->core, margin_ms, zkl_system_now_us(binding->system) / 1000, &plan);
    return plan;
}

static int method_lease(lua_State *L)
{
    struct zkl_lease_plan plan = read_plan(L);
    lua_pushnumber(L, (lua_Number)plan.until_ms / 1000.0);
    lua_pushboolean(L, plan.is_stale);
    return 2;
}

static int method_lease_plan(lua_State *L)
{
    struct zkl_lease_plan plan = read_plan(L);
    lua_createtable(L, 0, 8);
    zkl_set_number(L, "ends", (double)plan.until_ms / 1000.0);
    zkl_set_number(L, "renewed", (double)plan.renewed_ms / 1000.0);
    zkl_set_number(L, "due", (double)plan.due_ms / 1000.0);
    if (plan.send_ms != ZKL_NEVER) zkl_set_number(L, "send_at", (double)plan.send_ms / 1000.0);
    zkl_set_number(L, "timeout", plan.timeout_ms / 1000.0);
    zkl_set_number(L, "lag", plan.lag_ms / 1000.0);
    zkl_set_number(L, "interval", plan.interval_ms / 1000.0);
    zkl_set_number(L, "margin_max", plan.margin_max_ms / 1000.0);
    return 1;
}

static int method_renew(lua_State *L)
{
    struct zkl_binding *binding = zkl_check_client(L);
    int64_t now_us = zkl_system_now_us(binding->system);
    struct zkl_lease_plan plan = read_plan(L);
    uint64_t user = zkl_metrics_tag(plan.lag_ms > 0 ? ZKL_SLOT_multi : ZKL_SLOT_sync, now_us);
    int32_t xid = 0;
    int status = zkl_client_renew(binding->core, now_us / 1000, &plan, user, &xid);
    return zkl_push_submitted(L, binding, status, xid);
}

const luaL_Reg zkl_lease_methods[] = {
    { "lease", method_lease },
    { "lease_plan", method_lease_plan },
    { "renew", method_renew },
    { NULL, NULL },
};
