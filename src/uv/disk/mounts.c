/* A directory that is not there yet may be new, or on a disk that is not mounted. /etc/fstab tells:
 * where it has a disk for a place above the directory, and none is there, nothing is begun. */
#define _DEFAULT_SOURCE /* realpath, getmntent */

#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "uv/disk/mount_table.h"
#include "uv/host.h"

enum { BTRFS_SUBVOLUME_INODE = 256 };

/* Whether a mount shows the directory that would be there without it. For ReadWritePaths and
 * StateDirectory, systemd binds even an empty mount point onto itself. */
static bool is_bound_onto_itself(const struct zkl_mount_table *mount)
{
    struct zkl_mount_table above;
    bool found = false;
    if (!zkl_mount_table_open(&above)) return false;
    while (!found && zkl_mount_table_next(&above)) {
        const char *point = zkl_path_below(mount->point, above.point);
        const char *root = zkl_path_below(mount->root, above.root);
        found = point != NULL && root != NULL && point[0] != '\0' && strcmp(point, root) == 0 &&
                strcmp(mount->device, above.device) == 0;
    }
    zkl_mount_table_close(&above);
    return found;
}

/* Whether the fstab entry asks for such a mount: it binds a directory, or mounts a nested
 * subvolume, at its own path. */
static bool is_own_source(const struct mntent *entry)
{
    struct stat point, source;
    if (stat(entry->mnt_dir, &point) != 0) return false;
    if (hasmntopt(entry, "subvol") != NULL || hasmntopt(entry, "subvolid") != NULL)
        return point.st_ino == BTRFS_SUBVOLUME_INODE;
    return stat(entry->mnt_fsname, &source) == 0 && source.st_dev == point.st_dev &&
           source.st_ino == point.st_ino;
}

static bool is_mounted(const struct mntent *entry)
{
    struct zkl_mount_table mount;
    bool found = false;
    if (!zkl_mount_table_open(&mount)) return true; /* nobody knows */
    while (!found && zkl_mount_table_next(&mount)) {
        const char *rest = zkl_path_below(mount.point, entry->mnt_dir);
        found = rest != NULL && rest[0] == '\0' &&
                (!is_bound_onto_itself(&mount) || is_own_source(entry));
    }
    zkl_mount_table_close(&mount);
    return found;
}

bool zkl_host_lacks_disk(const char *directory, char point[PATH_MAX])
{
    char name[PATH_MAX], whole[PATH_MAX];
    snprintf(name, sizeof name, "%s/version-2", directory);
    if (access(name, F_OK) == 0 || !zkl_path_resolve(directory, whole)) return false;
    FILE *table = setmntent("/etc/fstab", "re");
    const struct mntent *mount;
    bool lacks = false;
    if (table == NULL) return false;
    while (!lacks && (mount = getmntent(table)) != NULL) {
        snprintf(point, PATH_MAX, "%s", mount->mnt_dir);
        if (point[0] != '/' || point[1] == '\0') continue; /* swap, or the root */
        lacks = zkl_path_below(whole, point) != NULL && !is_mounted(mount);
    }
    endmntent(table);
    return lacks;
}
