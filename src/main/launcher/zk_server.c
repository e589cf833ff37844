/* The command line of zkServer.sh. Scripts match its standard output, so that is Apache's. */
#define _GNU_SOURCE /* explicit_bzero */

#include "main/launcher/zk_server.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/pipe_wait.h"
#include "main/config/cfg_secrets.h"
#include "main/config/jvm/hidden_values.h"
#include "main/launcher/zk_service.h"
#include "main/server/errors.h"
#include "main/server/plan_cfg.h"
#include "main/server/plan_jvm.h"
#include "main/server/start_check.h"

/* --- which server ------------------------------------------------------------------------- */

/* The directory of the script as it was called: a link is not followed. */
static void find_bin_directory(const char *program, char directory[ZKL_ZOO_CFG_PATH_MAX])
{
    char here[PATH_MAX] = "";
    const char *called = (const char *)(uintptr_t)getauxval(AT_EXECFN);   /* NOLINT: an address */
    if (strchr(program, '/') == NULL && called != NULL) program = called; /* found in PATH */
    if (program[0] != '/' && getcwd(here, sizeof here) == NULL) strcpy(here, ".");
    while (strncmp(program, "./", 2) == 0) program += 2;
    const char *slash = strrchr(program, '/');
    int size = slash != NULL ? (int)(slash - program) : 0;
    if (snprintf(directory, ZKL_ZOO_CFG_PATH_MAX, "%s%s%.*s", here,
                 here[0] != '\0' && size > 0 ? "/" : "", size, program) >= ZKL_ZOO_CFG_PATH_MAX) {
        directory[0] = '\0';
    }
}

static bool has_data(const char *directory)
{
    char name[ZKL_SERVICE_PATH_MAX];
    snprintf(name, sizeof name, "%s/version-2", directory);
    return access(name, F_OK) == 0;
}

/* Without a zoo.cfg, the default server starts. That is a mistake on a host that has a
 * packaged configuration, unless the default server has data already. */
static int plan_default_server(struct zkl_service *service, bool starts)
{
    static const char *const packaged[] = { "/etc/zookeeper/conf", "/etc/zookeeper" };
    int status = zkl_server_plan(&service->plan, NULL);
    if (status != ZKL_EXIT_OK || !starts) return status;
    const char *directory = service->plan.cfg.data_directory;
    for (size_t i = 0; i < sizeof packaged / sizeof packaged[0]; i++) {
        char name[64];
        snprintf(name, sizeof name, "%s/zoo.cfg", packaged[i]);
        if (access(name, F_OK) != 0 || has_data(directory)) continue;
        zkl_complain("no configuration is named, but %s exists: use --config %s, or run "
                     "`zklua server` for a server without a zoo.cfg",
                     name, packaged[i]);
        return ZKL_EXIT_USAGE;
    }
    status = zkl_start_check(&service->plan, NULL, &service->installation);
    if (status != ZKL_EXIT_OK) return status;
    zkl_complain("note: there is no %s/zoo.cfg, so the data directory is the default, %s",
                 service->installation.cfg_directory, directory);
    return ZKL_EXIT_OK;
}

static void name_files(struct zkl_service *service)
{
    const struct zkl_installation *installation = &service->installation;
    const char *data = service->plan.cfg.data_directory;
    snprintf(service->pid_name, ZKL_SERVICE_PATH_MAX, "%s/" ZKL_PID_NAME, data);
    snprintf(service->data_log_name, ZKL_SERVICE_PATH_MAX, "%s/" ZKL_SERVER_LOG_NAME, data);
    if (installation->pid_file[0] != '\0') strcpy(service->pid_name, installation->pid_file);
    strcpy(service->log_name, service->data_log_name);
    if (installation->log_directory[0] == '\0') return;
    char own_host[HOST_NAME_MAX + 1] = "";
    const char *host = zkl_env_get(&installation->env, "HOSTNAME");
    if (host[0] == '\0' && gethostname(own_host, sizeof own_host - 1) == 0) host = own_host;
    snprintf(service->log_name, ZKL_SERVICE_PATH_MAX, "%s/zookeeper-%.100s-server-%.255s.out",
             installation->log_directory, zkl_env_get(&installation->env, "USER"), host);
}

