/* See member_login.h. */
#define _POSIX_C_SOURCE 200809L

#include "uv/peers/member_login.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "ensemble/protocol/auth_packet.h"
#include "ensemble/protocol/notice.h"
#include "uv/common/background.h"

enum phase {
    HELLO,   /* a server on the election port waits for it */
    OPENING, /* a server waits for the first packet; a learner has not made it yet */
    TOKENS,
    VERDICT,  /* a learner has sent its last token */
    ACCEPTED, /* a learner checks the token that came with SUCCESS */
    PASSED,
    FAILED
};

struct zkl_member_login {
    struct zkl_member_login_options options;
    enum phase phase;
    struct zkl_buffer hello; /* the peer's, or ours until the first token is ready */
    struct zkl_buffer input, output;
    char error[2 * ZKL_SASL_MESSAGE_SIZE];
    struct zkl_background *step; /* NULL: none. Otherwise the thread owns the fields below */
    struct zkl_member_sasl *exchange;
    struct zkl_buffer token;
    enum zkl_sasl_state result;
};

static const char UNAUTHENTICATED[] =
    "the peer does not authenticate; set quorum.auth.enableSasl=true and "
    "quorum.auth.learnerRequireSasl=true on it. For DIGEST-MD5, Apache ZooKeeper 3.9.4 and later "
    "also need fips-mode=false";
static const char UNSUPPORTED[] =
    "it does not take part in the exchange; set quorum.auth.enableSasl=true on it, or see its log";

static atomic_int threads;

static bool is_server(const struct zkl_member_login *login)
{
    return login->options.host == NULL;
}

static struct zkl_slice content(const struct zkl_buffer *buffer)
{
    size_t size = zkl_buffer_size(buffer);
    return (struct zkl_slice) { size > 0 ? zkl_buffer_start(buffer) : NULL, size };
}

static void fail(struct zkl_member_login *login, const char *why)
{
    if (login->phase == FAILED) return;
    login->phase = FAILED;
    snprintf(login->error, sizeof login->error, "%s", why);
}

static void append(struct zkl_member_login *login, struct zkl_buffer *to, struct zkl_slice bytes)
{
    if (bytes.size > 0 && !zkl_buffer_append(to, bytes.base, bytes.size)) {
        fail(login, "out of memory");
    }
}

/* Gives a writer that has measured its output the room for it. */
static bool reserve(struct zkl_member_login *login, struct zkl_buffer *in,
                    struct zkl_writer *writer)
{
    if (!zkl_buffer_reserve(in, writer->size)) {
        fail(login, "out of memory");
        return false;
    }
    *writer = (struct zkl_writer) { zkl_buffer_end(in), writer->size, 0 };
    return true;
}

static void send_packet(struct zkl_member_login *login, enum zkl_auth_status status,
                        struct zkl_slice token)
{
    const struct zkl_auth_packet packet = { status, token };
    struct zkl_writer writer = { NULL, 0, 0 };
    zkl_auth_packet_write(&writer, &packet);
    if (!reserve(login, &login->output, &writer)) return;
    zkl_auth_packet_write(&writer, &packet);
    zkl_buffer_commit(&login->output, writer.size);
}

/* --- new and free -------------------------------------------------------------------------- */

static void write_hello(struct zkl_member_login *login, const struct zkl_member_address *own)
{
    struct zkl_writer writer = { NULL, 0, 0 };
    zkl_hello_write(&writer, own->id, own->host, own->election_port);
    if (!reserve(login, &login->hello, &writer)) return;
    zkl_hello_write(&writer, own->id, own->host, own->election_port);
    zkl_buffer_commit(&login->hello, writer.size);
}

struct zkl_member_login *zkl_member_login_new(const struct zkl_member_login_options *options)
{
    struct zkl_member_login *login = calloc(1, sizeof *login);
    if (login == NULL) return NULL;
    login->options = *options;
    login->exchange = zkl_member_sasl_new(options->sasl, options->host);
    if (login->exchange == NULL) {
        free(login);
        return NULL;
    }
    zkl_buffer_init(&login->hello, &options->allocator);
    zkl_buffer_init(&login->input, &options->allocator);
    zkl_buffer_init(&login->output, &options->allocator);
    zkl_buffer_init(&login->token, &options->allocator);
    bool has_hello = options->port == ZKL_PORT_ELECTION;
    login->phase = has_hello && is_server(login) ? HELLO : OPENING;
    if (has_hello && !is_server(login)) write_hello(login, options->own);
    return login;
}

