/* Collects the settings of a file and of the JVM, decides which of them count, and applies those. */
#ifndef ZKLUA_MAIN_CONFIG_CFG_SETTINGS_H
#define ZKLUA_MAIN_CONFIG_CFG_SETTINGS_H

#include "main/config/cfg_keys.h"

#define ZKL_CFG_PREFIX "zookeeper."

/* A line of a file, or a JVM property. */
struct zkl_cfg_entry {
    struct zkl_cfg_setting setting;
    const char *key, *value;       /* the key is the name without ZKL_CFG_PREFIX */
    const struct zkl_cfg_key *row; /* NULL: the key is unknown */
    enum zkl_cfg_source source;
    bool has_prefix;
    bool hides_name;                    /* setting.name is not the name as written */
    const char *no_effect;              /* why it does not count where it stands; NULL: it does */
    const struct zkl_cfg_entry *winner; /* another entry of this key, which counts instead */
    bool is_in_jvm;                     /* a JVM property gives the key this value */
    bool overrides_jvm;                 /* a JVM property gives it another value */
};

struct zkl_cfg_entries {
    struct zkl_cfg_entry *all;
    size_t count, room;
};

/* cfg_sources.c: whether an entry that counts gives the key this value. */
bool zkl_cfg_has_entry(const struct zkl_cfg_entries *entries, const char *key, const char *value);

/* Reads `text`, which is zoo.cfg or reader->file, and the properties. The text is changed, and has
 * room for one byte more. false: it cannot be parsed, which was reported. */
bool zkl_cfg_read_settings(struct zkl_cfg_reader *reader, char *text, size_t size,
                           struct zkl_jvm_properties jvm);

/* cfg_sources.c: why the entry has no effect where it stands; NULL: it has one. */
const char *zkl_cfg_no_effect(const struct zkl_cfg_entry *entry);
/* cfg_sources.c: whether an entry without effect was meant to protect data or access. */
bool zkl_cfg_loses_protection(const struct zkl_cfg_entry *entry);
/* cfg_sources.c: reports if Apache would take another value, because it does not read the entry. */
void zkl_cfg_compare_source(struct zkl_cfg_reader *reader, const struct zkl_cfg_entry *entry);

/* cfg_sources.c: whether an invalid value of the entry is ignored with a note, and not refused. */
bool zkl_cfg_forgives_value(const struct zkl_cfg_entry *entry);
/* cfg_values.c: whether the key names a file that must exist, other than a passwordPath. */
bool zkl_cfg_reads_file(const struct zkl_cfg_key *key);
/* cfg_booleans.c: whether the value is false, no, off or 0, also in quotes or before a comment. */
bool zkl_cfg_says_off(const char *value);
/* cfg_unknown.c: the size of `name` up to and including a character that only looks like a
 * separator, such as a full-width '='; 0: it has none. */
size_t zkl_cfg_false_separator_end(const char *name);
/* cfg_unknown.c: whether the key is one or two typing errors away from a known one. */
bool zkl_cfg_is_near_miss(const char *key);
/* cfg_unknown.c: the known key that it resembles most, or NULL. */
const struct zkl_cfg_key *zkl_cfg_suggestion(const char *key);
/* cfg_unknown.c: reports an entry without a row. */
void zkl_cfg_unknown(struct zkl_cfg_reader *reader, const struct zkl_cfg_entries *entries,
                     const struct zkl_cfg_entry *entry);

#endif
