/* The work lease: see lease.h. */
#include "client/lease.h"

#include <string.h>

#include "base/bounds.h"
#include "client/internal.h"

enum {
    LAG_MIN_MS = 1250, /* half of the default tick, and a quarter of that for delays */
    RENEWALS_PER_TIMEOUT = 10,
    /* A margin is long from this share of the timeout. That of cli/verbs/hold/run.lua is just below. */
    LONG_MARGINS_PER_TIMEOUT = 5,
    /* For a long margin. Two intervals then just exceed the usual lag, a fifteenth of the timeout. */
    FAST_RENEWALS_PER_TIMEOUT = 28,
    RETRIES_PER_TIMEOUT = 30,
    ANSWER_MS =
        450, /* the longest margin leaves so much for a proof, or a quarter of the timeout */
    PROOF_CHROOT_MAX = 1024 /* a proof ignores a longer chroot */
};

static bool needs_proof(const struct zkl_client *client)
{
    return !client->lease.trusts_sync && !client->lease.proven.is_standalone &&
           !client->adaptation.single_link && zkl_session_has_password(&client->session);
}

/* A session timeout is normally at least two ticks, so a third of it still exceeds half a tick. */
static int32_t lag(const struct zkl_client *client)
{
    int32_t timeout_ms = client->lease.proven.timeout_ms;
    return (int32_t)lesser(greater(LAG_MIN_MS, timeout_ms / 15), timeout_ms / 3);
}

void zkl_client_trust_sync(struct zkl_client *client)
{
    client->lease.trusts_sync = true;
}

/* --- what extends the lease ---------------------------------------------------- */

static void follow_session(struct zkl_client *client)
{
    const struct zkl_session *session = &client->session;
    struct zkl_proven *proven = &client->lease.proven;
    proven->until_ms = session->valid_until_ms;
    proven->renewed_ms = session->valid_until_ms - session->timeout_ms;
    proven->timeout_ms = session->timeout_ms;
}

void zkl_lease_take_grant(struct zkl_client *client)
{
    const struct zkl_session *session = &client->session;
    const struct zkl_attempt *granted = &session->attempts[session->main];
    struct zkl_work_lease *lease = &client->lease;
    lease->touch_count = 0;
    lease->touched_ms = granted->request_ms;
    /* A quorum has created a new session. A local one is committed with its first ephemeral node. */
    if (granted->asked_id == 0 || lease->proven.timeout_ms == 0 || !needs_proof(client)) {
        follow_session(client);
    } else {
        lease->proven.until_ms = lesser(lease->proven.until_ms, session->valid_until_ms);
        lease->proven.timeout_ms = (int32_t)lesser(lease->proven.timeout_ms, session->timeout_ms);
    }
}

int64_t zkl_lease_ripen(struct zkl_client *client)
{
    struct zkl_work_lease *lease = &client->lease;
    size_t ripe = 0;
    while (ripe < lease->touch_count && lease->touches[ripe].ripe_ms <= client->now_ms) {
        lease->touched_ms = greater(lease->touched_ms, lease->touches[ripe++].sent_ms);
    }
    if (ripe > 0) {
        lease->touch_count -= ripe;
        memmove(lease->touches, lease->touches + ripe, lease->touch_count * sizeof *lease->touches);
    }
    return lease->touched_ms;
}

void zkl_lease_take_touch(struct zkl_client *client, int64_t sent_ms)
{
    struct zkl_work_lease *lease = &client->lease;
    if (!needs_proof(client)) {
        follow_session(client);
        return;
    }
    (void)zkl_lease_ripen(client);
    struct zkl_touch touch = { sent_ms, client->now_ms + lag(client) };
    size_t count = lease->touch_count;
    bool is_close = count > 1 && touch.ripe_ms - lease->touches[count - 2].ripe_ms <=
                                     lag(client) / ZKL_TOUCHES_PER_LAG;
    if (!is_close && count < ZKL_TOUCHES_MAX) lease->touch_count++;
    lease->touches[lease->touch_count - 1] = touch;
}

/* A multi is committed even if it fails. Its first operation has the error if the session has expired
 * or moved. A single write that fails may have been rejected by the member alone. */
static bool is_proof(const struct zkl_result *result, bool *is_denied)
{
    if (result->op != ZKL_OP_MULTI) return !zkl_op_is_read(result->op);
    struct zkl_vector results = result->items;
    struct zkl_result first;
    if (!zkl_multi_next_result(&results, &first)) return false;
    *is_denied = first.op == ZKL_OP_ERROR && first.number == ZKL_CODE_NOAUTH;
    return first.op != ZKL_OP_ERROR || first.number == ZKL_CODE_OK ||
           first.number == ZKL_CODE_NONODE || first.number == ZKL_CODE_NOAUTH;
}

