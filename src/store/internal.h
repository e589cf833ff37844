/* The store as its own files see it, and which file does what.
 *
 *   posix.c     files of the operating system
 *   place.c     the directories, and whether what lies there may be ours
 *   names.c     what lies in a directory, by name
 *   report.c    sentences for a person
 *   advice.c    what to do about corrupt data
 *   log.c       a log's bytes: entries off a file, batches onto one
 *   tail.c      a log that ends badly: an interrupted write, or damage
 *   snapshot.c  a snapshot's parts off a file; its bytes onto one
 *   genesis.c   the snapshot of a server that has seen nothing
 *   mark.c      the watermark: how far the log was durable
 *   lock.c      one server for one directory; its secret
 *   halves.c    logs that are kept apart and their snapshots know each other
 *   recover.c   newest snapshot, then the logs
 *   purge.c     what no recovery needs, and nobody wants to look back at
 *   check.c     is it all there is; --check
 *   salvage.c   what can still be read, into another directory
 *   settle.c    what was salvaged is made to start
 *   describe.c  a transaction in words
 *   entries.c   all that the logs hold, over what is damaged in between
 *   past.c      a server as it was: see past.h
 *   changes.c   what has happened to a node: see changes.h
 *   wanted.c    which transactions concern a node
 *   recent.c    the last changes, as far as they fit into memory
 *   held.c      which ephemeral nodes sessions made
 *   store.c     the calls of a running server; running.h has its parts
 *   epochs.c    files of a member of an ensemble: what it has promised
 *   held.c      what it tells others of its disk
 *   truncate.c  the end of the log is taken back; the tree is read again
 *   renew.c     the tree of a leader takes the place of all there was
 *   aside.c     and what that was is kept, where the leader does not have it
 *   discarded.c a copy of the transactions that a truncation discards
 *   initialize.c the file that lets an empty member vote
 *   mismatches.c where a member has logged a leader's digests that differ from its own
 *   sink.c      a server as the one who takes what is recovered
 *
 * Failures are -errno; -EBADMSG: the content is damaged, and a report says where. */
#ifndef ZKLUA_STORE_INTERNAL_H
#define ZKLUA_STORE_INTERNAL_H

#include <errno.h>

#include "base/buffer.h"
#include "base/memory.h"
#include "base/random.h"
#include "store/past.h"
#include "store/store.h"

#define ZKL_LOG_HEADER_SIZE 16
#define ZKL_ENTRY_HEAD_SIZE 12                  /* checksum, length */
#define ZKL_ENTRY_OVERHEAD 13                   /* and the end byte */
#define ZKL_ENTRY_END 0x42
#define ZKL_LOG_PAYLOAD_MAX (64 * 1024 * 1024)  /* longer entries are damage */
#define ZKL_PIECE_MAX (4 * 1024 * 1024)         /* of a log, written between two syncs, unless it
                                                   is one entry */
#define ZKL_SECTOR_SIZE 512                     /* a disk writes it whole or not at all */
#define ZKL_SNAPSHOT_DIGEST_SIZE 33 /* a snapshot's digest section, with its seal */
#define ZKL_NAME_SIZE_MAX 48
#define ZKL_TEMPORARY_PREFIX ".zklua-tmp-"      /* Apache looks at log. and snapshot. only */

/* Where a store works. */
struct zkl_place {
    struct zkl_allocator allocator;
    const struct zkl_files *files;
    char top[ZKL_DIRECTORY_SIZE_MAX];  /* the configured one */
    char data[ZKL_DIRECTORY_SIZE_MAX]; /* snapshots: its version-2 */
    char log[ZKL_DIRECTORY_SIZE_MAX];  /* logs, the mark */
    bool apart;                        /* log and data are two directories */
    bool omits_digest;                 /* see zkl_store_options */
    bool may_grow;                     /* a dry run: a server may be appending to the last log */
    enum zkl_compression compression;  /* see zkl_store_options */
    bool is_member;                    /* see zkl_store_options */
    enum zkl_store_role role;          /* see zkl_store_options */
    bool made;                         /* `data` or `log` is new: zkl_place_sync */
};

/* --- report.c ------------------------------------------------------------------------- */

