/* See env_files.h. */
#define _GNU_SOURCE /* memfd_create, environ, explicit_bzero */

#include "main/config/jvm/env_files.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "host/input_file.h"
#include "host/pipe_wait.h"

#define SHELL "/bin/sh"

/* The variables that a launcher script reads, exported or not. */
#define SCRIPT_VARIABLES                                                                           \
    "ZOOCFGDIR ZOOCFG ZOOPIDFILE ZOO_LOG_DIR ZOO_DATADIR_AUTOCREATE_DISABLE JVMFLAGS "             \
    "SERVER_JVMFLAGS CLIENT_JVMFLAGS JMXPORT JAVA_OPTS KAFKA_OPTS USER HOSTNAME "                  \
    "JMXDISABLE JMXHOSTNAME JMXAUTH JMXSSL JMXLOG4J JMXLOCALONLY JMX_PORT KAFKA_JMX_OPTS"
/* Those that the server process reads, so only if they are exported. */
#define PROCESS_VARIABLES                                                                          \
    "JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS KRB5_CONFIG KRB5_KTNAME KRB5CCNAME"
#define REPORT(names)                                                                              \
    "for zkl_name in " names "; do eval \"zkl_value=\\${$zkl_name-}\"; "                           \
    "printf \"%s=%s\\000\" \"$zkl_name\" \"$zkl_value\" >&9; done"

/* Sources a file at the top level, because `declare` is local in a function. The file may use
 * descriptor 9 itself. As in Apache's script, only a regular file is sourced; but with zkl_piped, the
 * shell's input is the content of the first file, which is a pipe. */
#define SOURCE(file)                                                                               \
    "zkl_file=" file "\n"                                                                          \
    "if [ -f \"$zkl_file\" ] || [ -n \"$zkl_piped\" ]; then\n"                                     \
    "  zkl_open\n"                                                                                 \
    "  if [ -z \"$zkl_plain\" ]; then . \"$zkl_file\" 9>&-\n"                                      \
    "  else . /dev/stdin 9>&- <<END\n$zkl_text\nEND\n  fi\n"                                       \
    "  zkl_close $?\n"                                                                             \
    "fi\n"

/* Writes records to descriptor 9. A file with CRLF or a byte-order mark is sourced without them.
 * `stop` and `status` skip a file that is too large, so that a running server remains reachable. */
static const char script[] =
    "zkl_tell() { printf '%s=%s\\000' \"$1\" \"$2\" >&9; }\n"
    "zkl_open() {\n"
    "  zkl_tell file \"$zkl_file\"\n"
    "  zkl_plain=$zkl_piped zkl_piped=\n"
    "  if [ -n \"$zkl_plain\" ]; then zkl_text=$(command -p tr '\\000' '\\001') || exit 1\n"
    "  else\n"
    "    [ -r \"$zkl_file\" ] || { zkl_tell problem unreadable; exit 1; }\n"
    "    zkl_size=$(command -p head -c $((zkl_limit + 1)) <\"$zkl_file\" | command -p wc -c)\n"
    "    if [ \"$zkl_size\" -gt \"$zkl_limit\" ]; then\n"
    "      case $zkl_command in stop | status) ;; *) zkl_tell problem size; exit 1 ;; esac\n"
    "      zkl_tell skipped \"$zkl_file\"; zkl_plain=1 zkl_text=; return\n"
    "    fi\n"
    "    zkl_text=$(command -p tr '\\000' '\\001' <\"$zkl_file\") || exit 1\n"
    "  fi\n"
    "  zkl_mark=$(printf '\\357\\273\\277') zkl_cr=$(printf '\\r')\n"
    "  case $zkl_text in\n"
    "  *\"$(printf '\\001')\"*) zkl_tell problem encoding; exit 1 ;;\n"
    "  *\"$zkl_cr\"[!\"$zkl_cr\n\"]*) zkl_tell problem line_ends; exit 1 ;;\n"
    "  \"$zkl_mark\"* | *\"$zkl_cr\"*)\n"
    "    zkl_plain=1 zkl_text=${zkl_text#\"$zkl_mark\"}\n"
    "    zkl_text=$(printf %s \"$zkl_text\" | command -p tr -d '\\r') ;;\n"
    "  esac\n"
    "}\n"
    "zkl_close() {\n"
    "  if [ \"$1\" != 0 ] && ! printf '%s\\n' \"$zkl_text\" | \"${BASH:-/bin/sh}\" -n 2>/dev/null\n"
    "  then zkl_tell problem syntax; exit 1; fi\n"
    "  printf '\\000' >&2\n"
    "}\n"
    "ZOOBINDIR=$(CDPATH= cd -- \"$1\" 2>/dev/null && pwd) || ZOOBINDIR=$1\n"
    "ZOOBIN=$ZOOBINDIR ZOOKEEPER_PREFIX=$ZOOBINDIR/.. ZOOCFGDIR=$2\n"
    "zkl_first=$3 zkl_piped=$4 zkl_limit=$5 zkl_command=$6\n"
    "shift 5\n"
    "[ -n \"$2\" ] || set -- \"$1\"\n"
    "zkl_tell bash \"${BASH_VERSION-}\"\n"
    "[ -n \"${HOSTNAME-}\" ] || HOSTNAME=$(command -p uname -n)\n"
    /* clang-format off */
    SOURCE("$zkl_first")
    SOURCE("$ZOOCFGDIR/zookeeper-env.sh")
    "case ${ZOOCFG-} in /*) ;; *) ZOOCFG=$ZOOCFGDIR/${ZOOCFG:-zoo.cfg} ;; esac\n"
    SOURCE("$ZOOCFGDIR/java.env")
    "set +x\n"
    REPORT(SCRIPT_VARIABLES) "\n"
    SHELL " -c '" REPORT(PROCESS_VARIABLES) "' || exit 1\n"
    "zkl_tell umask \"$(umask)\"\n"
    "zkl_tell cwd \"$(pwd -P)\"\n"
    "zkl_tell done 1\n";
