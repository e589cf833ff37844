/* See input_file.h. */
#define _POSIX_C_SOURCE 200809L

#include "input_file.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/remedies.h"
#include "pipe_wait.h"
#include "portable.h"

enum { FIRST_CAPACITY = 16 * 1024 };

struct content {
    char *text;
    size_t size;
};

/* The last content of a pipe. The name is part of the key because inode numbers are reused. */
struct known_pipe {
    char *name; /* NULL: the entry is free */
    dev_t device;
    ino_t inode;
    struct content content;
    bool is_busy; /* a thread is reading it; a second reader would get part of the bytes */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct known_pipe pipes[ZKL_INPUT_PIPES_MAX];
static size_t oldest;

void zkl_input_file_free(char *text, size_t size)
{
    if (text != NULL) zkl_wipe(text, size);
    free(text);
}

const char *zkl_input_file_error(int status)
{
    if (status == -EMFILE) return "Too many open files; " ZKL_EMFILE_REMEDY;
    if (status == -EINTR) return "a signal ended the wait for its content";
    return status == -ETIMEDOUT ? "timed out waiting for its content" : strerror(-status);
}

/* Replaces `to` with a copy of `from`, which may be the same. realloc would leave secrets behind. */
static int copy(struct content *to, struct content from, size_t capacity)
{
    char *text = malloc(capacity + 1);
    if (text == NULL) return -ENOMEM;
    if (from.size > 0) memcpy(text, from.text, from.size);
    text[from.size] = '\0';
    zkl_input_file_free(to->text, to->size);
    to->text = text;
    to->size = from.size;
    return 0;
}

/* `awaits_writer`: read(2) also returns 0 for a pipe that has had no writer yet, but poll(2) waits. */
static int read_to_end(int file, struct zkl_pipe_wait *wait, bool awaits_writer, size_t size_max,
                       struct content *content)
{
    for (size_t capacity = 0; content->size <= size_max;) {
        if (content->size == capacity) {
            capacity = capacity == 0 ? FIRST_CAPACITY : 2 * capacity;
            if (capacity > size_max) capacity = size_max + 1;
            if (copy(content, *content, capacity) != 0) return -ENOMEM;
        }
        ssize_t got = read(file, content->text + content->size, capacity - content->size);
        if (got < 0 && errno != EAGAIN && errno != EINTR) return -errno;
        if (got > 0) {
            content->size += (size_t)got;
            awaits_writer = false;
        } else if (got == 0 && !awaits_writer) {
            content->text[content->size] = '\0';
            return 0;
        } else {
            int status = zkl_pipe_wait_step(wait, file);
            if (status < 0) return status;
            if (status > 0) awaits_writer = false;
        }
    }
    return -EFBIG;
}

static int read_file(const char *name, bool is_limited, bool awaits_writer, size_t size_max,
                     struct content *content)
{
    struct zkl_pipe_wait wait = { .name = name, .is_limited = is_limited };
    int file = open(name, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (file < 0) return -errno;
    int status = read_to_end(file, &wait, awaits_writer, size_max, content);
    close(file);
    return status;
}

/* Needs the mutex. */
static struct known_pipe *find_pipe(const char *name, const struct stat *about)
{
    for (struct known_pipe *known = pipes; known < pipes + ZKL_INPUT_PIPES_MAX; known++) {
        if (known->name != NULL && known->device == about->st_dev &&
            known->inode == about->st_ino && strcmp(known->name, name) == 0) {
            return known;
        }
    }
    return NULL;
}

/* Needs the mutex. */
static int keep(const char *name, const struct stat *about, struct content content)
{
    struct known_pipe *known = find_pipe(name, about);
    if (known != NULL) return copy(&known->content, content, content.size);
    known = &pipes[oldest];
    char *own_name = strdup(name);
    if (own_name == NULL || copy(&known->content, content, content.size) != 0) {
        free(own_name);
        return -ENOMEM;
    }
    free(known->name);
    known->name = own_name;
    known->device = about->st_dev;
    known->inode = about->st_ino;
    known->is_busy = false;
    oldest = (oldest + 1) % ZKL_INPUT_PIPES_MAX;
    return 0;
}

static int read_pipe(const char *name, const struct stat *about, size_t size_max,
                     struct content *content)
{
    pthread_mutex_lock(&mutex);
    struct known_pipe *known = find_pipe(name, about);
    bool is_known = known != NULL, is_busy = is_known && known->is_busy;
    if (is_known) known->is_busy = true;
    pthread_mutex_unlock(&mutex);

    bool is_limited = is_known || zkl_pipe_waits_are_limited();
    int status = is_busy ? -ETIMEDOUT : read_file(name, is_limited, !is_known, size_max, content);

    pthread_mutex_lock(&mutex);
    known = find_pipe(name, about);
    if (known != NULL && !is_busy) known->is_busy = false;
    if (status == 0 && content->size > 0) {
        status = keep(name, about, *content);
    } else if (known != NULL && (status == 0 || status == -ETIMEDOUT)) {
        size_t size = known->content.size;
        status = size > size_max ? -EFBIG : copy(content, known->content, size);
    }
    pthread_mutex_unlock(&mutex);
    return status;
}

int zkl_input_file_read(const char *name, size_t size_max, char **text, size_t *size)
{
    struct content content = { NULL, 0 };
    struct stat about;
    int status = stat(name, &about) == 0 && S_ISFIFO(about.st_mode)
                     ? read_pipe(name, &about, size_max, &content)
                     : read_file(name, zkl_pipe_waits_are_limited(), false, size_max, &content);
    if (status != 0) {
        zkl_input_file_free(content.text, content.size);
        content = (struct content) { NULL, 0 };
    }
    *text = content.text;
    *size = content.size;
    return status;
}
