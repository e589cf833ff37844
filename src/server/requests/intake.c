/* Bytes into requests: frames, and what kind of thing each is. A write is prepared as soon as it
 * is there; what is to be answered without a transaction goes to order.c. Frames are worked on
 * where they were fed; only what is left over is copied. */
#include "server/commands/text.h"
#include "server/connections/replies.h"
#include "server/read_only.h"
#include "server/requests/ahead.h"
#include "server/requests/reads.h"
#include "server/requests/requests.h"
#include "server/transactions/prepare.h"
#include "wire/reader.h"

enum {
    LENGTH_SIZE = 4,
    OP_AT = 4,                                   /* in a request's header */
    ZXID_SEEN_AT = 4,                            /* in a ConnectRequest */
    SESSION_AT = 16,                             /* likewise */
    LOGIN_FRAME_MAX = ZKL_LOGIN_TOKEN_MAX + 1024 /* a token of SASL, or a password */
};

/* --- requests ----------------------------------------------------------------- */

static void starve(struct zkl_connection *connection)
{
    zkl_connection_starve(connection, "out of memory for its request");
}

/* The leader judges it, and this server what it can judge alone: what is no record, and what would
 * end a leader of Apache's. */
static void forward_write(struct zkl_connection *connection, struct zkl_request_header header,
                          struct zkl_reader *reader)
{
    struct zkl_slice record = { reader->at, zkl_reader_left(reader) };
    struct zkl_request request;
    zkl_request_read(reader, header.op, &request);
    int32_t code = reader->failed ? ZKL_CODE_MARSHALLINGERROR : zkl_prepare_refuses(&request);
    if (code != 0) {
        zkl_order_code(connection, header.xid, header.op, code,
                       code == ZKL_CODE_UNIMPLEMENTED ? ZKL_CLOSE_AFTER_OUTPUT : ZKL_STAYS);
    } else if (zkl_forward(connection, header.xid, header.op, record) == ZKL_OK) {
        zkl_connection_asks(connection);
    } else {
        starve(connection);
    }
}

static void count_events(struct zkl_server *server, struct zkl_proposal *proposal)
{
    for (size_t i = 0; i < proposal->change_count; i++) {
        struct zkl_slice path = proposal->changes[i].txn.path;
        if (path.size > 0) proposal->events += zkl_watches_reach(&server->watches, path);
    }
    server->prep.events += proposal->events;
}

static void take_write(struct zkl_connection *connection, struct zkl_request_header header,
                       struct zkl_reader *reader)
{
    struct zkl_server *server = connection->server;
    const struct zkl_asker asker = {
        .session = connection->session,
        .identities = &connection->identities,
        .connection = connection,
        .xid = header.xid,
    };
    struct zkl_request request;
    int32_t code = ZKL_CODE_OK;
    int status;
    zkl_request_read(reader, header.op, &request);
    if (reader->failed) {
        status = zkl_prep_answer(server, &asker, header.op, ZKL_CODE_MARSHALLINGERROR);
    } else {
        status = zkl_request_prepare(server, &asker, &request, &code);
    }
    if (status == ZKL_OK) {
        struct zkl_proposal *proposal = ZKL_LIST_ELEMENT(server->prep.proposals.previous,
                                                         struct zkl_proposal, link);
        count_events(server, proposal);
        if (zkl_audits(&server->options)) {
            zkl_audit_asked(server, proposal, asker.identities, reader->failed ? NULL : &request);
        }
        zkl_connection_asks(connection);
    } else if (status == ZKL_E_ARGUMENT) {
        zkl_order_code(connection, header.xid, header.op, code,
                       header.op == ZKL_OP_CHECK ? ZKL_CLOSE_AFTER_OUTPUT : ZKL_STAYS);
    } else {
        starve(connection);
    }
}

static void take_close(struct zkl_connection *connection, int32_t xid)
{
    struct zkl_server *server = connection->server;
    struct zkl_server_session *session = connection->session;
    const struct zkl_slice nothing = { NULL, 0 };
    int status = zkl_learns(server) ? zkl_forward(connection, xid, ZKL_OP_CLOSE_SESSION, nothing)
                                    : zkl_prep_close_session(server, session, connection, xid);
    if (status != ZKL_OK) {
        starve(connection);
        return;
    }
    session->closing = true;
    zkl_connection_asks(connection);
}

