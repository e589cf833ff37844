/* See dry_start.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/dry_start.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "ensemble/membership/config.h"
#include "tls/review.h"
#include "uv/common/secure.h"
#include "uv/peers/address_check.h"

enum { FLIGHTS_MAX = 8, HOST_SIZE = 256, CIPHERS_SIZE = 1024 };

/* Moves the output of one side of a handshake to the other. */
static void deliver(struct zkl_tls *from, struct zkl_tls *to)
{
    uint8_t unused[64];
    struct zkl_slice records = zkl_tls_output(from);
    if (records.size > 0) zkl_tls_feed(to, records);
    while (zkl_tls_read(to, unused, sizeof unused) > 0) continue;
    zkl_tls_sent(from, records.size);
}

/* The name that other members expect in this member's certificate; NULL: none, or not known. */
static const char *own_host(const struct zkl_serve_options *options, char host[HOST_SIZE])
{
    const struct zkl_member_address *own = options->ensemble->members;
    while (own->id != options->ensemble->id) own++;
    if (!options->quorum_tls->checks_names || zkl_host_is_wildcard(own->host)) return NULL;
    snprintf(host, HOST_SIZE, "%.*s", (int)own->host.size, (const char *)own->host.base);
    return host;
}

/* Completes the check of a certificate that has addresses instead of the name `host`. */
static bool resolves_to_certificate(const struct zkl_tls *tls, const char *host,
                                    char why[ZKL_TLS_MESSAGE_SIZE])
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *addresses = NULL;
    bool is_resolved = getaddrinfo(host, "0", &hints, &addresses) == 0;
    bool matches = is_resolved && zkl_addresses_match(tls, addresses);
    if (is_resolved) freeaddrinfo(addresses);
    if (matches) return true;
    zkl_tls_describe_mismatch(tls, why);
    size_t used = strlen(why);
    snprintf(why + used, ZKL_TLS_MESSAGE_SIZE - used, "%s",
             is_resolved ? " or an address that it resolves to" : ", which could not be resolved");
    return false;
}

/* Connects the member to itself in memory. `why` keeps the text of a failure. */
static void try_handshake(struct zkl_tls_context *accepting, struct zkl_tls_context *calling,
                          const char *host, struct zkl_credential *credential,
                          char why[ZKL_TLS_MESSAGE_SIZE])
{
    struct zkl_tls *sides[] = { zkl_tls_new(calling, host), zkl_tls_new(accepting, NULL) };
    for (int i = 0; i < FLIGHTS_MAX && sides[0] != NULL && sides[1] != NULL; i++) {
        struct zkl_tls *to = sides[i % 2];
        deliver(sides[1 - i % 2], to);
        if (zkl_tls_state(to) != ZKL_TLS_FAILED) continue;
        const char *cause = zkl_tls_cause(to) != NULL ? zkl_tls_cause(to) : "";
        snprintf(why, ZKL_TLS_MESSAGE_SIZE, "%s", zkl_tls_error(to));
        credential->handshake = why;
        credential->is_untrusted = strcmp(cause, "self_signed") == 0 ||
                                   strcmp(cause, "untrusted") == 0;
        credential->is_wrong_host = strcmp(cause, "wrong_host") == 0 ||
                                    strcmp(cause, "no_host") == 0;
        break;
    }
    for (int i = 0; i < 2 && credential->handshake == NULL; i++) {
        if (sides[i] == NULL || !zkl_tls_needs_address_check(sides[i]) ||
            resolves_to_certificate(sides[i], host, why))
            continue;
        credential->handshake = why;
        credential->is_wrong_host = true;
    }
    zkl_tls_free(sides[0]);
    zkl_tls_free(sides[1]);
}

struct review {
    const char *check;
    const struct zkl_dry_start_report *report;
};

static void add_finding(const struct review *review, const char *outcome, const char *what,
                        const char *advice)
{
    const struct zkl_certificate_finding finding = { review->check, outcome, what, advice };
    if (review->report->finding != NULL) review->report->finding(review->report->user, &finding);
}

static void on_difference(void *review, const struct zkl_tls_finding *finding)
{
    add_finding(review, finding->is_possible ? "warning" : "differs", finding->what,
                finding->advice);
}

/* Lets the server answer a client that accepts any certificate. */
static void try_server_hello(const struct review *review, struct zkl_tls_context *context,
                             const struct zkl_tls_options *tls)
{
    char message[2 * ZKL_TLS_MESSAGE_SIZE];
    const struct zkl_tls_options options = { .verify = ZKL_TLS_UNCHECKED,
                                             .ciphers = tls->ciphers,
                                             .min_version = tls->min_version };
    struct zkl_tls_context *calling = zkl_tls_context_new(&options, message);
    struct zkl_tls *client = calling != NULL ? zkl_tls_new(calling, NULL) : NULL;
    struct zkl_tls *server = zkl_tls_new(context, NULL);
    if (client != NULL && server != NULL) {
        deliver(server, client);
        deliver(client, server);
        snprintf(message, sizeof message, "a test handshake with %.400s fails: %s", tls->cert,
                 zkl_tls_error(server));
        if (zkl_tls_state(server) == ZKL_TLS_FAILED)
            add_finding(review, "unsafe", message, "replace the certificate or its issuer");
    }
    zkl_tls_free(client);
    zkl_tls_free(server);
    zkl_tls_context_free(calling);
}

