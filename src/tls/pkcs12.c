/* PKCS#12, bag by bag. OpenSSL's PKCS12_parse has no limits, gives only the first key, and cannot
 * use a private library context for the older ciphers. */
#include "tls/pbe.h"
#include "tls/stores.h"

enum { NESTING_MAX = 4, BAGS_MAX = 2 * ZKL_TLS_CERTIFICATES_MAX };

struct store {
    struct zkl_tls_reading *reading;
    OPENSSL_STACK *safes; /* owns the bags: a stack of PKCS12_SAFEBAG for each safe */
    OPENSSL_STACK *bags;  /* the bag of each certificate */
    const PKCS12_SAFEBAG *keys[ZKL_TLS_KEYS_MAX];
    size_t bag_count;
};

static bool damaged(struct zkl_tls_reading *reading)
{
    return zkl_tls_fail(reading, "the PKCS#12 file is damaged");
}

static bool verify_mac(struct zkl_tls_reading *reading, PKCS12 *file)
{
    if (openssl.PKCS12_mac_present(file) != 1) return true;
    const X509_ALGOR *algorithm;
    const ASN1_INTEGER *count;
    int64_t iterations = 1;
    openssl.PKCS12_get0_mac(NULL, &algorithm, NULL, &count, file);
    if (openssl.OBJ_obj2nid(algorithm->algorithm) == NID_pbmac1) {
        iterations = zkl_pbe_iterations(algorithm);
    } else if (count != NULL && openssl.ASN1_INTEGER_get_int64(&iterations, count) != 1) {
        return damaged(reading);
    }
    for (size_t i = 0; i < reading->password_count; i++) {
        const char *password = reading->passwords[i];
        if (!zkl_pbe_spend(reading, iterations)) return false;
        openssl.ERR_clear_error();
        if (openssl.PKCS12_verify_mac(file, password, password != NULL ? -1 : 0) == 1) return true;
        if (ERR_GET_REASON(openssl.ERR_peek_last_error()) == PKCS12_R_MAC_GENERATION_ERROR) {
            return zkl_tls_fail(reading, "this OpenSSL does not support the file's MAC algorithm; "
                                         "export the file again with HmacPBESHA256, or as PEM");
        }
    }
    return zkl_tls_fail_password(reading, "the file");
}

static const ASN1_OCTET_STRING *key_id(const PKCS12_SAFEBAG *bag)
{
    const ASN1_TYPE *id = openssl.PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID);
    return id != NULL && id->type == V_ASN1_OCTET_STRING ? id->value.octet_string : NULL;
}

static bool read_certificate(struct store *store, const PKCS12_SAFEBAG *bag)
{
    struct zkl_tls_reading *reading = store->reading;
    if (openssl.PKCS12_SAFEBAG_get_bag_nid(bag) != NID_x509Certificate) return true;
    if (openssl.OPENSSL_sk_num(store->bags) == ZKL_TLS_CERTIFICATES_MAX) {
        return zkl_tls_fail(reading, ZKL_TLS_TOO_MANY_CERTIFICATES, ZKL_TLS_CERTIFICATES_MAX);
    }
    X509 *certificate = openssl.PKCS12_SAFEBAG_get1_cert(bag);
    if (certificate == NULL) return zkl_tls_fail(reading, ZKL_TLS_CERTIFICATE_IS_INVALID);
    return zkl_tls_add_certificate(reading, reading->file->certificates, certificate) &&
           (openssl.OPENSSL_sk_push(store->bags, bag) > 0 ||
            zkl_tls_fail(reading, "out of memory"));
}

/* Reads the certificates, and notes the keys, which need all certificates for their chains. */
/* NOLINTNEXTLINE(misc-no-recursion): at most NESTING_MAX deep */
static bool read_bags(struct store *store, const OPENSSL_STACK *bags, int depth)
{
    struct zkl_tls_reading *reading = store->reading;
    bool ok = true;
    for (int i = 0; ok && i < openssl.OPENSSL_sk_num(bags); i++) {
        const PKCS12_SAFEBAG *bag = openssl.OPENSSL_sk_value(bags, i);
        int kind = openssl.PKCS12_SAFEBAG_get_nid(bag);
        if (++store->bag_count > BAGS_MAX) {
            ok = zkl_tls_fail(reading, "too many entries: the limit is %d", BAGS_MAX);
        } else if (kind == NID_certBag) {
            ok = read_certificate(store, bag);
        } else if (kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag) {
            ok = zkl_tls_count_key(reading);
            if (ok) store->keys[reading->file->key_count - 1] = bag;
        } else if (kind == NID_safeContentsBag) {
            const void *inner = openssl.PKCS12_SAFEBAG_get0_safes(bag);
            ok = depth < NESTING_MAX ? read_bags(store, inner, depth + 1) : damaged(reading);
        }
    }
    return ok;
}

