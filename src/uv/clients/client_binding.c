/* See client_binding.h. */
#include "uv/clients/client_binding.h"

#include <stdio.h>
#include <string.h>

#include "ensemble/membership/config.h"
#include "wire/member_line.h"

static void copy_host(char to[ZKL_BINDING_HOST_SIZE], struct zkl_slice host)
{
    to[0] = '\0';
    if (host.size == 0) return;
    host = zkl_without_brackets(host);
    if ((host.size == 1 && host.base[0] == '*') || zkl_host_is_wildcard(host)) return;
    snprintf(to, ZKL_BINDING_HOST_SIZE, "%.*s", (int)host.size, (const char *)host.base);
}

static void remember_line(struct zkl_client_port *self, const struct zkl_client_address *line)
{
    copy_host(self->line_host, line->host);
    self->line_port = line->port;
    if (line->port != 0) self->was_in_line = true;
}

void zkl_client_port_init(struct zkl_client_port *self, const char *host, int32_t port,
                          const struct zkl_client_address *line)
{
    *self = (struct zkl_client_port) { .port = port };
    copy_host(self->host, zkl_text(host));
    if (strcmp(host, "0.0.0.0") == 0) strcpy(self->host, host); /* it excludes IPv6 */
    remember_line(self, line);
}

static void follow(struct zkl_client_port *self, const struct zkl_client_address *line,
                   bool has_other)
{
    const struct zkl_client_port before = *self;
    remember_line(self, line);
    if (line->port == before.line_port && strcmp(self->line_host, before.line_host) == 0) return;
    if (line->port == 0) {
        if (has_other) self->port = -1;
        return;
    }
    bool is_restricted = strcmp(before.host, before.line_host) != 0;
    if (self->line_host[0] != '\0' || !is_restricted) strcpy(self->host, self->line_host);
    self->port = line->port;
}

void zkl_client_binding_follow(struct zkl_client_binding *binding,
                               const struct zkl_member_address *own)
{
    const struct zkl_client_address *plain = &own->clients[ZKL_CLIENTS_PLAIN];
    const struct zkl_client_address *tls = &own->clients[ZKL_CLIENTS_TLS];
    follow(&binding->ports[ZKL_CLIENTS_PLAIN], plain, tls->port != 0);
    follow(&binding->ports[ZKL_CLIENTS_TLS], tls, plain->port != 0);
}

/* A list writes "every address" as 0.0.0.0, which alone would be IPv4 only. */
bool zkl_client_port_is_in_line(const struct zkl_client_port *self)
{
    return self->host[0] != '\0' && self->port == self->line_port &&
           strcmp(self->host, self->line_host) == 0;
}
