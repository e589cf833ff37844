/* The HTTP status of the AdminServer commands that zkl_server_command answers. */
#ifndef ZKLUA_SERVER_ADMINSERVER_H
#define ZKLUA_SERVER_ADMINSERVER_H

#include "zklua/server.h"

/* A failure has status 200, unless Apache ZooKeeper answers the same request with an error status. */
int zkl_server_command_status(const struct zkl_server *server, struct zkl_slice name, bool is_post,
                              bool may_change);

#endif
