/* db.autocreate=false: an empty member votes only if the file `initialize` marks a new ensemble.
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

int zkl_initialize_find(const struct zkl_place *place, struct zkl_store_report *report)
{
    const struct zkl_files *files = place->files;
    char directory[ZKL_DIRECTORY_SIZE_MAX];
    for (int i = 0; i < (place->apart ? 2 : 1); i++) {
        configured(i == 0 ? place->data : place->log, directory);
        int file = files->open(files->context, directory, NAME, ZKL_OPEN_READ);
        if (file == -ENOENT) continue;
        if (file < 0) return zkl_failed(report, file, "cannot read %s/" NAME, directory);
        files->close(files->context, file);
        return 1;
    }
    zkl_warn(report,
             "db.autocreate=false and this server has no data, so it does not vote until it has "
             "synchronized with a leader; only for the first start of a new ensemble, create the "
             "file %s/" NAME " on every server and restart it",
             directory);
    return 0;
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
