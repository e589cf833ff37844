/* Reads and replaces configuration files. Functions return 0 or -errno. */
#ifndef ZKLUA_MAIN_CONFIG_CFG_FILE_H
#define ZKLUA_MAIN_CONFIG_CFG_FILE_H

#include <stddef.h>
#include <sys/types.h>

#include "zklua/base.h"

/* Reads up to ZKL_ZOO_CFG_SIZE_MAX bytes, as zkl_input_file_read does. */
int zkl_cfg_file_read(const char *name, char **text, size_t *size);

/* Creates or replaces the file with the absolute path `name`, atomically and durably, with the
 * owner, group, mode and ACL of the file `model`. If those cannot be kept, nothing changes. */
int zkl_cfg_file_replace(const char *name, const char *model, struct zkl_slice text);

/* The same for a file without a model. It gets `mode` less the umask, and root gives it to the owner
 * of its directory, which is created if it is missing. `name` may be relative, but has a slash. */
int zkl_cfg_file_write(const char *name, mode_t mode, struct zkl_slice text);

/* Removes the file durably. A missing file is no error. */
int zkl_cfg_file_remove(const char *name);

#endif
