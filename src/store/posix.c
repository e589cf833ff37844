/* Files of the operating system. Directories are synced by whoever changes them; the parents of
 * one that is made are synced here, because only we know which of them are new. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "store/file.h"

enum { PATH_SIZE_MAX = 4096 + 256 };

static char group_context; /* only its address is used */

/* Returns the mode of a new file or directory, given the owner's permissions. */
static mode_t new_mode(const void *context, mode_t owner)
{
    return context == &group_context ? owner | (owner >> 3 & (S_IRGRP | S_IXGRP)) : owner;
}

static int failure(void)
{
    return errno != 0 ? -errno : -EIO;
}

static int join(char path[PATH_SIZE_MAX], const char *directory, const char *name)
{
    int size = snprintf(path, PATH_SIZE_MAX, "%s/%s", directory, name);
    return size < 0 || size >= PATH_SIZE_MAX ? -ENAMETOOLONG : 0;
}

/* Without O_NONBLOCK a pipe that lies among the files of somebody else's directory would hold us for
 * ever, out of reach of signals. Files take no notice of it; who writes does not wait anyway. */
static int open_with_mode(const char *path, int flags, mode_t mode)
{
    int file;
    if ((flags & O_ACCMODE) == O_RDONLY) flags |= O_NONBLOCK;
    do file = open(path, flags | O_CLOEXEC, mode);
    while (file < 0 && errno == EINTR);
    return file < 0 ? failure() : file;
}

static int open_path(const char *path, int flags)
{
    return open_with_mode(path, flags, 0);
}

/* What root makes is its directory's owner's, who could not go on with the data otherwise: a server
 * started by hand, and then the service again. Where that may not be done it stays root's. */
static void give_to_owner(int file, const char *directory)
{
    struct stat about;
    if (geteuid() != 0 || stat(directory, &about) != 0 || about.st_uid == 0) return;
    int status = fchown(file, about.st_uid, about.st_gid);
    (void)status;
}

/* A new one, or -EEXIST. */
static int make_file(const void *context, const char *directory, const char *path)
{
    int file = open_with_mode(path, O_RDWR | O_CREAT | O_EXCL, new_mode(context, 0600));
    if (file >= 0) give_to_owner(file, directory);
    return file;
}

static int posix_open(void *context, const char *directory, const char *name,
                      enum zkl_open_mode mode)
{
    char path[PATH_SIZE_MAX];
    int status = join(path, directory, name);
    if (status != 0) return status;
    if (mode == ZKL_OPEN_CREATE) return make_file(context, directory, path);
    int file = open_path(path, mode == ZKL_OPEN_READ ? O_RDONLY : O_RDWR);
    struct stat about;
    if (file < 0 || (fstat(file, &about) == 0 && S_ISREG(about.st_mode))) return file;
    close(file);
    return -EMEDIUMTYPE;
}

static int posix_close_file(void *context, int file)
{
    (void)context;
    /* Not again after EINTR: on Linux the descriptor is gone. */
    return close(file) == 0 || errno == EINTR ? 0 : failure();
}

static int64_t posix_read(void *context, int file, void *bytes, size_t size, int64_t offset)
{
    (void)context;
    ssize_t count;
    do count = pread(file, bytes, size, offset); while (count < 0 && errno == EINTR);
    return count < 0 ? failure() : count;
}

static int64_t posix_write(void *context, int file, const void *bytes, size_t size,
                           int64_t offset)
{
    (void)context;
    ssize_t count;
    do count = pwrite(file, bytes, size, offset); while (count < 0 && errno == EINTR);
    return count < 0 ? failure() : count;
}

/* Not again after EINTR either: what an interrupted sync has done is not known. */
static int posix_sync(void *context, int file)
{
    (void)context;
    return fdatasync(file) == 0 ? 0 : failure();
}

static int posix_truncate(void *context, int file, int64_t size)
{
    (void)context;
    int status;
    do status = ftruncate(file, size); while (status < 0 && errno == EINTR);
    return status == 0 ? 0 : failure();
}

/* Refuses unless as much again stays free. A new log begins together with a snapshot, which fails
 * if the disk is full even for a moment. */
static int posix_allocate(void *context, int file, int64_t offset, int64_t size)
{
    (void)context;
    struct statvfs disk;
    bool is_known = fstatvfs(file, &disk) == 0 && disk.f_blocks > 0 && disk.f_frsize > 0;
    if (is_known && disk.f_bavail < 2 * (uint64_t)size / disk.f_frsize) return -ENOSPC;
    int status;
    do status = fallocate(file, 0, offset, size); while (status < 0 && errno == EINTR);
    return status == 0 ? 0 : failure();
}

static int64_t posix_size(void *context, int file)
{
    (void)context;
    struct stat about;
    return fstat(file, &about) == 0 ? about.st_size : failure();
}

