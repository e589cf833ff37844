/* See disk_watch.h. */
#include "ensemble/state/disk_watch.h"

#include "base/moment.h"
#include "ensemble/state/state.h"

enum {
    REMEMBERED_MS = 60000, /* a slow job, and that a leader has given way */
    STAYS_INIT_LIMITS = 3  /* the latter for at least this long: others need their turn, too */
};

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t after(int64_t since_ms, int64_t wait_ms)
{
    return since_ms == ZKL_NEVER ? ZKL_NEVER : since_ms + wait_ms;
}

static int64_t slow_ms(const struct zkl_member *member)
{
    const struct zkl_member_options *options = &member->options;
    return options->failover_delay_ms != ZKL_FAILOVER_OFF
               ? options->failover_delay_ms
               : zkl_failover_delay_default(options->tick_time_ms);
}

/* When the oldest pending job was given, or ZKL_NEVER. */
static int64_t pending_since(const struct zkl_disk_watch *watch)
{
    return zkl_earlier(watch->older.bytes > 0 ? watch->older.since_ms : ZKL_NEVER,
                       watch->job != ZKL_JOB_NONE ? watch->job_since_ms : ZKL_NEVER);
}

/* The other jobs read or write the whole tree, and take long on any disk. */
static bool is_short(enum zkl_job_kind kind)
{
    return kind != ZKL_JOB_TRUNCATE && kind != ZKL_JOB_RENEW && kind != ZKL_JOB_RELOAD;
}

static bool is_overdue(const struct zkl_member *member)
{
    int64_t since_ms = later(pending_since(&member->disk), member->disk.answered_ms);
    return member->clock.now_ms >= after(since_ms, slow_ms(member));
}

/* --- jobs -------------------------------------------------------------------------------------- */

void zkl_disk_watch_given(struct zkl_member *member, const struct zkl_job *job)
{
    struct zkl_disk_watch *watch = &member->disk;
    int64_t now_ms = member->clock.now_ms;
    if (job->kind == ZKL_JOB_APPEND || member->leader == NULL) watch->held_up_ms = 0;
    if (job->kind != ZKL_JOB_APPEND) {
        watch->job = job->kind;
        watch->job_since_ms = now_ms;
        return;
    }
    bool is_first = watch->older.bytes == 0 ||
                    (watch->newer.bytes == 0 && watch->older.since_ms == now_ms);
    struct zkl_disk_batch *batch = is_first ? &watch->older : &watch->newer;
    if (batch->bytes == 0) batch->since_ms = now_ms;
    batch->zxid = job->logged.zxid;
    batch->bytes += job->logged.payload.size;
}

void zkl_disk_watch_done(struct zkl_member *member, enum zkl_job_kind kind, int64_t zxid)
{
    struct zkl_disk_watch *watch = &member->disk;
    int64_t now_ms = member->clock.now_ms;
    if (is_short(kind) && is_overdue(member)) watch->slow_until_ms = now_ms + REMEMBERED_MS;
    watch->answered_ms = now_ms;
    if (kind != ZKL_JOB_APPEND && member->leader != NULL)
        watch->held_up_ms += now_ms - watch->job_since_ms;
    if (kind != ZKL_JOB_APPEND) watch->job = ZKL_JOB_NONE;
    while (watch->older.bytes > 0 && watch->older.zxid <= zxid) {
        watch->older = watch->newer;
        watch->newer.bytes = 0;
    }
    if (pending_since(watch) == ZKL_NEVER) watch->has_ended_role = false;
}

void zkl_member_side_job_stalls(struct zkl_member *member, bool stalls)
{
    member->disk.has_stalled_side_job = stalls;
}

void zkl_member_disk_paused(struct zkl_member *member, int64_t pause_ms)
{
    struct zkl_disk_watch *watch = &member->disk;
    watch->older.since_ms += pause_ms;
    watch->newer.since_ms += pause_ms;
    watch->job_since_ms += pause_ms;
    watch->answered_ms += pause_ms;
}

bool zkl_member_disk_is_slow(const struct zkl_member *member)
{
    const struct zkl_disk_watch *watch = &member->disk;
    return watch->has_stalled_side_job || member->clock.now_ms < watch->slow_until_ms ||
           is_overdue(member);
}

