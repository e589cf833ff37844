/* Early failover: see failover.h. */
#include <string.h>

#include "base/bounds.h"
#include "client/internal.h"

#define PROBE_PATIENCE_MS 1000
/* A ping's lead over the probe of a standalone server. A busy one looks for pings every 100 ms, and
 * only behind a limited amount of requests. */
#define PING_LEAD_MS 400
#define PING_BEHIND_REQUESTS_MAX 256
#define STALE_PROBE_MS 5000
/* From the choice of a server to the move. When a stalled leader resumes, it answers the probe and
 * our request together, and the request's reply may have the longer way. */
#define GRACE_MS 200
#define ROUND_PAUSE_FIRST_MS 250
#define ROUND_PAUSE_MAX_MS 1000
#define RETRY_WITHIN_MS 2000 /* of a reconnection */
/* The slowest links on which a large request, or a backlog of watch events, is not silence. */
#define UPLOAD_MS_PER_KIB 20
#define DOWNLOAD_BYTES_PER_MS 16

enum { PROBE_XID_SYNC = 1, PROBE_XID_CLOSE };

static int64_t doubled(int64_t value, size_t times)
{
    return value << (times < 16 ? times : 16);
}

static const struct zkl_attempt *main_attempt(const struct zkl_client *client)
{
    return &client->session.attempts[client->session.main];
}

static bool has_open_probe(const struct zkl_client *client)
{
    const struct zkl_attempt *probe = &client->session.attempts[zkl_session_probe(&client->session)];
    return probe->phase != ZKL_PHASE_NONE && probe->anonymous;
}

/* The name may be a load balancer's, so the main link's own endpoint can lead to another server. */
static bool probes_own_endpoint(const struct zkl_client *client)
{
    return client->session.endpoints.name_count == 1 && client->failover.is_configured &&
           client->failover.may_probe;
}

/* Only an ensemble has an epoch in its zxids. Before the first reply, the zxid is 0. */
static bool may_be_standalone(const struct zkl_client *client)
{
    return probes_own_endpoint(client) && client->session.last_zxid >> 32 == 0 &&
           main_attempt(client)->phase >= ZKL_PHASE_AUTH;
}

/* --- when a server counts as silent ------------------------------------------ */

/* Whether the oldest request is a read (or is marked as repeatable), and no write would be lost. */
static bool awaits_read(const struct zkl_client *client)
{
    const struct zkl_pending *oldest = zkl_pendings_first(&client->pendings.sent);
    return oldest != NULL && oldest->op != ZKL_OP_SYNC && client->pendings.unrepeatable_count == 0;
}

static size_t recent_false_alarms(const struct zkl_client *client, int64_t at_ms)
{
    const struct zkl_failover *failover = &client->failover;
    bool is_recent = at_ms - failover->false_alarm_ms < client->session.timeout_ms / 3;
    return is_recent ? failover->false_alarms : 0;
}

/* Whether the server is standalone, and its silence has another explanation than a dead link. A probe
 * would then only add writes to a slow disk. */
static bool is_only_slow(const struct zkl_client *client, int64_t since_ms)
{
    if (!may_be_standalone(client) || client->session.last_zxid == 0) return false;
    const struct zkl_pendings *pendings = &client->pendings;
    const struct zkl_pending *oldest = zkl_pendings_first(&pendings->sent);
    return (oldest != NULL && !zkl_op_is_read(oldest->op)) || pendings->unrepeatable_count > 0 ||
           pendings->open_count > PING_BEHIND_REQUESTS_MAX ||
           !zkl_session_is_ready(&client->session) || recent_false_alarms(client, since_ms) > 0;
}

static bool may_leave(const struct zkl_client *client)
{
    const struct zkl_session *session = &client->session;
    bool has_choice = session->endpoints.count > 1 || probes_own_endpoint(client);
    if (client->failover.delay_ms == ZKL_FAILOVER_OFF || !has_choice ||
        client->adaptation.single_link || main_attempt(client)->phase == ZKL_PHASE_NONE) {
        return false;
    }
    bool only_for_reads = !client->failover.is_configured && !client->failover.may_probe;
    if (only_for_reads && !awaits_read(client)) return false;
    if (main_attempt(client)->phase < ZKL_PHASE_AUTH) {
        return main_attempt(client)->link != client->failover.return_link;
    }
    /* On a read-only server the second link looks for a writable one already. ClickHouse Keeper,
     * which a C program does not detect, cannot resume a session and gives it no password. */
    return !session->readonly && zkl_session_has_password(session);
}

