/* What a leader tells its learners: transactions out of the history, made into frames when a socket
 * takes them, or the whole tree.
 *
 * Between NEWLEADER and UPTODATE nothing is sent but pings. Apache's followers up to 3.8.1 fall over
 * a COMMIT there whose PROPOSAL came before (ZOOKEEPER-4394), and nothing is lost: the cursors stay. */
#include "ensemble/leader/leader.h"
#include "wire/writer.h"

enum {
    TREE_PART_SIZE = 256 * 1024,
    TREE_AHEAD_MAX = 8 * 1024 * 1024 /* of the slowest that gets it: then the others wait, too */
};

/* --- out of the history ----------------------------------------------------------------------- */

/* A step in the life of a transaction, to one learner. */
static bool tell(struct zkl_following *following, enum zkl_packet_type type, int64_t zxid,
                 struct zkl_slice payload)
{
    static const char *const steps[] = {
        [ZKL_PACKET_PROPOSAL] = "PROPOSAL",
        [ZKL_PACKET_COMMIT] = "COMMIT",
        [ZKL_PACKET_INFORM] = "INFORM",
    };
    if (!zkl_channel_say(following->channel, type, zxid, payload)) return false;
    zkl_member_way(following->channel->member, steps[type], following->channel->id, zxid);
    return true;
}

/* The commit of a reconfig: the id of the next leader and, for an observer, the transaction. */
static bool activate(struct zkl_following *following, int64_t zxid, struct zkl_slice payload)
{
    struct zkl_channel *channel = following->channel;
    struct zkl_writer writer = { .size = ZKL_PACKET_SIZE + sizeof(int64_t) + payload.size };
    if (!zkl_channel_reserve(channel, &writer)) return false;
    zkl_write_i32(&writer, following->observer ? ZKL_PACKET_INFORM_AND_ACTIVATE
                                               : ZKL_PACKET_COMMIT_AND_ACTIVATE);
    zkl_write_i64(&writer, zxid);
    zkl_write_i32(&writer, (int32_t)(sizeof(int64_t) + payload.size));
    zkl_write_i64(&writer, zkl_leader_designated(channel->member, zxid));
    if (payload.size > 0) zkl_write_raw(&writer, payload.base, payload.size);
    zkl_write_i32(&writer, -1); /* no identities */
    zkl_channel_wrote(channel, &writer);
    zkl_member_way(channel->member, following->observer ? "INFORM" : "COMMIT", channel->id, zxid);
    following->reconfig = 0;
    return true;
}

/* The transaction behind `after`, which there is. */
static bool find_next(struct zkl_following *following, int64_t after, struct zkl_logged *next)
{
    if (zkl_server_history(following->channel->member->server, after, next)) return true;
    zkl_channel_end(following->channel, ZKL_MEMBER_LOST,
                    "it lags behind the transactions that the leader "
                    "retains for followers and observers");
    return false;
}

static bool has_room(const struct zkl_following *following)
{
    return zkl_buffer_size(&following->channel->output) < ZKL_FILL_SIZE;
}

/* Whether it holds all that it was sent. With the list of members, which ours compare. */
static void ask(struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    if (!zkl_channel_say(following->channel, ZKL_PACKET_NEW_LEADER,
                         zkl_epoch_start(member->master->epoch), zkl_leader_list_for(following))) {
        return;
    }
    zkl_following_enter(following, ZKL_ASKED);
}

/* All that is committed, in pairs, as observers take it here, too; then NEWLEADER. */
static void catch_up(struct zkl_following *following)
{
    const struct zkl_leader *leader = following->channel->member->master;
    struct zkl_logged next;
    while (following->committed < leader->committed && has_room(following)) {
        if (!find_next(following, following->committed, &next) ||
            !tell(following, ZKL_PACKET_PROPOSAL, next.zxid, next.payload) ||
            !tell(following, ZKL_PACKET_COMMIT, next.zxid, ZKL_NO_DATA)) {
            return;
        }
        following->proposed = following->committed = next.zxid;
    }
    following->since_ms = following->channel->member->clock.now_ms; /* the socket takes it */
    if (following->committed >= leader->committed) ask(following);
}

