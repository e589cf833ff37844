/* See bind_retry.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/peers/bind_retry.h"

#include <stdio.h>
#include <stdlib.h>

#include "uv/common/log.h"
#include "uv/host.h"
#include "uv/peers/lookup.h"
#include "wire/member_line.h"

enum { RETRY_MS = 1000, LOG_EVERY = 30 /* attempts */ };

struct zkl_bind_retry {
    uv_timer_t timer;
    struct zkl_host *host;
    struct zkl_lookup *lookup;
    struct zkl_bind_callbacks callbacks; /* `started` is NULL after its call */
    int64_t failures;
};

/* 0: unlimited. */
static int32_t attempts_max(const struct zkl_host *host)
{
    int32_t attempts = host->options->election_bind_attempts;
    return attempts < 0 ? ZKL_BIND_ATTEMPTS_DEFAULT : attempts;
}

/* Logs a failed attempt, and returns whether another one is allowed. */
static bool may_retry(const struct zkl_host *host, int64_t failures, const char *why)
{
    if (failures == attempts_max(host)) {
        zkl_log(ZKL_LOG_ERROR,
                "cannot listen for members at %s; myid makes this server.%lld: check that its "
                "entry names this host, or set electionPortBindRetry=0 to wait for that address",
                why, (long long)host->options->ensemble->id);
        return false;
    }
    if (failures % LOG_EVERY == 1) {
        zkl_log(ZKL_LOG_WARNING,
                "waiting for this member's own address, %s; retrying every second "
                "(electionPortBindRetry=%d)",
                why, (int)attempts_max(host));
    }
    return true;
}

static void report_start(struct zkl_bind_retry *retry)
{
    if (retry->callbacks.started != NULL) retry->callbacks.started(retry->host);
    retry->callbacks.started = NULL;
}

static void on_timer(uv_timer_t *timer);

static void count_failure(struct zkl_bind_retry *retry, const char *why)
{
    struct zkl_host *host = retry->host;
    if (!may_retry(host, ++retry->failures, why)) {
        retry->callbacks.failed(host);
        return;
    }
    if (retry->failures == ZKL_BIND_ATTEMPTS_DEFAULT) report_start(retry);
    uv_timer_start(&retry->timer, on_timer, RETRY_MS, 0);
}

static void attempt(struct zkl_bind_retry *retry)
{
    struct zkl_host *host = retry->host;
    struct zkl_listener_error error;
    if (!zkl_members_open(host->members, &error)) {
        count_failure(retry, error.text);
        return;
    }
    zkl_log(ZKL_LOG_INFO, "now listening for members");
    report_start(retry);
    zkl_bind_retry_end(host);
    zkl_host_wake(host);
}

static void on_found(void *user, struct addrinfo *addresses)
{
    struct zkl_bind_retry *retry = user;
    char address[ZKL_ADDRESS_SIZE], why[ZKL_ADDRESS_SIZE + 64];
    bool resolves = addresses != NULL;
    retry->lookup = NULL;
    if (resolves) freeaddrinfo(addresses);
    if (retry->host->stopping) return;
    if (resolves) {
        attempt(retry);
        return;
    }
    zkl_members_address(retry->host->members, ZKL_PORT_ELECTION, address);
    snprintf(why, sizeof why, "%s: cannot resolve the host name", address);
    count_failure(retry, why);
}

/* Binding resolves the name on the loop, so a thread first finds out whether that would block. */
static void on_timer(uv_timer_t *timer)
{
    struct zkl_bind_retry *retry = timer->data;
    struct zkl_host *host = retry->host;
    char name[ZKL_ADDRESS_SIZE];
    if (host->stopping) return;
    if (!host->options->quorum_at_every_address) {
        struct zkl_slice own = zkl_without_brackets(zkl_member_own(host->member)->host);
        snprintf(name, sizeof name, "%.*s", (int)own.size, (const char *)own.base);
        retry->lookup = zkl_lookup_begin(&host->loop, name, "0", on_found, retry);
    }
    if (retry->lookup == NULL) attempt(retry);
}

bool zkl_bind_retry_begin(struct zkl_host *host, struct zkl_bind_callbacks callbacks)
{
    struct zkl_listener_error error;
    if (zkl_members_open(host->members, &error)) return true;
    if (error.lacks_resources) {
        zkl_log(ZKL_LOG_ERROR, "cannot listen for members at %s", error.text);
        return false;
    }
    if (!may_retry(host, 1, error.text)) return false;
    struct zkl_bind_retry *retry = calloc(1, sizeof *retry);
    if (retry == NULL) {
        zkl_log(ZKL_LOG_ERROR, "out of memory");
        return false;
    }
    *retry = (struct zkl_bind_retry) { .host = host, .callbacks = callbacks, .failures = 1 };
    uv_timer_init(&host->loop, &retry->timer);
    retry->timer.data = retry;
    uv_update_time(&host->loop); /* loading the data may have taken long */
    uv_timer_start(&retry->timer, on_timer, RETRY_MS, 0);
    host->bind_retry = retry;
    return true;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void zkl_bind_retry_end(struct zkl_host *host)
{
    struct zkl_bind_retry *retry = host->bind_retry;
    if (retry == NULL) return;
    if (retry->lookup != NULL) zkl_lookup_abandon(retry->lookup);
    uv_close((uv_handle_t *)&retry->timer, on_closed);
    host->bind_retry = NULL;
}
