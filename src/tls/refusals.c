/* What was wrong with the other side, in words: as what it does, behind its name. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "tls/internal.h"
#include "tls/revocation.h"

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

void zkl_tls_write_name(const X509_NAME *name, char text[ZKL_TLS_NAMES_SIZE])
{
    char whole[1024];
    const char *shown = zkl_tls_write_subject(name, whole, sizeof(whole)) > 0 ? whole : "no name";
    text[0] = '\0';
    add(text, ZKL_TLS_NAMES_SIZE, shown, strlen(shown));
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
static void write_hosts(const X509 *certificate, char text[ZKL_TLS_NAMES_SIZE])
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
        if (text[0] != '\0') add(text, ZKL_TLS_NAMES_SIZE, ", ", 2);
        if (address[0] != '\0') {
            add(text, ZKL_TLS_NAMES_SIZE, address, strlen(address));
        } else {
            add(text, ZKL_TLS_NAMES_SIZE, (const char *)bytes, size);
        }
    }
    openssl.GENERAL_NAMES_free(names);
}

/* ---- Certificates. */

void zkl_tls_explain_hosts(const X509 *certificate, const char *expected, bool is_address,
                           char *message)
{
    char name[ZKL_TLS_NAMES_SIZE], hosts[ZKL_TLS_NAMES_SIZE];
    write_hosts(certificate, hosts);
    if (hosts[0] != '\0') {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE, "certificate is valid for %s, not for %s%s", hosts,
                 is_address ? "the address " : "", expected);
        return;
    }
    zkl_tls_write_name(openssl.X509_get_subject_name(certificate), name);
    snprintf(message, ZKL_TLS_MESSAGE_SIZE,
             "certificate has no host names (%s), so it is not valid for %s: it needs a "
             "subjectAltName",
             name, expected);
}

bool zkl_tls_has_extended_usage(X509 *certificate, int purpose)
{
    uint32_t usage = purpose == X509_PURPOSE_SSL_CLIENT ? XKU_SSL_CLIENT : XKU_SSL_SERVER | XKU_SGC;
    return (openssl.X509_get_extended_key_usage(certificate) & usage) != 0;
}

/* The extension because of which OpenSSL rejects the certificate for this purpose. */
static const char *restricting_extension(X509 *certificate, int purpose, bool is_ca)
{
    uint32_t usage = KU_DIGITAL_SIGNATURE | KU_KEY_AGREEMENT;
    if (purpose == X509_PURPOSE_SSL_SERVER) usage |= KU_KEY_ENCIPHERMENT;
    if (is_ca) usage = KU_KEY_CERT_SIGN;
    if (!zkl_tls_has_extended_usage(certificate, purpose)) return "extendedKeyUsage";
    return (openssl.X509_get_key_usage(certificate) & usage) == 0 ? "keyUsage" : "nsCertType";
}

static const char *why_no_ca(X509 *certificate)
{
    if ((openssl.X509_get_key_usage(certificate) & KU_KEY_CERT_SIGN) == 0)
        return "its keyUsage lacks keyCertSign";
    if (openssl.X509_get_extension_flags(certificate) & EXFLAG_V1)
        return "it is of version 1, and so lacks basicConstraints=CA:true";
    return "it lacks basicConstraints=CA:true";
}

static const char *signature_digest(X509 *certificate)
{
    int digest = NID_undef;
    openssl.X509_get_signature_info(certificate, &digest, NULL, NULL, NULL);
    if (digest == NID_undef) return "an unknown algorithm";
    return digest == NID_sha1 ? "SHA-1" : openssl.OBJ_nid2sn(digest);
}

