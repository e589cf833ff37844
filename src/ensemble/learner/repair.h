/* When a learner replaces its data with the leader's snapshot: after a digest mismatch, or instead of
 * a DIFF with a gap.
 *
 * The learner first joins with its real epoch and zxid. So it counts towards the leader's epoch, and a
 * leader that lacks its transactions rejects it. When the leader answers with DIFF or TRUNC, the
 * learner connects again as one without data, and gets a snapshot.
 *
 * A mismatch causes at most one such snapshot per leader epoch. If a leader has reused the learner's
 * last zxid for another write, the mismatch shows only at the next write. */
#ifndef ZKLUA_ENSEMBLE_REPAIR_H
#define ZKLUA_ENSEMBLE_REPAIR_H

#include "ensemble/state/state.h"

/* Why the synchronization has to start again with a snapshot (static text); NULL: it continues. */
const char *zkl_repair_reason(const struct zkl_member *member);
/* Leaves the leader if the data turns out to be wrong after NEWLEADER was acknowledged. */
void zkl_repair_check(struct zkl_member *member);
/* A snapshot is about to replace the tree; and it is on disk. */
void zkl_repair_begin(struct zkl_member *member);
void zkl_repair_end(struct zkl_member *member);

#endif
