/* The election port: who leads. What is decided how stands in voting.h, and how members reach each
 * other in election.h. */
#include "ensemble/election/election.h"

#include "base/memory.h"
#include "base/moment.h"
#include "ensemble/membership/config.h"
#include "ensemble/protocol/auth_packet.h"

/* --- new and free ---------------------------------------------------------------------------- */

bool zkl_election_new(struct zkl_member *member)
{
    const struct zkl_allocator *allocator = &member->allocator;
    struct zkl_election *election = zkl_allocate(allocator, sizeof *election);
    if (election == NULL) return false;
    *election = (struct zkl_election) {
        .voting = { .id = member->options.id, .leader = ZKL_NO_SERVER },
        .suspicion = { .since_ms = ZKL_NEVER, .abandoned = ZKL_NO_SERVER },
        .anonymous = ZKL_NO_SERVER,
    };
    member->election = election;
    election->contacts = zkl_allocate(allocator, ZKL_CONTACTS_MAX * sizeof(struct zkl_contact));
    election->voting.voters = zkl_allocate(allocator, ZKL_VOTERS_MAX * sizeof(struct zkl_voter));
    if (election->contacts == NULL || election->voting.voters == NULL) return false;
    member->lists.replaced = true; /* it has seen no list yet */
    zkl_election_relist(member);
    return true;
}

void zkl_election_free(struct zkl_member *member)
{
    struct zkl_election *election = member->election;
    const struct zkl_allocator *allocator = &member->allocator;
    for (size_t i = 0; i < election->contact_count; i++) {
        zkl_release(allocator, election->contacts[i].complaint, ZKL_COMPLAINT_SIZE);
    }
    zkl_release(allocator, election->contacts, ZKL_CONTACTS_MAX * sizeof(struct zkl_contact));
    zkl_release(allocator, election->voting.voters, ZKL_VOTERS_MAX * sizeof(struct zkl_voter));
    zkl_release(allocator, election, sizeof *election);
    member->election = NULL;
}

/* --- what we say ----------------------------------------------------------------------------- */

static struct zkl_notice current(const struct zkl_member *member)
{
    static const enum zkl_voter_state states[] = {
        [ZKL_LOOKING] = ZKL_VOTER_LOOKING,
        [ZKL_FOLLOWING] = ZKL_VOTER_FOLLOWING,
        [ZKL_LEADING] = ZKL_VOTER_LEADING,
        [ZKL_OBSERVING] = ZKL_VOTER_OBSERVING,
    };
    const struct zkl_voting *voting = &member->election->voting;
    return (struct zkl_notice) { states[member->state], voting->vote, voting->round };
}

void zkl_election_tell(struct zkl_member *member, struct zkl_contact *contact)
{
    struct zkl_notice notice = current(member);
    zkl_contact_post(member, contact, &notice);
}

static void tell_all(struct zkl_member *member)
{
    const struct zkl_election *election = member->election;
    for (size_t i = 0; i < election->voting.voter_count; i++) {
        int64_t id = election->voting.voters[i].id;
        if (id != member->options.id) zkl_election_tell(member, zkl_contact_find(election, id));
    }
}

static void propose(struct zkl_member *member)
{
    const struct zkl_vote *vote = &member->election->voting.vote;
    if (vote->leader >= 0 && vote->zxid != -1) {
        zkl_member_tell(member, ZKL_MEMBER_VOTE, vote->leader, vote->zxid, NULL);
    }
    tell_all(member);
}

/* A zxid of -1 is Apache ZooKeeper's sign for a vote that nobody counts or adopts. */
void zkl_election_begin(struct zkl_member *member)
{
    const struct zkl_held *held = &member->held;
    struct zkl_vote vote = { member->options.id, held->zxid, held->current_epoch };
    member->observer = zkl_member_observes(member);
    member->election->voting.outdated = zkl_lists_forbid_voting(member);
    zkl_candidacy_begin(member);
    member->election->voting.stands = !zkl_election_abstains(member) && held->zxid != -1;
    if (!zkl_candidacy_may_vote(member)) vote.zxid = -1;
    /* Learners that wait for us elect again. */
    if (zkl_election_abstains(member)) zkl_channels_dismiss_early(member);
    /* A server that only the proposed list makes a voter cannot lead, and supports any candidate:
     * all that it has acknowledged also needed a quorum of the active list. */
    if (!zkl_config_votes(member->config, member->options.id)) {
        vote = (struct zkl_vote) { ZKL_VOTE_NONE, ZKL_VOTE_NONE, ZKL_VOTE_NONE };
        member->election->voting.stands = true;
    }
    member->election->voting.empty = vote.zxid == 0 && vote.epoch == 0 &&
                                     !member->options.initialize;
    if (held->accepted_epoch > 0) member->election->voting.is_old = true;
    member->election->begun_ms = member->clock.now_ms;
    member->election->settled = false;
    zkl_voting_begin(&member->election->voting, vote, member->clock.now_ms);
    int64_t *abandoned = &member->election->suspicion.abandoned;
    zkl_voting_lose(&member->election->voting, *abandoned, true, member->clock.now_ms);
    *abandoned = ZKL_NO_SERVER;
    propose(member);
}

