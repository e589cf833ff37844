/* The UTF-8 decoder and encoder of all C code. */
#ifndef ZKLUA_BASE_UTF8_H
#define ZKLUA_BASE_UTF8_H

#include "zklua/base.h"

enum { ZKL_UTF8_MALFORMED = -1, ZKL_UTF8_SURROGATE = -2 };

/* Returns the code point at `at`, which has `left` > 0 bytes, or one of the negative values above.
 * *size gets its bytes, at least 1. After an error, these are the bytes that Java replaces with one
 * U+FFFD. */
int32_t zkl_utf8_decode(const uint8_t *at, size_t left, size_t *size);

/* Writes `code`, at most U+10FFFF, in up to 4 bytes. Returns their end. */
char *zkl_utf8_encode(char *to, uint32_t code);

bool zkl_utf8_is_valid(struct zkl_slice bytes);

#endif
