/* See java_trust.h. */
#include "tls/java_trust.h"

enum { EC_BITS_MIN = 224, OTHER_BITS_MIN = 1024 }; /* jdk.certpath.disabledAlgorithms */

bool zkl_java_trusts(const struct zkl_tls_file *store, int index)
{
    const X509 *certificate = openssl.OPENSSL_sk_value(store->certificates, index);
    if (store->marked != NULL) {
        for (int i = 0; i < openssl.OPENSSL_sk_num(store->marked); i++) {
            if (openssl.X509_cmp(openssl.OPENSSL_sk_value(store->marked, i), certificate) == 0)
                return true;
        }
        return false;
    }
    /* Apache ZooKeeper stores the certificates of a PEM file by subject, so the last one remains. */
    for (int i = index + 1; store->is_pem && i < openssl.OPENSSL_sk_num(store->certificates); i++) {
        const X509 *later = openssl.OPENSSL_sk_value(store->certificates, i);
        if (openssl.X509_NAME_cmp(openssl.X509_get_subject_name(later),
                                  openssl.X509_get_subject_name(certificate)) == 0)
            return false;
    }
    return true;
}

bool zkl_java_is_ca(X509 *certificate)
{
    return (openssl.X509_get_extension_flags(certificate) & (EXFLAG_V1 | EXFLAG_CA)) != 0 &&
           (openssl.X509_get_key_usage(certificate) & KU_KEY_CERT_SIGN) != 0;
}

bool zkl_java_rejects_key(const X509 *certificate)
{
    const EVP_PKEY *key = openssl.X509_get0_pubkey(certificate);
    if (key == NULL) return false;
    int bits = openssl.EVP_PKEY_get_bits(key);
    if (openssl.EVP_PKEY_is_a(key, "EC")) return bits < EC_BITS_MIN;
    return (openssl.EVP_PKEY_is_a(key, "RSA") || openssl.EVP_PKEY_is_a(key, "DSA")) &&
           bits < OTHER_BITS_MIN;
}

bool zkl_java_allows_purpose(X509 *certificate, int purpose)
{
    uint32_t usage = purpose == X509_PURPOSE_SSL_CLIENT ? XKU_SSL_CLIENT : XKU_SSL_SERVER;
    return (openssl.X509_get_extended_key_usage(certificate) & (usage | XKU_ANYEKU)) != 0;
}
