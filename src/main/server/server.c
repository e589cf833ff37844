#define _POSIX_C_SOURCE 200809L /* what uv.h needs */
#define _DEFAULT_SOURCE         /* explicit_bzero */

#include "main/server/server.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/invisible.h"
#include "host/pipe_wait.h"
#include "main/config/cfg_secrets.h"
#include "main/server/admission.h"
#include "main/server/directory.h"
#include "main/server/errors.h"
#include "main/server/local.h"
#include "main/server/plan.h"
#include "main/server/plan_cfg.h"
#include "main/server/plan_jvm.h"
#include "main/server/playground.h"
#include "main/server/running_server.h"
#include "main/server/script_commands.h"
#include "main/server/start_check.h"
#include "main/server/to_ensemble.h"

/* clang-format off */
static const char usage[] =
    "usage: zklua server [--data DIR | --memory] [--port PORT | --listen ADDR[,ADDR...]]\n"
    "                    [--password-file FILE | --open] [--cert FILE [--key FILE] [--ca FILE]]\n"
    "                    [--audit FILE] [--history TIME] [--history-size SIZE] [--slow MS]\n"
    "                    [--http HOST:PORT]\n"
    "       zklua server [-DNAME=VALUE...] ZOO.CFG\n"
    "       zklua server --local [DIR] [--history TIME] [--history-size SIZE]\n"
    "       zklua server --check DIR|ZOO.CFG\n"
    "       zklua server --check-restart PID\n"
    "       zklua server --salvage DIR|ZOO.CFG OUT\n"
    "       zklua server --to-ensemble HOST,HOST,HOST DIR|ZOO.CFG OUT\n"
    "       zklua server --ensemble N DIR [--port PORT] [--step] [--explain]\n"
    "\n"
    "Runs a ZooKeeper-compatible server, configured either by options or by ZOO.CFG, a\n"
    "configuration file in Apache ZooKeeper's format. JVM options may precede ZOO.CFG: -D\n"
    "properties apply as in Apache ZooKeeper, and heap and GC options are ignored.\n"
    "\n"
    "Server options:\n"
    "  --data DIR            store the data in DIR, in Apache ZooKeeper's format (default\n"
    "                        ~/.local/state/zklua/data; for root, /var/lib/zklua/data)\n"
    "  --memory              keep the data in memory only; it is lost when the server exits\n"
    "  --port PORT           listen on 127.0.0.1:PORT (default 2181); 0 picks a free port\n"
    "  --listen ADDR         listen on HOST:PORT, [IPV6]:PORT, *:PORT (all addresses),\n"
    "                        unix:PATH, or tls:HOST:PORT for TLS; separate several with\n"
    "                        commas; port 0 picks a free port (default 127.0.0.1:2181)\n"
    "  --cert FILE           TLS certificate, in PEM or PKCS#12 format; a key store with a\n"
    "                        password, such as JKS, needs a ZOO.CFG\n"
    "  --key FILE            TLS private key, if it is not in the certificate file\n"
    "  --ca FILE             require a client certificate signed by a CA in FILE (mutual TLS)\n"
    "  --password-file FILE  require clients to authenticate as a user in FILE, which has one\n"
    "                        digest:USER:PASSWORD per line; `zklua --auth @FILE` authenticates\n"
    "                        as the first user. A certificate from --ca replaces the password\n"
    "  --open                allow unauthenticated clients on an address that other hosts\n"
    "                        can reach\n"
    "  --history TIME        keep old snapshots and transaction logs for TIME, for use by\n"
    "                        zklua history, show and restore (default 7d); 0 disables this.\n"
    "                        Units: ms, s, m, h, d, w, or sec, second, min, minute, hr, hour,\n"
    "                        day, week, month, year and their plurals, as in 1.5h or 1d12h\n"
    "  --history-size SIZE   purge that history earlier if all files together reach SIZE\n"
    "                        (default 1G). Units: K, M, G, T\n"
    "  --slow MS             record requests that take longer than MS milliseconds, for the\n"
    "                        four-letter command `slow` (default 1000); 0 disables this\n"
    "  --audit FILE          write an audit log to FILE: one line per write, with the user,\n"
    "                        client address and result; FILE and its rotated copies together\n"
    "                        stay below 100M\n"
    "  --http HOST:PORT      serve HTTP on this address: the four-letter commands at /commands,\n"
    "                        Prometheus metrics at /metrics, and readiness and liveness probes\n"
    "                        at /ready and /live\n"
    "  --local [DIR]         run the server that a client of `local:` or `local:DIR` starts on\n"
    "                        demand. It serves this user's programs at DIR/sock, logs to\n"
    "                        DIR/local.log, and exits soon after the last client disconnects.\n"
    "                        `zklua server --data DIR` can use the same data\n"
    "  --help                print this help\n"
    "\n";
