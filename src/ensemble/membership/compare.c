/* Compares member lists. See config.h. */
#include "ensemble/membership/config.h"
#include "wire/codec.h"

enum { IPV6_GROUPS = 8 };

static bool same_name(struct zkl_slice a, struct zkl_slice b)
{
    if (a.size != b.size) return false;
    for (size_t i = 0; i < a.size; i++) {
        if ((a.base[i] | 0x20) != (b.base[i] | 0x20)) return false; /* ASCII, either case */
    }
    return true;
}

/* Expands "::1" to eight numbers. Apache ZooKeeper writes all eight. */
static bool read_ipv6(struct zkl_slice host, uint64_t groups[IPV6_GROUPS])
{
    size_t count = 0, gap = IPV6_GROUPS;
    if (host.size == 0 || memchr(host.base, ':', host.size) == NULL) return false;
    while (host.size > 0) {
        struct zkl_slice digits = zkl_config_take(&host, ':');
        if (digits.size == 0) {
            gap = count;
        } else if (count == IPV6_GROUPS || !zkl_parse_hex(digits, &groups[count++])) {
            return false;
        }
    }
    if (count == IPV6_GROUPS) return true;
    if (gap > count) return false;
    size_t zeros = IPV6_GROUPS - count;
    memmove(groups + gap + zeros, groups + gap, (count - gap) * sizeof groups[0]);
    memset(groups + gap, 0, zeros * sizeof groups[0]);
    return true;
}

bool zkl_host_is_wildcard(struct zkl_slice host)
{
    for (size_t i = 0; i < host.size; i++) {
        if (memchr("0.:", host.base[i], 3) == NULL) return false;
    }
    return true;
}

static bool same_host(struct zkl_slice a, struct zkl_slice b)
{
    uint64_t a_groups[IPV6_GROUPS], b_groups[IPV6_GROUPS];
    if ((zkl_host_is_wildcard(a) && zkl_host_is_wildcard(b)) || same_name(a, b)) return true;
    return read_ipv6(a, a_groups) && read_ipv6(b, b_groups) &&
           memcmp(a_groups, b_groups, sizeof a_groups) == 0;
}

/* A server may have the wildcard address in its own line. */
bool zkl_address_same(const struct zkl_member_address *a, const struct zkl_member_address *b)
{
    bool is_wildcard = zkl_host_is_wildcard(a->host) || zkl_host_is_wildcard(b->host);
    return (is_wildcard || same_host(a->host, b->host)) && a->quorum_port == b->quorum_port &&
           a->election_port == b->election_port && same_name(a->addresses, b->addresses);
}

static bool same_vote(const struct zkl_member_address *a, const struct zkl_member_address *b)
{
    if (a->observer != b->observer || a->grouped != b->grouped) return false;
    return !a->grouped || (a->group == b->group && a->weight == b->weight);
}

/* Whether every server that affects the quorums of `a` has the same vote in `b`. */
static bool has_votes_of(const struct zkl_config *a, const struct zkl_config *b)
{
    for (size_t i = 0; i < a->count; i++) {
        const struct zkl_member_address *server = &a->servers[i];
        if (server->observer && !server->grouped) continue;
        const struct zkl_member_address *other = zkl_config_find(b, server->id);
        if (other == NULL || !same_vote(server, other)) return false;
    }
    return true;
}

bool zkl_config_same_quorums(const struct zkl_config *a, const struct zkl_config *b)
{
    return has_votes_of(a, b) && has_votes_of(b, a);
}

static bool same_server(const struct zkl_member_address *a, const struct zkl_member_address *b)
{
    for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++) {
        const struct zkl_client_address *x = &a->clients[kind], *y = &b->clients[kind];
        if (x->port != y->port || (x->port != 0 && !same_host(x->host, y->host))) return false;
    }
    return a->id == b->id && same_vote(a, b) && same_host(a->host, b->host) &&
           zkl_address_same(a, b);
}

bool zkl_config_equal(const struct zkl_config *a, const struct zkl_config *b)
{
    if (a->count != b->count) return false;
    for (size_t i = 0; i < a->count; i++) {
        if (!same_server(&a->servers[i], &b->servers[i])) return false;
    }
    return true;
}

bool zkl_config_has_server(struct zkl_slice text, int64_t id)
{
    struct zkl_config_view view;
    return zkl_config_read(text, &view) == ZKL_OK && zkl_config_find(&view.config, id) != NULL;
}

bool zkl_config_same_voters(struct zkl_slice a, struct zkl_slice b, bool with_addresses)
{
    struct zkl_config_view a_view, b_view;
    if (zkl_config_read(a, &a_view) != ZKL_OK || zkl_config_read(b, &b_view) != ZKL_OK ||
        !zkl_config_same_quorums(&a_view.config, &b_view.config)) {
        return false;
    }
    for (size_t i = 0; with_addresses && i < a_view.config.count; i++) {
        const struct zkl_member_address *server = &a_view.servers[i];
        if (server->observer) continue;
        if (!zkl_address_same(server, zkl_config_find(&b_view.config, server->id))) return false;
    }
    return true;
}
