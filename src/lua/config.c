/* The server's parsers of zoo.cfg and of its lines server.N, for the commands that are written in Lua. */
#include "lua/binding.h"

#include <string.h>

#include "base/saved_text.h"
#include "host/invisible.h"
#include "host/password_text.h"
#include "host/path_spelling.h"
#include "wire/member_line.h"
#include "wire/properties.h"

static bool set_property(void *user, int line, const char *key, const char *value)
{
    lua_State *L = user;
    (void)line;
    if (key[0] == '\0') return true;
    lua_pushstring(L, value);
    lua_setfield(L, -2, key);
    return true;
}

int zkl_saved_text(lua_State *L)
{
    struct zkl_slice text = zkl_arg_string(L, ZKL_ARG(1, "bytes"));
    const char *problem = zkl_saved_text_begin(&text);
    if (problem == NULL) {
        lua_pushlstring(L, (const char *)text.base, text.size);
        return 1;
    }
    lua_pushnil(L);
    lua_pushstring(L, problem);
    return 2;
}

int zkl_invisible(lua_State *L)
{
    char found[ZKL_INVISIBLE_SIZE];
    struct zkl_slice text = zkl_arg_string(L, ZKL_ARG(1, "text"));
    const char *separators = NULL;
    if (!lua_isnoneornil(L, 2))
        separators = (const char *)zkl_arg_string(L, ZKL_ARG(2, "separators")).base;
    lua_pushstring(L, zkl_invisible_find(text, separators, found) ? found : NULL);
    return 1;
}

int zkl_parse_properties(lua_State *L)
{
    size_t size;
    const char *text = luaL_checklstring(L, 1, &size);
    char *copy = lua_newuserdata(L, size + 1); /* it is decoded in place */
    memcpy(copy, text, size + 1);
    lua_newtable(L);
    zkl_properties_read_leniently(copy, size, set_property, L);
    return 1;
}

int zkl_path_spelling(lua_State *L)
{
    struct zkl_slice text = zkl_arg_string(L, ZKL_ARG(1, "text"));
    const char *key = luaL_checkstring(L, 2), *written = luaL_checkstring(L, 3);
    const char *cwd = luaL_optstring(L, 4, NULL);
    char path[ZKL_SPELLING_PATH_SIZE], message[ZKL_SPELLING_MESSAGE_SIZE];
    bool fits = strlen(written) < sizeof path; /* a longer one names no file */
    strcpy(path, fits ? written : "");
    if (zkl_path_spelling_choose(text, key, cwd, path, message) != ZKL_SPELLING_REFUSED) {
        lua_pushstring(L, fits ? path : written);
        return 1;
    }
    lua_pushnil(L);
    lua_pushstring(L, message);
    return 2;
}

int zkl_redact(lua_State *L)
{
    const char *value = luaL_checkstring(L, 1);
    size_t size = lua_toboolean(L, 2) ? zkl_file_name_plain_size(value) : strlen(value);
    size_t password = zkl_password_offset(value);
    if (password > 0 && password < size) size = password;
    lua_pushlstring(L, value, size);
    lua_pushstring(L, value[size] != '\0' ? ZKL_HIDDEN : "");
    lua_concat(L, 2);
    return 1;
}

static void set_part(lua_State *L, const char *name, struct zkl_slice part)
{
    lua_pushlstring(L, (const char *)part.base, part.size);
    lua_setfield(L, -2, name);
}

int zkl_split_member_line(lua_State *L)
{
    size_t size;
    const uint8_t *value = (const uint8_t *)luaL_checklstring(L, 1, &size);
    struct zkl_member_line line = zkl_member_line_split((struct zkl_slice) { value, size });
    lua_newtable(L);
    set_part(L, "host", line.host);
    set_part(L, "quorum_port", line.quorum_port);
    set_part(L, "client", line.clients[0].text);
    set_part(L, "client_host", line.clients[0].host);
    set_part(L, "client_port", line.clients[0].port);
    set_part(L, "secure_host", line.clients[1].host);
    set_part(L, "secure_port", line.clients[1].port);
    lua_pushboolean(L, line.is_observer);
    lua_setfield(L, -2, "observer");
    return 1;
}
