/* A member of a ZooKeeper ensemble, without I/O: it elects, follows, observes or leads, together
 * with others of ours or Apache's, and lets a server (server.h) serve clients meanwhile.
 *
 * The driver's loop is that of a server, with this in each turn:
 *
 *     connected, failed, feed, sent, closed   what happened on the channels to other members
 *     done                                    what the disk has done
 *     zkl_server_tick, then tick              after polling
 *     next_job until false                    the disk's work, in this order
 *     next_channel until NULL                 write its output, or close it
 *     next_dial until false                   connect, and say how it went
 *     peek_event, pop_event                   lines for the log
 *     wait until the earlier deadline, or for bytes
 *
 * The driver serves the server's connections as always, but calls neither start, next_txn nor
 * committed; and while `busy` it calls nothing of the server at all.
 *
 * Promises (the rules of the design, each an assertion or a property of the simulation):
 *  - nothing is said of this member's disk that the disk has not answered;
 *  - clients see only what a quorum has logged. This member's own log may lag behind its tree, so
 *    the driver must not complete a snapshot before the log has reached the snapshot's zxid;
 *  - a member list is on disk before the transaction that proposes it, and its commit before any
 *    transaction that the old list's quorum need not acknowledge;
 *  - one role at a time: before the next election the disk is idle, and clients are held
 *    (zkl_server_hold) or disconnected;
 *  - no member waits for a slow one: each channel has its own output and deadline. */
#ifndef ZKLUA_ENSEMBLE_H
#define ZKLUA_ENSEMBLE_H

#include "zklua/server.h"

struct zkl_member;
struct zkl_channel;

/* What the disk holds. */
struct zkl_held {
    int64_t accepted_epoch; /* the last that a leader was promised */
    int64_t current_epoch;  /* of the history that is held */
    int64_t zxid;           /* of the last transaction that is logged; -1: the disk holds nothing, and
                               its member takes no part in elections before it has a leader's tree */
};

/* The client addresses of a member, in the order of its line. */
enum { ZKL_CLIENTS_PLAIN, ZKL_CLIENTS_TLS, ZKL_CLIENT_KINDS };

struct zkl_client_address {
    struct zkl_slice host;
    uint16_t port; /* 0: the line names none */
};

/* A line server.ID=HOST:QUORUM:ELECTION[:observer][;[[HOST:]PORT][;[HOST:]TLS_PORT]]. */
struct zkl_member_address {
    int64_t id; /* 0 to ZKL_SERVER_ID_MAX */
    bool observer;
    struct zkl_slice host;
    uint16_t quorum_port, election_port;
    struct zkl_client_address clients[ZKL_CLIENT_KINDS];
    /* Lines group.GROUP=...:ID and weight.ID=WEIGHT. If any server is grouped, every voter is. */
    bool grouped;
    int64_t group, weight; /* not negative */
    struct zkl_slice
        addresses; /* only in Apache's lists: all before the `;`, if there are several */
};
#define ZKL_NO_SERVER (-1) /* in place of an id: none, or not known */
#define ZKL_SERVER_ID_MAX (INT64_MAX - 1)
#define ZKL_WEIGHT_MAX INT32_MAX
#define ZKL_MEMBERS_MAX 254
#define ZKL_LIST_SIZE_MAX (256 * 1024) /* bytes of a member list that another server sends */

/* The ensemble that a member's data belongs to. The states are numbers in the protocol. */
enum zkl_identity_state {
    ZKL_IDENTITY_NONE,
    ZKL_IDENTITY_PROPOSED,    /* a leader may still replace it */
    ZKL_IDENTITY_ESTABLISHED, /* every member has stored it */
    ZKL_IDENTITY_FOREIGN      /* established, but the other members have another */
};
struct zkl_ensemble_id {
    uint64_t value;
    enum zkl_identity_state state;
};

#define ZKL_INIT_LIMIT_DEFAULT 10
#define ZKL_SYNC_LIMIT_DEFAULT 5
#define ZKL_FAILOVER_OFF (-1)
static inline int32_t zkl_failover_delay_default(int32_t tick_time_ms)
{
    return tick_time_ms > 2000 ? tick_time_ms / 2 : 1000;
}

