/* One limit for all uses (options.memory_max).
 *
 * Nodes, watches and sessions are *stored*: the server cannot free them, so it refuses more of them once
 * they reach a mark together.
 *
 *     13/16   watches and sessions, unless that kind has less than 1/16 of the limit
 *     14/16   nodes
 *     29/32   progress: a session's first empty nodes, which recipes need as parents, and fenced writes
 *             that add little more than they delete. Neither may be sequential, as a producer's are
 *     15/16   the reserve, for clients that have little: a connection's first watches, a session's first
 *             small ephemeral nodes, and new sessions at a low rate
 *
 * So a flood of watches or sessions leaves room for nodes, and no flood keeps another client from
 * connecting, deleting or taking a lock. A queue's workers can still write what they must before they
 * delete an item. What comes from disk or from a leader is never refused.
 *
 * The rest is the *room* for connections, and for requests and replies in flight. These are not refused
 * but delayed (connections/pressure.c). The room has a minimum, also where the stored data exceeds the
 * limit. */
#include "base/memory.h"
#include "server/state.h"
#include "server/transactions/overlay.h"

enum { PARTS = 16, PENDING_DIVISOR = 32 };
/* In halves of a part. */
enum { FLOOD_MARK = 26, NODES_MARK = 28, PROGRESS_MARK = 29, RESERVE_MARK = 30 };
/* What a client that has little may have. */
enum { FEW = 100, SMALL_NODE_SIZE = 2048 };
enum { COUNT_NODE_SIZE = 256 }; /* for a fenced write that deletes nothing */
enum { CHILDREN_CACHE_DIVISOR = 64 };
/* More than the sessions that are opened at a low rate within one timeout. */
#define RATIONED_SIZE (1024 * 1024)
#define ROOM_MIN (8 * 1024 * 1024)
/* A buffer doubles up to 8/3 of its content. The least room has space for one frame in each direction. */
enum { BUFFER_FACTOR = 3, ROOM_FRAMES_MIN = 2 * BUFFER_FACTOR };
/* A write queues behind at most so much. Their number has a limit too: options.outstanding_max. */
#define PENDING_MAX (16 * 1024 * 1024)
/* The default keeps one connection's input in a buffer of 128 MiB. A higher memory limit raises the
 * budget only so far, because the loop pauses while a buffer is copied to a larger one. */
enum { READ_AHEAD_DEFAULT = 224 * 1024 * 1024, READ_AHEAD_MAX = 1024 * 1024 * 1024 };

/* --- counting ------------------------------------------------------------------- */

static void *count(void *context, void *block, size_t old_size, size_t new_size)
{
    struct zkl_account *account = context;
    void *moved = account->outer.allocate(account->outer.context, block, old_size, new_size);
    if (new_size > 0 && moved == NULL) return NULL;
    account->bytes += new_size;
    account->bytes -= old_size;
    return moved;
}

void zkl_account_init(struct zkl_account *account, const struct zkl_allocator *outer)
{
    *account = (struct zkl_account) { .hook = { count, account }, .outer = *outer };
}

const char *zkl_server_shortage(struct zkl_server *server)
{
    const char *refusal = server->refusal;
    server->refusal = NULL;
    return refusal != NULL ? refusal : "out of memory";
}

/* The cache is in no account, so that a listing never causes another request to be refused. */
void zkl_memory_limit_children_cache(struct zkl_server *server)
{
    struct zkl_children_cache *cache = &server->tree.children_cache;
    uint64_t share = server->options.memory_max / CHILDREN_CACHE_DIVISOR;
    cache->allocator = server->nodes_account.outer;
    cache->bytes_max = ZKL_CHILDREN_CACHE_BYTES_MAX;
    if (server->options.memory_max != 0 && share < cache->bytes_max) cache->bytes_max = share;
}

static uint64_t idle(const struct zkl_pool *pool)
{
    return pool->total - pool->used;
}

static uint64_t watches_bytes(const struct zkl_server *server)
{
    return server->watches_account.bytes - idle(&server->watches.pool);
}

