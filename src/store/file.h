/* Files as the store sees them: the few calls it makes, in a table, so that specs put a disk
 * underneath that writes short, fails, fills up, or forgets what was not synced.
 *
 * A directory is a path; names in it have no '/'. Calls return 0 or more, or -errno. A short
 * write or read is normal and retried by the caller; EINTR never comes out. */
#ifndef ZKLUA_STORE_FILE_H
#define ZKLUA_STORE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ZKL_DIRECTORY_SIZE_MAX 4096

enum zkl_open_mode {
    ZKL_OPEN_READ,
    ZKL_OPEN_CREATE, /* for writing; must not be there yet (-EEXIST) */
    ZKL_OPEN_WRITE   /* for writing; must be there */
};

struct zkl_files {
    int (*open)(void *context, const char *directory, const char *name, enum zkl_open_mode mode);
    int (*close)(void *context, int file);
    int64_t (*read)(void *context, int file, void *bytes, size_t size, int64_t offset);
    int64_t (*write)(void *context, int file, const void *bytes, size_t size, int64_t offset);
    int (*sync)(void *context, int file); /* fdatasync: contents and size */
    int (*truncate)(void *context, int file, int64_t size);
    /* Sets blocks and size aside, filled with zeros. -EOPNOTSUPP is no failure. After a failure the
     * file may keep some of them: on ext4, all that were free. */
    int (*allocate)(void *context, int file, int64_t offset, int64_t size);
    int64_t (*size)(void *context, int file);
    /* What the file takes on the disk, with what was set aside for it and without its holes, and how
     * long ago its content changed: below 0 where the clock was put back since. */
    int (*weigh)(void *context, const char *directory, const char *name, int64_t *bytes,
                 int64_t *age_ms);
    int (*rename)(void *context, const char *directory, const char *from, const char *to);
    int (*remove)(void *context, const char *directory, const char *name);
    /* The same file under the same name in another directory, too. */
    int (*link)(void *context, const char *directory, const char *name, const char *other);
    /* With its parents, whose names are synced. 1: it was made, and its own name is not yet
     * synced in the directory that it lies in. */
    int (*make_directory)(void *context, const char *directory);
    int (*sync_directory)(void *context, const char *directory);
    /* Syncs the directories above `directory` on its file system, except those that refuse it. */
    int (*sync_parents)(void *context, const char *directory);
    /* Calls `each` with every name, in no order, until it returns not 0, which is returned. */
    int (*list)(void *context, const char *directory,
                int (*each)(void *user, const char *name), void *user);
    /* Takes a lock on the file `name`, or on the directory itself (NULL): a handle, or
     * -EWOULDBLOCK. The only one makes the file, whose content (host and pid) is read and written
     * through it; one that is shared makes nothing and goes with others of its kind. */
    int (*lock)(void *context, const char *directory, const char *name, bool shared);
    /* Two more paths of the directory that a lock is on: `held` leads there whatever becomes of its
     * name, and `name` is the whole of that name. Left as they are where there is none. */
    void (*locate)(void *context, int lock, char held[ZKL_DIRECTORY_SIZE_MAX],
                   char name[ZKL_DIRECTORY_SIZE_MAX]);
    /* Whether `name`, or the directory (NULL), leads to what is open as `file`: 0, or -ESTALE. */
    int (*same)(void *context, int file, const char *directory, const char *name);
    void *context;
};

/* The real ones. */
extern const struct zkl_files zkl_posix_files;
/* The same, but new files get mode 0640 and new directories 0750, less the umask. */
struct zkl_files zkl_posix_group_files(void);

#endif
