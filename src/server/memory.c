/* What the limit of memory lets in (options.memory_max). Each kind of thing that clients can make
 * more of has an account with a limit of its own, so that a flood of one kind is refused and the
 * other kinds do not notice:
 *
 *     data          11/16   nodes; what would add to them is refused by -125
 *     waiting        1/16   writes and reads that wait for the disk: asked for more slowly; a
 *                           multi that would take half of it alone is refused by -125
 *     sessions       1/16   who opens one more is cut off
 *     watches        1/16   one more is refused by -125
 *     connections    2/16   and their buffers: who needs more is cut off; at least 8 MiB,
 *                           and enough for one request or reply of jute.maxbuffer
 *
 * An account that is full refuses as an allocator does that has nothing left, which everything
 * here bears. The one of data never does: its limit is judged where a write can still be refused,
 * and deletes need a little memory to make room. What comes from disk is let in whole. */
#include "base/memory.h"
#include "server/state.h"
#include "server/transactions/overlay.h"

enum { SHARES = 16, DATA = 11, WAITING = 1, SESSIONS = 1, WATCHES = 1, CONNECTIONS = 2 };
enum { CHILDREN_CACHE_DIVISOR = 64 };
#define CONNECTIONS_BYTES_MIN (8 * 1024 * 1024)
/* An input buffer doubles up to 8/3 of its frame, and its previous block exists meanwhile. Large
 * blocks get three quarters of the account: 8/3 * 3/2 * 4/3, rounded up. */
enum { CONNECTIONS_FRAMES_MIN = 6 };
/* Requests that wait for the disk, all connections together: above it (or less, with a limit of
 * memory) connections with some are not read. Their number has a limit too:
 * options.outstanding_max. */
#define WAITING_BYTES_MAX (64 * 1024 * 1024)

static void *count(void *context, void *block, size_t old_size, size_t new_size)
{
    struct zkl_account *account = context;
    if (new_size > old_size && zkl_account_full(account, new_size - old_size)) {
        return zkl_account_refuse(account);
    }
    void *moved = account->outer.allocate(account->outer.context, block, old_size, new_size);
    if (new_size > 0 && moved == NULL) {
        *account->refusal = NULL;
        return NULL;
    }
    account->bytes += new_size;
    account->bytes -= old_size;
    return moved;
}

void zkl_account_init(struct zkl_account *account, const struct zkl_allocator *outer,
                      const char **refusal, const char *when_full)
{
    *account = (struct zkl_account) {
        .hook = { count, account }, .outer = *outer, .refusal = refusal, .when_full = when_full
    };
}

void *zkl_account_refuse(const struct zkl_account *account)
{
    *account->refusal = account->when_full;
    return NULL;
}

const char *zkl_memory_take_refusal(struct zkl_server *server)
{
    const char *refusal = server->refusal;
    server->refusal = NULL;
    return refusal;
}

const char *zkl_server_shortage(struct zkl_server *server)
{
    const char *refusal = zkl_memory_take_refusal(server);
    return refusal != NULL ? refusal : "out of memory";
}

/* The cache is in no account, so that a listing never causes another request to be refused. */
static void limit_children_cache(struct zkl_server *server)
{
    struct zkl_children_cache *cache = &server->tree.children_cache;
    uint64_t share = server->options.memory_max / CHILDREN_CACHE_DIVISOR;
    cache->allocator = server->data_account.outer;
    cache->bytes_max = ZKL_CHILDREN_CACHE_BYTES_MAX;
    if (server->options.memory_max != 0 && share < cache->bytes_max) cache->bytes_max = share;
}

void zkl_memory_limit(struct zkl_server *server)
{
    limit_children_cache(server);
    uint64_t share = server->options.memory_max / SHARES;
    server->waiting_bytes_max = WAITING_BYTES_MAX;
    if (server->options.memory_max == 0) return;
    uint64_t connections = share * CONNECTIONS;
    /* Half of it: one more request comes in when the other is not quite full. */
    uint64_t waiting = share * WAITING / 2;
    if (waiting < server->waiting_bytes_max) server->waiting_bytes_max = waiting;
    if (connections < CONNECTIONS_BYTES_MIN) connections = CONNECTIONS_BYTES_MIN;
    uint64_t for_frame = CONNECTIONS_FRAMES_MIN * (uint64_t)server->options.frame_size_max;
    if (connections < for_frame) connections = for_frame;
    server->sessions_account.bytes_max = share * SESSIONS;
    server->watches_account.bytes_max = share * WATCHES;
    server->connections_account.bytes_max = connections;
}

void zkl_memory_let_in(struct zkl_server *server)
{
    server->sessions_account.bytes_max = server->watches_account.bytes_max = 0;
    server->connections_account.bytes_max = 0;
}

/* What was deleted is memory of the tree's already: it makes room although the account stays
 * as full as it was. */
size_t zkl_memory_needed(const struct zkl_server *server, size_t block_size, size_t instead_of)
{
    (void)server;
    if (block_size <= instead_of) return 0;
    return block_size - instead_of;
}

/* To whoever runs the server: clients are only told that some quota is used up. */
static void tell_full(struct zkl_server *server, int64_t *again_ms, const char *what)
{
    if (server->options.memory_max == 0 || server->clock.now_ms < *again_ms) return;
    *again_ms = server->clock.now_ms + ZKL_TOLD_EVERY_MS;
    zkl_news(server, ZKL_NEWS_FULL, NULL, 0, (int64_t)server->options.memory_max, what);
}

bool zkl_memory_full(struct zkl_server *server, size_t size)
{
    if (size == 0 || server->options.memory_max == 0) return false;
    uint64_t most = server->options.memory_max / SHARES * DATA;
    uint64_t used = server->data_account.bytes - server->prep.spares.bytes;
    if (used <= most && size <= most - used) return false;
    tell_full(server, &server->nodes_full_ms, "nodes");
    return true;
}

bool zkl_memory_no_multi(struct zkl_server *server, size_t count)
{
    if (server->options.memory_max == 0) return false;
    /* Each may leave something in the overlay too. */
    size_t each = sizeof(struct zkl_change) + sizeof(struct zkl_overlay_entry);
    if (count <= server->waiting_bytes_max / each) return false;
    tell_full(server, &server->writes_full_ms, "pending writes");
    return true;
}

void zkl_memory_no_watch(struct zkl_server *server)
{
    if (zkl_memory_take_refusal(server) == NULL) return; /* the limit was not reached */
    tell_full(server, &server->watches_full_ms, "watches");
}

static size_t idle(const struct zkl_pool *pool)
{
    return pool->total - pool->used;
}

uint64_t zkl_memory_bytes(const struct zkl_server *server)
{
    uint64_t held = server->data_account.bytes + server->sessions_account.bytes +
                    server->watches_account.bytes + server->connections_account.bytes;
    return held - idle(&server->tree.pool) - idle(&server->watches.pool) -
           idle(&server->prep.overlay->pool) - server->blocks.kept - server->prep.spares.bytes;
}
