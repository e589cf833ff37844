/* One server for one data directory: a lock on the directory and on zklua.lock in it, in both
 * directories where logs lie apart. The file names who holds it. It stays behind, so that only the
 * first start needs room for it. And the secret that session passwords are made with, which lies
 * beside. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "store/internal.h"

#define LOCK_NAME "zklua.lock"
#define SECRET_SIZE 20
#define OWNER_SIZE_MAX ZKL_LOCK_RECORDS_AT

/* "host pid" of the holder, as far as it is known. */
static void read_owner(const struct zkl_files *files, const char *directory,
                       char owner[OWNER_SIZE_MAX])
{
    int64_t size = 0;
    int file = files->open(files->context, directory, LOCK_NAME, ZKL_OPEN_READ);
    if (file >= 0) {
        size = zkl_file_read(files, file, owner, OWNER_SIZE_MAX - 1, 0);
        files->close(files->context, file);
    }
    if (size < 0) size = 0;
    for (int64_t i = 0; i < size; i++) { /* it is shown to a person: one plain line */
        if (owner[i] < ' ' || owner[i] > '~') size = i;
    }
    owner[size] = 0;
    if (size == 0) snprintf(owner, OWNER_SIZE_MAX, "another process");
}

void zkl_lock_drop_records(const struct zkl_files *files, const struct zkl_lock *lock)
{
    if (files->size(files->context, lock->file) <= ZKL_LOCK_RECORDS_AT) return;
    files->truncate(files->context, lock->file, ZKL_LOCK_RECORDS_AT);
    files->sync(files->context, lock->file);
}

/* The directory first: whoever removes the file lets nobody in. The file then keeps out servers of
 * other machines, which on a network's file system see no lock of a directory. */
static int take(const struct zkl_files *files, const char *directory, const char *owner,
                bool keeps_records, struct zkl_lock *lock, struct zkl_store_report *report)
{
    bool looks = owner == NULL;
    lock->directory = files->lock(files->context, directory, NULL, looks);
    if (lock->directory >= 0) lock->file = files->lock(files->context, directory, LOCK_NAME, looks);
    int status = lock->directory < 0 ? lock->directory : lock->file;
    if (status == -EWOULDBLOCK) {
        char holder[OWNER_SIZE_MAX];
        read_owner(files, directory, holder);
        zkl_headline(report,
                     looks ? "%s is in use by a running server (%s); stop that server, or use a "
                             "copy of the directory (cp -a)"
                           : "%s is in use by another server (%s); each server needs its own data "
                             "directory: stop that server, or choose another directory",
                     directory, holder);
        return status;
    }
    if (status == -ENOENT && looks && lock->directory >= 0) return 0;
    if (status == -ENOENT && !looks && lock->directory < 0) {
        return zkl_failed(report, status,
                          "datadir.autocreate=false, and %s does not exist (check "
                          "that its disk is mounted)",
                          directory);
    }
    if (status < 0) {
        return zkl_failed(report, status, "cannot lock %s%s", directory,
                          lock->directory >= 0 ? "/" LOCK_NAME : "");
    }
    if (looks) return 0;
    if (!keeps_records) zkl_lock_drop_records(files, lock);
    /* Only a note: a full disk is no reason not to serve. */
    if (zkl_file_write(files, lock->file, owner, strlen(owner), 0) == 0 && !keeps_records) {
        files->truncate(files->context, lock->file, (int64_t)strlen(owner));
    }
    return 0;
}

int zkl_lock_take(struct zkl_locks *locks, const struct zkl_place *place, const char *owner,
                  bool keeps_records, struct zkl_store_report *report)
{
    *locks = (struct zkl_locks) ZKL_LOCKS_NONE;
    int status = take(place->files, place->data, owner, keeps_records, &locks->data, report);
    if (status == 0 && place->apart) {
        status = take(place->files, place->log, owner, false, &locks->log, report);
        if (status == -EWOULDBLOCK) {
            zkl_warn(report, "if dataLogDir is another name for dataDir, remove it from zoo.cfg");
        }
    }
    if (status != 0) zkl_lock_release(locks, place);
    return status;
}

void zkl_lock_release(struct zkl_locks *locks, const struct zkl_place *place)
{
    const struct zkl_files *files = place->files;
    const int held[] = {
        locks->data.file, locks->data.directory, locks->log.file, locks->log.directory,
    };
    for (size_t i = 0; i < sizeof held / sizeof held[0]; i++) {
        if (held[i] >= 0) files->close(files->context, held[i]);
    }
    *locks = (struct zkl_locks) ZKL_LOCKS_NONE;
}

/* --- the secret ------------------------------------------------------------------------- */

static int read_secret(const struct zkl_place *place, uint8_t secret[SECRET_SIZE],
                       struct zkl_store_report *report)
{
    const struct zkl_files *files = place->files;
    uint8_t bytes[SECRET_SIZE + 1];
    int file = files->open(files->context, place->top, ZKL_SECRET_NAME, ZKL_OPEN_READ);
    if (file == -ENOENT) return file;
    if (file < 0) return zkl_failed(report, file, "cannot open %s/" ZKL_SECRET_NAME, place->top);
    int64_t size = zkl_file_read(files, file, bytes, sizeof bytes, 0);
    files->close(files->context, file);
    if (size < 0) {
        return zkl_failed(report, (int)size, "cannot read %s/" ZKL_SECRET_NAME, place->top);
    }
    if (size != SECRET_SIZE) {
        return zkl_damaged(report, 0, 0,
                           "%s/" ZKL_SECRET_NAME " has %lld bytes, expected %d; remove it to "
                           "generate a new one, which invalidates all open "
                           "sessions",
                           place->top, (long long)size, SECRET_SIZE);
    }
    memcpy(secret, bytes, SECRET_SIZE);
    return 0;
}

int zkl_secret_check(const struct zkl_place *place, struct zkl_store_report *report)
{
    uint8_t secret[SECRET_SIZE];
    struct zkl_store_report found = { .text = "" };
    /* A missing secret is created by the next start; an unreadable one is the server's alone. */
    if (read_secret(place, secret, &found) != -EBADMSG) return 0;
    *report = found;
    return -EBADMSG;
}

int zkl_store_secret(const struct zkl_store_options *options, const struct zkl_crypto *crypto,
                     uint8_t secret[SECRET_SIZE], struct zkl_store_report *report)
{
    struct zkl_place place;
    struct zkl_locks locks;
    struct zkl_mark mark;
    memset(report, 0, sizeof *report);
    int status = zkl_place_init(&place, options, report);
    if (status == 0) status = zkl_place_make(&place, options, report);
    if (status != 0) return status;
    /* Under the lock, so that two starts at once agree on one. */
    status = zkl_lock_take(&locks, &place, options->owner, options->keeps_records, report);
    if (status != 0) return status;
    if (options->on_locked != NULL) options->on_locked(options->user);
    status = read_secret(&place, secret, report);
    if (status == -ENOENT) {
        crypto->random(crypto->context, secret, SECRET_SIZE);
        status = zkl_file_put(place.files, place.top, ZKL_SECRET_NAME, secret, SECRET_SIZE);
        if (status != 0) zkl_failed(report, status, "cannot create %s/" ZKL_SECRET_NAME, place.top);
        place.made = true; /* what is new in the same directory */
    }
    /* Where there is no mark, zkl_store_open syncs names, before anybody can have a password. */
    if (status == 0 && place.made && zkl_mark_read(&place, &mark) != 0) {
        status = zkl_place_sync(&place, report);
    }
    zkl_lock_release(&locks, &place);
    return status;
}