#define ZKL_PRINTF(at) __attribute__((format(printf, at, (at) + 1)))
/* One more line, after those that are there. */
ZKL_PRINTF(2) void zkl_warn(struct zkl_store_report *report, const char *format, ...);
/* The result, before all warnings: they are cut off where there are too many. */
ZKL_PRINTF(2) void zkl_headline(struct zkl_store_report *report, const char *format, ...);
/* The line that says why a call fails, before all warnings; returns -EBADMSG. */
ZKL_PRINTF(4) int zkl_damaged(struct zkl_store_report *report, int64_t zxid_first,
                              int64_t zxid_last, const char *format, ...);
/* The same for the environment: "WHAT: No space left ..."; returns `status`. Adds the remedy for a
 * limit on files, unless WHAT has it. */
ZKL_PRINTF(3) int zkl_failed(struct zkl_store_report *report, int status, const char *format, ...);
/* Returns what to do before a restart about a write that failed with -errno `status`. */
const char *zkl_write_remedy(int status);

/* Appends to the line that says why a call fails. */
ZKL_PRINTF(2) void zkl_extend_headline(struct zkl_store_report *report, const char *format, ...);

/* --- advice.c ------------------------------------------------------------------------- */

/* Appends `separator` and the way to recover to the headline of a report about corrupt or missing
 * data: `alone` if no other server has the data, or else the steps that fetch it. Returns -EBADMSG. */
int zkl_advise(const struct zkl_place *place, struct zkl_store_report *report,
               const char *separator, const char *alone);
/* Warns if the result of a salvage that lost data could be put in the place of a member's. */
void zkl_warn_of_salvaged_member(const struct zkl_place *place, struct zkl_store_report *report);

/* --- place.c -------------------------------------------------------------------------- */

/* Names only. */
int zkl_place_init(struct zkl_place *place, const struct zkl_store_options *options,
                   struct zkl_store_report *report);
/* For who writes there: makes what is missing, unless that is more than a server may begin with. */
int zkl_place_make(struct zkl_place *place, const struct zkl_store_options *options,
                   struct zkl_store_report *report);
/* The names of its directories are durable after this. */
int zkl_place_sync(const struct zkl_place *place, struct zkl_store_report *report);
/* With two directories, whether logs and snapshots lie in one each. */
int zkl_place_check_apart(const struct zkl_place *place, struct zkl_store_report *report);
/* Of a directory without data: whether there are any of another version beside it. */
int zkl_place_check_version(const struct zkl_place *place, struct zkl_store_report *report);

/* --- names.c -------------------------------------------------------------------------- */

enum zkl_file_kind {
    ZKL_FILE_LOG,
    ZKL_FILE_SNAPSHOT,
    ZKL_FILE_SNAPSHOT_GZIP,
    ZKL_FILE_SNAPSHOT_SNAPPY,
    ZKL_FILE_TEMPORARY
};

struct zkl_found {
    enum zkl_file_kind kind;
    int64_t zxid;
    char name[ZKL_NAME_SIZE_MAX];
};

/* What a directory holds of ours, by kind, then by zxid; other names are left out. */
struct zkl_listing {
    struct zkl_allocator allocator;
    struct zkl_found *items;
    size_t count, capacity;
};

int zkl_listing_read(struct zkl_listing *listing, const struct zkl_place *place,
                     const char *directory);
void zkl_listing_free(struct zkl_listing *listing);
/* Lists only the snapshots, all kinds, or only the logs: by zxid. */
int zkl_list_snapshots(struct zkl_listing *listing, const struct zkl_place *place);
int zkl_list_logs(struct zkl_listing *listing, const struct zkl_place *place);
/* Both, for who looks beside a server that writes: no snapshot is newer than the logs. */
int zkl_list_both(struct zkl_listing *snapshots, struct zkl_listing *logs,
                  const struct zkl_place *place, struct zkl_store_report *report);
/* The first snapshot with transactions behind `last`, the last that logs have; 0: none. A server of an
 * ensemble that was away got it in place of them. */
int64_t zkl_snapshot_beyond(const struct zkl_listing *snapshots, int64_t last);
/* Which of the logs has this transaction, if one has it: the last that begins no later, or the first. */
size_t zkl_log_with(const struct zkl_listing *logs, int64_t zxid);
void zkl_log_name(char name[ZKL_NAME_SIZE_MAX], int64_t zxid);
/* The file of a snapshot while it is written, and afterwards. */
struct zkl_snapshot_writer;
struct zkl_found zkl_snapshot_temporary(const struct zkl_snapshot_writer *writer);
struct zkl_found zkl_snapshot_published(const struct zkl_snapshot_writer *writer);

