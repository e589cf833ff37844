#define _GNU_SOURCE /* CLOCK_BOOTTIME */

#include "main/supervisor/front.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bounds.h"
#include "host/stderr_queue.h"
#include "main/interrupt.h"
#include "main/supervisor/command_lock.h"
#include "main/title.h"
#include "process/family.h"
#include "process/shared_memory.h"

/* After how many microseconds we look again whether somebody lives. */
enum {
    AFTER_ASKING = 10000,
    AFTER_KILLING = 1000,
    AFTER_KILLING_MAX = 250000,
    AFTER_REFUSAL = 500000, /* we may not end him, and he can take hours */
};

#define FOR_GOOD LLONG_MAX /* told_until_us of who was killed */

#define SIGNAL_WAKE SIGRTMIN
#define SIGNAL_TIMER (SIGRTMIN + 1)

static const char *const verbs[] = {
    "lock", "semaphore", "elect", "once", "member", "register", "watch", "queue",
};

static const char *const server_options[] = { "-s", "--server", "-server" };

/* The second and third are how web pages print the first. */
static const char *const separators[] = { "--", "\342\200\223", "\342\200\224" };

/* What may ask for an end, and is passed on. Those of job control are for each process itself. */
static const int passed_on[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2 };
#define PASSED_ON (sizeof passed_on / sizeof passed_on[0])

static struct zkl_front *shared;
static pid_t root; /* whose children are the command's; 0: this process */

struct zkl_front *zkl_front(void)
{
    return shared;
}

static bool is_one_of(const char *word, const char *const words[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(word, words[i]) == 0) return true;
    }
    return false;
}

bool zkl_front_is_needed(int argc, char **argv)
{
    bool named = false;
    for (int i = 1; i < argc; i++) {
        /* It runs a verb again and again: each time is a process of its own. */
        if (!named && strcmp(argv[i], "every") == 0) return false;
        /* It supervises its commands as zk.run does, and its KIND may be one of `verbs`. */
        if (!named && strcmp(argv[i], "task") == 0 && !is_one_of(argv[i - 1], server_options, 3)) {
            return false;
        }
        if (named && is_one_of(argv[i], separators, 3)) return true;
        named = named || is_one_of(argv[i], verbs, sizeof verbs / sizeof verbs[0]);
    }
    return false;
}

/* --- watching over the command -------------------------------------------------------------- */

