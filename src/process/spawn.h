/* Starts the child of a guard (run_guard.h) in the state that uv_spawn would give it. */
#ifndef ZKLUA_PROCESS_SPAWN_H
#define ZKLUA_PROCESS_SPAWN_H

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>

struct zkl_spawn {
    char **argv;
    char **environment;    /* NULL: inherited. Its PATH is searched */
    const char *directory; /* NULL: inherited */
    int files[3];          /* -1: /dev/null for the input, inherited for an output */
    atomic_int *error;     /* in shared memory; gets the errno value of a failed start */
    int gate[2];           /* internal */
};

/* Creates the process, which waits for zkl_spawn_exec. The caller blocks all signals. Sharing
 * memory until exec saves a copy of the page tables, but only suits a caller with one thread.
 * Returns -1 on failure. */
pid_t zkl_spawn_prepare(struct zkl_spawn *spawn, bool may_share_memory);

/* Returns when the process has called exec, or has failed. Closes gate[1]. */
void zkl_spawn_exec(const struct zkl_spawn *spawn);

#endif
