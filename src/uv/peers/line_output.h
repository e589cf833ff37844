/* Writes the output of a line to its socket, through TLS if the line has it. The output comes from
 * the SASL authentication while that is in progress, and afterwards from the channel. */
#ifndef ZKLUA_UV_LINE_OUTPUT_H
#define ZKLUA_UV_LINE_OUTPUT_H

#include "uv/peers/line.h"

/* Writes as much as the socket accepts. A failure closes the line. */
void zkl_line_write(struct zkl_line *line);
/* The same from inside the server's work: leaves the rest, and any failure, to the next zkl_line_write. */
void zkl_line_write_now(struct zkl_line *line);
/* Writes the line's output. With `login`, then continues as far as the input allows. */
void zkl_line_advance(struct zkl_line *line);
/* Reads or not, and writes, as the channel wants it now. */
void zkl_line_carry_out(struct zkl_line *line);

#endif
