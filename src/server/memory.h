/* Counts the memory that clients can make the server take, and decides what options.memory_max admits.
 * memory.c has the rules. */
#ifndef ZKLUA_SERVER_MEMORY_H
#define ZKLUA_SERVER_MEMORY_H

#include "base/memory.h"
#include "zklua/server.h"

struct zkl_server;
struct zkl_server_session;

/* An account only counts. What may be refused is judged before it is allocated. */
struct zkl_account {
    struct zkl_allocator hook; /* takes from `outer`; what its context points to stays in place */
    struct zkl_allocator outer;
    uint64_t bytes;
};
void zkl_account_init(struct zkl_account *account, const struct zkl_allocator *outer);

/* Blocks that connections' buffers gave back and will take again: connections that are idle
 * have none, and busy ones do not go to the allocator for each request (blocks.c). */
#define ZKL_BLOCK_CLASSES 7                   /* 4 KiB to 256 KiB */
#define ZKL_BLOCKS_KEPT_MAX (2 * 1024 * 1024) /* bytes; more is given back */
struct zkl_blocks {
    struct zkl_account *account;
    void *free[ZKL_BLOCK_CLASSES];
    size_t kept;
};
void zkl_blocks_init(struct zkl_blocks *blocks, struct zkl_account *account);
void zkl_blocks_free(struct zkl_blocks *blocks);
struct zkl_allocator zkl_blocks_hook(struct zkl_blocks *blocks);

/* For the log, after the name of a use. */
#define ZKL_SHARE_IS_USED_UP " have used up their share of memoryLimitInMb"

/* Once the tree exists. */
void zkl_memory_limit_children_cache(struct zkl_server *server);

/* Logs that clients wait because of "sessions" or "connections", at most once a minute. */
void zkl_memory_warn_of_delay(struct zkl_server *server, const char *use);

/* In use: without what is kept for later. */
uint64_t zkl_memory_bytes(const struct zkl_server *server);
/* What counts against the limit: also expected replies, and any excess of fragmentation. */
uint64_t zkl_memory_limited_bytes(const struct zkl_server *server);

/* --- what stays: nodes, watches, sessions and connections -------------------------------------- */

/* An operation that adds `size` bytes to the nodes. The other fields decide whether it may use the reserve. */
struct zkl_growth {
    size_t size;
    size_t deleted; /* bytes of data that its multi has deleted before it */
    bool is_fenced; /* its multi has checked an ephemeral node of the same session */
    bool is_ephemeral, is_sequential, is_empty; /* of a new node */
};
/* A refusal is logged, here and in the next two. */
bool zkl_memory_admits_data(struct zkl_server *server, struct zkl_server_session *session,
                            struct zkl_growth growth);
/* For a connection that has `count` watches. */
bool zkl_memory_admits_watch(struct zkl_server *server, size_t count);
bool zkl_memory_admits_multi(struct zkl_server *server, size_t count);
bool zkl_memory_admits_session(const struct zkl_server *server);
/* Whether new sessions take from the reserve, and so are opened slowly. */
bool zkl_memory_rations_sessions(const struct zkl_server *server);
bool zkl_memory_admits_connection(const struct zkl_server *server);
bool zkl_memory_admits_identity(const struct zkl_server *server);

/* --- what passes: requests and replies ----------------------------------------------------------- */

/* Whether a request or reply of `size` bytes fits, and leaves room for small ones. */
bool zkl_memory_has_room(const struct zkl_server *server, uint64_t size);
/* Whether so much is free that no reply needs to be looked at. */
bool zkl_memory_is_ample(const struct zkl_server *server);
/* Whether even the room for small ones is running out; and whether it has. */
bool zkl_memory_is_short(const struct zkl_server *server);
bool zkl_memory_is_exceeded(const struct zkl_server *server);
/* One connection's part of the room. */
uint64_t zkl_memory_fair_share(const struct zkl_server *server);
/* Of the requests that wait for the disk or the leader, all together. */
uint64_t zkl_memory_pending_max(const struct zkl_server *server);
/* Of the requests that wait for their clients to read replies, all together. */
uint64_t zkl_memory_read_ahead_max(const struct zkl_server *server);

#endif
