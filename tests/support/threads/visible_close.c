/* Lets ThreadSanitizer see libuv close a descriptor. The tsan build links with --wrap=syscall.
 *
 * libuv calls syscall(SYS_close), which is not intercepted. When another thread then gets the same
 * number from opendir or openat, which do not reset the descriptor's history, ThreadSanitizer would
 * report a race between the old file and the new one. */
#define _DEFAULT_SOURCE

#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { ARGUMENTS_MAX = 6 }; /* like syscall itself, this always passes all of them */

long real_syscall(long number, ...) __asm__("__real_syscall");
long wrapped_syscall(long number, ...) __asm__("__wrap_syscall");

long wrapped_syscall(long number, ...)
{
    long a[ARGUMENTS_MAX];
    va_list arguments;
    va_start(arguments, number);
    for (int i = 0; i < ARGUMENTS_MAX; i++) a[i] = va_arg(arguments, long);
    va_end(arguments);
    if (number == SYS_close) return close((int)a[0]);
    return real_syscall(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
