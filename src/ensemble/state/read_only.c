/* See read_only.h. */
#include "ensemble/state/state.h"

enum { GRACE_MIN_MS = 2000 };

static void schedule(struct zkl_member *member)
{
    int32_t tick_ms = member->options.tick_time_ms;
    member->read_only.begin_ms = member->clock.now_ms +
                                 (tick_ms > GRACE_MIN_MS ? tick_ms : GRACE_MIN_MS);
}

void zkl_read_only_restart(struct zkl_member *member)
{
    if (member->read_only.serves) zkl_server_retire(member->server, member->clock);
    member->read_only = (struct zkl_read_only) { .begin_ms = ZKL_NEVER };
    if (member->options.read_only && member->state == ZKL_LOOKING) schedule(member);
}

/* A new or wiped member would tell its clients that no node exists, and a foreign one would
 * show them the nodes of another ensemble. Suspect data may lack acknowledged writes. */
static bool has_data(const struct zkl_member *member)
{
    return member->held.zxid > 0 && !zkl_identity_is_foreign(member) &&
           !zkl_member_data_is_suspect(member);
}

void zkl_read_only_tick(struct zkl_member *member)
{
    if (member->clock.now_ms < member->read_only.begin_ms) return;
    member->read_only.begin_ms = ZKL_NEVER;
    if (!has_data(member)) return;
    zkl_server_end_hold(member->server, member->clock);
    if (!zkl_server_serve_read_only(member->server, member->clock)) {
        schedule(member);
        return;
    }
    member->read_only = (struct zkl_read_only) { .serves = true, .begin_ms = ZKL_NEVER };
    zkl_member_tell(member, ZKL_MEMBER_READ_ONLY, member->options.id, member->held.zxid, NULL);
}
