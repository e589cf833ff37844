#define _POSIX_C_SOURCE 200809L

#include "uv/peers/members.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ensemble/membership/config.h"
#include "uv/common/log.h"
#include "uv/host.h"
#include "uv/peers/calls.h"
#include "uv/peers/line_input.h"
#include "uv/peers/line_log.h"
#include "uv/peers/line_output.h"

enum {
    BACKLOG = 128,
    LISTEN_AGAIN_MS = 1000,
    ACCEPT_MAX = 64 /* in one turn */
};

struct zkl_members {
    struct zkl_members_options options;
    struct zkl_lines *lines;
    struct zkl_listeners *listeners[ZKL_PORT_OBSERVER + 1]; /* by enum zkl_port */
    int64_t observe_at_ms; /* observerMasterPort was in use: the next try. 0: it was not */
    bool is_open;          /* zkl_members_open has succeeded */
};

/* --- those who call -------------------------------------------------------------------------------- */

static void accept_waiting(struct zkl_members *all, enum zkl_port port,
                           struct zkl_listener *listener)
{
    for (int i = 0; i < ACCEPT_MAX; i++) {
        int accepted = zkl_listener_accept(listener);
        if (accepted < 0) return;
        zkl_lines_take(all->lines, port, accepted);
    }
}

static void on_elector(struct zkl_listener *listener, void *user)
{
    accept_waiting(user, ZKL_PORT_ELECTION, listener);
}

static void on_learner(struct zkl_listener *listener, void *user)
{
    accept_waiting(user, ZKL_PORT_QUORUM, listener);
}

static void on_observer(struct zkl_listener *listener, void *user)
{
    accept_waiting(user, ZKL_PORT_OBSERVER, listener);
}

void zkl_members_address(const struct zkl_members *all, enum zkl_port port,
                         char address[ZKL_ADDRESS_SIZE])
{
    const struct zkl_member_address *own = zkl_member_own(all->options.member);
    const uint16_t numbers[] = { own->election_port, own->quorum_port,
                                 all->options.observer_master_port };
    zkl_listen_address_write(address, all->options.every_address ? zkl_text("") : own->host,
                             numbers[port]);
}

bool zkl_members_listen_at(struct zkl_members *all, enum zkl_port port, const char *address,
                           struct zkl_listener_error *error)
{
    static zkl_waiting_fn *const on_waiting[] = { on_elector, on_learner, on_observer };
    if (all->listeners[port] != NULL) zkl_listeners_close(all->listeners[port]);
    all->listeners[port] = NULL;
    if (address[0] == '\0') return true;
    struct zkl_listeners *fresh = zkl_listeners_bind(all->lines->loop, &address, 1, error);
    if (fresh == NULL) return false;
    all->listeners[port] = fresh;
    return zkl_listeners_open(fresh, BACKLOG, on_waiting[port], all, error) == 0;
}

static bool listen_at(struct zkl_members *all, enum zkl_port port, struct zkl_listener_error *error)
{
    char address[ZKL_ADDRESS_SIZE];
    zkl_members_address(all, port, address);
    return zkl_members_listen_at(all, port, address, error);
}

/* Open only at a follower: observers find one by trying each voter, and on one host all voters have
 * the same port. The leader's pings bring the turns for another try. */
static void settle_observer_port(struct zkl_members *all)
{
    struct zkl_member_status status;
    struct zkl_listener_error error;
    if (all->options.observer_master_port == 0) return;
    zkl_member_status(all->options.member, &status);
    if (!status.serves_observers) {
        zkl_members_listen_at(all, ZKL_PORT_OBSERVER, "", &error);
        all->observe_at_ms = 0;
        return;
    }
    int64_t now_ms = zkl_host_clock().now_ms;
    if (all->listeners[ZKL_PORT_OBSERVER] != NULL || now_ms < all->observe_at_ms) return;
    if (listen_at(all, ZKL_PORT_OBSERVER, &error)) {
        zkl_log(ZKL_LOG_INFO, "serving observers on port %u", all->options.observer_master_port);
        return;
    }
    zkl_members_listen_at(all, ZKL_PORT_OBSERVER, "", &error);
    if (all->observe_at_ms == 0) zkl_log(ZKL_LOG_WARNING, "observerMasterPort: %s", error.text);
    all->observe_at_ms = now_ms + LISTEN_AGAIN_MS;
}

static bool begins(struct zkl_slice text, const char *with)
{
    size_t size = strlen(with);
    return text.size >= size && memcmp(text.base, with, size) == 0;
}

