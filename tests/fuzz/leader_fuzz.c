/* libFuzzer target: the quorum port of a leader, to which anybody may say anything, on several
 * connections, while time passes and memory runs out. It is the only voter, and stays the leader.
 *
 *   cmake -B build/fuzz -G Ninja -DCMAKE_C_COMPILER=clang-22 -DZKLUA_FUZZ=ON
 *   ninja -C build/fuzz leader_fuzz && build/fuzz/leader_fuzz -max_total_time=60
 *
 * An input is read byte by byte: what happens next, then what that needs. */
#include "ensemble/protocol/packet.h"
#include "input.h"
#include "wire/writer.h"
#include "zklua/ensemble.h"

enum { CHANNELS = 4, BYTES_MAX = 512, HISTORY_MAX = 20000 };

struct run {
    struct input in;
    struct zkl_server *server;
    struct zkl_member *member;
    struct zkl_held held;
    struct zkl_channel *channels[CHANNELS];
    struct zkl_clock clock;
    volatile uint8_t checksum; /* of all output, so that it is read */
};

static void no_hash(void *context, const uint8_t *bytes, size_t size, uint8_t hash[20])
{
    (void)context;
    memset(hash, size > 0 ? bytes[0] : 0, 20);
}

/* --- what learners say --------------------------------------------------------------------------- */

/* The epochs and counters that there are, and those beside them. */
static int64_t take_zxid(struct run *run)
{
    uint8_t epoch = take(run);
    return epoch == 255 ? -1 : (int64_t)(epoch % 4) << 32 | take(run) % 16;
}

static void write_introduction(struct run *run, struct zkl_writer *writer)
{
    uint8_t choice = take(run), identity[16];
    zkl_write_i64(writer, choice % 8);
    zkl_write_i32(writer, ZKL_QUORUM_PROTOCOL);
    zkl_write_i64(writer, 0);
    put_identity(identity, choice / 8);
    if (choice >= 8) zkl_write_raw(writer, identity, sizeof identity);
}

static void write_request(struct run *run, struct zkl_writer *writer)
{
    static const int32_t operations[] = {
        ZKL_OP_CREATE_SESSION, ZKL_OP_CLOSE_SESSION, ZKL_OP_SYNC,
        ZKL_OP_CREATE,         ZKL_OP_DELETE,        ZKL_OP_MULTI
    };
    zkl_write_i64(writer, (int64_t)5 << 56 | take(run) % 4);
    zkl_write_i32(writer, take(run));
    zkl_write_i32(writer, operations[take(run) % 6]);
    while (writer->size < BYTES_MAX && take(run) % 4 != 0) zkl_write_i32(writer, take(run) % 8);
}

static void say(struct run *run, struct zkl_channel *channel, int32_t type, int64_t zxid,
                struct zkl_slice data)
{
    uint8_t bytes[2 * BYTES_MAX];
    struct zkl_writer writer = { bytes, sizeof bytes, 0 };
    const struct zkl_packet packet = { type, zxid, data, { .count = -1 } };
    zkl_packet_write(&writer, &packet);
    zkl_channel_feed(channel, bytes, writer.size, run->clock);
}

static void feed(struct run *run, struct zkl_channel *channel)
{
    uint8_t data[BYTES_MAX], bytes[2 * BYTES_MAX];
    struct zkl_writer body = { data, sizeof data, 0 }, writer = { bytes, sizeof bytes, 0 };
    int32_t type = take(run) % 20;
    struct zkl_packet packet = { .type = type, .zxid = take_zxid(run), .ids = { .count = -1 } };
    if (type == ZKL_PACKET_FOLLOWER_INFO || type == ZKL_PACKET_OBSERVER_INFO) {
        write_introduction(run, &body);
    } else if (type == ZKL_PACKET_REQUEST) {
        write_request(run, &body);
    } else {
        while (body.size < BYTES_MAX && take(run) % 4 != 0) zkl_write_i32(&body, take(run) % 8);
    }
    packet.data = (struct zkl_slice) { data, body.size < BYTES_MAX ? body.size : BYTES_MAX };
    zkl_packet_write(&writer, &packet);
    uint8_t change = take(run);
    if (change % 16 == 1) bytes[take(run) % writer.size] ^= change;
    if (change % 16 == 2) writer.size = take(run) % writer.size;
    zkl_channel_feed(channel, bytes, writer.size, run->clock);
}

