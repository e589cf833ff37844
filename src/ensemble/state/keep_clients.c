/* See keep_clients.h. */
#include "ensemble/state/keep_clients.h"

#include "ensemble/state/state.h"

enum { PAUSE_MS = 1000 }; /* after which a zklua client may leave its server */

/* A learner wakes for each probe, or else for each ping of its leader. A leader has logged all moves
 * of its own epoch, so its pause does not matter. */
static bool has_just_paused(const struct zkl_member *member)
{
    bool probes = member->options.failover_delay_ms != ZKL_FAILOVER_OFF;
    int64_t limit_ms = PAUSE_MS + (probes ? 0 : member->options.tick_time_ms / 2);
    return member->served && member->leader_id != member->options.id &&
           member->clock.now_ms - member->pause.checked_ms > limit_ms;
}

static bool may_rejoin(const struct zkl_member *member)
{
    return !member->reload && !member->disk.has_ended_role && !zkl_member_data_is_suspect(member) &&
           !zkl_identity_is_foreign(member) && zkl_member_find(member, member->options.id) != NULL;
}

void zkl_member_stop_serving(struct zkl_member *member)
{
    /* Clients may have left during a pause, with a write that is read before the end of their
     * connection. Only a zklua leader would have logged that. */
    bool was_paused = has_just_paused(member) || member->clock.now_ms < member->pause.wary_until_ms;
    if (may_rejoin(member) && !was_paused) {
        zkl_server_hold(member->server, member->clock);
    } else {
        zkl_server_retire(member->server, member->clock);
    }
}

void zkl_member_check_hold(struct zkl_member *member)
{
    int64_t now_ms = member->clock.now_ms;
    if (has_just_paused(member)) member->pause.wary_until_ms = now_ms + PAUSE_MS;
    member->pause.checked_ms = now_ms;
    if (!may_rejoin(member)) zkl_server_end_hold(member->server, member->clock);
}
