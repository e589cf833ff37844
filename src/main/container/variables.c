/* See variables.h. */
#define _GNU_SOURCE /* memmem */

#include "main/container/variables.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BLANKS " \t\r\n"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { NAME_SIZE = 128 };

struct variable {
    const char *name;
    const char *key; /* in zoo.cfg; "": the value is a list of whole lines; NULL: not in zoo.cfg */
    const char *fallback;
    const char *compat; /* the official image's default if it differs, which zklua:compat keeps */
};

/* In the order of the lines, because the last of two equal keys wins. */
static const struct variable OFFICIAL[] = {
    { "ZOO_DATA_DIR", "dataDir", "/data", NULL },
    { "ZOO_DATA_LOG_DIR", "dataLogDir", "/datalog", NULL },
    { "ZOO_TICK_TIME", "tickTime", "2000", NULL },
    { "ZOO_INIT_LIMIT", "initLimit", "5", NULL },
    { "ZOO_SYNC_LIMIT", "syncLimit", "2", NULL },
    { "ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount", "3", NULL },
    { "ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval", "1", "0" },
    { "ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60", NULL },
    { "ZOO_STANDALONE_ENABLED", "standaloneEnabled", "true", NULL },
    { "ZOO_ADMINSERVER_ENABLED", "admin.enableServer", NULL, "true" },
    { "ZOO_SERVERS", "", "server.1=localhost:2888:3888;2181", NULL },
    { "ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", NULL, NULL },
    { "ZOO_CFG_EXTRA", "", NULL, NULL },
    { "ZOO_CONF_DIR", NULL, "/conf", NULL },
    { "ZOO_LOG_DIR", NULL, "/logs", NULL },
    { "ZOO_MY_ID", NULL, NULL, NULL },
    { ZKL_ID_FROM_NAME, NULL, NULL, NULL },
};

static const char *value_of(char *const *env, const char *name)
{
    size_t size = strlen(name);
    for (; *env != NULL; env++) {
        if (strncmp(*env, name, size) != 0 || (*env)[size] != '=') continue;
        const char *value = *env + size + 1;
        return value[strspn(value, BLANKS)] != '\0' ? value : NULL;
    }
    return NULL;
}

static const struct variable *find_official(const char *name)
{
    for (size_t i = 0; i < COUNT(OFFICIAL); i++) {
        if (strcmp(OFFICIAL[i].name, name) == 0) return &OFFICIAL[i];
    }
    return NULL;
}

const char *zkl_variable(char *const *env, const char *name)
{
    const char *value = value_of(env, name);
    const struct variable *official = find_official(name);
    if (value != NULL || official == NULL) return value;
    const char *image = value_of(env, "ZKLUA_IMAGE");
    bool is_compat = image != NULL && strcmp(image, "compat") == 0;
    return is_compat && official->compat != NULL ? official->compat : official->fallback;
}

bool zkl_variables_are_used(char *const *env)
{
    for (size_t i = 0; i < COUNT(OFFICIAL); i++) {
        if (value_of(env, OFFICIAL[i].name) != NULL) return true;
    }
    return false;
}

/* Moves *at to the next word, and returns its size; 0 at the end. */
static size_t next_word(const char **at)
{
    *at += strspn(*at, BLANKS);
    return strcspn(*at, BLANKS);
}

/* --- zoo.cfg --------------------------------------------------------------------------------------- */

/* The 3.4 images took the client port from ZOO_PORT, and their ZOO_SERVERS have none. */
static bool lacks_client_port(char *const *env)
{
    const char *extra = zkl_variable(env, "ZOO_CFG_EXTRA");
    if (strchr(zkl_variable(env, "ZOO_SERVERS"), ';') != NULL) return false;
    return extra == NULL || (strstr(extra, "lientPort=") == NULL && strchr(extra, ';') == NULL);
}

/* Kubernetes describes a service named `zoo` or `zookeeper` in variables of these forms. */
static bool is_service_link(const char *name, const char *value)
{
    return strncmp(value, "tcp://", 6) == 0 || fnmatch("*_PORT_[0-9]*_TCP*", name, 0) == 0 ||
           fnmatch("*_SERVICE_HOST", name, 0) == 0 || fnmatch("*_SERVICE_PORT*", name, 0) == 0;
}

