/* See line_input.h. */
#define _POSIX_C_SOURCE 200809L

#include "uv/peers/line_input.h"

#include <stdio.h>

#include "uv/host.h"
#include "uv/peers/line_log.h"
#include "uv/peers/line_login.h"
#include "uv/peers/line_output.h"
#include "uv/peers/member_hosts.h"

#define HANDSHAKE 22 /* a record of TLS begins with it, and nothing that members say */

static void feed_plain(struct zkl_line *line, const uint8_t *bytes, size_t size)
{
    if (line->channel != NULL) {
        zkl_channel_feed(line->channel, bytes, size, zkl_host_clock());
    } else {
        zkl_member_login_feed(line->login, (struct zkl_slice) { bytes, size });
    }
}

static void on_login_step(void *line)
{
    zkl_line_advance(line);
}

void zkl_line_begin(struct zkl_line *line)
{
    const struct zkl_quorum_sasl *sasl = line->all->options.sasl;
    if (sasl == NULL || (line->dial != 0 && !sasl->authenticates)) {
        zkl_line_join(line);
        return;
    }
    line->login = zkl_line_login_new(line, on_login_step);
    if (line->login == NULL) {
        zkl_line_fail(line, "cannot be called");
    } else {
        zkl_line_advance(line);
    }
}

/* --- TLS -------------------------------------------------------------------------------------- */

static void tell_of_tls(const struct zkl_line *line, const char *why)
{
    char text[ZKL_LINE_REASON_SIZE];
    snprintf(
        text, sizeof text,
        "%s; each member needs a certificate for the host in its server.N entry, issued by a CA "
        "in the other members' ssl.quorum.trustStore.location. Apache ZooKeeper 3.9.6 needs both "
        "the host's name and its IP address in it, or fips-mode=false",
        why);
    zkl_line_tell(line, text);
}

/* Its certificate is wrong, or ours is. */
static void refuse(struct zkl_line *line, const char *why)
{
    tell_of_tls(line, why);
    zkl_member_login_free(line->login); /* the fault is not in the authentication */
    line->login = NULL;
    zkl_line_write(line); /* its last record says why, and the peer has to hear that */
    if (zkl_line_is_open(line)) zkl_line_end_early(line, "does not get through TLS, see the log");
}

/* All that is there in plain, and what follows from the state behind it. */
static void take_plain(struct zkl_line *line)
{
    uint8_t bytes[16384]; /* a record */
    size_t size;
    while ((size = zkl_secure_read(line->secure, bytes, sizeof bytes)) > 0) {
        feed_plain(line, bytes, size);
    }
    enum zkl_tls_state state = zkl_secure_state(line->secure);
    if (state == ZKL_TLS_FAILED) {
        refuse(line, zkl_secure_error(line->secure));
    } else if (line->login != NULL) {
        zkl_line_advance(line);
    } else if (state == ZKL_TLS_ENDED) {
        zkl_line_hang_up(line);
    }
}

/* Who takes part in a handshake answers within a moment, and stands behind those who do not. */
static void take_part(struct zkl_line *line)
{
    zkl_list_remove(&line->link);
    zkl_list_push(&line->all->list, &line->link);
}

static void take_records(struct zkl_line *line, struct zkl_slice records)
{
    if (zkl_secure_is_new(line->secure) && records.base[0] != HANDSHAKE) {
        if (!line->all->options.tls->takes_plain) {
            zkl_line_tell(line, "the peer does not use TLS; set sslQuorum=true on the peer too");
            zkl_line_close(line);
            return;
        }
        zkl_secure_free(line->secure);
        line->secure = NULL;
        zkl_line_begin(line);
        if (!zkl_line_is_open(line)) return;
        feed_plain(line, records.base, records.size);
        if (line->login != NULL) zkl_line_advance(line);
    } else if (zkl_line_carries_plain(line)) {
        zkl_secure_feed(line->secure, records);
        take_plain(line);
    } else if (zkl_secure_ask(line->secure, records)) {
        take_part(line);
        zkl_line_set_reading(line, false);
    } else {
        zkl_line_fail(line, "cannot be called");
    }
}

static void accept_peer(struct zkl_line *line)
{
    zkl_line_begin(line);
    if (zkl_line_is_open(line)) take_plain(line);
}

void zkl_line_reject_address(struct zkl_line *line)
{
    char why[2 * ZKL_TLS_MESSAGE_SIZE];
    zkl_address_check_explain(line->address_check, why, sizeof why);
    refuse(line, why);
}

static void on_address_checked(void *user, bool matches)
{
    struct zkl_line *line = user;
    if (!matches) {
        zkl_line_reject_address(line);
        return;
    }
    zkl_address_check_free(line->address_check);
    line->address_check = NULL;
    accept_peer(line);
    line->all->options.wake(line->all->options.user);
}

/* The socket is not read meanwhile. The address that was dialed proves nothing: the peer may have
 * announced it itself. */
static void check_address(struct zkl_line *line)
{
    struct zkl_slice hosts[ZKL_HANDSHAKES_HOSTS_MAX] = { zkl_text(line->host) };
    size_t count = line->dial != 0 ? 1 : zkl_member_hosts(line->all->options.member, hosts);
    line->address_check = zkl_address_check_begin(line->all->loop, zkl_secure_tls(line->secure),
                                                  hosts, count, on_address_checked, line);
    if (line->address_check != NULL) return;
    zkl_line_tell(line, "cannot resolve host names to check the peer's certificate: out of memory "
                        "or threads");
    zkl_line_fail(line, "cannot be called");
}

void zkl_line_shook_hands(void *user)
{
    struct zkl_line *line = user;
    if (!zkl_line_is_open(line)) return;
    enum zkl_tls_state state = zkl_secure_state(line->secure);
    if (state == ZKL_TLS_FAILED) {
        refuse(line, zkl_secure_error(line->secure));
        return;
    }
    zkl_line_write(line);
    if (!zkl_line_is_open(line)) return;
    if (state == ZKL_TLS_HANDSHAKE) {
        take_part(line);
        zkl_line_set_reading(line, true);
    } else if (zkl_tls_needs_address_check(zkl_secure_tls(line->secure))) {
        check_address(line);
    } else {
        accept_peer(line);
    }
}

void zkl_line_crowded(void *line)
{
    zkl_line_fail(line, "cannot be called");
}

/* --- the socket ------------------------------------------------------------------------------- */

/* Somebody who speaks TLS, and nobody here does. */
static bool is_misled(struct zkl_line *line, uint8_t first)
{
    bool begins = !line->heard;
    line->heard = true;
    return begins && first == HANDSHAKE && line->id == ZKL_NO_SERVER &&
           line->all->options.tls == NULL;
}

void zkl_line_on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct zkl_line *line = stream->data;
    if (!zkl_line_is_open(line)) return;
    if (size < 0) {
        zkl_line_end_early(line, "hangs up when TLS begins");
    } else if (size > 0 && line->secure != NULL) {
        take_records(line, (struct zkl_slice) { (const uint8_t *)buffer->base, (size_t)size });
    } else if (size > 0 && is_misled(line, (uint8_t)buffer->base[0])) {
        zkl_line_tell(line, "the peer uses TLS; set sslQuorum=true on this server too");
        zkl_line_hang_up(line);
    } else if (size > 0) {
        feed_plain(line, (const uint8_t *)buffer->base, (size_t)size);
        if (line->login != NULL) zkl_line_advance(line);
    }
}