/* A string has at most 4095 bytes in C. */
static const char usage_end[] =
    "Before an upgrade:\n"
    "  --check-restart PID   as root, check whether this executable accepts the arguments,\n"
    "                        environment, configuration, TLS and JAAS files of the running\n"
    "                        `zklua server` PID. It opens no port, and does not load the data\n"
    "\n"
    "Data directory tools:\n"
    "  --check DIR           read all of DIR and report whether it is intact; changes nothing\n"
    "  --salvage DIR OUT     copy the readable data of a corrupt DIR to OUT, and report what\n"
    "                        is lost\n"
    "  --to-ensemble HOSTS DIR OUT  convert a standalone server to an ensemble: write one directory\n"
    "                        per host to OUT, with zoo.cfg, myid and all data of DIR, for zklua\n"
    "                        server or Apache ZooKeeper. A host may be given with its ports, as\n"
    "                        HOST:CLIENT:QUORUM:ELECTION; otherwise it uses 2181, 2888 and 3888\n"
    "\n"
    "These tools do not read the directory of a running server: stop the server first, or use a\n"
    "copy. They accept a ZOO.CFG in place of DIR, and then use its dataDir and dataLogDir. Pass\n"
    "the ZOO.CFG if dataLogDir is set, because DIR alone then lacks the latest transactions.\n"
    "\n"
    "Demonstration ensemble:\n"
    "  --ensemble N DIR      run an ensemble of N servers on this host and show which one is the\n"
    "                        leader. Type a server's number and press Enter to kill or restart\n"
    "                        it. DIR/1, DIR/2 and so on hold each server's data, zoo.cfg and log\n"
    "  --port PORT           client port of the first server (default 2181); the other servers\n"
    "                        use the following ports\n"
    "  --step                start the servers one at a time, and show the leader election\n"
    "  --explain             show how each write is replicated: PROPOSAL, ACK, COMMIT\n"
    "\n"
    "If an ensemble member has transactions that the leader lacks and its data is replaced by\n"
    "the leader's, the old data is kept in DIR/zklua.replaced. To inspect it, run\n"
    "`zklua history / -r --data DIR/zklua.replaced`. Transactions that are truncated from\n"
    "its log are kept in DIR/zklua.truncated.\n"
    "\n"
    "SIGTERM and SIGINT stop the server. SIGHUP stops it with status 1, because the\n"
    "configuration cannot be reloaded.\n"
    "\n"
    "Exit status:\n"
    "  0  the server was stopped, or the tool succeeded\n"
    "  1  the server could not start or had to stop, or the tool failed or found corruption\n"
    "  2  invalid arguments or configuration\n"
    "  3  --salvage wrote OUT, but some data was lost\n";
/* clang-format on */

/* --- where ------------------------------------------------------------------------ */

static int plan_listen(struct zkl_plan *plan, const char *list)
{
    struct zkl_listener_error error;
    if (strlen(list) >= sizeof plan->addresses)
        return zkl_misused("--listen: the address list is too long");
    strcpy(plan->addresses, list);
    plan->listen_count = 0;
    for (char *next = plan->addresses; next != NULL;) {
        char *comma = strchr(next, ',');
        if (comma != NULL) *comma = '\0';
        if (plan->listen_count == ZKL_LISTENERS_MAX) {
            return zkl_misused("--listen takes at most %d addresses", ZKL_LISTENERS_MAX);
        }
        if (!zkl_listen_address_check(next, &error)) return zkl_misused("--listen %s", error.text);
        plan->listen[plan->listen_count++] = next;
        next = comma != NULL ? comma + 1 : NULL;
    }
    return ZKL_EXIT_OK;
}

/* Returns -1 unless `text` is a number from 0 to 65535. */
static int parse_port(const char *text)
{
    size_t size = strlen(text);
    if (size == 0 || size > 5 || strspn(text, "0123456789") != size) return -1;
    int port = (int)strtol(text, NULL, 10);
    return port <= 65535 ? port : -1;
}

