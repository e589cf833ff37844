#define _POSIX_C_SOURCE 200809L /* st_mtim */

#include "main/modules/library.h"

#include <errno.h>
#include <lauxlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "main/modules/changes.h"
#include "main/modules/command.h"
#include "main/modules/past.h"

int luaopen_zklua_core(lua_State *L);
int luaopen_zklua_http(lua_State *L);
int luaopen_zklua_installation(lua_State *L);
int luaopen_zklua_line_editor(lua_State *L);
int luaopen_zklua_long_integers(lua_State *L);
int luaopen_zklua_text(lua_State *L);
int luaopen_zklua_zoo_cfg_keys(lua_State *L);
int luaopen_luv(lua_State *L);
int luaopen_cjson(lua_State *L);
int luaopen_cjson_safe(lua_State *L);

/* --- the files inside ------------------------------------------------------------------------ */

/* Pushes a module's factory and its path. */
static bool push_inside(lua_State *L, const struct zkl_library_file *file)
{
    const char *code = (const char *)file->code;
    if (luaL_loadbufferx(L, code, file->size, file->path, "b") != LUA_OK) lua_error(L);
    lua_pushstring(L, file->path);
    return true;
}

/* --- the files of the source tree ------------------------------------------------------------ */

#ifdef ZKLUA_SOURCE_TREE
/* Whether it is the file that was compiled: who changes it changes its time, and so does who puts
 * an older one in its place. */
static bool is_unchanged(const struct zkl_library_file *inside, const char *path,
                         const struct stat *about)
{
    long long modified_ns = about->st_mtim.tv_sec * 1000000000LL + about->st_mtim.tv_nsec;
    return inside != NULL && inside->modified_ns == modified_ns && strcmp(inside->path, path) == 0;
}

/* Pushes the factory of a text: see cmake/embed.lua. */
static void compile(lua_State *L, const char *name, const char *path)
{
    luaL_Buffer text;
    size_t size;
    FILE *file = fopen(name, "rb");
    if (file == NULL) {
        luaL_error(L, "%s: %s", name, strerror(errno));
        return; /* which it does not */
    }
    luaL_buffinit(L, &text);
    luaL_addstring(&text, "local _ENV = ... return function(...) ");
    do {
        size = fread(luaL_prepbuffer(&text), 1, LUAL_BUFFERSIZE, file);
        luaL_addsize(&text, size);
    } while (size > 0);
    fclose(file);
    luaL_addstring(&text, "\nend");
    luaL_pushresult(&text);
    const char *whole = lua_tolstring(L, -1, &size);
    if (luaL_loadbufferx(L, whole, size, lua_pushfstring(L, "=%s", path), "t") != LUA_OK) {
        lua_error(L);
    }
}

/* As push_inside, or pushes nothing: of the tree as it is now. */
static bool push_from_tree(lua_State *L, const char *name, const struct zkl_library_file *inside)
{
    static const char *const forms[] = { "%s.lua", "%s/init.lua" };
    const char *stem = luaL_gsub(L, name, ".", "/");
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        struct stat about;
        const char *path = lua_pushfstring(L, forms[i], stem);
        const char *file = lua_pushfstring(L, ZKLUA_SOURCE_TREE "/lua/%s", path);
        if (stat(file, &about) != 0) continue;
        if (is_unchanged(inside, path, &about)) return push_inside(L, inside);
        compile(L, file, path);
        lua_pushstring(L, path);
        return true;
    }
    return false;
}
#endif

/* Pushes a module's factory and its path, or nothing. */
static bool push_factory(lua_State *L, const char *name)
{
    const struct zkl_library_file *file = zkl_library_find(name);
#ifdef ZKLUA_SOURCE_TREE
    bool is_ours = strncmp(name, "zklua", 5) == 0 && (name[5] == '\0' || name[5] == '.');
    if (is_ours && zkl_library_in_tree()) return push_from_tree(L, name, file);
#endif
    return file != NULL && push_inside(L, file);
}

/* One of package.searchers. */
static int search(lua_State *L)
{
    const char *name = luaL_checkstring(L, 1);
    if (!push_factory(L, name)) {
        lua_pushfstring(L, "no module '%s' inside the executable", name);
        return 1;
    }
    lua_insert(L, -2);
    lua_pushglobaltable(L);
    lua_call(L, 1, 1);
    lua_insert(L, -2);
    return 2;
}

/* core.library(name): the factory itself, for programs that are simulated (lua/zklua/sim/code.lua).
 * A binding that is a file has no such function. */
static int library(lua_State *L)
{
    if (!push_factory(L, luaL_checkstring(L, 1))) return 0;
    lua_pop(L, 1);
    return 1;
}

static int open_core(lua_State *L)
{
    luaopen_zklua_core(L);
    lua_pushcfunction(L, library);
    lua_setfield(L, -2, "library");
    return 1;
}

void zkl_library_open(lua_State *L)
{
    static const luaL_Reg linked[] = {
        { "zklua.core", open_core },
        { "zklua.changes", luaopen_zklua_changes },
        { "zklua.command", luaopen_zklua_command },
        { "zklua.http", luaopen_zklua_http },
        { "zklua.installation", luaopen_zklua_installation },
        { "zklua.line_editor", luaopen_zklua_line_editor },
        { "zklua.long_integers", luaopen_zklua_long_integers },
        { "zklua.past", luaopen_zklua_past },
        { "zklua.text", luaopen_zklua_text },
        { "zklua.zoo_cfg_keys", luaopen_zklua_zoo_cfg_keys },
        { "luv", luaopen_luv },
        { "cjson", luaopen_cjson },
        { "cjson.safe", luaopen_cjson_safe },
        { NULL, NULL },
    };
    luaL_getsubtable(L, LUA_REGISTRYINDEX, LUA_PRELOAD_TABLE);
    luaL_setfuncs(L, linked, 0);
    lua_getglobal(L, "package");
    lua_getfield(L, -1, "searchers");
    for (lua_Integer i = luaL_len(L, -1); i >= 2; i--) { /* behind that of package.preload */
        lua_rawgeti(L, -1, i);
        lua_rawseti(L, -2, i + 1);
    }
    lua_pushcfunction(L, search);
    lua_rawseti(L, -2, 2);
    lua_pop(L, 3);
}
