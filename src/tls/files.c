#define _GNU_SOURCE /* memmem */

#include "tls/files.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/saved_text.h"
#include "base/utf8.h"
#include "host/input_file.h"
#include "host/invisible.h"
#include "host/secret.h"
#include "tls/pbe.h"
#include "tls/saved_files.h"
#include "tls/stores.h"
#include "zklua/tls.h"

/* Of PKCS#12 all we know is that it is DER. */
static const uint8_t der[] = { 0x30 }, jks[] = { 0xfe, 0xed, 0xfe, 0xed },
                     jceks[] = { 0xce, 0xce, 0xce, 0xce };
#define BEGINS_WITH(bytes, magic)                                                                  \
    ((bytes).size >= sizeof(magic) && memcmp((bytes).base, magic, sizeof(magic)) == 0)
#define BEGINS_WITH_TEXT(bytes, text)                                                              \
    ((bytes).size >= sizeof(text) - 1 && memcmp((bytes).base, text, sizeof(text) - 1) == 0)
#define CONTAINS(bytes, text) (memmem((bytes).base, (bytes).size, text, sizeof(text) - 1) != NULL)

static void say(char *message, const char *name, const char *what)
{
    snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s: %s", name, what);
}

/* OpenSSL's PEM reader has neither the older ciphers nor a limit, so PKCS#8 is decrypted here. */
static bool read_pem_key(struct zkl_tls_reading *reading, struct zkl_slice bytes, EVP_PKEY **key)
{
    static const char mark[] = "PRIVATE KEY-----", encrypted_mark[] = "ENCRYPTED PRIVATE KEY-----";
    const size_t prefix = sizeof(encrypted_mark) - sizeof(mark);
    const uint8_t *first = memmem(bytes.base, bytes.size, mark, sizeof(mark) - 1);
    if (first == NULL) return true;
    reading->file->key_count = 1;
    if (!reading->wants_keys) return true;
    void *password = (void *)(uintptr_t)
                         reading->passwords[0]; /* else OpenSSL asks at the terminal */
    BIO *text = openssl.BIO_new_mem_buf(bytes.base, (int)bytes.size);
    bool ok = true;
    if ((size_t)(first - bytes.base) >= prefix &&
        memcmp(first - prefix, encrypted_mark, prefix) == 0) {
        X509_SIG *encrypted = openssl.PEM_read_bio_PKCS8(text, NULL, NULL, password);
        ok = encrypted != NULL ? zkl_pbe_decrypt_key(reading, encrypted, key)
                               : zkl_tls_fail(reading, ZKL_TLS_KEY_IS_INVALID);
        openssl.X509_SIG_free(encrypted);
    } else {
        *key = openssl.PEM_read_bio_PrivateKey(text, NULL, NULL, password);
    }
    openssl.BIO_free(text);
    if (!ok || *key != NULL) return ok;
    if (reading->passwords[0][0] != '\0') return zkl_tls_fail_password(reading, "the private key");
    /* Not every option that names a file has one for its password. */
    return zkl_tls_fail(reading,
                        "the private key requires a password; to make an unencrypted copy, run: "
                        "(umask 077; openssl pkey -in %s -out NEW.pem)",
                        reading->name);
}

static bool skip_item(const uint8_t **at, const uint8_t *end, const ASN1_ITEM *type)
{
    ASN1_VALUE *value = openssl.ASN1_item_d2i(NULL, at, end - *at, type);
    struct tm date;
    bool ok = value != NULL && (type != openssl.ASN1_TIME_it() ||
                                openssl.ASN1_TIME_to_tm((ASN1_TIME *)value, &date) == 1);
    openssl.ASN1_item_free(value, type);
    return ok;
}

/* Only a list has an algorithm, a name and a date in a row; the rest of it may be missing. All three
 * are parsed in full, so that ciphertext cannot pass for them. */
static bool has_der_list(struct zkl_slice bytes)
{
    for (size_t i = 0; i + 3 < bytes.size; i++) {
        const uint8_t *at = bytes.base + i, *end = bytes.base + bytes.size;
        if (at[0] == der[0] && at[2] == V_ASN1_OBJECT &&
            skip_item(&at, end, openssl.X509_ALGOR_it()) &&
            skip_item(&at, end, openssl.X509_NAME_it()) &&
            skip_item(&at, end, openssl.ASN1_TIME_it()))
            return true;
    }
    return false;
}

/* Whether the PEM block at the start of `bytes` has a list, whatever its label says. */
static bool block_has_list(struct zkl_slice bytes)
{
    char *label = NULL, *headers = NULL;
    uint8_t *content = NULL;
    long size = 0;
    BIO *text = openssl.BIO_new_mem_buf(bytes.base, (int)bytes.size);
    bool found = openssl.PEM_read_bio(text, &label, &headers, &content, &size) == 1 &&
                 has_der_list((struct zkl_slice) { content, (size_t)size });
    openssl.BIO_free(text);
    openssl.CRYPTO_free(label, __FILE__, __LINE__);
    openssl.CRYPTO_free(headers, __FILE__, __LINE__);
    openssl.CRYPTO_free(content, __FILE__, __LINE__);
    return found;
}

