/* The state of a member and of its channels, which all roles share, and the functions that change
 * it. None of them calls a role: they record what happened, and member.c acts on it. */
#ifndef ZKLUA_ENSEMBLE_STATE_H
#define ZKLUA_ENSEMBLE_STATE_H

#include "base/buffer.h"
#include "base/list.h"
#include "base/words.h"
#include "ensemble/membership/config.h"
#include "ensemble/protocol/packet.h"
#include "ensemble/state/disk_watch.h"
#include "ensemble/state/keep_clients.h"
#include "ensemble/state/identity.h"
#include "ensemble/state/lists.h"
#include "ensemble/state/read_only.h"
#include "ensemble/state/timing.h"
#include "server/work.h"
#include "zklua/ensemble.h"

struct zkl_channel {
    struct zkl_member *member;
    void *user;
    struct zkl_list link;    /* member->channels */
    struct zkl_list changed; /* member->changed */
    enum zkl_port port;
    bool to_relay;           /* accepted on observerMasterPort; `port` is ZKL_PORT_QUORUM */
    bool dialled;            /* by us */
    bool ending;             /* nothing more is taken or sent */
    const char *turned_away; /* a stranger, and why; NULL: it is none, or goes on */
    bool left;               /* its role is over: nobody hears of its end */
    bool early;              /* a learner's, while nobody here knows yet whether we lead */
    bool paused;             /* what is fed waits: the disk works on what was said before */
    bool yields;             /* its input waits for the next turn of the loop */
    bool reads;              /* what the driver was told last */
    int64_t id;              /* the peer; ZKL_NO_SERVER: not known yet */
    uint64_t serial;         /* grows from channel to channel */
    int64_t heard_ms;        /* when anything came, last */
    uint64_t sent;           /* bytes that the driver has written */
    struct zkl_buffer input; /* the beginning of a message; more while it is paused */
    struct zkl_buffer shown, output; /* that the driver writes, and what comes behind it */
    struct zkl_budget budget;        /* for its input */
    struct zkl_peer_identity identity;
    void *part;              /* the role's own; NULL: none */
};

#define ZKL_CHANNEL_INPUT_STOP (1024 * 1024) /* while paused more is not read */
/* On the quorum port, who have not said who they are: the oldest gives way. */
#define ZKL_NEWCOMERS_MAX 64

/* A connection that is to be made, or being made. */
struct zkl_dialling {
    struct zkl_list link; /* member->dialling */
    struct zkl_dial dial;
    bool given;           /* next_dial has */
    bool wanted;          /* false: closed when it comes */
};

#define ZKL_REFUSAL_SIZE 256 /* a longer reason is cut */

struct zkl_election;
struct zkl_learner;
struct zkl_leader;
struct zkl_relay;

struct zkl_member {
    struct zkl_allocator allocator;
    struct zkl_member_options options;  /* defaults filled in */
    struct zkl_config *config;          /* the active list; options.members is not kept */
    struct zkl_lists lists;
    struct zkl_own_identity identity;
    bool observer;                 /* we are one */
    struct zkl_server *server;
    struct zkl_clock clock;        /* of the current call */

    enum zkl_member_state state;
    int64_t leader_id; /* ZKL_NO_SERVER: none is known */
    bool lacks_quorum; /* at a leader: too few followers have connected so far */
    int64_t leader_alive_ms; /* at a learner: the leader's last sign of life */
    struct zkl_complaints {
        int64_t until_ms;
        uint32_t count;            /* until then */
    } complaints[2];               /* about strangers; about members */
    struct zkl_role_end {
        bool due;        /* the role ends before the current public call returns */
        bool refuses;    /* `why` is an objection to the leader */
        const char *why; /* static, or `text` */
        char text[ZKL_REFUSAL_SIZE];
    } ending;
    int64_t successor; /* leads next without an election, by a reconfig; or ZKL_NO_SERVER */
    bool designated;   /* this role began that way */
    bool stopped;      /* by zkl_member_stop: it stays in ZKL_SETTLING */
    bool reload;                   /* before the next election: memory is in doubt */
    struct zkl_held held;          /* what the disk has answered */
    struct zkl_job job;            /* the one that waits, or NONE; APPENDs before it go first */
    enum zkl_job_kind working;     /* such a job was given and is not done, or NONE */
    struct zkl_disk_watch disk;
    int64_t given_to;              /* the zxid of this role's last APPEND */
    int64_t copied_to;             /* the same, once the driver no longer needs its payload */
    int64_t committed_to;          /* by the leader's word; see zkl_member_apply */
    bool served;                   /* in this role; only then does committed_to imply a quorum */
    int64_t last_committed;        /* committed_to at the end of the last role that served */

    struct zkl_timing timing;
    struct zkl_pause_watch pause;
    struct zkl_read_only read_only;
    struct zkl_election *election; /* always */
    struct zkl_learner *learner;   /* while following or observing */
    struct zkl_leader *leader;     /* while leading */
    struct zkl_relay *relay;       /* while a follower serves observers */
    struct zkl_leader *master;     /* what learners are connected to: `leader`, or the relay's */

    struct zkl_list channels, changed, dialling;
    bool has_input;      /* of a channel that yields */
    bool is_interrupted; /* the server is in the middle of its work: zkl_member_interrupt */
    uint64_t next_dial, channel_count; /* ever */
    bool explains;
    struct zkl_member_event news[ZKL_MEMBER_NEWS_MAX];
    size_t news_start, news_count;
    int64_t joined; /* the last leader that was to be, */
    int joins;      /* and how often, without a serving under it */
    /* When the first of these attempts began. Abandoning that leader sets ZKL_NEVER. */
    int64_t first_join_ms;
    int failed_terms; /* elections won in a row without serving afterwards */
    int64_t snapshot_epoch; /* of the last leader that sent this process a snapshot; 0: none */
    int64_t repair_epoch;   /* the same, for a snapshot that replaced suspect data */
    int64_t promised; /* the last epoch that a voter had accepted when it came to us */
    int64_t refused;  /* the last leader that did what it may not, or ZKL_NO_SERVER; */
    int64_t refused_ms; /* told then: */
    char refusal[ZKL_REFUSAL_SIZE];
};

