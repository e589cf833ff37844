/* Password-based encryption (PKCS#5 and PKCS#12), with a limit on its cost.
 *
 * Ciphers that OpenSSL keeps in its legacy provider, such as RC2-40, run in a private library
 * context that lasts for one decryption. The host program and TLS itself never get them. */
#ifndef ZKLUA_TLS_PBE_H
#define ZKLUA_TLS_PBE_H

#include "tls/contents.h"

/* The iterations of key derivation for one file. It has room for a MAC, certificates and a key at
 * Java's limit of 5,000,000 each. */
#ifndef ZKL_TLS_ITERATIONS_MAX
#define ZKL_TLS_ITERATIONS_MAX 20000000
#endif

/* Counts iterations before they run. Fails if they exceed the limit. */
bool zkl_pbe_spend(struct zkl_tls_reading *reading, int64_t iterations);
/* Returns the iterations that an encryption scheme or PBMAC1 asks for, or 0 if it names none. */
int64_t zkl_pbe_iterations(const X509_ALGOR *algorithm);

/* Decrypts and decodes a value of the given type into `*value`, which is NULL if the password is
 * wrong. Returns false, with a message, for any other failure. */
bool zkl_pbe_decrypt(struct zkl_tls_reading *reading, const X509_ALGOR *algorithm,
                     const ASN1_OCTET_STRING *encrypted, const ASN1_ITEM *type, void **value);
/* The same for an EncryptedPrivateKeyInfo. */
bool zkl_pbe_decrypt_key(struct zkl_tls_reading *reading, const X509_SIG *encrypted,
                         EVP_PKEY **key);

#endif
