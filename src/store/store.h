/* A data directory of Apache's format: recovery, log, snapshots, watermark, lock.
 *
 * Calls that may wait for the disk are marked (disk): a driver makes them on a thread of its
 * own, one at a time, while the server's thread goes on; they touch no server. Those of
 * snapshots, and purge, share nothing with flush, and may be made on a second thread:
 * to sync a large snapshot and to read it again must hold up no write. */
#ifndef ZKLUA_STORE_STORE_H
#define ZKLUA_STORE_STORE_H

#include "store/data_names.h"
#include "store/file.h"
#include "zklua/ensemble.h"

struct zkl_store;

enum zkl_compression { ZKL_COMPRESSION_NONE, ZKL_COMPRESSION_GZIP, ZKL_COMPRESSION_SNAPPY };

/* What other servers can do for this one if its data is corrupt. It selects the advice in a report. */
enum zkl_store_role {
    ZKL_ROLE_STANDALONE,
    ZKL_ROLE_UNKNOWN,      /* there is no zoo.cfg, or its member list is in doubt */
    ZKL_ROLE_SOLE_VOTER,   /* a quorum by itself, so it may have the only copy of a write */
    ZKL_ROLE_NEEDED_VOTER, /* not a quorum by itself, but the others have none without it */
    ZKL_ROLE_MEMBER        /* the others can elect a leader without it */
};

/* Whether other servers are known to have every acknowledged write. */
static inline bool zkl_role_has_replicas(enum zkl_store_role role)
{
    return role == ZKL_ROLE_NEEDED_VOTER || role == ZKL_ROLE_MEMBER;
}

struct zkl_store_options {
    struct zkl_allocator allocator;  /* used by both threads at once */
    const struct zkl_files *files;
    const char *data_directory;   /* as in zoo.cfg: version-2 is inside */
    const char *log_directory;    /* NULL: the same */
    uint32_t snapshot_count;      /* 100000: snapCount */
    int64_t snapshot_bytes_max;   /* 4 GiB: snapSizeLimitInKb; < 0: no limit */
    int64_t preallocate_bytes;    /* 64 MiB: preAllocSize; < 0: none */
    int64_t log_bytes_max;        /* -1: txnLogSizeLimitInKb */
    uint32_t snapshots_kept;      /* autopurge.snapRetainCount, >= 3: with their logs, always */
    /* What is older stays while it is younger than this and all together takes no more than that. */
    int64_t history_ms; /* 0: nothing that is older */
    int64_t history_bytes;
    bool keeps_all;               /* a snapshot that is finished removes nothing that is older */
    bool autocreate;              /* directories that are missing are made */
    bool needs_initialize;        /* db.autocreate=false: see zkl_store_held */
    bool trust_empty_snapshot;    /* snapshot.trust.empty */
    bool omits_digest;            /* digest.enabled=false, with which Apache 3.9 rejects a snapshot
                                     that has a digest */
    enum zkl_compression compression; /* of snapshots, except those that a leader sends */
    bool is_member; /* a member is to start from it, even if its role is unknown */
    enum zkl_store_role role;
    uint64_t seed;                /* spreads the moments of snapshots */
    const char *owner;            /* "host pid", for the lock file */
    bool keeps_records;           /* see zkl_store_records_file */
    /* salvage: is told, in words, each transaction that can be read and is not in OUT. */
    void (*left_out)(const char *transaction);
    /* zkl_store_secret: is called with the directory locked, before a secret is created. */
    void (*on_locked)(void *user);
    void *user;
};

/* What is wrong, where, and what to do: for a person. */
struct zkl_store_report {
    char text[2048];
    int64_t zxid_first, zxid_last; /* of what is lost or in doubt, 0: none */
    bool damaged;                  /* the content is at fault, not the environment */
    bool fresh;                    /* open, dry run: there was nothing */
    bool without_snapshot;         /* dry run: the data came from the logs alone */
    int64_t largest_write;         /* dry run: bytes of the largest write since the snapshot */
    uint64_t left_out;             /* readable transactions that salvage or truncate discarded */
};

