/* What was wrong with the other side, in words: as what it does, behind its name. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "tls/internal.h"

enum { NAMES_SIZE = 160 }; /* of what a certificate is for: enough to see that it is another's */

/* ---- Parts of sentences. */

/* A peer that nobody knows yet chose these bytes, and they may end on a terminal. */
static void add(char *text, size_t size, const char *bytes, size_t count)
{
    size_t used = strlen(text);
    for (size_t i = 0; i < count && used + 1 < size; i++) {
        text[used++] = bytes[i] >= ' ' && bytes[i] <= '~' ? bytes[i] : '?';
    }
    text[used] = '\0';
}

static void write_name(X509_NAME *name, char text[NAMES_SIZE])
{
    char whole[1024];
    const char *shown = zkl_tls_write_subject(name, whole, sizeof(whole)) > 0 ? whole : "no name";
    text[0] = '\0';
    add(text, NAMES_SIZE, shown, strlen(shown));
}

static void write_time(const ASN1_TIME *time, char text[32])
{
    struct tm when;
    if (openssl.ASN1_TIME_to_tm(time, &when) != 1 ||
        strftime(text, 32, "%Y-%m-%d %H:%M UTC", &when) == 0) {
        snprintf(text, 32, "an unknown time");
    }
}

/* The hosts and addresses that a certificate is for. */
static void write_hosts(const X509 *certificate, char text[NAMES_SIZE])
{
    GENERAL_NAMES *names = openssl.X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    const OPENSSL_STACK *list = (const OPENSSL_STACK *)names;
    text[0] = '\0';
    for (int i = 0; i < openssl.OPENSSL_sk_num(list); i++) {
        const GENERAL_NAME *name = openssl.OPENSSL_sk_value(list, i);
        if (name->type != GEN_DNS && name->type != GEN_IPADD) continue;
        const uint8_t *bytes = openssl.ASN1_STRING_get0_data(name->d.ia5);
        size_t size = (size_t)openssl.ASN1_STRING_length(name->d.ia5);
        char address[40] = "";
        if (name->type == GEN_IPADD && size == 4) {
            snprintf(address, sizeof(address), "%d.%d.%d.%d", bytes[0], bytes[1], bytes[2],
                     bytes[3]);
        } else if (name->type == GEN_IPADD && size == 16) {
            for (int word = 0; word < 8; word++) {
                size_t used = strlen(address);
                snprintf(address + used, sizeof(address) - used, "%s%x", word > 0 ? ":" : "",
                         bytes[2 * word] << 8 | bytes[2 * word + 1]);
            }
        }
        if (text[0] != '\0') add(text, NAMES_SIZE, ", ", 2);
        if (address[0] != '\0') {
            add(text, NAMES_SIZE, address, strlen(address));
        } else {
            add(text, NAMES_SIZE, (const char *)bytes, size);
        }
    }
    openssl.GENERAL_NAMES_free(names);
}

/* ---- Certificates. */

void zkl_tls_explain_hosts(const X509 *certificate, const char *expected, bool is_address,
                           char *message)
{
    char name[NAMES_SIZE], hosts[NAMES_SIZE];
    write_hosts(certificate, hosts);
    if (hosts[0] != '\0') {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE, "certificate is valid for %s, not for %s%s", hosts,
                 is_address ? "the address " : "", expected);
        return;
    }
    write_name(openssl.X509_get_subject_name(certificate), name);
    snprintf(message, ZKL_TLS_MESSAGE_SIZE,
             "certificate has no host names (%s), so it is not valid for %s: it needs a "
             "subjectAltName",
             name, expected);
}

static void explain_certificate(const struct zkl_tls *tls, bool is_server, int error,
                                const X509 *certificate, char *message)
{
    char name[NAMES_SIZE] = "", issuer[NAMES_SIZE] = "", when[32];
    const size_t size = ZKL_TLS_MESSAGE_SIZE;
    if (certificate != NULL) {
        write_name(openssl.X509_get_subject_name(certificate), name);
        write_name(openssl.X509_get_issuer_name(certificate), issuer);
    }
    switch (error) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        zkl_tls_explain_hosts(certificate, zkl_tls_peer(tls),
                              error == X509_V_ERR_IP_ADDRESS_MISMATCH, message);
        break;
    case X509_V_ERR_CERT_HAS_EXPIRED:
        write_time(openssl.X509_get0_notAfter(certificate), when);
        snprintf(message, size, "certificate expired on %s (%s)", when, name);
        break;
    case X509_V_ERR_CERT_NOT_YET_VALID:
        write_time(openssl.X509_get0_notBefore(certificate), when);
        snprintf(message, size, "certificate is not valid until %s (%s); check the system clock",
                 when, name);
        break;
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
        snprintf(message, size, "untrusted self-signed certificate (%s)", name);
        break;
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
        snprintf(message, size, "certificate was issued by an untrusted certificate authority: %s",
                 issuer);
        break;
    case X509_V_ERR_CERT_REVOKED:
        snprintf(message, size, "certificate was revoked (%s)", name);
        break;
    case X509_V_ERR_CRL_HAS_EXPIRED:
        snprintf(message, size,
                 "cannot check the certificate for revocation: the CRL issued by %s has expired",
                 issuer);
        break;
    case X509_V_ERR_INVALID_PURPOSE:
        snprintf(message, size,
                 "certificate is not valid for %s authentication (%s): check its extendedKeyUsage",
                 is_server ? "client" : "server", name);
        break;
    default:
        snprintf(message, size, "certificate verification failed (%s): %s", name,
                 openssl.X509_verify_cert_error_string(error));
    }
}

