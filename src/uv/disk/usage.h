/* The sizes of the data directories and the newest snapshot, for four-letter commands and metrics.
 *
 * A thread lists the directories. The loop waits for it briefly, so that the figures are current on
 * a working disk. On a slow or hung disk, the loop uses the previous figures instead. */
#ifndef ZKLUA_UV_USAGE_H
#define ZKLUA_UV_USAGE_H

#include "store/store.h"
#include "uv/common/worker.h"
#include "uv/disk/job_timer.h"

#define ZKL_USAGE_WAIT_MS 100

struct zkl_usage_figures {
    int64_t data_bytes, log_bytes;
    int64_t snapshot_zxid, snapshot_s; /* 0: there is none */
    bool was_slow;                     /* the listing took longer than ZKL_USAGE_WAIT_MS */
};

struct zkl_usage {
    struct zkl_worker worker; /* started and stopped by the owner */
    struct zkl_job_timer timer;
    struct zkl_usage_figures known;
    /* The worker's, while it has a job. */
    const struct zkl_store_options *directories;
    struct zkl_usage_figures found;
};

/* Takes the result of a listing that the loop did not wait for. */
void zkl_usage_settle(struct zkl_usage *usage, int64_t now_ms);
/* Fills in the fields of `report` that are about files. `directories` outlives the worker. */
void zkl_usage_report(struct zkl_usage *usage, const struct zkl_store_options *directories,
                      int64_t now_ms, struct zkl_report *report);

#endif
