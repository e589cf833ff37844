/* The dates at which TLS stops working on a port of the server. */
#ifndef ZKLUA_TLS_DATES_H
#define ZKLUA_TLS_DATES_H

#include "zklua/base.h"

enum zkl_tls_port { ZKL_TLS_CLIENT_PORT, ZKL_TLS_QUORUM_PORT, ZKL_TLS_ADMIN_PORT, ZKL_TLS_PORTS };
enum zkl_tls_part { ZKL_TLS_CERTIFICATE, ZKL_TLS_CA, ZKL_TLS_CRL, ZKL_TLS_PARTS };

enum { ZKL_TLS_NAMES_SIZE = 160 };

struct zkl_tls_date {
    int64_t expires; /* seconds since 1970; 0: the port has no such part */
    bool is_near;    /* it is time to warn: see zkl_tls_is_near */
    bool is_in_trust_store;
    char name[ZKL_TLS_NAMES_SIZE]; /* the subject, or the issuer of a CRL */
};

/* For each part, the first date that is near, or else the first date. */
struct zkl_tls_dates {
    struct zkl_tls_date of[ZKL_TLS_PARTS];
};

#endif
