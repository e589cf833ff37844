/* See history.h. A page has payloads from its front and their index from its end. */
#include "server/history.h"

#include <string.h>

#include "base/memory.h"
#include "server/state.h"

enum {
    PAGES = 64, /* that make up the limit, if payloads are small */
    PAGE_SIZE_MIN = 1024,
    PAGE_SIZE_MAX = 256 * 1024,
    KEPT_TIMES = 4
};

struct entry {
    int64_t zxid;
    uint32_t at, size;
};

struct zkl_history_page {
    size_t size; /* of the whole block: so much that the index is aligned */
    size_t used; /* by payloads */
    size_t count;
    uint8_t bytes[];
};

void zkl_history_init(struct zkl_history *history, const struct zkl_allocator *allocator,
                      size_t max)
{
    *history = (struct zkl_history) { .allocator = *allocator, .max = max, .wanted = INT64_MAX };
}

static const struct entry *entry_of(const struct zkl_history_page *page, size_t index)
{
    const uint8_t *end = (const uint8_t *)page + page->size;
    return (const struct entry *)(const void *)end - 1 - index;
}

static int64_t last_zxid(const struct zkl_history_page *page)
{
    return entry_of(page, page->count - 1)->zxid;
}

/* --- pages ----------------------------------------------------------------------- */

static void drop_page(struct zkl_history *history, size_t index)
{
    struct zkl_history_page *page = history->pages[index];
    size_t behind = --history->page_count - index;
    history->bytes -= page->size;
    memmove(&history->pages[index], &history->pages[index + 1], behind * sizeof page);
    zkl_release(&history->allocator, page, page->size);
}

void zkl_history_restart(struct zkl_history *history, int64_t zxid)
{
    while (history->page_count > 0) drop_page(history, history->page_count - 1);
    history->start = history->last = zxid;
}

void zkl_history_free(struct zkl_history *history)
{
    zkl_history_restart(history, 0);
    zkl_release(&history->allocator, history->pages,
                history->page_capacity * sizeof history->pages[0]);
    history->pages = NULL;
    history->page_capacity = 0;
}

/* So that another page of `size` is within the limit, as far as nobody needs what goes. Without another
 * page, the newest one stays. */
static void drop_oldest(struct zkl_history *history, size_t size, int64_t committed)
{
    while (history->page_count > (size == 0 ? 1 : 0) && history->bytes + size > history->max) {
        int64_t last = last_zxid(history->pages[0]);
        bool wanted = last > history->wanted && history->bytes / KEPT_TIMES < history->max;
        if (last > committed || wanted) return;
        history->start = last;
        drop_page(history, 0);
    }
}

static bool has_room(const struct zkl_history_page *page, size_t size)
{
    size_t left = page->size - sizeof *page - page->used - page->count * sizeof(struct entry);
    return left >= sizeof(struct entry) && size <= left - sizeof(struct entry);
}

static size_t page_size(const struct zkl_history *history, size_t payload_size)
{
    size_t size = history->max / PAGES;
    size_t least = sizeof(struct zkl_history_page) + payload_size + sizeof(struct entry);
    if (size < PAGE_SIZE_MIN) size = PAGE_SIZE_MIN;
    if (size > PAGE_SIZE_MAX) size = PAGE_SIZE_MAX;
    if (size < least) size = least;
    return (size + sizeof(struct entry) - 1) / sizeof(struct entry) * sizeof(struct entry);
}

static bool grow(struct zkl_history *history)
{
    if (history->page_count < history->page_capacity) return true;
    size_t each = sizeof history->pages[0], before = history->page_capacity;
    size_t capacity = before == 0 ? 2 * PAGES : 2 * before;
    struct zkl_history_page **pages =
        zkl_reallocate(&history->allocator, history->pages, before * each, capacity * each);
    if (pages == NULL) return false;
    history->pages = pages;
    history->page_capacity = capacity;
    return true;
}

bool zkl_history_make_room(struct zkl_history *history, size_t size, int64_t committed)
{
    size_t count = history->page_count;
    if (count > 0 && has_room(history->pages[count - 1], size)) return true;
    if (count > 0 && history->pages[count - 1]->count == 0) drop_page(history, count - 1);
    size_t new_size = page_size(history, size);
    drop_oldest(history, new_size, committed);
    if (!grow(history)) return false;
    struct zkl_history_page *page = zkl_allocate(&history->allocator, new_size);
    if (page == NULL) return false;
    *page = (struct zkl_history_page) { .size = new_size };
    history->pages[history->page_count++] = page;
    history->bytes += new_size;
    return true;
}

