/* The directories of a store: their names, making them, and whether what lies there may be ours. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "store/internal.h"

static bool join(char directory[ZKL_DIRECTORY_SIZE_MAX], const char *top, const char *name)
{
    int size = snprintf(directory, ZKL_DIRECTORY_SIZE_MAX, "%s%s%s", top, *name ? "/" : "", name);
    return size > 0 && size < ZKL_DIRECTORY_SIZE_MAX;
}

/* Compares two directory names as Java does: repeated and trailing slashes do not count. */
static bool same_name(const char *a, const char *b)
{
    if ((*a == '/') != (*b == '/')) return false;
    while (*a != 0 || *b != 0) {
        a += strspn(a, "/");
        b += strspn(b, "/");
        size_t size = strcspn(a, "/");
        if (size != strcspn(b, "/") || memcmp(a, b, size) != 0) return false;
        a += size;
        b += size;
    }
    return true;
}

int zkl_place_init(struct zkl_place *place, const struct zkl_store_options *options,
                   struct zkl_store_report *report)
{
    const char *log_top = options->log_directory;
    if (log_top == NULL || same_name(log_top, options->data_directory)) {
        log_top = options->data_directory;
    }
    memset(place, 0, sizeof *place);
    place->allocator = options->allocator;
    place->files = options->files;
    place->omits_digest = options->omits_digest;
    place->compression = options->compression;
    place->is_member = options->is_member;
    place->role = options->role;
    place->apart = strcmp(log_top, options->data_directory) != 0;
    if (!join(place->top, options->data_directory, "") ||
        !join(place->data, options->data_directory, "version-2") ||
        !join(place->log, log_top, "version-2")) {
        return zkl_failed(report, -ENAMETOOLONG, "invalid data directory path");
    }
    return 0;
}

int zkl_place_make(struct zkl_place *place, const struct zkl_store_options *options,
                   struct zkl_store_report *report)
{
    int halves = zkl_halves_check(place, report);
    if (halves != 0 || !options->autocreate) return halves;
    for (int i = 0; i < 1 + place->apart; i++) {
        const char *directory = i == 0 ? place->data : place->log;
        int status = options->files->make_directory(options->files->context, directory);
        if (status < 0) return zkl_failed(report, status, "cannot create %s", directory);
        place->made = place->made || status == 1;
    }
    return 0;
}

int zkl_place_sync(const struct zkl_place *place, struct zkl_store_report *report)
{
    for (int i = 0; i < 1 + place->apart; i++) {
        char top[ZKL_DIRECTORY_SIZE_MAX];
        memcpy(top, i == 0 ? place->data : place->log, sizeof top);
        *strrchr(top, '/') = 0;
        int status = zkl_sync_names(place->files, top);
        if (status != 0) return zkl_failed(report, status, "cannot fsync %s", top);
        /* `mkdir -p` or an interrupted first start may have just created them. */
        status = place->files->sync_parents(place->files->context, top);
        if (status != 0) return zkl_failed(report, status, "cannot fsync the parents of %s", top);
    }
    return 0;
}

/* With two directories, a snapshot among the logs or a log among the snapshots means that one
 * of the names was given wrong once. */
int zkl_place_check_apart(const struct zkl_place *place, struct zkl_store_report *report)
{
    if (!place->apart) return 0;
    for (int i = 0; i < 2; i++) {
        struct zkl_listing listing;
        const char *directory = i == 0 ? place->data : place->log;
        enum zkl_file_kind first = i == 0 ? ZKL_FILE_LOG : ZKL_FILE_SNAPSHOT;
        enum zkl_file_kind last = i == 0 ? ZKL_FILE_LOG : ZKL_FILE_SNAPSHOT_SNAPPY;
        int status = zkl_listing_read(&listing, place, directory);
        if (status != 0) return zkl_failed(report, status, "cannot list %s", directory);
        for (size_t j = 0; j < listing.count && status == 0; j++) {
            const struct zkl_found *found = &listing.items[j];
            if (found->kind < first || found->kind > last) continue;
            zkl_headline(report,
                         "%s/%s is in the wrong directory: transaction logs belong in %s and "
                         "snapshots in %s; move the files, or correct dataDir and dataLogDir in "
                         "zoo.cfg",
                         directory, found->name, place->log, place->data);
            status = -EINVAL;
        }
        zkl_listing_free(&listing);
        if (status != 0) return status;
    }
    return 0;
}

/* "version-N" where N is not ours: whoever made it has put data there. */
static int note_other_version(void *user, const char *name)
{
    char *other = user;
    size_t size = strlen(name);
    if (strncmp(name, "version-", 8) == 0 && strcmp(name, "version-2") != 0 && size > 8 &&
        size < ZKL_NAME_SIZE_MAX && strspn(name + 8, "0123456789") == size - 8) {
        memcpy(other, name, size + 1);
        return 1;
    }
    return 0;
}

/* Beginning with nothing beside the data of another version would look as if that were lost. */
int zkl_place_check_version(const struct zkl_place *place, struct zkl_store_report *report)
{
    char other[ZKL_NAME_SIZE_MAX] = "";
    int status = place->files->list(place->files->context, place->top, note_other_version, other);
    if (status == 0 || status == -ENOENT) return 0;
    if (status < 0) return zkl_failed(report, status, "cannot list %s", place->top);
    zkl_headline(report,
                 "%s/%s has an unsupported format version (expected version-2); use the "
                 "server that wrote it, or choose an empty directory",
                 place->top, other);
    return -EINVAL;
}
