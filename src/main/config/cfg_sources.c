/* Whether a setting counts where it stands. Apache ZooKeeper parses some keys of zoo.cfg itself, and
 * turns every other KEY into the property zookeeper.KEY, which replaces a JVM flag of that name. */
#include <string.h>
#include <strings.h>

#include "main/config/cfg_settings.h"

/* Apache ZooKeeper does not read a prefixed key. */
bool zkl_cfg_forgives_value(const struct zkl_cfg_entry *entry)
{
    unsigned flags = entry->row->flags;
    if (entry->source == ZKL_CFG_FROM_PREFIXED) return !(flags & PROTECTIVE);
    if (flags & FORGIVING_OFF) return entry->value[0] == '\0' || zkl_cfg_says_off(entry->value);
    return flags & FORGIVING;
}

bool zkl_cfg_has_entry(const struct zkl_cfg_entries *entries, const char *key, const char *value)
{
    for (size_t i = 0; i < entries->count; i++) {
        const struct zkl_cfg_entry *entry = &entries->all[i];
        if (entry->no_effect == NULL && entry->winner == NULL && strcmp(entry->key, key) == 0) {
            return strcmp(entry->value, value) == 0;
        }
    }
    return false;
}

static const char *no_effect_in_jvm(const struct zkl_cfg_entry *entry)
{
    if (strcmp(entry->key, "requireClientAuthScheme") == 0) {
        return "as in Apache ZooKeeper, this property rejects no client; to require SASL, set "
               "zookeeper.sessionRequireClientSASLAuth=true";
    }
    if (entry->row->flags & FILE_ONLY) {
        return "as in Apache ZooKeeper, this key is read only from zoo.cfg";
    }
    if (entry->row->flags & BARE_PROPERTY) {
        return entry->has_prefix ? "as in Apache ZooKeeper, this property has no prefix" : NULL;
    }
    if (entry->has_prefix || (entry->row->flags & PREFIX_OPTIONAL)) return NULL;
    return "as in Apache ZooKeeper, this property needs the prefix '" ZKL_CFG_PREFIX "'";
}

const char *zkl_cfg_no_effect(const struct zkl_cfg_entry *entry)
{
    if (entry->source == ZKL_CFG_FROM_JVM) return no_effect_in_jvm(entry);
    if (entry->has_prefix && (entry->row->flags & (FILE_ONLY | BARE_PROPERTY | RISKY))) {
        return "as in Apache ZooKeeper, it has no effect in this file unless you omit the prefix";
    }
    return NULL;
}

bool zkl_cfg_loses_protection(const struct zkl_cfg_entry *entry)
{
    unsigned flags = entry->row->flags;
    return entry->source == ZKL_CFG_FROM_PREFIXED && (flags & (FILE_ONLY | BARE_PROPERTY)) &&
           (flags & PROTECTIVE) && strcasecmp(entry->value, "false") != 0;
}

void zkl_cfg_compare_source(struct zkl_cfg_reader *reader, const struct zkl_cfg_entry *entry)
{
    const struct zkl_cfg_key *row = entry->row;
    bool is_applied = reader->setting->outcome == ZKL_CFG_APPLIED;
    bool is_default = row->default_value != NULL && strcmp(row->default_value, entry->value) == 0;
    if (entry->is_in_jvm) return;
    if (entry->source == ZKL_CFG_FROM_PREFIXED && is_applied) {
        zkl_cfg_conclude(reader, is_default ? ZKL_CFG_APPLIED : ZKL_CFG_DIFFERS,
                         "%s is applied as %s; Apache ZooKeeper ignores it in this file because "
                         "of the prefix",
                         entry->setting.name, entry->key);
    } else if ((row->flags & BARE_PROPERTY) && entry->overrides_jvm) {
        zkl_cfg_record(reader, ZKL_CFG_DIFFERS,
                       "Apache ZooKeeper ignores this key in zoo.cfg, and uses the JVM flag, which "
                       "has another value; in zklua, this line overrides the flag");
    } else if ((row->flags & BARE_PROPERTY) && is_applied && !is_default) {
        zkl_cfg_record(reader, ZKL_CFG_DIFFERS,
                       "Apache ZooKeeper ignores this key in zoo.cfg, and takes it only as a JVM "
                       "flag; zklua applies the value in zoo.cfg");
    }
}
