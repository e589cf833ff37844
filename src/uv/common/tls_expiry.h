/* Warns in the log of the dates at which TLS stops working on a port. */
#ifndef ZKLUA_UV_TLS_EXPIRY_H
#define ZKLUA_UV_TLS_EXPIRY_H

#include "zklua/tls.h"

struct zkl_tls_expiry_log {
    struct {
        int64_t expires, at;
    } warned[ZKL_TLS_PARTS];
};

/* A date is logged when it comes near, when it passes, and once a day. */
void zkl_tls_expiry_warn(struct zkl_tls_expiry_log *log, enum zkl_tls_port port,
                         const struct zkl_tls_options *files, const struct zkl_tls_dates *dates,
                         int64_t now);

#endif
