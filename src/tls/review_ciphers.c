/* Finds the configured cipher suites that a server never selects. See review.h. */
#include <stdio.h>
#include <string.h>

#include "tls/internal.h"
#include "tls/review.h"

/* The server has no Diffie-Hellman parameters, which the DHE suites need. */
static bool is_usable(const OPENSSL_STACK *supported, const char *name)
{
    for (int i = 0; i < openssl.OPENSSL_sk_num(supported); i++) {
        const SSL_CIPHER *cipher = openssl.OPENSSL_sk_value(supported, i);
        const char *standard = openssl.SSL_CIPHER_standard_name(cipher);
        if (standard != NULL && strcmp(standard, name) == 0)
            return openssl.SSL_CIPHER_get_kx_nid(cipher) != NID_kx_dhe;
    }
    return false;
}

/* Whether it is a Java name of a suite for one of the enabled TLS versions. */
static bool is_expected(const char *name, int min_version)
{
    if (strstr(name, "_WITH_") != NULL) return min_version < 13;
    return strncmp(name, "TLS_", 4) == 0 && strcmp(name, "TLS_EMPTY_RENEGOTIATION_INFO_SCSV") != 0;
}

void zkl_tls_unusable_ciphers(const struct zkl_tls_context *context, char *text, size_t size)
{
    const struct zkl_tls_options *options = zkl_tls_context_options(context);
    text[0] = '\0';
    if (options->ciphers == NULL) return;
    SSL *ssl = openssl.SSL_new(zkl_tls_context_current(context));
    if (ssl == NULL) return;
    OPENSSL_STACK *supported = (OPENSSL_STACK *)openssl.SSL_get1_supported_ciphers(ssl);
    for (const char *at = options->ciphers; *at != '\0'; at += strspn(at, ":, ")) {
        char name[128];
        size_t length = strcspn(at, ":, "), used = strlen(text);
        snprintf(name, sizeof name, "%.*s", (int)length, at);
        at += length;
        if (is_expected(name, options->min_version) && !is_usable(supported, name))
            snprintf(text + used, size - used, "%s%s", used > 0 ? ", " : "", name);
    }
    openssl.OPENSSL_sk_free(supported);
    openssl.SSL_free(ssl);
}