/* Whether `next` may follow `last` in a log: the next of its epoch, or the first of another. */
bool zkl_zxid_follows(int64_t last, int64_t next);
/* Whether it may come behind `last` in the same log, with nothing but that in between: Apache uses up a
 * zxid for a multi that it cannot judge, one with a null path, and logs nothing. */
bool zkl_zxid_goes_on(int64_t last, int64_t next);

/* Whether a call failed because there is no room, on the disk or for this user. */
static inline bool zkl_is_full(int status)
{
    return status == -ENOSPC || status == -EDQUOT;
}

/* --- files, whole (names.c) ------------------------------------------------------------- */

/* Reads or writes all of it, however often that takes. read: how much there was. */
int64_t zkl_file_read(const struct zkl_files *files, int file, void *bytes, size_t size,
                      int64_t offset);
int zkl_file_write(const struct zkl_files *files, int file, const void *bytes, size_t size,
                   int64_t offset);
/* A file that is there as a whole or not at all: written under a temporary name, synced and
 * renamed. Its name is durable with the next sync of the directory's names. */
int zkl_file_put(const struct zkl_files *files, const char *directory, const char *name,
                 const void *bytes, size_t size);
/* The same, and the directory is synced. */
int zkl_file_make(const struct zkl_files *files, const char *directory, const char *name,
                  const void *bytes, size_t size);
/* Reads a small file. Returns its size, at most `capacity`, or -errno. */
int64_t zkl_file_get(const struct zkl_files *files, const char *directory, const char *name,
                     void *bytes, size_t capacity);
/* The directory's entries are durable after this. */
int zkl_sync_names(const struct zkl_files *files, const char *directory);

/* --- log.c ---------------------------------------------------------------------------- */

struct zkl_entry {
    int64_t offset;
    int64_t zxid;
    struct zkl_slice payload; /* until the next step */
};

enum zkl_step {
    ZKL_STEP_ENTRY,
    ZKL_STEP_END,     /* of the file, or zeros from here to there */
    ZKL_STEP_INVALID, /* not an entry: `wrong` says why, `at` where */
    ZKL_STEP_FAILED   /* `error` */
};

struct zkl_log_reader {
    const struct zkl_place *place;
    char name[ZKL_NAME_SIZE_MAX];
    int64_t first_zxid; /* by the name */
    int file;
    int64_t size;
    int64_t at;         /* the next entry */
    const char *wrong;
    int error;
    uint8_t *buffer;    /* the file's bytes from `base` on */
    size_t capacity, filled;
    int64_t base;
};

int zkl_log_reader_open(struct zkl_log_reader *reader, const struct zkl_place *place,
                        int64_t zxid);
void zkl_log_reader_close(struct zkl_log_reader *reader);
/* The file header, then entry by entry. INVALID at offset 0 is the header. */
enum zkl_step zkl_log_reader_next(struct zkl_log_reader *reader, struct zkl_entry *entry);
/* Returns whether an entry only repeats the zxid `last`, and changes nothing: Apache 3.9 logs the error
 * for a request that it cannot parse under the zxid of the transaction before it. */
bool zkl_entry_repeats(const struct zkl_entry *entry, int64_t last);
/* The file's bytes at an offset, which must lie inside. NULL: `error`. */
const uint8_t *zkl_log_reader_view(struct zkl_log_reader *reader, int64_t offset, size_t size);
/* 1: nothing but zeros from `offset` to `end`; 0: something else, at *found; or -errno. */
int zkl_log_reader_blank(struct zkl_log_reader *reader, int64_t offset, int64_t end,
                         int64_t *found);

/* The log that is being written. */
struct zkl_log {
    const struct zkl_place *place;
    int64_t preallocate_bytes, bytes_max;
    int file;           /* -1: the next piece begins a file */
    int64_t first_zxid; /* its name */
    int64_t position, allocated;
    bool full; /* the last piece found no room, and may be written again */
};

void zkl_log_init(struct zkl_log *log, const struct zkl_place *place,
                  const struct zkl_store_options *options);
/* Goes on in a log whose newest entry ends at `position`. Where that is long enough or cannot be
 * opened the next piece begins another. */
void zkl_log_resume(struct zkl_log *log, int64_t first_zxid, int64_t position);
/* Writes entries and syncs them. `bytes` are preceded by ZKL_LOG_HEADER_SIZE bytes that hold
 * a file header, for the case that this begins a file. */
