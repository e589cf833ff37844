#include "process/platform.h"

#include "process/run_handle.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bounds.h"
#include "host/portable.h"
#include "process/descriptors.h"
#include "process/detach.h"
#include "process/family.h"
#include "process/procfs.h"
#include "process/shared_memory.h"

enum { KILL_ROUNDS_MAX = 90 }; /* with growing pauses, about a second in all */
enum { PIPE_SIZE = 256 * 1024, SPARE_MIB_MIN = 4, SPARE_MIB_MAX = 32 };

static atomic_int open_handles;

static size_t shared_size(int lease_count)
{
    return sizeof(struct zkl_run) + (size_t)lease_count * sizeof(struct zkl_run_lease);
}

bool zkl_run_open(struct zkl_run_handle *handle, int lease_count)
{
    struct zkl_run *run = zkl_map_shared(shared_size(lease_count));
    *handle = (struct zkl_run_handle) { .run = run, .control = -1 };
    if (run == NULL) return false;
    open_handles++;
    run->status = -1;
    run->program = getpid();
    run->lease_count = lease_count;
    return true;
}

static int fork_guard(struct zkl_run_handle *handle, struct zkl_spawn *spawn, const int outputs[2])
{
    struct zkl_run *run = handle->run;
    int control[2] = { -1, -1 };
    sigset_t all, before;
    bool is_instrumented = zkl_is_instrumented();
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t guard = -1;
    if (zkl_open_pair(control)) {
        for (int i = 0; i < 2; i++) fcntl(control[i], F_SETFL, O_NONBLOCK);
        guard = fork();
    }
    if (guard == 0) zkl_run_guard(run, spawn, control[1], outputs, is_instrumented);
    int reason = errno;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    zkl_close_once(&control[1]);
    handle->control = control[0];
    if (guard < 0) return reason;
    handle->guard = guard;
    struct pollfd started = { control[0], POLLIN, 0 };
    while (poll(&started, 1, -1) < 0 && errno == EINTR) continue;
    return run->error;
}

/* Once a user's pipes reach fs.pipe-user-pages-soft (64 MiB), Linux shrinks the new pipes of all
 * that user's programs. Only an attempt shows how much is left. The margin grows with the number of
 * commands, which may need pipes of their own. With a larger minimum, the attempts of several
 * processes would fail each other. */
static bool has_spare_pipe_memory(void)
{
    int pipes[SPARE_MIB_MAX][2], count = 0;
    int64_t wanted = lesser(SPARE_MIB_MIN + open_handles / 4, SPARE_MIB_MAX);
    while (count < wanted && zkl_open_pipe(pipes[count], 1024 * 1024)) close(pipes[count++][1]);
    for (int i = 0; i < count; i++) close(pipes[i][0]);
    return count == wanted;
}

int zkl_run_start(struct zkl_run_handle *handle, struct zkl_spawn *spawn, const bool piped[3],
                  size_t input_size, int ends[3])
{
    int error = 0;
    bool may_pipe = (piped[0] || piped[1] || piped[2]) && has_spare_pipe_memory();
    for (int i = 0; i < 3; i++) {
        int pair[2] = { -1, -1 };
        /* A short input fits into a smaller pipe, which saves the user's pipe memory. */
        int size = i == STDIN_FILENO && input_size < PIPE_SIZE ? (int)input_size + 1 : PIPE_SIZE;
        if (piped[i] && !(may_pipe && zkl_open_pipe(pair, size)) && !zkl_open_pair(pair))
            error = errno;
        ends[i] = pair[i == STDIN_FILENO];
        spawn->files[i] = pair[i != STDIN_FILENO];
    }
    spawn->error = &handle->run->error;
    if (error == 0) error = fork_guard(handle, spawn, ends + 1);
    for (int i = 0; i < 3; i++) {
        zkl_close_once(&spawn->files[i]);
        if (error != 0) zkl_close_once(&ends[i]);
    }
    return error;
}

/* Without a subreaper, a process is lost when its parent exits, so all are stopped first. */
static void kill_unguarded(const struct zkl_run *run)
{
    const pid_t child = run->child, none[2] = { 0, 0 };
    struct zkl_proc_stat about;
    if (zkl_proc_stat(child, &about) <= 0 || about.start_time != run->child_start_time) return;
    kill(child, SIGSTOP);
    zkl_family_signal(child, none, SIGSTOP);
    for (int i = 0; i < KILL_ROUNDS_MAX && zkl_family_signal(child, none, SIGKILL).heard; i++)
        poll(NULL, 0, 1 + i / 4);
    kill(child, SIGKILL);
}

bool zkl_run_wait(struct zkl_run_handle *handle, int64_t timeout_ms)
{
    if (handle->guard == 0) return true;
    int64_t until_ms = zkl_monotonic_us() / 1000 + timeout_ms;
    while (zkl_run_drain(handle->control)) {
        struct pollfd control = { handle->control, POLLIN, 0 };
        int64_t left_ms = until_ms - zkl_monotonic_us() / 1000;
        if (left_ms <= 0) return false;
        poll(&control, 1, (int)left_ms);
    }
    while (waitpid(handle->guard, NULL, 0) < 0 && errno == EINTR) continue;
    handle->guard = 0;
    if (!handle->run->has_finished) {
        kill_unguarded(handle->run);
        handle->run->status = SIGKILL;
    }
    return true;
}

void zkl_run_close(struct zkl_run_handle *handle)
{
    zkl_close_once(&handle->control);
    munmap(handle->run, shared_size(handle->run->lease_count));
    handle->run = NULL;
    open_handles--;
}
