/* See hold.h. */
#include "ensemble/state/hold.h"

#include "ensemble/state/state.h"

static bool may_rejoin(const struct zkl_member *member)
{
    return !member->reload && !zkl_member_data_is_suspect(member) &&
           !zkl_identity_is_foreign(member) &&
           zkl_member_find(member, member->options.id) != NULL;
}

void zkl_member_stop_serving(struct zkl_member *member)
{
    if (may_rejoin(member)) {
        zkl_server_hold(member->server, member->clock);
    } else {
        zkl_server_retire(member->server, member->clock);
    }
}

void zkl_member_check_hold(struct zkl_member *member)
{
    if (!may_rejoin(member)) zkl_server_end_hold(member->server, member->clock);
}