int zkl_log_write(struct zkl_log *log, const uint8_t *bytes, size_t size, int64_t zxid);
/* The file is complete; the next piece begins another. */
void zkl_log_finish(struct zkl_log *log);
/* Lets go of it as it is, after a failure. */
void zkl_log_abandon(struct zkl_log *log);
void zkl_log_header(uint8_t header[ZKL_LOG_HEADER_SIZE]);
/* Whether it is a log's, of a version that is not ours. */
bool zkl_log_foreign(const uint8_t header[ZKL_LOG_HEADER_SIZE]);
/* Appends an entry with checksum, length and end byte. false: out of memory. */
bool zkl_log_append(struct zkl_buffer *buffer, struct zkl_slice payload);
/* Of the entry at `bytes`, which is whole and ours. */
size_t zkl_log_entry_size(const uint8_t *bytes);
int64_t zkl_log_entry_zxid(const uint8_t *bytes);

/* --- tail.c --------------------------------------------------------------------------- */

enum zkl_tail {
    ZKL_TAIL_TORN,    /* a write that nobody was told of was cut short: may go */
    ZKL_TAIL_DAMAGED, /* `why` */
    ZKL_TAIL_FAILED   /* reader->error */
};

/* Judges the entry at reader->at, which is not valid and behind which no other log goes on.
 * `own`: this log is ours and was durable up to here at least; then a batch may have reached
 * the disk in parts. Else a valid entry behind it is proof of damage. */
enum zkl_tail zkl_tail_judge(struct zkl_log_reader *reader, int64_t last_zxid, bool own,
                             struct zkl_entry *beyond, const char **why);
/* The next valid entry at or behind `from` whose zxid is above `last_zxid`: 1, 0 or -errno. */
int zkl_tail_find(struct zkl_log_reader *reader, int64_t from, int64_t last_zxid,
                  struct zkl_entry *entry);

/* --- snapshot.c ----------------------------------------------------------------------- */

/* Who takes what is recovered: a server, or a spec. Codes of zkl_status; see server.h. Who only looks at a
 * snapshot has no need of all: NULL is not called. */
struct zkl_sink {
    void (*begin)(void *context);
    int (*session)(void *context, int64_t id, int32_t timeout_ms);
    int (*acl)(void *context, int64_t id, struct zkl_vector acl);
    int (*node)(void *context, const struct zkl_restored_node *node);
    void (*soon)(void *context, struct zkl_slice path); /* of a node that is some nodes ahead */
    int (*end)(void *context, int64_t zxid);
    int (*digest)(void *context, int64_t zxid, uint64_t digest);
    int (*replay)(void *context, struct zkl_slice payload, bool *skipped);
    const char *(*why)(void *context);
    bool (*in_doubt)(void *context); /* all was taken, and does not fit together: past.c asks */
    /* No log has those up to `zxid`: in doubt until a digest agrees. NULL: none may be missing. */
    void (*missing)(void *context, int64_t zxid);
    /* The newest transaction that the nodes may reflect, if the snapshot has that section. */
    void (*last_zxid)(void *context, int64_t zxid);
    void (*mismatches)(void *context, const struct zkl_mismatches *mismatches);
    void *context;
};

/* Reads a snapshot to its last seal. sink NULL: looks only. -EBADMSG: *wrong says why; -EPROTO:
 * the sink refused. */
int zkl_snapshot_read(const struct zkl_place *place, const struct zkl_found *found,
                      const struct zkl_sink *sink, const char **wrong);
/* Looks only, and at how new its nodes may be; *newest stays where it does not say that. *stored is
 * set if the file has a section for its last zxid; it may be NULL. */
int zkl_snapshot_probe(const struct zkl_place *place, const struct zkl_found *found,
                       int64_t *newest, int64_t *stored, const char **wrong);

/* The same in parts, for who has something else to do meanwhile. `place` stays. */
struct zkl_snapshot_reader;
struct zkl_snapshot_reader *zkl_snapshot_open(const struct zkl_place *place,
                                              const struct zkl_found *found, int *status,
                                              const char **wrong);
/* So many nodes on. 1: there is more. */
int zkl_snapshot_step(struct zkl_snapshot_reader *reader, int64_t nodes,
                      const struct zkl_sink *sink, const char **wrong);
void zkl_snapshot_close(struct zkl_snapshot_reader *reader);

