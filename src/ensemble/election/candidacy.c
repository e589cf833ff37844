/* Whether a member votes, and whether it stands for election. */
#include "ensemble/election/election.h"

enum { FAILED_TERMS_MAX = 2 }; /* then the member stays out of one election */

bool zkl_candidacy_may_vote(const struct zkl_member *member)
{
    return !member->election->voting.outdated && !zkl_identity_is_foreign(member);
}

bool zkl_election_abstains(const struct zkl_member *member)
{
    return !zkl_candidacy_may_vote(member) || member->election->yields;
}

void zkl_candidacy_begin(struct zkl_member *member)
{
    member->election->yields = member->failed_terms >= FAILED_TERMS_MAX;
    if (member->election->yields) member->failed_terms = 0;
}

/* Whether the other voters are too few for a quorum, or have had their time. */
bool zkl_candidacy_resumes(const struct zkl_member *member)
{
    const struct zkl_election *election = member->election;
    struct zkl_ids others;
    zkl_ids_clear(&others);
    for (size_t i = 0; i < election->voting.voter_count; i++) {
        const struct zkl_voter *voter = &election->voting.voters[i];
        if (voter->id != member->options.id && !voter->away) zkl_ids_add(&others, voter->id);
    }
    return !zkl_member_is_quorum(member, &others) ||
           member->clock.now_ms - election->begun_ms >=
               zkl_member_ticks(member, member->options.init_limit);
}

