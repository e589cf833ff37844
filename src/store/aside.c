/* What a leader's tree replaces and the leader does not have is set aside: it may be the better one, where
 * the leader's disk was emptied or is another ensemble's.
 *
 * DIR/zklua.replaced is a data directory of its own, made of links: it takes no room before the files go
 * from where they are served. Only the log that is to be cut has to be copied. There is one at most, the
 * last; who wants that room back removes it. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/running.h"

#define COPY_SIZE (256 * 1024)

int zkl_directory_beside(const struct zkl_place *place, const char *version, const char *name,
                         char path[ZKL_DIRECTORY_SIZE_MAX])
{
    int top = (int)(strrchr(version, '/') - version);
    int size = snprintf(path, ZKL_DIRECTORY_SIZE_MAX, "%.*s/%s/version-2", top, version, name);
    if (size >= ZKL_DIRECTORY_SIZE_MAX) return -ENAMETOOLONG;
    /* In two steps, because root gives only the last directory of a path to its parent's owner. */
    char *slash = strrchr(path, '/');
    *slash = 0;
    int status = place->files->make_directory(place->files->context, path);
    *slash = '/';
    if (status == 1) {
        char parent[ZKL_DIRECTORY_SIZE_MAX];
        snprintf(parent, sizeof parent, "%.*s", top > 0 ? top : 1, version);
        status = zkl_sync_names(place->files, parent);
    }
    if (status == 0) status = place->files->make_directory(place->files->context, path);
    if (status < 0) return status;
    *slash = 0;
    status = zkl_sync_names(place->files, path);
    *slash = '/';
    return status;
}

/* The directory beside `version`, which is made, and empty. */
static int prepare(const struct zkl_place *place, const char *version,
                   char aside[ZKL_DIRECTORY_SIZE_MAX])
{
    const struct zkl_files *files = place->files;
    struct zkl_listing old;
    int status = zkl_directory_beside(place, version, ZKL_REPLACED_NAME, aside);
    if (status == 0) status = zkl_listing_read(&old, place, aside);
    if (status != 0) return status;
    for (size_t i = 0; i < old.count && status == 0; i++) {
        status = files->remove(files->context, aside, old.items[i].name);
    }
    zkl_listing_free(&old);
    if (status != 0) return status;
    status = files->remove(files->context, aside, ZKL_MARK_NAME); /* of who has served it */
    if (status == 0 || status == -ENOENT) {
        status = files->remove(files->context, aside, ZKL_MISMATCHES_NAME);
    }
    return status == -ENOENT ? 0 : status;
}

static int copy_bytes(const struct zkl_place *place, int from, int to)
{
    const struct zkl_files *files = place->files;
    uint8_t *bytes = zkl_allocate(&place->allocator, COPY_SIZE);
    int64_t at = 0, size = bytes != NULL ? COPY_SIZE : -ENOMEM;
    int status = 0;
    while (status == 0 && size == COPY_SIZE) {
        size = zkl_file_read(files, from, bytes, COPY_SIZE, at);
        if (size > 0) status = zkl_file_write(files, to, bytes, (size_t)size, at);
        at += size;
    }
    zkl_release(&place->allocator, bytes, COPY_SIZE);
    if (status == 0) status = size < 0 ? (int)size : files->sync(files->context, to);
    return status;
}

static int copy(const struct zkl_place *place, const char *directory, const char *name,
                const char *aside)
{
    const struct zkl_files *files = place->files;
    int from = files->open(files->context, directory, name, ZKL_OPEN_READ);
    if (from < 0) return from;
    int to = files->open(files->context, aside, name, ZKL_OPEN_CREATE);
    int status = to < 0 ? to : copy_bytes(place, from, to);
    if (to >= 0) files->close(files->context, to);
    files->close(files->context, from);
    return status;
}

/* `cut` is the log that will become shorter; 0: none will. */
static int keep(const struct zkl_place *place, const char *directory, const char *aside,
                const struct zkl_listing *listing, int64_t cut)
{
    const struct zkl_files *files = place->files;
    int status = 0;
    for (size_t i = 0; i < listing->count && status == 0; i++) {
        const struct zkl_found *found = &listing->items[i];
        bool shared = found->kind != ZKL_FILE_LOG || found->zxid != cut;
        status = shared ? files->link(files->context, directory, found->name, aside)
                        : copy(place, directory, found->name, aside);
    }
    return status == 0 ? zkl_sync_names(files, aside) : status;
}

/* The copy's logs cannot be replayed without it. */
static int keep_mismatches(const struct zkl_place *place, const char *aside)
{
    int status = copy(place, place->log, ZKL_MISMATCHES_NAME, aside);
    return status == -ENOENT ? 0 : status;
}

/* Where two histories have diverged is not known, only that the leader lacks the last transaction. */
static void say_count(int64_t own, int64_t leader_zxid, char *text, size_t capacity)
{
    int64_t epoch = own >> 32;
    long long count = own & UINT32_MAX;
    if (leader_zxid >= own) {
        snprintf(text, capacity, "up to %lld in epoch %lld, and possibly earlier ones", count,
                 (long long)epoch);
        return;
    }
    if (leader_zxid >> 32 == epoch) count = own - leader_zxid;
    snprintf(text, capacity, "at least %lld", count);
}

int zkl_store_set_aside(struct zkl_store *store, int64_t cut, int64_t leader_zxid,
                        struct zkl_store_report *report)
{
    const struct zkl_place *place = &store->place, *held = &store->held;
    struct zkl_listing snapshots, logs = { .count = 0 };
    char data[ZKL_DIRECTORY_SIZE_MAX], log[ZKL_DIRECTORY_SIZE_MAX];
    int status = prepare(place, place->data, data);
    if (status == 0 && place->apart) status = prepare(place, place->log, log);
    if (status == 0 && !place->apart) memcpy(log, data, sizeof log);
    if (status == 0) status = zkl_list_snapshots(&snapshots, held);
    if (status != 0) return status;
    status = zkl_list_logs(&logs, held);
    if (status == 0) status = keep(held, held->data, data, &snapshots, 0);
    if (status == 0) status = keep_mismatches(held, log);
    if (status == 0) status = keep(held, held->log, log, &logs, cut);
    zkl_listing_free(&snapshots);
    zkl_listing_free(&logs);
    if (status != 0) return status;
    char count[96];
    say_count(store->mark.mark.zxid, leader_zxid, count, sizeof count);
    *strrchr(data, '/') = 0;
    zkl_headline(report,
                 "the leader's snapshot replaced this server's data (up to zxid 0x%llx), "
                 "which has transactions that the leader lacks (%s); the old data is "
                 "preserved: read it with `zklua history / -r --data %s`, or delete that "
                 "directory to free space",
                 (unsigned long long)store->mark.mark.zxid, count, data);
    return 0;
}
