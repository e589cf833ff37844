/* What comes back to a learner from its leader: see server/forwards.h. */
#include "server/connections/replies.h"
#include "server/requests/reads.h"
#include "server/requests/requests.h"
#include "server/sync_rounds.h"
#include "server/transactions/prepare.h"

/* --- syncs ---------------------------------------------------------------------- */

static void end_sync(struct zkl_server *server, struct zkl_forwarding *sync)
{
    struct zkl_list waiters;
    zkl_list_init(&waiters);
    zkl_list_join(&waiters, &sync->proposal.waiters);
    if (server->turn < sync->proposal.turn) server->turn = sync->proposal.turn;
    zkl_forwarding_release(server, sync);
    zkl_order_resume_all(&waiters);
}

/* A leader answers in the order in which it was asked. The word of one that does not waits
 * for its turn. */
static bool is_next(const struct zkl_server *server, const struct zkl_forwarding *sync)
{
    const struct zkl_forwarding *write = zkl_forwarding_first(&server->forwards.writes);
    return write == NULL || sync->proposal.turn < write->proposal.turn;
}

void zkl_forward_caught_up(struct zkl_server *server)
{
    struct zkl_forwarding *sync;
    while ((sync = zkl_forwarding_first(&server->forwards.synced)) != NULL &&
           sync->synced_zxid <= server->zxid && is_next(server, sync)) {
        end_sync(server, sync);
    }
}

void zkl_server_synced(struct zkl_server *server, struct zkl_clock clock)
{
    struct zkl_forwarding *sync = zkl_forwarding_first(&server->forwards.syncs);
    server->clock = clock;
    if (server->forwards.late_count > 0) {
        server->forwards.late_count--;
        return;
    }
    if (sync == NULL) return; /* a strange leader's */
    sync->synced_zxid = zkl_prep_last_zxid(server);
    zkl_list_remove(&sync->proposal.link);
    zkl_list_push(&server->forwards.synced, &sync->proposal.link);
    zkl_forward_caught_up(server);
    zkl_intake_wake(server);
}

void zkl_server_confirm_round(struct zkl_server *server, int64_t round, struct zkl_clock clock)
{
    server->clock = clock;
    zkl_syncs_confirm_round(server, round);
    zkl_sessions_confirm_round(server, round);
    zkl_forward_caught_up(server);
    zkl_intake_wake(server);
}

/* --- transactions ---------------------------------------------------------------- */

/* Session and cxid alone do not say it: a session that ends by itself has a cxid that a request may
 * have, too. And a client that brings its session from another server may begin to count anew, as
 * Kazoo does, while that server's requests are still on their way through the ensemble. */
static bool is_answer(const struct zkl_proposal *learned, const struct zkl_forwarding *forwarding)
{
    const struct zkl_proposal *asked = &forwarding->proposal;
    int32_t type = learned->header.type;
    if (learned->header.session_id != asked->header.session_id ||
        learned->header.cxid != asked->xid || learned->header.zxid <= forwarding->given_zxid) {
        return false;
    }
    return type == ZKL_OP_ERROR || type == asked->op ||
           (zkl_txn_creates(type) && zkl_txn_creates(asked->op));
}

/* The log does not say which of a multi's creates are answered with a Stat. */
static void set_answers(struct zkl_proposal *learned, const struct zkl_forwarding *forwarding)
{
    struct zkl_reader reader = { forwarding->bytes + forwarding->identities_size,
                                 forwarding->bytes + forwarding->size, false };
    struct zkl_request request, operation;
    zkl_request_read(&reader, ZKL_OP_MULTI, &request);
    struct zkl_vector operations = request.operations;
    for (size_t i = 0; i < learned->change_count; i++) {
        if (!zkl_multi_next_operation(&operations, &operation)) return;
        learned->changes[i].answer = zkl_prepare_answer(&operation);
    }
}

/* What that did was another transaction. */
bool zkl_forwarding_ends_session(const struct zkl_forwarding *forwarding)
{
    struct zkl_reader reader = { forwarding->bytes + forwarding->identities_size,
                                 forwarding->bytes + forwarding->size, false };
    struct zkl_request request;
    int64_t session_id;
    if (forwarding->proposal.op != ZKL_OP_DELETE) return false;
    zkl_request_read(&reader, ZKL_OP_DELETE, &request);
    return zkl_request_ends_session(&request, &session_id);
}

