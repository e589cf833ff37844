/* The end of the log is taken back: a leader has told a member that what is there was never decided.
 * And the tree is read from disk again, as a start reads it, behind that and wherever it is in doubt.
 *
 * Nothing is removed before the server has been read up to there. Then the power may fail behind
 * every step, and a start finds the beginning of what there was, up to the cut at least:
 *
 *   1. the watermark is lowered: it promises no more than will be left;
 *   2. snapshots that are newer go, but for the one that a start begins with now;
 *   3. logs that begin later go, the newest first, one by one: a gap would be damage;
 *   4. the log with the cut in it becomes shorter;
 *   5. the one snapshot that was spared goes, if it is newer. Until then it stands for all there is.
 *
 * A snapshot that outlived its log would bring back what was cut off. */
#include <errno.h>
#include <string.h>

#include "store/running.h"

/* --- the end of the log ------------------------------------------------------------------- */

static int read_to(struct zkl_log_reader *reader, int64_t zxid, struct zkl_mark *end)
{
    struct zkl_entry entry;
    enum zkl_step step;
    while ((step = zkl_log_reader_next(reader, &entry)) == ZKL_STEP_ENTRY && entry.zxid <= zxid) {
        *end = (struct zkl_mark) { entry.zxid, reader->first_zxid, reader->at };
    }
    return step == ZKL_STEP_FAILED ? reader->error : 0;
}

int zkl_store_find_end(const struct zkl_store *store, int64_t zxid, struct zkl_mark *end)
{
    struct zkl_listing logs;
    struct zkl_log_reader reader;
    *end = (struct zkl_mark) { 0 };
    int status = zkl_list_logs(&logs, &store->held);
    if (status != 0) return status;
    int64_t log = logs.count > 0 ? logs.items[zkl_log_with(&logs, zxid)].zxid : INT64_MAX;
    zkl_listing_free(&logs);
    if (log > zxid) return 0;
    status = zkl_log_reader_open(&reader, &store->held, log);
    if (status != 0) return status;
    status = read_to(&reader, zxid, end);
    zkl_log_reader_close(&reader);
    return status;
}

/* A file system blanks the rest of the last block before it forgets the blocks behind it. A crash in
 * between must leave no more of them than an interrupted write would: see tail.c. */
static int shorten(const struct zkl_files *files, int file, int64_t end)
{
    int64_t size = files->size(files->context, file);
    int64_t whole = (end + ZKL_PIECE_MAX - 1) / ZKL_PIECE_MAX * ZKL_PIECE_MAX;
    int status = size < 0 ? (int)size : 0;
    if (status == 0 && size > whole) {
        status = files->truncate(files->context, file, whole);
        if (status == 0) status = files->sync(files->context, file);
    }
    if (status == 0 && size > end) {
        status = files->truncate(files->context, file, end);
        if (status == 0) status = files->sync(files->context, file);
    }
    return status;
}

static int cut_log(const struct zkl_place *place, const struct zkl_mark *end)
{
    const struct zkl_files *files = place->files;
    char name[ZKL_NAME_SIZE_MAX];
    zkl_log_name(name, end->log);
    int file = files->open(files->context, place->log, name, ZKL_OPEN_WRITE);
    if (file < 0) return file;
    int status = shorten(files, file, end->offset);
    files->close(files->context, file);
    return status;
}

static int cut_logs(const struct zkl_place *place, const struct zkl_mark *end)
{
    struct zkl_listing logs;
    int status = zkl_list_logs(&logs, place);
    if (status != 0) return status;
    for (size_t i = logs.count; i > 0 && status == 0; i--) {
        if (logs.items[i - 1].zxid <= end->zxid) break;
        status = place->files->remove(place->files->context, place->log, logs.items[i - 1].name);
        if (status == 0) status = zkl_sync_names(place->files, place->log);
    }
    zkl_listing_free(&logs);
    return status == 0 && end->log != 0 ? cut_log(place, end) : status;
}

/* --- snapshots ---------------------------------------------------------------------------- */

/* In the order in which a start tries them. */
static bool is_behind(const struct zkl_found *found, const struct zkl_found *last)
{
    if (found->zxid != last->zxid) return found->zxid > last->zxid;
    return strcmp(found->name, last->name) > 0;
}

