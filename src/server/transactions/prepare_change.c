/* The operations that change or check one node that is there, judged in Apache's order:
 * of several things that are wrong the first one is told. */
#include <string.h>

#include "server/access/schemes.h"
#include "server/transactions/prepare.h"
#include "server/transactions/usage.h"

static int32_t check_version(int32_t asked, int32_t current)
{
    return asked == -1 || asked == current ? 0 : ZKL_CODE_BADVERSION;
}

/* The nodes that stay whatever happens. */
static bool is_special(struct zkl_slice path)
{
    static const char *const SPECIAL[] = { "/", "/zookeeper", "/zookeeper/quota",
                                           "/zookeeper/config" };
    for (size_t i = 0; i < sizeof SPECIAL / sizeof SPECIAL[0]; i++) {
        size_t size = strlen(SPECIAL[i]);
        if (path.size == size && memcmp(path.base, SPECIAL[i], size) == 0) return true;
    }
    return false;
}

/* Deletes run no check of the syntax: what is malformed is not found. */
static int32_t check_path_to_delete(struct zkl_slice path)
{
    if (path.base == NULL) return ZKL_CODE_MARSHALLINGERROR; /* Java's null pointer */
    if (path.size == 0 || memchr(path.base, '/', path.size) == NULL ||
        memchr(path.base, 0, path.size) != NULL || is_special(path)) {
        return ZKL_CODE_BADARGUMENTS;
    }
    return 0;
}

int32_t zkl_prepare_take_off(struct zkl_preparing *p, struct zkl_overlay_entry *parent,
                             struct zkl_overlay_entry *node)
{
    int64_t size = node->record.stat.data_length, zxid = p->proposal->header.zxid;
    if (!zkl_usage_expect(p, zkl_overlay_path(node), -1, -size)) return ZKL_PREPARE_NOMEM;
    parent->record.stat.children_count--;
    if (zxid > parent->record.stat.pzxid) parent->record.stat.pzxid = zxid; /* as the tree will */
    node->record = (struct zkl_record) { .exists = false };
    return 0;
}

static int32_t prepare_delete(struct zkl_preparing *p, const struct zkl_request *request)
{
    if (p->session->closing) return ZKL_CODE_SESSIONEXPIRED;
    int32_t code = check_path_to_delete(request->path);
    if (code != 0) return code;
    struct zkl_overlay_entry *parent = zkl_prepare_take(p, zkl_path_parent(request->path));
    if (parent == NULL) return ZKL_PREPARE_NOMEM;
    if (!parent->record.exists) return ZKL_CODE_NONODE;
    if (!zkl_prepare_allowed(p, parent->record.acl, ZKL_DELETE)) return ZKL_CODE_NOAUTH;
    struct zkl_overlay_entry *node = zkl_prepare_take(p, request->path);
    if (node == NULL) return ZKL_PREPARE_NOMEM;
    if (!node->record.exists) return ZKL_CODE_NONODE;
    code = check_version(request->version, node->record.stat.version);
    if (code != 0) return code;
    if (node->record.stat.children_count > 0) return ZKL_CODE_NOTEMPTY;
    p->deleted += (size_t)node->record.stat.data_length;
    code = zkl_prepare_take_off(p, parent, node);
    if (code != 0) return code;
    const struct zkl_txn txn = { .type = ZKL_OP_DELETE, .path = request->path };
    return zkl_prepare_write(p, &txn);
}

int32_t zkl_prepare_delete_container(struct zkl_preparing *p, struct zkl_slice path)
{
    int32_t code = check_path_to_delete(path);
    if (code != 0) return code;
    struct zkl_overlay_entry *node = zkl_prepare_take(p, path);
    if (node == NULL) return ZKL_PREPARE_NOMEM;
    if (!node->record.exists) return ZKL_CODE_NONODE;
    if (node->record.stat.children_count > 0) return ZKL_CODE_NOTEMPTY;
    int64_t owner = node->record.stat.ephemeral_owner;
    if (zkl_tree_owner_kind(&p->server->tree, owner) == ZKL_OWNER_SESSION) {
        return ZKL_CODE_BADVERSION;
    }
    struct zkl_overlay_entry *parent = zkl_prepare_take(p, zkl_path_parent(path));
    if (parent == NULL) return ZKL_PREPARE_NOMEM;
    code = zkl_prepare_take_off(p, parent, node);
    if (code != 0) return code;
    const struct zkl_txn txn = { .type = ZKL_OP_DELETE_CONTAINER, .path = path };
    return zkl_prepare_write(p, &txn);
}

static int32_t judge_set_data(struct zkl_preparing *p, const struct zkl_request *request,
                              struct zkl_overlay_entry **taken)
{
    if (p->session->closing) return ZKL_CODE_SESSIONEXPIRED;
    if (zkl_path_check(request->path, false) != NULL) return ZKL_CODE_BADARGUMENTS;
    if (zkl_usage_refuses(request->path, request->data)) return ZKL_CODE_BADARGUMENTS;
    const struct zkl_overlay_entry *node = *taken = zkl_prepare_take(p, request->path);
    if (node == NULL) return ZKL_PREPARE_NOMEM;
    if (!node->record.exists) return ZKL_CODE_NONODE;
    if (!zkl_prepare_allowed(p, node->record.acl, ZKL_WRITE)) return ZKL_CODE_NOAUTH;
    size_t before = (size_t)node->record.stat.data_length, after = request->data.size;
    int32_t code = zkl_usage_judge(p, request->path, 0, (int64_t)after - (int64_t)before);
    if (code != 0) return code;
    const struct zkl_growth growth = { .size = after > before ? after - before : 0,
                                       .is_fenced = p->is_fenced };
    if (!zkl_memory_admits_data(p->server, p->session, growth)) return ZKL_CODE_QUOTAEXCEEDED;
    return check_version(request->version, node->record.stat.version);
}

