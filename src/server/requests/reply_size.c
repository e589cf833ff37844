/* Predicts the size of the reply to a read, before that is executed. It will see the writes that
 * are pending now, so any write of its own connection is assumed to change the node that it reads.
 * Other sessions, events and /zookeeper/words can make the prediction too low; then
 * ZKL_OUTPUT_CLOSE limits the output. */
#include "base/bounds.h"
#include "server/requests/reads.h"
#include "server/requests/requests.h"
#include "server/transactions/overlay.h"

enum {
    FIXED_SIZE = 128,
    PATH_SIZE = 256, /* of a typical ephemeral node */
    UNKNOWN_SIZE = ZKL_OUTPUT_STOP,
    /* A learner lags, so any node may be larger than it knows. With this margin, a write follows only
     * as many reads as ZKL_BURST_MAX has room for at 1 MiB each. */
    LEARNER_MARGIN = 64 * 1024
};

void zkl_reply_size_note_write(struct zkl_connection *connection, size_t size)
{
    struct zkl_write_sizes *writes = &connection->write_sizes;
    if (zkl_list_empty(&connection->proposals)) *writes = (struct zkl_write_sizes) { 0 };
    if (size > writes->largest) writes->largest = (uint32_t)size;
    writes->total = (uint32_t)lesser((int64_t)(writes->total + size), ZKL_OUTPUT_STOP);
}

/* The size of the node's data, ACL or list of children. */
static uint64_t content_size(const struct zkl_connection *connection,
                             const struct zkl_request *request)
{
    const struct zkl_server *server = connection->server;
    if (request->path.base == NULL) return 0;
    const struct zkl_node *node = zkl_tree_find(&server->tree, request->path);
    struct zkl_write_sizes own = { 0 };
    if (!zkl_list_empty(&connection->proposals)) own = connection->write_sizes;
    if (request->op == ZKL_OP_GET_DATA) {
        struct zkl_record prepared;
        zkl_overlay_look(server->prep.overlay, &server->tree, request->path, &prepared);
        return (uint64_t)greater(greater(own.largest, node != NULL ? node->data_size : 0),
                                 prepared.exists ? prepared.stat.data_length : 0);
    }
    if (request->op == ZKL_OP_GET_ACL) {
        return own.largest + (node != NULL ? zkl_acls_list(server->tree.acls, node->acl).size : 0);
    }
    if (node == NULL) return own.total;
    return own.total + 4 * (uint64_t)zkl_node_children_count(node) + zkl_node_names_size(node);
}

struct uncertainty {
    uint64_t extra;      /* what the reply may have beyond its likely size */
    uint64_t node_count; /* whose content it has */
};

/* The likely size. */
static uint64_t predict(const struct zkl_connection *connection, struct zkl_slice body,
                        struct uncertainty *uncertainty)
{
    struct zkl_reader reader = { body.base, body.base + body.size, false };
    struct zkl_request_header header;
    struct zkl_request request, part;
    zkl_request_header_read(&reader, &header);
    zkl_request_read(&reader, header.op, &request);
    uint64_t size = FIXED_SIZE + body.size;
    if (reader.failed) return size;
    switch (header.op) {
    case ZKL_OP_GET_DATA:
    case ZKL_OP_GET_ACL:
    case ZKL_OP_GET_CHILDREN:
    case ZKL_OP_GET_CHILDREN2:
        uncertainty->node_count++;
        return size + content_size(connection, &request);
    case ZKL_OP_MULTI_READ:
        while (zkl_multi_next_operation(&request.operations, &part)) {
            uncertainty->node_count++;
            size += FIXED_SIZE + content_size(connection, &part);
        }
        return size;
    case ZKL_OP_EXISTS:
    case ZKL_OP_SYNC:
    case ZKL_OP_PING:
    case ZKL_OP_ADD_WATCH:
    case ZKL_OP_SET_WATCHES:
    case ZKL_OP_SET_WATCHES2:
    case ZKL_OP_CHECK_WATCHES:
    case ZKL_OP_REMOVE_WATCHES:
    case ZKL_OP_GET_ALL_CHILDREN_NUMBER:
        return size;
    default:
        /* This blocks the connection. The limit on getEphemerals (own.c) relies on that, because it
         * charges a call only when it runs. */
        uncertainty->extra = UNKNOWN_SIZE;
        return size +
               (header.op == ZKL_OP_GET_EPHEMERALS ? zkl_owned_count(connection) * PATH_SIZE : 0);
    }
}

uint64_t zkl_request_size_predict(const struct zkl_connection *connection, struct zkl_slice body)
{
    struct uncertainty uncertainty = { 0 };
    if (zkl_operation_of(zkl_request_op(body))->kind != ZKL_READS) return body.size;
    return predict(connection, body, &uncertainty);
}

/* A client syncs to read what a learner lacks, so behind a sync any node may have the largest size.
 * Once the learner has caught up, that is unlikely. If there is memory for the worst case, the output
 * may then reach ZKL_OUTPUT_CLOSE instead of ZKL_OUTPUT_STOP. */
static void set_margin(const struct zkl_connection *connection, struct zkl_deferred *deferred,
                       uint64_t node_count)
{
    const struct zkl_server *server = connection->server;
    int64_t largest = greater((int64_t)server->options.frame_size_max,
                              ZKL_REQUEST_SIZE_MAX_DEFAULT);
    uint64_t worst = node_count * (uint64_t)largest;
    if (!connection->defers_sync) {
        deferred->margin = node_count * LEARNER_MARGIN;
    } else if (deferred->sync_turn > server->turn ||
               !zkl_memory_has_room(server, server->at_risk + worst)) {
        deferred->margin = worst;
    } else {
        deferred->at_risk = worst;
        deferred->margin = worst / (ZKL_OUTPUT_CLOSE / ZKL_OUTPUT_STOP);
    }
}

void zkl_reply_size_reserve(const struct zkl_connection *connection, struct zkl_slice body,
                            struct zkl_deferred *deferred)
{
    struct uncertainty uncertainty = { 0 };
    deferred->expected = predict(connection, body, &uncertainty);
    deferred->reserved = deferred->expected + uncertainty.extra;
    if (zkl_learns(connection->server)) set_margin(connection, deferred, uncertainty.node_count);
}
