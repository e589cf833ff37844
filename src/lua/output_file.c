/* core.output_file: writes a file that a user has named, and leaves it the kind of file it was.
 *
 * A regular file is written under a temporary name and replaced only when the new content is
 * complete; its mode, owner, ACL and extended attributes are kept. Symbolic links are followed. A
 * file that a rename would change (hard links, an owner we cannot give, a mount point, a read-only
 * directory) is overwritten from the complete temporary file. Devices, fifos and /dev/fd/N are
 * written directly. A new file has mode 0600, or with `is_shared` follows the umask.
 *
 * With `atomic`, only a rename that keeps the owner is accepted. Other hard links then keep the
 * old content. `commit(name)` puts the new file, with the target's attributes, under another name
 * and leaves the target alone. */
#define _POSIX_C_SOURCE 200809L
#define _DARWIN_C_SOURCE /* O_NOFOLLOW */

#include "lua/binding.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/portable.h"

static const char class[] = "zklua.output_file";

enum {
    LINKS_MAX = 40,   /* as the kernel follows */
    PATIENCE_MS = 20, /* that a write waits for room in a fifo before the event loop gets a turn */
    PIECE = 16 * 1024
};

struct output {
    int file;                 /* what `write` writes to; -1: closed */
    int in_place;             /* the old file, if `file` is to be copied into it; else -1 */
    bool is_stream;           /* `file` is the target itself */
    bool is_atomic;           /* fail rather than write to the target, or change its owner */
    const char *problem;      /* a better reason for the failure than errno, or NULL */
    char target[PATH_MAX];    /* the name without symbolic links at its end */
    char temporary[PATH_MAX]; /* the name of `file`; "": it has none */
    /* The name of an extended attribute that only the old file has, or "". */
    char lost[ZKL_XATTR_NAME_SIZE];
};

/* All functions that return bool leave the reason for false in errno. */
static bool fail(int reason)
{
    errno = reason;
    return false;
}

static bool refuse(struct output *self, const char *problem)
{
    self->problem = problem;
    return fail(EPERM);
}

/* --- finding the target ------------------------------------------------------------ */