static long long now_us(void)
{
    struct timespec time;
    clock_gettime(CLOCK_BOOTTIME, &time);
    return (long long)time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

__attribute__((format(printf, 2, 3))) static void tell(struct zkl_front *front, const char *format,
                                                       ...)
{
    char line[ZKL_FRONT_WHAT_MAX + 200];
    va_list arguments;
    int size = snprintf(line, sizeof line, "zklua: %s", front->what);
    va_start(arguments, format);
    size += vsnprintf(line + size, sizeof line - (size_t)size, format, arguments);
    va_end(arguments);
    line[size++] = '\n';
    if (getpid() != atomic_load(&front->guard) || zkl_stderr_is_ready()) {
        zkl_stderr_write(line, (size_t)size);
    } else if (strlen(front->unwritten) + (size_t)size < sizeof front->unwritten) {
        strncat(front->unwritten, line, (size_t)size);
    }
}

void zkl_front_write_for_guard(struct zkl_front *front)
{
    if (front->unwritten[0] != '\0') zkl_stderr_write(front->unwritten, strlen(front->unwritten));
    memset(front->unwritten, 0, sizeof front->unwritten);
}

static void tell_refused(struct zkl_front *front, pid_t pid)
{
    char name[64];
    if (atomic_exchange(&front->refused, pid) == pid) return;
    zkl_family_name(pid, name, sizeof name);
    tell(front, ": cannot signal process %s, which belongs to another user; waiting for it to exit",
         name);
}

static struct zkl_family signal_all(const struct zkl_front *front, int signal)
{
    /* A living keeper is never below the root. */
    const pid_t ours[2] = { atomic_load(&front->witness), atomic_load(&front->guard) };
    return zkl_family_signal(root != 0 ? root : getpid(), ours, signal);
}

/* What is true as far as nobody was refused. */
static const char *claim(const struct zkl_family *family, const char *text)
{
    return family->refused == 0 ? text : "";
}

/* A process that waits in the kernel can take long to die, and each search reads all of /proc. So the
 * pause is a sixteenth of the time for which SIGKILL has found the same processes. */
static long long pause_after_killing(const struct zkl_family *family)
{
    static struct zkl_family last;
    static long long since_us;
    if (!last.heard || family->count != last.count || family->first != last.first) {
        last = *family;
        since_us = now_us();
    }
    return lesser(greater((now_us() - since_us) / 16, AFTER_KILLING), AFTER_KILLING_MAX);
}

static long long look_again(struct zkl_front *front, const struct zkl_family *family, int signal)
{
    if (family->refused != 0) tell_refused(front, family->refused);
    if (family->heard) return signal == SIGKILL ? pause_after_killing(family) : AFTER_ASKING;
    return family->refused != 0 ? AFTER_REFUSAL : 0;
}

long long zkl_front_signal(struct zkl_front *front, int signal)
{
    struct zkl_family family = signal_all(front, signal);
    return look_again(front, &family, signal);
}

/* A command that runs on when it was to be killed, which it was not since ZooKeeper has answered again,
 * will not end for that outage any more. Returns when that will be so; 0: it is not expected to end. */
static long long forget_outage(struct zkl_front *front, long long now)
{
    long long told_until = atomic_load(&front->told_until_us);
    bool has_ended = atomic_load(&front->status) != -1;
    if (told_until > now || has_ended) return told_until;
    atomic_compare_exchange_strong(&front->told_until_us, &told_until, 0);
    return 0;
}

/* What is done is noted first, for who sees the end of it, and logged last. */
long long zkl_front_watch(struct zkl_front *front)
{
    long long end_at = atomic_load(&front->end_at_us);
    long long kill_at = atomic_load(&front->kill_at_us);
    long long none = 0;
    if (atomic_load(&front->command) == 0 || kill_at == 0) return 0;
    long long now = now_us();
    if (now >= kill_at) {
        long long told_until = atomic_exchange(&front->told_until_us, FOR_GOOD);
        struct zkl_family family = signal_all(front, SIGKILL);
        bool is_left = family.heard || family.refused != 0;
        if (told_until == 0 || (told_until != FOR_GOOD && is_left)) {
            tell(front, " may now be held by another client%s",
                 claim(&family, ": killing the command"));
        }
        long long pause = look_again(front, &family, SIGKILL);
        return pause > 0 ? now + pause : 0;
    }
    long long told_until = forget_outage(front, now);
    if (now < end_at) return told_until != 0 && told_until < end_at ? told_until : end_at;
    if (atomic_compare_exchange_strong(&front->told_until_us, &none, kill_at)) {
        struct zkl_family family = signal_all(front, SIGTERM);
        signal_all(front, SIGCONT); /* one that is stopped would not hear of it */
        tell(front, " may be lost, ZooKeeper is not responding%s",
             claim(&family, ": terminating the command"));
        look_again(front, &family, SIGTERM);
    }
    return kill_at;
}

void zkl_front_kill_all(struct zkl_front *front)
{
    long long pause;
    do {
        while (waitpid(-1, NULL, WNOHANG) > 0) continue;
        pause = zkl_front_signal(front, SIGKILL);
        const struct timespec time = { .tv_nsec = pause * 1000 };
        nanosleep(&time, NULL);
    } while (pause > 0);
}

void zkl_front_wake(const struct zkl_front *front)
{
    int guard = atomic_load(&front->guard);
    if (getppid() == front->pid) kill(front->pid, SIGNAL_WAKE);
    if (guard > 0) kill(guard, SIGNAL_WAKE);
}

timer_t zkl_front_new_timer(sigset_t *signals)
{
    timer_t timer;
    struct sigevent event = { .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGNAL_TIMER };
    sigaddset(signals, SIGNAL_WAKE);
    sigaddset(signals, SIGNAL_TIMER);
    sigprocmask(SIG_BLOCK, signals, NULL);
    /* Without a timer nobody would be watched over, and nothing runs yet. */
    if (timer_create(CLOCK_BOOTTIME, &event, &timer) != 0) _exit(ZKL_FRONT_LOST);
    return timer;
}

void zkl_front_arm(timer_t timer, long long at_us)
{
    struct itimerspec when = {
        .it_value = { .tv_sec = at_us / 1000000, .tv_nsec = at_us % 1000000 * 1000 },
    };
    timer_settime(timer, TIMER_ABSTIME, &when, NULL);
}

/* --- the front ------------------------------------------------------------------------------ */

_Noreturn static void die_of(int signal)
{
    struct rlimit none = { 0, 0 };
    sigset_t all;
    setrlimit(RLIMIT_CORE, &none); /* the one who failed has left its own */
    sigfillset(&all);
    sigprocmask(SIG_UNBLOCK, &all, NULL);
    zkl_interrupt_die(signal);
    _exit(128 + signal);
}

/* The keeper was killed, and the session with it. */
_Noreturn static void lose(struct zkl_front *front)
{
    root = 0; /* what was the keeper's is ours */
    struct zkl_family family = signal_all(front, SIGKILL);
    zkl_front_write_for_guard(front);
    tell(front, " is lost, the zklua process that held it was killed%s",
         claim(&family, ": killing the command"));
    zkl_front_kill_all(front);
    zkl_stderr_flush();
    _exit(ZKL_FRONT_LOST);
}

_Noreturn static void end_as(struct zkl_front *front, int status)
{
    if (atomic_load(&front->command) != 0) lose(front);
    zkl_stderr_flush();
    if (WIFSIGNALED(status)) die_of(WTERMSIG(status));
    int signal = atomic_load(&front->ends_by);
    if (signal != 0) die_of(signal);
    _exit(WEXITSTATUS(status));
}

/* Those that the caller ignores, as nohup does, are nobody's business. */
static void choose_signals(const struct zkl_front *front, sigset_t *set)
{
    sigemptyset(set);
    sigaddset(set, SIGCHLD);
    for (size_t i = 0; i < PASSED_ON; i++) {
        if (!sigismember(&front->ignored, passed_on[i])) sigaddset(set, passed_on[i]);
    }
}

/* Returns whether the keeper will deliver the signal. Ctrl-C has reached the command already, so
 * the keeper is only notified of it. */
static bool defer(struct zkl_front *front, const siginfo_t *about)
{
    int signal = about->si_signo;
    if (signal != SIGTERM && signal != SIGINT) return false;
    bool is_first = atomic_load(&front->defers);
    bool is_deferred = is_first && about->si_code != SI_KERNEL;
    atomic_store(&front->deferred, is_deferred ? signal : 0);
    atomic_store(&front->defers, false);
    if (is_first) kill(front->keeper, ZKL_FRONT_NOTICE);
    return is_deferred;
}

/* What a terminal sends goes to its whole group, and the command is in it. */
static void pass_on(struct zkl_front *front, const siginfo_t *about)
{
    int signal = about->si_signo;
    int command = atomic_load(&front->command);
    if (signal != SIGUSR1 && signal != SIGUSR2) {
        int none = 0;
        atomic_compare_exchange_strong(&front->asked, &none, signal);
    }
    if (signal == SIGTERM || signal == SIGINT) atomic_store(&front->is_ending, true);
    if (command <= 0) {
        kill(front->keeper, signal);
    } else if (defer(front, about)) {
        return;
    } else if (about->si_code != SI_KERNEL && kill(command, signal) != 0 && errno == EPERM) {
        tell_refused(front, command);
    }
}

/* The front blocks these signals, so one that arrives during its last flush stays pending. */
static bool is_asked_to_end(void)
{
    sigset_t pending;
    sigpending(&pending);
    return atomic_load(&shared->asked) != 0 || sigismember(&pending, SIGTERM) ||
           sigismember(&pending, SIGINT) || sigismember(&pending, SIGHUP);
}

_Noreturn static void be_front(struct zkl_front *front, timer_t timer, const sigset_t *signals)
{
    root = front->keeper;
    zkl_stderr_is_cancelled = is_asked_to_end;
    signal(SIGPIPE, SIG_IGN); /* what we say may have no reader */
    for (;;) {
        siginfo_t about;
        int signal = sigwaitinfo(signals, &about);
        if (signal == SIGCHLD) {
            int status;
            pid_t ended;
            while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
                if (ended == front->keeper) end_as(front, status);
            }
        } else if (signal == SIGNAL_WAKE || signal == SIGNAL_TIMER) {
            zkl_front_arm(timer, zkl_front_watch(front));
        } else if (signal > 0) {
            pass_on(front, &about);
        }
    }
}

