/* Opens connections between members: resolves and dials a name, or accepts a connection.
 * members.c says when; line_input.c and line_output.c carry the bytes afterwards.
 *
 * An address that does not answer may be stale or only slow. So the connect to a name's last address
 * stays open, while the name is resolved again every second and "spare" lines connect to its other
 * addresses. The first line to connect gets the dial. A spare's failure is not reported. */
#ifndef ZKLUA_UV_CALLS_H
#define ZKLUA_UV_CALLS_H

#include "uv/peers/line.h"

/* Makes the call that the member wants; it hears how that went. */
void zkl_lines_call(struct zkl_lines *lines, const struct zkl_dial *dial);
/* Somebody has called one of our ports. The socket is the lines' from here on. */
void zkl_lines_take(struct zkl_lines *lines, enum zkl_port port, int accepted);
/* Gives up calls whose time is over. */
void zkl_lines_expire(struct zkl_lines *lines);
/* When there is the next of them, or ZKL_NEVER. */
int64_t zkl_lines_deadline(const struct zkl_lines *lines);

#endif
