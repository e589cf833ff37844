/* The canonical form of a URL's path, under which Apache ZooKeeper's AdminServer finds a command. */
#ifndef ZKLUA_UV_URL_PATH_H
#define ZKLUA_UV_URL_PATH_H

#include "zklua/server.h"

/* Removes ";parameters", decodes the escapes of printable ASCII, and resolves "." and "..". Empty
 * segments stay. The result is in `buffer`, which needs path.size bytes. */
struct zkl_slice zkl_url_path_normalize(struct zkl_slice path, uint8_t *buffer);

#endif
