/* See active_list.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/peers/active_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "ensemble/membership/config.h"
#include "uv/common/log.h"
#include "uv/host.h"
#include "uv/peers/member_hosts.h"

enum {
    CLIENT = 2, /* after enum zkl_port */
    TLS_CLIENT = CLIENT + ZKL_CLIENTS_TLS,
    PORT_COUNT = CLIENT + ZKL_CLIENT_KINDS,
    FIRST_RETRY_MS = 250,
    LAST_RETRY_MS = 30000
};

static const char *const PURPOSES[PORT_COUNT] = {
    [ZKL_PORT_ELECTION] = "leader elections",
    [ZKL_PORT_QUORUM] = "followers",
    [CLIENT] = "clients",
    [TLS_CLIENT] = "TLS clients",
};

struct zkl_active_list {
    struct zkl_host *host;
    int64_t version, proposed_version; /* as last applied */
    struct zkl_client_binding binding;
    char bound[PORT_COUNT][ZKL_ADDRESS_SIZE]; /* "": none */
    char wanted[PORT_COUNT][ZKL_ADDRESS_SIZE];
    bool is_closed[PORT_COUNT]; /* while it moves */
    int64_t retry_at_ms, retry_ms;
};

/* --- listening sockets --------------------------------------------------------------------------- */

static void write_client_address(const struct zkl_client_port *client, char *address)
{
    address[0] = '\0';
    if (client->port >= 0) zkl_listen_address_write(address, zkl_text(client->host), client->port);
}

static void want_addresses(struct zkl_active_list *list)
{
    const struct zkl_host *host = list->host;
    zkl_members_address(host->members, ZKL_PORT_ELECTION, list->wanted[ZKL_PORT_ELECTION]);
    zkl_members_address(host->members, ZKL_PORT_QUORUM, list->wanted[ZKL_PORT_QUORUM]);
    zkl_client_binding_follow(&list->binding, zkl_member_own(host->member));
    for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++)
        write_client_address(&list->binding.ports[kind], list->wanted[CLIENT + kind]);
}

/* An empty address only closes the port. The two client ports share their listeners, so the other
 * one is opened again. */
static bool listen_at(struct zkl_active_list *list, int port, const char *address,
                      struct zkl_listener_error *error)
{
    if (port < CLIENT)
        return zkl_members_listen_at(list->host->members, (enum zkl_port)port, address, error);
    int other = port == CLIENT ? TLS_CLIENT : CLIENT;
    const char *kept = list->is_closed[other] ? "" : list->bound[other];
    list->is_closed[port] = address[0] == '\0';
    return port == CLIENT ? zkl_host_listen_at(list->host, address, kept, error)
                          : zkl_host_listen_at(list->host, kept, address, error);
}

/* The TLS settings are read only at the start, and only if some port uses them. As after a failure
 * to bind, the old address stays in use.  */
static void drop_unusable_tls(struct zkl_active_list *list)
{
    char *wanted = list->wanted[TLS_CLIENT];
    if (wanted[0] == '\0' || list->host->handshakes[ZKL_TLS_CLIENT_PORT] != NULL) return;
    zkl_log(ZKL_LOG_ERROR,
            "cannot listen for TLS clients at %s%s, the address in the member list: this server "
            "was started without TLS for clients; set ssl.keyStore.location and secureClientPort, "
            "and restart it",
            wanted[0] == ':' ? "*" : "", wanted);
    wanted[0] = '\0';
    if (list->wanted[CLIENT][0] == '\0') strcpy(list->wanted[CLIENT], list->bound[CLIENT]);
}

static bool has_moved(const struct zkl_active_list *list, int port)
{
    return strcmp(list->bound[port], list->wanted[port]) != 0;
}

static bool move(struct zkl_active_list *list, int port)
{
    struct zkl_listener_error error, ignored;
    if (list->wanted[port][0] == '\0') {
        list->bound[port][0] = '\0';
        zkl_log(ZKL_LOG_INFO, "no longer listening for %s: the member list has no address for them",
                port == CLIENT ? "plaintext clients" : PURPOSES[port]);
        return true;
    }
    if (listen_at(list, port, list->wanted[port], &error)) {
        strcpy(list->bound[port], list->wanted[port]);
        zkl_log(ZKL_LOG_INFO, "now listening for %s at %s%s", PURPOSES[port],
                list->bound[port][0] == ':' ? "*" : "", list->bound[port]);
        return true;
    }
    bool stays = list->bound[port][0] != '\0' && listen_at(list, port, list->bound[port], &ignored);
    zkl_log(ZKL_LOG_ERROR,
            "cannot listen for %s at the address in the new member list, %s; %sfree that address, "
            "or correct it with reconfig; retrying in %lld ms",
            PURPOSES[port], error.text, stays ? "the old address stays in use; " : "",
            (long long)list->retry_ms);
    if (stays) return false;
    list->bound[port][0] = '\0';
    listen_at(list, port, "", &ignored);
    return false;
}

