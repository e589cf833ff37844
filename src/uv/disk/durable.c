#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/disk/durable.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/moment.h"
#include "store/identity.h"
#include "store/lists.h"
#include "uv/common/log.h"
#include "uv/common/worker.h"
#include "uv/disk/health.h"
#include "uv/disk/job_timer.h"
#include "uv/disk/marker.h"
#include "uv/disk/tidier.h"
#include "uv/disk/usage.h"

#define ROOM_INTERVAL_MS 60000
#define CHECK_INTERVAL_MS 1000
/* With more transactions in a batch, the next ones are probably about to arrive, and the loop
 * should prepare them while the logger writes. */
#define SMALL_BATCH 2

struct flush_job {
    int status;
    int64_t zxid;
    int64_t took_ms;
    struct zkl_store_report report;
};

struct check_job {
    int status;
    struct zkl_store_report report;
};

struct mismatches_job {
    struct zkl_mismatches mismatches;
    int status;
    struct zkl_store_report report;
};

/* What a member asks for beside transactions. */
struct disk_job {
    struct zkl_job job; /* kind NONE: nothing */
    bool begun;
    int status;
    struct zkl_store_report report;
};

static bool has_server(const struct disk_job *job)
{
    return job->begun && (job->job.kind == ZKL_JOB_TRUNCATE || job->job.kind == ZKL_JOB_RELOAD);
}

/* What the logger does, or has done. */
enum duty { DUTY_FLUSH, DUTY_CHECK, DUTY_MISMATCHES, DUTY_JOB };

struct zkl_durable {
    struct zkl_durable_options options;
    uv_async_t done; /* wakes the loop */
    struct zkl_worker logger; /* of all duties: */
    enum duty duty;
    bool on_loop_thread; /* this flush runs there, not on the logger */
    size_t batch_count;  /* transactions in the batch that is not yet sealed */
    bool batch_waited;   /* some arrived while the disk was busy */
    struct zkl_job_timer timer;
    struct zkl_recent_fsyncs fsyncs;
    struct flush_job flush;
    struct check_job check;
    struct mismatches_job mismatches;
    uint64_t mismatches_saved; /* their `changes` */
    struct disk_job job;
    struct zkl_tidier tidier;
    struct zkl_marker marker;
    struct zkl_usage usage;

    bool stopped, failed;
    bool waits; /* `logged` found no memory in the batch: again when the disk is done */
    struct zkl_logged logged;
    struct zkl_held held; /* for the member */
    int64_t check_at_ms;  /* whether the directories are there: also when nobody writes */
    int64_t room_at_ms;   /* until then nothing is said of a full disk again */
};

/* --- on the workers' threads ---------------------------------------------------- */

static void do_flush(void *argument)
{
    struct zkl_durable *durable = argument;
    struct flush_job *job = &durable->flush;
    uint64_t start = uv_hrtime();
    job->report.text[0] = '\0';
    job->status = zkl_store_flush(durable->options.store, &job->zxid, &job->report);
    job->took_ms = (int64_t)((uv_hrtime() - start) / 1000000);
}

static void do_check(void *argument)
{
    struct zkl_durable *durable = argument;
    struct check_job *job = &durable->check;
    job->status = zkl_store_usable(durable->options.store, &job->report);
}

static void do_mismatches(void *argument)
{
    struct zkl_durable *durable = argument;
    struct mismatches_job *job = &durable->mismatches;
    job->status = zkl_store_write_mismatches(durable->options.store, &job->mismatches,
                                             &job->report);
}

static void do_job(void *argument)
{
    struct zkl_durable *durable = argument;
    struct disk_job *job = &durable->job;
    struct zkl_store *store = durable->options.store;
    struct zkl_server *server = durable->options.server;
    const struct zkl_held *held = &job->job.held;
    if (job->job.kind == ZKL_JOB_EPOCHS) {
        job->status = zkl_store_epochs(store, held, &job->report);
    } else if (job->job.kind == ZKL_JOB_IDENTITY) {
        job->status = zkl_store_write_identity(store, job->job.identity, &job->report);
    } else if (job->job.kind == ZKL_JOB_LISTS) {
        job->status = zkl_store_write_lists(store, job->job.lists, &job->report);
        const struct zkl_list_copier *copier = &durable->options.list_copier;
        if (job->status == 0 && copier->copy != NULL)
            copier->copy(copier->user, job->job.active, job->job.proposed);
    } else if (job->job.kind == ZKL_JOB_TRUNCATE) {
        job->status = zkl_store_truncate(store, held->zxid, server, &job->report);
    } else {
        job->status = zkl_store_reload(store, server, &job->report);
    }
}