static void take_proof(struct zkl_client *client, const struct zkl_pending *pending)
{
    struct zkl_session *session = &client->session;
    struct zkl_work_lease *lease = &client->lease;
    struct zkl_proven *proven = &lease->proven;
    bool was_idle = pending->sent_ms - proven->renewed_ms > proven->timeout_ms / 3;
    proven->until_ms = greater(proven->until_ms, pending->touched_ms + proven->timeout_ms);
    proven->renewed_ms = greater(proven->renewed_ms, pending->sent_ms);
    session->valid_until_ms = greater(session->valid_until_ms, proven->until_ms);
    session->work_ends_ms = 0;
    int64_t age_ms = client->now_ms - (proven->until_ms - proven->timeout_ms);
    bool is_prompt = client->now_ms - pending->sent_ms <
                     proven->timeout_ms / FAST_RENEWALS_PER_TIMEOUT;
    bool is_fresh = age_ms <= lag(client) + proven->timeout_ms / RENEWALS_PER_TIMEOUT;
    if (was_idle || (is_prompt && is_fresh)) lease->backlog = 0;
    if (pending->renewal != 0) {
        lease->backlog = (uint32_t)greater(lease->backlog, lease->renewal_count - pending->renewal);
    }
}

void zkl_lease_take_reply(struct zkl_client *client, const struct zkl_pending *pending,
                          const struct zkl_result *result)
{
    struct zkl_session *session = &client->session;
    bool is_denied = false;
    /* Only an ensemble has an epoch in its zxids. */
    if (session->last_zxid > 0) client->lease.proven.is_standalone = session->last_zxid >> 32 == 0;
    if (result != NULL && pending->op == ZKL_OP_SYNC) { /* no other read reaches the leader */
        zkl_session_answered_at(session, pending->sent_ms);
    } else if (result != NULL && needs_proof(client) && !session->readonly &&
               is_proof(result, &is_denied)) {
        take_proof(client, pending);
        if (is_denied && pending->renewal > client->lease.switched_at) {
            client->lease.proven.checks_other = !client->lease.proven.checks_other;
            client->lease.switched_at = client->lease.renewal_count;
        }
    }
    zkl_lease_take_touch(client, pending->sent_ms);
}

/* --- renewals ------------------------------------------------------------------ */

/* The greatest age that the lease would reach from now on, even with a proof for each touch. */
static int64_t peak_age(const struct zkl_client *client, int64_t now_ms)
{
    const struct zkl_work_lease *lease = &client->lease;
    int64_t base_ms = lease->proven.until_ms - lease->proven.timeout_ms;
    int64_t age_ms = now_ms - base_ms;
    base_ms = greater(base_ms, lease->touched_ms);
    for (size_t i = 0; i < lease->touch_count; i++) {
        age_ms = greater(age_ms, lease->touches[i].ripe_ms - base_ms);
        base_ms = greater(base_ms, lease->touches[i].sent_ms);
    }
    return greater(age_ms, now_ms + lag(client) - base_ms);
}

/* Between regular proofs, the lease's age stays below the lag and two intervals. A sixth of the timeout
 * has room for two fast intervals and an answer. With slow disks, a proof's round trip adds to the age up
 * to three times: for the touch, for the proof, and until the next group commit. */
static int64_t longest_margin(const struct zkl_client *client)
{
    const struct zkl_work_lease *lease = &client->lease;
    int64_t timeout_ms = lease->proven.timeout_ms, fast_ms = timeout_ms / FAST_RENEWALS_PER_TIMEOUT;
    int64_t room_ms = greater(timeout_ms / 6, 2 * fast_ms + lesser(ANSWER_MS, timeout_ms / 4));
    int64_t margin_ms = timeout_ms - lag(client) - room_ms;
    if (lease->backlog < 2) return margin_ms;
    return lesser(margin_ms, greater(timeout_ms / 3, margin_ms - 3 * fast_ms * lease->backlog));
}

/* Idle sessions ping at least every third of the timeout, so their first write leaves a lease that is
 * stale only for a long margin. */
