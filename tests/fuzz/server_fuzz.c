/* libFuzzer target: clients that may ask for anything, in any order and from several connections,
 * with quotas, access lists and multis, while time passes, memory runs out and a snapshot is made.
 *
 *   cmake -B build/fuzz -G Ninja -DCMAKE_C_COMPILER=clang-22 -DZKLUA_FUZZ=ON
 *   ninja -C build/fuzz server_fuzz && build/fuzz/server_fuzz -max_total_time=60
 *
 * An input is read byte by byte: what happens next, then what that needs. Requests are put
 * together from words that mean something to a server, and some are spoilt afterwards. At the end
 * nothing may be left of anybody, and a second server that is given the log must come to the same
 * tree. In some runs the server is a learner, and another one judges what it forwards. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "blocks.h"
#include "server/requests/requests.h"
#include "server/transactions/overlay.h"
#include "wire/writer.h"

enum { CONNECTIONS = 4, FRAME_MAX = 256 * 1024, MULTI_MAX = 80, SLICE_SIZE = 8192 };

_Noreturn void zkl_assert_failed(const char *expression, const char *file, int line)
{
    fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, expression);
    abort();
}

static uint8_t frame[FRAME_MAX], parts[FRAME_MAX]; /* the parts are those of a multi */

static void *must(void *block)
{
    if (block == NULL) abort();
    return block;
}

struct run {
    const uint8_t *at, *end; /* of the input */
    struct zkl_server *server;
    struct zkl_server *leader; /* NULL: the server stands alone */
    struct zkl_connection *connections[CONNECTIONS];
    int64_t sessions[CONNECTIONS];
    bool stuck[CONNECTIONS]; /* takes no output */
    struct zkl_clock clock;
    int64_t work_us;
    int64_t shown;           /* zxid of the last transaction that the log has */
    uint8_t *log;            /* sizes and payloads */
    size_t log_size;
    uint32_t refuses_in;     /* allocations until one fails; 0: none does */
    bool exhausted;          /* and all behind it */
    volatile uint8_t checksum; /* of all output, so that it is read */
};

static void *allocate(void *context, void *block, size_t old_size, size_t new_size)
{
    struct run *run = context;
    if (new_size == 0) {
        free_block(block);
        return NULL;
    }
    if (new_size > old_size && run->refuses_in > 0 && --run->refuses_in == 0) {
        if (run->exhausted) run->refuses_in = 1;
        return NULL;
    }
    return must(resize_block(block, new_size));
}

static uint8_t take(struct run *run)
{
    return run->at < run->end ? *run->at++ : 0;
}

/* --- words ---------------------------------------------------------------------- */

static struct zkl_slice text_slice(const char *text)
{
    return (struct zkl_slice) { (const uint8_t *)text, text != NULL ? strlen(text) : 0 };
}

#define QUOTA "/zookeeper/quota"
static const char *const PATHS[] = {
    "/a", "/a/b", "/a/b/c", "/a/s-", "/a/s-0000000000", "/b", "/b/e", "/", "/zookeeper",
    "/zookeeper/x", "/zookeeper/config", QUOTA, QUOTA "/a", QUOTA "/a/zookeeper_limits",
    QUOTA "/a/zookeeper_stats", QUOTA "/a/b", QUOTA "/a/b/zookeeper_limits",
    QUOTA "/a/b/zookeeper_stats", QUOTA "/zookeeper", QUOTA "/zookeeper/zookeeper_limits",
    QUOTA "/zookeeper/zookeeper_stats", QUOTA "/zookeeper_limits", QUOTA "/zookeeper_stats",
    QUOTA "/zookeeper/zookeeper_stats/x", "", NULL, "a", "//a", "/a/", "/a//b", "/a/../b", "/\x7f",
};
static const char *const TEXTS[] = {
    "", "x", NULL, "count=1,bytes=1", "count=-1,bytes=-1", "count=-1,bytes=-1=;countHardLimit=9",
    "count=3,bytes=40=;byteHardLimit=60;countHardLimit=20", "count=x", "digest", "u:p", "ip",
    "u:AAAAAAAAAAAAAAAAAAAAAAAAAAA=", "127.0.0.1", "world", "anyone", "auth",
};
static const uint8_t LONG[20000] = { 'x' };

