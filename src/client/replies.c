/* Taking frames in. Everything here was written by the peer: what does not follow the
 * protocol costs it the link. */
#include <string.h>

#include "client/internal.h"
#include "wire/reader.h"

void zkl_client_release_watch(struct zkl_client *client, struct zkl_watch *watch, uint32_t kind)
{
    if (!zkl_watches_unwatch(&client->watches, watch, kind)) return;
    /* Out of memory, or full: its events will be dropped here instead. */
    if (zkl_session_is_ready(&client->session) && !client->session.closing &&
        !client->adaptation.lacks[ZKL_OP_REMOVE_WATCHES]) {
        struct zkl_slice server_path = { watch->path, watch->path_size };
        (void)zkl_client_queue_remove_watches(client, server_path);
    }
    watch->armed = 0; /* whoever asks from now on is behind the removal */
    zkl_watches_drop(&client->watches, watch);
}

bool zkl_client_strip_chroot(const struct zkl_client *client, struct zkl_slice *path)
{
    struct zkl_slice chroot = client->chroot;
    if (chroot.size == 0) return true;
    if (path->size < chroot.size || memcmp(path->base, chroot.base, chroot.size) != 0) return false;
    if (path->size == chroot.size) {
        *path = (struct zkl_slice) { (const uint8_t *)"/", 1 };
        return true;
    }
    if (path->base[chroot.size] != '/') return false; /* "/apple" is not in "/app" */
    path->base += chroot.size;
    path->size -= chroot.size;
    return true;
}

/* --- answering -------------------------------------------------------------- */

void zkl_client_reply(struct zkl_client *client, struct zkl_pending *pending, int32_t code)
{
    client->event = (struct zkl_event) {
        .kind = ZKL_EVENT_REPLY,
        .xid = pending->xid,
        .user = pending->user,
        .code = code,
        .result = { .op = pending->op },
    };
    zkl_pendings_close(&client->pendings, pending);
    zkl_pendings_leave(&client->pendings, pending);
}

/* The event's slices point into the link's input. */
static void hold_input(struct zkl_client *client, size_t index)
{
    zkl_buffer_hold(&client->links[index].input);
    client->held_link = index;
}

static bool fail(struct zkl_client *client, size_t index, const char *detail)
{
    zkl_client_fail_link(client, index, ZKL_REASON_PROTOCOL, detail, true);
    return false;
}

/* --- handshake -------------------------------------------------------------- */

/* ClickHouse Keeper refuses with this protocol version. The rest of its reply looks like a grant. */
enum { KEEPER_REFUSAL_VERSION = 42 };

static bool is_keeper_refusal(struct zkl_slice body)
{
    struct zkl_reader reader = { body.base, body.base + body.size, false };
    return zkl_read_i32(&reader) == KEEPER_REFUSAL_VERSION;
}

static bool take_connect_response(struct zkl_client *client, size_t index, struct zkl_slice body)
{
    if (body.size == ZKL_REPLY_HEADER_SIZE) {
        const char *detail = "received an error instead of a session; the server may be read-only";
        zkl_client_fail_link(client, index, ZKL_REASON_REFUSED, detail, true);
        return false;
    }
    struct zkl_reader reader = { body.base, body.base + body.size, false };
    struct zkl_connect_response response;
    zkl_connect_response_read(&reader, &response);
    if (reader.failed) return fail(client, index, "the first reply is not a ConnectResponse");
    if (is_keeper_refusal(body)) {
        const char *detail = "ClickHouse Keeper has no leader";
        zkl_client_fail_link(client, index, ZKL_REASON_REFUSED, detail, true);
        return false;
    }

    if (client->session.attempts[index].anonymous) {
        zkl_failover_take_probe_grant(client, index, &response);
        return false;
    }
    zkl_client_forget_provisional(client, index, &response);
    size_t main = client->session.main;
    const char *detail = NULL;
    switch (zkl_session_answered(&client->session, index, &response, client->now_ms, &detail)) {
    case ZKL_GRANTED:
        if (index != main) zkl_client_main_gone(client, main);
        zkl_lease_take_grant(client);
        client->failover.progress_ms = client->now_ms;
        client->failover.abandoned = 0;
        client->failover.left_endpoint = ZKL_ENDPOINT_NONE;
        zkl_client_begin_login(client);
        zkl_client_advance(client);
        break;
    case ZKL_REFUSED:
        zkl_client_fail_link(client, index, ZKL_REASON_REFUSED, detail, true);
        break;
    case ZKL_DISOWNED:
        if (zkl_failover_return(client)) break;
        zkl_client_finish(client, ZKL_EXPIRED, ZKL_REASON_EXPIRED, detail);
        break;
    }
    return false;
}

