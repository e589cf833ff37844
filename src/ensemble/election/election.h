/* The election port in two halves: connections (contacts.c), and what is said on them (election.c).
 *
 * There is one connection for each pair of members. The one with the larger id dials. The other can
 * only poke it: it dials, says hello and hangs up, and is called back at the address in its hello.
 * On a fresh connection the last message is said again, so that nothing is lost with an old one;
 * one message at most waits for a member, the latest. Nobody is waited for: each call has its own
 * deadline.
 *
 * Who is in no list of members is spoken with, too, as Apache's do: an observer may come unannounced.
 * So this port has to be closed to strangers; what they can cost is limited all the same. */
#ifndef ZKLUA_ENSEMBLE_ELECTION_H
#define ZKLUA_ENSEMBLE_ELECTION_H

#include "ensemble/election/for_roles.h"
#include "ensemble/election/role.h"
#include "ensemble/election/voting.h"
#include "ensemble/protocol/notice.h"

#define ZKL_STRANGERS_MAX 16 /* members in no list, at the same time; more are turned away */
#define ZKL_CONTACTS_MAX (2 * ZKL_MEMBERS_MAX + ZKL_STRANGERS_MAX)
#define ZKL_VOTERS_MAX (2 * ZKL_MEMBERS_MAX)
#define ZKL_CALLERS_MAX 64   /* connections that have not said hello; the oldest gives way */

#define ZKL_CALL_MS 5000       /* to be connected; to say hello; to say anything while we look */
#define ZKL_COMPLAINT_SIZE 200 /* more of a list of members is cut */

/* By the last notification of a peer. */
enum zkl_peer_kind {
    ZKL_PEER_UNKNOWN,
    ZKL_PEER_WITHOUT_HEALTH, /* it may answer a client's ping without a quorum */
    ZKL_PEER_WITH_HEALTH
};

struct zkl_contact {
    int64_t id;                            /* ZKL_NO_SERVER: a free place */
    const struct zkl_member_address *line; /* NULL: a stranger */
    struct zkl_channel *channel;           /* the one that there is */
    bool calling;                          /* it is being dialled, */
    bool by_hello;                         /* at the address that it has told */
    bool poked;                            /* it is to call back */
    int64_t call_ms;                       /* it is not called again before */
    const char *trouble;                   /* why it is not heard, last */
    bool spoken;                           /* there is a `last`, */
    bool waits;                            /* which is still to be sent */
    struct zkl_notice last;
    char *complaint; /* about its list of members, once there was one, */
    bool differs;    /* and there still is */
    bool told_list;  /* its list is older, and it was sent ours */
    enum zkl_peer_kind kind;
    struct zkl_health health; /* of its last notification */
    uint64_t notices;         /* received on the current connection */
    bool is_asked;            /* the notification that waits asks for a reply */
    bool lingers;             /* it may still answer pings under an abandoned leader */
};

/* Why a member that may vote does not stand for election. */
enum zkl_abstention {
    ZKL_STANDS,
    ZKL_FAILED_TERMS, /* it won without serving; the others get initLimit to elect */
    ZKL_SLOW_DISK,    /* the others get a second */
    ZKL_SUSPECT_DATA  /* until the mismatch is resolved */
};

/* A learner's view of its leader: suspicion.c. */
struct zkl_suspicion {
    int64_t probe_ms;  /* when the next probe is due */
    int64_t since_ms;  /* the leader is suspected since then; ZKL_NEVER: it is not */
    int64_t joined_ms; /* when the role began */
    int misses;        /* leaders abandoned before they served, since one did */
    int64_t abandoned; /* the leader that the next election does not wait for; or ZKL_NO_SERVER */
};

/* grace.c */
struct zkl_grace {
    int64_t until_ms; /* 0: there has been none */
    int64_t epoch;    /* of the abandoned leader */
    int64_t leader;   /* that one; ZKL_NO_SERVER if another member has reported it */
};

