/* See stderr_queue.h. */
#define _POSIX_C_SOURCE 200809L /* nanosleep */

#include "host/stderr_queue.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "host/portable.h"

enum {
    QUEUE_MAX = 1024 * 1024,
    SECOND_US = 1000000,
    READY_WAIT_US = 100000, /* for one message; a busy machine may be slow to run the thread */
    FULL_WAIT_US = 10000,   /* per second; a reader that keeps up makes room in that time */
    FLUSH_STEP_US = 10000,
};

struct message {
    struct message *next;
    size_t dropped; /* messages after this one */
    size_t size;
    char text[];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards `queue` */
static struct {
    struct message *first, *last; /* the first stays until it is written */
    size_t size;
    bool has_writer;
} queue;
static atomic_bool is_broken; /* a write has failed with EPIPE */

bool (*zkl_stderr_is_cancelled)(void);
void (*zkl_stderr_before_flush)(void);

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

static bool poll_output(int timeout_ms)
{
    struct pollfd output = { .fd = STDERR_FILENO, .events = POLLOUT };
    return poll(&output, 1, timeout_ms) == 1;
}

bool zkl_stderr_is_ready(void)
{
    return poll_output(0);
}

static void write_all(const char *text, size_t size)
{
    while (size > 0) {
        ssize_t written = write(STDERR_FILENO, text, size);
        if (written > 0) {
            text += written;
            size -= (size_t)written;
        } else if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
            poll_output(-1); /* another process may have set O_NONBLOCK */
        } else {
            atomic_store(&is_broken, written < 0 && errno == EPIPE);
            return;
        }
    }
}

static void *write_queue(void *unused)
{
    lock();
    while (queue.first != NULL) {
        struct message *message = queue.first;
        unlock();
        write_all(message->text, message->size);
        lock();
        while (message->dropped > 0) {
            char line[100];
            int size = snprintf(line, sizeof line,
                                "zklua: standard error was blocked; messages dropped: %zu\n",
                                message->dropped);
            message->dropped = 0;
            unlock();
            write_all(line, (size_t)size);
            lock();
        }
        queue.first = message->next;
        queue.size -= message->size;
        free(message);
    }
    queue.has_writer = false;
    unlock();
    return unused;
}

/* Starts a writer if one is needed. Returns whether the queue is empty. */
static bool advance(void)
{
    lock();
    bool is_empty = queue.first == NULL;
    bool failed = !is_empty && !queue.has_writer && !zkl_start_thread(write_queue, NULL);
    bool writes_here = failed && zkl_stderr_is_ready(); /* the process limit is reached */
    queue.has_writer = !is_empty && (!failed || writes_here);
    unlock();
    if (writes_here) write_queue(NULL);
    return is_empty;
}

/* Returns how long it has slept. It reads no clock, so that a pause of the whole process does not
 * end the wait. */
static long wait_until_empty(long limit_us)
{
    long slept_us = 0;
    while (!advance() && slept_us < limit_us) {
        struct timespec step = { .tv_nsec = (20 + slept_us / 2) * 1000 };
        slept_us += step.tv_nsec / 1000;
        nanosleep(&step, NULL);
    }
    return slept_us;
}

void zkl_stderr_flush(void)
{
    static long cancelled_us;
    if (zkl_stderr_before_flush != NULL && !advance()) zkl_stderr_before_flush();
    while (cancelled_us < SECOND_US && !advance()) {
        nanosleep(&(struct timespec) { .tv_nsec = FLUSH_STEP_US * 1000L }, NULL);
        if (zkl_stderr_is_cancelled != NULL && zkl_stderr_is_cancelled()) {
            cancelled_us += FLUSH_STEP_US;
        }
    }
}

static void forget_in_child(void)
{
    memset(&queue, 0, sizeof queue);
    unlock();
}

static void add_handlers(void)
{
    pthread_atfork(lock, unlock, forget_in_child);
    atexit(zkl_stderr_flush);
}

/* Returns whether the queue was empty. Then it takes a message of any size. */
static bool append(const char *text, size_t size)
{
    lock();
    bool was_empty = queue.first == NULL;
    bool fits = was_empty || queue.size + size <= QUEUE_MAX;
    struct message *message = fits ? calloc(1, sizeof *message + size) : NULL;
    if (message != NULL) {
        message->size = size;
        memcpy(message->text, text, size);
        *(was_empty ? &queue.first : &queue.last->next) = message;
        queue.last = message;
        queue.size += size;
    } else if (!was_empty) {
        queue.last->dropped++;
    }
    unlock();
    return was_empty;
}

void zkl_stderr_write(const char *text, size_t size)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    static _Thread_local int64_t second, waited_us; /* while standard error was full */
    pthread_once(&once, add_handlers);
    bool is_ready = zkl_stderr_is_ready();
    if (is_ready) fflush(stderr); /* the program may have given it a buffer */
    if (!append(text, size)) {
        advance();
    } else if (is_ready) {
        wait_until_empty(READY_WAIT_US);
    } else {
        int64_t now = zkl_monotonic_us() / SECOND_US;
        if (now != second) waited_us = 0;
        second = now;
        waited_us += wait_until_empty((long)(FULL_WAIT_US - waited_us));
    }
    if (atomic_exchange(&is_broken, false)) raise(SIGPIPE);
}