/* --- the log ---------------------------------------------------------------------- */

static bool log_is_idle(struct zkl_durable *durable)
{
    return !durable->on_loop_thread && zkl_worker_free(&durable->logger);
}

/* Returns true once for each finished duty. */
static bool take_result(struct zkl_durable *durable)
{
    if (!durable->on_loop_thread) return zkl_worker_take(&durable->logger);
    durable->on_loop_thread = !zkl_standby_take(durable->options.standby);
    return !durable->on_loop_thread;
}

static bool fail_at(struct zkl_durable *durable, const char *what, int status, const char *text)
{
    if (text[0] == '\0') text = uv_strerror(status);
    zkl_log_report(ZKL_LOG_ERROR, what, text);
    durable->failed = true;
    /* The marker can fail while the logger has the server, which has no connections then. */
    if (!has_server(&durable->job)) zkl_server_log_failed(durable->options.server);
    return false;
}

static bool fail(struct zkl_durable *durable, int status, const char *text)
{
    return fail_at(durable, "cannot write the transaction log: ", status, text);
}

/* For a member's other files, and for the reading of its data. */
static bool fail_job(struct zkl_durable *durable, int status, const char *text)
{
    return fail_at(durable, "cannot continue with this data directory: ", status, text);
}

static bool settle_flush(struct zkl_durable *durable, struct zkl_clock clock)
{
    const struct flush_job *job = &durable->flush;
    if (job->status != 0) return fail(durable, job->status, job->report.text);
    int64_t took_ms = job->took_ms;
    if (durable->timer.pauses > 0)
        took_ms = zkl_earlier(took_ms, clock.now_ms - durable->timer.since_ms);
    zkl_server_measured(durable->options.server, ZKL_MEASURED_SYNC_MS, took_ms);
    zkl_recent_fsyncs_add(&durable->fsyncs, took_ms, clock.now_ms);
    durable->held.zxid = job->zxid;
    if (durable->options.member == NULL) {
        zkl_server_committed(durable->options.server, job->zxid, clock);
    } else {
        zkl_member_done(durable->options.member, ZKL_JOB_APPEND, durable->held, clock);
    }
    return true;
}

/* Whose word it was stands in front. */
static void tell_job(const struct zkl_durable *durable, const struct disk_job *done)
{
    struct zkl_member_status status;
    char leader[64] = "";
    if (done->report.text[0] == '\0') return;
    zkl_member_status(durable->options.member, &status);
    if (status.leader != ZKL_NO_SERVER) {
        snprintf(leader, sizeof leader,
                 "synchronizing with leader %lld: ", (long long)status.leader);
    }
    zkl_log_report(ZKL_LOG_WARNING, leader, done->report.text);
}

/* Commits are not recorded on disk, so only those since this process started are known. */
static void log_discarded(const struct disk_job *done)
{
    const struct zkl_store_report *report = &done->report;
    int64_t committed = done->job.committed < report->zxid_last ? done->job.committed
                                                                : report->zxid_last;
    char verdict[256] = "this server has no record that any was committed, and discarding "
                        "uncommitted proposals is normal after a leader election";
    if (committed >= report->zxid_first) {
        snprintf(
            verdict, sizeof verdict,
            "those up to zxid 0x%llx had been committed, so acknowledged writes are lost; check "
            "whether other servers lost their data or were restored from a backup",
            (unsigned long long)committed);
    }
    zkl_log(ZKL_LOG_WARNING,
            "discarded %llu logged transaction%s (zxid 0x%llx to 0x%llx) that the leader does not "
            "have; %s; %s",
            (unsigned long long)report->left_out, report->left_out == 1 ? "" : "s",
            (unsigned long long)report->zxid_first, (unsigned long long)report->zxid_last, verdict,
            report->text);
}

