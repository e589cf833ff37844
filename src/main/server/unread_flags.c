/* See unread_flags.h. */
#define _DEFAULT_SOURCE /* explicit_bzero */

#include "main/server/unread_flags.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/input_file.h"
#include "host/same_file.h"
#include "main/config/cfg_file.h"
#include "main/config/cfg_secrets.h"
#include "main/config/jvm/bin_directory.h"
#include "main/config/jvm/jvm_mentions.h"
#include "main/server/errors.h"
#include "wire/properties.h"
#include "zklua/sasl.h"

#define PREFIX "zookeeper."
#define DEBIAN_CFG "/etc/zookeeper/conf/zoo.cfg"

enum { WARNINGS_MAX = 50, FILES_MAX = 8, NAME_SIZE = ZKL_ZOO_CFG_PATH_MAX + 32 };

struct search {
    const char *cfg_name;
    const struct zkl_jvm_flags *applied;
    const char *source; /* the variable or file that is searched */
    int warnings;
    bool only_warns, has_demand, has_large_file;
    struct stat searched[FILES_MAX]; /* Debian's zkEnv.sh is a link to `environment` */
    size_t searched_count;
};

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static const char *without_prefix(const char *name)
{
    return begins(name, PREFIX) ? name + strlen(PREFIX) : name;
}

static bool affects_server(const char *name)
{
    static const char *const logging[] = { PREFIX "log.", PREFIX "root.logger", PREFIX "jmx.",
                                           PREFIX "console.", PREFIX "tracelog." };
    static const char *const others[] = { PREFIX,
                                          "jute.",
                                          "znode.",
                                          "readonlymode.",
                                          "java.security.auth.",
                                          "java.security.krb5.",
                                          "javax.net.ssl.trustStore" };
    for (size_t i = 0; i < sizeof logging / sizeof logging[0]; i++) {
        if (begins(name, logging[i])) return false;
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (begins(name, others[i])) return true;
    }
    return false;
}

/* A value that the shell computes counts as true. */
static bool is_demand(const char *name, const char *value)
{
    return (strcmp(name, PREFIX "sessionRequireClientSASLAuth") == 0 ||
            strcmp(name, PREFIX "enforce.auth.enabled") == 0) &&
           strcasecmp(value, "false") != 0;
}

struct lookup {
    const char *key;
    bool found;
};

static bool compare_key(void *user, int line, const char *key, const char *value)
{
    struct lookup *lookup = user;
    (void)line;
    (void)value;
    lookup->found = lookup->found || strcmp(without_prefix(key), lookup->key) == 0;
    return true;
}

static bool is_in_cfg(const char *cfg_name, const char *name)
{
    struct lookup lookup = { without_prefix(name), false };
    char *text;
    size_t size;
    if (cfg_name == NULL || zkl_cfg_file_read(cfg_name, &text, &size) != 0) return false;
    zkl_properties_read_leniently(text, size, compare_key, &lookup);
    explicit_bzero(text, size);
    free(text);
    return lookup.found;
}

static void on_mention(void *user, const char *name, const char *value)
{
    struct search *search = user;
    bool demands = !search->only_warns && is_demand(name, value);
    if (!affects_server(name) || (demands ? search->has_demand : search->warnings >= WARNINGS_MAX))
        return;
    if (search->applied != NULL && zkl_jvm_flags_get(search->applied, name) != NULL) return;
    if (is_in_cfg(search->cfg_name, name)) return;
    search->warnings++;
    char shown[ZKL_CFG_SHOWN_NAME_SIZE];
    name = zkl_cfg_shown_name(&(struct zkl_cfg_position) { .is_in_jvm = true }, name, value, shown);
    search->has_demand = search->has_demand || demands;
    zkl_complain("%s%s sets -D%s, but this command does not read it: set %s in %s zoo.cfg, or pass "
                 "the flags as in `zklua server -Dname=value ZOO.CFG`",
                 demands ? "" : "warning: ", search->source, name, without_prefix(name),
                 search->cfg_name != NULL ? "the" : "a");
}

static bool was_sourced(const struct zkl_installation *installation, const char *name)
{
    for (size_t i = 0; installation != NULL && i < installation->env.sourced_count; i++) {
        if (zkl_is_same_file(installation->env.sourced[i], name)) return true;
    }
    return false;
}

static void on_secret(void *user, const char *name, const char *value)
{
    bool *has_secret = user;
    *has_secret = *has_secret || (zkl_cfg_may_be_secret(name) && value[0] != '\0');
}

/* As for a zoo.cfg that has a password. */
static void note_readable_secrets(const char *name)
{
    char *text, note[ZKL_SASL_MESSAGE_SIZE];
    size_t size;
    struct stat about;
    bool has_secret = false;
    if (stat(name, &about) != 0 || !S_ISREG(about.st_mode)) return;
    if (zkl_input_file_read(name, ZKL_ENV_FILE_SIZE_MAX, &text, &size) != 0) return;
    zkl_jvm_mentions((struct zkl_slice) { (const uint8_t *)text, size }, on_secret, &has_secret);
    zkl_input_file_free(text, size);
    if (has_secret && !zkl_sasl_is_private(name, note)) zkl_complain("note: %s", note);
}

