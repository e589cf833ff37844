/* See line.h. */
#define _POSIX_C_SOURCE 200809L

#include "uv/peers/line.h"

#include <stdlib.h>

#include "uv/host.h"

bool zkl_line_is_open(const struct zkl_line *line)
{
    return line->has_socket && !uv_is_closing((const uv_handle_t *)&line->socket);
}

bool zkl_line_carries_plain(const struct zkl_line *line)
{
    return line->channel != NULL || line->login != NULL;
}

/* --- the end of a line ---------------------------------------------------------------------- */

static void free_when_empty(struct zkl_lines *all)
{
    if (all->closed && all->count == 0) free(all);
}

void zkl_line_forget(struct zkl_line *line)
{
    struct zkl_lines *all = line->all;
    if (line->addresses != NULL) freeaddrinfo(line->addresses);
    zkl_secure_free(line->secure);
    zkl_member_login_free(line->login);
    free(line);
    all->count--;
    free_when_empty(all);
}

static void on_closed(uv_handle_t *handle)
{
    struct zkl_line *line = handle->data;
    line->has_socket = false;
    zkl_line_forget(line);
}

void zkl_line_close(struct zkl_line *line)
{
    zkl_list_remove(&line->link);
    if (line->lookup != NULL) zkl_lookup_abandon(line->lookup);
    line->lookup = NULL;
    zkl_address_check_free(line->address_check);
    line->address_check = NULL;
    if (line->has_socket && !uv_is_closing((uv_handle_t *)&line->socket)) {
        uv_close((uv_handle_t *)&line->socket, on_closed);
    } else if (!line->has_socket) {
        zkl_line_forget(line);
    }
}

void zkl_line_hang_up(struct zkl_line *line)
{
    struct zkl_channel *channel = line->channel;
    line->channel = NULL;
    zkl_line_close(line);
    if (channel != NULL) zkl_channel_closed(channel, zkl_host_clock());
}

/* --- reading ---------------------------------------------------------------------------------- */

static void on_input_wanted(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    struct zkl_line *line = handle->data;
    (void)suggested;
    buffer->base = (char *)line->all->input;
    buffer->len = sizeof line->all->input;
    if (line->channel == NULL) buffer->len = ZKL_HANDSHAKE_READ_MAX;
}

void zkl_line_set_reading(struct zkl_line *line, bool reading)
{
    if (reading == line->reading) return;
    line->reading = reading;
    if (!reading) {
        uv_read_stop((uv_stream_t *)&line->socket);
    } else if (uv_read_start((uv_stream_t *)&line->socket, on_input_wanted, line->all->on_read) !=
               0) {
        zkl_line_hang_up(line);
    }
}

/* --- how a call went ------------------------------------------------------------------------------ */

static void begin_channel(struct zkl_line *line, struct zkl_channel *channel)
{
    line->channel = channel;
    line->dial = 0;
    line->give_up_ms = line->other_ms = ZKL_NEVER;
    if (channel == NULL) {
        zkl_line_close(line);
        return;
    }
    zkl_channel_set_user(channel, line);
    uv_tcp_nodelay(&line->socket, 1);
    zkl_line_set_reading(line, true);
}

void zkl_line_fail(struct zkl_line *line, const char *why)
{
    struct zkl_lines *all = line->all;
    uint64_t dial = line->dial;
    line->dial = 0;
    zkl_line_close(line);
    if (dial != 0) zkl_member_failed(all->options.member, dial, why, zkl_host_clock());
    all->options.wake(all->options.user);
}

void zkl_line_join(struct zkl_line *line)
{
    struct zkl_member *member = line->all->options.member;
    begin_channel(line, line->dial != 0 ? zkl_member_connected(member, line->dial, zkl_host_clock())
                                        : zkl_member_accept(member, line->port, zkl_host_clock()));
}

/* --- all of them ------------------------------------------------------------------------------- */

struct zkl_lines *zkl_lines_new(uv_loop_t *loop, const struct zkl_members_options *options,
                                uv_read_cb on_read)
{
    struct zkl_lines *all = calloc(1, sizeof *all);
    if (all == NULL) return NULL;
    all->loop = loop;
    all->options = *options;
    all->on_read = on_read;
    zkl_list_init(&all->list);
    return all;
}

void zkl_lines_close(struct zkl_lines *all)
{
    while (!zkl_list_empty(&all->list)) {
        struct zkl_line *line = ZKL_LIST_ELEMENT(all->list.next, struct zkl_line, link);
        line->channel = NULL;
        line->dial = 0;
        zkl_line_close(line);
    }
    all->closed = true;
    free_when_empty(all);
}