static void plan_proofs(const struct zkl_client *client, int64_t margin_ms, int64_t now_ms,
                        struct zkl_lease_plan *plan)
{
    const struct zkl_work_lease *lease = &client->lease;
    int64_t timeout_ms = plan->timeout_ms;
    plan->lag_ms = lag(client);
    plan->margin_max_ms = (int32_t)lesser(plan->margin_max_ms, longest_margin(client));
    if (margin_ms >= timeout_ms / LONG_MARGINS_PER_TIMEOUT) {
        plan->interval_ms = plan->timeout_ms / FAST_RENEWALS_PER_TIMEOUT;
    }
    plan->due_ms = plan->renewed_ms + plan->interval_ms;
    int64_t usable_ms = timeout_ms * 5 / 6 - lesser(margin_ms, plan->margin_max_ms);
    int64_t age_ms = now_ms - (lease->proven.until_ms - timeout_ms);
    int64_t regular_ms = plan->lag_ms + 2 * (int64_t)plan->interval_ms;
    plan->is_stale = age_ms > plan->lag_ms + timeout_ms * 2 / 5 ||
                     peak_age(client, now_ms) > greater(regular_ms, usable_ms);
    if (plan->is_stale && lease->touched_ms + timeout_ms > plan->until_ms) {
        plan->due_ms = lesser(plan->due_ms, now_ms);
    } else if (plan->is_stale && lease->touch_count > 0) {
        plan->due_ms = lesser(plan->due_ms, lease->touches[0].ripe_ms);
    }
}

/* Proofs do not wait for each other, or a slow disk would count twice. A renewal that finds no link
 * waits for the next, and is the first request there. */
static int64_t send_time(const struct zkl_client *client, const struct zkl_lease_plan *plan)
{
    const struct zkl_work_lease *lease = &client->lease;
    const struct zkl_pending *last = zkl_pendings_find(&client->pendings, lease->renewal_xid);
    bool is_ready = zkl_session_is_ready(&client->session);
    if (last == NULL) {
        int64_t retry_ms = lease->asked_ms + plan->timeout_ms / RETRIES_PER_TIMEOUT;
        return is_ready || lease->renewal_xid == 0 ? greater(plan->due_ms, retry_ms) : plan->due_ms;
    }
    if (plan->lag_ms == 0 || !is_ready || last->place != ZKL_PLACE_SENT) return ZKL_NEVER;
    return greater(plan->due_ms, last->sent_ms + plan->interval_ms);
}

void zkl_client_plan_lease(const struct zkl_client *client, int64_t margin_ms, int64_t now_ms,
                           struct zkl_lease_plan *plan)
{
    const struct zkl_proven *proven = &client->lease.proven;
    *plan = (struct zkl_lease_plan) {
        .until_ms = lesser(proven->until_ms, client->session.valid_until_ms),
        .renewed_ms = proven->renewed_ms,
        .due_ms = proven->renewed_ms + proven->timeout_ms / RENEWALS_PER_TIMEOUT,
        .timeout_ms = proven->timeout_ms,
        .interval_ms = proven->timeout_ms / RENEWALS_PER_TIMEOUT,
        .margin_max_ms = (int32_t)((int64_t)proven->timeout_ms * 2 / 3),
    };
    if (needs_proof(client)) plan_proofs(client, margin_ms, now_ms, plan);
    plan->stop_ms = plan->until_ms - lesser(margin_ms, plan->margin_max_ms);
    plan->send_ms = send_time(client, plan);
}

/* The proof is a multi that checks a node for any version. It changes no node, counts against no
 * quota, and is committed even without the permission to read, but then adds a line to the audit log.
 * So a NOAUTH switches between two nodes: the chroot and /zookeeper, or else /zookeeper and the root. */
int zkl_client_renew(struct zkl_client *client, int64_t now_ms, const struct zkl_lease_plan *plan,
                     uint64_t user, int32_t *xid)
{
    struct zkl_request request = { .op = ZKL_OP_SYNC, .path = zkl_text("/") };
    uint8_t bytes[PROOF_CHROOT_MAX + 32];
    if (needs_proof(client)) {
        client->session.work_ends_ms = plan->stop_ms + lesser(1000, plan->timeout_ms / 10);
        struct zkl_request check = { .op = ZKL_OP_CHECK, .path = request.path, .version = -1 };
        if (client->chroot.size <= PROOF_CHROOT_MAX) check.chroot = client->chroot;
        if ((check.chroot.size > 0) == client->lease.proven.checks_other) {
            check.chroot.size = 0;
            check.path = zkl_text("/zookeeper");
        }
        struct zkl_writer writer = { bytes, sizeof bytes, 0 };
        zkl_multi_write_operation(&writer, &check);
        ZKL_ASSERT(zkl_writer_fits(&writer));
        request = (struct zkl_request) { .op = ZKL_OP_MULTI, .operations = { bytes, writer.size, 1 } };
    }
    struct zkl_submit_options options = { now_ms + client->session.timeout_ms, false, user };
    int status = zkl_client_submit(client, now_ms, &request, &options, xid);
    client->lease.asked_ms = now_ms;
    client->lease.renewal_xid = status == ZKL_OK ? *xid : 0;
    if (status != ZKL_OK) return status;
    struct zkl_pending *pending = zkl_pendings_find(&client->pendings, *xid);
    pending->renewal = ++client->lease.renewal_count;
    zkl_pendings_set_repeatable(&client->pendings, pending);
    return ZKL_OK;
}
