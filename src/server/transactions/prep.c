/* Transactions from their first byte to their end: a proposal is begun, prepared (prepare*.c),
 * queued, and freed when it was applied.
 *
 * Whatever fails before it is queued is taken back as a whole: the overlay forgets, reserved
 * blocks are given back, no zxid is consumed. A request that is refused is a transaction too: an
 * error in the log, so that zxids have no gap. */
#include <string.h>

#include "base/memory.h"
#include "server/transactions/prepare.h"
#include "wire/writer.h"

enum { PAYLOAD_SLACK = 128 }; /* header, digest, the record's numbers, a sequence number */
enum { SCRATCH_MIN = 1024 };  /* also holds the paths of the nodes that a new tree has */

/* --- life ---------------------------------------------------------------------- */

bool zkl_prep_init(struct zkl_server *server)
{
    struct zkl_prep *prep = &server->prep;
    *prep = (struct zkl_prep) { .zxid_max = INT64_MAX };
    zkl_list_init(&prep->proposals);
    if (!zkl_local_sessions_init(server)) return false;
    prep->overlay = zkl_allocate(&server->allocator, sizeof *prep->overlay);
    if (prep->overlay == NULL) {
        zkl_local_sessions_free(server);
        return false;
    }
    zkl_overlay_init(prep->overlay, &server->allocator, &server->work);
    if (zkl_prepare_scratch(server, SCRATCH_MIN) == 0) return true;
    zkl_prep_free(server);
    return false;
}

void zkl_prep_begin(struct zkl_server *server, int64_t zxid, int64_t zxid_max)
{
    ZKL_ASSERT(server->prep.count == 0 && zxid >= server->zxid && zxid < zxid_max);
    server->prep.zxid = zxid;
    server->prep.zxid_first = zxid + 1;
    server->prep.zxid_max = zxid_max;
    server->prep.digest = server->tree.digest;
    zkl_usage_recount(server);
}

void zkl_prep_free(struct zkl_server *server)
{
    struct zkl_prep *prep = &server->prep;
    if (prep->overlay == NULL) return;
    zkl_prep_forget(server);
    zkl_local_sessions_free(server);
    zkl_spares_free(&prep->spares, &server->allocator);
    zkl_overlay_free(prep->overlay);
    zkl_release(&server->allocator, prep->overlay, sizeof *prep->overlay);
    zkl_release(&server->allocator, prep->scratch, prep->scratch_capacity);
    *prep = (struct zkl_prep) { .count = 0 };
    zkl_list_init(&prep->proposals);
}

/* --- one transaction ------------------------------------------------------------ */

/* false: out of memory or of zxids, and nothing is held. `size`: of the record, as far as one can
 * tell. */
static bool begin(struct zkl_preparing *p, struct zkl_server *server, const struct zkl_asker *asker,
                  int32_t op, size_t size)
{
    if (zkl_prep_is_spent(&server->prep)) {
        server->refusal = "the zxids of this epoch are used up";
        return false;
    }
    uint8_t *payload;
    size_t capacity;
    struct zkl_proposal *proposal = zkl_spares_take(&server->prep.spares, &server->allocator,
                                                    &payload, &capacity);
    if (proposal == NULL) return false;
    zkl_proposal_init(proposal, server, asker, op);
    proposal->payload = payload;
    proposal->payload_capacity = capacity;
    proposal->header.zxid = server->prep.zxid + 1; /* past 32 bits the counter carries over */
    proposal->header.time_ms = server->clock.wall_ms;
    proposal->payload_size = ZKL_TXN_HEADER_SIZE;
    *p = (struct zkl_preparing) {
        .server = server,
        .session = asker->session,
        .identities = asker->identities,
        .proposal = proposal,
    };
    if (zkl_prepare_room(p, size + PAYLOAD_SLACK) == 0) return true;
    zkl_proposal_free(server, proposal);
    return false;
}

/* As if nothing had been asked. */
static int abandon(struct zkl_preparing *p)
{
    zkl_overlay_forget(p->server->prep.overlay);
    zkl_proposal_free(p->server, p->proposal);
    return ZKL_E_NOMEM;
}

/* What was prepared is taken back, and the record says why. The payload has room for that. */
static void make_error(struct zkl_preparing *p, int32_t code)
{
    struct zkl_proposal *proposal = p->proposal;
    zkl_prepare_take_back(p);
    zkl_prepare_drop(p->server, proposal);
    proposal->code = code;
    proposal->header.type = ZKL_OP_ERROR;
    p->in_multi = false;
    const struct zkl_txn txn = { .type = ZKL_OP_ERROR, .code = code };
    int32_t written = zkl_prepare_write(p, &txn);
    ZKL_ASSERT(written == 0);
}

