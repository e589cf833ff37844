/* Files with secrets: one that every user of this host can read is refused. */
#ifndef ZKLUA_HOST_SECRET_H
#define ZKLUA_HOST_SECRET_H

#include <stdbool.h>
#include <stddef.h>

/* Whether the file is refused. If so, `message` says how to make it private and still readable by
 * this process. The file is not opened. */
bool zkl_secret_is_public(const char *path, char *message, size_t size);

/* Writes "PATH: REASON" for a file that cannot be read, and for EACCES who owns it. */
void zkl_secret_explain_failure(const char *path, int status, char *message, size_t size);

#endif
