/* libFuzzer target: a learner whose leader may say anything, in and out of turn, while its disk does
 * its jobs when it likes, clients ask, time passes and memory runs out. What it says of its disk is
 * compared with that disk. As a follower it also serves an observer, which may say anything too.
 *
 *   cmake -B build/fuzz -G Ninja -DCMAKE_C_COMPILER=clang-22 -DZKLUA_FUZZ=ON
 *   ninja -C build/fuzz learner_fuzz && build/fuzz/learner_fuzz -max_total_time=60
 *
 * An input is read byte by byte: what happens next, then what that needs. */
#include "ensemble/learner/learner.h"
#include "ensemble/member.h"
#include "input.h"
#include "wire/writer.h"

enum { BYTES_MAX = 4096, LOG_MAX = 256, JOBS_MAX = 512, LEADER_ID = 1, OWN_ID = 2 };

struct entry {
    int64_t zxid;
    size_t size;
    uint8_t bytes[BYTES_MAX];
};

struct disk {
    struct zkl_held held;
    struct entry log[LOG_MAX];
    size_t count;
    int64_t base_zxid; /* of the tree below the log */
    uint8_t base[BYTES_MAX * 16];
    size_t base_size;
    struct {
        struct zkl_job job;
        struct entry entry;
    } jobs[JOBS_MAX];
    size_t job_count;
};

struct run {
    struct input in;
    struct zkl_server *server;
    struct zkl_member *member;
    struct zkl_channel *leader, *observer;
    struct zkl_connection *client;
    struct zkl_clock clock;
    int64_t session_id; /* what was forwarded last */
    int32_t cxid;
    struct disk disk;
};

static void same_hash(void *context, const uint8_t *bytes, size_t size, uint8_t hash[20])
{
    (void)context;
    (void)bytes;
    memset(hash, (int)(size % 256), 20);
}

/* --- the disk ------------------------------------------------------------------------------------ */

static void keep_tree(struct run *run)
{
    struct disk *disk = &run->disk;
    size_t size;
    disk->base_size = 0;
    ZKL_ASSERT(zkl_server_send_begin(run->server, &disk->base_zxid) == ZKL_OK);
    do {
        ZKL_ASSERT(sizeof disk->base - disk->base_size >= ZKL_SNAPSHOT_SLICE_MIN);
        ZKL_ASSERT(zkl_server_snapshot_next(run->server, disk->base + disk->base_size,
                                            sizeof disk->base - disk->base_size, &size) == ZKL_OK);
        disk->base_size += size;
    } while (size > 0);
    zkl_server_snapshot_end(run->server);
}

static void recover(struct run *run)
{
    struct disk *disk = &run->disk;
    struct zkl_slice stream = { disk->base, disk->base_size };
    bool whole = false;
    zkl_server_receive_begin(run->server, disk->base_zxid);
    ZKL_ASSERT(zkl_server_receive(run->server, &stream, &whole) == ZKL_OK && whole);
    disk->held.zxid = disk->base_zxid;
    for (size_t i = 0; i < disk->count; i++) {
        struct zkl_slice payload = { disk->log[i].bytes, disk->log[i].size };
        ZKL_ASSERT(zkl_server_replay(run->server, payload, &whole) == ZKL_OK);
        disk->held.zxid = disk->log[i].zxid;
    }
}

static void cut(struct run *run, int64_t zxid)
{
    struct disk *disk = &run->disk;
    size_t count = disk->count;
    while (count > 0 && disk->log[count - 1].zxid != zxid) count--;
    if (count == 0 && disk->base_zxid != zxid) return;
    disk->count = count;
    recover(run);
}

