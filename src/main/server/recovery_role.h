/* Finds out what the other members can do for a server whose data is corrupt. */
#ifndef ZKLUA_MAIN_SERVER_RECOVERY_ROLE_H
#define ZKLUA_MAIN_SERVER_RECOVERY_ROLE_H

#include "store/store.h"

enum zkl_store_role zkl_recovery_role(const struct zkl_member_options *member);

/* The same for the member with this zoo.cfg and dataDir. Reads only the member list and myid, so it
 * works with settings that a server would refuse, and prints nothing. ZKL_ROLE_MEMBER, whose advice
 * begins with a check of the others, if they cannot be read. */
enum zkl_store_role zkl_recovery_role_read(const char *cfg_name, const char *data_directory);

#endif
