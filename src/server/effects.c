/* What a transaction does to the tree and the session table, and what watches and quotas hear of
 * it: one set of effects for what was prepared here, for what a leader has decided, and for the log
 * at a start.
 *
 * Nothing here can fail or is judged again: whoever has made the proposal has reserved what it
 * needs. Where the tree disagrees with prep, the mistake is ours and is asserted. What was learned
 * may meet its own effect: a snapshot of Apache's is fuzzy, taken while transactions went on. What
 * is there or gone already is passed over then; only counters of the parent are raised. */
#include "server/connections/replies.h"
#include "server/transactions/ttl.h"
#include "server/transactions/usage.h"

struct effects {
    struct zkl_server *server;
    struct zkl_proposal *proposal;
    int64_t zxid;
    bool learned;
    bool told; /* somebody is served. Before that there are no watches, and usage is counted as a
                  whole when it begins */
};

/* NULL: it is gone already. */
static struct zkl_node *find(const struct effects *effects, struct zkl_slice path)
{
    struct zkl_node *node = zkl_tree_find(&effects->server->tree, path);
    ZKL_ASSERT(node != NULL || effects->learned);
    return node;
}

/* A parent's path as watches know it: of a child of the root, "/". */
static void tell(const struct effects *effects, int32_t event, struct zkl_slice path, uint32_t acl,
                 const struct zkl_node *parent)
{
    struct zkl_server *server = effects->server;
    zkl_work_step(&server->work, path.size);
    zkl_reply_event(server, event, path, acl, effects->zxid);
    if (parent == NULL) return;
    zkl_reply_event(server, ZKL_WATCH_CHILDREN, zkl_path_parent(path), parent->acl, effects->zxid);
}

/* --- nodes ----------------------------------------------------------------------- */

/* The snapshot's table of access lists may have been written before the node got its own. */
static void create_again(const struct effects *effects, struct zkl_node *node,
                         struct zkl_change *change)
{
    struct zkl_tree *tree = &effects->server->tree;
    const struct zkl_txn *txn = &change->txn;
    zkl_tree_set_acl(tree, node, &change->reserved, node->aversion);
    if (txn->type != ZKL_OP_CREATE) return;
    zkl_tree_raise_parent(tree, node->parent, txn->parent_cversion, effects->zxid);
}

static void create(const struct effects *effects, struct zkl_change *change)
{
    struct zkl_server *server = effects->server;
    const struct zkl_txn_header *header = &effects->proposal->header;
    const struct zkl_txn *txn = &change->txn;
    struct zkl_node *parent = find(effects, zkl_path_parent(txn->path));
    if (parent == NULL) return;
    struct zkl_node *node = NULL;
    if (effects->learned) {
        node = zkl_tree_find_hashed(&server->tree, txn->path, change->reserved.node->entry.hash);
    }
    if (node != NULL) {
        create_again(effects, node, change);
        return;
    }
    node = zkl_tree_create(&server->tree, parent, &change->reserved,
                           zkl_txn_owner(txn, header->session_id), txn->parent_cversion,
                           header->zxid, header->time_ms);
    if (!effects->told) return;
    zkl_node_stat(node, &server->tree, &change->stat);
    tell(effects, ZKL_WATCH_CREATED, txn->path, node->acl, parent);
    zkl_usage_created(server, txn->path);
    zkl_usage_add(server, txn->path, 1, (int64_t)txn->data.size);
}

static void delete_leaf(const struct effects *effects, struct zkl_node *node, struct zkl_slice path)
{
    struct zkl_server *server = effects->server;
    struct zkl_tree *tree = &server->tree;
    if (!effects->told) {
        zkl_tree_delete(tree, node, effects->zxid);
        return;
    }
    struct zkl_node *parent = node->parent;
    int64_t size = node->data_size;
    uint32_t acl = node->acl; /* decides who may hear of the end of its node */
    if (acl != ZKL_ACL_OPEN) zkl_acls_hold(tree->acls, acl);
    zkl_tree_delete(tree, node, effects->zxid);
    tell(effects, ZKL_WATCH_DELETED, path, acl, parent);
    if (acl != ZKL_ACL_OPEN) zkl_acls_release(tree->acls, acl);
    zkl_usage_add(server, path, -1, -size);
}

/* In scratch, which has room for any path of the tree; none where nobody wants it. */
static struct zkl_slice path_of(const struct effects *effects, const struct zkl_node *node)
{
    const struct zkl_prep *prep = &effects->server->prep;
    if (!effects->told) return (struct zkl_slice) { NULL, 0 };
    size_t size = zkl_node_path(node, (char *)prep->scratch, prep->scratch_capacity);
    ZKL_ASSERT(size <= prep->scratch_capacity);
    return (struct zkl_slice) { prep->scratch, size };
}

/* In a fuzzy snapshot a node may have children that its deletion knew nothing of: their own
 * transactions are still to come. */
static void delete_below(const struct effects *effects, struct zkl_node *top)
{
    struct zkl_node *node = top;
    for (;;) {
        struct zkl_node *child = zkl_node_first_child(node);
        if (child != NULL) {
            node = child;
            continue;
        }
        if (node == top) return;
        struct zkl_node *parent = node->parent;
        delete_leaf(effects, node, path_of(effects, node));
        node = parent;
    }
}

static void delete (const struct effects *effects, struct zkl_slice path)
{
    struct zkl_tree *tree = &effects->server->tree;
    struct zkl_node *node = find(effects, path);
    if (node == NULL) {
        struct zkl_node *parent = zkl_tree_find(tree, zkl_path_parent(path));
        if (parent != NULL) zkl_tree_raise_parent(tree, parent, INT32_MIN, effects->zxid);
        return;
    }
    if (effects->learned) delete_below(effects, node);
    delete_leaf(effects, node, path);
}

