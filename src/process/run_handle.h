/* The program's side of a guard process: see run_guard.h. */
#ifndef ZKLUA_PROCESS_RUN_HANDLE_H
#define ZKLUA_PROCESS_RUN_HANDLE_H

#include "process/run_guard.h"

struct zkl_run_handle {
    struct zkl_run *run; /* NULL: closed */
    pid_t guard;         /* 0: not running */
    int control;
};

/* Maps the shared memory, which the caller then fills in. Sets errno on failure. */
bool zkl_run_open(struct zkl_run_handle *handle, int lease_count);

/* Starts the guard and the child. Each standard file that is `piped` gets a pipe, whose other end
 * is stored in `ends`; the rest are -1. If the user is short of pipe memory, it gets a socket pair
 * instead, which Linux cannot open as /dev/stdout. Returns 0 or an errno value. */
int zkl_run_start(struct zkl_run_handle *handle, struct zkl_spawn *spawn, const bool piped[3],
                  size_t input_size, int ends[3]);

/* Returns whether the guard has exited within the timeout. If so, it is reaped and `status` is set.
 * If it was killed, this kills the child and the descendants that are still below it. */
bool zkl_run_wait(struct zkl_run_handle *handle, int64_t timeout_ms);

/* To a guard that still runs, this looks like the exit of the program. */
void zkl_run_close(struct zkl_run_handle *handle);

#endif