/* A cut that cannot be made changes nothing, and the member sees it. */
static bool settle_job(struct zkl_durable *durable, struct zkl_clock clock)
{
    const struct disk_job *done = &durable->job;
    const struct zkl_job job = done->job;
    bool refused = job.kind == ZKL_JOB_TRUNCATE && done->status == UV_ENOENT;
    if (done->status != 0 && !refused) return fail_job(durable, done->status, done->report.text);
    if (job.kind == ZKL_JOB_TRUNCATE && !refused && done->report.left_out > 0) {
        log_discarded(done);
    } else {
        tell_job(durable, done);
    }
    if (job.kind == ZKL_JOB_EPOCHS) {
        durable->held.accepted_epoch = job.held.accepted_epoch;
        durable->held.current_epoch = job.held.current_epoch;
    } else if (job.kind == ZKL_JOB_IDENTITY && job.identity.state == ZKL_IDENTITY_ESTABLISHED) {
        zkl_log(ZKL_LOG_INFO, "this server's data belongs to ensemble %016llx",
                (unsigned long long)job.identity.value);
    } else if ((job.kind == ZKL_JOB_TRUNCATE && !refused) || job.kind == ZKL_JOB_RENEW) {
        durable->held.zxid = job.held.zxid;
    }
    durable->job = (struct disk_job) { .status = 0 };
    zkl_member_done(durable->options.member, job.kind, durable->held, clock);
    return true;
}

static bool settle_mismatches(struct zkl_durable *durable)
{
    const struct mismatches_job *job = &durable->mismatches;
    if (job->status != 0) return fail_job(durable, job->status, job->report.text);
    durable->mismatches_saved = job->mismatches.changes;
    return true;
}

static bool settle_log(struct zkl_durable *durable, struct zkl_clock clock)
{
    if (!take_result(durable)) return true;
    zkl_job_timer_end(&durable->timer, clock.now_ms);
    if (durable->duty == DUTY_FLUSH) return settle_flush(durable, clock);
    if (durable->duty == DUTY_JOB) return settle_job(durable, clock);
    if (durable->duty == DUTY_MISMATCHES) return settle_mismatches(durable);
    const struct check_job *job = &durable->check;
    durable->check_at_ms = clock.now_ms + CHECK_INTERVAL_MS;
    return job->status == 0 || fail(durable, job->status, job->report.text);
}

/* The tidier has brought a leader's tree to the disk, or not. */
static bool settle_renewal(struct zkl_durable *durable, struct zkl_clock clock)
{
    struct disk_job *job = &durable->job;
    const struct zkl_tidier *tidier = &durable->tidier;
    if (!job->begun || job->job.kind != ZKL_JOB_RENEW || tidier->renewed == 0) return true;
    job->status = tidier->renewed < 0 ? tidier->renewed : 0;
    job->report = tidier->report;
    job->job.held.zxid = tidier->zxid;
    return settle_job(durable, clock);
}

/* The next transaction. After a member's other jobs, except the identity, there is none until they
 * are done. */
static bool next_txn(struct zkl_durable *durable)
{
    struct zkl_member *member = durable->options.member;
    struct zkl_job job;
    if (member == NULL) return zkl_server_next_txn(durable->options.server, &durable->logged);
    if (!zkl_member_next_job(member, &job)) return false;
    if (job.kind == ZKL_JOB_APPEND)
        durable->logged = job.logged;
    else
        durable->job.job = job;
    return job.kind == ZKL_JOB_APPEND;
}

/* Moves what the core has prepared into the batch. What finds no memory there waits for the
 * disk: a batch that was written gives its memory back. */
static bool gather(struct zkl_durable *durable, bool disk_idle)
{
    struct zkl_store *store = durable->options.store;
    while (true) {
        if (!durable->waits) {
            if (durable->stopped || !next_txn(durable)) return true;
            durable->waits = true;
        }
        if (!zkl_store_append(store, &durable->logged)) {
            if (disk_idle && zkl_store_batch_empty(store)) {
                return fail(durable, UV_ENOMEM, "");
            }
            return true;
        }
        durable->waits = false;
        durable->batch_count++;
        if (!disk_idle) durable->batch_waited = true;
    }
}