/* One of the words, or one of very many siblings. */
static struct zkl_slice take_path(struct run *run, char name[16])
{
    uint8_t choice = take(run);
    if (choice < 3 * sizeof PATHS / sizeof PATHS[0]) {
        return text_slice(PATHS[choice % (sizeof PATHS / sizeof PATHS[0])]);
    }
    snprintf(name, 16, "%s/%d", choice % 2 == 0 ? "/a" : "/zookeeper", take(run));
    return text_slice(name);
}

static struct zkl_slice take_text(struct run *run)
{
    uint8_t choice = take(run);
    if (choice >= 250) return (struct zkl_slice) { LONG, sizeof LONG >> (choice - 250) };
    return text_slice(TEXTS[choice % (sizeof TEXTS / sizeof TEXTS[0])]);
}

static struct zkl_vector take_acl(struct run *run, struct zkl_writer *writer)
{
    static const struct {
        int32_t permissions;
        const char *scheme, *id;
    } ENTRIES[] = {
        { 31, "world", "anyone" }, { 1, "world", "anyone" }, { 31, "auth", "" },
        { 31, "digest", "u:AAAAAAAAAAAAAAAAAAAAAAAAAAA=" }, { 31, "ip", "10.0.0.0/8" },
        { 15, "ip", "127.0.0.1" }, { 31, "world", NULL }, { 32, "none", "" },
    };
    uint8_t choice = take(run);
    struct zkl_vector acl = { writer->base + writer->size, 0, 1 };
    if (choice == 255) return (struct zkl_vector) { NULL, 0, -1 };
    if (choice >= 128) acl.count = choice % 4;
    size_t start = writer->size;
    for (int32_t i = 0; i < acl.count; i++, choice = take(run)) {
        size_t entry = choice < 64 ? 0 : choice % (sizeof ENTRIES / sizeof ENTRIES[0]);
        const struct zkl_acl item = { ENTRIES[entry].permissions, text_slice(ENTRIES[entry].scheme),
                                      text_slice(ENTRIES[entry].id) };
        zkl_write_acl(writer, &item);
    }
    acl.size = writer->size - start;
    return acl;
}

/* --- requests --------------------------------------------------------------------- */

struct words { /* what a request borrows from */
    char name[16];
    uint8_t bytes[1024];
    struct zkl_writer writer;
};

static void take_request(struct run *run, int32_t op, struct words *words,
                         struct zkl_request *request)
{
    words->writer = (struct zkl_writer) { words->bytes, sizeof words->bytes, 0 };
    *request = (struct zkl_request) { .op = op, .path = take_path(run, words->name) };
    switch (op) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL:
        request->flags = take(run) % 8;
        request->data = take_text(run);
        request->acl = take_acl(run, &words->writer);
        request->ttl_ms = take(run);
        break;
    case ZKL_OP_SET_ACL:
        request->acl = take_acl(run, &words->writer);
        request->version = take(run) % 4 - 1;
        break;
    case ZKL_OP_SET_DATA:
    case ZKL_OP_SASL:
        request->data = take_text(run);
        request->version = take(run) % 4 - 1;
        break;
    case ZKL_OP_AUTH:
        request->scheme = take_text(run);
        request->data = take_text(run);
        break;
    case ZKL_OP_SET_WATCHES:
    case ZKL_OP_SET_WATCHES2: {
        request->zxid = take(run);
        for (size_t i = 0; i < ZKL_WATCH_LIST_COUNT; i++) {
            size_t start = words->writer.size;
            zkl_write_string(&words->writer, text_slice(PATHS[take(run) % 16]));
            request->watches[i] = (struct zkl_vector) { words->bytes + start,
                                                        words->writer.size - start, 1 };
        }
        break;
    }
    default:
        request->version = take(run) % 4 - 1;
        request->kind = request->version + 1;
        request->watch = request->version % 2 == 0;
        break;
    }
}

static struct zkl_vector take_operations(struct run *run, bool reads, struct zkl_writer *writer)
{
    static const int32_t WRITES[] = { ZKL_OP_CREATE,  ZKL_OP_SET_DATA,         ZKL_OP_DELETE,
                                      ZKL_OP_CREATE2, ZKL_OP_CREATE_CONTAINER, ZKL_OP_CREATE_TTL,
                                      ZKL_OP_CHECK,   ZKL_OP_CREATE };
    struct zkl_vector operations = { writer->base + writer->size, 0, take(run) % MULTI_MAX };
    size_t start = writer->size;
    for (int32_t i = 0; i < operations.count; i++) {
        struct words words;
        struct zkl_request request;
        int32_t op = WRITES[take(run) % 8];
        if (reads) op = op == ZKL_OP_CREATE ? ZKL_OP_GET_DATA : ZKL_OP_GET_CHILDREN;
        take_request(run, op, &words, &request);
        zkl_multi_write_operation(writer, &request);
    }
    operations.size = writer->size - start;
    return operations;
}

