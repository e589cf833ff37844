/* core.tls: see lua/library/core.lua. The engine of zklua/tls.h, for streams in Lua and for specs. */
#include <stdlib.h>

#include "lua/binding.h"
#include "zklua/tls.h"

static const char context_class[] = "zklua.core.TlsContext", class[] = "zklua.core.Tls";

struct holder {
    struct zkl_tls_context *context;
};

struct connection {
    struct zkl_tls *tls; /* NULL once closed */
    uint8_t *plain;      /* what was read, on its way to Lua */
    size_t room;
};

/* ---- Contexts. */

int zkl_tls_context(lua_State *L)
{
    static const char *const words[] = { "required", "wanted", "unchecked", NULL };
    char message[ZKL_TLS_MESSAGE_SIZE];
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 1);
    struct holder *holder = zkl_new_userdata(L, sizeof(*holder));
    holder->context = NULL;
    luaL_getmetatable(L, context_class);
    lua_setmetatable(L, -2);
    lua_getfield(L, 1, "min_version");
    int min_version = (int)luaL_optinteger(L, -1, 0);
    lua_getfield(L, 1, "verify");
    int verify = luaL_checkoption(L, -1, "required", words);
    lua_getfield(L, 1, "server");
    struct zkl_tls_options options = {
        .is_server = lua_toboolean(L, -1),
        .verify = (enum zkl_tls_verify)verify,
        .ca = zkl_text_field(L, "ca"),
        .ca_password = zkl_text_field(L, "ca_password"),
        .cert = zkl_text_field(L, "cert"),
        .key = zkl_text_field(L, "key"),
        .password = zkl_text_field(L, "password"),
        .ciphers = zkl_text_field(L, "ciphers"),
        .min_version = min_version,
    };
    holder->context = zkl_tls_context_new(&options, message);
    if (holder->context == NULL) {
        lua_pushnil(L);
        lua_pushstring(L, message);
        return 2;
    }
    lua_settop(L, 2);
    return 1;
}

struct zkl_tls_context *zkl_tls_take_context(lua_State *L, int index)
{
    struct holder *holder = luaL_checkudata(L, index, context_class);
    struct zkl_tls_context *context = holder->context;
    holder->context = NULL;
    lua_pushnil(L); /* no method may be called on it any more */
    lua_setmetatable(L, index);
    return context;
}

static struct zkl_tls_context *check_context(lua_State *L)
{
    return ((struct holder *)luaL_checkudata(L, 1, context_class))->context;
}

static int context_gc(lua_State *L)
{
    struct holder *holder = luaL_checkudata(L, 1, context_class);
    zkl_tls_context_free(holder->context);
    holder->context = NULL;
    return 0;
}

static int context_refresh(lua_State *L)
{
    char message[ZKL_TLS_MESSAGE_SIZE];
    bool ok = zkl_tls_context_refresh(check_context(L), false, message);
    lua_pushboolean(L, ok);
    if (ok) return 1;
    lua_pushstring(L, message);
    return 2;
}

static int context_expires(lua_State *L)
{
    lua_pushnumber(L, (lua_Number)zkl_tls_context_expires(check_context(L)));
    return 1;
}

static int context_connection(lua_State *L)
{
    struct zkl_tls_context *context = check_context(L);
    const char *peer = luaL_optstring(L, 2, NULL);
    struct connection *earlier = lua_isnoneornil(L, 3) ? NULL : luaL_checkudata(L, 3, class);
    struct connection *self = zkl_new_userdata(L, sizeof(*self));
    *self = (struct connection) { NULL, NULL, 0 };
    luaL_getmetatable(L, class);
    lua_setmetatable(L, -2);
    self->tls = zkl_tls_new(context, peer);
    if (self->tls == NULL) return luaL_error(L, "%s", zkl_tls_new_error(peer));
    if (earlier != NULL && earlier->tls != NULL) zkl_tls_resume(self->tls, earlier->tls);
    return 1;
}

/* ---- Connections. */

static struct connection *check(lua_State *L)
{
    struct connection *self = luaL_checkudata(L, 1, class);
    if (self->tls == NULL) luaL_error(L, "this TLS connection is closed");
    return self;
}

static int tls_close(lua_State *L)
{
    struct connection *self = luaL_checkudata(L, 1, class);
    zkl_tls_free(self->tls);
    free(self->plain);
    *self = (struct connection) { NULL, NULL, 0 };
    return 0;
}