/* `starts`: the whole configuration has to be usable, and not only its directory and port. */
static int make_plan(struct zkl_service *service, bool starts)
{
    const struct zkl_installation *installation = &service->installation;
    const struct zkl_jvm_flags *flags = &installation->flags;
    const char *name = installation->cfg_name;
    if (name[0] != '\0') fprintf(stderr, "Using config: %s\n", name);
    if (installation->env.warning[0] != '\0')
        zkl_complain("warning: %s", installation->env.warning);
    if (installation->shadowed[0] != '\0') {
        zkl_complain("warning: %s is another file of that name, and is not read; give a path to "
                     "choose it",
                     installation->shadowed);
    }
    if (starts && zkl_env_get(&installation->env, "JMXPORT")[0] != '\0')
        zkl_complain("note: JMXPORT is ignored: there is no JMX; use `mntr` or Prometheus metrics");
    int status = name[0] == '\0' ? plan_default_server(service, starts)
                 : starts        ? zkl_plan_with_flags(&service->plan, name, flags, installation)
                                 : zkl_plan_locate(&service->plan, name, flags);
    if (status == ZKL_EXIT_OK) name_files(service);
    return status;
}

/* For ZOO_DATADIR_AUTOCREATE_DISABLE. */
static bool has_directories(const struct zkl_zoo_cfg *cfg)
{
    bool lacks_data = !has_data(cfg->data_directory);
    if (!lacks_data && (cfg->log_directory[0] == '\0' || has_data(cfg->log_directory))) return true;
    printf("ZooKeeper %s directory is missing at %s fix the path or run initialize\n",
           lacks_data ? "data" : "txnlog", lacks_data ? cfg->data_directory : cfg->log_directory);
    return false;
}

/* --- the commands ------------------------------------------------------------------------- */

/* Writes `text` as part of a word in single quotes. */
static void put_quoted(const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text == '\'')
            fputs("'\\''", stdout);
        else
            putchar(*text);
    }
}

static void put_property(const struct zkl_jvm_property *property, struct zkl_cfg_position *position)
{
    char shown[ZKL_CFG_SHOWN_NAME_SIZE];
    const char *name = zkl_cfg_shown_name(position, property->name, property->value, shown);
    if (name == shown) {
        zkl_complain("note: %s: -D%s is left out: it is not a setting, and may be a password",
                     property->origin, name);
        return;
    }
    bool is_public = zkl_jvm_is_value_public(property);
    if (!is_public)
        zkl_complain("note: the value of -D%s is not shown: it may be a password", name);
    fputs(" '-D", stdout);
    put_quoted(name);
    putchar('=');
    put_quoted(is_public ? property->value : ZKL_CFG_HIDDEN);
    putchar('\'');
}

static int print_command(struct zkl_service *service)
{
    const struct zkl_installation *installation = &service->installation;
    char program[PATH_MAX] = "";
    if (readlink("/proc/self/exe", program, sizeof program - 1) < 0) strcpy(program, "zklua");
    putchar('\'');
    put_quoted(program);
    fputs("' server", stdout);
    struct zkl_cfg_position position = { .is_in_jvm = true };
    for (size_t i = 0; i < installation->flags.count && installation->cfg_name[0] != '\0'; i++)
        put_property(&installation->flags.properties[i], &position);
    if (installation->cfg_name[0] != '\0') {
        char buffer[ZKL_ZOO_CFG_PATH_MAX];
        const char *directory = zkl_jvm_hidden_directory(installation, buffer);
        if (directory != NULL) {
            fputs(" '-D" ZKL_JVM_ENV_DIRECTORY "=", stdout);
            put_quoted(directory);
            putchar('\'');
        }
        fputs(" '", stdout);
        put_quoted(installation->cfg_name);
        putchar('\'');
    }
    fputs(" > '", stdout);
    put_quoted(service->log_name);
    fputs("' 2>&1 < /dev/null\n", stdout);
    return ZKL_EXIT_OK;
}