static int plan_port(struct zkl_plan *plan, const char *text)
{
    char address[32];
    int port = parse_port(text);
    if (port < 0)
        return zkl_misused("invalid --port '%s': expected a number from 0 to 65535", text);
    snprintf(address, sizeof address, "127.0.0.1:%d", port);
    return plan_listen(plan, address);
}

static int plan_slow(struct zkl_plan *plan, const char *text)
{
    char *end;
    errno = 0;
    long ms = strtol(text, &end, 10);
    if (errno != 0 || *end != '\0' || ms < 0 || ms > INT32_MAX) {
        return zkl_misused("--slow takes a number of milliseconds, not '%s'", text);
    }
    plan->cfg.slow_request_ms = (int32_t)ms;
    return ZKL_EXIT_OK;
}

/* --- the command line -------------------------------------------------------------------- */

/* Whether `word` is one of those that take a value, without which *status is not ZKL_EXIT_OK. */
static bool has_value(const char *word, const char *value, int *status)
{
    static const char *const words[] = { "--data",         "--listen", "--slow", "--history",
                                         "--history-size", "--audit",  "--http", "--password-file",
                                         "--cert",         "--key",    "--ca",   "--port" };
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(word, words[i]) != 0) continue;
        if (value == NULL || value[0] == '\0' || strncmp(value, "--", 2) == 0)
            *status = zkl_misused("%s needs a value", word);
        return true;
    }
    return false;
}

static bool has_word(int argc, char **argv, const char *word)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], word) == 0) return true;
    }
    return false;
}

/* Rejects an option that asks for history where the server keeps none. */
static int check_history(int argc, char **argv, const struct zkl_plan *plan)
{
    bool is_off = plan->cfg.history_ms == 0;
    if (plan->memory && !is_off && has_word(argc, argv, "--history"))
        return zkl_misused("--history has no effect with --memory: remove one of them");
    if ((plan->memory || is_off) && plan->cfg.history_bytes > 0 &&
        has_word(argc, argv, "--history-size")) {
        return zkl_misused("--history-size has no effect with %s: remove one of them",
                           plan->memory ? "--memory" : "--history 0");
    }
    return ZKL_EXIT_OK;
}

/* --history and --history-size. */
static int plan_history(struct zkl_plan *plan, const char *word, const char *value)
{
    const char *wrong = strcmp(word, "--history") == 0 ? zkl_history_time(&plan->cfg, value)
                                                       : zkl_history_size(&plan->cfg, value);
    return wrong == NULL ? ZKL_EXIT_OK : zkl_misused("%s %s, not '%s'", word, wrong, value);
}

static int plan_audit(struct zkl_plan *plan, const char *file)
{
    if (strlen(file) >= sizeof plan->cfg.audit_file)
        return zkl_misused("--audit: the file name is too long");
    strcpy(plan->cfg.audit_file, file);
    plan->cfg.audit = true;
    return ZKL_EXIT_OK;
}

static int plan_http(struct zkl_plan *plan, const char *address)
{
    struct zkl_listener_error error;
    char host[ZKL_ZOO_CFG_LIST_MAX];
    const char *colon = strrchr(address, ':');
    if (!zkl_listen_address_check(address, &error)) return zkl_misused("--http %s", error.text);
    if (colon == NULL || strchr(colon, ']') != NULL || zkl_listen_address_is_secure(address) ||
        strncmp(address, "unix:", 5) == 0 || (size_t)(colon - address) >= sizeof host) {
        return zkl_misused("--http takes HOST:PORT, not '%s'", address);
    }
    snprintf(host, sizeof host, "%.*s", (int)(colon - address), address);
    zkl_plan_http(plan, host, (int)strtol(colon + 1, NULL, 10),
                  ZKL_TOPIC_COMMANDS | ZKL_TOPIC_METRICS);
    if (zkl_listen_address_is_local(address)) return ZKL_EXIT_OK;
    zkl_complain(
        "note: any client that can reach %s can read client addresses and settings there, and "
        "node names unless the server requires authentication",
        address);
    return ZKL_EXIT_OK;
}

