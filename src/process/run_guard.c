/* Everything here may run without a heap: see zkl_detach_heap. */
#include "process/platform.h"

#include "process/run_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bounds.h"
#include "host/portable.h"
#include "process/descriptors.h"
#include "process/detach.h"
#include "process/family.h"
#include "process/procfs.h"
#include "process/witness.h"

#define NEVER INT64_MAX

#ifndef MSG_NOSIGNAL
#define MSG_NOSIGNAL 0
#endif

enum {
    KEEP_HEAP_MS = 20, /* a short command does not pay for dropping it */
    AFTER_KILL_MS = 2,
    AFTER_FAILURE_MS = 1000, /* a descendant such as tee may still have to pass on the error */
    WAIT_MAX_MS = 200, /* poll does not count time in suspend, and only children send SIGCHLD */
};

enum { CONTROL, SIGNALS, STDOUT, STDERR, FILE_COUNT };

struct guard {
    struct zkl_run *run;
    struct pollfd files[FILE_COUNT]; /* -1 once the other end is closed */
    pid_t child;                     /* 0 once it is reaped */
    pid_t witness;
    pid_t group; /* of the program */
    bool sees_family;
    int64_t failed_ms; /* NEVER until a bound child fails */
    int64_t kill_ms; /* NEVER until the guard begins to stop the processes */
    int64_t first_kill_ms; /* NEVER until it sends SIGKILL */
};

struct deadlines {
    bool is_bound;
    int64_t stop_ms, kill_ms;
    int lease; /* the one with stop_ms */
};

struct received {
    int signal;
    pid_t sender;
};

static int signal_writer = -1;

void zkl_run_wake(int control)
{
    send(control, "", 1, MSG_NOSIGNAL); /* a full socket wakes the reader as well */
}

bool zkl_run_drain(int control)
{
    char bytes[64];
    ssize_t size;
    while ((size = read(control, bytes, sizeof bytes)) > 0) continue;
    return size < 0 && (errno == EAGAIN || errno == EINTR);
}

static void report(const struct guard *guard, atomic_int *field, int value)
{
    atomic_store(field, value);
    if (guard->files[CONTROL].fd >= 0) zkl_run_wake(guard->files[CONTROL].fd);
}

/* --- signals to the guard ------------------------------------------------------------------- */

static void on_signal(int signal, siginfo_t *about, void *context)
{
    int reason = errno;
    const struct received received = { signal, about->si_pid };
    ssize_t ignored = write(signal_writer, &received, sizeof received);
    (void)ignored;
    (void)context;
    errno = reason;
}

static void catch_signals(void)
{
    static const int caught[] = { SIGCHLD, SIGHUP,  SIGINT,  SIGQUIT, SIGTERM,
                                  SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH };
    struct sigaction action = { .sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART };
    sigset_t blocked;
    sigfillset(&action.sa_mask);
    sigfillset(&blocked);
    for (size_t i = 0; i < sizeof caught / sizeof caught[0]; i++) {
        sigaction(caught[i], &action, NULL);
        sigdelset(&blocked, caught[i]);
    }
    sigprocmask(SIG_SETMASK, &blocked, NULL);
}

/* A sender that has already exited, such as /bin/kill, is taken for a descendant. */
static bool is_from_descendant(pid_t sender)
{
    struct zkl_proc_stat about;
    while (sender > 1 && sender != getpid() && zkl_proc_stat(sender, &about) > 0)
        sender = about.parent;
    return sender > 1;
}

/* `kill $PPID` means the program. A service manager signals the program itself too. */
static void forward_signals(const struct guard *guard)
{
    struct received received;
    while (read(guard->files[SIGNALS].fd, &received, sizeof received) == sizeof received) {
        if (received.signal == SIGCHLD || !is_from_descendant(received.sender)) continue;
        if (getppid() == guard->run->program) kill(guard->run->program, received.signal);
    }
}

/* --- the child and its descendants ---------------------------------------------------------- */

/* Returns whether any descendant is left. */
static bool reap(struct guard *guard)
{
    int status;
    pid_t ended;
    while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
        if (ended != guard->child) continue;
        guard->child = 0;
        guard->run->had_sigterm = zkl_witness_has_sigterm(guard->witness);
        report(guard, &guard->run->status, status);
    }
    return ended == 0;
}

static struct zkl_family signal_descendants(const struct guard *guard,
                                            const struct zkl_signalled *before, int signal)
{
    const pid_t spared[2] = { guard->child, guard->witness };
    if (!guard->sees_family) return (struct zkl_family) { 0 };
    return zkl_family_signal_own(spared, before, signal);
}

/* The child comes first: it needs no search, and must not start its next step. */
static struct zkl_family signal_all(const struct guard *guard, int signal)
{
    bool child_heard = guard->child != 0 && kill(guard->child, signal) == 0;
    struct zkl_family family = signal_descendants(guard, NULL, signal);
    if (child_heard) {
        family.heard = true;
    } else if (guard->child != 0) {
        family.refused = guard->child;
    }
    return family;
}

