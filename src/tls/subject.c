/* The name in a certificate, byte for byte as Java's X500Principal.getName() writes it: ACLs hold it.
 * That is RFC 2253 with two ways of its own: only the nine keywords of that document, and any other
 * value as the hexadecimal digits of its DER. */
#include <string.h>

#include "tls/internal.h"

struct writer {
    char *text;
    size_t size, used;
    bool failed;
};

static void put(struct writer *writer, char byte)
{
    if (writer->used + 1 >= writer->size) {
        writer->failed = true;
        return;
    }
    writer->text[writer->used++] = byte;
}

static void put_text(struct writer *writer, const char *text)
{
    while (*text != '\0') put(writer, *text++);
}

static const char *keyword_of(const char *oid)
{
    static const struct {
        const char *oid, *keyword;
    } known[] = {
        { "2.5.4.3", "CN" },
        { "2.5.4.6", "C" },
        { "2.5.4.7", "L" },
        { "2.5.4.8", "ST" },
        { "2.5.4.10", "O" },
        { "2.5.4.11", "OU" },
        { "2.5.4.9", "STREET" },
        { "0.9.2342.19200300.100.1.25", "DC" },
        { "0.9.2342.19200300.100.1.1", "UID" },
    };
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (strcmp(oid, known[i].oid) == 0) return known[i].keyword;
    }
    return NULL;
}

static void put_der(struct writer *writer, const ASN1_STRING *value)
{
    static const char digits[] = "0123456789abcdef";
    ASN1_TYPE *typed = openssl.ASN1_TYPE_new();
    uint8_t *der = NULL;
    int size = -1;
    if (typed != NULL &&
        openssl.ASN1_TYPE_set1(typed, openssl.ASN1_STRING_type(value), value) == 1) {
        size = openssl.i2d_ASN1_TYPE(typed, &der);
    }
    put(writer, '#');
    writer->failed = writer->failed || size < 0;
    for (int i = 0; i < size; i++) {
        put(writer, digits[der[i] >> 4]);
        put(writer, digits[der[i] & 15]);
    }
    openssl.CRYPTO_free(der, __FILE__, __LINE__);
    openssl.ASN1_TYPE_free(typed);
}

static void put_string(struct writer *writer, const ASN1_STRING *value)
{
    const char *text = (const char *)openssl.ASN1_STRING_get0_data(value);
    int size = openssl.ASN1_STRING_length(value), first = 0, last = size;
    while (first < size && (text[first] == ' ' || text[first] == '\r')) first++;
    while (last > first && (text[last - 1] == ' ' || text[last - 1] == '\r')) last--;
    for (int i = 0; i < size; i++) {
        if (text[i] == '\0') {
            put_text(writer, "\\00");
            continue;
        }
        if (i < first || i >= last || strchr(",=+<>#;\"\\", text[i]) != NULL) put(writer, '\\');
        put(writer, text[i]);
    }
}

static void put_attribute(struct writer *writer, const X509_NAME_ENTRY *entry)
{
    char oid[128];
    const ASN1_STRING *value = openssl.X509_NAME_ENTRY_get_data(entry);
    openssl.OBJ_obj2txt(oid, sizeof(oid), openssl.X509_NAME_ENTRY_get_object(entry), 1);
    const char *keyword = keyword_of(oid);
    int type = openssl.ASN1_STRING_type(value);
    bool is_text = type == V_ASN1_UTF8STRING || type == V_ASN1_PRINTABLESTRING ||
                   type == V_ASN1_T61STRING || type == V_ASN1_IA5STRING ||
                   type == V_ASN1_GENERALSTRING || type == V_ASN1_BMPSTRING ||
                   type == V_ASN1_UNIVERSALSTRING;
    put_text(writer, keyword != NULL ? keyword : oid);
    put(writer, '=');
    if (keyword != NULL && is_text) {
        put_string(writer, value);
    } else {
        put_der(writer, value);
    }
}

/* Its length; `size`: it does not fit, and only a part of it is there. */
size_t zkl_tls_write_subject(const X509_NAME *name, char *text, size_t size)
{
    struct writer writer = { text, size, 0, size == 0 };
    int end = openssl.X509_NAME_entry_count(name);
    /* From the last to the first; of those that belong together the first one first. */
    while (end > 0) {
        int begin = end - 1;
        int set = openssl.X509_NAME_ENTRY_set(openssl.X509_NAME_get_entry(name, begin));
        while (begin > 0 &&
               openssl.X509_NAME_ENTRY_set(openssl.X509_NAME_get_entry(name, begin - 1)) == set) {
            begin--;
        }
        if (writer.used > 0) put(&writer, ',');
        for (int i = begin; i < end; i++) {
            if (i > begin) put(&writer, '+');
            put_attribute(&writer, openssl.X509_NAME_get_entry(name, i));
        }
        end = begin;
    }
    if (size > 0) text[writer.used] = '\0';
    return writer.failed ? size : writer.used;
}