static void send_answer(struct zkl_following *following, const struct zkl_answer *answer)
{
    uint8_t data[9];
    if (answer->session_id == 0) {
        zkl_channel_say(following->channel, ZKL_PACKET_SYNC, 0, ZKL_NO_DATA);
        return;
    }
    zkl_store_i64(data, answer->session_id);
    data[8] = answer->valid;
    zkl_channel_say(following->channel, ZKL_PACKET_REVALIDATE, -1,
                    (struct zkl_slice) { data, sizeof data });
}

/* The commit of a transaction that was proposed after a request confirms it as well as its round does.
 * So an answer never holds up a commit. */
static bool is_confirmed(const struct zkl_leader *leader, const struct zkl_answer *answer)
{
    return answer->round <= leader->confirmed_round || answer->zxid < leader->committed;
}

/* What is due behind the last transaction that was told, and so before the next: Apache's learners
 * take what comes back for the answer to their oldest request, and wait for ever for one that was
 * overtaken. */
static void reply(struct zkl_following *following)
{
    struct zkl_buffer *answers = &following->answers;
    struct zkl_answer answer;
    while (zkl_buffer_size(answers) > 0 && has_room(following)) {
        memcpy(&answer, zkl_buffer_start(answers), sizeof answer);
        if (answer.zxid > following->committed) return;
        if (!is_confirmed(following->channel->member->master, &answer)) return;
        send_answer(following, &answer);
        zkl_buffer_consume(answers, sizeof answer);
    }
}

static void inform(struct zkl_following *following)
{
    int64_t last = zkl_following_commit_limit(following);
    struct zkl_logged next;
    reply(following);
    while (following->committed < last && has_room(following)) {
        if (!find_next(following, following->committed, &next)) return;
        bool told = zkl_payload_is(next.payload, ZKL_OP_RECONFIG)
                        ? activate(following, next.zxid, next.payload)
                        : tell(following, ZKL_PACKET_INFORM, next.zxid, next.payload);
        if (!told) return;
        following->proposed = following->committed = next.zxid;
        reply(following);
    }
}

static void commit(struct zkl_following *following)
{
    const struct zkl_leader *leader = following->channel->member->master;
    int64_t start = zkl_epoch_start(leader->epoch), last = zkl_following_commit_limit(following);
    if (last > following->proposed) last = following->proposed;
    reply(following);
    while (following->committed < last && has_room(following)) {
        /* Zxids of an epoch have no gap; the one before the first is of another. */
        int64_t zxid = (following->committed > start ? following->committed : start) + 1;
        bool told = zxid == following->reconfig
                        ? activate(following, zxid, ZKL_NO_DATA)
                        : tell(following, ZKL_PACKET_COMMIT, zxid, ZKL_NO_DATA);
        if (!told) return;
        following->committed = zxid;
        reply(following);
    }
}

static void propose(struct zkl_following *following)
{
    const struct zkl_leader *leader = following->channel->member->master;
    struct zkl_logged next;
    while (following->proposed < leader->logged && following->reconfig == 0 &&
           has_room(following)) {
        if (!find_next(following, following->proposed, &next) ||
            !tell(following, ZKL_PACKET_PROPOSAL, next.zxid, next.payload)) {
            return;
        }
        following->proposed = next.zxid;
        if (zkl_payload_is(next.payload, ZKL_OP_RECONFIG)) following->reconfig = next.zxid;
    }
}

void zkl_leader_fill(struct zkl_channel *channel)
{
    struct zkl_following *following = channel->part;
    channel->member->master->announced = false;
    if (following->stage == ZKL_CATCHES_UP) catch_up(following);
    if (following->stage != ZKL_LIVE) return;
    if (following->observer) {
        inform(following);
    } else {
        commit(following); /* first: somebody waits for it */
        propose(following);
    }
    zkl_learner_pings_answer(following);
}

/* --- what it begins with ---------------------------------------------------------------------- */

/* Whether who ends with `zxid` has our history so far. The start of an epoch says so only where we
 * know that epoch: another leader of it may have begun with what nobody else had. */
