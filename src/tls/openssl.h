/* What we use of OpenSSL, by the names that it has there: openssl.SSL_new(...). A build for version 3
 * also runs on 4, and the reverse, so use only what 3.0 and 4 have in common.
 *
 * Never call one of its functions without the table. The program has a libcrypto of its own inside,
 * for hashes, and an object of one library in the hands of the other ends badly. */
#ifndef ZKLUA_TLS_OPENSSL_H
#define ZKLUA_TLS_OPENSSL_H

#ifndef OPENSSL_API_COMPAT
#define OPENSSL_API_COMPAT 30000 /* 4 deprecates functions whose successors 3.0 lacks */
#endif

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdbool.h>

/* clang-format off */
#define ZKL_OPENSSL(X) \
    /* connections */ \
    X(SSL_new) X(SSL_free) X(SSL_set_bio) X(SSL_set_accept_state) X(SSL_set_connect_state) \
    X(SSL_set_ex_data) X(SSL_get_ex_data) X(SSL_get_ex_data_X509_STORE_CTX_idx) X(SSL_do_handshake) \
    X(SSL_read) X(SSL_write) X(SSL_shutdown) X(SSL_set_shutdown) \
    X(SSL_get_error) X(SSL_get0_param) X(SSL_ctrl) X(SSL_get1_session) X(SSL_set_session) \
    X(SSL_get_SSL_CTX) X(SSL_is_server) X(SSL_session_reused) X(SSL_get_version) X(SSL_get_current_cipher) \
    X(SSL_CIPHER_get_name) X(OPENSSL_cipher_name) X(SSL_get1_peer_certificate) X(SSL_get_verify_result) \
    X(SSL_SESSION_free) X(SSL_SESSION_get0_peer) X(SSL_SESSION_is_resumable) \
    /* contexts */ \
    X(OPENSSL_init_ssl) X(TLS_client_method) X(TLS_server_method) X(SSL_CTX_new) X(SSL_CTX_free) \
    X(SSL_CTX_ctrl) X(SSL_CTX_set_options) X(SSL_CTX_set_verify) X(SSL_CTX_set_cipher_list) \
    X(SSL_CTX_set_ciphersuites) X(SSL_CTX_use_certificate) X(SSL_CTX_use_PrivateKey) \
    X(SSL_CTX_check_private_key) X(SSL_CTX_get_cert_store) X(SSL_CTX_set_default_verify_paths) \
    X(SSL_CTX_load_verify_dir) X(SSL_CTX_use_cert_and_key) \
    X(SSL_CTX_get0_certificate) X(SSL_CTX_set_num_tickets) \
    /* memory, errors */ \
    X(BIO_meth_new) X(BIO_meth_set_read) X(BIO_meth_set_write) X(BIO_meth_set_ctrl) \
    X(BIO_new) X(BIO_new_mem_buf) X(BIO_free) X(BIO_set_data) X(BIO_get_data) \
    X(BIO_set_init) X(BIO_set_flags) X(BIO_clear_flags) \
    X(ERR_clear_error) X(ERR_peek_error) X(ERR_peek_last_error) X(ERR_reason_error_string) \
    X(CRYPTO_free) X(OPENSSL_cleanse) X(OPENSSL_sk_new_null) X(OPENSSL_sk_push) X(OPENSSL_sk_num) \
    X(OPENSSL_sk_value) X(OPENSSL_sk_free) X(OPENSSL_sk_pop_free) X(OPENSSL_sk_dup) X(OPENSSL_sk_shift) \
    /* key stores */ \
    X(d2i_PKCS12) X(PKCS12_free) X(PKCS12_mac_present) X(PKCS12_get0_mac) X(PKCS12_verify_mac) \
    X(PKCS12_unpack_authsafes) X(PKCS12_unpack_p7data) X(PKCS12_item_decrypt_d2i_ex) \
    X(PKCS12_AUTHSAFES_it) X(PKCS12_SAFEBAGS_it) X(PKCS12_SAFEBAG_get_nid) X(PKCS12_SAFEBAG_get_bag_nid) \
    X(PKCS12_SAFEBAG_get0_attr) X(PKCS12_SAFEBAG_get1_cert) X(PKCS12_SAFEBAG_get0_safes) \
    X(PKCS12_SAFEBAG_get0_p8inf) X(PKCS12_SAFEBAG_get0_pkcs8) X(PEM_read_bio_PKCS8) \
    X(d2i_PKCS8_PRIV_KEY_INFO) X(PKCS8_PRIV_KEY_INFO_it) X(PKCS8_PRIV_KEY_INFO_free) X(EVP_PKCS82PKEY) \
    X(d2i_X509_SIG) X(X509_SIG_get0) X(X509_SIG_free) X(PBE2PARAM_it) X(ASN1_SEQUENCE_ANY_it) \
    X(ASN1_TYPE_unpack_sequence) X(ASN1_item_free) X(ASN1_INTEGER_get_int64) X(ASN1_STRING_cmp) \
    X(OBJ_obj2nid) X(OPENSSL_utf82uni) X(OSSL_LIB_CTX_new) X(OSSL_LIB_CTX_free) X(OSSL_PROVIDER_load) \
    X(OSSL_PROVIDER_unload) X(EVP_MD_CTX_new) X(EVP_MD_CTX_free) X(EVP_sha1) X(EVP_DigestInit_ex) \
    X(EVP_DigestUpdate) X(EVP_DigestFinal_ex) X(d2i_X509) X(X509_up_ref) X(X509_cmp) X(X509_NAME_cmp) \
    X(X509_check_issued) X(X509_check_private_key) X(X509_check_purpose) \
    X(PKCS12_SAFEBAG_get0_attrs) X(X509at_get_attr_by_OBJ) X(OBJ_txt2obj) X(ASN1_OBJECT_free) X(OPENSSL_sk_delete) \
    /* explanations, and the review of stores */ \
    X(X509_get_extension_flags) X(X509_get_key_usage) X(X509_get_extended_key_usage) X(X509_check_ca) \
    X(X509_get_signature_info) X(OBJ_nid2sn) X(X509_get0_pubkey) X(EVP_PKEY_get_bits) X(EVP_PKEY_is_a) \
    X(EVP_PKEY_eq) X(X509_STORE_new) X(X509_STORE_free) X(X509_STORE_CTX_new) X(X509_STORE_CTX_free) \
    X(X509_STORE_CTX_init) X(X509_STORE_CTX_get0_param) X(X509_VERIFY_PARAM_set_auth_level) \
    X(X509_verify_cert) X(SSL_CTX_get_security_level) X(SSL_get1_supported_ciphers) \
    X(SSL_CIPHER_standard_name) X(SSL_CIPHER_get_kx_nid) \
    /* expiry dates */ \
    X(SSL_get0_verified_chain) X(X509_chain_up_ref) X(X509_STORE_get1_all_certs) X(X509_STORE_CTX_get0_store) \
    X(X509_STORE_CTX_get1_certs) X(X509_STORE_CTX_get1_crls) X(X509_VERIFY_PARAM_get_flags) \
    X(X509_CRL_get0_lastUpdate) X(X509_CRL_get0_nextUpdate) X(X509_CRL_get_ext_d2i) X(X509_check_akid) \
    X(AUTHORITY_KEYID_free) X(X509_verify) \
    /* revocation */ \
    X(X509_CRL_get0_by_cert) X(X509_CRL_get_issuer) X(X509_CRL_verify) X(X509_STORE_CTX_get0_chain) \
    X(ASN1_item_d2i) X(X509_ALGOR_it) X(X509_NAME_it) X(ASN1_TIME_it) X(PEM_read_bio) \
    X(X509_CRL_get_ext_by_NID) X(X509_CRL_get_ext) X(X509_EXTENSION_get_data) X(X509_CRL_get_REVOKED) \
    X(X509_REVOKED_get_ext_by_NID) X(X509_STORE_CTX_get0_current_crl) X(ISSUING_DIST_POINT_free) \
    /* hashes */ \
    X(EVP_Q_digest) \
    /* certificates */ \
    X(PEM_read_bio_X509) X(PEM_read_bio_X509_CRL) X(PEM_read_bio_PrivateKey) \
    X(EVP_PKEY_free) X(X509_free) X(X509_CRL_free) \
    X(X509_STORE_add_cert) X(X509_STORE_add_crl) X(X509_STORE_set_flags) \
    X(X509_STORE_CTX_get_ex_data) X(X509_STORE_CTX_get_error) X(X509_STORE_CTX_set_error) X(X509_STORE_CTX_get_current_cert) \
    X(X509_STORE_CTX_get_error_depth) X(X509_check_host) X(a2i_IPADDRESS) \
    X(ASN1_OCTET_STRING_free) X(X509_NAME_get_text_by_NID) X(X509_get_ext_by_NID) \
    X(X509_verify_cert_error_string) X(X509_VERIFY_PARAM_set1_host) X(X509_VERIFY_PARAM_set1_ip_asc) \
    X(X509_VERIFY_PARAM_set_hostflags) \
    X(X509_get_subject_name) X(X509_get_issuer_name) X(X509_get0_notBefore) X(X509_get0_notAfter) \
    X(X509_get_ext_d2i) X(X509_cmp_current_time) X(GENERAL_NAMES_free) \
    X(X509_NAME_entry_count) X(X509_NAME_get_entry) X(X509_NAME_ENTRY_get_object) \
    X(X509_NAME_ENTRY_get_data) X(X509_NAME_ENTRY_set) \
    X(OBJ_obj2txt) X(ASN1_STRING_get0_data) X(ASN1_STRING_length) X(ASN1_STRING_type) \
    X(i2d_ASN1_TYPE) X(ASN1_TYPE_new) X(ASN1_TYPE_set1) X(ASN1_TYPE_free) X(ASN1_TIME_to_tm)
/* clang-format on */

struct zkl_openssl {
#define X(name) typeof(name) *(name);
    ZKL_OPENSSL(X)
#undef X
    void (*set_host_syntax)(X509_VERIFY_PARAM *, int (*)(const char *, size_t)); /* NULL before 4 */
};
extern struct zkl_openssl openssl __attribute__((visibility("hidden")));

/* Opens the library, the first time. False: `message`, of `size` bytes, says what is missing. */
bool zkl_openssl_load(char *message, size_t size);

#endif
