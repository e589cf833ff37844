/* See volumes.h. */
#define _DEFAULT_SOURCE

#include "main/container/volumes.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "main/server/directory.h"
#include "main/server/errors.h"
#include "store/file.h"
#include "uv/disk/mount_table.h"

enum { PATH_SIZE = PATH_MAX + 32, VOLUME_ID_SIZE = 64 };

/* --- how long a directory lasts -------------------------------------------------------------------- */

enum lifetime { CONTAINER, ANONYMOUS_VOLUME, VOLUME };

/* The directory, or its nearest parent that exists. */
static void find_existing(const char *directory, char found[PATH_MAX])
{
    char name[PATH_MAX];
    snprintf(name, sizeof name, "%s", directory);
    while (realpath(name, found) == NULL) {
        char *slash = strrchr(name, '/');
        if (slash == NULL || slash == name) {
            strcpy(found, "/");
            return;
        }
        *slash = '\0';
    }
}

/* Linux never renames ".", but compares the mounts before it says so. Unlike st_dev this also
 * detects a bind mount from the same file system, and it needs no /proc. */
static bool share_a_mount(const char *a, const char *b)
{
    char from[PATH_SIZE], to[PATH_SIZE];
    snprintf(from, sizeof from, "%s/.", a);
    snprintf(to, sizeof to, "%s/.", b);
    return rename(from, to) == 0 || errno != EXDEV;
}

/* Docker, Podman and containerd name an anonymous volume by 64 hexadecimal digits. */
static bool has_volume_id(const char *source)
{
    for (const char *at = source; (at = strchr(at, '/')) != NULL; at++) {
        if (strspn(at + 1, "0123456789abcdef") != VOLUME_ID_SIZE) continue;
        const char *rest = at + 1 + VOLUME_ID_SIZE;
        if (rest[0] == '\0' || strcmp(rest, "/_data") == 0) return true;
    }
    return false;
}

static bool is_anonymous(const char *directory)
{
    struct zkl_mount_table mount;
    bool anonymous = false;
    if (!zkl_mount_table_open(&mount)) return false;
    while (zkl_mount_table_next(&mount)) {
        if (zkl_path_below(directory, mount.point) && share_a_mount(directory, mount.point))
            anonymous = has_volume_id(mount.root); /* a later mount hides an earlier one */
    }
    zkl_mount_table_close(&mount);
    return anonymous;
}

static enum lifetime lifetime_of(const char *directory)
{
    char existing[PATH_MAX];
    find_existing(directory, existing);
    if (share_a_mount(existing, "/")) return CONTAINER;
    return is_anonymous(existing) ? ANONYMOUS_VOLUME : VOLUME;
}

static bool is_writable(const char *directory)
{
    char existing[PATH_MAX];
    find_existing(directory, existing);
    return access(existing, W_OK | X_OK) == 0;
}

/* --- what a directory holds ------------------------------------------------------------------------ */

struct contents {
    bool exists, has_snapshots, has_logs;
    bool was_served; /* by zklua */
    bool is_split;   /* zklua has noted that the logs are elsewhere */
};

static struct contents read_contents(const char *top)
{
    char name[PATH_SIZE];
    snprintf(name, sizeof name, "%s/version-2", top);
    DIR *directory = opendir(name);
    struct contents found = { .exists = directory != NULL || errno != ENOENT };
    if (directory == NULL) return found;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        found.has_snapshots |= strncmp(entry->d_name, "snapshot.", 9) == 0;
        found.has_logs |= strncmp(entry->d_name, "log.", 4) == 0;
        found.is_split |= strcmp(entry->d_name, "zklua.logs") == 0;
    }
    closedir(directory);
    found.was_served = zkl_directory_was_served(top);
    return found;
}

bool zkl_volumes_have_data(const char *top)
{
    struct contents found = read_contents(top);
    return found.has_snapshots || found.has_logs;
}

enum zkl_logs_place zkl_volumes_place_logs(const char *data, const char *logs)
{
    struct contents in_data = read_contents(data), in_logs = read_contents(logs);
    /* If the two directories contradict each other, the store refuses them. */
    if (in_logs.has_logs || in_data.is_split || strcmp(data, logs) == 0) return ZKL_LOGS_APART;
    if (in_data.has_logs) return ZKL_LOGS_WITH_DATA;
    if (in_data.has_snapshots && in_data.was_served) return ZKL_LOGS_WITH_DATA;
    if (in_data.has_snapshots && !in_logs.exists) return ZKL_LOGS_MISSING;
    enum lifetime lifetime = lifetime_of(logs);
    if (lifetime < lifetime_of(data) || (lifetime == CONTAINER && !is_writable(logs)))
        return ZKL_LOGS_WITH_DATA;
    return ZKL_LOGS_APART;
}

bool zkl_volumes_are_split(const char *data, const char *logs)
{
    char myid[PATH_SIZE]; /* the official image always writes one */
    snprintf(myid, sizeof myid, "%s/myid", data);
    return lifetime_of(logs) != CONTAINER || read_contents(logs).exists ||
           (access(myid, F_OK) == 0 && zkl_volumes_place_logs(data, logs) == ZKL_LOGS_MISSING);
}

bool zkl_volumes_link_logs(const char *data, const char *logs)
{
    const struct zkl_files *files = &zkl_posix_files;
    char top[PATH_SIZE], target[PATH_SIZE + 16], link[PATH_SIZE];
    struct stat about;
    snprintf(top, sizeof top, "%s/datalog", data);
    snprintf(target, sizeof target, "%s/version-2", top);
    snprintf(link, sizeof link, "%s/version-2", logs);
    if (data[0] != '/' || strcmp(top, logs) == 0) return true;
    if (lstat(link, &about) == 0) {
        if (lifetime_of(link) >= lifetime_of(data)) return true;
        zkl_complain("warning: the transaction logs in %s are discarded with the container, and "
                     "the snapshots in %s alone lack the latest writes: stop the server, and copy "
                     "%s to a named volume that you mount there",
                     logs, data, logs);
        return true;
    }
    bool is_new = !zkl_volumes_have_data(data) && lifetime_of(logs) < lifetime_of(data);
    if (!is_new && access(target, F_OK) != 0) return true;
    int status = files->make_directory(NULL, logs);
    if (status >= 0) status = files->make_directory(NULL, target);
    if (status >= 0) status = files->sync_directory(NULL, top);
    if (status >= 0) status = files->sync_directory(NULL, data);
    if (status >= 0 && symlink(target, link) != 0) status = -errno;
    if (status < 0) {
        return zkl_complain("cannot link %s to %s: %s; mount a volume at %s, or set dataLogDir=%s",
                            link, target, strerror(-status), logs, top);
    }
    zkl_complain("note: %s is a link to %s, so that the transaction logs last as long as the "
                 "snapshots",
                 link, target);
    return true;
}

bool zkl_volumes_check_access(const char *top)
{
    char name[PATH_SIZE];
    snprintf(name, sizeof name, "%s/version-2", top);
    if (is_writable(name)) return true;
    if (errno == EROFS) return zkl_complain("%s is read-only: mount a writable volume there", top);
    return zkl_complain("%s is not writable by uid %ld: change the owner of the volume (chown -R "
                        "%ld, or fsGroup in Kubernetes), or start the container as root",
                        top, (long)geteuid(), (long)geteuid());
}
