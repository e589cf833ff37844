/* Decides which part of a value may be printed. A password can end up in any value, so a value that
 * is not known to be valid is printed only as far as it has a form that passwords do not have. */
#ifndef ZKLUA_MAIN_CONFIG_CFG_REDACT_H
#define ZKLUA_MAIN_CONFIG_CFG_REDACT_H

#include <stdbool.h>
#include <stddef.h>

#include "host/password_text.h"

#define ZKL_CFG_HIDDEN ZKL_HIDDEN

/* Whether the value includes a password setting, as after a lost line break, or credentials. */
bool zkl_cfg_includes_password(const char *value);
#define ZKL_CFG_INCLUDES_PASSWORD                                                                  \
    "includes a password setting or credentials, and is not shown: check for a missing line "      \
    "break or a backslash at the end of the line, and keep credentials in a file"

/* How many bytes at the start of `value` may be printed: numbers, short words, paths, class names,
 * addresses, placeholders, comments, and ZooKeeper's keywords, also if they are misspelled. */
size_t zkl_cfg_plain_size(const char *value);

/* For the value of a passwordPath key: whether it names no file and does not look like a path. */
bool zkl_cfg_is_misplaced_password(const char *path);

/* Replaces the rest of `value` with ZKL_CFG_HIDDEN where `message` quotes it. `format` is the literal
 * from which the message was made. Returns whether it replaced anything. */
bool zkl_cfg_redact(char *message, const char *format, const char *value);

#endif
