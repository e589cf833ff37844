/* libFuzzer target: whatever a leader sends, its tree and then transactions, is taken or refused with a
 * reason; and the tree that comes of it is the same at a third server that is sent it. The server
 * can then lead with that tree.
 *
 *   cmake -B build/fuzz -G Ninja -DCMAKE_C_COMPILER=clang-22 -DZKLUA_FUZZ=ON
 *   ninja -C build/fuzz learned_fuzz &&
 *     build/fuzz/learned_fuzz -max_total_time=60 NEW tests/fuzz/learned
 *
 * An input: a byte that says whether clients are served behind the tree, and in which pieces it comes;
 * two with its size; the tree; then transactions, each with two bytes for its size. They get the zxids
 * that they need. With the size 0, the server keeps the tree that it was created with. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "blocks.h"
#include "server/state.h"
#include "wire/bytes.h"

enum { SERVED = 1, TREE_ZXID = 5, HEAD_SIZE = 3, ZXID_AT = 12 };

_Noreturn void zkl_assert_failed(const char *expression, const char *file, int line)
{
    fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, expression);
    abort();
}

static void *allocate(void *context, void *block, size_t old_size, size_t new_size)
{
    (void)context;
    (void)old_size;
    if (new_size == 0) {
        free_block(block);
        return NULL;
    }
    void *moved = resize_block(block, new_size);
    if (moved == NULL) abort();
    return moved;
}

static void no_random(void *context, uint8_t *bytes, size_t size)
{
    (void)context;
    memset(bytes, 7, size);
}

static void no_sha1(void *context, const uint8_t *bytes, size_t size, uint8_t hash[20])
{
    (void)context;
    (void)bytes;
    memset(hash, (int)size, 20);
}

static struct zkl_server *make_server(void)
{
    const struct zkl_server_options options = {
        .allocator = { allocate, NULL },
        .crypto = { no_sha1, no_random, NULL },
        .ttl_nodes = true,
        .history_max = 4096,
    };
    return zkl_server_new(&options);
}

/* In a block of its own exact size, so that one byte too far is found. */
static struct zkl_slice copy(const uint8_t *bytes, size_t size)
{
    uint8_t *block = allocate(NULL, NULL, 0, size + 1);
    uint8_t *end = block + 1;
    if (size > 0) memcpy(end, bytes, size);
    return (struct zkl_slice) { end, size };
}

static void drop(struct zkl_slice slice)
{
    free((uint8_t *)(uintptr_t)slice.base - 1);
}

/* Pieces of `step`, each behind what was left of those before. */
static int receive(struct zkl_server *server, const uint8_t *bytes, size_t size, size_t step,
                   bool *whole)
{
    size_t taken = 0, there = 0;
    int status = ZKL_OK;
    *whole = false;
    zkl_server_receive_begin(server, TREE_ZXID);
    while (there < size && status == ZKL_OK && !*whole) {
        there = size - there > step ? there + step : size;
        struct zkl_slice piece = copy(bytes + taken, there - taken), stream = piece;
        status = zkl_server_receive(server, &stream, whole);
        taken += piece.size - stream.size;
        drop(piece);
    }
    ZKL_ASSERT(status == ZKL_OK || zkl_server_why(server)[0] != '\0');
    return status;
}

static void learn(struct zkl_server *server, const uint8_t *at, const uint8_t *end)
{
    while (end - at >= 2) {
        size_t size = (size_t)(at[0] << 8 | at[1]);
        at += 2;
        if (size > (size_t)(end - at)) size = (size_t)(end - at);
        struct zkl_slice payload = copy(at, size);
        int64_t zxid = zkl_server_last_zxid(server) + 1;
        if (size >= ZKL_TXN_HEADER_SIZE) {
            zkl_store_i64((uint8_t *)(uintptr_t)payload.base + ZXID_AT, zxid);
        }
        bool skipped;
        int status = zkl_server_learn(server, payload, &skipped);
        ZKL_ASSERT(status == ZKL_OK || zkl_server_why(server)[0] != '\0');
        drop(payload);
        at += size;
    }
}

static void commit(struct zkl_server *server, struct zkl_clock clock)
{
    struct zkl_logged logged;
    while (zkl_server_next_txn(server, &logged)) continue;
    zkl_server_committed(server, zkl_server_last_zxid(server), clock);
}

static void send_on(struct zkl_server *server)
{
    static uint8_t slice[ZKL_SNAPSHOT_SLICE_MIN];
    struct zkl_buffer tree;
    int64_t zxid;
    size_t size;
    bool whole;
    const struct zkl_allocator allocator = { allocate, NULL };
    zkl_buffer_init(&tree, &allocator);
    ZKL_ASSERT(zkl_server_send_begin(server, &zxid) == ZKL_OK);
    do {
        ZKL_ASSERT(zkl_server_snapshot_next(server, slice, sizeof slice, &size) == ZKL_OK);
        if (size > 0 && !zkl_buffer_append(&tree, slice, size)) abort();
    } while (size > 0);
    zkl_server_snapshot_end(server);
    struct zkl_server *third = make_server();
    int status = receive(third, zkl_buffer_start(&tree), zkl_buffer_size(&tree), 1000, &whole);
    if (status != ZKL_OK) fprintf(stderr, "%s\n", zkl_server_why(third));
    ZKL_ASSERT(status == ZKL_OK && whole);
    ZKL_ASSERT(zkl_server_digest(third) == zkl_server_digest(server));
    zkl_server_free(third);
    zkl_buffer_free(&tree);
}

/* Long enough for sessions, containers and TTL nodes to expire. */
static void lead(struct zkl_server *server)
{
    struct zkl_clock clock = { 1, 1 };
    zkl_server_retire(server, clock);
    zkl_server_serve(server, ZKL_LEADER, 1, clock);
    for (int turn = 0; turn < 8; turn++) {
        clock.now_ms = clock.wall_ms = zkl_server_deadline(server);
        if (clock.now_ms == ZKL_NEVER) break;
        zkl_server_tick(server, clock);
        commit(server, clock);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    recycle_blocks();
    if (size < HEAD_SIZE) return 0;
    size_t tree_size = (size_t)(bytes[1] << 8 | bytes[2]);
    if (tree_size > size - HEAD_SIZE) tree_size = size - HEAD_SIZE;
    struct zkl_server *server = make_server();
    const uint8_t *tree = bytes + HEAD_SIZE;
    bool whole = true;
    size_t step = (size_t)(bytes[0] >> 1) * 8 + 1;
    int status = tree_size > 0 ? receive(server, tree, tree_size, step, &whole) : ZKL_OK;
    if (status == ZKL_OK && whole) {
        const struct zkl_clock clock = { 1, 1 };
        if ((bytes[0] & SERVED) != 0) zkl_server_serve(server, ZKL_OBSERVER, 1, clock);
        learn(server, tree + tree_size, bytes + size);
        commit(server, clock);
        send_on(server);
        lead(server);
    }
    zkl_server_free(server);
    return 0;
}