const char *zkl_variables_write_cfg(char *const *env, bool logs_apart, FILE *out)
{
    if (strchr(zkl_variable(env, "ZOO_SERVERS"), '=') == NULL) {
        return "invalid ZOO_SERVERS: expected entries such as server.1=zk1:2888:3888;2181, "
               "separated by spaces";
    }
    fputs(ZKL_GENERATED_HEADER, out);
    for (size_t i = 0; i < COUNT(OFFICIAL); i++) {
        const char *key = OFFICIAL[i].key, *value = zkl_variable(env, OFFICIAL[i].name);
        if (key == NULL || value == NULL) continue;
        if (strlen(value) > ZKL_VARIABLE_SIZE_MAX) return "a ZOO_ variable is longer than 128 KiB";
        if (!logs_apart && strcmp(key, "dataLogDir") == 0)
            fputs("# The transaction logs are in dataDir, and not in ", out);
        if (key[0] != '\0') {
            fprintf(out, "%s=%s\n", key, value);
            continue;
        }
        for (size_t size; (size = next_word(&value)) > 0; value += size) {
            fprintf(out, "%.*s\n", (int)size, value);
        }
    }
    const char *port = value_of(env, "ZOO_PORT");
    if (port == NULL || is_service_link("ZOO_PORT", port)) port = "2181";
    if (lacks_client_port(env)) fprintf(out, "clientPort=%s\n", port);
    return NULL;
}

static bool read_number(const char *text, int64_t *number)
{
    char *end;
    text += strspn(text, BLANKS);
    errno = 0;
    *number = strtoll(text, &end, 10);
    return isdigit((unsigned char)text[0]) && errno == 0 && end[strspn(end, BLANKS)] == '\0';
}

const char *zkl_variables_id(char *const *env, int64_t *id)
{
    const char *number = value_of(env, "ZOO_MY_ID"), *name = value_of(env, ZKL_ID_FROM_NAME);
    *id = -1;
    if (number != NULL && name != NULL)
        return "ZOO_MY_ID and " ZKL_ID_FROM_NAME " cannot be used together";
    if (number != NULL && !read_number(number, id))
        return "invalid ZOO_MY_ID: expected the number of this server's entry in ZOO_SERVERS";
    if (name == NULL) return NULL;
    const char *hyphen = strrchr(name, '-');
    if (hyphen == NULL || !read_number(hyphen + 1, id) || *id == INT64_MAX)
        return "invalid " ZKL_ID_FROM_NAME ": expected a pod name with an ordinal, such as zk-0";
    ++*id;
    return NULL;
}

/* --- variables that have no effect ----------------------------------------------------------------- */

/* Whether `text` has KEY=VALUE, or VALUE if the key is empty, between blanks. */
static bool has_setting(const char *text, const char *key, const char *value, size_t size)
{
    size_t key_size = strlen(key), before = key_size + (key_size > 0);
    const char *end = text + strlen(text);
    for (const char *at = text; (at = memmem(at, (size_t)(end - at), value, size)) != NULL; at++) {
        if ((size_t)(at - text) < before || strchr(BLANKS, at[size]) == NULL) continue;
        const char *start = at - before;
        if (start > text && strchr(BLANKS, start[-1]) == NULL) continue;
        if (key_size == 0 || (memcmp(start, key, key_size) == 0 && at[-1] == '=')) return true;
    }
    return false;
}

static bool is_in_text(const struct variable *variable, const char *value, const char *text)
{
    if (variable->key[0] != '\0') return has_setting(text, variable->key, value, strlen(value));
    for (size_t size; (size = next_word(&value)) > 0; value += size) {
        if (!has_setting(text, "", value, size)) return false;
    }
    return true;
}

void zkl_variables_compare(char *const *env, const char *text, zkl_ignored_fn *report, void *user)
{
    for (size_t i = 0; i < COUNT(OFFICIAL); i++) {
        const struct variable *variable = &OFFICIAL[i];
        const char *value = value_of(env, variable->name);
        if (variable->key == NULL || value == NULL || is_in_text(variable, value, text)) continue;
        /* The image with a shell sets these two, for scripts. */
        if (strstr(variable->name, "_DIR") != NULL && strcmp(value, variable->fallback) == 0)
            continue;
        report(user, variable->name, "", false);
    }
}

enum danger { HARMLESS, UNLESS_OFF, WITHOUT_ID, WITHOUT_SERVERS };

