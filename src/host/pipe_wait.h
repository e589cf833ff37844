/* How this process waits for the other end of a named pipe: it names the pipe on standard error after
 * a second, and can be cancelled. The settings belong to the process. */
#ifndef ZKLUA_HOST_PIPE_WAIT_H
#define ZKLUA_HOST_PIPE_WAIT_H

#include <stdbool.h>
#include <stdint.h>

enum { ZKL_PIPE_NOTICE_MS = 1000 };

/* Set these before any thread starts. NULL: none. */
struct zkl_pipe_hooks {
    int (*is_cancelled)(void); /* for a process that catches signals: not 0 ends each wait */
    void (*on_notice)(void);   /* called after a pipe was named on standard error */
};
extern struct zkl_pipe_hooks zkl_pipe_hooks;

/* For a server that has started: from now on, a wait ends after ZKL_PIPE_NOTICE_MS. */
void zkl_pipe_limit_waits(void);
bool zkl_pipe_waits_are_limited(void);

struct zkl_pipe_wait {
    const char *name;
    bool is_limited;  /* it ends after ZKL_PIPE_NOTICE_MS, without a notice */
    int64_t began_us; /* 0 before the first step */
    bool has_noticed;
};

/* Waits a moment for `file` to have input or reach its end; with -1, pauses for a reader. Returns 1 if
 * the file is ready, 0 if not yet, -EINTR if cancelled, or -ETIMEDOUT. */
int zkl_pipe_wait_step(struct zkl_pipe_wait *wait, int file);

/* If `name` is a named pipe, waits in this way for a reader, so that opening it for writing does not
 * block. Returns a descriptor whose closing the reader would take for the end, or -1. */
int zkl_pipe_await_reader(const char *name);

#endif
