/* The leader's side of early failover (election/suspicion.c): it steps down when followers that
 * probe it, and that are a quorum without it, have been silent for failoverDelay and a tick.
 *
 * Its own clients are safe without this, because of their leases. But they could not write until
 * syncLimit, and an Apache learner has no leases: it answers reads for as long as it has a leader.
 *
 * The next leader's session timeouts can run from the start of that silence. So clients with short
 * timeouts are disconnected half a tick earlier, and are not held through the election. */
#include "base/bounds.h"
#include "base/moment.h"
#include "ensemble/leader/leader.h"

/* A follower whose connection has just ended may be alive, and vote with the silent ones. One that has
 * been gone for syncLimit is more likely down, and then the others can elect no leader. */
static bool has_recent_departures(const struct zkl_member *member)
{
    return member->clock.now_ms - member->leader->departed_ms <
           zkl_member_ticks(member, member->options.sync_limit);
}

void zkl_leader_note_departure(const struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    if (member->leader == NULL || !following->probes || following->observer) return;
    if (!has_recent_departures(member)) zkl_ids_clear(&member->leader->departed);
    zkl_ids_remove(&member->leader->departed, following->channel->id);
    zkl_ids_add(&member->leader->departed, following->channel->id);
    member->leader->departed_ms = member->clock.now_ms;
}

/* Whether a quorum has been silent for `limit_ms`. Moves `isolation_check_ms` up to when that can change. */
static bool is_quorum_silent(struct zkl_member *member, int64_t limit_ms)
{
    struct zkl_leader *leader = member->leader;
    struct zkl_ids silent;
    zkl_ids_clear(&silent);
    if (has_recent_departures(member)) silent = leader->departed;
    for (struct zkl_following *each = NULL; (each = zkl_next_of(leader, each));) {
        zkl_ids_remove(&silent, each->channel->id);
        if (!each->probes) continue;
        int64_t due_ms = greater(each->channel->heard_ms, leader->resumed_ms) + limit_ms;
        if (due_ms <= member->clock.now_ms) {
            zkl_ids_add(&silent, each->channel->id);
        } else {
            leader->isolation_check_ms = zkl_earlier(leader->isolation_check_ms, due_ms);
        }
    }
    return silent.count > 0 && zkl_config_is_quorum(member->config, &silent);
}

bool zkl_leader_check_isolation(struct zkl_member *member)
{
    struct zkl_leader *leader = member->leader;
    int64_t now_ms = member->clock.now_ms, delay_ms = member->options.failover_delay_ms;
    int64_t tick_ms = member->options.tick_time_ms;
    if (now_ms < zkl_earlier(leader->isolation_check_ms, leader->next_ping_ms)) return false;
    /* The followers may have been paused, too. */
    if (now_ms - leader->next_ping_ms > tick_ms / 2) leader->resumed_ms = now_ms;
    leader->isolation_check_ms = ZKL_NEVER;
    int64_t first_ms = delay_ms + tick_ms / 2, last_ms = delay_ms + tick_ms;
    if (delay_ms == ZKL_FAILOVER_OFF || !is_quorum_silent(member, first_ms)) return false;
    bool is_isolated = is_quorum_silent(member, last_ms);
    zkl_server_close_short_sessions(member->server, is_isolated ? last_ms : first_ms,
                                    member->clock);
    return is_isolated;
}
