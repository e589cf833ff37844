/* Containers that have lost their last child and TTL nodes whose time is over go by themselves.
 *
 * A round looks at all of them, in small steps so that nobody waits, and deletes at a limited
 * rate. Between two steps a cursor stands in the tree's own list, so that nodes may come and go
 * around it. Each deletion is a transaction like any other, judged again by prep. */
#include "server/transactions/prepare.h"

enum {
    LOOK_MAX = 2048,   /* nodes in one step */
    DELETES_MAX = 256, /* of which it deletes at most these */
    STEP_PAUSE_MS = 1, /* before the next one */
    EVENTS_MAX = 1024, /* watch events that end a step */
    CATCH_UP_MS = 16,  /* a late step makes up for at most this delay */
    PENDING_PARTS = 8, /* uncommitted deletes get at most one part of the pending memory */
    PENDING_MIN = 32 * 1024,
    RATE_MIN = 10000, /* deletes per minute, unless the rate is set; Apache ZooKeeper's default */
    RATE_MAX = 900000,
    MINUTE_MS = 60000,
    MS_NS = 1000000
};

/* The node's time comes from a leader or a file and can be any number, so it is only compared. */
static bool is_older(const struct zkl_server *server, const struct zkl_node *node, int64_t age_ms)
{
    int64_t began_ms = server->clock.wall_ms - (server->clock.now_ms - server->reap_round_ms);
    return node->mtime_ms < began_ms - age_ms;
}

/* Only what was due when the round began, so that the round ends and its rate is enough. A pzxid
 * beyond the server's zxid can only come from a snapshot, and is no recent change. */
static bool is_due(const struct zkl_server *server, const struct zkl_node *node)
{
    if (zkl_node_children_count(node) > 0) return false;
    if (node->extra->pzxid > server->reap_zxid && node->extra->pzxid <= server->zxid) return false;
    int64_t owner = node->extra->owner;
    if (owner == ZKL_OWNER_CONTAINER) {
        int32_t unused_ms = server->options.container_unused_ms;
        return node->extra->cversion > 0 || (unused_ms != 0 && is_older(server, node, unused_ms));
    }
    return is_older(server, node, (int64_t)((uint64_t)owner & ~ZKL_OWNER_TTL_BITS));
}

/* What other transactions touch is left to the next round: they may have changed all. false:
 * nothing was asked. Adds the expected watch events to *events. */
static bool reap(struct zkl_server *server, const struct zkl_node *node, uint64_t *events)
{
    size_t size = zkl_node_path(node, NULL, 0);
    if (zkl_prepare_scratch(server, size) != 0) return false;
    zkl_node_path(node, (char *)server->prep.scratch, size);
    struct zkl_slice path = { server->prep.scratch, size };
    struct zkl_record record;
    if (zkl_overlay_look(server->prep.overlay, &server->tree, path, &record)) return false;
    *events += zkl_watches_reach(&server->watches, path);
    return zkl_prep_delete_container(server, path) == ZKL_OK;
}

/* The cursor moves behind the next node, which is given; NULL: the pass is over. */
static struct zkl_node *advance(struct zkl_server *server)
{
    struct zkl_tree *tree = &server->tree;
    struct zkl_list *cursor = &server->reap_cursor;
    struct zkl_list *next = cursor->next;
    zkl_list_remove(cursor);
    if (next == server->reap_list && next == &tree->containers && server->options.ttl_nodes) {
        server->reap_list = &tree->ttls;
        next = tree->ttls.next;
    }
    if (next == server->reap_list) {
        server->reap_list = NULL;
        return NULL;
    }
    zkl_list_push(next->next, cursor); /* in front of what is behind it */
    return zkl_owned_node(next);
}

static void begin_pass(struct zkl_server *server, int64_t per_minute)
{
    server->reap_per_minute = per_minute;
    server->reap_list = &server->tree.containers;
    zkl_list_init(&server->reap_cursor);
    zkl_list_push(server->reap_list->next, &server->reap_cursor); /* at the front */
}

