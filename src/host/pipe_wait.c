/* See pipe_wait.h. */
#define _POSIX_C_SOURCE 200809L

#include "pipe_wait.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>

#include "portable.h"

enum { STEP_MS = 50 };

struct zkl_pipe_hooks zkl_pipe_hooks;
static atomic_bool are_waits_limited;

void zkl_pipe_limit_waits(void)
{
    atomic_store(&are_waits_limited, true);
}

bool zkl_pipe_waits_are_limited(void)
{
    return atomic_load(&are_waits_limited);
}

int zkl_pipe_wait_step(struct zkl_pipe_wait *wait, int file)
{
    int64_t now_us = zkl_monotonic_us();
    if (wait->began_us == 0) wait->began_us = now_us;
    if (zkl_pipe_hooks.is_cancelled != NULL && zkl_pipe_hooks.is_cancelled() != 0) return -EINTR;
    if (!wait->has_noticed && now_us - wait->began_us >= (int64_t)ZKL_PIPE_NOTICE_MS * 1000) {
        if (wait->is_limited) return -ETIMEDOUT;
        wait->has_noticed = true;
        fprintf(stderr, "zklua: waiting for %s: another process must %s\n", wait->name,
                file >= 0 ? "write to this pipe and close it" : "open this pipe for reading");
        if (zkl_pipe_hooks.on_notice != NULL) zkl_pipe_hooks.on_notice();
    }
    struct pollfd input = { .fd = file, .events = POLLIN };
    return poll(&input, 1, STEP_MS) > 0;
}

int zkl_pipe_await_reader(const char *name)
{
    struct zkl_pipe_wait wait = { .name = name };
    struct stat about;
    if (stat(name, &about) != 0 || !S_ISFIFO(about.st_mode)) return -1;
    for (;;) {
        int file = open(name, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
        if (file >= 0 || errno != ENXIO || zkl_pipe_wait_step(&wait, -1) < 0) return file;
    }
}
