/* The order of answers.
 *
 * A write is answered when its proposal is applied. Everything else is answered at once unless
 * an earlier request of its session is not answered yet: then it is deferred until that one's
 * proposal is applied. A sync is deferred behind all proposals there are, at a learner behind the
 * leader's answer to it, at a leader also behind a quorum's confirmation. So answers leave in
 * the order of their requests, and nobody waits for another session's disk.
 *
 * A deferred read must run before its connection's next write is applied, even if the output is full
 * by then. So it reserves room for its reply (reply_size.c), and a connection that has no more room
 * is blocked until all its requests are answered. At a learner, a write is taken only if there is
 * also room for the margins of the reads before it.
 *
 * What is waited for has a turn, a number that grows, and turns are over in that order. Prep gives
 * one to each proposal. A learner gives one to what it forwards, long before there is a zxid. */
#include <string.h>

#include "base/memory.h"
#include "server/connections/replies.h"
#include "server/requests/reads.h"
#include "server/requests/requests.h"

static struct zkl_deferred *first_deferred(const struct zkl_connection *connection)
{
    if (zkl_list_empty(&connection->deferred)) return NULL;
    return ZKL_LIST_ELEMENT(connection->deferred.next, struct zkl_deferred, link);
}

static struct zkl_deferred *last_deferred(const struct zkl_connection *connection)
{
    if (zkl_list_empty(&connection->deferred)) return NULL;
    return ZKL_LIST_ELEMENT(connection->deferred.previous, struct zkl_deferred, link);
}

/* What an answer has to wait for. false: nothing. `after` NULL: that turn is over, but what was
 * deferred for it is not answered yet. */
struct turn {
    int64_t number;
    struct zkl_proposal *after;
};

/* In an ensemble, a sync has a turn of its own. */
static bool is_replicated(const struct zkl_server *server)
{
    return zkl_learns(server) || server->role == ZKL_LEADER;
}

static bool must_wait(const struct zkl_connection *connection, int32_t op, struct turn *turn)
{
    const struct zkl_server *server = connection->server;
    const struct zkl_deferred *last = last_deferred(connection);
    struct zkl_proposal *after = NULL;
    bool syncs = op == ZKL_OP_SYNC && !is_replicated(server);
    if (syncs && !zkl_list_empty(&server->prep.proposals)) {
        after = ZKL_LIST_ELEMENT(server->prep.proposals.previous, struct zkl_proposal, link);
    } else if (connection->session->prepared_count > 0) { /* by an earlier connection too */
        after = ZKL_LIST_ELEMENT(connection->session->prepared.previous, struct zkl_proposal,
                                 on_session);
    }
    if (after == NULL && last == NULL) return false;
    if (last != NULL && (after == NULL || last->after_turn >= after->turn)) {
        turn->number = last->after_turn;
        turn->after = last->after_turn > server->turn ? last->after : NULL;
    } else {
        turn->number = after->turn;
        turn->after = after;
    }
    return true;
}

/* To be looked at when the first deferred one's proposal is applied. */
static void wait_for_first(struct zkl_connection *connection)
{
    struct zkl_deferred *first = first_deferred(connection);
    if (first == NULL) return;
    if (first->after_turn <= connection->server->turn) return; /* waits for room or time */
    if (zkl_list_empty(&connection->waiting)) {
        zkl_list_push(&first->after->waiters, &connection->waiting);
    }
}

/* Behind all others. NULL: out of memory, and the connection is ending. */
static struct zkl_deferred *defer(struct zkl_connection *connection, const struct turn *turn,
                                  enum zkl_deferred_kind kind, struct zkl_slice bytes)
{
    struct zkl_server *server = connection->server;
    struct zkl_deferred *deferred = zkl_allocate(&server->buffers_account.hook,
                                                 sizeof *deferred + bytes.size);
    if (deferred == NULL) {
        zkl_connection_starve(connection, "out of memory for its request");
        return NULL;
    }
    const struct zkl_deferred *last = last_deferred(connection);
    *deferred = (struct zkl_deferred) {
        .kind = kind,
        .after_turn = turn->number,
        .after = turn->after,
        .asked_ms = server->clock.now_ms,
        .margins_before = last != NULL ? last->margins_before + last->margin : 0,
        .sync_turn = last != NULL ? last->sync_turn : 0,
        .size = bytes.size,
    };
    if (kind == ZKL_DEFERRED_REQUEST) zkl_reply_size_reserve(connection, bytes, deferred);
    if (bytes.size > 0) memcpy(deferred->bytes, bytes.base, bytes.size);
    zkl_list_push(&connection->deferred, &deferred->link);
    server->deferred_bytes += bytes.size;
    server->expected_bytes += deferred->expected;
    server->at_risk += deferred->at_risk;
    connection->reserved += deferred->reserved;
    if (zkl_connection_waiting(connection) + connection->reserved > ZKL_OUTPUT_STOP) {
        zkl_connection_block(connection);
    }
    zkl_connection_asks(connection);
    wait_for_first(connection);
    return deferred;
}

