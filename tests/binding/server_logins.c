/* Logins by SASL as the host of a server core answers them. */
#include "binding/objects.h"
#include "binding/records.h"
#include "binding/server_testing.h"

/* next_login(): a connection and its token; nil: none */
static int server_next_login(lua_State *L)
{
    struct zkl_slice token;
    struct zkl_connection *connection =
        zkl_server_next_login(zkl_testing_to_server(L, NULL), &token);
    if (connection == NULL) return 0;
    lua_pushnumber(L, (lua_Number)(uintptr_t)zkl_connection_user(connection));
    lua_pushlstring(L, (const char *)token.base, token.size);
    return 2;
}

static struct zkl_slice field(lua_State *L, const char *name)
{
    return zkl_testing_slice_field(L, 3, name);
}

/* login(connection, { token=, name=, super=, why= }): with a name it is done, with why refused */
static int server_login(lua_State *L)
{
    struct zkl_clock clock;
    zkl_testing_to_server(L, &clock);
    struct zkl_login_answer answer = {
        .result = ZKL_LOGIN_GOES_ON,
        .token = field(L, "token"),
        .name = field(L, "name"),
        .is_super = zkl_testing_bool_field(L, 3, "super"),
        .why = (const char *)field(L, "why").base,
    };
    if (answer.name.base != NULL) answer.result = ZKL_LOGIN_DONE;
    if (answer.why != NULL) answer.result = ZKL_LOGIN_REFUSED;
    zkl_connection_login(zkl_testing_to_connection(L), &answer, clock);
    return 0;
}

const luaL_Reg zkl_testing_login_methods[] = {
    { "login", server_login },
    { "next_login", server_next_login },
    { NULL, NULL },
};
