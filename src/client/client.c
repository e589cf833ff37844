/* The public calls. They only note what happened; events.c decides what follows. */
#include <string.h>

#include "base/memory.h"
#include "client/internal.h"

/* --- birth and death ---------------------------------------------------------- */

static bool start(struct zkl_client *client, const struct zkl_client_options *options)
{
    if (options->chroot.size > 0) {
        uint8_t *chroot = zkl_allocate(&client->allocator, options->chroot.size);
        if (chroot == NULL) return false;
        memcpy(chroot, options->chroot.base, options->chroot.size);
        client->chroot = (struct zkl_slice) { chroot, options->chroot.size };
    }
    struct zkl_session *session = &client->session;
    size_t current = ZKL_ENDPOINT_NONE;
    bool move;
    int status = zkl_endpoints_replace(&session->endpoints, options->endpoints,
                                       options->endpoint_count, &session->random, &current, &move);
    if (status != ZKL_OK) return false;
    /* Handshake and ping then always have room. */
    return zkl_buffer_reserve(&client->links[0].prelude, ZKL_BUFFER_CAPACITY_MIN / 2);
}

static bool usable(const struct zkl_client_options *options)
{
    if (options->session_timeout_ms <= 0) return false;
    if (options->chroot.size == 0) return true;
    return options->chroot.size > 1 && zkl_path_check(options->chroot, false) == NULL;
}

static size_t or_default(size_t value, size_t otherwise)
{
    return value != 0 ? value : otherwise;
}

/* Raises a default limit so that the largest request, and the reply that returns its data, fit. */
static size_t fitting(size_t limit, const struct zkl_client_options *options)
{
    const size_t overhead = 1024; /* headers and a stat */
    size_t request = options->request_size_max;
    size_t needed = request < INT32_MAX - overhead ? request + overhead : INT32_MAX;
    return needed > limit ? needed : limit;
}

struct zkl_client *zkl_client_new(const struct zkl_client_options *options, int64_t now_ms)
{
    if (!usable(options)) return NULL;
    struct zkl_client *client = zkl_allocate(&options->allocator, sizeof *client);
    if (client == NULL) return NULL;
    *client = (struct zkl_client) {
        .allocator = options->allocator,
        .reply_size_max = or_default(options->reply_size_max,
                                     fitting(ZKL_REPLY_SIZE_MAX_DEFAULT, options)),
        .request_size_max = or_default(options->request_size_max, ZKL_REQUEST_SIZE_MAX_DEFAULT),
        .output_size_max = or_default(options->output_size_max,
                                      fitting(ZKL_OUTPUT_SIZE_MAX_DEFAULT, options)),
        .now_ms = now_ms,
        .failover = {
            .may_probe = options->readonly_allowed,
            .resend_until_ms = now_ms,
            .target = ZKL_ENDPOINT_NONE,
            .left_endpoint = ZKL_ENDPOINT_NONE,
        },
        .login_wanted = options->login,
        .held_link = ZKL_LINK_COUNT,
        .close_left = ZKL_CLOSE_FRAME_SIZE,
    };
    struct zkl_session *session = &client->session;
    session->random.state = options->seed;
    const struct zkl_hash_key key = { { options->seed, zkl_random_next(&session->random) } };
    session->asked_timeout_ms = session->timeout_ms = options->session_timeout_ms;
    session->readonly_allowed = options->readonly_allowed;
    session->id = options->session_id;
    session->real = options->session_id != 0;
    memcpy(session->password, options->session_password, ZKL_PASSWORD_SIZE);

    const struct zkl_allocator *allocator = &client->allocator;
    zkl_endpoints_init(&session->endpoints, allocator);
    zkl_pendings_init(&client->pendings, allocator,
                      or_default(options->pending_max, ZKL_PENDING_MAX_DEFAULT));
    /* Low enough that kept frames do not make each submit compact the chunks. */
    client->pendings.keep_size_max = client->output_size_max / 2 + (size_t)2 * ZKL_CHUNK_CAPACITY;
    zkl_watches_init(&client->watches, allocator,
                     or_default(options->watch_max, ZKL_WATCH_MAX_DEFAULT),
                     &key);
    zkl_auth_init(&client->auth, allocator);
    zkl_buffer_init(&client->scratch, allocator);
    for (size_t i = 0; i < ZKL_LINK_COUNT; i++) {
        zkl_buffer_init(&client->links[i].input, allocator);
        zkl_buffer_init(&client->links[i].prelude, allocator);
    }
    if (!start(client, options)) {
        zkl_client_free(client);
        return NULL;
    }
    zkl_session_start(session, now_ms);
    return client;
}

