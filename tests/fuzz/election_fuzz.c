/* libFuzzer target: the election port of a member, to which anybody may say anything: in any pieces,
 * on several connections, while calls succeed and fail, time passes and memory runs out.
 *
 *   cmake -B build/fuzz -G Ninja -DCMAKE_C_COMPILER=clang-22 -DZKLUA_FUZZ=ON
 *   ninja -C build/fuzz election_fuzz && build/fuzz/election_fuzz -max_total_time=60
 *
 * An input is read byte by byte: what happens next, then what that needs. */
#include "ensemble/election/election.h"
#include "ensemble/protocol/auth_packet.h"
#include "input.h"
#include "wire/writer.h"

enum { CHANNELS = 8, MEMBERS = 4, OWN_ID = 2, BYTES_MAX = 512 };

struct run {
    struct input in;
    struct zkl_member *member;
    struct zkl_channel *channels[CHANNELS];
    uint64_t calls[CHANNELS]; /* numbers of dials that are under way; 0: none */
    struct zkl_clock clock;
    volatile uint8_t checksum; /* of all output, so that it is read */
};

/* --- what is said ----------------------------------------------------------------------------- */

static struct zkl_slice take_raw(struct run *run)
{
    size_t left = (size_t)(run->in.end - run->in.at), size = take(run);
    struct zkl_slice bytes = { run->in.at, size < left ? size : left > 0 ? left - 1 : 0 };
    run->in.at += bytes.size;
    return bytes;
}

static void write_hello(struct run *run, struct zkl_writer *writer)
{
    static const char *const HOSTS[] = { "zk1", "0.0.0.0", "::1", "" };
    uint8_t id = take(run);
    zkl_hello_write(writer, id == 255 ? ZKL_ID_ANONYMOUS : id % 64, zkl_text(HOSTS[id % 4]), id);
}

static void write_notice(struct run *run, struct zkl_writer *writer)
{
    static const char *const LISTS[] = {
        "",
        "version=0",
        "server.1=a:1:2\nversion=1",
        "?",
        "server.2=a:1:2\nserver.3=a:1:2:observer\nserver.7=b:1:2\nversion=2",
        "server.1=a:1:2\nserver.2=a:1:2:observer\nserver.3=a:1:2\nserver.4=a:1:2\nversion=3",
    };
    struct zkl_notice notice = {
        .state = (enum zkl_voter_state)(take(run) % 5),
        .vote = { take(run) % 8 - 1, take(run) - 1, take(run) % 4 },
        .round = take(run) % 4,
    };
    uint8_t choice = take(run), identity[ZKL_IDENTITY_SIZE];
    put_identity(identity, choice / 4);
    zkl_notice_write_extended(
        writer, &notice, zkl_text(LISTS[choice % 6]),
        (struct zkl_slice) { identity, choice < 4 ? choice : sizeof identity });
}

static void feed(struct run *run, struct zkl_channel *channel, uint8_t what)
{
    uint8_t bytes[BYTES_MAX];
    struct zkl_writer writer = { bytes, sizeof bytes, 0 };
    struct zkl_slice said;
    if (what == 0) {
        said = take_raw(run);
    } else {
        (what == 1 ? write_hello : write_notice)(run, &writer);
        said = (struct zkl_slice) { bytes, writer.size };
        if (take(run) % 8 == 0) bytes[take(run) % writer.size] ^= take(run);
    }
    zkl_channel_feed(channel, said.base, said.size, run->clock);
}

/* --- what the driver does ----------------------------------------------------------------------- */

static void keep(struct run *run, struct zkl_channel *channel, uint8_t slot)
{
    if (channel == NULL) return;
    if (run->channels[slot] != NULL) zkl_channel_closed(run->channels[slot], run->clock);
    run->channels[slot] = channel;
    zkl_channel_set_user(channel, &run->channels[slot]);
}

static void answer(struct run *run, uint8_t slot, bool connects)
{
    uint64_t number = run->calls[slot];
    if (number == 0) return;
    run->calls[slot] = 0;
    if (connects) {
        keep(run, zkl_member_connected(run->member, number, run->clock), slot);
    } else {
        zkl_member_failed(run->member, number, "refuses", run->clock);
    }
}

