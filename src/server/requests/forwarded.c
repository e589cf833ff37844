/* At the leader: what clients of learners want. Each request becomes exactly one transaction, which
 * is how its learner knows that it was answered; one that may not be asked becomes an error.
 *
 * A session belongs to where its client was last. What another learner still sends in its name was
 * asked before it moved, and would now come too late. */
#include "server/connections/replies.h"
#include "server/requests/reads.h"
#include "server/requests/requests.h"
#include "wire/reader.h"

/* Of all that waits for the disk; a learner stops long before it (ZKL_FORWARDED_BYTES_MAX). */
#define WAITING_BYTES_MAX ((size_t)512 * 1024 * 1024)

static int refuse(struct zkl_server *server, const struct zkl_forward *forward, int32_t code)
{
    return zkl_prep_error(server, forward->session_id, forward->cxid, code);
}

/* A zklua learner rations new sessions itself, by making them wait. Those of Apache ZooKeeper cannot wait
 * here, so too many are refused. */
static bool admits_session(struct zkl_server *server)
{
    enum { RATIONED_INTERVAL_MS = 10 };
    if (!zkl_memory_rations_sessions(server)) return true;
    zkl_memory_warn_of_delay(server, "sessions");
    if (server->clock.now_ms < server->next_session_ms) return false;
    server->next_session_ms = server->clock.now_ms + RATIONED_INTERVAL_MS;
    return zkl_memory_admits_session(server);
}

/* Ids are made by learners, each with its own high byte. */
static int create_session(struct zkl_server *server, int64_t learner,
                          const struct zkl_forward *forward)
{
    struct zkl_reader reader = { forward->body.base, forward->body.base + forward->body.size,
                                 false };
    int64_t id = forward->session_id;
    int32_t timeout_ms = zkl_read_i32(&reader);
    if (reader.failed) return refuse(server, forward, ZKL_CODE_MARSHALLINGERROR);
    bool is_id = id != 0 && zkl_tree_owner_kind(&server->tree, id) == ZKL_OWNER_SESSION;
    if (!is_id || zkl_sessions_find(&server->sessions, id) != NULL ||
        zkl_local_sessions_upgrading(server, id) != NULL) {
        return refuse(server, forward, ZKL_CODE_BADARGUMENTS);
    }
    if (!admits_session(server)) return refuse(server, forward, ZKL_CODE_QUOTAEXCEEDED);
    int status = zkl_prep_create_session(server, NULL, id, timeout_ms, learner);
    if (status == ZKL_OK) zkl_local_sessions_note_upgrade(server);
    return status;
}

static int write(struct zkl_server *server, struct zkl_server_session *session,
                 const struct zkl_forward *forward)
{
    const struct zkl_allocator *allocator = &server->allocator;
    const struct zkl_hash_key *key = &server->tree.key;
    struct zkl_identities identities;
    if (forward->crowded) return refuse(server, forward, ZKL_CODE_AUTHFAILED);
    int status = zkl_identities_read(&identities, allocator, key, forward->identities);
    if (status != ZKL_OK) return status;
    const struct zkl_asker asker = {
        .session = session,
        .identities = &identities,
        .xid = forward->cxid,
    };
    struct zkl_reader reader = { forward->body.base, forward->body.base + forward->body.size,
                                 false };
    struct zkl_request request;
    int32_t code = ZKL_CODE_OK;
    zkl_request_read(&reader, forward->op, &request);
    status = reader.failed ? zkl_prep_answer(server, &asker, forward->op, ZKL_CODE_MARSHALLINGERROR)
                           : zkl_request_prepare(server, &asker, &request, &code);
    zkl_identities_free(&identities, allocator);
    return status == ZKL_E_ARGUMENT ? refuse(server, forward, code) : status;
}

static int write_for_local_session(struct zkl_server *server, const struct zkl_forward *forward)
{
    struct zkl_server_session session = { .id = forward->session_id, .is_local = true };
    int status = write(server, &session, forward);
    zkl_proposals_disown(&session);
    return status;
}

bool zkl_server_is_forwardable(int32_t op)
{
    return op == ZKL_OP_CREATE_SESSION || op == ZKL_OP_CLOSE_SESSION ||
           zkl_operation_of(op)->kind == ZKL_WRITES;
}

int zkl_server_forwarded(struct zkl_server *server, int64_t learner,
                         const struct zkl_forward *forward, struct zkl_clock clock)
{
    ZKL_ASSERT(learner > 0 && server->role == ZKL_LEADER && server->serving);
    server->clock = clock;
    if (zkl_prep_bytes(&server->prep) > WAITING_BYTES_MAX) {
        server->refusal = "more than 512 MiB of writes are waiting to be committed";
        return ZKL_E_NOMEM;
    }
    if (forward->op == ZKL_OP_CREATE_SESSION) return create_session(server, learner, forward);
    bool closes = forward->op == ZKL_OP_CLOSE_SESSION;
    if (!zkl_server_is_forwardable(forward->op)) {
        zkl_why_start(server, "a follower or observer forwarded a request that is not a write: "
                              "operation ");
        return zkl_why_hex(server, (uint32_t)forward->op);
    }
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, forward->session_id);
    bool is_in_table = session != NULL;
    if (!is_in_table) session = zkl_local_sessions_upgrading(server, forward->session_id);
    if (session == NULL && !closes && zkl_local_sessions_accept(server, forward->session_id)) {
        return write_for_local_session(server, forward);
    }
    if (session == NULL || session->closing) {
        return refuse(server, forward, ZKL_CODE_SESSIONEXPIRED);
    }
    if (closes) return zkl_prep_close_session(server, session, NULL, forward->cxid);
    if (session->askers == ZKL_ASKERS_ANY) session->askers = learner;
    if (session->askers != learner) return refuse(server, forward, ZKL_CODE_SESSIONMOVED);
    if (is_in_table) zkl_sessions_touch(&server->sessions, session, clock.now_ms);
    return write(server, session, forward);
}

bool zkl_server_revalidate(struct zkl_server *server, int64_t learner, int64_t session_id,
                           int32_t timeout_ms, struct zkl_clock clock)
{
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, session_id);
    ZKL_ASSERT(learner > 0);
    server->clock = clock;
    if (session == NULL || session->closing) return false;
    if (session->connection != NULL) {
        zkl_news(server, ZKL_NEWS_SESSION_MOVED, session->connection, session_id, timeout_ms, NULL);
        zkl_connection_end(session->connection, ZKL_CLOSE_AT_ONCE);
    }
    session->askers = learner;
    zkl_server_touch(server, session_id, timeout_ms, clock);
    return true;
}

int64_t zkl_server_last_end(const struct zkl_server *server)
{
    return server->prep.last_end;
}

bool zkl_server_touch(struct zkl_server *server, int64_t session_id, int32_t timeout_ms,
                      struct zkl_clock clock)
{
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, session_id);
    server->clock = clock;
    if (session == NULL) return false;
    if (session->connection == NULL) session->timeout_ms = timeout_ms; /* it has come here since */
    /* A late report from the session's previous server may have a shorter timeout. */
    int64_t lease_end_ms = clock.now_ms + timeout_ms;
    if (lease_end_ms > session->lease_end_ms) session->lease_end_ms = lease_end_ms;
    zkl_sessions_touch(&server->sessions, session, clock.now_ms);
    return !session->closing;
}

void zkl_server_renew(struct zkl_server *server, int64_t session_id, struct zkl_clock clock)
{
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, session_id);
    server->clock = clock;
    if (session != NULL) zkl_sessions_touch(&server->sessions, session, clock.now_ms);
}
