/* The guard process of one zk.run.
 *
 *     program     runs Lua
 *      guard      a fork of it, with another name and session; a subreaper
 *       child     in the program's process group and session, with its terminal
 *       witness   in that group too: see witness.h
 *
 * The guard stops the child and its descendants when the program asks for that. While a lease binds
 * them, it also does so when that lease runs out, the program exits, or the child fails without
 * `keeps_daemons`. It exits when they are gone. It leaves them running if the command completes, or
 * if the program exits and no lease binds them.
 *
 * Program and guard share a zkl_run, and wake each other with bytes on a socket pair. End of file
 * means that the other one has exited. Times are milliseconds of zkl_monotonic_us. */
#ifndef ZKLUA_PROCESS_RUN_GUARD_H
#define ZKLUA_PROCESS_RUN_GUARD_H

#include <stdint.h>

#include "process/spawn.h"

struct zkl_run_lease {
    atomic_bool binds;
    atomic_llong ends_ms;        /* 0: the session has ended */
    atomic_llong stop_margin_ms; /* how long before the end SIGTERM is due; -1: no deadline */
    atomic_llong kill_margin_ms;
    const atomic_llong *kept_ms; /* the end as a keepalive thread has renewed it, or NULL */
};

struct zkl_run {
    /* Written by the guard. */
    atomic_int error;
    atomic_int child;
    atomic_ullong child_start_time;
    atomic_int status;  /* of the child, as from wait(2); -1 while it runs */
    atomic_int lapsed;  /* 1 + the index of the lease whose deadline caused a signal, or 0 */
    atomic_int refused; /* a process that the guard may not signal, or 0 */
    struct {
        int count;
        pid_t first;
        char name[16]; /* of the first, as in /proc */
    } leftovers;       /* what it has stopped because the child failed; valid with `has_finished` */
    atomic_bool had_sigterm; /* the child's group or service got it; valid with `status` */
    atomic_bool has_finished;

    /* Written by the program. */
    atomic_bool must_stop;
    atomic_bool is_complete; /* the child has exited, and its outputs were read to the end */
    bool keeps_daemons;
    pid_t program;
    int64_t kill_after_ms;
    atomic_llong patience_ms; /* is added to that while the child itself lives */
    int lease_count;
    struct zkl_run_lease leases[];
};

/* Call in a new process that blocks all signals. Sends the first byte when the child has started.
 * `outputs` are the program's ends of the captured outputs, or -1. */
_Noreturn void zkl_run_guard(struct zkl_run *run, struct zkl_spawn *spawn, int control,
                             const int outputs[2], bool is_instrumented);

/* Wakes the other side. `control` is non-blocking. */
void zkl_run_wake(int control);

/* Reads the pending bytes. Returns false if the other side has exited. */
bool zkl_run_drain(int control);

#endif
