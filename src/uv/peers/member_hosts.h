/* The hosts for which quorum TLS accepts the certificate of a connecting peer. */
#ifndef ZKLUA_UV_MEMBER_HOSTS_H
#define ZKLUA_UV_MEMBER_HOSTS_H

#include "uv/common/secure.h"
#include "zklua/ensemble.h"

/* Returns their number. They borrow from the member's lists, and may repeat. */
size_t zkl_member_hosts(const struct zkl_member *member,
                        struct zkl_slice hosts[ZKL_HANDSHAKES_HOSTS_MAX]);

#endif
