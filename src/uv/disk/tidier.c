#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/disk/tidier.h"

#include <string.h>

#include "uv/common/log.h"

/* --- on its thread ---------------------------------------------------------------- */

static void do_errand(void *argument)
{
    struct zkl_tidier *tidier = argument;
    struct zkl_store *store = tidier->options->store;
    switch (tidier->errand) {
    case ZKL_ERRAND_BEGIN:
        tidier->status = zkl_store_snapshot_begin(store, tidier->zxid);
        break;
    case ZKL_ERRAND_WRITE:
        tidier->status = zkl_store_snapshot_write(store, tidier->slice, tidier->size);
        break;
    case ZKL_ERRAND_FINISH:
        tidier->status = zkl_store_snapshot_finish(store);
        break;
    case ZKL_ERRAND_BACKUP:
        tidier->status = zkl_store_finish_backup(store, tidier->keeps_backup, &tidier->opened);
        break;
    case ZKL_ERRAND_RENEW:
        tidier->status = zkl_store_renew(store, tidier->keeps, &tidier->report);
        break;
    case ZKL_ERRAND_ABORT:
        zkl_store_snapshot_abort(store);
        tidier->status = 0;
        break;
    case ZKL_ERRAND_PURGE:
        tidier->status = zkl_store_purge(store);
        break;
    }
}

static void send_errand(struct zkl_tidier *tidier, enum zkl_errand errand)
{
    enum zkl_timed_job job = tidier->renews ? ZKL_TIMED_RENEW : ZKL_TIMED_SNAPSHOT;
    if (errand == ZKL_ERRAND_PURGE) job = ZKL_TIMED_PURGE;
    zkl_job_timer_begin(&tidier->timer, job, tidier->now_ms);
    tidier->errand = errand;
    zkl_worker_ask(&tidier->worker, do_errand, tidier);
}

/* --- a snapshot ------------------------------------------------------------------- */

/* `file` is NULL after a failure. */
static void end_backup(struct zkl_tidier *tidier, int status, const struct zkl_backup_file *file)
{
    if (tidier->backup.state == ZKL_BACKUP_RUNNING) {
        tidier->backup = (struct zkl_backup) { .state = ZKL_BACKUP_DONE, .status = status };
        if (file != NULL) tidier->backup.file = *file;
    } else if (file != NULL) { /* the request was cancelled */
        zkl_posix_files.close(NULL, file->file);
    }
}

static void give_up(struct zkl_tidier *tidier, int status, const char *why)
{
    end_backup(tidier, status, NULL);
    if (tidier->renews) {
        tidier->renewed = UV_ENOMEM;
    } else {
        zkl_log(ZKL_LOG_WARNING,
                "snapshot at zxid 0x%llx aborted: %s; writes continue to the "
                "transaction log",
                (unsigned long long)tidier->zxid, why);
    }
    zkl_server_snapshot_end(tidier->options->server);
    tidier->snapshot = ZKL_SNAPSHOT_NONE;
}

/* Fetches the next slice of a snapshot from the core and sends it to the disk, which is free. */
static void send_slice(struct zkl_tidier *tidier)
{
    struct zkl_server *server = tidier->options->server;
    int status = zkl_server_snapshot_next(server, tidier->slice, sizeof tidier->slice,
                                          &tidier->size);
    if (status != ZKL_OK) {
        give_up(tidier, UV_ENOMEM, "out of memory");
        send_errand(tidier, ZKL_ERRAND_ABORT);
    } else if (tidier->size > 0) {
        tidier->bytes += tidier->size;
        send_errand(tidier, ZKL_ERRAND_WRITE);
    } else {
        tidier->snapshot = ZKL_SNAPSHOT_WRITTEN;
        zkl_server_snapshot_end(server);
    }
}

/* A member's tree may be ahead of its log. After a crash, a snapshot of that tree would leave a gap
 * in the logs, and the member would hold transactions that it has never logged. */
static void finish_snapshot(struct zkl_tidier *tidier, int64_t logged)
{
    if (!tidier->renews && tidier->options->member != NULL && logged < tidier->zxid) return;
    tidier->snapshot = ZKL_SNAPSHOT_ENDING;
    if (tidier->renews)
        send_errand(tidier, ZKL_ERRAND_RENEW);
    else if (tidier->backup.state == ZKL_BACKUP_RUNNING)
        send_errand(tidier, ZKL_ERRAND_BACKUP);
    else
        send_errand(tidier, ZKL_ERRAND_FINISH);
}

