/* Whether all there is lies where one looks: --check reads it and changes nothing. */
#include <errno.h>
#include <string.h>

#include "store/internal.h"

/* --- all of it --------------------------------------------------------------------------- */

/* A server leaves a log with its snapshots, or nothing but the beginning of all. Ours leaves a
 * mark with its logs, too: one that is older than a snapshot tells of logs that were here once. */
static int judge_place(const struct zkl_place *place, const struct zkl_listing *snapshots,
                       size_t logs, struct zkl_store_report *report)
{
    struct zkl_mark mark;
    if (snapshots->count == 0 || logs > 0) return 0;
    int status = zkl_mark_read(place, &mark);
    if (status == 1 && mark.zxid >= snapshots->items[snapshots->count - 1].zxid) return 0;
    return zkl_damaged(report, 0, 0,
                       "%s has snapshots but no transaction log, and a snapshot "
                       "alone is out of date; pass the zoo.cfg instead of the "
                       "directory, so that its dataLogDir is used (if there are no "
                       "logs, pass a zoo.cfg that sets only dataDir)",
                       place->data);
}

int zkl_store_complete(const struct zkl_store_options *options, struct zkl_store_report *report)
{
    struct zkl_place place;
    struct zkl_listing snapshots, logs;
    memset(report, 0, sizeof *report);
    int status = zkl_place_init(&place, options, report);
    if (status == 0) status = zkl_halves_check(&place, report);
    if (status != 0) return status;
    status = zkl_list_snapshots(&snapshots, &place);
    if (status != 0) return zkl_failed(report, status, "cannot list %s", place.data);
    status = zkl_list_logs(&logs, &place);
    if (status == 0) status = judge_place(&place, &snapshots, logs.count, report);
    else zkl_failed(report, status, "cannot list %s", place.log);
    zkl_listing_free(&snapshots);
    zkl_listing_free(&logs);
    return status;
}

/* --- check ------------------------------------------------------------------------------ */

/* Every snapshot, also those that recovery had no need of. */
static int check_snapshots(const struct zkl_place *place, struct zkl_store_report *report,
                           unsigned *good, unsigned *bad)
{
    struct zkl_listing snapshots;
    int status = zkl_list_snapshots(&snapshots, place);
    if (status != 0) return zkl_failed(report, status, "cannot list %s", place->data);
    for (size_t i = 0; i < snapshots.count && status == 0; i++) {
        const char *wrong;
        int found = zkl_snapshot_read(place, &snapshots.items[i], NULL, &wrong);
        if (found == 0) {
            ++*good;
        } else if (found == -EBADMSG) {
            ++*bad;
            zkl_warn(report, "%s/%s %s", place->data, snapshots.items[i].name, wrong);
        } else {
            status = zkl_failed(report, found, "cannot read %s/%s", place->data,
                                snapshots.items[i].name);
        }
    }
    zkl_listing_free(&snapshots);
    return status;
}

/* One log to its end; what recovery had to say about its own logs it has said. */
static int check_log(const struct zkl_place *place, const struct zkl_found *found,
                     const struct zkl_recovery *recovery, struct zkl_store_report *report,
                     uint64_t *entries)
{
    struct zkl_log_reader reader;
    struct zkl_entry entry;
    int status = zkl_log_reader_open(&reader, place, found->zxid);
    if (status != 0) {
        return zkl_failed(report, status, "cannot open %s/%s", place->log, found->name);
    }
    enum zkl_step step;
    while ((step = zkl_log_reader_next(&reader, &entry)) == ZKL_STEP_ENTRY) ++*entries;
    if (step == ZKL_STEP_FAILED) {
        status = zkl_failed(report, reader.error, "cannot read %s/%s at offset %lld", place->log,
                            found->name, (long long)reader.at);
    } else if (step == ZKL_STEP_INVALID && found->zxid == recovery->torn_log) {
        zkl_warn(report,
                 "%s/%s ends with an interrupted write at offset %lld, which the next "
                 "start will truncate",
                 place->log, found->name, (long long)reader.at);
    } else if (step == ZKL_STEP_INVALID) {
        zkl_warn(report, "%s/%s: the entry at offset %lld %s; it is not needed for startup",
                 place->log, found->name, (long long)reader.at, reader.wrong);
    }
    zkl_log_reader_close(&reader);
    return status;
}

static int check_logs(const struct zkl_place *place, const struct zkl_recovery *recovery,
                      struct zkl_store_report *report, size_t *logs, uint64_t *entries)
{
    struct zkl_listing listing;
    int status = zkl_list_logs(&listing, place);
    if (status != 0) return zkl_failed(report, status, "cannot list %s", place->log);
    for (size_t i = 0; i < listing.count && status == 0; i++) {
        status = check_log(place, &listing.items[i], recovery, report, entries);
    }
    *logs = listing.count;
    zkl_listing_free(&listing);
    return status;
}

