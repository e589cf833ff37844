/* Passes the input of a line to its current stage, and starts the next stage when one is complete:
 * the TLS handshake, SASL authentication, and then the channel. */
#ifndef ZKLUA_UV_LINE_INPUT_H
#define ZKLUA_UV_LINE_INPUT_H

#include "uv/peers/line.h"

/* The read callback for zkl_lines_new. */
void zkl_line_on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer);
/* The line is connected, and its TLS handshake is done: authenticates it if need be, then joins. */
void zkl_line_begin(struct zkl_line *line);
/* Logs why the address check in progress has not matched, and closes the line. */
void zkl_line_reject_address(struct zkl_line *line);
/* For secure.h: a step of a line's handshake is done; there are too many. */
void zkl_line_shook_hands(void *line);
void zkl_line_crowded(void *line);

#endif