struct zkl_snapshot_writer {
    const struct zkl_place *place;
    int file; /* -1: none is being written */
    int64_t zxid, size;
    int64_t synced;          /* of size */
    enum zkl_file_kind kind; /* the format of the bytes that it is given */
};
int zkl_snapshot_writer_begin(struct zkl_snapshot_writer *writer, int64_t zxid,
                              enum zkl_file_kind kind);
int zkl_snapshot_writer_write(struct zkl_snapshot_writer *writer, const uint8_t *bytes,
                              size_t size);
/* Synced and read again. `exact` false: what it says of the digest is left out, since more than its
 * zxid may be in it. */
int zkl_snapshot_writer_complete(struct zkl_snapshot_writer *writer, bool exact);
/* Renamed, the directory synced. */
int zkl_snapshot_writer_publish(struct zkl_snapshot_writer *writer);
void zkl_snapshot_writer_abort(struct zkl_snapshot_writer *writer);

/* compress.c: replaces a complete snapshot with a complete compressed one, which is then to be
 * published. After a failure, `writer` is unchanged. */
int zkl_snapshot_compress(struct zkl_snapshot_writer *writer, enum zkl_file_kind kind);

/* genesis.c */
#define ZKL_GENESIS_SIZE 457
void zkl_genesis(uint8_t bytes[ZKL_GENESIS_SIZE]);
int zkl_genesis_make(const struct zkl_place *place, struct zkl_store_report *report);

/* --- mark.c --------------------------------------------------------------------------- */

#define ZKL_MARK_NAME "zklua.mark"
struct zkl_mark {
    int64_t zxid;    /* durable */
    int64_t log;     /* the name's zxid of the log that holds it, 0: none does */
    int64_t offset;  /* where that log was durable to */
};

struct zkl_mark_file {
    const struct zkl_place *place;
    int file; /* -1: not open */
    struct zkl_mark mark;
    uint64_t sequence;
    bool dirty; /* written since zkl_mark_sync */
};

/* 1: found; 0: there is none; -EBADMSG: both sectors are damaged. */
int zkl_mark_read(const struct zkl_place *place, struct zkl_mark *mark);
/* Opens it, or makes it; durable with `mark` when it returns 0, but for a name that is new. */
int zkl_mark_open(struct zkl_mark_file *file, const struct zkl_place *place,
                  const struct zkl_mark *mark);
int zkl_mark_write(struct zkl_mark_file *file, const struct zkl_mark *mark);
int zkl_mark_sync(struct zkl_mark_file *file);
void zkl_mark_close(struct zkl_mark_file *file);

/* --- lock.c --------------------------------------------------------------------------- */

struct zkl_lock {
    int directory, file; /* -1: not held */
};
struct zkl_locks {
    struct zkl_lock data, log;
};
#define ZKL_LOCKS_NONE { { -1, -1 }, { -1, -1 } }
/* Durably removes what zkl_store_records_file's caller has stored. */
void zkl_lock_drop_records(const struct zkl_files *files, const struct zkl_lock *lock);
/* `owner` NULL: looks only, beside others that do, and writes nothing. */
int zkl_lock_take(struct zkl_locks *locks, const struct zkl_place *place, const char *owner,
                  bool keeps_records, struct zkl_store_report *report);
void zkl_lock_release(struct zkl_locks *locks, const struct zkl_place *place);

/* --- halves.c ------------------------------------------------------------------------- */

/* Whether both are there, and are each other's; -EBADMSG: `report` says which is not. */
int zkl_halves_check(const struct zkl_place *place, struct zkl_store_report *report);
/* Makes them known to each other, durably, where they are not. */
int zkl_halves_join(const struct zkl_place *place, uint64_t seed,
                    struct zkl_store_report *report);

/* --- describe.c ----------------------------------------------------------------------- */

void zkl_describe(struct zkl_slice payload, char *text, size_t size);

/* --- recover.c ------------------------------------------------------------------------ */

