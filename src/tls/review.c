/* Compares the treatment of each certificate in a key store and a trust store. See review.h. */
#include "tls/review.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "tls/files.h"
#include "tls/internal.h"
#include "tls/java_trust.h"

enum { PATH_SIZE = 4096 };

struct review {
    const struct zkl_tls_options *options;
    SSL_CTX *context;
    int purposes[2]; /* for which the certificates of peers are verified */
    size_t purpose_count;
    struct zkl_tls_file keys, trusted;
    zkl_tls_finding_fn *report;
    void *user;
    int count;
    bool omits_certain; /* of the findings beyond the limit */
};

__attribute__((format(printf, 4, 5))) static void add(struct review *review, bool is_possible,
                                                      const char *advice, const char *format, ...)
{
    char what[PATH_SIZE + 2 * ZKL_TLS_MESSAGE_SIZE];
    if (++review->count > ZKL_TLS_FINDINGS_MAX) {
        review->omits_certain = review->omits_certain || !is_possible;
        return;
    }
    va_list values;
    va_start(values, format);
    vsnprintf(what, sizeof what, format, values);
    va_end(values);
    review->report(review->user, &(struct zkl_tls_finding) { is_possible, what, advice });
}

static X509 *at(const OPENSSL_STACK *list, int index)
{
    return openssl.OPENSSL_sk_value(list, index);
}

static bool contains(const OPENSSL_STACK *list, const X509 *certificate)
{
    for (int i = 0; i < openssl.OPENSSL_sk_num(list); i++) {
        if (openssl.X509_cmp(at(list, i), certificate) == 0) return true;
    }
    return false;
}

static bool has_same_subject(const X509 *one, const X509 *other)
{
    return openssl.X509_NAME_cmp(openssl.X509_get_subject_name(one),
                                 openssl.X509_get_subject_name(other)) == 0;
}

static bool is_same_identity(const X509 *one, const X509 *other)
{
    return has_same_subject(one, other) &&
           openssl.EVP_PKEY_eq(openssl.X509_get0_pubkey(one), openssl.X509_get0_pubkey(other)) == 1;
}

