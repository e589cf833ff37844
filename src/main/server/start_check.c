/* See start_check.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "main/server/start_check.h"

#include "main/server/auth_demands.h"
#include "main/server/errors.h"
#include "main/server/stray_demands.h"
#include "main/server/unit_check.h"
#include "main/server/unread_flags.h"

/* Unread flags do not stop a server that is configured by options: it replaces no Java server, so the
 * variables in its environment may be meant for another program. */
int zkl_start_check(const struct zkl_plan *plan, const struct zkl_jvm_flags *applied,
                    const struct zkl_installation *installation)
{
    bool is_met = zkl_auth_demands_check(plan);
    bool has_options = plan->cfg_name == NULL && installation == NULL;
    bool is_safe = zkl_unread_flags_check(plan, applied, installation, is_met && has_options);
    is_safe = zkl_unit_check(plan) && is_safe;
    is_safe = zkl_stray_demands_check(plan, applied) && is_safe;
    if (has_options) zkl_unread_flags_warn_service();
    return is_safe && is_met ? ZKL_EXIT_OK : ZKL_EXIT_USAGE;
}
