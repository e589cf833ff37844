/* libFuzzer target: whatever lies in a log, a start reads it or refuses it with a reason; and what
 * has started once starts again, with the same nodes. Who only looks at the past of nodes comes to
 * the log's end in any case, and has seen all that a start has.
 *
 *   cmake -B build/fuzz -G Ninja -DCMAKE_C_COMPILER=clang-22 -DZKLUA_FUZZ=ON
 *   ninja -C build/fuzz log_fuzz && build/fuzz/log_fuzz -max_total_time=60 NEW tests/fuzz/log
 *
 * tests/fuzz/log holds inputs to begin with, those that found something among them; what is found
 * anew goes to NEW. The first byte of an input says how the rest becomes log.1: as it is, or as
 * entries (two bytes with the size, then the payload) that get what no mutation hits: checksum, end
 * byte, and zxids that follow each other. The next two become the watermark. */
#include "directory.h"

#include "store/changes.h"
#include "wire/bytes.h"

enum {
    WITH_ENTRIES = 1,
    OWN_ZXIDS = 2,    /* as they are in the payloads */
    WITH_MARK = 4,    /* that says that one byte's worth of zxids was durable */
    WITH_ZEROS = 8,   /* behind all, as space that was set aside */
    AS_METADATA = 128 /* the input is also zklua.mismatches and zklua.ensemble */
};

static void append_entries(struct zkl_buffer *log, const uint8_t **bytes, size_t *size, bool number)
{
    for (int64_t zxid = 1; *size >= 2; zxid++) {
        size_t entry = (size_t)(*bytes)[0] << 8 | (*bytes)[1];
        if (entry < 32 || entry > *size - 2) break; /* what is left is no entry */
        uint8_t *payload = must(malloc(entry));
        memcpy(payload, *bytes + 2, entry);
        if (number) zkl_store_i64(payload + 12, zxid);
        if (!zkl_log_append(log, (struct zkl_slice) { payload, entry })) abort();
        free(payload);
        *bytes += 2 + entry;
        *size -= 2 + entry;
    }
}

static void make_log(const uint8_t *bytes, size_t size, uint8_t mode)
{
    static const uint8_t zeros[4096];
    static const struct zkl_allocator allocator = { allocate, NULL };
    uint8_t header[ZKL_LOG_HEADER_SIZE];
    struct zkl_buffer log;
    zkl_buffer_init(&log, &allocator);
    zkl_log_header(header);
    bool whole = (mode & WITH_ENTRIES) != 0;
    if (whole && !zkl_buffer_append(&log, header, sizeof header)) abort();
    if (whole) append_entries(&log, &bytes, &size, (mode & OWN_ZXIDS) == 0);
    if (size > 0 && !zkl_buffer_append(&log, bytes, size)) abort();
    if ((mode & WITH_ZEROS) != 0 && !zkl_buffer_append(&log, zeros, sizeof zeros)) abort();
    size = zkl_buffer_size(&log);
    put_file("log.1", size > 0 ? zkl_buffer_start(&log) : zeros, size);
    zkl_buffer_free(&log);
}

static void make_metadata(const uint8_t *bytes, size_t size)
{
    const struct zkl_place place = { .files = &memory_files };
    struct zkl_store_report report = { .text = "" };
    struct zkl_ensemble_id identity;
    put_file(ZKL_MISMATCHES_NAME, bytes, size);
    put_file("zklua.ensemble", bytes, size);
    int status = zkl_identity_file_read(&place, &identity, &report);
    ZKL_ASSERT(status == 0 ? identity.state != ZKL_IDENTITY_NONE : status == -EBADMSG);
}

static void make_mark(int64_t zxid, int64_t offset)
{
    const struct zkl_place place = { .allocator = { allocate, NULL }, .files = &memory_files };
    const struct zkl_mark mark = { zxid, 1, offset };
    struct zkl_mark_file file;
    if (zkl_mark_open(&file, &place, &mark) != 0) abort();
    zkl_mark_close(&file);
}

/* --- the past of nodes ---------------------------------------------------------------- */

static void on_change(void *context, const struct zkl_node_change *change)
{
    *(size_t *)context += change->path.size;
    ZKL_ASSERT(change->path.size > 0 && change->path.base[0] == '/');
}

static void on_gap(void *context, const struct zkl_log_gap *gap)
{
    *(size_t *)context += gap->wrong == NULL ? 1 : strlen(gap->wrong);
}

/* The last transaction that was seen. */
static int64_t read_changes(void)
{
    size_t told = 0;
    const struct zkl_changes_listener listener = {
        .change = on_change,
        .gap = on_gap,
        .context = &told,
    };
    const struct zkl_changes_options options = {
        .allocator = { allocate, NULL },
        .files = &memory_files,
        .data_directory = "d",
        .path = { (const uint8_t *)"/", 1 },
        .scope = ZKL_CHANGES_BELOW,
        .last = 100,
        .recent_size = 4096,
        .held_size = 4096,
    };
    struct zkl_changes_progress progress;
    struct zkl_store_report report;
    int status;
    struct zkl_changes *changes = must(zkl_changes_new(&options, &status, &report));
    while ((status = zkl_changes_step(changes, 100, &report)) == 1) {
    }
    ZKL_ASSERT(status == 0);
    while (zkl_changes_tell(changes, 10, &listener)) {
    }
    zkl_changes_progress(changes, &progress);
    zkl_changes_free(changes);
    ZKL_ASSERT(allocated == 0);
    return progress.last_zxid;
}

/* --- starts ------------------------------------------------------------------------------ */

static void start_again(int64_t zxid, uint64_t digest, uint64_t nodes)
{
    struct start again = start_server();
    struct zkl_server_counts counts;
    if (again.store == NULL) fprintf(stderr, "%s\n", again.report.text);
    ZKL_ASSERT(again.store != NULL);
    serve(&again);
    zkl_server_count(again.server, &counts);
    ZKL_ASSERT(zkl_server_zxid(again.server) == zxid);
    ZKL_ASSERT(zkl_server_digest(again.server) == digest && counts.nodes == nodes);
    end(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    recycle_blocks();
    if (size < 3) return 0;
    if ((bytes[0] & WITH_MARK) != 0) make_mark(bytes[1], (int64_t)bytes[2] * 16);
    make_log(bytes + 3, size - 3, bytes[0]);
    if ((bytes[0] & AS_METADATA) != 0) make_metadata(bytes + 3, size - 3);
    int64_t seen = read_changes();
    allocated_most = allocated;
    struct start first = start_server();
    /* Three megabytes for what there always is; a node takes more than its entry, within bounds. */
    ZKL_ASSERT(allocated_most < (3 << 20) + 64 * size);
    if (first.store != NULL) {
        struct zkl_server_counts counts;
        ZKL_ASSERT(zkl_server_zxid(first.server) <= seen);
        serve(&first);
        end_sessions(&first);
        zkl_server_count(first.server, &counts);
        int64_t zxid = zkl_server_zxid(first.server);
        uint64_t digest = zkl_server_digest(first.server);
        end(&first);
        start_again(zxid, digest, counts.nodes);
    } else {
        end(&first);
    }
    remove_files();
    return 0;
}
