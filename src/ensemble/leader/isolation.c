/* The leader's side of early failover (election/suspicion.c): it steps down when followers that
 * probe it, and that are a quorum without it, have been silent for failoverDelay and a tick.
 *
 * Its own clients are safe without this, because of their leases. But they could not write until
 * syncLimit, and a learner of release 0.5 has no leases: it answers reads for as long as it has a
 * leader, although the next leader's session timeouts are running. */
#include "base/bounds.h"
#include "base/moment.h"
#include "ensemble/leader/leader.h"

bool zkl_leader_is_isolated(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    const struct zkl_member_options *options = &member->options;
    int64_t now_ms = member->clock.now_ms;
    if (now_ms < zkl_earlier(leader->isolated_ms, leader->next_ping_ms)) return false;
    /* The followers may have been paused, too. */
    if (now_ms - leader->next_ping_ms > options->tick_time_ms / 2) leader->resumed_ms = now_ms;
    leader->isolated_ms = ZKL_NEVER;
    if (options->failover_delay_ms == ZKL_FAILOVER_OFF) return false;
    struct zkl_ids silent;
    zkl_ids_clear(&silent);
    for (struct zkl_following *each = NULL; (each = zkl_next_of(leader, each));) {
        if (!each->probes) continue;
        int64_t due_ms = greater(each->channel->heard_ms, leader->resumed_ms) +
                         options->failover_delay_ms + options->tick_time_ms;
        if (due_ms <= now_ms) {
            zkl_ids_add(&silent, each->channel->id);
        } else {
            leader->isolated_ms = zkl_earlier(leader->isolated_ms, due_ms);
        }
    }
    return silent.count > 0 && zkl_config_is_quorum(member->config, &silent);
}