/* OpenSSL skips a list whose first line is damaged, so this also counts the first and last lines. */
static bool read_lists(struct zkl_tls_reading *reading, struct zkl_slice bytes)
{
    OPENSSL_STACK *lists = reading->file->revocations;
    int marks = 0;
    while (bytes.size > 0) {
        struct zkl_slice rest = bytes, line = zkl_saved_text_line(&bytes);
        if (line.size == 0 || line.base[0] == '#') continue;
        if (BEGINS_WITH_TEXT(line, "-----END ") && CONTAINS(line, "-----BEGIN "))
            return zkl_tls_fail(reading, "END and BEGIN are on one line; add a line break");
        marks += CONTAINS(line, "CRL-----") || CONTAINS(line, "END X509 CRL");
        if (!BEGINS_WITH_TEXT(line, "-----BEGIN ") || CONTAINS(line, " KEY-----") ||
            CONTAINS(line, " CERTIFICATE-----") || line.base[line.size - 1] != '-')
            continue;
        if (!BEGINS_WITH_TEXT(line, "-----BEGIN X509 CRL-----")) {
            if (!block_has_list(rest)) continue;
            return zkl_tls_fail(
                reading, "a revocation list (CRL) is not labelled X509 CRL; change its BEGIN "
                         "and END lines, or unpack PKCS#7 with `openssl pkcs7 -print_certs "
                         "-in LIST`");
        }
        BIO *text = openssl.BIO_new_mem_buf(rest.base, (int)rest.size);
        X509_CRL *list = openssl.PEM_read_bio_X509_CRL(text, NULL, NULL, (void *)(uintptr_t)"");
        openssl.BIO_free(text);
        if (list != NULL && openssl.OPENSSL_sk_push(lists, list) > 0) continue;
        openssl.X509_CRL_free(list);
        marks = -1;
        break;
    }
    return marks == 2 * openssl.OPENSSL_sk_num(lists) ||
           zkl_tls_fail(reading,
                        "a revocation list (CRL) is damaged, incomplete or indented; replace "
                        "it with the output of `openssl crl -in LIST`");
}

