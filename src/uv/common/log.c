#define _POSIX_C_SOURCE 200809L /* clock_gettime, gmtime_r, poll, ftruncate */

#include "uv/common/log.h"

#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "uv/common/log_writer.h"

enum {
    LINE_SIZE = ZKL_LOG_LINE_MAX + 64, /* with time and level */
    DRAIN_MS = 2000
};

/* One standard error per process, hence one of these. */
static struct {
    uv_mutex_t mutex;
    unsigned long long dropped;
    time_t chatter_second;
    int chatter_count;
    bool has_writer;
    atomic_size_t size_max; /* of the file that it is, 0: none */
} state;

static void init_state(void)
{
    uv_mutex_init(&state.mutex);
}

static void lock_state(void)
{
    static uv_once_t once = UV_ONCE_INIT;
    uv_once(&once, init_state);
    uv_mutex_lock(&state.mutex);
}

void zkl_log_limit(size_t size)
{
    state.size_max = size;
}

/* Whether a write of a line would not wait: a pipe that polls writable takes PIPE_BUF bytes. */
static bool has_room(void)
{
    if (state.has_writer)
        return zkl_log_writer_has_room(2 * LINE_SIZE); /* and the count of drops */
    struct pollfd output = { .fd = STDERR_FILENO, .events = POLLOUT };
    return poll(&output, 1, 0) == 1 && (output.revents & POLLOUT) != 0;
}

static bool too_much_chatter(time_t second)
{
    if (second != state.chatter_second) {
        state.chatter_second = second;
        state.chatter_count = 0;
    }
    return ++state.chatter_count > ZKL_LOG_CHATTER_PER_S;
}

static size_t format_line(char line[LINE_SIZE], const struct timespec *time,
                          enum zkl_log_level level, const char *text)
{
    static const char *const names[] = { "info ", "info ", "warn ", "error" };
    struct tm date;
    gmtime_r(&time->tv_sec, &date);
    size_t size = strftime(line, LINE_SIZE, "%Y-%m-%dT%H:%M:%S", &date);
    int more = snprintf(line + size, LINE_SIZE - size, ".%03ldZ %s %s\n", time->tv_nsec / 1000000,
                        names[level], text);
    return size + (size_t)more;
}

static void write_out(const char *lines, size_t size)
{
    ssize_t written = write(STDERR_FILENO, lines, size);
    (void)written; /* there is nobody else to tell */
}

static void keep_limit(void)
{
    struct stat file;
    struct timespec now;
    char line[LINE_SIZE];
    if (state.size_max == 0 || fstat(STDERR_FILENO, &file) != 0) return;
    if (file.st_size < (off_t)state.size_max || ftruncate(STDERR_FILENO, 0) != 0) return;
    clock_gettime(CLOCK_REALTIME, &now);
    write_out(line, format_line(line, &now, ZKL_LOG_INFO,
                                "server log truncated: it reached its size limit"));
}

static void write_lines(const char *lines, size_t size)
{
    keep_limit();
    write_out(lines, size);
}

static void put(const struct timespec *time, enum zkl_log_level level, const char *text)
{
    char line[LINE_SIZE];
    size_t size = format_line(line, time, level, text);
    if (state.has_writer) {
        zkl_log_writer_put(line, size, level != ZKL_LOG_CHATTER);
    } else {
        write_lines(line, size);
    }
}

void zkl_log_start_writer(void)
{
    struct stat file;
    lock_state();
    if (!state.has_writer && fstat(STDERR_FILENO, &file) == 0 && S_ISREG(file.st_mode)) {
        state.has_writer = zkl_log_writer_start(write_lines);
    }
    uv_mutex_unlock(&state.mutex);
}

void zkl_log_drain(void)
{
    lock_state();
    if (state.has_writer) zkl_log_writer_drain(DRAIN_MS);
    uv_mutex_unlock(&state.mutex);
}

void zkl_log(enum zkl_log_level level, const char *format, ...)
{
    char text[ZKL_LOG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    /* Texts may hold what a peer or a file chose: one line stays one line, and no terminal obeys it. */
    for (unsigned char *c = (unsigned char *)text; *c != '\0'; c++) {
        bool is_latin = c[0] == 0xc2 && c[1] >= 0x80 && c[1] < 0xa0; /* U+0080 to U+009F */
        if (is_latin) *c++ = '?';
        if (is_latin || *c < ' ' || *c == 0x7f) *c = '?';
    }

    lock_state();
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (!has_room() || (level == ZKL_LOG_CHATTER && too_much_chatter(now.tv_sec))) {
        state.dropped++;
    } else {
        if (state.dropped > 0) {
            char gap[64];
            snprintf(gap, sizeof gap, "%llu log lines were dropped here", state.dropped);
            put(&now, ZKL_LOG_INFO, gap);
            state.dropped = 0;
        }
        put(&now, level, text);
    }
    uv_mutex_unlock(&state.mutex);
}

void zkl_log_report(enum zkl_log_level level, const char *what, const char *text)
{
    const char *line = text;
    do {
        size_t size = strcspn(line, "\n");
        zkl_log(level, "%s%.*s", line == text ? what : "", (int)size, line);
        line += size + (line[size] == '\n');
    } while (*line != '\0');
}
