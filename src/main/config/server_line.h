/* A line server.N of a zoo.cfg: who is a member of the ensemble, and where. */
#ifndef ZKLUA_MAIN_SERVER_LINE_H
#define ZKLUA_MAIN_SERVER_LINE_H

#include <stdbool.h>
#include <stdint.h>

#include "zklua/ensemble.h"

#define ZKL_SERVER_HOST_MAX 256

struct zkl_line_client {
    char host[ZKL_SERVER_HOST_MAX]; /* "": the line has none */
    int32_t port;                   /* -1: the line has none */
};

struct zkl_server_line {
    int64_t id;
    int line; /* of the file */
    bool observer;
    char host[ZKL_SERVER_HOST_MAX]; /* without brackets */
    uint16_t quorum_port, election_port;
    struct zkl_line_client clients[ZKL_CLIENT_KINDS];
    bool grouped; /* by a line group.N: cfg_groups.c */
    int64_t group, weight;
};

/* `value` is what stands behind `server.N=`:
 *     HOST:QUORUM:ELECTION[:participant|:observer][;[[HOST:]PORT][;[HOST:]TLS_PORT]]
 * NULL, or what is wrong with it. `id` and `line` stay as they are. */
const char *zkl_server_line_read(const char *value, struct zkl_server_line *server);

#endif
