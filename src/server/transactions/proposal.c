/* A proposal from its beginning to its end, whoever has judged it: its turn, its places among those
 * of a session and of a connection, and the list in which it waits to be committed. */
#include "base/memory.h"
#include "server/transactions/prepare.h"

void zkl_proposal_init_lists(struct zkl_proposal *proposal)
{
    zkl_list_init(&proposal->link);
    zkl_list_init(&proposal->on_session);
    zkl_list_init(&proposal->on_connection);
    zkl_list_init(&proposal->waiters);
    zkl_list_init(&proposal->overlay);
}

void zkl_proposal_init(struct zkl_proposal *proposal, struct zkl_server *server,
                       const struct zkl_asker *asker, int32_t op)
{
    *proposal = (struct zkl_proposal) {
        .header.session_id = asker->session != NULL ? asker->session->id : 0,
        .header.cxid = asker->xid,
        .header.type = op,
        .op = op,
        .asker = asker->session,
        .connection = asker->connection,
        .xid = asker->xid,
        .asked_ms = server->clock.now_ms,
    };
    zkl_proposal_init_lists(proposal);
    proposal->changes = &proposal->single;
}

void zkl_proposal_join(struct zkl_prep *prep, struct zkl_proposal *proposal)
{
    struct zkl_server_session *asker = proposal->asker;
    proposal->turn = ++prep->turn;
    if (proposal->connection != NULL) {
        zkl_list_push(&proposal->connection->proposals, &proposal->on_connection);
    }
    if (asker == NULL) return;
    if (asker->prepared_count++ == 0) zkl_list_init(&asker->prepared);
    zkl_list_push(&asker->prepared, &proposal->on_session);
}

void zkl_proposal_leave(struct zkl_proposal *proposal)
{
    zkl_list_remove(&proposal->on_connection);
    zkl_list_remove(&proposal->on_session);
    if (proposal->asker != NULL) proposal->asker->prepared_count--;
    proposal->connection = NULL;
    proposal->asker = NULL;
}

void zkl_proposals_disown(struct zkl_server_session *session)
{
    for (; session->prepared_count > 0; session->prepared_count--) {
        struct zkl_proposal *proposal = ZKL_LIST_ELEMENT(session->prepared.next,
                                                         struct zkl_proposal, on_session);
        zkl_list_remove(&proposal->on_session);
        proposal->asker = NULL;
    }
}

/* --- on the way to the log and the tree ------------------------------------------ */

void zkl_proposal_free(struct zkl_server *server, struct zkl_proposal *proposal)
{
    zkl_prepare_drop(server, proposal);
    struct zkl_audit_note *audit = proposal->audit;
    if (audit != NULL) zkl_release(&server->allocator, audit, sizeof *audit + audit->size);
    /* A learner takes no spares, so it keeps none. */
    zkl_spares_give_back(&server->prep.spares, &server->allocator, proposal,
                         proposal->learned ? 0 : ZKL_SPARES_BYTES_MAX);
}

/* A multi of many small operations takes far more than its payload. */
static size_t held_bytes(const struct zkl_proposal *proposal)
{
    size_t changes = proposal->changes != &proposal->single ? proposal->change_count : 0;
    return sizeof *proposal + proposal->payload_capacity + changes * sizeof proposal->changes[0];
}

/* The youngest, on its way to the log. There is room for it in the history. */
void zkl_proposal_log(struct zkl_server *server, struct zkl_proposal *proposal)
{
    struct zkl_prep *prep = &server->prep;
    zkl_history_add(&server->history, proposal->header.zxid,
                    (struct zkl_slice) { proposal->payload, proposal->payload_size });
    zkl_list_push(&prep->proposals, &proposal->link);
    if (prep->unshown == NULL) prep->unshown = proposal;
    prep->count++;
    if (proposal->header.type == ZKL_OP_RECONFIG) prep->reconfig_count++;
    prep->bytes += held_bytes(proposal);
    if (proposal->header.type == ZKL_OP_DELETE_CONTAINER) prep->reap_bytes += held_bytes(proposal);
    prep->zxid = proposal->header.zxid;
}

/* Out of list and overlay, and its memory is free. */
static void take_off(struct zkl_server *server, struct zkl_proposal *proposal)
{
    struct zkl_prep *prep = &server->prep;
    zkl_list_remove(&proposal->link);
    if (proposal->delays_sync) prep->sync_count--;
    zkl_proposal_leave(proposal);
    prep->count--;
    if (proposal->header.type == ZKL_OP_RECONFIG) prep->reconfig_count--;
    prep->bytes -= held_bytes(proposal);
    if (proposal->header.type == ZKL_OP_DELETE_CONTAINER) prep->reap_bytes -= held_bytes(proposal);
    prep->events -= proposal->events;
    zkl_overlay_drop(prep->overlay, &proposal->overlay);
    zkl_proposal_free(server, proposal);
}

/* --- those that never were ------------------------------------------------------- */

/* The youngest has never been. */
static void forget_last(struct zkl_server *server)
{
    struct zkl_prep *prep = &server->prep;
    struct zkl_proposal *proposal = ZKL_LIST_ELEMENT(prep->proposals.previous, struct zkl_proposal,
                                                     link);
    if (proposal == prep->unshown) prep->unshown = NULL;
    if (proposal->session != NULL) {
        zkl_sessions_release(&server->sessions, proposal->session);
        proposal->session = NULL;
        prep->sessions_ahead--;
    }
    if (proposal->op == ZKL_OP_CLOSE_SESSION && proposal->asker != NULL) {
        proposal->asker->closing = false;
    }
    take_off(server, proposal);
}

void zkl_prep_forget(struct zkl_server *server)
{
    while (!zkl_list_empty(&server->prep.proposals)) forget_last(server);
}

void zkl_prep_forget_unshown(struct zkl_server *server)
{
    struct zkl_prep *prep = &server->prep;
    while (prep->unshown != NULL) forget_last(server);
    prep->zxid_max = INT64_MAX;
    prep->zxid = server->zxid;
    prep->digest = server->tree.digest;
    if (zkl_list_empty(&prep->proposals)) return;
    const struct zkl_proposal *last = ZKL_LIST_ELEMENT(prep->proposals.previous,
                                                       struct zkl_proposal, link);
    prep->zxid = last->header.zxid;
    prep->digest = last->digest;
}

void zkl_prep_done(struct zkl_server *server, struct zkl_proposal *proposal)
{
    struct zkl_prep *prep = &server->prep;
    ZKL_ASSERT(prep->proposals.next == &proposal->link);
    ZKL_ASSERT(prep->unshown != proposal && zkl_list_empty(&proposal->waiters));
    if (proposal->session != NULL) prep->sessions_ahead--;
    take_off(server, proposal);
}
