/* See server_line.h. */
#define _POSIX_C_SOURCE 200809L /* inet_pton */

#include "main/config/server_line.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#include "wire/member_line.h"

enum { ROLE_SIZE = 16 };

static const char usage[] =
    "must be HOST:2888:3888, optionally followed by :observer and ;CLIENT_PORT";

/* Without its brackets. false: it is too long, or a bracket does not enclose all of it. */
static bool copy_field(struct zkl_slice field, char *text, size_t capacity)
{
    struct zkl_slice inner = zkl_without_brackets(field);
    bool has_stray_bracket = inner.size == field.size && field.size > 0 && field.base[0] == '[';
    if (has_stray_bracket || inner.size >= capacity) return false;
    memcpy(text, inner.base, inner.size);
    text[inner.size] = '\0';
    return true;
}

static int32_t read_port(struct zkl_slice text)
{
    int32_t port = 0;
    size_t first = text.size > 0 && text.base[0] == '+' ? 1 : 0;
    if (text.size == first) return -1;
    for (size_t i = first; i < text.size; i++) {
        if (text.base[i] < '0' || text.base[i] > '9' || port > 65535) return -1;
        port = port * 10 + (text.base[i] - '0');
    }
    return port <= 65535 ? port : -1;
}

/* Without brackets only an IPv6 address may contain `:`. "zk1:2181:2182" is a mistake. */
static bool has_stray_colon(const char *host)
{
    struct in6_addr address;
    return strchr(host, ':') != NULL && inet_pton(AF_INET6, host, &address) != 1;
}

static bool read_client(const struct zkl_client_part *part, struct zkl_line_client *client)
{
    if (part->text.size == 0) return true;
    if (!copy_field(part->host, client->host, sizeof client->host)) return false;
    bool has_brackets = part->host.size > 0 && part->host.base[0] == '[';
    if (!has_brackets && has_stray_colon(client->host)) return false;
    if (strchr(client->host, ';') != NULL) return false; /* a third address */
    if (part->has_host && client->host[0] == '\0') {
        /* Java resolves an empty host name to the loopback address. */
        strcpy(client->host, "127.0.0.1");
    }
    client->port = read_port(part->port);
    return client->port >= 0;
}

static const char *read_member(const struct zkl_member_line *line, struct zkl_server_line *server)
{
    char role[ROLE_SIZE];
    if (line->has_several_addresses)
        return "has several addresses: only one address per member is supported";
    if (line->field_count < 3 || line->field_count > 4 ||
        !copy_field(line->host, server->host, sizeof server->host) ||
        !copy_field(line->role, role, sizeof role)) {
        return usage;
    }
    if (server->host[0] == '\0') strcpy(server->host, "localhost"); /* as in Java */
    int32_t quorum = read_port(line->quorum_port), election = read_port(line->election_port);
    if (quorum <= 0 || election <= 0) {
        return "has an invalid port: expected a number from 1 to 65535";
    }
    server->quorum_port = (uint16_t)quorum;
    server->election_port = (uint16_t)election;
    server->observer = role[0] != '\0' && line->is_observer;
    if (role[0] != '\0' && !server->observer && strcasecmp(role, "participant") != 0) {
        return "has an invalid role: expected participant or observer";
    }
    return quorum == election ? "uses the same port as quorum port and election port" : NULL;
}

const char *zkl_server_line_read(const char *value, struct zkl_server_line *server)
{
    struct zkl_member_line line = zkl_member_line_split(zkl_text(value));
    struct zkl_line_client *plain = &server->clients[ZKL_CLIENTS_PLAIN];
    struct zkl_line_client *tls = &server->clients[ZKL_CLIENTS_TLS];
    *plain = *tls = (struct zkl_line_client) { .port = -1 };
    if (strpbrk(value, "\"'") != NULL) return "contains quotes, which are part of a value: remove them";
    if (strchr(value, '#') != NULL) return "contains a comment: move it to a line of its own";
    if (!read_client(&line.clients[ZKL_CLIENTS_PLAIN], plain)) {
        return "has an invalid client address after ';': expected PORT or ADDRESS:PORT";
    }
    if (!read_client(&line.clients[ZKL_CLIENTS_TLS], tls)) {
        return "has an invalid TLS address after the second ';': expected PORT or ADDRESS:PORT";
    }
    if (line.addresses.size >= 2 * (size_t)ZKL_SERVER_HOST_MAX) return "is too long";
    return read_member(&line, server);
}
