/* See lists.h. */
#include "store/lists.h"

#include <errno.h>
#include <string.h>

#include "store/running.h"

#define NAME "zklua.members"

enum { RECORD_SIZE_MAX = 2 * ZKL_LIST_SIZE_MAX + 1024 }; /* two lists with their headings */

static int read_record(const struct zkl_files *files, int file, struct zkl_buffer *record)
{
    int64_t size = files->size(files->context, file);
    if (size < 0) return (int)size;
    if (size == 0 || size > RECORD_SIZE_MAX) return -EBADMSG;
    if (!zkl_buffer_reserve(record, (size_t)size)) return -ENOMEM;
    size = zkl_file_read(files, file, zkl_buffer_end(record), (size_t)size, 0);
    if (size < 0) return (int)size;
    struct zkl_slice text = { zkl_buffer_end(record), (size_t)size };
    zkl_buffer_commit(record, text.size);
    return zkl_member_lists_valid(text) ? 0 : -EBADMSG;
}

/* `directory` is the name that messages use for place->data. */
static int read_lists(const struct zkl_place *place, const char *directory,
                      struct zkl_buffer *record, struct zkl_store_report *report)
{
    const struct zkl_files *files = place->files;
    int file = files->open(files->context, place->data, NAME, ZKL_OPEN_READ);
    if (file == -ENOENT) return 0;
    int status = file < 0 ? file : read_record(files, file, record);
    if (file >= 0) files->close(files->context, file);
    if (status == 0) return 0;
    if (status != -EBADMSG) return zkl_failed(report, status, "cannot read %s/" NAME, directory);
    return zkl_damaged(report, 0, 0,
                       "%s/" NAME " is corrupt: make sure that the server.N lines in zoo.cfg are "
                       "what `zklua config` prints at the leader, then remove the file",
                       directory);
}

int zkl_store_read_lists(struct zkl_store *store, struct zkl_buffer *record,
                         struct zkl_store_report *report)
{
    memset(report, 0, sizeof *report);
    return read_lists(&store->held, store->place.data, record, report);
}

int zkl_store_peek_lists(const struct zkl_store_options *options, struct zkl_buffer *record)
{
    struct zkl_place place;
    struct zkl_store_report report = { .text = "" };
    int status = zkl_place_init(&place, options, &report);
    return status == 0 ? read_lists(&place, place.data, record, &report) : status;
}

int zkl_members_file_check(const struct zkl_place *place, struct zkl_store_report *report)
{
    struct zkl_buffer record;
    zkl_buffer_init(&record, &place->allocator);
    int status = read_lists(place, place->data, &record, report);
    zkl_buffer_free(&record);
    return status;
}

static int replace(const struct zkl_place *place, const void *content)
{
    struct zkl_slice record = *(const struct zkl_slice *)content;
    const struct zkl_files *files = place->files;
    if (record.size > 0) return zkl_file_make(files, place->data, NAME, record.base, record.size);
    int status = files->remove(files->context, place->data, NAME);
    return status == 0 || status == -ENOENT ? zkl_sync_names(files, place->data) : status;
}

int zkl_store_write_lists(struct zkl_store *store, struct zkl_slice record,
                          struct zkl_store_report *report)
{
    return zkl_store_write_file(store, store->place.data, NAME, replace, &record, report);
}
