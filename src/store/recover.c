/* Recovery: the newest snapshot that is whole, then the logs behind it, entry by entry and
 * without a gap, up to an end that the watermark agrees with.
 *
 * Reading decides everything before anything is changed. What cannot be explained by a crash
 * is refused, with the file, the offset, the zxids and the way out; nothing is guessed. Repair
 * then cuts the one torn tail that may be there, and makes durable what was only read: a server
 * that was killed leaves pages that no disk has seen, and clients will see them now. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "store/internal.h"
#include "store/snappy.h"
#include "wire/bytes.h"

#define SALVAGE                                                                                    \
    "keep a copy and run zklua server --salvage DIR OUT to recover the readable data "             \
    "into another directory"

struct walk {
    const struct zkl_place *place;
    bool trust_empty_snapshot; /* see zkl_store_options */
    const struct zkl_sink *sink;
    struct zkl_recovery *recovery;
    struct zkl_store_report *report;
    struct zkl_listing logs;
    int64_t until;    /* nothing behind this zxid is taken */
    int64_t snapshot; /* its zxid, or 0 */
    int64_t floor;    /* damaged snapshots say that zxids went to here at least */
    char floor_name[ZKL_NAME_SIZE_MAX];
    bool lacks_snappy; /* a snapshot was skipped only because that library cannot be loaded */
    int64_t last;     /* accounted for: by the snapshot, or read */
    int64_t chain;    /* the last entry that was read, -1: none yet */
};

static int advise(const struct walk *walk, const char *alone)
{
    if (walk->lacks_snappy) {
        zkl_extend_headline(walk->report, "; install " ZKL_SNAPPY_LIBRARY " (Debian: libsnappy1v5) "
                                          "first, because a snapshot needs it");
        return -EBADMSG;
    }
    return zkl_advise(walk->place, walk->report, "; ", alone);
}

/* --- snapshots -------------------------------------------------------------------------- */

static int refused_snapshot(struct walk *walk, const char *name, int status)
{
    if (status != -EPROTO) {
        return zkl_failed(walk->report, status, "cannot read %s/%s", walk->place->data, name);
    }
    zkl_damaged(walk->report, 1, walk->snapshot, "%s/%s is readable but inconsistent: %s",
                walk->place->data, name, walk->sink->why(walk->sink->context));
    return advise(walk, SALVAGE);
}

/* Looks at one candidate: 1: loaded; 0: damaged, and warned of, or too new; or a failure. */
static int try_snapshot(struct walk *walk, const struct zkl_found *found)
{
    const char *wrong;
    int64_t newest = found->zxid, stored = found->zxid;
    if (found->zxid > walk->until) return 0;
    int status = zkl_snapshot_probe(walk->place, found, &newest, &stored, &wrong);
    if (status == -EBADMSG) {
        zkl_warn(walk->report, "%s/%s %s; ignoring this snapshot", walk->place->data, found->name,
                 wrong);
        if (wrong == zkl_snappy_unavailable) walk->lacks_snappy = true;
        if (found->zxid > walk->floor || walk->floor_name[0] == 0) {
            walk->floor = found->zxid;
            memcpy(walk->floor_name, found->name, sizeof found->name);
        }
        return 0;
    }
    if (status == 0 && newest > walk->until) return 0; /* Apache writes while transactions go on */
    walk->snapshot = found->zxid;
    if (status == 0) status = zkl_snapshot_read(walk->place, found, walk->sink, &wrong);
    if (status != 0) return refused_snapshot(walk, found->name, status);
    walk->recovery->snapshot_zxid = found->zxid;
    walk->recovery->stored_zxid = stored;
    memcpy(walk->recovery->snapshot_name, found->name, sizeof found->name);
    return 1;
}

static int load_snapshot(struct walk *walk)
{
    struct zkl_listing snapshots;
    walk->recovery->snapshot_zxid = -1;
    int status = zkl_list_snapshots(&snapshots, walk->place);
    if (status != 0) {
        return zkl_failed(walk->report, status, "cannot list %s", walk->place->data);
    }
    for (size_t i = snapshots.count; i > 0 && status == 0; i--) {
        status = try_snapshot(walk, &snapshots.items[i - 1]);
    }
    zkl_listing_free(&snapshots);
    return status < 0 ? status : 0;
}

