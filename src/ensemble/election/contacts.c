/* Connections between election ports. See election.h. */
#include "base/moment.h"
#include "ensemble/election/election.h"

enum {
    CALL_BACK_MS = 3000, /* who is poked again sooner would break off what it has just begun */
    RECALL_MS = 200      /* who answers and hangs up at once is not called without end */
};

/* Stays its trouble until it is heard, however often it takes a call. */
static const char hung_up[] = "hangs up; its log may say why";

static void forget_stranger(struct zkl_contact *contact)
{
    if (contact->line == NULL) zkl_contact_forget(contact);
}

/* --- calls ----------------------------------------------------------------------------------- */

static void dial(struct zkl_member *member, struct zkl_contact *contact, struct zkl_slice host,
                 uint16_t port)
{
    contact->calling = zkl_dial(member, ZKL_PORT_ELECTION, contact->id, host, port,
                                member->clock.now_ms + ZKL_CALL_MS);
}

static void dial_line(struct zkl_member *member, struct zkl_contact *contact)
{
    contact->by_hello = false;
    dial(member, contact, contact->line->host, contact->line->election_port);
}

/* Dials it, if there is neither a connection nor a reason to wait. */
static void zkl_contact_call(struct zkl_member *member, struct zkl_contact *contact)
{
    if (contact->channel != NULL || contact->calling || contact->line == NULL) return;
    if (member->clock.now_ms >= contact->call_ms) dial_line(member, contact);
}

/* There is no connection to it any more; `away`: nor can there be one. */
static void zkl_election_lose(struct zkl_member *member, struct zkl_contact *contact, bool away)
{
    struct zkl_voting *voting = &member->election->voting;
    zkl_voting_lose(voting, contact->id, away, member->clock.now_ms);
    if (voting->looking && !away && zkl_voting_find(voting, contact->id) != NULL) {
        zkl_contact_call(member, contact);
    }
}

/* A small one has poked us. While it is called at the address it has told, another poke changes
 * nothing: so there are never more than two calls to it at a time. */
static void call_back(struct zkl_member *member, struct zkl_contact *contact,
                      const struct zkl_hello *hello)
{
    if (contact->calling && contact->by_hello) return;
    if (hello->host.size > 0) {
        contact->by_hello = true;
        dial(member, contact, hello->host, hello->port);
    } else if (contact->line != NULL) {
        dial_line(member, contact);
    }
    if (!contact->calling) forget_stranger(contact);
}

void zkl_election_failed(struct zkl_member *member, int64_t id, const char *why)
{
    struct zkl_contact *contact = zkl_contact_find(member->election, id);
    if (contact == NULL) return;
    contact->calling = false;
    if (contact->line == NULL) {
        forget_stranger(contact);
    } else if (contact->by_hello) {
        dial_line(member, contact);
    } else if (contact->channel == NULL) {
        contact->trouble = why;
        zkl_election_lose(member, contact, true);
    }
}

/* --- connections ----------------------------------------------------------------------------- */

void zkl_contact_hang_up(struct zkl_member *member, struct zkl_contact *contact)
{
    zkl_contact_disconnect(contact);
    zkl_election_lose(member, contact, false);
}

/* A leader that hears nothing from its followers may still be able to send. Its vote would then reach
 * them on the old connections and win, and they would wait initLimit for its quorum port. A new
 * connection needs both directions. */
void zkl_election_reconnect(struct zkl_member *member)
{
    struct zkl_election *election = member->election;
    int64_t since_ms = member->clock.now_ms - member->options.tick_time_ms;
    for (size_t i = 0; i < election->contact_count; i++) {
        struct zkl_contact *contact = &election->contacts[i];
        if (contact->line == NULL || contact->channel == NULL) continue;
        if (contact->channel->heard_ms < since_ms) zkl_contact_hang_up(member, contact);
    }
}

static void establish(struct zkl_contact *contact, struct zkl_channel *channel)
{
    zkl_contact_disconnect(contact);
    contact->channel = channel;
    contact->poked = false;
    contact->notices = 0;
    if (contact->trouble != hung_up) contact->trouble = NULL;
    contact->waits = contact->spoken;
    channel->id = contact->id;
    channel->part = contact;
    if (contact->waits) zkl_channel_show(channel);
}