static void work(struct run *run)
{
    struct disk *disk = &run->disk;
    if (disk->job_count == 0) return;
    struct zkl_job job = disk->jobs[0].job;
    run->in.refuses_in = 0; /* here that would end the process */
    switch (job.kind) {
    case ZKL_JOB_APPEND:
        if (disk->count == LOG_MAX) exit(0);
        disk->log[disk->count++] = disk->jobs[0].entry;
        disk->held.zxid = job.logged.zxid;
        break;
    case ZKL_JOB_EPOCHS:
        disk->held.accepted_epoch = job.held.accepted_epoch;
        disk->held.current_epoch = job.held.current_epoch;
        break;
    case ZKL_JOB_TRUNCATE:
        cut(run, job.held.zxid);
        break;
    case ZKL_JOB_RENEW:
        keep_tree(run);
        disk->count = 0;
        disk->held.zxid = disk->base_zxid;
        ZKL_ASSERT(disk->base_zxid == job.held.zxid);
        break;
    case ZKL_JOB_RELOAD:
        recover(run);
        break;
    case ZKL_JOB_IDENTITY:
    case ZKL_JOB_LISTS:
        break;
    case ZKL_JOB_NONE:
        abort();
    }
    disk->job_count--;
    memmove(disk->jobs, disk->jobs + 1, disk->job_count * sizeof disk->jobs[0]);
    zkl_member_done(run->member, job.kind, disk->held, run->clock);
}

static void take_jobs(struct run *run)
{
    struct disk *disk = &run->disk;
    struct zkl_job job;
    while (disk->job_count < JOBS_MAX && zkl_member_next_job(run->member, &job)) {
        struct entry *entry = &disk->jobs[disk->job_count].entry;
        disk->jobs[disk->job_count++].job = job;
        entry->zxid = job.logged.zxid;
        entry->size = job.logged.payload.size;
        ZKL_ASSERT(entry->size <= BYTES_MAX);
        if (entry->size > 0) memcpy(entry->bytes, job.logged.payload.base, entry->size);
    }
}

/* --- what the leader says -------------------------------------------------------------------------- */

static void say(struct run *run, struct zkl_slice bytes)
{
    if (run->leader != NULL) zkl_channel_feed(run->leader, bytes.base, bytes.size, run->clock);
}

static void say_packet(struct run *run, int32_t type, int64_t zxid, struct zkl_slice data)
{
    uint8_t bytes[BYTES_MAX];
    struct zkl_packet packet = { .type = type, .zxid = zxid, .data = data, .ids.count = -1 };
    struct zkl_writer writer = { .base = bytes, .capacity = sizeof bytes };
    zkl_packet_write(&writer, &packet);
    if (take(run) % 32 == 31) bytes[take(run) % writer.size] ^= take(run);
    say(run, (struct zkl_slice) { bytes, writer.size });
}

static int64_t some_zxid(struct run *run)
{
    int64_t last = zkl_member_busy(run->member) ? 0 : zkl_server_last_zxid(run->server);
    uint8_t choice = take(run);
    if (choice < 160) return last + 1;
    if (choice < 192) return last + 1 - take(run) % 8;
    return (int64_t)(choice % 4) << 32 | take(run) % 8;
}

static void write_record(struct run *run, struct zkl_writer *writer, int32_t type)
{
    static const char *const PATHS[] = { "/a", "/a/b", "/c", "/zookeeper" };
    struct zkl_slice path = zkl_text(PATHS[take(run) % 4]);
    struct zkl_vector open = zkl_acl_open();
    if (type == ZKL_OP_ERROR || type == ZKL_OP_CREATE_SESSION) {
        zkl_write_i32(writer, 1000);
    } else if (type != ZKL_OP_CLOSE_SESSION) {
        zkl_write_slice(writer, path);
    }
    if (type == ZKL_OP_CREATE || type == ZKL_OP_SET_DATA) zkl_write_slice(writer, path);
    if (type == ZKL_OP_CREATE) {
        zkl_write_vector(writer, &open);
        zkl_write_bool(writer, take(run) % 2);
    }
    if (type == ZKL_OP_CREATE || type == ZKL_OP_SET_DATA) zkl_write_i32(writer, take(run));
}

static void write_parts(struct run *run, struct zkl_writer *writer)
{
    static const int32_t TYPES[] = { ZKL_OP_CREATE, ZKL_OP_SET_DATA, ZKL_OP_DELETE,
                                     ZKL_OP_DELETE_CONTAINER, ZKL_OP_ERROR };
    int32_t count = take(run) % 4;
    zkl_write_i32(writer, count);
    while (count-- > 0) {
        int32_t type = TYPES[take(run) % 5];
        zkl_write_i32(writer, type);
        size_t start = zkl_frame_begin(writer);
        write_record(run, writer, type);
        zkl_frame_end(writer, start);
    }
}