static void feed(struct run *run, size_t slot, const uint8_t *bytes, size_t size)
{
    if (run->connections[slot] == NULL) return;
    zkl_server_feed(run->connections[slot], bytes, size, run->clock);
}

static void send(struct run *run, size_t slot, int32_t xid, const struct zkl_request *request)
{
    struct zkl_writer writer = { frame, FRAME_MAX, 0 };
    const struct zkl_request_header header = { xid, request->op };
    size_t start = zkl_frame_begin(&writer);
    zkl_request_header_write(&writer, &header);
    zkl_request_write(&writer, request);
    if (!zkl_writer_fits(&writer)) return;
    zkl_frame_end(&writer, start);
    uint8_t spoilt = take(run);
    if (spoilt > 240) frame[4 + take(run) % (writer.size - 4)] ^= spoilt;
    feed(run, slot, frame, writer.size);
}

static void ask(struct run *run, size_t slot)
{
    static const int32_t OPS[] = {
        ZKL_OP_CREATE, ZKL_OP_SET_DATA, ZKL_OP_DELETE, ZKL_OP_MULTI, ZKL_OP_SET_ACL, ZKL_OP_CREATE2,
        ZKL_OP_GET_DATA, ZKL_OP_EXISTS, ZKL_OP_GET_CHILDREN, ZKL_OP_GET_CHILDREN2, ZKL_OP_GET_ACL,
        ZKL_OP_SYNC, ZKL_OP_PING, ZKL_OP_CHECK, ZKL_OP_RECONFIG, ZKL_OP_CHECK_WATCHES,
        ZKL_OP_REMOVE_WATCHES, ZKL_OP_CREATE_CONTAINER, ZKL_OP_DELETE_CONTAINER, ZKL_OP_CREATE_TTL,
        ZKL_OP_MULTI_READ, ZKL_OP_AUTH, ZKL_OP_SET_WATCHES, ZKL_OP_SASL, ZKL_OP_GET_EPHEMERALS,
        ZKL_OP_GET_ALL_CHILDREN_NUMBER, ZKL_OP_SET_WATCHES2, ZKL_OP_ADD_WATCH, ZKL_OP_WHO_AM_I,
        ZKL_OP_CLOSE_SESSION, ZKL_OP_MULTI, ZKL_OP_MULTI,
    };
    struct words words;
    struct zkl_request request;
    int32_t op = OPS[take(run) % 32];
    if (op == ZKL_OP_MULTI || op == ZKL_OP_MULTI_READ) {
        struct zkl_writer operations = { parts, FRAME_MAX, 0 };
        request = (struct zkl_request) { .op = op };
        request.operations = take_operations(run, op == ZKL_OP_MULTI_READ, &operations);
        if (!zkl_writer_fits(&operations)) request.operations.count = 0;
    } else {
        take_request(run, op, &words, &request);
    }
    send(run, slot, take(run), &request);
}

/* Quotas on /a and on the tree that they stand in: an input alone hardly ever gets that far. */
static void make_quotas(struct run *run)
{
    static const char *const NODES[][2] = {
        { "/a", "" }, { QUOTA "/a", "" },
        { QUOTA "/a/zookeeper_limits", "count=9,bytes=9=;byteHardLimit=900;countHardLimit=9" },
        { QUOTA "/a/zookeeper_stats", "" }, { QUOTA "/zookeeper", "" },
        { QUOTA "/zookeeper/zookeeper_limits", "count=9,bytes=9=;countHardLimit=200" },
        { QUOTA "/zookeeper/zookeeper_stats", "" },
    };
    uint8_t bytes[64];
    struct zkl_writer writer = { bytes, sizeof bytes, 0 };
    const struct zkl_acl open = { ZKL_ALL, text_slice("world"), text_slice("anyone") };
    zkl_write_acl(&writer, &open);
    for (size_t i = 0; i < sizeof NODES / sizeof NODES[0]; i++) {
        const struct zkl_request request = {
            .op = ZKL_OP_CREATE, .path = text_slice(NODES[i][0]), .data = text_slice(NODES[i][1]),
            .acl = { bytes, writer.size, 1 },
        };
        send(run, 0, 1, &request);
    }
}

/* --- connections ------------------------------------------------------------------ */

