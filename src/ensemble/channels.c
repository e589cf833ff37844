/* Channels to other members: bytes in and out. Who they are for is known here only by their
 * port, and by the role that our member has. */
#include "base/memory.h"
#include "ensemble/channels.h"
#include "ensemble/election/role.h"
#include "ensemble/leader/role.h"
#include "ensemble/learner/relay.h"
#include "ensemble/learner/role.h"

/* --- the life of a channel --------------------------------------------------------------- */

void zkl_channel_free(struct zkl_channel *channel)
{
    zkl_list_remove(&channel->link);
    zkl_list_remove(&channel->changed);
    zkl_buffer_free(&channel->input);
    zkl_buffer_free(&channel->shown);
    zkl_buffer_free(&channel->output);
    zkl_release(&channel->member->allocator, channel, sizeof *channel);
}

/* Others may know sooner than we do that we lead. Apache's take a connection that is closed for the
 * end of our leadership, and elect again: so they wait here until the election is over. */
static bool wait_for_election(struct zkl_channel *channel)
{
    const struct zkl_member *member = channel->member;
    channel->early = channel->paused = true;
    /* The same when a reconfig is about to designate us. */
    if (member->successor == member->options.id) return true;
    if (member->learner != NULL) return member->served && zkl_lists_next(member) != NULL;
    return !zkl_election_abstains(member);
}

/* Those who connect and say nothing keep nobody out who has something to say. */
static void limit_newcomers(struct zkl_member *member)
{
    struct zkl_channel *oldest = NULL;
    size_t count = 0;
    for (struct zkl_list *link = member->channels.previous; link != &member->channels;
         link = link->previous) {
        struct zkl_channel *channel = ZKL_LIST_ELEMENT(link, struct zkl_channel, link);
        if (channel->port != ZKL_PORT_QUORUM || channel->id != ZKL_NO_SERVER || channel->ending)
            continue;
        oldest = channel;
        count++;
    }
    if (count > ZKL_NEWCOMERS_MAX) zkl_channel_end(oldest, ZKL_MEMBER_NONE, NULL);
}

/* Whether the peer is this server's learner. An observer master also has a channel to its leader. */
static bool is_from_learner(const struct zkl_channel *channel)
{
    return channel->member->leader != NULL || channel->to_relay;
}

static bool connected(struct zkl_channel *channel)
{
    struct zkl_member *member = channel->member;
    if (channel->port == ZKL_PORT_ELECTION) return zkl_election_connected(channel);
    if (channel->dialled) return member->learner != NULL && zkl_learner_connected(channel);
    return is_from_learner(channel) ? zkl_leader_connected(channel) : wait_for_election(channel);
}

void zkl_channels_elected(struct zkl_member *member)
{
    for (struct zkl_list *link = member->channels.next; link != &member->channels;
         link = link->next) {
        struct zkl_channel *channel = ZKL_LIST_ELEMENT(link, struct zkl_channel, link);
        if (!channel->early || channel->ending) continue;
        channel->early = false;
        channel->heard_ms = member->clock.now_ms;
        if (member->leader != NULL && zkl_leader_connected(channel)) {
            zkl_channel_resume(channel);
        } else {
            zkl_channel_dismiss(channel);
        }
    }
}

void zkl_channel_dial_failed(struct zkl_member *member, enum zkl_port port, int64_t id,
                             const char *why)
{
    if (port == ZKL_PORT_ELECTION) {
        zkl_election_failed(member, id, why);
    } else if (member->learner != NULL) {
        zkl_learner_failed(member, why);
    }
}