static bool is_elsewhere(const struct zkl_member_address *line, const struct zkl_member_address *own)
{
    struct zkl_slice host = line->host;
    bool same = host.size == own->host.size && memcmp(host.base, own->host.base, host.size) == 0;
    return !same && !begins(host, "127.") && !begins(host, "localhost") && !begins(host, "::1");
}

/* Debian's /etc/hosts says that a machine's own name is 127.0.1.1. There it listens alone, and the
 * others only hear that it refuses. */
static void check_reach(const struct zkl_members *all)
{
    const struct zkl_member_address *own = zkl_member_own(all->options.member);
    struct zkl_config_view view;
    char addresses[ZKL_ADDRESSES_TEXT_MAX];
    size_t i = 0;
    if (!zkl_listeners_are_local(all->listeners[ZKL_PORT_ELECTION])) return;
    if (zkl_config_read(zkl_member_list(all->options.member), &view) != ZKL_OK) return;
    while (i < view.config.count && !is_elsewhere(&view.config.servers[i], own)) i++;
    if (i == view.config.count) return;
    zkl_listeners_describe(all->listeners[ZKL_PORT_ELECTION], addresses, sizeof addresses);
    zkl_log(ZKL_LOG_WARNING,
            "other hosts cannot reach this member: %.*s in its server.%lld entry resolves to %s "
            "on this host; correct /etc/hosts or that entry, or set quorumListenOnAllIPs=true",
            (int)own->host.size, (const char *)own->host.base, (long long)own->id, addresses);
}

/* --- all of them -------------------------------------------------------------------------------------- */

struct zkl_members *zkl_members_new(uv_loop_t *loop, const struct zkl_members_options *options)
{
    struct zkl_lines *lines = zkl_lines_new(loop, options, zkl_line_on_read);
    struct zkl_members *all = lines != NULL ? calloc(1, sizeof *all) : NULL;
    if (all == NULL) {
        free(lines);
        return NULL;
    }
    all->options = *options;
    all->lines = lines;
    return all;
}

bool zkl_members_open(struct zkl_members *all, struct zkl_listener_error *error)
{
    const struct zkl_members_options *options = &all->options;
    if (!listen_at(all, ZKL_PORT_ELECTION, error) || !listen_at(all, ZKL_PORT_QUORUM, error)) {
        zkl_members_listen_at(all, ZKL_PORT_ELECTION, "", error);
        zkl_members_listen_at(all, ZKL_PORT_QUORUM, "", error);
        return false;
    }
    all->is_open = true;
    check_reach(all);
    if (zkl_member_own(options->member)->observer && options->observer_master_port != 0) {
        zkl_log(ZKL_LOG_INFO,
                "observerMasterPort is not used: this observer connects to the leader");
    }
    return true;
}

static void carry_out(struct zkl_line *line)
{
    if (!zkl_channel_ends(line->channel)) {
        zkl_line_carry_out(line);
        return;
    }
    const char *why = zkl_channel_turned_away(line->channel);
    if (why != NULL) zkl_line_tell(line, why);
    zkl_line_hang_up(line);
}

void zkl_members_settle(struct zkl_members *all)
{
    struct zkl_member *member = all->options.member;
    struct zkl_channel *channel;
    struct zkl_dial dial;
    if (!all->is_open) return;
    zkl_lines_expire(all->lines);
    settle_observer_port(all);
    while ((channel = zkl_member_next_channel(member)) != NULL) {
        struct zkl_line *line = zkl_channel_user(channel);
        if (line != NULL) carry_out(line);
    }
    /* Who could not be written to is called again at once. */
    while (zkl_member_next_dial(member, &dial)) zkl_lines_call(all->lines, &dial);
}

bool zkl_members_show_life(struct zkl_members *all, int64_t silent_ms)
{
    struct zkl_list *lines = &all->lines->list;
    if (!zkl_member_interrupt(all->options.member, silent_ms)) return false;
    for (struct zkl_list *link = lines->next; link != lines; link = link->next) {
        struct zkl_line *line = ZKL_LIST_ELEMENT(link, struct zkl_line, link);
        if (line->channel != NULL) zkl_line_write_now(line);
    }
    zkl_member_end_interrupt(all->options.member);
    return true;
}

int64_t zkl_members_deadline(const struct zkl_members *all)
{
    return zkl_lines_deadline(all->lines);
}

void zkl_members_close(struct zkl_members *all)
{
    for (size_t i = 0; i <= ZKL_PORT_OBSERVER; i++) {
        if (all->listeners[i] != NULL) zkl_listeners_close(all->listeners[i]);
    }
    zkl_lines_close(all->lines);
    free(all);
}