/* A PEM file is gone through once for each kind of thing, which passes over the others. */
static bool read_pem(struct zkl_tls_reading *reading, struct zkl_slice bytes)
{
    struct zkl_tls_file *file = reading->file;
    file->is_pem = true;
    if (!reading->wants_keys && !read_lists(reading, bytes)) return false;
    void *one, *password = (void *)(uintptr_t)reading->passwords[0];
    BIO *text = openssl.BIO_new_mem_buf(bytes.base, (int)bytes.size);
    while ((one = openssl.PEM_read_bio_X509(text, NULL, NULL, password)) != NULL) {
        openssl.OPENSSL_sk_push(file->certificates, one);
    }
    bool complete = ERR_GET_REASON(openssl.ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    openssl.BIO_free(text);
    if (!complete) return zkl_tls_fail(reading, ZKL_TLS_CERTIFICATE_IS_INVALID);
    openssl.ERR_clear_error();
    EVP_PKEY *key = NULL;
    return read_pem_key(reading, bytes, &key) &&
           (key == NULL || zkl_tls_add_identity(reading, key) != NULL);
}

/* Returns why a file has a list that its parser would skip, or NULL. */
static const char *unreadable_list(struct zkl_slice bytes, bool is_pem)
{
    if (has_der_list(bytes))
        return "a revocation list (CRL) is in DER format; replace it with the output of "
               "`openssl crl -inform DER -in LIST`";
    if (CONTAINS(bytes, "C\0R\0L\0-\0-"))
        return "a revocation list (CRL) is in UTF-16; save it as UTF-8";
    if (!is_pem && CONTAINS(bytes, "X509 CRL-----"))
        return "a JKS or PKCS#12 store cannot have a revocation list (CRL); use a PEM trust store";
    return NULL;
}

/* A BCFKS store opens three sequences and then names PBES2. */
static bool is_bcfks(struct zkl_slice bytes)
{
    static const uint8_t pbes2[] = { 6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 5, 13 };
    for (int i = 0; i < 3; i++) {
        if (bytes.size < 2 || !BEGINS_WITH(bytes, der)) return false;
        size_t header = 2 + (bytes.base[1] > 0x80 ? bytes.base[1] - 0x80U : 0);
        if (header > bytes.size) return false;
        bytes = (struct zkl_slice) { bytes.base + header, bytes.size - header };
    }
    return BEGINS_WITH(bytes, pbes2);
}

static bool refuse_format(struct zkl_tls_reading *reading, const char *type, const char *options)
{
    return zkl_tls_fail(reading,
                        "%s stores are not supported; convert it to PKCS#12: (umask 077; keytool "
                        "-importkeystore -srcstoretype %s%s -deststoretype PKCS12 -destkeystore "
                        "NEW.p12 -srckeystore %s)",
                        type, type, options, reading->name);
}

static bool read_any(struct zkl_tls_reading *reading, struct zkl_slice bytes)
{
    if (BEGINS_WITH(bytes, jks)) return zkl_jks_read(reading, bytes);
    if (BEGINS_WITH(bytes, jceks)) return refuse_format(reading, "JCEKS", "");
    if (is_bcfks(bytes)) {
        return refuse_format(reading, "BCFKS",
                             " -providerpath bc-fips.jar -providerclass "
                             "org.bouncycastle.jcajce.provider.BouncyCastleFipsProvider");
    }
    return BEGINS_WITH(bytes, der) ? zkl_pkcs12_read(reading, bytes) : read_pem(reading, bytes);
}

/* Converts from ISO 8859-1, in which Java reads zoo.cfg. `utf8` has room for twice the length. */
static void convert_to_utf8(const char *text, char *utf8)
{
    while (*text != '\0') utf8 = zkl_utf8_encode(utf8, (uint8_t)*text++);
    *utf8 = 0;
}

bool zkl_tls_file_parse(struct zkl_tls_file *file, enum zkl_tls_use use, struct zkl_slice bytes,
                        const char *name, const char *password, char *message)
{
    if (password == NULL) password = "";
    struct zkl_tls_reading reading = { .file = file,
                                       .name = name,
                                       .wants_keys = use == ZKL_TLS_KEY_STORE,
                                       .passwords = { password, NULL },
                                       .password_count = password[0] == '\0' ? 2 : 1,
                                       .message = message };
    *file = (struct zkl_tls_file) { .certificates = openssl.OPENSSL_sk_new_null(),
                                    .revocations = openssl.OPENSSL_sk_new_null() };
    size_t room = 2 * strlen(password) + 1;
    char *converted = malloc(room);
    bool done = false;
    if (converted == NULL || file->certificates == NULL || file->revocations == NULL) {
        say(message, name, "out of memory");
    } else {
        convert_to_utf8(password, converted);
        if (strcmp(converted, password) != 0)
            reading.passwords[reading.password_count++] = converted;
        openssl.ERR_clear_error();
        done = use == ZKL_TLS_LISTS ? read_lists(&reading, bytes) : read_any(&reading, bytes);
        openssl.ERR_clear_error();
        openssl.OPENSSL_cleanse(converted, room);
    }
    free(converted);
    if (!done) zkl_tls_file_drop(file);
    return done;
}

/* A password file may have a byte-order mark or trailing spaces that are no part of the password. */
static bool parse_with_tidy_password(struct zkl_tls_file *file, enum zkl_tls_use use,
                                     struct zkl_slice bytes, const char *name, const char *password,
                                     char *message)
{
    if (password == NULL) return false;
    struct zkl_slice tidy = zkl_password_tidy(password);
    char *copy = tidy.size < strlen(password) ? calloc(tidy.size + 1, 1) : NULL;
    if (copy == NULL) return false;
    memcpy(copy, tidy.base, tidy.size);
    bool done = zkl_tls_file_parse(file, use, bytes, name, copy, message);
    openssl.OPENSSL_cleanse(copy, tidy.size);
    free(copy);
    return done;
}

/* Adds a likely cause to the message of a failure. */
static void name_invisible(const char *password, char *message)
{
    char found[ZKL_INVISIBLE_SIZE];
    if (password == NULL || !zkl_invisible_find(zkl_password_tidy(password), "", found)) return;
    size_t used = strlen(message);
    snprintf(message + used, ZKL_TLS_MESSAGE_SIZE - used, "; the password %s", found);
}

bool zkl_tls_file_read(struct zkl_tls_file *file, enum zkl_tls_use use, const char *name,
                       const char *password, char *message)
{
    size_t size;
    char *text;
    int status = zkl_input_file_read(name, ZKL_TLS_FILE_SIZE_MAX - 1, &text, &size);
    if (status == -EFBIG)
        say(message, name, "too large for a certificate file");
    else if (status != 0)
        zkl_secret_explain_failure(name, status, message, ZKL_TLS_MESSAGE_SIZE);
    if (status != 0) return false;
    uint8_t *all = (uint8_t *)text;
    struct zkl_slice bytes = { all, size };
    bool is_pem = !BEGINS_WITH(bytes, jks) && !BEGINS_WITH(bytes, jceks) &&
                  !BEGINS_WITH(bytes, der);
    const char *problem = use != ZKL_TLS_KEY_STORE ? unreadable_list(bytes, is_pem) : NULL;
    openssl.ERR_clear_error();
    if (problem == NULL && is_pem) problem = zkl_pem_tidy(all, &bytes.size);
    if (problem != NULL) say(message, name, problem);
    bool done = problem == NULL &&
                (zkl_tls_file_parse(file, use, bytes, name, password, message) ||
                 parse_with_tidy_password(file, use, bytes, name, password, message));
    if (!done && problem == NULL) name_invisible(password, message);
    zkl_input_file_free(text, size);
    if (!done || file->key_count == 0 || !zkl_secret_is_public(name, message, ZKL_TLS_MESSAGE_SIZE))
        return done;
    zkl_tls_file_drop(file);
    return false;
}
