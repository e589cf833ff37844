/* A thread that writes the server log when that is a regular file, whose disk may hang.
 *
 * With `waits`, the caller waits up to ZKL_LOG_WAIT_MS for its line to reach the file. Lines that
 * the disk does not take are queued, up to a limit. There is one writer per process. */
#ifndef ZKLUA_UV_LOG_WRITER_H
#define ZKLUA_UV_LOG_WRITER_H

#include <stdbool.h>
#include <stddef.h>

#define ZKL_LOG_QUEUE_SIZE (64 * 1024)
#define ZKL_LOG_WAIT_MS 50

/* `write` runs on the thread. Called at most once. false: there is no thread. */
bool zkl_log_writer_start(void (*write)(const char *lines, size_t size));
/* The caller makes sure that only one thread at a time calls these two. */
bool zkl_log_writer_has_room(size_t size);
void zkl_log_writer_put(const char *line, size_t size, bool waits);
/* Waits until the queue is written, but for at most `wait_ms`. Returns whether it is. */
bool zkl_log_writer_drain(int wait_ms);

#endif
