/* Lets a forked process that never calls exec drop the name and the memory of its parent. Except on
 * Linux, it keeps both.
 *
 * The guard of zk.run works in this way, so that the Lua module needs no helper program. Its copy of
 * the heap is gone, so code that runs in it must not use malloc, stdio or the locale.
 * tests/c/lua/module_spec.lua lists the functions that it may call. */
#ifndef ZKLUA_PROCESS_DETACH_H
#define ZKLUA_PROCESS_DETACH_H

#include <stdbool.h>

/* Replaces the process name and the command line, which pkill and killall match. */
void zkl_detach_name(const char *name);

/* Whether a sanitizer or a preloaded library may wrap system calls, with state of its own. */
bool zkl_is_instrumented(void);

/* Zeroes the large anonymous mappings, except for static data, thread-local data and the stack. Each
 * page would otherwise become a private copy when the parent writes to it.
 *
 * Afterwards, call only system call wrappers, mem* and str*. The process must not be instrumented,
 * and its symbols must be bound: the module and the executable are linked with -z now. */
void zkl_detach_heap(void);

#endif
