/* The public calls, put together from the parts.
 *
 * append, seal, batch_empty and wants_snapshot are the server's thread: they touch the batch in
 * the making and what decides about the next snapshot. flush touches the log and the
 * watermark; the snapshot calls and purge touch neither, so that a second thread may make them
 * meanwhile. sync_mark only syncs an open file, and may run on a third. A call that needs the
 * watermark durable syncs it itself, and never relies on that one.
 * Server and log meet in seal, which hands a batch over while no flush is on. */
#include "store/running.h"

#include <errno.h>
#include <string.h>

#define SNAPSHOT_COUNT_DEFAULT 100000
#define SNAPSHOT_BYTES_DEFAULT (INT64_C(4) << 30)
#define LOGS_READ_MAX 32 /* by a start without another snapshot being due */
/* Where snapshots let old logs go, a log has so many bytes, or so many times those of what is there,
 * before the next one: a few nodes that are written all the time do not fill a disk, all snapshots
 * together are a quarter of the logs, and the past in 1 GiB is some hundreds of files. */
#define HISTORY_BYTES_MIN (3 * 1024 * 1024)
#define HISTORY_TIMES 4
#define ROOM_SIZE (64 * 1024) /* that a start wants to find */

/* --- open and close --------------------------------------------------------------------- */

/* The mark as recovery leaves it. What lies on a full disk can still be read, as --to-ensemble
 * does; who wants to write asks for room, and the first batch tries again. */
static int open_mark(struct zkl_store *store, const struct zkl_recovery *recovery,
                     struct zkl_store_report *report)
{
    struct zkl_mark mark = { recovery->zxid, recovery->last_log, recovery->last_log_end };
    int status = zkl_mark_open(&store->mark, &store->held, &mark);
    store->mark.mark = mark;
    if (status == 0) return 0;
    if (zkl_is_full(status)) {
        zkl_warn(report, "cannot create %s/zklua.mark: the disk is full", store->place.log);
        return 0;
    }
    return zkl_failed(report, status, "cannot write %s/zklua.mark", store->place.log);
}

/* For whoever serves it next. Most directories are no member's, and have never left epoch 0. */
static int keep_epochs(struct zkl_store *store, struct zkl_store_report *report)
{
    int64_t zxid = store->mark.mark.zxid;
    int status = zxid >> 32 > 0 ? zkl_epochs_keep(&store->held, zxid) : 0;
    if (status == 0 || zkl_is_full(status)) return 0;
    return zkl_failed(report, status, "cannot write the epoch files in %s", store->place.data);
}

/* From here on names are only looked at, to see that they still lead here. */
static void hold_place(struct zkl_store *store)
{
    struct zkl_place *place = &store->place, *held = &store->held;
    const struct zkl_files *files = place->files;
    const struct zkl_locks *locks = &store->locks;
    *held = *place;
    files->locate(files->context, locks->data.directory, held->data, place->data);
    if (place->apart) files->locate(files->context, locks->log.directory, held->log, place->log);
    else memcpy(held->log, held->data, sizeof held->log);
    if (!place->apart) memcpy(place->log, place->data, sizeof place->log);
}

static void note_snapshot(struct zkl_store *store, const char *name)
{
    const struct zkl_files *files = store->place.files;
    int file = files->open(files->context, store->place.data, name, ZKL_OPEN_READ);
    if (file < 0) return; /* it counts as small */
    int64_t size = files->size(files->context, file);
    if (size > 0) store->snapshot_size = size;
    files->close(files->context, file);
}

void zkl_store_go_on(struct zkl_store *store, const struct zkl_recovery *recovery)
{
    store->base = (struct zkl_found) { ZKL_FILE_SNAPSHOT, 0, "snapshot.0" };
    if (recovery->snapshot_zxid >= 0) {
        store->base.zxid = recovery->snapshot_zxid;
        memcpy(store->base.name, recovery->snapshot_name, sizeof store->base.name);
        note_snapshot(store, recovery->snapshot_name);
    }
    if (recovery->snapshot_zxid > 0) zkl_purge_verified(&store->purger, &store->base);
    /* What was read again counts as logged: servers of which each writes little would never
     * take a snapshot otherwise, and each start would cost more than the one before. */
    store->count = recovery->replayed < UINT32_MAX / 2 ? (uint32_t)recovery->replayed
                                                       : UINT32_MAX / 2;
    store->bytes = recovery->replayed_bytes;
    store->snapshot_due = recovery->without_snapshot || recovery->logs_read > LOGS_READ_MAX;
    /* Programs that come and go, each with a server of its own, leave one log and not thousands. */
    if (recovery->goes_on && !store->snapshot_due) {
        zkl_log_resume(&store->log, recovery->last_log, recovery->last_log_end);
    }
}