/* Not with concurrent writers: the logger starts on their batch while the loop is still sending
 * the replies to the previous one. */
static bool offer_to_loop_thread(struct zkl_durable *durable)
{
    struct zkl_standby *standby = durable->options.standby;
    bool is_quiet = !durable->batch_waited && durable->batch_count <= SMALL_BATCH;
    return standby != NULL && is_quiet && zkl_standby_offer(standby, do_flush, durable);
}

static enum zkl_timed_job name_duty(const struct zkl_durable *durable)
{
    static const enum zkl_timed_job DUTIES[] = {
        [DUTY_FLUSH] = ZKL_TIMED_LOG,
        [DUTY_CHECK] = ZKL_TIMED_DIRECTORIES,
        [DUTY_MISMATCHES] = ZKL_TIMED_MISMATCHES,
    };
    static const enum zkl_timed_job JOBS[] = {
        [ZKL_JOB_EPOCHS] = ZKL_TIMED_EPOCHS, [ZKL_JOB_TRUNCATE] = ZKL_TIMED_TRUNCATE,
        [ZKL_JOB_RELOAD] = ZKL_TIMED_RELOAD, [ZKL_JOB_IDENTITY] = ZKL_TIMED_IDENTITY,
        [ZKL_JOB_LISTS] = ZKL_TIMED_LISTS,
    };
    return durable->duty == DUTY_JOB ? JOBS[durable->job.job.kind] : DUTIES[durable->duty];
}

static void ask_logger(struct zkl_durable *durable, enum duty duty, void (*work)(void *argument),
                       struct zkl_clock clock)
{
    durable->duty = duty;
    zkl_job_timer_begin(&durable->timer, name_duty(durable), clock.now_ms);
    durable->on_loop_thread = duty == DUTY_FLUSH && offer_to_loop_thread(durable);
    if (!durable->on_loop_thread) zkl_worker_ask(&durable->logger, work, durable);
}

/* All before it is durable. Whatever changes more than the epochs has the store for itself. */
static bool begin_job(struct zkl_durable *durable, struct zkl_clock clock)
{
    struct disk_job *job = &durable->job;
    bool is_small = job->job.kind == ZKL_JOB_EPOCHS || job->job.kind == ZKL_JOB_LISTS ||
                    job->job.kind == ZKL_JOB_IDENTITY;
    if (!is_small && !zkl_tidier_rest(&durable->tidier)) return true;
    job->begun = true;
    if (has_server(job) && durable->options.on_busy != NULL) {
        durable->options.on_busy(durable->options.user);
    }
    if (job->job.kind != ZKL_JOB_RENEW) {
        ask_logger(durable, DUTY_JOB, do_job, clock);
        return true;
    }
    zkl_tidier_renew(&durable->tidier, job->job.keeps, clock);
    return settle_renewal(durable, clock); /* it may have failed already */
}

static bool pump_log(struct zkl_durable *durable, struct zkl_clock clock)
{
    bool idle = log_is_idle(durable);
    if (!gather(durable, idle)) return false;
    if (!idle || durable->job.begun) return true;
    /* These three first, or a stream of batches would keep them waiting for ever. */
    if (zkl_durable_saves_mismatches(durable)) {
        durable->mismatches.mismatches = *zkl_server_mismatches(durable->options.server);
        ask_logger(durable, DUTY_MISMATCHES, do_mismatches, clock);
    } else if (clock.now_ms >= durable->check_at_ms) {
        ask_logger(durable, DUTY_CHECK, do_check, clock);
    } else if (durable->job.job.kind == ZKL_JOB_IDENTITY && !durable->stopped) {
        return begin_job(durable, clock);
    } else if (!zkl_store_batch_empty(durable->options.store)) {
        zkl_store_seal(durable->options.store);
        ask_logger(durable, DUTY_FLUSH, do_flush, clock);
        durable->batch_count = 0;
        durable->batch_waited = false;
    } else if (durable->job.job.kind != ZKL_JOB_NONE && !durable->stopped) {
        return begin_job(durable, clock);
    }
    return true;
}

/* --- the calls -------------------------------------------------------------------- */