/* What recovery found, and what is to be done before the first write. */
struct zkl_recovery {
    int64_t zxid;             /* the last one */
    int64_t snapshot_zxid;    /* what it began with; -1: nothing */
    char snapshot_name[ZKL_NAME_SIZE_MAX];
    int64_t stored_zxid;      /* in that file; snapshot_zxid if it has none */
    bool fresh;               /* there was nothing at all */
    bool without_snapshot;    /* Apache would not start on this */
    uint64_t replayed;        /* entries behind the snapshot, */
    int64_t replayed_bytes;
    int64_t largest_write;    /* see zkl_store_report */
    size_t logs_read;         /* and the logs that were looked at for them, */
    int64_t first_log;        /* the oldest of which is this */
    bool marked;
    struct zkl_mark mark;     /* as found */
    int64_t last_log;         /* the newest with entries, 0: none */
    bool goes_on;             /* the next entry may stand behind its last one */
    int64_t last_log_end;     /* where they end */
    int64_t last_log_size;    /* the file's: what is behind the end is zeros, or torn */
    int64_t torn_log;         /* to be cut at torn_at; 0: none */
    int64_t torn_at;          /* ZKL_LOG_HEADER_SIZE or less: no entry, to be removed */
    int64_t torn_size;
};

/* Reads; changes nothing. */
int zkl_recover(const struct zkl_place *place, const struct zkl_store_options *options,
                const struct zkl_sink *sink, struct zkl_recovery *recovery,
                struct zkl_store_report *report);
/* The same up to a zxid, as if all that is behind it were not there: snapshots, too, that may hold some
 * of it. */
int zkl_recover_until(const struct zkl_place *place, bool trust_empty_snapshot, int64_t until,
                      const struct zkl_sink *sink, struct zkl_recovery *recovery,
                      struct zkl_store_report *report);
/* Makes durable what was read. */
int zkl_recover_sync(const struct zkl_place *place, const struct zkl_recovery *recovery);
/* Cuts a torn tail, and makes durable what was read. Of a fresh directory nothing was. */
int zkl_recover_repair(const struct zkl_place *place, struct zkl_recovery *recovery,
                       struct zkl_store_report *report);
/* Warns if a snapshot without logs contains another zxid than its name. */
void zkl_warn_of_renamed_backup(const struct zkl_place *place, const struct zkl_recovery *recovery,
                                struct zkl_store_report *report);

/* --- epochs.c ------------------------------------------------------------------------- */

#define ZKL_ACCEPTED_EPOCH "acceptedEpoch"
#define ZKL_CURRENT_EPOCH "currentEpoch"
#define ZKL_NO_EPOCH (-1) /* there is no such file */

#define ZKL_ALONE_NAME "zklua.alone"

/* A file that holds a number up to `max`. -1: there is no such file. -EBADMSG: there is no number in it. */
int zkl_number_read(const struct zkl_place *place, const char *name, int64_t max, int64_t *value);
int zkl_epoch_read(const struct zkl_place *place, const char *name, int64_t *epoch);
/* Reads both epoch files into `files`; fails if an ensemble member cannot start from them. */
int zkl_epochs_read(const struct zkl_place *place, struct zkl_held *files,
                    struct zkl_store_report *report);
/* Fails if a standalone server has written to a member's directory, whose data end at zxid `last`. */
int zkl_alone_check(const struct zkl_place *place, int64_t last, struct zkl_store_report *report);
/* Durable when it returns 0. */
int zkl_epoch_write(const struct zkl_place *place, const char *name, int64_t epoch);
/* For a member that has no snapshot and no log: removes currentEpoch, durably. */
int zkl_epoch_forget(const struct zkl_place *place, struct zkl_store_report *report);
/* Where there are such files, and no member: Apache starts on them only while they are not behind the
 * log. Those that say nothing sensible stay as they are. */
int zkl_epochs_keep(const struct zkl_place *place, int64_t zxid);

/* --- purge.c -------------------------------------------------------------------------- */

#define ZKL_VERIFIED_MAX 16
struct zkl_purger {     /* each thread has its own */
    uint32_t snapshots; /* as zkl_store_options has them */
    int64_t history_ms, history_bytes;
    char verified[ZKL_VERIFIED_MAX][ZKL_NAME_SIZE_MAX]; /* snapshots that were read to their end */
    size_t next;
};
int zkl_purge(struct zkl_purger *purger, const struct zkl_place *place);
/* Removes the oldest that no start needs, to make room: the zxid of the oldest snapshot then, or 0
 * if nothing went. Goes beside zkl_purge of another thread. */
int64_t zkl_purge_oldest(struct zkl_purger *purger, const struct zkl_place *place);
/* This snapshot has just been read to its end. */
void zkl_purge_verified(struct zkl_purger *purger, const struct zkl_found *snapshot);

/* --- check.c, salvage.c, settle.c ------------------------------------------------------- */