static int recover(struct zkl_store *store, const struct zkl_store_options *options,
                   const struct zkl_sink *sink, struct zkl_store_report *report)
{
    struct zkl_recovery recovery;
    int status = zkl_place_check_apart(&store->place, report);
    if (status == 0) status = zkl_recover(&store->place, options, sink, &recovery, report);
    if (status == 0 && recovery.fresh) status = zkl_place_check_version(&store->place, report);
    /* Without a mark this may be the first start, or one before was killed at its beginning:
     * directories that are there need not be durable. A mark says that they are. */
    if (status == 0 && (store->place.made || !recovery.marked)) {
        status = zkl_place_sync(&store->place, report);
    }
    if (status == 0) status = zkl_recover_repair(&store->place, &recovery, report);
    if (status == 0) status = zkl_halves_join(&store->place, options->seed, report);
    if (status == 0 && recovery.fresh && options->is_member) {
        status = zkl_epoch_forget(&store->place, report);
    }
    if (status == 0 && recovery.fresh) status = zkl_genesis_make(&store->place, report);
    if (status != 0) return status;
    report->fresh = recovery.fresh;
    hold_place(store);
    /* Apache ZooKeeper starts a new log, and updates no watermark. */
    if (!recovery.marked || recovery.mark.log != recovery.last_log) {
        zkl_lock_drop_records(store->place.files, &store->locks.data);
    }
    status = open_mark(store, &recovery, report);
    if (status == 0) status = keep_epochs(store, report);
    if (status == 0) zkl_store_go_on(store, &recovery);
    return status;
}

/* Spread, so that servers that began together do not write snapshots together. */
void zkl_store_draw_limits(struct zkl_store *store)
{
    store->count = 0;
    store->bytes = 0;
    uint32_t half = store->snapshot_count / 2;
    store->count_limit = half + (uint32_t)zkl_random_below(&store->random, half);
    int64_t bytes = store->snapshot_bytes_max;
    store->bytes_limit = bytes < 0 ? INT64_MAX
                                   : bytes / 2 + zkl_random_below(&store->random, bytes / 2);
}

static struct zkl_store *allocate_store(const struct zkl_store_options *options)
{
    struct zkl_store *store = zkl_allocate(&options->allocator, sizeof *store);
    if (store == NULL) return NULL;
    memset(store, 0, sizeof *store);
    store->locks = (struct zkl_locks) ZKL_LOCKS_NONE;
    store->mark.file = store->snapshot.file = -1;
    store->epochs = (struct zkl_held) { -1, -1, -1 };
    store->snapshot.place = &store->held;
    store->purger.snapshots = options->snapshots_kept;
    store->purger.history_ms = options->history_ms;
    store->purger.history_bytes = options->history_bytes;
    store->log_purger = store->purger;
    store->keeps_all = options->keeps_all;
    store->needs_initialize = options->needs_initialize;
    store->snapshot_count = options->snapshot_count;
    if (store->snapshot_count == 0) store->snapshot_count = SNAPSHOT_COUNT_DEFAULT;
    store->snapshot_bytes_max = options->snapshot_bytes_max;
    if (store->snapshot_bytes_max == 0) store->snapshot_bytes_max = SNAPSHOT_BYTES_DEFAULT;
    store->random.state = options->seed;
    store->making = &store->batches[0];
    store->sealed = &store->batches[1];
    for (int i = 0; i < 2; i++) zkl_buffer_init(&store->batches[i].bytes, &options->allocator);
    zkl_log_init(&store->log, &store->held, options);
    zkl_store_draw_limits(store);
    return store;
}

static void free_store(struct zkl_store *store)
{
    struct zkl_allocator allocator = store->place.allocator;
    zkl_log_abandon(&store->log);
    zkl_mark_close(&store->mark);
    zkl_lock_release(&store->locks, &store->place);
    for (int i = 0; i < 2; i++) zkl_buffer_free(&store->batches[i].bytes);
    zkl_release(&allocator, store, sizeof *store);
}

