/* A learner's requests on their way to the leader: see server/forwards.h. */
#include "base/memory.h"
#include "base/moment.h"
#include "server/connections/replies.h"
#include "server/requests/requests.h"
#include "server/transactions/prepare.h"
#include "wire/writer.h"

void zkl_forwards_init(struct zkl_forwards *forwards)
{
    zkl_list_init(&forwards->fresh);
    zkl_list_init(&forwards->writes);
    zkl_list_init(&forwards->syncs);
    zkl_list_init(&forwards->synced);
    zkl_list_init(&forwards->comers);
    zkl_list_init(&forwards->asked);
}

struct zkl_forwarding *zkl_forwarding_first(const struct zkl_list *list)
{
    if (zkl_list_empty(list)) return NULL;
    return ZKL_LIST_ELEMENT(list->next, struct zkl_forwarding, proposal.link);
}

static size_t held_bytes(const struct zkl_forwarding *forwarding)
{
    return sizeof *forwarding + forwarding->size;
}

static bool is_with_leader(const struct zkl_forwarding *forwarding)
{
    return forwarding->given_ms != ZKL_NEVER;
}

void zkl_forwarding_release(struct zkl_server *server, struct zkl_forwarding *forwarding)
{
    struct zkl_forwards *forwards = &server->forwards;
    size_t size = held_bytes(forwarding);
    zkl_list_remove(&forwarding->proposal.link);
    zkl_proposal_leave(&forwarding->proposal);
    forwards->count--;
    forwards->bytes -= size;
    if (is_with_leader(forwarding)) forwards->given_bytes -= size;
    zkl_release(&server->allocator, forwarding, size);
}

/* --- from a client -------------------------------------------------------------- */

int zkl_forward(struct zkl_connection *connection, int32_t xid, int32_t op, struct zkl_slice record)
{
    struct zkl_server *server = connection->server;
    /* A sync is answered as a read is, behind the turn of this one. */
    const struct zkl_asker asker = {
        .session = connection->session,
        .connection = op != ZKL_OP_SYNC ? connection : NULL,
        .xid = xid,
    };
    struct zkl_writer writer = { NULL, 0, 0 };
    zkl_identities_write(&writer, &connection->identities);
    size_t identities_size = writer.size, size = identities_size + record.size;
    struct zkl_forwarding *forwarding = zkl_allocate(&server->allocator, sizeof *forwarding + size);
    if (forwarding == NULL) return ZKL_E_NOMEM;
    zkl_proposal_init(&forwarding->proposal, server, &asker, op);
    forwarding->proposal.header.session_id = connection->session_id;
    forwarding->given_ms = ZKL_NEVER;
    forwarding->synced_zxid = zkl_prep_last_zxid(server);
    forwarding->size = size;
    forwarding->identities_size = identities_size;
    writer = (struct zkl_writer) { forwarding->bytes, size, 0 };
    zkl_identities_write(&writer, &connection->identities);
    zkl_write_raw(&writer, record.base, record.size);
    zkl_proposal_join(&server->prep, &forwarding->proposal);
    zkl_list_push(&server->forwards.fresh, &forwarding->proposal.link);
    server->forwards.count++;
    server->forwards.bytes += held_bytes(forwarding);
    return ZKL_OK;
}

/* --- to the leader -------------------------------------------------------------- */

static void give(struct zkl_server *server, struct zkl_forwarding *forwarding,
                 struct zkl_forward *forward)
{
    struct zkl_forwards *forwards = &server->forwards;
    const struct zkl_proposal *proposal = &forwarding->proposal;
    bool syncs = proposal->op == ZKL_OP_SYNC;
    zkl_list_remove(&forwarding->proposal.link);
    zkl_list_push(syncs ? &forwards->syncs : &forwards->writes, &forwarding->proposal.link);
    forwarding->given_ms = server->clock.now_ms;
    forwarding->given_zxid = zkl_prep_last_zxid(server);
    forwards->given_bytes += held_bytes(forwarding);
    const uint8_t *record = forwarding->bytes + forwarding->identities_size;
    *forward = (struct zkl_forward) {
        .kind = ZKL_FORWARD_REQUEST,
        .session_id = proposal->header.session_id,
        .cxid = proposal->xid,
        .op = proposal->op,
        .body = { record, forwarding->size - forwarding->identities_size },
        .identities = { forwarding->bytes, forwarding->identities_size },
    };
}

bool zkl_server_next_forward(struct zkl_server *server, struct zkl_forward *forward)
{
    struct zkl_forwards *forwards = &server->forwards;
    if (!zkl_list_empty(&forwards->comers)) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(forwards->comers.next,
                                                             struct zkl_connection, waiting);
        zkl_list_remove(&connection->waiting);
        zkl_list_push(&forwards->asked, &connection->waiting);
        connection->revalidation = ++forwards->asked_count;
        *forward = (struct zkl_forward) {
            .kind = ZKL_FORWARD_REVALIDATE,
            .session_id = connection->session_id,
            .timeout_ms = connection->timeout_ms,
        };
        return true;
    }
    if (server->leases.is_due && !server->leases.is_in_flight) {
        zkl_leases_begin_batch(server);
        *forward = (struct zkl_forward) {
            .kind = ZKL_FORWARD_REVALIDATE,
            .session_id = ZKL_SESSION_OF_NOBODY,
        };
        return true;
    }
    struct zkl_forwarding *forwarding = zkl_forwarding_first(&forwards->fresh);
    if (forwarding == NULL || forwards->given_bytes >= ZKL_FORWARDED_BYTES_MAX) return false;
    give(server, forwarding, forward);
    return true;
}

int64_t zkl_server_forwarded_ms(const struct zkl_server *server)
{
    const struct zkl_forwarding *write = zkl_forwarding_first(&server->forwards.writes);
    const struct zkl_forwarding *sync = zkl_forwarding_first(&server->forwards.syncs);
    return zkl_earlier(write != NULL ? write->given_ms : ZKL_NEVER,
                       sync != NULL ? sync->given_ms : ZKL_NEVER);
}

bool zkl_server_next_touched(struct zkl_server *server, int64_t *session_id, int32_t *timeout_ms)
{
    const struct zkl_server_session *session = zkl_sessions_next_touched(&server->sessions);
    if (session == NULL) return false;
    *session_id = session->id;
    *timeout_ms = session->timeout_ms;
    return true;
}

void zkl_forwards_suspend(struct zkl_server *server)
{
    struct zkl_forwards *forwards = &server->forwards;
    struct zkl_forwarding *unsent;
    while ((unsent = zkl_forwarding_first(&forwards->fresh)) != NULL) {
        bool syncs = unsent->proposal.op == ZKL_OP_SYNC;
        unsent->given_zxid = unsent->round = INT64_MAX;
        zkl_list_remove(&unsent->proposal.link);
        zkl_list_push(syncs ? &forwards->syncs : &forwards->writes, &unsent->proposal.link);
    }
}

void zkl_forwards_forget(struct zkl_server *server)
{
    struct zkl_forwards *forwards = &server->forwards;
    struct zkl_list *lists[] = { &forwards->fresh, &forwards->writes, &forwards->syncs,
                                 &forwards->synced };
    struct zkl_forwarding *forwarding;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        while ((forwarding = zkl_forwarding_first(lists[i])) != NULL) {
            zkl_forwarding_release(server, forwarding);
        }
    }
    forwards->late_count = 0;
}
