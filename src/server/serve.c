/* When clients are served, and what time brings then. A server that stands alone begins once; one
 * in an ensemble as often as it has a leader or is one, and retires in between. Sessions, containers
 * and orphans end by the hand of whoever judges writes: never a learner's. */
#include <string.h>

#include "base/moment.h"
#include "server/connections/replies.h"
#include "server/read_only.h"
#include "server/requests/requests.h"
#include "server/transactions/prepare.h"
#include "server/transactions/ttl.h"

#define COMPACTION_STEP_MS 3
#define EPOCH_BITS 32
/* Apache's leaders step down before they use the last number, too. */
#define EPOCH_ZXIDS (UINT32_MAX - 1)

/* Sessions and ephemeral nodes that expire together. The next batch waits until these are deleted, so
 * that a client's write never queues behind more. */
#define EXPIRY_BATCH_MAX 4096
#define EXPIRY_DELAY_MAX_MS 250 /* from one batch to the next, while watchers cannot keep up */

/* One that finds no memory for its end lives on, and is tried again when it is due next. */
static void expire_session(struct zkl_server *server, struct zkl_server_session *session)
{
    if (session->closing) return;
    int status = zkl_prep_close_session(server, session, NULL, 0);
    if (status != ZKL_OK) {
        server->refusal = NULL; /* or the next connection to be closed would get this reason */
        zkl_sessions_touch(&server->sessions, session, server->clock.now_ms);
    }
}

static bool owns_leaves(const struct zkl_owner *owner)
{
    struct zkl_list *link = owner->nodes.next;
    while (link != &owner->nodes && zkl_node_first_child(zkl_owned_node(link)) == NULL) {
        link = link->next;
    }
    return link == &owner->nodes;
}

/* Deletes the nodes of sessions that have ended, which a snapshot of Apache's can hold. Each
 * such session is restored and then closed by a transaction. Otherwise the next start would load
 * its nodes again, and the digests of later log entries would not match. */
static void end_orphans(struct zkl_server *server)
{
    struct zkl_sessions *sessions = &server->sessions;
    struct zkl_map_node *entry = NULL;
    while ((entry = zkl_map_each(&server->tree.owners, entry)) != NULL) {
        const struct zkl_owner *owner = ZKL_LIST_ELEMENT(entry, struct zkl_owner, entry);
        if (zkl_sessions_find(sessions, owner->session_id) != NULL) continue;
        if (zkl_ttl_spares(server, owner->session_id)) continue;
        if (!owns_leaves(owner)) continue; /* what lies below is not to be lost */
        struct zkl_server_session *session = zkl_sessions_reserve(sessions, 0);
        if (session == NULL) return; /* they wait for the next start */
        zkl_sessions_insert(sessions, session, owner->session_id,
                            server->options.session_timeout_min_ms, server->clock.now_ms);
        expire_session(server, session);
    }
}

/* --- begin and end ------------------------------------------------------------- */

/* Without memory for it the next tick tries again. */
static void open_epoch(struct zkl_server *server)
{
    if (server->prep.count == 0) zkl_prep_error(server, 0, 0, ZKL_CODE_OK);
}

static void begin_writes(struct zkl_server *server, int64_t epoch)
{
    int64_t first = epoch << EPOCH_BITS;
    switch (server->role) {
    case ZKL_STANDALONE:
        zkl_prep_begin(server, server->zxid, INT64_MAX);
        break;
    case ZKL_LEADER:
        zkl_prep_begin(server, first, first + EPOCH_ZXIDS);
        server->opening = true;
        open_epoch(server);
        break;
    case ZKL_FOLLOWER:
    case ZKL_OBSERVER:
    case ZKL_READ_ONLY:
        zkl_usage_recount(server);
        return;
    }
    end_orphans(server);
}

void zkl_server_serve(struct zkl_server *server, enum zkl_role role, int64_t epoch,
                      struct zkl_clock clock)
{
    ZKL_ASSERT(!server->serving && !server->restoring && role != ZKL_READ_ONLY);
    server->clock = clock;
    server->role = role;
    server->fuzzy_zxid = 0; /* whatever it began with, by now the tree has to be exact */
    if (server->options.random_session_ids) {
        zkl_sessions_begin_random(&server->sessions, &server->options.crypto);
    } else {
        zkl_sessions_begin(&server->sessions, server->options.server_id, clock);
    }
    zkl_sessions_restart(&server->sessions, clock.now_ms, zkl_learns(server));
    zkl_hold_rejoin(server, epoch);
    server->epoch = epoch;
    server->serving = true;
    server->started_ms = server->last_tick_ms = clock.now_ms;
    server->next_reap_ms = clock.now_ms + server->options.reap_interval_ms;
    zkl_rates_reset(&server->rates, clock.now_ms);
    begin_writes(server, epoch);
    zkl_ttl_warn(server);
    zkl_hold_release(server);
}