/* --- out of band ------------------------------------------------------------ */

bool zkl_client_produce_children(struct zkl_client *client)
{
    struct zkl_watch *watch = client->watches.parent;
    if (watch == NULL) return false;
    client->watches.parent = NULL;
    struct zkl_slice path = { watch->path, watch->path_size };
    uint32_t kinds = zkl_watches_match(&client->watches, path, ZKL_WATCH_CHILDREN);
    if (kinds == 0) { /* removed during the child's event */
        zkl_watches_unpin(&client->watches, watch);
        return false;
    }
    client->event = (struct zkl_event) {
        .kind = ZKL_EVENT_WATCH,
        .type = ZKL_WATCH_CHILDREN,
        .kinds = kinds,
        .path = path,
        .zxid = client->parent_zxid,
    };
    (void)zkl_client_strip_chroot(client, &client->event.path);
    client->pinned = watch;
    return true;
}

static bool take_watch_event(struct zkl_client *client, size_t index, struct zkl_reader *reader,
                             int64_t zxid)
{
    struct zkl_watch_event record;
    zkl_watch_event_read(reader, &record);
    if (reader->failed || reader->at != reader->end) {
        return fail(client, index, "malformed watch event");
    }
    if (record.path.size == 0 || record.path.base[0] != '/') {
        return fail(client, index, "watch event without a path");
    }
    if (client->session.attempts[index].phase < ZKL_PHASE_REARM) {
        return fail(client, index, "watch event before any watch was set");
    }
    uint32_t kinds = zkl_watches_match(&client->watches, record.path, record.type);
    /* ZooKeeper 3.9 added both the zxid of an event and several kinds of watch on one path. */
    uint32_t link = client->session.attempts[index].link;
    if (zxid > 0) client->pendings.mixing_link = link;
    zkl_watches_note_event(&client->watches, &record, link, client->pendings.mixing_link == link);
    client->parent_zxid = zxid > 0 ? zxid : 0;
    if (kinds == 0) return zkl_client_produce_children(client); /* normal after unwatch */
    client->event = (struct zkl_event) {
        .kind = ZKL_EVENT_WATCH,
        .type = record.type,
        .kinds = kinds,
        .path = record.path,
        .zxid = zxid > 0 ? zxid : 0,
    };
    /* /zookeeper/config is outside of every chroot, and shown as it is. */
    (void)zkl_client_strip_chroot(client, &client->event.path);
    hold_input(client, index);
    return true;
}

enum { PING_RETRY_MS = 500 };

static bool take_pong(struct zkl_client *client, size_t index, int32_t code)
{
    struct zkl_attempt *attempt = &client->session.attempts[index];
    if (attempt->ping_ms == ZKL_NEVER) return fail(client, index, "unexpected ping reply");
    if (code == ZKL_CODE_CONNECTIONLOSS || code == ZKL_CODE_OPERATIONTIMEOUT) {
        /* ClickHouse Keeper commits each ping, and fails one during a leader change. */
        attempt->ping_ms = ZKL_NEVER;
        attempt->ping_after_ms = client->now_ms + PING_RETRY_MS;
        return false;
    }
    client->session.needs_auth = code == ZKL_CODE_SESSIONCLOSEDREQUIRESASLAUTH;
    if (code != ZKL_CODE_OK) {
        const char *detail = client->session.needs_auth ? "the server requires authentication"
                                                        : "the server rejected a ping";
        zkl_client_fail_link(client, index, ZKL_REASON_REFUSED, detail, false);
        return false;
    }
    zkl_session_answered_at(&client->session, attempt->ping_ms);
    zkl_lease_take_touch(client, attempt->ping_ms);
    attempt->ping_ms = ZKL_NEVER;
    zkl_client_advance(client);
    return false;
}

static bool take_auth_answer(struct zkl_client *client, size_t index, int32_t code)
{
    struct zkl_credential *credential = zkl_auth_take_answer(&client->auth);
    if (credential == NULL) return fail(client, index, "unexpected authentication reply");
    struct zkl_pending *pending = credential->pending;
    if (pending != NULL && pending->place != ZKL_PLACE_NONE) {
        return fail(client, index, "reply to credentials that were not sent");
    }
    credential->pending = NULL;
    if (code != ZKL_CODE_OK) {
        const char *detail = "the server rejected the credentials";
        zkl_client_finish(client, ZKL_AUTH_FAILED, ZKL_REASON_AUTH, detail);
        if (pending == NULL) return false;
        zkl_pendings_answer_early(&client->pendings, pending, code);
        return false;
    }
    zkl_auth_drop_if_double(&client->auth, credential);
    zkl_client_advance(client);
    if (pending == NULL) return false;
    zkl_client_reply(client, pending, ZKL_CODE_OK);
    return true;
}

