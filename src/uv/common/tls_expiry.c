/* See tls_expiry.h. */
#define _POSIX_C_SOURCE 200809L /* gmtime_r */

#include "uv/common/tls_expiry.h"

#include <time.h>

#include "uv/common/log.h"

enum { DAY_S = 86400 };

static void warn(enum zkl_tls_port port, int part, const struct zkl_tls_date *date,
                 const char *file, bool is_over)
{
    static const char *const PEERS[ZKL_TLS_PORTS] = { "client", "member", "admin HTTP client" };
    static const char *const PARTS[ZKL_TLS_PARTS] = { "certificate", "CA certificate ",
                                                      "revocation list (CRL) of " };
    char text[32];
    struct tm when;
    time_t expires = (time_t)date->expires;
    bool is_own = part == ZKL_TLS_CERTIFICATE;
    if (gmtime_r(&expires, &when) == NULL) return;
    strftime(text, sizeof text, "%Y-%m-%d %H:%M UTC", &when);
    zkl_log(
        ZKL_LOG_WARNING,
        "the %s%s in %s %s on %s: %s no %s%s can connect with TLS; replace the file (no restart "
        "is needed)",
        PARTS[part], is_own ? "" : date->name, file, is_over ? "expired" : "expires", text,
        is_over ? "now" : "after that,", PEERS[port], is_own ? "" : " that depends on it");
}

void zkl_tls_expiry_warn(struct zkl_tls_expiry_log *log, enum zkl_tls_port port,
                         const struct zkl_tls_options *files, const struct zkl_tls_dates *dates,
                         int64_t now)
{
    for (int part = 0; part < ZKL_TLS_PARTS; part++) {
        const struct zkl_tls_date *date = &dates->of[part];
        int64_t last = log->warned[part].at;
        bool is_over = date->expires <= now;
        bool is_logged = log->warned[part].expires == date->expires &&
                         last / DAY_S == now / DAY_S && (date->expires <= last) == is_over;
        log->warned[part].expires = date->is_near ? date->expires : 0;
        log->warned[part].at = now;
        if (date->is_near && !is_logged)
            warn(port, part, date, date->is_in_trust_store ? files->ca : files->cert, is_over);
    }
}