/* The header in front; behind, the digest of the tree after it, except for errors. */
static void seal(struct zkl_preparing *p)
{
    struct zkl_prep *prep = &p->server->prep;
    struct zkl_proposal *proposal = p->proposal;
    struct zkl_writer front = { proposal->payload, ZKL_TXN_HEADER_SIZE, 0 };
    zkl_txn_header_write(&front, &proposal->header);
    proposal->digest = prep->digest + zkl_overlay_keep(prep->overlay, &proposal->overlay);
    if (proposal->header.type == ZKL_OP_ERROR) return;
    struct zkl_writer back = zkl_prepare_writer(p);
    zkl_txn_digest_write(&back, proposal->digest);
    ZKL_ASSERT(zkl_writer_fits(&back));
    proposal->payload_size = back.size;
}

/* The slices of changes point into the payload, which stays where it is from here on. */
static void read_changes(struct zkl_proposal *proposal)
{
    struct zkl_reader reader = { proposal->payload + ZKL_TXN_HEADER_SIZE,
                                 proposal->payload + proposal->payload_size, false };
    struct zkl_txn txn;
    zkl_txn_read(&reader, proposal->header.type, &txn);
    ZKL_ASSERT(!reader.failed);
    if (proposal->header.type != ZKL_OP_MULTI) {
        proposal->changes[0].txn = txn;
        return;
    }
    for (size_t i = 0; zkl_txn_next_part(&txn.parts, &proposal->changes[i].txn); i++) {
        ZKL_ASSERT(i < proposal->change_count);
    }
}

size_t zkl_prep_bytes(const struct zkl_prep *prep)
{
    return prep->bytes + prep->overlay->pool.used;
}

/* From here on it is certain to happen, if the disk holds. */
static int queue(struct zkl_preparing *p)
{
    struct zkl_prep *prep = &p->server->prep;
    struct zkl_proposal *proposal = p->proposal;
    seal(p);
    zkl_sizes_note(&p->server->tally.proposals, (int64_t)proposal->payload_size);
    if (proposal->change_count > 0) read_changes(proposal);
    zkl_proposal_log(p->server, proposal);
    zkl_proposal_join(prep, proposal);
    prep->digest = proposal->digest;
    return ZKL_OK;
}

static bool reserve_history(struct zkl_server *server, size_t payload_size)
{
    return zkl_history_reserve(&server->history, payload_size, server->zxid);
}

static int queue_if_room(struct zkl_preparing *p)
{
    size_t size = p->proposal->payload_size + ZKL_TXN_DIGEST_SIZE;
    return reserve_history(p->server, size) ? queue(p) : abandon(p);
}

/* `code` is what preparing has given. */
static int finish(struct zkl_preparing *p, int32_t code)
{
    if (code == ZKL_PREPARE_NOMEM) return abandon(p);
    if (code != 0) make_error(p, code);
    return queue_if_room(p);
}

/* --- what is asked --------------------------------------------------------------- */

/* What a create makes is said by its operation or by its flags: for a container one is enough. */
static int32_t prepare_single(struct zkl_preparing *p, const struct zkl_request *request)
{
    struct zkl_request container;
    bool plain = request->op == ZKL_OP_CREATE || request->op == ZKL_OP_CREATE2;
    if (plain && request->flags == ZKL_CONTAINER) {
        container = *request;
        container.op = ZKL_OP_CREATE_CONTAINER;
        request = &container;
    }
    p->proposal->change_count = 1;
    p->proposal->header.type = request->op;
    return zkl_prepare_operation(p, request, &p->proposal->single);
}

static int32_t prepare_request(struct zkl_preparing *p, const struct zkl_request *request)
{
    switch (request->op) {
    case ZKL_OP_MULTI:
        return zkl_prepare_multi(p, request);
    case ZKL_OP_DELETE_CONTAINER:
        return ZKL_CODE_BADARGUMENTS; /* no client's, and so from Apache */
    case ZKL_OP_RECONFIG:
        return zkl_prepare_reconfig(p, request);
    default:
        return prepare_single(p, request);
    }
}

int zkl_prep_request(struct zkl_server *server, const struct zkl_asker *asker,
                     const struct zkl_request *request, int32_t *code)
{
    *code = 0;
    if (request->op == ZKL_OP_CHECK) { /* no replay knows one alone: it may not be logged */
        *code = ZKL_CODE_UNIMPLEMENTED;
        return ZKL_E_ARGUMENT;
    }
    size_t size = request->path.size + request->data.size + request->acl.size;
    if (request->op == ZKL_OP_MULTI) size = request->operations.size;
    struct zkl_preparing p;
    if (!begin(&p, server, asker, request->op, size)) return ZKL_E_NOMEM;
    return finish(&p, prepare_request(&p, request));
}

int zkl_prep_answer(struct zkl_server *server, const struct zkl_asker *asker, int32_t op,
                    int32_t code)
{
    struct zkl_preparing p;
    if (!begin(&p, server, asker, op, 0)) return ZKL_E_NOMEM;
    make_error(&p, code);
    return queue_if_room(&p);
}

int zkl_prep_error(struct zkl_server *server, int64_t session_id, int32_t cxid, int32_t code)
{
    const struct zkl_asker asker = { .xid = cxid };
    struct zkl_preparing p;
    if (!begin(&p, server, &asker, ZKL_OP_ERROR, 0)) return ZKL_E_NOMEM;
    p.proposal->header.session_id = session_id;
    make_error(&p, code);
    return queue_if_room(&p);
}

