/* Java's key store format, JKS. Numbers are big-endian.
 *
 *     file         magic:4 version:4 count:4 entry... SHA-1(password, a fixed text, all before):20
 *     entry        1:4 alias date:8 blob(EncryptedPrivateKeyInfo) count:4 certificate...
 *                  2:4 alias date:8 certificate                   a trusted certificate
 *     certificate  type (not in version 1), blob(DER)
 *
 * An alias and a type follow a 2-byte length, and a blob follows a 4-byte length. Passwords are
 * hashed as UTF-16BE. */
#include <stdlib.h>

#include "host/portable.h"
#include "tls/stores.h"

enum { KEY_ENTRY = 1, CERTIFICATE_ENTRY = 2, HASH_SIZE = 20, KEY_SIZE_MAX = 64 * 1024 };

struct store {
    struct zkl_tls_reading *reading;
    struct zkl_slice rest;
    bool is_truncated;
    uint32_t version;
    size_t certificate_count;
    struct {
        struct zkl_slice encrypted;
        OPENSSL_STACK *chain;
    } keys[ZKL_TLS_KEYS_MAX];
    uint8_t *password; /* UTF-16BE */
    size_t password_size;
};

static bool damaged(const struct store *store)
{
    return zkl_tls_fail(store->reading, "the JKS file is truncated or damaged");
}

/* ---- Entries. */

/* Past the end of the file, it returns an empty slice. */
static struct zkl_slice take(struct store *store, size_t size)
{
    if (size > store->rest.size) store->is_truncated = true;
    struct zkl_slice taken = { store->rest.base, store->is_truncated ? 0 : size };
    store->rest.base += taken.size;
    store->rest.size -= taken.size;
    return taken;
}

static uint32_t take_number(struct store *store, size_t size)
{
    struct zkl_slice bytes = take(store, size);
    uint32_t number = 0;
    for (size_t i = 0; i < bytes.size; i++) number = number << 8 | bytes.base[i];
    return number;
}

static struct zkl_slice take_sized(struct store *store, size_t length_size)
{
    return take(store, take_number(store, length_size));
}

static bool read_certificate(struct store *store, OPENSSL_STACK *list)
{
    if (store->version == 2) take_sized(store, 2);
    struct zkl_slice der = take_sized(store, 4);
    if (store->is_truncated) return damaged(store);
    if (++store->certificate_count > ZKL_TLS_CERTIFICATES_MAX) {
        return zkl_tls_fail(store->reading, ZKL_TLS_TOO_MANY_CERTIFICATES,
                            ZKL_TLS_CERTIFICATES_MAX);
    }
    X509 *certificate = openssl.d2i_X509(NULL, &der.base, (long)der.size);
    if (certificate == NULL) return zkl_tls_fail(store->reading, ZKL_TLS_CERTIFICATE_IS_INVALID);
    return zkl_tls_add_certificate(store->reading, list, certificate);
}

static bool read_key_entry(struct store *store)
{
    struct zkl_tls_reading *reading = store->reading;
    size_t index = reading->file->key_count;
    if (!zkl_tls_count_key(reading)) return false;
    store->keys[index].encrypted = take_sized(store, 4);
    uint32_t count = take_number(store, 4);
    if (store->is_truncated || store->keys[index].encrypted.size > KEY_SIZE_MAX)
        return damaged(store);
    if (count > ZKL_TLS_CHAIN_MAX) {
        return zkl_tls_fail(reading, ZKL_TLS_CHAIN_IS_TOO_LONG, ZKL_TLS_CHAIN_MAX);
    }
    OPENSSL_STACK *chain = store->keys[index].chain = openssl.OPENSSL_sk_new_null();
    bool ok = chain != NULL || zkl_tls_fail(reading, "out of memory");
    for (uint32_t i = 0; ok && i < count; i++) ok = read_certificate(store, chain);
    return ok;
}

