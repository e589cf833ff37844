/* The value of a line server.N, in a zoo.cfg or in a member list:
 *
 *     HOST:QUORUM:ELECTION[:ROLE][|MORE ADDRESSES][;[CLIENT][;SECURE]]
 *
 * CLIENT and SECURE are the [HOST:]PORT for plaintext and for TLS clients. Apache ZooKeeper has
 * SECURE since 3.10.
 *
 * Splitting never fails: a part that is missing is empty. Each caller checks the parts that it needs. */
#ifndef ZKLUA_WIRE_MEMBER_LINE_H
#define ZKLUA_WIRE_MEMBER_LINE_H

#include "zklua/base.h"

/* CLIENT or SECURE. */
struct zkl_client_part {
    struct zkl_slice text; /* empty: the line has none */
    struct zkl_slice host, port;
    bool has_host; /* it may still be empty, as in ";:2181" */
};

/* The slices point into the value. Hosts keep the brackets of an IPv6 address. */
struct zkl_member_line {
    struct zkl_slice addresses;                              /* all before the `;` */
    struct zkl_slice host, quorum_port, election_port, role; /* of the first address */
    size_t field_count;                                      /* of the first address, at most 5 */
    bool has_several_addresses;
    bool is_observer;                  /* by the role of any address, in any letter case */
    struct zkl_client_part clients[2]; /* CLIENT, and all after it */
};

struct zkl_member_line zkl_member_line_split(struct zkl_slice value);
/* "::1" for "[::1]". Returns any other text unchanged. */
struct zkl_slice zkl_without_brackets(struct zkl_slice field);

#endif
