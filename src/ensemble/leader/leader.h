/* A leader and those who learn from it.
 *
 * Nothing is queued for a learner. It is two cursors into the server's history, and frames are made
 * of that when its socket takes them: who is slow costs no memory, and who is too slow for what the
 * history keeps joins again. */
#ifndef ZKLUA_ENSEMBLE_LEADER_H
#define ZKLUA_ENSEMBLE_LEADER_H

#include "ensemble/leader/learner_pings.h"
#include "ensemble/leader/role.h"
#include "server/sync_rounds.h"

#define ZKL_JOINING_SIZE_MAX 4096 /* of what is said before UPTODATE: who it is, what it holds */
#define ZKL_EPOCHS_AHEAD_MAX 1000  /* of leaders who died before anybody accepted theirs */
#define ZKL_LEARNER_ANSWERS_MAX 1000000 /* syncs and sessions that one learner asks for at a time */
#define ZKL_LEARNER_TOUCHED_MAX                                                                    \
    (16 * 1024 * 1024)             /* bytes of a PING: a million sessions and more */
#define ZKL_FILL_SIZE (256 * 1024) /* of frames that are made at a time */

/* Each phase waits for a quorum. Before OPENING, that quorum includes the leader. */
enum zkl_leader_phase {
    ZKL_GATHERING, /* FOLLOWERINFO. Then the new epoch is accepted on disk here */
    ZKL_PROMISING, /* ACKEPOCH: these follow no earlier leader any more. Then it is current on disk */
    ZKL_SYNCING,   /* ACK of NEWLEADER: these have the leader's history */
    ZKL_OPENING,   /* ACK of the epoch's first transaction: all before it is durable for certain */
    ZKL_SERVING
};

/* How far a learner has come. What moves it on is in brackets; the phases in it are the leader's. */
enum zkl_following_stage {
    ZKL_CONNECTED,    /* (FOLLOWERINFO, OBSERVERINFO) */
    ZKL_INTRODUCED,   /* (PROMISING) LEADERINFO is sent */
    ZKL_TOLD,         /* (ACKEPOCH) */
    ZKL_PROMISED,     /* (SYNCING) DIFF or TRUNC is sent, or it waits for the tree */
    ZKL_WITHOUT_TREE, /* (no other tree is being sent) */
    ZKL_GETS_TREE,    /* (its end) */
    ZKL_CATCHES_UP,   /* (all that is committed was sent) NEWLEADER is sent */
    ZKL_ASKED,        /* (its ACK) */
    ZKL_HOLDS,        /* (OPENING, and all it has is committed) UPTODATE is sent */
    ZKL_LIVE
};

/* Somebody was given transactions, and says how far he has come with them. */
struct zkl_patience {
    int64_t zxid;
    int64_t since_ms; /* he was to come so far */
};

struct zkl_following {
    struct zkl_list link; /* leader->learners */
    struct zkl_channel *channel;
    enum zkl_following_stage stage;
    int64_t since_ms;            /* of the stage, or when the socket took enough for it */
    uint64_t sent;               /* by its channel, then */
    int64_t number;              /* identifies it at a relay, from LIVE on */
    bool observer;               /* hears of what is committed, and no more */
    bool by_snapshot;            /* it is synchronized with SNAP */
    bool promised;               /* to follow no earlier leader */
    int64_t epoch;               /* that it has accepted */
    int64_t zxid;                /* that it came with */
    int64_t proposed, committed; /* the last of which it was told */
    int64_t acked;               /* it is durable there, and all before it */
    int64_t asked_round, confirmed_round; /* the last that it was sent, and replied to */
    int64_t reconfig;                     /* proposed to it, and its commit not yet; 0: none */
    int64_t requested;                    /* the last valid reconfig that it has forwarded */
    int64_t stored_list;                  /* the last version that it has reported; 0: none */
    bool probes;                          /* it has sent a probe, so it can fail over early */
    struct zkl_patience patience;
    struct zkl_learner_pings pings;
    struct zkl_buffer answers; /* struct zkl_answer, in order */
    struct zkl_crowd crowd;    /* of its last request: it is not read */
};

/* To a sync, or to the question for a session. It leaves behind what was to be seen before it. */
struct zkl_answer {
    int64_t zxid;
    int64_t session_id; /* 0: a sync */
    bool valid;
    int64_t round; /* that confirms it; 0 at an observer master */
};

struct zkl_leader {
    enum zkl_leader_phase phase;
    int64_t since_ms; /* of the phase */
    int64_t epoch;    /* 0: not yet decided */
    int64_t quorum_ms; /* when as many as decide it were here, last */
    int64_t before;   /* the last zxid before it */
    int64_t logged;   /* the last that the disk was given */
    int64_t committed;
    int64_t next_ping_ms;
    int64_t resumed_ms;             /* when this process last continued after a pause */
    int64_t isolation_check_ms;     /* when to look for a silent quorum next: isolation.c */
    struct zkl_ids departed;        /* followers that probed, and whose connections have ended */
    int64_t departed_ms;            /* when the latest of those ended */
    int64_t paced_us;               /* when the proposals so far are paid for: pace.c */
    int64_t round, confirmed_round; /* the last that began, and that a quorum has confirmed */
    int64_t hand_off_ms;            /* when it designated a successor, or answered the reconfig */
    int64_t unanswered;             /* a committed reconfig whose reply is held back; 0: none */
    struct zkl_ids stored_by;       /* the voters that have its commit on disk */
    struct zkl_list learners;
    uint32_t live_count; /* that ever were LIVE: the numbers of learners */
    bool is_behind;      /* it has refused a voter with newer data */
    bool is_paced;       /* the next proposal has to wait */
    bool announced;      /* all know that there is something new */
    bool sends_tree;     /* zkl_server_send_begin is on */
    bool eager;          /* and the next part can be made at once */
};

