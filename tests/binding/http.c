/* Requests of HTTP as specs see them: what comes in ends at a page that may not be touched. */
#include "http/http.h"

#include "binding/objects.h"

#define METATABLE "zklua.testing.http"

struct http_object {
    struct zkl_testing_allocator allocator; /* first: objects.h */
    struct zkl_http *http;
};

static struct http_object *to_object(lua_State *L)
{
    struct http_object *object = luaL_checkudata(L, 1, METATABLE);
    luaL_argcheck(L, object->http != NULL, 1, "it was freed");
    return object;
}

/* new(head_max, body_max, [fail]): nil without memory; `fail`: the number of the allocation that fails */
static int http_new(lua_State *L)
{
    size_t head_max = (size_t)luaL_checknumber(L, 1), body_max = (size_t)luaL_checknumber(L, 2);
    int64_t fail = (int64_t)luaL_optnumber(L, 3, 0);
    struct http_object *object = lua_newuserdata(L, sizeof *object);
    *object = (struct http_object) { .allocator = { .fail_from = fail, .fail_to = fail } };
    const struct zkl_allocator hook = zkl_testing_hook(&object->allocator);
    object->http = zkl_http_new(&hook, head_max, body_max);
    return object->http != NULL ? zkl_testing_push_object(L, METATABLE) : 0;
}

static int http_free(lua_State *L)
{
    struct http_object *object = luaL_checkudata(L, 1, METATABLE);
    zkl_http_free(object->http);
    object->http = NULL;
    return zkl_testing_push_memory(L, &object->allocator);
}

static int http_feed(lua_State *L)
{
    size_t size;
    const char *bytes = luaL_checklstring(L, 2, &size);
    const uint8_t *guarded = zkl_testing_guarded(L, bytes, size);
    lua_pushnumber(L, zkl_http_feed(to_object(L)->http, guarded, size));
    return 1;
}

static void push_slice(lua_State *L, struct zkl_slice slice)
{
    lua_pushlstring(L, (const char *)slice.base, slice.size);
}

/* { method, target, body, keep_alive, name, value, ... }, or nil; it stays the oldest one */
static int http_peek(lua_State *L)
{
    const struct zkl_http *http = to_object(L)->http;
    struct zkl_http_request request;
    struct zkl_slice name = { NULL, 0 }, value;
    if (!zkl_http_peek(http, &request)) return 0;
    lua_newtable(L);
    lua_pushstring(L, request.method);
    lua_rawseti(L, -2, 1);
    push_slice(L, request.target);
    lua_rawseti(L, -2, 2);
    push_slice(L, request.body);
    lua_rawseti(L, -2, 3);
    lua_pushboolean(L, request.keep_alive);
    lua_rawseti(L, -2, 4);
    for (int i = 5; zkl_http_next_header(http, &name, &value); i += 2) {
        push_slice(L, name);
        lua_rawseti(L, -2, i);
        push_slice(L, value);
        lua_rawseti(L, -2, i + 1);
    }
    return 1;
}

static int http_pop(lua_State *L)
{
    zkl_http_pop(to_object(L)->http);
    return 0;
}

static int http_header(lua_State *L)
{
    struct zkl_slice value = zkl_http_header(to_object(L)->http, luaL_checkstring(L, 2));
    if (value.base == NULL) return 0;
    push_slice(L, value);
    return 1;
}

int zkl_testing_open_http(lua_State *L)
{
    static const luaL_Reg METHODS[] = {
        { "feed", http_feed },
        { "peek", http_peek },
        { "pop", http_pop },
        { "header", http_header },
        { "memory", zkl_testing_object_memory },
        { "fail", zkl_testing_object_fail },
        { "free", http_free },
        { NULL, NULL },
    };
    zkl_testing_define(L, METATABLE, METHODS, http_free);
    lua_newtable(L);
    lua_pushcfunction(L, http_new);
    lua_setfield(L, -2, "new");
    lua_pushnumber(L, ZKL_HTTP_REQUESTS_MAX);
    lua_setfield(L, -2, "requests_max");
    return 1;
}
