/* Finds the dates at which a server's handshakes begin to fail. A trust store may have many entries
 * that nothing depends on, so only the chains of the server and of its peers are followed. */
#include "tls/contents.h"
#include "tls/internal.h"
#include "tls/revocation.h"

enum { PEER_CHAINS_MAX = 64 };

enum owner {
    OWN,           /* clients verify the chain, and their trust stores are unknown */
    OWN_AS_MEMBER, /* members verify it, presumably with a trust store like this server's */
    PEER           /* this server verifies it */
};

struct search {
    X509_STORE_CTX *store;
    bool is_store_used; /* some chain has reached it */
    int64_t now;
    struct zkl_tls_dates dates;
};

bool zkl_tls_is_near(enum zkl_tls_part part, const ASN1_TIME *from, int64_t expires, int64_t now)
{
    enum { NOTICE_MIN_S = 300, NOTICE_MAX_S = 30 * 86400 };
    int64_t left = expires - now, lifetime = expires - zkl_tls_seconds(from);
    if (left <= 0 || left > NOTICE_MAX_S) return left <= 0;
    /* Vault Agent renews a certificate with 5% to 15% left, however short its lifetime is. */
    if (part == ZKL_TLS_CERTIFICATE) return left <= lifetime / 25;
    return left <= NOTICE_MIN_S || left <= lifetime / 12;
}

static void add_date(struct search *search, enum zkl_tls_part part, const ASN1_TIME *from,
                     int64_t expires, const X509_NAME *name, bool is_in_trust_store)
{
    struct zkl_tls_date *date = &search->dates.of[part];
    bool is_near = zkl_tls_is_near(part, from, expires, search->now);
    bool is_first = is_near == date->is_near ? expires < date->expires : is_near;
    if (expires == 0 || (date->expires != 0 && !is_first)) return;
    *date = (struct zkl_tls_date) { expires, is_near, is_in_trust_store, "" };
    zkl_tls_write_name(name, date->name);
}

static void add_certificate(struct search *search, enum zkl_tls_part part, const X509 *certificate,
                            bool is_in_trust_store)
{
    add_date(search, part, openssl.X509_get0_notBefore(certificate), zkl_tls_expiry(certificate),
             openssl.X509_get_subject_name(certificate), is_in_trust_store);
}

/* OpenSSL uses any CRL of the CA's key that is valid now. One without an end never expires. */
static void add_crl(struct search *search, const X509 *ca)
{
    const X509_NAME *issuer = openssl.X509_get_subject_name(ca);
    if (!zkl_tls_has_lists(search->store)) return;
    OPENSSL_STACK *lists = (void *)openssl.X509_STORE_CTX_get1_crls(search->store, issuer);
    const ASN1_TIME *from = NULL;
    int64_t last = 0;
    for (X509_CRL *list; (list = openssl.OPENSSL_sk_shift(lists)) != NULL;) {
        const ASN1_TIME *start = openssl.X509_CRL_get0_lastUpdate(list);
        const ASN1_TIME *end = openssl.X509_CRL_get0_nextUpdate(list);
        int64_t expires = end != NULL ? zkl_tls_seconds(end) : INT64_MAX;
        if (expires > last && zkl_tls_seconds(start) <= search->now &&
            zkl_tls_list_names_key(list, ca)) {
            last = expires;
            from = start;
        }
        openssl.X509_CRL_free(list); /* the store keeps its reference */
    }
    openssl.OPENSSL_sk_free(lists);
    if (last != INT64_MAX) add_date(search, ZKL_TLS_CRL, from, last, issuer, true);
}

static bool has_issued(X509 *issuer, X509 *certificate)
{
    return openssl.X509_check_issued(issuer, certificate) == X509_V_OK;
}

static X509 *leaf_of(const OPENSSL_STACK *chain)
{
    return openssl.OPENSSL_sk_value(chain, 0);
}

/* Returns the entry that expires last: of all, or of the issuers of `issued`. An entry that is not
 * valid yet replaces none. */
static X509 *longest_lived(const OPENSSL_STACK *list, X509 *issued, int64_t now)
{
    X509 *best = NULL;
    for (int i = 0; i < openssl.OPENSSL_sk_num(list); i++) {
        X509 *next = openssl.OPENSSL_sk_value(list, i);
        if (issued != NULL && !has_issued(next, issued)) continue;
        if (zkl_tls_seconds(openssl.X509_get0_notBefore(next)) > now) continue;
        if (zkl_tls_expiry(next) > zkl_tls_expiry(best)) best = next;
    }
    return best;
}

/* The same for the trust store, which keeps its reference. */
static X509 *longest_trusted(struct search *search, X509 *issued)
{
    X509_STORE_CTX *store = search->store;
    void *list = issued != NULL
                     ? openssl.X509_STORE_CTX_get1_certs(store,
                                                         openssl.X509_get_issuer_name(issued))
                     : openssl.X509_STORE_get1_all_certs(openssl.X509_STORE_CTX_get0_store(store));
    X509 *best = longest_lived(list, issued, search->now);
    zkl_tls_certificates_free(list);
    return best;
}

