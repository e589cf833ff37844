/* The file zklua.members: the member lists that a member of an ensemble has learned (ZKL_JOB_LISTS).
 * It lies beside the epoch files, so that it is moved or removed with the data that it describes. */
#ifndef ZKLUA_STORE_LISTS_H
#define ZKLUA_STORE_LISTS_H

#include "base/buffer.h"
#include "store/store.h"

/* (disk) Appends the file to `record`; nothing if there is none. Fails if it is corrupt. */
int zkl_store_read_lists(struct zkl_store *store, struct zkl_buffer *record,
                         struct zkl_store_report *report);
/* (disk) The same without a store, and so without the lock. */
int zkl_store_peek_lists(const struct zkl_store_options *options, struct zkl_buffer *record);
/* (disk) Replaces the file atomically. An empty record removes it. */
int zkl_store_write_lists(struct zkl_store *store, struct zkl_slice record,
                          struct zkl_store_report *report);

#endif