void zkl_server_list_versioned_members(struct zkl_server *server, struct zkl_slice list,
                                       int64_t version)
{
    struct zkl_tree *tree = &server->tree;
    struct zkl_node *node = zkl_tree_find(tree, zkl_text("/zookeeper/config"));
    uint8_t *data = node != NULL ? zkl_pool_take(&tree->pool, list.size) : NULL;
    if (data == NULL) return;
    /* A client that reconnects notices a new list when it sets its watches again; a held one cannot. */
    if (server->holds &&
        (node->data_size != list.size || memcmp(node->data, list.base, list.size) != 0)) {
        zkl_reply_event(server, ZKL_WATCH_CHANGED, zkl_text("/zookeeper/config"), node->acl,
                        server->zxid);
    }
    memcpy(data, list.base, list.size);
    zkl_tree_set_stats(tree, node, data, list.size);
    if (version == 0) return;
    node->mzxid = version;
    node->version = -1;
}

void zkl_server_list_members(struct zkl_server *server, struct zkl_slice list)
{
    zkl_server_list_versioned_members(server, list, 0);
}

struct zkl_slice zkl_server_member_list(struct zkl_server *server)
{
    const struct zkl_node *node = zkl_tree_find(&server->tree, zkl_text("/zookeeper/config"));
    return node != NULL ? (struct zkl_slice) { node->data, node->data_size }
                        : (struct zkl_slice) { NULL, 0 };
}

void zkl_server_start(struct zkl_server *server, struct zkl_clock clock)
{
    zkl_server_serve(server, ZKL_STANDALONE, 0, clock);
}

static void stop_serving(struct zkl_server *server)
{
    zkl_leases_cancel_batch(&server->leases);
    server->forwards.answer_count = server->forwards.asked_count;
    zkl_prep_forget_unshown(server);
    zkl_history_cut(&server->history, zkl_prep_last_zxid(server));
    zkl_list_remove(&server->reap_cursor);
    server->reap_list = NULL;
    server->serving = server->opening = false;
    server->role = ZKL_STANDALONE;
}

void zkl_server_retire(struct zkl_server *server, struct zkl_clock clock)
{
    server->clock = clock;
    server->holds = false;
    zkl_connection_end_all(server);
    if (zkl_is_read_only(server)) zkl_sessions_free(&server->read_only_sessions);
    zkl_forwards_forget(server);
    stop_serving(server);
}

void zkl_server_hold(struct zkl_server *server, struct zkl_clock clock)
{
    ZKL_ASSERT(!zkl_is_read_only(server));
    server->clock = clock;
    zkl_hold_begin(server);
    stop_serving(server);
}

bool zkl_server_serves(const struct zkl_server *server)
{
    return server->serving && !zkl_is_read_only(server);
}

bool zkl_server_epoch_spent(const struct zkl_server *server)
{
    return zkl_prep_is_spent(&server->prep);
}

/* --- time --------------------------------------------------------------------- */

static bool may_expire_more(const struct zkl_server *server)
{
    return server->expiring.size < EXPIRY_BATCH_MAX || server->zxid >= server->expiring.zxid;
}

/* Only after a full batch, so that busy watchers delay no ordinary expiry. */
static bool waits_for_watchers(const struct zkl_server *server)
{
    return server->expiring.size >= EXPIRY_BATCH_MAX && zkl_pressure_is_congested(server) &&
           server->clock.now_ms < server->expiring.began_ms + EXPIRY_DELAY_MAX_MS;
}

static int64_t next_batch_deadline(const struct zkl_server *server)
{
    if (zkl_list_empty(&server->sessions.due) || !may_expire_more(server)) return ZKL_NEVER;
    return waits_for_watchers(server) ? server->expiring.began_ms + EXPIRY_DELAY_MAX_MS
                                      : server->last_tick_ms + 1;
}

static int64_t compaction_deadline(const struct zkl_server *server)
{
    return server->serving && server->compaction.is_running ? server->compaction_ms : ZKL_NEVER;
}

int64_t zkl_server_deadline(const struct zkl_server *server)
{
    if (server->failed) return ZKL_NEVER;
    int64_t deadline_ms = ZKL_NEVER;
    if (zkl_is_read_only(server)) {
        deadline_ms = zkl_sessions_deadline(&server->read_only_sessions);
    } else if (server->serving) {
        deadline_ms = zkl_earlier(zkl_sessions_deadline(&server->sessions),
                                  zkl_connection_early_deadline(server));
        if (!zkl_learns(server)) {
            deadline_ms = zkl_earlier(deadline_ms, zkl_reap_deadline(server));
            deadline_ms = zkl_earlier(deadline_ms, next_batch_deadline(server));
        }
    }
    deadline_ms = zkl_earlier(deadline_ms, zkl_hold_deadline(server));
    deadline_ms = zkl_earlier(deadline_ms, zkl_leases_deadline(&server->leases));
    deadline_ms = zkl_earlier(deadline_ms, zkl_connection_rest_deadline(server));
    deadline_ms = zkl_earlier(deadline_ms, zkl_read_ahead_deadline(server));
    deadline_ms = zkl_earlier(deadline_ms, zkl_pressure_deadline(server));
    deadline_ms = zkl_earlier(deadline_ms, compaction_deadline(server));
    if (zkl_list_empty(&server->handshakes)) return deadline_ms;
    const struct zkl_connection *first = ZKL_LIST_ELEMENT(server->handshakes.next,
                                                          struct zkl_connection, in_time);
    return zkl_earlier(deadline_ms, first->since_ms + ZKL_HANDSHAKE_TIME_MS);
}

