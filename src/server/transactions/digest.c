/* Whether the tree is what the digests of the log say, while the log is replayed.
 *
 * A tree that has agreed with a digest once is exact, and each digest behind has to agree, too.
 * Apache's own are wrong in places, which it only warns of when it loads them (3.8.0, tried):
 *
 * - Whether a node is a container, an ephemeral or neither is taken from the request's flags for
 *   the digest, and from its operation for the record: they differ for a create with the flag of
 *   a container, and for a createContainer without it.
 * - A parent's counter of children that runs over is not taken over by the tree, since it does
 *   not grow, and is by the digest.
 * - A multi over which Apache fails, as one that creates nodes with a time to live by the wrong
 *   operation, changes nothing, but its digest has what its parts before that would have changed.
 * - What is prepared before such a write is applied goes on from its digest.
 *
 * The record and the tree say all that these wrong digests are made of, so that exactly those are
 * accepted. Behind one the tree is looked at as before the first: a digest that disagrees is
 * noted, until one agrees or the log ends. */
#include "server/state.h"
#include "server/tree/node.h"

/* By how much the tree's digest were another, if the node were as `other` says. */
static uint64_t difference_if(const struct zkl_node *node, const struct zkl_stat *other)
{
    return node->outside ? 0 : zkl_digest_end(node->crc, other) - zkl_node_digest(node);
}

static uint64_t if_owned(const struct zkl_node *node, int64_t owner)
{
    struct zkl_stat stat;
    zkl_node_persisted(node, &stat);
    stat.ephemeral_owner = owner;
    return difference_if(node, &stat);
}

static uint64_t if_counted(const struct zkl_node *parent, int32_t cversion, int64_t zxid)
{
    struct zkl_stat stat;
    zkl_node_persisted(parent, &stat);
    if (cversion >= stat.cversion) return 0; /* it has not run over */
    stat.cversion = cversion;
    stat.pzxid = zxid;
    return difference_if(parent, &stat);
}

/* Whether Apache's digest behind this create is off by `difference`, which is not 0. */
static bool create_explains(const struct zkl_server *server, const struct zkl_txn_header *header,
                            const struct zkl_txn *txn, uint64_t difference)
{
    const struct zkl_node *node = zkl_tree_find(&server->tree, txn->path);
    if (node == NULL || node->parent == NULL) return false;
    uint64_t counted = if_counted(node->parent, txn->parent_cversion, header->zxid);
    if (difference == counted) return true;
    if (txn->type == ZKL_OP_CREATE_CONTAINER) {
        return difference == counted + if_owned(node, 0) ||
               difference == counted + if_owned(node, header->session_id);
    }
    return txn->type != ZKL_OP_CREATE_TTL && !txn->ephemeral &&
           difference == counted + if_owned(node, ZKL_OWNER_CONTAINER);
}

static bool explains(const struct zkl_server *server, const struct zkl_proposal *proposal,
                     uint64_t difference)
{
    if (proposal->change_count == 0) return true; /* an error */
    for (size_t i = 0; i < proposal->change_count; i++) {
        const struct zkl_txn *txn = &proposal->changes[i].txn;
        if (!zkl_txn_creates(txn->type)) continue;
        if (create_explains(server, &proposal->header, txn, difference)) return true;
    }
    return false;
}

static void tell_missing(struct zkl_server *server)
{
    if (server->missing_zxid == 0) return;
    zkl_why_text(server, "zxid ");
    zkl_why_hex(server, (uint64_t)server->missing_zxid);
    zkl_why_text(server, " is missing, and ");
}

void zkl_server_replay_without(struct zkl_server *server, int64_t zxid)
{
    if (server->missing_zxid == 0) server->missing_zxid = server->zxid + 1;
    server->zxid = zxid;
    zkl_why_start(server, "");
    tell_missing(server);
    zkl_why_text(server, "there is no digest to verify the data without it");
    server->settled = false;
    server->in_doubt = true;
}

static int disagrees(struct zkl_server *server, int64_t zxid, uint64_t digest)
{
    int status = zkl_why_start(server, "");
    tell_missing(server);
    zkl_why_text(server, "the data does not match its digest at zxid ");
    zkl_why_hex(server, (uint64_t)zxid);
    zkl_why_text(server, ": ");
    zkl_why_hex(server, server->tree.digest);
    zkl_why_text(server, " instead of ");
    zkl_why_hex(server, digest);
    if (server->settled) return status;
    server->in_doubt = true;
    return ZKL_OK;
}

uint64_t zkl_digest_difference(struct zkl_server *server, uint64_t digest)
{
    const struct zkl_tree *tree = &server->tree;
    uint64_t difference = digest - tree->digest;
    if (tree->ascii_difference == 0) return difference;
    if (difference == 0 || difference == tree->ascii_difference) {
        server->ascii_digests = difference != 0;
    }
    return server->ascii_digests ? difference - tree->ascii_difference : difference;
}

/* `logged`: the digest came with the proposal. */
static int compare(struct zkl_server *server, const struct zkl_proposal *proposal, bool logged,
                   uint64_t digest)
{
    uint64_t difference = zkl_digest_difference(server, digest);
    if (difference == 0) {
        server->settled = true;
        server->in_doubt = false;
        server->drift = 0;
        server->missing_zxid = 0;
        return ZKL_OK;
    }
    /* On replay: this server has already applied the transaction, and seen the mismatch then. */
    if (logged && proposal == &server->prep.replayed &&
        zkl_mismatches_cover(server, proposal->header.zxid)) {
        return ZKL_OK;
    }
    /* What is off as Apache's own are proves nothing about a change that may be missing. */
    bool proves = logged && server->missing_zxid == 0;
    if (!proves || (difference != server->drift && !explains(server, proposal, difference) &&
                    !explains(server, proposal, difference - server->drift))) {
        return disagrees(server, proposal->header.zxid, digest);
    }
    server->settled = server->in_doubt = false;
    server->drift = difference;
    return ZKL_OK;
}

/* Also where digests are not enforced: a recorded mismatch is resolved there in the same way. */
static void track(struct zkl_server *server, const struct zkl_proposal *proposal)
{
    int64_t zxid = proposal->header.zxid;
    if (zkl_digest_difference(server, proposal->logged.digest) == 0) {
        server->agreed_zxid = zxid;
    } else if (proposal == &server->prep.replayed && zkl_mismatches_cover(server, zxid)) {
        server->mismatch_zxid = zxid;
    }
}

bool zkl_digest_is_comparable(const struct zkl_proposal *proposal)
{
    return proposal->logged.present && proposal->logged.version == ZKL_TXN_DIGEST_VERSION;
}

int zkl_digest_compare(struct zkl_server *server, const struct zkl_proposal *proposal)
{
    const struct zkl_txn_digest *logged = &proposal->logged;
    int64_t zxid = proposal->header.zxid;
    if (zkl_digest_is_comparable(proposal)) track(server, proposal);
    if (server->options.ignores_digests || zxid < server->fuzzy_zxid) return ZKL_OK;
    bool fuzzy = zxid == server->fuzzy_zxid;
    server->fuzzy_zxid = 0;
    if (fuzzy) return compare(server, proposal, false, server->fuzzy_digest);
    if (!zkl_digest_is_comparable(proposal)) return ZKL_OK;
    return compare(server, proposal, true, logged->digest);
}