static void free_bags(void *bags)
{
    openssl.ASN1_item_free(bags, openssl.PKCS12_SAFEBAGS_it());
}

static bool read_safe(struct store *store, PKCS7 *safe)
{
    struct zkl_tls_reading *reading = store->reading;
    int kind = openssl.OBJ_obj2nid(safe->type);
    void *bags = NULL;
    if (kind != NID_pkcs7_data && kind != NID_pkcs7_encrypted) return true;
    if (safe->d.ptr == NULL) return damaged(reading);
    if (kind == NID_pkcs7_data) {
        bags = openssl.PKCS12_unpack_p7data(safe);
        if (bags == NULL) return damaged(reading);
    } else {
        const PKCS7_ENC_CONTENT *content = safe->d.encrypted->enc_data;
        if (content->enc_data == NULL) return damaged(reading);
        if (!zkl_pbe_decrypt(reading, content->algorithm, content->enc_data,
                             openssl.PKCS12_SAFEBAGS_it(), &bags))
            return false;
        if (bags == NULL) return zkl_tls_fail_password(reading, "the file");
    }
    if (openssl.OPENSSL_sk_push(store->safes, bags) > 0) return read_bags(store, bags, 0);
    free_bags(bags);
    return zkl_tls_fail(reading, "out of memory");
}

/* A renewed key has several certificates, so one with the key's localKeyID is preferred. */
static X509 *find_certificate(const struct store *store, const EVP_PKEY *key,
                              const ASN1_OCTET_STRING *id)
{
    const OPENSSL_STACK *all = store->reading->file->certificates;
    X509 *first = NULL;
    for (int i = 0; i < openssl.OPENSSL_sk_num(all); i++) {
        X509 *certificate = openssl.OPENSSL_sk_value(all, i);
        const ASN1_OCTET_STRING *its_id = key_id(openssl.OPENSSL_sk_value(store->bags, i));
        if (openssl.X509_check_private_key(certificate, key) != 1) continue;
        if (id != NULL && its_id != NULL && openssl.ASN1_STRING_cmp(id, its_id) == 0)
            return certificate;
        if (first == NULL) first = certificate;
    }
    return first;
}

static bool extend_chain(struct zkl_tls_reading *reading, OPENSSL_STACK *chain, X509 *certificate)
{
    int count = openssl.OPENSSL_sk_num(chain);
    for (int i = 0; i < count; i++) {
        if (openssl.X509_cmp(openssl.OPENSSL_sk_value(chain, i), certificate) == 0) return true;
    }
    if (count == ZKL_TLS_CHAIN_MAX) {
        return zkl_tls_fail(reading, ZKL_TLS_CHAIN_IS_TOO_LONG, ZKL_TLS_CHAIN_MAX);
    }
    openssl.X509_up_ref(certificate);
    return zkl_tls_add_certificate(reading, chain, certificate);
}

/* The format has no chains: they are made of all issuers in the file, also cross-signed ones. */
static bool build_chain(struct zkl_tls_reading *reading, OPENSSL_STACK *chain, X509 *own)
{
    const OPENSSL_STACK *all = reading->file->certificates;
    bool ok = extend_chain(reading, chain, own);
    for (int at = 0; ok && at < openssl.OPENSSL_sk_num(chain); at++) {
        for (int i = 0; ok && i < openssl.OPENSSL_sk_num(all); i++) {
            X509 *issuer = openssl.OPENSSL_sk_value(all, i);
            if (openssl.X509_check_issued(issuer, openssl.OPENSSL_sk_value(chain, at)) == X509_V_OK)
                ok = extend_chain(reading, chain, issuer);
        }
    }
    return ok;
}

