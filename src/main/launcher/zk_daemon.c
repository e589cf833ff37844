/* zkServer.sh start and stop: a server in the background. */
#define _GNU_SOURCE /* memfd_create */

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "host/pipe_wait.h"
#include "process/descriptors.h"
#include "main/launcher/zk_service.h"
#include "main/server/errors.h"
#include "uv/common/log.h"

enum {
    STOP_S = 30, /* a server that writes a last snapshot may take as long */
    LOOK_MS = 10,
    LOG_MAX = 32 * 1024 * 1024, /* nothing else rotates the log */
    STARTER = STDERR_FILENO + 1 /* the server's end of the pipe on which `start` waits */
};

/* The byte that a ready server sends to `start`: where its log is. */
enum { LOG_AS_NAMED = '+', LOG_IN_DATA = 'd', LOG_NOWHERE = '-' };
enum { AWAITS_PIPE = 'w' }; /* may precede it: `start` is to show what was logged so far */

static int fail(const char *what, const char *why)
{
    printf("%s: %s\n", what, why);
    return ZKL_EXIT_FAILED;
}

/* --- start -------------------------------------------------------------------------------- */

/* A failure shows when the file is opened. */
static void make_parents(const char *file)
{
    char path[ZKL_SERVICE_PATH_MAX];
    snprintf(path, sizeof path, "%s", file);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(path, 0755);
        *slash = '/';
    }
}

static int open_log(const char *name)
{
    make_parents(name);
    return zkl_service_open(name, O_WRONLY | O_APPEND);
}

/* Copies what was written to `from`, from the offset `at` on. Returns the offset of its end. */
static off_t copy_text(int from, off_t at, int to)
{
    char text[4096];
    ssize_t size;
    while ((size = pread(from, text, sizeof text, at)) > 0 && write(to, text, (size_t)size) == size)
        at += size;
    return at;
}

static void on_pipe_notice(void)
{
    ssize_t written = write(STARTER, &(char) { AWAITS_PIPE }, 1);
    (void)written;
}

/* A server must not keep waiting for a pipe after `start` was interrupted. */
static int exit_without_starter(void)
{
    struct pollfd starter = { .fd = STARTER };
    if (!zkl_pipe_waits_are_limited() && poll(&starter, 1, 0) == 1) _exit(ZKL_EXIT_FAILED);
    return 0;
}

/* Directories and the log are created only now, so that a refused start leaves nothing behind. */
static void on_ready(void *user)
{
    const struct zkl_service *service = user;
    make_parents(service->pid_name);
    if (!zkl_service_take_pid_file(service)) {
        zkl_complain("cannot write %s: %s", service->pid_name, strerror(errno));
        raise(SIGTERM); /* `stop` could not find it later */
        return;
    }
    int log = open_log(service->log_name);
    char place = LOG_AS_NAMED;
    if (log < 0) {
        zkl_complain("note: cannot write %s: %s", service->log_name, strerror(errno));
        log = open_log(service->data_log_name);
        place = log < 0 ? LOG_NOWHERE : LOG_IN_DATA;
    }
    if (log < 0) log = open("/dev/null", O_WRONLY | O_CLOEXEC);
    copy_text(STDERR_FILENO, 0, log);
    dup2(log, STDERR_FILENO);
    close(log);
    zkl_log_limit(LOG_MAX);
    ssize_t written = write(STARTER, &place, 1);
    (void)written; /* `start` may have been killed */
    close(STARTER);
}

/* The new process. It closes what it inherited, and logs to `news` until it is ready. */
static int serve_behind(struct zkl_service *service, int news, int starter)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    signal(SIGHUP, SIG_IGN); /* Apache's script uses nohup */
    setsid();
    dup2(null, STDIN_FILENO);
    dup2(null, STDOUT_FILENO);
    dup2(news, STDERR_FILENO);
    dup2(starter, STARTER);
    zkl_close_from(STARTER + 1);
    /* `stop` must find a server that is loading its data. A missing directory has none to load. */
    if (!zkl_service_take_pid_file(service) && zkl_service_process(service) != 0)
        return zkl_fail("another server has just taken %s", service->pid_name);
    zkl_pipe_hooks = (struct zkl_pipe_hooks) { exit_without_starter, on_pipe_notice };
    zkl_pipe_await_reader(service->log_name); /* stays open, as the log does */
    service->plan.local.on_ready = on_ready;
    service->plan.local.user = service;
    int status = zkl_plan_serve(&service->plan);
    if (zkl_service_process(service) == 0) unlink(service->pid_name); /* our lock does not count */
    return status;
}

