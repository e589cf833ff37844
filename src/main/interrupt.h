/* Ending a program from outside: the first SIGINT, SIGTERM or SIGHUP asks, the second ends.
 *
 * Asking takes two roads at once. A byte in a pipe wakes the event loop, where the runner
 * cancels the main task. And whenever, from the signal on, the loop does not turn for a moment,
 * some coroutine computes or does not care that its waits end at once: a debug hook then raises
 * "interrupted" in it, though never inside of the library. Signals are the process's, and so
 * is this. */
#ifndef ZKLUA_MAIN_INTERRUPT_H
#define ZKLUA_MAIN_INTERRUPT_H

#include <lua.h>
#include <stdbool.h>

/* Catches the signals. Returns 0, or -1 with errno set. */
int zkl_interrupt_install(void);

/* Replaces coroutine.resume of `L` with a function that does the same and keeps note of the
 * coroutine that runs: the hook has to be set on that one. (The runner makes coroutine.wrap of it.)
 * Chunks whose names begin with `spared` are not interrupted; the string has to stay. */
void zkl_interrupt_track(lua_State *L, const char *spared);

/* A number that changes whenever a task has waited or ended. */
unsigned zkl_interrupt_resumes(void);

/* What a handler does for another signal that is to ask as these do. */
void zkl_interrupt_ask(int signal);

/* The file descriptor that becomes readable with the first signal. */
int zkl_interrupt_wake_fd(void);

/* Defers the next SIGTERM: it makes the returned descriptor readable, and does not count as the
 * first signal. It interrupts no system call, and Lua code only after the largest `limit_ms`.
 * Returns -1 with errno set on failure; EBUSY means that the program has its own handler. */
int zkl_interrupt_defer(long long limit_ms);

/* The milliseconds since the deferred SIGTERM, which must have arrived. */
long long zkl_interrupt_deferred_for(void);

/* Stops deferring. A SIGTERM that was deferred takes effect now. */
void zkl_interrupt_resume(void);

/* The first signal, or 0. */
int zkl_interrupt_signal(void);

/* For a console, where SIGINT ends a line: one that came is dealt with, the next is the first again,
 * and however many come, none ends the program. False when another signal asks for its end. */
bool zkl_interrupt_settle(void);

/* Begins to interrupt without a signal: at a program's end, tasks that ignore it. They may block
 * the loop for `limit_ms`; 0 means as long as after a signal. Any other limit also applies to a few
 * slow calls, which execute too few instructions to be noticed otherwise. */
void zkl_interrupt_begin(long long limit_ms);

/* Pops a function. It is called in a coroutine before that is interrupted, and returns true to let it
 * continue. It must not wait. */
void zkl_interrupt_spare(lua_State *L);

/* The loop turns: nothing needs to be interrupted for the next moment. */
void zkl_interrupt_turned(void);

/* Ends the process by `signal`, so that whoever waits for it sees how it ended. */
void zkl_interrupt_die(int signal);

#endif