static uint64_t stored_in_use(const struct zkl_server *server)
{
    return server->nodes_account.bytes - idle(&server->tree.pool) + watches_bytes(server) +
           server->sessions_account.bytes;
}

static uint64_t passing_in_use(const struct zkl_server *server)
{
    return server->connections_account.bytes + server->buffers_account.bytes - server->blocks.kept +
           server->pending_account.bytes - idle(&server->prep.overlay->pool) -
           server->prep.spares.bytes;
}

/* Holes between the blocks of a page are free, so that any delete makes room for any write. Only a
 * pattern that keeps leaving more holes reaches the point where they count. */
static uint64_t stored(const struct zkl_server *server)
{
    uint64_t holes = idle(&server->tree.pool) + idle(&server->watches.pool);
    uint64_t allowed = server->options.memory_max / 2 + ROOM_MIN;
    bool is_excess = server->options.memory_max != 0 && holes > allowed;
    return stored_in_use(server) + (is_excess ? holes - allowed : 0);
}

static uint64_t passing(const struct zkl_server *server)
{
    return passing_in_use(server) + server->expected_bytes;
}

uint64_t zkl_memory_bytes(const struct zkl_server *server)
{
    return stored_in_use(server) + passing_in_use(server);
}

uint64_t zkl_memory_limited_bytes(const struct zkl_server *server)
{
    return stored(server) + passing(server);
}

/* --- what is stored --------------------------------------------------------------- */

static bool is_below(const struct zkl_server *server, uint64_t mark, uint64_t size)
{
    uint64_t limit = server->options.memory_max;
    return limit == 0 || stored(server) + size <= limit / PARTS * mark / 2;
}

/* Whether watches or sessions, which have `bytes`, may grow. */
static bool admits_more(const struct zkl_server *server, uint64_t bytes, bool may_use_reserve)
{
    return bytes < server->options.memory_max / PARTS ||
           is_below(server, may_use_reserve ? RESERVE_MARK : FLOOD_MARK, 0);
}

static void warn(struct zkl_server *server, enum zkl_news kind, int64_t *again_ms, const char *use)
{
    if (server->clock.now_ms < *again_ms) return;
    *again_ms = server->clock.now_ms + ZKL_TOLD_EVERY_MS;
    zkl_news(server, kind, NULL, 0, (int64_t)server->options.memory_max, use);
}

/* For the log: clients are only told that some quota is used up. Returns false. */
static bool refuse(struct zkl_server *server, int64_t *again_ms, const char *use)
{
    warn(server, ZKL_NEWS_FULL, again_ms, use);
    return false;
}

void zkl_memory_warn_of_delay(struct zkl_server *server, const char *use)
{
    warn(server, ZKL_NEWS_DELAYED, &server->delayed_ms, use);
}

static bool has_few_nodes(const struct zkl_server *server, int64_t session_id)
{
    const struct zkl_owner *owner = zkl_tree_owner(&server->tree, session_id);
    return owner == NULL || owner->count < FEW;
}

static bool admits_progress(const struct zkl_server *server, struct zkl_server_session *session,
                            struct zkl_growth growth)
{
    if (growth.is_sequential || !is_below(server, PROGRESS_MARK, growth.size)) return false;
    size_t fenced_max = growth.deleted > 0 ? SMALL_NODE_SIZE + growth.deleted : COUNT_NODE_SIZE;
    if (growth.is_fenced && growth.size <= fenced_max) return true;
    bool may_be_parent = growth.is_empty && growth.size <= SMALL_NODE_SIZE;
    if (!may_be_parent || session->reserve_parents == FEW) return false;
    session->reserve_parents++;
    return true;
}

