#include "process/platform.h"

#include "process/detach.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "process/procfs.h"

#if USE_LINUX

/* Memory is dropped in aligned blocks, and none within a block's size of what must stay. It is a
 * multiple of every page size, and more than the static data of the C library. */
enum { BLOCK = 256 * 1024 };

extern void __sanitizer_set_report_path(const char *path) __attribute__((weak));

void zkl_detach_name(const char *name)
{
    struct zkl_proc_stat self;
    prctl(PR_SET_NAME, name);
    if (zkl_proc_stat(getpid(), &self) <= 0 || self.parent != getppid()) return;
    if (self.arguments == 0 || self.arguments_end <= self.arguments) return;
    strncpy((char *)self.arguments, name, self.arguments_end - self.arguments - 1);
}

bool zkl_is_instrumented(void)
{
    return __sanitizer_set_report_path != NULL || getenv("LD_PRELOAD") != NULL ||
           access("/etc/ld.so.preload", F_OK) == 0;
}

/* Drops the blocks from `start` to `end` that are not near one of the `kept` addresses. */
static void drop(uintptr_t start, uintptr_t end, const uintptr_t *kept, int count)
{
    if (count > 0) {
        uintptr_t before = *kept > BLOCK ? *kept - BLOCK : 0;
        uintptr_t after = *kept < UINTPTR_MAX - BLOCK ? *kept + BLOCK : UINTPTR_MAX;
        if (start < before) drop(start, end < before ? end : before, kept + 1, count - 1);
        if (end > after) drop(start > after ? start : after, end, kept + 1, count - 1);
    } else if (end - start >= BLOCK) {
        start = (start + BLOCK - 1) / BLOCK * BLOCK;
        madvise((void *)start, end / BLOCK * BLOCK - start, MADV_DONTNEED);
    }
}

/* Handles a line of /proc/self/maps. A file's zero-initialized data follows its last mapping. */
static void drop_mapping(const char *line, uintptr_t *file_end)
{
    const char *at = line, *name = zkl_proc_skip(line, 5);
    uintptr_t start = (uintptr_t)zkl_proc_number(&at, 16);
    at++;
    uintptr_t end = (uintptr_t)zkl_proc_number(&at, 16);
    if (*name != '\0' && strcmp(name, "[heap]") != 0 && strncmp(name, "[anon:", 6) != 0) {
        *file_end = end;
    } else if (strncmp(at, " rw-p", 5) == 0) {
        const uintptr_t kept[] = { *file_end, (uintptr_t)line, (uintptr_t)&errno,
                                   (uintptr_t)pthread_self() };
        drop(start, end, kept, sizeof kept / sizeof kept[0]);
    }
}

void zkl_detach_heap(void)
{
    char bytes[4096], line[128] = "";
    size_t length = 0;
    uintptr_t file_end = 0;
    int maps = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    if (maps < 0) return;
    for (ssize_t size; (size = read(maps, bytes, sizeof bytes)) > 0;) {
        for (ssize_t i = 0; i < size; i++) {
            if (bytes[i] == '\n') {
                line[length] = '\0';
                drop_mapping(line, &file_end);
                length = 0;
            } else if (length < sizeof line - 1) {
                line[length++] = bytes[i];
            }
        }
    }
    close(maps);
}

#else

void zkl_detach_name(const char *name)
{
    (void)name;
}

bool zkl_is_instrumented(void)
{
    return true;
}

void zkl_detach_heap(void)
{
}

#endif
