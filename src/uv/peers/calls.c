#define _POSIX_C_SOURCE 200809L

#include "uv/peers/calls.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/moment.h"
#include "ensemble/membership/config.h"
#include "uv/host.h"
#include "uv/peers/line_input.h"
#include "uv/peers/line_log.h"
#include "uv/peers/line_login.h"

enum {
    HOST_MAX = 255,
    OTHER_MS = 1000,      /* for an address that does not answer, before others are tried */
    CONNECTS_MAX = 8,     /* pending at once for one dial */
    HANDSHAKE_MS = 10000, /* of who has called */
    NEWCOMERS_MAX = 64    /* in a handshake; for one more somebody gives way */
};

/* --- calls -------------------------------------------------------------------------------------- */

static void call_securely(struct zkl_line *line)
{
    const struct zkl_members_options *options = &line->all->options;
    line->secure = zkl_secure_call(options->handshakes, line,
                                   options->tls->checks_names ? line->host : NULL);
    if (line->secure == NULL) zkl_line_fail(line, "cannot be called");
}

static void try_next(struct zkl_line *line);

static void on_useless(uv_handle_t *handle)
{
    struct zkl_line *line = handle->data;
    line->has_socket = false;
    if (line->dial == 0) {
        zkl_line_forget(line);
    } else {
        try_next(line);
    }
}

/* This address does not do: the name may have others. */
static void try_other(struct zkl_line *line, const char *why)
{
    line->other_ms = ZKL_NEVER;
    if (line->next != NULL) {
        uv_close((uv_handle_t *)&line->socket, on_useless);
    } else {
        zkl_line_fail(line, why);
    }
}

/* Gives the dial to a line that has connected, and closes the other lines of that dial. */
static void take_dial(struct zkl_line *line)
{
    struct zkl_list *next, *lines = &line->all->list;
    for (struct zkl_list *link = lines->next; link != lines; link = next) {
        struct zkl_line *other = ZKL_LIST_ELEMENT(link, struct zkl_line, link);
        next = link->next;
        if (other == line || other->connecting != line->connecting) continue;
        if (other->dial != 0) line->dial = other->dial;
        zkl_line_close(other);
    }
    if (line->lookup != NULL) zkl_lookup_abandon(line->lookup);
    line->lookup = NULL;
    line->connecting = 0;
    line->other_ms = ZKL_NEVER;
}

static void on_connected(uv_connect_t *request, int status)
{
    struct zkl_line *line = request->data;
    if (uv_is_closing((uv_handle_t *)&line->socket)) return;
    if (status == 0) take_dial(line);
    if (line->dial == 0) { /* a spare that has failed, or whose dial has */
        zkl_line_close(line);
    } else if (status == 0 && line->all->options.tls != NULL && line->all->options.tls->calls) {
        call_securely(line);
    } else if (status == 0) {
        zkl_line_begin(line);
        line->all->options.wake(line->all->options.user);
    } else {
        try_other(line, status == UV_ECONNREFUSED ? "refuses" : "cannot be reached");
    }
}

static void connect_to(struct zkl_line *line, const struct addrinfo *address)
{
    memcpy(&line->target, address->ai_addr, address->ai_addrlen);
    if (uv_tcp_init(line->all->loop, &line->socket) != 0) {
        zkl_line_fail(line, "cannot be called");
        return;
    }
    line->has_socket = true;
    line->socket.data = line->connect.data = line;
    if (uv_tcp_connect(&line->connect, &line->socket, address->ai_addr, on_connected) != 0) {
        try_other(line, "cannot be reached"); /* at once: this machine has no way there */
    }
}

static void try_next(struct zkl_line *line)
{
    const struct addrinfo *address = line->next;
    line->next = address->ai_next;
    line->other_ms = zkl_host_clock().now_ms + OTHER_MS;
    line->all->options.wake(line->all->options.user); /* the loop's timer may already be set */
    connect_to(line, address);
}

static void on_looked_up(void *user, struct addrinfo *addresses)
{
    struct zkl_line *line = user;
    line->lookup = NULL;
    line->addresses = line->next = addresses;
    if (addresses == NULL) {
        zkl_line_fail(line, "does not resolve");
    } else {
        try_next(line);
    }
}

static struct zkl_line *new_line(struct zkl_lines *all)
{
    struct zkl_line *line = all->count < ZKL_LINES_MAX ? calloc(1, sizeof *line) : NULL;
    if (line == NULL) return NULL;
    line->all = all;
    line->id = ZKL_NO_SERVER;
    line->give_up_ms = line->other_ms = ZKL_NEVER;
    zkl_list_push(&all->list, &line->link);
    all->count++;
    return line;
}

static void add_spare(const struct zkl_line *line, const struct addrinfo *address)
{
    const struct zkl_list *lines = &line->all->list;
    int count = 0;
    for (const struct zkl_list *link = lines->next; link != lines; link = link->next) {
        const struct zkl_line *other = ZKL_LIST_ELEMENT(link, const struct zkl_line, link);
        if (other->connecting != line->dial) continue;
        if (memcmp(&other->target, address->ai_addr, address->ai_addrlen) == 0) return;
        count++;
    }
    struct zkl_line *spare = count < CONNECTS_MAX ? new_line(line->all) : NULL;
    if (spare == NULL) return;
    spare->connecting = line->dial;
    spare->id = line->id;
    spare->port = line->port;
    spare->give_up_ms = line->give_up_ms;
    memcpy(spare->host, line->host, sizeof spare->host);
    connect_to(spare, address);
}

static void on_looked_up_again(void *user, struct addrinfo *addresses)
{
    struct zkl_line *line = user;
    line->lookup = NULL;
    for (const struct addrinfo *at = addresses; at != NULL; at = at->ai_next) add_spare(line, at);
    if (addresses != NULL) freeaddrinfo(addresses);
}

