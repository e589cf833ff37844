/* A member closes a connection before its session can expire elsewhere, because most clients take an
 * open connection for proof of a live session. The rule is the same in every role and between roles;
 * tests/model has a model of it.
 *
 * A request is *confirmed* once the leader has renewed its session, and a quorum has confirmed that
 * leader. No leader can expire the session within its timeout of that request's arrival: this one has
 * renewed it since, and a later one starts every timeout again. That time is the connection's lease.
 *
 * Requests are confirmed in batches, one at a time. A learner reports its sessions and then sends a
 * REVALIDATE of ZKL_SESSION_OF_NOBODY, which leaders of every version answer. A leader uses a round
 * (requests/leader_syncs.c).
 *
 * A member whose batches take a third of a timeout cannot keep a connection with that timeout. So it
 * closes a handshake once a batch has taken that long, and the client can try another member.
 *
 * The client may have no other member, and this one's link may be slow but working. So a refused
 * handshake renews the session. kazoo doubles its pause after each failure, until the session expires
 * during one. So if the last batch was confirmed late, a client that keeps returning is allowed to
 * wait for its whole lease. */
#ifndef ZKLUA_SERVER_LEASE_H
#define ZKLUA_SERVER_LEASE_H

#include "base/heap.h"
#include "base/list.h"
#include "zklua/server.h"

struct zkl_server_session;

struct zkl_lease {
    struct zkl_heap_place place; /* nowhere at a standalone or read-only server */
    struct zkl_list link;        /* in `waiting` or `batch` */
    int64_t renewed_ms;          /* when the session was last renewed here */
    int64_t covered_ms;          /* the latest renewal that a batch has included */
    int64_t asked_ms;            /* when its last confirmed batch began */
    int64_t end_ms;
};

struct zkl_leases {
    struct zkl_heap deadlines;
    struct zkl_list waiting; /* for the next batch */
    struct zkl_list batch;
    int64_t due_ms;   /* of the next batch; ZKL_NEVER if it is due already, or not needed */
    int64_t batch_ms; /* when the last one began */
    int64_t lag_ms;   /* how long the last confirmation took */
    bool is_due, is_in_flight;
};

void zkl_leases_init(struct zkl_leases *leases, const struct zkl_allocator *allocator);

/* A ConnectRequest has arrived at a member. false: out of memory. */
bool zkl_lease_begin(struct zkl_connection *connection);
/* The longest time that a batch may take for this connection. */
int64_t zkl_lease_stall_max_ms(const struct zkl_connection *connection);
/* Counts a handshake that is about to be closed unconfirmed. Renews its session if it has not waited at
 * all, or has waited for its whole lease, which leaves its client no time for a pause. */
void zkl_lease_note_refusal(struct zkl_connection *connection);
/* Lets a handshake wait for its whole lease if its client keeps returning and the link is slow but
 * working. Returns whether it did. */
bool zkl_lease_lift_limit(struct zkl_connection *connection,
                          const struct zkl_server_session *session);
void zkl_lease_forget(struct zkl_connection *connection);
bool zkl_lease_applies(const struct zkl_connection *connection);
/* The client is alive: renews its session, and has that confirmed soon. Also for connections
 * without a lease. */
void zkl_renew_session(struct zkl_connection *connection);
/* The same, but the next batch is due at once. */
void zkl_renew_session_now(struct zkl_connection *connection);
/* Waits for the next batch without a renewal. */
void zkl_lease_await(struct zkl_connection *connection);
/* Its batch, which began at `began_ms`, is confirmed. false: too late. The leader may
 * have expired the session first, and Apache ZooKeeper would not report that. */
bool zkl_lease_extend(struct zkl_connection *connection, int64_t began_ms);
/* The same for its handshake. Renews the session that it has just got. */
bool zkl_lease_attach(struct zkl_connection *connection);

/* Moves `waiting` to `batch`. */
void zkl_leases_begin_batch(struct zkl_server *server);
/* The role has ended, so the batch in flight will not be confirmed. */
void zkl_leases_cancel_batch(struct zkl_leases *leases);
int64_t zkl_leases_deadline(const struct zkl_leases *leases);
/* Makes the next batch due when its time has come. */
void zkl_leases_tick(struct zkl_server *server);
/* A connection that must be closed now, or NULL. */
struct zkl_connection *zkl_leases_next_overdue(const struct zkl_server *server);
/* Whether the batch in flight has been unconfirmed for `limit_ms`. */
bool zkl_leases_are_stalled(const struct zkl_server *server, int64_t limit_ms);

#endif