/* Not of each piece that goes: a disk stays full. */
static void tell_of_room(struct zkl_durable *durable, struct zkl_clock clock)
{
    if (clock.now_ms < durable->room_at_ms) return;
    int64_t zxid = zkl_store_made_room(durable->options.store);
    if (zxid == 0) return;
    durable->room_at_ms = clock.now_ms + ROOM_INTERVAL_MS;
    zkl_log(ZKL_LOG_WARNING,
            "the disk is full: purging history to make room for new writes, up to zxid 0x%llx so "
            "far; the server will stop when no history is left, so free space now",
            (unsigned long long)zxid);
}

/* A disk that hangs may never answer, and then nothing else would say so. */
static void check_timers(struct zkl_durable *durable, int64_t now_ms)
{
    zkl_job_timer_check(&durable->timer, now_ms);
    zkl_job_timer_check(&durable->tidier.timer, now_ms);
    zkl_job_timer_check(&durable->marker.timer, now_ms);
    zkl_job_timer_check(&durable->usage.timer, now_ms);
    if (durable->options.member == NULL) return;
    zkl_member_side_job_stalls(durable->options.member,
                               zkl_job_timer_stalled(&durable->tidier.timer, now_ms) > 0 ||
                                   zkl_job_timer_stalled(&durable->marker.timer, now_ms) > 0);
}

static int64_t timers_deadline(const struct zkl_durable *durable)
{
    return zkl_earlier(zkl_earlier(zkl_job_timer_deadline(&durable->timer),
                                   zkl_job_timer_deadline(&durable->tidier.timer)),
                       zkl_earlier(zkl_job_timer_deadline(&durable->marker.timer),
                                   zkl_job_timer_deadline(&durable->usage.timer)));
}

/* The member times its jobs too, which run on the logger or the tidier. */
static void report_pause(struct zkl_durable *durable, int64_t now_ms)
{
    bool is_logging = durable->timer.job != ZKL_TIMED_NONE;
    int64_t pause_ms = zkl_job_timer_pause(is_logging ? &durable->timer : &durable->tidier.timer,
                                           now_ms);
    if (pause_ms > 0 && durable->options.member != NULL && !durable->failed) {
        zkl_member_disk_paused(durable->options.member, pause_ms);
    }
}

bool zkl_durable_settle(struct zkl_durable *durable, struct zkl_clock clock)
{
    report_pause(durable, clock.now_ms);
    tell_of_room(durable, clock);
    zkl_tidier_settle(&durable->tidier, clock);
    zkl_usage_settle(&durable->usage, clock.now_ms);
    struct zkl_marker *marker = &durable->marker;
    if (!zkl_marker_settle(marker, clock.now_ms) && !durable->failed) {
        fail(durable, marker->status, marker->report.text);
    }
    if (durable->failed) {
        take_result(durable); /* the logger may have been busy when the marker failed */
        return false;
    }
    bool works = settle_log(durable, clock) && settle_renewal(durable, clock);
    check_timers(durable, clock.now_ms);
    return works;
}

bool zkl_durable_pump(struct zkl_durable *durable, struct zkl_clock clock)
{
    if (durable->failed) return false;
    if (!pump_log(durable, clock)) return false;
    if (!durable->stopped) zkl_marker_pump(&durable->marker, clock.now_ms);
    if (!durable->stopped && !has_server(&durable->job)) {
        zkl_tidier_pump(&durable->tidier, durable->held.zxid, clock);
    }
    return true;
}

bool zkl_durable_saves_mismatches(const struct zkl_durable *durable)
{
    return !durable->failed && !has_server(&durable->job) &&
           zkl_server_mismatches(durable->options.server)->changes != durable->mismatches_saved;
}

int64_t zkl_durable_still(struct zkl_durable *durable, int64_t now_ms)
{
    int64_t still_ms = zkl_job_timer_stalled(&durable->timer, now_ms);
    if (still_ms > 0 || durable->job.job.kind == ZKL_JOB_NONE) return still_ms;
    return zkl_job_timer_stalled(&durable->tidier.timer, now_ms); /* the job may wait for it */
}

