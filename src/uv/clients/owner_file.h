/* Records which process owns each session of `local:`, for the next server.
 *
 * The records follow the first line of zklua.lock. Every other kind of zklua server, of any release,
 * truncates that file when it starts, so they are gone if a session could have been resumed there.
 *
 * From ZKL_LOCK_RECORDS_AT on, the file has a header and then a record for each session, as the two
 * structs below in native byte order. An entry with a wrong checksum is ignored.
 *
 * Records are never fsynced. Within one boot the page cache has them, and after a reboot the header
 * is enough, because no process is left. The header is fsynced only if the previous one was unusable:
 * any older header of this machine also shows a reboot. */
#ifndef ZKLUA_UV_OWNER_FILE_H
#define ZKLUA_UV_OWNER_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define ZKL_OWNER_RECORDS_MAX (1024 * 1024) /* one more counts as a failed write */

struct zkl_owner_header {
    uint64_t checksum;
    uint64_t machine;    /* hash of the machine id, host name, file system type and inode */
    uint64_t boot;       /* hash of the boot id, file system type and inode; 0: unknown */
    uint64_t namespaces; /* hash of the PID and time namespaces; 0: unknown */
    uint64_t foreign_id; /* sessions up to this id may have a client on another host */
    uint64_t is_emulated; /* the boot id is a file that a container manager has mounted */
};

struct zkl_owner_record {
    uint64_t checksum;
    int64_t session_id;
    int64_t pid;         /* 0: unknown */
    uint64_t start_time; /* 0: unknown */
};

struct zkl_owner_file {
    int descriptor; /* borrowed from the store; -1 once the records were discarded */
    struct zkl_owner_header header;
    bool has_rebooted;  /* since the last server */
    bool has_same_pids; /* as the last server */
    bool needs_sync, has_failed;
};

/* Compares the stored header with this server's. Writes nothing. */
void zkl_owner_file_open(struct zkl_owner_file *file, int descriptor);
/* Returns false if there are no more records to trust. A corrupt one has the session id 0. */
bool zkl_owner_file_read(const struct zkl_owner_file *file, size_t slot,
                         struct zkl_owner_record *record);
void zkl_owner_file_write(struct zkl_owner_file *file, size_t slot, struct zkl_owner_record record);
/* Truncates the file to `count` records, and writes the header. */
void zkl_owner_file_finish(struct zkl_owner_file *file, size_t count);
/* Discards the header and the records if a write has failed. Returns false if that fails too, so
 * that the file may name a wrong owner. */
bool zkl_owner_file_make_safe(struct zkl_owner_file *file);

/* Returns a process's start time in clock ticks, or 0 if it cannot be read. */
uint64_t zkl_owner_start_time(pid_t pid);

#endif
