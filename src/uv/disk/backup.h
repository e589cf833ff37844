/* A request for a new snapshot and its open file, between the HTTP API and the tidier. There is one
 * at a time, and only the loop's thread uses it. */
#ifndef ZKLUA_UV_BACKUP_H
#define ZKLUA_UV_BACKUP_H

#include "store/backup.h"

struct zkl_backup {
    enum {
        ZKL_BACKUP_NONE,
        ZKL_BACKUP_WANTED,  /* until a snapshot begins; a running one may lack the latest writes */
        ZKL_BACKUP_RUNNING, /* until that snapshot is saved, fails or is abandoned */
        ZKL_BACKUP_DONE     /* until it is taken */
    } state;
    bool keeps_file;             /* it also becomes a snapshot of the data directory */
    int status;                  /* DONE: 0, or -errno */
    struct zkl_backup_file file; /* DONE with status 0 */
};

/* false: another request is not finished. */
static inline bool zkl_backup_request(struct zkl_backup *backup, bool keeps_file)
{
    if (backup->state != ZKL_BACKUP_NONE) return false;
    *backup = (struct zkl_backup) { .state = ZKL_BACKUP_WANTED, .keeps_file = keeps_file };
    return true;
}

/* Ends the request, and returns it with its file. One that is not DONE is cancelled. */
static inline struct zkl_backup zkl_backup_take(struct zkl_backup *backup)
{
    const struct zkl_backup taken = *backup;
    backup->state = ZKL_BACKUP_NONE;
    return taken;
}

#endif
