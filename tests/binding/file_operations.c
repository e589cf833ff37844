/* The operations of store/file.h as one Lua function, on the files of system_calls.h. */
#include <errno.h>
#include <string.h>

#include "binding/system_calls.h"

struct visit {
    lua_State *L;
    int count, last, status;
};

/* Appends the name to the table on top of the stack. Returns `status` for name number `last`. */
static int visit_name(void *user, const char *name)
{
    struct visit *visit = user;
    lua_pushstring(visit->L, name);
    lua_rawseti(visit->L, -2, ++visit->count);
    errno = EIO; /* as a callback may leave it */
    return visit->count == visit->last ? visit->status : 0;
}

#define TEXT(index) luaL_optstring(L, index, NULL)
#define FILE_AT(index) ((int)luaL_checkinteger(L, index))
#define NUMBER(index) ((int64_t)luaL_checknumber(L, index))

/* Runs the operation whose arguments start at index 3. Pushes what it returns through pointers. */
static int64_t operate(lua_State *L, const struct zkl_files *files, const char *name)
{
    static const char *const modes[] = { "read", "create", "write", NULL };
    void *context = files->context;
    int64_t status = 0;
    if (strcmp(name, "open") == 0) {
        enum zkl_open_mode mode = (enum zkl_open_mode)luaL_checkoption(L, 5, NULL, modes);
        return files->open(context, TEXT(3), TEXT(4), mode);
    }
    if (strcmp(name, "close") == 0) return files->close(context, FILE_AT(3));
    if (strcmp(name, "sync") == 0) return files->sync(context, FILE_AT(3));
    if (strcmp(name, "size") == 0) return files->size(context, FILE_AT(3));
    if (strcmp(name, "truncate") == 0) return files->truncate(context, FILE_AT(3), NUMBER(4));
    if (strcmp(name, "allocate") == 0) {
        return files->allocate(context, FILE_AT(3), NUMBER(4), NUMBER(5));
    }
    if (strcmp(name, "write") == 0) {
        return files->write(context, FILE_AT(3), TEXT(4), strlen(TEXT(4)), NUMBER(5));
    }
    if (strcmp(name, "rename") == 0) return files->rename(context, TEXT(3), TEXT(4), TEXT(5));
    if (strcmp(name, "remove") == 0) return files->remove(context, TEXT(3), TEXT(4));
    if (strcmp(name, "link") == 0) return files->link(context, TEXT(3), TEXT(4), TEXT(5));
    if (strcmp(name, "make_directory") == 0) return files->make_directory(context, TEXT(3));
    if (strcmp(name, "sync_directory") == 0) return files->sync_directory(context, TEXT(3));
    if (strcmp(name, "sync_parents") == 0) return files->sync_parents(context, TEXT(3));
    if (strcmp(name, "same") == 0) return files->same(context, FILE_AT(3), TEXT(4), TEXT(5));
    if (strcmp(name, "lock") == 0) {
        return files->lock(context, TEXT(3), TEXT(4), lua_toboolean(L, 5));
    }
    if (strcmp(name, "read") == 0) {
        char *bytes = (char *)zkl_testing_guarded(L, NULL, (size_t)NUMBER(4));
        status = files->read(context, FILE_AT(3), bytes, (size_t)NUMBER(4), NUMBER(5));
        lua_pushlstring(L, bytes, status < 0 ? 0 : (size_t)status);
    } else if (strcmp(name, "weigh") == 0) {
        int64_t bytes = 0, age_ms = 0;
        status = files->weigh(context, TEXT(3), TEXT(4), &bytes, &age_ms);
        lua_pushnumber(L, (lua_Number)bytes);
        lua_pushnumber(L, (lua_Number)age_ms);
    } else if (strcmp(name, "list") == 0) {
        struct visit visit = { L, 0, (int)luaL_optinteger(L, 4, 0), (int)luaL_optinteger(L, 5, 0) };
        lua_newtable(L);
        status = files->list(context, TEXT(3), visit_name, &visit);
    } else if (strcmp(name, "locate") == 0) {
        char held[ZKL_DIRECTORY_SIZE_MAX] = "unchanged", path[ZKL_DIRECTORY_SIZE_MAX] = "unchanged";
        files->locate(context, FILE_AT(3), held, path);
        lua_pushstring(L, held);
        lua_pushstring(L, path);
    } else {
        luaL_argerror(L, 2, "unknown operation");
    }
    return status;
}

/* call(for_group, operation, ...): the status, then any further results. See store/file.h. */
static int call_operation(lua_State *L)
{
    const struct zkl_files *files = zkl_testing_hooked_files(L, lua_toboolean(L, 1));
    lua_settop(L, 5);
    lua_pushnumber(L, (lua_Number)operate(L, files, luaL_checkstring(L, 2)));
    lua_insert(L, 6);
    return lua_gettop(L) - 5;
}

int zkl_testing_open_file_operations(lua_State *L)
{
    lua_newtable(L);
    lua_pushcfunction(L, call_operation);
    lua_setfield(L, -2, "call");
    return 1;
}