/* What --cert, --key and --ca mean together with the addresses. */
static int plan_tls(struct zkl_plan *plan)
{
    struct zkl_tls_options *tls = &plan->tls;
    bool is_secure = false;
    for (size_t i = 0; i < plan->listen_count; i++) {
        is_secure = is_secure || zkl_listen_address_is_secure(plan->listen[i]);
    }
    if (is_secure && tls->cert == NULL) {
        return zkl_misused(
            "--listen tls:... requires --cert FILE, and --key FILE if the key is in a separate "
            "file");
    }
    if (!is_secure && (tls->cert != NULL || tls->key != NULL || tls->ca != NULL)) {
        return zkl_misused(
            "--cert, --key and --ca require a TLS address: add --listen tls:HOST:PORT");
    }
    tls->is_server = true;
    tls->verify = tls->ca != NULL ? ZKL_TLS_REQUIRED : ZKL_TLS_UNCHECKED;
    return ZKL_EXIT_OK;
}

/* Returns `word` without the password that it may set. */
static const char *show_option(const char *word, char shown[ZKL_CFG_SHOWN_NAME_SIZE])
{
    bool has_secret = zkl_cfg_may_be_secret(word) && strpbrk(word, "=:") != NULL;
    return has_secret ? zkl_cfg_shown_option(word, shown) : word;
}

static const char *explain_hidden(const char *shown)
{
    return strstr(shown, ZKL_HIDDEN) != NULL ? " (" ZKL_HIDDEN_REASON ")" : "";
}

/* Refuses the value of an option that names a file with secrets, if it may be the secret itself. */
static int check_file_name(const char *option, const char *name)
{
    static const char *const options[] = { "--password-file", "--cert", "--key", "--ca" };
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        size_t size = strcmp(option, options[i]) == 0 ? zkl_file_name_plain_size(name)
                                                      : strlen(name);
        if (name[size] == '\0') continue;
        return zkl_misused("%s %.*s" ZKL_HIDDEN " names no existing file (" ZKL_HIDDEN_REASON ")",
                           option, (int)size, name);
    }
    return ZKL_EXIT_OK;
}

static int reject_argument(const char *word)
{
    if (zkl_reject_script_command(word)) return ZKL_EXIT_USAGE;
    size_t size = zkl_file_name_plain_size(word);
    const char *rest = word[size] == '\0' || word[zkl_cfg_plain_size(word)] == '\0' ? word + size
                                                                                    : ZKL_HIDDEN;
    return zkl_misused("unexpected argument '%.*s%s'%s: a configuration file must be the only "
                       "argument; use its keys instead of options, such as clientPort for --port",
                       (int)size, word, rest, explain_hidden(rest));
}

/* Rejects `word`. An option that the help lists for another mode is not called unknown. */
static int reject_option(const char *word)
{
    static const char *const modes[] = { "--local", "--check", "--check-restart", "--salvage",
                                         "--to-ensemble" };
    if (strcmp(word, "--step") == 0 || strcmp(word, "--explain") == 0) {
        return zkl_misused("%s requires --ensemble N DIR", word);
    }
    for (size_t i = 0; i < sizeof modes / sizeof modes[0]; i++) {
        if (strcmp(word, modes[i]) == 0) return zkl_misused("%s must be the first argument", word);
    }
    char shown[ZKL_CFG_SHOWN_NAME_SIZE];
    if (strncmp(word, "-D", 2) == 0) {
        const char *name = zkl_cfg_shown_option(word, shown);
        return zkl_misused("%s: a -D property requires a ZOO.CFG as the last argument, and no "
                           "other server option%s",
                           name, explain_hidden(name));
    }
    const char *name = show_option(word, shown);
    return zkl_misused("unknown option %s%s", name, explain_hidden(name));
}

