#include "process/platform.h"

#include "process/shared_memory.h"

#include <sys/mman.h>

void *zkl_map_shared(size_t size)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANON, -1, 0);
    return memory == MAP_FAILED ? NULL : memory;
}