static void describe_context(struct zkl_tls_context *context, struct zkl_credential *credential,
                             char ciphers[CIPHERS_SIZE])
{
    struct zkl_tls_dates dates = { 0 };
    zkl_tls_find_dates(context, NULL, time(NULL), &dates);
    credential->expires = dates.of[ZKL_TLS_CERTIFICATE].expires;
    credential->is_expiring = dates.of[ZKL_TLS_CERTIFICATE].is_near;
    const struct zkl_tls_date *list = &dates.of[ZKL_TLS_CRL];
    if (list->is_near && list->expires <= time(NULL)) strcpy(credential->expired_list, list->name);
    zkl_tls_unusable_ciphers(context, ciphers, CIPHERS_SIZE);
    if (ciphers[0] != '\0') credential->unusable_ciphers = ciphers;
}

static void check_port_tls(const char *use, const char *check, const struct zkl_tls_options *tls,
                           const struct zkl_dry_start_report *report)
{
    char message[ZKL_TLS_MESSAGE_SIZE], ciphers[CIPHERS_SIZE];
    struct zkl_credential credential = { .use = use, .file = tls->cert };
    struct review review = { check, report };
    struct zkl_tls_context *context = zkl_tls_context_new(tls, message);
    if (context == NULL) {
        credential.problem = message;
    } else {
        describe_context(context, &credential, ciphers);
        zkl_tls_review_stores(context, false, on_difference, &review);
        try_server_hello(&review, context, tls);
    }
    if (context != NULL && tls->verify != ZKL_TLS_UNCHECKED) {
        add_finding(&review, "info",
                    "client certificates that are in no store could not be checked. Unlike Java, "
                    "OpenSSL by default rejects a chain with a SHA-1 signature, an RSA key below "
                    "2048 bits or an extendedKeyUsage without clientAuth, and enforces the path "
                    "length and name constraints of a CA in the trust store",
                    "check each chain with `openssl verify -auth_level 2 -purpose sslclient`, or "
                    "connect with it to a zklua test server");
    }
    zkl_tls_context_free(context);
    report->credential(report->user, &credential);
}

static void check_quorum_tls(const struct zkl_serve_options *options,
                             const struct zkl_dry_start_report *report)
{
    char message[ZKL_TLS_MESSAGE_SIZE], host[HOST_SIZE], ciphers[CIPHERS_SIZE];
    struct zkl_tls_options tls = options->quorum_tls->options;
    const struct zkl_tls_options outgoing = zkl_secure_calling_options(&tls);
    struct zkl_credential credential = { .use = "quorum-tls", .file = tls.cert };
    struct review review = { "quorum-certificates", report };
    const char *name = own_host(options, host);
    if (name == NULL) tls.hosts = NULL; /* the other members' lists have its real name */
    struct zkl_tls_context *accepting = zkl_tls_context_new(&tls, message);
    struct zkl_tls_context *calling = accepting != NULL ? zkl_tls_context_new(&outgoing, message)
                                                        : NULL;
    if (calling != NULL) {
        describe_context(accepting, &credential, ciphers);
        zkl_tls_review_stores(accepting, true, on_difference, &review);
        try_handshake(accepting, calling, name, &credential, message);
    } else {
        credential.problem = message;
    }
    if (calling != NULL && options->quorum_tls->checks_names) {
        add_finding(&review, name != NULL ? "info" : "warning",
                    name != NULL ? "the certificates of other members were not checked. Each must "
                                   "be for the host of a server.N entry, which Apache ZooKeeper "
                                   "3.9.0 to 3.9.5 check only with fips-mode=false"
                                 : "the host in this member's certificate was not checked, because "
                                   "its server.N entry has a wildcard address. It must be the host "
                                   "that the other members' entries name",
                    "run preflight on every member, and give every observer a server.N entry");
    }
    zkl_tls_context_free(accepting);
    zkl_tls_context_free(calling);
    report->credential(report->user, &credential);
}

void zkl_dry_start(const struct zkl_serve_options *options,
                   const struct zkl_dry_start_report *report)
{
    char message[ZKL_SASL_MESSAGE_SIZE];
    if (options->tls != NULL)
        check_port_tls("client-tls", "client-certificates", options->tls, report);
    for (size_t i = 0; i < options->admin.port_count; i++) {
        const struct zkl_tls_options *https = &options->admin.ports[i].tls;
        if (https->cert != NULL) check_port_tls("https", "https-certificates", https, report);
    }
    if (options->quorum_tls != NULL) check_quorum_tls(options, report);
    if (options->logins.file != NULL) {
        struct zkl_credential credential = { .use = "client-sasl", .file = options->logins.file };
        if (!zkl_logins_check(&options->logins, message)) credential.problem = message;
        report->credential(report->user, &credential);
    }
    if (options->quorum_sasl.file != NULL) {
        struct zkl_credential credential = { .use = "quorum-sasl",
                                             .file = options->quorum_sasl.file };
        if (!zkl_quorum_sasl_check(&options->quorum_sasl, message)) credential.problem = message;
        report->credential(report->user, &credential);
    }
}