/* Sends SIGTERM, but not to the commands that a handler of SIGTERM or Ctrl-C runs to clean up. The child
 * is stopped during the search, so that it starts neither those nor its next step. */
static void terminate(const struct guard *guard)
{
    if (guard->child != 0) kill(guard->child, SIGSTOP);
    struct zkl_signalled before = { guard->group, zkl_witness_signals(guard->witness) };
    before.signals &= ZKL_PROC_SIGNAL(SIGINT) | ZKL_PROC_SIGNAL(SIGTERM);
    signal_descendants(guard, &before, SIGTERM);
    if (guard->child != 0) kill(guard->child, SIGTERM);
    signal_all(guard, SIGCONT);
}

static struct deadlines read_deadlines(const struct zkl_run *run)
{
    struct deadlines due = { .stop_ms = NEVER, .kill_ms = NEVER };
    for (int i = 0; i < run->lease_count; i++) {
        const struct zkl_run_lease *lease = &run->leases[i];
        int64_t ends_ms = lease->ends_ms, margin_ms = lease->stop_margin_ms;
        if (!lease->binds) continue;
        due.is_bound = true;
        if (margin_ms < 0) continue;
        if (ends_ms != 0 && lease->kept_ms != NULL) ends_ms = greater(ends_ms, *lease->kept_ms);
        due.kill_ms = lesser(due.kill_ms, ends_ms - lease->kill_margin_ms);
        if (ends_ms - margin_ms < due.stop_ms) {
            due.stop_ms = ends_ms - margin_ms;
            due.lease = i;
        }
    }
    return due;
}

/* Begins or continues to stop the processes. Returns the same as `step`. */
static int64_t stop(struct guard *guard, const struct deadlines *due, int64_t now_ms)
{
    if (guard->kill_ms == NEVER) {
        guard->kill_ms = now_ms + guard->run->kill_after_ms + guard->run->patience_ms;
        if (now_ms < due->kill_ms) terminate(guard);
    }
    if (guard->child == 0)
        guard->kill_ms = lesser(guard->kill_ms, now_ms + guard->run->kill_after_ms);
    int64_t kill_ms = lesser(guard->kill_ms, due->kill_ms);
    if (now_ms < kill_ms && guard->child != 0) return kill_ms; /* its exit wakes the guard */
    struct zkl_family left = signal_all(guard, now_ms < kill_ms ? 0 : SIGKILL);
    /* A search misses a process that is forked during it by one that exits. */
    if (!left.heard && left.refused == 0 && reap(guard))
        left = signal_all(guard, now_ms < kill_ms ? 0 : SIGKILL);
    if (!left.heard && left.refused == 0) return 0;
    if (now_ms < kill_ms) return kill_ms;
    guard->first_kill_ms = lesser(guard->first_kill_ms, now_ms);
    if (left.heard) /* the pause doubles, since a process in the kernel can take long to die */
        return now_ms + lesser(AFTER_KILL_MS + now_ms - guard->first_kill_ms, WAIT_MAX_MS);
    if (guard->run->refused == 0) report(guard, &guard->run->refused, left.refused);
    return due->is_bound || guard->child != 0 ? now_ms + WAIT_MAX_MS : 0;
}

/* The step after a bound child has failed. With `keeps_daemons`, the wait lets the program react to
 * a signal that has reached both: it may still ask for a stop, or die. */
static int64_t after_failure(struct guard *guard, const struct deadlines *due, int64_t now_ms)
{
    struct zkl_run *run = guard->run;
    bool is_orphan = guard->files[CONTROL].fd < 0, has_exited = WIFEXITED(run->status);
    guard->failed_ms = lesser(guard->failed_ms, now_ms);
    int64_t until_ms = lesser(guard->failed_ms + AFTER_FAILURE_MS, due->stop_ms);
    bool may_wait = now_ms < until_ms && !is_orphan;
    if (run->keeps_daemons) {
        if (is_orphan && !has_exited && !run->is_complete) return stop(guard, due, now_ms);
        return may_wait && !run->is_complete ? until_ms : 0;
    }
    if (may_wait && has_exited) return until_ms;
    struct zkl_family left = signal_descendants(guard, NULL, 0);
    run->leftovers.count = left.count;
    run->leftovers.first = left.first;
    zkl_proc_read(left.first, "comm", run->leftovers.name, sizeof run->leftovers.name);
    return stop(guard, due, now_ms);
}

