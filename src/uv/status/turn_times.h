/* The longest turn of the event loop in the last five minutes, at a resolution of ten seconds. */
#ifndef ZKLUA_UV_TURN_TIMES_H
#define ZKLUA_UV_TURN_TIMES_H

#include <stdint.h>

#define ZKL_TURN_PERIOD_MS 10000
#define ZKL_TURN_PERIODS 30

/* Starts zeroed. */
struct zkl_turn_times {
    struct zkl_turn_period {
        int64_t number, longest_ms;
    } periods[ZKL_TURN_PERIODS];
};

void zkl_turn_times_add(struct zkl_turn_times *times, int64_t took_ms, int64_t now_ms);
int64_t zkl_turn_times_longest(const struct zkl_turn_times *times, int64_t now_ms);

#endif
