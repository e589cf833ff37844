/* The file `initialize`, with which an empty member votes like any other.
 *
 * With db.autocreate=false, it does not vote at all without the file. Otherwise it only waits for
 * missing voters (ensemble/election/voting.h), and a file that is older than the member's first start
 * does not count: it was left behind or made by a setup script, not by an operator who saw the wait.
 *
 * Apache ZooKeeper looks for the file in dataLogDir if that is set, and in dataDir otherwise; either
 * counts here. It is removed when the member has first synchronized with a leader, so that a restart
 * before the first election changes nothing. */
#include <string.h>

#include "store/running.h"

#define NAME ZKL_INITIALIZE_NAME

static void configured(const char *version, char directory[ZKL_DIRECTORY_SIZE_MAX])
{
    memcpy(directory, version, ZKL_DIRECTORY_SIZE_MAX);
    char *slash = strrchr(directory, '/');
    slash[slash == directory ? 1 : 0] = 0;
}

/* 1: the file is in `directory`. 0: there is none. Otherwise -errno. */
static int find(const struct zkl_place *place, char directory[ZKL_DIRECTORY_SIZE_MAX],
                struct zkl_store_report *report)
{
    const struct zkl_files *files = place->files;
    for (int i = 0; i < (place->apart ? 2 : 1); i++) {
        configured(i == 0 ? place->data : place->log, directory);
        int64_t bytes, age_ms;
        int status = files->weigh(files->context, directory, NAME, &bytes, &age_ms);
        if (status == -ENOENT) continue;
        return status == 0 ? 1 : zkl_failed(report, status, "cannot access %s/" NAME, directory);
    }
    return 0;
}

int zkl_initialize_read(struct zkl_store *store, struct zkl_held *held, bool is_new,
                        struct zkl_store_report *report)
{
    char directory[ZKL_DIRECTORY_SIZE_MAX];
    bool is_empty = held->zxid == 0 && held->current_epoch == 0;
    int found = find(&store->place, directory, report);
    if (found < 0) return found;
    store->initializes = found && is_empty && (store->needs_initialize || !is_new);
    store->awaits_first_sync = is_empty;
    if (found && !store->initializes) {
        int status = zkl_initialize_remove(&store->place, report);
        if (status != 0) return is_empty ? status : 0; /* the report is then a warning */
        zkl_warn(report, "removed %s/" NAME ", which counts only %s", directory,
                 is_empty ? "after a first start, or with db.autocreate=false"
                          : "for a server without data");
        return 0;
    }
    if (found || !is_empty || !store->needs_initialize) return 0;
    held->zxid = -1;
    zkl_warn(report,
             "db.autocreate=false and this server has no data, so it does not vote until it has "
             "synchronized with a leader; only for the first start of a new ensemble, create the "
             "file %s/" NAME " on every server and restart it",
             directory);
    return 0;
}

bool zkl_store_initializes(const struct zkl_store *store)
{
    return store->initializes;
}

int zkl_initialize_remove(const struct zkl_place *place, struct zkl_store_report *report)
{
    const struct zkl_files *files = place->files;
    char directory[ZKL_DIRECTORY_SIZE_MAX];
    for (int i = 0; i < (place->apart ? 2 : 1); i++) {
        configured(i == 0 ? place->data : place->log, directory);
        int status = files->remove(files->context, directory, NAME);
        if (status == 0) status = zkl_sync_names(files, directory);
        if (status != 0 && status != -ENOENT) {
            return zkl_failed(report, status, "cannot remove %s/" NAME, directory);
        }
    }
    return 0;
}
