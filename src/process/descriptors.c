#include "process/platform.h"

#include "process/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "process/procfs.h"

/* RLIMIT_NOFILE may be a billion, or unlimited. */
enum { BLIND_CLOSES_MAX = 65536 };

static bool note_highest(int number, void *user)
{
    long *highest = user;
    if (number > *highest) *highest = number;
    return true;
}

void zkl_close_from(int first)
{
#if USE_LINUX && defined(SYS_close_range) /* Linux 5.9; musl has no wrapper for it */
    if (syscall(SYS_close_range, (unsigned)first, ~0U, 0U) == 0) return;
#endif
    long highest = 0;
    if (!zkl_proc_each("/proc/self/fd", note_highest, &highest)) {
        highest = sysconf(_SC_OPEN_MAX);
        if (highest < 0 || highest > BLIND_CLOSES_MAX) highest = BLIND_CLOSES_MAX;
    }
    for (int i = first; i <= highest; i++) close(i);
}

void zkl_close_except(const int *kept, int count)
{
    long highest = -1;
    for (int i = 0; i < count; i++) note_highest(kept[i], &highest);
    for (int file = 0; file < highest; file++) {
        int i = 0;
        while (i < count && kept[i] != file) i++;
        if (i == count) close(file);
    }
    zkl_close_from((int)highest + 1);
}

void zkl_close_once(int *file)
{
    int reason = errno;
    if (*file >= 0) close(*file);
    *file = -1;
    errno = reason;
}

#ifdef SOCK_CLOEXEC
enum { CLOSE_ON_EXEC = SOCK_CLOEXEC };
#else
enum { CLOSE_ON_EXEC = 0 };
#endif

static bool move_above_standard(int made[2], int ends[2])
{
    for (int i = 0; i < 2; i++) {
        ends[i] = made[i];
        if (CLOSE_ON_EXEC != 0 && made[i] > STDERR_FILENO) continue;
        ends[i] = fcntl(made[i], F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
        zkl_close_once(&made[i]);
    }
    if (ends[0] >= 0 && ends[1] >= 0) return true;
    zkl_close_once(&ends[0]);
    zkl_close_once(&ends[1]);
    return false;
}

bool zkl_open_pair(int ends[2])
{
    int made[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | CLOSE_ON_EXEC, 0, made) != 0) return false;
    return move_above_standard(made, ends);
}

bool zkl_open_pipe(int ends[2], int size)
{
#if USE_LINUX && defined(F_SETPIPE_SZ)
    int made[2];
    if (pipe2(made, O_CLOEXEC) != 0) return false;
    if (fcntl(made[0], F_SETPIPE_SZ, size) >= size) return move_above_standard(made, ends);
    for (int i = 0; i < 2; i++) close(made[i]);
#else
    (void)ends;
    (void)size;
#endif
    return false;
}

bool zkl_open_standard_files(void)
{
    static const int modes[] = { O_WRONLY, O_RDONLY, O_RDWR };
    for (int i = 0; i <= STDERR_FILENO; i++) {
        if (fcntl(i, F_GETFD) < 0 && open("/dev/null", modes[i]) != i) return false;
    }
    return true;
}
