/* Memory for very many small blocks: size classes of 8 bytes, no header per block, pages from the
 * hook. A block larger than ZKL_POOL_BLOCK_MAX goes to the hook itself.
 *
 * A page has blocks of one class. When its last block is given back, it serves any class, or returns to
 * the hook. With glibc, mimalloc or jemalloc in its place, a restart takes at least a quarter longer. */
#ifndef ZKLUA_BASE_POOL_H
#define ZKLUA_BASE_POOL_H

#include "base/list.h"
#include "base/map.h"

/* A hook can tell pages from buffers by their size. If it aligns them, it saves the pool a look-up. */
#define ZKL_POOL_PAGE_ALIGNMENT (16 * 1024)
#define ZKL_POOL_PAGE_SIZE (ZKL_POOL_PAGE_ALIGNMENT - 16)
#define ZKL_POOL_EMPTY_MAX 32 /* empty pages that stay with the pool */
#define ZKL_POOL_BLOCK_MAX 512
#define ZKL_POOL_CLASS_COUNT (ZKL_POOL_BLOCK_MAX / 8)

/* It must not move after init. */
struct zkl_pool {
    struct zkl_allocator allocator;
    struct zkl_map pages;                       /* all, by address */
    struct zkl_list open[ZKL_POOL_CLASS_COUNT]; /* pages with blocks in use and room for more */
    struct zkl_list empty;
    size_t empty_count;
    size_t total; /* bytes of pages and larger blocks */
    size_t used;  /* of them: in blocks that were not given back */
};

void zkl_pool_init(struct zkl_pool *pool, const struct zkl_allocator *allocator);
/* Pages only: larger blocks must have been given back. */
void zkl_pool_free(struct zkl_pool *pool);
/* NULL: out of memory. Aligned to 8. size > 0. */
void *zkl_pool_take(struct zkl_pool *pool, size_t size);
/* `size` as it was taken; block NULL does nothing. */
void zkl_pool_give_back(struct zkl_pool *pool, void *block, size_t size);
/* For a block whose only owner can take a new address: moves it out of a page that has many holes, or lets
 * the hook find it a tighter place. Returns where it is now. Never fails. */
void *zkl_pool_move(struct zkl_pool *pool, void *block, size_t size);

#endif