void zkl_server_write_nothing(struct zkl_server *server)
{
    zkl_prep_error(server, 0, 0, ZKL_CODE_OK);
}

int zkl_prep_create_session(struct zkl_server *server, struct zkl_connection *connection,
                            int64_t id, int32_t timeout_ms, int64_t learner)
{
    const struct zkl_asker asker = { .connection = connection };
    struct zkl_preparing p;
    if (!begin(&p, server, &asker, ZKL_OP_CREATE_SESSION, 0)) return ZKL_E_NOMEM;
    struct zkl_proposal *proposal = p.proposal;
    struct zkl_server_session *session = zkl_sessions_reserve(&server->sessions,
                                                              server->prep.sessions_ahead);
    if (session == NULL) return abandon(&p);
    session->askers = learner;
    const struct zkl_txn txn = { .type = ZKL_OP_CREATE_SESSION, .timeout_ms = timeout_ms };
    int32_t code = zkl_prepare_write(&p, &txn);
    ZKL_ASSERT(code == 0); /* begin has made room */
    proposal->header.session_id = id;
    proposal->change_count = 1;
    proposal->session = session;
    int status = finish(&p, 0);
    if (status == ZKL_OK) {
        server->prep.sessions_ahead++;
    } else {
        zkl_sessions_release(&server->sessions, session);
    }
    return status;
}

int zkl_prep_close_session(struct zkl_server *server, struct zkl_server_session *session,
                           struct zkl_connection *connection, int32_t xid)
{
    ZKL_ASSERT(!session->closing);
    const struct zkl_asker asker = { .session = session, .connection = connection, .xid = xid };
    struct zkl_preparing p;
    if (!begin(&p, server, &asker, ZKL_OP_CLOSE_SESSION, 0)) return ZKL_E_NOMEM;
    p.proposal->change_count = 1;
    int32_t code = zkl_prepare_close_session(&p);
    ZKL_ASSERT(code == 0 || code == ZKL_PREPARE_NOMEM); /* nobody can refuse it */
    int status = finish(&p, code);
    if (status != ZKL_OK) return status;
    session->closing = true;
    server->prep.last_end = server->prep.zxid;
    zkl_local_sessions_note_end(server, session->id);
    return ZKL_OK;
}

int zkl_prep_delete_container(struct zkl_server *server, struct zkl_slice path)
{
    const struct zkl_asker reaper = { .session = NULL };
    struct zkl_preparing p;
    if (!begin(&p, server, &reaper, ZKL_OP_DELETE_CONTAINER, path.size)) return ZKL_E_NOMEM;
    p.proposal->change_count = 1;
    return finish(&p, zkl_prepare_delete_container(&p, path));
}

/* --- what a leader has decided ------------------------------------------------------ */

static int read_learned(struct zkl_server *server, struct zkl_slice payload,
                        struct zkl_proposal *proposal, bool *skipped)
{
    if (!reserve_history(server, payload.size)) return ZKL_E_NOMEM;
    size_t capacity = payload.size + PAYLOAD_SLACK; /* an empty one is no failure of memory */
    uint8_t *copy = zkl_allocate(&server->allocator, capacity);
    if (copy == NULL) return ZKL_E_NOMEM;
    if (payload.size > 0) memcpy(copy, payload.base, payload.size);
    const struct zkl_source leader = { zkl_prep_last_zxid(server), false };
    int status = zkl_learned_read(server, &leader, (struct zkl_slice) { copy, payload.size },
                                  proposal, skipped);
    if (status != ZKL_OK || *skipped) {
        zkl_release(&server->allocator, copy, capacity);
        return status;
    }
    proposal->payload = copy;
    proposal->payload_size = payload.size;
    proposal->payload_capacity = capacity;
    return ZKL_OK;
}

int zkl_prep_learned(struct zkl_server *server, struct zkl_slice payload, bool *skipped)
{
    struct zkl_proposal *proposal = zkl_allocate(&server->allocator, sizeof *proposal);
    if (proposal == NULL) return ZKL_E_NOMEM;
    *proposal = (struct zkl_proposal) { .learned = true };
    int status = read_learned(server, payload, proposal, skipped);
    if (status != ZKL_OK || *skipped) {
        zkl_release(&server->allocator, proposal, sizeof *proposal);
        return status;
    }
    proposal->op = proposal->header.type;
    proposal->xid = proposal->header.cxid;
    proposal->asked_ms = server->clock.now_ms;
    zkl_proposal_init_lists(proposal);
    zkl_proposal_log(server, proposal);
    if (proposal->op == ZKL_OP_CLOSE_SESSION) {
        struct zkl_server_session *session = zkl_sessions_find(&server->sessions,
                                                               proposal->header.session_id);
        if (session != NULL) session->closing = true;
    }
    return ZKL_OK;
}

int64_t zkl_prep_last_zxid(const struct zkl_server *server)
{
    return server->prep.count > 0 ? server->prep.zxid : server->zxid;
}
