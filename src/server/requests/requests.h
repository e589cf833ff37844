/* What comes in from a connection, and when it is answered. */
#ifndef ZKLUA_SERVER_REQUESTS_H
#define ZKLUA_SERVER_REQUESTS_H

#include "server/connections/connection.h"
#include "wire/reader.h"

/* The operation of a request's header and record. A frame that is too short counts as an error. */
static inline int32_t zkl_request_op(struct zkl_slice body)
{
    return body.size >= ZKL_REQUEST_HEADER_SIZE ? zkl_load_i32(body.base + 4) : ZKL_OP_ERROR;
}

/* The number of ephemeral nodes of the connection's session. */
static inline uint64_t zkl_owned_count(const struct zkl_connection *connection)
{
    const struct zkl_owner *owner = zkl_tree_owner(&connection->server->tree,
                                                   connection->session_id);
    return owner != NULL ? owner->count : 0;
}

/* intake.c */
/* Continues with a connection's deferred reads, and then with its input. */
void zkl_intake_resume(struct zkl_connection *connection);
/* Those that were stopped, as far as the limits let them; those whose turn it is to ask for much
 * work; and those that were early, as far as this server has caught up. */
void zkl_intake_wake(struct zkl_server *server);
void zkl_intake_rested(struct zkl_server *server);
void zkl_intake_early(struct zkl_server *server);
/* The batch of leases is confirmed: extends them, and continues with their pings. */
void zkl_intake_confirmed(struct zkl_server *server);

/* rotation.c. The first three are called while server->client_budget runs. */
#define ZKL_CLIENTS_US 2000                /* of each turn, for requests as they arrive */
#define ZKL_ROTATION_ALLOWANCE (16 * 1024) /* bytes of small requests and their replies at a time */
/* Whether there is time for this request, or else `*allowance` covers it. false: the connection waits
 * in the rotation. */
bool zkl_rotation_may_take(struct zkl_connection *connection, struct zkl_slice body,
                           uint64_t *allowance);
/* The same for a large deferred read that no write follows. */
bool zkl_rotation_may_answer(struct zkl_connection *connection);
/* After `size` bytes were fed: reading a large request takes time too. */
void zkl_rotation_fed(struct zkl_connection *connection, size_t size);
/* Whether the clients' budget has time left. Not while it runs. */
bool zkl_rotation_has_time(struct zkl_server *server);

/* logins.c: who a client is. An auth packet, a token of SASL; the reader is behind the header. */
void zkl_login_auth(struct zkl_connection *connection, int32_t xid, struct zkl_reader *reader);
void zkl_login_sasl(struct zkl_connection *connection, int32_t xid, struct zkl_reader *reader);
/* The host's answer to the token that is under way. */
void zkl_login_answered(struct zkl_connection *connection, const struct zkl_login_answer *said);
/* Whether its other requests are served; if not, this one was refused. */
bool zkl_login_lets_in(struct zkl_connection *connection, int32_t xid);

/* handshake.c */
void zkl_handshake_take(struct zkl_connection *connection, struct zkl_slice body);
/* Its createSession was applied. */
void zkl_handshake_session_made(struct zkl_connection *connection,
                                struct zkl_server_session *session);
/* A session's closeSession was applied: who waited for it is refused. */
void zkl_handshake_session_gone(struct zkl_connection *connection);

/* The leader has said whether its session is alive. */
void zkl_handshake_judged(struct zkl_connection *connection, bool valid);
/* All that was learned before that has happened here. */
void zkl_handshake_resume(struct zkl_connection *connection);

/* forward.c: see server/forwards.h */
/* What a client here wants of the leader; the record is copied. ZKL_E_NOMEM: nothing happened. */
int zkl_forward(struct zkl_connection *connection, int32_t xid, int32_t op,
                struct zkl_slice record);

/* ended.c */
/* A client's write, as zkl_prep_request has it, where it is no delete that means a session. */
int zkl_request_prepare(struct zkl_server *server, const struct zkl_asker *asker,
                        const struct zkl_request *request, int32_t *code);
/* Whether it is one. */
bool zkl_request_ends_session(const struct zkl_request *request, int64_t *id);

/* pings.c */
/* Notes whether this ping asks for early replies. Returns whether it gets one. */
bool zkl_ping_is_early(struct zkl_connection *connection, struct zkl_slice body);
/* false: the connection is blocked until the ping is confirmed. */
bool zkl_ping_may_take(struct zkl_connection *connection, struct zkl_slice body);
void zkl_ping_take(struct zkl_connection *connection, struct zkl_slice body);
/* Its batch is confirmed: answers early pings. true: an ordered ping may be taken now. */
bool zkl_pings_confirm(struct zkl_connection *connection);