/* --- state.c, events.c --------------------------------------------------------------------- */

/* The line of a member; NULL: none. */
const struct zkl_member_address *zkl_member_find(const struct zkl_member *member, int64_t id);
/* Whether these servers may decide for the ensemble. */
bool zkl_member_is_quorum(const struct zkl_member *member, const struct zkl_ids *servers);
/* Whether the active list makes this server an observer. One that is not listed is a follower. */
bool zkl_member_observes(const struct zkl_member *member);
/* How long a designated leader and its learners wait for each other before they elect. */
#define ZKL_DESIGNATED_WAIT_MS 1500
static inline int64_t zkl_member_ticks(const struct zkl_member *member, int32_t ticks)
{
    return (int64_t)ticks * member->options.tick_time_ms;
}
/* No two members are so many elections apart: a number beyond it is damaged, or would use up all
 * that there are (31 bits of a zxid). */
#define ZKL_EPOCH_STEP_MAX 1000000
/* What all zxids of an epoch are above; and back. */
static inline int64_t zkl_epoch_start(int64_t epoch)
{
    return (int64_t)((uint64_t)epoch << 32);
}
static inline int64_t zkl_epoch_of(int64_t zxid)
{
    return zxid >> 32;
}

/* Records that the role has to end, and why (static text). The first reason counts. The role takes no
 * further packet, and stays allocated until member.c ends it. May be called in any state. */
void zkl_member_leave(struct zkl_member *member, const char *why);
/* The same, where something is wrong with what the leader says, and will be next time: told as
 * REFUSED, once a minute until `settled`. `why` is copied. */
void zkl_member_refuse(struct zkl_member *member, const char *why);
/* "server 3: its epoch is older ...", of a member that has `refused`. */
void zkl_member_say_refusal(const struct zkl_member *member, bool for_log, struct zkl_words *words);
/* Clients are served from here on, and find the list of members. */
void zkl_member_serve(struct zkl_member *member, enum zkl_role role, int64_t epoch);
/* It serves: the next objection is news again. */
void zkl_member_settled(struct zkl_member *member);
/* Behind all transactions there are. One at a time; its end is told by *_done. */
void zkl_member_ask(struct zkl_member *member, enum zkl_job_kind kind, struct zkl_held held);
/* All up to zxid is decided: it is applied here as soon as possible. */
void zkl_member_commit(struct zkl_member *member, int64_t zxid);
/* Applies the committed transactions. A member that serves needs only to have handed them to its
 * disk; any other waits until they are durable. */
void zkl_member_apply(struct zkl_member *member);
/* Whether zkl_member_apply has work to do. */
bool zkl_member_can_apply(const struct zkl_member *member);
struct zkl_member_event *zkl_member_tell(struct zkl_member *member, enum zkl_member_news kind,
                                         int64_t id, int64_t number, const char *detail);
/* A step of a write, if somebody wants to see it. */
static inline void zkl_member_way(struct zkl_member *member, const char *step, int64_t id,
                                  int64_t zxid)
{
    if (member->explains) zkl_member_tell(member, ZKL_MEMBER_WAY, id, zxid, step);
}

/* --- dials.c ------------------------------------------------------------------------------- */

/* false: out of memory; it counts as failed. A second dial to the same port of a member takes the
 * place of the first. `host` may be another than the member's line says. */
bool zkl_dial(struct zkl_member *member, enum zkl_port port, int64_t id, struct zkl_slice host,
              uint16_t port_number, int64_t give_up_ms);
/* What is being dialled on this port is not wanted any more. */
void zkl_dial_forget(struct zkl_member *member, enum zkl_port port);
/* The driver has said how it went: who was called. false: nobody wants to know any more. */
bool zkl_dial_end(struct zkl_member *member, uint64_t number, struct zkl_clock clock,
                  enum zkl_port *port, int64_t *id);
void zkl_dials_free(struct zkl_member *member);

/* --- output.c ------------------------------------------------------------------------------ */

/* Behind what waits already. false: out of memory, and it is ending. */
bool zkl_channel_write(struct zkl_channel *channel, const void *bytes, size_t size);
/* The same, written in place: room for as much as the writer has measured, and the writer into it;
 * behind it `wrote`. */
bool zkl_channel_reserve(struct zkl_channel *channel, struct zkl_writer *writer);
void zkl_channel_wrote(struct zkl_channel *channel, const struct zkl_writer *writer);
/* A packet without identities, on the quorum port. */
bool zkl_channel_say(struct zkl_channel *channel, enum zkl_packet_type type, int64_t zxid,
                     struct zkl_slice data);
/* There is something to write or to close: next_channel gives it. */
void zkl_channel_show(struct zkl_channel *channel);
/* To be closed; `why` (static) is told as LOST, or REFUSED where what came was wrong. NULL: nothing
 * is told. The role hears of the end by *_closed, as if the peer had hung up: not from in here. */
void zkl_channel_end(struct zkl_channel *channel, enum zkl_member_news kind, const char *why);
void zkl_channel_pause(struct zkl_channel *channel);
/* Closes a learner's channel that no role has taken; or all that wait for this server to lead. */
void zkl_channel_dismiss(struct zkl_channel *channel);
void zkl_channels_dismiss_early(struct zkl_member *member);

#endif
