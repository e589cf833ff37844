/* See mount_table.h. */
#define _DEFAULT_SOURCE /* getline, realpath, strsep */

#include "uv/disk/mount_table.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Splits off the next field. The kernel writes white space and backslashes as octal escapes. */
static const char *next_field(char **rest)
{
    char *field = strsep(rest, " "), *to = field;
    if (field == NULL) return "";
    for (const char *from = field; (*to = *from++) != '\0'; to++) {
        if (*to != '\\' || strspn(from, "01234567") < 3) continue;
        *to = (char)((from[0] - '0') << 6 | (from[1] - '0') << 3 | (from[2] - '0'));
        from += 3;
    }
    return field;
}

bool zkl_mount_table_open(struct zkl_mount_table *table)
{
    *table = (struct zkl_mount_table) { .file = fopen("/proc/self/mountinfo", "re") };
    return table->file != NULL;
}

bool zkl_mount_table_next(struct zkl_mount_table *table)
{
    if (getline(&table->line, &table->capacity, table->file) <= 0) return false;
    table->is_tmpfs = strstr(table->line, " - tmpfs ") != NULL;
    char *rest = table->line;
    next_field(&rest);
    next_field(&rest); /* the ids of the mount and its parent */
    table->device = next_field(&rest);
    table->root = next_field(&rest);
    table->point = next_field(&rest);
    return true;
}

void zkl_mount_table_close(struct zkl_mount_table *table)
{
    free(table->line);
    fclose(table->file);
}

const char *zkl_path_below(const char *path, const char *directory)
{
    size_t size = strlen(directory);
    while (size > 0 && directory[size - 1] == '/') size--;
    if (strncmp(path, directory, size) != 0) return NULL;
    return path[size] == '/' || path[size] == '\0' ? path + size : NULL;
}

bool zkl_path_resolve(const char *path, char whole[PATH_MAX])
{
    char part[PATH_MAX];
    size_t size = strlen(path);
    if (size >= sizeof part) return false;
    memcpy(part, path, size + 1);
    while (realpath(size > 0 ? part : path[0] == '/' ? "/" : ".", whole) == NULL) {
        if (errno != ENOENT || size == 0) return false;
        do size--;
        while (size > 0 && part[size] != '/');
        part[size] = '\0';
    }
    const char *rest = path + size + strspn(path + size, "/");
    size_t used = strlen(whole);
    if (used == 1) used = 0; /* "/" */
    return snprintf(whole + used, PATH_MAX - used, "/%s", rest) < (int)(PATH_MAX - used);
}
