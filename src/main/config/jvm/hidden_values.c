/* See hidden_values.h. */
#include "main/config/jvm/hidden_values.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "main/config/cfg_secrets.h"
#include "main/config/cfg_settings.h"
#include "main/config/jvm/installation.h"

static void note_value(void *user, const struct zkl_cfg_setting *setting)
{
    if (setting->value != NULL) *(bool *)user = true;
}

/* Whether the configuration reader would report the value. */
static bool is_reported(const struct zkl_jvm_property *property)
{
    bool has_value = false;
    char text[1];
    const struct zkl_cfg_input input = {
        .text = text, .jvm = { property, 1 }, .report = note_value, .user = &has_value
    };
    struct zkl_zoo_cfg *cfg = malloc(sizeof *cfg);
    if (cfg == NULL) return false;
    zkl_zoo_cfg_init(cfg);
    zkl_zoo_cfg_read(cfg, &input);
    free(cfg);
    return has_value;
}

bool zkl_jvm_is_value_public(const struct zkl_jvm_property *property)
{
    if (zkl_cfg_may_be_secret(property->name)) return false;
    if (is_reported(property)) return true;
    return strstr(property->name, "passwordPath") == NULL &&
           property->value[zkl_cfg_plain_size(property->value)] == '\0';
}

static bool needs_value(const struct zkl_jvm_property *property)
{
    if (strcmp(property->value, ZKL_CFG_HIDDEN) != 0) return false;
    struct zkl_cfg_entry entry = { .key = property->name, .source = ZKL_CFG_FROM_JVM };
    entry.has_prefix = zkl_cfg_matches(ZKL_CFG_PREFIX "*", entry.key);
    if (entry.has_prefix) entry.key += strlen(ZKL_CFG_PREFIX);
    entry.row = zkl_cfg_find_key(entry.key);
    return entry.row != NULL && entry.row->kind != ZKL_KEY_SILENT &&
           entry.row->kind != ZKL_KEY_NOTE && zkl_cfg_no_effect(&entry) == NULL;
}

/* Accepting the placeholder would make it the superuser's password. */
static bool resolve(struct zkl_jvm_flags *flags, size_t index, const struct zkl_jvm_flags *source)
{
    const char *name = flags->properties[index].name, *value = zkl_jvm_flags_get(source, name);
    if (value != NULL) return zkl_jvm_flags_set_value(flags, index, value);
    snprintf(flags->error, sizeof flags->error,
             "-D%s=" ZKL_CFG_HIDDEN " stands for the value in SERVER_JVMFLAGS, JVMFLAGS or an "
             "environment file beside the zoo.cfg, but none sets it: run this command in the "
             "environment of zkServer.sh, or write the value",
             name);
    return false;
}

bool zkl_jvm_resolve_hidden(struct zkl_jvm_flags *flags, const char *cfg_name)
{
    size_t i = 0;
    while (i < flags->count && !needs_value(&flags->properties[i])) i++;
    if (i == flags->count) return true;
    char directory[ZKL_ZOO_CFG_PATH_MAX];
    snprintf(directory, sizeof directory, "%s", cfg_name);
    const struct zkl_installation_query query = { .cfg_directory = dirname(directory) };
    struct zkl_installation *installation = malloc(sizeof *installation);
    if (installation == NULL) {
        strcpy(flags->error, "out of memory");
        return false;
    }
    bool good = zkl_installation_find(installation, &query);
    if (!good) memcpy(flags->error, installation->error, sizeof flags->error);
    for (; good && i < flags->count; i++) {
        if (needs_value(&flags->properties[i])) good = resolve(flags, i, &installation->flags);
    }
    zkl_installation_free(installation);
    free(installation);
    return good;
}

void zkl_jvm_hide_argument(char *word)
{
    if (strncmp(word, "-D", 2) != 0) return;
    char shown[ZKL_CFG_SHOWN_NAME_SIZE];
    size_t size = strcspn(word, "="), kept = strcspn(zkl_cfg_shown_option(word, shown), "*");
    if (shown[kept] == '\0') {
        if (word[size] == '\0') return;
        if (!zkl_cfg_may_be_secret(shown + 2) && !zkl_cfg_includes_password(word + size)) return;
        kept = size + 1;
    }
    memset(word + kept, 'x', strlen(word + kept));
}
