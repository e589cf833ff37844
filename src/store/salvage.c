/* --salvage, for a directory that does not start any more: writes what can be read and follows
 * without a gap into another one, and says what is left behind. */
#include <errno.h>
#include <string.h>

#include "store/internal.h"

struct salvage {
    const struct zkl_place *place;
    struct zkl_place out;
    const struct zkl_sink *sink;
    struct zkl_store_report *report;
    struct zkl_log log;
    struct zkl_buffer batch;
    int64_t batch_zxid;  /* of its first entry */
    int64_t last;        /* kept */
    int64_t seen;        /* the highest that any file or the mark tells of */
    int64_t read;        /* the highest of all logs that follow each other */
    int64_t log_zxid;    /* the log that is being read, */
    bool apart;          /* which does not follow those before it */
    void (*left_out)(const char *transaction);
    uint64_t kept;
    bool broken;         /* the chain has ended */
    int64_t corrupt_after; /* the last zxid before the corrupt end of a log; -1: none */
    int64_t first;         /* the first entry that was kept without a snapshot before it; 0: none */
    int64_t oldest_dropped; /* the oldest dropped snapshot other than snapshot.0; 0: none */
    bool dropped_empty;     /* snapshot.0, the empty tree, was dropped */
    bool from_empty;        /* no snapshot was readable */
};

static int copy_file(struct salvage *salvage, const char *name)
{
    const struct zkl_files *files = salvage->place->files;
    uint8_t bytes[4096];
    int64_t size = 0, count = 0;
    int from = files->open(files->context, salvage->place->data, name, ZKL_OPEN_READ);
    if (from < 0) return from;
    int to = files->open(files->context, salvage->out.data, name, ZKL_OPEN_CREATE);
    int status = to < 0 ? to : 0;
    while (status == 0) {
        count = zkl_file_read(files, from, bytes, sizeof bytes, size);
        if (count <= 0) break;
        status = zkl_file_write(files, to, bytes, (size_t)count, size);
        size += count;
    }
    if (status == 0 && count < 0) status = (int)count;
    if (status == 0) status = files->sync(files->context, to);
    if (to >= 0) files->close(files->context, to);
    files->close(files->context, from);
    return status;
}

static int cannot_write(struct salvage *salvage, int status)
{
    return zkl_failed(salvage->report, status, "cannot write to %s", salvage->out.data);
}

static int no_memory(struct salvage *salvage)
{
    return zkl_failed(salvage->report, -ENOMEM, "salvage");
}

static int keep_snapshot(struct salvage *salvage, const struct zkl_found *found)
{
    const char *wrong;
    int status = zkl_snapshot_read(salvage->place, found, salvage->sink, &wrong);
    if (status == -EPROTO) {
        return zkl_damaged(salvage->report, 0, 0, "%s/%s is readable but inconsistent: %s",
                           salvage->place->data, found->name,
                           salvage->sink->why(salvage->sink->context));
    }
    if (status == 0) status = copy_file(salvage, found->name);
    if (status != 0) {
        return zkl_failed(salvage->report, status, "cannot copy %s/%s", salvage->place->data,
                          found->name);
    }
    salvage->last = found->zxid;
    zkl_warn(salvage->report, "kept %s", found->name);
    return 1;
}

/* The newest that is whole, or the beginning of all. */
static int salvage_snapshot(struct salvage *salvage)
{
    struct zkl_listing snapshots;
    int status = zkl_list_snapshots(&snapshots, salvage->place);
    if (status != 0) {
        return zkl_failed(salvage->report, status, "cannot list %s", salvage->place->data);
    }
    for (size_t i = snapshots.count; i > 0 && status == 0; i--) {
        const struct zkl_found *found = &snapshots.items[i - 1];
        const char *wrong;
        if (found->zxid > salvage->seen) salvage->seen = found->zxid;
        status = zkl_snapshot_read(salvage->place, found, NULL, &wrong);
        if (status == 0) {
            status = keep_snapshot(salvage, found);
        } else if (status == -EBADMSG) {
            zkl_warn(salvage->report, "dropped %s: it %s", found->name, wrong);
            if (found->zxid == 0) salvage->dropped_empty = true;
            if (found->zxid != 0) salvage->oldest_dropped = found->zxid;
            status = 0;
        } else {
            zkl_failed(salvage->report, status, "cannot read %s/%s", salvage->place->data,
                       found->name);
        }
    }
    zkl_listing_free(&snapshots);
    if (status != 0) return status < 0 ? status : 0;
    uint8_t bytes[ZKL_GENESIS_SIZE];
    zkl_genesis(bytes);
    salvage->from_empty = true;
    zkl_warn(salvage->report, "no readable snapshot: starting from an empty tree");
    status = zkl_file_make(salvage->place->files, salvage->out.data, "snapshot.0", bytes,
                           sizeof bytes);
    return status == 0 ? 0 : cannot_write(salvage, status);
}

