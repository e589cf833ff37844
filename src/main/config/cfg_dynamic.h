/* The keys and the name of the file that dynamicConfigFile names. */
#ifndef ZKLUA_MAIN_CONFIG_CFG_DYNAMIC_H
#define ZKLUA_MAIN_CONFIG_CFG_DYNAMIC_H

#include "main/config/cfg_reader.h"

/* Whether the key belongs to the member list: server.N, group.N, weight.N or version. */
bool zkl_cfg_is_member_key(const char *key);
/* Whether it is one of those, or a key that decides which member list applies. */
bool zkl_cfg_affects_members(const char *key);

/* The hexadecimal number after the last dot of a file name; 0 without one. */
int64_t zkl_cfg_name_version(const char *name);

/* Whether the key may stand in reader->file; if not, that is reported. A member list that is in no
 * file has the name "", and may have a version. */
bool zkl_cfg_fits_dynamic(struct zkl_cfg_reader *reader, const char *key, const char *value);

#endif
