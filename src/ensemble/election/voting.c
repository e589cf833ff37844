/* See voting.h. */
#include "ensemble/election/voting.h"

#include "base/moment.h"

enum {
    QUIET_MS = 200,  /* before a decision: somebody better may be on the way */
    RESEND_MS = 200, /* doubled each time; messages get lost with their connections */
    RESEND_MAX_MS =
        1000,         /* Apache goes up to a minute, which an ensemble may then be without leader */
    RECENT_MS = 5000, /* what was said before we began to look, and still counts */
    DISSENT_MS = 1000, /* for the others to hear the candidate, too */
    SHUN_MS = 5000
};

struct zkl_voter *zkl_voting_find(const struct zkl_voting *voting, int64_t id)
{
    for (size_t i = 0; i < voting->voter_count; i++) {
        if (voting->voters[i].id == id) return &voting->voters[i];
    }
    return NULL;
}

/* No quorum needs a server of weight 0, so it gives way whatever data it has. */
static bool is_better(const struct zkl_voting *voting, const struct zkl_vote *a,
                      const struct zkl_vote *b)
{
    if (!zkl_config_may_lead(voting->config, a->leader)) return false;
    if (!zkl_config_may_lead(voting->config, b->leader)) return true;
    if (a->epoch != b->epoch) return a->epoch > b->epoch;
    return a->zxid != b->zxid ? a->zxid > b->zxid : a->leader > b->leader;
}

static bool is_same(const struct zkl_vote *a, const struct zkl_vote *b)
{
    return a->leader == b->leader && a->zxid == b->zxid && a->epoch == b->epoch;
}

static bool is_quorum(const struct zkl_voting *voting, const struct zkl_ids *servers)
{
    return zkl_config_is_quorum(voting->config, servers) &&
           (voting->next == NULL || zkl_config_is_quorum(voting->next, servers));
}

/* Our own vote is among the others'. */
static void propose(struct zkl_voting *voting, struct zkl_vote vote)
{
    struct zkl_voter *self = zkl_voting_find(voting, voting->id);
    voting->vote = vote;
    voting->decide_ms = ZKL_NEVER;
    if (self == NULL) return;
    self->speaks = vote.zxid != -1;
    self->said = (struct zkl_notice) { ZKL_VOTER_LOOKING, vote, voting->round };
}

static bool is_wary(const struct zkl_voting *voting)
{
    return voting->empty && voting->is_old;
}

static bool shows_data(const struct zkl_vote *vote)
{
    return vote->epoch > 0 || vote->zxid > 0;
}

/* Only its epoch shows that a member that abstains has data, and a standalone server's is 0. */
static struct zkl_vote abstention(const struct zkl_voting *voting)
{
    const struct zkl_vote *own = &voting->first;
    return (struct zkl_vote) { own->leader, -1, own->epoch == 0 && own->zxid > 0 ? 1 : own->epoch };
}

static void propose_first(struct zkl_voting *voting)
{
    propose(voting, voting->stands && !is_wary(voting) ? voting->first : abstention(voting));
}

/* Whether `vote` is known to be for at least the data that this voter has. */
static bool covers(const struct zkl_voting *voting, const struct zkl_vote *vote,
                   const struct zkl_voter *voter)
{
    const struct zkl_notice *said = &voter->said;
    if (voter->is_foreign) return true;
    if (!voter->speaks || voter->stale) return false;
    if (said->state != ZKL_VOTER_LOOKING)
        return said->round == voting->round && is_same(&said->vote, vote);
    if (!shows_data(&said->vote)) return true;
    if (said->vote.zxid == -1) return false;
    return said->vote.epoch != vote->epoch ? said->vote.epoch < vote->epoch
                                           : said->vote.zxid <= vote->zxid;
}

/* A write was acknowledged by a quorum. The candidate may lack it if some voters are not covered,
 * and form a quorum together with the empty ones. The data of a voter of weight 0 never counts. */
static bool may_lack_writes(const struct zkl_voting *voting, const struct zkl_vote *vote)
{
    bool misses = false;
    struct zkl_ids doubtful;
    zkl_ids_clear(&doubtful);
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        bool is_self = voter->id == voting->id;
        bool has_weight = zkl_config_may_lead(voting->config, voter->id) ||
                          (voting->next != NULL && zkl_config_may_lead(voting->next, voter->id));
        bool is_missed = !is_self && has_weight && !covers(voting, vote, voter);
        if (is_self || is_missed || voter->is_foreign || !shows_data(&voter->said.vote))
            zkl_ids_add(&doubtful, voter->id);
        misses = misses || is_missed;
    }
    return misses && (zkl_config_is_quorum(voting->config, &doubtful) ||
                      (voting->next != NULL && zkl_config_is_quorum(voting->next, &doubtful)));
}