/* Verification ends at the first issuer in the trust store, and only the leaf's CRL must be current.
 * What a peer presents is left out, because no file of this server can renew it. */
static void add_chain(struct search *search, X509 *leaf, const OPENSSL_STACK *chain,
                      enum owner owner)
{
    X509 *at = leaf, *issuer = NULL;
    int64_t issued = zkl_tls_seconds(openssl.X509_get0_notBefore(leaf));
    for (int i = 0; i < ZKL_TLS_CHAIN_MAX && at != NULL && (owner == PEER || !zkl_tls_is_root(at));
         i++) {
        X509 *trusted = longest_trusted(search, at);
        at = longest_lived(chain, at, search->now);
        if (trusted != NULL && (owner != OWN || at == NULL || zkl_tls_is_root(trusted)))
            at = trusted;
        if (i == 0) issuer = at;
        /* A chain can end in a leftover, such as a cross-certificate, that this leaf never needed. */
        if (at != trusted && owner != PEER &&
            (zkl_tls_expiry(at) > issued || (i == 0 && !zkl_tls_is_root(at))))
            add_certificate(search, ZKL_TLS_CA, at, false);
        if (trusted == NULL) continue;
        search->is_store_used = true;
        add_certificate(search, ZKL_TLS_CA, trusted, true);
        add_crl(search, issuer);
        if (owner != OWN) return;
    }
}

/* A context can have a certificate for each type of key. */
static void add_own(struct search *search, SSL_CTX *context, enum owner owner)
{
    X509 *chosen = openssl.SSL_CTX_get0_certificate(context);
    long which = SSL_CERT_SET_FIRST;
    while (openssl.SSL_CTX_ctrl(context, SSL_CTRL_SET_CURRENT_CERT, which, NULL) == 1) {
        X509 *own = openssl.SSL_CTX_get0_certificate(context);
        OPENSSL_STACK *chain = NULL;
        openssl.SSL_CTX_ctrl(context, SSL_CTRL_GET_CHAIN_CERTS, 0, (void *)&chain);
        add_certificate(search, ZKL_TLS_CERTIFICATE, own, false);
        add_chain(search, own, chain, owner);
        which = SSL_CERT_SET_NEXT;
    }
    openssl.SSL_CTX_ctrl(context, SSL_CTRL_SELECT_CURRENT_CERT, 0, chosen);
}

void zkl_tls_find_dates(struct zkl_tls_context *accepting, struct zkl_tls_context *calling,
                        int64_t now, struct zkl_tls_dates *dates)
{
    SSL_CTX *verifying = zkl_tls_context_current(calling != NULL ? calling : accepting);
    X509_STORE *store = openssl.SSL_CTX_get_cert_store(verifying);
    const OPENSSL_STACK *peers = zkl_tls_context_peer_chains(accepting);
    struct search search = { .store = openssl.X509_STORE_CTX_new(), .now = now };
    if (search.store != NULL && openssl.X509_STORE_CTX_init(search.store, store, NULL, NULL) == 1) {
        add_own(&search, zkl_tls_context_current(accepting), calling != NULL ? OWN_AS_MEMBER : OWN);
        if (calling != NULL) add_own(&search, verifying, OWN_AS_MEMBER);
        for (int i = 0; i < openssl.OPENSSL_sk_num(peers); i++) {
            const OPENSSL_STACK *chain = openssl.OPENSSL_sk_value(peers, i);
            add_chain(&search, leaf_of(chain), chain, PEER);
        }
        /* Whichever entry the peers will use, none is accepted after the last has expired. */
        X509 *last = search.is_store_used ? NULL : longest_trusted(&search, NULL);
        if (last != NULL) {
            add_certificate(&search, ZKL_TLS_CA, last, true);
            add_crl(&search, last);
        }
        *dates = search.dates;
    }
    openssl.X509_STORE_CTX_free(search.store);
    openssl.ERR_clear_error();
}

/* One chain for each issuer is enough. */
void zkl_tls_note_peer(struct zkl_tls_context *accepting, const struct zkl_tls *tls)
{
    OPENSSL_STACK *peers = zkl_tls_context_peer_chains(accepting);
    void *chain = zkl_tls_verified_chain(tls);
    X509 *issuer = openssl.OPENSSL_sk_value(chain, openssl.OPENSSL_sk_num(chain) > 1);
    if (issuer == NULL || !has_issued(issuer, leaf_of(chain))) return;
    for (int i = 0; i < openssl.OPENSSL_sk_num(peers); i++) {
        if (has_issued(issuer, leaf_of(openssl.OPENSSL_sk_value(peers, i))))
            zkl_tls_certificates_free(openssl.OPENSSL_sk_delete(peers, i--));
    }
    if (openssl.OPENSSL_sk_num(peers) == PEER_CHAINS_MAX)
        zkl_tls_certificates_free(openssl.OPENSSL_sk_shift(peers));
    chain = openssl.X509_chain_up_ref(chain);
    if (chain != NULL && openssl.OPENSSL_sk_push(peers, chain) <= 0)
        zkl_tls_certificates_free(chain);
}
