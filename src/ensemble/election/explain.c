/* Why an election has no result yet, for the server log and the four-letter commands. */
#include "ensemble/election/election.h"
#include "ensemble/state/reasons.h"
#include "wire/codec.h"

static void say_name(const struct zkl_member *member, const struct zkl_contact *contact,
                     struct zkl_words *words)
{
    struct zkl_slice host = contact->line->host;
    size_t alike = 0;
    for (size_t i = 0; i < member->config->count; i++) {
        struct zkl_slice other = member->config->servers[i].host;
        alike += other.size == host.size && memcmp(other.base, host.base, host.size) == 0;
    }
    zkl_words_slice(words, host);
    if (alike == 1) return;
    zkl_words_put(words, ":");
    zkl_words_number(words, contact->line->election_port);
}

static void say_reason(const char *separator, const char *reason, bool for_log,
                       struct zkl_words *words)
{
    zkl_words_put(words, separator);
    if (for_log) {
        zkl_reason_put_for_log(words, reason);
    } else {
        zkl_words_put(words, reason);
    }
}

/* What is wrong although they answer. */
static void say_objections(const struct zkl_member *member, bool for_log, struct zkl_words *words)
{
    const struct zkl_election *election = member->election;
    for (size_t i = 0; i < election->contact_count; i++) {
        const struct zkl_contact *contact = &election->contacts[i];
        if (!contact->differs || contact->complaint == NULL) continue;
        zkl_words_put(words, "; ");
        say_name(member, contact, words);
        say_reason(for_log ? ": " : " ", contact->complaint, for_log, words);
    }
    if (election->twin) zkl_words_put(words, "; another server has the same myid as this one");
    if (member->refused == ZKL_NO_SERVER) return;
    zkl_words_put(words, "; ");
    zkl_member_say_refusal(member, for_log, words);
}

static void say_abstentions(const struct zkl_member *member, struct zkl_words *words)
{
    static const char why[] = " does not stand for election because of a digest mismatch";
    const struct zkl_election *election = member->election;
    size_t count = election->abstention == ZKL_SUSPECT_DATA;
    if (count > 0) {
        zkl_words_put(words, "; this server");
        zkl_words_put(words, why);
    }
    for (size_t i = 0; i < election->voting.voter_count; i++) {
        const struct zkl_voter *voter = &election->voting.voters[i];
        const struct zkl_contact *contact = zkl_contact_find(election, voter->id);
        if (!voter->speaks || !contact->health.has_mismatch) continue;
        zkl_words_put(words, "; ");
        say_name(member, contact, words);
        zkl_words_put(words, why);
        count++;
    }
    if (count == 0) return;
    char zxid[ZKL_HEX_SIZE_MAX];
    size_t size = zkl_format_hex(zxid, (uint64_t)member->held.zxid);
    zkl_words_put(words, "; this server has zxid ");
    zkl_words_slice(words, (struct zkl_slice) { (const uint8_t *)zxid, size });
    zkl_words_put(words,
                  "; start a server whose data is intact and current; to accept data that "
                  "may lack acknowledged writes, restart the server with the highest zxid with "
                  "digest.enabled=false");
}

static void say_barred(const struct zkl_member *member, struct zkl_words *words)
{
    const struct zkl_election *election = member->election;
    for (size_t i = 0; i < election->voting.voter_count; i++) {
        const struct zkl_voter *voter = &election->voting.voters[i];
        if (voter->id == member->options.id || !voter->speaks) continue;
        if (member->clock.now_ms >= voter->barred_until_ms) continue;
        zkl_words_put(words, "; ");
        say_name(member, zkl_contact_find(election, voter->id), words);
        zkl_words_put(words, " is not elected until syncLimit has passed after an early failover, "
                             "because it would expire sessions too soon");
    }
}

/* The file `initialize` does not help where a leader is known. */
static void say_wait(const struct zkl_voting *voting, struct zkl_words *words)
{
    zkl_words_put(words, "; this server has no data and does not vote, because a missing voter may "
                         "have the only copy of acknowledged writes; start the missing voters");
    for (size_t i = 0; i < voting->voter_count; i++) {
        const struct zkl_voter *voter = &voting->voters[i];
        if (voter->speaks && voter->said.state != ZKL_VOTER_LOOKING) return;
    }
    zkl_words_put(words, "; if one is lost for good, accept that loss: create the file initialize "
                         "in this server's dataDir, and restart it");
}

static const char *trouble_of(const struct zkl_contact *contact)
{
    if (contact->trouble != NULL) return contact->trouble;
    if (contact->channel != NULL) return "says nothing";
    return contact->poked ? "does not call back" : "is being called";
}

size_t zkl_election_why(const struct zkl_member *member, bool for_log, char *text, size_t capacity)
{
    const struct zkl_election *election = member->election;
    struct zkl_words words = { text, 0, capacity };
    size_t answers = 0, silent = 0;
    for (size_t i = 0; i < election->voting.voter_count; i++) {
        const struct zkl_voter *voter = &election->voting.voters[i];
        answers += voter->speaks || voter->id == member->options.id;
    }
    zkl_words_number(&words, (int64_t)answers);
    zkl_words_put(&words, " of ");
    zkl_words_number(&words, (int64_t)election->voting.voter_count);
    zkl_words_put(&words, for_log ? " servers reachable" : answers == 1 ? " answers" : " answer");
    for (size_t i = 0; i < election->voting.voter_count; i++) {
        const struct zkl_voter *voter = &election->voting.voters[i];
        if (voter->speaks || voter->id == member->options.id) continue;
        const struct zkl_contact *contact = zkl_contact_find(election, voter->id);
        zkl_words_put(&words, for_log ? "; " : silent++ == 0 ? ": " : ", ");
        say_name(member, contact, &words);
        say_reason(for_log ? ": " : " ", trouble_of(contact), for_log, &words);
    }
    bool never_votes = member->held.zxid == -1 && !member->observer; /* db.autocreate=false */
    bool waits = zkl_voting_waits(&election->voting) ||
                 (never_votes && election->voting.is_old && answers < election->voting.voter_count);
    if (election->abstention == ZKL_FAILED_TERMS) {
        say_reason("; ", "this server won twice without serving, and lets the others elect",
                   for_log, &words);
    } else if (never_votes && !waits) {
        say_reason("; ", "the disk here is empty, so that the others have to elect", for_log,
                   &words);
    }
    say_abstentions(member, &words);
    say_barred(member, &words);
    say_objections(member, for_log, &words);
    if (waits) say_wait(&election->voting, &words);
    return words.size;
}
