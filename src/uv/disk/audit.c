#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/disk/audit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "uv/common/log.h"
#include "uv/common/resource_error.h"
#include "uv/common/worker.h"
#include "uv/disk/audit_file.h"
#include "uv/disk/job_timer.h"

enum { TOLD_EVERY_MS = 60000, NOTE_MAX = 512 };

struct zkl_auditor {
    struct zkl_worker worker;
    struct zkl_job_timer timer;
    uv_async_t done;
    const char *user;
    int64_t tell_ms; /* that lines are lost, not before */
    /* The thread's while it works. */
    struct zkl_audit_file file;
    uint8_t *lines;
    size_t size, capacity;
    int64_t wall_ms;
};

static struct zkl_slice note(const struct zkl_auditor *auditor, char text[NOTE_MAX],
                             const char *operation, const char *result)
{
    int size = snprintf(text, NOTE_MAX, "%lld user=%.128s\toperation=%s\tresult=%s\n",
                        (long long)auditor->wall_ms, auditor->user, operation, result);
    return (struct zkl_slice) { (const uint8_t *)text, (size_t)size };
}

/* --- on the thread ---------------------------------------------------------------- */

/* First what is not there, if it can be said again. */
static void write_lines(void *argument)
{
    struct zkl_auditor *auditor = argument;
    struct zkl_audit_file *file = &auditor->file;
    uint64_t lost = file->lost;
    if (lost > 0) {
        char text[NOTE_MAX], what[64];
        snprintf(what, sizeof what, "auditLinesLost\tcount=%llu", (unsigned long long)lost);
        file->lost = 0;
        zkl_audit_file_write(file, note(auditor, text, what, "failure"));
        if (file->lost > 0) file->lost = lost;
    }
    zkl_audit_file_write(file, (struct zkl_slice) { auditor->lines, auditor->size });
}

/* --- on the loop's ------------------------------------------------------------------ */

static void tell(struct zkl_auditor *auditor, struct zkl_clock clock)
{
    const struct zkl_audit_file *file = &auditor->file;
    if (file->lost == 0 || clock.now_ms < auditor->tell_ms) return;
    auditor->tell_ms = clock.now_ms + TOLD_EVERY_MS;
    zkl_log(ZKL_LOG_WARNING, "dropped %llu lines of the audit log %s: %s",
            (unsigned long long)file->lost, file->name,
            file->failure != 0
                ? strerror(file->failure)
                : "they did not fit into the queue; check whether that disk is slow");
}

/* Whether there is anything to write, which is the thread's from now on. */
static bool take(struct zkl_auditor *auditor, struct zkl_server *server, struct zkl_clock clock)
{
    uint64_t lost;
    struct zkl_slice lines = zkl_server_audit(server, &lost);
    if (lines.size == 0 && lost == 0) return false;
    if (lines.size > auditor->capacity) {
        uint8_t *grown = realloc(auditor->lines, lines.size);
        if (grown == NULL) return false; /* another time */
        auditor->lines = grown;
        auditor->capacity = lines.size;
    }
    if (lines.size > 0) memcpy(auditor->lines, lines.base, lines.size);
    auditor->size = lines.size;
    auditor->wall_ms = clock.wall_ms;
    auditor->file.lost += lost;
    zkl_server_audited(server);
    return true;
}

void zkl_auditor_pump(struct zkl_auditor *auditor, struct zkl_server *server, struct zkl_clock clock)
{
    if (zkl_worker_take(&auditor->worker)) zkl_job_timer_end(&auditor->timer, clock.now_ms);
    zkl_job_timer_check(&auditor->timer, clock.now_ms);
    if (!zkl_worker_free(&auditor->worker)) return;
    tell(auditor, clock);
    if (!take(auditor, server, clock)) return;
    zkl_job_timer_begin(&auditor->timer, ZKL_TIMED_AUDIT, clock.now_ms);
    zkl_worker_ask(&auditor->worker, write_lines, auditor);
}

int64_t zkl_auditor_deadline(const struct zkl_auditor *auditor)
{
    return zkl_job_timer_deadline(&auditor->timer);
}

bool zkl_auditor_idle(struct zkl_auditor *auditor)
{
    if (zkl_worker_take(&auditor->worker)) auditor->timer.job = ZKL_TIMED_NONE;
    return zkl_worker_free(&auditor->worker);
}

void zkl_auditor_note(struct zkl_auditor *auditor, struct zkl_clock clock, const char *operation,
                      const char *result)
{
    char text[NOTE_MAX];
    auditor->wall_ms = clock.wall_ms;
    zkl_audit_file_write(&auditor->file, note(auditor, text, operation, result));
}

/* --- life --------------------------------------------------------------------------- */

static void on_done(uv_async_t *handle)
{
    (void)handle; /* the loop turns, and its end pumps */
}

static void on_closed(uv_handle_t *handle)
{
    struct zkl_auditor *auditor = handle->data;
    free(auditor->lines);
    free(auditor);
}

static struct zkl_auditor *cannot_start(int status)
{
    zkl_log(ZKL_LOG_ERROR, "cannot start the audit log's thread: %s", zkl_resource_error(status));
    return NULL;
}

struct zkl_auditor *zkl_auditor_new(uv_loop_t *loop, const char *file, int64_t bytes_max,
                                    const char *user, int64_t slow_ms)
{
    struct zkl_auditor *auditor = calloc(1, sizeof *auditor);
    if (auditor == NULL) return cannot_start(UV_ENOMEM);
    auditor->user = user;
    auditor->timer.slow_ms = slow_ms;
    auditor->done.data = auditor;
    if (!zkl_audit_file_open(&auditor->file, file, bytes_max)) {
        zkl_log(ZKL_LOG_ERROR, "cannot write the audit log %s: %s", file,
                errno == EMFILE || errno == ENFILE ? zkl_resource_error(-errno) : strerror(errno));
        free(auditor);
        return NULL;
    }
    int status = uv_async_init(loop, &auditor->done, on_done);
    if (status != 0) {
        zkl_audit_file_close(&auditor->file);
        free(auditor);
        return cannot_start(status);
    }
    status = zkl_worker_start(&auditor->worker, &auditor->done);
    if (status == 0) return auditor;
    zkl_audit_file_close(&auditor->file);
    uv_close((uv_handle_t *)&auditor->done, on_closed);
    return cannot_start(status);
}

void zkl_auditor_end(struct zkl_auditor *auditor, struct zkl_server *server, struct zkl_clock clock)
{
    zkl_worker_stop(&auditor->worker);
    if (server != NULL && take(auditor, server, clock)) write_lines(auditor);
    zkl_auditor_note(auditor, clock, "serverStop", "invoked");
    zkl_audit_file_close(&auditor->file);
    uv_close((uv_handle_t *)&auditor->done, on_closed);
}