static void say_transaction(struct run *run, int32_t type)
{
    static const int32_t TYPES[] = { ZKL_OP_CREATE, ZKL_OP_SET_DATA,       ZKL_OP_DELETE,
                                     ZKL_OP_ERROR,  ZKL_OP_CREATE_SESSION, ZKL_OP_CLOSE_SESSION };
    uint8_t bytes[BYTES_MAX / 2], choice = take(run);
    struct zkl_writer writer = { .base = bytes, .capacity = sizeof bytes };
    int64_t zxid = some_zxid(run);
    bool asked = choice < 128;
    int32_t kind = choice / 16 == 7 ? ZKL_OP_MULTI : TYPES[choice % 6];
    zkl_write_i64(&writer, asked ? run->session_id : choice);
    zkl_write_i32(&writer, asked ? run->cxid : choice);
    zkl_write_i64(&writer, zxid);
    zkl_write_i64(&writer, 1);
    zkl_write_i32(&writer, kind);
    if (kind == ZKL_OP_MULTI) {
        write_parts(run, &writer);
    } else {
        write_record(run, &writer, kind);
    }
    say_packet(run, type, zxid, (struct zkl_slice) { bytes, writer.size });
}

static void say_tree(struct run *run)
{
    const struct disk *disk = &run->disk;
    size_t first = take(run) * 4U;
    if (first > disk->base_size) first = disk->base_size;
    say(run, (struct zkl_slice) { disk->base, first });
    say(run, (struct zkl_slice) { disk->base + first, disk->base_size - first });
}

/* What belongs there, as a rule. */
static void lead(struct run *run)
{
    static const int32_t LATER[] = {
        ZKL_PACKET_PING,   ZKL_PACKET_SYNC,   ZKL_PACKET_REVALIDATE, ZKL_PACKET_COMMIT,
        ZKL_PACKET_COMMIT, ZKL_PACKET_INFORM, ZKL_PACKET_PROPOSAL,   ZKL_PACKET_PROPOSAL,
    };
    const struct zkl_learner *learner = run->member->learner;
    const struct zkl_slice none = { NULL, 0 };
    uint8_t version[4] = { 0, 1, 0, 0 }, session[9], choice = take(run);
    if (learner == NULL || run->leader == NULL || zkl_member_busy(run->member)) return;
    int64_t epoch = (int64_t)(1 + choice % 3) << 32, begun = learner->epoch << 32;
    int32_t type = LATER[choice % 8];
    if (learner->phase == ZKL_INTRODUCED) {
        say_packet(run, ZKL_PACKET_LEADER_INFO, epoch, (struct zkl_slice) { version, 4 });
    } else if (learner->phase == ZKL_ASKING) {
        say_packet(run, ZKL_PACKET_DIFF + choice % 3, choice < 128 ? begun : some_zxid(run), none);
    } else if (learner->phase == ZKL_RECEIVING) {
        say_tree(run);
    } else if (learner->phase < ZKL_SERVING && choice % 3 == 0) {
        type = learner->phase == ZKL_SYNCING ? ZKL_PACKET_NEW_LEADER : ZKL_PACKET_UP_TO_DATE;
        static const char *const LISTS[] = {
            "",
            "server.1=one:1:2\nserver.2=two:1:2\nversion=1",
            "server.1=one:1:2\nserver.2=two:1:2:observer\nversion=2",
            "server.1=one:3:2\nserver.3=three:1:2\nversion=3",
        };
        say_packet(run, type, begun, zkl_text(LISTS[choice / 3 % 4]));
    } else if (choice >= 248) {
        uint8_t identity[ZKL_IDENTITY_SIZE];
        put_identity(identity, take(run));
        say_packet(run, ZKL_PACKET_IDENTITY, 0, (struct zkl_slice) { identity, sizeof identity });
    } else if (type == ZKL_PACKET_INFORM || type == ZKL_PACKET_PROPOSAL) {
        say_transaction(run, type);
    } else {
        zkl_store_i64(session, run->session_id);
        session[8] = choice > 128;
        say_packet(run, type, zkl_server_last_zxid(run->server), (struct zkl_slice) { session, 9 });
    }
}