/* (disk) Takes the lock and recovers into `server`, which is new. NULL: `report` says why, and
 * nothing was changed but a torn tail that nobody was told of. Warnings go to `report` too. */
struct zkl_store *zkl_store_open(const struct zkl_store_options *options,
                                 struct zkl_server *server, struct zkl_store_report *report);
/* Returns the open lock file, in which the caller may store records from ZKL_LOCK_RECORDS_AT on. The next
 * open keeps them only with `keeps_records`, and if Apache ZooKeeper has logged nothing since. */
#define ZKL_LOCK_RECORDS_AT 256
int zkl_store_records_file(const struct zkl_store *store);
/* (disk) Whether the log can grow a little, if need be without the past. 0, or -errno. */
int zkl_store_room(struct zkl_store *store, struct zkl_store_report *report);
/* (disk) Syncs, writes the watermark, lets go of the lock. */
void zkl_store_close(struct zkl_store *store);

/* Copies an entry into the batch in the making. false: out of memory. */
bool zkl_store_append(struct zkl_store *store, const struct zkl_logged *logged);
bool zkl_store_batch_empty(const struct zkl_store *store);
/* Closes the batch: its bytes are to be written by flush while the next one is made. */
void zkl_store_seal(struct zkl_store *store);
/* (disk) Writes the sealed batch and syncs it. 0: all up to *zxid is durable, where the next start
 * will look; else -errno: the log is never written again (`report` says what happened). */
int zkl_store_flush(struct zkl_store *store, int64_t *zxid, struct zkl_store_report *report);
/* (disk) Whether it may be written to: nothing has failed, and the directories are where they were.
 * To be called once a second between flushes, with or without load. -errno: as flush; -ESTALE: they
 * are not. */
int zkl_store_usable(struct zkl_store *store, struct zkl_store_report *report);

#define ZKL_MARK_INTERVAL_MS 1000
/* Whether the watermark was written since it was last synced. For any thread. */
bool zkl_store_mark_needs_sync(const struct zkl_store *store);
/* (disk) Syncs the watermark, unless that was done within ZKL_MARK_INTERVAL_MS. It may run on a
 * thread of its own, beside any other call but close. -errno: as flush. */
int zkl_store_sync_mark(struct zkl_store *store, int64_t now_ms, struct zkl_store_report *report);

/* Whether enough was logged since the last one, also for what there is to keep; asks once. */
bool zkl_store_wants_snapshot(struct zkl_store *store);
/* (disk) begin, write ... , then finish: sync, rename, sync the directory, purge what is older.
 * -errno: given up, the temporary file is gone, the log goes on; tried again later. */
int zkl_store_snapshot_begin(struct zkl_store *store, int64_t zxid);
int zkl_store_snapshot_write(struct zkl_store *store, const uint8_t *bytes, size_t size);
int zkl_store_snapshot_finish(struct zkl_store *store);
void zkl_store_snapshot_abort(struct zkl_store *store);
/* (disk) Removes what is beyond the settings. */
int zkl_store_purge(struct zkl_store *store);
/* On a full disk what is kept for the past goes before a write fails. If that was done since the last
 * question: the zxid of the oldest snapshot that is left; else 0. */
int64_t zkl_store_made_room(struct zkl_store *store);

/* --- of a member of an ensemble ---------------------------------------------------------------
 *
 * Whatever else fails here ends the log for good, as a failed flush does. What has returned 0 is
 * durable; a power failure in it leaves what was there, or its beginning, or the new state. */

/* (disk) What it begins with: the epoch files, where they are, and the last transaction. Its epoch
 * counts where a file is behind it or missing. -EBADMSG: they contradict each other or say nothing.
 * Who stands alone neither makes nor minds them; the store sees to it that they are not behind the
 * log when it opens and closes, since Apache would not start on that. -EEXIST: who stood alone has written
 * here, and what it wrote is no leader's. With `needs_initialize` and no file `initialize`, a directory
 * that has never had data or a leader holds zxid -1. On success, `report` may have a warning. */