struct zkl_store *zkl_store_open_sink(const struct zkl_store_options *options,
                                      const struct zkl_sink *sink,
                                      struct zkl_store_report *report)
{
    memset(report, 0, sizeof *report);
    struct zkl_store *store = allocate_store(options);
    if (store == NULL) {
        zkl_failed(report, -ENOMEM, "cannot open %s", options->data_directory);
        return NULL;
    }
    store->place.allocator = options->allocator;
    store->place.files = options->files;
    int status = zkl_place_init(&store->place, options, report);
    if (status == 0) status = zkl_place_make(&store->place, options, report);
    if (status == 0) {
        status = zkl_lock_take(&store->locks, &store->place,
                               options->owner != NULL ? options->owner : "", options->keeps_records,
                               report);
    }
    if (status == 0) status = recover(store, options, sink, report);
    if (status == 0) return store;
    free_store(store);
    return NULL;
}

int zkl_store_records_file(const struct zkl_store *store)
{
    return store->locks.data.file;
}

void zkl_store_close(struct zkl_store *store)
{
    struct zkl_store_report nobody_reads = { .text = "" };
    zkl_snapshot_writer_abort(&store->snapshot);
    if (store->failure == 0 && store->mark_failure == 0) {
        zkl_log_finish(&store->log);
        if (store->mark.file >= 0) zkl_mark_sync(&store->mark);
        keep_epochs(store, &nobody_reads);
    }
    free_store(store);
}

/* --- the log ---------------------------------------------------------------------------- */

bool zkl_store_append(struct zkl_store *store, const struct zkl_logged *logged)
{
    struct batch *batch = store->making;
    if (batch->count == 0) {
        uint8_t header[ZKL_LOG_HEADER_SIZE];
        zkl_log_header(header);
        zkl_buffer_clear(&batch->bytes);
        if (!zkl_buffer_append(&batch->bytes, header, sizeof header)) return false;
        batch->first_zxid = logged->zxid;
    }
    if (!zkl_log_append(&batch->bytes, logged->payload)) return false;
    batch->last_zxid = logged->zxid;
    batch->count++;
    store->count++;
    store->bytes += (int64_t)(logged->payload.size + ZKL_ENTRY_OVERHEAD);
    return true;
}

bool zkl_store_batch_empty(const struct zkl_store *store)
{
    return store->making->count == 0;
}

static bool is_snapshot_due(const struct zkl_store *store)
{
    if (store->count > store->count_limit || store->bytes > store->bytes_limit) return true;
    if (store->keeps_all || store->snapshot_bytes_max < 0) return false;
    return store->bytes > HISTORY_BYTES_MIN &&
           store->bytes / HISTORY_TIMES > store->snapshot_size;
}

void zkl_store_seal(struct zkl_store *store)
{
    struct batch *batch = store->making;
    ZKL_ASSERT(store->sealed->count == 0); /* flush is done with the one before */
    store->making = store->sealed;
    store->sealed = batch;
    store->making->begins_log = false;
    if (is_snapshot_due(store)) {
        store->snapshot_due = true;
        store->making->begins_log = true;
        zkl_store_draw_limits(store);
    }
}

/* Whole entries off the front: one at least, of ZKL_PIECE_MAX bytes together if they are
 * more. What lies between two syncs is never more, which tail.c builds on. */
static size_t next_piece(const uint8_t *bytes, size_t left, int64_t *last_zxid)
{
    size_t size = 0;
    while (size < left) {
        size_t entry = zkl_log_entry_size(bytes + size);
        if (size > 0 && size + entry > ZKL_PIECE_MAX) break;
        *last_zxid = zkl_log_entry_zxid(bytes + size);
        size += entry;
    }
    return size;
}

int zkl_store_put_mark(struct zkl_store *store, const struct zkl_mark *mark, bool sync)
{
    if (store->mark.file < 0) {
        int status = zkl_mark_open(&store->mark, &store->held, mark);
        return status == 0 ? zkl_sync_names(store->held.files, store->held.log) : status;
    }
    int status = zkl_mark_write(&store->mark, mark);
    if (status != 0) return status;
    store->mark_unsynced = !sync;
    return sync ? zkl_mark_sync(&store->mark) : 0;
}

/* Behind each sync of the log. A log that has just begun holds nothing that the mark knows: it
 * is synced before anybody is told, and before more is written there. */
static int move_mark(struct zkl_store *store, int64_t zxid, bool sync)
{
    struct zkl_mark mark = { zxid, store->log.first_zxid, store->log.position };
    return zkl_store_put_mark(store, &mark, sync);
}

bool zkl_store_make_room(struct zkl_store *store, struct zkl_purger *purger)
{
    int64_t left = store->keeps_all ? 0 : zkl_purge_oldest(purger, &store->held);
    if (left > 0) store->made_room = left;
    return left > 0;
}

int64_t zkl_store_made_room(struct zkl_store *store)
{
    return atomic_exchange(&store->made_room, 0);
}

