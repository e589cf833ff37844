/* Where a member accepts plaintext and TLS clients, as its line in the member list changes. */
#ifndef ZKLUA_UV_CLIENT_BINDING_H
#define ZKLUA_UV_CLIENT_BINDING_H

#include "zklua/ensemble.h"

#define ZKL_BINDING_HOST_SIZE 1024

struct zkl_client_port {
    char host[ZKL_BINDING_HOST_SIZE]; /* without brackets; "": every address */
    int32_t port;                     /* -1: none */
    /* What the member's line said last. zoo.cfg may have overridden it. */
    char line_host[ZKL_BINDING_HOST_SIZE];
    uint16_t line_port; /* 0: the line had no such address */
    bool was_in_line;   /* at some time since the start */
};

struct zkl_client_binding {
    struct zkl_client_port ports[ZKL_CLIENT_KINDS];
};

/* `host` and `port` are the result of zoo.cfg, and `line` is from the member's line there. */
void zkl_client_port_init(struct zkl_client_port *self, const char *host, int32_t port,
                          const struct zkl_client_address *line);
/* Adopts the client addresses of `own` that have changed. A wildcard in the line does not lift a
 * restriction by clientPortAddress. An address that leaves the line is closed, unless the line then
 * has no client address at all. */
void zkl_client_binding_follow(struct zkl_client_binding *binding,
                               const struct zkl_member_address *own);
/* Whether the line alone gives this address, so that zoo.cfg needs no key for it. */
bool zkl_client_port_is_in_line(const struct zkl_client_port *self);

#endif
