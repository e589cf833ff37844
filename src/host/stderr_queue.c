/* See stderr_queue.h. */
#define _POSIX_C_SOURCE 200809L /* clock_gettime */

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
    READY_WAIT_US = 100000, /* per second, for writes that block */
    FULL_WAIT_US = 10000, /* the same if poll reports no room; enough for a reader that keeps up */
    FAST_US = 100,        /* a shorter wait is not counted */
    STEP_US = 10000,
};

struct message {
    struct message *next;
    size_t dropped; /* messages after this one */
    size_t size;
    char text[];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards `queue` */
static pthread_cond_t changed; /* the queue has a new message, or has become empty */
static clockid_t wait_clock = CLOCK_REALTIME;
static struct {
    struct message *first, *last; /* the first stays until it is written */
    size_t size;
    bool has_writer;
} queue;
static atomic_bool is_broken;   /* a write has failed with EPIPE */
static atomic_uint slow_writes; /* those that blocked, as opposed to waiting for a CPU */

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

/* Call with the mutex. Returns false after STEP_US without a change. */
static bool wait_for_change(void)
{
    struct timespec end;
    clock_gettime(wait_clock, &end);
    end.tv_nsec += STEP_US * 1000L;
    end.tv_sec += end.tv_nsec / (SECOND_US * 1000L);
    end.tv_nsec %= SECOND_US * 1000L;
    return pthread_cond_timedwait(&changed, &mutex, &end) == 0;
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
    long sleeps = zkl_thread_sleeps();
    while (size > 0) {
        ssize_t written = write(STDERR_FILENO, text, size);
        if (written > 0) {
            text += written;
            size -= (size_t)written;
        } else if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
            poll_output(-1); /* another process may have set O_NONBLOCK */
        } else {
            atomic_store(&is_broken, written < 0 && errno == EPIPE);
            break;
        }
    }
    if (sleeps < 0 || sleeps != zkl_thread_sleeps()) atomic_fetch_add(&slow_writes, 1);
}

/* Unless `lingers` is NULL, it waits briefly for more, so that a burst needs only one thread. */
static void *write_queue(void *lingers)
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
        if (queue.first == NULL) pthread_cond_broadcast(&changed);
        if (queue.first == NULL && lingers != NULL) wait_for_change();
    }
    queue.has_writer = false;
    unlock();
    return NULL;
}

/* Starts a writer if one is needed. Returns whether the queue is empty. */
static bool advance(void)
{
    lock();
    bool is_empty = queue.first == NULL;
    bool failed = !is_empty && !queue.has_writer && !zkl_start_thread(write_queue, &queue);
    bool writes_here = failed && zkl_stderr_is_ready(); /* the process limit is reached */
    if (!is_empty) queue.has_writer = !failed || writes_here;
    unlock();
    if (writes_here) write_queue(NULL);
    return is_empty;
}

/* Returns how long it has waited. A pause of the whole process counts as one step. */
static int64_t wait_until_empty(int64_t limit_us)
{
    int64_t waited_us = 0;
    while (!advance() && waited_us < limit_us) {
        int64_t start = zkl_monotonic_us();
        lock();
        if (queue.first != NULL) wait_for_change();
        unlock();
        int64_t step_us = zkl_monotonic_us() - start;
        waited_us += step_us < STEP_US ? step_us : STEP_US;
    }
    return waited_us;
}

void zkl_stderr_flush(void)
{
    static long cancelled_us;
    if (zkl_stderr_before_flush != NULL && !advance()) zkl_stderr_before_flush();
    while (cancelled_us < SECOND_US && !advance()) {
        wait_until_empty(STEP_US);
        if (zkl_stderr_is_cancelled != NULL && zkl_stderr_is_cancelled()) cancelled_us += STEP_US;
    }
}

static void init_condition(void)
{
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
#if defined(_POSIX_CLOCK_SELECTION) && _POSIX_CLOCK_SELECTION > 0 /* not on macOS */
    if (pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0) wait_clock = CLOCK_MONOTONIC;
#endif
    pthread_cond_init(&changed, &attributes);
    pthread_condattr_destroy(&attributes);
}

static void forget_in_child(void)
{
    memset(&queue, 0, sizeof queue);
    init_condition();
    unlock();
}

static void add_handlers(void)
{
    init_condition();
    pthread_atfork(lock, unlock, forget_in_child);
    atexit(zkl_stderr_flush);
}

/* Drops the oldest messages to make room, because the last ones say why a program has exited. */
static void append(const char *text, size_t size)
{
    lock();
    struct message *first = queue.first, *message = calloc(1, sizeof *message + size);
    if (message != NULL) {
        message->size = size;
        memcpy(message->text, text, size);
        *(first == NULL ? &queue.first : &queue.last->next) = message;
        queue.last = message;
        queue.size += size;
        while (first != NULL && first->next != message && queue.size - first->size > QUEUE_MAX) {
            struct message *oldest = first->next;
            first->next = oldest->next;
            first->dropped += 1 + oldest->dropped;
            queue.size -= oldest->size;
            free(oldest);
        }
    } else if (first != NULL) {
        queue.last->dropped++;
    }
    unlock();
    pthread_cond_broadcast(&changed);
}

void zkl_stderr_write(const char *text, size_t size)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    static _Thread_local int64_t second, spent_us;
    pthread_once(&once, add_handlers);
    bool is_ready = zkl_stderr_is_ready();
    if (is_ready) fflush(stderr); /* the program may have given it a buffer */
    int64_t now = zkl_monotonic_us() / SECOND_US;
    if (now != second) spent_us = 0;
    second = now;
    unsigned slow_before = atomic_load(&slow_writes);
    append(text, size);
    int64_t limit_us = (is_ready ? READY_WAIT_US : FULL_WAIT_US) - spent_us;
    int64_t waited_us = wait_until_empty(limit_us);
    bool was_slow = waited_us > FAST_US && atomic_load(&slow_writes) != slow_before;
    if (was_slow || waited_us >= limit_us) spent_us += waited_us;
    if (atomic_exchange(&is_broken, false)) raise(SIGPIPE);
}
