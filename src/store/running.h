/* The store of a running server, for the files that have a part in it: store.c has the calls of each
 * day, truncate.c and renew.c what a member of an ensemble asks beside them. */
#ifndef ZKLUA_STORE_RUNNING_H
#define ZKLUA_STORE_RUNNING_H

#include <stdatomic.h>

#include "store/internal.h"

struct batch {
    struct zkl_buffer bytes; /* a log's header, then entries */
    int64_t first_zxid, last_zxid;
    uint32_t count;
    bool begins_log;
};

struct zkl_store {
    struct zkl_place place; /* by name: where a next start will look */
    struct zkl_place held;  /* by the locks, once it is open: it writes nowhere else, whoever has
                               the names by then */
    struct zkl_locks locks;
    _Atomic(int64_t) made_room; /* see zkl_store_made_room */
    /* The server's thread. */
    struct batch *making;
    struct zkl_random random;
    uint32_t snapshot_count, count, count_limit;
    int64_t snapshot_bytes_max, bytes, bytes_limit;
    bool snapshot_due;
    _Atomic(int64_t) snapshot_size; /* of the last one, written by the thread that makes them */
    /* Handed over by seal. */
    struct batch *sealed;
    /* The thread of flush. */
    struct zkl_log log;
    struct zkl_mark_file mark;
    struct zkl_purger log_purger;
    struct zkl_held epochs; /* as they were written last; -1: not yet */
    bool needs_initialize;  /* see zkl_store_options */
    bool initializes;       /* the file `initialize` counts */
    bool awaits_first_sync; /* the member started empty; `initialize` can appear until then */
    int failure;            /* of the log: it is never written again */
    /* The thread of sync_mark. It also uses mark.file, which is open once mark_unsynced was set. */
    atomic_bool mark_unsynced;
    atomic_int mark_failure;
    int64_t mark_synced_ms;
    /* The thread of snapshots and purge. */
    struct zkl_snapshot_writer snapshot;
    struct zkl_purger purger;
    bool keeps_all;
    struct zkl_found base; /* the snapshot that a start would begin with */
    struct batch batches[2];
};

/* store.c */

/* Before a change of all that lies there: the same, and the log is complete. No batch is on its way. */
int zkl_store_pause(struct zkl_store *store, struct zkl_store_report *report);
/* Behind it: the log goes on where a recovery has ended. */
void zkl_store_go_on(struct zkl_store *store, const struct zkl_recovery *recovery);
/* On a full disk, for the thread of `purger`: false if there is nothing left that may go. */
bool zkl_store_make_room(struct zkl_store *store, struct zkl_purger *purger);
/* Writes the file `name` in `directory` with `write`, which returns 0 or -errno. On a full disk it
 * makes room and tries again. After a failure the store is unusable. */
int zkl_store_write_file(struct zkl_store *store, const char *directory, const char *name,
                         int (*write)(const struct zkl_place *place, const void *content),
                         const void *content, struct zkl_store_report *report);
/* The count up to the next snapshot begins anew. */
void zkl_store_draw_limits(struct zkl_store *store);
/* `sync`: it is durable before anything else happens. */
int zkl_store_put_mark(struct zkl_store *store, const struct zkl_mark *mark, bool sync);

/* truncate.c */

#define ZKL_UNDECIDED_MS_MAX 60000

/* The last transaction in the logs up to `zxid`, and where it ends; all zero: there is none. */
int zkl_store_find_end(const struct zkl_store *store, int64_t zxid, struct zkl_mark *end);
/* Removes what is logged behind `end`, and the snapshots that come behind `last`, but for `spared`
 * (NULL: none). After a power failure anywhere in it a start finds the beginning of what there was,
 * up to `end` at least, if it can begin with `last` or with `spared`. */
int zkl_store_cut(struct zkl_store *store, const struct zkl_mark *end, const struct zkl_found *last,
                  const struct zkl_found *spared);

/* store.c */

/* Compresses the complete snapshot if the options say so. A failure aborts the snapshot. */
int zkl_store_compress_snapshot(struct zkl_store *store);

/* aside.c */

/* Creates NAME/version-2 durably in the directory that contains `version`, and returns its path. */
int zkl_directory_beside(const struct zkl_place *place, const char *version, const char *name,
                         char path[ZKL_DIRECTORY_SIZE_MAX]);
/* All there is, in a directory beside it; `cut` is the log that will be cut, 0: none will. */
int zkl_store_set_aside(struct zkl_store *store, int64_t cut, int64_t leader_zxid,
                        struct zkl_store_report *report);

/* discarded.c */

#define ZKL_TRUNCATIONS_KEPT 16
/* Copies the transactions after `zxid`, of which there is at least one. `report` says where to. */
int zkl_store_keep_discarded(struct zkl_store *store, int64_t zxid,
                             struct zkl_store_report *report);

/* initialize.c */

/* At the start of a member. `is_new`: no member has started on this directory before. */
int zkl_initialize_read(struct zkl_store *store, struct zkl_held *held, bool is_new,
                        struct zkl_store_report *report);
int zkl_initialize_remove(const struct zkl_place *place, struct zkl_store_report *report);

#endif
