/* See cfg_settings.h. */
#define _DEFAULT_SOURCE /* explicit_bzero */

#include "main/config/cfg_settings.h"

#include <stdlib.h>
#include <string.h>

#include "main/config/cfg_differences.h"
#include "main/config/cfg_dynamic.h"
#include "main/config/cfg_secrets.h"
#include "wire/properties.h"

enum { SETTINGS_MAX = 10000 };

/* Whether a report may show the value. That of a key which is not read could be anything. */
static bool is_public(const struct zkl_cfg_entry *entry)
{
    if (entry->source == ZKL_CFG_FROM_JVM && entry->no_effect != NULL) return false;
    if (entry->row == NULL || zkl_cfg_may_be_secret(entry->key)) return false;
    if (strstr(entry->key, "passwordPath") != NULL && zkl_cfg_is_misplaced_password(entry->value))
        return false;
    const char *value = entry->value;
    if (zkl_cfg_reads_file(entry->row)) return value[zkl_file_name_plain_size(value)] == '\0';
    /* These are accepted as any text, but USER:PASSWORD is never what they mean. */
    if (zkl_cfg_matches("superUser*", entry->key) && strpbrk(value, ": \t") != NULL) return false;
    if (strcmp(entry->key, "enforce.auth.schemes") == 0)
        return value[zkl_cfg_plain_size(value)] == '\0';
    return !zkl_cfg_includes_password(value);
}

static bool add(struct zkl_cfg_entries *entries, struct zkl_cfg_setting setting)
{
    if (entries->count == SETTINGS_MAX) return false;
    if (entries->count == entries->room) {
        size_t room = 2 * entries->room + 64;
        struct zkl_cfg_entry *all = realloc(entries->all, room * sizeof *all);
        if (all == NULL) return false;
        entries->all = all;
        entries->room = room;
    }
    bool has_prefix = zkl_cfg_matches(ZKL_CFG_PREFIX "*", setting.name);
    struct zkl_cfg_entry *entry = &entries->all[entries->count++];
    *entry = (struct zkl_cfg_entry) {
        .setting = setting,
        .key = setting.name + (has_prefix ? strlen(ZKL_CFG_PREFIX) : 0),
        .value = setting.value,
        .has_prefix = has_prefix,
        .source = has_prefix ? ZKL_CFG_FROM_PREFIXED : ZKL_CFG_FROM_FILE,
    };
    if (setting.line == 0) entry->source = ZKL_CFG_FROM_JVM;
    entry->row = zkl_cfg_find_key(entry->key);
    if (entry->row != NULL) entry->no_effect = zkl_cfg_no_effect(entry);
    if (!is_public(entry)) entry->setting.value = NULL;
    return true;
}

static bool add_line(void *user, int line, const char *name, const char *value)
{
    /* What follows was meant as the value, and may be a secret. The name is in our own text. */
    size_t end = zkl_cfg_false_separator_end(name);
    if (end > 0) ((char *)(uintptr_t)name)[end] = '\0';
    return add(user, (struct zkl_cfg_setting) { .name = name, .value = value, .line = line });
}

static bool add_properties(struct zkl_cfg_entries *entries, struct zkl_jvm_properties jvm)
{
    for (size_t i = 0; i < jvm.count; i++) {
        const struct zkl_jvm_property *property = &jvm.all[i];
        struct zkl_cfg_setting setting = {
            .name = property->name,
            .value = property->value,
            .origin = property->origin,
        };
        if (!add(entries, setting)) return false;
    }
    return true;
}

/* By key, and the entry that counts first: that of the strongest source, and there the last. */
static int compare(const void *left, const void *right)
{
    const struct zkl_cfg_entry *a = *(struct zkl_cfg_entry *const *)left;
    const struct zkl_cfg_entry *b = *(struct zkl_cfg_entry *const *)right;
    int order = strcmp(a->key, b->key);
    if (order == 0) order = (int)a->source - (int)b->source;
    return order != 0 ? order : (a < b) - (a > b);
}

static bool choose_winners(struct zkl_cfg_entries *entries)
{
    struct zkl_cfg_entry **sorted = calloc(entries->count + 1, sizeof(struct zkl_cfg_entry *));
    if (sorted == NULL) return false;
    size_t count = 0;
    for (size_t i = 0; i < entries->count; i++) {
        struct zkl_cfg_entry *entry = &entries->all[i];
        if (entry->row != NULL && entry->no_effect == NULL) sorted[count++] = entry;
    }
    qsort((void *)sorted, count, sizeof(struct zkl_cfg_entry *), compare);
    for (size_t i = 0, first = 0; i < count; i++) {
        if (strcmp(sorted[i]->key, sorted[first]->key) != 0) first = i;
        if (i != first) sorted[i]->winner = sorted[first];
        if (sorted[i]->source == ZKL_CFG_FROM_JVM &&
            (i == first || sorted[i - 1]->source != ZKL_CFG_FROM_JVM)) {
            sorted[first]->is_in_jvm = strcmp(sorted[i]->value, sorted[first]->value) == 0;
            sorted[first]->overrides_jvm = !sorted[first]->is_in_jvm;
        }
    }
    free((void *)sorted);
    return true;
}

