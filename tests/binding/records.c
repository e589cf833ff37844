/* Requests and results from and to Lua tables. */
#include "binding/records.h"

#include <string.h>

static const struct zkl_testing_field ACL[] = {
    ZKL_FIELD(zkl_acl, permissions),
    ZKL_FIELD(zkl_acl, scheme),
    ZKL_FIELD(zkl_acl, id),
    { .name = NULL },
};
static const struct zkl_testing_field CLIENT_ID[] = {
    ZKL_FIELD(zkl_client_id, scheme),
    ZKL_FIELD(zkl_client_id, user),
    { .name = NULL },
};
static const struct zkl_testing_field REQUEST[] = {
    /* but for its vectors */
    ZKL_FIELD(zkl_request, op),
    ZKL_FIELD(zkl_request, chroot),
    ZKL_FIELD(zkl_request, path),
    ZKL_FIELD(zkl_request, data),
    ZKL_FIELD(zkl_request, flags),
    ZKL_FIELD(zkl_request, version),
    ZKL_FIELD(zkl_request, kind),
    ZKL_FIELD(zkl_request, watch),
    ZKL_FIELD(zkl_request, ttl_ms),
    ZKL_FIELD(zkl_request, zxid),
    ZKL_FIELD(zkl_request, scheme),
    ZKL_FIELD(zkl_request, joining),
    ZKL_FIELD(zkl_request, leaving),
    ZKL_FIELD(zkl_request, members),
    { .name = NULL },
};
static const struct zkl_testing_field RESULT[] = {
    /* but for stat and items */
    ZKL_FIELD(zkl_result, op),
    ZKL_FIELD(zkl_result, path),
    ZKL_FIELD(zkl_result, data),
    ZKL_FIELD(zkl_result, number),
    { .name = NULL },
};
static const char *const WATCHES[ZKL_WATCH_LIST_COUNT] = { "data_watches", "exist_watches",
                                                           "child_watches", "persistent_watches",
                                                           "recursive_watches" };

/* --- vectors from Lua --------------------------------------------------------
 * Each element writer appends the element at the top of the stack. */

typedef void element_writer(lua_State *L, struct zkl_writer *writer);

static void write_string(lua_State *L, struct zkl_writer *writer)
{
    struct zkl_slice string = { NULL, 0 };
    if (lua_type(L, -1) == LUA_TSTRING) {
        string.base = (const uint8_t *)lua_tolstring(L, -1, &string.size);
    }
    zkl_write_string(writer, string);
}

static void write_acl(lua_State *L, struct zkl_writer *writer)
{
    struct zkl_acl acl;
    zkl_testing_to_fields(L, lua_gettop(L), ACL, &acl);
    zkl_write_acl(writer, &acl);
}

static void write_client_id(lua_State *L, struct zkl_writer *writer)
{
    struct zkl_client_id id;
    zkl_testing_to_fields(L, lua_gettop(L), CLIENT_ID, &id);
    zkl_write_client_id(writer, &id);
}

static void write_operation(lua_State *L, struct zkl_writer *writer)
{
    int top = lua_gettop(L);
    struct zkl_request operation;
    zkl_testing_to_request(L, top, &operation);
    zkl_multi_write_operation(writer, &operation);
    lua_settop(L, top);
}

static void write_result(lua_State *L, struct zkl_writer *writer)
{
    int top = lua_gettop(L);
    struct zkl_result result;
    zkl_testing_to_result(L, top, &result);
    zkl_multi_write_result(writer, &result);
    lua_settop(L, top);
}

static void write_list(lua_State *L, int list, element_writer *write, struct zkl_writer *writer)
{
    for (int i = 1; i <= (int)lua_rawlen(L, list); i++) {
        lua_rawgeti(L, list, i);
        write(L, writer);
        lua_pop(L, 1);
    }
}

/* Encodes field `name`, a list, and leaves its bytes on the stack. */
static struct zkl_vector vector_field(lua_State *L, int index, const char *name,
                                      element_writer *write)
{
    struct zkl_vector vector = { NULL, 0, 0 };
    luaL_checkstack(L, 20, "vectors");
    lua_getfield(L, index, name);
    int list = lua_gettop(L);
    if (lua_isboolean(L, list)) vector.count = -1;
    if (!lua_istable(L, list)) return vector;
    struct zkl_writer writer = { NULL, 0, 0 };
    write_list(L, list, write, &writer);
    vector.count = (int32_t)lua_rawlen(L, list);
    vector.size = writer.size;
    writer.base = lua_newuserdata(L, writer.size + 1);
    writer.capacity = writer.size;
    writer.size = 0;
    vector.base = writer.base;
    write_list(L, list, write, &writer);
    if (writer.size != vector.size) luaL_error(L, "measured %s wrongly", name);
    return vector;
}

struct zkl_vector zkl_testing_acls_field(lua_State *L, int index, const char *name)
{
    return vector_field(L, index, name, write_acl);
}

struct zkl_vector zkl_testing_strings_field(lua_State *L, int index, const char *name)
{
    return vector_field(L, index, name, write_string);
}

/* --- records from Lua --------------------------------------------------------- */

void zkl_testing_to_request(lua_State *L, int index, struct zkl_request *request)
{
    memset(request, 0, sizeof *request);
    zkl_testing_to_fields(L, index, REQUEST, request);
    request->acl = vector_field(L, index, "acl", write_acl);
    request->operations = vector_field(L, index, "operations", write_operation);
    for (int i = 0; i < ZKL_WATCH_LIST_COUNT; i++) {
        request->watches[i] = vector_field(L, index, WATCHES[i], write_string);
    }
}