static const char *cause_of(int error, const X509 *certificate)
{
    char hosts[NAMES_SIZE];
    switch (error) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        write_hosts(certificate, hosts);
        return hosts[0] != '\0' ? "wrong_host" : "no_host";
    case X509_V_ERR_CERT_HAS_EXPIRED:
        return "expired";
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
        return "self_signed";
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
        return "untrusted";
    default:
        return NULL;
    }
}

int zkl_tls_on_verify(int is_right, X509_STORE_CTX *checking)
{
    int error = openssl.X509_STORE_CTX_get_error(checking);
    /* Revocations count for whom there is a list. */
    if (!is_right && error == X509_V_ERR_UNABLE_TO_GET_CRL) {
        openssl.X509_STORE_CTX_set_error(checking, X509_V_OK);
        is_right = 1;
    }
    SSL *ssl = openssl.X509_STORE_CTX_get_ex_data(checking,
                                                  openssl.SSL_get_ex_data_X509_STORE_CTX_idx());
    struct zkl_tls *tls = openssl.SSL_get_ex_data(ssl, 0);
    X509 *certificate = openssl.X509_STORE_CTX_get_current_cert(checking);
    if (is_right && openssl.X509_STORE_CTX_get_error_depth(checking) > 0) return 1;
    if (is_right || error == X509_V_ERR_HOSTNAME_MISMATCH ||
        error == X509_V_ERR_IP_ADDRESS_MISMATCH) {
        if (zkl_tls_match_peer(tls, certificate, !is_right) != ZKL_TLS_NO_MATCH) {
            openssl.X509_STORE_CTX_set_error(checking, X509_V_OK);
            return 1;
        }
        if (is_right) error = X509_V_ERR_HOSTNAME_MISMATCH;
        openssl.X509_STORE_CTX_set_error(checking, error);
    }
    zkl_tls_set_cause(tls, cause_of(error, certificate));
    explain_certificate(tls, openssl.SSL_is_server(ssl) == 1, error, certificate,
                        zkl_tls_reason(tls));
    return 0;
}

/* ---- Everything else. */

/* What the other side has told us, by the number of its alert. */
static const char *told(int alert)
{
    switch (alert) {
    case SSL3_AD_HANDSHAKE_FAILURE:
        return "peer rejected the TLS handshake: no cipher in common, or it requires a client "
               "certificate";
    case SSL3_AD_BAD_CERTIFICATE:
        return "peer rejected our certificate, or requires one";
    case SSL3_AD_UNSUPPORTED_CERTIFICATE:
        return "peer rejected our certificate: unsupported certificate type";
    case SSL3_AD_CERTIFICATE_REVOKED:
        return "peer rejected our certificate: it was revoked";
    case SSL3_AD_CERTIFICATE_EXPIRED:
        return "peer rejected our certificate: it has expired";
    case SSL3_AD_CERTIFICATE_UNKNOWN:
        return "peer rejected our certificate";
    case TLS1_AD_UNKNOWN_CA:
        return "peer rejected our certificate: unknown certificate authority";
    case TLS1_AD_ACCESS_DENIED:
        return "peer rejected our certificate: access denied";
    case TLS1_AD_PROTOCOL_VERSION:
        return "peer supports none of the enabled TLS versions";
    case TLS1_AD_INSUFFICIENT_SECURITY:
        return "peer requires stronger ciphers";
    case TLS1_AD_UNRECOGNIZED_NAME:
        return "peer does not recognize the requested server name (SNI)";
    case TLS13_AD_CERTIFICATE_REQUIRED:
        return "peer requires a client certificate, but none is configured";
    default:
        return NULL;
    }
}

void zkl_tls_explain(bool is_server, char *message)
{
    unsigned long error = openssl.ERR_peek_error();
    int reason = ERR_GET_REASON(error);
    const char *text = NULL;
    if (reason > SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + 255) {
        text = told(reason - SSL_AD_REASON_OFFSET);
    } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
        text = "client certificate required but not presented";
    } else if (reason == SSL_R_NO_SHARED_CIPHER) {
        text = "no cipher in common with the peer";
    } else if (reason == SSL_R_UNSUPPORTED_PROTOCOL || reason == SSL_R_VERSION_TOO_LOW) {
        text = "peer supports only TLS versions below the configured minimum";
    } else if (reason == SSL_R_WRONG_VERSION_NUMBER) {
        text = "peer is not using TLS";
    }
    if (text != NULL) {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s", text);
        return;
    }
    text = openssl.ERR_reason_error_string(error);
    snprintf(message, ZKL_TLS_MESSAGE_SIZE, "TLS protocol error%s: %s",
             is_server ? "" : " (the server may not be using TLS)",
             text != NULL ? text : "unknown reason");
}
