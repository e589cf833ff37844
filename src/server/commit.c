/* The way of a transaction: from prep or a leader to the log, from there into the tree (effects.c),
 * and then to those who wait for it. */
#include "base/memory.h"
#include "server/connections/replies.h"
#include "server/requests/reads.h"
#include "server/requests/requests.h"

enum {
    DIGEST_INTERVAL = 128,
    COMMITS_US = 5000, /* of each turn */
    BACKLOG_SIZE_MAX = 128 * 1024 * 1024
};

bool zkl_server_next_txn(struct zkl_server *server, struct zkl_logged *logged)
{
    struct zkl_proposal *proposal = server->prep.unshown;
    if (proposal == NULL || server->failed) return false;
    proposal->shown = true;
    server->prep.unshown = proposal->link.next == &server->prep.proposals
                               ? NULL
                               : ZKL_LIST_ELEMENT(proposal->link.next, struct zkl_proposal, link);
    *logged = (struct zkl_logged) {
        .zxid = proposal->header.zxid,
        .payload = { proposal->payload, proposal->payload_size },
    };
    return true;
}

/* What `hash` prints. */
static void note_digest(struct zkl_server *server)
{
    if (server->zxid % DIGEST_INTERVAL != 0) return;
    server->digests[server->digest_count++ % ZKL_DIGESTS_KEPT] = (struct zkl_digest_point) {
        server->zxid, server->tree.digest
    };
}

/* Also when who asked has gone: maybe it went because this took so long. */
static void note_slow(struct zkl_server *server, const struct zkl_proposal *proposal,
                      int64_t took_ms)
{
    struct zkl_slice path = { NULL, 0 };
    if (proposal->change_count > 0) path = proposal->changes[0].txn.path;
    zkl_slow_note(server, proposal->header.session_id, zkl_operation_of(proposal->op)->name, path,
                  took_ms);
}

static void answer(struct zkl_server *server, struct zkl_proposal *proposal)
{
    struct zkl_connection *connection = proposal->connection;
    if (proposal->learned && connection == NULL) return; /* nobody has asked here */
    int64_t session_id = proposal->header.session_id;
    int64_t took_ms = server->clock.now_ms - proposal->asked_ms;
    bool is_new = proposal->header.type == ZKL_OP_CREATE_SESSION;
    if (is_new) {
        zkl_news(server, ZKL_NEWS_SESSION_NEW, connection, session_id,
                 proposal->changes[0].txn.timeout_ms, NULL);
    }
    if (server->serving) note_slow(server, proposal, took_ms);
    if (connection == NULL) return;
    zkl_list_remove(&proposal->on_connection);
    proposal->connection = NULL;
    zkl_connection_answered(connection);
    zkl_reply_timed(connection, &server->tally.updates, took_ms);
    if (is_new) {
        zkl_handshake_session_made(connection, proposal->session);
    } else if (zkl_moves_rejected(proposal) || proposal->op == ZKL_OP_CREATE_SESSION) {
        zkl_connection_end(connection,
                           ZKL_CLOSE_AFTER_OUTPUT); /* it has moved, or gets no session */
    } else {
        zkl_order_answer(connection, proposal);
    }
}

/* A session is about to be removed: who was attached, and who waits to be. */
struct parting {
    struct zkl_connection *connection;
    struct zkl_list waiters;
    int64_t session_id;
    bool asked, expired;
    bool told; /* not of one that had nobody here, where another server ends sessions */
};

static void part(struct zkl_server *server, const struct zkl_proposal *proposal,
                 struct parting *parting)
{
    int64_t id = proposal->header.session_id;
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, id);
    bool asked = proposal->connection != NULL;
    *parting = (struct parting) {
        .session_id = id,
        .asked = asked,
        .expired = !asked && proposal->xid == 0,
    };
    zkl_list_init(&parting->waiters);
    ZKL_ASSERT(session != NULL || proposal->learned);
    if (session == NULL) return;
    zkl_proposals_disown(session);
    zkl_list_join(&parting->waiters, &session->close_waiters);
    parting->connection = session->connection;
    /* Between roles, the transaction may never be committed. */
    parting->told = server->serving && (!proposal->learned || session->connection != NULL);
    session->connection = NULL;
    if (parting->connection != NULL) parting->connection->session = NULL;
}

/* The connection that asked has its answer and ends behind it; one that did not ask ends with
 * what it has. */
static void after_parting(struct zkl_server *server, struct parting *parting)
{
    struct zkl_connection *connection = parting->connection;
    if (parting->told) {
        zkl_news(server, parting->expired ? ZKL_NEWS_SESSION_EXPIRED : ZKL_NEWS_SESSION_CLOSED,
                 connection, parting->session_id, 0, NULL);
        if (parting->expired) server->tally.expired++;
    }
    if (connection != NULL && !parting->asked) {
        zkl_connection_end(connection, ZKL_CLOSE_AFTER_OUTPUT);
    }
    while (!zkl_list_empty(&parting->waiters)) {
        connection = ZKL_LIST_ELEMENT(parting->waiters.next, struct zkl_connection, waiting);
        zkl_list_remove(&connection->waiting);
        zkl_handshake_session_gone(connection);
    }
}

