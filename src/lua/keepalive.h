/* A thread that keeps a session alive while the program's thread does not drive its client.
 *
 * The program checks in whenever it drives the client. When it has stayed away too long, the thread
 * resumes the session with a clone of the client, on a connection of its own. At its next check-in the
 * program takes the clone's lease and gives up its old links. The thread goes on until the program is
 * about to send its own ConnectRequest, or has been away for max_block. Takeovers count together against
 * max_block unless the program gets connected between them, for it sees no watch event until then.
 *
 * The thread never creates a session, closes one only for zkl_keepalive_end, and touches neither the
 * program's client nor its Lua state. All functions here are for the program's thread, and not for a
 * forked child. */
#ifndef ZKLUA_LUA_KEEPALIVE_H
#define ZKLUA_LUA_KEEPALIVE_H

#include <stdatomic.h>

#include "lua/keepalive_link.h"

/* A program that is not blocked checks in at least this often in a session timeout. */
enum { ZKL_CHECK_INS_PER_TIMEOUT = 12 };

struct zkl_keepalive;

/* Copies the strings of `access`, and owns its TLS context even if it fails. NULL: there is no
 * memory, descriptor or thread. */
struct zkl_keepalive *zkl_keepalive_start(const struct zkl_access *access, int64_t max_block_ms,
                                          struct zkl_client *client);
/* Call before the client is driven. Returns false once the client is in a final state. */
bool zkl_keepalive_check_in(struct zkl_keepalive *keepalive, struct zkl_client *client);
/* Gives the client the thread's lease. That is no check-in: the program still counts as blocked. */
void zkl_keepalive_take_lease(struct zkl_keepalive *keepalive, struct zkl_client *client);
/* The end of the thread's lease, in memory that a process forked from now on shares. */
const atomic_llong *zkl_keepalive_shared_lease(const struct zkl_keepalive *keepalive);
/* Makes the thread keep more than `margin_ms` of the lease, because a guard stops its child then.
 * 0: no child is bound to the lease. */
void zkl_keepalive_set_margin(struct zkl_keepalive *keepalive, int64_t margin_ms);
/* How many ConnectRequests the thread has sent. That is no check-in either. */
uint32_t zkl_keepalive_takeovers(struct zkl_keepalive *keepalive);
/* Copies why the thread last had no connection, or "". */
void zkl_keepalive_trouble(struct zkl_keepalive *keepalive, char trouble[ZKL_TROUBLE_SIZE]);
/* Ends the thread. If it has taken the session and the program has not been connected since, it closes the
 * session first, which takes up to a second. */
void zkl_keepalive_end(struct zkl_keepalive *keepalive);

#endif