static bool say_hello(struct zkl_channel *channel)
{
    const struct zkl_member *member = channel->member;
    const struct zkl_member_address *own = zkl_member_own(member);
    struct zkl_writer writer = { NULL, 0, 0 };
    zkl_hello_write(&writer, own->id, own->host, own->election_port);
    if (!zkl_channel_reserve(channel, &writer)) return false;
    zkl_hello_write(&writer, own->id, own->host, own->election_port);
    zkl_channel_wrote(channel, &writer);
    return true;
}

static bool answered(struct zkl_channel *channel)
{
    struct zkl_member *member = channel->member;
    struct zkl_contact *contact = zkl_contact_find(member->election, channel->id);
    if (contact == NULL) return false;
    contact->calling = false;
    if (contact->trouble != hung_up) contact->trouble = NULL;
    if (contact->channel != NULL) return false; /* it has called us meanwhile */
    if (!say_hello(channel)) return false;
    if (zkl_channel_is_poke(channel)) {
        contact->poked = true;
        contact->call_ms = member->clock.now_ms + CALL_BACK_MS;
    } else {
        contact->call_ms = member->clock.now_ms + RECALL_MS;
        establish(contact, channel);
    }
    return true;
}

static void add_caller(struct zkl_channel *channel)
{
    struct zkl_election *election = channel->member->election;
    struct zkl_channel **place = &election->callers[election->next_caller];
    election->next_caller = (election->next_caller + 1) % ZKL_CALLERS_MAX;
    if (*place != NULL) {
        (*place)->part = NULL;
        zkl_channel_end(*place, ZKL_MEMBER_NONE, NULL);
    }
    *place = channel;
    channel->part = place;
}

static void remove_caller(struct zkl_channel *channel)
{
    struct zkl_channel **place = channel->part;
    if (place != NULL) *place = NULL;
    channel->part = NULL;
}

bool zkl_election_connected(struct zkl_channel *channel)
{
    if (channel->dialled) return answered(channel);
    add_caller(channel);
    return true;
}

void zkl_election_closed(struct zkl_channel *channel)
{
    struct zkl_contact *contact = channel->part;
    if (zkl_channel_is_caller(channel)) {
        remove_caller(channel);
    } else if (contact != NULL) {
        const struct zkl_voter *voter = zkl_voting_find(&channel->member->election->voting,
                                                        contact->id);
        if (voter != NULL && !voter->speaks) contact->trouble = hung_up;
        contact->channel = NULL;
        forget_stranger(contact);
        if (contact->id != ZKL_NO_SERVER) zkl_election_lose(channel->member, contact, false);
    }
}

void zkl_callers_tick(struct zkl_member *member)
{
    for (size_t i = 0; i < ZKL_CALLERS_MAX; i++) {
        struct zkl_channel *channel = member->election->callers[i];
        if (channel == NULL || member->clock.now_ms - channel->heard_ms < ZKL_CALL_MS) continue;
        remove_caller(channel);
        zkl_channel_end(channel, ZKL_MEMBER_NONE, NULL);
    }
}

int64_t zkl_callers_deadline(const struct zkl_election *election)
{
    int64_t deadline_ms = ZKL_NEVER;
    for (size_t i = 0; i < ZKL_CALLERS_MAX; i++) {
        const struct zkl_channel *channel = election->callers[i];
        if (channel == NULL) continue;
        deadline_ms = zkl_earlier(deadline_ms, channel->heard_ms + ZKL_CALL_MS);
    }
    return deadline_ms;
}

/* --- what comes ------------------------------------------------------------------------------ */

static struct zkl_contact *find_or_add(struct zkl_election *election, int64_t id)
{
    if (id == ZKL_ID_ANONYMOUS) id = --election->anonymous;
    struct zkl_contact *contact = zkl_contact_find(election, id);
    if (contact != NULL) return contact;
    return zkl_contacts_unlisted(election) < ZKL_STRANGERS_MAX ? zkl_contact_add(election, id)
                                                               : NULL;
}

