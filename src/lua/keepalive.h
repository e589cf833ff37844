/* A thread that keeps a session alive while the program's thread does not drive its client.
 *
 * The program checks in whenever it drives the client, and is *blocked* when it has not done so for a
 * moment. If it is blocked while a heartbeat is overdue, the thread resumes the session with a clone of the
 * client, on a connection of its own. At its next check-in the program takes the clone's lease and gives up
 * its old links. The thread goes on until the program is about to send its own ConnectRequest, has had
 * the time for that, or has made no progress for max_block.
 *
 * Without max_block, the thread serves only while the program waits for a shell command, and briefly
 * afterwards. It then takes over as late as is safe, because a reconnection is visible to the program.
 *
 * The thread creates a session only to probe a server, closes the program's only for zkl_keepalive_end,
 * and touches neither the program's client nor its Lua state. All functions here are for the program's
 * thread, and not for a forked child. */
#ifndef ZKLUA_LUA_KEEPALIVE_H
#define ZKLUA_LUA_KEEPALIVE_H

#include <stdatomic.h>

#include "lua/keepalive_link.h"

/* What has happened since the program last reported progress. */
enum zkl_absence {
    ZKL_ABSENCE_NONE,
    ZKL_ABSENCE_BLOCKED,
    ZKL_ABSENCE_TRIED, /* the thread has begun to look for a server */
    ZKL_ABSENCE_TAKEN  /* and has had the session */
};

/* A program that has not checked in for this long is blocked. */
int64_t zkl_keepalive_gap_ms(int32_t session_timeout_ms);

struct zkl_keepalive;

/* Copies the strings of `access`, and owns its TLS context even if it fails. NULL: there is no
 * memory, descriptor or thread. With a max_block_ms of 0, the thread serves only shell commands.
 * It writes the end of its work lease to `shared_lease`, until zkl_keepalive_end. */
struct zkl_keepalive *zkl_keepalive_start(const struct zkl_access *access, int64_t max_block_ms,
                                          struct zkl_client *client, atomic_llong *shared_lease);
/* Call before the client is driven. Returns false once the client is in a final state. */
bool zkl_keepalive_check_in(struct zkl_keepalive *keepalive, struct zkl_client *client);
/* Gives the client the thread's lease. That is no check-in: the program still counts as blocked. */
void zkl_keepalive_take_lease(struct zkl_keepalive *keepalive, struct zkl_client *client);
/* Says that the program is between two blocking calls, so that max_block begins again. That is no
 * check-in either. */
enum zkl_absence zkl_keepalive_progress(struct zkl_keepalive *keepalive);
/* Tells all threads when the program's last wait for a shell command has ended, on the clock of
 * zkl_monotonic_us; ZKL_NEVER while it waits. It is cheap enough for each line of a pipe. */
void zkl_keepalive_set_command_end(int64_t end_ms);
/* Says whether a thread without max_block has to keep the session during shell commands. */
void zkl_keepalive_set_has_hold(struct zkl_keepalive *keepalive, bool has_hold);
/* Reports progress too, and returns whether a single call has outlasted max_block since the last time. */
bool zkl_keepalive_take_overrun(struct zkl_keepalive *keepalive);
/* The heartbeats are the renewals of session/renewal.lua, for work that stops `margin_ms` before the end
 * of its lease. With -1 they are only pings. */
void zkl_keepalive_set_renewing(struct zkl_keepalive *keepalive, int64_t margin_ms);
/* Copies why the thread last had no connection, or "". */
void zkl_keepalive_trouble(struct zkl_keepalive *keepalive, char trouble[ZKL_TROUBLE_SIZE]);
/* Ends the thread. If it has taken the session and the program has not been connected since, it closes the
 * session first, which takes up to a second. */
void zkl_keepalive_end(struct zkl_keepalive *keepalive);

#endif