/* --- the beginning ---------------------------------------------------------------------------- */

static void remember(struct zkl_front *front)
{
    sigemptyset(&front->ignored);
    sigprocmask(SIG_SETMASK, NULL, &front->blocked);
    for (int i = 1; i < NSIG; i++) {
        struct sigaction action;
        if (sigaction(i, NULL, &action) == 0 && action.sa_handler == SIG_IGN) {
            sigaddset(&front->ignored, i);
        }
    }
    for (int i = 0; i < 3; i++) front->closed[i] = fcntl(i, F_GETFD) < 0;
    front->pid = getpid();
    front->group = getpgrp();
}

/* Comes when the front has ended, and wakes also who was stopped. */
static void on_continue(int signal)
{
    static volatile sig_atomic_t told; /* a second SIGTERM would end us before the command */
    (void)signal;
    if (getppid() == shared->pid || told) return;
    told = 1;
    kill(getpid(), SIGTERM);
}

/* A keeper that dies at once cannot give back what it has, or its place in line. */
static void on_asked(int signal, siginfo_t *about, void *context)
{
    (void)context;
    if (getppid() == shared->pid && about->si_pid != shared->pid) return;
    /* The second would be the last, and something runs. */
    if (atomic_load(&shared->command) != 0 && zkl_interrupt_signal() != 0) return;
    zkl_interrupt_ask(signal);
}