int zkl_store_held(struct zkl_store *store, struct zkl_held *held, struct zkl_store_report *report);
/* After zkl_store_held: whether a file `initialize` lets this empty member vote at once. */
bool zkl_store_initializes(const struct zkl_store *store);
/* (disk) Of who stands alone, before it writes: a directory that was a member's tells so from now on. */
int zkl_store_alone(struct zkl_store *store, struct zkl_store_report *report);
/* (disk) Both epochs of `held`. */
int zkl_store_epochs(struct zkl_store *store, const struct zkl_held *held,
                     struct zkl_store_report *report);

/* (disk) Stores zkl_server_mismatches, which every later recovery passes back to its server. */
int zkl_store_write_mismatches(struct zkl_store *store, const struct zkl_mismatches *mismatches,
                               struct zkl_store_report *report);

/* (disk) Those that follow are alone with the store: no other call is on its way, no batch waits, and
 * the log goes on behind them. `server` does not serve; it is emptied and read from disk.
 *
 * truncate: the log ends with `zxid`. -ENOENT: that is not there, or cannot be read up to, or more would go
 * than can have been undecided; files and server are as before. On success the report has the
 * discarded transactions: left_out, zxid_first, zxid_last, and in `text` where their copy is. */
int zkl_store_truncate(struct zkl_store *store, int64_t zxid, struct zkl_server *server,
                       struct zkl_store_report *report);
int zkl_store_reload(struct zkl_store *store, struct zkl_server *server,
                     struct zkl_store_report *report);
/* The snapshot that was begun and written, but not finished, takes the place of all there was. It may
 * be a fuzzy one. `keeps`: all that is set aside before, in zklua.replaced, and `report` says so. */
int zkl_store_renew(struct zkl_store *store, bool keeps, struct zkl_store_report *report);
/* Says so, where that snapshot could not even be written; `status`, as it is. */
int zkl_store_not_renewed(const struct zkl_store *store, int64_t zxid, int status,
                          struct zkl_store_report *report);

/* --- beside a store --------------------------------------------------------------------------- */

/* The random 20 bytes of zkl_server_options.secret: kept in the directory, made if missing.
 * (disk) Before open, and durable behind it. */
int zkl_store_secret(const struct zkl_store_options *options, const struct zkl_crypto *crypto,
                     uint8_t secret[20], struct zkl_store_report *report);

/* (disk) Whether the directories are all there is. -EBADMSG: snapshots lie there, no log does, and
 * no mark says that the snapshots are enough, so that the logs are kept somewhere else. */
int zkl_store_complete(const struct zkl_store_options *options, struct zkl_store_report *report);

/* (disk) Reads into `server` what a start would, and changes nothing: a disk may be read-only. */
int zkl_store_read(const struct zkl_store_options *options, struct zkl_server *server,
                   struct zkl_store_report *report);
/* (disk) Finds out whether a start would succeed, without the lock, so that it never keeps a server
 * from starting. With `server` NULL no snapshot or log is read. -EBADMSG, -EINVAL or -EEXIST: a
 * start fails. A server may append to the log meanwhile; if it purges or replaces files, a failure is
 * not reliable. */
int zkl_store_dry_run(const struct zkl_store_options *options, struct zkl_server *server,
                      struct zkl_store_report *report);
/* (disk) zklua server --check: as zkl_store_read, and all else that lies there. --salvage: keeps what can be
 * read and is contiguous, in OUT, and reports what is dropped: zxid_last, left_out. */
int zkl_store_check(const struct zkl_store_options *options, struct zkl_server *server,
                    struct zkl_store_report *report);
int zkl_store_salvage(const struct zkl_store_options *options, const char *out,
                      struct zkl_server *server, struct zkl_store_report *report);

#endif