/* Without a snapshot the logs must go back to the beginning. */
static int begin_without(struct walk *walk)
{
    struct zkl_recovery *recovery = walk->recovery;
    if (walk->logs.count == 0) {
        recovery->fresh = true;
        return 0;
    }
    recovery->without_snapshot = true;
    int64_t first = walk->logs.items[0].zxid;
    /* The first log of an epoch, and no corrupt snapshot: earlier epochs may have had no writes. */
    bool may_be_whole = walk->floor_name[0] == 0 && zkl_zxid_follows(0, first);
    if (first != 1 && !(may_be_whole && walk->trust_empty_snapshot)) {
        zkl_damaged(walk->report, 1, first - 1,
                    "%s has no readable snapshot, and the oldest "
                    "transaction log, %s, begins at zxid 0x%llx: %s",
                    walk->place->data, walk->logs.items[0].name, (unsigned long long)first,
                    may_be_whole ? "if the data is from ZooKeeper 3.4, add "
                                   "snapshot.trust.empty=true to zoo.cfg and keep all files, "
                                   "because 3.4 runs without a snapshot at first. Otherwise a "
                                   "snapshot is missing"
                                 : "earlier transactions are missing");
        return advise(walk, "restore a snapshot, or " SALVAGE);
    }
    zkl_warn(walk->report,
             "%s has no readable snapshot; recovering from the transaction logs, "
             "which go back to zxid 0x%llx",
             walk->place->data, (unsigned long long)first);
    return 0;
}

/* --- logs ------------------------------------------------------------------------------- */

static int read_failed(struct walk *walk, const struct zkl_log_reader *reader, int status)
{
    return zkl_failed(walk->report, status, "cannot read %s/%s at offset %lld",
                      walk->place->log, reader->name, (long long)reader->at);
}

static int gap(struct walk *walk, const char *name, int64_t offset, int64_t next)
{
    if (next <= walk->last) {
        zkl_damaged(walk->report, next, next,
                    "%s/%s has zxid 0x%llx at offset %lld, but the "
                    "preceding data already reaches 0x%llx: two servers "
                    "have written to this directory",
                    walk->place->log, name, (unsigned long long)next, (long long)offset,
                    (unsigned long long)walk->last);
        return advise(walk, SALVAGE);
    }
    zkl_damaged(walk->report, walk->last + 1, next - 1,
                "%s/%s continues with zxid 0x%llx at offset %lld, "
                "but the preceding data ends at 0x%llx: zxids "
                "0x%llx to 0x%llx are missing",
                walk->place->log, name, (unsigned long long)next, (long long)offset,
                (unsigned long long)walk->last, (unsigned long long)walk->last + 1,
                (unsigned long long)next - 1);
    return advise(walk, "restore the transaction log that contains them, or " SALVAGE);
}

/* Zxids are missing within a log: a later digest must prove that no change is lost. */
static bool may_lack(const struct walk *walk, int64_t zxid)
{
    if (!zkl_zxid_goes_on(walk->last, zxid) || walk->sink->missing == NULL) return false;
    walk->sink->missing(walk->sink->context, zxid - 1);
    return true;
}

/* Whether an entry may come where it does: `first` of its log or not. What the snapshot covers may be
 * missing anywhere: an Apache learner that receives its leader's snapshot continues the same log. */
static bool in_order(const struct walk *walk, int64_t zxid, bool first)
{
    if (zxid <= walk->snapshot) return walk->chain < zxid;
    return zkl_zxid_follows(walk->last, zxid) || (!first && may_lack(walk, zxid));
}

/* Returns whether an entry was logged before. Apache learners before 3.9.3 can log a proposal once
 * more when they reconnect (ZOOKEEPER-4712); in one epoch a zxid means one transaction. */
static bool is_duplicate(const struct walk *walk, const struct zkl_entry *entry, bool first)
{
    int64_t epoch = entry->zxid >> 32;
    if (zkl_entry_repeats(entry, walk->chain)) return true;
    return !first && entry->zxid <= walk->chain && epoch > 0 && epoch == walk->chain >> 32;
}

/* The end of a session lists its nodes, so its size says nothing about the size of requests. */
static void note_size(struct zkl_recovery *recovery, struct zkl_slice payload)
{
    enum { TYPE_AT = 28 };
    if ((int64_t)payload.size <= recovery->largest_write || payload.size < TYPE_AT + 4) return;
    if (zkl_load_i32(payload.base + TYPE_AT) == ZKL_OP_CLOSE_SESSION) return;
    recovery->largest_write = (int64_t)payload.size;
}

