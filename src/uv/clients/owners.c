/* The table of processes and that of their sessions: see owners.h.
 *
 * A number of a process is given again once that has ended and was waited for. A pidfd is not:
 * so an owner found by its number is taken only while its pidfd says that it lives. A process that
 * ends, and whose number is taken, between its connect and our accept goes unnoticed: then the
 * wrong one is watched, and the session is left to its timeout.
 *
 * Sessions that ended otherwise are not told of. They are swept out when more are remembered than
 * twice as many as there are, so that each costs a few steps whatever their number. */
#define _GNU_SOURCE /* pidfd_open */

#include "uv/clients/owners.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/list.h"
#include "base/map.h"
#include "base/memory.h"
#include "uv/clients/owner_file.h"
#include "uv/common/log.h"

struct zkl_process {
    union {
        uv_handle_t handle;
        uv_poll_t poll;
    } end; /* of the process */
    struct zkl_owners *all;
    int pidfd;                   /* open as long as the loop has `end`: it goes by the number */
    pid_t pid;
    uint64_t start_time;         /* 0: unknown */
    struct zkl_map_node by_pid;  /* while it lives */
    struct zkl_list sessions;    /* of struct owned */
    struct zkl_list ended;       /* in owners->ended: to be settled */
    size_t connection_count;
    bool has_ended;
    bool is_watched;             /* the loop has `end` */
};

struct owned {
    struct zkl_map_node by_id;
    struct zkl_list link;
    int64_t session_id;
    size_t slot; /* of its record in the file */
    struct zkl_process *owner;
};

struct zkl_owners {
    uv_loop_t *loop;
    struct zkl_server *server;
    struct zkl_allocator allocator;
    struct zkl_map by_pid; /* of owners that live */
    struct zkl_map by_id;  /* of sessions */
    struct zkl_list ended;
    size_t most;
    size_t watched;        /* with a pidfd */
    size_t closing;        /* handles that the loop has not closed yet */
    bool closed;
    struct zkl_owner_file file;
    size_t slot_count;
    int64_t last_expired; /* a session id */
    bool is_restored;
};

/* --- processes --------------------------------------------------------------------------- */

/* Nobody chooses them: the system and the server count them up. */
static uint64_t hash_number(uint64_t number)
{
    static const struct zkl_hash_key key;
    return zkl_hash_number(&key, number);
}

static void free_owners(struct zkl_owners *owners)
{
    struct zkl_allocator allocator = owners->allocator;
    zkl_map_free(&owners->by_pid);
    zkl_map_free(&owners->by_id);
    zkl_release(&allocator, owners, sizeof *owners);
}

static void on_closed(uv_handle_t *handle)
{
    struct zkl_process *owner = handle->data;
    struct zkl_owners *owners = owner->all;
    zkl_release(&owners->allocator, owner, sizeof *owner);
    if (--owners->closing == 0 && owners->closed) free_owners(owners);
}

/* Nobody needs it: neither a connection nor a session. */
static void drop_unneeded(struct zkl_process *owner)
{
    if (owner->connection_count > 0 || !zkl_list_empty(&owner->sessions)) return;
    struct zkl_owners *owners = owner->all;
    zkl_list_remove(&owner->ended);
    if (!owner->has_ended) zkl_map_remove(&owners->by_pid, &owner->by_pid);
    if (!owner->is_watched) {
        zkl_release(&owners->allocator, owner, sizeof *owner);
        return;
    }
    uv_close(&owner->end.handle, on_closed);
    close(owner->pidfd);
    owners->watched--;
    owners->closing++;
}

/* Its number may be another's from here on. */
static void note_end(struct zkl_process *owner)
{
    if (owner->has_ended) return;
    owner->has_ended = true;
    zkl_map_remove(&owner->all->by_pid, &owner->by_pid);
    zkl_list_push(&owner->all->ended, &owner->ended);
    uv_poll_stop(&owner->end.poll);
}

static void on_end(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    note_end(poll->data);
}

static bool lives(const struct zkl_process *owner)
{
    struct pollfd end = { .fd = owner->pidfd, .events = POLLIN };
    return poll(&end, 1, 0) <= 0; /* an error is no proof of an exit */
}

