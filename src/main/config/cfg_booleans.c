/* Parses the booleans of a zoo.cfg as Apache ZooKeeper does.
 *
 * Apache refuses anything but true and false for the keys that it parses itself. For most others,
 * every value but true means false. */
#include <string.h>
#include <strings.h>

#include "main/config/cfg_settings.h"

bool zkl_cfg_says_off(const char *value)
{
    static const char *const words[] = { "false", "no", "off", "0" };
    value += strspn(value, "\"'");
    size_t size = strcspn(value, "\"' \t#;");
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strlen(words[i]) == size && strncasecmp(words[i], value, size) == 0) return true;
    }
    return false;
}

/* A port that the value plainly turns off stays closed, although Apache opens it. */
static bool read_admin_switch(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (strcmp(value, "false") == 0) return false;
    if (zkl_cfg_says_off(value)) {
        zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                         "%s=%s is read as false, but as true by Apache ZooKeeper: write %s=false",
                         key, value, key);
        return false;
    }
    if (strcasecmp(value, "true") != 0) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE, "%s=%s is read as true, as in Apache ZooKeeper%s", key,
                    value, zkl_cfg_hint(value));
    }
    return true;
}

bool zkl_cfg_read_bool(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *row,
                       const char *value, bool *yes)
{
    const char *key = row->name;
    enum zkl_cfg_syntax syntax = row->syntax;
    bool is_on_by_default = *yes;
    if (syntax == LOWERCASE_FALSE) {
        *yes = read_admin_switch(reader, key, value);
        return true;
    }
    *yes = strcasecmp(value, "true") == 0;
    if (*yes && syntax == LOWERCASE_TRUE && strcmp(value, "true") != 0) {
        *yes = reader->source == ZKL_CFG_FROM_FILE; /* a JVM flag is read as by Apache */
        if (*yes) {
            zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                             "%s=%s is read as true, but as false by Apache ZooKeeper: write %s=true",
                             key, value, key);
        }
    }
    if (*yes || strcasecmp(value, "false") == 0) return true;
    bool is_plain = zkl_cfg_says_off(value) || (value[0] == '\0' && !is_on_by_default);
    if (syntax == STRICT || (syntax == GUARDED && !is_plain)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s must be true or false, not '%s'%s%s", key, value,
                    syntax == GUARDED ? ", which Apache ZooKeeper reads as false" : "",
                    zkl_cfg_hint(value));
        return false;
    }
    zkl_cfg_say(reader, ZKL_CFG_NOTE,
                "%s=%s is read as false, as in Apache ZooKeeper: only true turns it on%s", key, value,
                zkl_cfg_hint(value));
    return true;
}