static int plan_options(int argc, char **argv, struct zkl_plan *plan)
{
    zkl_plan_command_defaults(plan);
    const char *data = NULL, *http = NULL;
    bool open = false, has_listen = false, has_port = false;
    for (int i = 1; i < argc; i++) {
        const char *word = argv[i];
        const char *value = i + 1 < argc ? argv[i + 1] : NULL;
        int status = ZKL_EXIT_OK;
        bool valued = has_value(word, value, &status);
        if (valued && status == ZKL_EXIT_OK) status = check_file_name(word, value);
        if (status != ZKL_EXIT_OK) return status;
        if (strcmp(word, "--memory") == 0) {
            plan->memory = true;
        } else if (strcmp(word, "--data") == 0) {
            data = value;
        } else if (strcmp(word, "--listen") == 0) {
            has_listen = true;
            status = plan_listen(plan, value);
        } else if (strcmp(word, "--port") == 0) {
            has_port = true;
            status = plan_port(plan, value);
        } else if (strcmp(word, "--slow") == 0) {
            status = plan_slow(plan, value);
        } else if (strcmp(word, "--audit") == 0) {
            status = plan_audit(plan, value);
        } else if (strcmp(word, "--http") == 0) {
            http = value;
        } else if (strcmp(word, "--open") == 0) {
            open = true;
        } else if (strcmp(word, "--password-file") == 0) {
            if (strlen(value) >= sizeof plan->cfg.users_file)
                return zkl_misused("%s: the file name is too long", word);
            strcpy(plan->cfg.users_file, value);
        } else if (strcmp(word, "--cert") == 0) {
            plan->tls.cert = value;
        } else if (strcmp(word, "--key") == 0) {
            plan->tls.key = value;
        } else if (strcmp(word, "--ca") == 0) {
            plan->tls.ca = value;
        } else if (valued) {
            status = plan_history(plan, word, value);
        } else if (word[0] == '-') {
            return reject_option(word);
        } else {
            return reject_argument(word);
        }
        if (status != ZKL_EXIT_OK) return status;
        if (valued) i++;
    }
    if (has_port && has_listen) {
        return zkl_misused("--port and --listen cannot be used together: put the port in the "
                           "address, as in --listen HOST:PORT");
    }
    if (open && plan->cfg.users_file[0] != '\0') {
        return zkl_misused("--open and --password-file cannot be used together");
    }
    int status = check_history(argc, argv, plan);
    if (status == ZKL_EXIT_OK && http != NULL) status = plan_http(plan, http);
    if (status == ZKL_EXIT_OK) status = plan_tls(plan);
    if (status == ZKL_EXIT_OK) status = zkl_admission_plan(plan, open);
    if (status != ZKL_EXIT_OK) return status;
    zkl_admission_words(plan);
    if (data != NULL && plan->memory)
        return zkl_misused("--data and --memory cannot be used "
                           "together");
    if (data != NULL && strlen(data) >= ZKL_ZOO_CFG_PATH_MAX)
        return zkl_misused("--data: the directory name is too long");
    if (data != NULL) {
        strcpy(plan->cfg.data_directory, data);
    } else if (!plan->memory) { /* the store makes it, with its parents and for nobody else */
        status = zkl_plan_state_directory(plan->cfg.data_directory);
        if (status != ZKL_EXIT_OK) return status;
    }
    plan->is_open = open;
    return zkl_start_check(plan, NULL, NULL);
}

/* Behind `--local`: a directory or none, then what is to be kept. */
/* Clients pass the defaults of rc.lua as options, so one without an effect is accepted. */
static int run_local(int argc, char **argv, struct zkl_plan *plan)
{
    int status = ZKL_EXIT_OK, at = argc > 2 && argv[2][0] != '-' ? 3 : 2;
    const char *directory = at == 3 ? argv[2] : NULL;
    if (at == 3 && directory[0] == '\0') return zkl_misused("--local: the directory name is empty");
    zkl_plan_defaults(plan);
    for (; at < argc && status == ZKL_EXIT_OK; at += 2) {
        const char *word = argv[at], *value = at + 1 < argc ? argv[at + 1] : NULL;
        if (strncmp(word, "--history", 9) != 0 || !has_value(word, value, &status)) {
            return zkl_misused("--local accepts only one directory, --history and --history-size");
        }
        if (status == ZKL_EXIT_OK) status = plan_history(plan, word, value);
    }
    /* It has no jute.maxbuffer to raise, so the clients' request_max decides. */
    plan->cfg.request_size_max = ZKL_REQUEST_SIZE_LIMIT;
    return status == ZKL_EXIT_OK ? zkl_local_main(directory, plan) : status;
}

static int run_playground(int argc, char **argv)
{
    struct zkl_playground options = { .port = 2181 };
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--step") == 0) {
            options.step = true;
        } else if (strcmp(argv[i], "--explain") == 0) {
            options.explain = true;
        } else if (strcmp(argv[i], "--port") == 0) {
            options.port = i + 1 < argc ? parse_port(argv[++i]) : 0;
        } else if (strcmp(argv[i], "--ensemble") != 0) {
            return zkl_misused("%s cannot be used with --ensemble", argv[i]);
        } else if (i + 2 >= argc || argv[i + 2][0] == '-' || argv[i + 2][0] == '\0') {
            return zkl_misused("--ensemble takes the number of servers and a directory");
        } else {
            char *end;
            options.count = (int)strtol(argv[++i], &end, 10);
            if (*end != '\0') return zkl_misused("--ensemble takes a number, not '%s'", argv[i]);
            options.directory = argv[++i];
        }
    }
    if (options.port < 1 || options.port > 60000)
        return zkl_misused("with --ensemble, --port takes a port number from 1 to 60000");
    return zkl_playground_run(&options);
}

