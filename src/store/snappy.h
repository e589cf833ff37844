/* The blocks of a snapshot that is written with snapshot.compression.method=snappy.
 *
 * Such a file is a stream of snappy-java: a header, then blocks in Snappy's raw format, each after
 * its length as an int32. Blocks have no checksum; the snapshot's own covers their content. The
 * system's libsnappy does the compression, and is loaded only when it is needed. */
#ifndef ZKLUA_STORE_SNAPPY_H
#define ZKLUA_STORE_SNAPPY_H

#include "zklua/base.h"

#define ZKL_SNAPPY_LIBRARY "libsnappy.so.1"
#define ZKL_SNAPPY_HEADER_SIZE 16
#define ZKL_SNAPPY_BLOCK_MAX (1024 * 1024) /* compressed or not; Apache's hold 32 KiB */

/* The functions of snappy-c.h that are used. All return 0 on success. */
struct zkl_snappy {
    int (*uncompressed_length)(const char *block, size_t size, size_t *length);
    int (*uncompress)(const char *block, size_t size, char *content, size_t *length);
    int (*compress)(const char *content, size_t size, char *block, size_t *length);
};

extern const uint8_t zkl_snappy_header[ZKL_SNAPPY_HEADER_SIZE];

/* Returns false if the library is not installed. It stays loaded until the process exits. */
bool zkl_snappy_load(struct zkl_snappy *snappy);
/* What is wrong with a Snappy snapshot if that fails. */
extern const char zkl_snappy_unavailable[];
bool zkl_snappy_is_header(const uint8_t header[ZKL_SNAPPY_HEADER_SIZE]);
/* Returns the size of a block's content, or 0 if it is invalid or too large. */
size_t zkl_snappy_size(const struct zkl_snappy *snappy, struct zkl_slice block);
/* Decompresses a block whose content has `size` bytes. Returns false if it is invalid. */
bool zkl_snappy_decode(const struct zkl_snappy *snappy, struct zkl_slice block, uint8_t *content,
                       size_t size);
/* Compresses one block into `room` bytes. Returns its size, or 0 if it might not fit. */
size_t zkl_snappy_encode(const struct zkl_snappy *snappy, struct zkl_slice content, uint8_t *block,
                         size_t room);

#endif
