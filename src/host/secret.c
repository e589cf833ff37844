/* See secret.h. */
#define _POSIX_C_SOURCE 200809L

#include "secret.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "input_file.h"
#include "portable.h"

static bool is_in_group(gid_t group)
{
    bool is_member = getegid() == group;
    int count = getgroups(0, NULL);
    gid_t *groups = count > 0 ? calloc((size_t)count, sizeof *groups) : NULL;
    count = groups != NULL ? getgroups(count, groups) : 0;
    for (int i = 0; i < count; i++) is_member = is_member || groups[i] == group;
    free(groups);
    return is_member;
}

/* What to add to a command that changes the file's owner or mode. */
static const char *where_to_run(const char *path, const struct stat *about)
{
    struct statvfs disk;
    if (statvfs(path, &disk) == 0 && (disk.f_flag & ST_RDONLY) != 0)
        return " (as root; the file is mounted read-only, so use its path on the host)";
    return geteuid() == 0 || geteuid() == about->st_uid ? "" : " (as root)";
}

/* Kubernetes and Docker Swarm mount secrets with mode 0644 on a read-only tmpfs, where chmod is
 * impossible and the container has no other users. */
bool zkl_secret_is_public(const char *path, char *message, size_t size)
{
    struct stat about;
    if (stat(path, &about) != 0 || (about.st_mode & S_IROTH) == 0) return false;
    if (zkl_is_on_read_only_tmpfs(path)) return false;
    uid_t user = geteuid();
    bool stays_readable = user == 0 || user == about.st_uid ||
                          ((about.st_mode & S_IRGRP) != 0 && is_in_group(about.st_gid));
    char chown[512] = "";
    if (!stays_readable)
        snprintf(chown, sizeof chown, "chown %lu %s && ", (unsigned long)user, path);
    snprintf(message, size,
             "every user on this host can read the secrets in %s: run %schmod o-r %s%s", path,
             chown, path, where_to_run(path, &about));
    return true;
}

void zkl_secret_explain_failure(const char *path, int status, char *message, size_t size)
{
    struct stat about;
    const char *reason = zkl_input_file_error(status);
    unsigned long user = geteuid();
    if (status != -EACCES || stat(path, &about) != 0 || about.st_uid == user) {
        snprintf(message, size, "%s: %s", path, reason);
        return;
    }
    snprintf(
        message, size,
        "%s: %s: it belongs to uid %lu, and this process runs as uid %lu; if the file is meant "
        "for this process, run chown %lu %s%s",
        path, reason, (unsigned long)about.st_uid, user, user, path, where_to_run(path, &about));
}