static element_writer *item_writer(int32_t op)
{
    switch (op) {
    case ZKL_OP_GET_ACL:
        return write_acl;
    case ZKL_OP_WHO_AM_I:
        return write_client_id;
    case ZKL_OP_MULTI:
    case ZKL_OP_MULTI_READ:
        return write_result;
    default:
        return write_string;
    }
}

void zkl_testing_to_result(lua_State *L, int index, struct zkl_result *result)
{
    memset(result, 0, sizeof *result);
    zkl_testing_to_fields(L, index, RESULT, result);
    lua_getfield(L, index, "stat");
    if (lua_istable(L, -1)) {
        zkl_testing_to_fields(L, lua_gettop(L), zkl_testing_stat_fields, &result->stat);
    }
    lua_pop(L, 1);
    result->items = vector_field(L, index, "items", item_writer(result->op));
}

/* --- vectors to Lua -------------------------------------------------------------
 * Each element pusher takes one element off the vector and pushes it, or says no. */

typedef bool element_pusher(lua_State *L, struct zkl_vector *vector);

static bool push_string(lua_State *L, struct zkl_vector *vector)
{
    struct zkl_slice string;
    if (!zkl_vector_next_string(vector, &string)) return false;
    if (string.base == NULL) {
        lua_pushboolean(L, 0);
    } else {
        lua_pushlstring(L, (const char *)string.base, string.size);
    }
    return true;
}

static bool push_acl(lua_State *L, struct zkl_vector *vector)
{
    struct zkl_acl acl;
    if (!zkl_vector_next_acl(vector, &acl)) return false;
    lua_newtable(L);
    zkl_testing_set_fields(L, ACL, &acl);
    return true;
}

static bool push_client_id(lua_State *L, struct zkl_vector *vector)
{
    struct zkl_client_id id;
    if (!zkl_vector_next_client_id(vector, &id)) return false;
    lua_newtable(L);
    zkl_testing_set_fields(L, CLIENT_ID, &id);
    return true;
}

static bool push_operation(lua_State *L, struct zkl_vector *vector)
{
    struct zkl_request operation;
    if (!zkl_multi_next_operation(vector, &operation)) return false;
    zkl_testing_push_request(L, &operation);
    return true;
}

static bool push_result(lua_State *L, struct zkl_vector *vector)
{
    struct zkl_result result;
    if (!zkl_multi_next_result(vector, &result)) return false;
    zkl_testing_push_result(L, &result);
    return true;
}

static void set_vector(lua_State *L, const char *name, struct zkl_vector vector,
                       element_pusher *push)
{
    luaL_checkstack(L, 20, "vectors");
    if (vector.count < 0) {
        lua_pushboolean(L, 0);
    } else {
        lua_newtable(L);
        for (int i = 1; push(L, &vector); i++) lua_rawseti(L, -2, i);
        if (vector.size != 0) luaL_error(L, "bytes are left in vector %s", name);
    }
    lua_setfield(L, -2, name);
}

void zkl_testing_set_acls(lua_State *L, const char *name, struct zkl_vector acls)
{
    set_vector(L, name, acls, push_acl);
}

void zkl_testing_set_strings(lua_State *L, const char *name, struct zkl_vector strings)
{
    set_vector(L, name, strings, push_string);
}

/* --- records to Lua ------------------------------------------------------------- */

void zkl_testing_push_request(lua_State *L, const struct zkl_request *request)
{
    lua_newtable(L);
    zkl_testing_set_fields(L, REQUEST, request);
    switch (request->op) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL:
    case ZKL_OP_SET_ACL:
        set_vector(L, "acl", request->acl, push_acl);
        break;
    case ZKL_OP_MULTI:
    case ZKL_OP_MULTI_READ:
        set_vector(L, "operations", request->operations, push_operation);
        break;
    case ZKL_OP_SET_WATCHES:
    case ZKL_OP_SET_WATCHES2:
        for (int i = 0; i < (request->op == ZKL_OP_SET_WATCHES ? 3 : ZKL_WATCH_LIST_COUNT); i++) {
            set_vector(L, WATCHES[i], request->watches[i], push_string);
        }
        break;
    default:
        break;
    }
}

static element_pusher *item_pusher(int32_t op)
{
    switch (op) {
    case ZKL_OP_GET_ACL:
        return push_acl;
    case ZKL_OP_WHO_AM_I:
        return push_client_id;
    case ZKL_OP_MULTI:
    case ZKL_OP_MULTI_READ:
        return push_result;
    case ZKL_OP_GET_CHILDREN:
    case ZKL_OP_GET_CHILDREN2:
    case ZKL_OP_GET_EPHEMERALS:
        return push_string;
    default:
        return NULL;
    }
}

void zkl_testing_push_result(lua_State *L, const struct zkl_result *result)
{
    static const struct zkl_stat ZERO;
    lua_newtable(L);
    zkl_testing_set_fields(L, RESULT, result);
    if (memcmp(&result->stat, &ZERO, sizeof ZERO) != 0) {
        lua_newtable(L);
        zkl_testing_set_fields(L, zkl_testing_stat_fields, &result->stat);
        lua_setfield(L, -2, "stat");
    }
    element_pusher *push = item_pusher(result->op);
    if (push != NULL) set_vector(L, "items", result->items, push);
}