/* In read-only mode. false: the request is handled as in any other mode. */
static bool take_read_only(struct zkl_connection *connection, struct zkl_request_header header)
{
    struct zkl_server *server = connection->server;
    if (header.op == ZKL_OP_CLOSE_SESSION) {
        /* Only a quorum can close a session of the ensemble. */
        struct zkl_server_session *session = connection->session;
        bool is_global = zkl_sessions_find(&server->sessions, session->id) != NULL;
        zkl_order_code(connection, header.xid, header.op,
                       is_global ? ZKL_CODE_NOTREADONLY : ZKL_CODE_OK, ZKL_STAYS);
        zkl_read_only_remove(server, session);
    } else if (header.op == ZKL_OP_SYNC || zkl_operation_of(header.op)->kind == ZKL_WRITES) {
        zkl_order_code(connection, header.xid, header.op, ZKL_CODE_NOTREADONLY, ZKL_STAYS);
    } else {
        return false;
    }
    return true;
}

static void take_request(struct zkl_connection *connection, struct zkl_slice body)
{
    struct zkl_server *server = connection->server;
    struct zkl_reader reader = { body.base, body.base + body.size, false };
    struct zkl_request_header header;
    zkl_request_header_read(&reader, &header);
    if (reader.failed) {
        zkl_connection_refuse(connection, (int64_t)body.size, "request is shorter than its header");
        return;
    }
    const struct zkl_operation *operation = zkl_operation_of(header.op);
    connection->last = operation;
    if (header.xid > 0) connection->last_cxid = header.xid;
    if (operation->kind == ZKL_AUTHENTICATES) {
        zkl_login_auth(connection, header.xid, &reader);
        return;
    }
    struct zkl_server_session *session = connection->session;
    if (session == NULL || session->closing) return; /* it has ended: nothing is answered */
    bool has_renewed = header.op == ZKL_OP_PING && connection->pings.is_confirmed;
    if (!has_renewed) zkl_renew_session(connection);
    if (zkl_order_ends(connection)) return;
    if (operation->kind == ZKL_ASKS_FOR_SASL) {
        zkl_login_sasl(connection, header.xid, &reader);
        return;
    }
    if (!zkl_login_lets_in(connection, header.xid)) return;
    if (zkl_rates_due(&server->rates)) zkl_request_keep(connection, header.op, reader);
    if (zkl_is_read_only(server) && take_read_only(connection, header)) return;
    switch (operation->kind) {
    case ZKL_READS:
        if (header.op == ZKL_OP_PING) {
            zkl_ping_take(connection, body);
        } else {
            zkl_order_read(connection, header.op, body);
        }
        break;
    case ZKL_WRITES:
        zkl_reply_size_note_write(connection, body.size);
        if (zkl_learns(server)) {
            forward_write(connection, header, &reader);
        } else {
            take_write(connection, header, &reader);
        }
        break;
    case ZKL_CLOSES:
        take_close(connection, header.xid);
        break;
    case ZKL_AUTHENTICATES:
    case ZKL_ASKS_FOR_SASL:
    case ZKL_UNKNOWN:
        zkl_order_code(connection, header.xid, header.op, ZKL_CODE_UNIMPLEMENTED,
                       ZKL_CLOSE_AFTER_OUTPUT);
        break;
    }
}

/* --- frames ------------------------------------------------------------------- */

static size_t frame_size_max(const struct zkl_connection *connection)
{
    return connection->phase == ZKL_CONNECTION_NEW ? ZKL_HANDSHAKE_FRAME_MAX
                                                    : connection->server->options.frame_size_max;
}

/* Whether a four-letter word stands where the first frame's length would be. */
static bool is_command(struct zkl_connection *connection, const uint8_t *bytes, size_t size)
{
    return connection->phase == ZKL_CONNECTION_NEW && size >= LENGTH_SIZE &&
           zkl_four_letter(connection, bytes, size);
}

/* In what should be a ConnectRequest. */
static int64_t zxid_seen(struct zkl_slice body)
{
    return body.size >= ZXID_SEEN_AT + 8 ? zkl_load_i64(body.base + ZXID_SEEN_AT) : 0;
}