/* Does what is due. Returns the time of the next step, or 0 if the guard's work is done. */
static int64_t step(struct guard *guard, int64_t now_ms)
{
    struct zkl_run *run = guard->run;
    if (!reap(guard)) return 0;
    int status = run->status;
    bool is_complete = run->is_complete, is_orphan = guard->files[CONTROL].fd < 0;
    struct deadlines due = read_deadlines(run);
    if (is_orphan && due.is_bound) due.kill_ms = 0;
    bool has_output_ended = is_complete ||
                            (guard->files[STDOUT].fd < 0 && guard->files[STDERR].fd < 0);
    bool has_failed = guard->child == 0 && status != 0 &&
                      (has_output_ended || (WIFSIGNALED(status) && !run->keeps_daemons));
    if (guard->kill_ms != NEVER || run->must_stop) return stop(guard, &due, now_ms);
    if (has_failed && due.is_bound) return after_failure(guard, &due, now_ms);
    /* A successful command is complete even if the program is blocked. */
    if (is_complete || (status == 0 && has_output_ended)) return 0;
    if (is_orphan) return due.is_bound ? stop(guard, &due, now_ms) : 0;
    if (now_ms < due.stop_ms) return due.stop_ms;
    report(guard, &run->lapsed, due.lease + 1);
    return stop(guard, &due, now_ms);
}

static void wait_until(struct guard *guard, int64_t until_ms)
{
    struct pollfd *files = guard->files;
    int64_t left_ms = greater(0, lesser(until_ms - zkl_monotonic_us() / 1000, WAIT_MAX_MS));
    if (poll(files, FILE_COUNT, until_ms == NEVER ? -1 : (int)left_ms) <= 0) return;
    if (files[SIGNALS].revents != 0) forward_signals(guard);
    if (files[CONTROL].revents != 0 && !zkl_run_drain(files[CONTROL].fd)) files[CONTROL].fd = -1;
    for (int i = STDOUT; i <= STDERR; i++) {
        if (files[i].revents != 0) files[i].fd = -1;
    }
}

static void watch(struct guard *guard, bool may_drop_heap)
{
    int64_t now_ms = zkl_monotonic_us() / 1000;
    int64_t drop_ms = may_drop_heap ? now_ms + KEEP_HEAP_MS : NEVER;
    for (int64_t next_ms; (next_ms = step(guard, now_ms)) != 0;) {
        if (now_ms >= drop_ms) {
            zkl_detach_heap();
            drop_ms = NEVER;
        }
        wait_until(guard, lesser(next_ms, drop_ms));
        now_ms = zkl_monotonic_us() / 1000;
    }
    forward_signals(guard);
}

/* Returns false and sets errno if no process could be created. */
static bool start(struct guard *guard, struct zkl_spawn *spawn, bool is_instrumented)
{
    int signals[2];
    struct zkl_proc_stat about;
    zkl_detach_name("zk-guard");
#if USE_LINUX
    prctl(PR_SET_CHILD_SUBREAPER, 1);
#endif
    signal(SIGCHLD, SIG_DFL);
    if (!zkl_open_pair(signals)) return false;
    guard->witness = zkl_witness_start(!is_instrumented);
    guard->child = zkl_spawn_prepare(spawn, !is_instrumented);
    if (guard->child < 0) return false;
    /* A new process group would not do: when the child exits, the program's group could become
     * orphaned, and a stopped program would get SIGHUP. */
    setsid();
    guard->sees_family = zkl_proc_stat(guard->child, &about) > 0 && about.parent == getpid();
    if (guard->sees_family) guard->run->child_start_time = about.start_time;
    guard->run->child = guard->child;
    zkl_spawn_exec(spawn);

    struct pollfd *files = guard->files;
    const int kept[] = { signals[0], signals[1], files[CONTROL].fd, files[STDOUT].fd,
                         files[STDERR].fd };
    zkl_close_except(kept, sizeof kept / sizeof kept[0]);
    for (int i = 0; i < 2; i++) fcntl(signals[i], F_SETFL, O_NONBLOCK);
    files[SIGNALS].fd = signals[0];
    signal_writer = signals[1];
    catch_signals();
    zkl_run_wake(files[CONTROL].fd);
    return true;
}

void zkl_run_guard(struct zkl_run *run, struct zkl_spawn *spawn, int control, const int outputs[2],
                   bool is_instrumented)
{
    struct guard guard = {
        .run = run,
        .files = { { control, POLLIN, 0 },
                   { -1, POLLIN, 0 },
                   { outputs[0], POLLHUP, 0 },
                   { outputs[1], POLLHUP, 0 } },
        .group = getpgrp(),
        .failed_ms = NEVER,
        .kill_ms = NEVER,
        .first_kill_ms = NEVER,
    };
    if (start(&guard, spawn, is_instrumented)) {
        watch(&guard, !is_instrumented);
    } else {
        run->error = errno;
    }
    zkl_witness_stop(guard.witness);
    run->has_finished = true;
    /* Unread bytes would reset the connection, and luv prints the error of a polled socket. */
    shutdown(control, SHUT_RD);
    zkl_run_drain(control);
    _exit(0);
}
