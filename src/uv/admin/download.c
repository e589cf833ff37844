/* See download.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/admin/download.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/file.h"
#include "uv/common/background.h"
#include "uv/common/log.h"

struct zkl_download {
    uv_loop_t *loop;
    char name[64];
    int file; /* -1: closed */
    int64_t offset, size;
    struct zkl_background *reading; /* NULL: no read is running */
    zkl_chunk_fn *done;
    void *user;
    int64_t count; /* the result of the read: bytes, or -errno */
    uint8_t chunk[ZKL_DOWNLOAD_CHUNK];
};

static void close_file(void *argument)
{
    struct zkl_download *download = argument;
    if (download->file >= 0) close(download->file);
    download->file = -1;
}

static void destroy(void *argument)
{
    close_file(argument);
    free(argument);
}

static void read_chunk(void *argument)
{
    struct zkl_download *download = argument;
    int64_t left = zkl_download_left(download);
    size_t size = left < ZKL_DOWNLOAD_CHUNK ? (size_t)left : ZKL_DOWNLOAD_CHUNK;
    download->count = zkl_posix_files.read(NULL, download->file, download->chunk, size,
                                           download->offset);
}

static void on_chunk(void *argument)
{
    struct zkl_download *download = argument;
    struct zkl_slice chunk = { download->chunk, download->count > 0 ? (size_t)download->count : 0 };
    download->reading = NULL;
    download->offset += (int64_t)chunk.size;
    if (chunk.size == 0) {
        zkl_log(ZKL_LOG_WARNING,
                "cannot read %s at offset %lld: %s; its HTTP download is aborted; check the disk",
                download->name, (long long)download->offset,
                download->count < 0 ? strerror((int)-download->count) : "the file was truncated");
    }
    download->done(download->user, chunk);
}

struct zkl_download *zkl_download_new(uv_loop_t *loop, int file, int64_t size, const char *name)
{
    struct zkl_download *download = calloc(1, sizeof *download);
    if (download == NULL) {
        close(file);
        return NULL;
    }
    download->loop = loop;
    download->file = file;
    download->size = size;
    snprintf(download->name, sizeof download->name, "%s", name);
    return download;
}

/* Closing a file that was purged frees its blocks, which can take long. */
void zkl_download_free(struct zkl_download *download)
{
    static const struct zkl_background_job CLOSE = { close_file, destroy, destroy };
    struct zkl_background *job = download->reading;
    if (job == NULL) job = zkl_background_begin(download->loop, &CLOSE, download);
    if (job != NULL)
        zkl_background_abandon(job);
    else
        destroy(download);
}

int64_t zkl_download_left(const struct zkl_download *download)
{
    return download->size - download->offset;
}

bool zkl_download_read(struct zkl_download *download, zkl_chunk_fn *done, void *user)
{
    static const struct zkl_background_job READ = { read_chunk, on_chunk, destroy };
    download->done = done;
    download->user = user;
    download->reading = zkl_background_begin(download->loop, &READ, download);
    return download->reading != NULL;
}
