/* Snapshots and old files, on a thread of their own beside the log's.
 *
 * The core gives a snapshot in slices, one per turn of the loop, so that nobody waits for more than a
 * piece of it. The same way goes the tree that a member of an ensemble has from its leader: it takes
 * the place of all other files (renew), and the log's thread rests meanwhile. */
#ifndef ZKLUA_UV_TIDIER_H
#define ZKLUA_UV_TIDIER_H

#include "store/store.h"
#include "uv/common/worker.h"
#include "uv/disk/durable.h"
#include "uv/disk/job_timer.h"

/* What it is asked to do. */
enum zkl_errand {
    ZKL_ERRAND_BEGIN, /* a snapshot's file */
    ZKL_ERRAND_WRITE, /* a slice of it */
    ZKL_ERRAND_FINISH,
    ZKL_ERRAND_BACKUP, /* to finish it, and to open it */
    ZKL_ERRAND_RENEW,  /* to finish it in place of all else */
    ZKL_ERRAND_ABORT,
    ZKL_ERRAND_PURGE
};

/* Where a snapshot stands. */
enum zkl_snapshot_state {
    ZKL_SNAPSHOT_NONE,
    ZKL_SNAPSHOT_ON,       /* the core gives slices */
    ZKL_SNAPSHOT_WRITTEN,  /* all slices are written, and it waits for the log */
    ZKL_SNAPSHOT_ENDING,   /* it is being synced and renamed */
    ZKL_SNAPSHOT_ABANDONED /* the core is done with it, its file has to go */
};

struct zkl_tidier {
    const struct zkl_durable_options *options;
    struct zkl_worker worker;
    struct zkl_job_timer timer;
    int64_t now_ms; /* of the current turn */
    /* The worker's, while it has an errand. */
    enum zkl_errand errand;
    int status;
    size_t size; /* of the slice */
    uint8_t slice[ZKL_SNAPSHOT_SLICE];
    struct zkl_store_report report; /* of RENEW */
    struct zkl_backup_file opened;  /* of BACKUP */
    bool keeps_backup;              /* for BACKUP: see zkl_store_finish_backup */

    enum zkl_snapshot_state snapshot;
    bool renews; /* it takes the place of all there is, */
    bool keeps;  /* which is set aside, */
    int renewed; /* 0: not yet; 1: it has; or -errno */
    bool due;    /* another one waits until it can be made */
    int64_t zxid, began_ms;
    uint64_t bytes;
    int64_t purge_at_ms; /* ZKL_NEVER: not due */
    struct zkl_backup backup;
};

/* 0, or libuv's error. `options` stay, and `done` wakes the loop. */
int zkl_tidier_start(struct zkl_tidier *tidier, const struct zkl_durable_options *options,
                     uv_async_t *done);
void zkl_tidier_settle(struct zkl_tidier *tidier, struct zkl_clock clock);
/* Goes on with what there is to do. Not while the server is another thread's. The log is durable up
 * to `logged`. */
void zkl_tidier_pump(struct zkl_tidier *tidier, int64_t logged, struct zkl_clock clock);
int64_t zkl_tidier_deadline(struct zkl_tidier *tidier);

/* Whether it rests, and will until the next pump or renew. A snapshot that is under way is given up
 * for that; then the loop is woken when it is so. */
bool zkl_tidier_rest(struct zkl_tidier *tidier);
/* It rests, and begins. Then pump and settle, as for any snapshot, until `renewed` is not 0: the disk
 * holds `zxid`, or `report` says why not. */
void zkl_tidier_renew(struct zkl_tidier *tidier, bool keeps, struct zkl_clock clock);

/* No snapshot goes on. */
void zkl_tidier_stop(struct zkl_tidier *tidier);
/* Ends the thread. */
void zkl_tidier_end(struct zkl_tidier *tidier);

#endif
