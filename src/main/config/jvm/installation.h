/* Finds the zoo.cfg and the JVM properties of an Apache installation, from the arguments, variables
 * and environment files that Apache's zkServer.sh reads. It starts no server and prints nothing. */
#ifndef ZKLUA_MAIN_CONFIG_INSTALLATION_H
#define ZKLUA_MAIN_CONFIG_INSTALLATION_H

#include "main/config/jvm/env_files.h"
#include "main/config/jvm/jvm_flags.h"

/* Every field may be zero. */
struct zkl_installation_query {
    const char *bin_directory;    /* of zkServer.sh: ../conf or ../etc/zookeeper is the default.
                                     Without it, the directory is inferred (bin_directory.h) */
    const char *cfg_directory;    /* --config DIR, which overrides ZOOCFGDIR */
    const char *command;          /* the subcommand, which the files see as $1; NULL: start */
    const char *cfg_name;         /* the argument after it */
    const char *environment_file; /* sourced first, such as Debian's `environment` */
    bool other_launchers;         /* also take Debian's JAVA_OPTS, and Kafka's KAFKA_OPTS */
};

struct zkl_installation {
    char bin_directory[ZKL_ZOO_CFG_PATH_MAX]; /* $ZOOBINDIR */
    char cfg_directory[ZKL_ZOO_CFG_PATH_MAX]; /* "": none */
    char cfg_name[ZKL_ZOO_CFG_PATH_MAX]; /* "": none is named, and the default does not exist */
    char shadowed[ZKL_ZOO_CFG_PATH_MAX]; /* another file that the argument could mean; "": none */
    char pid_file[ZKL_ZOO_CFG_PATH_MAX]; /* ZOOPIDFILE; "": not set */
    char log_directory
        [ZKL_ZOO_CFG_PATH_MAX]; /* ZOO_LOG_DIR, or logs beside bin and conf; "": none */
    bool needs_data_directory;  /* ZOO_DATADIR_AUTOCREATE_DISABLE */
    struct zkl_env env;
    struct zkl_jvm_flags flags;        /* of the server, in the JVM's order */
    struct zkl_jvm_flags client_flags; /* of `status`; only for that command */
    char error[ZKL_JVM_ERROR_SIZE];
};

/* false: see `error`. If an environment file changes the working directory or the umask, this
 * process takes them over, so that relative paths mean what they mean to Apache. */
bool zkl_installation_find(struct zkl_installation *installation,
                           const struct zkl_installation_query *query);

/* Also after a failure. */
void zkl_installation_free(struct zkl_installation *installation);

#endif