static bool read_entries(struct store *store)
{
    take(store, 4);
    store->version = take_number(store, 4);
    uint32_t count = take_number(store, 4);
    bool ok = store->version == 1 || store->version == 2 || damaged(store);
    for (uint32_t i = 0; ok && i < count; i++) {
        uint32_t kind = take_number(store, 4);
        take_sized(store, 2);
        take(store, 8);
        if (kind == KEY_ENTRY)
            ok = read_key_entry(store);
        else if (kind == CERTIFICATE_ENTRY)
            ok = read_certificate(store, store->reading->file->certificates);
        else
            ok = damaged(store);
    }
    return ok;
}

/* ---- The password. */

static void drop_password(struct store *store)
{
    if (store->password == NULL) return;
    zkl_wipe(store->password, store->password_size);
    openssl.CRYPTO_free(store->password, __FILE__, __LINE__);
    store->password = NULL;
}

/* SHA-1 of the password and two more parts. */
static bool hash(const struct store *store, struct zkl_slice first, struct zkl_slice second,
                 uint8_t digest[HASH_SIZE])
{
    EVP_MD_CTX *state = openssl.EVP_MD_CTX_new();
    bool ok = state != NULL && openssl.EVP_DigestInit_ex(state, openssl.EVP_sha1(), NULL) == 1 &&
              openssl.EVP_DigestUpdate(state, store->password, store->password_size) == 1 &&
              openssl.EVP_DigestUpdate(state, first.base, first.size) == 1 &&
              openssl.EVP_DigestUpdate(state, second.base, second.size) == 1 &&
              openssl.EVP_DigestFinal_ex(state, digest, NULL) == 1;
    openssl.EVP_MD_CTX_free(state);
    if (!ok) zkl_tls_fail(store->reading, "OpenSSL cannot compute SHA-1, which JKS needs");
    return ok;
}

/* Finds the form of the password that gives the file's hash, and keeps it for the keys. */
static bool verify(struct store *store, struct zkl_slice content, const uint8_t *expected)
{
    struct zkl_tls_reading *reading = store->reading;
    for (size_t i = 0; i < reading->password_count && reading->passwords[i] != NULL; i++) {
        uint8_t digest[HASH_SIZE];
        int size = 0;
        drop_password(store);
        store->password = openssl.OPENSSL_utf82uni(reading->passwords[i], -1, NULL, &size);
        if (store->password == NULL) continue;
        store->password_size = (size_t)size - 2; /* without the terminator */
        if (!hash(store, zkl_text("Mighty Aphrodite"), content, digest)) return false;
        if (memcmp(digest, expected, HASH_SIZE) == 0) return true;
    }
    if (reading->passwords[0][0] == '\0') return zkl_tls_fail_password(reading, "the file");
    return zkl_tls_fail(reading, "wrong password, or the file is damaged");
}

/* ---- Keys. */

/* `sealed` is a salt, the key XORed with a chain of hashes that starts at the salt, and the hash of
 * the key. `*key` stays NULL if the password is wrong. */
static bool unseal(const struct store *store, struct zkl_slice sealed, EVP_PKEY **key)
{
    const struct zkl_slice nothing = zkl_text("");
    if (sealed.size <= (size_t)2 * HASH_SIZE) return damaged(store);
    size_t size = sealed.size - (size_t)2 * HASH_SIZE;
    uint8_t pad[HASH_SIZE], *plain = malloc(size);
    if (plain == NULL) return zkl_tls_fail(store->reading, "out of memory");
    memcpy(pad, sealed.base, HASH_SIZE);
    bool ok = true;
    for (size_t i = 0; ok && i < size; i++) {
        if (i % HASH_SIZE == 0)
            ok = hash(store, (struct zkl_slice) { pad, HASH_SIZE }, nothing, pad);
        plain[i] = sealed.base[HASH_SIZE + i] ^ pad[i % HASH_SIZE];
    }
    ok = ok && hash(store, (struct zkl_slice) { plain, size }, nothing, pad);
    if (ok && memcmp(pad, sealed.base + HASH_SIZE + size, HASH_SIZE) == 0) {
        const uint8_t *at = plain;
        PKCS8_PRIV_KEY_INFO *info = openssl.d2i_PKCS8_PRIV_KEY_INFO(NULL, &at, (long)size);
        *key = info != NULL ? openssl.EVP_PKCS82PKEY(info) : NULL;
        openssl.PKCS8_PRIV_KEY_INFO_free(info);
        ok = *key != NULL || zkl_tls_fail(store->reading, ZKL_TLS_KEY_IS_INVALID);
    }
    zkl_wipe(pad, sizeof(pad));
    zkl_wipe(plain, size);
    free(plain);
    return ok;
}