/* Writes the path of `name` in the directory of `path` to `out`, which may be `path`. */
static bool beside(const char *path, const char *name, char out[PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    size_t directory = slash != NULL && name[0] != '/' ? (size_t)(slash + 1 - path) : 0;
    size_t size = strlen(name) + 1;
    if (directory + size > PATH_MAX) return fail(ENAMETOOLONG);
    memmove(out, path, directory);
    memcpy(out + directory, name, size);
    return true;
}

/* Whether another user may have put this entry into a directory such as /tmp for us to find. */
static bool is_planted(const char *path, const struct stat *entry)
{
    char name[PATH_MAX];
    struct stat directory;
    if (entry->st_uid == geteuid() || entry->st_uid == 0) return false;
    if (!beside(path, ".", name) || stat(name, &directory) != 0) return true;
    return (directory.st_mode & S_IWOTH) != 0 && directory.st_uid != entry->st_uid;
}

/* A link in /proc stands for an open file; the name that it shows must not be replaced. */
static bool is_in_proc(const struct stat *link)
{
    struct stat proc;
    return lstat("/proc/self", &proc) == 0 && proc.st_dev == link->st_dev;
}

/* Follows the links at the end of `target`, except those in /proc. st_mode is 0 if nothing is there. */
static bool follow(char target[PATH_MAX], struct stat *found)
{
    char link[PATH_MAX];
    for (int count = 0; count < LINKS_MAX; count++) {
        if (lstat(target, found) != 0) {
            *found = (struct stat) { .st_mode = 0 };
            return errno == ENOENT;
        }
        if (!S_ISLNK(found->st_mode) || is_in_proc(found)) return true;
        if (is_planted(target, found)) return fail(EACCES);
        ssize_t size = readlink(target, link, sizeof link - 1);
        if (size < 0) return false;
        link[size] = '\0';
        if (!beside(target, link, target)) return false;
    }
    return fail(ELOOP);
}

/* The descriptor of this process that a link in /proc stands for, or -1. */
static int own_descriptor(const char *link)
{
    const char *slash = strrchr(link, '/');
    char *end;
    long number = strtol(slash != NULL ? slash + 1 : link, &end, 10);
    struct stat ours, named;
    if (*end != '\0' || number < 0 || number > INT_MAX) return -1;
    if (fstat((int)number, &ours) != 0 || stat(link, &named) != 0) return -1;
    return ours.st_dev == named.st_dev && ours.st_ino == named.st_ino ? (int)number : -1;
}

/* --- opening ----------------------------------------------------------------------- */

/* EAGAIN: a fifo has no reader yet. */
static bool open_stream(struct output *self, const struct stat *found)
{
    /* A duplicate keeps the position and O_APPEND, and works for sockets, which cannot be opened. */
    int own = S_ISLNK(found->st_mode) ? own_descriptor(self->target) : -1;
    int flags = O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
    if (S_ISLNK(found->st_mode)) flags |= O_APPEND;
    self->is_stream = true;
    self->file = own >= 0 ? fcntl(own, F_DUPFD_CLOEXEC, 0) : open(self->target, flags);
    return self->file >= 0 || fail(errno == ENXIO && S_ISFIFO(found->st_mode) ? EAGAIN : errno);
}

/* Creates the temporary file in the directory of `neighbour`, under a name that cannot be guessed. */
static bool open_temporary(struct output *self, const char *neighbour, mode_t mode)
{
    unsigned long long chance;
    char name[40];
    if (!zkl_secure_random(&chance, sizeof chance)) return false;
    snprintf(name, sizeof name, ".zklua-%016llx.part", chance);
    if (!beside(neighbour, name, self->temporary)) return false;
    self->file = open(self->temporary, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (self->file < 0) self->temporary[0] = '\0';
    return self->file >= 0;
}

/* Extended attributes come first, because the old mode may not allow setting them. */
static bool open_replacement(struct output *self)
{
    if (!open_temporary(self, self->target, 0600)) return false;
    zkl_copy_xattrs(self->target, self->file, self->lost);
    return true;
}

static void remove_temporary(struct output *self)
{
    if (self->temporary[0] != '\0') unlink(self->temporary);
    self->temporary[0] = '\0';
}

/* With an ACL the group bits of the mode are its mask: copied alone, they would widen access. */
static bool take_attributes(const struct output *self, const struct stat *old)
{
    struct stat ours;
    if (fstat(self->file, &ours) != 0) return false;
    bool same_owner = ours.st_uid == old->st_uid && ours.st_gid == old->st_gid;
    return (same_owner || fchown(self->file, old->st_uid, old->st_gid) == 0) &&
           zkl_copy_acl(self->target, self->file) && fchmod(self->file, old->st_mode & 0777) == 0;
}

static bool open_in_place(struct output *self)
{
    self->lost[0] = '\0';
    self->in_place = open(self->target, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    return self->in_place >= 0;
}

static bool open_regular(struct output *self, const struct stat *old)
{
    if (is_planted(self->target, old)) return open_temporary(self, self->target, 0600);
    if (open_replacement(self)) {
        if (old->st_nlink == 1 && take_attributes(self, old)) return true;
        /* We may replace it, but neither write to it nor keep its owner. */
        if (faccessat(AT_FDCWD, self->target, W_OK, AT_EACCESS) != 0 && errno == EACCES) {
            bool keeps_group = fchown(self->file, (uid_t)-1, old->st_gid) == 0 &&
                               zkl_copy_acl(self->target, self->file);
            return fchmod(self->file, old->st_mode & (keeps_group ? 0777 : 0707)) == 0;
        }
    } else {
        char neighbour[PATH_MAX];
        const char *directory = getenv("TMPDIR");
        if (errno != EACCES && errno != EPERM && errno != EROFS) return false;
        snprintf(neighbour, sizeof neighbour, "%s/", directory && *directory ? directory : "/tmp");
        if (!open_temporary(self, neighbour, 0600)) return false;
    }
    remove_temporary(self);
    return open_in_place(self);
}

static bool open_atomic(struct output *self, const struct stat *old)
{
    if (!S_ISREG(old->st_mode)) return refuse(self, "not a regular file");
    if (is_planted(self->target, old))
        return refuse(self, "another user owns it, in a directory that all users can write to");
    if (!open_replacement(self)) return false;
    if (take_attributes(self, old)) return true;
    return errno == EPERM &&
           refuse(self, "cannot keep its owner and group; run as that user and group, or as root");
}

static bool open_output(struct output *self, const char *name, mode_t new_mode)
{
    struct stat found;
    if (name[0] == '\0') return fail(ENOENT);
    if (!beside("", name, self->target) || !follow(self->target, &found)) return false;
    if (found.st_mode == 0) return open_temporary(self, self->target, new_mode);
    if (self->is_atomic) return open_atomic(self, &found);
    return S_ISREG(found.st_mode) ? open_regular(self, &found) : open_stream(self, &found);
}

/* --- finishing --------------------------------------------------------------------- */

static bool close_file(int *file)
{
    int status = *file >= 0 ? close(*file) : 0;
    *file = -1;
    return status == 0 || errno == EINTR;
}

static bool sync_file(int file)
{
    return fsync(file) == 0 || errno == EINVAL || errno == ENOTSUP;
}

/* Reserves the space first, so that a full disk leaves the old content as it is. */
static bool copy_in_place(struct output *self)
{
    struct stat old, fresh;
    char piece[PIECE];
    if (fstat(self->in_place, &old) != 0 || fstat(self->file, &fresh) != 0) return false;
    off_t growth = fresh.st_size - old.st_size;
    int reason = growth > 0 ? zkl_extend_file(self->in_place, old.st_size, growth) : 0;
    if (reason != 0) return ftruncate(self->in_place, old.st_size) == 0 && fail(reason);
    for (off_t at = 0; at < fresh.st_size;) {
        ssize_t size = pread(self->file, piece, sizeof piece, at);
        if (size > 0) size = pwrite(self->in_place, piece, (size_t)size, at);
        if (size <= 0) return fail(size < 0 ? errno : EIO);
        at += size;
    }
    return ftruncate(self->in_place, fresh.st_size) == 0 && sync_file(self->in_place) &&
           close_file(&self->in_place);
}

static bool commit(struct output *self)
{
    if (self->is_stream) return close_file(&self->file);
    if (self->in_place >= 0) return copy_in_place(self);
    if (!sync_file(self->file)) return false; /* network file systems report a full disk only now */
    if (rename(self->temporary, self->target) == 0) {
        self->temporary[0] = '\0';
        return true;
    }
    /* EBUSY: a mount point, as a single file in a container is. */
    if (errno == EBUSY && self->is_atomic)
        return refuse(self, "it is a mount point; mount its directory instead");
    return errno == EBUSY && open_in_place(self) && copy_in_place(self);
}

static void discard(struct output *self)
{
    close_file(&self->file);
    close_file(&self->in_place);
    remove_temporary(self);
}

/* --- Lua --------------------------------------------------------------------------- */

/* Discards the output, and returns nil, the reason as text, and whether to try again later. */
static int failure(lua_State *L, struct output *self)
{
    int reason = errno;
    discard(self);
    lua_pushnil(L);
    if (reason == EAGAIN) self->problem = "the fifo has no reader";
    lua_pushstring(L, self->problem != NULL ? self->problem : strerror(reason));
    lua_pushboolean(L, reason == EAGAIN);
    return 3;
}

static struct output *check_open(lua_State *L)
{
    struct output *self = luaL_checkudata(L, 1, class);
    luaL_argcheck(L, self->file >= 0, 1, "the file is closed");
    return self;
}

static int output_write(lua_State *L)
{
    struct output *self = check_open(L);
    size_t size, done = 0;
    const char *bytes = luaL_checklstring(L, 2, &size);
    while (done < size) {
        ssize_t written = write(self->file, bytes + done, size - done);
        if (written >= 0) {
            done += (size_t)written;
        } else if (errno != EAGAIN && errno != EINTR) {
            return failure(L, self);
        } else if (poll(&(struct pollfd) { self->file, POLLOUT, 0 }, 1, PATIENCE_MS) <= 0) {
            break;
        }
    }
    lua_pushinteger(L, (lua_Integer)done);
    return 1;
}

static int output_commit(lua_State *L)
{
    struct output *self = check_open(L);
    const char *name = luaL_optstring(L, 2, NULL);
    luaL_argcheck(L, name == NULL || self->is_atomic, 2, "the file is not atomic");
    if ((name != NULL && !beside("", name, self->target)) || !commit(self)) return failure(L, self);
    discard(self);
    lua_pushboolean(L, true);
    if (self->lost[0] == '\0') return 1;
    lua_pushfstring(L, "cannot keep the extended attribute %s of %s", self->lost, self->target);
    return 2;
}

static int output_discard(lua_State *L)
{
    discard(luaL_checkudata(L, 1, class));
    return 0;
}

int zkl_output_file(lua_State *L)
{
    size_t size;
    const char *name = luaL_checklstring(L, 1, &size);
    bool is_atomic = lua_toboolean(L, 2);
    mode_t new_mode = lua_toboolean(L, 3) ? 0666 : 0600;
    struct output *self = zkl_new_userdata(L, sizeof *self);
    *self = (struct output) { .file = -1, .in_place = -1, .is_atomic = is_atomic };
    luaL_getmetatable(L, class);
    lua_setmetatable(L, -2);
    bool is_open = strlen(name) == size ? open_output(self, name, new_mode) : fail(EINVAL);
    return is_open ? 1 : failure(L, self);
}

void zkl_register_output_file(lua_State *L)
{
    static const luaL_Reg methods[] = {
        { "write", output_write },
        { "commit", output_commit },
        { "discard", output_discard },
        { NULL, NULL },
    };
    zkl_new_class(L, class, output_discard, methods);
}