/* Whether the server owes an answer to a login, to credentials or to restored watches. */
static bool awaits_setup(const struct zkl_client *client)
{
    if (client->login != ZKL_LOGIN_OVER) return client->login == ZKL_LOGIN_SERVER;
    enum zkl_phase phase = main_attempt(client)->phase;
    return client->auth.unanswered_count > 0 || client->rearm_count > 0 ||
           (phase == ZKL_PHASE_AUTH && client->adaptation.probing);
}

/* Since when the main link has owed an answer and made no progress; ZKL_NEVER if it owes none. */
static int64_t silent_since(const struct zkl_client *client)
{
    const struct zkl_attempt *attempt = main_attempt(client);
    if (attempt->phase == ZKL_PHASE_OPENING) return attempt->begin_ms;
    if (attempt->phase == ZKL_PHASE_HANDSHAKE) return attempt->request_ms;

    const struct zkl_pending *oldest = zkl_pendings_first(&client->pendings.sent);
    int64_t asked_ms = lesser(attempt->ping_ms, oldest != NULL ? oldest->sent_ms : ZKL_NEVER);
    if (awaits_setup(client) || zkl_client_close_is_sent(client) || client->pendings.run_sent > 0) {
        asked_ms = lesser(asked_ms, attempt->sent_ms);
    }
    bool is_receiving = zkl_buffer_size(&client->links[client->session.main].input) > 0;
    return greater(asked_ms, is_receiving ? attempt->heard_ms : client->failover.progress_ms);
}

static int64_t base_delay(const struct zkl_client *client)
{
    if (client->failover.delay_ms != ZKL_FAILOVER_DEFAULT) return client->failover.delay_ms;
    return lesser(greater(client->session.timeout_ms / 6, ZKL_FAILOVER_DELAY_MIN_MS),
                  ZKL_FAILOVER_DELAY_MAX_MS);
}

/* Whether the client has just moved and waits for the same thing again. Then that is slow on every
 * server, and another move would keep it from ever being answered. */
static bool awaits_suspect(const struct zkl_client *client, int64_t since_ms)
{
    const struct zkl_failover *failover = &client->failover;
    const struct zkl_session *session = &client->session;
    if (session->attach_count + !zkl_session_is_ready(session) != failover->moved_attach) return false;
    const struct zkl_pending *oldest = zkl_pendings_first(&client->pendings.sent);
    return awaits_setup(client) ||
           (oldest != NULL && oldest->op == failover->suspect_op &&
            oldest->frame_size == failover->suspect_size &&
            since_ms - main_attempt(client)->ready_ms < RETRY_WITHIN_MS);
}

/* How long a silence that began at `since_ms` may last. */
static int64_t delay(const struct zkl_client *client, int64_t since_ms)
{
    const struct zkl_failover *failover = &client->failover;
    const struct zkl_session *session = &client->session;
    int64_t delay_ms = base_delay(client);
    if (main_attempt(client)->phase < ZKL_PHASE_AUTH) {
        /* Each abandoned request for a new session may leave one behind, so that backs off sooner. */
        return doubled(delay_ms, zkl_session_lives(session)
                                     ? failover->abandoned / session->endpoints.count
                                     : 2 * failover->abandoned);
    }
    const struct zkl_pending *oldest = zkl_pendings_first(&client->pendings.sent);
    int64_t upload_ms = oldest != NULL ? (int64_t)(oldest->frame_size / 1024) * UPLOAD_MS_PER_KIB : 0;
    int64_t long_ms = greater(delay_ms, session->timeout_ms / 3);
    if (client->pendings.unrepeatable_count > 0 || awaits_suspect(client, since_ms)) {
        return upload_ms + long_ms;
    }
    size_t false_alarms = recent_false_alarms(client, since_ms);
    if (false_alarms > 1) delay_ms = doubled(delay_ms, 2 * (false_alarms - 1));
    return upload_ms + lesser(delay_ms, long_ms);
}

