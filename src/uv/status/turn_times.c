/* See turn_times.h. */
#include "uv/status/turn_times.h"

#include <stdbool.h>

void zkl_turn_times_add(struct zkl_turn_times *times, int64_t took_ms, int64_t now_ms)
{
    int64_t number = now_ms / ZKL_TURN_PERIOD_MS;
    struct zkl_turn_period *period = &times->periods[number % ZKL_TURN_PERIODS];
    if (period->number != number || took_ms > period->longest_ms) {
        *period = (struct zkl_turn_period) { number, took_ms };
    }
}

int64_t zkl_turn_times_longest(const struct zkl_turn_times *times, int64_t now_ms)
{
    int64_t longest_ms = 0;
    for (int i = 0; i < ZKL_TURN_PERIODS; i++) {
        const struct zkl_turn_period *period = &times->periods[i];
        bool is_recent = now_ms / ZKL_TURN_PERIOD_MS - period->number < ZKL_TURN_PERIODS;
        if (is_recent && period->longest_ms > longest_ms) longest_ms = period->longest_ms;
    }
    return longest_ms;
}
