/* See survey.h. */
#include "main/modules/survey.h"

#include <lauxlib.h>
#include <string.h>

#include "lua/binding.h"
#include "server/access/schemes.h"
#include "server/requests/snapshot_access.h"
#include "server/state.h"

/* Further schemes are counted with the last one. The known schemes and hash sizes leave it free. */
enum { SCHEMES_MAX = 32, HASH_SIZE_MAX = 88 /* 512 bits in Base64 */ };

/* The nodes of one kind. */
struct group {
    uint64_t count;
    const struct zkl_node *example;
};

/* Digest ids are told apart by the length of their hash, which shows its algorithm. */
struct scheme {
    struct zkl_slice name;
    size_t hash_size;
    struct group nodes;
};

struct survey {
    struct group ttl, ttl_353, large;
    size_t largest;
    struct scheme schemes[SCHEMES_MAX];
    size_t scheme_count;
};

static void add(struct group *group, const struct zkl_node *node)
{
    group->count += group->example != node;
    group->example = node;
}

static struct scheme *find_scheme(struct survey *survey, const struct zkl_acl *acl)
{
    size_t hash_size = 0;
    if (zkl_slice_is(acl->scheme, "digest")) {
        size_t user_size = zkl_digest_user(acl->id).size;
        hash_size = acl->id.size > user_size ? acl->id.size - user_size - 1 : 0;
        if (hash_size % 4 != 0 || hash_size > HASH_SIZE_MAX) hash_size = 0; /* not a hash */
    }
    for (size_t i = 0; i < survey->scheme_count; i++) {
        struct scheme *scheme = &survey->schemes[i];
        if (zkl_slice_equal(scheme->name, acl->scheme) && scheme->hash_size == hash_size)
            return scheme;
    }
    if (survey->scheme_count == SCHEMES_MAX) return &survey->schemes[SCHEMES_MAX - 1];
    survey->schemes[survey->scheme_count] = (struct scheme) { acl->scheme, hash_size, { 0, NULL } };
    return &survey->schemes[survey->scheme_count++];
}

static void examine(struct survey *survey, const struct zkl_server *server,
                    const struct zkl_node *node, size_t size_max)
{
    int64_t owner = zkl_node_owner(node);
    if (zkl_owner_has_ttl_form(owner) && !zkl_server_has_session(server, owner))
        add(&survey->ttl, node);
    if (zkl_owner_has_ttl_353_form(owner) && !zkl_server_has_session(server, owner))
        add(&survey->ttl_353, node);
    size_t size = node->data_size + zkl_node_path(node, NULL, 0);
    survey->large.count += size > size_max;
    if (size > survey->largest) {
        survey->largest = size;
        survey->large.example = node;
    }
    struct zkl_vector list = zkl_acls_list(server->tree.acls, node->acl);
    struct zkl_acl acl;
    while (zkl_vector_next_acl(&list, &acl)) add(&find_scheme(survey, &acl)->nodes, node);
}

/* The next node in pre-order, or NULL. */
static const struct zkl_node *next_node(const struct zkl_node *node)
{
    const struct zkl_node *next = zkl_node_first_child(node);
    for (; next == NULL && node->parent != NULL; node = node->parent) {
        next = zkl_node_next_sibling(node);
    }
    return next;
}

static void push_group(lua_State *L, const struct group *group)
{
    lua_newtable(L);
    zkl_set_count(L, "count", group->count);
    if (group->example == NULL) return;
    luaL_Buffer path;
    size_t size = zkl_node_path(group->example, NULL, 0);
    zkl_node_path(group->example, luaL_buffinitsize(L, &path, size + 1), size + 1);
    luaL_pushresultsize(&path, size);
    lua_setfield(L, -2, "example");
}

static void set_group(lua_State *L, const char *name, const struct group *group)
{
    push_group(L, group);
    lua_setfield(L, -2, name);
}

static void set_root_acl(lua_State *L, const struct zkl_server *server)
{
    const struct zkl_vector root = zkl_acls_list(server->tree.acls, server->tree.root->acl);
    struct zkl_vector rest = root;
    struct zkl_acl acl;
    lua_newtable(L);
    for (lua_Integer i = 1; zkl_vector_next_acl(&rest, &acl); i++) {
        lua_newtable(L);
        lua_pushlstring(L, (const char *)acl.scheme.base, acl.scheme.size);
        lua_setfield(L, -2, "scheme");
        lua_pushboolean(L, zkl_snapshot_acl_allows(root, acl.scheme, acl.id));
        lua_setfield(L, -2, "allows_snapshot");
        lua_rawseti(L, -2, i);
    }
    lua_setfield(L, -2, "root_acl");
}

void zkl_push_survey(lua_State *L, const struct zkl_server *server, size_t size_max)
{
    struct survey survey = { .largest = 0 };
    struct zkl_server_counts counts;
    for (const struct zkl_node *node = server->tree.root; node != NULL; node = next_node(node)) {
        examine(&survey, server, node, size_max);
    }
    zkl_server_count(server, &counts);
    lua_newtable(L);
    zkl_set_number(L, "zxid", (double)zkl_server_zxid(server));
    zkl_set_count(L, "nodes", counts.nodes);
    zkl_set_count(L, "sessions", counts.sessions);
    zkl_set_count(L, "ephemerals", counts.ephemerals);
    zkl_set_count(L, "largest", survey.largest);
    lua_pushboolean(L, server->ascii_digests);
    lua_setfield(L, -2, "ascii_digests");
    set_root_acl(L, server);
    set_group(L, "ttl", &survey.ttl);
    set_group(L, "ttl_353", &survey.ttl_353);
    set_group(L, "large", &survey.large);
    lua_newtable(L);
    for (size_t i = 0; i < survey.scheme_count; i++) {
        const struct scheme *scheme = &survey.schemes[i];
        push_group(L, &scheme->nodes);
        lua_pushlstring(L, (const char *)scheme->name.base, scheme->name.size);
        lua_setfield(L, -2, "name");
        zkl_set_count(L, "hash_size", scheme->hash_size);
        lua_rawseti(L, -2, (lua_Integer)i + 1);
    }
    lua_setfield(L, -2, "schemes");
}
