/* Names the invisible characters that people paste or save into a path, a command or a password. */
#ifndef ZKLUA_HOST_INVISIBLE_H
#define ZKLUA_HOST_INVISIBLE_H

#include "zklua/base.h"

enum { ZKL_INVISIBLE_SIZE = 80 };

/* Returns whether the UTF-8 `text` has one, and describes the first: "ends with a space (U+0020)".
 * The description quotes nothing else of the text. A space counts at either end and beside one of
 * `separators`. With NULL for them the text is free-form: spaces, tabs and line feeds do not count. */
bool zkl_invisible_find(struct zkl_slice text, const char *separators,
                        char found[ZKL_INVISIBLE_SIZE]);

#endif
