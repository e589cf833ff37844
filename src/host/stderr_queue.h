/* Writes zklua's own messages to standard error without blocking the caller.
 *
 * No write to a shared descriptor is certain to return: another process can fill a pipe after poll
 * has reported room, and O_NONBLOCK would change the descriptor for all of them. So a thread does
 * every write, and exits soon after the last. The caller waits for it, which keeps messages in
 * order with the program's own output, but for at most 0.1 s per second if writes block. A forked
 * child starts with an empty queue. */
#ifndef ZKLUA_HOST_STDERR_QUEUE_H
#define ZKLUA_HOST_STDERR_QUEUE_H

#include <stdbool.h>
#include <stddef.h>

/* Writes or queues whole lines. Beyond 1 MiB in the queue the oldest are dropped, and a line in
 * their place has their count. Raises SIGPIPE if there is no reader, as write does. */
void zkl_stderr_write(const char *text, size_t size);

/* Whether poll expects a short write to return at once, with or without an error. */
bool zkl_stderr_is_ready(void);

/* Waits until the queue is empty. exit() calls it; call it before any other kind of exit. */
void zkl_stderr_flush(void);

/* Optional. Once it returns true, as after SIGTERM, flushing waits for one more second in all. */
extern bool (*zkl_stderr_is_cancelled)(void);

/* Optional. Called before a flush has to wait, to give up what the exit would release. */
extern void (*zkl_stderr_before_flush)(void);

#endif