/* Where memory is scarce, a client that keeps opening sessions must not use up the rest. */
static bool may_open_session(struct zkl_connection *connection, struct zkl_slice body)
{
    bool is_new = body.size >= SESSION_AT + 8 && zkl_load_i64(body.base + SESSION_AT) == 0;
    if (!is_new || !zkl_memory_rations_sessions(connection->server)) return true;
    zkl_memory_warn_of_delay(connection->server, "sessions");
    if (!zkl_connection_may_toil(connection)) return false;
    zkl_connection_toiled(connection->server, 0);
    return true;
}

static bool has_room_for_reply(struct zkl_connection *connection, struct zkl_slice body)
{
    return zkl_pressure_is_absent(connection->server) ||
           zkl_pressure_admits(connection, ZKL_REPLIES,
                               zkl_request_size_predict(connection, body) - body.size);
}

/* Whether it may be looked at now; if not, the connection waits for its turn. */
static bool may_take(struct zkl_connection *connection, struct zkl_slice body, uint64_t *allowance)
{
    if (connection->phase == ZKL_CONNECTION_NEW) {
        return zkl_connection_may_attach(connection, zxid_seen(body)) &&
               may_open_session(connection, body);
    }
    if (body.size < ZKL_REQUEST_HEADER_SIZE) return true;
    int32_t op = zkl_load_i32(body.base + OP_AT);
    if (!zkl_order_may_take(connection, op)) return false;
    if (!zkl_rotation_may_take(connection, body, allowance)) return false;
    if (zkl_operation_of(op)->kind == ZKL_WRITES) {
        return zkl_connection_may_write(connection, body.size);
    }
    if (op == ZKL_OP_PING) return zkl_ping_may_take(connection, body);
    if (!has_room_for_reply(connection, body)) return false;
    if (op != ZKL_OP_GET_EPHEMERALS) return true;
    size_t nodes = zkl_read_toil(connection);
    if (nodes == 0) return true;
    if (!zkl_connection_may_toil(connection)) return false;
    zkl_connection_toiled(connection->server, nodes);
    return true;
}

/* A handshake's first record, taken for a length: its type, and a version of TLS. */
static bool begins_tls(const struct zkl_connection *connection, int64_t length)
{
    return connection->phase == ZKL_CONNECTION_NEW && length >> 16 == 0x1603;
}

/* Only a part of the frame is there. Who still has to log in is refused now if it is longer than a
 * login: beginnings of requests would be memory for anybody. */
static void judge_part(struct zkl_connection *connection, const uint8_t *bytes, size_t size)
{
    if (connection->phase != ZKL_CONNECTION_OPEN || size < LENGTH_SIZE + OP_AT) return;
    if (zkl_load_u32(bytes) > LOGIN_FRAME_MAX) {
        zkl_login_lets_in(connection, zkl_load_i32(bytes + LENGTH_SIZE));
    }
}

/* Works on whole frames at the front and returns how many bytes they were. */
static size_t take_frames(struct zkl_connection *connection, const uint8_t *bytes, size_t size)
{
    struct zkl_server *server = connection->server;
    size_t taken = 0;
    uint64_t allowance = ZKL_ROTATION_ALLOWANCE;
    struct zkl_ahead ahead;
    zkl_ahead_begin(&ahead, server, bytes, size);
    while (zkl_connection_takes(connection)) {
        const uint8_t *at = bytes + taken;
        int64_t body_size;
        if (is_command(connection, at, size - taken)) break;
        int status = zkl_frame_peek(at, size - taken, frame_size_max(connection), &body_size);
        if (status != ZKL_OK) {
            zkl_connection_refuse(connection, body_size,
                                  status != ZKL_E_LIMIT ? "invalid frame: negative length"
                                  : begins_tls(connection, body_size)
                                      ? "TLS handshake on a plaintext port"
                                      : "frame too large (see jute.maxbuffer)");
            break;
        }
        if (body_size < 0) {
            judge_part(connection, at, size - taken);
            break;
        }
        struct zkl_slice body = { at + LENGTH_SIZE, (size_t)body_size };
        if (!may_take(connection, body, &allowance)) break;
        zkl_work_step(&server->work, body.size);
        if (connection->rewound > 0) {
            connection->rewound--;
        } else {
            connection->received++;
            server->received++;
        }
        if (ahead.server != NULL) zkl_ahead_next(&ahead);
        if (connection->phase == ZKL_CONNECTION_NEW) {
            zkl_handshake_take(connection, body);
        } else if (connection->read_ahead.pings == 0 || !zkl_read_ahead_skips(connection, body)) {
            take_request(connection, body);
        }
        taken += LENGTH_SIZE + (size_t)body_size;
        zkl_order_note_frame(connection, zkl_request_op(body), LENGTH_SIZE + body.size,
                             size - taken);
    }
    return taken;
}