static int posix_weigh(void *context, const char *directory, const char *name, int64_t *bytes,
                       int64_t *age_ms)
{
    (void)context;
    char path[PATH_SIZE_MAX];
    struct stat about;
    struct timespec now;
    int status = join(path, directory, name);
    if (status != 0) return status;
    if (stat(path, &about) != 0 || clock_gettime(CLOCK_REALTIME, &now) != 0) return failure();
    *bytes = (int64_t)about.st_blocks * 512; /* of that size whatever the file system's is */
    *age_ms = ((int64_t)now.tv_sec - about.st_mtim.tv_sec) * 1000 +
              (now.tv_nsec - about.st_mtim.tv_nsec) / 1000000;
    return 0;
}

static int posix_rename(void *context, const char *directory, const char *from, const char *to)
{
    (void)context;
    char old_path[PATH_SIZE_MAX], new_path[PATH_SIZE_MAX];
    int status = join(old_path, directory, from);
    if (status == 0) status = join(new_path, directory, to);
    if (status != 0) return status;
    return rename(old_path, new_path) == 0 ? 0 : failure();
}

static int posix_remove(void *context, const char *directory, const char *name)
{
    (void)context;
    char path[PATH_SIZE_MAX];
    int status = join(path, directory, name);
    if (status != 0) return status;
    return unlink(path) == 0 ? 0 : failure();
}

static int posix_link(void *context, const char *directory, const char *name, const char *other)
{
    (void)context;
    char path[PATH_SIZE_MAX], other_path[PATH_SIZE_MAX];
    int status = join(path, directory, name);
    if (status == 0) status = join(other_path, other, name);
    if (status != 0) return status;
    return link(path, other_path) == 0 ? 0 : failure();
}

static int posix_sync_directory(void *context, const char *directory)
{
    (void)context;
    int file = open_path(directory, O_RDONLY | O_DIRECTORY);
    if (file < 0) return file;
    int status = fsync(file) == 0 ? 0 : failure();
    close(file);
    return status;
}

/* Follows "..", so that relative paths and symbolic links lead to the real parents. A failed stat
 * ends the walk, because the error may come from another file system. */
static int posix_sync_parents(void *context, const char *directory)
{
    char path[PATH_SIZE_MAX];
    struct stat below, above;
    if (stat(directory, &below) != 0) return failure();
    int size = snprintf(path, sizeof path, "%s/..", directory);
    while (size < PATH_SIZE_MAX && stat(path, &above) == 0 && above.st_dev == below.st_dev &&
           above.st_ino != below.st_ino) {
        int status = posix_sync_directory(context, path);
        bool is_refused = status == -EACCES || status == -EPERM || status == -EINVAL ||
                          status == -EROFS;
        if (status != 0 && !is_refused) return status;
        size += snprintf(path + size, sizeof path - (size_t)size, "/..");
        below = above;
    }
    return 0;
}

/* Makes the one directory `path`, whose parent is there. 1: it is new. */
static int make_one(const void *context, const char *path)
{
    if (mkdir(path, new_mode(context, 0700)) == 0) return 1;
    if (errno != EEXIST) return failure();
    struct stat about;
    if (stat(path, &about) != 0) return failure();
    return S_ISDIR(about.st_mode) ? 0 : -ENOTDIR;
}

/* The new name in its parent, so that a power loss does not take away what is acknowledged
 * inside. */
static int sync_parent(void *context, const char *path)
{
    char parent[PATH_SIZE_MAX];
    snprintf(parent, sizeof parent, "%s", path);
    char *slash = strrchr(parent, '/');
    if (slash == NULL) return posix_sync_directory(context, ".");
    slash[slash == parent] = 0; /* "/x" lies in "/" */
    return posix_sync_directory(context, parent);
}

/* As with files. Only the last is given away, version-2: what is made on the way to it is not in
 * anybody's data yet. */
