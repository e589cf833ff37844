/* What a leader's own clients wait for: syncs, leases and resumed sessions. A leader that was replaced
 * without noticing has stale data and no longer decides when sessions expire. So each of them waits
 * until a quorum has confirmed the leadership after it arrived.
 *
 * They pass through the lists of server/forwards.h like a learner's. Syncs: `fresh`, then `syncs`
 * while their round is unconfirmed, then `synced` until all earlier proposals are applied. Resumed
 * sessions wait in `asked` for the same round as the batch of connections/lease.h. */
#include "server/requests/requests.h"
#include "server/sync_rounds.h"

static bool can_begin_batch(const struct zkl_server *server)
{
    return !server->leases.is_in_flight &&
           (server->leases.is_due || !zkl_list_empty(&server->forwards.comers));
}

bool zkl_server_needs_round(const struct zkl_server *server)
{
    return !zkl_list_empty(&server->forwards.fresh) || can_begin_batch(server);
}

void zkl_server_begin_round(struct zkl_server *server, int64_t round)
{
    struct zkl_forwards *forwards = &server->forwards;
    struct zkl_forwarding *sync;
    while ((sync = zkl_forwarding_first(&forwards->fresh)) != NULL) {
        sync->round = round;
        zkl_list_remove(&sync->proposal.link);
        zkl_list_push(&forwards->syncs, &sync->proposal.link);
    }
    if (!can_begin_batch(server)) return;
    zkl_leases_begin_batch(server);
    zkl_list_join(&forwards->asked, &forwards->comers);
    forwards->batch_round = round;
}

void zkl_sessions_confirm_round(struct zkl_server *server, int64_t round)
{
    struct zkl_forwards *forwards = &server->forwards;
    if (!server->leases.is_in_flight || round < forwards->batch_round) return;
    zkl_intake_confirmed(server);
    zkl_order_resume_all(&forwards->asked);
}

static void confirm(struct zkl_server *server, struct zkl_forwarding *sync)
{
    zkl_list_remove(&sync->proposal.link);
    zkl_list_push(&server->forwards.synced, &sync->proposal.link);
}

void zkl_syncs_confirm_round(struct zkl_server *server, int64_t round)
{
    struct zkl_forwarding *sync;
    while ((sync = zkl_forwarding_first(&server->forwards.syncs)) != NULL && sync->round <= round) {
        confirm(server, sync);
    }
}

static void confirm_older(struct zkl_server *server, const struct zkl_list *list, int64_t zxid)
{
    struct zkl_forwarding *sync;
    while ((sync = zkl_forwarding_first(list)) != NULL && sync->synced_zxid < zxid) {
        confirm(server, sync);
    }
}

void zkl_syncs_confirm_before(struct zkl_server *server, int64_t zxid)
{
    confirm_older(server, &server->forwards.syncs, zxid);
    confirm_older(server, &server->forwards.fresh, zxid);
}