void zkl_client_free(struct zkl_client *client)
{
    if (client == NULL) return;
    struct zkl_auth *auth = &client->auth;
    for (struct zkl_list *at = auth->list.next; at != &auth->list; at = at->next) {
        /* One that is not among the requests belongs to its credential. */
        struct zkl_pending *pending =
            ZKL_LIST_ELEMENT(at, struct zkl_credential, link)->pending;
        if (pending == NULL || pending->place != ZKL_PLACE_NONE) continue;
        zkl_release(&client->allocator, pending, sizeof *pending);
    }
    zkl_auth_free(auth);
    zkl_pendings_free(&client->pendings);
    zkl_watches_free(&client->watches);
    zkl_endpoints_free(&client->session.endpoints);
    zkl_buffer_free(&client->scratch);
    for (size_t i = 0; i < ZKL_LINK_COUNT; i++) {
        zkl_buffer_free(&client->links[i].input);
        zkl_buffer_free(&client->links[i].prelude);
    }
    if (client->chroot.size > 0) {
        zkl_release(&client->allocator, (void *)(uintptr_t)client->chroot.base,
                    client->chroot.size);
    }
    struct zkl_allocator allocator = client->allocator;
    zkl_release(&allocator, client, sizeof *client);
}

/* --- links ---------------------------------------------------------------------- */

/* ZKL_LINK_COUNT: a link that was given up, or that is on its way out. */
static size_t find_link(const struct zkl_client *client, uint32_t link)
{
    for (size_t i = 0; i < ZKL_LINK_COUNT; i++) {
        const struct zkl_attempt *attempt = &client->session.attempts[i];
        if (attempt->phase == ZKL_PHASE_NONE || attempt->link != link) continue;
        return client->links[i].ended ? ZKL_LINK_COUNT : i;
    }
    return ZKL_LINK_COUNT;
}

void zkl_client_connected(struct zkl_client *client, uint32_t link, int64_t now_ms)
{
    zkl_client_note_time(client, now_ms);
    size_t index = find_link(client, link);
    if (index == ZKL_LINK_COUNT) return;
    if (client->session.attempts[index].phase != ZKL_PHASE_OPENING) return;
    zkl_session_opened(&client->session, index, client->now_ms);
    zkl_client_send_handshake(client, index);
}

void zkl_client_disconnected(struct zkl_client *client, uint32_t link, int64_t now_ms)
{
    zkl_client_note_time(client, now_ms);
    size_t index = find_link(client, link);
    if (index == ZKL_LINK_COUNT) return;
    zkl_client_fail_link(client, index, ZKL_REASON_DRIVER, NULL, false);
}

int zkl_client_feed(struct zkl_client *client, uint32_t link, const void *bytes, size_t size,
                    int64_t now_ms)
{
    zkl_client_note_time(client, now_ms);
    size_t index = find_link(client, link);
    if (index == ZKL_LINK_COUNT || size == 0) return ZKL_OK;
    if (!zkl_buffer_append(&client->links[index].input, bytes, size)) return ZKL_E_NOMEM;
    client->bytes_in += size;
    zkl_session_heard(&client->session, index, client->now_ms);
    if (client->links[index].skip_size > 0) client->failover.progress_ms = client->now_ms;
    return ZKL_OK;
}

struct zkl_slice zkl_client_output(struct zkl_client *client, uint32_t link)
{
    struct zkl_slice nothing = { NULL, 0 };
    size_t index = find_link(client, link);
    if (index == ZKL_LINK_COUNT || client->superseded) return nothing;
    const struct zkl_buffer *prelude = &client->links[index].prelude;
    if (zkl_buffer_size(prelude) > 0) {
        return (struct zkl_slice) { zkl_buffer_start(prelude), zkl_buffer_size(prelude) };
    }
    if (client->session.attempts[index].phase != ZKL_PHASE_READY) return nothing;
    if (zkl_client_close_is_next(client)) {
        size_t done = ZKL_CLOSE_FRAME_SIZE - client->close_left;
        return (struct zkl_slice) { client->close_frame + done, client->close_left };
    }
    return zkl_pendings_output(&client->pendings, link);
}

