/* zklua's one addition to the client protocol. A ping whose record is the int32 1 asks the server to
 * answer this ping and all later ones on the connection without regard to the order of requests.
 * Apache ZooKeeper 3.4 to 3.9 never reads the record of a ping (FinalRequestProcessor).
 *
 * Nor does zetcd (readReqOp). Envoy's ZooKeeper filter (DecoderImpl::decode) forwards the record, but
 * counts a decoder error. ClickHouse Keeper (KeeperTCPHandler) would misread it, so the client omits
 * it if the session password is all zeros, as Keeper's is. */
#ifndef ZKLUA_WIRE_EARLY_PING_H
#define ZKLUA_WIRE_EARLY_PING_H

#include "wire/bytes.h"
#include "zklua/wire.h"

#define ZKL_EARLY_PING 1

/* `body` is the ping's header and record. */
static inline bool zkl_ping_asks_early(struct zkl_slice body)
{
    return body.size == ZKL_REQUEST_HEADER_SIZE + sizeof(int32_t) &&
           zkl_load_i32(body.base + ZKL_REQUEST_HEADER_SIZE) == ZKL_EARLY_PING;
}

#endif
