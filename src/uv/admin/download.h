/* Reads the file of an HTTP response chunk by chunk. No call waits for the disk. */
#ifndef ZKLUA_UV_DOWNLOAD_H
#define ZKLUA_UV_DOWNLOAD_H

#include <uv.h>

#include "zklua/base.h"

#define ZKL_DOWNLOAD_CHUNK (256 * 1024)

struct zkl_download;

/* `chunk` is valid until the next read. It is empty after an error, which has been logged. */
typedef void zkl_chunk_fn(void *user, struct zkl_slice chunk);

/* Takes over `file`, also if it returns NULL: out of memory. `name` is for the log. */
struct zkl_download *zkl_download_new(uv_loop_t *loop, int file, int64_t size, const char *name);
/* Cancels a running read, and closes the file. */
void zkl_download_free(struct zkl_download *download);

/* The bytes that have not been read yet. */
int64_t zkl_download_left(const struct zkl_download *download);
/* Reads the next chunk, and calls `done` from the loop. false: no thread could be started. */
bool zkl_download_read(struct zkl_download *download, zkl_chunk_fn *done, void *user);

#endif
