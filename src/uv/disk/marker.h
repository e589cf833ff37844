/* Fsyncs the watermark, zklua.mark, once a second, on a thread of its own so that no write waits for
 * it. The logger writes the watermark after each batch. */
#ifndef ZKLUA_UV_MARKER_H
#define ZKLUA_UV_MARKER_H

#include "store/store.h"
#include "uv/common/worker.h"
#include "uv/disk/job_timer.h"

struct zkl_marker {
    struct zkl_store *store;
    struct zkl_worker worker;
    struct zkl_job_timer timer;
    int64_t next_ms; /* no fsync begins before */
    /* The worker's, while it has a job. */
    int64_t now_ms;
    int status;
    struct zkl_store_report report;
};

/* 0, or libuv's error. `done` wakes the loop. zkl_worker_stop ends the thread. */
int zkl_marker_start(struct zkl_marker *marker, struct zkl_store *store, uv_async_t *done);
/* false: an fsync has failed; see `status` and `report`. */
bool zkl_marker_settle(struct zkl_marker *marker, int64_t now_ms);
void zkl_marker_pump(struct zkl_marker *marker, int64_t now_ms);
int64_t zkl_marker_deadline(const struct zkl_marker *marker);

#endif
