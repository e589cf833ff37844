/* A server as it was: see past.h. First a time is made a zxid, by the logs; then a snapshot is
 * chosen, and the logs behind it are replayed up to there. */
#include "store/past.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "store/internal.h"

struct search {
    struct zkl_place place;
    const struct zkl_sink *sink;
    struct zkl_listing snapshots, logs;
    struct zkl_past *past;
    struct zkl_store_report *report;
    int64_t zxid; /* the moment */
    bool newest;  /* it is the last that there is */
    size_t usable; /* so many of the snapshots */
    bool on_edge;  /* the one in use says that it ends at the moment */
};

/* --- what cannot be had ------------------------------------------------------------------------ */

/* What has gone since the names were read was purged. */
static int gone(struct search *search, const char *directory, const char *name)
{
    zkl_headline(search->report, "%s/%s no longer exists", directory, name);
    return -EAGAIN;
}

static int cannot_read(struct search *search, const struct zkl_entries *logs, int status)
{
    const char *name = logs->reader.name;
    if (status == -ENOENT) return gone(search, search->place.log, name);
    return zkl_failed(search->report, status, "cannot read %s/%s at offset %lld", search->place.log,
                      name, (long long)logs->reader.at);
}

/* Between what was read last and `next` (0: nobody knows) something is missing. */
static int refuse_gap(struct search *search, const struct zkl_entries *logs, int64_t next)
{
    int64_t last = search->past->zxid;
    char until[64] = "", behind[96] = "";
    const struct zkl_listing *snapshots = &search->snapshots;
    if (next == 0) {
        strcpy(until, " and later");
    } else if (next > last + 2) {
        snprintf(until, sizeof until, " to 0x%llx", (unsigned long long)next - 1);
    }
    for (size_t i = snapshots->count; i > 0 && snapshots->items[i - 1].zxid > last; i--) {
        snprintf(behind, sizeof behind, ", and from 0x%llx onward (%s)",
                 (unsigned long long)snapshots->items[i - 1].zxid, snapshots->items[i - 1].name);
    }
    return zkl_damaged(search->report, last + 1, next > 0 ? next - 1 : 0,
                       "cannot reconstruct that state: missing zxid 0x%llx%s (%s); history is "
                       "available up to 0x%llx%s",
                       (unsigned long long)last + 1, until,
                       logs->wrong[0] != 0 ? logs->wrong : "the transaction log file is missing",
                       (unsigned long long)last, behind);
}

/* Whether the next entry (`found`: there is one) follows what was read last. Behind the end of
 * the logs a snapshot may still know of more. */
static int check_gap(struct search *search, const struct zkl_entries *logs, bool found)
{
    int64_t beyond = found ? 0 : zkl_snapshot_beyond(&search->snapshots, search->past->zxid);
    if (logs->gap) return refuse_gap(search, logs, found ? logs->last : 0);
    return beyond != 0 ? refuse_gap(search, logs, beyond + 1) : 0;
}

static int refuse_early(struct search *search)
{
    zkl_headline(search->report, "the history in %s does not go back that far", search->place.data);
    return -ENOENT;
}

/* --- a time as a zxid ---------------------------------------------------------------------------- */

/* The last transaction before the first that is later. */
static int find_time(struct search *search, int64_t time_ms)
{
    struct zkl_entries logs;
    struct zkl_past *past = search->past;
    size_t first = search->logs.count;
    bool begun = false;
    while (first > 0 && !begun) {
        int64_t zxid, begins_ms;
        begun = zkl_entries_first(&search->place, &search->logs, --first, &zxid, &begins_ms) &&
                begins_ms <= time_ms;
    }
    if (!begun) return refuse_early(search);
    int found;
    zkl_entries_open(&logs, &search->place, &search->logs, first, -1);
    while ((found = zkl_entries_next(&logs)) == 1 && logs.time_ms <= time_ms) {
        past->zxid = logs.last;
        past->time_ms = logs.time_ms;
    }
    int status = found < 0 ? cannot_read(search, &logs, found)
                           : check_gap(search, &logs, found == 1);
    search->newest = found == 0;
    search->zxid = past->zxid;
    zkl_entries_close(&logs);
    return status;
}

