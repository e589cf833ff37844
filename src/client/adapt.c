/* Servers that lack operations: see adapt.h. */
#include "client/internal.h"
#include "wire/reader.h"

enum { OP_OFFSET = 8 }; /* in a frame: after the length and the xid */

static bool lacks(const struct zkl_client *client, int32_t op)
{
    return op >= 0 && op < ZKL_ADAPT_OP_COUNT && client->adaptation.lacks[op];
}

/* Returns false if the operation has no substitute. */
static bool adapt_op(const struct zkl_client *client, struct zkl_pending *pending)
{
    if (!lacks(client, pending->op)) return true;
    if (pending->op != ZKL_OP_CREATE2) return false;
    pending->frame[OP_OFFSET + 3] = ZKL_OP_CREATE; /* both have the same record */
    pending->op = ZKL_OP_CREATE;
    return true;
}

static bool supports_multi(const struct zkl_client *client, const struct zkl_pending *pending)
{
    if (!lacks(client, ZKL_OP_CREATE_CONTAINER) && !lacks(client, ZKL_OP_CREATE_TTL)) return true;
    const uint8_t *frame = pending->frame;
    struct zkl_reader reader = { frame + OP_OFFSET + 4, frame + pending->frame_size, false };
    struct zkl_request multi = { 0 }, operation;
    zkl_request_read(&reader, ZKL_OP_MULTI, &multi);
    ZKL_ASSERT(!reader.failed);
    while (zkl_multi_next_operation(&multi.operations, &operation)) {
        if (lacks(client, operation.op)) return false;
    }
    return true;
}

void zkl_client_adapt_request(struct zkl_client *client, struct zkl_pending *pending)
{
    if (pending->place != ZKL_PLACE_QUEUE) return;
    bool supported = pending->op == ZKL_OP_MULTI ? supports_multi(client, pending)
                                                 : adapt_op(client, pending);
    if (supported) return;
    if (!pending->answered) {
        zkl_pendings_answer_early(&client->pendings, pending, ZKL_CODE_UNIMPLEMENTED);
    }
    zkl_client_settle_watch(client, pending, 0);
    zkl_pendings_leave(&client->pendings, pending);
}

void zkl_client_adapt(struct zkl_client *client, const struct zkl_adaptation *adaptation)
{
    /* An old server closes the connection on each probe that it does not know. That is no failure. */
    if (client->adaptation.probing && !adaptation->probing && adaptation->lacks[ZKL_OP_WHO_AM_I]) {
        client->session.failures = 0;
    }
    client->adaptation = *adaptation;
    client->adapted = true;
    if (adaptation->probing && client->session.id == 0) client->provisional = true;
    struct zkl_list *queue = &client->pendings.queue;
    for (struct zkl_list *at = queue->next; at != queue;) {
        struct zkl_pending *pending = ZKL_LIST_ELEMENT(at, struct zkl_pending, link);
        at = at->next;
        zkl_client_adapt_request(client, pending);
    }
    zkl_client_advance(client);
}

int32_t zkl_client_take_unknown_op(struct zkl_client *client)
{
    int32_t op = client->unknown_op;
    client->unknown_op = 0;
    return op;
}

/* reconfig and TTL nodes are left out: current servers answer UNIMPLEMENTED when those are disabled. */
static bool shows_age(int32_t op)
{
    return op == ZKL_OP_CREATE2 || op == ZKL_OP_REMOVE_WATCHES || op == ZKL_OP_CREATE_CONTAINER ||
           op == ZKL_OP_MULTI_READ || (op >= ZKL_OP_GET_EPHEMERALS && op <= ZKL_OP_WHO_AM_I);
}

/* Includes the client's own requests, which zkl_pendings_find does not know. */
static struct zkl_pending *find_sent(struct zkl_client *client, int32_t xid)
{
    struct zkl_list *sent = &client->pendings.sent;
    for (struct zkl_list *at = sent->next; at != sent; at = at->next) {
        struct zkl_pending *pending = ZKL_LIST_ELEMENT(at, struct zkl_pending, link);
        if (pending->xid == xid) return pending;
    }
    return NULL;
}

/* Apache ZooKeeper rejects an unknown opcode ahead of the replies to earlier requests, with zxid -1,
 * and then closes the connection. */
bool zkl_client_take_rejection(struct zkl_client *client, size_t index,
                               const struct zkl_reply_header *header)
{
    if (!client->adapted || header->code != ZKL_CODE_UNIMPLEMENTED || header->zxid != -1) {
        return false;
    }
    struct zkl_pending *pending = find_sent(client, header->xid);
    int32_t op = pending != NULL ? pending->op : 0;
    if (header->xid == ZKL_XID_SET_WATCHES && client->rearm_count > 0) op = ZKL_OP_SET_WATCHES2;
    if (!shows_age(op)) return false;
    client->unknown_op = op;
    if (pending != NULL && !pending->answered) {
        zkl_pendings_answer_early(&client->pendings, pending, ZKL_CODE_UNIMPLEMENTED);
    }
    zkl_client_fail_link(client, index, ZKL_REASON_REFUSED,
                         "the server is too old for an operation", true);
    return true;
}

void zkl_client_forget_provisional(struct zkl_client *client, size_t index,
                                   const struct zkl_connect_response *response)
{
    struct zkl_session *session = &client->session;
    if (!client->provisional || session->attach_count > 0) return;
    if (response->timeout_ms > 0 && response->session_id == session->id) return;
    session->id = session->attempts[index].asked_id = 0;
    session->real = session->attached_once = false;
}
