/* Client connections that a member keeps between two roles: see zkl_server_hold.
 *
 * Before an election, a member applies its whole log, which may end with transactions that are never
 * committed. They fire watches and answer requests as usual, but a held connection sends none of that
 * output. It is sent only if the member serves again with the same history, which proves all of it.
 *
 * Its lease (connections/lease.h) keeps running meanwhile, which is enough for safety. The hold also has
 * one deadline, counted from the end of the last role that served, so that clients move to a member that
 * does serve. Sessions that are too short for a hold leave earlier: zkl_server_close_short_sessions. */
#ifndef ZKLUA_SERVER_HOLD_H
#define ZKLUA_SERVER_HOLD_H

#include "zklua/server.h"

/* When a role ends. Closes the connections that cannot be kept. */
void zkl_hold_begin(struct zkl_server *server);
int64_t zkl_hold_deadline(const struct zkl_server *server);
/* Ends the hold at its deadline. */
void zkl_hold_tick(struct zkl_server *server);
/* When the next role begins, before server->epoch changes: makes the unanswered requests input again. */
void zkl_hold_rejoin(struct zkl_server *server, int64_t epoch);
/* Once clients are let in: sends the output, and takes input again. Does nothing without a hold. */
void zkl_hold_release(struct zkl_server *server);

#endif
