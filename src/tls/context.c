/* What connections share: options, certificates, whom to trust. */
#define _GNU_SOURCE /* timegm, FNM_CASEFOLD */

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "tls/files.h"
#include "tls/identity.h"
#include "tls/internal.h"
#include "tls/revocation.h"

#ifdef __APPLE__
#define st_ctim st_ctimespec
#endif

/* What shows that a file is another one, or that another mode lets us read it now: a chmod changes its inode
 * alone. */
struct version {
    dev_t device;
    ino_t number;
    off_t size;
    struct timespec changed;
};

struct zkl_tls_context {
    SSL_CTX *current;
    struct zkl_tls_options options; /* its strings are ours */
    struct version versions[3];     /* of ca, cert and key */
    time_t failed_at;               /* of the last reload; 0: it succeeded */
    int retry_s;
    char failure[ZKL_TLS_MESSAGE_SIZE];
    OPENSSL_STACK *peer_chains;
};

/* ---- What is asked for. */

static char *copy(const char *text, bool *ok)
{
    char *own = text != NULL ? strdup(text) : NULL;
    *ok = *ok && (text == NULL || own != NULL);
    return own;
}

static void drop_secret(const char *secret)
{
    if (secret == NULL) return;
    openssl.OPENSSL_cleanse((void *)(uintptr_t)secret, strlen(secret));
    free((void *)(uintptr_t)secret);
}

/* OpenSSL has one list for TLS 1.3 and one for what was before. Java's names for the latter begin as
 * those of the former do, and have "_WITH_" in them. */
static bool set_ciphers(SSL_CTX *current, const char *ciphers, int *min_version, char *message)
{
    char old[4096] = "", suites[1024] = "";
    char one[128], skipped[sizeof(one)] = "";
    while (*ciphers != '\0') {
        size_t size = strcspn(ciphers, ":, ");
        snprintf(one, sizeof(one), "%.*s", (int)size, ciphers);
        ciphers += size;
        ciphers += strspn(ciphers, ":, ");
        bool is_suite = strncmp(one, "TLS_", 4) == 0 && strstr(one, "_WITH_") == NULL;
        const char *name = strstr(one, "_WITH_") != NULL ? openssl.OPENSSL_cipher_name(one) : one;
        /* Java's lists have ciphers that OpenSSL lacks, and a signal that is no cipher. */
        if (strcmp(name, "(NONE)") == 0 || strcmp(one, "TLS_EMPTY_RENEGOTIATION_INFO_SCSV") == 0) {
            strcpy(skipped, one);
            continue;
        }
        char *list = is_suite ? suites : old;
        size_t room = is_suite ? sizeof(suites) : sizeof(old), used = strlen(list);
        if (size >= sizeof(one) || used + strlen(name) + 2 > room) {
            snprintf(message, ZKL_TLS_MESSAGE_SIZE, "ciphers: the list is too long");
            return false;
        }
        snprintf(list + used, room - used, "%s%s", used > 0 ? ":" : "", name);
    }
    if (old[0] == '\0' && suites[0] == '\0' && skipped[0] != '\0') {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE,
                 "ciphers: OpenSSL supports none of them, such as %s", skipped);
        return false;
    }
    if (old[0] == '\0' && *min_version < TLS1_3_VERSION) *min_version = TLS1_3_VERSION;
    bool ok = (suites[0] == '\0' || openssl.SSL_CTX_set_ciphersuites(current, suites) == 1) &&
              (old[0] == '\0' || openssl.SSL_CTX_set_cipher_list(current, old) == 1);
    if (!ok) {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE,
                 "ciphers: OpenSSL supports none of %.200s, or not all of the suites %.100s", old,
                 suites);
    }
    return ok;
}

static bool set_versions(SSL_CTX *current, const struct zkl_tls_options *options, char *message)
{
    static const int versions[] = { TLS1_VERSION, TLS1_1_VERSION, TLS1_2_VERSION, TLS1_3_VERSION };
    int min = options->min_version != 0 ? options->min_version : 12;
    if (min < 10 || min > 13) {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE,
                 "the minimum TLS version must be 1.0, 1.1, 1.2 or 1.3");
        return false;
    }
    int number = versions[min - 10];
    if (options->ciphers != NULL) {
        if (!set_ciphers(current, options->ciphers, &number, message)) return false;
    } else if (number < TLS1_2_VERSION) { /* their hashes are below what it takes for safe */
        openssl.SSL_CTX_set_cipher_list(current, "DEFAULT@SECLEVEL=0");
    }
    openssl.SSL_CTX_ctrl(current, SSL_CTRL_SET_MIN_PROTO_VERSION, number, NULL);
    return true;
}

