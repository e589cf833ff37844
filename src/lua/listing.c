/* The children of a node as one userdata, and scans of it. A recipe that needs a few names out of
 * thousands makes a Lua string only for those. See lua/library/core.lua for the methods.
 *
 * To add a scan, register it in `scans` in module.c, and describe it in lua/library/core.lua. */
#include "lua/listing.h"

#include <string.h>

static const char CLASS[] = "zklua.core.Listing";
static const char RELEASED[] = "zklua.core.Listing.released"; /* in the registry: a weak set */

enum { TEXTS_MAX = 8 }; /* FILTER_TEXTS_MAX in lua/zklua/contender/dialect.lua */

/* Pushes a released listing that has `size` bytes, or a new userdata with room to grow. */
static struct listing *push_memory(lua_State *L, size_t size)
{
    lua_getfield(L, LUA_REGISTRYINDEX, RELEASED);
    lua_pushnil(L);
    if (lua_next(L, -2)) {
        lua_pop(L, 1);
        lua_pushvalue(L, -1);
        lua_pushnil(L);
        lua_rawset(L, -4);
        lua_remove(L, -2);
        if (lua_rawlen(L, -1) >= size) return lua_touserdata(L, -1);
    }
    lua_pop(L, 1);
    return zkl_new_userdata(L, size + size / 8);
}

void zkl_push_listing(lua_State *L, struct zkl_vector names)
{
    size_t count = names.count > 0 ? (size_t)names.count : 0;
    struct listing *listing = push_memory(L, sizeof *listing + count * sizeof(struct entry) +
                                                 names.size);
    uint8_t *bytes = (uint8_t *)(listing->entries + count);
    listing->count = count;
    if (count > 0) memcpy(bytes, names.base, names.size);
    names.base = bytes;
    struct zkl_slice name;
    for (struct entry *entry = listing->entries; zkl_vector_next_string(&names, &name); entry++) {
        size_t stem_size = 0;
        if (!zkl_split_sequence(name, &stem_size, &entry->sequence)) entry->sequence = UNNUMBERED;
        entry->name = name.base;
        entry->size = (uint32_t)name.size;
        entry->stem_size = (uint32_t)stem_size;
    }
    luaL_getmetatable(L, CLASS);
    lua_setmetatable(L, -2);
}

/* --- filters ------------------------------------------------------------------ */

struct texts {
    size_t count;
    struct zkl_slice items[TEXTS_MAX];
};

/* Its strings belong to the table that it was read from. */
struct filter {
    struct zkl_slice prefix, containing, lacking; /* without a base: not given */
    struct texts words, stems;
    int64_t from, below;
    bool has_shapes; /* words or stems are given, even as empty lists */
    bool others;
};

