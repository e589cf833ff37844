/* Hash algorithms for the digest authentication scheme. SHA-1 is built in (host/sha1.h); the others
 * come from the system's OpenSSL. */
#ifndef ZKLUA_TLS_DIGEST_H
#define ZKLUA_TLS_DIGEST_H

#include "zklua/base.h"

enum { ZKL_DIGEST_SIZE_MAX = 64, ZKL_DIGEST_MESSAGE_SIZE = 512 };

/* Returns the size of a hash by `algorithm`, a name as Java's MessageDigest takes it. Returns 0 and
 * sets `message` if there is no such algorithm. Call it once before zkl_digest. */
size_t zkl_digest_size(const char *algorithm, char message[ZKL_DIGEST_MESSAGE_SIZE]);

/* Writes the hash of `bytes`, and returns its size; 0: out of memory. "" means SHA-1. */
size_t zkl_digest(const char *algorithm, struct zkl_slice bytes, uint8_t hash[ZKL_DIGEST_SIZE_MAX]);

#endif