/* Zero takes the default that stands beside a field. All is copied. */
struct zkl_member_options {
    struct zkl_allocator allocator;
    int64_t id;                      /* myid: one of the members' */
    const struct zkl_member_address *members;
    size_t member_count;
    int32_t tick_time_ms;            /* ZKL_TICK_TIME_MS_DEFAULT */
    int32_t init_limit, sync_limit;  /* 10 and 5 ticks: to join, and to answer */
    int32_t failover_delay_ms;       /* zkl_failover_delay_default; or ZKL_FAILOVER_OFF */
    size_t frame_size_max;           /* ZKL_REQUEST_SIZE_MAX_DEFAULT: jute.maxbuffer, as all have it */
    bool allows_one_voter;           /* standaloneEnabled=false: a reconfig may leave one voter */
    uint16_t observer_master_port;   /* 0: as a follower, it serves no observers */
    bool read_only;                  /* readonlymode.enabled: serves reads while it has no leader */
    bool initialize;        /* without data, it votes at once instead of waiting for voters */
    struct zkl_slice lists; /* what the last ZKL_JOB_LISTS stored; zkl_member_lists_valid */
    struct zkl_slice proposed; /* from elsewhere, or empty; it counts if it is the newest list */
    int64_t list_version;      /* of `members`, which replaces stored lists up to this version */
    /* The member switches to each newer list that the ensemble commits. Without this, it does not
     * vote while `members` differs from such a list. */
    bool reconfig_enabled;
    struct zkl_ensemble_id identity; /* what the last ZKL_JOB_IDENTITY stored */
    uint64_t identity_seed; /* random: the value for an ensemble without one. 0: no identities */
};
bool zkl_member_lists_valid(struct zkl_slice record);
/* The same, with the two lists of the record; each may be empty. */
bool zkl_member_lists_split(struct zkl_slice record, struct zkl_slice *committed,
                            struct zkl_slice *proposed);

/* `server` is restored and does not serve; its options ask for a history. It belongs to the caller
 * and outlives the member. NULL: out of memory. */
struct zkl_member *zkl_member_new(const struct zkl_member_options *options,
                                  struct zkl_server *server, struct zkl_held held,
                                  struct zkl_clock clock);
void zkl_member_free(struct zkl_member *member);

/* --- channels: TCP between members ------------------------------------------------------ */

/* ZKL_PORT_OBSERVER is observerMasterPort: listen there while the status says serves_observers. */
enum zkl_port { ZKL_PORT_ELECTION, ZKL_PORT_QUORUM, ZKL_PORT_OBSERVER };

struct zkl_dial {
    uint64_t number; /* never used again */
    enum zkl_port port;
    int64_t id;             /* of the member that is called */
    struct zkl_slice host;  /* until the driver has said how it went */
    uint16_t port_number;
    int64_t give_up_ms;     /* not later: then it has failed */
};
/* A connection to make; all at once, none waits for another. false: none. */
bool zkl_member_next_dial(struct zkl_member *member, struct zkl_dial *dial);
/* It is connected: NULL, it is not wanted any more; close it. Or it has failed; `why` (static) goes on
 * behind the member's name: "refuses", "does not resolve", "does not answer". */
struct zkl_channel *zkl_member_connected(struct zkl_member *member, uint64_t number,
                                         struct zkl_clock clock);
void zkl_member_failed(struct zkl_member *member, uint64_t number, const char *why,
                       struct zkl_clock clock);
/* Somebody has connected to one of our two ports. NULL: close it. */
struct zkl_channel *zkl_member_accept(struct zkl_member *member, enum zkl_port port,
                                      struct zkl_clock clock);

/* As those of connections in server.h. */
void zkl_channel_set_user(struct zkl_channel *channel, void *user);
void *zkl_channel_user(const struct zkl_channel *channel);
void zkl_channel_feed(struct zkl_channel *channel, const uint8_t *bytes, size_t size,
                      struct zkl_clock clock);
struct zkl_slice zkl_channel_output(struct zkl_channel *channel);
void zkl_channel_sent(struct zkl_channel *channel, size_t size, struct zkl_clock clock);
/* The driver has closed it, or the peer has. Invalid from here on. */
void zkl_channel_closed(struct zkl_channel *channel, struct zkl_clock clock);
/* false: feed nothing for now. */
bool zkl_channel_reads(const struct zkl_channel *channel);
/* Whether it is to be closed, at once. */
bool zkl_channel_ends(const struct zkl_channel *channel);
/* Why somebody who is no member, or not known to be one, is turned away; NULL: that is not so. The event that
 * tells it has ZKL_NO_SERVER: only the driver knows an address. */
