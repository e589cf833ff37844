/* Looks for ZooKeeper's JVM properties in places that this start does not read: variables of other
 * launchers, environment files beside the zoo.cfg, Apache's scripts, and the files that these name by
 * absolute paths. Files are searched as text and never run. */
#ifndef ZKLUA_MAIN_UNREAD_FLAGS_H
#define ZKLUA_MAIN_UNREAD_FLAGS_H

#include "main/config/jvm/installation.h"
#include "main/server/plan.h"

/* Prints a warning for each property that is set there, and neither in `applied` nor in the plan's
 * zoo.cfg. `installation` is what zkServer.sh has read; NULL: nothing.
 * false: one of them demands authentication, and `only_warns` is false; or a file is too large. */
bool zkl_unread_flags_check(const struct zkl_plan *plan, const struct zkl_jvm_flags *applied,
                            const struct zkl_installation *installation, bool only_warns);

/* Warns if this is a systemd service, which has no zoo.cfg, on a host that has Debian's. */
void zkl_unread_flags_warn_service(void);

#endif
