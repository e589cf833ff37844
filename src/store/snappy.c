#include "store/snappy.h"

#include <dlfcn.h>
#include <string.h>

/* A magic number, the format's version, and the oldest version that can read it. */
const uint8_t zkl_snappy_header[ZKL_SNAPPY_HEADER_SIZE] = {
    0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1,
};

const char zkl_snappy_unavailable[] = "needs " ZKL_SNAPPY_LIBRARY ", which is not installed or "
                                      "cannot be loaded (Debian: libsnappy1v5)";

bool zkl_snappy_load(struct zkl_snappy *snappy)
{
    void *library = dlopen(ZKL_SNAPPY_LIBRARY, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) return false;
    void *length = dlsym(library, "snappy_uncompressed_length");
    void *uncompress = dlsym(library, "snappy_uncompress");
    void *compress = dlsym(library, "snappy_compress");
    /* ISO C has no cast from an object pointer to a function pointer. */
    memcpy(&snappy->uncompressed_length, &length, sizeof length);
    memcpy(&snappy->uncompress, &uncompress, sizeof uncompress);
    memcpy(&snappy->compress, &compress, sizeof compress);
    return length != NULL && uncompress != NULL && compress != NULL;
}

bool zkl_snappy_is_header(const uint8_t header[ZKL_SNAPPY_HEADER_SIZE])
{
    return memcmp(header, zkl_snappy_header, 8) == 0; /* in any version */
}

size_t zkl_snappy_size(const struct zkl_snappy *snappy, struct zkl_slice block)
{
    size_t size = 0;
    if (snappy->uncompressed_length((const char *)block.base, block.size, &size) != 0) return 0;
    return size <= ZKL_SNAPPY_BLOCK_MAX ? size : 0;
}

bool zkl_snappy_decode(const struct zkl_snappy *snappy, struct zkl_slice block, uint8_t *content,
                       size_t size)
{
    return snappy->uncompress((const char *)block.base, block.size, (char *)content, &size) == 0;
}

size_t zkl_snappy_encode(const struct zkl_snappy *snappy, struct zkl_slice content, uint8_t *block,
                         size_t room)
{
    int status = snappy->compress((const char *)content.base, content.size, (char *)block, &room);
    return status == 0 ? room : 0;
}
