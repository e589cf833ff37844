/* Whether a member votes, and whether it stands for election.
 *
 * A member with a slow disk does not stand in the first second of an election. The disk is slow if a
 * write took longer than failoverDelay in the last minute, or if a snapshot or the watermark has been
 * pending for 3 s. After a member has won twice without serving, it does not stand for initLimit
 * ticks, unless the others have no quorum without it. It still votes, but only for a log that is at
 * least as long as its own. */
#include "ensemble/election/election.h"

enum {
    FAILED_TERMS_MAX = 2,    /* then the member stays out of one election */
    SLOW_DISK_WAIT_MS = 1000 /* then a slow leader is better than none */
};

bool zkl_candidacy_may_vote(const struct zkl_member *member)
{
    return !member->election->voting.outdated && !zkl_identity_is_foreign(member);
}

bool zkl_election_abstains(const struct zkl_member *member)
{
    return !zkl_candidacy_may_vote(member) || member->election->abstention != ZKL_STANDS;
}

void zkl_candidacy_begin(struct zkl_member *member)
{
    struct zkl_election *election = member->election;
    int64_t now_ms = member->clock.now_ms;
    if (!election->voting.looking) election->looking_ms = now_ms;
    if (zkl_member_data_is_suspect(member)) {
        election->abstention = ZKL_SUSPECT_DATA;
    } else if (member->failed_terms >= FAILED_TERMS_MAX) {
        election->abstention = ZKL_FAILED_TERMS;
        member->failed_terms = 0;
    } else if (zkl_member_disk_is_slow(member) &&
               now_ms < election->looking_ms + SLOW_DISK_WAIT_MS) {
        election->abstention = ZKL_SLOW_DISK;
    } else {
        election->abstention = ZKL_STANDS;
    }
}

static bool have_others_a_quorum(const struct zkl_member *member)
{
    const struct zkl_voting *voting = &member->election->voting;
    struct zkl_ids others;
    zkl_ids_clear(&others);
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        if (voter->id != member->options.id && !voter->away) zkl_ids_add(&others, voter->id);
    }
    return zkl_member_is_quorum(member, &others);
}

int64_t zkl_candidacy_deadline(const struct zkl_member *member)
{
    const struct zkl_election *election = member->election;
    if (!election->voting.looking) return ZKL_NEVER;
    if (election->abstention == ZKL_SLOW_DISK) return election->looking_ms + SLOW_DISK_WAIT_MS;
    if (election->abstention != ZKL_FAILED_TERMS) return ZKL_NEVER;
    if (!have_others_a_quorum(member)) return member->clock.now_ms;
    return election->begun_ms + zkl_member_ticks(member, member->options.init_limit);
}
