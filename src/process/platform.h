/* Selects the Linux implementations in this folder or the POSIX fallbacks. Include it first. */
#ifndef ZKLUA_PROCESS_PLATFORM_H
#define ZKLUA_PROCESS_PLATFORM_H

#define _GNU_SOURCE /* macOS and BSD declare their extensions by default */

#if defined(__linux__) && !defined(ZKLUA_PORTABLE)
#define USE_LINUX 1
#include <sys/prctl.h>
#include <sys/syscall.h>
#else
#define USE_LINUX 0
#endif

#endif