/* Takes the lock for reading. Fails if the files are misplaced, or there are none. */
int zkl_open_to_read(struct zkl_place *place, struct zkl_locks *locks,
                     const struct zkl_store_options *options, struct zkl_store_report *report);
/* Adds a warning if there is no log, and no mark that says that the snapshots are complete. */
void zkl_warn_without_logs(const struct zkl_place *place, struct zkl_store_report *report);
/* Fails if zklua.secret is corrupt. */
int zkl_secret_check(const struct zkl_place *place, struct zkl_store_report *report);
#define ZKL_MISMATCHES_NAME "zklua.mismatches"
/* Reads that file and passes it to the sink, before a replay. */
int zkl_mismatches_restore(const struct zkl_place *place, const struct zkl_sink *sink,
                           struct zkl_mismatches *mismatches, struct zkl_store_report *report);
int zkl_mismatches_write(const struct zkl_place *place, const struct zkl_mismatches *mismatches);
/* zklua.ensemble: see identity.h. */
int zkl_identity_file_read(const struct zkl_place *place, struct zkl_ensemble_id *identity,
                           struct zkl_store_report *report);
/* Fails if zklua.members is corrupt or cannot be read. */
int zkl_members_file_check(const struct zkl_place *place, struct zkl_store_report *report);

/* Of a copy that has failed: a part of what is left would pass for all of it. */
void zkl_discard(const struct zkl_place *place);
/* Reads what was salvaged into the server, as a start does; what is in doubt is written anew. */
int zkl_settle(const struct zkl_store_options *options, const char *out,
               struct zkl_server *server, const struct zkl_sink *sink,
               struct zkl_store_report *report);

/* --- entries.c ------------------------------------------------------------------------ */

struct zkl_entries {
    const struct zkl_place *place;
    const struct zkl_listing *logs;
    size_t next;                  /* the log to be opened */
    struct zkl_log_reader reader; /* `file` -1: none is open */
    int64_t bytes_before;         /* of the logs that were read before it */
    int64_t last;                 /* the zxid of the entry; -1: any may come */
    struct zkl_entry entry;
    int64_t time_ms; /* the entry's */
    bool gap;        /* something is missing before it, or behind the last one */
    char wrong[160]; /* "log.5 at offset 4711 does not match its checksum"; "": a log is missing */
};

/* From the log `first` of the list on, what comes behind the zxid `last`. */
void zkl_entries_open(struct zkl_entries *entries, const struct zkl_place *place,
                      const struct zkl_listing *logs, size_t first, int64_t last);
/* 1: an entry that is newer than the last; 0: no more; or -errno, -ENOENT for a log that is gone. */
int zkl_entries_next(struct zkl_entries *entries);
void zkl_entries_close(struct zkl_entries *entries);
/* What a log of the list begins with. false: it has no entry that can be read. */
bool zkl_entries_first(const struct zkl_place *place, const struct zkl_listing *logs, size_t log,
                       int64_t *zxid, int64_t *time_ms);

/* --- past.c --------------------------------------------------------------------------- */

/* zkl_store_past with any sink. */
int zkl_past_sink(const struct zkl_store_options *options, const struct zkl_past_moment *moment,
                  const struct zkl_sink *sink, struct zkl_past *past,
                  struct zkl_store_report *report);

/* --- store.c -------------------------------------------------------------------------- */

/* zkl_store_open and the others with any sink. */
struct zkl_store *zkl_store_open_sink(const struct zkl_store_options *options,
                                      const struct zkl_sink *sink,
                                      struct zkl_store_report *report);
int zkl_store_read_sink(const struct zkl_store_options *options, const struct zkl_sink *sink,
                        struct zkl_store_report *report);
int zkl_store_check_sink(const struct zkl_store_options *options, const struct zkl_sink *sink,
                         struct zkl_store_report *report);
int zkl_store_dry_run_sink(const struct zkl_store_options *options, const struct zkl_sink *sink,
                           struct zkl_store_report *report);
int zkl_store_salvage_sink(const struct zkl_store_options *options, const char *out,
                           const struct zkl_sink *sink, struct zkl_store_report *report);
int zkl_store_truncate_sink(struct zkl_store *store, int64_t zxid, const struct zkl_sink *sink,
                            struct zkl_store_report *report);
int zkl_store_reload_sink(struct zkl_store *store, const struct zkl_sink *sink,
                          struct zkl_store_report *report);

#endif
