/* A tree that was received from a leader takes the place of all there was.
 *
 * It is one snapshot, whole and synced before anything is touched. Then what a start could put behind
 * it goes, as truncate.c says; then it gets its name, and at last the older files go: logs of a past
 * that is no more this server's. The power may fail behind every step: a start finds the beginning of
 * what there was, up to the new tree's zxid at least, or the new tree, and never one with the logs of
 * the other.
 *
 * Apache sends its tree while it changes, so more than its zxid may be in it. The file says nothing of
 * the digest, and what follows it is replayed as behind any snapshot of Apache's. */
#include <string.h>

#include "store/running.h"

static int remove_others(const struct zkl_place *place, const char *name)
{
    const struct zkl_files *files = place->files;
    struct zkl_listing listing;
    int status = zkl_list_snapshots(&listing, place);
    if (status != 0) return status;
    for (size_t i = 0; i < listing.count && status == 0; i++) {
        if (strcmp(listing.items[i].name, name) == 0) continue;
        status = files->remove(files->context, place->data, listing.items[i].name);
    }
    zkl_listing_free(&listing);
    return status == 0 ? zkl_sync_names(files, place->data) : status;
}

/* None is needed, in any order. */
static int remove_logs(const struct zkl_place *place)
{
    const struct zkl_files *files = place->files;
    struct zkl_listing listing;
    int status = zkl_list_logs(&listing, place);
    if (status != 0) return status;
    for (size_t i = 0; i < listing.count && status == 0; i++) {
        status = files->remove(files->context, place->log, listing.items[i].name);
    }
    zkl_listing_free(&listing);
    return status == 0 ? zkl_sync_names(files, place->log) : status;
}

static int replace(struct zkl_store *store, const struct zkl_found *renewed, bool keeps,
                   struct zkl_store_report *report)
{
    const struct zkl_mark mark = { renewed->zxid, 0, 0 };
    struct zkl_mark end;
    int status = zkl_store_find_end(store, renewed->zxid, &end);
    if (status == 0 && keeps) status = zkl_store_set_aside(store, end.log, renewed->zxid, report);
    if (status == 0) status = zkl_store_cut(store, &end, renewed, &store->base);
    if (status == 0) status = zkl_snapshot_writer_publish(&store->snapshot);
    if (status == 0) status = remove_others(&store->held, renewed->name);
    if (status == 0) status = remove_logs(&store->held);
    if (status == 0) status = zkl_store_put_mark(store, &mark, true);
    return status;
}

int zkl_store_not_renewed(const struct zkl_store *store, int64_t zxid, int status,
                          struct zkl_store_report *report)
{
    return zkl_failed(report, status,
                      "cannot write to %s the leader's snapshot at zxid 0x%llx; %s, then restart",
                      store->place.data, (unsigned long long)zxid, zkl_write_remedy(status));
}

int zkl_store_renew(struct zkl_store *store, bool keeps, struct zkl_store_report *report)
{
    struct zkl_found renewed = zkl_snapshot_published(&store->snapshot);
    int status = zkl_store_pause(store, report);
    if (status != 0) return status;
    status = zkl_snapshot_writer_complete(&store->snapshot, false);
    if (status == 0) status = replace(store, &renewed, keeps, report);
    store->failure = status;
    if (status != 0) return zkl_store_not_renewed(store, renewed.zxid, status, report);
    store->base = renewed;
    store->snapshot_size = store->snapshot.size;
    store->snapshot_due = false;
    zkl_store_draw_limits(store);
    zkl_purge_verified(&store->purger, &renewed);
    return 0;
}