static struct zkl_process *find_living(struct zkl_owners *owners, pid_t pid)
{
    uint64_t hash = hash_number((uint64_t)pid);
    struct zkl_map_node *node = zkl_map_first(&owners->by_pid, hash);
    for (; node != NULL; node = zkl_map_next(node, hash)) {
        struct zkl_process *owner = ZKL_LIST_ELEMENT(node, struct zkl_process, by_pid);
        if (owner->pid != pid) continue;
        if (lives(owner)) return owner;
        note_end(owner);
        return NULL;
    }
    return NULL;
}

/* Returns 0, or libuv's error. */
static int watch(struct zkl_process *owner, int pidfd)
{
    struct zkl_owners *owners = owner->all;
    if (!zkl_map_reserve(&owners->by_pid)) return UV_ENOMEM;
    int status = uv_poll_init(owners->loop, &owner->end.poll, pidfd);
    if (status != 0) return status;
    owner->end.handle.data = owner;
    owner->is_watched = true;
    owners->watched++;
    owner->pidfd = pidfd;
    zkl_map_insert(&owners->by_pid, &owner->by_pid, hash_number((uint64_t)owner->pid));
    status = uv_poll_start(&owner->end.poll, UV_READABLE, on_end);
    ZKL_ASSERT(status == 0); /* it fails for handles that are being closed alone */
    return 0;
}

static struct zkl_process *unwatched(pid_t pid, const char *why)
{
    zkl_log(ZKL_LOG_CHATTER,
            "cannot monitor process %ld (%s): if it exits, its sessions expire "
            "only after their timeouts",
            (long)pid, why);
    return NULL;
}

/* With pid 0, the owner stands for a process that is known to have exited. */
static struct zkl_process *make(struct zkl_owners *owners, pid_t pid)
{
    if (owners->watched >= owners->most) return unwatched(pid, "too many processes");
    int pidfd = pid != 0 ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
    if (pid != 0 && pidfd < 0 && errno != ESRCH) return unwatched(pid, strerror(errno));
    struct zkl_process *owner = zkl_allocate(&owners->allocator, sizeof *owner);
    int status = UV_ENOMEM;
    if (owner != NULL) {
        *owner = (struct zkl_process) { .all = owners, .pid = pid, .pidfd = -1 };
        owner->has_ended = pidfd < 0;
        owner->start_time = zkl_owner_start_time(pid);
        zkl_list_init(&owner->sessions);
        zkl_list_init(&owner->ended);
        status = owner->has_ended ? 0 : watch(owner, pidfd);
        if (status == 0) return owner;
        zkl_release(&owners->allocator, owner, sizeof *owner);
    }
    if (pidfd >= 0) close(pidfd);
    return unwatched(pid, uv_strerror(status));
}

struct zkl_process *zkl_owners_enter(struct zkl_owners *owners, pid_t pid)
{
    if (pid <= 0) return NULL;
    struct zkl_process *owner = find_living(owners, pid);
    if (owner == NULL) owner = make(owners, pid);
    if (owner != NULL) owner->connection_count++;
    return owner;
}

void zkl_owner_leave(struct zkl_process *owner)
{
    ZKL_ASSERT(owner->connection_count > 0);
    owner->connection_count--;
    drop_unneeded(owner);
}

/* --- their sessions ---------------------------------------------------------------------- */

static struct owned *find_session(struct zkl_owners *owners, int64_t id)
{
    uint64_t hash = hash_number((uint64_t)id);
    struct zkl_map_node *node = zkl_map_first(&owners->by_id, hash);
    for (; node != NULL; node = zkl_map_next(node, hash)) {
        struct owned *owned = ZKL_LIST_ELEMENT(node, struct owned, by_id);
        if (owned->session_id == id) return owned;
    }
    return NULL;
}

static void take_from(struct owned *owned)
{
    struct zkl_process *owner = owned->owner;
    zkl_list_remove(&owned->link);
    owned->owner = NULL;
    drop_unneeded(owner);
}

static void forget(struct zkl_owners *owners, struct owned *owned)
{
    zkl_map_remove(&owners->by_id, &owned->by_id);
    take_from(owned);
    zkl_release(&owners->allocator, owned, sizeof *owned);
}

static void save(struct zkl_owners *owners, size_t slot, int64_t id,
                 const struct zkl_process *owner)
{
    struct zkl_owner_record record = { .session_id = id };
    if (owner != NULL) {
        record.pid = owner->pid;
        record.start_time = owner->start_time;
    }
    zkl_owner_file_write(&owners->file, slot, record);
}

