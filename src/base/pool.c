/* Pages and their free lists: see pool.h. */
#include "base/pool.h"

#include <string.h>

#include "base/memory.h"
#include "base/poison.h"

enum { ALIGNMENT = 8 };

/* Under AddressSanitizer a block that was given back may not be touched, but for its link, nor
 * what no block was made of yet: the pool hides neither from it. */

struct block {
    struct block *next;
};

struct page {
    struct zkl_map_node entry; /* by its address, divided by ZKL_POOL_PAGE_ALIGNMENT */
    struct zkl_list link;      /* in `open` or `empty`; in neither while it is full */
    struct block *free;
    uint32_t used;  /* blocks */
    uint32_t fresh; /* the offset from which no block has been made yet */
};

void zkl_pool_init(struct zkl_pool *pool, const struct zkl_allocator *allocator)
{
    *pool = (struct zkl_pool) { .allocator = *allocator };
    zkl_map_init(&pool->pages, allocator);
    zkl_list_init(&pool->empty);
    for (size_t i = 0; i < ZKL_POOL_CLASS_COUNT; i++) zkl_list_init(&pool->open[i]);
}

static void release_page(struct zkl_pool *pool, struct page *page)
{
    zkl_map_remove(&pool->pages, &page->entry);
    pool->total -= ZKL_POOL_PAGE_SIZE;
    ZKL_UNPOISON(page, ZKL_POOL_PAGE_SIZE);
    zkl_release(&pool->allocator, page, ZKL_POOL_PAGE_SIZE);
}

void zkl_pool_free(struct zkl_pool *pool)
{
    struct zkl_map_node *next, *entry = zkl_map_each(&pool->pages, NULL);
    for (; entry != NULL; entry = next) {
        next = zkl_map_each(&pool->pages, entry);
        release_page(pool, ZKL_LIST_ELEMENT(entry, struct page, entry));
    }
    ZKL_ASSERT(pool->total == 0);
    zkl_map_free(&pool->pages);
    const struct zkl_allocator allocator = pool->allocator;
    zkl_pool_init(pool, &allocator);
}

static size_t rounded(size_t size)
{
    return (size + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
}

static struct zkl_list *open_pages(struct zkl_pool *pool, size_t rounded_size)
{
    return &pool->open[rounded_size / ALIGNMENT - 1];
}

static bool add_empty_page(struct zkl_pool *pool)
{
    if (!zkl_map_reserve(&pool->pages)) return false;
    struct page *page = zkl_allocate(&pool->allocator, ZKL_POOL_PAGE_SIZE);
    if (page == NULL) return false;
    zkl_map_insert(&pool->pages, &page->entry, (uintptr_t)page / ZKL_POOL_PAGE_ALIGNMENT);
    zkl_list_init(&page->link);
    zkl_list_push(&pool->empty, &page->link);
    pool->empty_count++;
    pool->total += ZKL_POOL_PAGE_SIZE;
    return true;
}

static bool open_page(struct zkl_pool *pool, struct zkl_list *open)
{
    if (pool->empty_count == 0 && !add_empty_page(pool)) return false;
    struct page *page = ZKL_LIST_ELEMENT(pool->empty.previous, struct page, link);
    zkl_list_remove(&page->link);
    pool->empty_count--;
    page->free = NULL;
    page->used = 0;
    page->fresh = (uint32_t)rounded(sizeof *page);
    ZKL_POISON((uint8_t *)page + page->fresh, ZKL_POOL_PAGE_SIZE - page->fresh);
    zkl_list_push(open, &page->link);
    return true;
}

void *zkl_pool_take(struct zkl_pool *pool, size_t size)
{
    ZKL_ASSERT(size > 0);
    if (size > ZKL_POOL_BLOCK_MAX) {
        void *block = zkl_allocate(&pool->allocator, size);
        if (block == NULL) return NULL;
        pool->total += size;
        pool->used += size;
        return block;
    }
    size_t rounded_size = rounded(size);
    struct zkl_list *open = open_pages(pool, rounded_size);
    if (zkl_list_empty(open) && !open_page(pool, open)) return NULL;
    struct page *page = ZKL_LIST_ELEMENT(open->next, struct page, link);
    void *block = page->free;
    if (block != NULL) {
        page->free = page->free->next;
    } else {
        block = (uint8_t *)page + page->fresh;
        page->fresh += (uint32_t)rounded_size;
    }
    if (page->free == NULL && page->fresh + rounded_size > ZKL_POOL_PAGE_SIZE) {
        zkl_list_remove(&page->link);
    }
    page->used++;
    pool->used += rounded_size;
    ZKL_POISON(block, rounded_size);
    ZKL_UNPOISON(block, size);
    return block;
}

static struct page *find_page(const struct zkl_pool *pool, uint64_t number, uintptr_t address)
{
    struct zkl_map_node *entry = zkl_map_first(&pool->pages, number);
    while (entry != NULL && address - (uintptr_t)entry >= ZKL_POOL_PAGE_SIZE) {
        entry = zkl_map_next(entry, number);
    }
    return (struct page *)entry;
}

/* A page that is not aligned reaches into the range of the next number. */
static struct page *page_of(const struct zkl_pool *pool, const void *block)
{
    uintptr_t address = (uintptr_t)block, number = address / ZKL_POOL_PAGE_ALIGNMENT;
    struct page *page = find_page(pool, number, address);
    if (page == NULL) page = find_page(pool, number - 1, address);
    ZKL_ASSERT(page != NULL);
    return page;
}

void zkl_pool_give_back(struct zkl_pool *pool, void *block, size_t size)
{
    if (block == NULL) return;
    ZKL_ASSERT(size > 0);
    if (size > ZKL_POOL_BLOCK_MAX) {
        pool->total -= size;
        pool->used -= size;
        zkl_release(&pool->allocator, block, size);
        return;
    }
    size_t rounded_size = rounded(size);
    struct page *page = page_of(pool, block);
    struct block *first = block;
    ZKL_UNPOISON(first, sizeof *first);
    first->next = page->free;
    page->free = first;
    ZKL_POISON(first + 1, rounded_size - sizeof *first);
    pool->used -= rounded_size;
    if (--page->used > 0) {
        /* It is used last, which gives it time to become empty. */
        if (zkl_list_empty(&page->link)) zkl_list_push(open_pages(pool, rounded_size), &page->link);
        return;
    }
    zkl_list_remove(&page->link);
    if (pool->empty_count == ZKL_POOL_EMPTY_MAX) {
        release_page(pool, page);
    } else {
        zkl_list_push(&pool->empty, &page->link);
        pool->empty_count++;
    }
}

/* The first open page takes what the others give up. Larger blocks leave holes of whole pages anyway. */
static bool is_worth_moving(struct zkl_pool *pool, const void *block, size_t size)
{
    if (size > ZKL_POOL_BLOCK_MAX) return size <= 2 * ZKL_POOL_PAGE_SIZE;
    const struct page *page = page_of(pool, block);
    return page->used * rounded(size) < ZKL_POOL_PAGE_SIZE / 8 * 7 &&
           open_pages(pool, rounded(size))->next != &page->link;
}

void *zkl_pool_move(struct zkl_pool *pool, void *block, size_t size)
{
    void *moved = is_worth_moving(pool, block, size) ? zkl_pool_take(pool, size) : NULL;
    if (moved == NULL) return block;
    memcpy(moved, block, size);
    zkl_pool_give_back(pool, block, size);
    return moved;
}