/* While nobody is served the tree may still be that of a fuzzy snapshot: that is no contradiction. */
static void compare(struct zkl_server *server, const struct zkl_proposal *proposal)
{
    int64_t zxid = proposal->header.zxid;
    if (!zkl_digest_is_comparable(proposal)) return;
    /* A snapshot without a digest exempts the log from the comparison, but not a leader's DIFF. */
    if (server->fuzzy_zxid == INT64_MAX) server->fuzzy_zxid = 0;
    if (zkl_digest_compare(server, proposal) != ZKL_OK) {
        server->settled = false;
        server->in_doubt = true;
    }
    bool differs = server->serving && server->in_doubt;
    if (differs) server->contradictions++;
    if (differs && !server->contradicted) {
        zkl_news(server, ZKL_NEWS_DIGEST, NULL, 0, server->zxid, NULL);
    }
    server->contradicted = differs;
    /* Recorded with digests disabled too, so that the log can be replayed with them enabled. */
    bool agrees = server->agreed_zxid == zxid;
    if (agrees || server->in_doubt || server->options.ignores_digests) {
        zkl_mismatches_note(server, zxid, !agrees);
    }
}

static void commit(struct zkl_server *server, struct zkl_proposal *proposal)
{
    bool closes = proposal->header.type == ZKL_OP_CLOSE_SESSION;
    struct parting parting;
    struct zkl_list waiters;
    ZKL_ASSERT(proposal->shown);
    if (server->forwards.count > 0) zkl_forward_claim(server, proposal);
    zkl_moves_note(server, proposal);
    zkl_quorum_note_commit(server, &proposal->header);
    if (closes) part(server, proposal, &parting);
    zkl_apply(server, proposal);
    if (proposal->turn != 0) server->turn = proposal->turn;
    if (proposal->learned) {
        compare(server, proposal);
    } else if (server->options.history_max > 0) { /* as leader */
        zkl_mismatches_note(server, proposal->header.zxid, false);
    }
    note_digest(server);
    if (proposal->audit != NULL) zkl_audit_applied(server, proposal);
    answer(server, proposal);
    zkl_list_init(&waiters);
    zkl_list_join(&waiters, &proposal->waiters);
    zkl_prep_done(server, proposal);
    if (closes) after_parting(server, &parting);
    zkl_order_resume_all(&waiters);
    if (server->forwards.count > 0) zkl_forward_caught_up(server);
}

/* A large batch has left the processor's caches since it was prepared. Prefetches the proposal
 * after the next, and what the next one points to. */
static void prefetch_following(const struct zkl_server *server, const struct zkl_proposal *proposal)
{
    const struct zkl_list *end = &server->prep.proposals;
    if (proposal->link.next == end) return;
    const struct zkl_proposal *next = ZKL_LIST_ELEMENT(proposal->link.next,
                                                       const struct zkl_proposal, link);
    if (next->link.next != end) {
        zkl_prefetch_block(ZKL_LIST_ELEMENT(next->link.next, const struct zkl_proposal, link),
                           sizeof *next);
    }
    zkl_prefetch(next->single.txn.path.base);
    zkl_prefetch_block(next->single.reserved.node, sizeof(struct zkl_node));
    zkl_prefetch(next->single.reserved.parent_extra);
    zkl_prefetch(next->overlay.next);
}

/* A bucket of a large tree is in no cache either, and a create needs it only at its end. */
static void prefetch_bucket(const struct zkl_server *server, const struct zkl_proposal *proposal)
{
    const struct zkl_node *node = proposal->single.reserved.node;
    if (node != NULL) zkl_map_prefetch(&server->tree.nodes, node->entry.hash);
}

/* An election needs the whole log in the tree, and a leader that hands off after a reconfig has only a
 * moment left to reply. */
static bool has_time_to_commit(const struct zkl_server *server)
{
    return !server->serving || server->prep.reconfig_count > 0 ||
           !zkl_budget_is_spent(&server->work, &server->commit_budget, COMMITS_US);
}

static void reclaim_memory(struct zkl_server *server)
{
    if (!server->compaction.is_running) server->compaction_ms = server->clock.now_ms + 1;
    zkl_compaction_check(&server->compaction, &server->tree);
    if (server->prep.count > 0) return; /* proposals have reserved room in the maps */
    zkl_map_shrink(&server->tree.nodes);
    zkl_map_shrink(&server->tree.owners);
    zkl_map_shrink(&server->sessions.map);
}

void zkl_server_committed(struct zkl_server *server, int64_t zxid, struct zkl_clock clock)
{
    server->clock = clock;
    if (server->failed) return;
    if (zxid < server->backlog_zxid) zxid = server->backlog_zxid;
    server->backlog_zxid = 0;
    zkl_budget_begin(&server->work, &server->commit_budget);
    while (!zkl_list_empty(&server->prep.proposals)) {
        struct zkl_proposal *proposal =
            ZKL_LIST_ELEMENT(server->prep.proposals.next, struct zkl_proposal, link);
        if (proposal->header.zxid > zxid) break;
        if (!has_time_to_commit(server)) {
            server->backlog_zxid = zxid;
            break;
        }
        zkl_work_step(&server->work, proposal->payload_size);
        prefetch_bucket(server, proposal);
        prefetch_following(server, proposal);
        commit(server, proposal);
    }
    reclaim_memory(server);
    zkl_budget_end(&server->work, &server->commit_budget);
    if (server->opening) server->opening = server->zxid < server->prep.zxid_first;
    zkl_hold_release(server);
    if (!zkl_list_empty(&server->early)) zkl_intake_early(server);
    zkl_intake_wake(server);
}

/* The limit is high, because the leader's confirmations of leases wait behind what is not taken. */
bool zkl_server_is_backlogged(const struct zkl_server *server)
{
    return server->backlog_zxid != 0 &&
           (zkl_prep_bytes(&server->prep) > BACKLOG_SIZE_MAX || zkl_memory_is_short(server));
}

void zkl_server_log_failed(struct zkl_server *server)
{
    server->failed = true;
    server->backlog_zxid = 0;
    zkl_connection_end_all(server);
}