/* Removes closed sessions from the table and from the file. */
static void sweep(struct zkl_owners *owners)
{
    owners->slot_count = 0;
    struct zkl_map_node *next, *node = zkl_map_each(&owners->by_id, NULL);
    for (; node != NULL; node = next) {
        struct owned *owned = ZKL_LIST_ELEMENT(node, struct owned, by_id);
        next = zkl_map_each(&owners->by_id, node);
        if (zkl_server_has_session(owners->server, owned->session_id)) {
            owned->slot = owners->slot_count++;
            save(owners, owned->slot, owned->session_id, owned->owner);
        } else {
            forget(owners, owned);
        }
    }
    zkl_owner_file_finish(&owners->file, owners->slot_count);
}

static struct owned *remember(struct zkl_owners *owners, int64_t session_id)
{
    if (!zkl_map_reserve(&owners->by_id)) return NULL;
    struct owned *owned = zkl_allocate(&owners->allocator, sizeof *owned);
    if (owned == NULL) return NULL;
    *owned = (struct owned) { .session_id = session_id };
    zkl_list_init(&owned->link);
    zkl_map_insert(&owners->by_id, &owned->by_id, hash_number((uint64_t)session_id));
    return owned;
}

static void assign(struct zkl_owners *owners, struct zkl_process *owner, int64_t session_id,
                   size_t slot)
{
    struct owned *owned = find_session(owners, session_id);
    if (owner == NULL) {
        if (owned != NULL) forget(owners, owned);
        return;
    }
    if (owned == NULL) owned = remember(owners, session_id);
    if (owned == NULL) return; /* no memory: its timeout remains */
    struct zkl_process *before = owned->owner;
    zkl_list_remove(&owned->link);
    zkl_list_push(&owner->sessions, &owned->link);
    owned->owner = owner;
    owned->slot = slot;
    if (before != NULL) drop_unneeded(before);
    if (owner->has_ended && zkl_list_empty(&owner->ended)) {
        zkl_list_push(&owners->ended, &owner->ended);
    }
}

bool zkl_owners_attached(struct zkl_owners *owners, struct zkl_process *owner, int64_t session_id)
{
    struct zkl_server_counts counts;
    zkl_server_count(owners->server, &counts);
    if (owners->slot_count >= 2 * counts.sessions + ZKL_OWNED_SLACK) sweep(owners);
    /* Overwriting the record leaves no earlier owner that a truncated file could bring back. */
    const struct owned *owned = find_session(owners, session_id);
    size_t slot = owned != NULL ? owned->slot : owners->slot_count++;
    if (owned == NULL || owned->owner != owner) save(owners, slot, session_id, owner);
    assign(owners, owner, session_id, slot);
    return zkl_owner_file_make_safe(&owners->file);
}

static void end_sessions(struct zkl_owners *owners, struct zkl_process *owner,
                         struct zkl_clock clock)
{
    size_t count = 0;
    owner->connection_count++; /* it stays until we are done */
    while (!zkl_list_empty(&owner->sessions)) {
        struct owned *owned = ZKL_LIST_ELEMENT(owner->sessions.next, struct owned, link);
        int64_t id = owned->session_id;
        forget(owners, owned);
        count += zkl_server_expire(owners->server, id, clock) ? 1 : 0;
        owners->last_expired = id;
    }
    if (count > 0 && owner->pid == 0) {
        zkl_log(ZKL_LOG_CHATTER,
                "closed %zu session%s whose process exited before this server started", count,
                count == 1 ? "" : "s");
    } else if (count > 0) {
        zkl_log(ZKL_LOG_CHATTER, "process %ld exited: closed its %zu session%s", (long)owner->pid,
                count, count == 1 ? "" : "s");
    }
    zkl_owner_leave(owner);
}

static bool is_delayed(const struct zkl_process *owner)
{
    for (struct zkl_list *link = owner->sessions.next; link != &owner->sessions;
         link = link->next) {
        int64_t id = ZKL_LIST_ELEMENT(link, struct owned, link)->session_id;
        if (zkl_server_delays(owner->all->server, id)) return true;
    }
    return false;
}

void zkl_owners_settle(struct zkl_owners *owners, struct zkl_clock clock)
{
    struct zkl_list ended;
    zkl_list_init(&ended);
    zkl_list_join(&ended, &owners->ended);
    while (!zkl_list_empty(&ended)) {
        struct zkl_process *owner = ZKL_LIST_ELEMENT(ended.next, struct zkl_process, ended);
        zkl_list_remove(&owner->ended);
        if (is_delayed(owner)) {
            zkl_list_push(&owners->ended, &owner->ended);
        } else {
            end_sessions(owners, owner, clock);
        }
    }
}

