/* What prep believes of each path that a proposal touches: the tree as it will be once all that
 * was prepared before is applied.
 *
 * An entry holds the latest belief and is listed with the last proposal that touched its path;
 * when that one is applied the tree says the same, and the entry goes. So an entry never outlives
 * its reason, and what a proposal costs does not depend on how many wait.
 *
 * There is one entry per path, and who wants to change what is believed changes it there: nobody
 * has a copy that another change could make old.
 *
 * Entries are taken inside of a transaction: `take` opens one, and all that was taken is either
 * kept (and listed with a proposal) or forgotten. That is also the roll back of a multi. */
#ifndef ZKLUA_SERVER_OVERLAY_H
#define ZKLUA_SERVER_OVERLAY_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "server/tree/tree.h"
#include "server/work.h"

struct zkl_record {
    bool exists;
    bool usage_known;     /* of a quota's stats node: what it will say (usage.c) */
    uint32_t acl;
    uint32_t crc;         /* of path and data, as in zkl_node */
    struct zkl_stat stat; /* as on disk */
    int64_t usage_count, usage_bytes;
};

struct zkl_overlay_entry {
    struct zkl_map_node by_path;
    struct zkl_list link;     /* in its last proposal's list, or among the touched */
    bool touched;             /* in the transaction that is open */
    struct zkl_list *home;    /* where it was before that; NULL: it is new */
    struct zkl_record record; /* to be changed by whoever took the entry */
    struct zkl_record before; /* that transaction */
    uint64_t digest;          /* its part in the tree's digest when it was kept last */
    size_t path_size;
    char path[];
};

struct zkl_overlay {
    struct zkl_work *work; /* each entry that is visited counts as a step */
    struct zkl_pool pool;
    struct zkl_map entries;
    struct zkl_list touched;  /* oldest first */
};

void zkl_overlay_init(struct zkl_overlay *overlay, const struct zkl_allocator *allocator,
                      struct zkl_work *work);
/* Nothing may be left in it. */
void zkl_overlay_free(struct zkl_overlay *overlay);
/* What is believed of a path, as a copy; "" is "/". Gives whether a proposal touches it. */
bool zkl_overlay_look(const struct zkl_overlay *overlay, const struct zkl_tree *tree,
                      struct zkl_slice path, struct zkl_record *record);
/* The path's entry, which stays where it is until the transaction ends. NULL: out of memory. */
struct zkl_overlay_entry *zkl_overlay_take(struct zkl_overlay *overlay,
                                           const struct zkl_tree *tree, struct zkl_slice path);
/* The end of a transaction: its entries belong to a proposal's list, and what the tree's digest
 * grows by is given; or it has not happened. */
uint64_t zkl_overlay_keep(struct zkl_overlay *overlay, struct zkl_list *list);
void zkl_overlay_forget(struct zkl_overlay *overlay);
/* The proposal with this list was applied. */
void zkl_overlay_drop(struct zkl_overlay *overlay, struct zkl_list *list);

static inline struct zkl_overlay_entry *zkl_overlay_entry_of(struct zkl_list *link)
{
    return ZKL_LIST_ELEMENT(link, struct zkl_overlay_entry, link);
}
static inline struct zkl_slice zkl_overlay_path(const struct zkl_overlay_entry *entry)
{
    return (struct zkl_slice) { (const uint8_t *)entry->path, entry->path_size };
}

#endif
