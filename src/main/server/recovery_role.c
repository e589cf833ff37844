/* See recovery_role.h. */
#define _POSIX_C_SOURCE 200809L /* open_memstream */

#include "main/server/recovery_role.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "ensemble/membership/config.h"
#include "main/config/cfg_file.h"
#include "wire/properties.h"

static enum zkl_store_role role_in(const struct zkl_config *list, int64_t id)
{
    struct zkl_ids own, others;
    zkl_ids_clear(&own);
    zkl_ids_clear(&others);
    for (size_t i = 0; i < list->count; i++) {
        zkl_ids_add(list->servers[i].id == id ? &own : &others, list->servers[i].id);
    }
    if (list->count == 1 || zkl_config_is_quorum(list, &own)) return ZKL_ROLE_SOLE_VOTER;
    return zkl_config_is_quorum(list, &others) ? ZKL_ROLE_MEMBER : ZKL_ROLE_NEEDED_VOTER;
}

enum zkl_store_role zkl_recovery_role(const struct zkl_member_options *member)
{
    struct zkl_config *list = zkl_config_create(&member->allocator, member->members,
                                                member->member_count, 0, NULL);
    enum zkl_store_role role = list != NULL ? role_in(list, member->id) : ZKL_ROLE_MEMBER;
    zkl_config_free(&member->allocator, list);
    return role;
}

/* --- from the files --------------------------------------------------------------------------- */

struct found {
    FILE *list; /* collects the entries of the member list */
    char dynamic_file[PATH_MAX];
};

static bool is_numbered(const char *key, const char *prefix)
{
    size_t size = strlen(prefix);
    return strncmp(key, prefix, size) == 0 && key[size] >= '0' && key[size] <= '9';
}

static bool take_entry(void *user, int line, const char *key, const char *value)
{
    struct found *found = user;
    (void)line;
    if (is_numbered(key, "server.") || is_numbered(key, "group.") || is_numbered(key, "weight.")) {
        fprintf(found->list, "%s=%s\n", key, value);
    } else if (strcmp(key, "dynamicConfigFile") == 0) {
        snprintf(found->dynamic_file, sizeof found->dynamic_file, "%s", value);
    }
    return true;
}

/* Returns the text, to be freed, or NULL. A pipe is not read a second time. */
static char *read_file(const char *name, size_t *size)
{
    struct stat about;
    char *text = NULL;
    if (stat(name, &about) == 0 && S_ISREG(about.st_mode)) zkl_cfg_file_read(name, &text, size);
    return text;
}

static void collect(const char *name, struct found *found)
{
    size_t size;
    char *text = read_file(name, &size);
    if (text != NULL) zkl_properties_read_leniently(text, size, take_entry, found);
    free(text);
}

/* -1: unknown. */
static int64_t read_id(const char *data_directory)
{
    char name[PATH_MAX], *end;
    size_t size;
    snprintf(name, sizeof name, "%s/myid", data_directory);
    char *text = read_file(name, &size);
    if (text == NULL) return -1;
    text[size] = '\0';
    const char *digits = text + strcspn(text, "0123456789"); /* after a byte-order mark */
    int64_t id = strtoll(digits, &end, 10);
    if (end == digits) id = -1;
    free(text);
    return id;
}

enum zkl_store_role zkl_recovery_role_read(const char *cfg_name, const char *data_directory)
{
    char *text = NULL;
    size_t size = 0;
    struct found found = { .list = open_memstream(&text, &size) };
    if (found.list == NULL) return ZKL_ROLE_MEMBER;
    collect(cfg_name, &found);
    if (found.dynamic_file[0] != '\0') {
        rewind(found.list); /* that file replaces the entries in zoo.cfg */
        collect(found.dynamic_file, &found);
    }
    struct zkl_config_view view;
    bool is_read = fclose(found.list) == 0 &&
                   zkl_config_read((struct zkl_slice) { (const uint8_t *)text, size }, &view) ==
                       ZKL_OK &&
                   view.config.voter_count > 0;
    enum zkl_store_role role = is_read ? role_in(&view.config, read_id(data_directory))
                                       : ZKL_ROLE_MEMBER;
    free(text);
    return role;
}