/* How many bytes the frame that `input` begins with still lacks; its length first. */
static size_t lacks(const struct zkl_connection *connection)
{
    size_t size = zkl_buffer_size(&connection->input);
    if (size < LENGTH_SIZE) return LENGTH_SIZE - size;
    size_t length = zkl_load_u32(zkl_buffer_start(&connection->input));
    return length > size - LENGTH_SIZE ? length - (size - LENGTH_SIZE) : 0;
}

/* Under a memory limit, a large frame gets all its memory once its first part has arrived. Otherwise many
 * incomplete ones could take the room, and none could end. */
static void make_room_for_frame(struct zkl_connection *connection)
{
    struct zkl_buffer *input = &connection->input;
    if (connection->server->options.memory_max == 0 || zkl_buffer_size(input) == 0) return;
    bool is_admitted = connection == connection->server->pressure.admitted;
    size_t least = is_admitted ? LENGTH_SIZE : zkl_server_feed_size(connection->server);
    if (connection->phase != ZKL_CONNECTION_OPEN || zkl_buffer_size(input) < least ||
        !zkl_connection_takes(connection)) {
        return;
    }
    size_t size = lacks(connection);
    if (size <= input->capacity - input->end || size > frame_size_max(connection)) return;
    if (zkl_pressure_admits(connection, ZKL_REQUESTS, size) && !zkl_buffer_reserve(input, size))
        starve(connection);
}

/* Whole frames in `input`. */
static void take_input(struct zkl_connection *connection)
{
    struct zkl_buffer *input = &connection->input;
    size_t taken = take_frames(connection, zkl_buffer_start(input), zkl_buffer_size(input));
    if (connection->server->heard_password) memset(input->base + input->start, 0, taken);
    if (connection->phase == ZKL_CONNECTION_ENDING) {
        zkl_buffer_free(input);
        return;
    }
    zkl_buffer_consume(input, taken);
    if (taken > 0) zkl_read_ahead_consumed(connection);
    if (taken > 0) zkl_buffer_shrink(input);
    make_room_for_frame(connection);
}

static void go_on(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    if (zkl_buffer_size(&connection->input) == 0) return;
    zkl_budget_begin(&server->work, &server->client_budget);
    take_input(connection);
    zkl_budget_end(&server->work, &server->client_budget);
}

static void keep(struct zkl_connection *connection, const uint8_t *bytes, size_t size)
{
    if (zkl_buffer_append(&connection->input, bytes, size)) {
        zkl_read_ahead_appended(connection, size);
    } else {
        starve(connection);
    }
}

bool zkl_server_feed(struct zkl_connection *connection, const uint8_t *bytes, size_t size,
                     struct zkl_clock clock)
{
    struct zkl_server *server = connection->server;
    server->clock = clock;
    server->heard_password = false;
    zkl_moves_hear(connection);
    if (connection->phase == ZKL_CONNECTION_ENDING) return false;
    zkl_rates_follow(&server->rates, clock.now_ms, server->received);
    server->bytes_in += size;
    connection->flow.moved += (uint32_t)size;
    const size_t fed = size;
    zkl_budget_begin(&server->work, &server->client_budget);
    /* The frame that was begun is put together in `input`, and no other is copied. */
    while (size > 0 && zkl_buffer_size(&connection->input) > 0 &&
           zkl_connection_takes(connection)) {
        size_t piece = lacks(connection);
        if (piece > size) piece = size;
        keep(connection, bytes, piece);
        bytes += piece;
        size -= piece;
        if (connection->phase != ZKL_CONNECTION_ENDING) take_input(connection);
    }
    if (size > 0 && zkl_buffer_size(&connection->input) == 0) {
        size_t taken = take_frames(connection, bytes, size);
        bytes += taken;
        size -= taken;
    }
    if (connection->phase != ZKL_CONNECTION_ENDING && size > 0) {
        keep(connection, bytes, size);
        make_room_for_frame(connection);
    }
    zkl_rotation_fed(connection, fed);
    zkl_budget_end(&server->work, &server->client_budget);
    zkl_connection_update(connection);
    return server->heard_password;
}