static void give_directory(const char *path)
{
    char parent[PATH_SIZE_MAX + 3];
    int directory = open_path(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
    if (directory < 0) return;
    snprintf(parent, sizeof parent, "%s/..", path);
    give_to_owner(directory, parent);
    close(directory);
}

static int posix_make_directory(void *context, const char *directory)
{
    char path[PATH_SIZE_MAX];
    int size = snprintf(path, sizeof path, "%s", directory);
    if (size < 0 || size >= PATH_SIZE_MAX) return -ENAMETOOLONG;
    for (char *at = path + 1; *at != 0; at++) {
        if (*at != '/' || at[-1] == '/') continue;
        *at = 0;
        int status = make_one(context, path);
        if (status == 1) status = sync_parent(context, path);
        *at = '/';
        if (status != 0) return status;
    }
    while (size > 1 && path[size - 1] == '/') path[--size] = 0;
    int status = make_one(context, path);
    if (status == 1) give_directory(path);
    return status;
}

static int posix_list(void *context, const char *directory,
                      int (*each)(void *user, const char *name), void *user)
{
    (void)context;
    DIR *names = opendir(directory);
    if (names == NULL) return failure();
    int status = 0;
    while (status == 0) {
        errno = 0;
        const struct dirent *entry = readdir(names);
        if (entry == NULL) {
            status = errno != 0 ? failure() : 0;
            break;
        }
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
        status = each(user, entry->d_name);
    }
    closedir(names);
    return status;
}

/* flock belongs to the open file: it ends with the last descriptor, also by a kill. One that is
 * shared needs no right to write, and so it can be had on a disk that is read-only. */
static int posix_lock(void *context, const char *directory, const char *name, bool shared)
{
    char path[PATH_SIZE_MAX];
    int status = join(path, directory, name != NULL ? name : ".");
    if (status != 0) return status;
    bool makes = name != NULL && !shared;
    int file = makes ? make_file(context, directory, path) : -EEXIST;
    if (file == -EEXIST) {
        file = open_path(path, makes ? O_RDWR : name != NULL ? O_RDONLY : O_RDONLY | O_DIRECTORY);
    }
    if (file < 0) return file;
    do {
        status = flock(file, (shared ? LOCK_SH : LOCK_EX) | LOCK_NB);
    } while (status < 0 && errno == EINTR);
    if (status == 0) return file;
    status = failure();
    close(file);
    return status;
}

struct identity {
    uint64_t device, inode;
};

/* Identifies the file at `path`, or `file` itself if the path is empty. Avoids stat(2): since Linux
 * 6.13, reading a file's timestamps makes the next write update them, and the next fdatasync may
 * then write the inode too. */
static int identify(int file, const char *path, struct identity *identity)
{
#ifdef STATX_INO
    struct statx brief;
    if (statx(file, path, AT_EMPTY_PATH, STATX_INO, &brief) == 0 && (brief.stx_mask & STATX_INO)) {
        *identity = (struct identity) { makedev(brief.stx_dev_major, brief.stx_dev_minor),
                                        brief.stx_ino };
        return 0;
    }
#endif
    struct stat about; /* statx is missing or filtered, or this call fails too */
    if (fstatat(file, path, &about, AT_EMPTY_PATH) != 0) return failure();
    *identity = (struct identity) { about.st_dev, about.st_ino };
    return 0;
}

/* Only what says that it is gone, or another, does: a parent that was closed to us, or a disk that
 * does not answer, is no new place. */
static int posix_same(void *context, int file, const char *directory, const char *name)
{
    (void)context;
    char path[PATH_SIZE_MAX];
    struct identity open_one = { 0 }, found = { 0 };
    int status = join(path, directory, name != NULL ? name : ".");
    if (status == 0) status = identify(file, "", &open_one);
    if (status != 0) return status;
    status = identify(AT_FDCWD, path, &found);
    if (status != 0) return status == -ENOENT || status == -ENOTDIR ? -ESTALE : 0;
    return found.device == open_one.device && found.inode == open_one.inode ? 0 : -ESTALE;
}

static void posix_locate(void *context, int lock, char held[ZKL_DIRECTORY_SIZE_MAX],
                         char name[ZKL_DIRECTORY_SIZE_MAX])
{
    char link[64], whole[ZKL_DIRECTORY_SIZE_MAX];
    struct stat about;
    snprintf(link, sizeof link, "/proc/self/fd/%d", lock);
    ssize_t size = readlink(link, whole, sizeof whole - 1);
    if (size <= 0) return; /* no /proc */
    whole[size] = 0;
    if (posix_same(context, lock, link, NULL) == 0) strcpy(held, link);
    if (stat(whole, &about) == 0 && posix_same(context, lock, whole, NULL) == 0) {
        strcpy(name, whole);
    }
}

const struct zkl_files zkl_posix_files = {
    .open = posix_open,
    .close = posix_close_file,
    .read = posix_read,
    .write = posix_write,
    .sync = posix_sync,
    .truncate = posix_truncate,
    .allocate = posix_allocate,
    .size = posix_size,
    .weigh = posix_weigh,
    .rename = posix_rename,
    .remove = posix_remove,
    .link = posix_link,
    .make_directory = posix_make_directory,
    .sync_directory = posix_sync_directory,
    .sync_parents = posix_sync_parents,
    .list = posix_list,
    .lock = posix_lock,
    .locate = posix_locate,
    .same = posix_same,
    .context = NULL,
};

struct zkl_files zkl_posix_group_files(void)
{
    struct zkl_files files = zkl_posix_files;
    files.context = &group_context;
    return files;
}
