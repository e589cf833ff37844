/* A member list: servers, groups and weights, and a version. Its text form is Apache ZooKeeper's,
 * in election messages, in NEWLEADER and in /zookeeper/config:
 *
 *     server.1=zk1:2888:3888:participant
 *     server.2=[::1]:2888:3888:observer;0.0.0.0:2181
 *     group.1=1
 *     weight.1=1
 *     version=0
 *
 * A list never changes. It is either owned (one allocation, zkl_config_free), or a view that points
 * into the caller's memory (zkl_config_read). Every function that takes a list accepts both. */
#ifndef ZKLUA_ENSEMBLE_CONFIG_H
#define ZKLUA_ENSEMBLE_CONFIG_H

#include "base/words.h"
#include "zklua/ensemble.h"
#include "zklua/wire.h"

struct zkl_config {
    const struct zkl_member_address *servers; /* sorted by id; each id once */
    size_t count;                             /* at most ZKL_MEMBERS_MAX */
    size_t voter_count;
    bool grouped;          /* quorums are hierarchical: every voter has a group and a weight */
    int64_t version;       /* 0: a static list */
    struct zkl_slice text; /* as parsed or written, without a final newline */
};

/* --- config.c ----------------------------------------------------------------------------------
 *
 * These return a new owned list, or NULL. `status` may be NULL; otherwise it receives ZKL_OK,
 * ZKL_E_NOMEM, ZKL_E_LIMIT (ZKL_MEMBERS_MAX, ZKL_LIST_SIZE_MAX) or ZKL_E_CORRUPT (bad syntax, a
 * repeated id, a voter without a group among groups). A list may have no voter. */

struct zkl_config *zkl_config_create(const struct zkl_allocator *allocator,
                                     const struct zkl_member_address *servers, size_t count,
                                     int64_t version, int *status);
struct zkl_config *zkl_config_parse(const struct zkl_allocator *allocator, struct zkl_slice text,
                                    int *status);
/* Keeps the text byte for byte. NULL: out of memory. */
struct zkl_config *zkl_config_copy(const struct zkl_allocator *allocator,
                                   const struct zkl_config *config);
/* NULL: out of memory. */
struct zkl_config *zkl_config_with_version(const struct zkl_allocator *allocator,
                                           const struct zkl_config *config, int64_t version);
/* Accepts NULL. */
void zkl_config_free(const struct zkl_allocator *allocator, struct zkl_config *config);

/* --- config_text.c ----------------------------------------------------------------------------- */

/* Room for a view: about 25 KB, meant for the stack. */
struct zkl_config_view {
    struct zkl_config config;
    struct zkl_member_address servers[ZKL_MEMBERS_MAX];
};
/* Parses without allocating: view->config points into `text`. ZKL_E_CORRUPT or ZKL_E_LIMIT. */
int zkl_config_read(struct zkl_slice text, struct zkl_config_view *view);
/* The value of a line "server.ID=...", or ZKL_E_CORRUPT. The slices point into `value`. */
int zkl_config_read_address(int64_t id, struct zkl_slice value, struct zkl_member_address *server);
/* Makes view->config of `count` unsorted entries in view->servers, without a text. */
int zkl_config_assemble(struct zkl_config_view *view, size_t count, int64_t version);
/* Writes the servers in the order given. */
void zkl_config_write(struct zkl_writer *writer, const struct zkl_member_address *servers,
                      size_t count, int64_t version);
/* 0: the list is static, or the text is no list with a voter. */
int64_t zkl_config_version(struct zkl_slice text);
/* "voters 1, 2 and 3, observer 4" */
void zkl_config_say(const struct zkl_config *config, struct zkl_words *words);
/* "zk1:3888", "[::1]:3888" */
void zkl_address_write(struct zkl_writer *writer, struct zkl_slice host, uint16_t port);

/* Removes and returns the text before the next `mark`, or all of it. Skips the mark. */
static inline struct zkl_slice zkl_config_take(struct zkl_slice *text, uint8_t mark)
{
    const uint8_t *end = text->size > 0 ? memchr(text->base, mark, text->size) : NULL;
    struct zkl_slice part = { text->base, end != NULL ? (size_t)(end - text->base) : text->size };
    size_t taken = end != NULL ? part.size + 1 : part.size;
    if (taken > 0) *text = (struct zkl_slice) { text->base + taken, text->size - taken };
    return part;
}
/* Removes `prefix`, if the text starts with it. */
static inline bool zkl_config_skip(struct zkl_slice *text, const char *prefix)
{
    size_t size = strlen(prefix);
    if (text->size < size || memcmp(text->base, prefix, size) != 0) return false;
    *text = (struct zkl_slice) { text->base + size, text->size - size };
    return true;
}

/* --- quorum.c ---------------------------------------------------------------------------------- */

/* NULL: not in the list. */
const struct zkl_member_address *zkl_config_find(const struct zkl_config *config, int64_t id);
bool zkl_config_votes(const struct zkl_config *config, int64_t id);
/* Whether it is a voter whose weight is not 0. No other server is elected. */
bool zkl_config_may_lead(const struct zkl_config *config, int64_t id);

/* Server ids, with room for the voters of two lists. Start with zkl_ids_clear. */
struct zkl_ids {
    size_t count;
    int64_t ids[2 * ZKL_MEMBERS_MAX];
};
static inline void zkl_ids_clear(struct zkl_ids *set)
{
    set->count = 0;
}
/* An id beyond the room is dropped, which can only deny a quorum. */
static inline void zkl_ids_add(struct zkl_ids *set, int64_t id)
{
    if (set->count < sizeof set->ids / sizeof set->ids[0]) set->ids[set->count++] = id;
}
static inline void zkl_ids_remove(struct zkl_ids *set, int64_t id)
{
    for (size_t i = set->count; i-- > 0;) {
        if (set->ids[i] == id) set->ids[i] = set->ids[--set->count];
    }
}
/* The size of a quorum of a list without groups. */
static inline size_t zkl_config_majority(const struct zkl_config *config)
{
    return config->voter_count / 2 + 1;
}
/* More than half of the voters; with groups, more than half of the weight in more than half of the
 * groups that have any weight. Repeated ids, observers and unlisted servers do not count. */
bool zkl_config_is_quorum(const struct zkl_config *config, const struct zkl_ids *set);

/* --- compare.c --------------------------------------------------------------------------------- */

/* The same voters, groups and weights. Behind NAT, members know each other by different addresses. */
bool zkl_config_same_quorums(const struct zkl_config *a, const struct zkl_config *b);
/* The same servers in every field. Versions are not compared. */
bool zkl_config_equal(const struct zkl_config *a, const struct zkl_config *b);
/* The same host, quorum port and election port. A wildcard host matches every host. */
bool zkl_address_same(const struct zkl_member_address *a, const struct zkl_member_address *b);
/* "0.0.0.0", "::", "0:0:0:0:0:0:0:0": every address of a machine. */
bool zkl_host_is_wildcard(struct zkl_slice host);
/* Whether the text is a list with this server. */
bool zkl_config_has_server(struct zkl_slice text, int64_t id);
/* Whether both texts are lists with the same quorums; `with_addresses`: and voters' addresses. */
bool zkl_config_same_voters(struct zkl_slice a, struct zkl_slice b, bool with_addresses);

#endif
