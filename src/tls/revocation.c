/* See revocation.h. X509_V_FLAG_CRL_CHECK_ALL cannot replace this: a chain ends at the first trusted
 * CA, and OpenSSL then skips that CA's revocation, or rejects a good CA. */
#include "tls/revocation.h"

#include <stdio.h>

#include "tls/internal.h"

enum { TRUSTED_DEPTH_MAX = 8 }; /* CAs that have cross-signed each other form a cycle */

bool zkl_tls_has_lists(X509_STORE_CTX *store)
{
    X509_VERIFY_PARAM *checks = openssl.X509_STORE_CTX_get0_param(store);
    return (openssl.X509_VERIFY_PARAM_get_flags(checks) & X509_V_FLAG_CRL_CHECK) != 0;
}

bool zkl_tls_list_names_key(const X509_CRL *list, const X509 *ca)
{
    AUTHORITY_KEYID *key = openssl.X509_CRL_get_ext_d2i(list, NID_authority_key_identifier, NULL,
                                                        NULL);
    bool is_same = openssl.X509_check_akid(ca, key) == X509_V_OK;
    openssl.AUTHORITY_KEYID_free(key);
    return is_same;
}

/* Whether the store has the CA that the list names, but not with the key that has signed the list. */
static bool has_wrong_signature(X509_STORE_CTX *lookup, X509_CRL *list)
{
    void *cas = openssl.X509_STORE_CTX_get1_certs(lookup, openssl.X509_CRL_get_issuer(list));
    bool has_ca = false, is_signed = false;
    for (int i = 0; !is_signed && i < openssl.OPENSSL_sk_num(cas); i++) {
        X509 *ca = openssl.OPENSSL_sk_value(cas, i);
        has_ca = has_ca || zkl_tls_list_names_key(list, ca);
        is_signed = openssl.X509_CRL_verify(list, openssl.X509_get0_pubkey(ca)) == 1;
    }
    zkl_tls_certificates_free(cas);
    return has_ca && !is_signed;
}

bool zkl_tls_enforce_lists(X509_STORE *store, const struct zkl_tls_file *file, const char *name,
                           char *message)
{
    const char *problem = NULL;
    X509_STORE_CTX *lookup = openssl.X509_STORE_CTX_new();
    if (lookup == NULL || openssl.X509_STORE_CTX_init(lookup, store, NULL, NULL) != 1)
        problem = "out of memory";
    for (int i = 0; problem == NULL && i < openssl.OPENSSL_sk_num(file->revocations); i++) {
        X509_CRL *list = openssl.OPENSSL_sk_value(file->revocations, i);
        if (has_wrong_signature(lookup, list))
            problem = "a revocation list (CRL) is damaged, or signed with another key than that of "
                      "its CA in the trust store; replace the list";
        else if (openssl.X509_STORE_add_crl(store, list) != 1)
            problem = "out of memory";
        openssl.X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    }
    openssl.X509_STORE_CTX_free(lookup);
    if (problem != NULL) snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s: %s", name, problem);
    return problem == NULL;
}

/* Whether a list names `ca`, even one that has expired. `issuer` is NULL if it is unknown. */
static bool is_listed(X509_STORE_CTX *checking, X509 *ca, X509 *issuer)
{
    void *lists = openssl.X509_STORE_CTX_get1_crls(checking, openssl.X509_get_issuer_name(ca));
    bool is_found = false;
    for (X509_CRL *list; (list = openssl.OPENSSL_sk_shift(lists)) != NULL;) {
        X509_REVOKED *entry;
        if (openssl.X509_CRL_get0_by_cert(list, &entry, ca) == 1 &&
            (issuer == NULL ||
             openssl.X509_CRL_verify(list, openssl.X509_get0_pubkey(issuer)) == 1))
            is_found = true;
        openssl.X509_CRL_free(list);
    }
    openssl.OPENSSL_sk_free(lists);
    return is_found;
}

/* Follows the issuers of `certificate` through the trust store, which keeps its reference to the
 * result. A CA can have several certificates there, and a valid one that is not revoked is enough. */
static X509 *revoked_in_store(X509_STORE_CTX *checking, X509 *certificate, int depth)
{
    if (depth > TRUSTED_DEPTH_MAX || zkl_tls_is_root(certificate)) return NULL;
    void *issuers = openssl.X509_STORE_CTX_get1_certs(checking,
                                                      openssl.X509_get_issuer_name(certificate));
    X509 *revoked = NULL;
    bool has_issuer = false, is_good = false;
    for (int i = 0; !is_good && i < openssl.OPENSSL_sk_num(issuers); i++) {
        X509 *issuer = openssl.OPENSSL_sk_value(issuers, i);
        if (openssl.X509_verify(certificate, openssl.X509_get0_pubkey(issuer)) != 1) continue;
        has_issuer = true;
        X509 *found = depth > 0 && is_listed(checking, certificate, issuer)
                          ? certificate
                          : revoked_in_store(checking, issuer, depth + 1);
        is_good = found == NULL && zkl_tls_is_valid_now(issuer);
        if (found != NULL || is_good) revoked = found;
    }
    zkl_tls_certificates_free(issuers);
    return !has_issuer && depth > 0 && is_listed(checking, certificate, NULL) ? certificate
                                                                              : revoked;
}

X509 *zkl_tls_revoked_ca(X509_STORE_CTX *checking)
{
    if (!zkl_tls_has_lists(checking)) return NULL;
    const void *chain = openssl.X509_STORE_CTX_get0_chain(checking);
    X509 *revoked = revoked_in_store(checking, openssl.OPENSSL_sk_value(chain, 0), 0);
    /* These are the CAs that the peer has presented. The last one is from the trust store. */
    for (int i = 1; revoked == NULL && i + 1 < openssl.OPENSSL_sk_num(chain); i++) {
        X509 *ca = openssl.OPENSSL_sk_value(chain, i);
        revoked = is_listed(checking, ca, openssl.OPENSSL_sk_value(chain, i + 1))
                      ? ca
                      : revoked_in_store(checking, ca, 0);
    }
    openssl.ERR_clear_error(); /* of signatures by other keys */
    return revoked;
}