const char *zkl_channel_turned_away(const struct zkl_channel *channel);
/* Channels about which something changed, each once per change; NULL: none is left. */
struct zkl_channel *zkl_member_next_channel(struct zkl_member *member);

/* --- the disk --------------------------------------------------------------------------- */

/* Only neighbouring APPENDs may share a sync. While another job is pending, next_job gives nothing,
 * except APPENDs beside an IDENTITY, which may be done in either order. */
enum zkl_job_kind {
    ZKL_JOB_NONE,
    ZKL_JOB_APPEND,   /* `logged`, whose payload stays until the next call of next_job */
    ZKL_JOB_EPOCHS,   /* both epochs of `held` */
    ZKL_JOB_TRUNCATE, /* the log ends with held.zxid; then the server is read from disk again */
    ZKL_JOB_RENEW,    /* the server's tree, as of held.zxid, takes the place of all there was */
    ZKL_JOB_RELOAD,   /* the server is read from disk again */
    ZKL_JOB_IDENTITY, /* `identity` replaces the stored one; only with an identity_seed */
    ZKL_JOB_LISTS     /* `lists` replaces the stored text; only in ensembles that use reconfig */
};
struct zkl_job {
    enum zkl_job_kind kind;
    struct zkl_logged logged;
    struct zkl_held held;
    bool keeps; /* RENEW: what there was is not the beginning of it, and is to be set aside */
    struct zkl_ensemble_id identity;
    struct zkl_slice lists; /* LISTS: valid until the job is done */
    /* LISTS with reconfig_enabled: the parts of `lists`. `active` is empty at version 0. */
    struct zkl_slice active, proposed;
    int64_t committed;      /* TRUNCATE: the last zxid that this process saw committed; 0: none */
};
bool zkl_member_next_job(struct zkl_member *member, struct zkl_job *job);
/* What the disk holds after a job of this kind, and all before it. TRUNCATE at a zxid that it does
 * not have changes nothing: held.zxid is another than was asked. A log that cannot be written ends
 * the process. */
void zkl_member_done(struct zkl_member *member, enum zkl_job_kind kind, struct zkl_held held,
                     struct zkl_clock clock);
/* The disk's thread has the server, from next_job that gave TRUNCATE or RELOAD until done. */
bool zkl_member_busy(const struct zkl_member *member);
/* Whether a leader's digest has contradicted this member's data, also before a restart, and neither a
 * snapshot nor an agreeing digest has resolved that. False with digests disabled, where no other
 * server could lead, and while the member is busy. */
bool zkl_member_data_is_suspect(const struct zkl_member *member);

/* A member leaves its role when a job has been pending for syncLimit (initLimit until it serves), or
 * when its log is behind the commits by the failover delay and by more than this many bytes. */
#define ZKL_DISK_BACKLOG_MAX (64 * 1024 * 1024)
/* Whether the disk has not answered for the failover delay, now or within the last minute, or the
 * driver reports a stalled side job. */
bool zkl_member_disk_is_slow(const struct zkl_member *member);
/* A side job is one that the member has not asked for, such as a snapshot. */
void zkl_member_side_job_stalls(struct zkl_member *member, bool stalls);
/* The whole process was paused for this long, which does not count against the pending jobs. */
void zkl_member_disk_paused(struct zkl_member *member, int64_t pause_ms);

/* --- time, and what can be asked ----------------------------------------------------------- */

int64_t zkl_member_deadline(const struct zkl_member *member);
void zkl_member_tick(struct zkl_member *member, struct zkl_clock clock);
/* For zkl_progress, when the server has worked for `silent_ms` since the turn began or this last returned
 * true. true: the quorum channels have a sign of life in their output, which renews no lease. Write it
 * with zkl_channel_output and zkl_channel_sent, call nothing else, and then end the interrupt. */
bool zkl_member_interrupt(struct zkl_member *member, int64_t silent_ms);
void zkl_member_end_interrupt(struct zkl_member *member);
/* Like zkl_server_is_busy: whether input of other members is left for the next turn's tick. */
bool zkl_member_has_input(const struct zkl_member *member);

/* For a driver that stops, and takes no more jobs: whether this leader still has proposals to commit,
 * or commits to send. Its followers can then report the outcome of every write that it proposed. */
bool zkl_member_is_draining(const struct zkl_member *member);
/* For a driver that has closed its channels: ends the role for good, and retires the server. No tick
 * follows; jobs that were taken may still be reported as done. */
