/* Lines for whoever runs the server, on standard error: time, level, text.
 *
 * A line is written at once or dropped: a terminal that was stopped, or a pipe that nobody
 * empties, must not stop the server. What was dropped is counted, and told when there is room
 * again. Chatter (a session here, a session there) is limited in its rate as well; warnings and
 * errors are not. May be called from any thread. */
#ifndef ZKLUA_UV_LOG_H
#define ZKLUA_UV_LOG_H

#include <stddef.h>

enum zkl_log_level {
    ZKL_LOG_CHATTER, /* about one client: at most ZKL_LOG_CHATTER_PER_S of them in a second */
    ZKL_LOG_INFO,
    ZKL_LOG_WARNING,
    ZKL_LOG_ERROR
};
#define ZKL_LOG_CHATTER_PER_S 100
#define ZKL_LOG_LINE_MAX 2048 /* the rest of a longer text is cut */

/* Standard error is a file that is appended to: from now on it is emptied before a line when it has
 * `size` bytes or more. */
void zkl_log_limit(size_t size);

/* From now on, if standard error is a regular file, a thread writes it (log_writer.h), so that a hung
 * disk stops no caller. The process must not fork afterwards, and calls zkl_log_drain before it exits. */
void zkl_log_start_writer(void);
void zkl_log_drain(void);

__attribute__((format(printf, 2, 3)))
void zkl_log(enum zkl_log_level level, const char *format, ...);

/* What the store reports: each line of it is one here, the first behind `what`. */
void zkl_log_report(enum zkl_log_level level, const char *what, const char *text);

#endif
