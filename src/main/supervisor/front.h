/* Processes around a command that runs under something held, as in `zklua lock /x -- COMMAND`.
 *
 *     front       the one that was started: what its caller sees, signals, stops and waits for
 *      keeper     has the session, and so the lock; it alone runs Lua
 *       guard     waits for the command: see guard.h
 *        command  in the caller's process group, with the caller's files, signals and terminal
 *
 * Keeper and guard have groups of their own. So Ctrl-Z stops the command and the front as any job, and
 * the lock is still had. All three watch over the command for each other: as long as one of them is
 * neither stopped nor killed, it ends the command, and all below it, before what is held can be
 * another's, by what the keeper has left in the memory that they share. Each wakes when the one above
 * it is killed, also when it was stopped itself. All are subreapers, so whatever leaves its parent
 * comes to one of them. What a command has left when it is over is free, and comes to the front.
 *
 * What has become another user's, as by sudo, cannot be ended from here. Then all wait for it, and what
 * is held is kept for as long as ZooKeeper lets us.
 *
 * Signals are for the front, which passes them on. The others take none from elsewhere: who signals all
 * processes of a service means the command. The keeper can have the first SIGTERM or SIGINT
 * deferred: the front then stores it and sends ZKL_FRONT_NOTICE to the keeper, which delivers it
 * later. A second one goes to the command at once, in place of the first. A SIGTERM to the whole group
 * or service counts as delivered: the guard finds that out with a witness (process/witness.h).
 *
 * Times are of CLOCK_BOOTTIME, which goes on while the machine sleeps. */
#ifndef ZKLUA_MAIN_FRONT_H
#define ZKLUA_MAIN_FRONT_H

#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

enum {
    ZKL_FRONT_LOST = 70,      /* the exit status when what was held was lost meanwhile */
    ZKL_FRONT_WHAT_MAX = 256,
    ZKL_FRONT_STARTING = -1,  /* a command without a process id: it has none yet, or has it no more */
};

#define ZKL_FRONT_NOTICE SIGURG /* ignored by default, so a late one is harmless */

/* What all see. */
struct zkl_front {
    atomic_int command;     /* its process id, 0: there is none */
    atomic_int status;      /* how it has ended, as wait(2) tells it; -1 before */
    atomic_llong end_at_us; /* when to end it, and when to kill it, unless the keeper moves that */
    atomic_llong kill_at_us; /* 0: never */
    atomic_llong told_until_us; /* when it was to be killed that has got SIGTERM; 0: it has not */
    atomic_int refused;     /* the last process of which was said that we may not signal it */
    atomic_int asked;       /* the first signal that was to end all of this, or 0 */
    atomic_bool is_ending;  /* SIGTERM or SIGINT has arrived, first or after a SIGHUP */
    atomic_int ends_by;     /* the signal that the front is to end by, as the command did */
    atomic_bool defers;     /* the next SIGTERM or SIGINT is to be deferred */
    atomic_int deferred;    /* the signal that the keeper has yet to deliver, or 0 */
    atomic_bool is_delivered; /* the command has got SIGTERM from its sender, despite `defers` */
    char what[ZKL_FRONT_WHAT_MAX]; /* "lock /x" */
    char unwritten[4096];          /* the guard's messages while standard error was full */
    pid_t pid;              /* of the front, the keeper and the guard */
    pid_t keeper;
    atomic_int guard;
    atomic_int witness;     /* 0: there is none */
    pid_t group;            /* the caller's */
    sigset_t blocked;       /* and what he had */
    sigset_t ignored;
    bool closed[3];         /* of the standard files */
};

/* Whether the command line names a verb that runs a command: `--` behind one of their names. A
 * script with such arguments has a front as well, and does not notice. */
bool zkl_front_is_needed(int argc, char **argv);

/* Splits the process in two, and returns NULL in the keeper; the front exits with it. On failure,
 * returns what failed, with errno set. */
const char *zkl_front_split(void);

/* What the keeper shares with its front; NULL: it has none. */
struct zkl_front *zkl_front(void);

/* The keeper leaves the caller's process group, and the name that it was called by: `killall zklua`
 * and `pkill -f 'zklua lock'` mean the front, and the others are there to clean up. */
void zkl_front_leave(void);

/* Does what is due by now: SIGTERM, once in an outage, or SIGKILL, to all that the command is. Returns
 * when to look again, in microseconds of CLOCK_BOOTTIME; 0: not before somebody wakes us. */
long long zkl_front_watch(struct zkl_front *front);

/* Sends a signal to all below this process but for the three. Returns after how many microseconds it is
 * worth a second look whether they live; 0: nobody does. */
long long zkl_front_signal(struct zkl_front *front, int signal);

/* The guard is killed when its work is done, so it cannot wait for a full standard error. This
 * queues the messages that it has left. */
void zkl_front_write_for_guard(struct zkl_front *front);

/* The others are to look at the times again. */
void zkl_front_wake(const struct zkl_front *front);

/* Kills all below this process but for the three, and waits for its children; returns when nobody lives. */
void zkl_front_kill_all(struct zkl_front *front);

/* What front and guard wait with: a timer that sends a signal, and the two signals that mean to look
 * again. */
timer_t zkl_front_new_timer(sigset_t *signals);
void zkl_front_arm(timer_t timer, long long at_us);

#endif