void zkl_client_sent(struct zkl_client *client, uint32_t link, size_t size, int64_t now_ms)
{
    zkl_client_note_time(client, now_ms);
    size_t index = find_link(client, link);
    if (index == ZKL_LINK_COUNT || size == 0) return;
    client->bytes_out += size;
    zkl_session_sent(&client->session, index, client->now_ms);
    struct zkl_buffer *prelude = &client->links[index].prelude;
    if (zkl_buffer_size(prelude) > 0) {
        zkl_buffer_consume(prelude, size);
        if (index == client->session.main) zkl_client_advance(client);
    } else if (zkl_client_close_is_next(client)) {
        ZKL_ASSERT(size <= client->close_left);
        client->close_left -= size;
        if (client->close_left == 0) client->frames_out++;
    } else {
        zkl_pendings_sent(&client->pendings, size, client->now_ms, zkl_lease_ripen(client),
                          &client->frames_out);
    }
}

/* --- login ---------------------------------------------------------------------- */

static bool is_asked_for_token(struct zkl_client *client, uint32_t link, int64_t now_ms)
{
    zkl_client_note_time(client, now_ms);
    return find_link(client, link) == client->session.main && client->login == ZKL_LOGIN_HOST;
}

int zkl_client_login(struct zkl_client *client, uint32_t link, struct zkl_slice token,
                     int64_t now_ms)
{
    if (token.size > ZKL_LOGIN_TOKEN_MAX) return ZKL_E_LIMIT;
    if (!is_asked_for_token(client, link, now_ms)) return ZKL_OK;
    /* Null would be -1 on the wire. */
    if (token.base == NULL) token = (struct zkl_slice) { (const uint8_t *)"", 0 };
    struct zkl_request request = { .op = ZKL_OP_SASL, .data = token };
    client->login_round++;
    client->login = ZKL_LOGIN_SERVER;
    bool written = zkl_client_write_request(client, client->session.main, client->login_round,
                                            &request);
    return written ? ZKL_OK : ZKL_E_NOMEM;
}

void zkl_client_logged_in(struct zkl_client *client, uint32_t link, int64_t now_ms)
{
    if (!is_asked_for_token(client, link, now_ms)) return;
    client->login = ZKL_LOGIN_OVER;
    zkl_client_advance(client);
}

void zkl_client_login_failed(struct zkl_client *client, uint32_t link, const char *detail,
                             int64_t now_ms)
{
    if (!is_asked_for_token(client, link, now_ms)) return;
    client->login = ZKL_LOGIN_FAILED;
    client->login_detail = detail;
}

/* --- requests ----------------------------------------------------------------------- */

static void forget_credential(struct zkl_client *client, struct zkl_pending *pending)
{
    struct zkl_credential *credential = pending->credential;
    credential->pending = NULL;
    pending->credential = NULL;
    /* One that no server has seen is as if it had never been given. */
    if (!credential->sent || pending->place == ZKL_PLACE_QUEUE) {
        zkl_auth_remove(&client->auth, credential);
    }
}

/* Answers a request before its time: by its deadline if that has passed, else cancelled. */
void zkl_client_cancel(struct zkl_client *client, int32_t xid, int64_t now_ms)
{
    zkl_client_note_time(client, now_ms);
    struct zkl_pending *pending = zkl_pendings_find(&client->pendings, xid);
    if (pending == NULL) return;
    bool due = pending == zkl_pendings_due(&client->pendings, client->now_ms);
    bool sent = pending->place == ZKL_PLACE_SHOWN || zkl_pending_was_sent(pending);
    if (pending->one_way && pending->place == ZKL_PLACE_NONE) sent = pending->credential->sent;
    int32_t code = !sent ? ZKL_CODE_NOTCONNECTED : due ? ZKL_CODE_TIMEOUT : ZKL_CODE_CANCELLED;
    if (pending->one_way) forget_credential(client, pending);
    zkl_client_answer_early(client, pending, code);
}

void zkl_client_set_repeatable(struct zkl_client *client, int32_t xid)
{
    struct zkl_pending *pending = zkl_pendings_find(&client->pendings, xid);
    if (pending != NULL) zkl_pendings_set_repeatable(&client->pendings, pending);
}