static int plan_zoo_cfg(int argc, char **argv, struct zkl_plan *plan)
{
    if (zkl_reject_script_command(argv[argc - 1])) return ZKL_EXIT_USAGE;
    return zkl_plan_from_arguments(plan, argc, argv);
}

/* Rejects an option, and the empty name that a variable leaves if it is not set. */
static int check_directory_names(int argc, char **argv, int first)
{
    char shown[ZKL_CFG_SHOWN_NAME_SIZE];
    for (int i = 2; i < argc; i++) {
        if (argv[i][0] == '-')
            return zkl_misused("%s cannot be used with %s", show_option(argv[i], shown), argv[1]);
        if (i >= first && argv[i][0] == '\0')
            return zkl_misused("%s: the directory name is empty", argv[1]);
    }
    return ZKL_EXIT_OK;
}

/* One of the commands about a directory: false, if it is none. */
static bool run_command(int argc, char **argv, int *status)
{
    const char *word = argc > 1 ? argv[1] : "";
    bool check = strcmp(word, "--check") == 0;
    bool salvage = strcmp(word, "--salvage") == 0;
    bool to_ensemble = strcmp(word, "--to-ensemble") == 0;
    if (!check && !salvage && !to_ensemble) return false;
    int wanted = check ? 1 : salvage ? 2 : 3;
    *status = check_directory_names(argc, argv, to_ensemble ? 3 : 2);
    if (*status != ZKL_EXIT_OK) return true;
    if (argc - 2 != wanted) {
        *status = zkl_misused("%s takes %s", word,
                              check     ? "one directory"
                              : salvage ? "a data directory and an output directory"
                                        : "a list of hosts, a data directory and an output "
                                          "directory");
    } else if (check) {
        *status = zkl_directory_check(argv[2]);
    } else if (salvage) {
        *status = zkl_directory_salvage(argv[2], argv[3]);
    } else {
        *status = zkl_to_ensemble(argv[2], argv[3], argv[4]);
    }
    return true;
}

int zkl_server_main(int argc, char **argv)
{
    int status;
    bool only_checks = argc > 1 && strcmp(argv[1], "--check-restart") == 0;
    if (only_checks && !has_word(argc, argv, "--help")) {
        if (argc != 3 || argv[2][0] == '\0' || argv[2][strspn(argv[2], "0123456789")] != '\0')
            return zkl_misused("--check-restart takes the process id of a server");
        zkl_pipe_limit_waits();
        argv = zkl_running_server_adopt(argv[2], &argc);
        if (argv == NULL) return ZKL_EXIT_FAILED;
        if (has_word(argc, argv, "--local")) return ZKL_EXIT_OK; /* it has no settings to check */
    }
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            fputs(usage, stdout);
            fputs(usage_end, stdout);
            return ZKL_EXIT_OK;
        }
        if (argv[i][0] != '-' && zkl_cfg_includes_password(argv[i])) {
            return zkl_misused(
                "argument %d includes a password, and is not shown: put a password "
                "setting in zoo.cfg, and digest:USER:PASSWORD in a file for --password-file",
                i);
        }
        char found[ZKL_INVISIBLE_SIZE];
        if (zkl_invisible_find(zkl_text(argv[i]), "/", found))
            zkl_complain("note: argument %d %s", i, found);
    }
    if (!only_checks && run_command(argc, argv, &status)) return status;
    if (!only_checks && has_word(argc, argv, "--ensemble")) return run_playground(argc, argv);
    struct zkl_plan *plan = calloc(1, sizeof *plan);
    if (plan == NULL) return zkl_fail("cannot start: %s", strerror(ENOMEM));
    if (argc > 1 && strcmp(argv[1], "--local") == 0) {
        status = run_local(argc, argv, plan);
    } else {
        status = zkl_names_zoo_cfg(argc, argv) ? plan_zoo_cfg(argc, argv, plan)
                                               : plan_options(argc, argv, plan);
        if (status == ZKL_EXIT_OK)
            status = only_checks ? zkl_plan_check(plan) : zkl_plan_serve(plan);
    }
    free(plan->users);
    explicit_bzero(plan, sizeof *plan);
    free(plan);
    return status;
}
