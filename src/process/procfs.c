#include "process/platform.h"

#include "process/procfs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

uint64_t zkl_proc_number(const char **at, unsigned base)
{
    static const char digits[] = "0123456789abcdef";
    uint64_t number = 0;
    for (const char *digit; (digit = memchr(digits, **at, base)) != NULL; ++*at)
        number = number * base + (uint64_t)(digit - digits);
    return number;
}

const char *zkl_proc_skip(const char *at, int count)
{
    for (; count > 0; count--) {
        at += strcspn(at, " ");
        at += strspn(at, " ");
    }
    return at;
}

static char *expand(char *to, const char *pattern, pid_t pid)
{
    for (; *pattern != '\0'; pattern++) {
        if (*pattern != '#') {
            *to++ = *pattern;
            continue;
        }
        pid_t unit = 1;
        while (pid / unit >= 10) unit *= 10;
        for (; unit > 0; unit /= 10) *to++ = (char)('0' + pid / unit % 10);
    }
    return to;
}

void zkl_proc_path(char path[ZKL_PROC_PATH_SIZE], pid_t pid, const char *name)
{
    *expand(expand(path, "/proc/#/", pid), name, pid) = '\0';
}

ssize_t zkl_proc_read(pid_t pid, const char *name, char *text, size_t size)
{
    char path[ZKL_PROC_PATH_SIZE];
    text[0] = '\0';
    if (!USE_LINUX) return 0;
    zkl_proc_path(path, pid, name);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t length = file < 0 ? -1 : read(file, text, size - 1);
    int reason = errno;
    if (file >= 0) close(file);
    text[length < 0 ? 0 : length] = '\0';
    if (length >= 0) return length;
    bool is_gone = reason == ENOENT || reason == ESRCH || reason == EACCES || reason == EPERM;
    return is_gone ? 0 : -1;
}

/* Fields are numbered as in proc(5), where the name is the second. */
static uint64_t stat_field(const char *name_end, int number)
{
    const char *at = zkl_proc_skip(name_end, number - 2);
    return zkl_proc_number(&at, 10);
}

ssize_t zkl_proc_stat(pid_t pid, struct zkl_proc_stat *about)
{
    char text[1280];
    ssize_t size = zkl_proc_read(pid, "stat", text, sizeof text);
    if (size <= 0) return size;
    const char *name_end = strrchr(text, ')'); /* the name may contain anything */
    if (name_end == NULL) return 0;
    char state = *zkl_proc_skip(name_end, 1);
    *about = (struct zkl_proc_stat) {
        .parent = (pid_t)stat_field(name_end, 4),
        .group = (pid_t)stat_field(name_end, 5),
        .ignored_signals = stat_field(name_end, 33),
        .is_zombie = state == 'Z' || state == 'X',
        .start_time = stat_field(name_end, 22),
        .arguments = (uintptr_t)stat_field(name_end, 48),
        .arguments_end = (uintptr_t)stat_field(name_end, 49),
    };
    return size;
}

bool zkl_proc_each(const char *directory, bool (*visit)(int number, void *user), void *user)
{
#if USE_LINUX
    enum { LENGTH_AT = 16, NAME_AT = 19 }; /* in a linux_dirent64 */
    _Alignas(8) char entries[4096];
    long size = 0;
    bool ok = true;
    int file = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (file < 0) return false;
    while (ok && (size = syscall(SYS_getdents64, file, entries, sizeof entries)) > 0) {
        uint16_t length;
        for (long at = 0; ok && at < size; at += length) {
            memcpy(&length, entries + at + LENGTH_AT, sizeof length);
            const char *name = entries + at + NAME_AT;
            int number = (int)zkl_proc_number(&name, 10);
            ok = *name != '\0' || visit(number, user);
        }
    }
    close(file);
    return size == 0;
#else
    (void)directory;
    (void)visit;
    (void)user;
    return false;
#endif
}