/* A key that has a password of its own is skipped. */
static bool read_key(struct store *store, const PKCS12_SAFEBAG *bag)
{
    struct zkl_tls_reading *reading = store->reading;
    EVP_PKEY *key;
    if (openssl.PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag) {
        key = openssl.EVP_PKCS82PKEY(openssl.PKCS12_SAFEBAG_get0_p8inf(bag));
        if (key == NULL) return zkl_tls_fail(reading, ZKL_TLS_KEY_IS_INVALID);
    } else if (!zkl_pbe_decrypt_key(reading, openssl.PKCS12_SAFEBAG_get0_pkcs8(bag), &key)) {
        return false;
    }
    if (key == NULL) return true;
    struct zkl_tls_identity *identity = zkl_tls_add_identity(reading, key);
    if (identity == NULL) return false;
    X509 *own = find_certificate(store, key, key_id(bag));
    return own == NULL || build_chain(reading, identity->chain, own);
}

static bool is_marked(const struct store *store, int index, const ASN1_OBJECT *mark)
{
    const PKCS12_SAFEBAG *bag = openssl.OPENSSL_sk_value(store->bags, index);
    return openssl.X509at_get_attr_by_OBJ(openssl.PKCS12_SAFEBAG_get0_attrs(bag), mark, -1) >= 0;
}

/* Lists the certificates that Java has marked as trusted. If there are some in a file with the older
 * ciphers, drops the others. */
static bool read_marks(const struct store *store)
{
    struct zkl_tls_file *file = store->reading->file;
    OPENSSL_STACK *all = file->certificates;
    ASN1_OBJECT *mark = openssl.OBJ_txt2obj("2.16.840.1.113894.746875.1.1", 1);
    file->marked = openssl.OPENSSL_sk_new_null();
    bool ok = mark != NULL && file->marked != NULL;
    int count = openssl.OPENSSL_sk_num(all);
    for (int i = 0; ok && i < count; i++) {
        ok = !is_marked(store, i, mark) ||
             openssl.OPENSSL_sk_push(file->marked, openssl.OPENSSL_sk_value(all, i)) > 0;
    }
    bool drops = ok && store->reading->used_legacy && openssl.OPENSSL_sk_num(file->marked) > 0;
    for (int i = count - 1; drops && i >= 0; i--) {
        if (!is_marked(store, i, mark)) openssl.X509_free(openssl.OPENSSL_sk_delete(all, i));
    }
    openssl.ASN1_OBJECT_free(mark);
    return ok || zkl_tls_fail(store->reading, "out of memory");
}

static bool read_contents(struct store *store, const PKCS12 *file)
{
    struct zkl_tls_reading *reading = store->reading;
    OPENSSL_STACK *safes = (OPENSSL_STACK *)openssl.PKCS12_unpack_authsafes(file);
    bool ok = safes != NULL || damaged(reading);
    for (int i = 0; ok && i < openssl.OPENSSL_sk_num(safes); i++) {
        ok = read_safe(store, openssl.OPENSSL_sk_value(safes, i));
    }
    openssl.ASN1_item_free((ASN1_VALUE *)safes, openssl.PKCS12_AUTHSAFES_it());
    if (!reading->wants_keys) return ok && read_marks(store);
    size_t count = reading->file->key_count;
    for (size_t i = 0; ok && i < count; i++) ok = read_key(store, store->keys[i]);
    if (ok && count > 0 && reading->file->identity_count == 0) {
        return zkl_tls_fail_password(reading, "the private key");
    }
    return ok;
}

bool zkl_pkcs12_read(struct zkl_tls_reading *reading, struct zkl_slice bytes)
{
    const uint8_t *at = bytes.base;
    PKCS12 *file = openssl.d2i_PKCS12(NULL, &at, (long)bytes.size);
    if (file == NULL) return zkl_tls_fail(reading, "not a PEM, PKCS#12 or JKS file, or truncated");
    struct store store = { .reading = reading,
                           .safes = openssl.OPENSSL_sk_new_null(),
                           .bags = openssl.OPENSSL_sk_new_null() };
    bool ok = store.safes != NULL && store.bags != NULL
                  ? verify_mac(reading, file) && read_contents(&store, file)
                  : zkl_tls_fail(reading, "out of memory");
    openssl.OPENSSL_sk_free(store.bags);
    openssl.OPENSSL_sk_pop_free(store.safes, free_bags);
    openssl.PKCS12_free(file);
    return ok;
}