/* --- snapshots --------------------------------------------------------------------------------- */

/* Whether a snapshot holds nothing that is newer than the moment: 1, 0 or -errno. */
static int is_old_enough(struct search *search, size_t i)
{
    const struct zkl_listing *snapshots = &search->snapshots;
    const struct zkl_found *found = &snapshots->items[i];
    int64_t newest = -1;
    const char *wrong;
    int status = zkl_snapshot_probe(&search->place, found, &newest, NULL, &wrong);
    if (status == -EBADMSG) {
        zkl_warn(search->report, "%s/%s %s; using an older snapshot", search->place.data,
                 found->name, wrong);
        return 0;
    }
    if (status == -ENOENT) return gone(search, search->place.data, found->name);
    if (status != 0) {
        return zkl_failed(search->report, status, "cannot read %s/%s", search->place.data,
                          found->name);
    }
    search->on_edge = newest == search->zxid;
    if (newest >= 0) return newest <= search->zxid;
    /* It does not say. The next one was begun when this one was complete. */
    if (search->newest ||
        (i + 1 < snapshots->count && snapshots->items[i + 1].zxid <= search->zxid)) {
        return 1;
    }
    if (i > 0) return 0;
    zkl_warn(search->report,
             "%s/%s does not record its last zxid: it may include writes made while the snapshot "
             "was taken",
             search->place.data, found->name);
    return 1;
}

/* *zxid: its own; 0: there is none, and the logs go back to the beginning. */
static int load_snapshot(struct search *search, int64_t *zxid)
{
    const struct zkl_listing *snapshots = &search->snapshots;
    const char *wrong;
    *zxid = 0;
    for (size_t i = search->usable; i > 0; i--) {
        const struct zkl_found *found = &snapshots->items[i - 1];
        if (found->zxid > search->zxid) continue;
        int status = is_old_enough(search, i - 1);
        if (status == 0) continue;
        if (status == 1) status = zkl_snapshot_read(&search->place, found, search->sink, &wrong);
        if (status == -EPROTO) {
            return zkl_damaged(search->report, 0, 0, "%s/%s is readable but inconsistent: %s",
                               search->place.data, found->name,
                               search->sink->why(search->sink->context));
        }
        *zxid = found->zxid;
        search->usable = i - 1;
        return status == -ENOENT ? gone(search, search->place.data, found->name) : status;
    }
    bool all = search->logs.count > 0 && search->logs.items[0].zxid == 1;
    return all ? 0 : refuse_early(search);
}

/* --- all of it ------------------------------------------------------------------------------------ */

static int replay_entry(struct search *search, const struct zkl_entries *logs)
{
    bool skipped;
    int status = search->sink->replay(search->sink->context, logs->entry.payload, &skipped);
    search->past->zxid = logs->last;
    search->past->time_ms = logs->time_ms;
    if (status == ZKL_OK) return 0;
    if (status == ZKL_E_NOMEM) return cannot_read(search, logs, -ENOMEM);
    return zkl_damaged(search->report, logs->last, logs->last,
                       "%s/%s: the entry at offset %lld (zxid 0x%llx) is readable but "
                       "inconsistent: %s; history is available up to 0x%llx",
                       search->place.log, logs->reader.name, (long long)logs->entry.offset,
                       (unsigned long long)logs->last, search->sink->why(search->sink->context),
                       (unsigned long long)logs->last - 1);
}

static int refuse_late(struct search *search)
{
    zkl_headline(search->report,
                 "transaction 0x%llx does not exist yet: the newest in %s is "
                 "0x%llx",
                 (unsigned long long)search->zxid, search->place.log,
                 (unsigned long long)search->past->zxid);
    return -ENOENT;
}

/* When it happened, if a log has it; 0: none does. */
static int64_t time_of(const struct search *search, int64_t zxid)
{
    struct zkl_entries logs;
    zkl_entries_open(&logs, &search->place, &search->logs, zkl_log_with(&search->logs, zxid),
                     zxid - 1);
    int64_t time_ms = zkl_entries_next(&logs) == 1 && logs.last == zxid ? logs.time_ms : 0;
    zkl_entries_close(&logs);
    return time_ms;
}

