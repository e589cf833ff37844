/* See peer.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/common/peer.h"

#include <string.h>

bool zkl_tcp_peer(const uv_tcp_t *socket, struct zkl_peer *peer)
{
    memset(peer, 0, sizeof *peer);
    struct sockaddr_storage name;
    int size = sizeof name;
    if (uv_tcp_getpeername(socket, (struct sockaddr *)&name, &size) != 0) {
        return false;
    }
    static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff }; /* ::ffff:1.2.3.4 */
    if (name.ss_family == AF_INET) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)&name;
        memcpy(peer->address, &v4->sin_addr, 4);
        peer->address_size = 4;
        peer->port = ntohs(v4->sin_port);
    } else if (name.ss_family == AF_INET6) {
        const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)&name;
        bool is_v4 = memcmp(&v6->sin6_addr, mapped, sizeof mapped) == 0;
        peer->address_size = is_v4 ? 4 : 16;
        memcpy(peer->address, (const uint8_t *)&v6->sin6_addr + (is_v4 ? 12 : 0),
               peer->address_size);
        peer->port = ntohs(v6->sin6_port);
    }
    return peer->address_size > 0;
}