/* All that move are closed first, because a list may swap two ports. */
static void rebind(struct zkl_active_list *list, int64_t now_ms)
{
    struct zkl_listener_error ignored;
    bool done = true;
    for (int port = 0; port < PORT_COUNT; port++) {
        if (has_moved(list, port)) listen_at(list, port, "", &ignored);
    }
    for (int port = 0; port < PORT_COUNT; port++) {
        if (has_moved(list, port) && !move(list, port)) done = false;
    }
    list->retry_at_ms = done ? ZKL_NEVER : now_ms + list->retry_ms;
    list->retry_ms = 2 * list->retry_ms < LAST_RETRY_MS ? 2 * list->retry_ms : LAST_RETRY_MS;
    list->host->report_at_ms = 0; /* `conf` shows the list and the ports */
}

/* --- quorum TLS ---------------------------------------------------------------------------------- */

static void allow_hosts(const struct zkl_host *host)
{
    struct zkl_slice hosts[ZKL_HANDSHAKES_HOSTS_MAX];
    if (host->handshakes[ZKL_TLS_QUORUM_PORT] == NULL) return;
    zkl_handshakes_allow(host->handshakes[ZKL_TLS_QUORUM_PORT], hosts,
                         zkl_member_hosts(host->member, hosts));
}

/* An operator may have edited the lines, and expect that to count. */
static void warn_if_overridden(const struct zkl_host *host)
{
    const struct zkl_member_options *ensemble = host->options->ensemble;
    struct zkl_config_view active, configured;
    if (zkl_config_read(zkl_member_list(host->member), &active) != ZKL_OK ||
        active.config.version <= ensemble->list_version) {
        return;
    }
    struct zkl_config *list = zkl_config_create(&ensemble->allocator, ensemble->members,
                                                ensemble->member_count, 0, NULL);
    if (list != NULL && zkl_config_read(list->text, &configured) == ZKL_OK &&
        !zkl_config_equal(&active.config, &configured.config)) {
        zkl_log(ZKL_LOG_WARNING,
                "the configured server.N lines are ignored: the data directory has a newer member "
                "list (version %llx); `zklua config` prints it, and `zklua reconfig` changes it",
                (unsigned long long)active.config.version);
    }
    zkl_config_free(&ensemble->allocator, list);
}

/* --- the calls ----------------------------------------------------------------------------------- */

struct zkl_active_list *zkl_active_list_new(struct zkl_host *host)
{
    struct zkl_active_list *list = calloc(1, sizeof *list);
    if (list == NULL) return NULL;
    warn_if_overridden(host);
    list->host = host;
    list->version = -1;
    list->binding = *host->options->client_binding;
    list->retry_at_ms = ZKL_NEVER;
    for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++) /* as zoo.cfg has them */
        write_client_address(&list->binding.ports[kind], list->bound[CLIENT + kind]);
    want_addresses(list);
    strcpy(list->bound[ZKL_PORT_ELECTION], list->wanted[ZKL_PORT_ELECTION]);
    strcpy(list->bound[ZKL_PORT_QUORUM], list->wanted[ZKL_PORT_QUORUM]);
    return list;
}

void zkl_active_list_settle(struct zkl_active_list *list, int64_t now_ms)
{
    struct zkl_host *host = list->host;
    struct zkl_member_status status;
    zkl_member_status(host->member, &status);
    bool is_new = status.list_version != list->version;
    if (is_new || status.proposed_version != list->proposed_version) allow_hosts(host);
    list->version = status.list_version;
    list->proposed_version = status.proposed_version;
    if (is_new) {
        want_addresses(list);
        drop_unusable_tls(list);
        list->retry_ms = FIRST_RETRY_MS;
    }
    if (is_new || now_ms >= list->retry_at_ms) rebind(list, now_ms);
}

int64_t zkl_active_list_deadline(const struct zkl_active_list *list)
{
    return list->retry_at_ms;
}

void zkl_active_list_free(struct zkl_active_list *list)
{
    free(list);
}
