/* Who takes what a store recovers, for specs: see recovered.h. */
#include "binding/recovered.h"

#include <string.h>
#include <zlib.h>

#include "binding/records.h"
#include "wire/bytes.h"

uint64_t zkl_testing_chain(uint64_t chain, struct zkl_slice payload)
{
    uint64_t hash = crc32(0, payload.base, (uInt)payload.size);
    return (chain ^ hash) * UINT64_C(0x9e3779b97f4a7c15) + 1;
}

static void keep(struct recovered *recovered, const char *kind)
{
    lua_State *L = recovered->L;
    lua_pushstring(L, kind);
    lua_setfield(L, -2, "kind");
    lua_rawseti(L, recovered->list, (int)lua_rawlen(L, recovered->list) + 1);
}

static void set_zxid(struct recovered *recovered, int64_t zxid)
{
    lua_pushnumber(recovered->L, (lua_Number)zxid);
    lua_setfield(recovered->L, -2, "zxid");
}

static void sink_begin(void *context)
{
    struct recovered *recovered = context;
    recovered->sessions = recovered->acls = recovered->nodes = 0;
    recovered->chain = 0;
}

static int sink_session(void *context, int64_t id, int32_t timeout_ms)
{
    struct recovered *recovered = context;
    recovered->sessions++;
    if (recovered->list == 0) return ZKL_OK;
    lua_newtable(recovered->L);
    zkl_testing_set_i64(recovered->L, "id", id);
    zkl_testing_set_i32(recovered->L, "timeout_ms", timeout_ms);
    keep(recovered, "session");
    return ZKL_OK;
}

static int sink_acl(void *context, int64_t id, struct zkl_vector acl)
{
    struct recovered *recovered = context;
    recovered->acls++;
    if (recovered->list == 0) return ZKL_OK;
    lua_newtable(recovered->L);
    zkl_testing_set_i64(recovered->L, "id", id);
    zkl_testing_set_acls(recovered->L, "acl", acl);
    keep(recovered, "acl");
    return ZKL_OK;
}

static int sink_node(void *context, const struct zkl_restored_node *node)
{
    struct recovered *recovered = context;
    recovered->nodes++;
    if (node->path.size == 6 && memcmp(node->path.base, "/chain", 6) == 0) {
        recovered->chain = (uint64_t)zkl_load_i64(node->data.base);
    }
    if (recovered->list == 0) return ZKL_OK;
    lua_newtable(recovered->L);
    zkl_testing_set_slice(recovered->L, "path", node->path);
    zkl_testing_set_slice(recovered->L, "data", node->data);
    zkl_testing_set_i64(recovered->L, "acl", node->acl);
    zkl_testing_set_i64(recovered->L, "czxid", node->stat.czxid);
    zkl_testing_set_i64(recovered->L, "mzxid", node->stat.mzxid);
    zkl_testing_set_i64(recovered->L, "pzxid", node->stat.pzxid);
    zkl_testing_set_i32(recovered->L, "cversion", node->stat.cversion);
    zkl_testing_set_i32(recovered->L, "aversion", node->stat.aversion);
    zkl_testing_set_i64(recovered->L, "owner", node->stat.ephemeral_owner);
    keep(recovered, "node");
    return ZKL_OK;
}

static int sink_end(void *context, int64_t zxid)
{
    struct recovered *recovered = context;
    recovered->zxid = zxid;
    if (recovered->list == 0) return ZKL_OK;
    lua_newtable(recovered->L);
    set_zxid(recovered, zxid);
    keep(recovered, "end");
    return ZKL_OK;
}

/* A hint; nothing is kept of it. */
static void sink_soon(void *context, struct zkl_slice path)
{
    (void)context, (void)path;
}

static int sink_digest(void *context, int64_t zxid, uint64_t digest)
{
    struct recovered *recovered = context;
    recovered->chain = digest;
    if (recovered->list == 0) return ZKL_OK;
    lua_newtable(recovered->L);
    set_zxid(recovered, zxid);
    zkl_testing_set_i64(recovered->L, "digest", (int64_t)digest);
    keep(recovered, "digest");
    return ZKL_OK;
}

static int sink_replay(void *context, struct zkl_slice payload, bool *skipped)
{
    struct recovered *recovered = context;
    struct zkl_reader reader = { payload.base + 12, payload.base + 20, false };
    int64_t zxid = 0;
    while (reader.at < reader.end) zxid = (int64_t)((uint64_t)zxid << 8 | *reader.at++);
    if (recovered->refuse != 0 && zxid == recovered->refuse) return ZKL_E_CORRUPT;
    *skipped = false;
    recovered->zxid = zxid;
    recovered->chain = zkl_testing_chain(recovered->chain, payload);
    recovered->replayed++;
    if (recovered->list == 0) return ZKL_OK;
    lua_newtable(recovered->L);
    set_zxid(recovered, zxid);
    zkl_testing_set_slice(recovered->L, "payload", payload);
    keep(recovered, "entry");
    return ZKL_OK;
}

static const char *sink_why(void *context)
{
    (void)context;
    return "the spec refuses it";
}

struct zkl_sink zkl_testing_sink(struct recovered *recovered)
{
    return (struct zkl_sink) {
        sink_begin,  sink_session, sink_acl, sink_node, sink_soon, sink_end, sink_digest,
        sink_replay, sink_why,     NULL,     NULL,      NULL,      NULL,     recovered,
    };
}

void zkl_testing_set_chain(lua_State *L, uint64_t chain)
{
    zkl_testing_set_i64(L, "chain", (int64_t)chain);
    lua_getfield(L, -1, "chain"); /* zero is left out of records, but not here */
    if (lua_isnil(L, -1)) {
        lua_pushstring(L, "0x0");
        lua_setfield(L, -3, "chain");
    }
    lua_pop(L, 1);
}

void zkl_testing_push_recovered(lua_State *L, const struct recovered *recovered)
{
    lua_newtable(L);
    zkl_testing_set_chain(L, recovered->chain);
    static const char *const names[] = { "zxid", "replayed", "nodes", "sessions", "acls" };
    const lua_Number values[] = {
        (lua_Number)recovered->zxid,  (lua_Number)recovered->replayed,
        (lua_Number)recovered->nodes, (lua_Number)recovered->sessions,
        (lua_Number)recovered->acls,
    };
    for (int i = 0; i < 5; i++) {
        lua_pushnumber(L, values[i]);
        lua_setfield(L, -2, names[i]);
    }
    if (recovered->list != 0) {
        lua_pushvalue(L, recovered->list);
        lua_setfield(L, -2, "parts");
    }
}
