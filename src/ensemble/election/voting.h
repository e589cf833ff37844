/* Fast leader election as Apache's servers hold it; without bytes, connections or a clock.
 *
 * Everybody proposes itself, tells all voters, and takes over what is better: the later epoch, then
 * the later zxid, then the larger id. Once a quorum proposes the same, and nothing better has come
 * for 200 ms, it is decided. Rounds keep elections apart: votes of an earlier one do not count, a
 * later one is joined. Who finds that a quorum has a leader follows it. No server takes over a vote
 * for a server of weight 0.
 *
 * A member supports only a candidate that it hears itself, because it could not follow any other.
 * If a quorum waits because some of it do not hear the candidate, the member shuns that one.
 *
 * A member that does not stand supports the best candidate whose log is not shorter than its own.
 * Until there is one, its vote has the zxid -1, which no member counts or adopts.
 *
 * An empty member may have lost writes that it acknowledged. Once it knows that the ensemble is not
 * new, it is `wary`: its vote has the zxid -1 while the candidate may lack such a write.
 *
 * What a voter has said last counts, as long as there is a connection to it. An observer listens
 * and decides in the same way; nobody counts what it says. */
#ifndef ZKLUA_ENSEMBLE_VOTING_H
#define ZKLUA_ENSEMBLE_VOTING_H

#include "ensemble/membership/config.h"
#include "ensemble/protocol/notice.h"

struct zkl_voter {
    int64_t id;
    bool speaks; /* `said` counts */
    bool away;   /* there is nobody at its address */
    bool stale;  /* `said` may repeat a vote of an earlier election; set by the caller */
    bool is_foreign; /* it is connected, and reports another ensemble's data; set by the caller */
    struct zkl_notice said;
    int64_t said_ms;
    int64_t shunned_until_ms; /* until then, votes for it are not adopted */
    int64_t barred_until_ms;  /* likewise; set by the caller */
};
struct zkl_voting {
    int64_t id; /* ours */
    const struct zkl_config *config; /* the active list, whose voters may be elected */
    const struct zkl_config *next;   /* a proposed list, whose quorum has to agree, too; or NULL */
    struct zkl_voter *voters;
    size_t voter_count;
    bool looking;
    bool stands;   /* false: `first` only tells how long a candidate's log has to be */
    bool outdated; /* the voters have changed: their majority says nothing about a leader */
    bool empty;    /* this member has no data, and no file `initialize` */
    bool is_old;   /* the ensemble has had a leader, or has data */
    int64_t round;
    struct zkl_vote first; /* what we begin with */
    struct zkl_vote vote;  /* what we propose, and then what was decided */
    int64_t leader;        /* who was decided upon; ZKL_NO_SERVER: nobody yet */
    int64_t wait_ms, resend_ms, decide_ms;
    int64_t disputed; /* the candidate that some do not adopt, */
    int64_t shun_ms;  /* and when it is given up if they still do not; or ZKL_NEVER */
};

struct zkl_voter *zkl_voting_find(const struct zkl_voting *voting, int64_t id);
/* The next round. `first` is a vote for ourselves, or one of ZKL_VOTE_NONE. With a zxid of -1, the
 * member neither stands nor supports a candidate. Set `stands` and `empty` before. */
void zkl_voting_begin(struct zkl_voting *voting, struct zkl_vote first, int64_t now_ms);
/* A voter has said something. true: we propose something else now, and all are to know. */
bool zkl_voting_hear(struct zkl_voting *voting, int64_t id, const struct zkl_notice *notice,
                     int64_t now_ms);
/* There is no connection to a voter any more; `away`: nobody is there. */
void zkl_voting_lose(struct zkl_voting *voting, int64_t id, bool away, int64_t now_ms);
/* Whether this member withholds its vote because it is empty. */
bool zkl_voting_waits(const struct zkl_voting *voting);
/* Who leads; ZKL_NO_SERVER: not decided yet. Then `looking` is over. */
int64_t zkl_voting_decide(struct zkl_voting *voting, int64_t now_ms);
/* We were decided upon, but a quorum has come to want the same other one since, or this member is
 * empty and has heard of data. */
bool zkl_voting_outvoted(const struct zkl_voting *voting);
/* Votes for a shunned candidate are not adopted, for 5 s or until end_shunning. */
void zkl_voting_shun(struct zkl_voting *voting, int64_t id, int64_t now_ms);
void zkl_voting_end_shunning(struct zkl_voting *voting);
/* Whether the rest of a quorum does not adopt our candidate. Shun it, and begin the next round:
 * Apache ZooKeeper never returns to a worse vote within a round. */
bool zkl_voting_take_split(struct zkl_voting *voting, int64_t now_ms);
/* Whether it is time to tell all again. */
bool zkl_voting_repeats(struct zkl_voting *voting, int64_t now_ms);
int64_t zkl_voting_deadline(const struct zkl_voting *voting);

#endif
