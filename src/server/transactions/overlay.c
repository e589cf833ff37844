/* What is prepared and not yet applied, path by path: see overlay.h. */
#include "server/transactions/overlay.h"

#include <string.h>

void zkl_overlay_init(struct zkl_overlay *overlay, const struct zkl_allocator *allocator,
                      struct zkl_work *work)
{
    overlay->work = work;
    zkl_pool_init(&overlay->pool, allocator);
    zkl_map_init(&overlay->entries, allocator);
    zkl_list_init(&overlay->touched);
}

static size_t entry_size(size_t path_size)
{
    return offsetof(struct zkl_overlay_entry, path) + path_size;
}

static void remove_entry(struct zkl_overlay *overlay, struct zkl_overlay_entry *entry)
{
    zkl_work_step(overlay->work, 0);
    zkl_list_remove(&entry->link);
    zkl_map_remove(&overlay->entries, &entry->by_path);
    zkl_pool_give_back(&overlay->pool, entry, entry_size(entry->path_size));
}

void zkl_overlay_free(struct zkl_overlay *overlay)
{
    ZKL_ASSERT(overlay->entries.count == 0);
    zkl_map_free(&overlay->entries);
    zkl_pool_free(&overlay->pool);
}

/* --- looking ------------------------------------------------------------------- */

static struct zkl_overlay_entry *find(const struct zkl_overlay *overlay, struct zkl_slice path,
                                      uint64_t hash)
{
    struct zkl_map_node *node = zkl_map_first(&overlay->entries, hash);
    for (; node != NULL; node = zkl_map_next(node, hash)) {
        struct zkl_overlay_entry *entry =
            ZKL_LIST_ELEMENT(node, struct zkl_overlay_entry, by_path);
        if (entry->path_size == path.size && memcmp(entry->path, path.base, path.size) == 0) {
            return entry;
        }
    }
    return NULL;
}

static void from_tree(const struct zkl_tree *tree, struct zkl_slice path, uint64_t hash,
                      struct zkl_record *record)
{
    *record = (struct zkl_record) { .exists = false };
    const struct zkl_node *node = zkl_is_root(path) ? tree->root
                                                    : zkl_tree_find_hashed(tree, path, hash);
    if (node == NULL) return;
    record->exists = true;
    record->acl = node->acl;
    record->crc = node->crc;
    zkl_node_persisted(node, &record->stat);
}

static struct zkl_slice whole(struct zkl_slice path)
{
    ZKL_ASSERT(path.base != NULL);
    return path.size > 0 ? path : (struct zkl_slice) { (const uint8_t *)"/", 1 };
}

bool zkl_overlay_look(const struct zkl_overlay *overlay, const struct zkl_tree *tree,
                      struct zkl_slice path, struct zkl_record *record)
{
    path = whole(path);
    uint64_t hash = zkl_tree_hash(tree, path);
    const struct zkl_overlay_entry *entry = find(overlay, path, hash);
    if (entry != NULL) {
        *record = entry->record;
    } else {
        from_tree(tree, path, hash, record);
    }
    return entry != NULL;
}

/* --- changing ------------------------------------------------------------------- */

static struct zkl_overlay_entry *new_entry(struct zkl_overlay *overlay,
                                           const struct zkl_tree *tree, struct zkl_slice path,
                                           uint64_t hash)
{
    if (!zkl_map_reserve(&overlay->entries)) return NULL;
    struct zkl_overlay_entry *entry = zkl_pool_take(&overlay->pool, entry_size(path.size));
    if (entry == NULL) return NULL;
    zkl_list_init(&entry->link);
    entry->touched = false;
    entry->home = NULL;
    from_tree(tree, path, hash, &entry->record);
    entry->path_size = path.size;
    memcpy(entry->path, path.base, path.size);
    zkl_map_insert(&overlay->entries, &entry->by_path, hash);
    return entry;
}

struct zkl_overlay_entry *zkl_overlay_take(struct zkl_overlay *overlay,
                                           const struct zkl_tree *tree, struct zkl_slice path)
{
    zkl_work_step(overlay->work, path.size);
    path = whole(path);
    uint64_t hash = zkl_tree_hash(tree, path);
    struct zkl_overlay_entry *entry = find(overlay, path, hash);
    if (entry == NULL) entry = new_entry(overlay, tree, path, hash);
    if (entry == NULL || entry->touched) return entry;
    entry->touched = true;
    entry->before = entry->record;
    zkl_list_remove(&entry->link);
    zkl_list_push(&overlay->touched, &entry->link);
    return entry;
}

static uint64_t digest_of(struct zkl_slice path, const struct zkl_record *record)
{
    if (!record->exists || zkl_path_outside_digest(path)) return 0;
    return zkl_digest_end(record->crc, &record->stat);
}

uint64_t zkl_overlay_keep(struct zkl_overlay *overlay, struct zkl_list *list)
{
    uint64_t growth = 0;
    struct zkl_list *link = overlay->touched.next;
    for (; link != &overlay->touched; link = link->next) {
        struct zkl_overlay_entry *entry = zkl_overlay_entry_of(link);
        struct zkl_slice path = zkl_overlay_path(entry);
        zkl_work_step(overlay->work, 0);
        if (entry->home == NULL) entry->digest = digest_of(path, &entry->before);
        growth -= entry->digest;
        entry->digest = digest_of(path, &entry->record);
        growth += entry->digest;
        entry->touched = false;
        entry->home = list;
    }
    zkl_list_join(list, &overlay->touched);
    return growth;
}

void zkl_overlay_forget(struct zkl_overlay *overlay)
{
    while (!zkl_list_empty(&overlay->touched)) {
        struct zkl_overlay_entry *entry = zkl_overlay_entry_of(overlay->touched.next);
        if (entry->home == NULL) {
            remove_entry(overlay, entry);
            continue;
        }
        zkl_list_remove(&entry->link);
        zkl_list_push(entry->home, &entry->link);
        entry->touched = false;
        entry->record = entry->before;
    }
}

void zkl_overlay_drop(struct zkl_overlay *overlay, struct zkl_list *list)
{
    ZKL_ASSERT(zkl_list_empty(&overlay->touched));
    while (!zkl_list_empty(list)) remove_entry(overlay, zkl_overlay_entry_of(list->next));
    zkl_map_shrink(&overlay->entries);
}