struct zkl_election {
    struct zkl_voting voting;
    struct zkl_suspicion suspicion;
    struct zkl_grace grace;
    bool settled; /* its leader serves, or has: from then until the next one begins */
    bool twin;    /* another server has called by our id before that */
    enum zkl_abstention abstention;
    int64_t looking_ms;           /* when the election began */
    int64_t begun_ms;             /* when this member last began a round */
    int resumptions;              /* of a designated role, since a leader last served */
    struct zkl_contact *contacts; /* ZKL_CONTACTS_MAX places */
    size_t contact_count;         /* of those that were ever used */
    int64_t anonymous;            /* the last id given to a peer without one: -2, -3, ... */
    struct zkl_channel *callers[ZKL_CALLERS_MAX]; /* a ring */
    size_t next_caller;
};

/* A larger id is dialled only to make it call us. */
static inline bool zkl_channel_is_poke(const struct zkl_channel *channel)
{
    return channel->dialled && channel->id > channel->member->options.id;
}

static inline bool zkl_channel_is_caller(const struct zkl_channel *channel)
{
    return !channel->dialled && channel->id == ZKL_NO_SERVER;
}

/* --- candidacy.c --------------------------------------------------------------------------- */

bool zkl_candidacy_may_vote(const struct zkl_member *member);
/* Before each round that this member begins. */
void zkl_candidacy_begin(struct zkl_member *member);
/* When its abstention ends, and the next round has to begin. */
int64_t zkl_candidacy_deadline(const struct zkl_member *member);

/* --- election.c ---------------------------------------------------------------------------- */

/* Sends this member's current notification. Not while it is SETTLING. */
void zkl_election_tell(struct zkl_member *member, struct zkl_contact *contact);

/* --- grace.c ------------------------------------------------------------------------------- */

/* This member abandons its leader before syncLimit is over. */
void zkl_grace_begin(struct zkl_member *member);
/* After contact->kind and contact->health were set from `notice`. */
void zkl_grace_hear(struct zkl_member *member, struct zkl_contact *contact,
                    const struct zkl_notice *notice);
/* Fills in grace_ms and epoch. */
void zkl_grace_describe(const struct zkl_member *member, struct zkl_health *health);

/* --- roster.c ------------------------------------------------------------------------------ */

struct zkl_contact *zkl_contact_find(const struct zkl_election *election, int64_t id);
/* Only closes its connection; hang_up also withdraws its vote. */
void zkl_contact_disconnect(struct zkl_contact *contact);
/* A contact without a line. NULL: there is no room. */
struct zkl_contact *zkl_contact_add(struct zkl_election *election, int64_t id);
void zkl_contact_forget(struct zkl_contact *contact);
size_t zkl_contacts_unlisted(const struct zkl_election *election);

/* --- contacts.c ---------------------------------------------------------------------------- */

/* Takes the place of what waits to be sent. */
void zkl_contact_post(struct zkl_member *member, struct zkl_contact *contact,
                      const struct zkl_notice *notice);
void zkl_contact_hang_up(struct zkl_member *member, struct zkl_contact *contact);
/* As zkl_election_take, on a channel that has not said hello. */
size_t zkl_caller_take_hello(struct zkl_channel *channel, const uint8_t *bytes, size_t size);
/* Ends who has called and says nothing; when to look again. */
void zkl_callers_tick(struct zkl_member *member);
int64_t zkl_callers_deadline(const struct zkl_election *election);

/* --- successor.c --------------------------------------------------------------------------- */

/* While LOOKING: a designated leader that this member tries again, or ZKL_NO_SERVER. The caller
 * then skips the election. */
int64_t zkl_successor_resume(struct zkl_member *member, bool may_lead);

/* --- identity_votes.c ------------------------------------------------------------------------ */

struct zkl_identity_verdict {
    const char *objection; /* why to ignore the vote; NULL: it counts */
    bool restarts; /* this member's own vote is wrong now: the election has to begin again */
};
/* `extension` follows the last field of the vote. May end the role. */
struct zkl_identity_verdict zkl_identity_hear_vote(struct zkl_channel *channel,
                                                   const struct zkl_notice *notice,
                                                   struct zkl_slice extension);

#endif