bool zkl_owners_have_delayed(const struct zkl_owners *owners)
{
    return !zkl_list_empty(&owners->ended);
}

/* --- after a restart --------------------------------------------------------------------- */

/* Without a start time, whichever process has the id is monitored: the owner cannot outlive it. */
static void restore_record(struct zkl_owners *owners, const struct zkl_owner_record *record,
                           struct zkl_process *exited)
{
    uint64_t start_time = record->start_time != 0 ? zkl_owner_start_time((pid_t)record->pid) : 0;
    if (start_time != 0 ? start_time != record->start_time : owners->file.has_rebooted) {
        assign(owners, exited, record->session_id, 0);
        return;
    }
    struct zkl_process *owner = zkl_owners_enter(owners, (pid_t)record->pid);
    assign(owners, owner, record->session_id, 0);
    if (owner == NULL) return;
    if (!lives(owner)) note_end(owner); /* a zombie */
    zkl_owner_leave(owner);
}

void zkl_owners_restore(struct zkl_owners *owners, int lock_file)
{
    struct zkl_owner_file *file = &owners->file;
    zkl_owner_file_open(file, lock_file);
    struct zkl_process *exited = make(owners, 0);
    if (exited == NULL) return;
    exited->connection_count++;
    struct zkl_owner_record record;
    for (size_t slot = 0; zkl_owner_file_read(file, slot, &record); slot++) {
        if (zkl_server_has_session(owners->server, record.session_id))
            restore_record(owners, &record, exited);
    }
    /* A power cut loses records. New ids exceed those of all surviving sessions, so each session
     * above foreign_id was opened on this machine, and a reboot has ended its process. */
    uint64_t foreign_id = 0;
    for (int64_t id = 0; (id = zkl_server_next_session(owners->server, id)) != 0;) {
        if ((uint64_t)id > file->header.foreign_id) {
            if (file->has_rebooted && find_session(owners, id) == NULL)
                assign(owners, exited, id, 0);
        } else if ((uint64_t)id > foreign_id) {
            foreign_id = (uint64_t)id;
        }
    }
    file->header.foreign_id = foreign_id;
    zkl_owner_leave(exited);
}

bool zkl_owners_finish_restore(struct zkl_owners *owners)
{
    if (owners->is_restored) return true;
    /* Closes commit in order, so the last one stands for all. */
    if (zkl_server_has_session(owners->server, owners->last_expired)) return false;
    sweep(owners);
    struct zkl_server_counts counts;
    zkl_server_count(owners->server, &counts);
    if (counts.sessions > owners->slot_count) {
        zkl_log(ZKL_LOG_INFO, "there are sessions without a known process; unless resumed, they "
                              "expire once this server has run for their whole timeout");
    }
    owners->is_restored = true;
    return true;
}

/* --- all of them ------------------------------------------------------------------------- */

struct zkl_owners *zkl_owners_new(uv_loop_t *loop, struct zkl_server *server,
                                  const struct zkl_allocator *allocator, size_t most)
{
    struct zkl_owners *owners = zkl_allocate(allocator, sizeof *owners);
    if (owners == NULL) return NULL;
    *owners = (struct zkl_owners) {
        .loop = loop, .server = server, .allocator = *allocator,
        .most = most / 2 < ZKL_OWNERS_MAX ? most / 2 : ZKL_OWNERS_MAX,
    };
    zkl_map_init(&owners->by_pid, allocator);
    zkl_map_init(&owners->by_id, allocator);
    zkl_list_init(&owners->ended);
    return owners;
}

size_t zkl_owners_count(const struct zkl_owners *owners)
{
    return owners->watched;
}

void zkl_owners_close(struct zkl_owners *owners)
{
    struct zkl_map_node *next, *node = zkl_map_each(&owners->by_id, NULL);
    for (; node != NULL; node = next) {
        next = zkl_map_each(&owners->by_id, node);
        forget(owners, ZKL_LIST_ELEMENT(node, struct owned, by_id));
    }
    ZKL_ASSERT(owners->by_pid.count == 0); /* no connection, no session */
    owners->closed = true;
    if (owners->closing == 0) free_owners(owners);
}