static int write_batch(struct salvage *salvage)
{
    size_t size = zkl_buffer_size(&salvage->batch);
    if (size <= ZKL_LOG_HEADER_SIZE) return 0;
    int status = zkl_log_write(&salvage->log,
                               zkl_buffer_start(&salvage->batch) + ZKL_LOG_HEADER_SIZE,
                               size - ZKL_LOG_HEADER_SIZE, salvage->batch_zxid);
    zkl_buffer_clear(&salvage->batch);
    return status == 0 ? 0 : cannot_write(salvage, status);
}

static int keep_entry(struct salvage *salvage, const struct zkl_entry *entry)
{
    if (zkl_buffer_size(&salvage->batch) == 0) {
        uint8_t header[ZKL_LOG_HEADER_SIZE];
        zkl_log_header(header);
        if (!zkl_buffer_append(&salvage->batch, header, sizeof header)) return no_memory(salvage);
        salvage->batch_zxid = entry->zxid;
    }
    if (!zkl_log_append(&salvage->batch, entry->payload)) return no_memory(salvage);
    if (salvage->from_empty && salvage->kept == 0) salvage->first = entry->zxid;
    salvage->last = entry->zxid;
    salvage->kept++;
    return zkl_buffer_size(&salvage->batch) < ZKL_PIECE_MAX ? 0 : write_batch(salvage);
}

static int leave_out(struct salvage *salvage, const struct zkl_entry *entry)
{
    char text[1024];
    salvage->report->left_out++;
    if (salvage->left_out == NULL) return 0;
    zkl_describe(entry->payload, text, sizeof text);
    salvage->left_out(text);
    return 0;
}

/* Logs go on where the one before ends. One that begins earlier is another history: two servers
 * have written here, and each has acknowledged its own. The first is kept. */
static bool is_apart(struct salvage *salvage, const struct zkl_log_reader *reader, int64_t zxid)
{
    if (salvage->log_zxid != reader->first_zxid) {
        salvage->log_zxid = reader->first_zxid;
        salvage->apart = zxid <= salvage->read;
        if (salvage->apart) {
            zkl_warn(salvage->report,
                     "%s begins with zxid 0x%llx, which is also in the previous "
                     "transaction log: another server wrote it",
                     reader->name, (unsigned long long)zxid);
        }
    }
    if (!salvage->apart && zxid > salvage->read) salvage->read = zxid;
    return salvage->apart;
}

/* Apache uses up a zxid for some malformed requests and logs nothing. Replays the entry after such a
 * gap, and returns whether its digest proves that no change is missing. */
static bool replay_after_gap(struct salvage *salvage, const struct zkl_entry *entry)
{
    const struct zkl_sink *sink = salvage->sink;
    bool skipped = false;
    if (sink->missing == NULL || !zkl_zxid_goes_on(salvage->last, entry->zxid)) return false;
    sink->missing(sink->context, entry->zxid - 1);
    return sink->replay(sink->context, entry->payload, &skipped) == ZKL_OK &&
           !sink->in_doubt(sink->context);
}

/* `adjacent`: it directly follows another entry of its log. */
static int take_entry(struct salvage *salvage, const struct zkl_log_reader *reader,
                      const struct zkl_entry *entry, bool adjacent)
{
    if (zkl_entry_repeats(entry, salvage->read)) return 0;
    if (entry->zxid > salvage->seen) salvage->seen = entry->zxid;
    if (is_apart(salvage, reader, entry->zxid)) return leave_out(salvage, entry);
    if (entry->zxid <= salvage->last) return 0;
    if (salvage->broken) return leave_out(salvage, entry);
    if (!zkl_zxid_follows(salvage->last, entry->zxid)) {
        if (adjacent && replay_after_gap(salvage, entry)) return keep_entry(salvage, entry);
        salvage->broken = true;
        zkl_warn(salvage->report, "%s, offset %lld: zxid 0x%llx follows 0x%llx", reader->name,
                 (long long)entry->offset, (unsigned long long)entry->zxid,
                 (unsigned long long)salvage->last);
        return leave_out(salvage, entry);
    }
    bool skipped = false;
    int status = salvage->sink->replay(salvage->sink->context, entry->payload, &skipped);
    if (status == ZKL_E_NOMEM) return no_memory(salvage);
    if (status != ZKL_OK) {
        salvage->broken = true;
        zkl_warn(salvage->report, "%s, offset %lld, zxid 0x%llx: %s", reader->name,
                 (long long)entry->offset, (unsigned long long)entry->zxid,
                 salvage->sink->why(salvage->sink->context));
        return leave_out(salvage, entry);
    }
    return keep_entry(salvage, entry);
}