int zkl_service_start(struct zkl_service *service)
{
    int ends[2];
    char byte;
    ssize_t got;
    long pid = zkl_service_process(service);
    printf("Starting zookeeper ... ");
    if (pid != 0) {
        printf("already running as process %ld.\n", pid);
        return ZKL_EXIT_FAILED;
    }
    fflush(NULL);
    int news = memfd_create("zookeeper", MFD_CLOEXEC);
    if (news < 0 || pipe(ends) != 0) return fail("FAILED TO START", strerror(errno));
    pid_t child = fork();
    if (child < 0) return fail("FAILED TO START", strerror(errno));
    if (child == 0) _exit(serve_behind(service, news, ends[1]));
    close(ends[1]);
    off_t shown = 0;
    do {
        got = read(ends[0], &byte, 1);
        if (got == 1 && byte == AWAITS_PIPE) shown = copy_text(news, shown, STDERR_FILENO);
    } while (got < 0 ? errno == EINTR : got == 1 && byte == AWAITS_PIPE);
    puts(got == 1 ? "STARTED" : "FAILED TO START");
    fflush(stdout);
    if (got != 1) {
        copy_text(news, shown, STDERR_FILENO);
        return ZKL_EXIT_FAILED;
    }
    if (byte == LOG_NOWHERE) {
        zkl_complain("warning: process %ld has no log: cannot write %s; correct its owner or set "
                     "ZOO_LOG_DIR, and restart",
                     (long)child, service->log_name);
        return ZKL_EXIT_OK;
    }
    if (byte == LOG_IN_DATA) zkl_complain("note: cannot write %s", service->log_name);
    zkl_complain("process %ld logs to %s", (long)child,
                 byte == LOG_AS_NAMED ? service->log_name : service->data_log_name);
    return ZKL_EXIT_OK;
}

/* --- stop --------------------------------------------------------------------------------- */

/* An exiting JVM loses its command line, by which it is known, before it closes its ports. */
static bool has_stopped(const struct zkl_service *service, long pid)
{
    return zkl_service_process(service) != pid && zkl_service_has_exited(pid);
}

int zkl_service_stop(const struct zkl_service *service)
{
    const struct timespec pause = { .tv_nsec = LOOK_MS * 1000000 };
    long pid = zkl_service_process(service);
    printf("Stopping zookeeper ... ");
    fflush(stdout);
    if (pid == 0) {
        bool is_there = access(service->pid_name, F_OK) == 0;
        if (is_there && access(service->pid_name, R_OK) != 0)
            return fail("FAILED: cannot read the pid file", strerror(errno));
        printf("no zookeeper to stop (%s %s)\n",
               is_there ? "no process has locked" : "could not find file", service->pid_name);
        return ZKL_EXIT_OK;
    }
    if (kill((pid_t)pid, SIGTERM) != 0) return fail("FAILED", strerror(errno));
    kill((pid_t)pid, SIGCONT); /* a stopped process would never handle the signal */
    for (int i = 0; i < STOP_S * 1000 / LOOK_MS && !has_stopped(service, pid); i++) {
        nanosleep(&pause, NULL);
    }
    if (!has_stopped(service, pid)) {
        printf("FAILED: process %ld has not exited yet; kill -9 %ld is safe and loses no "
               "acknowledged write\n",
               pid, pid);
        return ZKL_EXIT_FAILED;
    }
    if (zkl_service_process(service) == 0)
        unlink(service->pid_name); /* Apache's server leaves it */
    printf("STOPPED\n");
    return ZKL_EXIT_OK;
}
