/* The internal Lua module zklua.long_integers: finds the numbers that lua-cjson may get wrong, for
 * cli/display/exact_cjson.lua. In Lua, this search costs as much as the encoding. */
#include <lauxlib.h>
#include <math.h>

/* lua-cjson keeps an array's length in an int, and can drop the entry of a larger key. */
static constexpr lua_Number INDEX_END = 0x1p31;

static bool reaches(lua_State *L, int index, lua_Number least)
{
    return lua_type(L, index) == LUA_TNUMBER && fabs(lua_tonumber(L, index)) >= least;
}

/* Searches the value at the top of the stack. If it finds something, the stack stays larger. */
static bool search(lua_State *L, lua_Number least)
{
    if (lua_type(L, -1) != LUA_TTABLE) return reaches(L, -1, least);
    luaL_checkstack(L, 2, NULL);
    lua_Number least_key = least < INDEX_END ? least : INDEX_END;
    lua_pushnil(L);
    for (; lua_next(L, -2); lua_pop(L, 1)) {
        if (reaches(L, -2, least_key) || search(L, least)) return true;
    }
    return false;
}

/* in_value(value, least): whether it has a number of magnitude `least` or more, or a key that is
 * too large for an index. lua-cjson must have accepted the value, which limits its depth. */
static int in_value(lua_State *L)
{
    lua_Number least = luaL_checknumber(L, 2);
    lua_settop(L, 1);
    lua_pushboolean(L, search(L, least));
    return 1;
}

/* in_text(text): whether it has 15 digits in a row. That is much cheaper to find than a value. */
static int in_text(lua_State *L)
{
    constexpr int LONG_DIGITS = 15;
    size_t size;
    const char *text = luaL_checklstring(L, 1, &size);
    int digits = 0;
    for (size_t i = 0; i < size && digits < LONG_DIGITS; i++) {
        digits = text[i] >= '0' && text[i] <= '9' ? digits + 1 : 0;
    }
    lua_pushboolean(L, digits == LONG_DIGITS);
    return 1;
}

int luaopen_zklua_long_integers(lua_State *L);
int luaopen_zklua_long_integers(lua_State *L)
{
    static const luaL_Reg functions[] = {
        { "in_value", in_value },
        { "in_text", in_text },
        { NULL, NULL },
    };
    luaL_newlib(L, functions);
    return 1;
}