static void say_overridden(struct zkl_cfg_reader *reader, const struct zkl_cfg_entry *entry)
{
    const struct zkl_cfg_setting *own = &entry->setting, *other = &entry->winner->setting;
    if (entry->source == ZKL_CFG_FROM_JVM && strcmp(entry->value, entry->winner->value) == 0) {
        zkl_cfg_record(reader, ZKL_CFG_IGNORED, "it is set again, to the same value");
    } else if (other->line == 0) {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED, "%s is ignored: it is set again in %s", own->name,
                         other->origin);
    } else {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED, "%s is ignored: it is set again on line %d%s",
                         own->name, other->line, own->line == 0 ? " of zoo.cfg" : "");
    }
}

static void apply(struct zkl_cfg_reader *reader, const struct zkl_cfg_entry *entry)
{
    reader->is_lenient = zkl_cfg_forgives_value(entry);
    struct zkl_cfg_seen *seen = &reader->seen[entry->row - zkl_cfg_keys];
    *seen = (struct zkl_cfg_seen) { .is_set = true, .is_from_jvm = entry->is_in_jvm };
    if (entry->value[0] != '\0') reader->cfg->has_value[entry->row - zkl_cfg_keys] = true;
    size_t deferred_count = reader->deferred_count;
    /* Later messages would print it as a file or a host. Other kinds report it as malformed. */
    bool is_text = entry->row->kind == ZKL_KEY_TEXT || entry->row->kind == ZKL_KEY_PATH;
    if (is_text && !zkl_cfg_may_be_secret(entry->key) && zkl_cfg_includes_password(entry->value)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "the value of %s " ZKL_CFG_INCLUDES_PASSWORD,
                    entry->key);
        return;
    }
    if (is_text && entry->setting.value != NULL) reader->value = NULL; /* any text is valid */
    const char *key = entry->hides_name ? entry->setting.name : entry->key;
    zkl_cfg_read_value(reader, entry->row, key, entry->value);
    if (reader->deferred_count == deferred_count) zkl_cfg_compare_source(reader, entry);
}

/* In a file, a prefix that disables a protective key is as grave as a typing error in it. */
static void say_no_effect(struct zkl_cfg_reader *reader, const struct zkl_cfg_entries *entries,
                          const struct zkl_cfg_entry *entry)
{
    const char *name = entry->setting.name;
    if (zkl_cfg_loses_protection(entry) && !zkl_cfg_has_entry(entries, entry->key, entry->value)) {
        zkl_cfg_say(
            reader, ZKL_CFG_ERROR,
            "%s has no effect because of its prefix, and %s protects data or access. To run "
            "as Apache ZooKeeper did, remove this setting; otherwise omit the prefix",
            name, entry->key);
    } else {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED, "%s is ignored: %s", name, entry->no_effect);
    }
}

static void decide(struct zkl_cfg_reader *reader, const struct zkl_cfg_entries *entries,
                   const struct zkl_cfg_entry *entry)
{
    const char *name = entry->setting.name;
    if (reader->only_members && !zkl_cfg_affects_members(name)) return;
    if (reader->file != NULL && !zkl_cfg_fits_dynamic(reader, name, entry->value)) return;
    if (entry->row == NULL) {
        zkl_cfg_unknown(reader, entries, entry);
    } else if (entry->row->kind == ZKL_KEY_SILENT) {
        zkl_cfg_read_value(reader, entry->row, entry->key, entry->value);
    } else if (entry->no_effect != NULL) {
        say_no_effect(reader, entries, entry);
    } else if (entry->winner != NULL) {
        say_overridden(reader, entry);
    } else if (reader->skips_members && zkl_cfg_is_member_key(name)) {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "%s is ignored: dynamicConfigFile has the member list", name);
    } else {
        apply(reader, entry);
    }
}

static void begin_setting(struct zkl_cfg_reader *reader, struct zkl_cfg_setting *setting,
                          enum zkl_cfg_source source)
{
    setting->why = reader->why;
    reader->why[0] = '\0';
    reader->setting = setting;
    reader->line = setting->line;
    reader->source = source;
}

