/* See cfg_dynamic.h. */
#include "main/config/cfg_dynamic.h"

#include <string.h>

#include "wire/codec.h"

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool zkl_cfg_is_member_key(const char *key)
{
    return has_prefix(key, "server.") || has_prefix(key, "group.") || has_prefix(key, "weight.") ||
           strcmp(key, "version") == 0;
}

bool zkl_cfg_affects_members(const char *key)
{
    return zkl_cfg_is_member_key(key) || strcmp(key, "dynamicConfigFile") == 0 ||
           strcmp(key, "reconfigEnabled") == 0 || strcmp(key, "standaloneEnabled") == 0;
}

int64_t zkl_cfg_name_version(const char *name)
{
    const char *dot = strrchr(name, '.');
    uint64_t version;
    if (dot == NULL || !zkl_parse_hex(zkl_text(dot + 1), &version)) return 0;
    return version <= INT64_MAX ? (int64_t)version : 0;
}

bool zkl_cfg_fits_dynamic(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (strcmp(key, "version") == 0 && reader->file[0] != '\0') {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "version is not allowed in a dynamic configuration file: remove it, and end "
                    "the name of the file with .%s",
                    value);
    } else if (!zkl_cfg_is_member_key(key)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "%s is not allowed in a dynamic configuration file: move it to zoo.cfg", key);
    } else {
        return true;
    }
    return false;
}
