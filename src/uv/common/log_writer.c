/* See log_writer.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/common/log_writer.h"

#include <pthread.h>
#include <string.h>

#include "uv/common/worker.h"
#include "zklua/base.h"

static struct {
    void (*write)(const char *lines, size_t size);
    uv_mutex_t mutex;
    uv_cond_t changed;
    size_t size; /* of the queue, including the lines that are being written */
    char queue[ZKL_LOG_QUEUE_SIZE];
} writer;

static void keep_writing(void *argument)
{
    (void)argument;
    uv_mutex_lock(&writer.mutex);
    while (true) {
        while (writer.size == 0) uv_cond_wait(&writer.changed, &writer.mutex);
        size_t size = writer.size;
        uv_mutex_unlock(&writer.mutex);
        writer.write(writer.queue, size);
        uv_mutex_lock(&writer.mutex);
        writer.size -= size;
        memmove(writer.queue, writer.queue + size, writer.size);
        uv_cond_broadcast(&writer.changed);
    }
}

bool zkl_log_writer_start(void (*write)(const char *lines, size_t size))
{
    uv_thread_t thread;
    sigset_t before;
    writer.write = write;
    if (uv_mutex_init(&writer.mutex) != 0 || uv_cond_init(&writer.changed) != 0) return false;
    zkl_worker_block_signals(&before);
    bool started = uv_thread_create(&thread, keep_writing, NULL) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (started) pthread_detach(thread);
    return started;
}

bool zkl_log_writer_has_room(size_t size)
{
    uv_mutex_lock(&writer.mutex);
    bool has_room = size <= sizeof writer.queue - writer.size;
    uv_mutex_unlock(&writer.mutex);
    return has_room;
}

void zkl_log_writer_put(const char *line, size_t size, bool waits)
{
    static bool is_behind; /* a wait has timed out, and the queue has not been empty since */
    uv_mutex_lock(&writer.mutex);
    ZKL_ASSERT(size <= sizeof writer.queue - writer.size);
    if (writer.size == 0) is_behind = false;
    memcpy(writer.queue + writer.size, line, size);
    writer.size += size;
    uv_cond_broadcast(&writer.changed);
    uv_mutex_unlock(&writer.mutex);
    if (waits && !is_behind) is_behind = !zkl_log_writer_drain(ZKL_LOG_WAIT_MS);
}

bool zkl_log_writer_drain(int wait_ms)
{
    uint64_t now = uv_hrtime(), end = now + (uint64_t)wait_ms * 1000000;
    uv_mutex_lock(&writer.mutex);
    for (; writer.size > 0 && now < end; now = uv_hrtime()) {
        uv_cond_timedwait(&writer.changed, &writer.mutex, end - now);
    }
    bool is_empty = writer.size == 0;
    uv_mutex_unlock(&writer.mutex);
    return is_empty;
}