#define SASL_ADVICE "name a JAAS file in JVMFLAGS, and put the other settings in ZOO_CFG_EXTRA"
#define TLS_ADVICE "put the TLS settings in ZOO_CFG_EXTRA"
#define OTHER_ADVICE "put the zoo.cfg setting in ZOO_CFG_EXTRA"
#define LOG_ADVICE "the server always logs to standard error"

/* Of Bitnami's and Confluent's images, and old official ones. The first match counts. */
static const struct foreign {
    const char *pattern, *advice;
    enum danger danger;
} FOREIGN[] = {
    { "ZOO_SERVER_ID", "use ZOO_MY_ID", WITHOUT_ID },
    { "ZOOKEEPER_SERVER_ID", "use ZOO_MY_ID", WITHOUT_ID },
    { "ZOOKEEPER_SERVERS", "use ZOO_SERVERS", WITHOUT_SERVERS },
    { "ZOO_ENABLE_*AUTH", SASL_ADVICE, UNLESS_OFF },
    { "ZOOKEEPER_*AUTH*", SASL_ADVICE, UNLESS_OFF },
    { "ZOO_TLS_*_ENABLE", TLS_ADVICE, UNLESS_OFF },
    { "ZOOKEEPER_SSL_QUORUM", TLS_ADVICE, UNLESS_OFF },
    { "ZOOKEEPER_SECURE_CLIENT_PORT", TLS_ADVICE, UNLESS_OFF },
    { "ALLOW_ANONYMOUS_LOGIN", "authentication is set in ZOO_CFG_EXTRA and JVMFLAGS", HARMLESS },
    { "KAFKA_OPTS", "use JVMFLAGS", HARMLESS },
    { "ZOO*_LOG4J_*", LOG_ADVICE, HARMLESS },
    { "ZOO_LOG_LEVEL", LOG_ADVICE, HARMLESS },
    { "ZOO_HEAP_SIZE", "to limit memory, put memoryLimitInMb in ZOO_CFG_EXTRA", HARMLESS },
    { "ZOO_PORT", "put the client port after ';' in each entry of ZOO_SERVERS", HARMLESS },
    { "ZOO_*", OTHER_ADVICE, HARMLESS },
    { "ZOOKEEPER_*", OTHER_ADVICE, HARMLESS },
};

static bool is_fatal(char *const *env, enum danger danger, const char *value)
{
    const char *servers = value_of(env, "ZOO_SERVERS");
    switch (danger) {
    case UNLESS_OFF:
        return strcasecmp(value, "no") != 0 && strcasecmp(value, "false") != 0 &&
               strcasecmp(value, "none") != 0 && strcmp(value, "0") != 0;
    case WITHOUT_ID: /* every member would be server 1 */
        return servers != NULL && strcmp(value, "1") != 0 && value_of(env, "ZOO_MY_ID") == NULL &&
               value_of(env, ZKL_ID_FROM_NAME) == NULL;
    case WITHOUT_SERVERS: /* every member would be a standalone server */
        return servers == NULL && strpbrk(value, ";, ") != NULL;
    default:
        return false;
    }
}

static bool is_read(char *const *env, const char *name, const char *value)
{
    if (strcmp(name, "ZOO_PORT") == 0 && lacks_client_port(env)) return true;
    return find_official(name) != NULL || is_service_link(name, value) ||
           strcmp(name, "ZOO_DATADIR_AUTOCREATE_DISABLE") == 0; /* by zkServer.sh */
}

void zkl_variables_find_foreign(char *const *env, zkl_ignored_fn *report, void *user)
{
    for (char *const *each = env; *each != NULL; each++) {
        char name[NAME_SIZE];
        size_t size = 0;
        while (isalnum((unsigned char)(*each)[size]) || (*each)[size] == '_') size++;
        if ((*each)[size] != '=' || (*each)[size + 1] == '\0') continue;
        const char *value = *each + size + 1;
        snprintf(name, sizeof name, "%.*s", (int)size, *each);
        const struct foreign *foreign = FOREIGN;
        while (foreign < FOREIGN + COUNT(FOREIGN) && fnmatch(foreign->pattern, name, 0) != 0)
            foreign++;
        if (foreign == FOREIGN + COUNT(FOREIGN) || is_read(env, name, value)) continue;
        report(user, name, foreign->advice, is_fatal(env, foreign->danger, value));
    }
}
