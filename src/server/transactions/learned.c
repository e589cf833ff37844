/* A transaction that was judged elsewhere: by a leader, or before it came into the log. From its
 * payload to a proposal, with all memory that its effects may need.
 *
 * Bytes that make no sense are refused here, all of them before anything has changed. */
#include <string.h>

#include "base/memory.h"
#include "server/transactions/prepare.h"

/* --- whether it can be true -------------------------------------------------------- */

static int corrupt(struct zkl_server *server, const char *what, int64_t zxid)
{
    zkl_why_start(server, what);
    zkl_why_text(server, " at zxid ");
    return zkl_why_hex(server, (uint64_t)zxid);
}

/* Every epoch begins with 1. A log may have lost that all the same, as Apache's do: what it still
 * has is better than nothing. A leader sends all. */
static bool follows(const struct zkl_source *source, int64_t zxid)
{
    int64_t last = source->last_zxid;
    if (zxid == last + 1) return true;
    return zxid >> 32 != last >> 32 && (source->is_log || (zxid & UINT32_MAX) == 1);
}

static int check_follows(struct zkl_server *server, const struct zkl_source *source, int64_t zxid)
{
    int64_t last_zxid = source->last_zxid;
    if (follows(source, zxid)) return ZKL_OK;
    corrupt(server, "transactions are missing after the one", last_zxid);
    zkl_why_text(server, ": the next one has zxid ");
    return zkl_why_hex(server, (uint64_t)zxid);
}

static int check_create(struct zkl_server *server, const struct zkl_txn *txn)
{
    bool has_ttl = txn->type == ZKL_OP_CREATE_TTL;
    if (!zkl_path_is_below(txn->path)) {
        zkl_why_start(server, "a transaction creates a node with the invalid path ");
    } else if (has_ttl && (txn->ttl_ms <= 0 || txn->ttl_ms > ZKL_TTL_MS_MAX)) {
        zkl_why_start(server, "a transaction sets an invalid TTL on ");
    } else {
        return ZKL_OK;
    }
    return zkl_why_slice(server, txn->path);
}

static int check_path(struct zkl_server *server, const struct zkl_txn *txn)
{
    if (zkl_txn_creates(txn->type)) return check_create(server, txn);
    bool deletes = txn->type == ZKL_OP_DELETE || txn->type == ZKL_OP_DELETE_CONTAINER;
    bool deletes_root = deletes && zkl_is_root(txn->path);
    struct zkl_vector paths = txn->paths;
    struct zkl_slice path;
    while (paths.count > 0 && zkl_vector_next_string(&paths, &path)) {
        if (zkl_is_root(path)) deletes_root = true;
    }
    return deletes_root ? zkl_why_start(server, "a transaction deletes the root") : ZKL_OK;
}

/* --- what its effects need --------------------------------------------------------- */

static bool reserve_create(struct zkl_server *server, struct zkl_proposal *proposal,
                           struct zkl_change *change)
{
    struct zkl_prep *prep = &server->prep;
    const struct zkl_txn *txn = &change->txn;
    if (zkl_prepare_scratch(server, txn->path.size) != 0) return false;
    if (!zkl_tree_reserve_create(&server->tree, txn->path, txn->data, txn->acl,
                                 zkl_txn_owner(txn, proposal->header.session_id),
                                 prep->creates_ahead, &change->reserved)) {
        return false;
    }
    prep->creates_ahead++;
    proposal->create_count++;
    return true;
}

static bool reserve_session(struct zkl_server *server, struct zkl_proposal *proposal)
{
    struct zkl_prep *prep = &server->prep;
    proposal->session = zkl_sessions_reserve(&server->sessions, prep->sessions_ahead);
    if (proposal->session == NULL) return false;
    prep->sessions_ahead++;
    return true;
}