static int write_piece(struct zkl_store *store, const uint8_t *bytes, size_t size, int64_t zxid)
{
    int status;
    do {
        status = zkl_log_write(&store->log, bytes, size, zxid);
    } while (status != 0 && store->log.full && zkl_store_make_room(store, &store->log_purger));
    return status;
}

static int write_batch(struct zkl_store *store, const struct batch *batch)
{
    const uint8_t *bytes = zkl_buffer_start(&batch->bytes);
    size_t at = ZKL_LOG_HEADER_SIZE, end = zkl_buffer_size(&batch->bytes);
    if (batch->begins_log) zkl_log_finish(&store->log);
    while (at < end) {
        bool begins = store->log.file < 0;
        int64_t zxid = 0;
        size_t size = next_piece(bytes + at, end - at, &zxid);
        int status = write_piece(store, bytes + at, size, batch->first_zxid);
        if (status == 0) status = move_mark(store, zxid, begins);
        if (status != 0) return status;
        at += size;
    }
    if (store->log.bytes_max > 0 && store->log.position > store->log.bytes_max) {
        zkl_log_finish(&store->log);
    }
    return 0;
}

/* The first of the directories to which its name does not lead any more, or NULL. */
static const char *find_gone(const struct zkl_store *store)
{
    const struct zkl_place *place = &store->place;
    const struct zkl_files *files = place->files;
    int data = store->locks.data.directory, log = store->locks.log.directory;
    if (files->same(files->context, data, place->data, NULL) != 0) return place->data;
    if (!place->apart || files->same(files->context, log, place->log, NULL) == 0) return NULL;
    return place->log;
}

/* The same for the log that is open, whose name has the directory's in it. */
static const char *find_gone_log(const struct zkl_store *store)
{
    const struct zkl_place *place = &store->place;
    char name[ZKL_NAME_SIZE_MAX];
    if (store->log.file < 0) return NULL;
    zkl_log_name(name, store->log.first_zxid);
    if (place->files->same(place->files->context, store->log.file, place->log, name) == 0) {
        return NULL;
    }
    return place->log;
}

static int refuse_gone(const char *directory, struct zkl_store_report *report)
{
    zkl_headline(report,
                 "%s changed while the server was running: the directory or its "
                 "transaction log was moved or removed, or a disk was mounted over it; "
                 "new writes would be lost at the next start; restore the directory, then "
                 "restart",
                 directory);
    return -ESTALE;
}

int zkl_store_usable(struct zkl_store *store, struct zkl_store_report *report)
{
    memset(report, 0, sizeof *report);
    if (store->failure == 0) store->failure = store->mark_failure;
    if (store->failure != 0) {
        return zkl_failed(report, store->failure, "writes to %s stopped after an earlier error",
                          store->place.log);
    }
    const char *gone = find_gone(store);
    if (gone == NULL) gone = find_gone_log(store);
    return gone == NULL ? 0 : (store->failure = refuse_gone(gone, report));
}

int zkl_store_pause(struct zkl_store *store, struct zkl_store_report *report)
{
    ZKL_ASSERT(store->making->count == 0 && store->sealed->count == 0);
    int status = zkl_store_usable(store, report);
    if (status == 0) zkl_log_finish(&store->log);
    return status;
}

static int refuse_batch(const struct zkl_store *store, const struct batch *batch,
                        struct zkl_store_report *report)
{
    return zkl_failed(report, store->failure,
                      "%s/log.%llx: write failed after offset %lld, from zxid 0x%llx onward; no "
                      "acknowledged write depends on it; %s, then restart",
                      store->place.log, (unsigned long long)store->log.first_zxid,
                      (long long)store->log.position, (unsigned long long)batch->first_zxid,
                      zkl_write_remedy(store->failure));
}

int zkl_store_flush(struct zkl_store *store, int64_t *zxid, struct zkl_store_report *report)
{
    struct batch *batch = store->sealed;
    memset(report, 0, sizeof *report);
    if (store->failure == 0) store->failure = store->mark_failure;
    if (batch->count == 0 && store->failure == 0) {
        *zxid = store->mark.mark.zxid;
        return 0;
    }
    if (store->failure == 0) store->failure = write_batch(store, batch);
    /* Behind the sync and before anybody is told: what counts is where it lies now. */
    bool open = store->failure == 0 && store->log.file >= 0;
    const char *gone = open ? find_gone_log(store) : find_gone(store);
    if (gone != NULL) store->failure = refuse_gone(gone, report);
    else if (store->failure != 0) refuse_batch(store, batch, report);
    if (store->failure != 0) {
        /* Never again: after a failed sync nobody knows which pages reached the disk, and the
         * next sync would say that all is well. */
        report->zxid_first = batch->first_zxid;
        report->zxid_last = batch->last_zxid;
        zkl_log_abandon(&store->log);
        return store->failure;
    }
    *zxid = batch->last_zxid;
    batch->count = 0;
    return 0;
}

