/* The processes below one: its children, theirs, and so on, whatever group or session they have made
 * their own. Processes whose parent has ended come to the next subreaper above them, which is how
 * none is missed: see run_guard.h and main/supervisor/front.h. */
#ifndef ZKLUA_PROCESS_FAMILY_H
#define ZKLUA_PROCESS_FAMILY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Who has not ended yet. */
struct zkl_family {
    bool heard;    /* somebody got the signal, or perhaps somebody did: we could not look */
    pid_t refused; /* one that we may not signal, since it is another user's; 0: there is none */
    int count;     /* of the processes that got the signal */
    pid_t first;   /* the lowest id among them */
};

/* Whether it can be known who lives below us: /proc is there, and shows our own processes. */
bool zkl_family_is_seen(void);

/* Sends `signal` to each that lives below `root`, except to the `spared` (two of them, 0 for none),
 * whose own children are meant all the same. A helper of `local:` serves others, too, and is let
 * alone. Somebody may just have been born, so who wants to end all goes on until there is none. */
struct zkl_family zkl_family_signal(pid_t root, const pid_t spared[2], int signal);

/* The signals that a process group has already got, as ZKL_PROC_SIGNAL bits. */
struct zkl_signalled {
    pid_t group;
    uint64_t signals;
};

/* As zkl_family_signal below this process, which has one thread. Where the kernel lists children,
 * its cost does not grow with the number of processes on the machine. Unless `before` is NULL, the
 * members of that group are spared too, except for those that ignore its signals. */
struct zkl_family zkl_family_signal_own(const pid_t spared[2], const struct zkl_signalled *before,
                                        int signal);

/* "4711 (sudo)", for people. */
void zkl_family_name(pid_t pid, char *text, size_t size);

#endif
