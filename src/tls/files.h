/* Reads a PEM, PKCS#12 or JKS file. The format is detected from the content, not from the name. */
#ifndef ZKLUA_TLS_FILES_H
#define ZKLUA_TLS_FILES_H

#include "tls/contents.h"
#include "zklua/base.h"

enum zkl_tls_use {
    ZKL_TLS_TRUST_STORE,
    ZKL_TLS_KEY_STORE,
    ZKL_TLS_LISTS /* only the revocation lists, of a file in a CA directory */
};

/* False: `message`, of ZKL_TLS_MESSAGE_SIZE bytes, says why, and there is nothing to drop. */
bool zkl_tls_file_read(struct zkl_tls_file *file, enum zkl_tls_use use, const char *name,
                       const char *password, char *message);
/* The same for the bytes of the file `name`. */
bool zkl_tls_file_parse(struct zkl_tls_file *file, enum zkl_tls_use use, struct zkl_slice bytes,
                        const char *name, const char *password, char *message);

#endif