static int64_t alarm_time(const struct zkl_client *client)
{
    int64_t since_ms = may_leave(client) ? silent_since(client) : ZKL_NEVER;
    if (since_ms == ZKL_NEVER || is_only_slow(client, since_ms)) return ZKL_NEVER;
    return since_ms + delay(client, since_ms);
}

/* Since when a frame that has just come was waited for. */
static int64_t awaited_since(const struct zkl_client *client)
{
    const struct zkl_pending *oldest = zkl_pendings_first(&client->pendings.sent);
    int64_t asked_ms = oldest != NULL ? oldest->sent_ms : client->now_ms;
    return greater(client->failover.progress_ms, lesser(asked_ms, main_attempt(client)->ping_ms));
}

/* False alarms stay recent for as long as answers stay slow. */
void zkl_failover_note_answer(struct zkl_client *client)
{
    struct zkl_failover *failover = &client->failover;
    if (failover->false_alarms > 0) {
        int64_t since_ms = awaited_since(client);
        failover->false_alarms = recent_false_alarms(client, since_ms);
        if (client->now_ms - since_ms >= base_delay(client)) failover->false_alarm_ms = client->now_ms;
    }
    failover->progress_ms = client->now_ms;
}

/* Events also come over a link that no longer carries our requests. So they count only for the time
 * for which they may have kept a reply waiting behind them. */
void zkl_failover_note_event(struct zkl_client *client, size_t size)
{
    int64_t until_ms = awaited_since(client) + (int64_t)(size / DOWNLOAD_BYTES_PER_MS);
    client->failover.progress_ms = lesser(client->now_ms, until_ms);
}

/* --- sending reads again ------------------------------------------------------ */

/* When a silence that began at `since_ms` times out if the client does not move early. */
static int64_t silence_limit(const struct zkl_session *session, int64_t since_ms)
{
    return since_ms + (int64_t)session->timeout_ms * 2 / 3;
}

static void resend_for_move(struct zkl_client *client)
{
    struct zkl_failover *failover = &client->failover;
    if (client->now_ms >= failover->resend_until_ms) failover->stray_handshakes = 0;
    if (client->pendings.resent_count == 0) {
        int64_t since_ms = lesser(silent_since(client), client->now_ms);
        failover->resend_until_ms = silence_limit(&client->session, since_ms);
    }
    zkl_pendings_resend(&client->pendings);
}

static int64_t resend_deadline(const struct zkl_client *client)
{
    return client->pendings.resent_count > 0 ? client->failover.resend_until_ms : ZKL_NEVER;
}

static void fail_resent(struct zkl_client *client, const struct zkl_list *list)
{
    for (struct zkl_list *at = list->next; at != list;) {
        struct zkl_pending *pending = ZKL_LIST_ELEMENT(at, struct zkl_pending, link);
        at = at->next;
        if (pending->is_resent && !pending->answered) {
            zkl_client_answer_early(client, pending, ZKL_CODE_CONNECTIONLOSS);
        }
    }
}

/* --- the search --------------------------------------------------------------- */

static void choose(struct zkl_client *client, size_t endpoint)
{
    client->failover.target = endpoint;
    client->failover.move_ms = client->now_ms + GRACE_MS;
}

static void begin_search(struct zkl_client *client)
{
    struct zkl_attempt *main = &client->session.attempts[client->session.main];
    client->failover.searching = true;
    if (probes_own_endpoint(client))
        zkl_endpoints_postpone(&client->session.endpoints, main->endpoint);
    if (!may_be_standalone(client)) return;
    main->wants_ping = main->ping_ms == ZKL_NEVER;
    client->failover.next_probe_ms = lesser(main->ping_ms, client->now_ms) + PING_LEAD_MS;
}

static size_t probes_per_round(const struct zkl_client *client)
{
    return client->session.endpoints.count - !probes_own_endpoint(client);
}

/* In the first round, a server that is hung too does not hold up the rest. Later probes wait: Apache
 * ZooKeeper counts an abandoned handshake against maxClientCnxns until it has answered that. Under
 * one name, a probe can reach the hung server any number of times, so there the wait grows in steps. */
