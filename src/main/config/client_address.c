/* See client_address.h. */
#define _POSIX_C_SOURCE 200809L /* getaddrinfo */

#include "main/config/client_address.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "ensemble/membership/config.h"

/* `host` without the brackets of an IPv6 address. */
static void strip_brackets(const char *host, char bare[ZKL_ZOO_CFG_LIST_MAX])
{
    if (host[0] == '[') host++;
    snprintf(bare, ZKL_ZOO_CFG_LIST_MAX, "%.*s", (int)strcspn(host, "]"), host);
}

static bool is_wildcard(const char *host)
{
    return strcmp(host, "*") == 0 || zkl_host_is_wildcard(zkl_text(host));
}

static bool contains(const struct addrinfo *list, const struct addrinfo *address)
{
    for (; list != NULL; list = list->ai_next) {
        if (list->ai_addrlen == address->ai_addrlen &&
            memcmp(list->ai_addr, address->ai_addr, address->ai_addrlen) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether `other` stands for every address that `host` stands for. */
static bool is_within(const char *host, const char *other)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *inner, *outer;
    if (strcmp(host, other) == 0) return true;
    if (getaddrinfo(host, NULL, &hints, &inner) != 0) return false;
    bool within = getaddrinfo(other, NULL, &hints, &outer) == 0;
    if (within) {
        for (const struct addrinfo *each = inner; each != NULL; each = each->ai_next) {
            within = within && contains(outer, each);
        }
        freeaddrinfo(outer);
    }
    freeaddrinfo(inner);
    return within;
}

/* The two keys of zoo.cfg for one kind of clients. */
struct keys {
    const char *name; /* of the port; the other key ends in "Address" */
    int32_t *port;
    char *address;
};

static bool merge(struct keys keys, const struct zkl_server_line *own, int kind,
                  zkl_cfg_tell_fn *tell, void *user)
{
    char setting[ZKL_ZOO_CFG_LIST_MAX], text[2 * ZKL_ZOO_CFG_LIST_MAX];
    const char *line = own->clients[kind].host;
    int32_t port = own->clients[kind].port;
    if (port < 0) return true;
    bool has_setting = *keys.port >= 0 || keys.address[0] != '\0';
    if (*keys.port < 0) *keys.port = port;
    if (*keys.port != port) {
        snprintf(text, sizeof text,
                 "port %d of server.%lld is ignored: %s=%d takes precedence. Make them the "
                 "same, as Apache ZooKeeper requires",
                 port, (long long)own->id, keys.name, *keys.port);
        tell(user, ZKL_CFG_NOTE, own->line, text);
    }
    strip_brackets(keys.address, setting);
    if (has_setting && is_wildcard(line)) return true;
    if (!is_wildcard(setting) && is_within(setting, line)) return true;
    if (is_wildcard(setting) || is_within(line, setting)) {
        strcpy(keys.address, line);
        return true;
    }
    snprintf(text, sizeof text,
             "%sAddress=%s differs from the client address %s of server.%lld: remove one, "
             "or make them the same",
             keys.name, keys.address, line, (long long)own->id);
    tell(user, ZKL_CFG_ERROR, own->line, text);
    return false;
}

bool zkl_client_address_merge(struct zkl_zoo_cfg *cfg, const struct zkl_server_line *own,
                              zkl_cfg_tell_fn *tell, void *user)
{
    struct keys plain = { "clientPort", &cfg->client_port, cfg->client_address };
    struct keys tls = { "secureClientPort", &cfg->tls.port, cfg->tls.address };
    return merge(plain, own, ZKL_CLIENTS_PLAIN, tell, user) &&
           merge(tls, own, ZKL_CLIENTS_TLS, tell, user);
}

bool zkl_lines_have_port(const struct zkl_zoo_cfg *cfg, int kind)
{
    for (size_t i = 0; i < cfg->server_count; i++) {
        if (cfg->servers[i].clients[kind].port >= 0) return true;
    }
    return false;
}
