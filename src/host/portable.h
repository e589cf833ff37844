/* Everything that the Lua module needs beyond POSIX. Each function has a Linux implementation and a
 * POSIX fallback for macOS and BSD. Defining ZKLUA_PORTABLE selects the fallbacks on Linux too. */
#ifndef ZKLUA_HOST_PORTABLE_H
#define ZKLUA_HOST_PORTABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Microseconds on a monotonic clock. On Linux it includes time in suspend; POSIX leaves that open. */
int64_t zkl_monotonic_us(void);

/* Cryptographically secure. Returns false and sets errno on failure. */
bool zkl_secure_random(void *bytes, size_t size);

/* Zeroes memory in a way that the compiler cannot optimize away. */
void zkl_wipe(void *bytes, size_t size);

/* Whether the file is on a tmpfs that is mounted read-only. The fallback returns false. */
bool zkl_is_on_read_only_tmpfs(const char *path);

/* Gives `file` the ACL of `path`, or none if that has none. Returns false and sets errno on failure.
 * The fallback always fails. */
bool zkl_copy_acl(const char *path, int file);

enum { ZKL_XATTR_NAME_SIZE = 256 };

/* Gives `file`, which will replace `path`, the extended attributes of that, such as its SELinux label. It
 * leaves out the ACL, and those that are valid only for the old content. `lost` receives the name of one
 * that could not be copied, "list" if their names cannot be read, or "". The fallback copies nothing. */
void zkl_copy_xattrs(const char *path, int file, char lost[ZKL_XATTR_NAME_SIZE]);

/* Allocates `growth` bytes after the `size` bytes of a file. Returns 0 or an errno value. */
int zkl_extend_file(int file, int64_t size, int64_t growth);

/* Starts a detached thread with at least 1 MiB of stack. The thread blocks all signals, so that they
 * reach the host's own threads. */
bool zkl_start_thread(void *(*run)(void *), void *argument);

/* How often the calling thread has blocked, not counting preemption. The fallback returns -1. */
long zkl_thread_sleeps(void);

enum zkl_library {
    ZKL_LIBRARY_OPENSSL3,
    ZKL_LIBRARY_OPENSSL4,
    ZKL_LIBRARY_GSASL,
    ZKL_LIBRARY_GSSAPI
};

/* Returns a handle for dlsym, or NULL if the library cannot be loaded. */
void *zkl_open_library(enum zkl_library library);
/* Returns why that or dlsym has just failed in this thread. */
const char *zkl_library_error(void);

/* Whether OpenSSL, opened by zkl_open_library, would call into a different OpenSSL that the host
 * program has loaded. */
bool zkl_openssl_is_shadowed(void *library);

#endif
