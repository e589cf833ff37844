/* A snapshot that is also handed out as a backup. */
#ifndef ZKLUA_STORE_BACKUP_H
#define ZKLUA_STORE_BACKUP_H

#include "store/store.h"

struct zkl_backup_file {
    int file; /* open for reading, and possibly without a name; the caller closes it */
    int64_t zxid, size;
    char name[48]; /* "snapshot.1a2b", with ".gz" or ".snappy" if it is compressed */
};

/* (disk) Like zkl_store_snapshot_finish, and opens the finished file. The snapshot also gets the
 * section in which Apache ZooKeeper 3.9 stores the last zxid: its command `restore` sees no file
 * name, and would otherwise continue from zxid 0. Unless `keeps_file`, the file is unlinked, so that
 * backups neither fill the disk nor displace older snapshots. Returns 0 or -errno. */
int zkl_store_finish_backup(struct zkl_store *store, bool keeps_file,
                            struct zkl_backup_file *backup);

#endif