void zkl_client_unwatch(struct zkl_client *client, struct zkl_slice path, uint32_t kind,
                        int64_t now_ms)
{
    zkl_client_note_time(client, now_ms);
    bool one_kind = kind != 0 && (kind & (kind - 1)) == 0 && kind <= ZKL_KIND_RECURSIVE;
    if (!one_kind) return;
    int32_t op = kind == ZKL_KIND_DATA ? ZKL_OP_GET_DATA : ZKL_OP_EXISTS;
    struct zkl_slice prefix = zkl_client_prefix(client, op, path);
    if (prefix.size > 0 && path.size == 1) path.size = 0; /* "/" is the chroot itself */
    struct zkl_watch *watch = zkl_watches_find(&client->watches, prefix, path);
    if (watch != NULL) zkl_client_release_watch(client, watch, kind);
}

/* --- close, and a new list of servers ----------------------------------------------- */

void zkl_client_close(struct zkl_client *client, int64_t now_ms, int64_t deadline_ms)
{
    zkl_client_note_time(client, now_ms);
    struct zkl_session *session = &client->session;
    if (session->closing || zkl_state_is_final(session->state)) return;
    session->closing = true;
    session->close_deadline_ms = deadline_ms;
    session->probe_ms = ZKL_NEVER;

    /* The link may be dead without the caller's knowledge. Then each server is tried once. */
    bool has_link = session->attempts[session->main].phase >= ZKL_PHASE_AUTH;
    if (has_link && !client->adaptation.single_link) session->close_links = 1 + session->endpoints.count;
    client->close_queued = true;
    client->close_xid = client->pendings.next_xid;
    struct zkl_request_header header = { client->close_xid, ZKL_OP_CLOSE_SESSION };
    struct zkl_writer writer = { client->close_frame, ZKL_CLOSE_FRAME_SIZE, 0 };
    size_t at = zkl_frame_begin(&writer);
    zkl_request_header_write(&writer, &header);
    zkl_frame_end(&writer, at);
    ZKL_ASSERT(writer.size == ZKL_CLOSE_FRAME_SIZE);
}

static int replace_endpoints(struct zkl_client *client, const struct zkl_slice *endpoints,
                             size_t count, bool rebalance, int64_t now_ms)
{
    zkl_client_note_time(client, now_ms);
    struct zkl_session *session = &client->session;
    if (zkl_state_is_final(session->state)) return ZKL_E_ENDED;
    bool move;
    int status = zkl_session_set_endpoints(session, endpoints, count, rebalance, &move,
                                           client->now_ms);
    if (status != ZKL_OK) return status;
    zkl_failover_reset(&client->failover);
    client->failover.left_endpoint = ZKL_ENDPOINT_NONE;
    size_t probe = zkl_session_probe(session);
    const char *detail = "the server list has changed";
    if (session->attempts[probe].phase != ZKL_PHASE_NONE) {
        zkl_client_fail_link(client, probe, ZKL_REASON_REBALANCE, detail,
                             session->attempts[probe].anonymous);
    }
    if (move) {
        zkl_client_fail_link(client, session->main, ZKL_REASON_REBALANCE, detail, false);
    }
    if (client->event_ready && client->event.kind == ZKL_EVENT_CONNECT) {
        client->event.endpoint = session->attempts[session->main].endpoint;
    }
    return ZKL_OK;
}

int zkl_client_set_endpoints(struct zkl_client *client, const struct zkl_slice *endpoints,
                             size_t count, int64_t now_ms)
{
    return replace_endpoints(client, endpoints, count, true, now_ms);
}

int zkl_client_learn_endpoints(struct zkl_client *client, const struct zkl_slice *endpoints,
                               size_t count, int64_t now_ms)
{
    return replace_endpoints(client, endpoints, count, false, now_ms);
}

/* --- to look at ------------------------------------------------------------------------ */

void zkl_client_info(const struct zkl_client *client, struct zkl_client_info *info)
{
    const struct zkl_session *session = &client->session;
    *info = (struct zkl_client_info) {
        .state = session->state,
        .session_id = session->id,
        .session_timeout_ms = session->timeout_ms,
        .last_zxid = session->last_zxid,
        .valid_until_ms = session->valid_until_ms,
        .endpoint = session->attempts[session->main].endpoint,
        .pending_count = client->pendings.open_count,
        .watch_count = client->watches.pair_count,
        .bytes_in = client->bytes_in,
        .bytes_out = client->bytes_out,
        .frames_in = client->frames_in,
        .frames_out = client->frames_out,
        .attempts = session->attempt_count,
        .attaches = session->attach_count,
    };
    memcpy(info->session_password, session->password, ZKL_PASSWORD_SIZE);
}
