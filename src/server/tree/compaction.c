/* See compaction.h. */
#include "server/tree/compaction.h"

#include "server/tree/tree.h"

enum {
    WASTE_MIN = 1024 * 1024,
    WASTE_DIVISOR = 8,
    STEP_SIZE = 1024 * 1024, /* bytes of data in one step */
    BUCKET_SIZE = 512        /* what a bucket counts for */
};

void zkl_compaction_check(struct zkl_compaction *compaction, const struct zkl_tree *tree)
{
    const struct zkl_pool *pool = &tree->pool;
    size_t holes = pool->total - pool->used;
    if (pool->total > compaction->peak) compaction->peak = pool->total;
    if (holes < compaction->leftover) compaction->leftover = holes;
    size_t waste = compaction->peak - pool->used - compaction->leftover;
    if (compaction->is_running || waste < pool->used / WASTE_DIVISOR + WASTE_MIN) return;
    *compaction = (struct zkl_compaction) { .is_running = true, .used = pool->used };
}

void zkl_compaction_step(struct zkl_compaction *compaction, struct zkl_tree *tree)
{
    struct zkl_pool *pool = &tree->pool;
    for (size_t size = 0; size < STEP_SIZE; size += BUCKET_SIZE) {
        if (compaction->bucket >= tree->nodes.bucket_count) {
            /* What was freed during the pass may have left holes behind it. */
            size_t freed = compaction->used > pool->used ? compaction->used - pool->used : 0;
            size_t holes = pool->total - pool->used;
            *compaction = (struct zkl_compaction) { .peak = pool->total,
                                                    .leftover = holes > freed ? holes - freed : 0 };
            return;
        }
        struct zkl_map_node *entry = zkl_map_chain(&tree->nodes, compaction->bucket++);
        for (; entry != NULL; entry = entry->next) {
            struct zkl_node *node = ZKL_LIST_ELEMENT(entry, struct zkl_node, entry);
            uint8_t *data = node->data;
            if (data != NULL) node->data = zkl_pool_move(pool, data, node->data_size);
            if (node->data != data) size += node->data_size;
        }
    }
}