/* clang-format on */

static const char launcher[] =
    "zkl_script=$1; shift\n"
    "command -v bash >/dev/null && exec bash -c \"$zkl_script\" \"$0\" \"$@\"\n"
    "eval \"$zkl_script\"\n";

enum { RECORDS = 9, MESSAGES_MAX = 64 * 1024 };

__attribute__((format(printf, 2, 3))) static bool fail(char *error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(error, ZKL_JVM_ERROR_SIZE, format, arguments);
    va_end(arguments);
    return false;
}

/* --- running the shell -------------------------------------------------------------------- */

/* An anonymous file, with a descriptor above those that the shell is given. */
static int scratch_file(void)
{
    int file = memfd_create("zookeeper-env", MFD_CLOEXEC);
    if (file < 0) return -1;
    int moved = fcntl(file, F_DUPFD_CLOEXEC, RECORDS + 1);
    close(file);
    return moved;
}

/* Up to `limit` bytes of the file, and a zero byte. NULL: out of memory. */
static char *read_back(int file, size_t limit, size_t *size)
{
    char *text = calloc(1, limit + 1);
    ssize_t got = text != NULL ? pread(file, text, limit, 0) : 0;
    *size = got > 0 ? (size_t)got : 0;
    return text;
}

/* Names the file that the shell is in, if its last record is that of a file. */
static void name_awaited_file(int records)
{
    size_t size;
    char *text = read_back(records, ZKL_ENV_OUTPUT_MAX, &size);
    const char *last = "";
    for (size_t at = 0; at < size; at += strlen(text + at) + 1) last = text + at;
    if (strncmp(last, "file=", strlen("file=")) == 0) {
        fprintf(stderr,
                "zklua: waiting for %s: the shell has not finished running it; a command "
                "in it may be waiting for a named pipe\n",
                last + strlen("file="));
    }
    zkl_input_file_free(text, size);
}

/* Each record restarts the second, so the file that is named has run for that long. */
static void await_shell(pid_t shell, int records)
{
    enum { PAUSE_MS_MAX = 50 };
    off_t seen = 0;
    long waited_ms = 0;
    while (waitpid(shell, NULL, WNOHANG) == 0) {
        struct stat about;
        if (fstat(records, &about) == 0 && about.st_size != seen) {
            seen = about.st_size;
            waited_ms = 0;
        }
        long pause_ms = waited_ms < 10 * PAUSE_MS_MAX ? 1 + waited_ms / 10 : PAUSE_MS_MAX;
        nanosleep(&(struct timespec) { .tv_nsec = pause_ms * 1000000 }, NULL);
        if (waited_ms < ZKL_PIPE_NOTICE_MS && waited_ms + pause_ms >= ZKL_PIPE_NOTICE_MS)
            name_awaited_file(records);
        waited_ms += pause_ms;
    }
}

/* Returns 0 or an errno. What the files print goes to standard error. `piped` has the content of the
 * first file if that is a pipe, and is otherwise -1. */