static int begin_snapshot(struct zkl_tidier *tidier, struct zkl_clock clock, bool renews)
{
    int status = zkl_server_snapshot_begin(tidier->options->server, &tidier->zxid);
    if (status != ZKL_OK) return status;
    tidier->snapshot = ZKL_SNAPSHOT_ON;
    tidier->renews = renews;
    tidier->began_ms = clock.now_ms;
    tidier->bytes = 0;
    send_errand(tidier, ZKL_ERRAND_BEGIN);
    return ZKL_OK;
}

static void try_snapshot(struct zkl_tidier *tidier, struct zkl_clock clock)
{
    tidier->keeps_backup = tidier->backup.keeps_file || tidier->due;
    int status = begin_snapshot(tidier, clock, false);
    if (status == ZKL_E_LIMIT) return; /* a learner is being sent one: later */
    if (tidier->backup.state == ZKL_BACKUP_WANTED) tidier->backup.state = ZKL_BACKUP_RUNNING;
    tidier->due = false;
    if (status == ZKL_E_NOMEM) {
        end_backup(tidier, UV_ENOMEM, NULL);
        zkl_log(ZKL_LOG_WARNING, "cannot start a snapshot: out of memory; writes continue to the "
                                 "transaction log");
    }
}

static void settle_snapshot(struct zkl_tidier *tidier, struct zkl_clock clock)
{
    struct zkl_server *server = tidier->options->server;
    int64_t took_ms = clock.now_ms - tidier->began_ms;
    tidier->snapshot = ZKL_SNAPSHOT_NONE;
    if (tidier->status != 0) {
        zkl_log(ZKL_LOG_WARNING, "cannot save the snapshot at zxid 0x%llx: %s",
                (unsigned long long)tidier->zxid, strerror(-tidier->status));
        return;
    }
    zkl_server_measured(server, ZKL_MEASURED_SNAPSHOT_MS, took_ms);
    zkl_log(ZKL_LOG_INFO, "snapshot of zxid 0x%llx: %llu bytes in %lld ms",
            (unsigned long long)tidier->zxid, (unsigned long long)tidier->bytes,
            (long long)took_ms);
}

/* --- the calls -------------------------------------------------------------------- */

void zkl_tidier_settle(struct zkl_tidier *tidier, struct zkl_clock clock)
{
    tidier->now_ms = clock.now_ms;
    if (!zkl_worker_take(&tidier->worker)) return;
    zkl_job_timer_end(&tidier->timer, clock.now_ms);
    int status = tidier->status;
    switch (tidier->errand) {
    case ZKL_ERRAND_BEGIN:
    case ZKL_ERRAND_WRITE:
        if (status == 0) break;
        /* The store has taken its temporary file away itself. */
        if (tidier->snapshot == ZKL_SNAPSHOT_ON) give_up(tidier, status, strerror(-status));
        tidier->snapshot = ZKL_SNAPSHOT_NONE;
        if (!tidier->renews) break;
        tidier->renewed = status;
        zkl_store_not_renewed(tidier->options->store, tidier->zxid, status, &tidier->report);
        break;
    case ZKL_ERRAND_FINISH:
        settle_snapshot(tidier, clock);
        break;
    case ZKL_ERRAND_BACKUP:
        settle_snapshot(tidier, clock);
        end_backup(tidier, status, status == 0 ? &tidier->opened : NULL);
        break;
    case ZKL_ERRAND_RENEW:
        tidier->snapshot = ZKL_SNAPSHOT_NONE;
        tidier->renewed = status == 0 ? 1 : status;
        tidier->due = false;
        break;
    case ZKL_ERRAND_PURGE:
        if (status != 0) {
            zkl_log(ZKL_LOG_WARNING, "cannot purge old snapshots and transaction logs: %s",
                    strerror(-status));
        }
        break;
    case ZKL_ERRAND_ABORT:
        break;
    }
}

/* Between two leaders a member's tree may be replaced, and what it had from a leader need not be
 * exact: then no snapshot is made of it. */
static bool is_steady(const struct zkl_tidier *tidier)
{
    return tidier->options->member == NULL || zkl_server_serves(tidier->options->server);
}

/* The core is done with it at once, whatever the disk does: its tree may change in the next turn. */
static void abandon(struct zkl_tidier *tidier)
{
    if (tidier->snapshot != ZKL_SNAPSHOT_ON && tidier->snapshot != ZKL_SNAPSHOT_WRITTEN) return;
    if (tidier->snapshot == ZKL_SNAPSHOT_ON) zkl_server_snapshot_end(tidier->options->server);
    tidier->snapshot = ZKL_SNAPSHOT_ABANDONED;
    tidier->due = true;
    if (tidier->backup.state == ZKL_BACKUP_RUNNING) tidier->backup.state = ZKL_BACKUP_WANTED;
}