static void end_setting(struct zkl_cfg_reader *reader, bool is_decided)
{
    const struct zkl_cfg_input *input = reader->input;
    const char *value = reader->setting->value;
    /* Only a value that was applied is known to be what its key expects. */
    bool is_valid = reader->setting->outcome == ZKL_CFG_APPLIED || reader->value == NULL;
    if (!is_valid && value != NULL && value[zkl_cfg_plain_size(value)] != '\0')
        reader->setting->value = NULL;
    if (is_decided && input->report != NULL) input->report(input->user, reader->setting);
    reader->value = reader->why_hidden = NULL;
    reader->setting = NULL;
    reader->is_lenient = false;
    reader->line = 0;
    reader->source = ZKL_CFG_FROM_FILE;
}

static void read_entry(struct zkl_cfg_reader *reader, const struct zkl_cfg_entries *entries,
                       struct zkl_cfg_entry *entry, struct zkl_cfg_position *position)
{
    size_t deferred_count = reader->deferred_count;
    char shown[ZKL_CFG_SHOWN_NAME_SIZE], reason[ZKL_CFG_REASON_SIZE];
    const char *name = entry->setting.name;
    if (entry->source == ZKL_CFG_FROM_JVM && !position->is_in_jvm)
        *position = (struct zkl_cfg_position) { .is_in_jvm = true };
    entry->setting.name = zkl_cfg_shown_name(position, name, entry->value, shown);
    entry->hides_name = entry->setting.name == shown;
    if (entry->hides_name) entry->setting.value = NULL;
    if (reader->file != NULL) entry->setting.origin = reader->file;
    if (entry->setting.line > 0 && zkl_cfg_is_password(entry->key)) {
        reader->cfg->secret_line = entry->setting.line;
    }
    entry->setting.possible_differences = zkl_cfg_possible_differences(entry);
    begin_setting(reader, &entry->setting, entry->source);
    reader->value = entry->value;
    zkl_cfg_explain_hidden(entry->value + zkl_cfg_plain_size(entry->value), reason);
    reader->why_hidden = reason;
    decide(reader, entries, entry);
    end_setting(reader, reader->deferred_count == deferred_count);
    entry->setting.name = name;
}

void zkl_cfg_decide_deferred(struct zkl_cfg_reader *reader)
{
    for (size_t i = 0; i < reader->deferred_count; i++) {
        struct zkl_cfg_deferred *deferred = &reader->deferred[i];
        const char *name = deferred->setting.name;
        begin_setting(reader, &deferred->setting, deferred->source);
        bool is_used = deferred->is_used(reader->cfg);
        if (is_used && deferred->only_differs) {
            zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS, "%s", deferred->refusal);
        } else if (is_used) {
            zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s: %s", name, deferred->refusal);
        } else {
            zkl_cfg_conclude(reader, ZKL_CFG_IGNORED, "%s is ignored: %s", name, deferred->unused);
        }
        end_setting(reader, true);
    }
}

static bool has_dynamic_file(const struct zkl_cfg_entries *entries)
{
    for (size_t i = 0; i < entries->count; i++) {
        const struct zkl_cfg_entry *entry = &entries->all[i];
        if (entry->source == ZKL_CFG_FROM_FILE && strcmp(entry->key, "dynamicConfigFile") == 0) {
            return true;
        }
    }
    return false;
}

static bool read_entries(struct zkl_cfg_reader *reader, char *text, size_t size,
                         struct zkl_jvm_properties jvm)
{
    struct zkl_cfg_entries entries = { .all = NULL };
    const char *why = NULL;
    int bad_line = zkl_properties_read(text, size, add_line, &entries, &why);
    if (bad_line < 0 || !add_properties(&entries, jvm) || !choose_winners(&entries)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s",
                    entries.count == SETTINGS_MAX ? "too many settings: the limit is 10000"
                                                  : "out of memory");
        free(entries.all);
        return false;
    }
    reader->skips_members = reader->file == NULL && has_dynamic_file(&entries);
    struct zkl_cfg_position position = { .is_in_jvm = false };
    for (size_t i = 0; i < entries.count; i++)
        read_entry(reader, &entries, &entries.all[i], &position);
    free(entries.all);
    reader->line = bad_line;
    if (bad_line > 0) zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s", why);
    return bad_line == 0;
}

bool zkl_cfg_read_settings(struct zkl_cfg_reader *reader, char *text, size_t size,
                           struct zkl_jvm_properties jvm)
{
    uint8_t *original = malloc(size + 1);
    if (original == NULL) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "out of memory");
        return false;
    }
    memcpy(original, text, size);
    reader->original = (struct zkl_slice) { original, size };
    bool is_read = read_entries(reader, text, size, jvm);
    reader->original = zkl_text("");
    explicit_bzero(original, size); /* passwords */
    free(original);
    return is_read;
}
