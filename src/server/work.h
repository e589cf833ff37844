/* Measures the server's work, so that each kind of it gets a budget of time in each turn of the loop.
 *
 * Work counts its steps. After a few of them it calls options.progress, which returns the time. Without
 * that hook the time stands still, and no budget is ever spent.
 *
 * `memory:` has no hook, and a simulation has one only with step_time_us. One transaction is never
 * split between turns. While a turn is long, the driver's hook also pings the other members
 * (zkl_member_interrupt), so a busy leader is not replaced, but one whose loop hangs is. */
#ifndef ZKLUA_SERVER_WORK_H
#define ZKLUA_SERVER_WORK_H

#include "zklua/server.h"

#define ZKL_STEP_SIZE 1024 /* bytes that count as one step, like a request, a node or an event */
#define ZKL_STEPS_PER_REPORT 32

struct zkl_work {
    struct zkl_progress progress;
    size_t steps;   /* since the last report */
    int64_t now_us; /* of the last report */
    uint64_t turn;
};

/* All zero, it is unused. */
struct zkl_budget {
    uint64_t turn;
    int64_t used_us;  /* in that turn, before `since_us` */
    int64_t since_us; /* of zkl_budget_begin */
};

struct zkl_work *zkl_server_work(struct zkl_server *server);

static inline void zkl_work_report(struct zkl_work *work)
{
    work->steps = 0;
    if (work->progress.report != NULL) work->now_us = work->progress.report(work->progress.context);
}

/* One step, which has handled `size` bytes. Only the driver's thread may call it. */
static inline void zkl_work_step(struct zkl_work *work, size_t size)
{
    work->steps += 1 + size / ZKL_STEP_SIZE;
    if (work->steps >= ZKL_STEPS_PER_REPORT) zkl_work_report(work);
}

/* The time from begin to end counts against the budget, until the next turn. */
static inline void zkl_budget_begin(struct zkl_work *work, struct zkl_budget *budget)
{
    if (budget->turn != work->turn) *budget = (struct zkl_budget) { .turn = work->turn };
    zkl_work_report(work);
    budget->since_us = work->now_us;
}

static inline bool zkl_budget_is_spent(const struct zkl_work *work, const struct zkl_budget *budget,
                                       int64_t limit_us)
{
    return budget->used_us + work->now_us - budget->since_us >= limit_us;
}

static inline void zkl_budget_end(struct zkl_work *work, struct zkl_budget *budget)
{
    zkl_work_report(work);
    budget->used_us += work->now_us - budget->since_us;
    budget->since_us = work->now_us;
}

#endif
