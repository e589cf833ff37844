/* See files.h. */
#define _GNU_SOURCE /* explicit_bzero */

#include "main/container/files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "main/config/cfg_file.h"
#include "main/server/errors.h"

char *zkl_setup_read_text(const char *name)
{
    char *text;
    size_t size;
    return zkl_cfg_file_read(name, &text, &size) == 0 ? text : NULL;
}

void zkl_setup_free_text(char *text)
{
    if (text != NULL) explicit_bzero(text, strlen(text)); /* passwords */
    free(text);
}

bool zkl_setup_write_text(const char *name, const char *text, mode_t mode)
{
    int status = zkl_cfg_file_write(name, mode, zkl_text(text));
    return status == 0 || zkl_complain("cannot write %s: %s", name, strerror(-status));
}

bool zkl_setup_exists(const char *name)
{
    struct stat about;
    return lstat(name, &about) == 0 || errno == EACCES;
}