/* Earlier notices, sent and received, are about the previous leader. */
void zkl_election_skip(struct zkl_member *member, int64_t leader)
{
    struct zkl_election *election = member->election;
    struct zkl_voting *voting = &election->voting;
    member->observer = zkl_member_observes(member);
    election->abstention = ZKL_STANDS;
    voting->empty = false;
    voting->leader = leader;
    voting->vote = (struct zkl_vote) { leader, member->config->version,
                                       member->held.current_epoch };
    for (size_t i = 0; i < voting->voter_count; i++) voting->voters[i].speaks = false;
    for (size_t i = 0; i < election->contact_count; i++) {
        election->contacts[i].spoken = election->contacts[i].waits = false;
    }
}

void zkl_election_settled(struct zkl_member *member, int64_t epoch)
{
    member->election->voting.vote.epoch = epoch;
    member->election->settled = true;
    member->election->twin = false;
    member->election->resumptions = member->election->suspicion.misses = 0;
    zkl_voting_end_shunning(&member->election->voting);
}

/* --- what we hear ---------------------------------------------------------------------------- */

/* Who counts other votes than we do may elect another leader at the same time: a person has to
 * know. The text lives as long as the contact, which is for ever. */
static void check_list(struct zkl_member *member, struct zkl_contact *contact,
                       struct zkl_slice text)
{
    static const char other[] = "has another list of members: ";
    const struct zkl_slice own_text = zkl_lists_committed(member)->text;
    struct zkl_config_view theirs;
    if (contact->line == NULL || text.size == 0) return;
    contact->differs = false;
    if (member->options.reconfig_enabled && zkl_config_version(text) != member->config->version) {
        return; /* the older one is about to be replaced */
    }
    if (text.size == own_text.size && memcmp(text.base, own_text.base, text.size) == 0) return;
    if (zkl_config_same_voters(own_text, text, false)) return;
    int status = zkl_config_read(text, &theirs);
    contact->differs = true;
    char complaint[ZKL_COMPLAINT_SIZE];
    struct zkl_words words = { complaint, 0, sizeof complaint - 1 };
    zkl_words_put(&words, other);
    if (status == ZKL_OK) {
        zkl_config_say(&theirs.config, &words);
    } else {
        zkl_words_put(&words, "one that cannot be read");
    }
    complaint[words.size] = '\0';
    if (contact->complaint == NULL) {
        contact->complaint = zkl_allocate(&member->allocator, ZKL_COMPLAINT_SIZE);
        if (contact->complaint == NULL) return; /* it will say it again */
    } else if (strcmp(contact->complaint, complaint) == 0) {
        return;
    }
    memcpy(contact->complaint, complaint, words.size + 1);
    zkl_member_tell(member, ZKL_MEMBER_REFUSED, contact->id, 0, contact->complaint);
}

/* Without reconfigEnabled: ends the role or the vote that a peer's newer list has made wrong. */
static void note_list(struct zkl_member *member, struct zkl_slice text)
{
    bool was_outdated = zkl_lists_forbid_voting(member);
    zkl_lists_hear_committed(member, text);
    bool outdated = zkl_lists_forbid_voting(member);
    if (member->state == ZKL_LOOKING) {
        if (outdated != member->election->voting.outdated) zkl_election_begin(member);
    } else if (outdated && member->leader != NULL) {
        zkl_member_leave(member, "stopped leading: this server's member list is outdated");
    } else if (outdated && !was_outdated) {
        zkl_member_leave(member, "its member list may be outdated");
    }
}

/* A learner gets its lists from its leader. A leader commits a list before its learners do, so a newer
 * one is from a later leader. A first version changes no quorum, and ends no service. */
static void adopt_list(struct zkl_member *member, struct zkl_slice text)
{
    bool serves = member->leader != NULL && member->served;
    if (member->learner != NULL) return;
    if (serves && !zkl_is_reconfigured(zkl_config_version(text))) return;
    if (!zkl_lists_hear_committed(member, text)) return;
    zkl_election_relist(member);
    member->successor = ZKL_NO_SERVER;
    zkl_member_leave(member, "stopped leading: another server has a newer member list");
    if (member->state == ZKL_LOOKING) zkl_election_begin(member);
}