static int run_shell(const struct zkl_env_query *query, int piped, int records, int messages)
{
    char name[ZKL_ZOO_CFG_PATH_MAX + 16], limit[16];
    snprintf(name, sizeof name, "%s/zkServer.sh", query->bin_directory);
    snprintf(limit, sizeof limit, "%d", ZKL_ENV_FILE_SIZE_MAX);
    const char *words[] = { "sh",
                            "-c",
                            launcher,
                            name,
                            script,
                            query->bin_directory,
                            query->cfg_directory,
                            query->first_file,
                            piped >= 0 ? "1" : "",
                            limit,
                            query->command,
                            query->cfg_name,
                            NULL };
    posix_spawn_file_actions_t actions;
    pid_t shell;
    int status = posix_spawn_file_actions_init(&actions);
    if (status != 0) return status;
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (piped >= 0) posix_spawn_file_actions_adddup2(&actions, piped, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, messages, STDERR_FILENO);
    posix_spawn_file_actions_adddup2(&actions, records, RECORDS);
    status = posix_spawn(&shell, SHELL, &actions, NULL, (char *const *)(uintptr_t)words, environ);
    posix_spawn_file_actions_destroy(&actions);
    if (status == 0) await_shell(shell, records);
    return status;
}

/* --- its result --------------------------------------------------------------------------- */

/* The value of the first record `name` at or after `from`, or NULL. */
static const char *find_record(const struct zkl_env *env, const char *from, const char *name)
{
    size_t size = strlen(name);
    for (const char *at = from; at < env->records + env->size; at += strlen(at) + 1) {
        if (strncmp(at, name, size) == 0 && at[size] == '=') return at + size + 1;
    }
    return NULL;
}

/* ":N" for the line that a message of bash ("FILE: line N: ") or dash ("sh: N: FILE: ") names. */
static void find_line(const char *message, const char *file, char line[16])
{
    const char *at = strstr(message, file);
    if (at == NULL) at = strstr(message, "/dev/stdin");
    const char *number = at != NULL ? strstr(at, ": line ") : NULL;
    if (number != NULL) {
        number += strlen(": line ");
    } else if (at != NULL && (number = strstr(message, ".sh: ")) != NULL) {
        number += strlen(".sh: ");
    }
    size_t digits = number != NULL ? strspn(number, "0123456789") : 0;
    line[0] = '\0';
    if (digits > 0 && digits < 10) snprintf(line, 16, ":%.*s", (int)digits, number);
}

/* Judges one file by what the shell wrote to standard error while it ran. */
static bool check_file(struct zkl_env *env, const char *file, const char *message, bool stopped,
                       char *error)
{
    const char *problem = stopped ? zkl_env_get(env, "problem") : "";
    char line[16];
    find_line(message, file, line);
    if (strcmp(problem, "unreadable") == 0)
        return fail(error, "cannot read %s: %s", file, strerror(EACCES));
    if (strcmp(problem, "size") == 0) return fail(error, ZKL_ENV_FILE_TOO_LARGE, file);
    if (strcmp(problem, "encoding") == 0)
        return fail(error, "%s is UTF-16 or binary: save it as UTF-8", file);
    if (strcmp(problem, "line_ends") == 0)
        return fail(
            error,
            "%s has a CR without an LF: remove it, or save the file with LF or CRLF line ends",
            file);
    if (zkl_env_get(env, "bash")[0] == '\0' && message[0] != '\0') {
        return fail(error,
                    "%s%s: " SHELL " reports an error, and bash is not installed: install bash, "
                    "or use only POSIX shell syntax in this file",
                    file, line);
    }
    if (strcmp(problem, "syntax") == 0)
        return fail(error, "%s%s: syntax error; run `bash -n` on the file to see it", file, line);
    if (stopped) {
        return fail(error, "%s%s: the shell exited before the end of this file; run it to see why",
                    file, line);
    }
    if (line[0] == '\0' && message[0] == '\0') return true;
    if (strstr(message, ": -D") != NULL || strstr(message, "`-D") != NULL ||
        strstr(message, "bad substitution") != NULL) {
        return fail(error,
                    "%s%s: an assignment fails, so JVM flags would be lost: check its quotes; run "
                    "the file with bash to see the error",
                    file, line);
    }
    fail(env->warning, "%s%s: a command %s; run the file with bash to see the message", file, line,
         line[0] != '\0' ? "failed" : "wrote to standard error");
    return true;
}

/* `messages` has a zero byte after those of each file. */
static bool check_files(struct zkl_env *env, const char *messages, size_t size, char *error)
{
    const char *message = messages;
    bool is_done = zkl_env_get(env, "done")[0] != '\0';
    const char *file = find_record(env, env->records, "file");
    while (file != NULL && env->sourced_count < ZKL_ENV_FILES_MAX) {
        const char *next = find_record(env, file + strlen(file) + 1, "file");
        snprintf(env->sourced[env->sourced_count++], ZKL_ZOO_CFG_PATH_MAX, "%s", file);
        if (!check_file(env, file, message, next == NULL && !is_done, error)) return false;
        message += strlen(message);
        if (message < messages + size) message++;
        file = next;
    }
    const char *skipped = zkl_env_get(env, "skipped");
    if (skipped[0] != '\0') fail(env->warning, "%s is ignored: it is larger than 16 MiB", skipped);
    return is_done;
}

