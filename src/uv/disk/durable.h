/* What may wait for the disk, on threads of its own, while the loop's thread prepares the next
 * batch and goes on serving.
 *
 * The logger writes batches and the watermark, the tidier writes snapshots in slices and removes
 * what is old: no write waits for a snapshot, which is synced and read again as a whole. On a
 * quiet server, the loop's thread writes small batches itself (standby.h). Two more threads fsync
 * the watermark (marker.h) and measure the directories (usage.h). Every job is timed (job_timer.h).
 *
 * A server that stands alone gives its transactions, and hears when they are durable. In an ensemble
 * its member does both, and asks for more in between (ensemble.h): only transactions that follow each
 * other share a sync, everything else is done alone and in its order. Only the identity may overtake
 * transactions. */
#ifndef ZKLUA_UV_DURABLE_H
#define ZKLUA_UV_DURABLE_H

#include <uv.h>

#include "store/store.h"
#include "uv/disk/backup.h"
#include "uv/disk/standby.h"
#include "zklua/ensemble.h"

#define ZKL_SNAPSHOT_SLICE (64 * 1024)

/* Gets the parts of a ZKL_JOB_LISTS on the logger's thread, when the data directory has them and
 * before the job is done. */
struct zkl_list_copier {
    void (*copy)(void *user, struct zkl_slice active, struct zkl_slice proposed); /* may be NULL */
    void *user;
};

struct zkl_durable_options {
    struct zkl_server *server;
    struct zkl_store *store;
    struct zkl_member *member; /* NULL: the server stands alone */
    struct zkl_held held;      /* with a member: what zkl_store_held has said */
    /* With a member: the disk's thread is about to have the server, which must have no connection.
     * NULL: it never has one. */
    void (*on_busy)(void *user);
    void *user;
    struct zkl_list_copier list_copier;
    struct zkl_standby *standby; /* NULL: the logger writes every batch */
    int64_t purge_interval_ms; /* 0: never of its own */
    int64_t slow_sync_ms;
};

struct zkl_durable;

/* Returns 0 and sets *result, or returns libuv's error. */
int zkl_durable_new(uv_loop_t *loop, const struct zkl_durable_options *options,
                    struct zkl_durable **result);

/* What the disk has done since: tells the core. false: the log cannot be written any more, the
 * log lines say why, and the core knows. */
bool zkl_durable_settle(struct zkl_durable *durable, struct zkl_clock clock);
/* Takes what the core has prepared and sends it to the disk, if that is free; else it gathers.
 * Then what else is due. false: as above. */
bool zkl_durable_pump(struct zkl_durable *durable, struct zkl_clock clock);
/* When pump is due without any news, or ZKL_NEVER. */
int64_t zkl_durable_deadline(struct zkl_durable *durable);

/* For how long a write has been waiting for the disk, in milliseconds; 0: for a moment, or none does. */
int64_t zkl_durable_still(struct zkl_durable *durable, int64_t now_ms);
void zkl_durable_health(const struct zkl_durable *durable, int64_t now_ms,
                        struct zkl_disk_health *health);
/* See zkl_usage_report. */
void zkl_durable_report(struct zkl_durable *durable, const struct zkl_store_options *directories,
                        int64_t now_ms, struct zkl_report *report);

struct zkl_backup *zkl_durable_backup(struct zkl_durable *durable);

/* From now on nothing more is taken from the core and no snapshot goes on; what was taken is
 * still made durable. */
void zkl_durable_stop(struct zkl_durable *durable);
/* After stop: whether all is done. */
bool zkl_durable_idle(struct zkl_durable *durable);
/* Ends the threads. The handle is closed by the loop, which then frees it all. */
void zkl_durable_free(struct zkl_durable *durable);

/* Whether zkl_server_mismatches has changed and is not on disk yet. */
bool zkl_durable_saves_mismatches(const struct zkl_durable *durable);

#endif
