/* Times the jobs of one disk thread, and logs those that are pending for long or were slow.
 *
 * A pause of the whole process, as by SIGSTOP or a virtual machine's migration, stops the disk thread
 * too, and says nothing about the disk. So the loop checks a pending job at short intervals, and the
 * time between two checks that are too far apart does not count. Only the first few pauses of a job
 * are discounted, so that a process that is paused again and again still notices a hung disk. */
#ifndef ZKLUA_UV_JOB_TIMER_H
#define ZKLUA_UV_JOB_TIMER_H

#include <stdbool.h>
#include <stdint.h>

#define ZKL_JOB_STALLED_MS 3000        /* a job that is pending for this long is logged, */
#define ZKL_JOB_STALLED_AGAIN_MS 60000 /* and no job of its kind again for this long */
#define ZKL_JOB_SLOW_AGAIN_MS 10000    /* the same for jobs that were slow */
#define ZKL_JOB_CHECK_MS 100           /* between checks of a pending job */
#define ZKL_JOB_PAUSE_MS 300           /* a longer time between two checks was a pause */
#define ZKL_JOB_PAUSES_MAX 3           /* discounted for one job */

enum zkl_timed_job {
    ZKL_TIMED_NONE,
    ZKL_TIMED_LOG,
    ZKL_TIMED_MARK,
    ZKL_TIMED_DIRECTORIES,
    ZKL_TIMED_EPOCHS,
    ZKL_TIMED_LISTS,
    ZKL_TIMED_IDENTITY,
    ZKL_TIMED_MISMATCHES,
    ZKL_TIMED_AUDIT,
    /* From here on, the time depends on the amount of data. */
    ZKL_TIMED_SNAPSHOT,
    ZKL_TIMED_PURGE,
    ZKL_TIMED_TRUNCATE,
    ZKL_TIMED_RELOAD,
    ZKL_TIMED_RENEW,
    ZKL_TIMED_SIZES,
    ZKL_TIMED_COUNT
};

/* Zeroed, apart from the settings. */
struct zkl_job_timer {
    int64_t slow_ms;    /* setting: a job that took longer is logged; 0: none is */
    bool delays_writes; /* setting: every write waits for this thread */
    enum zkl_timed_job job;
    int64_t since_ms; /* moves forward by each pause */
    int64_t checked_ms;
    int pauses; /* discounted for the last job */
    int64_t stalled_quiet_ms[ZKL_TIMED_COUNT], slow_quiet_ms[ZKL_TIMED_COUNT]; /* until then */
};

/* "saving a snapshot" */
const char *zkl_timed_job_name(enum zkl_timed_job job);

void zkl_job_timer_begin(struct zkl_job_timer *timer, enum zkl_timed_job job, int64_t now_ms);
void zkl_job_timer_end(struct zkl_job_timer *timer, int64_t now_ms);
/* The length of the pause that has just interrupted the job and is yet to be discounted, or 0. */
int64_t zkl_job_timer_pause(const struct zkl_job_timer *timer, int64_t now_ms);
/* Logs a job that has stalled. Due at zkl_job_timer_deadline, which may be ZKL_NEVER. */
void zkl_job_timer_check(struct zkl_job_timer *timer, int64_t now_ms);
int64_t zkl_job_timer_deadline(const struct zkl_job_timer *timer);
/* How long the job has been pending, without pauses; 0 if there is none. */
int64_t zkl_job_timer_pending(const struct zkl_job_timer *timer, int64_t now_ms);
/* How long the job has been pending, if that is at least ZKL_JOB_STALLED_MS; otherwise 0. */
int64_t zkl_job_timer_stalled(const struct zkl_job_timer *timer, int64_t now_ms);

#endif