/* --- limits ------------------------------------------------------------------------------------ */

static bool has_role(const struct zkl_member *member)
{
    return member->leader != NULL || member->learner != NULL;
}

static int64_t lag_deadline(const struct zkl_member *member)
{
    int32_t ticks = member->served ? member->options.sync_limit : member->options.init_limit;
    return after(pending_since(&member->disk), zkl_member_ticks(member, ticks));
}

/* A burst that any disk needs a moment for is not a backlog, and neither is what the quorum has not
 * written yet. */
static int64_t backlog_deadline(const struct zkl_member *member)
{
    const struct zkl_disk_watch *watch = &member->disk;
    bool is_behind = member->served && member->committed_to > member->held.zxid;
    if (!is_behind || watch->older.bytes + watch->newer.bytes <= ZKL_DISK_BACKLOG_MAX) {
        return ZKL_NEVER;
    }
    return watch->older.since_ms + slow_ms(member);
}

static int64_t give_way_deadline(const struct zkl_member *member)
{
    const struct zkl_disk_watch *watch = &member->disk;
    bool is_held_up = watch->job == ZKL_JOB_EPOCHS || watch->job == ZKL_JOB_LISTS;
    if (!is_held_up || member->leader == NULL ||
        member->options.failover_delay_ms == ZKL_FAILOVER_OFF) {
        return ZKL_NEVER;
    }
    /* Several jobs in a row get twice the time of one. */
    int64_t delay_ms = member->options.failover_delay_ms;
    int64_t wait_ms = zkl_earlier(delay_ms, 2 * delay_ms - watch->held_up_ms);
    return later(watch->job_since_ms + wait_ms, watch->stays_until_ms);
}

/* A successor that a reconfig has designated will be out of date when the disk answers. */
static void end_role(struct zkl_member *member, const char *why)
{
    member->disk.has_ended_role = true;
    member->successor = ZKL_NO_SERVER;
    zkl_member_leave(member, why);
}

/* A learner's reason is logged after the name of its leader. */
#define REASON(member, text) ((member)->leader != NULL ? "stopped leading: " text : (text))

void zkl_disk_watch_tick(struct zkl_member *member)
{
    int64_t now_ms = member->disk.checked_ms = member->clock.now_ms;
    if (!has_role(member)) return;
    if (now_ms >= backlog_deadline(member)) {
        _Static_assert(ZKL_DISK_BACKLOG_MAX == 64 << 20, "the message states the limit");
        end_role(member, REASON(member, "more than 64 MiB of transactions are waiting for this "
                                        "server's transaction log; check the disk"));
    } else if (now_ms >= lag_deadline(member) && member->served) {
        end_role(member, REASON(member, "a write to this server's disk has been pending for "
                                        "longer than syncLimit; check the disk"));
    } else if (now_ms >= lag_deadline(member)) {
        end_role(member, REASON(member, "a write to this server's disk has been pending for "
                                        "longer than initLimit; check the disk"));
    }
}

int64_t zkl_disk_watch_deadline(const struct zkl_member *member)
{
    if (!has_role(member)) return ZKL_NEVER;
    /* If no member could replace the leader at that time, each later tick checks again. */
    int64_t give_way_ms = give_way_deadline(member);
    if (give_way_ms <= member->disk.checked_ms) give_way_ms = ZKL_NEVER;
    return zkl_earlier(give_way_ms, zkl_earlier(lag_deadline(member), backlog_deadline(member)));
}

bool zkl_disk_watch_holds_up_leader(const struct zkl_member *member)
{
    return member->clock.now_ms >= give_way_deadline(member);
}

void zkl_disk_watch_give_way(struct zkl_member *member)
{
    int64_t others_ms = STAYS_INIT_LIMITS * zkl_member_ticks(member, member->options.init_limit);
    member->disk.stays_until_ms = member->clock.now_ms + later(REMEMBERED_MS, others_ms);
    end_role(member, "stopped leading: this server's disk is slow to save the epoch or the member "
                     "list, and the other servers have a quorum without it; check the disk");
}