static void learn_list(struct zkl_member *member, const struct zkl_contact *contact,
                       struct zkl_slice text)
{
    /* A server of another ensemble may call by mistake. One that was added has a line for us. */
    if (contact->line == NULL && !zkl_config_has_server(text, member->options.id)) return;
    if (member->options.reconfig_enabled) {
        adopt_list(member, text);
    } else {
        note_list(member, text);
    }
}

/* Whether a LOOKING peer needs this server's notice. Replying to every reply would never end. */
static bool needs_answer(const struct zkl_member *member, struct zkl_contact *contact,
                         const struct zkl_notice *notice, int64_t list_version)
{
    const struct zkl_voting *voting = &member->election->voting;
    if (member->options.reconfig_enabled && list_version < member->config->version &&
        !contact->told_list) {
        contact->told_list = true;
        return true;
    }
    if (member->observer) return false; /* its vote does not count */
    if (member->state != ZKL_LOOKING) return true;
    if (zkl_voting_find(voting, contact->id) != NULL) return notice->round < voting->round;
    /* A server that counts our vote answers an earlier round, so we do not answer its later one. */
    bool observes = contact->line != NULL && contact->line->observer;
    return zkl_config_votes(member->config, member->options.id) &&
           (observes || notice->round <= voting->round);
}

/* Whether a notification of this learner's leader counts for suspicion.c. Connecting to a quorum port
 * can be slow, with TLS and SASL above all, so each failed attempt doubles the time for it. Following
 * the same leader again does not restart that time: its port may refuse every connection. */
static bool shows_life(const struct zkl_member *member, const struct zkl_contact *leader,
                       const struct zkl_notice *notice)
{
    const struct zkl_suspicion *suspicion = &member->election->suspicion;
    int64_t gather_ms = (int64_t)member->options.failover_delay_ms * (1 << suspicion->misses);
    if (member->served || notice->state != ZKL_VOTER_LEADING) return false;
    return !leader->health.lacks_leader ||
           member->clock.now_ms - gather_ms <= member->first_join_ms;
}

static void hear(struct zkl_member *member, struct zkl_contact *contact,
                 const struct zkl_notice *notice, struct zkl_slice config)
{
    struct zkl_voting *voting = &member->election->voting;
    int64_t id = contact->id, list_version = zkl_config_version(config);
    if (list_version > zkl_lists_committed(member)->version) learn_list(member, contact, config);
    if (contact->id != id) return; /* the new list has removed it */
    contact->trouble = NULL;
    check_list(member, contact, config);
    zkl_grace_hear(member, contact, notice);
    if (id == member->leader_id && shows_life(member, contact, notice))
        member->leader_alive_ms = member->clock.now_ms;
    if (contact->health.asks && member->state != ZKL_SETTLING) zkl_election_tell(member, contact);
    bool counts = !zkl_lists_supersede(member, config);
    if (!counts) {
        contact->trouble = "has an outdated member list";
        zkl_voting_lose(voting, contact->id, false, member->clock.now_ms);
    } else if (notice->vote.leader >= 0 && !zkl_config_votes(member->config, notice->vote.leader)) {
        contact->trouble = "votes for a server that is not a voter in this server's list";
    }
    /* A new connection begins with the peer's last notice, however old. zklua sends another within a
     * second; Apache ZooKeeper may not, but replies at once if it has a leader. */
    struct zkl_voter *voter = zkl_voting_find(voting, id);
    if (voter != NULL)
        voter->stale = contact->notices == 1 && contact->kind == ZKL_PEER_WITH_HEALTH;
    if (counts && zkl_voting_hear(voting, contact->id, notice, member->clock.now_ms)) {
        propose(member);
    } else if (member->state == ZKL_SETTLING) {
        return; /* what we say next is made of what the disk holds then */
    } else if (notice->state == ZKL_VOTER_LOOKING &&
               needs_answer(member, contact, notice, list_version)) {
        zkl_election_tell(member, contact);
    }
}

/* Ignores the peer's vote and list, but replies, so that it learns which server it has reached. */
static void ignore(struct zkl_member *member, struct zkl_contact *contact,
                   const struct zkl_notice *notice, const char *why)
{
    struct zkl_voting *voting = &member->election->voting;
    contact->trouble = why;
    zkl_voting_lose(voting, contact->id, false, member->clock.now_ms);
    struct zkl_voter *voter = zkl_voting_find(voting, contact->id);
    if (voter != NULL)
        voter->is_foreign = contact->channel->identity.heard.state == ZKL_IDENTITY_FOREIGN;
    if (member->state == ZKL_SETTLING || member->observer) return;
    bool is_news = member->state != ZKL_LOOKING || notice->round < voting->round;
    if (notice->state == ZKL_VOTER_LOOKING && is_news) zkl_election_tell(member, contact);
}