static int take_entry(struct walk *walk, const struct zkl_log_reader *reader,
                      const struct zkl_entry *entry, bool first)
{
    if (first && entry->zxid != reader->first_zxid) {
        zkl_damaged(walk->report, reader->first_zxid, entry->zxid,
                    "%s/%s begins with zxid 0x%llx, which does not "
                    "match its name: the file was renamed",
                    walk->place->log, reader->name, (unsigned long long)entry->zxid);
        return advise(walk, "restore its original name, or " SALVAGE);
    }
    if (is_duplicate(walk, entry, first)) return 0;
    if (!in_order(walk, entry->zxid, first)) {
        return gap(walk, reader->name, entry->offset, entry->zxid);
    }
    walk->chain = entry->zxid;
    if (entry->zxid <= walk->snapshot) return 0;
    bool skipped = false;
    int status = walk->sink->replay(walk->sink->context, entry->payload, &skipped);
    if (status == ZKL_E_NOMEM) return read_failed(walk, reader, -ENOMEM);
    if (status != ZKL_OK) {
        zkl_damaged(walk->report, entry->zxid, entry->zxid,
                    "%s/%s: the entry at offset %lld (zxid 0x%llx) is "
                    "readable but inconsistent: %s",
                    walk->place->log, reader->name, (long long)entry->offset,
                    (unsigned long long)entry->zxid, walk->sink->why(walk->sink->context));
        return advise(walk, SALVAGE);
    }
    walk->last = entry->zxid;
    note_size(walk->recovery, entry->payload);
    walk->recovery->replayed++;
    walk->recovery->replayed_bytes += (int64_t)entry->payload.size + ZKL_ENTRY_OVERHEAD;
    return 0;
}

/* What is lost if the bad entry is: up to what the mark, or an entry behind it, tells. */
static int64_t lost_to(const struct walk *walk, const struct zkl_entry *beyond)
{
    int64_t to = walk->last + 1;
    if (walk->recovery->marked && walk->recovery->mark.zxid > to) to = walk->recovery->mark.zxid;
    if (beyond->zxid > to) to = beyond->zxid;
    return to;
}

static int damaged_entry(struct walk *walk, const struct zkl_log_reader *reader,
                         const struct zkl_entry *beyond, const char *why)
{
    int64_t from = walk->last + 1, to = lost_to(walk, beyond);
    zkl_damaged(walk->report, from, to,
                "%s/%s is corrupt: the entry at offset %lld %s, and "
                "a crash cannot have caused this (%s); at least "
                "zxids 0x%llx to 0x%llx are in or after that entry",
                walk->place->log, reader->name, (long long)reader->at, reader->wrong, why,
                (unsigned long long)from, (unsigned long long)to);
    return advise(walk, SALVAGE);
}

/* Returns whether a running server has completed the entry at which `reader` stopped. */
static bool was_completed(const struct zkl_log_reader *reader)
{
    struct zkl_log_reader again;
    struct zkl_entry entry;
    if (zkl_log_reader_open(&again, reader->place, reader->first_zxid) != 0) return false;
    again.at = reader->at;
    bool is_entry = again.at < again.size && zkl_log_reader_next(&again, &entry) == ZKL_STEP_ENTRY;
    zkl_log_reader_close(&again);
    return is_entry;
}

/* An end that is no entry, in the log with index `i`. */
static int judge_end(struct walk *walk, struct zkl_log_reader *reader, size_t i)
{
    struct zkl_recovery *recovery = walk->recovery;
    struct zkl_entry beyond = { 0 };
    bool own = recovery->marked && recovery->mark.log == reader->first_zxid;
    if (own && reader->at < recovery->mark.offset && walk->last < recovery->mark.zxid) {
        return damaged_entry(walk, reader, &beyond, "the entry had been fsynced");
    }
    if (i + 1 < walk->logs.count) {
        /* Apache leaves torn ends behind, and goes on in the next log. */
        int64_t next = walk->logs.items[i + 1].zxid;
        if (zkl_zxid_follows(walk->last, next)) return 0;
        beyond.zxid = next - 1;
        return damaged_entry(walk, reader, &beyond, "the next log begins later");
    }
    const char *why;
    own = own && reader->at >= recovery->mark.offset;
    switch (zkl_tail_judge(reader, walk->last, own, &beyond, &why)) {
    case ZKL_TAIL_FAILED: return read_failed(walk, reader, reader->error);
    case ZKL_TAIL_DAMAGED:
        if (walk->place->may_grow && was_completed(reader)) break;
        return damaged_entry(walk, reader, &beyond, why);
    case ZKL_TAIL_TORN: break;
    }
    recovery->torn_log = reader->first_zxid;
    recovery->torn_at = reader->at;
    recovery->torn_size = reader->size - reader->at;
    return 0;
}