static int cannot_read_log(struct salvage *salvage, const struct zkl_log_reader *reader,
                           int status)
{
    return zkl_failed(salvage->report, status, "cannot read %s/%s", salvage->place->log,
                      reader->name);
}

/* Notes a corrupt end of a log. Unlike a torn write it may have held acknowledged transactions,
 * and without a mark nothing else would report them as lost. */
static int judge_tail(struct salvage *salvage, struct zkl_log_reader *reader, int64_t at)
{
    struct zkl_entry beyond;
    const char *why;
    reader->at = at;
    enum zkl_tail tail = zkl_tail_judge(reader, salvage->read, false, &beyond, &why);
    if (tail == ZKL_TAIL_FAILED) return cannot_read_log(salvage, reader, reader->error);
    if (tail == ZKL_TAIL_DAMAGED) {
        int64_t before = reader->first_zxid - 1;
        salvage->corrupt_after = salvage->read > before ? salvage->read : before;
    }
    return 0;
}

/* All entries of a log, also behind damage: they end the chain unless what is damaged is
 * known from elsewhere, and tell how much there was. */
static int salvage_log(struct salvage *salvage, int64_t zxid)
{
    struct zkl_log_reader reader;
    struct zkl_entry entry;
    int status = zkl_log_reader_open(&reader, salvage->place, zxid);
    if (status != 0) return cannot_read_log(salvage, &reader, status);
    while (status == 0) {
        enum zkl_step step = zkl_log_reader_next(&reader, &entry);
        if (step == ZKL_STEP_END) break;
        if (step == ZKL_STEP_FAILED) status = cannot_read_log(salvage, &reader, reader.error);
        if (step == ZKL_STEP_INVALID) {
            int64_t at = reader.at;
            zkl_warn(salvage->report, "%s: the entry at offset %lld %s", reader.name,
                     (long long)at, reader.wrong);
            int found = zkl_tail_find(&reader, at + 1, 0, &entry);
            if (found == 0) {
                status = judge_tail(salvage, &reader, at);
                break;
            }
            if (found < 0) status = cannot_read_log(salvage, &reader, found);
        }
        bool adjacent = step == ZKL_STEP_ENTRY && entry.offset > ZKL_LOG_HEADER_SIZE;
        if (status == 0) status = take_entry(salvage, &reader, &entry, adjacent);
    }
    zkl_log_reader_close(&reader);
    return status;
}

static int salvage_logs(struct salvage *salvage)
{
    struct zkl_listing logs;
    int status = zkl_list_logs(&logs, salvage->place);
    if (status != 0) {
        return zkl_failed(salvage->report, status, "cannot list %s", salvage->place->log);
    }
    for (size_t i = 0; i < logs.count && status == 0; i++) {
        /* Even an empty log shows by its name that the transaction before it existed. */
        int64_t zxid = logs.items[i].zxid;
        if ((zxid & 0xffffffff) > 1 && zxid - 1 > salvage->seen) salvage->seen = zxid - 1;
        status = salvage_log(salvage, zxid);
    }
    zkl_listing_free(&logs);
    if (status == 0) status = write_batch(salvage);
    zkl_log_finish(&salvage->log);
    return status;
}

/* The first zxid of any epoch can follow the empty tree, so the logs do not show what came before
 * it. Nothing did only if snapshot.0 was the last snapshot before that zxid. */
static bool lacks_beginning(const struct salvage *salvage)
{
    bool dropped_earlier = salvage->oldest_dropped != 0 && salvage->oldest_dropped < salvage->first;
    return salvage->first > 1 && (dropped_earlier || !salvage->dropped_empty);
}

static void report_loss(struct salvage *salvage)
{
    struct zkl_store_report *report = salvage->report;
    if (salvage->corrupt_after >= salvage->seen) salvage->seen = salvage->corrupt_after + 1;
    bool incomplete = lacks_beginning(salvage);
    if (salvage->seen > salvage->last || incomplete || report->left_out > 0) {
        zkl_warn_of_salvaged_member(salvage->place, report);
    }
    if (salvage->seen > salvage->last) {
        report->zxid_first = salvage->last + 1;
        report->zxid_last = salvage->seen;
        zkl_headline(report, "lost: zxids 0x%llx to 0x%llx",
                     (unsigned long long)report->zxid_first, (unsigned long long)salvage->seen);
    }
    if (incomplete) {
        report->zxid_first = 1;
        if (report->zxid_last == 0) report->zxid_last = salvage->first - 1;
        zkl_headline(report, "lost: all changes before zxid 0x%llx, which only a snapshot held",
                     (unsigned long long)salvage->first);
    }
    if (report->left_out > 0) {
        zkl_headline(report, "omitted: %llu readable transactions",
                     (unsigned long long)report->left_out);
    }
    zkl_headline(report,
                 "%s contains %s up to zxid 0x%llx (%llu entries from transaction "
                 "logs)",
                 salvage->out.data, incomplete ? "only the later changes" : "all data",
                 (unsigned long long)salvage->last, (unsigned long long)salvage->kept);
}