/* When the driver did not come although sessions were due, it was away, and so it may have left
 * their pings unread: nobody expires for that. */
static void forgive_stall(struct zkl_server *server)
{
    int64_t due_ms = zkl_sessions_deadline(&server->sessions);
    if (due_ms < server->last_tick_ms) due_ms = server->last_tick_ms;
    if (due_ms == ZKL_NEVER) return;
    int64_t late_ms = server->clock.now_ms - due_ms;
    if (late_ms <= server->options.tick_time_ms) return;
    zkl_sessions_grant(&server->sessions, late_ms);
    /* Input comes before the tick, so a session that was heard in this turn has missed nothing. */
    zkl_sessions_limit(&server->sessions, server->clock.now_ms);
    zkl_news(server, ZKL_NEWS_STALL, NULL, 0, late_ms, NULL);
}

static void expire_in_batch(struct zkl_server *server, struct zkl_server_session *session)
{
    struct zkl_expiry_batch *batch = &server->expiring;
    const struct zkl_owner *owner = zkl_tree_owner(&server->tree, session->id);
    if (server->zxid >= batch->zxid)
        *batch = (struct zkl_expiry_batch) { .began_ms = server->clock.now_ms };
    batch->size += 1 + (owner != NULL ? owner->count : 0);
    expire_session(server, session);
    batch->zxid = zkl_prep_last_zxid(server);
}

static void expire_sessions(struct zkl_server *server)
{
    struct zkl_server_session *session;
    int64_t now_ms = server->clock.now_ms;
    forgive_stall(server);
    server->last_tick_ms = now_ms;
    while (may_expire_more(server) && !waits_for_watchers(server) &&
           (session = zkl_sessions_next_expired(&server->sessions, now_ms)) != NULL) {
        int64_t until_ms = server->spared_until_ms;
        if (until_ms != 0 && now_ms < until_ms + session->timeout_ms) {
            zkl_sessions_touch(&server->sessions, session, until_ms);
        } else if (now_ms < session->lease_end_ms) {
            zkl_sessions_touch(&server->sessions, session,
                               session->lease_end_ms - session->timeout_ms);
        } else {
            expire_in_batch(server, session);
        }
    }
    zkl_sessions_collect(&server->sessions, now_ms);
}

void zkl_server_spare_sessions(struct zkl_server *server, int64_t until_ms)
{
    server->spared_until_ms = until_ms;
}

/* Blocks that are kept for reuse lie all over the heap, and would keep its pages from being returned. */
static void compact(struct zkl_server *server)
{
    zkl_compaction_step(&server->compaction, &server->tree);
    if (!server->compaction.is_running) {
        zkl_spares_free(&server->prep.spares, &server->allocator);
        zkl_blocks_free(&server->blocks);
    }
    zkl_compaction_check(&server->compaction, &server->tree);
    server->compaction_ms = server->clock.now_ms + COMPACTION_STEP_MS;
}

void zkl_server_tick(struct zkl_server *server, struct zkl_clock clock)
{
    server->clock = clock;
    if (server->failed) return;
    zkl_hold_tick(server);
    bool judges = server->serving && zkl_judges(server);
    if (zkl_is_read_only(server)) zkl_read_only_expire(server);
    zkl_read_ahead_tick(server);
    if (judges) expire_sessions(server);
    zkl_connection_expire(server);
    zkl_leases_tick(server);
    zkl_intake_rested(server);
    zkl_intake_early(server);
    zkl_pressure_tick(server);
    zkl_intake_wake(server);
    if (judges) zkl_reap(server);
    if (clock.now_ms >= compaction_deadline(server)) compact(server);
    if (server->serving) zkl_ttl_warn(server);
    if (server->opening) open_epoch(server);
}

bool zkl_server_expire(struct zkl_server *server, int64_t session_id, struct zkl_clock clock)
{
    server->clock = clock;
    struct zkl_server_session *session = zkl_sessions_find(&server->sessions, session_id);
    if (session == NULL || server->failed || !server->serving || !zkl_judges(server)) return false;
    expire_session(server, session);
    return true;
}