static int cut_snapshots(const struct zkl_place *place, const struct zkl_found *last,
                         const struct zkl_found *spared)
{
    struct zkl_listing snapshots;
    int status = zkl_list_snapshots(&snapshots, place);
    if (status != 0) return status;
    for (size_t i = snapshots.count; i > 0 && status == 0; i--) {
        const struct zkl_found *found = &snapshots.items[i - 1];
        if (!is_behind(found, last)) break;
        if (spared != NULL && strcmp(found->name, spared->name) == 0) continue;
        status = place->files->remove(place->files->context, place->data, found->name);
    }
    zkl_listing_free(&snapshots);
    return status == 0 ? zkl_sync_names(place->files, place->data) : status;
}

/* Promises no more than what will be left. The next start has to make the cut durable if we do not
 * come to it: where a mark ends before its log does, it syncs that. */
static int lower_mark(struct zkl_store *store, const struct zkl_mark *end)
{
    struct zkl_mark lower = *end;
    if (end->zxid >= store->mark.mark.zxid) return 0;
    if (lower.log != 0) lower.offset--;
    return zkl_store_put_mark(store, &lower, true);
}

int zkl_store_cut(struct zkl_store *store, const struct zkl_mark *end, const struct zkl_found *last,
                  const struct zkl_found *spared)
{
    int status = lower_mark(store, end);
    if (status == 0) status = cut_snapshots(&store->held, last, spared);
    if (status == 0) status = cut_logs(&store->held, end);
    return status;
}

/* --- reload --------------------------------------------------------------------------------- */

/* A server that is not new begins with a snapshot, if only with that of a new one. */
static int provide_beginning(struct zkl_store *store, struct zkl_store_report *report)
{
    struct zkl_listing snapshots;
    int status = zkl_list_snapshots(&snapshots, &store->held);
    if (status != 0) return zkl_failed(report, status, "cannot list %s", store->place.data);
    size_t count = snapshots.count;
    zkl_listing_free(&snapshots);
    return count > 0 ? 0 : zkl_genesis_make(&store->held, report);
}

static int recover_until(struct zkl_store *store, int64_t until, const struct zkl_sink *sink,
                         struct zkl_recovery *recovery, struct zkl_store_report *report)
{
    int status = provide_beginning(store, report);
    if (status == 0) {
        status = zkl_recover_until(&store->place, false, until, sink, recovery, report);
    }
    if (status != 0) return status;
    if (recovery->snapshot_zxid < 0) {
        zkl_damaged(report, 0, 0, "%s no longer has a readable snapshot", store->place.data);
        return zkl_advise(&store->place, report, "; ", "restore one");
    }
    if (sink->in_doubt == NULL || !sink->in_doubt(sink->context)) return 0;
    zkl_damaged(report, recovery->zxid, recovery->zxid, "%s is readable but inconsistent: %s",
                store->place.data, sink->why(sink->context));
    return zkl_advise(&store->place, report, "; ", "run zklua server --salvage DIR OUT");
}

int zkl_store_reload_sink(struct zkl_store *store, const struct zkl_sink *sink,
                          struct zkl_store_report *report)
{
    struct zkl_recovery recovery;
    int status = zkl_store_pause(store, report);
    if (status == 0) status = recover_until(store, INT64_MAX, sink, &recovery, report);
    if (status == 0) zkl_store_go_on(store, &recovery);
    return store->failure = status;
}

/* --- truncate --------------------------------------------------------------------------------- */

static int refuse_cut(const struct zkl_store *store, int64_t zxid, struct zkl_store_report *report)
{
    memset(report, 0, sizeof *report);
    zkl_headline(report, "cannot truncate %s to zxid 0x%llx: that transaction is missing",
                 store->place.log, (unsigned long long)zxid);
    return -ENOENT;
}

/* The transactions after the cut. */
struct discarded {
    uint64_t count;
    int64_t first, last;
};

/* No leader goes on for so long when nobody acknowledges: of what was logged for longer some is committed,
 * and who wants it cut has lost it. His tree will do, and what is here can be set aside. */
