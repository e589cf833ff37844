#define _GNU_SOURCE /* syscall */

#include "process/descriptors.h"

#include <sys/syscall.h>
#include <unistd.h>

void zkl_close_from(int first)
{
#ifdef SYS_close_range /* musl has no wrapper for it, nor has glibc before 2.34 */
    if (syscall(SYS_close_range, (unsigned)first, ~0U, 0U) == 0) return;
#endif
    long limit = sysconf(_SC_OPEN_MAX); /* Linux before 5.9 */
    for (int i = first; i < limit; i++) close(i);
}
