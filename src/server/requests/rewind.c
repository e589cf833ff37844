/* Turns a held connection's unanswered requests back into input, in their original order. The next
 * role, leader or learner, then takes them like new requests. */
#include "server/requests/requests.h"
#include "wire/writer.h"

enum { LENGTH_SIZE = 4 };

static struct zkl_slice record_of(const struct zkl_forwarding *write)
{
    return (struct zkl_slice) { write->bytes + write->identities_size,
                                write->size - write->identities_size };
}

static bool can_repeat(const struct zkl_connection *connection, const struct zkl_forwarding *write,
                       bool is_later_epoch)
{
    /* An auth packet behind the write must not change what the write is allowed to do. */
    struct zkl_writer identities = { NULL, 0, 0 };
    zkl_identities_write(&identities, &connection->identities);
    if (identities.size != write->identities_size) return false;
    if (write->given_ms == ZKL_NEVER) return true;
    /* The same leader may still propose it. A session can end without that request's transaction. */
    return is_later_epoch && !zkl_forwarding_ends_session(write);
}

static bool put_frame(struct zkl_connection *connection, struct zkl_buffer *frames,
                      struct zkl_slice head, struct zkl_slice rest)
{
    uint8_t length[LENGTH_SIZE];
    zkl_store_i32(length, (int32_t)(head.size + rest.size));
    connection->rewound++;
    return zkl_buffer_append(frames, length, sizeof length) &&
           zkl_buffer_append(frames, head.base, head.size) &&
           zkl_buffer_append(frames, rest.base, rest.size);
}

static bool put_write(struct zkl_connection *connection, struct zkl_buffer *frames,
                      struct zkl_forwarding *write)
{
    uint8_t header[ZKL_REQUEST_HEADER_SIZE];
    zkl_store_i32(header, write->proposal.xid);
    zkl_store_i32(header + 4, write->proposal.op);
    zkl_proposal_leave(&write->proposal);
    zkl_connection_answered(connection);
    return put_frame(connection, frames, (struct zkl_slice) { header, sizeof header },
                     record_of(write));
}

/* Moves the deferred requests that wait for a turn before `turn`. Those that wait only for room in the
 * output stay. */
static bool put_deferred(struct zkl_connection *connection, struct zkl_buffer *frames,
                         struct zkl_list **link, int64_t turn)
{
    while (*link != &connection->deferred) {
        struct zkl_deferred *deferred = ZKL_LIST_ELEMENT(*link, struct zkl_deferred, link);
        if (deferred->after_turn >= turn) break;
        *link = deferred->link.next;
        if (deferred->after_turn <= connection->server->turn) continue;
        const struct zkl_slice body = { deferred->bytes, deferred->size };
        if (deferred->kind != ZKL_DEFERRED_REQUEST ||
            !put_frame(connection, frames, body, (struct zkl_slice) { NULL, 0 })) {
            return false;
        }
        zkl_connection_answered(connection);
        zkl_deferred_free(connection, deferred);
    }
    return true;
}

/* All of the connection's proposals are forwarded writes here: its own were applied before the election. */
static bool put_requests(struct zkl_connection *connection, struct zkl_buffer *frames,
                         bool is_later_epoch)
{
    struct zkl_list *deferred = connection->deferred.next;
    while (!zkl_list_empty(&connection->proposals)) {
        struct zkl_forwarding *write = ZKL_LIST_ELEMENT(
            connection->proposals.next, struct zkl_forwarding, proposal.on_connection);
        if (!can_repeat(connection, write, is_later_epoch) ||
            !put_deferred(connection, frames, &deferred, write->proposal.turn) ||
            !put_write(connection, frames, write)) {
            return false;
        }
    }
    return put_deferred(connection, frames, &deferred, INT64_MAX);
}

bool zkl_rewind(struct zkl_connection *connection, bool is_later_epoch)
{
    struct zkl_buffer frames, *input = &connection->input;
    if (connection->outstanding == 0) return true;
    zkl_list_remove(&connection->waiting);
    connection->covered = 0; /* that sync may be unanswered */
    zkl_buffer_init(&frames, &input->allocator);
    size_t input_size = zkl_buffer_size(input);
    if (!put_requests(connection, &frames, is_later_epoch) ||
        (input_size > 0 && !zkl_buffer_append(&frames, zkl_buffer_start(input), input_size))) {
        zkl_buffer_free(&frames);
        return false;
    }
    zkl_buffer_free(input);
    *input = frames;
    return true;
}
