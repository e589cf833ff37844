/* Values and fields of records from and to Lua. */
#include "binding/records.h"

struct zkl_slice zkl_testing_to_slice(lua_State *L, int index)
{
    struct zkl_slice slice;
    slice.base = (const uint8_t *)luaL_checklstring(L, index, &slice.size);
    return slice;
}

struct zkl_slice zkl_testing_to_guarded(lua_State *L, int index)
{
    struct zkl_slice slice = zkl_testing_to_slice(L, index);
    slice.base = zkl_testing_guarded(L, slice.base, slice.size);
    return slice;
}

int64_t zkl_testing_to_i64(lua_State *L, int index)
{
    uint64_t bits;
    if (lua_type(L, index) == LUA_TNUMBER) return (int64_t)lua_tonumber(L, index);
    luaL_argcheck(L, zkl_parse_hex(zkl_testing_to_slice(L, index), &bits), index,
                  "not hexadecimal");
    return (int64_t)bits;
}

int zkl_testing_push_hex(lua_State *L, int64_t value)
{
    char text[ZKL_HEX_SIZE_MAX];
    lua_pushlstring(L, text, zkl_format_hex(text, (uint64_t)value));
    return 1;
}

/* --- one field ---------------------------------------------------------------------- */

struct zkl_slice zkl_testing_slice_field(lua_State *L, int index, const char *name)
{
    struct zkl_slice slice = { NULL, 0 };
    lua_getfield(L, index, name);
    if (lua_type(L, -1) == LUA_TSTRING) {
        slice.base = (const uint8_t *)lua_tolstring(L, -1, &slice.size);
    } else if (!lua_isnil(L, -1)) {
        luaL_error(L, "field %s is not a string", name);
    }
    lua_pop(L, 1); /* the table keeps it */
    return slice;
}

int64_t zkl_testing_i64_field(lua_State *L, int index, const char *name)
{
    int64_t value = 0;
    lua_getfield(L, index, name);
    if (!lua_isnil(L, -1)) value = zkl_testing_to_i64(L, -1);
    lua_pop(L, 1);
    return value;
}

int32_t zkl_testing_i32_field(lua_State *L, int index, const char *name)
{
    int64_t value = zkl_testing_i64_field(L, index, name);
    if (value < INT32_MIN || value > INT32_MAX) luaL_error(L, "field %s is too large", name);
    return (int32_t)value;
}

bool zkl_testing_bool_field(lua_State *L, int index, const char *name)
{
    lua_getfield(L, index, name);
    bool value = lua_toboolean(L, -1);
    lua_pop(L, 1);
    return value;
}

void zkl_testing_set_number(lua_State *L, const char *name, double value)
{
    lua_pushnumber(L, value);
    lua_setfield(L, -2, name);
}

void zkl_testing_set_slice(lua_State *L, const char *name, struct zkl_slice slice)
{
    if (slice.base == NULL) return;
    lua_pushlstring(L, (const char *)slice.base, slice.size);
    lua_setfield(L, -2, name);
}

void zkl_testing_set_i32(lua_State *L, const char *name, int32_t value)
{
    if (value == 0) return;
    lua_pushinteger(L, value);
    lua_setfield(L, -2, name);
}

void zkl_testing_set_i64(lua_State *L, const char *name, int64_t value)
{
    if (value == 0) return;
    zkl_testing_push_hex(L, value);
    lua_setfield(L, -2, name);
}

void zkl_testing_set_bool(lua_State *L, const char *name, bool value)
{
    if (!value) return;
    lua_pushboolean(L, 1);
    lua_setfield(L, -2, name);
}

/* --- whole records ------------------------------------------------------------------ */

const struct zkl_testing_field zkl_testing_stat_fields[] = {
    ZKL_FIELD(zkl_stat, czxid),           ZKL_FIELD(zkl_stat, mzxid),
    ZKL_FIELD(zkl_stat, pzxid),           ZKL_FIELD(zkl_stat, ctime_ms),
    ZKL_FIELD(zkl_stat, mtime_ms),        ZKL_FIELD(zkl_stat, version),
    ZKL_FIELD(zkl_stat, cversion),        ZKL_FIELD(zkl_stat, aversion),
    ZKL_FIELD(zkl_stat, ephemeral_owner), ZKL_FIELD(zkl_stat, data_length),
    ZKL_FIELD(zkl_stat, children_count),  { .name = NULL },
};

void zkl_testing_to_fields(lua_State *L, int index, const struct zkl_testing_field *fields,
                           void *record)
{
    for (const struct zkl_testing_field *field = fields; field->name != NULL; field++) {
        void *at = (char *)record + field->offset;
        switch (field->type) {
        case ZKL_FIELD_SLICE:
            *(struct zkl_slice *)at = zkl_testing_slice_field(L, index, field->name);
            break;
        case ZKL_FIELD_I32:
            *(int32_t *)at = zkl_testing_i32_field(L, index, field->name);
            break;
        case ZKL_FIELD_I64:
            *(int64_t *)at = zkl_testing_i64_field(L, index, field->name);
            break;
        case ZKL_FIELD_BOOL:
            *(bool *)at = zkl_testing_bool_field(L, index, field->name);
            break;
        }
    }
}

void zkl_testing_set_fields(lua_State *L, const struct zkl_testing_field *fields,
                            const void *record)
{
    for (const struct zkl_testing_field *field = fields; field->name != NULL; field++) {
        const void *at = (const char *)record + field->offset;
        switch (field->type) {
        case ZKL_FIELD_SLICE:
            zkl_testing_set_slice(L, field->name, *(const struct zkl_slice *)at);
            break;
        case ZKL_FIELD_I32:
            zkl_testing_set_i32(L, field->name, *(const int32_t *)at);
            break;
        case ZKL_FIELD_I64:
            zkl_testing_set_i64(L, field->name, *(const int64_t *)at);
            break;
        case ZKL_FIELD_BOOL:
            zkl_testing_set_bool(L, field->name, *(const bool *)at);
            break;
        }
    }
}