static void start_probe(struct zkl_client *client)
{
    struct zkl_session *session = &client->session;
    size_t earlier = client->failover.probe_count++, round = probes_per_round(client);
    if (probes_own_endpoint(client)) {
        zkl_session_start_anonymous(
            session, zkl_endpoints_next(&session->endpoints, &session->random),
            doubled(PROBE_PATIENCE_MS, earlier / (round > 2 ? round : 2)), client->now_ms);
    } else {
        zkl_session_start_anonymous(session, zkl_session_next_other(session),
                                    earlier + 1 < round ? PROBE_PATIENCE_MS : INT32_MAX,
                                    client->now_ms);
    }
    client->failover.next_probe_ms = ZKL_NEVER;
}

/* After a failed probe the next follows at once, unless all other servers have been asked. */
static void plan_probe(struct zkl_client *client)
{
    struct zkl_failover *failover = &client->failover;
    size_t others = probes_per_round(client);
    failover->next_probe_ms = client->now_ms;
    if (failover->probe_count % others != 0) return;
    int64_t pause_ms = doubled(ROUND_PAUSE_FIRST_MS, failover->probe_count / others - 1);
    pause_ms = lesser(pause_ms, ROUND_PAUSE_MAX_MS);
    failover->next_probe_ms += pause_ms - zkl_random_below(&client->session.random, pause_ms / 2);
}

void zkl_failover_take_probe_grant(struct zkl_client *client, size_t index,
                                   const struct zkl_connect_response *response)
{
    if (response->readonly || response->timeout_ms <= 0 || response->session_id == 0) {
        zkl_client_fail_link(client, index, ZKL_REASON_REFUSED, "the server did not grant a session", true);
        return;
    }
    client->session.attempts[index].has_own_session = true;
    const struct zkl_request sync = { .op = ZKL_OP_SYNC, .path = zkl_text("/") };
    const struct zkl_request close = { .op = ZKL_OP_CLOSE_SESSION };
    if (zkl_client_write_request(client, index, PROBE_XID_SYNC, &sync)) {
        (void)zkl_client_write_request(client, index, PROBE_XID_CLOSE, &close);
    }
}

/* A probe does not authenticate. A server that rejects it for that has still granted its session. */
void zkl_failover_take_probe_reply(struct zkl_client *client, size_t index,
                                   const struct zkl_reply_header *header)
{
    struct zkl_attempt *probe = &client->session.attempts[index];
    bool is_rejected = header->code == ZKL_CODE_SESSIONCLOSEDREQUIRESASLAUTH;
    bool serves = !probe->is_serving && header->xid == PROBE_XID_SYNC &&
                  (header->code == ZKL_CODE_OK || is_rejected);
    if (serves) probe->is_serving = true;
    if (serves && index != client->session.main && !probe->is_stale) choose(client, probe->endpoint);
    if (!serves || is_rejected) zkl_client_fail_link(client, index, ZKL_REASON_CLOSE, NULL, true);
}

static void end_probe(struct zkl_client *client)
{
    if (!has_open_probe(client)) return;
    size_t index = zkl_session_probe(&client->session);
    zkl_client_fail_link(client, index, ZKL_REASON_CLOSE, NULL, true);
    zkl_client_lose_link(client, index);
}

/* Probes are writes, so an ensemble that stays slow gets no more than a few. One that has asked for
 * its session stays to close it, or that would expire. */
static void call_off(struct zkl_client *client)
{
    struct zkl_failover *failover = &client->failover;
    struct zkl_attempt *probe = &client->session.attempts[zkl_session_probe(&client->session)];
    bool is_ready = zkl_session_is_ready(&client->session) && !client->session.readonly;
    zkl_failover_reset(failover);
    if (is_ready) {
        failover->false_alarms = recent_false_alarms(client, client->now_ms) + 1;
        failover->false_alarm_ms = client->now_ms;
    }
    if (!is_ready || !has_open_probe(client) || probe->phase != ZKL_PHASE_HANDSHAKE) {
        end_probe(client);
    } else if (!probe->is_stale) {
        probe->is_stale = true;
        probe->deadline_ms = client->now_ms + STALE_PROBE_MS;
    }
}

