/* TLS at the sockets of clients and of other members: records to and from a socket, plain bytes to and
 * from the core.
 *
 * A step of a handshake takes a millisecond or more of one CPU, so a thread does them, one after the
 * other. From zkl_secure_ask until `on_step` a connection's TLS is the thread's: its socket is not
 * read, and it has no output. Once the handshake is over all of it is the loop's.
 *
 * The thread has the certificates, too. Once a second it reloads the files that have changed, and
 * checks their expiry dates. For the admin HTTP server, whose handshakes are in web.c, it does only that. */
#ifndef ZKLUA_UV_SECURE_H
#define ZKLUA_UV_SECURE_H

#include <uv.h>

#include "zklua/server.h"
#include "zklua/tls.h"

#define ZKL_HANDSHAKES_MAX 1024      /* unless options say something else */
#define ZKL_HANDSHAKE_READ_MAX 16384 /* bytes, in one step */
#define ZKL_TLS_CHECK_MS 1000        /* the longest time between calls of zkl_handshakes_settle */

struct zkl_handshakes; /* the thread, and all that it has to do */
struct zkl_secure;     /* one connection */

struct zkl_handshakes_options {
    uv_loop_t *loop;
    const struct zkl_tls_options *tls;
    enum zkl_tls_port port;
    bool calls; /* others as well, with the same files; they have to show a certificate */
    uint32_t
        handshakes_max; /* that have begun. For one more, that one is cut off whose peer has said nothing
                                for longest; 0: ZKL_HANDSHAKES_MAX */
    void (*on_step)(void *connection);
    void (*on_crowded)(void *connection); /* it is to be cut off now */
};

/* The options of a member's outgoing connections, from those of its ports. */
struct zkl_tls_options zkl_secure_calling_options(const struct zkl_tls_options *accepting);

/* NULL: the log has said why. Before there are other threads. */
struct zkl_handshakes *zkl_handshakes_new(const struct zkl_handshakes_options *options);
/* Once a turn: tells of steps that are done, and gives the thread the next ones.
 * Returns whether an expiry date has changed. */
bool zkl_handshakes_settle(struct zkl_handshakes *all, int64_t wall_ms);
/* Replaces the hosts whose certificates are accepted, if `hosts` of the options restricts them. The
 * names are copied. Handshakes that are complete are not checked again. */
#define ZKL_HANDSHAKES_HOSTS_MAX 508 /* two member lists */
void zkl_handshakes_allow(struct zkl_handshakes *handshakes, const struct zkl_slice *hosts,
                          size_t count);
/* No more steps. Connections may still be freed; then, when the loop has ended, this. If the thread
 * is still busy after 2 s, as on a hung file system, it is abandoned and its memory is not freed. */
void zkl_handshakes_stop(struct zkl_handshakes *all);
void zkl_handshakes_free(struct zkl_handshakes *all);
/* zkl_tls_note_peer for a handshake that was made elsewhere. Skipped while the thread has a job. */
void zkl_handshakes_note_peer(struct zkl_handshakes *all, const struct zkl_tls *tls);
/* What four-letter words tell of TLS. */
void zkl_handshakes_report(struct zkl_handshakes *all, struct zkl_report *report);

/* `peer` is from where it has come; NULL: that does not matter. NULL: out of memory. */
struct zkl_secure *zkl_secure_new(struct zkl_handshakes *all, void *connection,
                                  const struct zkl_peer *peer);
/* The same for a server that we have called, and whose certificate has to be for `peer`, or for anybody if that is
 * NULL. The first step of its handshake is asked for. */
struct zkl_secure *zkl_secure_call(struct zkl_handshakes *all, void *connection, const char *peer);
void zkl_secure_free(struct zkl_secure *secure);

/* Whether nothing was heard from it yet. */
bool zkl_secure_is_new(const struct zkl_secure *secure);
/* Whether its socket may be read. */
bool zkl_secure_reads(const struct zkl_secure *secure);
/* Bytes of a handshake; copied. false: there is no room for one more, or no memory. */
bool zkl_secure_ask(struct zkl_secure *secure, struct zkl_slice records);

/* HANDSHAKE also while the thread has it. */
enum zkl_tls_state zkl_secure_state(const struct zkl_secure *secure);
const char *zkl_secure_error(const struct zkl_secure *secure);
/* Once the handshake is over: the connection, for questions about the peer's certificate. */
const struct zkl_tls *zkl_secure_tls(const struct zkl_secure *secure);
size_t zkl_secure_subject(const struct zkl_secure *secure, char *text, size_t size);

/* Once the handshake is over: as zkl_tls_feed, zkl_tls_read, zkl_tls_write and zkl_tls_end. */
void zkl_secure_feed(struct zkl_secure *secure, struct zkl_slice records);
size_t zkl_secure_read(struct zkl_secure *secure, uint8_t *to, size_t size);
size_t zkl_secure_write(struct zkl_secure *secure, struct zkl_slice bytes);
void zkl_secure_end(struct zkl_secure *secure); /* any number of times */

/* What goes to the socket next; up to the next call. */
struct zkl_slice zkl_secure_output(const struct zkl_secure *secure);
void zkl_secure_sent(struct zkl_secure *secure, size_t size);
/* The same bytes, with an address that stays until zkl_secure_drop; they count as sent. NULL: out of
 * memory. */
const uint8_t *zkl_secure_keep(struct zkl_secure *secure, struct zkl_slice output);
void zkl_secure_drop(struct zkl_secure *secure);

#endif
