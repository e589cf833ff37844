/* Reads Linux's /proc without malloc, stdio or the locale. On other systems it appears empty. */
#ifndef ZKLUA_PROCESS_PROCFS_H
#define ZKLUA_PROCESS_PROCFS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { ZKL_PROC_PATH_SIZE = 64 };

/* A signal's bit in a set. */
#define ZKL_PROC_SIGNAL(number) (UINT64_C(1) << ((number)-1))

struct zkl_proc_stat {
    pid_t parent, group;
    uint64_t ignored_signals;
    bool is_zombie;
    uint64_t start_time; /* distinguishes processes with the same id */
    uintptr_t arguments, arguments_end;
};

/* Writes "/proc/PID/NAME". A '#' in `name` also stands for the id. */
void zkl_proc_path(char path[ZKL_PROC_PATH_SIZE], pid_t pid, const char *name);

/* Reads the start of that file as a string. Returns its size, 0 if the process has exited or is
 * hidden, or -1 after any other error. */
ssize_t zkl_proc_read(pid_t pid, const char *name, char *text, size_t size);

/* Returns the same as zkl_proc_read. */
ssize_t zkl_proc_stat(pid_t pid, struct zkl_proc_stat *about);

/* Calls `visit` for each numeric name in a directory while it returns true. Returns whether all
 * names were visited. */
bool zkl_proc_each(const char *directory, bool (*visit)(int number, void *user), void *user);

/* Parses digits in base 10 or 16, and moves `at` past them. */
uint64_t zkl_proc_number(const char **at, unsigned base);

/* Skips `count` fields and the spaces after each. */
const char *zkl_proc_skip(const char *at, int count);

#endif