void zkl_order_code(struct zkl_connection *connection, int32_t xid, int32_t op, int32_t code,
                    enum zkl_ending ending)
{
    struct turn turn;
    if (!must_wait(connection, op, &turn)) {
        zkl_reply_header(connection, xid, code);
        if (ending != ZKL_STAYS) zkl_connection_end(connection, ending);
        return;
    }
    const struct zkl_slice none = { NULL, 0 };
    struct zkl_deferred *deferred = defer(connection, &turn, ZKL_DEFERRED_CODE, none);
    if (deferred == NULL) return;
    deferred->xid = xid;
    deferred->code = code;
    deferred->ending = ending;
}

static void serve(struct zkl_connection *connection, struct zkl_slice body, int64_t took_ms)
{
    struct zkl_server *server = connection->server;
    struct zkl_reader reader = { body.base, body.base + body.size, false };
    struct zkl_request_header header;
    struct zkl_request request;
    zkl_request_header_read(&reader, &header);
    zkl_request_read(&reader, header.op, &request);
    const struct zkl_operation *operation = zkl_operation_of(header.op);
    zkl_reply_timed(connection, &server->tally.reads, took_ms);
    if (took_ms > 0) {
        zkl_slow_note(server, connection->session_id, operation->name, request.path, took_ms);
    }
    if (reader.failed) {
        zkl_reply_header(connection, header.xid, ZKL_CODE_MARSHALLINGERROR);
    } else {
        const struct zkl_read read = { server, connection, header.xid, &request };
        operation->serve(&read);
    }
}

static void answer_deferred(struct zkl_connection *connection, const struct zkl_deferred *deferred)
{
    struct zkl_slice bytes = { deferred->bytes, deferred->size };
    switch (deferred->kind) {
    case ZKL_DEFERRED_REQUEST:
        serve(connection, bytes, connection->server->clock.now_ms - deferred->asked_ms);
        break;
    case ZKL_DEFERRED_CODE:
        zkl_reply_header(connection, deferred->xid, deferred->code);
        break;
    }
    if (deferred->ending != ZKL_STAYS) zkl_connection_end(connection, deferred->ending);
}

/* A read whose turn has come may wait for room in the output only if no write follows it. */
static bool waits_for_room(const struct zkl_connection *connection)
{
    return zkl_connection_waiting(connection) > ZKL_OUTPUT_STOP &&
           zkl_list_empty(&connection->proposals);
}

/* Likewise for the server's time. Small reads need no budget: outstanding_max limits their number. */
static bool answer_in_budget(struct zkl_connection *connection, struct zkl_deferred *deferred)
{
    struct zkl_server *server = connection->server;
    bool is_large = deferred->expected > ZKL_ROTATION_ALLOWANCE;
    if (is_large) zkl_budget_begin(&server->work, &server->client_budget);
    if (is_large && zkl_list_empty(&connection->proposals) &&
        !zkl_rotation_may_answer(connection)) {
        return false;
    }
    zkl_list_remove(&deferred->link);
    zkl_connection_answered(connection);
    answer_deferred(connection, deferred);
    zkl_deferred_free(connection, deferred);
    if (is_large) zkl_budget_end(&server->work, &server->client_budget);
    return true;
}

void zkl_order_resume(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    while (connection->phase == ZKL_CONNECTION_OPEN && !zkl_list_empty(&connection->deferred) &&
           !waits_for_room(connection)) {
        struct zkl_deferred *deferred = first_deferred(connection);
        if (deferred->after_turn > server->turn || !answer_in_budget(connection, deferred)) break;
    }
    if (connection->phase == ZKL_CONNECTION_OPEN) wait_for_first(connection);
}

