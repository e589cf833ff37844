/* The AdminServer commands `snapshot` and `restore`.
 *
 * As in Apache ZooKeeper, `snapshot` writes a new snapshot into the data directory, and then sends
 * that file. The length is therefore known before the first byte, and a slow reader holds only an
 * open file. Every failure has an error status, so that no client saves it as a backup. */
#ifndef ZKLUA_UV_SNAPSHOT_COMMAND_H
#define ZKLUA_UV_SNAPSHOT_COMMAND_H

#include "uv/admin/web.h"

#define ZKL_DOWNLOADS_MAX 4

struct zkl_host;

/* Returns false while the snapshot is being written: see zkl_respond_fn. */
bool zkl_command_snapshot(struct zkl_host *host, const struct zkl_question *question,
                          struct zkl_response *response);
void zkl_command_restore(struct zkl_response *response);

#endif
