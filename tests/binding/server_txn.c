/* The log's records as specs see them, read and written against a guard page. 64-bit numbers
 * are hexadecimal text; a null vector is false. */
#include "server/transactions/txn.h"

#include "binding/records.h"

static const struct zkl_testing_field HEADER[] = {
    ZKL_FIELD(zkl_txn_header, session_id), ZKL_FIELD(zkl_txn_header, cxid),
    ZKL_FIELD(zkl_txn_header, zxid),       ZKL_FIELD(zkl_txn_header, time_ms),
    ZKL_FIELD(zkl_txn_header, type),       { .name = NULL },
};
static const struct zkl_testing_field TXN[] = {
    /* but for its vectors */
    ZKL_FIELD(zkl_txn, type),
    ZKL_FIELD(zkl_txn, path),
    ZKL_FIELD(zkl_txn, data),
    ZKL_FIELD(zkl_txn, ephemeral),
    ZKL_FIELD(zkl_txn, parent_cversion),
    ZKL_FIELD(zkl_txn, ttl_ms),
    ZKL_FIELD(zkl_txn, version),
    ZKL_FIELD(zkl_txn, timeout_ms),
    ZKL_FIELD(zkl_txn, code),
    { .name = NULL },
};

/* --- from Lua ------------------------------------------------------------------------ */

static void to_txn(lua_State *L, int index, struct zkl_txn *txn);

/* Field `parts`, a list of records; its bytes stay on the Lua stack. */
static struct zkl_vector parts_field(lua_State *L, int index)
{
    struct zkl_writer writer = { NULL, 0, 0 };
    lua_getfield(L, index, "parts");
    int list = lua_gettop(L);
    int32_t count = lua_istable(L, list) ? (int32_t)lua_rawlen(L, list) : 0;
    for (int pass = 1; pass <= 2; pass++) {
        if (pass == 2) {
            writer.base = lua_newuserdata(L, writer.size + 1);
            writer.capacity = writer.size;
            writer.size = 0;
        }
        for (int i = 1; i <= count; i++) {
            int top = lua_gettop(L);
            struct zkl_txn part;
            lua_rawgeti(L, list, i);
            to_txn(L, top + 1, &part);
            zkl_txn_write_part(&writer, &part);
            lua_settop(L, top);
        }
    }
    return (struct zkl_vector) { writer.base, writer.size, count };
}

static void to_txn(lua_State *L, int index, struct zkl_txn *txn)
{
    luaL_checkstack(L, 20, "transaction");
    *txn = (struct zkl_txn) { .acl = zkl_testing_acls_field(L, index, "acl"),
                              .paths = zkl_testing_strings_field(L, index, "paths") };
    zkl_testing_to_fields(L, index, TXN, txn);
    txn->parts = parts_field(L, index);
}

/* One entry: header, record, digest if there is one. */
static void write_entry(lua_State *L, struct zkl_writer *writer)
{
    struct zkl_txn_header header;
    struct zkl_txn txn;
    int top = lua_gettop(L);
    to_txn(L, 1, &txn);
    zkl_testing_to_fields(L, 1, HEADER, &header);
    zkl_txn_header_write(writer, &header);
    zkl_txn_write(writer, &txn);
    lua_settop(L, top);
    lua_getfield(L, 1, "digest");
    if (!lua_isnil(L, -1)) {
        zkl_txn_digest_write(writer, (uint64_t)zkl_testing_i64_field(L, 1, "digest"));
    }
    lua_pop(L, 1);
}

/* encode(entry, capacity) -> bytes, size. Without a capacity it measures first. */
static int l_encode(lua_State *L)
{
    struct zkl_writer writer = { NULL, 0, 0 };
    luaL_checktype(L, 1, LUA_TTABLE);
    if (lua_isnoneornil(L, 2)) {
        write_entry(L, &writer);
        writer.capacity = writer.size;
        writer.size = 0;
    } else {
        writer.capacity = (size_t)luaL_checkinteger(L, 2);
    }
    writer.base = zkl_testing_guarded(L, NULL, writer.capacity);
    write_entry(L, &writer);
    lua_pushlstring(L, (const char *)writer.base, writer.capacity);
    lua_pushnumber(L, (lua_Number)writer.size);
    return 2;
}

/* --- to Lua -------------------------------------------------------------------------- */

static void set_parts(lua_State *L, struct zkl_vector parts);

/* Fields into the table at the top. */
static void set_txn(lua_State *L, const struct zkl_txn *txn)
{
    zkl_testing_set_fields(L, TXN, txn);
    switch (txn->type) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL:
    case ZKL_OP_SET_ACL:
        zkl_testing_set_acls(L, "acl", txn->acl);
        break;
    case ZKL_OP_MULTI:
        set_parts(L, txn->parts);
        break;
    case ZKL_OP_CLOSE_SESSION:
        zkl_testing_set_strings(L, "paths", txn->paths);
        break;
    default:
        break;
    }
}

static void set_parts(lua_State *L, struct zkl_vector parts)
{
    struct zkl_txn part;
    luaL_checkstack(L, 20, "parts");
    lua_newtable(L);
    for (int i = 1; zkl_txn_next_part(&parts, &part); i++) {
        lua_newtable(L);
        set_txn(L, &part);
        lua_rawseti(L, -2, i);
    }
    if (parts.count != 0 || parts.size != 0) luaL_error(L, "bytes are left in the parts");
    lua_setfield(L, -2, "parts");
}

/* decode(bytes) -> entry; nil and what was refused: "header", "record", "digest" */
static int l_decode(lua_State *L)
{
    size_t size;
    const char *bytes = luaL_checklstring(L, 1, &size);
    const uint8_t *at = zkl_testing_guarded(L, bytes, size);
    struct zkl_reader reader = { at, at + size, false };
    struct zkl_txn_header header;
    struct zkl_txn txn = { .type = 0 };
    struct zkl_txn_digest digest = { .present = false };
    const char *refused = "header";
    zkl_txn_header_read(&reader, &header);
    if (!reader.failed) {
        refused = "record";
        zkl_txn_read(&reader, header.type, &txn);
    }
    if (!reader.failed) {
        refused = "digest";
        zkl_txn_digest_read(&reader, &digest);
    }
    if (reader.failed) {
        lua_pushnil(L);
        lua_pushstring(L, refused);
        return 2;
    }
    lua_newtable(L);
    zkl_testing_set_fields(L, HEADER, &header);
    set_txn(L, &txn);
    if (digest.present) {
        zkl_testing_push_hex(L, (int64_t)digest.digest);
        lua_setfield(L, -2, "digest");
        zkl_testing_set_i32(L, "digest_version", digest.version);
    }
    return 1;
}

static int l_sequence(lua_State *L)
{
    char *text = (char *)zkl_testing_guarded(L, NULL, ZKL_SEQUENCE_SIZE_MAX);
    lua_pushlstring(L, text, zkl_format_sequence(text, (int32_t)luaL_checknumber(L, 1)));
    return 1;
}

int zkl_testing_open_txn(lua_State *L)
{
    static const luaL_Reg FUNCTIONS[] = {
        { "encode", l_encode }, { "decode", l_decode }, { "sequence", l_sequence },
        { NULL, NULL },
    };
    lua_newtable(L);
    luaL_setfuncs(L, FUNCTIONS, 0);
    return 1;
}