static void turn(struct run *run)
{
    struct zkl_channel *channel;
    struct zkl_dial dial;
    char why[100];
    zkl_election_tick(run->member);
    while ((channel = zkl_member_next_channel(run->member)) != NULL) {
        struct zkl_slice bytes = zkl_channel_output(channel);
        for (size_t i = 0; i < bytes.size; i++) run->checksum ^= bytes.base[i];
        if (bytes.size > 0) zkl_channel_sent(channel, bytes.size, run->clock);
        if (!zkl_channel_ends(channel)) continue;
        *(struct zkl_channel **)zkl_channel_user(channel) = NULL;
        zkl_channel_closed(channel, run->clock);
    }
    while (zkl_member_next_dial(run->member, &dial)) {
        uint8_t slot = (uint8_t)(dial.number % CHANNELS);
        answer(run, slot, false);
        run->calls[slot] = dial.number;
    }
    run->checksum ^= (uint8_t)zkl_election_why(run->member, false, why, sizeof why);
    run->checksum ^= (uint8_t)zkl_election_why(run->member, true, why, sizeof why);
}

static void step(struct run *run)
{
    uint8_t choice = take(run), slot = choice % CHANNELS;
    switch (choice / CHANNELS % 8) {
    case 0:
        keep(run, zkl_member_accept(run->member, ZKL_PORT_ELECTION, run->clock), slot);
        break;
    case 1:
        answer(run, slot, choice < 192);
        break;
    case 2:
        run->clock.now_ms += take(run) * 40;
        run->member->clock = run->clock;
        break;
    case 3:
        run->in.refuses_in = take(run);
        break;
    case 4:
        run->member->state = choice < 128 ? ZKL_FOLLOWING : ZKL_LOOKING;
        if (run->member->state == ZKL_LOOKING) zkl_election_begin(run->member);
        break;
    default:
        if (run->channels[slot] != NULL) {
            feed(run, run->channels[slot], (uint8_t)(choice / CHANNELS % 8 - 5));
        }
    }
    turn(run);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The driver reads these packets before the member sees a connection. What is accepted must be
 * written back as it was. */
static void read_auth_packet(const uint8_t *data, size_t size)
{
    uint8_t bytes[ZKL_AUTH_MAGIC_SIZE + BYTES_MAX], copy[sizeof bytes];
    struct zkl_auth_packet packet = { .status = ZKL_AUTH_IN_PROGRESS };
    struct zkl_writer writer = { bytes, sizeof bytes, 0 };
    size_t packet_size;
    if (size == 0 || size > BYTES_MAX) return;
    zkl_auth_packet_write(&writer, &packet); /* for its magic number */
    memcpy(bytes + ZKL_AUTH_MAGIC_SIZE, data, size);
    size += ZKL_AUTH_MAGIC_SIZE;
    if (zkl_auth_packet_read(bytes, size, &packet, &packet_size) != ZKL_OK || packet_size == 0) {
        return;
    }
    writer = (struct zkl_writer) { copy, sizeof copy, 0 };
    zkl_auth_packet_write(&writer, &packet);
    if (packet_size > size || writer.size != packet_size || memcmp(copy, bytes, packet_size) != 0) {
        __builtin_trap();
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_auth_packet(data, size);
    recycle_blocks();
    static struct run run; /* the server beside it takes part in nothing, and stays */
    static struct zkl_server *server;
    static size_t server_blocks;
    struct zkl_member_address members[MEMBERS];
    if (server == NULL) {
        struct zkl_server_options options = { .allocator = { allocate, &run } };
        options.crypto.random = same_bytes;
        server = zkl_server_new(&options);
        server_blocks = run.in.block_count;
    }
    for (size_t i = 0; i < MEMBERS; i++) {
        members[i] = (struct zkl_member_address) {
            .id = (int64_t)i + 1,
            .observer = i == 3,
            .host = zkl_text("zk"),
            .quorum_port = 2888,
            .election_port = 3888,
        };
    }
    run = (struct run) { .in = { .at = data, .end = data + size, .block_count = server_blocks } };
    struct zkl_member_options options = {
        .allocator = { allocate, &run }, .id = OWN_ID, .members = members, .member_count = MEMBERS
    };
    options.identity_seed = 1;
    options.reconfig_enabled = size / 4 % 2;
    options.identity = (struct zkl_ensemble_id) { 1, (enum zkl_identity_state)(size % 4) };
    run.in.refuses_in = take(&run);
    run.member = zkl_member_new(&options, server, (struct zkl_held) { 0 }, run.clock);
    run.in.refuses_in = 0;
    while (run.member != NULL && run.in.at < run.in.end) step(&run);
    zkl_member_free(run.member);
    if (run.in.block_count != server_blocks) abort();
    return 0;
}