/* Unless the rate is set, a first pass counts the nodes that are due. */
static void begin_round(struct zkl_server *server)
{
    begin_pass(server, server->options.reap_per_minute);
    server->reap_round_ms = server->clock.now_ms;
    server->reap_zxid = server->zxid;
    server->reap_due_ns = server->reap_count = 0;
}

/* More than RATE_MIN can delete is spread over half the interval: a burst would flood watchers. */
static int64_t needed_rate(const struct zkl_server *server)
{
    int64_t rate = server->reap_count * MINUTE_MS / server->options.reap_interval_ms;
    return rate <= RATE_MIN ? RATE_MIN : 2 * rate < RATE_MAX ? 2 * rate : RATE_MAX;
}

/* Schedules the next delete, and returns its time. A spacing above 1 ms is rounded down to whole
 * milliseconds, as in Apache ZooKeeper. */
static int64_t schedule_next(struct zkl_server *server)
{
    int64_t spacing_ns = (int64_t)MINUTE_MS * MS_NS / server->reap_per_minute;
    if (spacing_ns > MS_NS) spacing_ns -= spacing_ns % MS_NS;
    int64_t earliest_ns = (server->clock.now_ms - server->reap_round_ms - CATCH_UP_MS) * MS_NS;
    if (server->reap_due_ns < earliest_ns) server->reap_due_ns = earliest_ns;
    server->reap_due_ns += spacing_ns;
    return server->reap_round_ms + server->reap_due_ns / MS_NS;
}

void zkl_reap(struct zkl_server *server)
{
    int64_t now_ms = server->clock.now_ms;
    if (server->next_reap_ms == 0) {
        server->next_reap_ms = now_ms + server->options.reap_interval_ms;
    }
    if (now_ms < server->next_reap_ms) return;
    server->next_reap_ms = now_ms + STEP_PAUSE_MS;
    if (server->reap_list == NULL) begin_round(server);
    /* Beyond the budget, a step deletes one node. The budget grows with the clients' pending writes,
     * so deletes keep pace on a slow disk, but take about half of an overloaded quorum's time. */
    uint64_t budget = PENDING_MIN + server->prep.bytes - server->prep.reap_bytes, events = 0;
    uint64_t bytes_max = zkl_memory_pending_max(server) / PENDING_PARTS;
    uint64_t events_max = zkl_pressure_is_congested(server) ? 1 : EVENTS_MAX;
    for (int looked = 0, deleted = 0; looked < LOOK_MAX && deleted < DELETES_MAX; looked++) {
        if (server->prep.reap_bytes >= bytes_max || events >= events_max) return;
        const struct zkl_node *node = advance(server);
        if (server->reap_per_minute == 0 && (node != NULL || server->reap_count > 0)) {
            if (node != NULL)
                server->reap_count += is_due(server, node);
            else
                begin_pass(server, needed_rate(server));
            continue;
        }
        if (node == NULL) {
            server->next_reap_ms = server->reap_round_ms + server->options.reap_interval_ms;
            if (server->next_reap_ms <= now_ms) server->next_reap_ms = now_ms + STEP_PAUSE_MS;
            return;
        }
        if (!is_due(server, node) || !reap(server, node, &events)) continue;
        deleted++;
        int64_t next_ms = schedule_next(server);
        if (next_ms > now_ms) server->next_reap_ms = next_ms;
        if (next_ms > now_ms || server->prep.reap_bytes >= budget) return;
    }
}

int64_t zkl_reap_deadline(const struct zkl_server *server)
{
    const struct zkl_tree *tree = &server->tree;
    bool has_ttls = server->options.ttl_nodes && !zkl_list_empty(&tree->ttls);
    if (server->reap_list == NULL && zkl_list_empty(&tree->containers) && !has_ttls) {
        return ZKL_NEVER;
    }
    if (server->next_reap_ms != 0) return server->next_reap_ms;
    return server->clock.now_ms + server->options.reap_interval_ms;
}
