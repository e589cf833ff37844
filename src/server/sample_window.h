/* The latest samples of a rare event, for their median over the last ten minutes. That is the window
 * of Apache ZooKeeper's Prometheus summaries. Alerts such as changes(leader_unavailable_time[5m])
 * depend on it: a median since startup would often not move with the next election. */
#ifndef ZKLUA_SERVER_SAMPLE_WINDOW_H
#define ZKLUA_SERVER_SAMPLE_WINDOW_H

#include "zklua/base.h"

#define ZKL_SAMPLE_WINDOW_MS 600000
#define ZKL_SAMPLE_WINDOW_MAX 32 /* one more sample replaces the oldest */

struct zkl_sample_window {
    struct zkl_timed_sample {
        int64_t value, at_ms;
    } samples[ZKL_SAMPLE_WINDOW_MAX];
    uint64_t count; /* of all that were added */
};

void zkl_sample_window_add(struct zkl_sample_window *window, int64_t value, int64_t now_ms);
/* Returns false if the window has no sample. Of two middle samples, the median is the lower. */
bool zkl_sample_window_median(const struct zkl_sample_window *window, int64_t now_ms,
                              int64_t *median);

#endif