static bool decrypt_key(const struct store *store, struct zkl_slice der, EVP_PKEY **key)
{
    X509_SIG *info = openssl.d2i_X509_SIG(NULL, &der.base, (long)der.size);
    if (info == NULL) return damaged(store);
    const X509_ALGOR *algorithm;
    const ASN1_OCTET_STRING *sealed;
    char oid[32] = "";
    openssl.X509_SIG_get0(info, &algorithm, &sealed);
    openssl.OBJ_obj2txt(oid, sizeof(oid), algorithm->algorithm, 1);
    struct zkl_slice bytes = { openssl.ASN1_STRING_get0_data(sealed),
                               (size_t)openssl.ASN1_STRING_length(sealed) };
    bool ok = strcmp(oid, "1.3.6.1.4.1.42.2.17.1.1") == 0
                  ? unseal(store, bytes, key)
                  : zkl_tls_fail(store->reading, ZKL_TLS_KEY_IS_INVALID);
    openssl.X509_SIG_free(info);
    return ok;
}

/* A key that has a password of its own is skipped. Apache ZooKeeper cannot use it either. */
static bool read_keys(struct store *store)
{
    struct zkl_tls_reading *reading = store->reading;
    for (size_t i = 0; i < reading->file->key_count; i++) {
        EVP_PKEY *key = NULL;
        if (!decrypt_key(store, store->keys[i].encrypted, &key)) return false;
        if (key == NULL) continue;
        struct zkl_tls_identity *identity = zkl_tls_add_identity(reading, key);
        if (identity == NULL) return false;
        openssl.OPENSSL_sk_free(identity->chain);
        identity->chain = store->keys[i].chain;
        store->keys[i].chain = NULL;
    }
    if (reading->file->key_count == 0 || reading->file->identity_count > 0) return true;
    return zkl_tls_fail(reading,
                        "the private key's password differs from the store's; make them the same "
                        "with: keytool -keypasswd -keystore %s -alias ALIAS",
                        reading->name);
}

bool zkl_jks_read(struct zkl_tls_reading *reading, struct zkl_slice bytes)
{
    struct store store = { .reading = reading, .rest = bytes };
    bool ok = read_entries(&store);
    struct zkl_slice content = { bytes.base, bytes.size - store.rest.size };
    struct zkl_slice digest = take(&store, HASH_SIZE);
    ok = ok && (!store.is_truncated || damaged(&store));
    /* Certificates are not encrypted. Like keytool, read them unverified if there is no password. */
    if (ok && (reading->wants_keys || reading->passwords[0][0] != '\0'))
        ok = verify(&store, content, digest.base);
    if (ok && reading->wants_keys) ok = read_keys(&store);
    if (ok && !reading->wants_keys && openssl.OPENSSL_sk_num(reading->file->certificates) == 0) {
        ok = zkl_tls_fail(reading, "this trust store has no trusted certificate entry; add the "
                                   "CA's certificate with keytool -importcert");
    }
    drop_password(&store);
    for (size_t i = 0; i < ZKL_TLS_KEYS_MAX; i++) zkl_tls_certificates_free(store.keys[i].chain);
    return ok;
}
