/* See installation.h. */
#define _POSIX_C_SOURCE 200809L

#include "main/config/jvm/installation.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/same_file.h"
#include "main/config/jvm/bin_directory.h"

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

/* Writes `directory`/`name` to `path`, or just one of them if the other is empty. */
static bool set_path(struct zkl_installation *installation, char path[ZKL_ZOO_CFG_PATH_MAX],
                     const char *directory, const char *name)
{
    const char *slash = directory[0] != '\0' && name[0] != '\0' ? "/" : "";
    if (snprintf(path, ZKL_ZOO_CFG_PATH_MAX, "%s%s%s", directory, slash, name) <
        ZKL_ZOO_CFG_PATH_MAX) {
        return true;
    }
    snprintf(installation->error, sizeof installation->error, "%.100s...: %s", path,
             strerror(ENAMETOOLONG));
    return false;
}

/* A file behind a directory that cannot be entered counts, so that reading it fails. */
static bool may_exist(const char *name)
{
    struct stat about;
    return lstat(name, &about) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

/* A name without a slash is in the configuration directory, as for Apache's script, or in the working
 * directory. If both have it, a directory that was named wins. */
static bool choose_argument(struct zkl_installation *installation, const char *name,
                            bool is_directory_named)
{
    char inside[ZKL_ZOO_CFG_PATH_MAX];
    if (strchr(name, '/') != NULL) return set_path(installation, installation->cfg_name, "", name);
    if (!set_path(installation, inside, installation->cfg_directory, name)) return false;
    bool is_here = may_exist(name), is_inside = may_exist(inside);
    bool takes_inside = is_here ? is_inside && is_directory_named : is_inside || is_directory_named;
    if (is_here && is_inside && !zkl_is_same_file(name, inside))
        set_path(installation, installation->shadowed, "", takes_inside ? name : inside);
    return set_path(installation, installation->cfg_name, "", takes_inside ? inside : name);
}

static bool choose_cfg(struct zkl_installation *installation, const char *argument,
                       bool is_directory_named)
{
    const struct zkl_env *env = &installation->env;
    const char *name = zkl_env_get(env, "ZOOCFG");
    if (argument[0] != '\0') return choose_argument(installation, argument, is_directory_named);
    /* The shell has joined the directory and the name, and java.env may have changed the result. */
    bool is_path = name[0] == '/' || (env->sourced_count > 0 && strchr(name, '/') != NULL);
    if (!set_path(installation, installation->cfg_name, is_path ? "" : installation->cfg_directory,
                  name[0] != '\0' ? name : "zoo.cfg")) {
        return false;
    }
    bool is_default = !is_directory_named && name[0] == '\0';
    if (is_default &&
        (installation->cfg_directory[0] == '\0' || !may_exist(installation->cfg_name)))
        installation->cfg_name[0] = '\0';
    return true;
}

struct variable {
    const char *name;
    enum zkl_jvm_syntax syntax;
    enum { BOTH, SERVER, CLIENT, OTHER_LAUNCHER } reader;
};

/* In the order of the JVM: the last one wins. */
static const struct variable variables[] = {
    { "JAVA_TOOL_OPTIONS", ZKL_JVM_QUOTED, BOTH },
    { "JDK_JAVA_OPTIONS", ZKL_JVM_QUOTED, BOTH },
    { "ZOO_DATADIR_AUTOCREATE_DISABLE", ZKL_JVM_WORDS, SERVER },
    { "JAVA_OPTS", ZKL_JVM_WORDS, OTHER_LAUNCHER },
    { "KAFKA_OPTS", ZKL_JVM_WORDS, OTHER_LAUNCHER },
    { "CLIENT_JVMFLAGS", ZKL_JVM_WORDS, CLIENT },
    { "SERVER_JVMFLAGS", ZKL_JVM_WORDS, SERVER },
    { "JVMFLAGS", ZKL_JVM_WORDS, BOTH },
    { "_JAVA_OPTIONS", ZKL_JVM_QUOTED, BOTH },
};

/* A running server must remain reachable, so `stop` and `status` only warn of malformed flags. */
static bool add_flags(struct zkl_installation *installation, struct zkl_jvm_flags *flags,
                      const char *text, const struct variable *variable, bool only_warns)
{
    if (zkl_jvm_flags_add(flags, text, variable->syntax, variable->name)) return true;
    char *message = only_warns ? installation->env.warning : installation->error;
    if (message[0] == '\0') memcpy(message, flags->error, sizeof flags->error);
    return only_warns;
}

static bool read_flags(struct zkl_installation *installation,
                       const struct zkl_installation_query *query)
{
    bool is_status = strcmp(or_empty(query->command), "status") == 0;
    bool only_warns = is_status || strcmp(or_empty(query->command), "stop") == 0;
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++) {
        const struct variable *variable = &variables[i];
        const char *text = zkl_env_get(&installation->env, variable->name);
        if (text[0] == '\0' || (variable->reader == OTHER_LAUNCHER && !query->other_launchers))
            continue;
        if (strcmp(variable->name, "ZOO_DATADIR_AUTOCREATE_DISABLE") == 0) {
            installation->needs_data_directory = true;
            text = "-Dzookeeper.datadir.autocreate=false";
        }
        if (variable->reader != CLIENT &&
            !add_flags(installation, &installation->flags, text, variable, only_warns)) {
            return false;
        }
        if (is_status && variable->reader != OTHER_LAUNCHER &&
            !add_flags(installation, &installation->client_flags, text, variable, only_warns)) {
            return false;
        }
    }
    return true;
}