/* Nothing is promised that the disk would not give back. */
static void hear(struct run *run, struct zkl_slice said)
{
    const struct zkl_held *held = &run->disk.held;
    struct zkl_packet packet;
    size_t size;
    while (said.size > 0) {
        ZKL_ASSERT(zkl_packet_read(said.base, said.size, said.size, &packet, &size) == ZKL_OK);
        ZKL_ASSERT(size > 0);
        if (packet.type == ZKL_PACKET_ACK) {
            ZKL_ASSERT(packet.zxid <= held->zxid || packet.zxid == held->current_epoch << 32);
        } else if (packet.type == ZKL_PACKET_ACK_EPOCH) {
            ZKL_ASSERT(packet.zxid == -1 || packet.zxid == held->zxid);
        } else if (packet.type == ZKL_PACKET_REQUEST) {
            run->session_id = zkl_load_i64(packet.data.base);
            run->cxid = zkl_load_i32(packet.data.base + 8);
        }
        said.base += size;
        said.size -= size;
    }
}

/* --- a client -------------------------------------------------------------------------------------- */

static void ask(struct run *run)
{
    static const int32_t OPS[] = { ZKL_OP_CREATE, ZKL_OP_SET_DATA, ZKL_OP_SYNC,
                                   ZKL_OP_EXISTS, ZKL_OP_GET_DATA, ZKL_OP_CLOSE_SESSION };
    uint8_t bytes[256], choice = take(run);
    struct zkl_writer writer = { .base = bytes, .capacity = sizeof bytes, .size = 4 };
    const struct zkl_peer peer = { .address_size = 4 };
    if (run->client == NULL) {
        if (zkl_server_accept(run->server, &peer, run->clock, &run->client) != ZKL_OK) return;
        zkl_write_i32(&writer, 0);
        zkl_write_i64(&writer, 0);
        zkl_write_i32(&writer, 10000);
        zkl_write_i64(&writer, choice < 200 ? 0 : run->session_id);
        zkl_write_slice(&writer, (struct zkl_slice) { bytes, 16 });
    } else {
        struct zkl_request request = {
            .op = OPS[choice % 6], .path = zkl_text("/a"), .acl = zkl_acl_open(), .version = -1
        };
        if (choice >= 224) request.op = ZKL_OP_MULTI;
        zkl_write_i32(&writer, choice);
        zkl_write_i32(&writer, request.op);
        zkl_request_write(&writer, &request);
    }
    zkl_store_i32(bytes, (int32_t)writer.size - 4);
    zkl_server_feed(run->client, bytes, writer.size, run->clock);
}

static void answer(struct run *run)
{
    struct zkl_connection *connection;
    while ((connection = zkl_server_next_connection(run->server)) != NULL) {
        struct zkl_slice bytes = zkl_connection_output(connection);
        while (bytes.size > 0) {
            zkl_connection_sent(connection, bytes.size);
            bytes = zkl_connection_output(connection);
        }
        if (zkl_connection_ending(connection) == ZKL_STAYS) continue;
        zkl_server_closed(connection, run->clock);
        run->client = NULL;
    }
}

/* --- an observer ----------------------------------------------------------------------------------- */

static void observe(struct run *run)
{
    static const int32_t TYPES[] = { ZKL_PACKET_OBSERVER_INFO, ZKL_PACKET_ACK_EPOCH,
                                     ZKL_PACKET_ACK,           ZKL_PACKET_REQUEST,
                                     ZKL_PACKET_REVALIDATE,    ZKL_PACKET_PING };
    static const int32_t OPS[] = { ZKL_OP_SYNC, ZKL_OP_CREATE, ZKL_OP_GET_DATA };
    uint8_t data[16], bytes[64];
    if (run->observer == NULL) {
        run->observer = zkl_member_accept(run->member, ZKL_PORT_OBSERVER, run->clock);
        return;
    }
    struct zkl_packet packet = { TYPES[take(run) % 6], 0, { data, sizeof data }, { .count = -1 } };
    if (packet.type == ZKL_PACKET_ACK) packet.zxid = run->disk.held.current_epoch << 32;
    if (packet.type == ZKL_PACKET_ACK_EPOCH) packet.zxid = some_zxid(run);
    zkl_store_i64(data, take(run) < 128 ? 3 : run->session_id);
    zkl_store_i32(data + 8, take(run));
    zkl_store_i32(data + 12, OPS[take(run) % 3]);
    struct zkl_writer writer = { .base = bytes, .capacity = sizeof bytes };
    zkl_packet_write(&writer, &packet);
    if (take(run) % 32 == 31) bytes[take(run) % writer.size] ^= take(run);
    zkl_channel_feed(run->observer, bytes, writer.size, run->clock);
}