bool zkl_store_mark_needs_sync(const struct zkl_store *store)
{
    return store->mark_unsynced;
}

int zkl_store_sync_mark(struct zkl_store *store, int64_t now_ms, struct zkl_store_report *report)
{
    const struct zkl_files *files = store->held.files;
    memset(report, 0, sizeof *report);
    if (now_ms - store->mark_synced_ms < ZKL_MARK_INTERVAL_MS) return 0;
    if (!atomic_exchange(&store->mark_unsynced, false)) return 0;
    store->mark_synced_ms = now_ms;
    int status = files->sync(files->context, store->mark.file);
    if (status == 0) return 0;
    store->mark_failure = status;
    return zkl_failed(report, status, "%s/zklua.mark", store->place.log);
}

/* --- snapshots -------------------------------------------------------------------------- */

bool zkl_store_wants_snapshot(struct zkl_store *store)
{
    bool due = store->snapshot_due;
    store->snapshot_due = false;
    return due;
}

int zkl_store_snapshot_begin(struct zkl_store *store, int64_t zxid)
{
    return zkl_snapshot_writer_begin(&store->snapshot, zxid, ZKL_FILE_SNAPSHOT);
}

int zkl_store_snapshot_write(struct zkl_store *store, const uint8_t *bytes, size_t size)
{
    int64_t before = store->snapshot.size;
    int status;
    do {
        status = zkl_snapshot_writer_write(&store->snapshot, bytes, size);
    } while (zkl_is_full(status) && store->snapshot.size == before &&
             zkl_store_make_room(store, &store->purger));
    if (status != 0) zkl_snapshot_writer_abort(&store->snapshot);
    return status;
}

/* Without room for both copies, the uncompressed one is better than none. */
int zkl_store_compress_snapshot(struct zkl_store *store)
{
    enum zkl_compression method = store->place.compression;
    if (method == ZKL_COMPRESSION_NONE) return 0;
    int status = zkl_snapshot_compress(&store->snapshot, method == ZKL_COMPRESSION_GZIP
                                                             ? ZKL_FILE_SNAPSHOT_GZIP
                                                             : ZKL_FILE_SNAPSHOT_SNAPPY);
    if (status == 0 || zkl_is_full(status)) return 0;
    zkl_snapshot_writer_abort(&store->snapshot);
    return status;
}

int zkl_store_snapshot_finish(struct zkl_store *store)
{
    int status = zkl_snapshot_writer_complete(&store->snapshot, true);
    int64_t size = store->snapshot.size;
    if (status == 0) status = zkl_store_compress_snapshot(store);
    if (status == 0) status = zkl_snapshot_writer_publish(&store->snapshot);
    if (status != 0) return status;
    store->snapshot_size = size;
    store->base = zkl_snapshot_published(&store->snapshot);
    zkl_purge_verified(&store->purger, &store->base);
    return store->keeps_all ? 0 : zkl_store_purge(store);
}

void zkl_store_snapshot_abort(struct zkl_store *store)
{
    zkl_snapshot_writer_abort(&store->snapshot);
}

int zkl_store_purge(struct zkl_store *store)
{
    return zkl_purge(&store->purger, &store->held);
}

static int try_room(const struct zkl_place *place)
{
    static const uint8_t bytes[ROOM_SIZE];
    static const char name[] = ZKL_TEMPORARY_PREFIX "room";
    const struct zkl_files *files = place->files;
    int file = files->open(files->context, place->log, name, ZKL_OPEN_CREATE);
    if (file < 0) return file;
    int status = zkl_file_write(files, file, bytes, sizeof bytes, 0);
    files->close(files->context, file);
    files->remove(files->context, place->log, name);
    return status;
}

int zkl_store_room(struct zkl_store *store, struct zkl_store_report *report)
{
    memset(report, 0, sizeof *report);
    int status;
    bool full;
    do {
        status = try_room(&store->held);
        full = zkl_is_full(status);
    } while (full && zkl_store_make_room(store, &store->log_purger));
    if (status == 0) return 0;
    return zkl_failed(report, status,
                      "cannot write to %s; %s, then restart; all acknowledged writes are present",
                      store->place.log, full ? "free space" : zkl_write_remedy(status));
}