/* --- payloads -------------------------------------------------------------------- */

void zkl_history_add(struct zkl_history *history, int64_t zxid, struct zkl_slice payload)
{
    if (history->max == 0) return;
    ZKL_ASSERT(zxid > history->last && history->page_count > 0);
    struct zkl_history_page *page = history->pages[history->page_count - 1];
    ZKL_ASSERT(has_room(page, payload.size));
    struct entry *entry = (struct entry *)entry_of(page, page->count++);
    *entry = (struct entry) { zxid, (uint32_t)page->used, (uint32_t)payload.size };
    memcpy(page->bytes + page->used, payload.base, payload.size);
    page->used += payload.size;
    history->last = zxid;
}

void zkl_history_replay(struct zkl_history *history, int64_t zxid, struct zkl_slice payload)
{
    if (history->max == 0) return;
    int64_t last = history->last;
    bool follows = zxid == last + 1 || (zxid > last && (zxid & UINT32_MAX) == 1);
    if (follows && zkl_history_make_room(history, payload.size, zxid)) {
        zkl_history_add(history, zxid, payload);
    } else {
        zkl_history_restart(history, zxid);
    }
}

void zkl_history_cut(struct zkl_history *history, int64_t zxid)
{
    while (history->last > zxid && history->page_count > 0) {
        struct zkl_history_page *page = history->pages[history->page_count - 1];
        if (page->count > 0 && last_zxid(page) <= zxid) break;
        if (page->count > 0) page->used = entry_of(page, --page->count)->at;
        if (page->count == 0) drop_page(history, history->page_count - 1);
    }
    if (history->last > zxid) history->last = zxid;
}

/* --- finding --------------------------------------------------------------------- */

/* How many pages begin with `zxid` or below. */
static size_t pages_up_to(const struct zkl_history *history, int64_t zxid)
{
    size_t low = 0, high = history->page_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct zkl_history_page *page = history->pages[middle];
        if (page->count > 0 && entry_of(page, 0)->zxid <= zxid) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* How many of the page's entries are `zxid` or below: where an epoch has no gap, as many as zxids. */
static size_t entries_up_to(const struct zkl_history_page *page, int64_t zxid)
{
    size_t low = 0, high = page->count;
    uint64_t ahead = (uint64_t)zxid - (uint64_t)entry_of(page, 0)->zxid;
    if (ahead < page->count && entry_of(page, (size_t)ahead)->zxid == zxid) return ahead + 1;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (entry_of(page, middle)->zxid <= zxid) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool zkl_server_history(const struct zkl_server *server, int64_t after, struct zkl_logged *next)
{
    const struct zkl_history *history = &server->history;
    int64_t before = history->start; /* the one in front of the next */
    if (after < before) return false;
    size_t at = pages_up_to(history, after), index = 0;
    if (at > 0) {
        const struct zkl_history_page *page = history->pages[at - 1];
        index = entries_up_to(page, after);
        before = entry_of(page, index - 1)->zxid;
        if (index < page->count) {
            at--;
        } else {
            index = 0;
        }
    }
    /* Who has the beginning of an epoch has all before that. */
    if (before != after && (after & UINT32_MAX) != 0) return false;
    if (at == history->page_count || history->pages[at]->count == 0) return false;
    const struct zkl_history_page *page = history->pages[at];
    const struct entry *entry = entry_of(page, index);
    *next = (struct zkl_logged) { entry->zxid, { page->bytes + entry->at, entry->size } };
    return true;
}

int64_t zkl_server_history_start(const struct zkl_server *server)
{
    return server->history.start;
}

void zkl_server_history_keep(struct zkl_server *server, int64_t zxid)
{
    server->history.wanted = zxid;
    drop_oldest(&server->history, 0, server->zxid);
}

bool zkl_server_history_is_stretched(const struct zkl_server *server)
{
    const struct zkl_history *history = &server->history;
    return history->bytes > KEPT_TIMES / 2 * history->max && history->wanted < server->zxid;
}
