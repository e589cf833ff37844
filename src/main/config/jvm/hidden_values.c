/* See hidden_values.h. */
#define _POSIX_C_SOURCE 200809L

#include "main/config/jvm/hidden_values.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "host/same_file.h"
#include "main/config/cfg_secrets.h"
#include "main/config/cfg_settings.h"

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

/* Whether the server uses the value. */
static bool is_read(const struct zkl_jvm_property *property)
{
    struct zkl_cfg_entry entry = { .key = property->name, .source = ZKL_CFG_FROM_JVM };
    entry.has_prefix = zkl_cfg_matches(ZKL_CFG_PREFIX "*", entry.key);
    if (entry.has_prefix) entry.key += strlen(ZKL_CFG_PREFIX);
    entry.row = zkl_cfg_find_key(entry.key);
    return entry.row != NULL && entry.row->kind != ZKL_KEY_SILENT &&
           entry.row->kind != ZKL_KEY_NOTE && zkl_cfg_no_effect(&entry) == NULL;
}

/* For a property that the server does not use: a misspelled password key, or another program's. */
static bool suggests_secret(const char *name)
{
    static const char *const ends[] = { "key", "pwd", "pw", "credential", "credentials", "auth" };
    size_t size = strlen(name);
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        size_t end = strlen(ends[i]);
        if (size >= end && strcasecmp(name + size - end, ends[i]) == 0) return true;
    }
    if (zkl_cfg_matches(ZKL_CFG_PREFIX "*", name)) name += strlen(ZKL_CFG_PREFIX);
    const struct zkl_cfg_key *row = zkl_cfg_suggestion(name);
    return row != NULL && zkl_secret_word_end(row->name) > 0;
}

/* Whether the value has password=..., or USER:PASSWORD alone or in a URL. */
static bool has_credentials(const char *value)
{
    size_t secret_end = zkl_secret_word_end(value);
    if (secret_end > 0 && strpbrk(value + secret_end, "=:") != NULL) return true;
    const char *at = strchr(value, ':');
    if (zkl_cfg_includes_password(value)) return true;
    if (at == NULL || value[zkl_cfg_plain_size(value)] == '\0') return false;
    for (; at != NULL; at = strchr(at + 1, ':')) {
        size_t digits = strspn(at + 1, "0123456789");
        bool is_port = digits > 0 && strchr(",/;:?", at[1 + digits]) != NULL;
        bool is_scheme = at[1] == '/' || (at - value >= 4 && (strncmp(at - 4, "file", 4) == 0 ||
                                                              strncmp(at - 4, "path", 4) == 0));
        if (!is_port && !is_scheme) return true;
    }
    return strchr(value, '@') != NULL;
}

bool zkl_jvm_is_value_public(const struct zkl_jvm_property *property)
{
    const char *value = property->value;
    if (zkl_cfg_may_be_secret(property->name)) return false;
    if (is_reported(property)) return true;
    if (strstr(property->name, "passwordPath") != NULL) return false;
    if (!is_read(property)) return !suggests_secret(property->name) && !has_credentials(value);
    return value[zkl_cfg_plain_size(value)] == '\0' && strchr(value, ':') == NULL;
}

static bool needs_value(const struct zkl_jvm_property *property)
{
    return strcmp(property->value, ZKL_CFG_HIDDEN) == 0 && is_read(property);
}

static const char *directory_of(const char *name, char buffer[ZKL_ZOO_CFG_PATH_MAX])
{
    snprintf(buffer, ZKL_ZOO_CFG_PATH_MAX, "%s", name);
    return dirname(buffer);
}

const char *zkl_jvm_hidden_directory(const struct zkl_installation *installation,
                                     char buffer[ZKL_ZOO_CFG_PATH_MAX])
{
    char other[ZKL_ZOO_CFG_PATH_MAX];
    if (installation->env.sourced_count == 0) return NULL;
    const char *directory = directory_of(installation->env.sourced[0], buffer);
    if (zkl_is_same_file(directory, directory_of(installation->cfg_name, other))) return NULL;
    for (size_t i = 0; i < installation->flags.count; i++) {
        const struct zkl_jvm_property *property = &installation->flags.properties[i];
        if (is_read(property) && !zkl_jvm_is_value_public(property)) return directory;
    }
    return NULL;
}

/* Accepting the placeholder would make it the superuser's password. */
static bool resolve(struct zkl_jvm_flags *flags, size_t index, const struct zkl_jvm_flags *source)
{
    const char *name = flags->properties[index].name, *value = zkl_jvm_flags_get(source, name);
    if (value != NULL) return zkl_jvm_flags_set_value(flags, index, value);
    snprintf(flags->error, sizeof flags->error,
             "-D%s=" ZKL_CFG_HIDDEN " stands for the value in SERVER_JVMFLAGS, JVMFLAGS or an "
             "environment file in the configuration directory, but none sets it: run this command "
             "in the "
             "environment of zkServer.sh, or write the value",
             name);
    return false;
}

bool zkl_jvm_resolve_hidden(struct zkl_jvm_flags *flags, const char *cfg_name)
{
    size_t i = 0;
    while (i < flags->count && !needs_value(&flags->properties[i])) i++;
    if (i == flags->count) return true;
    char buffer[ZKL_ZOO_CFG_PATH_MAX];
    const char *named = zkl_jvm_flags_get(flags, ZKL_JVM_ENV_DIRECTORY);
    const struct zkl_installation_query query = {
        .cfg_directory = named != NULL ? named : directory_of(cfg_name, buffer)
    };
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