bool zkl_memory_admits_data(struct zkl_server *server, struct zkl_server_session *session,
                            struct zkl_growth growth)
{
    size_t size = growth.size;
    if (size == 0) return true;
    if (is_below(server, NODES_MARK, size)) {
        session->reserve_parents = 0;
        return true;
    }
    bool may_use_reserve = growth.is_ephemeral && size <= SMALL_NODE_SIZE &&
                           has_few_nodes(server, session->id);
    return (may_use_reserve && is_below(server, RESERVE_MARK, size)) ||
           admits_progress(server, session, growth) ||
           refuse(server, &server->nodes_full_ms,
                  stored(server) > stored_in_use(server)
                      ? "partly used pages, which a restart frees,"
                      : "nodes");
}

bool zkl_memory_admits_watch(struct zkl_server *server, size_t count)
{
    return admits_more(server, watches_bytes(server), count < FEW) ||
           refuse(server, &server->watches_full_ms, "watches");
}

bool zkl_memory_admits_session(const struct zkl_server *server)
{
    uint64_t bytes = server->sessions_account.bytes;
    return admits_more(server, bytes > RATIONED_SIZE ? bytes - RATIONED_SIZE : 0, true);
}

bool zkl_memory_rations_sessions(const struct zkl_server *server)
{
    return !admits_more(server, server->sessions_account.bytes, false);
}

/* --- the room ------------------------------------------------------------------- */

static uint64_t greatest(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t room_min(const struct zkl_server *server)
{
    const struct zkl_server_options *options = &server->options;
    return greatest(greatest(ROOM_MIN, options->memory_max / PARTS),
                    ROOM_FRAMES_MIN * (uint64_t)options->frame_size_max);
}

static uint64_t room(const struct zkl_server *server)
{
    uint64_t limit = server->options.memory_max, used = stored(server);
    return greatest(room_min(server), used < limit ? limit - used : 0);
}

/* Whether `size` bytes of the room are free. */
static bool is_free(const struct zkl_server *server, uint64_t size)
{
    return server->options.memory_max == 0 || passing(server) + size <= room(server);
}

bool zkl_memory_admits_connection(const struct zkl_server *server)
{
    return server->options.memory_max == 0 ||
           server->connections_account.bytes < room(server) / 4 * 3;
}

bool zkl_memory_admits_identity(const struct zkl_server *server)
{
    return server->options.memory_max == 0 || server->connections_account.bytes < room(server);
}

bool zkl_memory_has_room(const struct zkl_server *server, uint64_t size)
{
    return is_free(server, BUFFER_FACTOR * size + room_min(server) / 2);
}

bool zkl_memory_is_ample(const struct zkl_server *server)
{
    return server->options.memory_max == 0 || passing(server) <= room(server) / 4;
}

bool zkl_memory_is_short(const struct zkl_server *server)
{
    return server->options.memory_max != 0 && !is_free(server, room_min(server) / 8);
}

bool zkl_memory_is_exceeded(const struct zkl_server *server)
{
    return !is_free(server, 0);
}

uint64_t zkl_memory_fair_share(const struct zkl_server *server)
{
    return room(server) / greatest(server->connection_count, 1);
}

static uint64_t pending_share(const struct zkl_server *server)
{
    return greatest(room(server) / 4, server->options.memory_max / PENDING_DIVISOR);
}

uint64_t zkl_memory_pending_max(const struct zkl_server *server)
{
    if (server->options.memory_max == 0) return PENDING_MAX;
    uint64_t share = pending_share(server);
    return share < PENDING_MAX ? share : PENDING_MAX;
}

uint64_t zkl_memory_read_ahead_max(const struct zkl_server *server)
{
    if (server->options.memory_max == 0) return READ_AHEAD_DEFAULT;
    uint64_t share = room(server) / BUFFER_FACTOR;
    return share < READ_AHEAD_MAX ? share : READ_AHEAD_MAX;
}

bool zkl_memory_admits_multi(struct zkl_server *server, size_t count)
{
    /* Each may leave something in the overlay too. */
    size_t each = sizeof(struct zkl_change) + sizeof(struct zkl_overlay_entry);
    return server->options.memory_max == 0 || count <= pending_share(server) / each ||
           refuse(server, &server->writes_full_ms, "pending writes");
}