static void hang_up(struct run *run, size_t slot)
{
    if (run->connections[slot] == NULL) return;
    run->sessions[slot] = zkl_connection_session(run->connections[slot]);
    zkl_server_closed(run->connections[slot], run->clock);
    run->connections[slot] = NULL;
}

/* With a session of its own, or one that somebody has had. */
static void connect(struct run *run, size_t slot, uint8_t choice)
{
    const struct zkl_peer peer = { .address = { 127, 0, 0, 1 }, .address_size = 4, .port = 1234 };
    uint8_t password[ZKL_PASSWORD_SIZE] = { 0 };
    int64_t id = choice % 2 == 0 ? 0 : run->sessions[choice / 2 % CONNECTIONS];
    hang_up(run, slot);
    if (zkl_server_accept(run->server, &peer, run->clock, &run->connections[slot]) != ZKL_OK) {
        run->connections[slot] = NULL;
        return;
    }
    if (id != 0) zkl_session_password(&run->server->options, id, password);
    const struct zkl_connect_request request = {
        .timeout_ms = 4000, .session_id = id, .password = { password, sizeof password },
        .has_readonly = true,
    };
    struct zkl_writer writer = { frame, FRAME_MAX, 0 };
    size_t start = zkl_frame_begin(&writer);
    zkl_connect_request_write(&writer, &request);
    zkl_frame_end(&writer, start);
    feed(run, slot, frame, writer.size);
}

static void read_output(struct run *run, struct zkl_connection *connection)
{
    struct zkl_slice output;
    while ((output = zkl_connection_output(connection)).size > 0) {
        for (size_t i = 0; i < output.size; i += 61) run->checksum ^= output.base[i];
        run->checksum ^= output.base[output.size - 1];
        zkl_connection_sent(connection, output.size);
    }
}

/* Some tokens are answered later, others at once, as it comes. */
static void log_in(struct run *run)
{
    static const char *const NAMES[] = { "bob", "super", "app/host@REALM", "" };
    struct zkl_slice token;
    struct zkl_connection *connection = zkl_server_next_login(run->server, &token);
    if (connection == NULL) return;
    if (token.size > 0) run->checksum ^= token.base[token.size - 1];
    uint8_t choice = take(run);
    const struct zkl_login_answer answer = {
        .result = choice < 200 ? ZKL_LOGIN_DONE : choice < 230 ? ZKL_LOGIN_GOES_ON : ZKL_LOGIN_REFUSED,
        .token = token.size > 0 ? text_slice("token") : text_slice(NULL),
        .name = text_slice(NAMES[choice % 4]),
        .is_super = choice % 16 == 15,
        .why = "no",
    };
    zkl_connection_login(connection, &answer, run->clock);
}

static void serve(struct run *run)
{
    struct zkl_connection *connection;
    log_in(run);
    while ((connection = zkl_server_next_connection(run->server)) != NULL) {
        size_t slot = 0;
        while (run->connections[slot] != connection) slot++;
        if (zkl_connection_ending(connection) == ZKL_CLOSE_AT_ONCE) {
            hang_up(run, slot);
        } else if (!run->stuck[slot]) {
            read_output(run, connection);
            if (zkl_connection_ending(connection) != ZKL_STAYS) hang_up(run, slot);
        }
    }
}

/* --- the leader --------------------------------------------------------------------- */

static void lead(struct run *run)
{
    struct zkl_forward forward;
    while (zkl_server_next_forward(run->server, &forward)) {
        if (forward.kind == ZKL_FORWARD_REVALIDATE) {
            bool valid = zkl_server_revalidate(run->leader, 1, forward.session_id,
                                               forward.timeout_ms, run->clock);
            zkl_server_revalidated(run->server, forward.session_id, valid, run->clock);
        } else if (forward.op == ZKL_OP_SYNC) {
            zkl_server_synced(run->server, run->clock);
        } else {
            int status = zkl_server_forwarded(run->leader, 1, &forward, run->clock);
            ZKL_ASSERT(status == ZKL_OK);
        }
    }
}

/* What it has prepared is committed there, and learned here. It never lacks memory. */
static void hear_leader(struct run *run)
{
    uint32_t refuses_in = run->refuses_in;
    struct zkl_logged logged;
    if (run->leader == NULL) return;
    run->refuses_in = 0;
    lead(run);
    while (zkl_server_next_txn(run->leader, &logged)) {
        bool skipped;
        int status = zkl_server_learn(run->server, logged.payload, &skipped);
        ZKL_ASSERT(status == ZKL_OK && !skipped);
        zkl_server_committed(run->leader, logged.zxid, run->clock);
    }
    run->refuses_in = refuses_in;
}