/* A log without an entry: the next one to be written, when the power went. Anywhere else
 * something is missing before it. */
static int empty_log(struct walk *walk, const struct zkl_log_reader *reader)
{
    if (reader->first_zxid > walk->last && !zkl_zxid_follows(walk->last, reader->first_zxid)) {
        return gap(walk, reader->name, reader->at, reader->first_zxid);
    }
    walk->recovery->torn_log = reader->first_zxid;
    walk->recovery->torn_at = 0;
    walk->recovery->torn_size = reader->size;
    return 0;
}

static int replay_log(struct walk *walk, size_t i)
{
    struct zkl_log_reader reader;
    struct zkl_entry entry;
    int status = zkl_log_reader_open(&reader, walk->place, walk->logs.items[i].zxid);
    if (status != 0) {
        return zkl_failed(walk->report, status, "cannot open %s/%s", walk->place->log,
                          walk->logs.items[i].name);
    }
    enum zkl_step step;
    bool first = true;
    while ((step = zkl_log_reader_next(&reader, &entry)) == ZKL_STEP_ENTRY && status == 0) {
        if (entry.zxid > walk->until) {
            reader.at = entry.offset;
            break;
        }
        status = take_entry(walk, &reader, &entry, first);
        first = false;
    }
    if (status == 0 && !first) {
        walk->recovery->last_log = reader.first_zxid;
        walk->recovery->last_log_end = reader.at;
        walk->recovery->last_log_size = reader.size;
    }
    if (status == 0 && step == ZKL_STEP_FAILED) status = read_failed(walk, &reader, reader.error);
    if (status == 0 && step == ZKL_STEP_INVALID) status = judge_end(walk, &reader, i);
    if (status == 0 && first) status = empty_log(walk, &reader);
    zkl_log_reader_close(&reader);
    return status;
}

static int replay_logs(struct walk *walk)
{
    size_t start = zkl_log_with(&walk->logs, walk->snapshot + 1);
    int status = 0;
    for (size_t i = start; i < walk->logs.count && status == 0; i++) {
        if (walk->logs.items[i].zxid <= walk->until) status = replay_log(walk, i);
    }
    walk->recovery->logs_read = walk->logs.count - start;
    if (start < walk->logs.count) walk->recovery->first_log = walk->logs.items[start].zxid;
    return status;
}

/* --- all of it -------------------------------------------------------------------------- */

static int read_mark(struct walk *walk)
{
    int status = zkl_mark_read(walk->place, &walk->recovery->mark);
    walk->recovery->marked = status == 1;
    if (status >= 0) return 0;
    if (status != -EBADMSG) {
        return zkl_failed(walk->report, status, "cannot read %s/zklua.mark", walk->place->log);
    }
    zkl_damaged(walk->report, 0, 0,
                "%s/zklua.mark is corrupt, so the last acknowledged "
                "zxid is unknown",
                walk->place->log);
    return advise(walk, "if you are sure that the transaction logs are complete, remove the file "
                        "to use them as they are");
}

/* Whether all is there that somebody was told of. */
static int compare_with_promises(struct walk *walk)
{
    const struct zkl_recovery *recovery = walk->recovery;
    if (recovery->marked && walk->last < recovery->mark.zxid && walk->last < walk->until) {
        char log[ZKL_NAME_SIZE_MAX];
        zkl_log_name(log, recovery->mark.log);
        zkl_damaged(walk->report, walk->last + 1, recovery->mark.zxid,
                    "%s: zxids 0x%llx to 0x%llx were acknowledged (%s reached offset %lld) "
                    "but are missing, as after a file was deleted or truncated, or in a copy made "
                    "while the server was running",
                    walk->place->log, (unsigned long long)walk->last + 1,
                    (unsigned long long)recovery->mark.zxid, log, (long long)recovery->mark.offset);
        return advise(walk, "restore the missing transaction log, or " SALVAGE);
    }
    if (walk->last < walk->floor) {
        zkl_damaged(walk->report, walk->last + 1, walk->floor,
                    "%s/%s %s, and without it zxids 0x%llx to "
                    "0x%llx are lost, because the transaction logs end "
                    "earlier",
                    walk->place->data, walk->floor_name,
                    walk->lacks_snappy ? "cannot be read" : "is corrupt",
                    (unsigned long long)walk->last + 1, (unsigned long long)walk->floor);
        return advise(walk, "restore an intact copy of it, or " SALVAGE);
    }
    return 0;
}

