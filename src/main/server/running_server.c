/* See running_server.h. */
#define _GNU_SOURCE /* environ, setns, setgroups, O_PATH */

#include "main/server/running_server.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>
#include <unistd.h>

#include "host/input_file.h"
#include "main/config/cfg_secrets.h"
#include "main/server/errors.h"

#define USE_PREFLIGHT "run `zklua preflight ZOO.CFG`"

enum { TEXT_MAX = 1024 * 1024, WORDS_MAX = 4096 };

/* Splits a file at each NUL, into `words` and a final NULL. Returns their number; 0: see errno. */
static int read_words(const char *name, char *words[WORDS_MAX])
{
    char *text;
    size_t size = 0;
    int count = 0, status = zkl_input_file_read(name, TEXT_MAX, &text, &size);
    errno = status != 0 ? -status : ENODATA;
    if (status == 0 && size == 0) free(text);
    for (size_t at = 0; status == 0 && at < size; at += strlen(text + at) + 1) {
        if (count == WORDS_MAX - 1) {
            errno = E2BIG;
            return 0;
        }
        words[count++] = text + at;
    }
    return count;
}

/* Reads the numbers of a line of /proc/PID/status, which has all three. Returns how many there are. */
static size_t read_ids(char *status, const char *label, id_t ids[WORDS_MAX])
{
    size_t count = 0;
    char *at = strstr(status, label) + strlen(label);
    while (count < WORDS_MAX && *(at += strspn(at, " \t")) != '\n')
        ids[count++] = (id_t)strtoul(at, &at, 10);
    return count;
}

/* The working directory is /proc/PID. */
static bool enter(char *status)
{
    static id_t users[WORDS_MAX], groups[WORDS_MAX], more[WORDS_MAX];
    int mounts = open("ns/mnt", O_RDONLY | O_CLOEXEC), root = open("root", O_PATH | O_CLOEXEC),
        directory = open("cwd", O_PATH | O_CLOEXEC);
    read_ids(status, "\nUid:", users);
    read_ids(status, "\nGid:", groups);
    return mounts >= 0 && root >= 0 && directory >= 0 && setns(mounts, CLONE_NEWNS) == 0 &&
           fchdir(root) == 0 && chroot(".") == 0 && fchdir(directory) == 0 &&
           setgroups(read_ids(status, "\nGroups:", more), more) == 0 && setgid(groups[0]) == 0 &&
           setuid(users[0]) == 0;
}

/* A server overwrites the password in -DNAME=PASSWORD with x. A unit has it in a variable too, such as
 * JAVA_OPTS. false: none has it, and the error was printed. */
static bool restore_password(char *word)
{
    size_t size = strlen(word), kept = strcspn(word, "=") + 1;
    if (strncmp(word, "-D", 2) != 0 || kept >= size || strspn(word + kept, "x") != size - kept)
        return true;
    for (char **each = environ; *each != NULL; each++) {
        const char *found = memmem(*each, strlen(*each), word, kept);
        if (found == NULL || strcspn(found, " \t\n") != size) continue;
        memcpy(word, found, size);
        return true;
    }
    return !zkl_cfg_may_be_secret(word) ||
           zkl_complain("cannot check this server: it has hidden the value of %.*s; " USE_PREFLIGHT
                        " with its flags in JVMFLAGS",
                        (int)kept - 1, word);
}

char **zkl_running_server_adopt(const char *pid, int *argc)
{
    static char *arguments[WORDS_MAX], *variables[WORDS_MAX], *status[WORDS_MAX];
    char name[64];
    snprintf(name, sizeof name, "/proc/%s", pid);
    int count = chdir(name) == 0 ? read_words("cmdline", arguments) : 0;
    if (count > 0 && (count < 2 || strcmp(arguments[1], "server") != 0)) {
        zkl_complain("cannot check process %s: its command is not `zklua server`; " USE_PREFLIGHT,
                     pid);
        return NULL;
    }
    if (count == 0 || (read_words("environ", variables) == 0 && errno != ENODATA) ||
        read_words("status", status) == 0 || !enter(status[0])) {
        zkl_complain(
            "cannot check process %s: %s; as root, name a running server, or " USE_PREFLIGHT, pid,
            strerror(errno));
        return NULL;
    }
    environ = variables;
    const char *main_pid = getenv("SYSTEMD_EXEC_PID");
    snprintf(name, sizeof name, "%ld", (long)getpid());
    if (main_pid == NULL || strcmp(main_pid, pid) == 0) setenv("SYSTEMD_EXEC_PID", name, 1);
    for (int i = 2; i < count; i++) {
        if (!restore_password(arguments[i])) return NULL;
    }
    *argc = count - 1;
    return arguments + 1;
}
