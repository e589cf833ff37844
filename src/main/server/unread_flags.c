/* See unread_flags.h. */
#define _DEFAULT_SOURCE /* explicit_bzero */

#include "main/server/unread_flags.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/input_file.h"
#include "host/same_file.h"
#include "main/config/cfg_file.h"
#include "main/config/cfg_secrets.h"
#include "main/config/cfg_settings.h"
#include "main/config/jvm/bin_directory.h"
#include "main/config/jvm/jvm_mentions.h"
#include "main/server/auth_demands.h"
#include "main/server/errors.h"
#include "wire/properties.h"
#include "zklua/sasl.h"

#define PREFIX "zookeeper."
#define DEBIAN_CFG "/etc/zookeeper/conf/zoo.cfg"

enum { WARNINGS_MAX = 50, FILES_MAX = 32, DEPTH_MAX = 4, NAME_SIZE = ZKL_ZOO_CFG_PATH_MAX + 32 };

struct search {
    const struct zkl_plan *plan;
    const struct zkl_installation *installation;
    const struct zkl_jvm_flags *applied;
    const char *source; /* the variable or file that is searched */
    char cfg_directory[ZKL_ZOO_CFG_PATH_MAX]; /* of the zoo.cfg, with a final slash, or "" */
    char bin_directory[ZKL_ZOO_CFG_PATH_MAX]; /* of the installation around it; "": none */
    int warnings, depth; /* of the file that is searched, from 1; 0 in a variable */
    bool is_in_launcher; /* in zkServer.sh, which has flags for other programs too */
    bool is_applied;     /* zkServer.sh reads this variable, and the files that it names */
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
static bool is_demand(const struct zkl_plan *plan, const char *name, const char *value)
{
    const struct zkl_cfg_entry entry = { .key = without_prefix(name),
                                         .row = zkl_cfg_find_key(without_prefix(name)),
                                         .source = ZKL_CFG_FROM_JVM,
                                         .has_prefix = begins(name, PREFIX) };
    return zkl_auth_demand_is_unmet(plan, entry.key) && zkl_cfg_no_effect(&entry) == NULL &&
           !zkl_cfg_says_off(value);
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

static void on_property(struct search *search, const char *name, const char *value,
                        bool may_be_for_clients)
{
    const char *cfg_name = search->plan->cfg_name;
    bool is_unmet = is_demand(search->plan, name, value);
    bool demands = !search->only_warns && is_unmet;
    if (may_be_for_clients && (!is_unmet || begins(name, PREFIX "ssl."))) return;
    if (!affects_server(name) || (demands ? search->has_demand : search->warnings >= WARNINGS_MAX))
        return;
    if (search->applied != NULL && zkl_jvm_flags_get(search->applied, name) != NULL) return;
    if (is_in_cfg(cfg_name, name)) return;
    search->warnings++;
    char shown[ZKL_CFG_SHOWN_NAME_SIZE];
    name = zkl_cfg_shown_name(&(struct zkl_cfg_position) { .is_in_jvm = true }, name, value, shown);
    search->has_demand = search->has_demand || demands;
    zkl_complain("%s%s sets -D%s, but this command does not read it: set %s in %s zoo.cfg, or pass "
                 "the flags as in `zklua server -Dname=value ZOO.CFG`",
                 demands ? "" : "warning: ", search->source, name, without_prefix(name),
                 cfg_name != NULL ? "the" : "a");
}

static bool was_sourced(const struct zkl_installation *installation, const char *name)
{
    for (size_t i = 0; installation != NULL && i < installation->env.sourced_count; i++) {
        if (zkl_is_same_file(installation->env.sourced[i], name)) return true;
    }
    return false;
}

static void on_secret(void *user, enum zkl_jvm_mention kind, const char *name, const char *value)
{
    bool *has_secret = user;
    (void)kind;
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

static bool was_searched(const struct search *search, const struct stat *about)
{
    for (size_t i = 0; i < search->searched_count; i++) {
        const struct stat *seen = &search->searched[i];
        if (seen->st_dev == about->st_dev && seen->st_ino == about->st_ino) return true;
    }
    return false;
}

static void warn_unchecked(struct search *search, const char *name, const char *why)
{
    if (search->warnings >= WARNINGS_MAX) return;
    search->warnings++;
    zkl_complain("warning: JVM flags in %s are not applied, and it cannot be checked: %s", name,
                 why);
}

static zkl_jvm_mention_fn on_mention;

static void search_content(struct search *search, const char *name, off_t file_size)
{
    char *text = NULL;
    size_t size = 0;
    int status = file_size > ZKL_ENV_FILE_SIZE_MAX
                     ? -EFBIG
                     : zkl_input_file_read(name, ZKL_ENV_FILE_SIZE_MAX, &text, &size);
    if (status == -EFBIG) {
        search->has_large_file = true;
        zkl_complain(ZKL_ENV_FILE_TOO_LARGE, name);
    } else if (status != 0) {
        warn_unchecked(search, name, strerror(-status));
    } else {
        const char *outer = search->source;
        search->source = name;
        search->depth++;
        const char *why = zkl_jvm_mentions((struct zkl_slice) { (const uint8_t *)text, size },
                                           on_mention, search);
        search->depth--;
        search->source = outer;
        if (why != NULL) warn_unchecked(search, name, why);
        zkl_input_file_free(text, size);
    }
}

/* Returns whether the file exists. Reading a pipe would take its content from the intended reader. */
static bool search_file(struct search *search, const char *directory, const char *file)
{
    struct stat about;
    char name[NAME_SIZE];
    snprintf(name, sizeof name, "%s%s", directory, file);
    if (stat(name, &about) != 0 || !(S_ISREG(about.st_mode) || S_ISFIFO(about.st_mode)))
        return false;
    if (was_sourced(search->installation, name) || was_searched(search, &about)) return true;
    if (search->depth > DEPTH_MAX || search->searched_count == FILES_MAX) {
        warn_unchecked(search, name, "the limit is 4 levels of included files, and 32 files");
        return true;
    }
    search->searched[search->searched_count++] = about;
    if (S_ISREG(about.st_mode)) {
        search_content(search, name, about.st_size);
    } else {
        zkl_complain("note: %s is not read, because it is a named pipe; make it a regular file, "
                     "which may source the pipe",
                     name);
    }
    return true;
}

/* Apache's own scripts source these by computed names, and search_files finds them. */
static bool is_usual_file(const char *name)
{
    static const char *const usual[] = { "/zookeeper-env.sh", "/java.env", "/zkEnv.sh" };
    const char *slash = strrchr(name, '/');
    for (size_t i = 0; slash != NULL && i < sizeof usual / sizeof usual[0]; i++) {
        if (strcmp(slash, usual[i]) == 0) return true;
    }
    return false;
}

/* If `name` begins with $VARIABLE/ or ${VARIABLE}/, returns the text from that slash; or else NULL. */
static const char *after_variable(const char *name, const char *variable)
{
    if (*name++ != '$') return NULL;
    bool has_braces = *name == '{';
    if (!begins(name + has_braces, variable)) return NULL;
    name += has_braces + strlen(variable);
    return begins(name, has_braces ? "}/" : "/") ? name + has_braces : NULL;
}

/* Replaces a variable of Apache's script at the start of `name`. false: there is none, or no such
 * file; the script may have changed the variable. */
static bool expand(const struct search *search, const char *name, char path[NAME_SIZE])
{
    const struct zkl_installation *installation = search->installation;
    const char *bin = installation != NULL ? installation->bin_directory : search->bin_directory;
    const char *cfg = search->cfg_directory[0] != '\0' ? search->cfg_directory : ".";
    if (installation != NULL && installation->cfg_directory[0] != '\0')
        cfg = installation->cfg_directory;
    const struct {
        const char *name, *directory, *suffix;
    } variables[] = { { "ZOOCFGDIR", cfg, "" },
                      { "ZOOBINDIR", bin, "" },
                      { "ZOOBIN", bin, "" },
                      { "ZOOKEEPER_PREFIX", bin, "/.." } };
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++) {
        const char *rest = after_variable(name, variables[i].name);
        if (rest == NULL || variables[i].directory[0] == '\0') continue;
        int size = snprintf(path, NAME_SIZE, "%s%s%s", variables[i].directory, variables[i].suffix,
                            rest);
        return size < NAME_SIZE && access(path, F_OK) == 0;
    }
    return false;
}

/* A name that is no path is not printed: it may be a misplaced password. */
static void on_include(struct search *search, const char *name)
{
    struct stat about;
    char path[NAME_SIZE];
    bool is_literal = name[0] == '/' && strpbrk(name, "$`*?[\\") == NULL;
    if (is_literal) snprintf(path, sizeof path, "%s", name);
    if (!is_literal && !expand(search, name, path)) {
        if (is_usual_file(name) || search->warnings >= WARNINGS_MAX) return;
        search->warnings++;
        zkl_complain("warning: %s names a file other than by a literal absolute path, so that file "
                     "cannot be checked: move any ZooKeeper properties in it to the zoo.cfg",
                     search->source);
    } else if (stat(path, &about) != 0) {
        if (errno == EACCES) warn_unchecked(search, path, strerror(EACCES));
    } else if (S_ISFIFO(about.st_mode) && !was_searched(search, &about)) {
        warn_unchecked(search, path, "it is a named pipe");
    } else {
        search_file(search, "", path);
    }
}

static void on_mention(void *user, enum zkl_jvm_mention kind, const char *name, const char *value)
{
    struct search *search = user;
    if (kind != ZKL_JVM_INCLUDE) {
        on_property(search, name, value, search->is_in_launcher || kind == ZKL_JVM_CLIENT_PROPERTY);
    } else if (search->depth > 0 || !search->is_applied) {
        on_include(search, name);
    }
}

/* False for the link to this program. */
static bool is_script(const char *directory, const char *file)
{
    struct stat about;
    char name[NAME_SIZE], start[2];
    snprintf(name, sizeof name, "%s%s", directory, file);
    FILE *in = stat(name, &about) == 0 && S_ISREG(about.st_mode) ? fopen(name, "re") : NULL;
    if (in == NULL) return false;
    bool has_interpreter = fread(start, 1, 2, in) == 2 && memcmp(start, "#!", 2) == 0;
    fclose(in);
    return has_interpreter;
}

/* Apache's script sources the second if it exists, and else the first. */
static void search_scripts(struct search *search, const char *bin_directory)
{
    search_file(search, bin_directory, "/zkEnv.sh");
    search_file(search, bin_directory, "/../libexec/zkEnv.sh");
    search->is_in_launcher = true;
    if (is_script(bin_directory, "/zkServer.sh"))
        search_file(search, bin_directory, "/zkServer.sh");
    search->is_in_launcher = false;
}

static void search_files(struct search *search, const char *cfg_name)
{
    char *directory = search->cfg_directory;
    const char *slash = strrchr(cfg_name, '/');
    snprintf(directory, sizeof search->cfg_directory, "%.*s",
             slash != NULL ? (int)(slash + 1 - cfg_name) : 0, cfg_name);
    if (!zkl_bin_directory_beside(slash != NULL ? directory : ".", search->bin_directory))
        search->bin_directory[0] = '\0';
    search_file(search, directory, "zookeeper-env.sh");
    search_file(search, directory, "java.env");
    if (search_file(search, directory, "environment")) /* Debian's service reads both */
        search_file(search, "/etc/default/", "zookeeper");
    if (search->installation != NULL) search_scripts(search, search->installation->bin_directory);
    if (search->bin_directory[0] != '\0') search_scripts(search, search->bin_directory);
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
        search->is_applied = installation != NULL && strstr(variables[i], "_OPTS") == NULL;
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

bool zkl_unread_flags_check(const struct zkl_plan *plan, const struct zkl_jvm_flags *applied,
                            const struct zkl_installation *installation, bool only_warns)
{
    struct search search = {
        .plan = plan, .installation = installation, .applied = applied, .only_warns = only_warns
    };
    search_variables(&search, installation);
    if (plan->cfg_name != NULL) {
        search_files(&search, plan->cfg_name);
    } else if (installation != NULL) {
        search_scripts(&search, installation->bin_directory);
    }
    for (size_t i = 0; installation != NULL && i < installation->env.sourced_count; i++) {
        note_readable_secrets(installation->env.sourced[i]);
    }
    return !search.has_demand && !search.has_large_file;
}