static bool take_rearm_answer(struct zkl_client *client, size_t index, int32_t code)
{
    if (client->rearm_count == 0) return fail(client, index, "unexpected setWatches reply");
    if (code != ZKL_CODE_OK)
        return fail(client, index, "the server refused to restore the watches");
    client->rearm_count--;
    return false;
}

/* --- replies ---------------------------------------------------------------- */

/* Whether a node of this path may be the one that was to be made, as far as we still know: its
 * own path, and a number where one was asked for. Programs take it apart and go on with it. */
static bool is_as_asked(const struct zkl_pending *pending, struct zkl_slice path)
{
    size_t at = pending->path_size;
    if (path.size < at || zkl_path_check(path, false) != NULL) return false;
    if (!pending->numbered) return path.size == at;
    if (at < path.size && path.base[at] == '-') at++;
    if (at == path.size) return false;
    while (at < path.size && path.base[at] >= '0' && path.base[at] <= '9') at++;
    return at == path.size;
}

/* Programs put them into paths. */
static bool are_names(struct zkl_vector names)
{
    struct zkl_slice name;
    while (zkl_vector_next_string(&names, &name)) {
        if (!zkl_is_name(name)) return false;
    }
    return true;
}

static bool are_lists_of_names(struct zkl_vector results)
{
    struct zkl_result result;
    while (zkl_multi_next_result(&results, &result)) {
        if (result.op == ZKL_OP_GET_CHILDREN && !are_names(result.items)) return false;
    }
    return true;
}

/* Paths inside results become the client's. false: the server named a path that it was not
 * asked about, or that no node has. */
static bool localize(const struct zkl_client *client, const struct zkl_pending *pending,
                     struct zkl_result *result)
{
    switch (result->op) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL:
        return zkl_client_strip_chroot(client, &result->path) &&
               is_as_asked(pending, result->path);
    case ZKL_OP_SYNC:
        if (result->path.size == 0 || result->path.base[0] != '/') return false;
        return zkl_client_strip_chroot(client, &result->path);
    case ZKL_OP_GET_CHILDREN:
    case ZKL_OP_GET_CHILDREN2:
        return are_names(result->items);
    case ZKL_OP_MULTI: /* an older Apache member omits the results of what it has dropped */
        return result->items.count == pending->operation_count;
    case ZKL_OP_MULTI_READ:
        return result->items.count == pending->operation_count && are_lists_of_names(result->items);
    default:
        return true;
    }
}

/* The kind of watch that the server has set along with this answer, 0 for none. */
static uint32_t watch_set(const struct zkl_pending *pending, int32_t code)
{
    if (code == ZKL_CODE_OK) return pending->watch_kind;
    if (code == ZKL_CODE_NONODE && pending->op == ZKL_OP_EXISTS) return ZKL_KIND_EXIST;
    return 0;
}

static void register_watch(struct zkl_client *client, struct zkl_pending *pending, int32_t code)
{
    struct zkl_watch *watch = pending->watch;
    if (watch == NULL) return;
    uint32_t kind = watch_set(pending, code);
    uint32_t link = zkl_client_main_link(client);
    bool lasting = pending->op == ZKL_OP_ADD_WATCH;
    if (lasting && kind == 0) zkl_watch_refused(watch, pending->watch_kind);
    bool served = lasting || pending->flagged || kind == 0 ||
                  zkl_watch_is_served(watch, link, kind);
    zkl_client_settle_watch(client, pending, kind);
    if (kind != 0 && pending->answered) { /* its caller has gone */
        zkl_client_release_watch(client, watch, kind);
    } else if (!served) {
        /* It was sent without a flag because of a lasting watch that is not there after all. */
        zkl_watches_missed(&client->watches, watch, kind);
    }
}

/* An answer that says where the session stands, and what follows for the link. */
static int32_t judge_code(struct zkl_client *client, size_t index, int32_t code)
{
    if (code == ZKL_CODE_UNKNOWNSESSION) code = ZKL_CODE_SESSIONEXPIRED;
    if (code == ZKL_CODE_SESSIONEXPIRED || code == ZKL_CODE_SESSIONMOVED) {
        /* Only a ConnectResponse proves it: ask. */
        zkl_client_fail_link(client, index, ZKL_REASON_REFUSED,
                             "the server reports that the session has moved or ended", false);
    }
    return code;
}