/* --- what was held up goes on ------------------------------------------------- */

static void go_on_again(struct zkl_connection *connection)
{
    if (connection->phase != ZKL_CONNECTION_ENDING) go_on(connection);
    zkl_connection_update(connection);
}

void zkl_intake_resume(struct zkl_connection *connection)
{
    zkl_order_resume(connection);
    go_on_again(connection);
}

/* As far as the limits let them. One that asks for more than they allow stops again, at the end,
 * and ends the loop. */
void zkl_intake_wake(struct zkl_server *server)
{
    while (zkl_pressure_has_waiters(&server->pressure) && zkl_rotation_has_time(server)) {
        struct zkl_connection *admitted = zkl_pressure_next(server);
        if (admitted == NULL) break;
        go_on_again(admitted);
        server->pressure.admitted = NULL;
    }
    while (!zkl_list_empty(&server->stopped)) {
        struct zkl_connection *connection =
            ZKL_LIST_ELEMENT(server->stopped.next, struct zkl_connection, stopped);
        if (!zkl_connection_goes_on(connection)) return;
        zkl_list_remove(&connection->stopped);
        go_on_again(connection);
    }
}

void zkl_intake_confirmed(struct zkl_server *server)
{
    struct zkl_leases *leases = &server->leases;
    leases->is_in_flight = false;
    leases->lag_ms = server->clock.now_ms - leases->batch_ms;
    while (!zkl_list_empty(&leases->batch)) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(leases->batch.next,
                                                             struct zkl_connection, lease.link);
        if (!zkl_lease_extend(connection, leases->batch_ms)) {
            zkl_connection_end_lease(connection);
        } else if (zkl_pings_confirm(connection)) {
            zkl_list_remove(&connection->stopped);
            go_on(connection);
        }
        zkl_connection_update(connection);
    }
}

void zkl_intake_rested(struct zkl_server *server)
{
    while (zkl_connection_rest_deadline(server) <= server->clock.now_ms) {
        struct zkl_connection *connection =
            ZKL_LIST_ELEMENT(server->resting.next, struct zkl_connection, resting);
        zkl_list_remove(&connection->resting);
        server->rested = connection;
        go_on(connection);
        zkl_connection_update(connection);
        server->rested = NULL;
    }
}

/* Who has waited for long enough is turned away now. */
void zkl_intake_early(struct zkl_server *server)
{
    struct zkl_list early;
    zkl_list_init(&early);
    zkl_list_join(&early, &server->early);
    server->early_count = 0;
    while (!zkl_list_empty(&early)) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(early.next, struct zkl_connection,
                                                             resting);
        zkl_list_remove(&connection->resting);
        go_on(connection);
        zkl_connection_update(connection);
    }
}

void zkl_connection_login(struct zkl_connection *connection, const struct zkl_login_answer *answer,
                          struct zkl_clock clock)
{
    connection->server->clock = clock;
    if (connection->login == NULL) return;
    zkl_login_answered(connection, answer);
    go_on_again(connection);
}

/* A client that keeps taking a large reply is alive, even if it sends no ping meanwhile. */
void zkl_connection_sent(struct zkl_connection *connection, size_t size)
{
    bool was_full = connection->flow.was_full || zkl_connection_is_full(connection);
    connection->flow.was_full = false;
    if (size > 0 && was_full && !connection->held) zkl_renew_session(connection);
    zkl_connection_wrote(connection, size);
    if (was_full && connection->outstanding == 0) zkl_list_remove(&connection->stopped);
    if (connection->phase != ZKL_CONNECTION_ENDING) zkl_intake_resume(connection);
    zkl_connection_show(connection);
    zkl_intake_wake(connection->server); /* what was held up may be what others wait for */
}

void zkl_connection_drained(struct zkl_connection *connection, size_t size, struct zkl_clock clock)
{
    connection->server->clock = clock;
    connection->flow.moved += (uint32_t)size;
    if (!connection->held) zkl_renew_session(connection);
}

void zkl_server_closed(struct zkl_connection *connection, struct zkl_clock clock)
{
    struct zkl_server *server = connection->server;
    server->clock = clock;
    zkl_connection_free(connection);
    zkl_intake_wake(server);
}
