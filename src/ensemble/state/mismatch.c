/* Whether a member has to distrust its own data. learner/repair.h describes how it is replaced. */
#include "ensemble/state/state.h"

static bool has_other_candidate(const struct zkl_member *member)
{
    const struct zkl_config *config = member->config;
    for (size_t i = 0; i < config->count; i++) {
        int64_t id = config->servers[i].id;
        if (id != member->options.id && zkl_config_may_lead(config, id)) return true;
    }
    return false;
}

bool zkl_member_data_is_suspect(const struct zkl_member *member)
{
    return !zkl_member_busy(member) && zkl_server_has_mismatch(member->server) &&
           has_other_candidate(member);
}
