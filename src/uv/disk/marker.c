/* See marker.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/disk/marker.h"

#include "base/moment.h"

static void sync_mark(void *argument)
{
    struct zkl_marker *marker = argument;
    marker->status = zkl_store_sync_mark(marker->store, marker->now_ms, &marker->report);
}

static bool is_busy(const struct zkl_marker *marker)
{
    return marker->timer.job != ZKL_TIMED_NONE;
}

int zkl_marker_start(struct zkl_marker *marker, struct zkl_store *store, uv_async_t *done)
{
    marker->store = store;
    return zkl_worker_start(&marker->worker, done);
}

bool zkl_marker_settle(struct zkl_marker *marker, int64_t now_ms)
{
    if (!is_busy(marker) || !zkl_worker_take(&marker->worker)) return true;
    zkl_job_timer_end(&marker->timer, now_ms);
    return marker->status == 0;
}

void zkl_marker_pump(struct zkl_marker *marker, int64_t now_ms)
{
    if (is_busy(marker) || now_ms < marker->next_ms) return;
    marker->next_ms = now_ms + ZKL_MARK_INTERVAL_MS;
    if (!zkl_store_mark_needs_sync(marker->store)) return;
    marker->now_ms = now_ms;
    zkl_job_timer_begin(&marker->timer, ZKL_TIMED_MARK, now_ms);
    zkl_worker_ask(&marker->worker, sync_mark, marker);
}

int64_t zkl_marker_deadline(const struct zkl_marker *marker)
{
    return !is_busy(marker) && zkl_store_mark_needs_sync(marker->store) ? marker->next_ms
                                                                        : ZKL_NEVER;
}
