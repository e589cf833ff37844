/* See revocation.h. X509_V_FLAG_CRL_CHECK_ALL cannot replace this: a chain ends at the first trusted
 * CA, and OpenSSL then skips that CA's revocation, or rejects a good CA. */
#include "tls/revocation.h"

#include <stdio.h>
#include <time.h>

#include "tls/internal.h"

enum { TRUSTED_DEPTH_MAX = 8 }; /* CAs that have cross-signed each other form a cycle */
enum { ENTRY_ABSENT, ENTRY_REVOKED, ENTRY_REMOVED }; /* of X509_CRL_get0_by_cert */

bool zkl_tls_has_lists(X509_STORE_CTX *store)
{
    X509_VERIFY_PARAM *checks = openssl.X509_STORE_CTX_get0_param(store);
    return (openssl.X509_VERIFY_PARAM_get_flags(checks) & X509_V_FLAG_CRL_CHECK) != 0;
}

bool zkl_tls_lacks_list(X509_STORE_CTX *checking)
{
    int error = openssl.X509_STORE_CTX_get_error(checking);
    if (error != X509_V_ERR_DIFFERENT_CRL_SCOPE) return error == X509_V_ERR_UNABLE_TO_GET_CRL;
    ISSUING_DIST_POINT *scope = openssl.X509_CRL_get_ext_d2i(
        openssl.X509_STORE_CTX_get0_current_crl(checking), NID_issuing_distribution_point, NULL,
        NULL);
    bool is_for_cas = scope != NULL && scope->onlyCA > 0;
    openssl.ISSUING_DIST_POINT_free(scope);
    return is_for_cas;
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

/* Lists are looked up by their issuer, so these entries of an indirect list would have no effect. */
static bool has_foreign_entry(X509_CRL *list)
{
    const void *entries = openssl.X509_CRL_get_REVOKED(list);
    for (int i = 0; i < openssl.OPENSSL_sk_num(entries); i++) {
        const X509_REVOKED *entry = openssl.OPENSSL_sk_value(entries, i);
        if (openssl.X509_REVOKED_get_ext_by_NID(entry, NID_certificate_issuer, -1) >= 0)
            return true;
    }
    return false;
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
                      "its CA in the trust store; replace the list, or remove it if it is from an "
                      "earlier key of the CA";
        else if (has_foreign_entry(list))
            problem = "an indirect revocation list (CRL) has entries for another CA, which is not "
                      "supported; replace it with each CA's own list";
        else if (openssl.X509_STORE_add_crl(store, list) != 1)
            problem = "out of memory";
        openssl.X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    }
    openssl.X509_STORE_CTX_free(lookup);
    if (problem != NULL) snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s: %s", name, problem);
    return problem == NULL;
}

static bool has_same_extension(const X509_CRL *one, const X509_CRL *other, int nid)
{
    int first = openssl.X509_CRL_get_ext_by_NID(one, nid, -1);
    int second = openssl.X509_CRL_get_ext_by_NID(other, nid, -1);
    if (first < 0 || second < 0) return first == second;
    return openssl.ASN1_STRING_cmp(
               openssl.X509_EXTENSION_get_data(openssl.X509_CRL_get_ext(one, first)),
               openssl.X509_EXTENSION_get_data(openssl.X509_CRL_get_ext(other, second))) == 0;
}

/* Whether `later` cancels the entry that `list` has for the certificate. It must be a newer list of
 * the same scope and key. A delta list has only changes, so it must remove the entry explicitly. */
static bool cancels(X509_CRL *later, const X509_CRL *list, X509 *certificate, EVP_PKEY *key)
{
    int64_t from = zkl_tls_seconds(openssl.X509_CRL_get0_lastUpdate(later));
    int status = openssl.X509_CRL_get0_by_cert(later, NULL, certificate);
    bool is_delta = openssl.X509_CRL_get_ext_by_NID(later, NID_delta_crl, -1) >= 0;
    return (status == ENTRY_REMOVED || (status == ENTRY_ABSENT && !is_delta)) &&
           from > zkl_tls_seconds(openssl.X509_CRL_get0_lastUpdate(list)) && from <= time(NULL) &&
           has_same_extension(later, list, NID_issuing_distribution_point) &&
           (key != NULL ? openssl.X509_CRL_verify(later, key) == 1
                        : has_same_extension(later, list, NID_authority_key_identifier));
}

/* Whether a list revokes the certificate, even one that has expired. `issuer` is NULL if unknown. */
static bool is_listed(X509_STORE_CTX *checking, X509 *certificate, X509 *issuer)
{
    void *lists = openssl.X509_STORE_CTX_get1_crls(checking,
                                                   openssl.X509_get_issuer_name(certificate));
    EVP_PKEY *key = issuer != NULL ? openssl.X509_get0_pubkey(issuer) : NULL;
    bool is_found = false;
    for (int i = 0; !is_found && i < openssl.OPENSSL_sk_num(lists); i++) {
        X509_CRL *list = openssl.OPENSSL_sk_value(lists, i);
        is_found = openssl.X509_CRL_get0_by_cert(list, NULL, certificate) == ENTRY_REVOKED &&
                   (key == NULL || openssl.X509_CRL_verify(list, key) == 1);
        for (int j = 0; is_found && j < openssl.OPENSSL_sk_num(lists); j++)
            is_found = !cancels(openssl.OPENSSL_sk_value(lists, j), list, certificate, key);
    }
    zkl_tls_lists_free(lists);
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

X509 *zkl_tls_find_revoked(X509_STORE_CTX *checking)
{
    if (!zkl_tls_has_lists(checking)) return NULL;
    const void *chain = openssl.X509_STORE_CTX_get0_chain(checking);
    int last = openssl.OPENSSL_sk_num(chain) - 1; /* from the trust store */
    X509 *revoked = last == 0 ? revoked_in_store(checking, openssl.OPENSSL_sk_value(chain, 0), 1)
                              : NULL;
    for (int i = 0; revoked == NULL && i < last; i++) {
        X509 *presented = openssl.OPENSSL_sk_value(chain, i);
        revoked = is_listed(checking, presented, openssl.OPENSSL_sk_value(chain, i + 1))
                      ? presented
                      : revoked_in_store(checking, presented, 0);
    }
    openssl.ERR_clear_error(); /* of signatures by other keys */
    return revoked;
}
