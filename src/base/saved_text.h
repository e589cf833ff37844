/* Text files that people save with an editor: zoo.cfg, myid, JAAS, password files, PEM, scripts.
 * Every reader of such a file, in C and in Lua, starts here. Never use it for node data. */
#ifndef ZKLUA_BASE_SAVED_TEXT_H
#define ZKLUA_BASE_SAVED_TEXT_H

#include "zklua/base.h"

/* Removes a UTF-8 byte-order mark from `text`, a file or its beginning, and returns NULL. Returns a
 * message with the remedy if it has the mark of UTF-16 or UTF-32, or a NUL in its first two bytes.
 * A later NUL is left to the reader: precompiled Lua has some. */
const char *zkl_saved_text_begin(struct zkl_slice *text);

/* Removes the first line from `text`, and returns it without its end: LF, CRLF or CR, as in Java. */
struct zkl_slice zkl_saved_text_line(struct zkl_slice *text);

/* Returns `line` without trailing spaces, tabs and line ends. It is empty for a blank line. */
struct zkl_slice zkl_saved_text_trim(struct zkl_slice line);

#endif
