/* The zxid ranges in which a leader's digests differed from this server's tree. See server.h. */
#include "server/state.h"

static struct zkl_mismatch_range *last_range(struct zkl_mismatches *mismatches)
{
    return mismatches->count > 0 ? &mismatches->ranges[mismatches->count - 1] : NULL;
}

static void merge_oldest(struct zkl_mismatches *mismatches)
{
    struct zkl_mismatch_range *ranges = mismatches->ranges;
    ranges[1].first = ranges[0].first;
    mismatches->count--;
    memmove(ranges, ranges + 1, mismatches->count * sizeof ranges[0]);
}

/* Ranges after `zxid` describe transactions that have been truncated. */
static void open_range(struct zkl_mismatches *mismatches, int64_t zxid)
{
    struct zkl_mismatch_range *last;
    while ((last = last_range(mismatches)) != NULL && last->first > zxid) mismatches->count--;
    if (last != NULL && last->last >= zxid) {
        last->last = INT64_MAX;
        return;
    }
    if (mismatches->count == ZKL_MISMATCH_RANGES_MAX) merge_oldest(mismatches);
    mismatches->ranges[mismatches->count++] = (struct zkl_mismatch_range) { zxid, INT64_MAX };
}

/* A range ends only in a later epoch, so that the list changes at most twice per leader. */
void zkl_mismatches_note(struct zkl_server *server, int64_t zxid, bool differs)
{
    struct zkl_mismatch_range *last = last_range(&server->mismatches);
    bool is_open = last != NULL && last->last == INT64_MAX && last->first <= zxid;
    if (differs) {
        server->mismatch_zxid = zxid;
        if (is_open) return;
        open_range(&server->mismatches, zxid);
        server->mismatches.changes++;
        return;
    }
    server->agreed_zxid = zxid;
    if (is_open && zxid > last->first && zxid >> 32 > zkl_server_last_mismatch(server) >> 32) {
        last->last = zxid - 1;
        server->mismatches.changes++;
    }
}

int64_t zkl_server_last_mismatch(const struct zkl_server *server)
{
    const struct zkl_mismatches *mismatches = &server->mismatches;
    if (mismatches->count == 0) return 0;
    int64_t first = mismatches->ranges[mismatches->count - 1].first;
    return server->mismatch_zxid > first ? server->mismatch_zxid : first;
}

bool zkl_server_has_mismatch(const struct zkl_server *server)
{
    const struct zkl_mismatches *mismatches = &server->mismatches;
    if (mismatches->count == 0 || server->options.ignores_digests) return false;
    return mismatches->ranges[mismatches->count - 1].last == INT64_MAX &&
           server->agreed_zxid < zkl_server_last_mismatch(server);
}

bool zkl_server_digest_has_agreed(const struct zkl_server *server)
{
    return server->agreed_zxid != 0;
}

void zkl_server_forget_mismatches(struct zkl_server *server)
{
    server->repaired = server->contradictions;
    if (server->mismatches.count == 0) return;
    server->mismatches.count = 0;
    server->mismatches.changes++;
}

bool zkl_mismatches_cover(const struct zkl_server *server, int64_t zxid)
{
    for (size_t i = 0; i < server->mismatches.count; i++) {
        const struct zkl_mismatch_range *range = &server->mismatches.ranges[i];
        if (range->first <= zxid && zxid <= range->last) return true;
    }
    return false;
}

const struct zkl_mismatches *zkl_server_mismatches(const struct zkl_server *server)
{
    return &server->mismatches;
}

void zkl_server_restore_mismatches(struct zkl_server *server, const struct zkl_mismatches *stored)
{
    uint64_t changes = server->mismatches.changes;
    ZKL_ASSERT(stored->count <= ZKL_MISMATCH_RANGES_MAX);
    server->mismatches = *stored;
    server->mismatches.changes = changes;
}