void zkl_member_stop(struct zkl_member *member, struct zkl_clock clock);

enum zkl_member_state {
    ZKL_SETTLING, /* a role has ended; the disk falls idle */
    ZKL_LOOKING,  /* for a leader */
    ZKL_FOLLOWING,
    ZKL_LEADING,
    ZKL_OBSERVING
};
struct zkl_member_status {
    enum zkl_member_state state;
    const char *phase;     /* of the state, a word: "syncing", "serving" */
    int64_t leader;        /* ZKL_NO_SERVER: none is known */
    int64_t refused; /* a leader whom it cannot join, as told within a minute; or ZKL_NO_SERVER */
    int64_t epoch;
    struct zkl_held held;
    uint32_t learners, synced_followers, synced_observers; /* of a leader */
    uint32_t synced_non_voting_followers; /* those of synced_followers that the active list lacks */
    bool owes_snapshot;    /* a learner is waiting for its SNAP to begin */
    bool read_only;        /* it is LOOKING, and serves read-only clients */
    bool serves_observers; /* a follower does, and counts them as a leader does */
    bool saves_lists; /* a member list that it has learned is not durable yet */
    int64_t list_version, proposed_version; /* of the active and the proposed list; 0: none */
    bool voter;                             /* in the active list */
};
/* The text of the active list, until the member's next call. */
struct zkl_slice zkl_member_list(const struct zkl_member *member);
/* The same for the proposed list; empty without one. */
struct zkl_slice zkl_member_proposed_list(const struct zkl_member *member);
/* This server's line in the active list, or its last one if it was removed; until the next call. */
const struct zkl_member_address *zkl_member_own(const struct zkl_member *member);
void zkl_member_status(const struct zkl_member *member, struct zkl_member_status *status);
/* Why it does not serve, in words, for a person: "1 of 3 answers: zk2 refuses, zk3 does not
 * resolve". Returns the length; empty while it serves, or joins a leader for the first time. */
size_t zkl_member_why(const struct zkl_member *member, char *text, size_t capacity);
/* The same for the server log: "1 of 3 servers reachable; zk2: connection refused". */
size_t zkl_member_why_for_log(const struct zkl_member *member, char *text, size_t capacity);
/* If the configured member list is outdated: what happened and what to do, also while the member
 * serves. Returns the length, or 0. *list is the ensemble's list, until the member's next call. */
size_t zkl_member_outdated(const struct zkl_member *member, char *text, size_t capacity,
                           struct zkl_slice *list);

enum zkl_member_news {
    ZKL_MEMBER_NONE,
    ZKL_MEMBER_STATE, /* `state` is entered; `id` leads, or is ZKL_NO_SERVER */
    ZKL_MEMBER_VOTE,  /* it votes for `id`; `number` is its zxid */
    ZKL_MEMBER_SYNC, /* `detail` DIFF, TRUNC or SNAP from (to) member `id`; `number`: up to where */
    ZKL_MEMBER_SERVES,    /* clients are served from here on; `number` is the epoch */
    ZKL_MEMBER_READ_ONLY, /* read-only clients are served until the next STATE; `number`: the zxid */
    ZKL_MEMBER_LEARNER,   /* as leader: member `id` has all there is */
    ZKL_MEMBER_LOST,      /* `id` is gone, or was left: `detail` says why */
    ZKL_MEMBER_REFUSED,   /* what `id` (or ZKL_NO_SERVER) sent is not taken: `detail` */
    ZKL_MEMBER_WAY,       /* with zkl_member_explain: a write's next step; `detail` PROPOSAL, ACK,
                            COMMIT or INFORM, `number` its zxid, `id` to or from whom. TOUCHED:
                            `number` sessions live on, by the word of `id` */
    ZKL_MEMBER_LIST       /* another member list is active; `number` is its version */
};
struct zkl_member_event {
    enum zkl_member_news kind;
    enum zkl_member_state state;
    int64_t id, number;
    const char *detail; /* NULL: none. Static text */
    bool to_learner;    /* SYNC: this member is the sender */
};
#define ZKL_MEMBER_NEWS_MAX 1024
void zkl_member_peek_event(const struct zkl_member *member, struct zkl_member_event *event);
void zkl_member_pop_event(struct zkl_member *member);
void zkl_member_explain(struct zkl_member *member, bool on);

#endif
