/* Ways to other members as sockets: calls.c opens one, then it carries the bytes of a channel.
 * members.c says when.
 *
 * With TLS the member hears of a line when its handshake is done, so that nobody speaks to it whose
 * certificate is wrong. Records then stand between socket and channel (secure.h). SASL
 * authentication comes next, also before the member hears of the line (member_login.h).
 *
 * line.c has the life cycle of a line. It calls none of the line_*.c files, which move the bytes. */
#ifndef ZKLUA_UV_LINE_H
#define ZKLUA_UV_LINE_H

#include <uv.h>

#include "base/list.h"
#include "uv/peers/address_check.h"
#include "uv/peers/lookup.h"
#include "uv/peers/member_login.h"
#include "uv/peers/members.h"
#include "zklua/ensemble.h"

#define ZKL_LINES_MAX 1024 /* of all members together; one more is turned away */
#define ZKL_TOLD_MAX 16    /* complaints in a minute, each once */

struct zkl_lines;

struct zkl_line {
    uv_tcp_t socket;
    struct zkl_lines *all;
    struct zkl_list link;
    struct zkl_channel *channel; /* NULL: not connected yet, or over */
    struct zkl_secure *secure;   /* NULL: without TLS, or not connected yet */
    struct zkl_member_login *login; /* NULL: no SASL authentication is in progress */
    struct zkl_address_check *address_check; /* NULL: none is in progress */
    enum zkl_port port;
    uint8_t origin;              /* a hash of its address */
    uint64_t dial;               /* its number; 0: accepted, a spare, or already reported */
    int64_t id;                  /* the server dialed; ZKL_NO_SERVER: an accepted line */
    char host[256];              /* of that member's line */
    char name[256], service[8];  /* the host and port to resolve */
    uint64_t connecting;         /* the dial that its pending TCP connect is for, or 0 */
    struct sockaddr_storage target; /* of that connect */
    int64_t give_up_ms;
    /* When another address of the name is tried or looked up; with `login`, when the peer is
     * admitted without authentication. ZKL_NEVER: neither. */
    int64_t other_ms;
    bool has_socket, reading;
    bool heard;                /* something, where there is no TLS */
    struct zkl_lookup *lookup; /* of its name; NULL: none is under way */
    uv_connect_t connect;
    struct addrinfo *addresses, *next; /* of the name; `next` is tried after this one */
    uv_write_t write;
    size_t write_size; /* under way, 0: nothing */
};

/* What the log does not have again before that time. */
struct zkl_told {
    uint32_t hash;
    int64_t again_ms;
};

struct zkl_lines {
    uv_loop_t *loop;
    struct zkl_members_options options;
    uv_read_cb on_read;   /* receives the input of every line */
    struct zkl_list list; /* of struct zkl_line */
    size_t count;         /* until the loop has closed them */
    bool closed;
    struct zkl_told told[ZKL_TOLD_MAX];
    uint8_t input[256 * 1024]; /* feed takes all of it */
};

/* NULL: out of memory. */
struct zkl_lines *zkl_lines_new(uv_loop_t *loop, const struct zkl_members_options *options,
                                uv_read_cb on_read);
/* Hangs up everywhere and tells the member no more. The loop closes the sockets, then `lines` is freed. */
void zkl_lines_close(struct zkl_lines *lines);

void zkl_line_hang_up(struct zkl_line *line);

/* Gives the line to the member as a channel. */
void zkl_line_join(struct zkl_line *line);
/* Closes a line that has no channel yet, and tells the member if it dialled it. */
void zkl_line_fail(struct zkl_line *line, const char *why);
/* Closes it without telling the member. */
void zkl_line_close(struct zkl_line *line);
/* Frees a line whose socket is closed. */
void zkl_line_forget(struct zkl_line *line);
void zkl_line_set_reading(struct zkl_line *line, bool reading);
bool zkl_line_is_open(const struct zkl_line *line);
/* Plaintext goes to the member, or before that to the authentication. */
bool zkl_line_carries_plain(const struct zkl_line *line);

#endif
