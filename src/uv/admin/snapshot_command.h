/* The AdminServer commands `snapshot` and `restore`.
 *
 * `snapshot` writes a new snapshot on the data directory's disk, and then sends that file. The length
 * is therefore known before the first byte, and a slow reader holds only an open file. Every failure
 * has an error status, so that no client saves it as a backup. */
#ifndef ZKLUA_UV_SNAPSHOT_COMMAND_H
#define ZKLUA_UV_SNAPSHOT_COMMAND_H

#include "uv/admin/web.h"

#define ZKL_DOWNLOADS_MAX 4

struct zkl_host;

/* Returns false while the snapshot is being written: see zkl_respond_fn. */
bool zkl_command_snapshot(struct zkl_host *host, const struct zkl_question *question,
                          struct zkl_response *response);
/* A response with only the keys `command` and `error`, which need no escaping. NULL: no error. */
void zkl_command_result(struct zkl_response *response, int status, struct zkl_slice command,
                        const char *error);
/* Responds with status 404 and returns true if `name` resembles one of the two. Any other unknown
 * command has status 200, as in Apache ZooKeeper. */
bool zkl_command_reject_misspelled(struct zkl_slice name, struct zkl_response *response);

/* Logs a warning if any client could give itself access to snapshots. */
void zkl_warn_of_open_snapshots(const struct zkl_host *host);

#endif
