/* The records of zklua/wire.h from and to Lua tables.
 *
 * A table has the fields of the C struct under the same names. Strings: nil is the
 * protocol's null. 64-bit numbers: "0x..." in both directions, for LuaJIT has no exact
 * ones; reading from Lua takes plain numbers too. Vectors: lists, with false for the
 * null vector; a list of strings has false for a null string; the lists of a multi hold
 * records. A record that is pushed has all fields that are not zero. */
#ifndef ZKLUA_TESTING_RECORDS_H
#define ZKLUA_TESTING_RECORDS_H

#include "binding/testing.h"
#include "wire/codec.h"

/* From the table at `index`. Slices borrow from its strings; encoded vectors are left
 * on the Lua stack, so that the record lives until the C function returns. */
void zkl_testing_to_request(lua_State *L, int index, struct zkl_request *request);
void zkl_testing_to_result(lua_State *L, int index, struct zkl_result *result);

/* Push one table. */
void zkl_testing_push_request(lua_State *L, const struct zkl_request *request);
void zkl_testing_push_result(lua_State *L, const struct zkl_result *result);

/* Fields of a C struct that a table has under the same names: rows of ZKL_FIELD, then one without a
 * name. What the table has not is zero, and what is zero is not set. */
struct zkl_testing_field {
    const char *name;
    enum { ZKL_FIELD_SLICE, ZKL_FIELD_I32, ZKL_FIELD_I64, ZKL_FIELD_BOOL } type;
    size_t offset;
};
#define ZKL_FIELD(record, member)                                                                  \
    {                                                                                              \
#member,                                                                                   \
            _Generic(((struct record *)NULL)->member, struct zkl_slice                             \
                     : ZKL_FIELD_SLICE, int32_t                                                    \
                     : ZKL_FIELD_I32, int64_t                                                      \
                     : ZKL_FIELD_I64, bool                                                         \
                     : ZKL_FIELD_BOOL),                                                            \
            offsetof(struct record, member)                                                        \
    }
extern const struct zkl_testing_field zkl_testing_stat_fields[];
/* From the table at `index`, and into the one at the top. */
void zkl_testing_to_fields(lua_State *L, int index, const struct zkl_testing_field *fields,
                           void *record);
void zkl_testing_set_fields(lua_State *L, const struct zkl_testing_field *fields,
                            const void *record);

/* Single values. */
struct zkl_slice zkl_testing_to_slice(lua_State *L, int index);
/* The bytes against a guard page: see testing.h. */
struct zkl_slice zkl_testing_to_guarded(lua_State *L, int index);
int64_t zkl_testing_to_i64(lua_State *L, int index);
/* Returns 1. */
int zkl_testing_push_hex(lua_State *L, int64_t value);

/* Single fields. */
struct zkl_slice zkl_testing_slice_field(lua_State *L, int index, const char *name);
int32_t zkl_testing_i32_field(lua_State *L, int index, const char *name);
int64_t zkl_testing_i64_field(lua_State *L, int index, const char *name);
bool zkl_testing_bool_field(lua_State *L, int index, const char *name);
/* The encoded vector stays on the Lua stack. */
struct zkl_vector zkl_testing_acls_field(lua_State *L, int index, const char *name);
struct zkl_vector zkl_testing_strings_field(lua_State *L, int index, const char *name);
/* Also zero; the others do not set that. */
void zkl_testing_set_number(lua_State *L, const char *name, double value);
void zkl_testing_set_slice(lua_State *L, const char *name, struct zkl_slice slice);
void zkl_testing_set_i32(lua_State *L, const char *name, int32_t value);
void zkl_testing_set_i64(lua_State *L, const char *name, int64_t value);
void zkl_testing_set_bool(lua_State *L, const char *name, bool value);
void zkl_testing_set_acls(lua_State *L, const char *name, struct zkl_vector acls);
void zkl_testing_set_strings(lua_State *L, const char *name, struct zkl_vector strings);

#endif
