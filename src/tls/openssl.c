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

enum { REASON_SIZE = 200 };

static void *open_version(enum zkl_library version, char why[REASON_SIZE])
{
    void *library = zkl_open_library(version);
    if (library != NULL && !zkl_openssl_is_shadowed(library)) return library;
    snprintf(why, REASON_SIZE, "%s",
             library == NULL ? zkl_library_error()
                             : "this program has loaded a different OpenSSL, which conflicts with "
                               "the system's; use a build that is linked to the shared OpenSSL");
    if (library != NULL) dlclose(library);
    return NULL;
}

bool zkl_openssl_load(char *message, size_t size)
{
    static bool loaded;
    if (loaded) return true;
    char why3[REASON_SIZE], why4[REASON_SIZE];
    void *library = open_version(ZKL_LIBRARY_OPENSSL3, why3);
    if (library == NULL) library = open_version(ZKL_LIBRARY_OPENSSL4, why4);
    if (library == NULL) {
        snprintf(message, size,
                 "TLS needs OpenSSL 3 or 4, which is not installed or cannot be loaded (Debian: "
                 "apt install libssl3): version 3: %s; version 4: %s",
                 why3, why4);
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
    void *optional = dlsym(library, "X509_VERIFY_PARAM_set1_host_input_validation");
    memcpy((void *)&openssl.set_host_syntax, &optional, sizeof(optional));
    /* The host may end while connections still live, and may use OpenSSL itself. */
    if (openssl.OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL) != 1) {
        snprintf(message, size, "cannot initialize OpenSSL: check openssl.cnf");
        return false;
    }
    loaded = true;
    return true;
}