static bool reserve(struct zkl_server *server, struct zkl_proposal *proposal,
                    struct zkl_change *change)
{
    const struct zkl_txn *txn = &change->txn;
    switch (txn->type) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL:
        return reserve_create(server, proposal, change);
    case ZKL_OP_SET_DATA:
    case ZKL_OP_RECONFIG:
        return zkl_tree_reserve_set_data(&server->tree, txn->path, txn->data, &change->reserved);
    case ZKL_OP_SET_ACL:
        return zkl_tree_reserve_set_acl(&server->tree, txn->acl, &change->reserved);
    case ZKL_OP_CREATE_SESSION:
        return reserve_session(server, proposal);
    default:
        return true;
    }
}

/* --- its changes -------------------------------------------------------------------- */

/* One that has failed is kept as it is: none of its changes happen. */
static int take_parts(struct zkl_server *server, struct zkl_proposal *proposal,
                      struct zkl_vector parts)
{
    size_t count = (size_t)parts.count;
    proposal->change_count = 0;
    if (count == 0) return ZKL_OK;
    size_t size = count * sizeof proposal->changes[0];
    struct zkl_change *changes = zkl_allocate(&server->allocator, size);
    if (changes == NULL) return ZKL_E_NOMEM;
    memset(changes, 0, size);
    proposal->changes = changes;
    proposal->change_count = proposal->failed_index = count;
    for (size_t i = 0; zkl_txn_next_part(&parts, &changes[i].txn); i++) {
        const struct zkl_txn *txn = &changes[i].txn;
        changes[i].answer = txn->type == ZKL_OP_DELETE_CONTAINER ? ZKL_OP_DELETE : txn->type;
        if (txn->type != ZKL_OP_ERROR || proposal->failed_code != 0) continue;
        /* Apache's servers log an error without a code for each part before the one that failed. */
        proposal->failed_index = i;
        proposal->failed_code = txn->code;
    }
    return ZKL_OK;
}

/* Its record is in `single`. */
static int take_changes(struct zkl_server *server, struct zkl_proposal *proposal)
{
    const struct zkl_txn *txn = &proposal->single.txn;
    proposal->learned = true;
    proposal->session = NULL;
    proposal->failed_code = 0;
    proposal->changes = &proposal->single;
    if (txn->type == ZKL_OP_MULTI) return take_parts(server, proposal, txn->parts);
    proposal->code = txn->code;
    if (txn->type != ZKL_OP_ERROR) proposal->change_count = proposal->failed_index = 1;
    return ZKL_OK;
}

static int prepare(struct zkl_server *server, struct zkl_proposal *proposal)
{
    if (proposal->failed_index < proposal->change_count) return ZKL_OK;
    for (size_t i = 0; i < proposal->change_count; i++) {
        int status = check_path(server, &proposal->changes[i].txn);
        if (status != ZKL_OK) return status;
    }
    for (size_t i = 0; i < proposal->change_count; i++) {
        if (!reserve(server, proposal, &proposal->changes[i])) return ZKL_E_NOMEM;
    }
    return ZKL_OK;
}

int zkl_learned_read(struct zkl_server *server, const struct zkl_source *source,
                     struct zkl_slice payload, struct zkl_proposal *proposal, bool *skipped)
{
    struct zkl_reader reader = { payload.base, payload.base + payload.size, false };
    *skipped = false;
    struct zkl_txn_header *header = &proposal->header;
    zkl_txn_header_read(&reader, header);
    if (reader.failed) return zkl_why_start(server, "an entry is too short for its header");
    *skipped = header->zxid <= source->last_zxid;
    if (*skipped) return ZKL_OK;
    int status = check_follows(server, source, header->zxid);
    if (status != ZKL_OK) return status;
    zkl_txn_read(&reader, header->type, &proposal->single.txn);
    zkl_txn_digest_read(&reader, &proposal->logged);
    if (reader.failed) return corrupt(server, "unknown transaction type or format", header->zxid);
    status = take_changes(server, proposal);
    if (status == ZKL_OK) status = prepare(server, proposal);
    if (status != ZKL_OK) zkl_prepare_drop(server, proposal);
    return status;
}
