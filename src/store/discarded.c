/* Keeps the transactions that a truncation discards. Commits are not recorded on disk, so a member
 * cannot tell whether they were acknowledged, and keeps them all.
 *
 * DIR/zklua.truncated is a data directory without snapshots, with one log per truncation. It is
 * separate from zklua.replaced, so that a routine truncation does not overwrite that copy. */
#include <stdio.h>
#include <string.h>

#include "store/running.h"

#define TEMPORARY_NAME ZKL_TEMPORARY_PREFIX "truncated"

struct copy {
    const struct zkl_files *files;
    int file;
    int64_t first, size;
    struct zkl_buffer pending;
};

static int write_pending(struct copy *copy)
{
    size_t size = zkl_buffer_size(&copy->pending);
    int status = zkl_file_write(copy->files, copy->file, zkl_buffer_start(&copy->pending), size,
                                copy->size);
    copy->size += (int64_t)size;
    zkl_buffer_clear(&copy->pending);
    return status;
}

static int write_entries(struct copy *copy, struct zkl_entries *entries)
{
    uint8_t header[ZKL_LOG_HEADER_SIZE];
    int status;
    zkl_log_header(header);
    if (!zkl_buffer_append(&copy->pending, header, sizeof header)) return -ENOMEM;
    while ((status = zkl_entries_next(entries)) == 1) {
        if (copy->first == 0) copy->first = entries->last;
        status = zkl_buffer_size(&copy->pending) >= ZKL_PIECE_MAX ? write_pending(copy) : 0;
        if (status != 0) return status;
        if (!zkl_log_append(&copy->pending, entries->entry.payload)) return -ENOMEM;
    }
    if (status == 0) status = write_pending(copy);
    return status == 0 ? copy->files->sync(copy->files->context, copy->file) : status;
}

static int write_temporary(const struct zkl_place *place, int64_t zxid, const char *directory,
                           struct copy *copy)
{
    const struct zkl_files *files = place->files;
    struct zkl_listing logs;
    struct zkl_entries entries;
    int status = files->remove(files->context, directory, TEMPORARY_NAME); /* left by a crash */
    if (status == 0 || status == -ENOENT) status = zkl_list_logs(&logs, place);
    if (status != 0) return status;
    status = copy->file = files->open(files->context, directory, TEMPORARY_NAME, ZKL_OPEN_CREATE);
    if (copy->file >= 0) {
        zkl_buffer_init(&copy->pending, &place->allocator);
        zkl_entries_open(&entries, place, &logs, zkl_log_with(&logs, zxid), zxid);
        status = write_entries(copy, &entries);
        zkl_entries_close(&entries);
        zkl_buffer_free(&copy->pending);
        files->close(files->context, copy->file);
    }
    zkl_listing_free(&logs);
    return status;
}

/* Leaves room for one more log, by removing those with the lowest zxids. */
static int remove_oldest(const struct zkl_place *place, const char *directory)
{
    struct zkl_listing listing;
    size_t logs = 0;
    int status = zkl_listing_read(&listing, place, directory);
    if (status != 0) return status;
    while (logs < listing.count && listing.items[logs].kind == ZKL_FILE_LOG) logs++;
    for (size_t i = 0; i + ZKL_TRUNCATIONS_KEPT <= logs && status == 0; i++) {
        status = place->files->remove(place->files->context, directory, listing.items[i].name);
    }
    zkl_listing_free(&listing);
    return status;
}

/* A truncation that is repeated after a crash may find fewer transactions: the longer copy stays. */
static int publish(const struct zkl_place *place, const char *directory, const struct copy *copy)
{
    const struct zkl_files *files = place->files;
    char name[ZKL_NAME_SIZE_MAX];
    int64_t size = 0;
    int status = 0;
    zkl_log_name(name, copy->first);
    int earlier = files->open(files->context, directory, name, ZKL_OPEN_READ);
    if (earlier >= 0) {
        size = files->size(files->context, earlier);
        files->close(files->context, earlier);
    } else {
        status = earlier == -ENOENT ? remove_oldest(place, directory) : earlier;
    }
    if (status != 0) return status;
    status = size > copy->size ? files->remove(files->context, directory, TEMPORARY_NAME)
                               : files->rename(files->context, directory, TEMPORARY_NAME, name);
    return status == 0 ? zkl_sync_names(files, directory) : status;
}

int zkl_store_keep_discarded(struct zkl_store *store, int64_t zxid, struct zkl_store_report *report)
{
    const struct zkl_place *place = &store->place;
    const struct zkl_files *files = place->files;
    char top[ZKL_DIRECTORY_SIZE_MAX], directory[ZKL_DIRECTORY_SIZE_MAX];
    struct copy copy = { .files = files };
    int status = zkl_directory_beside(place, place->data, ZKL_TRUNCATED_NAME, directory);
    memcpy(top, directory, sizeof top);
    if (status == 0) *strrchr(top, '/') = 0;
    if (status == 0) status = write_temporary(&store->held, zxid, directory, &copy);
    if (status == 0) status = publish(place, directory, &copy);
    if (status != 0) {
        return zkl_failed(report, status,
                          "cannot copy the transactions after zxid 0x%llx to %s before truncating "
                          "them; %s, then restart",
                          (unsigned long long)zxid, directory, zkl_write_remedy(status));
    }
    zkl_headline(report, "a copy is kept: read it with `zklua history / -r --data %s`", top);
    return 0;
}