/* ---- Files. */

enum { PATH_SIZE = 4096 };

/* A link that `openssl rehash` makes for a revocation list, or the usual name of one. */
static bool is_list_name(const char *path)
{
    return fnmatch("*/????????.r[0-9]*", path, 0) == 0 || fnmatch("*.crl", path, FNM_CASEFOLD) == 0;
}

/* Finds the next file of a CA directory that may have revocation lists. The links are not enough,
 * because `openssl rehash` makes none for a list that is damaged or in DER format. */
static bool next_list_file(DIR *directory, const char *name, char path[PATH_SIZE],
                           struct stat *about)
{
    for (struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;) {
        snprintf(path, PATH_SIZE, "%s/%s", name, entry->d_name);
        if (entry->d_name[0] == '.' || stat(path, about) != 0 || !S_ISREG(about->st_mode)) continue;
        bool may_be_list = fnmatch("*.pem", path, FNM_CASEFOLD) == 0 ||
                           fnmatch("*.der", path, FNM_CASEFOLD) == 0 ||
                           fnmatch("????????.[0-9]", entry->d_name, 0) == 0;
        /* An unreadable one is probably a private key. */
        if (is_list_name(path) || (may_be_list && access(path, R_OK) == 0)) return true;
    }
    return false;
}

/* OpenSSL reads a certificate when it needs it, which is much faster than reading all of them. */
static bool trust_directory(SSL_CTX *current, const char *name, char *message)
{
    char path[PATH_SIZE];
    struct stat about;
    DIR *directory = opendir(name);
    if (directory == NULL) {
        snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s: %s", name, strerror(errno));
        return false;
    }
    bool ok = openssl.SSL_CTX_load_verify_dir(current, name) == 1;
    while (ok && next_list_file(directory, name, path, &about)) {
        struct zkl_tls_file file = {};
        ok = zkl_tls_file_read(&file, ZKL_TLS_LISTS, path, NULL, message) &&
             zkl_tls_enforce_lists(openssl.SSL_CTX_get_cert_store(current), &file, path, message);
        if (ok && is_list_name(path) && openssl.OPENSSL_sk_num(file.revocations) == 0) {
            snprintf(message, ZKL_TLS_MESSAGE_SIZE,
                     "%.400s: no revocation list (CRL) found in this file; replace or remove it",
                     path);
            ok = false;
        }
        zkl_tls_file_drop(&file);
    }
    closedir(directory);
    return ok;
}

static bool trust(SSL_CTX *current, const struct zkl_tls_options *options, char *message)
{
    struct stat about;
    if (options->verify == ZKL_TLS_UNCHECKED) return true;
    /* Anyone can obtain a certificate from one of the system's CAs, so a server trusts none of them. */
    if (options->ca == NULL)
        return options->is_server || openssl.SSL_CTX_set_default_verify_paths(current) == 1;
    X509_STORE *store = openssl.SSL_CTX_get_cert_store(current);
    /* As Java has it: whoever is named is trusted, an authority or not. */
    openssl.X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    if (stat(options->ca, &about) == 0 && S_ISDIR(about.st_mode))
        return trust_directory(current, options->ca, message);
    struct zkl_tls_file file;
    if (!zkl_tls_file_read(&file, ZKL_TLS_TRUST_STORE, options->ca, options->ca_password, message))
        return false;
    int count = openssl.OPENSSL_sk_num(file.certificates);
    for (int i = 0; i < count; i++) {
        openssl.X509_STORE_add_cert(store, openssl.OPENSSL_sk_value(file.certificates, i));
    }
    if (count == 0)
        snprintf(message, ZKL_TLS_MESSAGE_SIZE, "%s: no certificate found in this file",
                 options->ca);
    bool ok = count > 0 && zkl_tls_enforce_lists(store, &file, options->ca, message);
    zkl_tls_file_drop(&file);
    return ok;
}

