/* Reports a key that is not in the catalogue, and suggests the closest one that is. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "main/config/cfg_redact.h"
#include "main/config/cfg_settings.h"
#include "main/config/cfg_spelling.h"

enum { NAME_SIZE = ZKL_CFG_FOLDED_SIZE, FAR = NAME_SIZE }; /* a longer name is close to no key */

struct guess {
    const struct zkl_cfg_key *row; /* NULL: no key is close */
    char name[NAME_SIZE];
    bool is_near_miss; /* apart from case and punctuation, 1 edit away, or 2 for a long key */
};

/* The name that the entry would have in this row: its number takes the place of a '*'. */
static bool spell(const struct zkl_cfg_key *row, const char *key, char name[NAME_SIZE])
{
    size_t size = strcspn(row->name, "*");
    const char *number = key + strlen(key);
    if (row->name[size] == '*') {
        while (number > key && isdigit((unsigned char)number[-1])) number--;
        if (*number == '\0' && row->name[size - 1] == '.') return false;
    }
    return snprintf(name, NAME_SIZE, "%.*s%s", (int)size, row->name, number) < NAME_SIZE;
}

static bool ends_in_part(const char *name, const char *part)
{
    size_t size = strlen(name), part_size = strlen(part);
    return part_size >= 7 && size > part_size && name[size - part_size - 1] == '.' &&
           strcmp(name + size - part_size, part) == 0;
}

/* Whether `a` is `b` with its end moved forward, as datadirlog is datalogdir. */
static bool has_swapped_words(const char *a, const char *b)
{
    size_t size = strlen(a);
    if (size != strlen(b)) return false;
    for (; size >= 6; a++, b++, size--) {
        for (size_t cut = 3; cut + 3 <= size; cut++) {
            if (memcmp(a, b + size - cut, cut) == 0 && memcmp(a + cut, b, size - cut) == 0)
                return true;
        }
        if (*a != *b) break;
    }
    return false;
}

static bool is_foreign(const char *key)
{
    for (size_t i = 0; i < zkl_cfg_key_count; i++) {
        const char *foreign = zkl_cfg_keys[i].foreign;
        if (foreign != NULL && strcmp(foreign, key) == 0) return true;
    }
    return false;
}

static void find_closest(const char *key, struct guess *guess)
{
    char typed[NAME_SIZE], name[NAME_SIZE], known[NAME_SIZE];
    size_t best = FAR;
    *guess = (struct guess) { .row = NULL };
    if (!zkl_cfg_fold(key, typed) || is_foreign(key)) return;
    for (size_t i = 0; i < zkl_cfg_key_count; i++) {
        if (!spell(&zkl_cfg_keys[i], key, name) || !zkl_cfg_fold(name, known)) continue;
        size_t size = strlen(known), typed_size = strlen(typed), limit = size / 5 + 1, edits = FAR;
        if (size <= typed_size + limit && typed_size <= size + limit)
            edits = zkl_cfg_distance(typed, known);
        if (edits > limit) {
            bool is_related = ends_in_part(key, name) || ends_in_part(name, key) ||
                              has_swapped_words(typed, known);
            edits = is_related ? FAR - 1 : FAR;
        }
        if (edits >= best) continue;
        best = edits;
        guess->row = &zkl_cfg_keys[i];
        guess->is_near_miss = edits <= zkl_cfg_edits_max(size);
        snprintf(guess->name, sizeof guess->name, "%s", name);
    }
}

bool zkl_cfg_is_near_miss(const char *key)
{
    struct guess guess;
    find_closest(key, &guess);
    return guess.is_near_miss;
}

const struct zkl_cfg_key *zkl_cfg_suggestion(const char *key)
{
    struct guess guess;
    find_closest(key, &guess);
    return guess.row;
}

/* Whether the key would count, if it were spelled as guessed. */
static bool would_count(const struct zkl_cfg_entry *entry, const struct guess *guess)
{
    struct zkl_cfg_entry meant = *entry;
    meant.key = guess->name;
    meant.row = guess->row;
    return zkl_cfg_no_effect(&meant) == NULL;
}

/* Such as server.2=HOST:2888:3888, however the key is spelled. */
static bool looks_like_member(const struct zkl_cfg_entry *entry)
{
    size_t size = strlen(entry->key);
    return size > 0 && isdigit((unsigned char)entry->key[size - 1]) &&
           strchr(entry->value, ':') != NULL;
}

