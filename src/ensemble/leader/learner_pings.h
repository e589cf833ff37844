/* The leader's answer to the question that a zklua learner asks for its clients' pings and leases: a
 * REVALIDATE of ZKL_SESSION_OF_NOBODY, sent after the learner has reported those sessions.
 *
 * The answer waits for a round (rounds.c) and for no disk, so it may overtake other answers. But the
 * learner must first know which of the reported sessions were not renewed because they have ended.
 * The answer lists them if the question allows it (ZKL_LIST_ENDED_SESSIONS). Otherwise it follows
 * the transaction that ends them: the PROPOSAL at a follower, the INFORM at an observer. */
#ifndef ZKLUA_ENSEMBLE_LEARNER_PINGS_H
#define ZKLUA_ENSEMBLE_LEARNER_PINGS_H

#include "base/buffer.h"

#define ZKL_ENDED_SESSIONS_MAX                                                                     \
    4096 /* listed in one answer; for more, it follows their transactions */

struct zkl_learner_pings {
    bool asks;               /* a question is open */
    int64_t round;           /* that confirms it */
    int64_t after_zxid;      /* that the learner has to be sent before the answer */
    struct zkl_buffer ended; /* ids for the next answer, encoded */
    int64_t ended_zxid;      /* by which every reported session that was not renewed has ended */
    int64_t unlisted_zxid;   /* the same for those that did not fit into `ended` */
};

struct zkl_following;

/* Renews a session that the learner reports. */
void zkl_learner_pings_touch(struct zkl_following *following, int64_t session_id,
                             int32_t timeout_ms);
/* `flags` is the timeout field of the question. */
void zkl_learner_pings_ask(struct zkl_following *following, int32_t flags);
/* Sends the answer if it is due. */
void zkl_learner_pings_answer(struct zkl_following *following);

#endif