static void discard(void *argument)
{
    struct zkl_member_login *login = argument;
    zkl_member_sasl_free(login->exchange);
    zkl_buffer_free(&login->hello);
    zkl_buffer_free(&login->input);
    zkl_buffer_free(&login->output);
    zkl_buffer_free(&login->token);
    free(login);
}

void zkl_member_login_free(struct zkl_member_login *login)
{
    if (login == NULL) return;
    if (login->step != NULL) {
        zkl_background_abandon(login->step);
    } else {
        discard(login);
    }
}

/* --- steps --------------------------------------------------------------------------------- */

/* Any principal of the realm can get a ticket for us. A member's is SERVICE/HOST@REALM. */
static bool is_authorized(struct zkl_member_login *login)
{
    const char *principal = zkl_member_sasl_principal(login->exchange);
    if (principal == NULL) return true;
    const char *slash = principal + strcspn(principal, "/@");
    if (*slash == '/' && strchr(principal, '\\') == NULL) {
        struct zkl_slice host = { (const uint8_t *)slash + 1, strcspn(slash + 1, "/@") };
        bool has_three_parts = host.base[host.size] == '@';
        if (has_three_parts && login->options.is_member_host(login->options.user, host))
            return true;
    }
    char why[sizeof login->error];
    snprintf(why, sizeof why,
             "%.300s is not a member's principal; use SERVICE/HOST@REALM, with HOST as in the "
             "peer's server.N entry",
             principal);
    fail(login, why);
    return false;
}

static void reply_as_server(struct zkl_member_login *login)
{
    if (login->phase == FAILED || (login->result == ZKL_SASL_DONE && !is_authorized(login))) {
        send_packet(login, ZKL_AUTH_ERROR, zkl_text(""));
        return;
    }
    if (login->result == ZKL_SASL_DONE) login->phase = PASSED;
    send_packet(login, login->phase == PASSED ? ZKL_AUTH_SUCCESS : ZKL_AUTH_IN_PROGRESS,
                zkl_member_sasl_token(login->exchange));
}

static void reply_as_learner(struct zkl_member_login *login)
{
    bool is_done = login->result == ZKL_SASL_DONE;
    if (login->phase == ACCEPTED && is_done) {
        login->phase = PASSED;
    } else if (login->phase == ACCEPTED) {
        fail(login, "it reported success without proving its own identity; check which process "
                    "listens at that address");
    } else if (login->phase != FAILED) {
        struct zkl_slice token = zkl_member_sasl_token(login->exchange);
        login->phase = is_done ? VERDICT : TOKENS;
        append(login, &login->output, content(&login->hello));
        zkl_buffer_consume(&login->hello, zkl_buffer_size(&login->hello));
        send_packet(login, ZKL_AUTH_IN_PROGRESS, token.base != NULL ? token : zkl_text(""));
    }
}

static void run_step(void *argument)
{
    struct zkl_member_login *login = argument;
    login->result = zkl_member_sasl_step(login->exchange, content(&login->token));
    atomic_fetch_sub(&threads, 1);
}

static void on_step(void *argument)
{
    struct zkl_member_login *login = argument;
    login->step = NULL;
    if (login->result != ZKL_SASL_MORE && login->result != ZKL_SASL_DONE) {
        fail(login, zkl_member_sasl_error(login->exchange));
    }
    if (is_server(login)) {
        reply_as_server(login);
    } else {
        reply_as_learner(login);
    }
    login->options.on_step(login->options.user);
}

static void begin_step(struct zkl_member_login *login, struct zkl_slice token)
{
    static const struct zkl_background_job job = { run_step, on_step, discard };
    zkl_buffer_consume(&login->token, zkl_buffer_size(&login->token));
    append(login, &login->token, token);
    if (atomic_fetch_add(&threads, 1) < ZKL_MEMBER_LOGIN_THREADS_MAX && login->phase != FAILED) {
        login->step = zkl_background_begin(login->options.loop, &job, login);
    }
    if (login->step != NULL) return;
    atomic_fetch_sub(&threads, 1);
    fail(login, "no thread is available; check that the KDC and the JAAS file's disk respond");
}

/* --- input --------------------------------------------------------------------------------- */

static void take_hello(struct zkl_member_login *login)
{
    struct zkl_slice input = content(&login->input);
    struct zkl_hello hello;
    size_t size;
    if (zkl_hello_read(input.base, input.size, &hello, &size) != ZKL_OK) {
        fail(login, "invalid handshake on the election port; check the peer's server.N entries "
                    "and its sslQuorum setting");
    } else if (size > 0) {
        login->phase = OPENING;
        append(login, &login->hello, (struct zkl_slice) { input.base, size });
        zkl_buffer_consume(&login->input, size);
    }
}