static int check_files(const struct zkl_place *place, const struct zkl_recovery *recovery,
                       struct zkl_store_report *report)
{
    unsigned good = 0, bad = 0;
    size_t logs = 0;
    uint64_t entries = 0;
    memset(report, 0, sizeof *report); /* what recovery warned of is found again, and more */
    int status = check_snapshots(place, report, &good, &bad);
    if (status == 0) status = check_logs(place, recovery, report, &logs, &entries);
    if (status != 0) return status;
    zkl_warn_of_renamed_backup(place, recovery, report);
    zkl_headline(
        report,
        "%s is usable, with data up to zxid 0x%llx: snapshots: %u intact, %u corrupt; transaction "
        "logs: %llu with %llu entries; %s",
        place->data, (unsigned long long)recovery->zxid, good, bad, (unsigned long long)logs,
        (unsigned long long)entries,
        recovery->marked ? "all acknowledged writes are present"
                         : "zklua.mark is missing, so it is unknown whether later writes "
                           "were acknowledged");
    return 0;
}

/* A directory without snapshots and logs is the wrong one, not an empty tree. */
static int require_data(const struct zkl_place *place, struct zkl_store_report *report)
{
    struct zkl_mark mark;
    struct zkl_listing snapshots = { .count = 0 }, logs = { .count = 0 };
    int status = zkl_list_both(&snapshots, &logs, place, report);
    size_t count = snapshots.count + logs.count;
    zkl_listing_free(&snapshots);
    zkl_listing_free(&logs);
    if (status != 0 || count > 0 || zkl_mark_read(place, &mark) != 0) return status;
    status = zkl_place_check_version(place, report);
    if (status != 0) return status;
    zkl_headline(report,
                 "no snapshot or transaction log found for %s; name the server's dataDir or its "
                 "zoo.cfg, and check that the disk is mounted",
                 place->top);
    return -ENOENT;
}

int zkl_open_to_read(struct zkl_place *place, struct zkl_locks *locks,
                     const struct zkl_store_options *options, struct zkl_store_report *report)
{
    memset(report, 0, sizeof *report);
    int status = zkl_place_init(place, options, report);
    if (status == 0) status = zkl_halves_check(place, report);
    if (status == 0) status = zkl_lock_take(locks, place, NULL, true, report);
    if (status != 0) return status;
    status = zkl_place_check_apart(place, report);
    if (status == 0) status = require_data(place, report);
    if (status != 0) zkl_lock_release(locks, place);
    return status;
}

void zkl_warn_without_logs(const struct zkl_place *place, struct zkl_store_report *report)
{
    struct zkl_mark mark;
    struct zkl_listing logs;
    if (zkl_mark_read(place, &mark) == 1 || zkl_list_logs(&logs, place) != 0) return;
    if (logs.count == 0) {
        zkl_warn(report,
                 "warning: %s has no transaction log, so writes after the newest snapshot are not "
                 "included; if the logs are elsewhere, set dataLogDir in zoo.cfg",
                 place->log);
    }
    zkl_listing_free(&logs);
}

/* The files beside the snapshots and logs that a start refuses when they are corrupt. */
static int check_metadata(const struct zkl_place *place, struct zkl_store_report *report)
{
    struct zkl_held held;
    struct zkl_ensemble_id identity;
    int status = zkl_epochs_read(place, &held, report);
    if (status == 0) status = zkl_identity_file_read(place, &identity, report);
    if (status == 0) status = zkl_members_file_check(place, report);
    return status == 0 ? zkl_secret_check(place, report) : status;
}

int zkl_store_dry_run_sink(const struct zkl_store_options *options, const struct zkl_sink *sink,
                           struct zkl_store_report *report)
{
    struct zkl_place place;
    struct zkl_recovery recovery = { .fresh = false };
    memset(report, 0, sizeof *report);
    int status = zkl_place_init(&place, options, report);
    place.may_grow = true;
    if (status == 0) status = zkl_halves_check(&place, report);
    if (status == 0) status = zkl_place_check_apart(&place, report);
    if (status == 0) status = check_metadata(&place, report);
    if (status == 0 && sink != NULL) status = zkl_recover(&place, options, sink, &recovery, report);
    if (status == 0 && sink != NULL && options->is_member) {
        status = zkl_alone_check(&place, recovery.zxid, report);
    }
    report->fresh = recovery.fresh;
    report->without_snapshot = recovery.without_snapshot;
    report->largest_write = recovery.largest_write;
    return status == 0 && recovery.fresh ? zkl_place_check_version(&place, report) : status;
}

static int look(const struct zkl_store_options *options, const struct zkl_sink *sink,
                struct zkl_store_report *report, bool at_all)
{
    struct zkl_place place;
    struct zkl_locks locks;
    struct zkl_recovery recovery;
    int status = zkl_open_to_read(&place, &locks, options, report);
    if (status != 0) return status;
    status = zkl_recover(&place, options, sink, &recovery, report);
    if (status == 0 && at_all) status = check_metadata(&place, report);
    if (status == 0 && at_all && options->is_member) {
        status = zkl_alone_check(&place, recovery.zxid, report);
    }
    if (status == 0 && at_all) status = check_files(&place, &recovery, report);
    if (status == 0) zkl_warn_without_logs(&place, report);
    zkl_lock_release(&locks, &place);
    return status;
}

int zkl_store_read_sink(const struct zkl_store_options *options, const struct zkl_sink *sink,
                        struct zkl_store_report *report)
{
    return look(options, sink, report, false);
}

int zkl_store_check_sink(const struct zkl_store_options *options, const struct zkl_sink *sink,
                         struct zkl_store_report *report)
{
    return look(options, sink, report, true);
}
