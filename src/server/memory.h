/* Memory that clients can make the server take: counted in accounts, and refused above their
 * limits (memory.c says which there are). */
#ifndef ZKLUA_SERVER_MEMORY_H
#define ZKLUA_SERVER_MEMORY_H

#include "base/memory.h"
#include "zklua/server.h"

struct zkl_server;

struct zkl_account {
    struct zkl_allocator hook;  /* takes from `outer`; what its context points to stays in place */
    struct zkl_allocator outer;
    uint64_t bytes;
    uint64_t bytes_max;         /* 0: none */
    const char **refusal;       /* the server's: see zkl_server_shortage */
    const char *when_full;      /* what the limit puts there */
};
void zkl_account_init(struct zkl_account *account, const struct zkl_allocator *outer,
                      const char **refusal, const char *when_full);
/* Records that the limit is the reason for a failure. Returns NULL. */
void *zkl_account_refuse(const struct zkl_account *account);
static inline bool zkl_account_full(const struct zkl_account *account, size_t size)
{
    uint64_t most = account->bytes_max;
    return most != 0 && (account->bytes > most || size > most - account->bytes);
}

/* The same with a quarter left over, for who asks for little. */
static inline bool zkl_account_scarce(const struct zkl_account *account, size_t size)
{
    uint64_t most = account->bytes_max;
    return most != 0 && zkl_account_full(account, size + (size_t)(most / 4));
}

/* Blocks that connections' buffers gave back and will take again: connections that are idle
 * have none, and busy ones do not go to the allocator for each request (blocks.c). */
#define ZKL_BLOCK_CLASSES 7                   /* 4 KiB to 256 KiB */
#define ZKL_BLOCKS_KEPT_MAX (2 * 1024 * 1024) /* bytes; more is given back */
/* A block larger than this is refused when three quarters of the account are used. */
#define ZKL_BLOCK_LARGE (64 * 1024)
struct zkl_blocks {
    struct zkl_account *account;
    void *free[ZKL_BLOCK_CLASSES];
    size_t kept;
};
void zkl_blocks_init(struct zkl_blocks *blocks, struct zkl_account *account);
void zkl_blocks_free(struct zkl_blocks *blocks);
struct zkl_allocator zkl_blocks_hook(struct zkl_blocks *blocks);

/* From now on accounts have their limits; or none, for what is restored. */
void zkl_memory_limit(struct zkl_server *server);
void zkl_memory_let_in(struct zkl_server *server);
/* How many bytes more the account of data is when the tree has taken this block instead of a
 * smaller one (0: of none). */
size_t zkl_memory_needed(const struct zkl_server *server, size_t block_size, size_t instead_of);
/* Whether they are too many: then what asked for them is refused, and the news say so. */
bool zkl_memory_full(struct zkl_server *server, size_t size);
/* Whether a multi of so many operations would take too much of what may wait; told as well. */
bool zkl_memory_no_multi(struct zkl_server *server, size_t count);
/* One watch more was refused, for its account or because there is no memory at all. */
void zkl_memory_no_watch(struct zkl_server *server);
/* Returns the limit behind the last failure to get memory, once, or NULL if it was the allocator. */
const char *zkl_memory_take_refusal(struct zkl_server *server);
/* In use: without what is kept for later. */
uint64_t zkl_memory_bytes(const struct zkl_server *server);

#endif
