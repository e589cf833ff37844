/* See stray_demands.h. */
#define _GNU_SOURCE /* environ */

#include "main/server/stray_demands.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "host/input_file.h"
#include "main/config/cfg_file.h"
#include "main/config/cfg_settings.h"
#include "main/server/auth_demands.h"
#include "main/server/errors.h"
#include "wire/properties.h"

/* Whether `text` has KEY=VALUE before any comment, with a value that is neither empty nor off. */
static bool sets(const char *text, const char *key)
{
    const char *comment = strstr(text, " #");
    for (const char *at = text; (at = strstr(at, key)) != NULL;) {
        char value[16];
        if (comment != NULL && at > comment) break;
        at += strlen(key);
        if (*at != '=') continue;
        snprintf(value, sizeof value, "%.*s", (int)strcspn(at + 1, ",; \t\r\n"), at + 1);
        if (value[0] != '\0' && !zkl_cfg_says_off(value)) return true;
    }
    return false;
}

/* Returns the key of an unmet demand in `text`, or NULL. */
static const char *find_unmet(const struct zkl_plan *plan, const char *text)
{
    const char *key;
    for (size_t i = 0; (key = zkl_auth_demand_key(i)) != NULL; i++) {
        if (sets(text, key) && zkl_auth_demand_is_unmet(plan, key)) break;
    }
    return key;
}

struct search {
    const struct zkl_plan *plan;
    bool is_refused;
};

static bool check_line(void *user, int line, const char *name, const char *value)
{
    struct search *search = user;
    const char *key = find_unmet(search->plan, value);
    (void)name;
    if (key == NULL) return true;
    zkl_complain("%s:%d: the value has %s in it, where that does not require authentication: put "
                 "each setting on a line of its own; in ZOO_CFG_EXTRA, separate them by spaces",
                 search->plan->cfg_name, line, key);
    search->is_refused = true;
    return true;
}

static bool check_cfg(const struct zkl_plan *plan)
{
    struct search search = { plan, false };
    char *text;
    size_t size;
    if (zkl_cfg_file_read(plan->cfg_name, &text, &size) != 0) return true; /* it was read before */
    zkl_properties_read_leniently(text, size, check_line, &search);
    zkl_input_file_free(text, size);
    return !search.is_refused;
}

static bool check_flags(const struct zkl_plan *plan, const struct zkl_jvm_flags *applied)
{
    for (size_t i = 0; applied != NULL && i < applied->count; i++) {
        const char *key = find_unmet(plan, applied->properties[i].value);
        if (key == NULL) continue;
        return zkl_complain("%s: the value of a flag has %s in it, where that does not require "
                            "authentication: separate the flags by spaces",
                            applied->properties[i].origin, key);
    }
    return true;
}

/* A container with a zoo.cfg of its own that requires authentication may keep obsolete variables. */
static bool check_variables(const struct zkl_plan *plan)
{
    if (zkl_auth_is_required(plan)) return true;
    for (char **each = environ; *each != NULL; each++) {
        size_t size = strspn(*each, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
        const char *key = strncmp(*each, "ZOO_", 4) == 0 ? find_unmet(plan, *each) : NULL;
        if (key == NULL) continue;
        return zkl_complain("%.*s has %s, but that is not applied, so the server would not require "
                            "authentication: put the setting in %s, or remove it from the variable",
                            (int)size, *each, key, plan->cfg_name);
    }
    return true;
}

/* A server that is configured by options needs --open before other hosts can use it without
 * authentication. */
bool zkl_stray_demands_check(const struct zkl_plan *plan, const struct zkl_jvm_flags *applied)
{
    return plan->cfg_name == NULL ||
           (check_cfg(plan) && check_flags(plan, applied) && check_variables(plan));
}
