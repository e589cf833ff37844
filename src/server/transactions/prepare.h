/* One transaction while it is being prepared: what the files prepare*.c share.
 *
 * An operation is judged, its memory reserved, its effect put into the overlay and its record
 * behind the others of the payload. It answers 0, a code of the protocol, or ZKL_PREPARE_NOMEM;
 * for all but 0 the whole transaction is taken back by whoever began it, so that an operation
 * need not tidy up. */
#ifndef ZKLUA_SERVER_PREPARE_H
#define ZKLUA_SERVER_PREPARE_H

#include "server/connections/connection.h"
#include "server/transactions/overlay.h"

#define ZKL_PREPARE_NOMEM 1 /* codes of the protocol are not positive */

struct zkl_preparing {
    struct zkl_server *server;
    struct zkl_server_session *session; /* NULL: the reaper asks */
    const struct zkl_identities *identities; /* of who asks: they decide what is allowed */
    struct zkl_proposal *proposal;
    bool in_multi;
    bool is_fenced; /* as in struct zkl_growth, for the next operation */
    size_t deleted;
};

/* prepare_change.c: any operation that may stand in a multi or alone. */
int32_t zkl_prepare_operation(struct zkl_preparing *p, const struct zkl_request *request,
                              struct zkl_change *change);
/* A delete of the reaper's. */
int32_t zkl_prepare_delete_container(struct zkl_preparing *p, struct zkl_slice path);
/* A leaf goes; its parent and the quota hear of it. 0 or NOMEM. */
int32_t zkl_prepare_take_off(struct zkl_preparing *p, struct zkl_overlay_entry *parent,
                             struct zkl_overlay_entry *node);
/* Replaces the data and the version of `node` with those of `txn`, and writes that record. */
int32_t zkl_prepare_set_data(struct zkl_preparing *p, struct zkl_overlay_entry *node,
                             const struct zkl_txn *txn, struct zkl_change *change);
/* prepare_reconfig.c: the whole transaction. */
int32_t zkl_prepare_reconfig(struct zkl_preparing *p, const struct zkl_request *request);
/* prepare_create.c */
int32_t zkl_prepare_create(struct zkl_preparing *p, const struct zkl_request *request,
                           struct zkl_change *change);
/* prepare_multi.c: the whole transaction; 0 also when an operation has failed. */
int32_t zkl_prepare_multi(struct zkl_preparing *p, const struct zkl_request *request);
/* How an operation of a multi is answered. */
int32_t zkl_prepare_answer(const struct zkl_request *operation);
/* refuses.c: why a request is not even shown to a leader, 0 as a rule. One of Apache's would be
 * ended by it, or not start again. */
int32_t zkl_prepare_refuses(const struct zkl_request *request);
/* prepare_session.c: the ephemerals go, and their paths are the record. */
int32_t zkl_prepare_close_session(struct zkl_preparing *p);

/* learned.c: a transaction that was judged elsewhere, with all that its effects need, into a proposal
 * of zeros or one that was dropped. It stays where it is, and its slices point into the payload.
 * ZKL_E_CORRUPT, as zkl_server_why says, and ZKL_E_NOMEM: nothing is held. *skipped: its zxid is not
 * above the last one; nothing is held. */
struct zkl_source {
    int64_t last_zxid; /* that came from there, or before */
    bool is_log;
};
int zkl_learned_read(struct zkl_server *server, const struct zkl_source *source,
                     struct zkl_slice payload, struct zkl_proposal *proposal, bool *skipped);

/* --- prepare.c: what they are made of ------------------------------------------ */

/* What is believed of a path, to be judged and changed there. NULL: NOMEM. */
struct zkl_overlay_entry *zkl_prepare_take(struct zkl_preparing *p, struct zkl_slice path);
bool zkl_prepare_allowed(const struct zkl_preparing *p, uint32_t acl, int32_t permission);
/* 0 or NOMEM: scratch holds `size` bytes, and what was in it. It has room for any path of the tree:
 * whoever makes a node sees to that, so that effects can say which one goes. */
int32_t zkl_prepare_scratch(struct zkl_server *server, size_t size);
/* The access list as it is stored, in scratch from `at` on. */
int32_t zkl_prepare_acl(struct zkl_preparing *p, struct zkl_vector asked, size_t at,
                        struct zkl_vector *fixed);
/* Room behind the payload; its limit is -8. */
int32_t zkl_prepare_room(struct zkl_preparing *p, size_t size);
int32_t zkl_prepare_write(struct zkl_preparing *p, const struct zkl_txn *txn);
/* What is reserved for its changes is given back, and the changes go; or all that was prepared is
 * forgotten, and the payload is empty again. */
void zkl_prepare_drop(struct zkl_server *server, struct zkl_proposal *proposal);
void zkl_prepare_take_back(struct zkl_preparing *p);

static inline struct zkl_writer zkl_prepare_writer(const struct zkl_preparing *p)
{
    const struct zkl_proposal *proposal = p->proposal;
    return (struct zkl_writer) { proposal->payload, proposal->payload_capacity,
                                 proposal->payload_size };
}
/* Versions and counters wrap as Java's int does. */
static inline int32_t zkl_next_version(int32_t version)
{
    return (int32_t)((uint32_t)version + 1);
}

#endif
