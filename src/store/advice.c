/* What a report tells the operator to do.
 *
 * A member never discards corrupt data by itself, and is never told to keep a part of it. It may have
 * acknowledged the missing writes, so its vote could elect a leader that lacks them; with its old
 * epoch it could even win. Emptying it is safe only while the others have a leader, which the operator
 * checks first. */
#include <errno.h>

#include "store/internal.h"

#define MANUAL "\"Recover an ensemble member\" in the manual"

/* Without a zoo.cfg, only a member's epoch file shows that there may be an ensemble. */
static bool may_be_member(const struct zkl_place *place)
{
    int64_t epoch;
    if (place->role != ZKL_ROLE_UNKNOWN) return zkl_role_has_replicas(place->role);
    if (place->is_member) return true;
    int status = zkl_epoch_read(place, ZKL_CURRENT_EPOCH, &epoch);
    return status == -EBADMSG || (status == 0 && epoch != ZKL_NO_EPOCH);
}

/* Step 2 also removes zklua.members, without which an outdated zoo.cfg would apply again. */
static void advise_fetch(const struct zkl_place *place, struct zkl_store_report *report)
{
    zkl_extend_headline(
        report,
        "can fetch the data again: 1. check that the other members have a leader (zklua status); "
        "2. with this server stopped, move all files out of %s%s%s; 3. start it once its zoo.cfg "
        "lists the same members as the leader (zklua config), so that it resynchronizes from the "
        "leader. If the others cannot elect a leader, keep the files, which may have the only "
        "copy of acknowledged writes, and see " MANUAL,
        place->data, place->apart ? " and " : "", place->apart ? place->log : "");
}

/* Every quorum has another voter, and the one with the highest zxid has all committed writes. */
static void advise_copy(const struct zkl_place *place, struct zkl_store_report *report)
{
    zkl_extend_headline(
        report,
        "the other voters have every acknowledged write, but no quorum without this member: "
        "1. stop all members; 2. move all files out of %s%s%s; 3. copy in their place those of the "
        "other voter with the highest zxid (zklua server --check ZOO.CFG); 4. start all members",
        place->data, place->apart ? " and " : "", place->apart ? place->log : "");
}

/* A newer member list may have been lost with the data. Only the others can show that. */
static void advise_sole_voter(struct zkl_store_report *report, const char *alone)
{
    zkl_extend_headline(
        report,
        "by its member list, this server is a quorum by itself, so it cannot fetch the data from "
        "another: 1. check that no other member has a leader (zklua status); if one has, that list "
        "is outdated: stop here and see " MANUAL "; 2. %s; 3. only if the other members ran "
        "without a leader in step 1, move their version-2 aside",
        alone);
}

int zkl_advise(const struct zkl_place *place, struct zkl_store_report *report,
               const char *separator, const char *alone)
{
    zkl_extend_headline(report, "%s", separator);
    if (place->role == ZKL_ROLE_SOLE_VOTER) {
        advise_sole_voter(report, alone);
    } else if (!may_be_member(place)) {
        zkl_extend_headline(report, "%s", alone);
    } else if (place->role == ZKL_ROLE_NEEDED_VOTER) {
        advise_copy(place, report);
    } else if (place->role == ZKL_ROLE_MEMBER) {
        zkl_extend_headline(report, "this ensemble member ");
        advise_fetch(place, report);
    } else {
        zkl_extend_headline(report, "an ensemble member ");
        advise_fetch(place, report);
        zkl_extend_headline(report, ". Only for a standalone server or a sole voter: %s", alone);
    }
    return -EBADMSG;
}

void zkl_warn_of_salvaged_member(const struct zkl_place *place, struct zkl_store_report *report)
{
    if (!may_be_member(place)) return;
    zkl_headline(report, "warning: do not start a single member of an ensemble from this result, "
                         "because it would vote without the lost writes; see " MANUAL);
}