/* Codes with a meaning that only we can vouch for ("surely not sent"). */
static bool is_our_own(int32_t code)
{
    return code <= ZKL_CODE_TIMEOUT && code >= ZKL_CODE_TOOLARGE;
}

static bool take_result(struct zkl_client *client, size_t index, struct zkl_reader *reader,
                        const struct zkl_reply_header *header, struct zkl_pending *pending)
{
    struct zkl_result result = { .op = pending->op };
    int32_t code = judge_code(client, index, header->code);
    bool malformed = is_our_own(code);
    if (code == ZKL_CODE_OK) {
        zkl_result_read(reader, pending->op, &result);
        result.op = pending->op;
        malformed = reader->failed || reader->at != reader->end ||
                    !localize(client, pending, &result);
        if (pending->op == ZKL_OP_ADD_WATCH && !malformed) code = result.number;
        /* An empty ACL lets anyone in, but cannot be set. ClickHouse Keeper stores the open ACL so. */
        if (pending->op == ZKL_OP_GET_ACL && result.items.count == 0) result.items = zkl_acl_open();
    }
    if (malformed) {
        zkl_client_settle_watch(client, pending, 0);
        fail(client, index, "malformed reply");
        if (pending->answered) {
            zkl_pendings_leave(&client->pendings, pending);
            return false;
        }
        zkl_client_reply(client, pending, ZKL_CODE_MARSHALLINGERROR);
        return true;
    }
    int64_t *last_zxid = &client->session.last_zxid;
    if (header->zxid > *last_zxid) *last_zxid = header->zxid;
    zkl_lease_take_reply(client, pending, code == ZKL_CODE_OK ? &result : NULL);
    register_watch(client, pending, code);
    if (pending->answered) { /* a late one: its caller has had an answer */
        zkl_pendings_leave(&client->pendings, pending);
        return false;
    }
    zkl_client_reply(client, pending, code);
    client->event.zxid = header->zxid > 0 ? header->zxid : 0;
    if (code == ZKL_CODE_OK) {
        client->event.result = result;
        hold_input(client, index);
    }
    return true;
}

static bool take_reply(struct zkl_client *client, size_t index, struct zkl_reader *reader,
                       const struct zkl_reply_header *header)
{
    struct zkl_pending *pending = zkl_pendings_first(&client->pendings.sent);
    bool closed = pending == NULL && client->close_queued && client->close_left == 0 &&
                  header->xid == client->close_xid;
    if (!closed) {
        if (pending == NULL) return fail(client, index, "reply without a pending request");
        if (header->xid != pending->xid) return fail(client, index, "reply out of order");
    }
    if (closed) {
        zkl_client_finish(client, ZKL_CLOSED, ZKL_REASON_CLOSE, NULL);
        return false;
    }
    if (header->code == ZKL_CODE_SESSIONMOVED && zkl_failover_resends_on_loss(client)) {
        zkl_client_fail_link(client, index, ZKL_REASON_REFUSED, "the session has moved", true);
        return false;
    }
    zkl_failover_note_reply(&client->failover, pending);
    return take_result(client, index, reader, header, pending);
}

bool zkl_client_take_frame(struct zkl_client *client, size_t index, struct zkl_slice body)
{
    client->frames_in++;
    const struct zkl_attempt *attempt = &client->session.attempts[index];
    if (attempt->phase == ZKL_PHASE_HANDSHAKE && !attempt->has_own_session) {
        return take_connect_response(client, index, body);
    }
    struct zkl_reader reader = { body.base, body.base + body.size, false };
    struct zkl_reply_header header;
    zkl_reply_header_read(&reader, &header);
    if (reader.failed) return fail(client, index, "frame too short for its header");
    if (attempt->anonymous) {
        zkl_failover_take_probe_reply(client, index, &header);
        return false;
    }
    if (zkl_client_take_rejection(client, index, &header)) return false;
    if (header.xid == ZKL_XID_NOTIFICATION) {
        zkl_failover_note_event(client, body.size);
        return take_watch_event(client, index, &reader, header.zxid);
    }
    zkl_failover_note_answer(client);
    switch (header.xid) {
    case ZKL_XID_PING:
        return take_pong(client, index, header.code);
    case ZKL_XID_AUTH:
        return take_auth_answer(client, index, header.code);
    case ZKL_XID_SET_WATCHES:
        return take_rearm_answer(client, index, header.code);
    default:
        if (header.xid <= 0) return fail(client, index, "reply with an unknown xid");
        if (client->login == ZKL_LOGIN_SERVER && index == client->session.main) {
            if (!zkl_client_take_token(client, &reader, &header)) return false;
            hold_input(client, index);
            return true;
        }
        return take_reply(client, index, &reader, &header);
    }
}