/* --- the log ------------------------------------------------------------------------ */

static void write_log(struct run *run)
{
    struct zkl_logged logged;
    hear_leader(run);
    while (zkl_server_next_txn(run->server, &logged)) {
        ZKL_ASSERT(logged.zxid == run->shown + 1);
        run->shown = logged.zxid;
        size_t size = logged.payload.size;
        run->log = must(realloc(run->log, run->log_size + sizeof size + size));
        memcpy(run->log + run->log_size, &size, sizeof size);
        memcpy(run->log + run->log_size + sizeof size, logged.payload.base, size);
        run->log_size += sizeof size + size;
    }
}

static void commit(struct run *run, int64_t zxid)
{
    write_log(run);
    if (zxid > run->shown) zxid = run->shown;
    if (zxid > zkl_server_zxid(run->server)) zkl_server_committed(run->server, zxid, run->clock);
}

static void snapshot(struct run *run, uint8_t choice)
{
    uint8_t bytes[SLICE_SIZE];
    size_t size = 1;
    int64_t zxid;
    if (run->server->tree.snapshot == NULL) {
        zkl_server_snapshot_begin(run->server, &zxid);
        return;
    }
    int status = ZKL_OK;
    for (uint8_t i = 0; i <= choice % 8 && size > 0 && status == ZKL_OK; i++) {
        status = zkl_server_snapshot_next(run->server, bytes, sizeof bytes, &size);
    }
    if (size == 0 || status != ZKL_OK || choice > 250) zkl_server_snapshot_end(run->server);
}

static void pass_time(struct run *run, int64_t ms)
{
    run->clock.now_ms += ms;
    run->clock.wall_ms += ms;
    zkl_server_next_turn(run->server, run->clock);
    zkl_server_tick(run->server, run->clock);
    while (zkl_server_serve_next(run->server, run->clock)) continue;
    if (run->leader != NULL) zkl_server_tick(run->leader, run->clock);
}

/* --- a run ---------------------------------------------------------------------------- */

static void step(struct run *run)
{
    uint8_t what = take(run);
    size_t slot = what >> 4 & 3;
    switch (what & 15) {
    case 0:
        commit(run, run->shown + 1 + take(run) % 4);
        break;
    case 1:
        commit(run, INT64_MAX);
        break;
    case 2:
        connect(run, slot, take(run));
        break;
    case 3:
        hang_up(run, slot);
        break;
    case 4:
        run->stuck[slot] = what >= 128;
        if (!run->stuck[slot] && run->connections[slot] != NULL) {
            read_output(run, run->connections[slot]);
        }
        break;
    case 5:
        pass_time(run, take(run) * 40);
        break;
    case 6:
        snapshot(run, take(run));
        break;
    case 7:
        run->refuses_in = take(run);
        run->exhausted = what >= 128;
        break;
    case 8: { /* anything at all */
        size_t size = take(run), left = (size_t)(run->end - run->at);
        if (size > left) size = left;
        feed(run, slot, run->at, size);
        run->at += size;
        break;
    }
    default:
        ask(run, slot);
        break;
    }
    serve(run);
}

static struct zkl_server *start(struct run *run, struct zkl_server_options *options)
{
    options->allocator = (struct zkl_allocator) { allocate, run };
    return must(zkl_server_new(options));
}

/* A second server reads what the first has written. */
static void replay(struct run *run, struct zkl_server_options *options)
{
    struct zkl_server *server = start(run, options);
    size_t at = 0, size;
    bool skipped;
    for (; at < run->log_size; at += size) {
        memcpy(&size, run->log + at, sizeof size);
        at += sizeof size;
        struct zkl_slice payload = { run->log + at, size };
        int status = zkl_server_replay(server, payload, &skipped);
        if (status != ZKL_OK) fprintf(stderr, "replay: %s\n", zkl_server_why(server));
        ZKL_ASSERT(status == ZKL_OK && !skipped);
    }
    ZKL_ASSERT(zkl_server_digest(server) == zkl_server_digest(run->server));
    ZKL_ASSERT(server->tree.nodes.count == run->server->tree.nodes.count);
    zkl_server_free(server);
}