static bool is_known(const struct zkl_member *member, int64_t zxid)
{
    struct zkl_logged next;
    if (zxid == member->master->logged) return true;
    if (zxid < zkl_server_last_mismatch(member->server)) return false;
    if (!zkl_server_history(member->server, zxid, &next)) return false;
    return (zxid & UINT32_MAX) != 0 || next.zxid >> 32 == zxid >> 32;
}

void zkl_following_sample_syncs(const struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    int64_t count = 0;
    for (struct zkl_following *other = NULL; (other = zkl_next_of(member->master, other));) {
        bool is_syncing = other->stage >= ZKL_GETS_TREE && other->stage <= ZKL_ASKED;
        if (is_syncing && other->by_snapshot == following->by_snapshot) count++;
    }
    zkl_quorum_sample(member->server,
                      following->by_snapshot ? ZKL_SNAPS_IN_FLIGHT : ZKL_DIFFS_IN_FLIGHT, count,
                      member->clock.now_ms);
}

static void go_on_from(struct zkl_following *following, enum zkl_packet_type type, int64_t zxid)
{
    struct zkl_channel *channel = following->channel;
    bool cut = type == ZKL_PACKET_TRUNC;
    int64_t end = cut ? zxid : channel->member->master->committed;
    following->proposed = following->committed = zxid;
    zkl_following_enter(following, ZKL_CATCHES_UP);
    zkl_quorum_count(channel->member->server, ZKL_COUNT_DIFFS);
    zkl_following_sample_syncs(following);
    zkl_channel_say(following->channel, type, end, ZKL_NO_DATA);
    zkl_member_tell(channel->member, ZKL_MEMBER_SYNC, channel->id, end, cut ? "TRUNC" : "DIFF");
}

/* What ends in the epoch before ours, and was not committed, is cut. One from further back, or of
 * another leader's epoch, may lack what lies before, and gets the tree. So does whoever has nothing:
 * zxid 0 does not say which tree it stands for. */
void zkl_leader_sync(struct zkl_following *following)
{
    const struct zkl_member *member = following->channel->member;
    int64_t zxid = following->zxid, before = member->master->before;
    if (zxid > 0 && is_known(member, zxid)) {
        go_on_from(following, ZKL_PACKET_DIFF, zxid);
    } else if (zxid > before && zxid >> 32 == before >> 32 && (before & UINT32_MAX) != 0 &&
               is_known(member, before)) {
        go_on_from(following, ZKL_PACKET_TRUNC, before);
    } else {
        zkl_following_enter(following, ZKL_WITHOUT_TREE);
    }
}

/* --- the tree --------------------------------------------------------------------------------- */

static bool is_awaited(const struct zkl_leader *leader)
{
    struct zkl_following *following = zkl_next_of(leader, NULL);
    while (following != NULL && following->stage != ZKL_WITHOUT_TREE) {
        following = zkl_next_of(leader, following);
    }
    return following != NULL;
}

void zkl_leader_keep_history(struct zkl_member *member)
{
    const struct zkl_leader *leader = member->master;
    int64_t wanted = INT64_MAX, start = zkl_server_history_start(member->server);
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        bool is_sent_history = following->stage >= ZKL_GETS_TREE && following->proposed >= start;
        if (is_sent_history && following->proposed < wanted) wanted = following->proposed;
    }
    zkl_server_history_keep(member->server, wanted);
}

/* One at a time, to all who wait when it begins. A snapshot for the disk may be on: then later. */
static void begin_tree(struct zkl_member *member)
{
    struct zkl_leader *leader = member->master;
    int64_t zxid, name = zkl_epoch_start(leader->epoch);
    if (!is_awaited(leader) || zkl_server_send_begin(member->server, &zxid) != ZKL_OK) return;
    leader->sends_tree = true;
    /* Apache's learners keep their logs. What stands there above our history, because an earlier
     * leader failed, comes back at their next start unless the tree's name is above it, too. */
    if (name < zxid) name = zxid;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->stage != ZKL_WITHOUT_TREE) continue;
        zkl_following_enter(following, ZKL_GETS_TREE);
        following->by_snapshot = true;
        zkl_quorum_count(member->server, ZKL_COUNT_SNAPS);
        zkl_following_sample_syncs(following);
        following->proposed = following->committed = zxid;
        zkl_channel_say(following->channel, ZKL_PACKET_SNAP, name, ZKL_NO_DATA);
        zkl_member_tell(member, ZKL_MEMBER_SYNC, following->channel->id, name, "SNAP");
    }
    zkl_leader_keep_history(member);
}

