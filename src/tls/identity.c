#include "tls/identity.h"

#include <stdio.h>

#include "tls/files.h"
#include "tls/internal.h"

static X509 *certificate_of(const struct zkl_tls_identity *identity)
{
    return openssl.OPENSSL_sk_value(identity->chain, 0);
}

/* As in Java, the right key usage counts most, and then being valid now. */
static int rank(const struct zkl_tls_identity *identity, bool is_server)
{
    X509 *certificate = certificate_of(identity);
    if (certificate == NULL) return 0;
    int purpose = is_server ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT;
    bool fits = openssl.X509_check_purpose(certificate, purpose, 0) == 1;
    bool is_valid = openssl.X509_cmp_current_time(openssl.X509_get0_notBefore(certificate)) < 0 &&
                    openssl.X509_cmp_current_time(openssl.X509_get0_notAfter(certificate)) > 0;
    return 1 + (fits ? 2 : 0) + (is_valid ? 1 : 0);
}

/* Returns the first of the best identities, or NULL if the file has no key. */
static const struct zkl_tls_identity *choose(const struct zkl_tls_file *file, bool is_server)
{
    const struct zkl_tls_identity *best = NULL;
    for (size_t i = 0; i < file->identity_count; i++) {
        const struct zkl_tls_identity *next = &file->identities[i];
        if (best == NULL || rank(next, is_server) > rank(best, is_server)) best = next;
    }
    return best;
}

/* A server also offers equally good keys of other types for the same subject, such as RSA beside
 * EC. OpenSSL keeps one key of each type, and selects among them in each handshake. */
static void use_alternatives(SSL_CTX *context, const struct zkl_tls_file *file,
                             const struct zkl_tls_identity *chosen)
{
    for (size_t i = 0; i < file->identity_count; i++) {
        const struct zkl_tls_identity *other = &file->identities[i];
        if (other == chosen || rank(other, true) != rank(chosen, true) ||
            openssl.X509_NAME_cmp(openssl.X509_get_subject_name(certificate_of(other)),
                                  openssl.X509_get_subject_name(certificate_of(chosen))) != 0)
            continue;
        OPENSSL_STACK *issuers = openssl.OPENSSL_sk_dup(other->chain);
        X509 *own = issuers != NULL ? openssl.OPENSSL_sk_shift(issuers) : NULL;
        if (own != NULL)
            openssl.SSL_CTX_use_cert_and_key(context, own, other->key, (STACK_OF(X509) *)issuers,
                                             0);
        openssl.OPENSSL_sk_free(issuers);
    }
    openssl.SSL_CTX_ctrl(context, SSL_CTRL_SELECT_CURRENT_CERT, 0, certificate_of(chosen));
}

static void explain_rejection(const char *file, X509 *certificate, char *message)
{
    unsigned long error = openssl.ERR_peek_last_error();
    int reason = ERR_GET_REASON(error);
    int used = snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s: OpenSSL rejected this certificate (%s)",
                        file, openssl.ERR_reason_error_string(error));
    if (used >= ZKL_TLS_MESSAGE_SIZE ||
        (reason != SSL_R_EE_KEY_TOO_SMALL && reason != SSL_R_CA_MD_TOO_WEAK))
        return;
    char why[ZKL_TLS_MESSAGE_SIZE];
    zkl_tls_explain_flaw(certificate,
                         reason == SSL_R_EE_KEY_TOO_SMALL ? X509_V_ERR_EE_KEY_TOO_SMALL
                                                          : X509_V_ERR_CA_MD_TOO_WEAK,
                         0, false, why);
    snprintf(message + used, (size_t)(ZKL_TLS_MESSAGE_SIZE - used), ": the %.300s; reissue it",
             why);
}

static bool use_pair(SSL_CTX *context, const OPENSSL_STACK *chain, EVP_PKEY *key,
                     const struct zkl_tls_options *options, char *message)
{
    const char *key_file = options->key != NULL ? options->key : options->cert;
    int count = openssl.OPENSSL_sk_num(chain);
    if (count == 0) {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s: no certificate found in this file",
                 options->cert);
    } else if (key == NULL) {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s: no private key found in this file", key_file);
    } else if (openssl.SSL_CTX_use_certificate(context, openssl.OPENSSL_sk_value(chain, 0)) != 1) {
        explain_rejection(options->cert, openssl.OPENSSL_sk_value(chain, 0), message);
    } else if (openssl.SSL_CTX_use_PrivateKey(context, key) != 1 ||
               openssl.SSL_CTX_check_private_key(context) != 1) {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE,
                 "the private key in %s does not match the certificate in %s", key_file,
                 options->cert);
    } else {
        for (int i = 1; i < count; i++) {
            openssl.SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1,
                                 openssl.OPENSSL_sk_value(chain, i));
        }
        return true;
    }
    return false;
}

bool zkl_tls_use_identity(SSL_CTX *context, const struct zkl_tls_options *options, char *message)
{
    struct zkl_tls_file file, key_file = { .certificates = NULL };
    if (!zkl_tls_file_read(&file, ZKL_TLS_KEY_STORE, options->cert, options->password, message))
        return false;
    bool ok = options->key == NULL || zkl_tls_file_read(&key_file, ZKL_TLS_KEY_STORE, options->key,
                                                        options->password, message);
    if (ok) {
        const struct zkl_tls_identity *own = choose(&file, options->is_server);
        const struct zkl_tls_identity *keyed = options->key != NULL
                                                   ? choose(&key_file, options->is_server)
                                                   : own;
        bool has_chain = own != NULL && certificate_of(own) != NULL;
        ok = use_pair(context, has_chain ? own->chain : file.certificates,
                      keyed != NULL ? keyed->key : NULL, options, message);
        if (ok && has_chain && options->is_server && options->key == NULL)
            use_alternatives(context, &file, own);
    }
    zkl_tls_file_drop(&file);
    zkl_tls_file_drop(&key_file);
    return ok;
}