static bool collect(struct zkl_env *env, int records, int messages, char *error)
{
    size_t size;
    char *text = read_back(messages, MESSAGES_MAX, &size);
    env->records = read_back(records, ZKL_ENV_OUTPUT_MAX + 1, &env->size);
    bool good = false;
    if (text == NULL || env->records == NULL) {
        fail(error, "out of memory");
    } else if (env->size > ZKL_ENV_OUTPUT_MAX || size == MESSAGES_MAX) {
        fail(error,
             "the environment files set more than %d bytes of variables, or write %d "
             "bytes of errors",
             ZKL_ENV_OUTPUT_MAX, MESSAGES_MAX);
    } else {
        good = check_files(env, text, size, error);
    }
    if (text != NULL) explicit_bzero(text, size);
    free(text);
    return good;
}

static bool is_file(const char *name)
{
    struct stat about;
    return stat(name, &about) == 0 && S_ISREG(about.st_mode);
}

/* false: there is none. */
static bool find_first_file(const struct zkl_env_query *query, char name[ZKL_ZOO_CFG_PATH_MAX])
{
    snprintf(name, ZKL_ZOO_CFG_PATH_MAX, "%s", query->first_file);
    if (name[0] != '\0') return true;
    snprintf(name, ZKL_ZOO_CFG_PATH_MAX, "%s/zookeeper-env.sh", query->cfg_directory);
    if (is_file(name)) return true;
    snprintf(name, ZKL_ZOO_CFG_PATH_MAX, "%s/java.env", query->cfg_directory);
    return is_file(name);
}

/* Reads the pipe `name` into a scratch file, and returns that. -1: `error` says why. */
static int read_pipe(const char *name, char *error)
{
    char *text;
    size_t size;
    int status = zkl_input_file_read(name, ZKL_ENV_FILE_SIZE_MAX, &text, &size);
    int file = status == 0 ? scratch_file() : -1;
    errno = file >= 0 ? ENOSPC : errno; /* for a short write */
    if (status == 0 && (file < 0 || pwrite(file, text, size, 0) != (ssize_t)size)) status = -errno;
    zkl_input_file_free(text, size);
    if (status == 0) return file;
    if (file >= 0) close(file);
    if (status == -EFBIG)
        fail(error, ZKL_ENV_FILE_TOO_LARGE, name);
    else
        fail(error, "cannot read %s: %s", name, zkl_input_file_error(status));
    return -1;
}

bool zkl_env_source(struct zkl_env *env, const struct zkl_env_query *query,
                    char error[ZKL_JVM_ERROR_SIZE])
{
    char first[ZKL_ZOO_CFG_PATH_MAX];
    if (!find_first_file(query, first)) return true;
    struct stat about;
    bool is_pipe = stat(first, &about) == 0 && S_ISFIFO(about.st_mode);
    if (!is_pipe && !is_file(first)) return fail(error, "cannot read %s: no such file", first);
    int piped = is_pipe ? read_pipe(first, error) : -1;
    if (is_pipe && piped < 0) return false;
    int records = scratch_file(), messages = scratch_file();
    int status = records < 0 || messages < 0 ? errno : run_shell(query, piped, records, messages);
    fail(error,
         "cannot source %s: " SHELL ": %s; set its variables in the environment instead, and "
         "remove the file",
         first, status != 0 ? strerror(status) : "the shell failed");
    bool good = status == 0 && collect(env, records, messages, error);
    if (piped >= 0) close(piped);
    if (records >= 0) close(records);
    if (messages >= 0) close(messages);
    if (good) error[0] = '\0';
    return good;
}

const char *zkl_env_get(const struct zkl_env *env, const char *name)
{
    const char *value = env->records != NULL ? find_record(env, env->records, name) : getenv(name);
    return value != NULL ? value : "";
}

bool zkl_env_apply(const struct zkl_env *env)
{
    static const char *const names[] = { "KRB5_CONFIG", "KRB5_KTNAME", "KRB5CCNAME" };
    if (env->records == NULL) return true;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const char *value = zkl_env_get(env, names[i]);
        if ((value[0] != '\0' ? setenv(names[i], value, 1) : unsetenv(names[i])) != 0) return false;
    }
    umask((mode_t)strtol(zkl_env_get(env, "umask"), NULL, 8));
    /* After `su`, the directory may be one that this user cannot enter again. */
    char here[ZKL_ZOO_CFG_PATH_MAX];
    const char *there = zkl_env_get(env, "cwd");
    if (there[0] == '\0' || (getcwd(here, sizeof here) != NULL && strcmp(here, there) == 0))
        return true;
    return chdir(there) == 0;
}

void zkl_env_free(struct zkl_env *env)
{
    if (env->records != NULL) explicit_bzero(env->records, env->size);
    free(env->records);
    env->records = NULL;
    env->size = 0;
}