/* Apache ZooKeeper continues to write during a snapshot, so the zxid in its own files may be higher
 * than the name's. Its logs then have the transactions in between. */
void zkl_warn_of_renamed_backup(const struct zkl_place *place, const struct zkl_recovery *recovery,
                                struct zkl_store_report *report)
{
    if (recovery->snapshot_zxid < 0 || recovery->logs_read > 0 ||
        recovery->stored_zxid == recovery->snapshot_zxid) {
        return;
    }
    const char *ending = strchr(recovery->snapshot_name + strlen("snapshot."), '.');
    zkl_warn(report,
             "warning: %s/%s was taken at zxid 0x%llx, but a server continues from the zxid in its "
             "name; if it is a backup, restore it again under the name snapshot.%llx%s",
             place->data, recovery->snapshot_name, (unsigned long long)recovery->stored_zxid,
             (unsigned long long)recovery->stored_zxid, ending != NULL ? ending : "");
}

int zkl_recover(const struct zkl_place *place, const struct zkl_store_options *options,
                const struct zkl_sink *sink, struct zkl_recovery *recovery,
                struct zkl_store_report *report)
{
    return zkl_recover_until(place, options->trust_empty_snapshot, INT64_MAX, sink, recovery,
                             report);
}

int zkl_recover_until(const struct zkl_place *place, bool trust_empty_snapshot, int64_t until,
                      const struct zkl_sink *sink, struct zkl_recovery *recovery,
                      struct zkl_store_report *report)
{
    struct walk walk = {
        .place = place,
        .trust_empty_snapshot = trust_empty_snapshot,
        .sink = sink,
        .recovery = recovery,
        .report = report,
        .until = until,
        .chain = -1,
    };
    memset(recovery, 0, sizeof *recovery);
    struct zkl_mismatches mismatches;
    int status = read_mark(&walk);
    if (status == 0) status = zkl_mismatches_restore(place, sink, &mismatches, report);
    if (status == 0) status = load_snapshot(&walk);
    if (status != 0) return status;
    status = zkl_list_logs(&walk.logs, place);
    if (status != 0) return zkl_failed(report, status, "cannot list %s", place->log);
    walk.last = walk.snapshot;
    if (recovery->snapshot_zxid < 0) status = begin_without(&walk);
    if (status == 0) status = replay_logs(&walk);
    if (status == 0) status = compare_with_promises(&walk);
    if (status == 0) zkl_warn_of_renamed_backup(place, recovery, report);
    zkl_listing_free(&walk.logs);
    recovery->zxid = walk.last;
    recovery->goes_on = recovery->last_log != 0 && walk.chain == walk.last;
    return status;
}

/* --- repair ------------------------------------------------------------------------------- */

/* A torn tail with nothing before it; any other is cut with what was set aside. */
static int remove_empty_log(const struct zkl_place *place, const struct zkl_recovery *recovery)
{
    char name[ZKL_NAME_SIZE_MAX];
    if (recovery->torn_at > ZKL_LOG_HEADER_SIZE) {
        ZKL_ASSERT(recovery->torn_log == recovery->last_log
                   && recovery->torn_at == recovery->last_log_end);
        return 0;
    }
    zkl_log_name(name, recovery->torn_log);
    return place->files->remove(place->files->context, place->log, name);
}

/* Writes [from, to) again, with the bytes that are there: a sync that failed leaves pages that
 * look clean and were never written, and only another write makes the next sync take them. */
static int write_again(const struct zkl_files *files, int file, int64_t from, int64_t to)
{
    uint8_t bytes[4096];
    while (from < to) {
        size_t size = sizeof bytes;
        if ((int64_t)size > to - from) size = (size_t)(to - from);
        int64_t count = zkl_file_read(files, file, bytes, size, from);
        if (count <= 0) return count < 0 ? (int)count : -EIO;
        int status = zkl_file_write(files, file, bytes, (size_t)count, from);
        if (status != 0) return status;
        from += count;
    }
    return 0;
}