int32_t zkl_prepare_set_data(struct zkl_preparing *p, struct zkl_overlay_entry *node,
                             const struct zkl_txn *txn, struct zkl_change *change)
{
    int64_t more = (int64_t)txn->data.size - node->record.stat.data_length;
    zkl_usage_set(node, txn->data);
    if (!zkl_usage_expect(p, txn->path, 0, more) ||
        !zkl_tree_reserve_set_data(&p->server->tree, txn->path, txn->data, &change->reserved)) {
        return ZKL_PREPARE_NOMEM;
    }
    struct zkl_record *record = &node->record;
    record->crc = change->reserved.crc;
    record->stat.version = txn->version;
    record->stat.mzxid = p->proposal->header.zxid;
    record->stat.mtime_ms = p->proposal->header.time_ms;
    record->stat.data_length = (int32_t)txn->data.size;
    return zkl_prepare_write(p, txn);
}

static int32_t prepare_set_data(struct zkl_preparing *p, const struct zkl_request *request,
                                struct zkl_change *change)
{
    struct zkl_overlay_entry *node;
    int32_t code = judge_set_data(p, request, &node);
    if (code != 0) return code;
    const struct zkl_txn txn = { .type = ZKL_OP_SET_DATA,
                                 .path = request->path,
                                 .data = request->data,
                                 .version = zkl_next_version(node->record.stat.version) };
    return zkl_prepare_set_data(p, node, &txn, change);
}

static int32_t prepare_set_acl(struct zkl_preparing *p, const struct zkl_request *request,
                               struct zkl_change *change)
{
    if (p->session->closing) return ZKL_CODE_SESSIONEXPIRED;
    if (zkl_path_check(request->path, false) != NULL) return ZKL_CODE_BADARGUMENTS;
    struct zkl_txn txn = { .type = ZKL_OP_SET_ACL, .path = request->path };
    int32_t code = zkl_prepare_acl(p, request->acl, 0, &txn.acl);
    if (code != 0) return code;
    struct zkl_tree *tree = &p->server->tree;
    struct zkl_overlay_entry *node = zkl_prepare_take(p, request->path);
    if (node == NULL) return ZKL_PREPARE_NOMEM;
    struct zkl_record *record = &node->record;
    if (!record->exists) return ZKL_CODE_NONODE;
    if (!zkl_prepare_allowed(p, record->acl, ZKL_ADMIN)) return ZKL_CODE_NOAUTH;
    code = check_version(request->version, record->stat.aversion);
    if (code != 0) return code;
    const struct zkl_growth growth = { .size = zkl_acls_needed(tree->acls, txn.acl, record->acl) };
    if (!zkl_memory_admits_data(p->server, p->session, growth)) {
        return ZKL_CODE_QUOTAEXCEEDED;
    }
    if (!zkl_tree_reserve_set_acl(tree, txn.acl, &change->reserved)) return ZKL_PREPARE_NOMEM;
    record->acl = change->reserved.acl;
    record->stat.aversion = zkl_next_version(record->stat.aversion);
    txn.version = record->stat.aversion;
    return zkl_prepare_write(p, &txn);
}

/* The record holds the version behind the one that was found, as a setData's does. */
static int32_t prepare_check(struct zkl_preparing *p, const struct zkl_request *request)
{
    if (p->session->closing) return ZKL_CODE_SESSIONEXPIRED;
    if (zkl_path_check(request->path, false) != NULL) return ZKL_CODE_BADARGUMENTS;
    struct zkl_record record;
    zkl_overlay_look(p->server->prep.overlay, &p->server->tree, request->path, &record);
    if (!record.exists) return ZKL_CODE_NONODE;
    if (!zkl_prepare_allowed(p, record.acl, ZKL_READ)) return ZKL_CODE_NOAUTH;
    int32_t code = check_version(request->version, record.stat.version);
    if (code != 0) return code;
    if (record.stat.ephemeral_owner == p->session->id) p->is_fenced = true;
    const struct zkl_txn txn = { .type = ZKL_OP_CHECK,
                                 .path = request->path,
                                 .version = zkl_next_version(record.stat.version) };
    return zkl_prepare_write(p, &txn);
}

int32_t zkl_prepare_operation(struct zkl_preparing *p, const struct zkl_request *request,
                              struct zkl_change *change)
{
    switch (request->op) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL:
        return zkl_prepare_create(p, request, change);
    case ZKL_OP_DELETE:
        return prepare_delete(p, request);
    case ZKL_OP_SET_DATA:
        return prepare_set_data(p, request, change);
    case ZKL_OP_SET_ACL:
        return prepare_set_acl(p, request, change);
    default:
        ZKL_ASSERT(request->op == ZKL_OP_CHECK && p->in_multi);
        return prepare_check(p, request);
    }
}