bool zkl_voting_waits(const struct zkl_voting *voting)
{
    return is_wary(voting) && voting->vote.zxid == -1;
}

/* --- what is decided ------------------------------------------------------------------------- */

static void decide(struct zkl_voting *voting)
{
    voting->looking = false;
    voting->leader = voting->vote.leader;
}

/* Whether the other voters form a quorum without the candidate, and some of them keep a worse vote. */
static bool has_dissent(const struct zkl_voting *voting)
{
    bool dissent = false;
    struct zkl_ids others;
    if (voting->vote.leader == voting->id || voting->vote.leader == ZKL_VOTE_NONE) return false;
    zkl_ids_clear(&others);
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        const struct zkl_notice *said = &voter->said;
        if (!voter->speaks || voter->id == voting->vote.leader) continue;
        if (said->state == ZKL_VOTER_LEADING || said->round != voting->round) continue;
        if (said->vote.zxid == -1 || is_better(voting, &said->vote, &voting->vote)) continue;
        dissent = dissent || !is_same(&said->vote, &voting->vote);
        zkl_ids_add(&others, voter->id);
    }
    return dissent && is_quorum(voting, &others);
}

/* The time runs on through later rounds, which the dissenters may begin in quick succession. */
static void note_dissent(struct zkl_voting *voting, int64_t now_ms)
{
    bool is_noted = voting->shun_ms != ZKL_NEVER && voting->disputed == voting->vote.leader;
    if (is_noted || !has_dissent(voting)) return;
    voting->disputed = voting->vote.leader;
    voting->shun_ms = now_ms + DISSENT_MS;
}

static void count(struct zkl_voting *voting, int64_t now_ms)
{
    size_t away = 0;
    struct zkl_ids agree;
    zkl_ids_clear(&agree);
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        if (!voter->speaks) {
            away += voter->away;
        } else if (voter->said.round == voting->round &&
                   is_same(&voter->said.vote, &voting->vote)) {
            zkl_ids_add(&agree, voter->id);
        }
    }
    note_dissent(voting, now_ms);
    bool has_candidate = voting->vote.leader != ZKL_VOTE_NONE;
    if (voting->vote.zxid == -1 || !has_candidate || !is_quorum(voting, &agree)) {
        voting->decide_ms = ZKL_NEVER;
    } else if (agree.count + away == voting->voter_count) {
        voting->decide_ms = now_ms; /* nobody is left who could be better */
    } else if (voting->decide_ms == ZKL_NEVER) {
        voting->decide_ms = now_ms + QUIET_MS;
    }
}

/* Whether this voter stands by a leader of whom another one has told. One that is looking does if
 * it votes for just that; of the others some know the leader's zxid of before the election only. */
static bool stands_by(const struct zkl_voter *voter, const struct zkl_notice *notice)
{
    const struct zkl_notice *said = &voter->said;
    if (!voter->speaks || said->vote.leader != notice->vote.leader) return false;
    if (said->state == ZKL_VOTER_LOOKING) {
        return is_same(&said->vote, &notice->vote) && said->round == notice->round;
    }
    return said->vote.epoch == notice->vote.epoch;
}

/* Whether there is a leader already. It has to say so itself: the others may not know yet that it
 * is gone. If it is ourselves, they have to mean this election and not the last: rounds begin anew with
 * the process, but a leader has written something since. */