void zkl_tls_explain_flaw(X509 *certificate, int error, int purpose, bool is_ca, char *message)
{
    const char *kind = is_ca ? "CA certificate" : "certificate";
    char name[ZKL_TLS_NAMES_SIZE] = "", issuer[ZKL_TLS_NAMES_SIZE] = "", when[32];
    const size_t size = ZKL_TLS_MESSAGE_SIZE;
    if (certificate != NULL) {
        zkl_tls_write_name(openssl.X509_get_subject_name(certificate), name);
        zkl_tls_write_name(openssl.X509_get_issuer_name(certificate), issuer);
    }
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        write_time(openssl.X509_get0_notAfter(certificate), when);
        snprintf(message, size, "%s expired on %s (%s)", kind, when, name);
        break;
    case X509_V_ERR_CERT_NOT_YET_VALID:
        write_time(openssl.X509_get0_notBefore(certificate), when);
        snprintf(message, size, "%s is not valid until %s (%s); check the system clock", kind, when,
                 name);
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
        snprintf(message, size, "%s was revoked (%s)", kind, name);
        break;
    case X509_V_ERR_CRL_HAS_EXPIRED:
        snprintf(message, size,
                 "cannot check the certificate for revocation: the CRL issued by %s has expired",
                 issuer);
        break;
    case X509_V_ERR_INVALID_PURPOSE:
        snprintf(message, size, "%s is not valid for %s authentication (%s): check its %s", kind,
                 purpose == X509_PURPOSE_SSL_CLIENT ? "client" : "server", name,
                 restricting_extension(certificate, purpose, is_ca));
        break;
    case X509_V_ERR_INVALID_CA:
        snprintf(message, size, "certificate is not valid as a CA (%s): %s", name,
                 why_no_ca(certificate));
        break;
    case X509_V_ERR_EE_KEY_TOO_SMALL:
    case X509_V_ERR_CA_KEY_TOO_SMALL:
        snprintf(message, size,
                 "%s has a key of %d bits, which is too weak for OpenSSL's security level (%s)",
                 kind, openssl.EVP_PKEY_get_bits(openssl.X509_get0_pubkey(certificate)), name);
        break;
    case X509_V_ERR_CA_MD_TOO_WEAK:
        snprintf(message, size,
                 "%s is signed with %s, which is too weak for OpenSSL's security level (%s)", kind,
                 signature_digest(certificate), name);
        break;
    default:
        snprintf(message, size, "%s verification failed (%s): %s", kind, name,
                 openssl.X509_verify_cert_error_string(error));
    }
}

static const char *cause_of(int error, const X509 *certificate)
{
    char hosts[ZKL_TLS_NAMES_SIZE];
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
    bool is_ca = openssl.X509_STORE_CTX_get_error_depth(checking) > 0;
    /* The peer's own certificate comes last, when all signatures have been verified. */
    X509 *revoked = is_right && !is_ca ? zkl_tls_find_revoked(checking) : NULL;
    /* Revocations count for whom there is a list. */
    if (!is_right && zkl_tls_lacks_list(checking)) {
        openssl.X509_STORE_CTX_set_error(checking, X509_V_OK);
        is_right = 1;
    }
    SSL *ssl = openssl.X509_STORE_CTX_get_ex_data(checking,
                                                  openssl.SSL_get_ex_data_X509_STORE_CTX_idx());
    struct zkl_tls *tls = openssl.SSL_get_ex_data(ssl, 0);
    X509 *certificate = openssl.X509_STORE_CTX_get_current_cert(checking);
    if (revoked != NULL) {
        openssl.X509_STORE_CTX_set_error(checking, X509_V_ERR_CERT_REVOKED);
        zkl_tls_explain_flaw(revoked, X509_V_ERR_CERT_REVOKED, 0, revoked != certificate,
                             zkl_tls_reason(tls));
        return 0;
    }
    if (is_right && is_ca) return 1;
    if (is_right || error == X509_V_ERR_HOSTNAME_MISMATCH ||
        error == X509_V_ERR_IP_ADDRESS_MISMATCH) {
        if (zkl_tls_match_peer(tls, certificate, !is_right) != ZKL_TLS_NO_MATCH) {
            openssl.X509_STORE_CTX_set_error(checking, X509_V_OK);
            return 1;
        }
        if (is_right) error = X509_V_ERR_HOSTNAME_MISMATCH;
        openssl.X509_STORE_CTX_set_error(checking, error);
        zkl_tls_explain_hosts(certificate, zkl_tls_peer(tls),
                              error == X509_V_ERR_IP_ADDRESS_MISMATCH, zkl_tls_reason(tls));
    } else {
        int purpose = openssl.SSL_is_server(ssl) == 1 ? X509_PURPOSE_SSL_CLIENT
                                                      : X509_PURPOSE_SSL_SERVER;
        zkl_tls_explain_flaw(certificate, error, purpose, is_ca, zkl_tls_reason(tls));
    }
    zkl_tls_set_cause(tls, cause_of(error, certificate));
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
        return "peer rejected our certificate: it was revoked, or one of its CAs was";
    case SSL3_AD_CERTIFICATE_EXPIRED:
        return "peer rejected our certificate: it has expired, or a CA certificate or the peer's "
               "revocation list (CRL) has expired; check the peer's log and clock";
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
    } else if (reason == SSL_R_CA_KEY_TOO_SMALL || reason == SSL_R_CA_MD_TOO_WEAK) {
        text = "cannot present our own certificate: one of its issuers in the trust store has a "
               "key or signature that is too weak for OpenSSL's security level";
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
