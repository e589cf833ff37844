/* The remote address of a TCP connection. */
#ifndef ZKLUA_UV_PEER_H
#define ZKLUA_UV_PEER_H

#include <uv.h>

#include "zklua/server.h"

/* An IPv4 address on an IPv6 socket is returned as IPv4. false: the connection is already gone. */
bool zkl_tcp_peer(const uv_tcp_t *socket, struct zkl_peer *peer);

#endif