static void move(struct zkl_client *client)
{
    struct zkl_failover *failover = &client->failover;
    struct zkl_session *session = &client->session;
    bool has_probed = probes_own_endpoint(client) && failover->probe_count > 0;
    if (main_attempt(client)->phase >= ZKL_PHASE_AUTH) {
        const struct zkl_pending *oldest = zkl_pendings_first(&client->pendings.sent);
        failover->suspect_op = oldest != NULL ? oldest->op : 0;
        failover->suspect_size = oldest != NULL ? oldest->frame_size : 0;
        failover->moved_attach = session->attach_count + 1;
        failover->left_endpoint = main_attempt(client)->endpoint;
    } else if (!failover->may_probe) {
        failover->abandoned++;
    }
    if (zkl_failover_may_resend(client)) resend_for_move(client);
    session->next_endpoint = failover->target;
    end_probe(client);
    zkl_client_fail_link(client, session->main, ZKL_REASON_TIMEOUT,
                         failover->may_probe ? "another server is serving" : NULL, false);
    zkl_client_lose_link(client, session->main);
    failover->probed_link = has_probed ? main_attempt(client)->link : 0;
}

bool zkl_failover_return(struct zkl_client *client)
{
    struct zkl_failover *failover = &client->failover;
    struct zkl_session *session = &client->session;
    if (failover->left_endpoint == ZKL_ENDPOINT_NONE || client->now_ms >= session->valid_until_ms ||
        session->closing) {
        return false;
    }
    session->next_endpoint = failover->left_endpoint;
    failover->left_endpoint = ZKL_ENDPOINT_NONE;
    zkl_client_fail_link(client, session->main, ZKL_REASON_REBALANCE,
                         "the session may be local to its last server", true);
    zkl_client_lose_link(client, session->main);
    struct zkl_attempt *back = &session->attempts[session->main];
    failover->return_link = back->link;
    back->deadline_ms = greater(back->deadline_ms, silence_limit(session, session->heard_ms));
    return true;
}

static int64_t search_deadline(const struct zkl_client *client)
{
    const struct zkl_failover *failover = &client->failover;
    int64_t alarm_ms = alarm_time(client);
    if (!failover->searching) return alarm_ms;
    if (alarm_ms > client->now_ms) return client->now_ms; /* the search is called off */
    if (failover->target != ZKL_ENDPOINT_NONE) return failover->move_ms;
    if (has_open_probe(client)) return ZKL_NEVER;
    return failover->next_probe_ms == ZKL_NEVER ? client->now_ms : failover->next_probe_ms;
}

int64_t zkl_failover_deadline(const struct zkl_client *client)
{
    return lesser(resend_deadline(client), search_deadline(client));
}

bool zkl_failover_run(struct zkl_client *client)
{
    struct zkl_failover *failover = &client->failover;
    if (zkl_failover_deadline(client) > client->now_ms) return false;
    if (resend_deadline(client) <= client->now_ms) {
        fail_resent(client, &client->pendings.sent);
        fail_resent(client, &client->pendings.queue);
    } else if (!failover->searching) {
        begin_search(client);
    } else if (alarm_time(client) > client->now_ms) {
        call_off(client);
    } else if (failover->target != ZKL_ENDPOINT_NONE) {
        move(client);
    } else if (failover->next_probe_ms == ZKL_NEVER) {
        plan_probe(client);
    } else if (main_attempt(client)->link == failover->probed_link &&
               main_attempt(client)->phase < ZKL_PHASE_AUTH) {
        choose(client, main_attempt(client)->endpoint);
    } else if (failover->may_probe) {
        start_probe(client);
    } else {
        choose(client, zkl_session_next_other(&client->session));
    }
    return true;
}

int zkl_client_set_failover(struct zkl_client *client, int32_t delay_ms, bool may_probe)
{
    if (delay_ms < ZKL_FAILOVER_OFF) return ZKL_E_ARGUMENT;
    client->failover.delay_ms = delay_ms;
    client->failover.may_probe = may_probe;
    client->failover.is_configured = true;
    client->pendings.keep_size_max = 0;
    return ZKL_OK;
}
