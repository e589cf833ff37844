/* The lesser and the greater of two times or durations. */
#ifndef ZKLUA_BASE_BOUNDS_H
#define ZKLUA_BASE_BOUNDS_H

#include <stdint.h>

static inline int64_t lesser(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t greater(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

#endif
