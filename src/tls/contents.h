/* The certificates, keys and revocation lists that were read from one file, in any format. */
#ifndef ZKLUA_TLS_CONTENTS_H
#define ZKLUA_TLS_CONTENTS_H

#include "tls/openssl.h"

/* Limits of one JKS or PKCS#12 store. */
enum { ZKL_TLS_CERTIFICATES_MAX = 10000, ZKL_TLS_KEYS_MAX = 64, ZKL_TLS_CHAIN_MAX = 32 };

#define ZKL_TLS_TOO_MANY_CERTIFICATES "too many certificates: the limit is %d"
#define ZKL_TLS_CHAIN_IS_TOO_LONG "a certificate chain is too long: the limit is %d"
#define ZKL_TLS_CERTIFICATE_IS_INVALID "contains an invalid certificate"
#define ZKL_TLS_KEY_IS_INVALID "contains a private key that is damaged or of an unsupported type"

struct zkl_tls_identity {
    EVP_PKEY *key;
    OPENSSL_STACK *chain; /* X509: the key's certificate, then its issuers. May be empty. */
};

struct zkl_tls_file {
    OPENSSL_STACK *certificates; /* X509: those that are trusted if this is a trust store */
    OPENSSL_STACK *revocations;  /* X509_CRL; only PEM has them */
    /* Of a PKCS#12 trust store: those of `certificates` that keytool marked as trusted; else NULL. */
    OPENSSL_STACK *marked;
    bool is_pem;
    struct zkl_tls_identity identities[ZKL_TLS_KEYS_MAX];
    size_t identity_count;
    size_t key_count; /* includes the keys that were not decrypted */
};

/* The state of the parser of one file. */
struct zkl_tls_reading {
    struct zkl_tls_file *file;
    const char *name;
    bool wants_keys; /* false for a trust store, whose keys are only counted */
    /* The forms of the password to try. For no password: "", and NULL, which differs in PKCS#12. */
    const char *passwords[2];
    size_t password_count;
    int64_t iterations; /* of key derivation, so far */
    bool used_legacy;   /* a part needed OpenSSL's legacy provider */
    char *message;      /* ZKL_TLS_MESSAGE_SIZE bytes */
};

/* Writes the file's name and the reason into the message. Always returns false. */
__attribute__((format(printf, 2, 3))) bool zkl_tls_fail(struct zkl_tls_reading *reading,
                                                        const char *format, ...);
/* Fails because the password of `what` is wrong or missing. */
bool zkl_tls_fail_password(struct zkl_tls_reading *reading, const char *what);

/* Appends the certificate to `list`, which takes over the reference, also on failure. */
bool zkl_tls_add_certificate(struct zkl_tls_reading *reading, OPENSSL_STACK *list,
                             X509 *certificate);
/* Counts a private key. Fails if there are too many. */
bool zkl_tls_count_key(struct zkl_tls_reading *reading);
/* Adds an identity with an empty chain for a counted key, which it takes over. NULL on failure. */
struct zkl_tls_identity *zkl_tls_add_identity(struct zkl_tls_reading *reading, EVP_PKEY *key);

void zkl_tls_certificates_free(OPENSSL_STACK *list);
void zkl_tls_lists_free(OPENSSL_STACK *lists);
void zkl_tls_file_drop(struct zkl_tls_file *file);

#endif