/* The learner behind `following`, or the first; NULL: there is none. */
static inline struct zkl_following *zkl_next_of(const struct zkl_leader *leader,
                                                const struct zkl_following *following)
{
    struct zkl_list *link = following != NULL ? following->link.next : leader->learners.next;
    if (link == &leader->learners) return NULL;
    return ZKL_LIST_ELEMENT(link, struct zkl_following, link);
}

static inline void zkl_following_enter(struct zkl_following *following,
                                       enum zkl_following_stage stage)
{
    following->stage = stage;
    following->since_ms = following->channel->member->clock.now_ms;
}

/* --- leader.c, also for relay.c ------------------------------------------------------------ */

/* Frees the learners of member->master, and clears it. */
void zkl_master_end(struct zkl_member *member);
/* One turn of an observer master: forwards commits up to `committed`, pings, sends snapshots. */
void zkl_master_tick(struct zkl_member *member, int64_t committed);

/* --- following.c --------------------------------------------------------------------------- */

/* Goes on as far as the leader's phase lets it. */
void zkl_following_advance(struct zkl_following *following);
/* Queues an answer behind the transaction that it names. */
void zkl_following_reply(struct zkl_following *following, struct zkl_answer reply);
void zkl_following_free(struct zkl_following *following);

/* --- acks.c -------------------------------------------------------------------------------- */

/* Whether this member and voters that have come so far are a quorum. */
bool zkl_leader_has_quorum(const struct zkl_member *member, enum zkl_following_stage stage);
/* The highest zxid that a quorum has on disk; at least what is committed. */
int64_t zkl_leader_find_decided(const struct zkl_member *member);
/* Whether a quorum has confirmed this round or a later one. */
bool zkl_leader_is_confirmed(const struct zkl_member *member, int64_t round);

/* --- isolation.c --------------------------------------------------------------------------- */

/* Each turn, before the pings. While a quorum is silent, closes the connections with short sessions.
 * Returns whether the leader must step down. */
bool zkl_leader_check_isolation(struct zkl_member *member);
/* Its connection has ended. */
void zkl_leader_note_departure(const struct zkl_following *following);

/* --- pace.c -------------------------------------------------------------------------------- */

/* A transaction of this size has been proposed. */
void zkl_pace_charge(struct zkl_member *member, size_t size);
/* Clears `is_paced` once the deadline has come. */
void zkl_pace_tick(struct zkl_member *member);
int64_t zkl_pace_deadline(const struct zkl_leader *leader);

/* --- identity_lead.c ----------------------------------------------------------------------- */

/* Each turn, while the member serves. */
void zkl_identity_lead(struct zkl_member *member);

/* --- rounds.c ------------------------------------------------------------------------------ */

/* Each turn: releases the answers that are confirmed, and asks the followers about the others. */
void zkl_leader_run_rounds(struct zkl_member *member);
void zkl_following_hear_ping(struct zkl_following *following, int64_t zxid);

/* --- reconfig_leader.c --------------------------------------------------------------------- */

/* Whether a quorum may need this learner. One that no list has yet may follow without a vote. */
bool zkl_following_votes(const struct zkl_following *following);
/* The list for its NEWLEADER. */
struct zkl_slice zkl_leader_list_for(const struct zkl_following *following);
/* Both quorums have acknowledged NEWLEADER, with a proposed list in it. false: the role ends. */
bool zkl_leader_complete_list(struct zkl_member *member);
/* Both quorums have acknowledged the proposed list's transaction. */
void zkl_leader_activate(struct zkl_member *member);
/* The leader that the commit of the reconfig `zxid` names. */
int64_t zkl_leader_designated(const struct zkl_member *member, int64_t zxid);
static inline bool zkl_leader_hands_off(const struct zkl_member *member)
{
    return member->successor != ZKL_NO_SERVER;
}
/* Replaces the rest of the leader's tick, and its deadline, while it hands off. */
void zkl_leader_hand_off(struct zkl_member *member);
int64_t zkl_leader_hand_off_deadline(const struct zkl_member *member);

/* --- reconfig_reply.c ---------------------------------------------------------------------- */

/* Applies the committed transactions, up to a reconfig that must not be answered yet. */
void zkl_leader_apply(struct zkl_member *member);
/* Whether that reconfig waits for a follower that is still connected. */
bool zkl_leader_awaits_stored(const struct zkl_member *member);
/* The server has just made a transaction of its reconfig request. */
void zkl_following_asks_reconfig(struct zkl_following *following);
/* The zxid of its PING. */
void zkl_following_hear_stored(struct zkl_following *following, int64_t zxid);
/* Its connection has closed. */
void zkl_following_departs(const struct zkl_following *following);
/* The last zxid whose commit it may be sent. */
int64_t zkl_following_commit_limit(const struct zkl_following *following);

/* --- sending.c ----------------------------------------------------------------------------- */

/* DIFF or TRUNC, or it waits for the tree: by what it came with. */
void zkl_leader_sync(struct zkl_following *following);
/* Samples how many learners are being synchronized in the same way as this one. */
void zkl_following_sample_syncs(const struct zkl_following *following);
/* The next part of the tree, to all who wait for it; each turn. */
void zkl_leader_send_tree(struct zkl_member *member);
/* Each turn: retains the transactions that a learner has not been sent, as far as they still exist. */
void zkl_leader_keep_history(struct zkl_member *member);

#endif