static bool has_leader(const struct zkl_voting *voting, const struct zkl_notice *notice,
                       int64_t now_ms)
{
    const struct zkl_voter *leader = zkl_voting_find(voting, notice->vote.leader);
    struct zkl_ids supporters;
    zkl_ids_clear(&supporters);
    for (size_t i = 0; i < voting->voter_count; i++) {
        if (stands_by(&voting->voters[i], notice)) zkl_ids_add(&supporters, voting->voters[i].id);
    }
    /* A member that returns to its own leader may be what that leader lacks for a quorum. */
    if (notice->vote.epoch == voting->first.epoch && voting->first.zxid != -1 &&
        leader->id != voting->id && now_ms >= leader->shunned_until_ms &&
        !(is_wary(voting) && may_lack_writes(voting, &notice->vote))) {
        zkl_ids_add(&supporters, voting->id);
    }
    /* Another leader may have dropped the proposed list; it counts its own quorums. */
    if (!voting->outdated && !zkl_config_is_quorum(voting->config, &supporters)) return false;
    if (leader->id == voting->id) {
        return voting->stands && notice->round == voting->round &&
               is_same(&notice->vote, &voting->first) && is_quorum(voting, &supporters);
    }
    return leader->speaks && leader->said.state == ZKL_VOTER_LEADING;
}

/* --- what is heard --------------------------------------------------------------------------- */

static bool is_eligible(const struct zkl_voting *voting, int64_t id, int64_t now_ms)
{
    const struct zkl_voter *candidate = zkl_voting_find(voting, id);
    if (id == voting->id) return voting->stands;
    return candidate != NULL && candidate->speaks && now_ms >= candidate->shunned_until_ms &&
           now_ms >= candidate->barred_until_ms;
}

static bool is_preferred(const struct zkl_voting *voting, const struct zkl_vote *vote)
{
    const struct zkl_vote *own = &voting->first;
    if (voting->vote.zxid != -1) return is_better(voting, vote, &voting->vote);
    if (!zkl_config_may_lead(voting->config, vote->leader)) return false;
    return vote->epoch != own->epoch ? vote->epoch > own->epoch : vote->zxid >= own->zxid;
}

static bool take_vote(struct zkl_voting *voting, const struct zkl_notice *notice, int64_t now_ms)
{
    const struct zkl_vote *vote = &notice->vote;
    bool later = notice->round > voting->round;
    if (voting->first.zxid == -1 || vote->zxid == -1) return false;
    /* The others do not join the round of a member that has no candidate yet. */
    if (notice->round < voting->round && voting->vote.zxid != -1) return false;
    if (later) {
        voting->round = notice->round;
        propose_first(voting);
    }
    if (is_wary(voting)) return later;
    bool adopts = is_eligible(voting, vote->leader, now_ms) && is_preferred(voting, vote);
    if (adopts) propose(voting, *vote);
    return later || adopts;
}

/* A wary member chooses among all votes at once, because any of them can end its wait. A vote for
 * itself is from before it lost its data. Returns whether its own vote has changed. */
static bool weigh_votes(struct zkl_voting *voting, int64_t now_ms)
{
    if (!is_wary(voting)) return false;
    struct zkl_vote best = voting->vote.zxid != -1 ? voting->vote : voting->first;
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        const struct zkl_vote *vote = &voter->said.vote;
        if (!voter->speaks || voter->stale || voter->said.state != ZKL_VOTER_LOOKING) continue;
        if (vote->zxid == -1 || vote->leader == voting->id) continue;
        if (is_eligible(voting, vote->leader, now_ms) && is_better(voting, vote, &best))
            best = *vote;
    }
    if (may_lack_writes(voting, &best) || (best.leader == voting->id && !voting->stands))
        best = abstention(voting);
    if (is_same(&best, &voting->vote)) return false;
    propose(voting, best);
    return true;
}

static bool take(struct zkl_voting *voting, const struct zkl_notice *notice, int64_t now_ms)
{
    if (notice->state == ZKL_VOTER_LOOKING) {
        bool changed = take_vote(voting, notice, now_ms);
        changed = weigh_votes(voting, now_ms) || changed;
        count(voting, now_ms);
        return changed;
    }
    if (voting->outdated && notice->state != ZKL_VOTER_LEADING) return false;
    if (notice->state != ZKL_VOTER_OBSERVING && has_leader(voting, notice, now_ms)) {
        voting->round = notice->round;
        voting->vote = notice->vote;
        decide(voting);
        return false;
    }
    if (!weigh_votes(voting, now_ms)) return false;
    count(voting, now_ms);
    return true;
}