static int replay(struct search *search, int64_t snapshot)
{
    struct zkl_entries logs;
    struct zkl_past *past = search->past;
    int found, status = 0;
    zkl_entries_open(&logs, &search->place, &search->logs,
                     zkl_log_with(&search->logs, snapshot + 1), snapshot);
    past->zxid = snapshot;
    while ((found = zkl_entries_next(&logs)) == 1 && !logs.gap && logs.last <= search->zxid) {
        if (logs.last > past->zxid + 1 && logs.last >> 32 == past->zxid >> 32) {
            search->sink->missing(search->sink->context, logs.last - 1);
        }
        status = replay_entry(search, &logs);
        if (status != 0) break;
    }
    if (found < 0) {
        status = cannot_read(search, &logs, found);
    } else if (status == 0 && past->zxid < search->zxid) {
        status = check_gap(search, &logs, found == 1);
        if (status == 0 && found == 0) status = refuse_late(search);
    }
    zkl_entries_close(&logs);
    if (status == 0 && past->time_ms == 0) past->time_ms = time_of(search, past->zxid);
    return status;
}

/* How far back it goes, as far as names and the first entries tell. */
static void find_first(struct search *search)
{
    const struct zkl_listing *logs = &search->logs;
    struct zkl_past *past = search->past;
    bool all = logs->count > 0 && logs->items[0].zxid == 1;
    past->first_zxid = all || search->snapshots.count == 0 ? 1 : search->snapshots.items[0].zxid;
    for (size_t i = 0; i < logs->count && past->first_ms == 0; i++) {
        int64_t zxid;
        if (logs->items[i].zxid < past->first_zxid) continue;
        zkl_entries_first(&search->place, logs, i, &zxid, &past->first_ms);
    }
}

static int read_names(struct search *search)
{
    const struct zkl_place *place = &search->place;
    int status = zkl_list_both(&search->snapshots, &search->logs, place, search->report);
    if (status == 0) status = zkl_place_check_apart(place, search->report);
    if (status != 0 || search->logs.count > 0) return status;
    status = zkl_place_check_version(place, search->report);
    if (status != 0) return status;
    zkl_headline(search->report,
                 "%s has no transaction logs; if they are in a separate directory, pass the "
                 "zoo.cfg that sets dataLogDir",
                 place->log);
    return -ENOENT;
}

/* Apache says in a snapshot how far it has come before it has applied all of the next transaction: of
 * a long one some parts can be there. At that very moment they are too much, as the digest shows, and
 * an older snapshot is without them. */
static bool holds_more(const struct search *search)
{
    return search->on_edge && search->usable > 0 && search->sink->in_doubt(search->sink->context);
}

static int restore(struct search *search, const struct zkl_past_moment *moment)
{
    int64_t snapshot;
    int status = read_names(search);
    if (status != 0) return status;
    find_first(search);
    search->zxid = moment->zxid;
    if (moment->zxid == 0) status = find_time(search, moment->time_ms);
    search->usable = search->snapshots.count;
    do {
        if (status == 0) status = load_snapshot(search, &snapshot);
        if (status == 0) status = replay(search, snapshot);
    } while (status == 0 && holds_more(search));
    return status;
}

int zkl_past_sink(const struct zkl_store_options *options, const struct zkl_past_moment *moment,
                  const struct zkl_sink *sink, struct zkl_past *past,
                  struct zkl_store_report *report)
{
    struct search search = { .sink = sink, .past = past, .report = report };
    memset(report, 0, sizeof *report);
    memset(past, 0, sizeof *past);
    struct zkl_mismatches mismatches;
    int status = zkl_place_init(&search.place, options, report);
    if (status == 0) status = zkl_mismatches_restore(&search.place, sink, &mismatches, report);
    if (status != 0) return status;
    status = restore(&search, moment);
    zkl_listing_free(&search.snapshots);
    zkl_listing_free(&search.logs);
    return status;
}