/* --- what the driver does -------------------------------------------------------------------------- */

static void work(struct run *run)
{
    struct zkl_job job;
    while (zkl_member_next_job(run->member, &job)) {
        if (job.kind == ZKL_JOB_APPEND) {
            run->held.zxid = job.logged.zxid;
        } else {
            run->held = job.held;
        }
        zkl_member_done(run->member, job.kind, run->held, run->clock);
        zkl_member_tick(run->member, run->clock);
    }
}

static void turn(struct run *run)
{
    struct zkl_channel *channel;
    zkl_server_tick(run->server, run->clock);
    zkl_member_tick(run->member, run->clock);
    work(run);
    while ((channel = zkl_member_next_channel(run->member)) != NULL) {
        struct zkl_slice bytes = zkl_channel_output(channel);
        for (size_t i = 0; i < bytes.size; i++) run->checksum ^= bytes.base[i];
        if (bytes.size > 0) zkl_channel_sent(channel, bytes.size, run->clock);
        if (!zkl_channel_ends(channel)) continue;
        *(struct zkl_channel **)zkl_channel_user(channel) = NULL;
        zkl_channel_closed(channel, run->clock);
    }
}

static void call(struct run *run, struct zkl_channel **place)
{
    if (*place != NULL) zkl_channel_closed(*place, run->clock);
    *place = zkl_member_accept(run->member, ZKL_PORT_QUORUM, run->clock);
    if (*place != NULL) zkl_channel_set_user(*place, place);
}

/* All that a learner has to say before it is up to date: chance seldom finds it. */
static void join(struct run *run, struct zkl_channel **place)
{
    uint8_t data[64];
    struct zkl_writer who = { data, sizeof data, 0 };
    bool observes = take(run) % 2 == 0;
    write_introduction(run, &who);
    say(run, *place, observes ? ZKL_PACKET_OBSERVER_INFO : ZKL_PACKET_FOLLOWER_INFO, 0,
        (struct zkl_slice) { data, who.size });
    memset(data, 0, 4);
    say(run, *place, ZKL_PACKET_ACK_EPOCH, take_zxid(run), (struct zkl_slice) { data, 4 });
    for (int i = 0; i < 3; i++) turn(run);
    if (*place == NULL) return;
    say(run, *place, ZKL_PACKET_ACK, run->held.accepted_epoch << 32,
        (struct zkl_slice) { NULL, 0 });
}

static void step(struct run *run)
{
    uint8_t choice = take(run);
    struct zkl_channel **place = &run->channels[choice % CHANNELS];
    switch (choice / CHANNELS % 8) {
    case 0:
        call(run, place);
        break;
    case 1:
        run->clock.now_ms += take(run) * 40;
        break;
    case 2:
        run->in.refuses_in = take(run);
        break;
    case 3:
        call(run, place);
        if (*place != NULL) join(run, place);
        break;
    default:
        if (*place != NULL) feed(run, *place);
    }
    if (choice < 192) turn(run);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    recycle_blocks();
    static struct run run;
    static const struct zkl_member_address own = {
        .id = 1,
        .host = { (const uint8_t *)"zk", 2 },
        .quorum_port = 2888,
        .election_port = 3888,
    };
    run = (struct run) { .in = { .at = data, .end = data + size } };
    struct zkl_server_options server = {
        .allocator = { allocate, &run },
        .crypto = { no_hash, same_bytes, NULL },
        .history_max = HISTORY_MAX,
    };
    run.server = zkl_server_new(&server);
    struct zkl_member_options options = {
        .allocator = { allocate, &run },
        .id = 1,
        .identity_seed = 1,
        .members = &own,
        .member_count = 1,
    };
    run.member = zkl_member_new(&options, run.server, run.held, run.clock);
    while (run.in.at < run.in.end) step(&run);
    zkl_member_free(run.member);
    zkl_server_free(run.server);
    if (run.in.block_count != 0) abort();
    return 0;
}
