/* See hosts.h. */
#include "tls/hosts.h"

#include <string.h>

enum { ADDRESS_TEXT_SIZE = 64 };

static struct zkl_slice bytes_of(const ASN1_STRING *string)
{
    return (struct zkl_slice) { openssl.ASN1_STRING_get0_data(string),
                                (size_t)openssl.ASN1_STRING_length(string) };
}

/* An empty `wanted` matches every address. */
static bool is_wanted(const ASN1_OCTET_STRING *address, struct zkl_slice wanted)
{
    struct zkl_slice bytes = bytes_of(address);
    return wanted.size == 0 ||
           (bytes.size == wanted.size && memcmp(bytes.base, wanted.base, wanted.size) == 0);
}

static bool common_name_is_address(const X509 *certificate, struct zkl_slice wanted)
{
    char text[ADDRESS_TEXT_SIZE];
    int size = openssl.X509_NAME_get_text_by_NID(openssl.X509_get_subject_name(certificate),
                                                 NID_commonName, text, sizeof text);
    if (size <= 0 || (size_t)size != strlen(text) || size == (int)sizeof text - 1) return false;
    /* OpenSSL's parser ignores some characters after an address. */
    if (text[strspn(text, "0123456789abcdefABCDEF.:")] != '\0') return false;
    if (strchr(text, ':') == NULL && text[strspn(text, "0123456789.")] != '\0') return false;
    ASN1_OCTET_STRING *address = openssl.a2i_IPADDRESS(text);
    bool matches = address != NULL && is_wanted(address, wanted);
    openssl.ASN1_OCTET_STRING_free(address);
    return matches;
}

static bool has_address(const X509 *certificate, struct zkl_slice wanted, unsigned flags)
{
    if (openssl.X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) < 0) {
        return (flags & X509_CHECK_FLAG_NEVER_CHECK_SUBJECT) == 0 &&
               common_name_is_address(certificate, wanted);
    }
    GENERAL_NAMES *names = openssl.X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    const OPENSSL_STACK *list = (const OPENSSL_STACK *)names;
    bool matches = false;
    for (int i = 0; !matches && i < openssl.OPENSSL_sk_num(list); i++) {
        const GENERAL_NAME *name = openssl.OPENSSL_sk_value(list, i);
        matches = name->type == GEN_IPADD && is_wanted(name->d.iPAddress, wanted);
    }
    openssl.GENERAL_NAMES_free(names);
    return matches;
}

bool zkl_tls_match_address(X509 *certificate, struct zkl_slice address, unsigned flags)
{
    return address.size > 0 && has_address(certificate, address, flags);
}

enum zkl_tls_match zkl_tls_match_hosts(X509 *certificate, const char *const *hosts, unsigned flags,
                                       bool by_name)
{
    bool has_name = false;
    for (const char *const *host = hosts; *host != NULL; host++) {
        ASN1_OCTET_STRING *address = openssl.a2i_IPADDRESS(*host);
        bool matches = address != NULL && has_address(certificate, bytes_of(address), flags);
        has_name = has_name || address == NULL;
        openssl.ASN1_OCTET_STRING_free(address);
        size_t size = strlen(*host);
        if (size > 1 && (*host)[size - 1] == '.') size--; /* a fully qualified name */
        if (matches ||
            (by_name && openssl.X509_check_host(certificate, *host, size, flags, NULL) == 1))
            return ZKL_TLS_MATCH;
    }
    const struct zkl_slice any = { NULL, 0 };
    return has_name && has_address(certificate, any, flags) ? ZKL_TLS_MATCH_UNKNOWN
                                                            : ZKL_TLS_NO_MATCH;
}