struct zkl_channel *zkl_channel_open(struct zkl_member *member, enum zkl_port port, int64_t id,
                                     bool dialled)
{
    struct zkl_channel *channel = zkl_allocate(&member->allocator, sizeof *channel);
    if (channel == NULL) {
        /* The election and the learner retry only after a failure has been reported to them. */
        if (dialled) zkl_channel_dial_failed(member, port, id, "out of memory");
        return NULL;
    }
    *channel = (struct zkl_channel) {
        .member = member,
        .port = port,
        .id = id,
        .dialled = dialled,
        .reads = true,
        .serial = ++member->channel_count,
        .heard_ms = member->clock.now_ms,
    };
    channel->to_relay = port == ZKL_PORT_OBSERVER;
    if (channel->to_relay) channel->port = ZKL_PORT_QUORUM;
    zkl_list_init(&channel->changed);
    zkl_buffer_init(&channel->input, &member->allocator);
    zkl_buffer_init(&channel->shown, &member->allocator);
    zkl_buffer_init(&channel->output, &member->allocator);
    zkl_list_push(&member->channels, &channel->link);
    if (connected(channel)) return channel;
    zkl_channel_free(channel);
    return NULL;
}

struct zkl_channel *zkl_member_accept(struct zkl_member *member, enum zkl_port port,
                                      struct zkl_clock clock)
{
    member->clock = clock;
    if (port == ZKL_PORT_OBSERVER && member->relay == NULL) return NULL;
    struct zkl_channel *channel = zkl_channel_open(member, port, ZKL_NO_SERVER, false);
    if (port != ZKL_PORT_ELECTION) limit_newcomers(member);
    return channel;
}

void zkl_channel_deliver_close(struct zkl_channel *channel)
{
    const struct zkl_member *member = channel->member;
    if (channel->port == ZKL_PORT_ELECTION) {
        zkl_election_closed(channel);
    } else if (channel->left || channel->early) {
        /* no role has heard of it, or does any more */
    } else if (is_from_learner(channel)) {
        zkl_leader_closed(channel);
    } else if (member->learner != NULL) {
        zkl_learner_closed(channel);
    }
}

void zkl_channels_free(struct zkl_member *member)
{
    while (!zkl_list_empty(&member->channels)) {
        zkl_channel_free(ZKL_LIST_ELEMENT(member->channels.next, struct zkl_channel, link));
    }
}

void zkl_channel_set_user(struct zkl_channel *channel, void *user)
{
    channel->user = user;
}

void *zkl_channel_user(const struct zkl_channel *channel)
{
    return channel->user;
}

/* --- what the driver is to do ------------------------------------------------------------- */

struct zkl_channel *zkl_member_next_channel(struct zkl_member *member)
{
    if (zkl_list_empty(&member->changed)) return NULL;
    struct zkl_channel *channel =
        ZKL_LIST_ELEMENT(member->changed.next, struct zkl_channel, changed);
    zkl_list_remove(&channel->changed);
    return channel;
}

bool zkl_channel_ends(const struct zkl_channel *channel)
{
    return channel->ending;
}

const char *zkl_channel_turned_away(const struct zkl_channel *channel)
{
    return channel->turned_away;
}

/* --- bytes in ------------------------------------------------------------------------------ */

static void update_reads(struct zkl_channel *channel)
{
    bool reads = !channel->yields &&
                 (!channel->paused || zkl_buffer_size(&channel->input) < ZKL_CHANNEL_INPUT_STOP);
    if (reads == channel->reads) return;
    channel->reads = reads;
    zkl_channel_show(channel);
}

bool zkl_channel_reads(const struct zkl_channel *channel)
{
    return channel->reads;
}

static size_t take(struct zkl_channel *channel, const uint8_t *bytes, size_t size)
{
    const struct zkl_member *member = channel->member;
    if (channel->port == ZKL_PORT_ELECTION) return zkl_election_take(channel, bytes, size);
    if (channel->to_relay) return zkl_relay_take(channel, bytes, size);
    if (member->leader != NULL) return zkl_leader_take(channel, bytes, size, NULL);
    return member->learner != NULL ? zkl_learner_take(channel, bytes, size) : 0;
}

static bool takes(const struct zkl_channel *channel)
{
    if (channel->port == ZKL_PORT_QUORUM && channel->member->ending.due) return false;
    return !channel->ending && !channel->left && !channel->paused && !channel->yields;
}

static bool is_from_leader(const struct zkl_channel *channel)
{
    return channel->port == ZKL_PORT_QUORUM && !is_from_learner(channel);
}

