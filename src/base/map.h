/* A hash map through the elements themselves. The caller hashes (base/hash.h) and compares:
 *
 *     for (node = zkl_map_first(map, hash); node; node = zkl_map_next(node, hash))
 *         if (equal(element of node, key)) ...
 *
 * Grows by linear hashing: each insertion splits at most one bucket, so that no single
 * call pays for a million elements. Reserve may fail; what follows it cannot. */
#ifndef ZKLUA_BASE_MAP_H
#define ZKLUA_BASE_MAP_H

#include "zklua/base.h"

struct zkl_map_node {
    struct zkl_map_node *next;
    uint64_t hash;
};

struct zkl_map {
    struct zkl_allocator allocator;
    struct zkl_map_node **buckets;
    size_t capacity;     /* of `buckets` */
    size_t bucket_count; /* in use; bucket_count - base of them were split in this round */
    size_t base;         /* a power of two <= bucket_count < 2 * base, or 0 at first */
    size_t count;
};

void zkl_map_init(struct zkl_map *map, const struct zkl_allocator *allocator);
void zkl_map_free(struct zkl_map *map); /* the elements are the caller's */
/* Makes the next insertion sure to succeed. false: out of memory. */
bool zkl_map_reserve(struct zkl_map *map);
/* The same for the next `count` insertions, whatever is removed in between. */
bool zkl_map_reserve_ahead(struct zkl_map *map, size_t count);
/* Gives memory back if a large map is nearly empty. That voids what was reserved, and ends an iteration. */
void zkl_map_shrink(struct zkl_map *map);
void zkl_map_insert(struct zkl_map *map, struct zkl_map_node *node, uint64_t hash);
void zkl_map_remove(struct zkl_map *map, struct zkl_map_node *node);
struct zkl_map_node *zkl_map_first(const struct zkl_map *map, uint64_t hash);
struct zkl_map_node *zkl_map_next(const struct zkl_map_node *node, uint64_t hash);
/* For who wants to begin loading an element before its hash is known: the first of a bucket; the
 * others follow by `next`, whatever their hashes. */
struct zkl_map_node *zkl_map_chain(const struct zkl_map *map, uint64_t hash);
/* And before that, the bucket itself. */
void zkl_map_prefetch(const struct zkl_map *map, uint64_t hash);
/* All elements in no order: `after` is NULL, then what the last call gave; NULL at the end. What
 * was given may be removed once the one behind it is known; nothing may be inserted meanwhile. */
struct zkl_map_node *zkl_map_each(const struct zkl_map *map, const struct zkl_map_node *after);

#endif
