/* Memory that stays shared with forked processes. */
#ifndef ZKLUA_PROCESS_SHARED_MEMORY_H
#define ZKLUA_PROCESS_SHARED_MEMORY_H

#include <stddef.h>

/* Returns zeroed memory for munmap to free, or NULL and sets errno. */
void *zkl_map_shared(size_t size);

#endif
