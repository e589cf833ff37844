/* Moves the nodes' data together after much of it has shrunk or been deleted. Otherwise a few values
 * that stay would keep all their pages from returning to the system.
 *
 * A pass visits every node, a few at a time. It starts only when the waste has grown by an eighth of the
 * tree, so its cost per write is constant. */
#ifndef ZKLUA_SERVER_COMPACTION_H
#define ZKLUA_SERVER_COMPACTION_H

#include "zklua/base.h"

struct zkl_tree;

/* All zero at first. */
struct zkl_compaction {
    bool is_running;
    size_t bucket;   /* of tree->nodes: the next one */
    size_t used;     /* by the pool when the running pass began */
    size_t peak;     /* of the pool's total since the last pass */
    size_t leftover; /* holes that the last pass could not close */
};

/* After changes: starts a pass if one is due. */
void zkl_compaction_check(struct zkl_compaction *compaction, const struct zkl_tree *tree);
/* Continues a running pass for about a millisecond. Pointers to the nodes' data become invalid. */
void zkl_compaction_step(struct zkl_compaction *compaction, struct zkl_tree *tree);

#endif