/* Nothing here calls Lua while the bytes are borrowed. */
static int tls_feed(lua_State *L)
{
    struct connection *self = check(L);
    size_t size = 0, used = 0, got;
    const char *bytes = luaL_optlstring(L, 2, NULL, &size);
    /* What comes out is shorter than what went in, but for one record that was not complete before. */
    size_t needed = size + 32 * 1024;
    if (needed > self->room) {
        free(self->plain);
        self->room = 0;
        self->plain = malloc(needed);
        if (self->plain == NULL) return luaL_error(L, "out of memory");
        self->room = needed;
    }
    zkl_tls_feed(self->tls, (struct zkl_slice) { (const uint8_t *)bytes, size });
    while ((got = zkl_tls_read(self->tls, self->plain + used, self->room - used)) > 0) used += got;
    lua_pushlstring(L, (const char *)self->plain, used);
    return 1;
}

static int tls_write(lua_State *L)
{
    struct connection *self = check(L);
    struct zkl_slice bytes;
    bytes.base = (const uint8_t *)luaL_checklstring(L, 2, &bytes.size);
    size_t from = (size_t)luaL_optinteger(L, 3, 0);
    luaL_argcheck(L, from <= bytes.size, 3, "is past the end");
    bytes.base += from;
    bytes.size -= from;
    size_t taken = from + zkl_tls_write(self->tls, bytes);
    lua_pushinteger(L, (lua_Integer)taken);
    return 1;
}

static int tls_output(lua_State *L)
{
    struct connection *self = check(L);
    struct zkl_slice bytes = zkl_tls_output(self->tls);
    if (bytes.size == 0) return 0;
    lua_pushlstring(L, (const char *)bytes.base, bytes.size);
    zkl_tls_sent(self->tls, bytes.size);
    return 1;
}

static int tls_finish(lua_State *L)
{
    zkl_tls_end(check(L)->tls);
    return 0;
}

static int tls_state(lua_State *L)
{
    static const char *const words[] = { "handshake", "open", "ended", "failed" };
    const struct zkl_tls *tls = check(L)->tls;
    enum zkl_tls_state state = zkl_tls_state(tls);
    lua_pushstring(L, words[state]);
    if (state != ZKL_TLS_FAILED) return 1;
    lua_pushstring(L, zkl_tls_error(tls));
    lua_pushstring(L, zkl_tls_cause(tls));
    return 3;
}

static int tls_about(lua_State *L)
{
    const struct zkl_tls *tls = check(L)->tls;
    char subject[4096];
    size_t size = zkl_tls_subject(tls, subject, sizeof(subject));
    lua_createtable(L, 0, 5);
    lua_pushstring(L, zkl_tls_version(tls));
    lua_setfield(L, -2, "version");
    lua_pushstring(L, zkl_tls_cipher(tls));
    lua_setfield(L, -2, "cipher");
    lua_pushboolean(L, zkl_tls_was_resumed(tls));
    lua_setfield(L, -2, "resumed");
    if (size > 0 && size < sizeof(subject)) {
        lua_pushlstring(L, subject, size);
        lua_setfield(L, -2, "subject");
    }
    bool is_near;
    int64_t expires = zkl_tls_expires(tls, &is_near);
    if (expires != 0) {
        lua_pushnumber(L, (lua_Number)expires);
        lua_setfield(L, -2, "expires");
        lua_pushboolean(L, is_near);
        lua_setfield(L, -2, "is_expiring");
    }
    return 1;
}

/* ---- Classes. */

void zkl_new_class(lua_State *L, const char *name, lua_CFunction gc, const luaL_Reg *methods)
{
    luaL_newmetatable(L, name);
    if (gc != NULL) {
        lua_pushcfunction(L, gc);
        lua_setfield(L, -2, "__gc");
    }
    lua_pushstring(L, name); /* hides __gc: nobody but the collector frees an object */
    lua_setfield(L, -2, "__metatable");
    lua_newtable(L);
    for (; methods->name != NULL; methods++) {
        lua_pushcfunction(L, methods->func);
        lua_setfield(L, -2, methods->name);
    }
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
}

void zkl_register_tls(lua_State *L)
{
    static const luaL_Reg of_contexts[] = {
        { "connection", context_connection },
        { "refresh", context_refresh },
        { "expires", context_expires },
        { NULL, NULL },
    };
    static const luaL_Reg of_connections[] = {
        { "feed", tls_feed },     { "write", tls_write }, { "output", tls_output },
        { "finish", tls_finish }, { "state", tls_state }, { "about", tls_about },
        { "close", tls_close },   { NULL, NULL },
    };
    zkl_new_class(L, context_class, context_gc, of_contexts);
    zkl_new_class(L, class, tls_close, of_connections);
}
