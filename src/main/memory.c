/* Memory from the system, in huge pages where it comes in large blocks.
 *
 * A tree of very many nodes is read here and there: with pages of 4 KiB nearly each step first
 * costs the processor a look-up of where the address is, and finding a node takes half as long
 * again. Large blocks are mapped by ourselves, because a malloc that aligns them keeps as much
 * address space again, and aligned, because a huge page is.
 *
 * The pages of base/pool.c are cut from such blocks. One that comes back goes to the system at once, and
 * only its address is kept. */
#define _GNU_SOURCE /* mremap, MADV_HUGEPAGE */

#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/pool.h"
#include "main/machine.h"

#define LARGE ((size_t)2 * 1024 * 1024) /* a huge page; blocks from here on are mapped */

static size_t mapped_size(size_t size)
{
    return (size + LARGE - 1) & ~(LARGE - 1);
}

/* NULL: refused. Maps more than is wanted, and gives back what is not aligned. */
static void *map(size_t size, int advice)
{
    if (size > SIZE_MAX / 2) return NULL;
    size_t wanted = mapped_size(size);
    uint8_t *start = mmap(NULL, wanted + LARGE, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (start == MAP_FAILED) return NULL;
    size_t before = (0 - (uintptr_t)start) & (LARGE - 1);
    if (before > 0) munmap(start, before);
    munmap(start + before + wanted, LARGE - before);
    /* Advice only: where there are no huge pages, the others do. */
    madvise(start + before, wanted, advice);
    return start + before;
}

/* --- pages of pools ------------------------------------------------------------- */

enum {
    PAGE = ZKL_POOL_PAGE_ALIGNMENT,
    PAGES_PER_BLOCK = LARGE / PAGE,
    SMALL_BLOCKS =
        2 /* the first ones have no huge page: a small server needs only a part of them */
};

static struct {
    pthread_mutex_t mutex;
    void **unused; /* a stack, with room for all pages of all blocks */
    size_t unused_count, block_count;
} pages = { .mutex = PTHREAD_MUTEX_INITIALIZER };

/* Where the system's pages are larger, a pool's cannot be returned alone. */
static bool is_page(size_t size)
{
    return size == ZKL_POOL_PAGE_SIZE && getpagesize() <= PAGE;
}

static void add_block(void)
{
    void **unused = realloc(pages.unused,
                            (pages.block_count + 1) * PAGES_PER_BLOCK * sizeof *unused);
    if (unused == NULL) return;
    pages.unused = unused;
    uint8_t *block = map(LARGE, pages.block_count < SMALL_BLOCKS ? MADV_NOHUGEPAGE : MADV_HUGEPAGE);
    if (block == NULL) return;
    pages.block_count++;
    for (size_t i = PAGES_PER_BLOCK; i > 0; i--)
        unused[pages.unused_count++] = block + (i - 1) * PAGE;
}

static void *take_page(void)
{
    pthread_mutex_lock(&pages.mutex);
    if (pages.unused_count == 0) add_block();
    void *page = pages.unused_count > 0 ? pages.unused[--pages.unused_count] : NULL;
    pthread_mutex_unlock(&pages.mutex);
    return page;
}

static void release_page(uint8_t *page)
{
    /* Or the kernel would fill the hole again, to make a huge page. */
    madvise(page - (uintptr_t)page % LARGE, LARGE, MADV_NOHUGEPAGE);
    madvise(page, PAGE, MADV_DONTNEED);
    pthread_mutex_lock(&pages.mutex);
    pages.unused[pages.unused_count++] = page;
    pthread_mutex_unlock(&pages.mutex);
}

/* --- the hook ------------------------------------------------------------------- */

static atomic_size_t heap_size, heap_freed; /* bytes from malloc; those freed since the last trim */

static bool is_in_heap(size_t size)
{
    return size < LARGE && !is_page(size);
}

static void *resize_in_heap(void *block, size_t old_size, size_t new_size)
{
    void *moved = realloc(block, new_size);
    if (moved != NULL) heap_size += new_size - old_size;
    return moved;
}

static void *take(size_t size)
{
    if (is_in_heap(size)) return resize_in_heap(NULL, 0, size);
    return is_page(size) ? take_page() : map(size, MADV_HUGEPAGE);
}

static void release(void *block, size_t size)
{
    if (is_in_heap(size)) {
        heap_size -= size;
        heap_freed += size;
        free(block);
    } else if (is_page(size)) {
        release_page(block);
    } else {
        munmap(block, mapped_size(size));
    }
}

static void *allocate(void *context, void *block, size_t old_size, size_t new_size)
{
    (void)context;
    if (new_size == 0) {
        if (block != NULL) release(block, old_size);
        return NULL;
    }
    if (block == NULL) old_size = 0;
    if (is_in_heap(old_size) && is_in_heap(new_size))
        return resize_in_heap(block, old_size, new_size);
    if (old_size >= LARGE && new_size >= LARGE && mapped_size(new_size) == mapped_size(old_size)) {
        return block;
    }
    void *moved = take(new_size);
    if (moved == NULL || block == NULL) return moved;
    memcpy(moved, block, old_size < new_size ? old_size : new_size);
    release(block, old_size);
    return moved;
}

const struct zkl_allocator zkl_machine_allocator = { allocate, NULL };

/* glibc returns only the end of its heap by itself. A trim visits every hole, so it is done only once much
 * has been freed. */
int64_t zkl_machine_trim(int64_t now_ms)
{
    enum { FREED_MIN = 1024 * 1024, FREED_DIVISOR = 4, INTERVAL_MS = 1000 };
    static int64_t due_ms = ZKL_NEVER;
    if (heap_freed < heap_size / FREED_DIVISOR + FREED_MIN) return ZKL_NEVER;
    if (due_ms == ZKL_NEVER) due_ms = now_ms + INTERVAL_MS;
    if (now_ms < due_ms) return due_ms;
#ifdef __GLIBC__
    malloc_trim(0);
#endif
    heap_freed = 0;
    return due_ms = ZKL_NEVER;
}
