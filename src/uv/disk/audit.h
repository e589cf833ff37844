/* The audit log of a server that runs: a thread writes what the core tells (zkl_server_audit), so that
 * no client waits for that disk. Where it cannot keep up, or cannot write at all, the server goes on
 * serving: lines are lost, the next that is written says how many, and so does the server's log. */
#ifndef ZKLUA_UV_AUDIT_H
#define ZKLUA_UV_AUDIT_H

#include <uv.h>

#include "zklua/server.h"

struct zkl_auditor;

/* Appends to `file`; together with its older ones it takes less than `bytes_max`. NULL: it cannot, and
 * the server's log has said why. `user` is who runs this server, and stays. A write that takes longer
 * than `slow_ms` is logged; 0: none is. */
struct zkl_auditor *zkl_auditor_new(uv_loop_t *loop, const char *file, int64_t bytes_max,
                                    const char *user, int64_t slow_ms);
/* Once a turn: what has come since is given to the thread, or waits until that is free. */
void zkl_auditor_pump(struct zkl_auditor *auditor, struct zkl_server *server, struct zkl_clock clock);
/* When pump is due without any news, or ZKL_NEVER. */
int64_t zkl_auditor_deadline(const struct zkl_auditor *auditor);
bool zkl_auditor_idle(struct zkl_auditor *auditor);
/* A line about the server itself, from this thread: it waits for the disk. Before the first pump, and
 * at the end. */
void zkl_auditor_note(struct zkl_auditor *auditor, struct zkl_clock clock, const char *operation,
                      const char *result);
/* With what `server` still has to tell; NULL: there is none. */
void zkl_auditor_end(struct zkl_auditor *auditor, struct zkl_server *server, struct zkl_clock clock);

#endif