static int serve(struct zkl_service *service)
{
    return zkl_plan_serve(&service->plan);
}

static int stop(struct zkl_service *service)
{
    return zkl_service_stop(service);
}

static int restart(struct zkl_service *service)
{
    int status = zkl_service_stop(service);
    return status == ZKL_EXIT_OK ? zkl_service_start(service) : status;
}

static int tell_status(struct zkl_service *service)
{
    return zkl_service_status(service);
}

static const struct command {
    const char *name;
    int (*run)(struct zkl_service *service);
    bool starts;
} commands[] = {
    { "start", zkl_service_start, true },
    { "start-foreground", serve, true },
    { "stop", stop, false },
    { "restart", restart, true },
    { "status", tell_status, false },
    { "print-cmd", print_command, false },
};

static bool is_regular(const char *name)
{
    struct stat about;
    return stat(name, &about) == 0 && S_ISREG(about.st_mode);
}

static int run(const struct command *command, struct zkl_service *service,
               const struct zkl_installation_query *query)
{
    struct zkl_installation *installation = &service->installation;
    int status = ZKL_EXIT_USAGE;
    if (zkl_installation_find(installation, query)) {
        if (command->run == stop && is_regular(installation->cfg_name))
            zkl_pipe_limit_waits(); /* it needs none of the files that zoo.cfg names */
        status = make_plan(service, command->starts);
    } else {
        zkl_complain("%s", installation->error);
    }
    if (status != ZKL_EXIT_OK) {
        if (command->starts && command->run != serve) {
            printf("Starting zookeeper ... FAILED TO START\n");
        }
        return status;
    }
    if (installation->needs_data_directory && !has_directories(&service->plan.cfg))
        return ZKL_EXIT_FAILED;
    return command->run(service);
}

bool zkl_is_zk_server(const char *name)
{
    const char *slash = strrchr(name, '/');
    const char *last = slash != NULL ? slash + 1 : name;
    return strcmp(last, "zkServer.sh") == 0 || strcmp(last, "zkServer") == 0;
}

int zkl_zk_server_main(int argc, char **argv)
{
    char bin_directory[ZKL_ZOO_CFG_PATH_MAX];
    int at = argc > 2 && strcmp(argv[1], "--config") == 0 ? 3 : 1;
    const struct zkl_installation_query query = {
        .bin_directory = bin_directory,
        .cfg_directory = at == 3 ? argv[2] : NULL,
        .command = at < argc ? argv[at] : "",
        .cfg_name = at + 1 < argc ? argv[at + 1] : NULL,
    };
    if (strcmp(query.command, "version") == 0) {
        printf("zklua " ZKLUA_VERSION ", compatible with Apache ZooKeeper 3.9\n");
        return ZKL_EXIT_OK;
    }
    const struct command *command = NULL;
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        if (strcmp(query.command, commands[i].name) == 0) command = &commands[i];
    }
    if (command == NULL || argc > at + 2) {
        fprintf(stderr,
                "usage: %s [--config DIR] "
                "start|start-foreground|stop|restart|status|print-cmd|version [ZOO.CFG]\n",
                argv[0]);
        return ZKL_EXIT_FAILED;
    }
    struct zkl_service *service = calloc(1, sizeof *service);
    if (service == NULL) return zkl_fail("cannot start: %s", strerror(ENOMEM));
    find_bin_directory(argv[0], bin_directory);
    int status = run(command, service, &query);
    zkl_installation_free(&service->installation);
    free(service->plan.users);
    explicit_bzero(service, sizeof *service);
    free(service);
    return status;
}
