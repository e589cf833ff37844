/* See member_hosts.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/peers/member_hosts.h"

#include "ensemble/membership/config.h"

static size_t add_hosts(struct zkl_slice text, struct zkl_slice *hosts)
{
    struct zkl_config_view view;
    if (text.size == 0 || zkl_config_read(text, &view) != ZKL_OK) return 0;
    for (size_t i = 0; i < view.config.count; i++) hosts[i] = view.config.servers[i].host;
    return view.config.count;
}

/* A proposed list needs a quorum too, so its servers must be able to connect. */
size_t zkl_member_hosts(const struct zkl_member *member,
                        struct zkl_slice hosts[ZKL_HANDSHAKES_HOSTS_MAX])
{
    size_t count = add_hosts(zkl_member_list(member), hosts);
    return count + add_hosts(zkl_member_proposed_list(member), hosts + count);
}
