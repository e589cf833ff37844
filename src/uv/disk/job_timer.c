/* See job_timer.h. */
#include "uv/disk/job_timer.h"

#include "base/moment.h"
#include "uv/common/log.h"

static const char *const NAMES[ZKL_TIMED_COUNT] = {
    [ZKL_TIMED_LOG] = "writing and fsyncing the transaction log",
    [ZKL_TIMED_MARK] = "fsyncing zklua.mark",
    [ZKL_TIMED_DIRECTORIES] = "checking the data directories",
    [ZKL_TIMED_EPOCHS] = "saving acceptedEpoch and currentEpoch",
    [ZKL_TIMED_LISTS] = "saving the member list",
    [ZKL_TIMED_IDENTITY] = "saving zklua.ensemble",
    [ZKL_TIMED_MISMATCHES] = "saving zklua.mismatches",
    [ZKL_TIMED_AUDIT] = "writing the audit log",
    [ZKL_TIMED_SNAPSHOT] = "saving a snapshot",
    [ZKL_TIMED_PURGE] = "purging old snapshots and transaction logs",
    [ZKL_TIMED_TRUNCATE] = "truncating the transaction log",
    [ZKL_TIMED_RELOAD] = "reloading the data from disk",
    [ZKL_TIMED_RENEW] = "saving the leader's snapshot",
    [ZKL_TIMED_SIZES] = "measuring the size of the data directories",
};

const char *zkl_timed_job_name(enum zkl_timed_job job)
{
    return NAMES[job];
}

void zkl_job_timer_begin(struct zkl_job_timer *timer, enum zkl_timed_job job, int64_t now_ms)
{
    timer->job = job;
    timer->since_ms = timer->checked_ms = now_ms;
    timer->pauses = 0;
}

int64_t zkl_job_timer_pause(const struct zkl_job_timer *timer, int64_t now_ms)
{
    int64_t gap_ms = now_ms - timer->checked_ms;
    if (timer->job == ZKL_TIMED_NONE || timer->pauses == ZKL_JOB_PAUSES_MAX) return 0;
    return gap_ms > ZKL_JOB_PAUSE_MS ? gap_ms : 0;
}

static void discount_pause(struct zkl_job_timer *timer, int64_t now_ms)
{
    int64_t pause_ms = zkl_job_timer_pause(timer, now_ms);
    timer->since_ms += pause_ms;
    timer->checked_ms = now_ms;
    if (pause_ms > 0) timer->pauses++;
}

void zkl_job_timer_end(struct zkl_job_timer *timer, int64_t now_ms)
{
    discount_pause(timer, now_ms);
    enum zkl_timed_job job = timer->job;
    int64_t took_ms = now_ms - timer->since_ms;
    timer->job = ZKL_TIMED_NONE;
    if (timer->slow_ms == 0 || took_ms <= timer->slow_ms) return;
    if (job >= ZKL_TIMED_SNAPSHOT && took_ms < ZKL_JOB_STALLED_MS) return;
    if (now_ms < timer->slow_quiet_ms[job]) return;
    timer->slow_quiet_ms[job] = now_ms + ZKL_JOB_SLOW_AGAIN_MS;
    zkl_log(ZKL_LOG_WARNING, "slow disk: %s took %lld ms%s", NAMES[job], (long long)took_ms,
            timer->delays_writes ? ", which delays all writes" : "");
}

static int64_t stall_deadline(const struct zkl_job_timer *timer)
{
    if (timer->job == ZKL_TIMED_NONE) return ZKL_NEVER;
    int64_t stalled_ms = timer->since_ms + ZKL_JOB_STALLED_MS;
    int64_t quiet_ms = timer->stalled_quiet_ms[timer->job];
    return stalled_ms > quiet_ms ? stalled_ms : quiet_ms;
}

int64_t zkl_job_timer_deadline(const struct zkl_job_timer *timer)
{
    if (timer->job == ZKL_TIMED_NONE) return ZKL_NEVER;
    return zkl_earlier(stall_deadline(timer), timer->checked_ms + ZKL_JOB_CHECK_MS);
}

void zkl_job_timer_check(struct zkl_job_timer *timer, int64_t now_ms)
{
    discount_pause(timer, now_ms);
    if (now_ms < stall_deadline(timer)) return;
    timer->stalled_quiet_ms[timer->job] = now_ms + ZKL_JOB_STALLED_AGAIN_MS;
    zkl_log(ZKL_LOG_WARNING, "a disk operation has been pending for %lld s (%s)%s",
            (long long)(now_ms - timer->since_ms) / 1000, NAMES[timer->job],
            timer->delays_writes ? "; all writes are blocked until it completes" : "");
}

int64_t zkl_job_timer_pending(const struct zkl_job_timer *timer, int64_t now_ms)
{
    if (timer->job == ZKL_TIMED_NONE) return 0;
    return now_ms - timer->since_ms - zkl_job_timer_pause(timer, now_ms);
}

int64_t zkl_job_timer_stalled(const struct zkl_job_timer *timer, int64_t now_ms)
{
    int64_t pending_ms = zkl_job_timer_pending(timer, now_ms);
    return pending_ms >= ZKL_JOB_STALLED_MS ? pending_ms : 0;
}