static void set_data(const struct effects *effects, struct zkl_change *change)
{
    struct zkl_server *server = effects->server;
    const struct zkl_txn *txn = &change->txn;
    struct zkl_node *node = find(effects, txn->path);
    if (node == NULL) return;
    int64_t more = (int64_t)txn->data.size - (int64_t)node->data_size;
    zkl_tree_set_data(&server->tree, node, &change->reserved, txn->version, effects->zxid,
                      effects->proposal->header.time_ms);
    if (!effects->told) return;
    zkl_node_stat(node, &server->tree, &change->stat);
    tell(effects, ZKL_WATCH_CHANGED, txn->path, node->acl, NULL);
    zkl_usage_add(server, txn->path, 0, more);
}

static void set_acl(const struct effects *effects, struct zkl_change *change)
{
    struct zkl_tree *tree = &effects->server->tree;
    struct zkl_node *node = find(effects, change->txn.path);
    if (node == NULL) return;
    zkl_tree_set_acl(tree, node, &change->reserved, change->txn.version);
    if (effects->told) zkl_node_stat(node, tree, &change->stat);
}

/* --- sessions -------------------------------------------------------------------- */

static void create_session(const struct effects *effects, int32_t timeout_ms)
{
    struct zkl_sessions *sessions = &effects->server->sessions;
    struct zkl_proposal *proposal = effects->proposal;
    int64_t id = proposal->header.session_id;
    zkl_ttl_note_session(effects->server, id);
    /* Also where it was judged here: learners choose the ids of their clients. */
    struct zkl_server_session *session = zkl_sessions_find(sessions, id);
    if (session == NULL) {
        zkl_sessions_insert(sessions, proposal->session, id, timeout_ms,
                            effects->server->clock.now_ms);
        return;
    }
    session->timeout_ms = session->logged_timeout_ms = timeout_ms;
    zkl_sessions_release(sessions, proposal->session);
    proposal->session = session;
}

/* Releases up to 0.3 took a TTL for a session when extendedTypesEnabled was off, and logged its end.
 * The digests of such a log are without the nodes, also those that the record had no room for. */
static void delete_ttl_leaves(const struct effects *effects, int64_t owner)
{
    struct zkl_list *ttls = &effects->server->tree.ttls;
    for (struct zkl_list *link = ttls->next; link != ttls;) {
        struct zkl_node *node = zkl_owned_node(link);
        link = link->next;
        if (zkl_node_owner(node) != owner || zkl_node_first_child(node) != NULL) continue;
        delete_leaf(effects, node, path_of(effects, node));
    }
}

/* First those that the record names, then those it had no room for. */
static void close_session(const struct effects *effects, struct zkl_vector paths)
{
    struct zkl_server *server = effects->server;
    int64_t id = effects->proposal->header.session_id;
    struct zkl_slice path;
    bool audits = effects->told && zkl_audits(&server->options);
    while (zkl_vector_next_string(&paths, &path)) {
        delete (effects, path);
        if (audits) zkl_audit_ephemeral(server, id, path);
    }
    if (effects->learned && zkl_tree_owner_kind(&server->tree, id) == ZKL_OWNER_IS_TTL) {
        delete_ttl_leaves(effects, id);
    }
    struct zkl_owner *owner;
    while ((owner = zkl_tree_owner(&server->tree, id)) != NULL) {
        struct zkl_node *node = zkl_owned_node(owner->nodes.next);
        if (effects->learned) delete_below(effects, node);
        path = path_of(effects, node);
        if (audits) zkl_audit_ephemeral(server, id, path);
        delete_leaf(effects, node, path);
    }
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, id);
    ZKL_ASSERT(session != NULL || effects->learned);
    if (session != NULL) zkl_sessions_remove(&server->sessions, session);
}

/* --- a transaction --------------------------------------------------------------- */

static void change(const struct effects *effects, struct zkl_change *change)
{
    switch (change->txn.type) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL:
        create(effects, change);
        break;
    case ZKL_OP_DELETE:
    case ZKL_OP_DELETE_CONTAINER:
        delete (effects, change->txn.path);
        break;
    case ZKL_OP_SET_DATA:
    case ZKL_OP_RECONFIG:
        set_data(effects, change);
        break;
    case ZKL_OP_SET_ACL:
        set_acl(effects, change);
        break;
    case ZKL_OP_CREATE_SESSION:
        create_session(effects, change->txn.timeout_ms);
        break;
    case ZKL_OP_CLOSE_SESSION:
        close_session(effects, change->txn.paths);
        break;
    default:
        ZKL_ASSERT(change->txn.type == ZKL_OP_CHECK);
        break;
    }
}

void zkl_apply(struct zkl_server *server, struct zkl_proposal *proposal)
{
    const struct effects effects = {
        .server = server,
        .proposal = proposal,
        .zxid = proposal->header.zxid,
        .learned = proposal->learned,
        .told = server->serving || server->holds,
    };
    ZKL_ASSERT(server->zxid < effects.zxid);
    server->zxid = effects.zxid;
    bool failed = proposal->header.type == ZKL_OP_MULTI &&
                  proposal->failed_index < proposal->change_count;
    for (size_t i = 0; !failed && i < proposal->change_count; i++) {
        change(&effects, &proposal->changes[i]);
    }
    ZKL_ASSERT(effects.learned || server->tree.digest == proposal->digest);
}