/* Makes the last log durable as it was read, and cuts off what is behind its last entry. */
static int settle_log(const struct zkl_place *place, const struct zkl_recovery *recovery)
{
    const struct zkl_files *files = place->files;
    bool own = recovery->marked && recovery->mark.log == recovery->last_log;
    bool longer = recovery->last_log_size > recovery->last_log_end;
    if (recovery->last_log == 0) return 0;
    /* The mark was written behind a sync of all that was read, as after every orderly end. */
    if (own && recovery->mark.offset == recovery->last_log_end && !longer) return 0;
    char name[ZKL_NAME_SIZE_MAX];
    zkl_log_name(name, recovery->last_log);
    int file = files->open(files->context, place->log, name, ZKL_OPEN_WRITE);
    if (file < 0) return file;
    int status = 0;
    if (own) {
        status = write_again(files, file, recovery->mark.offset, recovery->last_log_end);
    }
    /* Zeros that a killed server had set aside: nothing is written behind them any more, every
     * start would read them again, and each kill would leave some more. */
    if (status == 0 && longer) {
        status = files->truncate(files->context, file, recovery->last_log_end);
    }
    if (status == 0) status = files->sync(files->context, file);
    files->close(files->context, file);
    return status;
}

/* What was being written when the last server ended. */
static int remove_temporaries(const struct zkl_place *place, const char *directory)
{
    struct zkl_listing listing;
    int status = zkl_listing_read(&listing, place, directory);
    if (status != 0) return status;
    for (size_t i = 0; i < listing.count && status == 0; i++) {
        if (listing.items[i].kind != ZKL_FILE_TEMPORARY) continue;
        status = place->files->remove(place->files->context, directory, listing.items[i].name);
    }
    zkl_listing_free(&listing);
    return status;
}

static int sync_file(const struct zkl_files *files, const char *directory, const char *name)
{
    int file = files->open(files->context, directory, name, ZKL_OPEN_READ);
    if (file < 0) return file;
    int status = files->sync(files->context, file);
    files->close(files->context, file);
    return status;
}

/* What stands below the last log: ours was synced when it was written, but Apache does not sync
 * its snapshots, nor cp anything, and what is acknowledged from now on stands on them. */
static int sync_read(const struct zkl_place *place, const struct zkl_recovery *recovery)
{
    struct zkl_listing logs;
    int status = 0;
    if (recovery->snapshot_zxid >= 0) {
        status = sync_file(place->files, place->data, recovery->snapshot_name);
    }
    if (status != 0 || recovery->logs_read < 2) return status;
    status = zkl_list_logs(&logs, place);
    for (size_t i = 0; i < logs.count && status == 0; i++) {
        int64_t zxid = logs.items[i].zxid;
        if (zxid < recovery->first_log || zxid >= recovery->last_log) continue;
        status = sync_file(place->files, place->log, logs.items[i].name);
    }
    zkl_listing_free(&logs);
    return status;
}

int zkl_recover_sync(const struct zkl_place *place, const struct zkl_recovery *recovery)
{
    char name[ZKL_NAME_SIZE_MAX];
    int status = sync_read(place, recovery);
    if (status != 0 || recovery->last_log == 0) return status;
    zkl_log_name(name, recovery->last_log);
    return sync_file(place->files, place->log, name);
}

int zkl_recover_repair(const struct zkl_place *place, struct zkl_recovery *recovery,
                       struct zkl_store_report *report)
{
    int status = 0;
    if (recovery->torn_log != 0) {
        status = remove_empty_log(place, recovery);
        if (status == 0) {
            zkl_warn(report,
                     "%s/log.%llx: truncated an interrupted write of %lld bytes after "
                     "offset %lld; no acknowledged write depended on it",
                     place->log, (unsigned long long)recovery->torn_log,
                     (long long)recovery->torn_size, (long long)recovery->torn_at);
        }
    }
    if (status == 0) status = sync_read(place, recovery);
    if (status == 0) status = settle_log(place, recovery);
    if (status == 0) status = remove_temporaries(place, place->data);
    if (status == 0 && place->apart) status = remove_temporaries(place, place->log);
    bool read = !recovery->fresh; /* any names */
    if (status == 0 && read) status = zkl_sync_names(place->files, place->data);
    if (status == 0 && read && place->apart) status = zkl_sync_names(place->files, place->log);
    if (status != 0) zkl_failed(report, status, "cannot repair %s", place->log);
    return status;
}