/* Sources the files of `cfg_directory`, which they may change. */
static bool source_files(struct zkl_installation *installation,
                         const struct zkl_installation_query *query)
{
    const struct zkl_env_query files = {
        .bin_directory = installation->bin_directory,
        .cfg_directory = installation->cfg_directory,
        .first_file = or_empty(query->environment_file),
        .command = query->command != NULL ? query->command : "start",
        .cfg_name = or_empty(query->cfg_name),
    };
    struct zkl_env *env = &installation->env;
    if (files.cfg_directory[0] == '\0' && files.first_file[0] == '\0') return true;
    if (!zkl_env_source(env, &files, installation->error)) return false;
    if (env->sourced_count == 0) return true;
    if (!zkl_env_apply(env)) {
        snprintf(installation->error, sizeof installation->error, "cannot enter %.4000s: %s",
                 zkl_env_get(env, "cwd"), strerror(errno));
        return false;
    }
    return set_path(installation, installation->cfg_directory, zkl_env_get(env, "ZOOCFGDIR"), "");
}

bool zkl_installation_find(struct zkl_installation *installation,
                           const struct zkl_installation_query *query)
{
    const char *bin = or_empty(query->bin_directory), *named = or_empty(query->cfg_directory);
    char *directory = installation->cfg_directory;
    memset(installation, 0, sizeof *installation);
    if (named[0] == '\0') named = or_empty(getenv("ZOOCFGDIR"));
    bool is_tarball = false; /* bin, conf and logs are siblings */
    if (bin[0] != '\0') {
        if (!set_path(installation, directory, bin, "../conf")) return false;
        is_tarball = access(directory, F_OK) == 0;
        if (!is_tarball && !set_path(installation, directory, bin, "../etc/zookeeper"))
            return false;
    }
    if (named[0] != '\0' && !set_path(installation, directory, named, "")) return false;
    if (!set_path(installation, installation->bin_directory, bin, "")) return false;
    if (bin[0] == '\0') zkl_bin_directory_infer(directory, installation->bin_directory);
    if (!source_files(installation, query)) return false;
    const struct zkl_env *env = &installation->env;
    const char *logs = zkl_env_get(env, "ZOO_LOG_DIR"), *argument = or_empty(query->cfg_name);
    if (!choose_cfg(installation, argument, named[0] != '\0' || env->sourced_count > 0))
        return false;
    /* With a zoo.cfg that is given by its path, the log stays beside the data. */
    bool logs_beside_bin = logs[0] == '\0' && is_tarball &&
                           strcmp(installation->cfg_name, argument) != 0;
    return set_path(installation, installation->log_directory, logs_beside_bin ? bin : logs,
                    logs_beside_bin ? "../logs" : "") &&
           set_path(installation, installation->pid_file, zkl_env_get(env, "ZOOPIDFILE"), "") &&
           read_flags(installation, query);
}

void zkl_installation_free(struct zkl_installation *installation)
{
    zkl_jvm_flags_free(&installation->flags);
    zkl_jvm_flags_free(&installation->client_flags);
    zkl_env_free(&installation->env);
}
