/* The versioned member lists: the committed one, and a proposed one.
 *
 * With reconfigEnabled=true a list has a version (a zxid) and changes by `reconfig`. The committed
 * list is then the active one, member->config. While a newer list is proposed, an election and
 * every decision of a leader need a quorum of both.
 *
 * With reconfigEnabled=false member->config never changes, but other servers may still reconfigure
 * the ensemble. The member then follows a leader that has the newest list, and neither votes nor
 * leads while that list has other quorums than its own.
 *
 * A changed list is the disk's next job (ZKL_JOB_LISTS), so it is durable before any later
 * acknowledgement. A reconfig is answered only when its commit is durable at the server that answers
 * and in every quorum of the new list. Lists with version 0 are static, and have no order.
 *
 * A change frees the list that it replaces, and reports that in `replaced`. The election points into
 * the lists, so zkl_election_relist must follow before the election's next call. member.c does that
 * after each call that can change a list; the election does it when it adopts a list itself.
 *
 * At startup a member takes the list with the higher version: that of zklua.members, or that of
 * zoo.cfg, which wins a tie. The version of zoo.cfg is the suffix of dynamicConfigFile, or else
 * `version`, or else 0. A new leader that finds a proposed list completes it with NEWLEADER, and one
 * that lacks the list drops it. */
#ifndef ZKLUA_ENSEMBLE_LISTS_H
#define ZKLUA_ENSEMBLE_LISTS_H

#include "base/buffer.h"
#include "ensemble/membership/config.h"

struct zkl_lists {
    struct zkl_config
        *inactive; /* reconfigEnabled=false: a committed list, newer than member->config */
    struct zkl_config *proposed; /* newer than the committed list; NULL: none */
    struct zkl_config *former;   /* the last list with this server, after it was removed */
    bool from_leader;            /* the current leader has confirmed `proposed` */
    bool decided;                /* both quorums have `proposed`: it is stored as committed */
    bool incomplete;             /* there was no memory for a list */
    bool changed;                /* since the disk was last given `record` */
    bool replaced;               /* the active or the next list, since zkl_election_relist */
    bool saving;                 /* the disk has `record` */
    struct zkl_buffer record;
};

static inline bool zkl_lists_are_stored(const struct zkl_lists *lists)
{
    return !lists->changed && !lists->saving;
}

/* The first list of an ensemble gets the version epoch << 32; a reconfig gets its own zxid. */
static inline bool zkl_is_reconfigured(int64_t version)
{
    return (version & UINT32_MAX) != 0;
}

/* --- lists_record.c ---------------------------------------------------------------------------- */

/* Restores options->lists, which is valid. false: out of memory. */
bool zkl_lists_load(struct zkl_member *member, struct zkl_slice record);
/* Fills in the texts of a ZKL_JOB_LISTS. false: out of memory. */
bool zkl_lists_record(struct zkl_member *member, struct zkl_job *job);

/* --- lists.c: learning. A result of false means that the list is invalid or too large. ---------- */

void zkl_lists_free(struct zkl_member *member);
/* A committed list, from the disk or from an election message. An old one is ignored. */
bool zkl_lists_hear_committed(struct zkl_member *member, struct zkl_slice text);
/* The list of a reconfig transaction or of a snapshot. An old one is ignored. */
bool zkl_lists_hear_proposed(struct zkl_member *member, struct zkl_slice text);
/* The list in NEWLEADER of `epoch`, which replaces or drops an earlier leader's proposal. */
bool zkl_lists_hear_leader(struct zkl_member *member, struct zkl_slice text, int64_t epoch);
/* The same list, read ahead of a snapshot. It drops no proposal, because the old log is still there. */
bool zkl_lists_precede_snapshot(struct zkl_member *member, struct zkl_slice text);
/* Before an election: /zookeeper/config may hold a reconfig that another program has logged, or
 * lack the proposed one. */
void zkl_lists_read_tree(struct zkl_member *member);
/* A new leader proposes the first version of a list that has none. */
bool zkl_lists_propose_first(struct zkl_member *member, int64_t epoch);
/* A leader stores the proposed list as committed, and announces the commit once this returns true. */
bool zkl_lists_store_commit(struct zkl_member *member);
/* The proposed list is committed. */
void zkl_lists_commit(struct zkl_member *member);

/* --- lists.c: consequences --------------------------------------------------------------------- */

/* The list for election messages, whose receivers take it as committed. */
const struct zkl_config *zkl_lists_committed(const struct zkl_member *member);
/* The proposed list if its quorum is needed beside that of member->config, or NULL. */
const struct zkl_config *zkl_lists_next(const struct zkl_member *member);
/* Whether the proposed list leaves `leader` a voter at the same quorum address. */
bool zkl_lists_keep_leader(const struct zkl_member *member, int64_t leader);
/* Whether a peer's list was replaced by a committed one with other quorums. */
bool zkl_lists_supersede(const struct zkl_member *member, struct zkl_slice text);
/* Whether member->config may be outdated, so that this member must not vote or lead. */
bool zkl_lists_forbid_voting(const struct zkl_member *member);
/* What the operator has to correct, if anything, and the list that it is about. */
struct zkl_slice zkl_lists_explain(const struct zkl_member *member, struct zkl_words *words);

#define ZKL_LIST_IS_INVALID "its member list is invalid or too large"
/* Returns why the last list from another server was not accepted. */
const char *zkl_lists_fault(const struct zkl_member *member);

#endif
