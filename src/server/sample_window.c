/* See sample_window.h. */
#include "server/sample_window.h"

void zkl_sample_window_add(struct zkl_sample_window *window, int64_t value, int64_t now_ms)
{
    window->samples[window->count++ % ZKL_SAMPLE_WINDOW_MAX] = (struct zkl_timed_sample) { value,
                                                                                           now_ms };
}

bool zkl_sample_window_median(const struct zkl_sample_window *window, int64_t now_ms,
                              int64_t *median)
{
    int64_t sorted[ZKL_SAMPLE_WINDOW_MAX];
    size_t count = 0;
    for (size_t i = 0; i < ZKL_SAMPLE_WINDOW_MAX && i < window->count; i++) {
        const struct zkl_timed_sample *sample = &window->samples[i];
        if (now_ms - sample->at_ms >= ZKL_SAMPLE_WINDOW_MS) continue;
        size_t at = count++;
        for (; at > 0 && sorted[at - 1] > sample->value; at--) sorted[at] = sorted[at - 1];
        sorted[at] = sample->value;
    }
    if (count == 0) return false;
    *median = sorted[(count - 1) / 2];
    return true;
}
