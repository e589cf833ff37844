#include "tls/contents.h"

#include <stdarg.h>
#include <stdio.h>

#include "zklua/tls.h"

bool zkl_tls_fail(struct zkl_tls_reading *reading, const char *format, ...)
{
    int used = snprintf(reading->message, ZKL_TLS_MESSAGE_SIZE, "%s: ", reading->name);
    if (used < 0 || used >= ZKL_TLS_MESSAGE_SIZE) return false;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reading->message + used, (size_t)(ZKL_TLS_MESSAGE_SIZE - used), format, arguments);
    va_end(arguments);
    return false;
}

bool zkl_tls_fail_password(struct zkl_tls_reading *reading, const char *what)
{
    if (reading->passwords[0][0] != '\0') {
        return zkl_tls_fail(reading, "cannot decrypt %s: wrong password", what);
    }
    return zkl_tls_fail(reading, "%s requires a password; set %s", what,
                        reading->wants_keys
                            ? "the keyStore.password in zoo.cfg, or a client's tls.password or "
                              "ZKLUA_TLS_PASSWORD"
                            : "the trustStore.password in zoo.cfg, or a client's tls.ca_password "
                              "or ZKLUA_TLS_CA_PASSWORD");
}

bool zkl_tls_add_certificate(struct zkl_tls_reading *reading, OPENSSL_STACK *list,
                             X509 *certificate)
{
    if (openssl.OPENSSL_sk_push(list, certificate) > 0) return true;
    openssl.X509_free(certificate);
    return zkl_tls_fail(reading, "out of memory");
}

bool zkl_tls_count_key(struct zkl_tls_reading *reading)
{
    return ++reading->file->key_count <= ZKL_TLS_KEYS_MAX ||
           zkl_tls_fail(reading, "too many private keys: the limit is %d", ZKL_TLS_KEYS_MAX);
}

struct zkl_tls_identity *zkl_tls_add_identity(struct zkl_tls_reading *reading, EVP_PKEY *key)
{
    struct zkl_tls_file *file = reading->file;
    ZKL_ASSERT(file->identity_count < ZKL_TLS_KEYS_MAX);
    struct zkl_tls_identity *identity = &file->identities[file->identity_count++];
    *identity = (struct zkl_tls_identity) { key, openssl.OPENSSL_sk_new_null() };
    if (identity->chain != NULL) return identity;
    zkl_tls_fail(reading, "out of memory");
    return NULL;
}

static void free_certificate(void *certificate)
{
    openssl.X509_free(certificate);
}

static void free_revocation(void *revocation)
{
    openssl.X509_CRL_free(revocation);
}

void zkl_tls_certificates_free(OPENSSL_STACK *list)
{
    openssl.OPENSSL_sk_pop_free(list, free_certificate);
}

void zkl_tls_lists_free(OPENSSL_STACK *lists)
{
    openssl.OPENSSL_sk_pop_free(lists, free_revocation);
}

void zkl_tls_file_drop(struct zkl_tls_file *file)
{
    openssl.OPENSSL_sk_free(file->marked);
    zkl_tls_certificates_free(file->certificates);
    zkl_tls_lists_free(file->revocations);
    for (size_t i = 0; i < file->identity_count; i++) {
        openssl.EVP_PKEY_free(file->identities[i].key);
        zkl_tls_certificates_free(file->identities[i].chain);
    }
    *file = (struct zkl_tls_file) { .certificates = NULL };
}