void zkl_order_resume_all(struct zkl_list *waiters)
{
    while (!zkl_list_empty(waiters)) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(waiters->next, struct zkl_connection,
                                                             waiting);
        zkl_list_remove(&connection->waiting);
        if (connection->phase == ZKL_CONNECTION_ATTACHING) {
            zkl_handshake_resume(connection);
        } else {
            zkl_order_resume(connection);
        }
        zkl_connection_update(connection);
    }
}

/* It is answered as a read is, behind the turn of what is forwarded. */
static bool forward_sync(struct zkl_connection *connection, struct zkl_slice body)
{
    struct zkl_slice record = { body.base + ZKL_REQUEST_HEADER_SIZE,
                                body.size - ZKL_REQUEST_HEADER_SIZE };
    return zkl_forward(connection, zkl_load_i32(body.base), ZKL_OP_SYNC, record) == ZKL_OK;
}

void zkl_order_read(struct zkl_connection *connection, int32_t op, struct zkl_slice body)
{
    struct turn turn;
    if (op == ZKL_OP_SYNC && is_replicated(connection->server) && !forward_sync(connection, body)) {
        zkl_connection_starve(connection, "out of memory for its request");
        return;
    }
    bool is_early = op == ZKL_OP_PING && connection->pings.are_early;
    if (!is_early && must_wait(connection, op, &turn)) {
        if (zkl_list_empty(&connection->deferred)) connection->defers_sync = false;
        if (op == ZKL_OP_SYNC) connection->defers_sync = true;
        defer(connection, &turn, ZKL_DEFERRED_REQUEST, body);
    } else {
        serve(connection, body, 0);
    }
}

/* For the margins, a sync covers all requests that have arrived when it is taken: once it is answered,
 * this server has every write that was committed before the client sent them. Later syncs are still
 * forwarded. */
void zkl_order_note_frame(struct zkl_connection *connection, int32_t op, size_t size, size_t left)
{
    struct zkl_deferred *last = last_deferred(connection);
    if (connection->covered > 0) {
        connection->covered -= size < connection->covered ? (uint32_t)size : connection->covered;
    } else if (op == ZKL_OP_SYNC && last != NULL) {
        last->sync_turn = last->after_turn;
        connection->covered = (uint32_t)left;
    }
}

static bool must_follow_reads(const struct zkl_connection *connection, int32_t op)
{
    const struct zkl_deferred *first = first_deferred(connection);
    if (first == NULL) return false;
    if (op == ZKL_OP_AUTH || op == ZKL_OP_SASL)
        return true; /* they must not use the new identity */
    bool writes = zkl_operation_of(op)->kind == ZKL_WRITES || op == ZKL_OP_CLOSE_SESSION;
    const struct zkl_deferred *last = last_deferred(connection);
    uint64_t margins = last->margins_before + last->margin - first->margins_before;
    return writes &&
           zkl_connection_waiting(connection) + connection->reserved + margins > ZKL_OUTPUT_STOP;
}

bool zkl_order_may_take(struct zkl_connection *connection, int32_t op)
{
    if (!must_follow_reads(connection, op)) return true;
    zkl_connection_block(connection);
    return false;
}

bool zkl_order_ends(const struct zkl_connection *connection)
{
    const struct zkl_deferred *last = last_deferred(connection);
    return last != NULL && last->ending != ZKL_STAYS;
}

/* --- answers to proposals ----------------------------------------------------- */

void zkl_order_answer(struct zkl_connection *connection, const struct zkl_proposal *proposal)
{
    enum zkl_ending ending =
        proposal->op == ZKL_OP_CLOSE_SESSION ? ZKL_CLOSE_AFTER_OUTPUT : ZKL_STAYS;
    struct zkl_writer writer = { NULL, 0, 0 };
    zkl_reply_write(&writer, proposal);
    size_t size = writer.size;
    writer = (struct zkl_writer) { zkl_connection_room(connection, size), size, 0 };
    if (writer.base == NULL) return;
    zkl_reply_write(&writer, proposal);
    zkl_connection_commit(connection, size);
    connection->last_zxid = proposal->header.zxid;
    if (ending != ZKL_STAYS) zkl_connection_end(connection, ending);
}