/* The copy is all there is, also where that is a snapshot and no log. */
static int write_mark(struct salvage *salvage)
{
    const struct zkl_mark mark = { .zxid = salvage->last };
    struct zkl_mark_file file;
    int status = zkl_mark_open(&file, &salvage->out, &mark);
    if (status == 0) zkl_mark_close(&file);
    return status;
}

static int salvage_all(struct salvage *salvage)
{
    struct zkl_mark mark;
    if (zkl_mark_read(salvage->place, &mark) == 1) salvage->seen = mark.zxid;
    struct zkl_mismatches mismatches;
    int status = zkl_mismatches_restore(salvage->place, salvage->sink, &mismatches,
                                        salvage->report);
    if (status == 0) status = salvage_snapshot(salvage);
    if (status == 0) status = salvage_logs(salvage);
    if (status != 0) return status;
    status = write_mark(salvage);
    if (status == 0 && mismatches.count > 0) {
        status = zkl_mismatches_write(&salvage->out, &mismatches);
    }
    if (status == 0) status = zkl_sync_names(salvage->place->files, salvage->out.data);
    if (status != 0) return cannot_write(salvage, status);
    report_loss(salvage);
    zkl_warn_without_logs(salvage->place, salvage->report);
    return 0;
}

void zkl_discard(const struct zkl_place *place)
{
    const struct zkl_files *files = place->files;
    struct zkl_listing listing;
    if (zkl_listing_read(&listing, place, place->data) != 0) return;
    for (size_t i = 0; i < listing.count; i++) {
        files->remove(files->context, place->data, listing.items[i].name);
    }
    files->remove(files->context, place->data, ZKL_MARK_NAME);
    files->remove(files->context, place->data, ZKL_MISMATCHES_NAME);
    zkl_listing_free(&listing);
}

static void discard(struct salvage *salvage)
{
    zkl_log_abandon(&salvage->log);
    zkl_discard(&salvage->out);
    char *end = strchr(salvage->report->text, '\n');
    if (end != NULL) *end = 0; /* below it stands what was kept */
}

static int prepare_out(struct salvage *salvage, const struct zkl_store_options *options,
                       const char *out)
{
    struct zkl_store_options writing = *options;
    struct zkl_listing listing;
    writing.data_directory = out;
    writing.log_directory = NULL;
    writing.autocreate = true;
    writing.preallocate_bytes = -1;
    int status = zkl_place_init(&salvage->out, &writing, salvage->report);
    if (status == 0) status = zkl_place_make(&salvage->out, &writing, salvage->report);
    if (status == 0) status = zkl_place_sync(&salvage->out, salvage->report);
    if (status != 0) return status;
    zkl_log_init(&salvage->log, &salvage->out, &writing);
    zkl_buffer_init(&salvage->batch, &options->allocator);
    status = zkl_listing_read(&listing, &salvage->out, salvage->out.data);
    size_t count = listing.count;
    zkl_listing_free(&listing);
    const char *out_data = salvage->out.data;
    if (status != 0) return zkl_failed(salvage->report, status, "cannot list %s", out_data);
    if (count == 0) return 0;
    zkl_headline(salvage->report, "%s must be empty", out_data);
    return -EEXIST;
}

int zkl_store_salvage_sink(const struct zkl_store_options *options, const char *out,
                           const struct zkl_sink *sink, struct zkl_store_report *report)
{
    struct zkl_place place;
    struct zkl_locks locks;
    int status = zkl_open_to_read(&place, &locks, options, report);
    if (status != 0) return status;
    struct salvage salvage = {
        .place = &place,
        .sink = sink,
        .report = report,
        .left_out = options->left_out,
        .corrupt_after = -1,
    };
    status = prepare_out(&salvage, options, out);
    if (status == 0) {
        status = salvage_all(&salvage);
        if (status != 0) discard(&salvage);
    }
    zkl_buffer_free(&salvage.batch);
    zkl_lock_release(&locks, &place);
    return status;
}
