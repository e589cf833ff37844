/* The file zklua.mismatches, beside the logs: the zxid ranges in which this member logged digests
 * that differed from its own tree (zkl_server_mismatches). One line per range, "FIRST LAST" in hex.
 * A restart accepts these mismatches and no others. */
#include <stdio.h>

#include "store/internal.h"
#include "wire/codec.h"

enum { DIGITS = 16, LINE_SIZE = 2 * DIGITS + 2, TEXT_MAX = ZKL_MISMATCH_RANGES_MAX * LINE_SIZE };

static bool parse_zxid(const uint8_t *text, uint8_t end, int64_t *zxid)
{
    uint64_t number;
    if (text[DIGITS] != end || !zkl_parse_hex((struct zkl_slice) { text, DIGITS }, &number)) {
        return false;
    }
    *zxid = (int64_t)number;
    return number <= INT64_MAX;
}

static bool parse(const uint8_t *text, size_t size, struct zkl_mismatches *mismatches)
{
    int64_t previous = 0;
    if (size > TEXT_MAX || size % LINE_SIZE != 0) return false;
    for (size_t i = 0; i < size / LINE_SIZE; i++, text += LINE_SIZE) {
        struct zkl_mismatch_range *range = &mismatches->ranges[i];
        if (!parse_zxid(text, ' ', &range->first) ||
            !parse_zxid(text + DIGITS + 1, '\n', &range->last) || range->first <= previous ||
            range->last < range->first) {
            return false;
        }
        previous = range->last;
    }
    mismatches->count = size / LINE_SIZE;
    return true;
}

int zkl_mismatches_restore(const struct zkl_place *place, const struct zkl_sink *sink,
                           struct zkl_mismatches *mismatches, struct zkl_store_report *report)
{
    uint8_t text[TEXT_MAX + 1];
    *mismatches = (struct zkl_mismatches) { .count = 0 };
    if (sink->mismatches == NULL) return 0;
    int64_t size = zkl_file_get(place->files, place->log, ZKL_MISMATCHES_NAME, text, sizeof text);
    if (size < 0 && size != -ENOENT) {
        return zkl_failed(report, (int)size, "cannot read %s/" ZKL_MISMATCHES_NAME, place->log);
    }
    if (size > 0 && !parse(text, (size_t)size, mismatches)) {
        zkl_warn(report, "%s/" ZKL_MISMATCHES_NAME " is corrupt; ignoring it", place->log);
    }
    sink->mismatches(sink->context, mismatches);
    return 0;
}

int zkl_mismatches_write(const struct zkl_place *place, const struct zkl_mismatches *mismatches)
{
    char text[TEXT_MAX + 1];
    for (size_t i = 0; i < mismatches->count; i++) {
        const struct zkl_mismatch_range *range = &mismatches->ranges[i];
        snprintf(text + i * LINE_SIZE, LINE_SIZE + 1, "%016llx %016llx\n",
                 (unsigned long long)range->first, (unsigned long long)range->last);
    }
    return zkl_file_make(place->files, place->log, ZKL_MISMATCHES_NAME, text,
                         mismatches->count * LINE_SIZE);
}
