/* Selects the first items of a queue from its listing. The dialects stay in Lua
 * (lua/zklua/recipes/queue/items.lua), which ranks each distinct stem once. */
#include "lua/listing.h"

#include <string.h>

enum { TIME_DIGITS = 11, TIME_SIZE = TIME_DIGITS + 2, STEM_MAX = 256 };
static const int64_t NO_TIME = -1;

/* The stem of the latest name without its due time. Most names have the stem of their neighbor. */
struct stem {
    uint8_t bytes[STEM_MAX];
    size_t size; /* SIZE_MAX: none yet */
};

/* The value of |HEX| at `at`, or NO_TIME. */
static int64_t read_time(const uint8_t *at)
{
    int64_t time = 0;
    for (size_t i = 1; i <= TIME_DIGITS; i++) {
        int letter = at[i] | 0x20;
        bool is_digit = at[i] >= '0' && at[i] <= '9';
        if (!is_digit && (letter < 'a' || letter > 'f')) return NO_TIME;
        time = time * 16 + (is_digit ? at[i] - '0' : letter - 'a' + 10);
    }
    return at[TIME_SIZE - 1] == '|' ? time : NO_TIME;
}

enum reading { IRREGULAR, SAME_STEM, NEW_STEM };

/* Reads a name's stem and due time. A name is irregular if it has no number, one from an exhausted
 * counter, a very long stem, or a "|" that is not part of its one due time. */
static enum reading read_name(const struct entry *entry, struct stem *stem, int64_t *due)
{
    size_t size = entry->stem_size;
    if (entry->sequence < 0 || entry->sequence >= INT32_MAX || size > STEM_MAX) return IRREGULAR;
    *due = NO_TIME;
    if (size == stem->size && memcmp(entry->name, stem->bytes, size) == 0) return SAME_STEM;
    const uint8_t *bar = memchr(entry->name, '|', size);
    size_t head = bar != NULL ? (size_t)(bar - entry->name) : size, tail = 0;
    if (bar != NULL) {
        if (size - head < TIME_SIZE) return IRREGULAR;
        tail = size - head - TIME_SIZE;
        *due = read_time(bar);
        if (*due == NO_TIME || memchr(bar + TIME_SIZE, '|', tail) != NULL) return IRREGULAR;
        memcpy(stem->bytes + head, bar + TIME_SIZE, tail);
    }
    memcpy(stem->bytes, entry->name, head);
    stem->size = head + tail;
    return NEW_STEM;
}

int zkl_method_item_stems(lua_State *L)
{
    const struct listing *listing = zkl_check_listing(L, 1);
    struct stem stem = { .size = SIZE_MAX };
    bool has_times = false;
    lua_newtable(L);
    for (size_t i = 0; i < listing->count; i++) {
        int64_t due = NO_TIME;
        if (read_name(&listing->entries[i], &stem, &due) != NEW_STEM) continue;
        has_times |= due != NO_TIME;
        lua_pushlstring(L, (const char *)stem.bytes, stem.size);
        lua_pushboolean(L, true);
        lua_rawset(L, -3);
    }
    lua_pushboolean(L, has_times);
    return 2;
}

/* The stem's rank in the table at 3; -1: none. */
static int64_t rank_of(lua_State *L, const struct stem *stem)
{
    lua_pushlstring(L, (const char *)stem->bytes, stem->size);
    lua_rawget(L, 3);
    struct zkl_arg arg = { lua_gettop(L), "rank", 3, 0 };
    int64_t rank = lua_isnil(L, -1) ? -1 : zkl_arg_integer(L, arg, 0, INT32_MAX, 0);
    lua_pop(L, 1);
    return rank;
}

static int next_delayed(lua_State *L)
{
    struct selection *delayed = lua_touserdata(L, lua_upvalueindex(1));
    if (delayed->count == 0) return 0;
    struct entry entry = zkl_selection_pop(delayed);
    push_name(L, &entry);
    lua_pushnumber(L, (lua_Number)entry.sequence);
    return 2;
}

/* Pushes an iterator with a copy of the heap and its names, so that the listing can be released. */
static void push_delayed(lua_State *L, const struct selection *delayed)
{
    size_t size = sizeof *delayed;
    for (size_t i = 0; i < delayed->count; i++)
        size += sizeof(struct entry) + delayed->heap[i].size;
    struct selection *copy = zkl_new_userdata(L, size);
    *copy = *delayed;
    copy->heap = (struct entry *)(copy + 1);
    uint8_t *names = (uint8_t *)(copy->heap + copy->count);
    for (size_t i = 0; i < copy->count; i++) {
        copy->heap[i] = delayed->heap[i];
        copy->heap[i].name = memcpy(names, delayed->heap[i].name, delayed->heap[i].size);
        names += delayed->heap[i].size;
    }
    lua_pushcclosure(L, next_delayed, 1);
}

int zkl_method_first_items(lua_State *L)
{
    const struct listing *listing = zkl_check_listing(L, 1);
    luaL_checktype(L, 3, LUA_TTABLE);
    lua_Number now = luaL_checknumber(L, 4), horizon = luaL_optnumber(L, 5, now);
    struct selection first = zkl_selection_new(L, listing, 1);
    /* It drops no entry, and has the earliest at its root. */
    struct selection delayed = { .wanted = listing->count, .direction = -1 };
    struct stem stem = { .size = SIZE_MAX };
    int64_t rank = -1, soonest_due = INT64_MAX;
    int count = 0;
    lua_newtable(L);
    for (size_t i = 0; i < listing->count; i++) {
        struct entry entry = listing->entries[i];
        int64_t due = NO_TIME;
        enum reading reading = read_name(&entry, &stem, &due);
        if (reading == NEW_STEM) rank = rank_of(L, &stem);
        if (reading == IRREGULAR || rank < 0) {
            push_name(L, &entry);
            lua_rawseti(L, -2, ++count);
        } else if (due == NO_TIME || (lua_Number)due <= now) {
            entry.sequence += rank * INT32_MAX;
            zkl_selection_offer(&first, &entry);
        } else if ((lua_Number)due <= horizon) {
            if (delayed.heap == NULL) {
                delayed.heap = zkl_new_userdata(L, (listing->count - i) * sizeof entry);
                lua_insert(L, -2);
            }
            entry.sequence = due;
            zkl_selection_offer(&delayed, &entry);
        } else if (due < soonest_due) {
            soonest_due = due;
        }
    }
    zkl_selection_push(L, &first);
    if (soonest_due == INT64_MAX) {
        lua_pushnil(L);
    } else {
        lua_pushnumber(L, (lua_Number)soonest_due);
    }
    if (delayed.count == 0) return 4;
    push_delayed(L, &delayed);
    return 5;
}