static int refuse_committed(const struct zkl_store *store, int64_t zxid,
                            struct discarded *discarded, struct zkl_store_report *report)
{
    struct zkl_listing logs;
    struct zkl_entries entries;
    int64_t first_ms = 0;
    int status = zkl_list_logs(&logs, &store->held);
    if (status != 0) return zkl_failed(report, status, "cannot read %s", store->place.log);
    zkl_entries_open(&entries, &store->held, &logs, zkl_log_with(&logs, zxid), zxid);
    while ((status = zkl_entries_next(&entries)) == 1) {
        if (discarded->count++ == 0) discarded->first = entries.last;
        discarded->last = entries.last;
        if (first_ms == 0) first_ms = entries.time_ms;
        uint64_t span_ms = (uint64_t)entries.time_ms - (uint64_t)first_ms; /* can exceed 2^63 */
        if (entries.time_ms > first_ms && span_ms > ZKL_UNDECIDED_MS_MAX) break;
    }
    zkl_entries_close(&entries);
    zkl_listing_free(&logs);
    if (status < 0) return zkl_failed(report, status, "cannot read %s", store->place.log);
    if (status == 0) return 0;
    zkl_headline(report,
                 "refusing to truncate %s to zxid 0x%llx: more than a minute of writes "
                 "would be lost, which other servers had acknowledged",
                 store->place.log, (unsigned long long)zxid);
    return -ENOENT;
}

/* Whether there is this transaction, or a snapshot that ends with it, and something to begin with.
 * Only names and one log are looked at. */
static int find_cut(const struct zkl_store *store, int64_t zxid, struct zkl_mark *end,
                    struct zkl_store_report *report)
{
    struct zkl_listing snapshots;
    int status = zkl_store_find_end(store, zxid, end);
    if (status == 0) status = zkl_list_snapshots(&snapshots, &store->held);
    if (status != 0) return zkl_failed(report, status, "cannot read %s", store->place.log);
    bool begins = snapshots.count == 0 || snapshots.items[0].zxid <= zxid, ends = end->zxid == zxid;
    for (size_t i = 0; i < snapshots.count; i++) ends = ends || snapshots.items[i].zxid == zxid;
    zkl_listing_free(&snapshots);
    end->zxid = zxid;
    return begins && ends ? 0 : refuse_cut(store, zxid, report);
}

static int cut(struct zkl_store *store, const struct zkl_mark *end,
               const struct zkl_recovery *recovery, struct zkl_store_report *report)
{
    struct zkl_found last = { ZKL_FILE_SNAPSHOT, recovery->snapshot_zxid, "" };
    memcpy(last.name, recovery->snapshot_name, sizeof last.name);
    const struct zkl_found *spared = store->base.zxid > end->zxid ? &store->base : NULL;
    /* What is left was not needed by the last start, and may never have been synced. */
    int status = zkl_recover_sync(&store->held, recovery);
    if (status == 0) status = zkl_store_cut(store, end, &last, spared);
    if (status == 0 && spared != NULL) status = cut_snapshots(&store->held, &last, NULL);
    if (status == 0) status = zkl_store_put_mark(store, end, false);
    if (status == 0) return 0;
    return zkl_failed(report, status, "cannot truncate %s to zxid 0x%llx", store->place.log,
                      (unsigned long long)end->zxid);
}

/* -ENOENT would tell the caller that the truncation was refused and nothing has changed. */
static int fail_truncation(struct zkl_store *store, int status)
{
    return store->failure = status == -ENOENT ? -ESTALE : status;
}

int zkl_store_truncate_sink(struct zkl_store *store, int64_t zxid, const struct zkl_sink *sink,
                            struct zkl_store_report *report)
{
    struct zkl_mark end;
    struct discarded discarded = { 0 };
    struct zkl_recovery recovery;
    int status = zkl_store_pause(store, report);
    if (status == 0) status = find_cut(store, zxid, &end, report);
    if (status == 0) status = refuse_committed(store, zxid, &discarded, report);
    if (status == -ENOENT) return status;
    if (status == 0) status = recover_until(store, zxid, sink, &recovery, report);
    if (status == -EBADMSG || (status == 0 && recovery.zxid != zxid)) {
        /* It is there, but not all that came before. */
        status = zkl_store_reload_sink(store, sink, report);
        return status == 0 ? refuse_cut(store, zxid, report) : fail_truncation(store, status);
    }
    if (status == 0 && discarded.count > 0) status = zkl_store_keep_discarded(store, zxid, report);
    if (status == 0) status = cut(store, &end, &recovery, report);
    if (status != 0) return fail_truncation(store, status);
    zkl_store_go_on(store, &recovery);
    report->left_out = discarded.count;
    report->zxid_first = discarded.first;
    report->zxid_last = discarded.last;
    return 0;
}
