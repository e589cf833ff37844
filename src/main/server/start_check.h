/* Refuses a finished plan that has lost a demand for authentication: one that its data directory
 * records (auth_demands.h), one in flags that were not read (unread_flags.h), or one in a place where it
 * has no effect (stray_demands.h). Also refuses an unsafe systemd unit (unit_check.h). */
#ifndef ZKLUA_MAIN_SERVER_START_CHECK_H
#define ZKLUA_MAIN_SERVER_START_CHECK_H

#include "main/config/jvm/installation.h"
#include "main/server/plan.h"

/* `applied` and `installation` are as in unread_flags.h. Writes nothing. Returns an exit status. */
int zkl_start_check(const struct zkl_plan *plan, const struct zkl_jvm_flags *applied,
                    const struct zkl_installation *installation);

#endif