/* Who has asked may be gone: what went to the leader says who it was. */
static void audit(struct zkl_server *server, struct zkl_proposal *learned,
                  const struct zkl_forwarding *forwarding)
{
    const uint8_t *record = forwarding->bytes + forwarding->identities_size;
    struct zkl_reader reader = { record, forwarding->bytes + forwarding->size, false };
    struct zkl_request request;
    struct zkl_identities identities;
    if (zkl_operation_of(learned->op)->kind != ZKL_WRITES) return;
    zkl_request_read(&reader, learned->op, &request);
    if (zkl_identities_read(&identities, &server->allocator, &server->tree.key,
                            (struct zkl_slice) { forwarding->bytes, forwarding->identities_size })
        != ZKL_OK) {
        server->audit.lost++;
        return;
    }
    zkl_audit_asked(server, learned, &identities, reader.failed ? NULL : &request);
    zkl_identities_free(&identities, &server->allocator);
}

/* The leader had them before it made the transaction that answers a later request. So they are
 * over, also where their own answer comes behind that. */
static void end_syncs_before(struct zkl_server *server, int64_t turn)
{
    struct zkl_forwards *forwards = &server->forwards;
    struct zkl_forwarding *sync;
    while ((sync = zkl_forwarding_first(&forwards->synced)) != NULL && sync->proposal.turn < turn) {
        end_sync(server, sync);
    }
    while ((sync = zkl_forwarding_first(&forwards->syncs)) != NULL && sync->proposal.turn < turn) {
        forwards->late_count++;
        end_sync(server, sync);
    }
}

void zkl_forward_claim(struct zkl_server *server, struct zkl_proposal *learned)
{
    if (!learned->learned) { /* prepared here as leader; that role may have ended since */
        zkl_syncs_confirm_before(server, learned->header.zxid);
        zkl_forward_caught_up(server);
    }
    struct zkl_forwarding *forwarding = zkl_forwarding_first(&server->forwards.writes);
    if (forwarding == NULL || !is_answer(learned, forwarding)) return;
    if (server->holds && learned->header.zxid >> 32 > server->epoch) return; /* not its leader's */
    struct zkl_proposal *asked = &forwarding->proposal;
    end_syncs_before(server, asked->turn);
    if (learned->header.type == ZKL_OP_MULTI) set_answers(learned, forwarding);
    learned->op = asked->op;
    if (zkl_audits(&server->options)) audit(server, learned, forwarding);
    if (learned->header.type == ZKL_OP_ERROR && learned->code == ZKL_CODE_OK &&
        !zkl_forwarding_ends_session(forwarding)) {
        learned->code = ZKL_CODE_SYSTEMERROR; /* nothing has happened, whatever it says */
    }
    learned->xid = asked->xid;
    learned->asked_ms = asked->asked_ms;
    learned->turn = asked->turn;
    learned->connection = asked->connection;
    learned->asker = asked->asker;
    if (asked->asker != NULL) asked->asker->prepared_count++; /* until release */
    zkl_list_push(&asked->on_connection, &learned->on_connection);
    zkl_list_push(&asked->on_session, &learned->on_session);
    zkl_list_join(&learned->waiters, &asked->waiters);
    zkl_forwarding_release(server, forwarding);
}

/* --- sessions --------------------------------------------------------------------- */

void zkl_server_revalidated(struct zkl_server *server, int64_t session_id, bool valid,
                            struct zkl_clock clock)
{
    server->clock = clock;
    struct zkl_forwards *forwards = &server->forwards;
    if (session_id == ZKL_SESSION_OF_NOBODY) {
        zkl_intake_confirmed(server);
        return;
    }
    if (forwards->answer_count == forwards->asked_count) return;
    uint32_t number = ++forwards->answer_count;
    if (zkl_list_empty(&forwards->asked)) return;
    struct zkl_connection *connection = ZKL_LIST_ELEMENT(forwards->asked.next,
                                                         struct zkl_connection, waiting);
    /* The connection that asked is the oldest, unless it has closed. */
    if (connection->session_id != session_id || connection->revalidation != number) return;
    zkl_list_remove(&connection->waiting);
    zkl_handshake_judged(connection, valid);
    zkl_intake_wake(server);
}