/* read_ahead.c */
/* Lets stopped connections read ahead, and renews the sessions of those that cannot. */
void zkl_read_ahead_tick(struct zkl_server *server);
int64_t zkl_read_ahead_deadline(const struct zkl_server *server);
/* After `size` bytes were appended to the connection's input. */
void zkl_read_ahead_appended(struct zkl_connection *connection, size_t size);
/* After frames were removed from it. */
void zkl_read_ahead_consumed(struct zkl_connection *connection);
/* Whether the next frame is a ping that was taken already, and is to be skipped. */
bool zkl_read_ahead_skips(struct zkl_connection *connection, struct zkl_slice body);

/* answered.c */
/* Before a learned transaction is applied: if it answers the oldest request, it is as if it had
 * been prepared for that one. */
void zkl_forward_claim(struct zkl_server *server, struct zkl_proposal *learned);
/* Afterwards: syncs that have waited for it are over. */
void zkl_forward_caught_up(struct zkl_server *server);
/* Whether it is the delete that ends another session: see ended.c. */
bool zkl_forwarding_ends_session(const struct zkl_forwarding *forwarding);

/* leader_syncs.c: zkl_forward_caught_up then answers the confirmed syncs. */
void zkl_syncs_confirm_round(struct zkl_server *server, int64_t round);
/* Extends the leases and resumes the sessions that waited for this round or an earlier one. */
void zkl_sessions_confirm_round(struct zkl_server *server, int64_t round);
/* Before the leader applies `zxid`. A quorum has acknowledged that transaction, which confirms the
 * syncs that arrived before it was prepared. */
void zkl_syncs_confirm_before(struct zkl_server *server, int64_t zxid);

/* rewind.c. `is_later_epoch`: a forwarded write that is not in the history never will be. false: the
 * connection has to be closed, because a request cannot be repeated or there is no memory. */
bool zkl_rewind(struct zkl_connection *connection, bool is_later_epoch);

/* moves.c */
/* Before a client resumes its session here. false: out of memory. */
bool zkl_moves_log_arrival(struct zkl_server *server, struct zkl_server_session *session);
void zkl_moves_attached(struct zkl_connection *connection);
/* Before a transaction is applied, after zkl_forward_claim. */
void zkl_moves_note(struct zkl_server *server, const struct zkl_proposal *proposal);
/* Whether the leader rejected the request because its session is at another server. */
bool zkl_moves_rejected(const struct zkl_proposal *proposal);
/* Whether the history, or a long silence, shows that the client has left the connection. */
bool zkl_moves_superseded(const struct zkl_connection *connection);
/* Input has arrived. Closes an `unproven` connection that its client may have abandoned. */
void zkl_moves_hear(struct zkl_connection *connection);

/* kept.c: a request whose turn it is to stand for others in the server's rates; the reader is
 * behind its header. */
void zkl_request_keep(struct zkl_connection *connection, int32_t op, struct zkl_reader reader);

/* reply_size.c */
/* Call it before the write becomes a proposal. */
void zkl_reply_size_note_write(struct zkl_connection *connection, size_t size);
/* The bytes of any request and, if it is a read, of its reply. `body` is its header and record. */
uint64_t zkl_request_size_predict(const struct zkl_connection *connection, struct zkl_slice body);
/* Sets `expected`, `reserved`, `margin` and `at_risk` of a deferred read. */
void zkl_reply_size_reserve(const struct zkl_connection *connection, struct zkl_slice body,
                            struct zkl_deferred *deferred);

/* order.c */
/* false: the connection is blocked until its deferred reads have run. */
bool zkl_order_may_take(struct zkl_connection *connection, int32_t op);
/* A frame of `size` bytes was taken, and `left` bytes have arrived behind it. */
void zkl_order_note_frame(struct zkl_connection *connection, int32_t op, size_t size, size_t left);
/* A request without a transaction: now, or in its turn. */
void zkl_order_read(struct zkl_connection *connection, int32_t op, struct zkl_slice body);
/* An answer that is a code alone, in its turn; `ending` is the connection's, behind it. */
void zkl_order_code(struct zkl_connection *connection, int32_t xid, int32_t op, int32_t code,
                    enum zkl_ending ending);
/* Whether one waits that ends the connection: nothing behind it is looked at. */
bool zkl_order_ends(const struct zkl_connection *connection);
/* Of a proposal that was applied. All earlier requests of its connection are answered by then. */
void zkl_order_answer(struct zkl_connection *connection, const struct zkl_proposal *proposal);
/* What may be answered now: after a proposal, and when output was sent. */
void zkl_order_resume(struct zkl_connection *connection);
/* The turn is over that these connections have waited for. */
void zkl_order_resume_all(struct zkl_list *waiters);

#endif
