/* The channels of a member (zklua/ensemble.h) as sockets: names to look up, connections to make and
 * to take, bytes both ways. Nobody is waited for. */
#ifndef ZKLUA_UV_MEMBERS_H
#define ZKLUA_UV_MEMBERS_H

#include "uv/common/listen.h"
#include "uv/peers/member_sasl.h"
#include "zklua/ensemble.h"
#include "zklua/tls.h"

struct zkl_members;
struct zkl_handshakes;

/* TLS between members. */
struct zkl_quorum_tls {
    struct zkl_tls_options options; /* of our two ports; others are called with the same files */
    bool calls;                     /* with it; otherwise only who calls may speak it */
    bool takes_plain;               /* who calls may do without */
    bool checks_names;              /* who is called has to be the host of its line */
};

struct zkl_members_options {
    struct zkl_member *member;
    struct zkl_allocator allocator;
    bool every_address;       /* listens at all of this machine's: quorumListenOnAllIPs */
    uint16_t observer_master_port;     /* 0: none */
    const struct zkl_quorum_tls *tls;  /* NULL: there is none */
    struct zkl_handshakes *handshakes; /* for it, with zkl_line_shook_hands and _crowded */
    const struct zkl_quorum_sasl *sasl; /* NULL: members do not authenticate by SASL */
    void (*wake)(void *user); /* something has come: the loop is to turn */
    void *user;
};

/* NULL: out of memory. */
struct zkl_members *zkl_members_new(uv_loop_t *loop, const struct zkl_members_options *options);
/* Listens at the election and quorum ports, or at neither. No member is called before that. */
bool zkl_members_open(struct zkl_members *members, struct zkl_listener_error *error);
/* Where the active list wants one of our two ports. */
void zkl_members_address(const struct zkl_members *members, enum zkl_port port,
                         char address[ZKL_ADDRESS_SIZE]);
/* Closes that port, and listens at `address` unless it is empty. Open connections stay. */
bool zkl_members_listen_at(struct zkl_members *members, enum zkl_port port, const char *address,
                           struct zkl_listener_error *error);
/* Does what the member wants: calls, writes, ends. Once in each turn. */
void zkl_members_settle(struct zkl_members *members);
/* From inside the server's work: sends a sign of life if one is due (zkl_member_interrupt). */
bool zkl_members_show_life(struct zkl_members *members, int64_t silent_ms);
/* When a call is to be given up, or ZKL_NEVER. */
int64_t zkl_members_deadline(const struct zkl_members *members);
/* Hangs up everywhere and tells the member no more. The loop closes the sockets, then frees it. */
void zkl_members_close(struct zkl_members *members);

#endif
