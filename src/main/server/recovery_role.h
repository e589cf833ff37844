/* Finds out what the other members can do for a server whose data is corrupt. */
#ifndef ZKLUA_MAIN_SERVER_RECOVERY_ROLE_H
#define ZKLUA_MAIN_SERVER_RECOVERY_ROLE_H

#include "main/config/zoo_cfg.h"
#include "store/store.h"

/* The role in the list that a start would use: that of `cfg`, or a newer one in zklua.members.
 * ZKL_ROLE_UNKNOWN if that file cannot be read, or if a pending reconfig would change the role. */
enum zkl_store_role zkl_recovery_role(const struct zkl_zoo_cfg *cfg);

/* The same for the server with this zoo.cfg and dataDir. Reads only the member list and myid, so it
 * works with settings that a server would refuse, and prints nothing. ZKL_ROLE_UNKNOWN if they
 * cannot be read. */
enum zkl_store_role zkl_recovery_role_read(const char *cfg_name, const char *data_directory);

#endif