/* While clients are served, each member has a budget of its own in each turn of the loop. */
static bool must_yield(struct zkl_channel *channel)
{
    enum { CHANNEL_US = 5000 };
    struct zkl_server *server = channel->member->server;
    return zkl_budget_is_spent(zkl_server_work(server), &channel->budget, CHANNEL_US) ||
           (is_from_leader(channel) && zkl_server_is_backlogged(server));
}

/* Returns the size of the messages that were taken. */
static size_t take_all(struct zkl_channel *channel, const uint8_t *bytes, size_t size)
{
    struct zkl_member *member = channel->member;
    bool has_budget = channel->port == ZKL_PORT_QUORUM && member->served &&
                      !zkl_member_busy(member);
    struct zkl_work *work = zkl_server_work(member->server);
    size_t done = 0, taken = 1;
    if (has_budget) zkl_budget_begin(work, &channel->budget);
    while (done < size && taken > 0 && takes(channel)) {
        if (has_budget && must_yield(channel)) {
            member->has_input = channel->yields = true;
            break;
        }
        taken = take(channel, bytes + done, size - done);
        done += taken;
        if (has_budget) zkl_work_step(work, taken);
    }
    if (has_budget) zkl_budget_end(work, &channel->budget);
    return done;
}

static void go_on(struct zkl_channel *channel)
{
    struct zkl_buffer *input = &channel->input;
    size_t size = zkl_buffer_size(input);
    if (size > 0) zkl_buffer_consume(input, take_all(channel, zkl_buffer_start(input), size));
    update_reads(channel);
}

void zkl_channel_deliver(struct zkl_channel *channel, const uint8_t *bytes, size_t size)
{
    if (zkl_buffer_size(&channel->input) == 0) {
        size_t taken = take_all(channel, bytes, size);
        bytes += taken;
        size -= taken;
    }
    if (channel->ending || channel->left) return;
    if (size > 0 && !zkl_buffer_append(&channel->input, bytes, size)) {
        zkl_channel_end(channel, ZKL_MEMBER_LOST, "out of memory");
        return;
    }
    go_on(channel);
}

void zkl_channel_resume(struct zkl_channel *channel)
{
    if (!channel->paused) return;
    channel->paused = false;
    go_on(channel);
}

void zkl_channels_continue(struct zkl_member *member)
{
    member->has_input = false;
    for (struct zkl_list *link = member->channels.next; link != &member->channels;
         link = link->next) {
        struct zkl_channel *channel = ZKL_LIST_ELEMENT(link, struct zkl_channel, link);
        if (!channel->yields) continue;
        channel->yields = false;
        if (channel->ending) continue;
        /* The peer is not silent: this member has not read on. */
        channel->heard_ms = member->clock.now_ms;
        if (is_from_leader(channel)) member->leader_alive_ms = member->clock.now_ms;
        go_on(channel);
    }
}

/* --- bytes out ------------------------------------------------------------------------------ */

static void fill(struct zkl_channel *channel)
{
    if (channel->port == ZKL_PORT_ELECTION) {
        zkl_election_fill(channel);
    } else if (is_from_learner(channel) && !channel->left) {
        zkl_leader_fill(channel);
    }
}

/* What is shown keeps its address: what comes meanwhile is put behind, into the other buffer. */
struct zkl_slice zkl_channel_output(struct zkl_channel *channel)
{
    if (channel->ending) return (struct zkl_slice) { NULL, 0 };
    if (zkl_buffer_size(&channel->shown) == 0) {
        if (zkl_buffer_size(&channel->output) == 0 && !channel->member->is_interrupted)
            fill(channel);
        struct zkl_buffer written = channel->shown;
        channel->shown = channel->output;
        channel->output = written;
    }
    size_t size = zkl_buffer_size(&channel->shown);
    return (struct zkl_slice) { size > 0 ? zkl_buffer_start(&channel->shown) : NULL, size };
}

void zkl_channel_sent(struct zkl_channel *channel, size_t size, struct zkl_clock clock)
{
    if (!channel->member->is_interrupted) channel->member->clock = clock;
    channel->sent += size;
    zkl_buffer_consume(&channel->shown, size);
    zkl_channel_show(channel); /* there may be more */
}
