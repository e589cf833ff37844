/* A distributed lock in C. Run `zklua server` in one terminal, and this program in two others:
 *
 *     cc lock.c -o lock $(pkg-config --cflags --libs zklua)
 *     ./lock 20                     seconds to hold the lock; or `./lock 20 HOST PORT`
 *
 * Kill the holder: the next process acquires the lock when the holder's session expires.
 * `zklua lock /demo-lock -- date` contends for the same lock. The I/O loop comes first in this
 * file, then the lock. */
#include <err.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>
#include <zklua/client.h>

static struct zkl_client *client;
static struct addrinfo *server;
static struct pollfd wire = { .fd = -1 };
static struct zkl_event wanted; /* the connection that the client has asked for */

static int64_t now(void)
{
    struct timespec time;
    clock_gettime(CLOCK_BOOTTIME, &time);
    return time.tv_sec * INT64_C(1000) + time.tv_nsec / 1000000;
}

/* Writes what there is to write, waits until something happens, and tells the client. */
static void turn(int64_t until)
{
    char bytes[4096];
    if (now() >= wanted.not_before_ms) {
        wanted.not_before_ms = ZKL_NEVER;
        wire.fd = socket(server->ai_family, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)connect(wire.fd, server->ai_addr, server->ai_addrlen); /* if it fails, read says so */
        zkl_client_connected(client, wanted.link, now());
    }
    struct zkl_slice output = zkl_client_output(client, wanted.link);
    ssize_t sent = output.size > 0 ? send(wire.fd, output.base, output.size, MSG_NOSIGNAL) : 0;
    if (sent > 0) zkl_client_sent(client, wanted.link, (size_t)sent, now());
    wire.events = zkl_client_output(client, wanted.link).size > 0 ? POLLIN | POLLOUT : POLLIN;
    until = MIN(MIN(until, wanted.not_before_ms), zkl_client_deadline(client));
    int wait = until > now() ? (int)MIN(until - now(), 60000) : 0;
    if (poll(&wire, 1, wait) > 0 && wire.revents != POLLOUT) {
        ssize_t size = read(wire.fd, bytes, sizeof bytes);
        bool alive = size > 0 && zkl_client_feed(client, wanted.link, bytes, size, now()) == ZKL_OK;
        if (!alive) zkl_client_disconnected(client, wanted.link, now());
    }
    zkl_client_tick(client, now());
}

/* The next answer or watch, there until the next call. NULL: it is `until`, and none came. */
static const struct zkl_event *next(int64_t until)
{
    for (;;) {
        zkl_client_pop_event(client);
        const struct zkl_event *event = zkl_client_peek_event(client);
        if (event->kind == ZKL_EVENT_CONNECT) {
            wanted = *event;
        } else if (event->kind == ZKL_EVENT_DISCONNECT) {
            if (event->reason != ZKL_REASON_CLOSE) warnx("no connection yet");
            close(wire.fd);
            wire.fd = -1;
            wanted = (struct zkl_event) { .not_before_ms = ZKL_NEVER };
        } else if (event->kind == ZKL_EVENT_STATE && event->state == ZKL_EXPIRED) {
            errx(1, "the session expired, so the lock node was deleted");
        } else if (event->kind == ZKL_EVENT_NONE) {
            if (now() >= until) return NULL;
            turn(until);
        } else if (event->kind != ZKL_EVENT_STATE) {
            return event;
        }
    }
}

/* The answer to a request. If it was lost with the connection, what may be asked twice is. */
static const struct zkl_event *ask(int32_t op, const char *path, int32_t mode)
{
    const struct zkl_submit_options options = { .deadline_ms = ZKL_NEVER };
    struct zkl_request request = { .op = op, .path = zkl_text(path), .flags = mode };
    request.acl = zkl_acl_open();
    request.watch = op == ZKL_OP_GET_DATA;
    const struct zkl_event *event;
    int32_t xid;
    do {
        if (zkl_client_submit(client, now(), &request, &options, &xid) != ZKL_OK)
            errx(1, "out of memory");
        while ((event = next(ZKL_NEVER))->kind != ZKL_EVENT_REPLY || event->xid != xid) continue;
    } while (event->code == ZKL_CODE_CONNECTIONLOSS && mode != ZKL_EPHEMERAL_SEQUENTIAL);
    return event;
}

/* Joins the line, and waits for the one right before us until there is none. */
static void take(void)
{
    const struct zkl_event *answer = ask(ZKL_OP_CREATE, "/demo-lock/c-lock-",
                                         ZKL_EPHEMERAL_SEQUENTIAL);
    char path[64];
    size_t size;
    int64_t ours, number, before;
    struct zkl_slice name;
    if (answer->code != ZKL_CODE_OK) errx(1, "%s", zkl_code_name(answer->code));
    zkl_split_sequence(answer->result.path, &size, &ours);
    if (ours < 0 || ours == INT32_MAX) errx(1, "no sequence numbers left: delete /demo-lock");
    for (;;) {
        answer = ask(ZKL_OP_GET_CHILDREN, "/demo-lock", 0);
        if (answer->code != ZKL_CODE_OK) errx(1, "%s", zkl_code_name(answer->code));
        struct zkl_vector names = answer->result.items;
        bool listed = false;
        for (before = -1; zkl_vector_next_string(&names, &name);) {
            if (!zkl_split_sequence(name, &size, &number)) continue;
            if (number == ours) listed = true;
            if (number >= ours || number < before) continue;
            snprintf(path, sizeof path, "/demo-lock/%.*s", (int)name.size, (const char *)name.base);
            before = number;
        }
        if (!listed) errx(1, "another client deleted the lock node");
        if (before < 0) return;
        if (ask(ZKL_OP_GET_DATA, path, 0)->code != ZKL_CODE_OK) continue; /* it has just gone */
        while (next(ZKL_NEVER)->kind != ZKL_EVENT_WATCH) continue;
    }
}

int main(int argc, char **argv)
{
    const struct zkl_slice name = zkl_text("the server"); /* for us alone */
    struct zkl_client_options options = { .endpoints = &name, .endpoint_count = 1 };
    options.session_timeout_ms = 10000;
    options.allocator.allocate = zkl_realloc;
    setlinebuf(stdout);
    getrandom(&options.seed, sizeof options.seed, 0);
    (void)getaddrinfo(argc > 3 ? argv[2] : "127.0.0.1", argc > 3 ? argv[3] : "2181", NULL, &server);
    client = zkl_client_new(&options, now());
    if (server == NULL || client == NULL) errx(1, "unknown host, or out of memory");
    ask(ZKL_OP_CREATE, "/demo-lock", ZKL_PERSISTENT); /* unless it is there */
    take();
    puts("inside");
    for (int64_t end = now() + 1000 * atoi(argc > 1 ? argv[1] : "5"); now() < end;) {
        struct zkl_client_info info;
        zkl_client_info(client, &info);
        if (now() >= info.valid_until_ms) errx(1, "no response from the server: another client may hold the lock");
        next(MIN(end, info.valid_until_ms));
    }
    puts("outside");
    zkl_client_close(client, now(), now() + 1000); /* our node goes with the session */
    while (next(ZKL_NEVER)->kind != ZKL_EVENT_END) continue;
    zkl_client_free(client);
}