static void take_opening(struct zkl_member_login *login)
{
    struct zkl_slice input = content(&login->input);
    if (!is_server(login)) {
        begin_step(login, zkl_text(""));
    } else if (zkl_auth_packet_begins(input.base, input.size)) {
        login->phase = TOKENS;
    } else if (input.size >= ZKL_AUTH_MAGIC_SIZE && login->options.sasl->is_required) {
        fail(login, UNAUTHENTICATED);
    } else if (input.size >= ZKL_AUTH_MAGIC_SIZE) {
        login->phase = PASSED;
    }
}

static void take_reply(struct zkl_member_login *login, const struct zkl_auth_packet *packet)
{
    bool succeeded = packet->status == ZKL_AUTH_SUCCESS;
    /* Only DIGEST-MD5 starts with an empty token. */
    size_t exchanged = zkl_buffer_size(&login->token) + zkl_member_sasl_token(login->exchange).size;
    if (packet->status == ZKL_AUTH_ERROR && exchanged == 0) {
        fail(login, "it rejected DIGEST-MD5 before it asked for the password; see its log. Apache "
                    "ZooKeeper 3.9.6 and later need fips-mode=false in zoo.cfg");
    } else if (packet->status == ZKL_AUTH_ERROR || (login->phase == VERDICT && !succeeded)) {
        fail(login, "it rejected this server's credentials; see its log, and compare the JAAS "
                    "files of both servers");
    } else if (login->phase == VERDICT) {
        login->phase = PASSED;
    } else {
        if (succeeded) login->phase = ACCEPTED;
        begin_step(login, packet->token);
    }
}

static void take_packet(struct zkl_member_login *login)
{
    struct zkl_slice input = content(&login->input);
    struct zkl_auth_packet packet;
    size_t size;
    if (zkl_auth_packet_read(input.base, input.size, &packet, &size) != ZKL_OK) {
        fail(login, is_server(login) ? "invalid packet, or a token above 64 KiB" : UNSUPPORTED);
        return;
    }
    if (size == 0) return;
    if (is_server(login)) {
        begin_step(login, packet.token);
    } else {
        take_reply(login, &packet);
    }
    zkl_buffer_consume(&login->input, size);
}

static bool waits(const struct zkl_member_login *login)
{
    return login->step != NULL || zkl_buffer_size(&login->output) > 0;
}

enum zkl_member_login_state zkl_member_login_advance(struct zkl_member_login *login)
{
    if (!waits(login)) {
        if (login->phase == HELLO) take_hello(login);
        if (login->phase == OPENING) take_opening(login);
        if (login->phase == TOKENS || login->phase == VERDICT) take_packet(login);
    }
    if (login->phase == FAILED) return ZKL_MEMBER_LOGIN_FAILED;
    if (waits(login)) return ZKL_MEMBER_LOGIN_WAITS;
    return login->phase == PASSED ? ZKL_MEMBER_LOGIN_PASSED : ZKL_MEMBER_LOGIN_READS;
}

void zkl_member_login_feed(struct zkl_member_login *login, struct zkl_slice bytes)
{
    append(login, &login->input, bytes);
}

static bool has_only_hello(const struct zkl_member_login *login)
{
    return is_server(login) && login->phase == OPENING && zkl_buffer_size(&login->hello) > 0;
}

bool zkl_member_login_may_skip(const struct zkl_member_login *login)
{
    return has_only_hello(login) && !login->options.sasl->is_required;
}

void zkl_member_login_closed(struct zkl_member_login *login)
{
    if (has_only_hello(login)) {
        fail(login, UNAUTHENTICATED);
    } else if (!is_server(login)) {
        fail(login, UNSUPPORTED);
    } else if (login->phase == TOKENS) {
        fail(login, "the peer closed the connection during the exchange; see its log");
    }
}

/* --- results ------------------------------------------------------------------------------- */

struct zkl_slice zkl_member_login_output(const struct zkl_member_login *login)
{
    return content(&login->output);
}

void zkl_member_login_sent(struct zkl_member_login *login, size_t size)
{
    zkl_buffer_consume(&login->output, size);
}

const char *zkl_member_login_error(const struct zkl_member_login *login)
{
    return login->error;
}

struct zkl_slice zkl_member_login_hello(const struct zkl_member_login *login)
{
    return content(&login->hello);
}

struct zkl_slice zkl_member_login_rest(const struct zkl_member_login *login)
{
    return content(&login->input);
}