/* Whoever gets the tree has to read, for the history is kept meanwhile: a part at least within syncLimit.
 * More, where he keeps somebody waiting: others who are faster, or who came too late for this tree. */
static void check_pace(struct zkl_following *following, size_t waits, bool awaited)
{
    const struct zkl_channel *channel = following->channel;
    size_t least = awaited || waits >= TREE_AHEAD_MAX ? TREE_AHEAD_MAX : TREE_PART_SIZE;
    if (waits > 0 && channel->sent - following->sent < least) return;
    following->since_ms = channel->member->clock.now_ms;
    following->sent = channel->sent;
}

/* One who gets it; and how much the fastest and the slowest of them have not taken yet. */
static struct zkl_following *find_taker(struct zkl_member *member, size_t *least, size_t *most)
{
    const struct zkl_leader *leader = member->master;
    struct zkl_following *taker = NULL;
    bool awaited = is_awaited(leader);
    *least = SIZE_MAX;
    *most = 0;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        const struct zkl_channel *channel = following->channel;
        if (following->stage != ZKL_GETS_TREE || channel->ending) continue;
        size_t waits = zkl_buffer_size(&channel->shown) + zkl_buffer_size(&channel->output);
        check_pace(following, waits, awaited);
        if (waits < *least) *least = waits;
        if (waits > *most) *most = waits;
        taker = following;
    }
    return taker;
}

static int make_part(struct zkl_server *server, uint8_t *bytes, size_t *size, bool *whole)
{
    *size = 0;
    *whole = false;
    while (!*whole && TREE_PART_SIZE - *size >= ZKL_SNAPSHOT_SLICE_MIN) {
        size_t made;
        int status = zkl_server_snapshot_next(server, bytes + *size, TREE_PART_SIZE - *size, &made);
        if (status != ZKL_OK) return status;
        *size += made;
        *whole = made == 0;
    }
    return ZKL_OK;
}

/* To all but the one who has it already. */
static void copy_part(struct zkl_member *member, const struct zkl_following *taker, size_t size)
{
    const struct zkl_buffer *output = &taker->channel->output;
    const struct zkl_leader *leader = member->master;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->stage != ZKL_GETS_TREE || following == taker) continue;
        zkl_channel_write(following->channel, zkl_buffer_end(output) - size, size);
    }
    zkl_channel_show(taker->channel);
}

/* `why` NULL: it was whole. */
static void end_tree(struct zkl_member *member, const char *why)
{
    struct zkl_leader *leader = member->master;
    zkl_server_snapshot_end(member->server);
    leader->sends_tree = false;
    for (struct zkl_following *following = NULL; (following = zkl_next_of(leader, following));) {
        if (following->stage != ZKL_GETS_TREE) continue;
        if (why != NULL) zkl_channel_end(following->channel, ZKL_MEMBER_LOST, why);
        zkl_following_enter(following, ZKL_CATCHES_UP);
        zkl_channel_show(following->channel);
    }
}

static void send_part(struct zkl_member *member, struct zkl_following *taker)
{
    struct zkl_buffer *output = &taker->channel->output;
    size_t size;
    bool whole;
    if (!zkl_buffer_reserve(output, TREE_PART_SIZE) ||
        make_part(member->server, zkl_buffer_end(output), &size, &whole) != ZKL_OK) {
        end_tree(member, "out of memory");
        return;
    }
    zkl_buffer_commit(output, size);
    copy_part(member, taker, size);
    if (whole) end_tree(member, NULL);
}

void zkl_leader_send_tree(struct zkl_member *member)
{
    struct zkl_leader *leader = member->master;
    size_t least, most;
    leader->eager = false;
    if (!leader->sends_tree) begin_tree(member);
    if (!leader->sends_tree) return;
    struct zkl_following *taker = find_taker(member, &least, &most);
    if (taker == NULL) {
        end_tree(member, NULL);
    } else if (least < TREE_PART_SIZE && most < TREE_AHEAD_MAX) {
        send_part(member, taker);
        leader->eager = leader->sends_tree;
    }
}