/* With or without a single member, the server is standalone. */
static bool is_one_of_members(const struct zkl_cfg_entries *entries,
                              const struct zkl_cfg_entry *entry)
{
    size_t count = 0;
    for (size_t i = 0; i < entries->count; i++) count += looks_like_member(&entries->all[i]);
    return count > 1 && looks_like_member(entry);
}

/* Whether the key is not set, and has this value by default. */
static bool is_default(const struct zkl_cfg_entries *entries, const struct zkl_cfg_key *row,
                       const char *value)
{
    for (size_t i = 0; i < entries->count; i++) {
        if (entries->all[i].no_effect == NULL && entries->all[i].row == row) return false;
    }
    return row->default_value != NULL && strcasecmp(row->default_value, value) == 0;
}

static bool is_fatal(const struct zkl_cfg_entries *entries, const struct zkl_cfg_entry *entry,
                     const struct guess *guess)
{
    if (!guess->is_near_miss || !(guess->row->flags & PROTECTIVE)) return false;
    /* Kafka's brokers have their own keys zookeeper.ssl.*, in lower case. */
    bool is_kafka = entry->source == ZKL_CFG_FROM_PREFIXED && zkl_cfg_matches("ssl.*", entry->key);
    if (is_kafka || !would_count(entry, guess)) return false;
    if (zkl_cfg_matches("server.*", guess->name) && !is_one_of_members(entries, entry))
        return false;
    if (zkl_cfg_has_entry(entries, guess->name, entry->value)) return false;
    return (guess->row->flags & TYPO_FATAL_AT_DEFAULT) ||
           !is_default(entries, guess->row, entry->value);
}

size_t zkl_cfg_false_separator_end(const char *name)
{
    /* Full-width '=', ':' and space, and the no-break space. */
    static const char *const marks[] = { "\xef\xbc\x9d", "\xef\xbc\x9a", "\xe3\x80\x80",
                                         "\xc2\xa0" };
    for (size_t at = 1; name[0] != '\0' && name[at] != '\0'; at++) {
        if (!isalnum((unsigned char)name[at - 1])) continue; /* not an indentation */
        for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
            if (strncmp(name + at, marks[i], strlen(marks[i])) == 0) return at + strlen(marks[i]);
        }
    }
    return 0;
}

/* The key in a JVM flag that was pasted into the file. */
static const char *without_flag(const char *key)
{
    if (zkl_cfg_matches("-D" ZKL_CFG_PREFIX "*", key)) return key + strlen("-D" ZKL_CFG_PREFIX);
    return zkl_cfg_matches("-D*", key) ? key + strlen("-D") : key;
}

void zkl_cfg_unknown(struct zkl_cfg_reader *reader, const struct zkl_cfg_entries *entries,
                     const struct zkl_cfg_entry *entry)
{
    const char *name = entry->setting.name;
    struct guess guess;
    find_closest(without_flag(entry->key), &guess);
    bool in_jvm = entry->source == ZKL_CFG_FROM_JVM;
    const char *prefix = in_jvm && entry->has_prefix ? ZKL_CFG_PREFIX : "";
    bool has_false_separator = !in_jvm && zkl_cfg_false_separator_end(name) > 0;
    const char *hint = has_false_separator ? " Its last character is not ASCII; write '='." : "";
    if (in_jvm && !entry->has_prefix &&
        (guess.row == NULL || !guess.is_near_miss || !would_count(entry, &guess))) {
        zkl_cfg_record(reader, ZKL_CFG_IGNORED, "it is a setting of Java, not of ZooKeeper");
    } else if (entry->hides_name && (guess.row == NULL || !is_fatal(entries, entry, &guess))) {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "unknown key '%s' is ignored; " ZKL_HIDDEN_REASON ": check "
                         "for a missing '=', or a space or line break in a value",
                         name);
    } else if (guess.row == NULL) {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED, "unknown key '%s' is ignored", name);
    } else if (is_fatal(entries, entry, &guess)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "unknown key '%s': did you mean '%s%s'?%s That key protects data or access. To "
                    "run as Apache ZooKeeper did, remove this setting; otherwise correct it",
                    name, prefix, guess.name, hint);
    } else {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "unknown key '%s' is ignored: did you mean '%s%s'?%s", name, prefix,
                         guess.name, hint);
    }
}
