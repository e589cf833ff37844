/* One socket and its connection in the core, for the files that serve it: accept.c, connection.c. */
#ifndef ZKLUA_UV_CONNECTION_H
#define ZKLUA_UV_CONNECTION_H

#include "uv/host.h"

enum connection_state {
    STATE_SERVED,
    STATE_DRAINING, /* to be closed after its output */
    STATE_LINGERING /* nothing more to write; the peer is to hang up */
};

struct connection {
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } socket;
    struct zkl_host *host;
    struct zkl_connection *core; /* NULL once the core was told of the end */
    struct zkl_secure *secure;   /* NULL: without TLS */
    struct zkl_exchange *login;  /* NULL: none has begun */
    struct zkl_process *owner;   /* the process at the other end; NULL: not watched */
    int64_t session_id;          /* that it is known to have attached */
    enum connection_state state;
    struct zkl_list link; /* the host's list of this state */
    bool may_be_plain;    /* its port is for both */
    bool reading;
    bool unheard;      /* the peer takes nothing more; what it said before still counts */
    struct zkl_list backlog; /* in host->backlogs */
    size_t written;          /* bytes offered to its socket since that was last found empty */
    int unsent;              /* bytes that waited for the peer to read, at the last check */
    size_t write_size; /* under way in `request`, 0: nothing */
    union {
        uv_write_t write;
        uv_shutdown_t shutdown;
    } request;
    int64_t close_by_ms;
};

/* false: the peer has reset it already. What it sent could still be read, but nobody says whose it is,
 * and a peer without an address is a local one. */
bool zkl_host_describe_peer(const struct connection *connection, struct zkl_peer *peer);

void zkl_host_set_reading(struct connection *connection, bool reading);
/* The end, at once. */
void zkl_host_cut(struct connection *connection);

#endif