static bool is_first_visit(struct search *search, const struct stat *about)
{
    for (size_t i = 0; i < search->searched_count; i++) {
        const struct stat *seen = &search->searched[i];
        if (seen->st_dev == about->st_dev && seen->st_ino == about->st_ino) return false;
    }
    ZKL_ASSERT(search->searched_count < FILES_MAX);
    search->searched[search->searched_count++] = *about;
    return true;
}

/* Returns whether the file exists. Reading a pipe would take its content from the intended reader. */
static bool search_file(struct search *search, const char *directory, const char *file,
                        const struct zkl_installation *installation)
{
    struct stat about;
    char *text = NULL, name[NAME_SIZE];
    size_t size = 0;
    snprintf(name, sizeof name, "%s%s", directory, file);
    if (stat(name, &about) != 0 || !(S_ISREG(about.st_mode) || S_ISFIFO(about.st_mode)))
        return false;
    if (was_sourced(installation, name) || !is_first_visit(search, &about)) return true;
    if (S_ISFIFO(about.st_mode)) {
        zkl_complain("note: %s is not read, because it is a named pipe; make it a regular file, "
                     "which may source the pipe",
                     name);
        return true;
    }
    int status = about.st_size > ZKL_ENV_FILE_SIZE_MAX
                     ? -EFBIG
                     : zkl_input_file_read(name, ZKL_ENV_FILE_SIZE_MAX, &text, &size);
    if (status == -EFBIG) {
        search->has_large_file = true;
        zkl_complain(ZKL_ENV_FILE_TOO_LARGE, name);
    } else if (status != 0) {
        zkl_complain("warning: JVM flags in %s are not applied, and it cannot be checked: %s", name,
                     strerror(-status));
    } else {
        search->source = name;
        zkl_jvm_mentions((struct zkl_slice) { (const uint8_t *)text, size }, on_mention, search);
        search->source = NULL;
        zkl_input_file_free(text, size);
    }
    return true;
}

/* Apache's script sources the second if it exists, and else the first. */
static void search_scripts(struct search *search, const char *bin_directory,
                           const struct zkl_installation *installation)
{
    search_file(search, bin_directory, "/zkEnv.sh", installation);
    search_file(search, bin_directory, "/../libexec/zkEnv.sh", installation);
}

static void search_files(struct search *search, const struct zkl_installation *installation)
{
    char directory[ZKL_ZOO_CFG_PATH_MAX], bin_directory[ZKL_ZOO_CFG_PATH_MAX];
    const char *slash = strrchr(search->cfg_name, '/');
    snprintf(directory, sizeof directory, "%.*s",
             slash != NULL ? (int)(slash + 1 - search->cfg_name) : 0, search->cfg_name);
    search_file(search, directory, "zookeeper-env.sh", installation);
    search_file(search, directory, "java.env", installation);
    if (search_file(search, directory, "environment",
                    installation)) /* Debian's service reads both */
        search_file(search, "/etc/default/", "zookeeper", installation);
    if (installation != NULL) search_scripts(search, installation->bin_directory, installation);
    if (zkl_bin_directory_beside(slash != NULL ? directory : ".", bin_directory))
        search_scripts(search, bin_directory, installation);
}

static void search_variables(struct search *search, const struct zkl_installation *installation)
{
    static const char *const variables[] = { "SERVER_JVMFLAGS",   "JVMFLAGS",
                                             "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS",
                                             "_JAVA_OPTIONS",     "JAVA_OPTS",
                                             "KAFKA_OPTS" };
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++) {
        const char *text = installation != NULL ? zkl_env_get(&installation->env, variables[i])
                                                : getenv(variables[i]);
        search->source = variables[i];
        if (text != NULL) zkl_jvm_mentions(zkl_text(text), on_mention, search);
    }
}

void zkl_unread_flags_warn_service(void)
{
    if (getenv("NOTIFY_SOCKET") == NULL || access(DEBIAN_CFG, F_OK) != 0) return;
    zkl_complain("warning: this service does not read " DEBIAN_CFG ", so it has neither the data "
                 "nor the access settings of that server; to use them, run `zklua server "
                 "$JAVA_OPTS " DEBIAN_CFG "`");
}

bool zkl_unread_flags_check(const char *cfg_name, const struct zkl_jvm_flags *applied,
                            const struct zkl_installation *installation, bool only_warns)
{
    struct search search = { .cfg_name = cfg_name, .applied = applied, .only_warns = only_warns };
    search_variables(&search, installation);
    if (cfg_name != NULL) {
        search_files(&search, installation);
    } else if (installation != NULL) {
        search_scripts(&search, installation->bin_directory, installation);
    }
    for (size_t i = 0; installation != NULL && i < installation->env.sourced_count; i++) {
        note_readable_secrets(installation->env.sourced[i]);
    }
    return !search.has_demand && !search.has_large_file;
}
