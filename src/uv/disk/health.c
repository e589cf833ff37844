/* See health.h. */
#include "uv/disk/health.h"

#include <stdio.h>

void zkl_recent_fsyncs_add(struct zkl_recent_fsyncs *fsyncs, int64_t took_ms, int64_t now_ms)
{
    fsyncs->samples[fsyncs->next] = (struct zkl_fsync_sample) { took_ms,
                                                                now_ms + ZKL_RECENT_FSYNC_MS };
    fsyncs->next = (fsyncs->next + 1) % ZKL_RECENT_FSYNCS;
}

static void blame(struct zkl_disk_health *health, enum zkl_disk_state state, enum zkl_timed_job job,
                  int64_t pending_ms)
{
    health->state = state;
    snprintf(health->why, sizeof health->why, "%s has been pending for %lld s",
             zkl_timed_job_name(job), (long long)pending_ms / 1000);
}

void zkl_disk_judge(const struct zkl_recent_fsyncs *fsyncs, const struct zkl_job_timer *log,
                    const struct zkl_job_timer *background, int64_t now_ms,
                    struct zkl_disk_health *health)
{
    int64_t count = 0, sum_ms = 0, max_ms = 0;
    for (size_t i = 0; i < ZKL_RECENT_FSYNCS; i++) {
        const struct zkl_fsync_sample *sample = &fsyncs->samples[i];
        if (now_ms >= sample->until_ms) continue;
        count++;
        sum_ms += sample->took_ms;
        if (sample->took_ms > max_ms) max_ms = sample->took_ms;
    }
    *health = (struct zkl_disk_health) {
        .log_pending_ms = zkl_job_timer_pending(log, now_ms),
        .background_pending_ms = zkl_job_timer_pending(background, now_ms),
        .has_fsyncs = count > 0,
        .fsync_ms = count > 0 ? sum_ms / count : 0,
    };
    if (health->log_pending_ms >= ZKL_DISK_HUNG_MS) {
        blame(health, ZKL_DISK_HUNG, log->job, health->log_pending_ms);
    } else if (health->background_pending_ms >= ZKL_DISK_HUNG_MS) {
        blame(health, ZKL_DISK_STALLED, background->job, health->background_pending_ms);
    } else if (health->log_pending_ms >= ZKL_DISK_SLOW_MS) {
        blame(health, ZKL_DISK_SLOW, log->job, health->log_pending_ms);
    } else if (sum_ms >= ZKL_DISK_SLOW_MS) {
        health->state = ZKL_DISK_SLOW;
        snprintf(health->why, sizeof health->why,
                 "recent fsyncs of the transaction log took %lld ms on average, and up to %lld ms",
                 (long long)health->fsync_ms, (long long)max_ms);
    }
}
