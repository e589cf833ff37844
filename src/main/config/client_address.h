/* Where clients connect: clientPort, clientPortAddress, the same two keys for TLS, and the end of the
 * server's own line server.N can each set it. The server never listens more widely than one of them
 * allows. */
#ifndef ZKLUA_MAIN_CLIENT_ADDRESS_H
#define ZKLUA_MAIN_CLIENT_ADDRESS_H

#include "main/config/zoo_cfg.h"

/* Sets the client addresses and ports of `cfg`. false: two addresses conflict, which is reported. */
bool zkl_client_address_merge(struct zkl_zoo_cfg *cfg, const struct zkl_server_line *own,
                              zkl_cfg_tell_fn *tell, void *user);

/* `kind` is ZKL_CLIENTS_PLAIN or ZKL_CLIENTS_TLS. */
bool zkl_lines_have_port(const struct zkl_zoo_cfg *cfg, int kind);

#endif
