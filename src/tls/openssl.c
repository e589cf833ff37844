#include "tls/openssl.h"

#include <dlfcn.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "host/portable.h"

struct zkl_openssl openssl;

static const struct {
    const char *name;
    size_t offset;
} symbols[] = {
#define X(name) { #name, offsetof(struct zkl_openssl, name) },
    ZKL_OPENSSL(X)
#undef X
};

bool zkl_openssl_load(char *message, size_t size)
{
    static bool loaded;
    if (loaded) return true;
    void *library = zkl_open_library(ZKL_LIBRARY_OPENSSL);
    if (library == NULL) {
        snprintf(message, size,
                 "TLS needs OpenSSL 3, which is not installed or cannot be loaded (Debian: apt "
                 "install libssl3): %s",
                 zkl_library_error());
        return false;
    }
    if (zkl_openssl_is_shadowed(library)) {
        snprintf(message, size,
                 "cannot use TLS: this program has loaded a different OpenSSL, which conflicts "
                 "with the system's OpenSSL 3; use a build that is linked to the shared OpenSSL 3");
        return false;
    }
    for (size_t i = 0; i < sizeof(symbols) / sizeof(symbols[0]); i++) {
        void *address = dlsym(library, symbols[i].name); /* also in its libcrypto */
        if (address == NULL) {
            snprintf(message, size, "this OpenSSL lacks %s; install OpenSSL 3.0 or later",
                     symbols[i].name);
            return false;
        }
        memcpy((char *)&openssl + symbols[i].offset, &address, sizeof(address));
    }
    /* The host may end while connections still live, and may use OpenSSL itself. */
    if (openssl.OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL) != 1) {
        snprintf(message, size, "cannot initialize OpenSSL: check openssl.cnf");
        return false;
    }
    loaded = true;
    return true;
}