static const struct zkl_job_timer *older(const struct zkl_job_timer *a,
                                         const struct zkl_job_timer *b, int64_t now_ms)
{
    return zkl_job_timer_pending(a, now_ms) >= zkl_job_timer_pending(b, now_ms) ? a : b;
}

void zkl_durable_health(const struct zkl_durable *durable, int64_t now_ms,
                        struct zkl_disk_health *health)
{
    const struct zkl_job_timer *background = older(&durable->tidier.timer, &durable->marker.timer,
                                                   now_ms);
    background = older(background, &durable->usage.timer, now_ms);
    zkl_disk_judge(&durable->fsyncs, &durable->timer, background, now_ms, health);
}

void zkl_durable_report(struct zkl_durable *durable, const struct zkl_store_options *directories,
                        int64_t now_ms, struct zkl_report *report)
{
    zkl_usage_report(&durable->usage, directories, now_ms, report);
}

/* What is due while its thread works has no time: the end of that work wakes the loop. */
int64_t zkl_durable_deadline(struct zkl_durable *durable)
{
    if (durable->failed) return ZKL_NEVER;
    int64_t deadline_ms = timers_deadline(durable);
    if (durable->stopped) return deadline_ms;
    deadline_ms = zkl_earlier(deadline_ms, zkl_marker_deadline(&durable->marker));
    if (durable->job.begun) return deadline_ms;
    if (log_is_idle(durable)) deadline_ms = zkl_earlier(deadline_ms, durable->check_at_ms);
    return zkl_earlier(deadline_ms, zkl_tidier_deadline(&durable->tidier));
}

struct zkl_backup *zkl_durable_backup(struct zkl_durable *durable)
{
    return &durable->tidier.backup;
}

void zkl_durable_stop(struct zkl_durable *durable)
{
    if (durable->stopped) return;
    durable->stopped = true;
    zkl_tidier_stop(&durable->tidier);
}

bool zkl_durable_idle(struct zkl_durable *durable)
{
    return log_is_idle(durable) && zkl_worker_free(&durable->tidier.worker) &&
           zkl_worker_free(&durable->marker.worker) && zkl_worker_free(&durable->usage.worker) &&
           (durable->failed || (!durable->waits && zkl_store_batch_empty(durable->options.store)));
}

static void on_done(uv_async_t *handle)
{
    (void)handle; /* the loop turns, and its end settles */
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static int start_threads(struct zkl_durable *durable)
{
    uv_async_t *done = &durable->done;
    int status = zkl_worker_start(&durable->logger, done);
    if (status != 0) return status;
    status = zkl_marker_start(&durable->marker, durable->options.store, done);
    bool marks = status == 0;
    if (marks) status = zkl_worker_start(&durable->usage.worker, done);
    bool measures = status == 0;
    if (measures) status = zkl_tidier_start(&durable->tidier, &durable->options, done);
    if (status == 0) return 0;
    if (measures) zkl_worker_stop(&durable->usage.worker);
    if (marks) zkl_worker_stop(&durable->marker.worker);
    zkl_worker_stop(&durable->logger);
    return status;
}

int zkl_durable_new(uv_loop_t *loop, const struct zkl_durable_options *options,
                    struct zkl_durable **result)
{
    struct zkl_durable *durable = calloc(1, sizeof *durable);
    if (durable == NULL) return UV_ENOMEM;
    durable->options = *options;
    durable->held = options->held;
    durable->timer.delays_writes = options->member == NULL;
    durable->timer.slow_ms = options->slow_sync_ms;
    durable->marker.timer.slow_ms = durable->usage.timer.slow_ms = options->slow_sync_ms;
    durable->done.data = durable;
    int status = uv_async_init(loop, &durable->done, on_done);
    if (status != 0) {
        free(durable);
        return status;
    }
    status = start_threads(durable);
    if (status == 0) {
        *result = durable;
    } else {
        uv_close((uv_handle_t *)&durable->done, on_closed);
    }
    return status;
}

void zkl_durable_free(struct zkl_durable *durable)
{
    zkl_worker_stop(&durable->logger);
    zkl_worker_stop(&durable->marker.worker);
    zkl_worker_stop(&durable->usage.worker);
    zkl_tidier_end(&durable->tidier);
    uv_close((uv_handle_t *)&durable->done, on_closed);
}