bool zkl_voting_hear(struct zkl_voting *voting, int64_t id, const struct zkl_notice *notice,
                     int64_t now_ms)
{
    struct zkl_voter *voter = zkl_voting_find(voting, id);
    /* A voter of only the proposed list has no candidate at first. Its round counts all the same: it
     * takes no vote of an earlier one. */
    bool undecided = notice->state == ZKL_VOTER_LOOKING && notice->vote.leader == ZKL_VOTE_NONE &&
                     !zkl_config_votes(voting->config, id);
    if (voter == NULL) return false;
    if (!undecided && !zkl_config_votes(voting->config, notice->vote.leader)) return false;
    voter->speaks = true;
    voter->away = voter->is_foreign = false;
    voter->said = *notice;
    voter->said_ms = now_ms;
    voting->is_old = voting->is_old || shows_data(&notice->vote);
    return voting->looking && take(voting, notice, now_ms);
}

void zkl_voting_lose(struct zkl_voting *voting, int64_t id, bool away, int64_t now_ms)
{
    struct zkl_voter *voter = zkl_voting_find(voting, id);
    if (voter == NULL) return;
    voter->speaks = voter->is_foreign = false;
    voter->away = away;
    if (voting->looking) count(voting, now_ms);
}

/* --- from one election to the next ----------------------------------------------------------- */

void zkl_voting_begin(struct zkl_voting *voting, struct zkl_vote first, int64_t now_ms)
{
    if (!voting->looking) voting->shun_ms = ZKL_NEVER;
    voting->looking = true;
    voting->leader = ZKL_NO_SERVER;
    voting->round = voting->round == INT64_MAX ? 1 : voting->round + 1; /* others choose it, too */
    voting->first = first;
    voting->wait_ms = RESEND_MS;
    voting->resend_ms = now_ms + RESEND_MS;
    propose_first(voting);
    /* Others have lost the leader sooner, and have said for whom they are. What was said of that
     * leader is over. */
    for (size_t i = 0; i < voting->voter_count; i++) {
        struct zkl_voter *voter = &voting->voters[i];
        if (voter->id == voting->id) continue;
        voter->away = false;
        voter->speaks = voter->speaks && voter->said.state == ZKL_VOTER_LOOKING &&
                        now_ms - voter->said_ms < RECENT_MS;
    }
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        if (voter->speaks && voter->id != voting->id) take_vote(voting, &voter->said, now_ms);
    }
    weigh_votes(voting, now_ms);
    count(voting, now_ms);
}

int64_t zkl_voting_decide(struct zkl_voting *voting, int64_t now_ms)
{
    if (voting->looking && now_ms >= voting->decide_ms) decide(voting);
    return voting->leader;
}

static bool has_quorum_for(const struct zkl_voting *voting, int64_t leader)
{
    struct zkl_ids votes;
    zkl_ids_clear(&votes);
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        if (voter->speaks && voter->said.vote.leader == leader &&
            voter->said.round >= voting->round) {
            zkl_ids_add(&votes, voter->id);
        }
    }
    return is_quorum(voting, &votes);
}

bool zkl_voting_outvoted(const struct zkl_voting *voting)
{
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        if (voter->id != voting->id && has_quorum_for(voting, voter->id)) return true;
        if (voting->empty && voter->speaks && voter->said.vote.zxid > 0) return true;
    }
    return false;
}

void zkl_voting_shun(struct zkl_voting *voting, int64_t id, int64_t now_ms)
{
    struct zkl_voter *candidate = zkl_voting_find(voting, id);
    if (candidate != NULL) candidate->shunned_until_ms = now_ms + SHUN_MS;
}

void zkl_voting_end_shunning(struct zkl_voting *voting)
{
    for (size_t i = 0; i < voting->voter_count; i++) voting->voters[i].shunned_until_ms = 0;
}

bool zkl_voting_take_split(struct zkl_voting *voting, int64_t now_ms)
{
    if (!voting->looking || now_ms < voting->shun_ms) return false;
    voting->shun_ms = ZKL_NEVER;
    if (voting->disputed == voting->vote.leader) return has_dissent(voting);
    note_dissent(voting, now_ms);
    return false;
}

bool zkl_voting_repeats(struct zkl_voting *voting, int64_t now_ms)
{
    if (!voting->looking || now_ms < voting->resend_ms) return false;
    voting->wait_ms *= 2;
    if (voting->wait_ms > RESEND_MAX_MS) voting->wait_ms = RESEND_MAX_MS;
    voting->resend_ms = now_ms + voting->wait_ms;
    return true;
}

int64_t zkl_voting_deadline(const struct zkl_voting *voting)
{
    if (!voting->looking) return ZKL_NEVER;
    return zkl_earlier(zkl_earlier(voting->decide_ms, voting->shun_ms), voting->resend_ms);
}
