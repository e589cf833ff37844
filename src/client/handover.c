/* Two clients of one session: see handover.h. */
#include "client/handover.h"

#include <string.h>

#include "base/bounds.h"
#include "base/memory.h"
#include "client/internal.h"

static const struct zkl_credential *credential_at(const struct zkl_list *at)
{
    return ZKL_LIST_ELEMENT(at, struct zkl_credential, link);
}

void zkl_client_handover_info(const struct zkl_client *client, struct zkl_handover_info *info)
{
    const struct zkl_session *session = &client->session;
    const struct zkl_attempt *main = &session->attempts[session->main];
    enum zkl_phase phase = main->anonymous ? ZKL_PHASE_OPENING : main->phase;
    *info = (struct zkl_handover_info) {
        .state = session->state,
        .lease = { session->valid_until_ms, session->heard_ms, client->lease.proven },
        .timeout_ms = session->timeout_ms,
        .ping_interval_ms = zkl_session_ping_interval(session),
        .endpoint = main->endpoint,
        .is_resumable = zkl_session_lives(session) && !client->adaptation.single_link,
        .has_link = phase >= ZKL_PHASE_HANDSHAKE && !client->superseded,
        .in_handshake = phase == ZKL_PHASE_HANDSHAKE,
        .endpoints = (uintptr_t)session->endpoints.list,
    };
    const struct zkl_list *list = &client->auth.list;
    for (const struct zkl_list *at = list->next; at != list; at = at->next) {
        if (credential_at(at)->pending == NULL) info->credential_count++;
    }
}

static bool copy_credentials(struct zkl_client *clone, const struct zkl_client *client)
{
    const struct zkl_list *list = &client->auth.list;
    for (const struct zkl_list *at = list->next; at != list; at = at->next) {
        const struct zkl_credential *credential = credential_at(at);
        if (credential->pending != NULL) continue;
        struct zkl_slice scheme = { credential->bytes, credential->scheme_size };
        struct zkl_slice data = { credential->bytes + scheme.size, credential->data_size };
        struct zkl_credential *copy;
        if (zkl_auth_add(&clone->auth, scheme, data, &copy) != ZKL_OK) return false;
    }
    return true;
}

/* A clone begins when a heartbeat is overdue, and has no request that a move could harm. So with a
 * short session timeout it leaves a silent server sooner than by default. */
static int32_t failover_delay(const struct zkl_client *client)
{
    if (client->failover.delay_ms != ZKL_FAILOVER_DEFAULT) return client->failover.delay_ms;
    return (int32_t)lesser(client->session.timeout_ms / 10, ZKL_FAILOVER_DELAY_MAX_MS);
}

struct zkl_client *zkl_client_clone(const struct zkl_client *client, int64_t now_ms,
                                    const struct zkl_allocator *allocator, uint64_t seed)
{
    const struct zkl_session *session = &client->session;
    ZKL_ASSERT(zkl_session_lives(session));
    size_t count = session->endpoints.count;
    struct zkl_slice *names = zkl_allocate(allocator, count * sizeof *names);
    if (names == NULL) return NULL;
    for (size_t i = 0; i < count; i++) names[i] = zkl_client_endpoint(client, i);
    struct zkl_client_options options = {
        .allocator = *allocator,
        .seed = seed,
        .endpoints = names,
        .endpoint_count = count,
        .chroot = client->chroot, /* for renewals */
        .session_timeout_ms = session->timeout_ms,
        .login = client->login_wanted,
        .session_id = session->id,
    };
    memcpy(options.session_password, session->password, ZKL_PASSWORD_SIZE);
    struct zkl_client *clone = zkl_client_new(&options, now_ms);
    zkl_release(allocator, names, count * sizeof *names);
    if (clone == NULL) return NULL;
    clone->session.asked_timeout_ms = session->asked_timeout_ms;
    /* A hung server must not get the session's id: it would take the session away when it wakes. */
    clone->session.probes_first = clone->session.attempts[clone->session.main].anonymous = count > 1;
    clone->session.last_zxid = session->last_zxid;
    clone->lease.trusts_sync = client->lease.trusts_sync;
    (void)zkl_client_set_failover(clone, failover_delay(client), true);
    if (copy_credentials(clone, client)) return clone;
    zkl_client_free(clone);
    return NULL;
}

void zkl_client_begin_at(struct zkl_client *clone, size_t endpoint)
{
    struct zkl_session *session = &clone->session;
    if (endpoint >= session->endpoints.count) return;
    zkl_endpoints_postpone(&session->endpoints, endpoint);
    session->attempts[session->main].endpoint = endpoint;
}

struct zkl_slice zkl_client_endpoint(const struct zkl_client *client, size_t index)
{
    if (index >= client->session.endpoints.count) return (struct zkl_slice) { 0 };
    return client->session.endpoints.list[index].name;
}

size_t zkl_client_endpoint_ordinal(const struct zkl_client *client, size_t index)
{
    return client->session.endpoints.list[index].ordinal;
}

void zkl_client_set_lease(struct zkl_client *client, struct zkl_lease lease)
{
    struct zkl_session *session = &client->session;
    if (zkl_state_is_final(session->state)) return;
    session->valid_until_ms = lease.valid_until_ms;
    client->lease.proven = lease.work;
    if (lease.heard_ms > session->heard_ms) session->heard_ms = lease.heard_ms;
}

void zkl_client_supersede(struct zkl_client *client, size_t endpoint)
{
    if (client->session.attempts[client->session.main].phase < ZKL_PHASE_HANDSHAKE) return;
    client->superseded = true;
    client->successor_endpoint = endpoint;
    client->drained_bytes = UINT64_MAX;
}

bool zkl_client_drain_superseded(struct zkl_client *client)
{
    if (!client->superseded || zkl_state_is_final(client->session.state)) return false;
    bool has_polled = client->drained_bytes != UINT64_MAX;
    bool expects_more = client->drained_bytes != client->bytes_in &&
                        !zkl_list_empty(&client->pendings.sent);
    client->drained_bytes = client->bytes_in;
    if (!has_polled || expects_more) return true;
    zkl_client_fail_link(client, client->session.main, ZKL_REASON_REBALANCE, NULL, false);
    return false;
}