static bool show(SSL_CTX *current, const struct zkl_tls_options *options, char *message)
{
    if (options->cert != NULL) return zkl_tls_use_identity(current, options, message);
    if (!options->is_server) return true;
    snprintf(message, ZKL_TLS_MESSAGE_SIZE, "a TLS server requires a certificate");
    return false;
}

/* ---- All of it. */

static SSL_CTX *build(const struct zkl_tls_options *options, char *message)
{
    SSL_CTX *current = openssl.SSL_CTX_new(options->is_server ? openssl.TLS_server_method()
                                                              : openssl.TLS_client_method());
    if (current == NULL) {
        const char *reason = openssl.ERR_reason_error_string(openssl.ERR_peek_last_error());
        snprintf(message, ZKL_TLS_MESSAGE_SIZE,
                 "OpenSSL cannot create a context: %s; check its configuration (openssl.cnf, "
                 "OPENSSL_CONF)",
                 reason != NULL ? reason : "no reason given");
        openssl.ERR_clear_error();
        return NULL;
    }
    openssl.SSL_CTX_set_options(current, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    openssl.SSL_CTX_ctrl(current, SSL_CTRL_MODE,
                         SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                             SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER,
                         NULL);
    /* Sessions lie with the client: encrypted, in tickets. Who has to show a certificate shows it
     * each time, or a revocation would come late. */
    openssl.SSL_CTX_ctrl(current, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
    if (options->is_server && options->verify != ZKL_TLS_UNCHECKED) {
        openssl.SSL_CTX_set_options(current, SSL_OP_NO_TICKET);
        openssl.SSL_CTX_set_num_tickets(current, 0);
    }
    int mode = SSL_VERIFY_NONE;
    if (options->verify != ZKL_TLS_UNCHECKED) {
        mode = SSL_VERIFY_PEER;
        if (options->verify == ZKL_TLS_REQUIRED) mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    }
    /* Where nobody checks, what is wrong with a certificate is no reason for what fails later. */
    openssl.SSL_CTX_set_verify(current, mode, mode != SSL_VERIFY_NONE ? zkl_tls_on_verify : NULL);
    if (!set_versions(current, options, message) || !trust(current, options, message) ||
        !show(current, options, message)) {
        openssl.SSL_CTX_free(current);
        current = NULL;
    }
    openssl.ERR_clear_error();
    return current;
}

/* A directory does not change when a file in it is overwritten, so this stands in for its size. */
static off_t sum_of_lists(const char *name)
{
    char path[PATH_SIZE];
    off_t sum = 0;
    DIR *directory = opendir(name);
    for (struct stat about; next_list_file(directory, name, path, &about);)
        sum += about.st_size + about.st_ctim.tv_sec + about.st_ctim.tv_nsec;
    if (directory != NULL) closedir(directory);
    return sum;
}

/* True when one of the files is another than it was. A FIFO among them cancels the retries. */
static bool look(struct zkl_tls_context *context)
{
    const char *names[] = { context->options.ca, context->options.cert, context->options.key };
    bool changed = false;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct stat about;
        if (names[i] == NULL || stat(names[i], &about) != 0) continue;
        if (S_ISFIFO(about.st_mode)) context->failed_at = 0; /* a retry would wait for a writer */
        if (S_ISDIR(about.st_mode)) about.st_size = sum_of_lists(names[i]);
        struct version *old = &context->versions[i];
        changed = changed || old->device != about.st_dev || old->number != about.st_ino ||
                  old->size != about.st_size || old->changed.tv_sec != about.st_ctim.tv_sec ||
                  old->changed.tv_nsec != about.st_ctim.tv_nsec;
        *old = (struct version) { about.st_dev, about.st_ino, about.st_size, about.st_ctim };
    }
    return changed;
}

struct zkl_tls_context *zkl_tls_context_new(const struct zkl_tls_options *options, char *message)
{
    if (!zkl_openssl_load(message, ZKL_TLS_MESSAGE_SIZE)) return NULL;
    struct zkl_tls_context *context = calloc(1, sizeof(*context));
    snprintf(message, ZKL_TLS_MESSAGE_SIZE, "out of memory");
    if (context == NULL || !zkl_tls_prepare()) {
        free(context);
        return NULL;
    }
    context->peer_chains = openssl.OPENSSL_sk_new_null();
    bool ok = context->peer_chains != NULL;
    context->options = *options;
    context->options.ca = copy(options->ca, &ok);
    context->options.ca_password = copy(options->ca_password, &ok);
    context->options.cert = copy(options->cert, &ok);
    context->options.key = copy(options->key, &ok);
    context->options.password = copy(options->password, &ok);
    context->options.ciphers = copy(options->ciphers, &ok);
    look(context); /* first: what changes while it is read is read again */
    if (ok) context->current = build(&context->options, message);
    if (context->current == NULL) {
        zkl_tls_context_free(context);
        return NULL;
    }
    return context;
}

void zkl_tls_context_free(struct zkl_tls_context *context)
{
    if (context == NULL) return;
    openssl.SSL_CTX_free(context->current);
    while (openssl.OPENSSL_sk_num(context->peer_chains) > 0)
        zkl_tls_certificates_free(openssl.OPENSSL_sk_shift(context->peer_chains));
    openssl.OPENSSL_sk_free(context->peer_chains);
    drop_secret(context->options.password);
    drop_secret(context->options.ca_password);
    free((void *)(uintptr_t)context->options.ca);
    free((void *)(uintptr_t)context->options.cert);
    free((void *)(uintptr_t)context->options.key);
    free((void *)(uintptr_t)context->options.ciphers);
    free(context);
}

bool zkl_tls_context_refresh(struct zkl_tls_context *context, bool may_retry, char *message)
{
    enum { RETRY_MAX_S = 31 };
    bool has_changed = look(context);
    bool retries = may_retry && context->failed_at != 0 &&
                   llabs(time(NULL) - context->failed_at) >= context->retry_s;
    if (!has_changed && !retries) return true;
    SSL_CTX *fresh = build(&context->options, message);
    context->failed_at = fresh == NULL ? time(NULL) : 0;
    if (has_changed || context->retry_s < RETRY_MAX_S)
        context->retry_s = has_changed ? 0 : 2 * context->retry_s + 1;
    if (fresh == NULL) {
        bool is_reported = !has_changed && strcmp(context->failure, message) == 0;
        snprintf(context->failure, sizeof context->failure, "%s", message);
        return is_reported;
    }
    openssl.SSL_CTX_free(context->current); /* connections keep theirs */
    context->current = fresh;
    return true;
}

SSL_CTX *zkl_tls_context_current(const struct zkl_tls_context *context)
{
    return context->current;
}

bool zkl_tls_context_is_server(const struct zkl_tls_context *context)
{
    return context->options.is_server;
}

bool zkl_tls_context_checks(const struct zkl_tls_context *context)
{
    return context->options.verify != ZKL_TLS_UNCHECKED;
}

/* The CN of a subject is no name of a host any more, for browsers since 2017. */
unsigned zkl_tls_context_host_flags(const struct zkl_tls_context *context)
{
    return X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS |
           (context->options.takes_common_name ? 0 : X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
}

const char *const *zkl_tls_context_hosts(const struct zkl_tls_context *context)
{
    return context->options.hosts;
}

const struct zkl_tls_options *zkl_tls_context_options(const struct zkl_tls_context *context)
{
    return &context->options;
}

OPENSSL_STACK *zkl_tls_context_peer_chains(const struct zkl_tls_context *context)
{
    return context->peer_chains;
}

int64_t zkl_tls_seconds(const ASN1_TIME *time)
{
    struct tm when;
    return time != NULL && openssl.ASN1_TIME_to_tm(time, &when) == 1 ? timegm(&when) : 0;
}

int64_t zkl_tls_expiry(const X509 *certificate)
{
    return certificate != NULL ? zkl_tls_seconds(openssl.X509_get0_notAfter(certificate)) : 0;
}

bool zkl_tls_is_valid_now(const X509 *certificate)
{
    return openssl.X509_cmp_current_time(openssl.X509_get0_notBefore(certificate)) < 0 &&
           openssl.X509_cmp_current_time(openssl.X509_get0_notAfter(certificate)) > 0;
}

bool zkl_tls_is_root(X509 *certificate)
{
    return (openssl.X509_get_extension_flags(certificate) & EXFLAG_SS) != 0;
}

int64_t zkl_tls_context_expires(const struct zkl_tls_context *context)
{
    return zkl_tls_expiry(openssl.SSL_CTX_get0_certificate(context->current));
}