static void greet(struct zkl_channel *channel, const struct zkl_hello *hello)
{
    struct zkl_member *member = channel->member;
    remove_caller(channel);
    if (hello->id == member->options.id) {
        member->election->twin = !member->election->settled;
        zkl_channel_end(channel, ZKL_MEMBER_REFUSED,
                        "it has the same myid as this server; give each server a unique myid");
        return;
    }
    struct zkl_contact *contact = find_or_add(member->election, hello->id);
    if (contact == NULL) {
        zkl_channel_end(channel, ZKL_MEMBER_REFUSED,
                        "it is not in the member list, and too many unlisted servers are already "
                        "connected");
    } else if (contact->id > member->options.id && contact->channel != NULL &&
               contact->channel->serial > channel->serial) {
        zkl_channel_end(channel, ZKL_MEMBER_NONE, NULL); /* the peer has replaced it already */
    } else if (contact->id > member->options.id) {
        establish(contact, channel);
    } else {
        zkl_contact_disconnect(contact);
        zkl_channel_end(channel, ZKL_MEMBER_NONE, NULL);
        call_back(member, contact, hello);
        zkl_election_lose(member, contact, false);
    }
}

size_t zkl_caller_take_hello(struct zkl_channel *channel, const uint8_t *bytes, size_t size)
{
    struct zkl_hello hello;
    size_t hello_size;
    if (zkl_hello_read(bytes, size, &hello, &hello_size) != ZKL_OK) {
        zkl_channel_end(channel, ZKL_MEMBER_REFUSED, "invalid handshake on the election port");
    } else if (hello_size > 0) {
        greet(channel, &hello);
    }
    return hello_size;
}

/* --- what goes ------------------------------------------------------------------------------- */

void zkl_contact_post(struct zkl_member *member, struct zkl_contact *contact,
                      const struct zkl_notice *notice)
{
    contact->last = *notice;
    contact->spoken = contact->waits = true;
    if (contact->channel != NULL) {
        zkl_channel_show(contact->channel);
    } else {
        zkl_contact_call(member, contact);
    }
}

static struct zkl_slice encode_extension(const struct zkl_member *member,
                                         const struct zkl_contact *contact,
                                         uint8_t bytes[ZKL_IDENTITY_SIZE + ZKL_HEALTH_SIZE])
{
    struct zkl_health health = {
        .asks = contact->is_asked,
        .has_mismatch = member->state == ZKL_LOOKING &&
                        member->election->abstention == ZKL_SUSPECT_DATA,
        .lacks_leader = member->leader_id == ZKL_NO_SERVER || member->lacks_quorum ||
                        member->election->suspicion.since_ms != ZKL_NEVER,
    };
    struct zkl_writer writer = { bytes, ZKL_IDENTITY_SIZE + ZKL_HEALTH_SIZE,
                                 zkl_identity_encode(member, bytes).size };
    zkl_grace_describe(member, &health);
    zkl_health_write(&writer, &health);
    return (struct zkl_slice) { bytes, writer.size };
}

void zkl_election_fill(struct zkl_channel *channel)
{
    struct zkl_contact *contact = channel->part;
    if (zkl_channel_is_poke(channel)) {
        zkl_channel_end(channel, ZKL_MEMBER_NONE, NULL); /* the hello is on its way */
        return;
    }
    if (zkl_channel_is_caller(channel) || contact == NULL || !contact->waits) return;
    struct zkl_slice config = zkl_lists_committed(channel->member)->text;
    struct zkl_writer writer = { NULL, 0, 0 };
    uint8_t bytes[ZKL_IDENTITY_SIZE + ZKL_HEALTH_SIZE];
    struct zkl_slice extension = encode_extension(channel->member, contact, bytes);
    zkl_notice_write_extended(&writer, &contact->last, config, extension);
    if (!zkl_channel_reserve(channel, &writer)) return;
    zkl_notice_write_extended(&writer, &contact->last, config, extension);
    zkl_channel_wrote(channel, &writer);
    contact->waits = contact->is_asked = false;
}
