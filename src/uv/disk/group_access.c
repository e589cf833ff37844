/* See group_access.h. */
#define _DEFAULT_SOURCE /* openat, fdopendir */

#include "uv/disk/group_access.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/data_names.h"
#include "uv/common/log.h"

enum { DEPTH_MAX = 3 }; /* zklua.replaced/version-2/log.1 */

#define VERSION "version-2"

/* The server's names in a dataDir. Everything in such a subdirectory is the server's too. */
static const char *const OWN_NAMES[] = { ZKL_DATA_NAME_PATTERNS };

struct walk {
    uid_t owner; /* of the data directory */
    unsigned long changed, failed;
    char first_reason[128];
    char first_failed[PATH_MAX];
};

void zkl_group_access_unmask(void)
{
    umask(umask(0077) & ~(mode_t)0750);
}

static bool is_own_name(const char *name)
{
    for (size_t i = 0; i < sizeof OWN_NAMES / sizeof OWN_NAMES[0]; i++) {
        if (fnmatch(OWN_NAMES[i], name, 0) == 0) return true;
    }
    return false;
}

static void note_failure(struct walk *walk, const char *path, const char *reason)
{
    if (walk->failed++ > 0) return;
    snprintf(walk->first_reason, sizeof walk->first_reason, "%s", reason);
    snprintf(walk->first_failed, sizeof walk->first_failed, "%s", path);
}

/* Root must not change another user's file because the directory's owner has linked to it. */
static bool may_change(const struct walk *walk, const struct stat *about)
{
    return geteuid() != 0 || walk->owner == 0 || about->st_uid == walk->owner;
}

static bool is_in_group(gid_t group)
{
    int count = getgroups(0, NULL);
    gid_t *groups = count > 0 ? calloc((size_t)count, sizeof *groups) : NULL;
    count = groups != NULL ? getgroups(count, groups) : 0;
    bool is_in = group == getegid();
    for (int i = 0; i < count && !is_in; i++) is_in = groups[i] == group;
    free(groups);
    return is_in;
}

/* Linux drops the bit at any change of the mode by a user outside the file's group. */
static bool would_clear_setgid(const struct stat *about)
{
    return (about->st_mode & S_ISGID) != 0 && geteuid() != 0 && !is_in_group(about->st_gid);
}

static void add_permission(struct walk *walk, int file, const struct stat *about, const char *path)
{
    mode_t wanted = S_ISDIR(about->st_mode) ? S_IRGRP | S_IXGRP : S_IRGRP;
    if ((about->st_mode & wanted) == wanted) return;
    if (!may_change(walk, about)) {
        note_failure(walk, path, strerror(EPERM));
    } else if (would_clear_setgid(about)) {
        note_failure(walk, path,
                     "that would clear its setgid bit, because the server is not in its group");
    } else if (fchmod(file, (about->st_mode & 07777) | wanted) != 0) {
        note_failure(walk, path, strerror(errno));
    } else {
        walk->changed++;
    }
}

/* Of the symbolic links, only the directory itself and its version-2 are followed.
 * NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX deep */
static void visit(struct walk *walk, int parent, const char *name, const char *path, int depth)
{
    bool follows = depth == 0 || (depth == 1 && strcmp(name, VERSION) == 0);
    struct stat about;
    if (fstatat(parent, name, &about, follows ? 0 : AT_SYMLINK_NOFOLLOW) == 0 &&
        !S_ISREG(about.st_mode) && !S_ISDIR(about.st_mode)) {
        return;
    }
    int file = openat(parent, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC | (follows ? 0 : O_NOFOLLOW));
    if (file < 0 || fstat(file, &about) != 0) {
        if (errno != ENOENT) note_failure(walk, path, strerror(errno));
        if (file >= 0) close(file);
        return;
    }
    if (depth == 0) walk->owner = about.st_uid;
    add_permission(walk, file, &about, path);
    bool descends = S_ISDIR(about.st_mode) && depth < DEPTH_MAX;
    DIR *names = descends ? fdopendir(file) : NULL;
    if (names == NULL) {
        if (descends) note_failure(walk, path, strerror(errno));
        close(file);
        return;
    }
    for (const struct dirent *entry; (entry = readdir(names)) != NULL;) {
        char below[PATH_MAX];
        if (depth == 0 ? !is_own_name(entry->d_name) : entry->d_name[0] == '.') continue;
        snprintf(below, sizeof below, "%s/%s", path, entry->d_name);
        visit(walk, file, entry->d_name, below, depth + 1);
    }
    closedir(names);
}

void zkl_group_access_grant(const char *directory)
{
    struct walk walk = { .changed = 0 };
    visit(&walk, AT_FDCWD, directory, directory, 0);
    if (walk.changed > 0) {
        zkl_log(ZKL_LOG_INFO,
                "dataFileMode=0640: gave the group read access to existing files and directories "
                "in %s (%lu)",
                directory, walk.changed);
    }
    if (walk.failed > 0) {
        zkl_log(ZKL_LOG_WARNING,
                "dataFileMode=0640: cannot give the group read access to %s: %s (files and "
                "directories affected: %lu); run chmod g+rX on them as root",
                walk.first_failed, walk.first_reason, walk.failed);
    }
}