/* Whether the field is there. */
static bool read_texts(lua_State *L, int index, const char *key, struct texts *texts)
{
    lua_getfield(L, index, key);
    bool is_given = !lua_isnil(L, -1);
    if (is_given) {
        luaL_argcheck(L, lua_istable(L, -1) && lua_rawlen(L, -1) <= TEXTS_MAX, index,
                      "words and stems must be lists of at most 8 strings");
        texts->count = lua_rawlen(L, -1);
    }
    for (size_t i = 0; i < texts->count; i++) {
        lua_rawgeti(L, -1, (int)i + 1);
        texts->items[i] = zkl_arg_string(L, (struct zkl_arg) { lua_gettop(L), key, index, 0 });
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
    return is_given;
}

static struct zkl_slice read_text(lua_State *L, int index, const char *key)
{
    lua_getfield(L, index, key);
    struct zkl_slice text = zkl_arg_bytes(L, (struct zkl_arg) { lua_gettop(L), key, index, 0 });
    lua_pop(L, 1);
    return text;
}

static int64_t read_bound(lua_State *L, int index, const char *key, int64_t fallback)
{
    lua_getfield(L, index, key);
    struct zkl_arg arg = { lua_gettop(L), key, index, 0 };
    int64_t bound = lua_isnil(L, -1) ? fallback
                                     : zkl_arg_integer(L, arg, -ZKL_EXACT_MAX, ZKL_EXACT_MAX, 0);
    lua_pop(L, 1);
    return bound;
}

static struct filter read_filter(lua_State *L, int index)
{
    struct filter filter = { .from = UNNUMBERED, .below = INT64_MAX };
    if (lua_isnoneornil(L, index)) return filter;
    luaL_checktype(L, index, LUA_TTABLE);
    filter.prefix = read_text(L, index, "prefix");
    filter.containing = read_text(L, index, "containing");
    filter.lacking = read_text(L, index, "lacking");
    lua_getfield(L, index, "others");
    filter.others = lua_toboolean(L, -1);
    lua_pop(L, 1);
    filter.has_shapes = read_texts(L, index, "words", &filter.words);
    filter.has_shapes |= read_texts(L, index, "stems", &filter.stems);
    filter.below = read_bound(L, index, "below", INT64_MAX);
    bool needs_number = filter.has_shapes || filter.below != INT64_MAX;
    filter.from = read_bound(L, index, "from", needs_number ? UNNUMBERED + 1 : UNNUMBERED);
    return filter;
}

static bool is_at(const uint8_t *at, struct zkl_slice text)
{
    for (size_t i = 0; i < text.size; i++) { /* too short for memcmp to pay */
        if (at[i] != text.base[i]) return false;
    }
    return true;
}

static bool contains(const struct entry *entry, struct zkl_slice text)
{
    if (text.size == 0 || text.size > entry->size) return text.size == 0;
    const uint8_t *at = entry->name, *end = at + entry->size - text.size + 1;
    for (; (at = memchr(at, text.base[0], (size_t)(end - at))) != NULL; at++) {
        if (is_at(at, text)) return true;
    }
    return false;
}

static bool has_shape(const struct filter *filter, const struct entry *entry)
{
    for (size_t i = 0; i < filter->words.count; i++) {
        struct zkl_slice word = filter->words.items[i];
        if (word.size <= entry->stem_size &&
            is_at(entry->name + entry->stem_size - word.size, word)) {
            return true;
        }
    }
    for (size_t i = 0; i < filter->stems.count; i++) {
        struct zkl_slice stem = filter->stems.items[i];
        if (stem.size == entry->stem_size && is_at(entry->name, stem)) return true;
    }
    return false;
}

static bool passes(const struct filter *filter, const struct entry *entry)
{
    bool matches = entry->sequence >= filter->from && entry->sequence < filter->below &&
                   filter->prefix.size <= entry->size && is_at(entry->name, filter->prefix) &&
                   (!filter->has_shapes || has_shape(filter, entry)) &&
                   (filter->containing.base == NULL || contains(entry, filter->containing)) &&
                   (filter->lacking.base == NULL || !contains(entry, filter->lacking));
    return matches != filter->others;
}

/* --- methods ------------------------------------------------------------------ */

const struct listing *zkl_check_listing(lua_State *L, int index)
{
    return luaL_checkudata(L, index, CLASS);
}

static int method_count(lua_State *L)
{
    const struct listing *listing = zkl_check_listing(L, 1);
    size_t count = listing->count;
    if (!lua_isnoneornil(L, 2)) {
        struct filter filter = read_filter(L, 2);
        for (size_t i = 0; i < listing->count; i++) count -= !passes(&filter, &listing->entries[i]);
    }
    lua_pushinteger(L, (lua_Integer)count);
    return 1;
}

static int method_contains(lua_State *L)
{
    const struct listing *listing = zkl_check_listing(L, 1);
    struct zkl_slice name = zkl_arg_string(L, ZKL_ARG(2, "name"));
    bool found = false;
    for (size_t i = 0; i < listing->count && !found; i++) {
        const struct entry *entry = &listing->entries[i];
        found = entry->size == name.size && memcmp(entry->name, name.base, name.size) == 0;
    }
    lua_pushboolean(L, found);
    return 1;
}

static int method_name(lua_State *L)
{
    const struct listing *listing = zkl_check_listing(L, 1);
    int64_t position = zkl_arg_integer(L, ZKL_ARG(2, "position"), 1, ZKL_EXACT_MAX, -1);
    if ((uint64_t)position > listing->count) {
        lua_pushnil(L);
    } else {
        push_name(L, &listing->entries[position - 1]);
    }
    return 1;
}

static int method_names(lua_State *L)
{
    const struct listing *listing = zkl_check_listing(L, 1);
    struct filter filter = read_filter(L, 2);
    int count = 0;
    lua_newtable(L);
    for (size_t i = 0; i < listing->count; i++) {
        if (!passes(&filter, &listing->entries[i])) continue;
        push_name(L, &listing->entries[i]);
        lua_rawseti(L, -2, ++count);
    }
    return 1;
}

static int method_numbers(lua_State *L)
{
    const struct listing *listing = zkl_check_listing(L, 1);
    struct filter filter = read_filter(L, 2);
    lua_createtable(L, 0, (int)(listing->count / 2));
    for (size_t i = 0; i < listing->count; i++) {
        const struct entry *entry = &listing->entries[i];
        if (entry->sequence == UNNUMBERED || !passes(&filter, entry)) continue;
        lua_pushinteger(L, entry->sequence);
        lua_pushboolean(L, true);
        lua_rawset(L, -3);
    }
    return 1;
}

/* By number, then by name, so that no result depends on the server's order. */
static int compare(const struct entry *a, const struct entry *b)
{
    if (a->sequence != b->sequence) return a->sequence < b->sequence ? -1 : 1;
    return compare_names(a, b);
}

static bool is_worse(const struct selection *s, const struct entry *a, const struct entry *b)
{
    return s->direction * compare(a, b) > 0;
}

static void add(struct selection *s, struct entry entry)
{
    size_t at = s->count++;
    for (; at > 0 && is_worse(s, &entry, &s->heap[(at - 1) / 2]); at = (at - 1) / 2) {
        s->heap[at] = s->heap[(at - 1) / 2];
    }
    s->heap[at] = entry;
}

static void replace_worst(struct selection *s, struct entry entry)
{
    size_t at = 0;
    for (size_t child = 1; child < s->count; child = 2 * at + 1) {
        child += child + 1 < s->count && is_worse(s, &s->heap[child + 1], &s->heap[child]);
        if (!is_worse(s, &s->heap[child], &entry)) break;
        s->heap[at] = s->heap[child];
        at = child;
    }
    s->heap[at] = entry;
}

static bool would_keep(const struct selection *s, const struct entry *entry)
{
    return s->count < s->wanted || (s->count > 0 && is_worse(s, &s->heap[0], entry));
}

struct selection zkl_selection_new(lua_State *L, const struct listing *listing, int direction)
{
    size_t wanted = (size_t)zkl_arg_integer(L, ZKL_ARG(2, "count"), 0, ZKL_EXACT_MAX, -1);
    if (wanted > listing->count) wanted = listing->count;
    struct entry *heap = zkl_new_userdata(L, wanted * sizeof *heap);
    return (struct selection) { heap, 0, wanted, direction };
}

void zkl_selection_offer(struct selection *s, const struct entry *entry)
{
    if (s->count < s->wanted) {
        add(s, *entry);
    } else if (would_keep(s, entry)) {
        replace_worst(s, *entry);
    }
}

struct entry zkl_selection_pop(struct selection *s)
{
    struct entry worst = s->heap[0];
    s->count--;
    replace_worst(s, s->heap[s->count]);
    return worst;
}

void zkl_selection_push(lua_State *L, struct selection *s)
{
    lua_createtable(L, (int)s->count, 0);
    lua_createtable(L, (int)s->count, 0);
    while (s->count > 0) {
        struct entry entry = zkl_selection_pop(s);
        push_name(L, &entry);
        lua_rawseti(L, -3, (int)s->count + 1);
        lua_pushinteger(L, entry.sequence);
        lua_rawseti(L, -2, (int)s->count + 1);
    }
}

static int push_selection(lua_State *L, int direction)
{
    const struct listing *listing = zkl_check_listing(L, 1);
    struct filter filter = read_filter(L, 3);
    struct selection s = zkl_selection_new(L, listing, direction);
    for (size_t i = 0; i < listing->count; i++) {
        const struct entry *entry = &listing->entries[i];
        if (entry->sequence != UNNUMBERED && would_keep(&s, entry) && passes(&filter, entry)) {
            zkl_selection_offer(&s, entry);
        }
    }
    zkl_selection_push(L, &s);
    return 2;
}

static int method_lowest(lua_State *L)
{
    return push_selection(L, 1);
}

static int method_highest(lua_State *L)
{
    return push_selection(L, -1);
}

/* The collector's work grows with the bytes allocated, and a long queue is listed at each hand-off. */
static int method_release(lua_State *L)
{
    zkl_check_listing(L, 1);
    lua_pushnil(L);
    lua_setmetatable(L, 1);
    lua_getfield(L, LUA_REGISTRYINDEX, RELEASED);
    lua_pushvalue(L, 1);
    lua_pushboolean(L, 1);
    lua_rawset(L, -3);
    return 0;
}

void zkl_register_listing(lua_State *L, const luaL_Reg *scans)
{
    static const luaL_Reg methods[] = {
        { "release", method_release },   { "count", method_count },
        { "contains", method_contains }, { "name", method_name },
        { "names", method_names },       { "lowest", method_lowest },
        { "highest", method_highest },   { "numbers", method_numbers },
        { NULL, NULL },
    };
    zkl_new_class(L, CLASS, NULL, methods);
    luaL_getmetatable(L, CLASS);
    lua_getfield(L, -1, "__index");
    for (; scans->name != NULL; scans++) {
        lua_pushcfunction(L, scans->func);
        lua_setfield(L, -2, scans->name);
    }
    lua_pop(L, 2);
    lua_newtable(L);
    lua_newtable(L);
    lua_pushliteral(L, "k");
    lua_setfield(L, -2, "__mode");
    lua_setmetatable(L, -2);
    lua_setfield(L, LUA_REGISTRYINDEX, RELEASED);
}