static void remove_abandoned(struct zkl_tidier *tidier)
{
    tidier->snapshot = ZKL_SNAPSHOT_NONE;
    send_errand(tidier, ZKL_ERRAND_ABORT);
}

/* The core makes one snapshot at a time, so a stalled one keeps a learner from receiving its own. */
static bool blocks_learner(const struct zkl_tidier *tidier, int64_t now_ms)
{
    if (tidier->options->member == NULL || tidier->renews || tidier->snapshot != ZKL_SNAPSHOT_ON ||
        zkl_job_timer_stalled(&tidier->timer, now_ms) == 0) {
        return false;
    }
    struct zkl_member_status status;
    zkl_member_status(tidier->options->member, &status);
    return status.owes_snapshot;
}

void zkl_tidier_pump(struct zkl_tidier *tidier, int64_t logged, struct zkl_clock clock)
{
    bool steady = is_steady(tidier);
    if (!steady && !tidier->renews) abandon(tidier);
    if (blocks_learner(tidier, clock.now_ms)) {
        zkl_log(ZKL_LOG_WARNING,
                "snapshot at zxid 0x%llx aborted: the disk is stalled, and another server is "
                "waiting for a SNAP; a new snapshot starts when the disk responds",
                (unsigned long long)tidier->zxid);
        abandon(tidier);
    }
    if (!zkl_worker_free(&tidier->worker)) return;
    if (tidier->snapshot != ZKL_SNAPSHOT_NONE) {
        if (tidier->snapshot == ZKL_SNAPSHOT_ABANDONED) remove_abandoned(tidier);
        if (tidier->snapshot == ZKL_SNAPSHOT_ON) send_slice(tidier);
        if (tidier->snapshot == ZKL_SNAPSHOT_WRITTEN) finish_snapshot(tidier, logged);
        return;
    }
    tidier->due = zkl_store_wants_snapshot(tidier->options->store) || tidier->due;
    if (steady && (tidier->due || tidier->backup.state == ZKL_BACKUP_WANTED))
        try_snapshot(tidier, clock);
    if (zkl_worker_free(&tidier->worker) && clock.now_ms >= tidier->purge_at_ms) {
        tidier->purge_at_ms = clock.now_ms + tidier->options->purge_interval_ms;
        send_errand(tidier, ZKL_ERRAND_PURGE);
    }
}

int64_t zkl_tidier_deadline(struct zkl_tidier *tidier)
{
    bool rests = tidier->snapshot == ZKL_SNAPSHOT_NONE && zkl_worker_free(&tidier->worker);
    return rests ? tidier->purge_at_ms : ZKL_NEVER;
}

bool zkl_tidier_rest(struct zkl_tidier *tidier)
{
    abandon(tidier);
    if (!zkl_worker_free(&tidier->worker)) return false;
    if (tidier->snapshot == ZKL_SNAPSHOT_NONE) return true;
    remove_abandoned(tidier);
    return false;
}

void zkl_tidier_renew(struct zkl_tidier *tidier, bool keeps, struct zkl_clock clock)
{
    tidier->keeps = keeps;
    tidier->renewed = 0;
    tidier->report.text[0] = '\0';
    if (begin_snapshot(tidier, clock, true) != ZKL_OK) tidier->renewed = UV_ENOMEM;
}

int zkl_tidier_start(struct zkl_tidier *tidier, const struct zkl_durable_options *options,
                     uv_async_t *done)
{
    tidier->options = options;
    tidier->timer.slow_ms = options->slow_sync_ms;
    tidier->purge_at_ms = options->purge_interval_ms > 0 ? 0 : ZKL_NEVER;
    return zkl_worker_start(&tidier->worker, done);
}

void zkl_tidier_stop(struct zkl_tidier *tidier)
{
    abandon(tidier);
}

void zkl_tidier_end(struct zkl_tidier *tidier)
{
    zkl_worker_stop(&tidier->worker);
    if (tidier->backup.state == ZKL_BACKUP_DONE && tidier->backup.status == 0) {
        zkl_posix_files.close(NULL, tidier->backup.file.file);
    }
    if (tidier->snapshot == ZKL_SNAPSHOT_ABANDONED) {
        zkl_store_snapshot_abort(tidier->options->store);
    }
}
