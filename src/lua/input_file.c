/* core.read_input: reads a file that a user has named, which may be a pipe. */
#include "lua/binding.h"

#include <string.h>

#include "host/input_file.h"
#include "host/portable.h"

/* core.read_input(file, size_max): its content, or nil and the reason. */
int zkl_read_input(lua_State *L)
{
    const char *name = luaL_checkstring(L, 1);
    size_t size, size_max = (size_t)luaL_checkinteger(L, 2);
    char *buffer = lua_newuserdata(L, size_max), *text; /* first: a Lua error would leak `text` */
    int status = zkl_input_file_read(name, size_max, &text, &size);
    if (status != 0) {
        lua_pushnil(L);
        lua_pushstring(L, zkl_input_file_error(status));
        return 2;
    }
    memcpy(buffer, text, size);
    zkl_input_file_free(text, size);
    lua_pushlstring(L, buffer, size);
    zkl_wipe(buffer, size);
    return 1;
}