/* --- turns ----------------------------------------------------------------------------------------- */

static void hang_up(struct run *run)
{
    struct zkl_channel *leader = run->leader;
    run->leader = NULL;
    if (leader != NULL) zkl_channel_closed(leader, run->clock);
}

static void dial(struct run *run)
{
    struct zkl_dial dial;
    while (zkl_member_next_dial(run->member, &dial)) {
        if (dial.port == ZKL_PORT_ELECTION || take(run) > 240) {
            zkl_member_failed(run->member, dial.number, "refuses", run->clock);
            continue;
        }
        hang_up(run);
        run->leader = zkl_member_connected(run->member, dial.number, run->clock);
    }
}

static void turn(struct run *run)
{
    struct zkl_channel *channel;
    zkl_member_tick(run->member, run->clock);
    if (run->member->state == ZKL_LOOKING) zkl_member_elected(run->member, LEADER_ID);
    take_jobs(run);
    dial(run);
    while ((channel = zkl_member_next_channel(run->member)) != NULL) {
        struct zkl_slice bytes = zkl_channel_output(channel);
        if (channel != run->observer) hear(run, bytes);
        if (bytes.size > 0) zkl_channel_sent(channel, bytes.size, run->clock);
        if (!zkl_channel_ends(channel)) continue;
        if (channel == run->leader) run->leader = NULL;
        if (channel == run->observer) run->observer = NULL;
        zkl_channel_closed(channel, run->clock);
    }
    if (!zkl_member_busy(run->member)) answer(run);
}

static void step(struct run *run)
{
    uint8_t choice = take(run);
    switch (choice % 16) {
    case 0:
        run->clock.now_ms += take(run) * 100;
        break;
    case 1:
        run->in.refuses_in = take(run);
        break;
    case 2:
        hang_up(run);
        break;
    case 3:
        say_packet(run, choice / 8, some_zxid(run), (struct zkl_slice) { run->in.at, 0 });
        break;
    case 4:
    case 5:
    case 6:
        if (!zkl_member_busy(run->member)) ask(run);
        break;
    case 7:
    case 8:
    case 9:
    case 10:
        work(run);
        break;
    case 11:
        observe(run);
        break;
    default:
        lead(run);
    }
    turn(run);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    recycle_blocks();
    static struct run run;
    struct zkl_member_address members[] = {
        { .id = LEADER_ID, .host = zkl_text("one"), .quorum_port = 1, .election_port = 2 },
        { .id = OWN_ID, .host = zkl_text("two"), .quorum_port = 1, .election_port = 2 },
    };
    const struct zkl_allocator allocator = { allocate, &run };
    const struct zkl_crypto crypto = { same_hash, same_bytes, NULL };
    const struct zkl_server_options server = { .allocator = allocator, .crypto = crypto };
    memset(&run, 0, offsetof(struct run, disk));
    run.disk.held = (struct zkl_held) { 0 };
    run.disk.count = run.disk.job_count = 0;
    run.in.at = data;
    run.in.end = data + size;
    members[1].observer = take(&run) % 2;
    struct zkl_member_options options = {
        .allocator = allocator, .id = OWN_ID, .members = members, .member_count = 2
    };
    options.identity_seed = 1;
    options.reconfig_enabled = size % 2;
    options.observer_master_port = 3;
    run.server = zkl_server_new(&server);
    keep_tree(&run);
    run.member = zkl_member_new(&options, run.server, run.disk.held, run.clock);
    while (run.in.at < run.in.end) step(&run);
    zkl_member_free(run.member);
    zkl_server_free(run.server);
    if (run.in.block_count != 0) abort();
    return 0;
}
