/* What a store recovers goes to a sink that keeps a chain: a hash of the hashes of all payloads, in
 * order. A snapshot of a spec carries the chain in place of the tree's digest, or, where it has none,
 * as the data of /chain: so that one number tells whether what came back is what was written. */
#ifndef ZKLUA_TESTING_RECOVERED_H
#define ZKLUA_TESTING_RECOVERED_H

#include "store/internal.h"
#include "binding/objects.h"

struct recovered {
    lua_State *L;
    int list; /* on its stack: every part as it came; 0: not kept */
    int64_t zxid;
    uint64_t chain, replayed, nodes, sessions, acls;
    int64_t refuse; /* this zxid is refused */
};

struct zkl_sink zkl_testing_sink(struct recovered *recovered);
/* As a table: chain, zxid, and how many parts there were. */
void zkl_testing_push_recovered(lua_State *L, const struct recovered *recovered);

uint64_t zkl_testing_chain(uint64_t chain, struct zkl_slice payload);
/* Field `chain` of the table on top. */
void zkl_testing_set_chain(lua_State *L, uint64_t chain);

#endif
