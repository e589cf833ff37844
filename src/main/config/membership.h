/* Which member of an ensemble this server is, by its file myid. */
#ifndef ZKLUA_MAIN_MEMBERSHIP_H
#define ZKLUA_MAIN_MEMBERSHIP_H

#include "main/config/zoo_cfg.h"

/* For a configuration with several members: reads dataDir/myid into cfg->own_id, and takes from the
 * line of that member what the file does not say else: where clients connect. false: `tell` has
 * heard why. */
bool zkl_membership_find(struct zkl_zoo_cfg *cfg, zkl_cfg_tell_fn *tell, void *user);

/* What the driver is to know. `members` has room for all; its slices are the configuration's. */
struct zkl_member_options zkl_membership_options(
    const struct zkl_zoo_cfg *cfg, struct zkl_member_address members[ZKL_MEMBERS_MAX]);

/* Whether the quorum and election ports listen on every address. */
bool zkl_membership_listens_everywhere(const struct zkl_zoo_cfg *cfg);

#endif
