/* Opens the key stores and JAAS files of a server as its start would, without a socket or a thread. */
#ifndef ZKLUA_UV_DRY_START_H
#define ZKLUA_UV_DRY_START_H

#include "uv/serve.h"

/* One key store or JAAS file. Its texts are valid only during the call that reports it. */
struct zkl_credential {
    const char *use; /* "client-tls", "quorum-tls", "https", "client-sasl" or "quorum-sasl" */
    const char *file;
    const char *problem;   /* why a start fails; NULL: it does not */
    const char *handshake; /* quorum TLS: why this member rejects its own certificate; or NULL */
    bool is_untrusted;     /* the reason is its trust store, which may list only the others */
    bool is_wrong_host;    /* the reason is the host that the certificate is for */
    const char *unusable_ciphers; /* configured cipher suites that are never selected; or NULL */
    int64_t expires;       /* seconds since 1970; 0: no certificate */
    bool is_expiring;      /* a running server would report that date as near */
    char expired_list[ZKL_TLS_NAMES_SIZE]; /* the CA of an expired CRL in the trust store; or "" */
};

/* A finding about the certificates of a TLS port, as `preflight` prints it. */
struct zkl_certificate_finding {
    const char *check;   /* "client-certificates", "quorum-certificates" or "https-certificates" */
    const char *outcome; /* "info", "warning", "differs" or "unsafe" */
    const char *what, *advice;
};

struct zkl_dry_start_report {
    void (*credential)(void *user, const struct zkl_credential *credential);
    void (*finding)(void *user, const struct zkl_certificate_finding *finding); /* or NULL */
    void *user;
};

void zkl_dry_start(const struct zkl_serve_options *options,
                   const struct zkl_dry_start_report *report);

#endif
