/* Slows large writes while a learner is about to fall out of the history, which would cost a snapshot.
 *
 * The second half of the history then lasts for four seconds at least. A learner that has not caught up
 * by the time it is full is given up, so writes never stop for it. */
#include "base/bounds.h"
#include "ensemble/leader/leader.h"

enum {
    BYTES_PER_US = 32,
    CREDIT_MS = 10 /* so that small writes never wait */
};

static int64_t end_ms(const struct zkl_leader *leader)
{
    return leader->paced_us / 1000 - CREDIT_MS;
}

void zkl_pace_charge(struct zkl_member *member, size_t size)
{
    struct zkl_leader *leader = member->leader;
    if (!zkl_server_history_is_stretched(member->server)) return;
    leader->paced_us = greater(leader->paced_us, member->clock.now_ms * 1000) +
                       (int64_t)(size / BYTES_PER_US);
    leader->is_paced = end_ms(leader) > member->clock.now_ms;
}

void zkl_pace_tick(struct zkl_member *member)
{
    if (end_ms(member->leader) <= member->clock.now_ms) member->leader->is_paced = false;
}

int64_t zkl_pace_deadline(const struct zkl_leader *leader)
{
    return leader->is_paced ? end_ms(leader) : ZKL_NEVER;
}