static void take_notice(struct zkl_channel *channel, const struct zkl_notice *notice,
                        struct zkl_slice config, struct zkl_slice whole)
{
    struct zkl_slice extension = zkl_notice_extension(whole, config);
    struct zkl_identity_verdict verdict = zkl_identity_hear_vote(channel, notice, extension);
    if (verdict.restarts) zkl_election_begin(channel->member);
    struct zkl_contact *contact = channel->part;
    if (contact == NULL) return;
    contact->notices++;
    contact->kind = zkl_health_read(extension, &contact->health) ? ZKL_PEER_WITH_HEALTH
                                                                 : ZKL_PEER_WITHOUT_HEALTH;
    if (verdict.objection != NULL) {
        ignore(channel->member, contact, notice, verdict.objection);
    } else {
        hear(channel->member, contact, notice, config);
    }
}

size_t zkl_election_take(struct zkl_channel *channel, const uint8_t *bytes, size_t size)
{
    struct zkl_notice notice;
    struct zkl_slice config;
    size_t notice_size;
    if (zkl_channel_is_caller(channel)) return zkl_caller_take_hello(channel, bytes, size);
    if (zkl_channel_is_poke(channel)) return size;
    if (zkl_notice_read(bytes, size, &notice, &config, &notice_size) != ZKL_OK) {
        bool is_auth = zkl_auth_packet_begins(bytes, size);
        zkl_channel_end(channel, ZKL_MEMBER_REFUSED,
                        is_auth ? ZKL_AUTH_UNEXPECTED : "invalid vote message");
    } else if (notice_size > 0) {
        take_notice(channel, &notice, config, (struct zkl_slice) { bytes, notice_size });
    }
    return notice_size;
}

/* --- time ------------------------------------------------------------------------------------ */

/* A connection that a broken network has left behind looks like any other. On a fresh one everybody
 * says again what it said last. */
static void renew_silent(struct zkl_member *member)
{
    struct zkl_election *election = member->election;
    int64_t now_ms = member->clock.now_ms;
    if (now_ms - election->begun_ms < ZKL_CALL_MS) return;
    for (size_t i = 0; i < election->voting.voter_count; i++) {
        struct zkl_contact *contact = zkl_contact_find(election, election->voting.voters[i].id);
        if (contact->channel == NULL) continue;
        if (now_ms - contact->channel->heard_ms >= ZKL_CALL_MS)
            zkl_contact_hang_up(member, contact);
    }
}

int64_t zkl_election_tick(struct zkl_member *member)
{
    struct zkl_voting *voting = &member->election->voting;
    zkl_callers_tick(member);
    if (member->state != ZKL_LOOKING) return ZKL_NO_SERVER;
    if (member->clock.now_ms >= zkl_candidacy_deadline(member)) zkl_election_begin(member);
    int64_t leader = zkl_voting_decide(voting, member->clock.now_ms);
    if (zkl_voting_take_split(voting, member->clock.now_ms)) {
        zkl_voting_shun(voting, voting->vote.leader, member->clock.now_ms);
        zkl_election_begin(member);
    }
    if (leader == ZKL_NO_SERVER) {
        leader = zkl_successor_resume(member, !zkl_election_abstains(member));
        if (leader != ZKL_NO_SERVER) zkl_election_skip(member, leader);
    }
    if (leader == ZKL_NO_SERVER && zkl_voting_repeats(voting, member->clock.now_ms)) {
        renew_silent(member);
        tell_all(member);
    }
    return leader;
}

bool zkl_election_outvoted(const struct zkl_member *member)
{
    return zkl_voting_outvoted(&member->election->voting);
}

int64_t zkl_election_wanted(const struct zkl_member *member, int64_t id)
{
    const struct zkl_voter *voter = zkl_voting_find(&member->election->voting, id);
    bool looks = voter != NULL && voter->speaks && voter->said.state == ZKL_VOTER_LOOKING;
    return looks ? voter->said.vote.epoch : 0;
}

int64_t zkl_election_leader_zxid(const struct zkl_member *member)
{
    return member->election->voting.vote.zxid;
}

bool zkl_election_sends_health(const struct zkl_member *member, int64_t id)
{
    const struct zkl_contact *contact = zkl_contact_find(member->election, id);
    return contact != NULL && contact->kind == ZKL_PEER_WITH_HEALTH;
}

int64_t zkl_election_deadline(const struct zkl_member *member)
{
    ZKL_ASSERT(!member->lists.replaced);
    return zkl_earlier(
        zkl_voting_deadline(&member->election->voting),
        zkl_earlier(zkl_candidacy_deadline(member), zkl_callers_deadline(member->election)));
}