const char *zkl_front_split(void)
{
    sigset_t signals;
    shared = zkl_map_shared(sizeof *shared);
    if (shared == NULL) return "cannot start";
    remember(shared);
    zkl_command_lock_prepare();
    signal(SIGCHLD, SIG_DFL); /* who ignores it cannot wait */
    choose_signals(shared, &signals);
    timer_t timer = zkl_front_new_timer(&signals);
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) {
        return "cannot supervise a command: the kernel or emulator refuses PR_SET_CHILD_SUBREAPER "
               "(under qemu-user, use a newer version, such as 10)";
    }
    pid_t keeper = fork();
    if (keeper < 0) return "cannot start";
    if (keeper > 0) {
        shared->keeper = keeper;
        be_front(shared, timer, &signals);
    }
    shared->keeper = getpid();
    sigprocmask(SIG_SETMASK, &shared->blocked, NULL);
    signal(SIGCONT, on_continue);
    prctl(PR_SET_PDEATHSIG, SIGCONT);
    if (getppid() != shared->pid) _exit(ZKL_FRONT_LOST);
    return NULL;
}

void zkl_front_leave(void)
{
    struct sigaction action = { .sa_sigaction = on_asked, .sa_flags = SA_SIGINFO };
    signal(SIGTTOU, SIG_IGN); /* what it says is to be seen, whatever the terminal thinks of that */
    signal(SIGTTIN, SIG_IGN);
    setpgid(0, 0);
    zkl_title_set("zk-keeper");
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < PASSED_ON; i++) sigaddset(&action.sa_mask, passed_on[i]);
    for (size_t i = 0; i < PASSED_ON; i++) {
        if (!sigismember(&shared->ignored, passed_on[i])) sigaction(passed_on[i], &action, NULL);
    }
}
