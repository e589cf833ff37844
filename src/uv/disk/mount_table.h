/* Reads the mounts that this process sees, from /proc/self/mountinfo. */
#ifndef ZKLUA_UV_DISK_MOUNT_TABLE_H
#define ZKLUA_UV_DISK_MOUNT_TABLE_H

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>

struct zkl_mount_table {
    FILE *file;
    char *line;
    size_t capacity;
    /* The current mount. These point into `line`. */
    const char *device; /* "MAJOR:MINOR" */
    const char *root;   /* the directory of the file system that is mounted */
    const char *point;
    bool is_tmpfs;
};

/* Returns false if /proc is unreadable. Otherwise the caller must close the table. */
bool zkl_mount_table_open(struct zkl_mount_table *table);
/* Returns false after the last mount. */
bool zkl_mount_table_next(struct zkl_mount_table *table);
void zkl_mount_table_close(struct zkl_mount_table *table);

/* Returns the rest of `path` after `directory`: "" or "/NAME...". NULL if the path is elsewhere. */
const char *zkl_path_below(const char *path, const char *directory);

/* As realpath, but the last components of `path` need not exist. */
bool zkl_path_resolve(const char *path, char whole[PATH_MAX]);

#endif