/* Returns the X509_V_* with which the server's OpenSSL would verify `certificate` under `anchor`. */
static int verify(const struct review *review, X509 *certificate, X509 *anchor, unsigned long flags)
{
    X509_STORE *store = openssl.X509_STORE_new();
    X509_STORE_CTX *checking = openssl.X509_STORE_CTX_new();
    STACK_OF(X509) *others = certificate == anchor ? NULL : (void *)review->trusted.certificates;
    int error = X509_V_ERR_OUT_OF_MEM;
    if (store != NULL && checking != NULL && openssl.X509_STORE_add_cert(store, anchor) == 1 &&
        openssl.X509_STORE_set_flags(store, flags | X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
        openssl.X509_STORE_CTX_init(checking, store, certificate, others) == 1) {
        openssl.X509_VERIFY_PARAM_set_auth_level(
            openssl.X509_STORE_CTX_get0_param(checking),
            openssl.SSL_CTX_get_security_level(review->context));
        bool is_right = openssl.X509_verify_cert(checking) == 1;
        error = is_right ? X509_V_OK : openssl.X509_STORE_CTX_get_error(checking);
    }
    openssl.X509_STORE_CTX_free(checking);
    openssl.X509_STORE_free(store);
    return error;
}

/* ---- The trust store. */

/* Whether OpenSSL rejects the trusted certificate as a CA, or as a peer's own certificate. */
static bool is_rejected(const struct review *review, X509 *certificate, bool is_ca, char *why)
{
    int error = verify(review, certificate, certificate, 0), purpose = review->purposes[0];
    if (error == X509_V_OK && is_ca && openssl.X509_check_ca(certificate) == 0)
        error = X509_V_ERR_INVALID_CA;
    for (size_t i = 0; error == X509_V_OK && i < review->purpose_count; i++) {
        purpose = review->purposes[i];
        if (openssl.X509_check_purpose(certificate, purpose, is_ca) <= 0)
            error = X509_V_ERR_INVALID_PURPOSE;
    }
    if (error != X509_V_OK) zkl_tls_explain_flaw(certificate, error, purpose, is_ca, why);
    return error != X509_V_OK;
}

/* OpenSSL prefers the valid one of two certificates with the same subject and key. */
static bool is_superseded(const struct review *review, const X509 *certificate)
{
    const OPENSSL_STACK *all = review->trusted.certificates;
    if (zkl_tls_is_valid_now(certificate)) return false;
    for (int i = 0; i < openssl.OPENSSL_sk_num(all); i++) {
        if (is_same_identity(at(all, i), certificate) && zkl_tls_is_valid_now(at(all, i)))
            return true;
    }
    return false;
}

static bool has_issued_one_of(X509 *issuer, const OPENSSL_STACK *list)
{
    for (int i = 0; i < openssl.OPENSSL_sk_num(list); i++) {
        if (openssl.X509_check_issued(issuer, at(list, i)) == X509_V_OK) return true;
    }
    return false;
}

static bool is_known_issuer(const struct review *review, X509 *certificate)
{
    for (size_t i = 0; i < review->keys.identity_count; i++) {
        if (has_issued_one_of(certificate, review->keys.identities[i].chain)) return true;
    }
    return has_issued_one_of(certificate, review->keys.certificates) ||
           has_issued_one_of(certificate, review->trusted.certificates);
}

static void review_trusted(struct review *review, X509 *certificate)
{
    static const char replace[] = "replace this certificate, or remove it if no peer depends on it";
    char why[ZKL_TLS_MESSAGE_SIZE];
    const char *file = review->options->ca;
    bool is_ca = zkl_java_is_ca(certificate);
    if (is_superseded(review, certificate)) return;
    /* Such a certificate does not show whether it is a CA's or a peer's. */
    bool is_ambiguous = (openssl.X509_get_extension_flags(certificate) & (EXFLAG_V1 | EXFLAG_SS)) ==
                            EXFLAG_V1 &&
                        !is_known_issuer(review, certificate);
    if ((!is_ca || is_ambiguous) && is_rejected(review, certificate, false, why)) {
        add(review, false, replace,
            "%s: %s. Apache ZooKeeper accepts a peer with this trusted certificate; zklua rejects "
            "it",
            file, why);
    } else if (is_ca && !zkl_java_rejects_key(certificate) &&
               is_rejected(review, certificate, true, why)) {
        add(review, is_ambiguous,
            is_ambiguous ? "if it is a CA, reissue it with basicConstraints=CA:true" : replace,
            "%s: %s. Apache ZooKeeper accepts the certificates that it issued; zklua rejects them",
            file, why);
    } else if (!is_ca && openssl.X509_check_ca(certificate) != 0) {
        char name[ZKL_TLS_NAMES_SIZE];
        zkl_tls_write_name(openssl.X509_get_subject_name(certificate), name);
        add(review, false, "reissue it with basicConstraints, or remove it",
            "%s: %s has no basicConstraints. zklua accepts the certificates that it issued; Apache "
            "ZooKeeper on Java 17 rejects them",
            file, name);
    }
}

/* Whether trusting the certificate adds no identity to those that Apache ZooKeeper trusts. */
static bool is_covered(const struct review *review, X509 *certificate, const OPENSSL_STACK *anchors)
{
    for (int i = 0; i < openssl.OPENSSL_sk_num(anchors); i++) {
        if (is_same_identity(at(anchors, i), certificate) ||
            verify(review, certificate, at(anchors, i), X509_V_FLAG_NO_CHECK_TIME) == X509_V_OK)
            return true;
    }
    return false;
}

static void review_untrusted(struct review *review, X509 *certificate, const OPENSSL_STACK *anchors)
{
    char name[ZKL_TLS_NAMES_SIZE], why[ZKL_TLS_MESSAGE_SIZE];
    bool is_ca = openssl.X509_check_ca(certificate) != 0;
    if (is_rejected(review, certificate, is_ca, why) || is_covered(review, certificate, anchors))
        return;
    zkl_tls_write_name(openssl.X509_get_subject_name(certificate), name);
    add(review, false, "remove it from the file, unless it is meant to be trusted",
        "%s: zklua trusts %s; Apache ZooKeeper does not, because %s", review->options->ca, name,
        review->trusted.is_pem ? "a later certificate in the file has the same subject"
                               : "keytool has not marked it as trusted");
}

static void review_trust_store(struct review *review)
{
    const OPENSSL_STACK *all = review->trusted.certificates;
    OPENSSL_STACK *anchors = openssl.OPENSSL_sk_new_null(); /* borrows those that Java trusts */
    for (int i = 0; anchors != NULL && i < openssl.OPENSSL_sk_num(all); i++) {
        if (!zkl_java_trusts(&review->trusted, i) || contains(anchors, at(all, i))) continue;
        openssl.OPENSSL_sk_push(anchors, at(all, i));
        review_trusted(review, at(all, i));
    }
    for (int i = 0; i < openssl.OPENSSL_sk_num(all); i++) {
        if (!contains(anchors, at(all, i))) review_untrusted(review, at(all, i), anchors);
    }
    openssl.OPENSSL_sk_free(anchors);
    if (openssl.OPENSSL_sk_num(review->trusted.revocations) > 0) {
        add(review, false, "keep the lists current, or remove them from the file",
            "%s has revocation lists (CRLs), which Apache ZooKeeper ignores. zklua rejects revoked "
            "certificates, and all certificates of a CA whose list has expired",
            review->options->ca);
    }
}

/* ---- The key store. */

/* A PEM file has one key, whose chain is the whole file. */
static const OPENSSL_STACK *chain_of(const struct review *review, size_t identity)
{
    const OPENSSL_STACK *chain = review->keys.identities[identity].chain;
    return openssl.OPENSSL_sk_num(chain) > 0 || !review->keys.is_pem ? chain
                                                                     : review->keys.certificates;
}

/* OpenSSL leaves out an issuer that is below its security level. Peers have the root themselves. */
static void review_presented_chain(struct review *review, const OPENSSL_STACK *chain)
{
    char why[ZKL_TLS_MESSAGE_SIZE];
    OPENSSL_STACK *presented = NULL;
    openssl.SSL_CTX_ctrl(review->context, SSL_CTRL_GET_CHAIN_CERTS, 0, (void *)&presented);
    for (int i = 1; i < openssl.OPENSSL_sk_num(chain); i++) {
        X509 *issuer = at(chain, i);
        if (contains(presented, issuer) || zkl_tls_is_root(issuer)) continue;
        int error = verify(review, issuer, issuer, X509_V_FLAG_NO_CHECK_TIME);
        zkl_tls_explain_flaw(issuer, error != X509_V_OK ? error : X509_V_ERR_CA_MD_TOO_WEAK, 0,
                             true, why);
        add(review, false, "replace this certificate",
            "%s: %s. Apache ZooKeeper sends it to its peers; zklua leaves it out of the chain",
            review->options->cert, why);
    }
}

/* Other members verify the chain. Java ignores the extended key usage of an issuer, and accepts
 * anyExtendedKeyUsage. */
static void review_member_chain(struct review *review, const OPENSSL_STACK *chain)
{
    char why[ZKL_TLS_MESSAGE_SIZE];
    for (int i = 0; i < openssl.OPENSSL_sk_num(chain); i++) {
        X509 *certificate = at(chain, i);
        if (contains(review->trusted.certificates, certificate) ||
            (i > 0 && zkl_tls_is_root(certificate)))
            return;
        for (size_t p = 0; p < review->purpose_count; p++) {
            int purpose = review->purposes[p];
            if (!zkl_java_allows_purpose(at(chain, 0), purpose) ||
                zkl_tls_has_extended_usage(certificate, purpose))
                continue;
            zkl_tls_explain_flaw(certificate, X509_V_ERR_INVALID_PURPOSE, purpose, i > 0, why);
            add(review, false, "reissue it with both serverAuth and clientAuth",
                "%s: %s. Apache ZooKeeper accepts it; zklua members reject it",
                review->options->cert, why);
            break;
        }
    }
}

static void review_key_store(struct review *review, bool is_member)
{
    const X509 *chosen = openssl.SSL_CTX_get0_certificate(review->context);
    for (size_t i = 0; i < review->keys.identity_count; i++) {
        const OPENSSL_STACK *chain = chain_of(review, i);
        X509 *own = at(chain, 0);
        if (own == NULL) continue;
        if (openssl.X509_cmp(own, chosen) == 0) {
            review_presented_chain(review, chain);
            if (is_member) review_member_chain(review, chain);
        } else if (!has_same_subject(own, chosen) && zkl_tls_is_valid_now(own) &&
                   zkl_java_allows_purpose(own, X509_PURPOSE_SSL_SERVER)) {
            char name[ZKL_TLS_NAMES_SIZE], other[ZKL_TLS_NAMES_SIZE];
            zkl_tls_write_name(openssl.X509_get_subject_name(chosen), name);
            zkl_tls_write_name(openssl.X509_get_subject_name(own), other);
            add(review, false, "leave only the key that this server should present in the file",
                "%s: zklua always presents %s; Apache ZooKeeper may also choose %s",
                review->options->cert, name, other);
        }
    }
}

/* Apache ZooKeeper takes no directory. */
static void read_again(struct review *review, struct zkl_tls_file *file, enum zkl_tls_use use,
                       const char *name, const char *password)
{
    char message[ZKL_TLS_MESSAGE_SIZE];
    struct stat about;
    if (stat(name, &about) != 0 || !(S_ISREG(about.st_mode) || S_ISFIFO(about.st_mode))) {
        add(review, true, NULL, "the certificates in %s were not checked: it is not a regular file",
            name);
    } else if (!zkl_tls_file_read(file, use, name, password, message)) {
        add(review, true, NULL, "the certificates were not checked: %s", message);
    }
}

void zkl_tls_review_stores(const struct zkl_tls_context *context, bool is_member,
                           zkl_tls_finding_fn *report, void *user)
{
    const struct zkl_tls_options *options = zkl_tls_context_options(context);
    struct review review = { .options = options,
                             .context = zkl_tls_context_current(context),
                             .report = report,
                             .user = user };
    if (options->verify != ZKL_TLS_UNCHECKED)
        review.purposes[review.purpose_count++] = X509_PURPOSE_SSL_CLIENT;
    if (is_member) review.purposes[review.purpose_count++] = X509_PURPOSE_SSL_SERVER;
    read_again(&review, &review.keys, ZKL_TLS_KEY_STORE, options->cert, options->password);
    if (review.purpose_count > 0 && options->ca != NULL) {
        read_again(&review, &review.trusted, ZKL_TLS_TRUST_STORE, options->ca,
                   options->ca_password);
    }
    review_key_store(&review, is_member);
    review_trust_store(&review);
    if (review.count > ZKL_TLS_FINDINGS_MAX) {
        char what[128];
        snprintf(what, sizeof what, "%d more findings about these files are not listed",
                 review.count - ZKL_TLS_FINDINGS_MAX);
        report(user, &(struct zkl_tls_finding) { !review.omits_certain, what, NULL });
    }
    zkl_tls_file_drop(&review.keys);
    zkl_tls_file_drop(&review.trusted);
    openssl.ERR_clear_error();
}