static void look_up_again(struct zkl_line *line)
{
    line->other_ms = zkl_host_clock().now_ms + OTHER_MS;
    if (line->lookup != NULL) return;
    line->lookup = zkl_lookup_begin(line->all->loop, line->name, line->service, on_looked_up_again,
                                    line);
}

/* Others tell us their addresses, and Apache's do so in numbers, for which there are no certificates. */
static void write_host(const struct zkl_lines *all, const struct zkl_dial *dial,
                       char host[HOST_MAX + 1])
{
    struct zkl_config_view view;
    bool has_list = zkl_config_read(zkl_member_list(all->options.member), &view) == ZKL_OK;
    const struct zkl_member_address *address = has_list ? zkl_config_find(&view.config, dial->id)
                                                        : NULL;
    struct zkl_slice name = address != NULL ? address->host : dial->host;
    snprintf(host, HOST_MAX + 1, "%.*s", (int)name.size, (const char *)name.base);
}

void zkl_lines_call(struct zkl_lines *all, const struct zkl_dial *dial)
{
    struct zkl_line *line = new_line(all);
    if (line == NULL) {
        zkl_member_failed(all->options.member, dial->number, "cannot be called", zkl_host_clock());
        return;
    }
    line->dial = line->connecting = dial->number;
    line->id = dial->id;
    line->port = dial->port;
    line->give_up_ms = dial->give_up_ms;
    snprintf(line->name, sizeof line->name, "%.*s", (int)dial->host.size,
             (const char *)dial->host.base);
    write_host(all, dial, line->host);
    snprintf(line->service, sizeof line->service, "%u", dial->port_number);
    line->lookup = zkl_lookup_begin(all->loop, line->name, line->service, on_looked_up, line);
    if (line->lookup == NULL) zkl_line_fail(line, "cannot be called");
}

void zkl_lines_expire(struct zkl_lines *all)
{
    int64_t now_ms = zkl_host_clock().now_ms;
    struct zkl_list *next;
    for (struct zkl_list *link = all->list.next; link != &all->list; link = next) {
        struct zkl_line *line = ZKL_LIST_ELEMENT(link, struct zkl_line, link);
        next = link->next;
        if (now_ms >= line->give_up_ms && line->address_check != NULL) {
            zkl_line_reject_address(line);
        } else if (now_ms >= line->give_up_ms) {
            zkl_line_fail(line, "does not answer");
        } else if (now_ms >= line->other_ms && line->login != NULL) {
            zkl_line_admit(line);
        } else if (now_ms >= line->other_ms && line->next == NULL) {
            look_up_again(line);
        } else if (now_ms >= line->other_ms) {
            try_other(line, "does not answer");
        }
    }
}

int64_t zkl_lines_deadline(const struct zkl_lines *all)
{
    int64_t deadline_ms = ZKL_NEVER;
    for (const struct zkl_list *link = all->list.next; link != &all->list; link = link->next) {
        const struct zkl_line *line = ZKL_LIST_ELEMENT(link, const struct zkl_line, link);
        deadline_ms = zkl_earlier(deadline_ms, zkl_earlier(line->give_up_ms, line->other_ms));
    }
    return deadline_ms;
}

/* --- those who call ----------------------------------------------------------------------------- */

static bool is_newcomer(const struct zkl_line *line)
{
    return line->id == ZKL_NO_SERVER && line->channel == NULL;
}

/* Of those from where most come the one gives way that has been silent for longest: so a stranger keeps
 * out himself, however often he calls, and no member at another address. */
static void limit_newcomers(struct zkl_lines *all)
{
    uint16_t counts[UINT8_MAX + 1] = { 0 };
    struct zkl_line *useless = NULL;
    int count = 0;
    for (struct zkl_list *link = all->list.next; link != &all->list; link = link->next) {
        struct zkl_line *line = ZKL_LIST_ELEMENT(link, struct zkl_line, link);
        if (!is_newcomer(line)) continue;
        counts[line->origin]++;
        count++;
    }
    if (count <= NEWCOMERS_MAX) return;
    for (struct zkl_list *link = all->list.next; link != &all->list; link = link->next) {
        struct zkl_line *line = ZKL_LIST_ELEMENT(link, struct zkl_line, link);
        if (!is_newcomer(line)) continue;
        if (useless == NULL || counts[line->origin] > counts[useless->origin]) useless = line;
    }
    zkl_line_close(useless);
}

void zkl_lines_take(struct zkl_lines *all, enum zkl_port port, int accepted)
{
    char peer[ZKL_LINE_PEER_SIZE];
    struct zkl_line *line = new_line(all);
    if (line == NULL || uv_tcp_init(all->loop, &line->socket) != 0) {
        close(accepted);
        if (line != NULL) zkl_line_close(line);
        return;
    }
    line->has_socket = true;
    line->socket.data = line;
    if (uv_tcp_open(&line->socket, accepted) != 0) {
        close(accepted);
        zkl_line_close(line);
        return;
    }
    line->port = port;
    if (all->options.tls == NULL && all->options.sasl == NULL) {
        zkl_line_join(line);
        return;
    }
    zkl_line_write_peer(line, peer);
    line->origin = (uint8_t)zkl_line_hash(peer);
    line->give_up_ms = zkl_host_clock().now_ms + HANDSHAKE_MS;
    if (all->options.tls == NULL) {
        zkl_line_begin(line);
    } else if ((line->secure = zkl_secure_new(all->options.handshakes, line, NULL)) != NULL) {
        zkl_line_set_reading(line, true);
    } else {
        zkl_line_close(line);
    }
    limit_newcomers(all);
}
