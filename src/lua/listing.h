/* The layout of a listing, for the files that scan it. */
#ifndef ZKLUA_LUA_LISTING_H
#define ZKLUA_LUA_LISTING_H

#include <string.h>

#include "lua/binding.h"

#define UNNUMBERED INT64_MIN

struct entry {
    int64_t sequence; /* or UNNUMBERED */
    const uint8_t *name;
    uint32_t size;
    uint32_t stem_size; /* of what precedes the number */
};

/* The bytes of the names follow the entries. */
struct listing {
    size_t count;
    struct entry entries[];
};

const struct listing *zkl_check_listing(lua_State *L, int index);

static inline void push_name(lua_State *L, const struct entry *entry)
{
    lua_pushlstring(L, (const char *)entry->name, entry->size);
}

/* In byte order. */
static inline int compare_names(const struct entry *a, const struct entry *b)
{
    int order = memcmp(a->name, b->name, a->size < b->size ? a->size : b->size);
    return order != 0 ? order : (a->size > b->size) - (a->size < b->size);
}

/* The best entries so far, with the worst of them at the root. */
struct selection {
    struct entry *heap;
    size_t count, wanted;
    int direction; /* 1: low numbers are best; -1: high numbers */
};

/* For as many entries as argument 2 says. Pushes the userdata that holds them. */
struct selection zkl_selection_new(lua_State *L, const struct listing *listing, int direction);
/* Keeps a copy of the entry if it is among the best. */
void zkl_selection_offer(struct selection *s, const struct entry *entry);
/* Removes and returns the worst entry. There must be one. */
struct entry zkl_selection_pop(struct selection *s);
/* Empties the selection into two lists, best first: the names and their numbers. */
void zkl_selection_push(lua_State *L, struct selection *s);

#endif