/* What is told of all that was asked, in lines that nobody's path has broken. */
static void ask_word(struct run *run, const char *word, const char *const kinds[2])
{
    const struct zkl_peer peer = { .address_size = 0 };
    ZKL_ASSERT(zkl_server_accept(run->server, &peer, run->clock, &run->connections[0]) == ZKL_OK);
    zkl_server_feed(run->connections[0], (const uint8_t *)word, 4, run->clock);
    pass_time(run, 1000); /* it may have to wait for its turn */
    while (zkl_server_next_connection(run->server) != NULL) {
    }
    struct zkl_slice text = zkl_connection_output(run->connections[0]);
    ZKL_ASSERT(text.size > 0);
    const uint8_t *line = memchr(text.base, '\n', text.size), *end = text.base + text.size;
    for (line++; line < end; line = (const uint8_t *)memchr(line, '\n', (size_t)(end - line)) + 1) {
        ZKL_ASSERT(memcmp(line, kinds[0], 4) == 0 || memcmp(line, kinds[1], 4) == 0);
    }
    hang_up(run, 0);
}

static void finish(struct run *run)
{
    run->refuses_in = 0;
    commit(run, INT64_MAX);
    serve(run);
    for (size_t slot = 0; slot < CONNECTIONS; slot++) hang_up(run, slot);
    run->server->work = (struct zkl_work) {
        .turn = run->server->work.turn
    }; /* time stands still */
    zkl_server_next_turn(run->server, run->clock);
    ask_word(run, "rate", (const char *const[]) { "path", "sess" });
    ask_word(run, "slow", (const char *const[]) { "slow", "slow" });
    commit(run, INT64_MAX);
    struct zkl_server_counts counts;
    zkl_server_count(run->server, &counts);
    ZKL_ASSERT(counts.connections == 0 && counts.watches == 0 && counts.outstanding == 0);
    ZKL_ASSERT(run->server->prep.count == 0 && run->server->prep.overlay->entries.count == 0);
}

static void sha1(void *context, const uint8_t *bytes, size_t size, uint8_t hash[20])
{
    (void)context;
    memset(hash, 0, 20);
    for (size_t i = 0; i < size; i++) hash[i % 20] = (uint8_t)(hash[i % 20] * 31 + bytes[i]);
}

static void not_random(void *context, uint8_t *bytes, size_t size)
{
    (void)context;
    memset(bytes, 7, size);
}

/* So slow that two requests or transactions are too many for one turn. */
static int64_t count_work(void *context)
{
    return ((struct run *)context)->work_us += 3000;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    recycle_blocks();
    struct run run = { .at = data, .end = data + size, .clock = { 1000, 1700000000000 } };
    uint8_t choice = take(&run);
    struct zkl_server_options options = {
        .crypto = { sha1, not_random, NULL },
        .frame_size_max = FRAME_MAX,
        .memory_max = choice % 8 == 7 ? 4 * 1024 * 1024 : 0,
        .schemes = ZKL_SCHEME_SASL,
        .ttl_nodes = (choice & 8) == 0,
        .enforce_quota = (choice & 16) == 0,
        .reap_interval_ms = 1000,
        .slow_request_ms = 20,
        .commands = { (const uint8_t *)"*", 1 },
    };
    if (choice % 8 == 6) options.progress = (struct zkl_progress) { count_work, &run };
    run.server = start(&run, &options);
    options.progress.report = NULL;
    if ((choice & 32) == 0) {
        zkl_server_start(run.server, run.clock);
    } else {
        run.leader = start(&run, &options);
        run.shown = INT64_C(1) << 32;
        zkl_server_serve(run.leader, ZKL_LEADER, 1, run.clock);
        zkl_server_serve(run.server, ZKL_FOLLOWER, 1, run.clock);
    }
    for (size_t slot = 0; slot < 2; slot++) connect(&run, slot, 0);
    commit(&run, INT64_MAX);
    if (choice >= 64) {
        const uint8_t *at = run.at, *end = run.end;
        run.at = run.end; /* nothing is spoilt yet */
        make_quotas(&run);
        run.at = at;
        run.end = end;
    }
    commit(&run, INT64_MAX);
    serve(&run);
    while (run.at < run.end) step(&run);
    finish(&run);
    replay(&run, &options);
    if (run.leader != NULL) {
        ZKL_ASSERT(zkl_server_zxid(run.leader) == zkl_server_zxid(run.server));
        ZKL_ASSERT(zkl_server_digest(run.leader) == zkl_server_digest(run.server));
    }
    zkl_server_free(run.leader);
    zkl_server_free(run.server);
    free(run.log);
    return 0;
}
