/* The session's state machine: the table is in session.h. */
#include "client/session.h"

#include <string.h>

#include "base/bounds.h"

#define CONNECT_TIMEOUT_MIN_MS 1000
#define OPENING_MAX_MS 2000
/* With the opening. Not less: a session that comes late, and to nobody, costs all servers a write. */
#define HANDSHAKE_MAX_MS 4000
#define PING_INTERVAL_MAX_MS 10000
#define PROBE_DELAY_MIN_MS 100
#define PROBE_DELAY_MAX_MS 60000
/* A link that worked for less did not work: else a server that accepts, grants and closes
 * would be asked again at once, for ever. */
#define GOOD_LINK_MS 1000
/* Nobody keeps a session alive that ends sooner than this. Taking it would mean a new connection
 * each time, without a pause, for pauses stay below the timeout. */
#define TIMEOUT_MIN_MS 100
/* With less, 1,000 clients often overflow Apache ZooKeeper's listen backlog of 50, which costs them a second. */
#define JITTER_AFTER_LOSS_MS 250
#define JITTER_IN_CYCLE_MS 100
#define BACKOFF_FIRST_MS 400
#define BACKOFF_MAX_MS 5000
#define BACKOFF_AT_LEASE_END_MS 200

/* --- news ------------------------------------------------------------------- */

static struct zkl_event *say(struct zkl_session *session, enum zkl_event_kind kind)
{
    ZKL_ASSERT(session->news_count < ZKL_SESSION_NEWS_MAX);
    size_t at = (session->news_first + session->news_count++) % ZKL_SESSION_NEWS_MAX;
    session->news[at] = (struct zkl_event) { .kind = kind };
    return &session->news[at];
}

static void say_state(struct zkl_session *session, enum zkl_state state, enum zkl_reason reason,
                      const char *detail)
{
    struct zkl_event *event = say(session, ZKL_EVENT_STATE);
    session->state = event->state = state;
    event->reason = reason;
    event->detail = detail;
}

static void say_disconnect(struct zkl_session *session, size_t index, enum zkl_reason reason,
                           const char *detail)
{
    struct zkl_attempt *attempt = &session->attempts[index];
    if (attempt->phase == ZKL_PHASE_NONE) return;
    struct zkl_event *event = say(session, ZKL_EVENT_DISCONNECT);
    event->link = attempt->link;
    event->reason = reason;
    event->detail = detail;
    attempt->phase = ZKL_PHASE_NONE;
    attempt->link = 0;
}

bool zkl_session_take_news(struct zkl_session *session, struct zkl_event *event)
{
    if (session->news_count == 0) return false;
    *event = session->news[session->news_first];
    session->news_first = (session->news_first + 1) % ZKL_SESSION_NEWS_MAX;
    session->news_count--;
    if (event->kind != ZKL_EVENT_CONNECT) return true;
    for (size_t i = 0; i < ZKL_LINK_COUNT; i++) { /* the list may have changed meanwhile */
        const struct zkl_attempt *attempt = &session->attempts[i];
        if (attempt->link != event->link) continue;
        event->endpoint = attempt->endpoint;
        if (attempt->anonymous) event->reason = ZKL_REASON_PROBE;
    }
    return true;
}

/* --- attempts --------------------------------------------------------------- */

/* So that all servers can be asked in time, and one that is silent does not cost a living
 * session more than a third of what it has. */
static int64_t connect_timeout(const struct zkl_session *session)
{
    int64_t share = session->timeout_ms / (int64_t)session->endpoints.name_count;
    int64_t timeout_ms = greater(share, CONNECT_TIMEOUT_MIN_MS);
    if (zkl_session_lives(session)) timeout_ms = lesser(timeout_ms, session->timeout_ms / 3);
    return greater(timeout_ms, 1);
}

/* A machine that is off does not even say no, and a server that hangs lets the kernel accept. While there
 * are others they come first; who has asked all of them in vain gives each its time, for the way may be long. */
static int64_t patience(const struct zkl_session *session, int64_t most_ms)
{
    int64_t timeout_ms = connect_timeout(session);
    bool others = session->endpoints.count > 1 && session->failures < session->endpoints.count;
    return others ? lesser(timeout_ms, most_ms) : timeout_ms;
}

/* The first end of a lease that is more than `lead_ms` after `now_ms`, or else the session's. */
static int64_t lease_end(const struct zkl_session *session, int64_t now_ms, int64_t lead_ms)
{
    bool is_ahead = session->work_ends_ms - lead_ms > now_ms;
    return is_ahead ? lesser(session->work_ends_ms, session->valid_until_ms)
                    : session->valid_until_ms;
}

/* Full jitter, growing after whole failed cycles. While a session lives the steps stay an
 * order below its timeout, and below the rest of its lease: waiting must not be what ends either. */
static int64_t pause_before_attempt(struct zkl_session *session, int64_t now_ms)
{
    if (session->close_links > 0) return 0; /* a close has little time, and few attempts */
    size_t cycle = session->failures / session->endpoints.count;
    /* Jitter spreads the clients that have lost one server together. A new client has lost none. */
    if (cycle == 0 && session->id == 0) return 0;
    int64_t eighth = session->timeout_ms / 8;
    int64_t lease_ms = lease_end(session, now_ms, 0) - now_ms;
    if (lease_ms > 0) eighth = lesser(eighth, greater(lease_ms / 8, BACKOFF_AT_LEASE_END_MS));
    if (session->failures == 0) {
        return zkl_random_below(&session->random, lesser(JITTER_AFTER_LOSS_MS, eighth));
    }
    if (cycle == 0) return zkl_random_below(&session->random, lesser(JITTER_IN_CYCLE_MS, eighth));
    int64_t most = cycle > 10 ? BACKOFF_MAX_MS : (int64_t)BACKOFF_FIRST_MS << (cycle - 1);
    most = lesser(most, BACKOFF_MAX_MS);
    if (zkl_session_lives(session)) most = lesser(most, eighth);
    return zkl_random_below(&session->random, most);
}

static void attempt(struct zkl_session *session, size_t index, size_t endpoint,
                    int64_t not_before_ms)
{
    struct zkl_attempt *new = &session->attempts[index];
    ZKL_ASSERT(new->phase == ZKL_PHASE_NONE);
    if (++session->last_link == 0) session->last_link = 1; /* 0 is no link */
    *new = (struct zkl_attempt) {
        .link = session->last_link,
        .phase = ZKL_PHASE_OPENING,
        .endpoint = endpoint,
        .begin_ms = not_before_ms,
        .deadline_ms = not_before_ms + patience(session, OPENING_MAX_MS),
        .ping_ms = ZKL_NEVER,
    };
    session->attempt_count++;
    struct zkl_event *event = say(session, ZKL_EVENT_CONNECT);
    event->link = new->link;
    event->not_before_ms = not_before_ms;
}

void zkl_session_start(struct zkl_session *session, int64_t now_ms)
{
    session->state = ZKL_CONNECTING;
    session->heard_ms = now_ms;
    session->probe_ms = ZKL_NEVER;
    session->close_deadline_ms = ZKL_NEVER;
    session->next_endpoint = ZKL_ENDPOINT_NONE;
    attempt(session, session->main, zkl_endpoints_next(&session->endpoints, &session->random), now_ms);
}

void zkl_session_opened(struct zkl_session *session, size_t index, int64_t now_ms)
{
    struct zkl_attempt *opened = &session->attempts[index];
    ZKL_ASSERT(opened->phase == ZKL_PHASE_OPENING);
    opened->phase = ZKL_PHASE_HANDSHAKE;
    opened->deadline_ms += opened->anonymous ? now_ms - opened->begin_ms
                                             : patience(session, HANDSHAKE_MAX_MS) -
                                                   patience(session, OPENING_MAX_MS);
    /* Until a server with a quorum has been seen, what we may have is known to nobody. */
    opened->asked_id = session->real && !opened->anonymous ? session->id : 0;
    opened->request_ms = opened->heard_ms = opened->sent_ms = now_ms;
}

/* --- the answer to a ConnectRequest ----------------------------------------- */

static enum zkl_verdict judge(const struct zkl_session *session, size_t index,
                              const struct zkl_connect_response *response, const char **detail)
{
    int64_t asked_id = session->attempts[index].asked_id;
    bool may_be_readonly = session->readonly_allowed && index == session->main;
    if (response->readonly && !may_be_readonly) {
        *detail = "the server is read-only";
        return ZKL_REFUSED;
    }
    /* A read-only server knows no sessions but its own: its no proves nothing. */
    if (response->timeout_ms <= 0 || response->session_id == 0) {
        if (asked_id != 0 && response->timeout_ms <= 0 && !response->readonly) {
            *detail = "the session has expired on the server";
            return ZKL_DISOWNED;
        }
        *detail = "the server did not grant a session";
        return ZKL_REFUSED;
    }
    if (asked_id != 0 && response->session_id != asked_id) {
        if (response->readonly) {
            *detail = "a read-only server does not know the session";
            return ZKL_REFUSED;
        }
        *detail = "the server returned a different session than the one requested";
        return ZKL_DISOWNED;
    }
    if (response->password.size != ZKL_PASSWORD_SIZE) {
        *detail = "the session password is not 16 bytes long";
        return ZKL_REFUSED;
    }
    if (response->timeout_ms < TIMEOUT_MIN_MS) {
        *detail = "the server granted a session timeout of less than 100 ms";
        return ZKL_REFUSED;
    }
    return ZKL_GRANTED;
}

/* The probe has found a writable server: it takes the place of the read-only link. */
static void take_over(struct zkl_session *session)
{
    const char *detail = "a writable server was found";
    say_disconnect(session, session->main, ZKL_REASON_REBALANCE, detail);
    if (session->state == ZKL_READONLY) {
        say_state(session, ZKL_DISCONNECTED, ZKL_REASON_REBALANCE, detail);
    }
    session->main = zkl_session_probe(session);
    session->probe_ms = ZKL_NEVER;
}

/* A quorum creates a session, but a leader that has lost its quorum still resumes one. So a
 * reconnection can only shorten the lease, if this server grants a shorter timeout. Otherwise it must
 * not, for the keepalive thread may have renewed the lease since the handshake was sent. */
static void set_lease(struct zkl_session *session, const struct zkl_attempt *granted,
                      const struct zkl_connect_response *response)
{
    int64_t until_ms = response->readonly ? 0 : granted->request_ms + response->timeout_ms;
    bool is_new = granted->asked_id == 0;
    if (is_new) {
        session->valid_until_ms = until_ms;
    } else if (response->readonly || response->timeout_ms < session->timeout_ms) {
        session->valid_until_ms = lesser(session->valid_until_ms, until_ms);
    }
}

enum zkl_verdict zkl_session_answered(struct zkl_session *session, size_t index,
                                      const struct zkl_connect_response *response,
                                      int64_t now_ms, const char **detail)
{
    enum zkl_verdict verdict = judge(session, index, response, detail);
    if (verdict != ZKL_GRANTED) return verdict;
    if (index != session->main) take_over(session);
    struct zkl_attempt *granted = &session->attempts[index];
    session->id = response->session_id;
    memcpy(session->password, response->password.base, ZKL_PASSWORD_SIZE);
    set_lease(session, granted, response);
    session->timeout_ms = response->timeout_ms;
    session->readonly = response->readonly;
    if (!response->readonly) session->real = session->attached_once = true;
    session->heard_ms = granted->heard_ms = now_ms;
    granted->phase = ZKL_PHASE_AUTH;
    granted->deadline_ms = now_ms + greater((int64_t)session->timeout_ms * 2 / 3, 1);
    /* A ping would only cost this link too. The program may authenticate, or get the error itself. */
    if (session->needs_auth) granted->ping_after_ms = now_ms + session->timeout_ms / 3;
    zkl_endpoints_settle(&session->endpoints);
    return ZKL_GRANTED;
}

void zkl_session_ready(struct zkl_session *session, int64_t now_ms)
{
    struct zkl_attempt *ready = &session->attempts[session->main];
    ready->phase = ZKL_PHASE_READY;
    ready->ready_ms = now_ms;
    session->attach_count++;
    say_state(session, session->readonly ? ZKL_READONLY : ZKL_CONNECTED, ZKL_REASON_NONE, NULL);
    if (session->readonly && !session->closing) {
        session->probe_delay_ms = PROBE_DELAY_MIN_MS;
        session->probe_ms = now_ms + PROBE_DELAY_MIN_MS;
    }
}

/* --- losing a link ---------------------------------------------------------- */

static void lost_probe(struct zkl_session *session, enum zkl_reason reason, const char *detail,
                       int64_t now_ms)
{
    say_disconnect(session, zkl_session_probe(session), reason, detail);
    if (session->attempts[zkl_session_probe(session)].anonymous) return;
    session->probe_delay_ms = lesser(2 * session->probe_delay_ms, PROBE_DELAY_MAX_MS);
    session->probe_ms = now_ms + session->probe_delay_ms;
}

/* A server that has timed out is tried after all others. */
static void attempt_after_loss(struct zkl_session *session, enum zkl_reason reason, int64_t now_ms)
{
    const struct zkl_attempt lost = session->attempts[session->main];
    bool is_checked = lost.is_serving && reason != ZKL_REASON_TIMEOUT;
    size_t endpoint = is_checked ? lost.endpoint : session->next_endpoint;
    session->next_endpoint = ZKL_ENDPOINT_NONE;
    if (endpoint != ZKL_ENDPOINT_NONE) zkl_endpoints_postpone(&session->endpoints, endpoint);
    if (reason == ZKL_REASON_TIMEOUT) zkl_endpoints_postpone(&session->endpoints, lost.endpoint);
    if (endpoint == ZKL_ENDPOINT_NONE) {
        now_ms += pause_before_attempt(session, now_ms);
        endpoint = zkl_endpoints_next(&session->endpoints, &session->random);
    }
    attempt(session, session->main, endpoint, now_ms);
    session->attempts[session->main].anonymous =
        session->probes_first && !session->closing && !is_checked;
}

/* See attempt_time. The server and the deadline stay, so the other servers get their turns as before. */
static void restart_attempt(struct zkl_session *session, int64_t now_ms)
{
    struct zkl_attempt *main = &session->attempts[session->main];
    const struct zkl_attempt lost = *main;
    attempt(session, session->main, lost.endpoint, now_ms);
    main->deadline_ms = lost.deadline_ms;
    main->anonymous = lost.anonymous && !session->closing;
}

void zkl_session_lost(struct zkl_session *session, size_t index, enum zkl_reason reason,
                      const char *detail, bool again, int64_t now_ms)
{
    if (reason == ZKL_REASON_REFUSED && session->refused_ms <= session->heard_ms) {
        session->refused_ms = now_ms;
    }
    if (index != session->main) {
        lost_probe(session, reason, detail, now_ms);
        return;
    }
    const struct zkl_attempt *lost = &session->attempts[index];
    if (lost->phase >= ZKL_PHASE_AUTH) session->lost_ms = now_ms;
    bool restarts = reason == ZKL_REASON_TIMEOUT && lost->phase < ZKL_PHASE_AUTH &&
                    now_ms < lost->deadline_ms && session->next_endpoint == ZKL_ENDPOINT_NONE;
    bool worked = lost->phase == ZKL_PHASE_READY && now_ms - lost->ready_ms >= GOOD_LINK_MS &&
                  reason != ZKL_REASON_PROTOCOL && reason != ZKL_REASON_NOMEM;
    if (worked || reason == ZKL_REASON_REBALANCE) {
        session->failures = 0;
    } else if (session->failures < 1000000) {
        session->failures++;
    }
    say_disconnect(session, index, reason, detail);
    size_t probe = zkl_session_probe(session);
    if (session->attempts[probe].anonymous) say_disconnect(session, probe, ZKL_REASON_CLOSE, NULL);
    say_disconnect(session, probe, reason, "the connection to the read-only server was lost");
    session->probe_ms = ZKL_NEVER;
    if (session->state == ZKL_CONNECTED || session->state == ZKL_READONLY) {
        say_state(session, ZKL_DISCONNECTED, reason, detail);
    }
    if (again && restarts) {
        restart_attempt(session, now_ms);
    } else if (again) {
        attempt_after_loss(session, reason, now_ms);
    }
}

void zkl_session_end(struct zkl_session *session, enum zkl_state state, enum zkl_reason reason,
                     const char *detail)
{
    say_disconnect(session, session->main, reason, detail);
    say_disconnect(session, zkl_session_probe(session), reason, detail);
    session->probe_ms = session->close_deadline_ms = ZKL_NEVER;
    session->valid_until_ms = 0;
    say_state(session, state, reason, detail);
}

int zkl_session_set_endpoints(struct zkl_session *session, const struct zkl_slice *endpoints,
                              size_t count, bool rebalance, bool *move, int64_t now_ms)
{
    struct zkl_attempt *main = &session->attempts[session->main];
    size_t current = main->endpoint;
    int status = zkl_endpoints_replace(&session->endpoints, endpoints, count, &session->random,
                                       &current, move);
    if (status != ZKL_OK) return status;
    if (!rebalance && current != ZKL_ENDPOINT_NONE) {
        *move = false;
        zkl_endpoints_settle(&session->endpoints);
        zkl_endpoints_postpone(&session->endpoints, current);
        if (main->phase == ZKL_PHASE_OPENING) { /* it may have been the only server so far */
            int64_t until_ms = greater(now_ms, main->begin_ms) + patience(session, OPENING_MAX_MS);
            main->deadline_ms = lesser(main->deadline_ms, until_ms);
        }
    }
    main->endpoint = current != ZKL_ENDPOINT_NONE ? current : 0; /* gone: it will be left */
    session->attempts[zkl_session_probe(session)].endpoint = 0;
    return ZKL_OK;
}

size_t zkl_session_next_other(struct zkl_session *session)
{
    size_t endpoint;
    do {
        endpoint = zkl_endpoints_next(&session->endpoints, &session->random);
    } while (endpoint == session->attempts[session->main].endpoint && session->endpoints.count > 1);
    return endpoint;
}

void zkl_session_start_probe(struct zkl_session *session, int64_t now_ms)
{
    session->probe_ms = ZKL_NEVER;
    attempt(session, zkl_session_probe(session), zkl_session_next_other(session), now_ms);
}

void zkl_session_start_anonymous(struct zkl_session *session, size_t endpoint, int64_t patience_ms,
                                 int64_t now_ms)
{
    attempt(session, zkl_session_probe(session), endpoint, now_ms);
    struct zkl_attempt *probe = &session->attempts[zkl_session_probe(session)];
    probe->anonymous = true;
    probe->deadline_ms = now_ms + lesser(patience_ms, connect_timeout(session));
}

/* --- time ------------------------------------------------------------------- */

void zkl_session_answered_at(struct zkl_session *session, int64_t sent_ms)
{
    /* Nobody else honours a session of a read-only server. */
    if (session->readonly) return;
    int64_t until_ms = sent_ms + session->timeout_ms;
    session->valid_until_ms = greater(session->valid_until_ms, until_ms);
}

void zkl_session_heard(struct zkl_session *session, size_t index, int64_t now_ms)
{
    session->attempts[index].heard_ms = now_ms;
    if (index == session->main && session->attempts[index].phase >= ZKL_PHASE_AUTH) {
        session->heard_ms = now_ms;
    }
}

void zkl_session_sent(struct zkl_session *session, size_t index, int64_t now_ms)
{
    struct zkl_attempt *attempt_sent = &session->attempts[index];
    attempt_sent->sent_ms = now_ms;
    if (attempt_sent->phase == ZKL_PHASE_HANDSHAKE) attempt_sent->request_ms = now_ms;
}

/* Who stood still, suspended with his machine say, has heard nothing either, and a server that
 * stood still with him has the session as ever: so there is always time to ask. A link that fell
 * silent leaves just as much. Servers that begin to refuse after a silence have given up a hung
 * leader, and the next one will renew every session: their election gets a third of the timeout. */
static int64_t expiry_time(const struct zkl_session *session)
{
    bool granted = session->attempts[session->main].phase >= ZKL_PHASE_AUTH;
    if (granted || !zkl_session_lives(session) || !session->attached_once) return ZKL_NEVER;
    int64_t time_ms = greater(session->heard_ms + (int64_t)session->timeout_ms * 4 / 3,
                              session->lost_ms + (int64_t)session->timeout_ms * 2 / 3);
    return greater(time_ms, session->refused_ms + session->timeout_ms / 3);
}

/* Silence for two thirds leaves a third to find another server. A ping that is not
 * answered for a whole timeout, while other bytes come, counts as silence too. */
static int64_t silence_time(const struct zkl_session *session, const struct zkl_attempt *link)
{
    int64_t silent_ms = link->heard_ms + greater((int64_t)session->timeout_ms * 2 / 3, 1);
    if (link->ping_ms == ZKL_NEVER) return silent_ms;
    return lesser(silent_ms, link->ping_ms + greater(session->timeout_ms, 1));
}

/* An attempt that began in an outage may stay silent after it: TCP backs off, or a proxy has discarded
 * the handshake. So it is restarted for the lease's last twelfth. That happens once for each lease,
 * because a slow server needs its time, and a paused one still processes each abandoned handshake. */
static int64_t attempt_time(const struct zkl_session *session, const struct zkl_attempt *link)
{
    int64_t lead_ms = session->timeout_ms / 12;
    int64_t retry_ms = lease_end(session, link->begin_ms, lead_ms) - lead_ms;
    if (session->valid_until_ms == 0 || link->begin_ms >= retry_ms) return link->deadline_ms;
    return lesser(link->deadline_ms, greater(retry_ms, link->begin_ms + CONNECT_TIMEOUT_MIN_MS));
}

static int64_t link_time(const struct zkl_session *session, size_t index)
{
    const struct zkl_attempt *link = &session->attempts[index];
    switch (link->phase) {
    case ZKL_PHASE_NONE:
        return ZKL_NEVER;
    case ZKL_PHASE_OPENING:
    case ZKL_PHASE_HANDSHAKE:
        return attempt_time(session, link);
    case ZKL_PHASE_AUTH:
        return lesser(link->deadline_ms, silence_time(session, link));
    case ZKL_PHASE_REARM:
    case ZKL_PHASE_READY:
        break;
    }
    return silence_time(session, link);
}

int64_t zkl_session_ping_interval(const struct zkl_session *session)
{
    return lesser(session->timeout_ms / 3, PING_INTERVAL_MAX_MS);
}

static int64_t ping_time(const struct zkl_session *session, bool backlog)
{
    const struct zkl_attempt *link = &session->attempts[session->main];
    if (link->phase < ZKL_PHASE_AUTH || link->ping_ms != ZKL_NEVER || backlog) return ZKL_NEVER;
    int64_t interval_ms = zkl_session_ping_interval(session);
    /* Also between requests: their answers do not show that the session lives. */
    int64_t shown_ms = session->readonly ? link->sent_ms
                                         : session->valid_until_ms - session->timeout_ms;
    bool has_no_lease = session->valid_until_ms == 0 && !session->readonly;
    int64_t due_ms = has_no_lease || link->wants_ping ? link->request_ms
                                                      : shown_ms + greater(interval_ms, 1);
    return greater(due_ms, link->ping_after_ms);
}

bool zkl_session_has_password(const struct zkl_session *session)
{
    static const uint8_t zeros[ZKL_PASSWORD_SIZE];
    return memcmp(session->password, zeros, sizeof zeros) != 0;
}

bool zkl_session_needs_ping(const struct zkl_session *session, int64_t now_ms)
{
    return ping_time(session, false) <= now_ms;
}

static int64_t due_time(const struct zkl_session *session, enum zkl_due due, bool backlog)
{
    switch (due) {
    case ZKL_DUE_CLOSE:
        return session->close_deadline_ms;
    case ZKL_DUE_EXPIRY:
        return expiry_time(session);
    case ZKL_DUE_MAIN:
        return link_time(session, session->main);
    case ZKL_DUE_PROBE_DEAD:
        return link_time(session, zkl_session_probe(session));
    case ZKL_DUE_PROBE:
        return session->probe_ms;
    case ZKL_DUE_PING:
        return ping_time(session, backlog);
    case ZKL_DUE_COUNT:
        break;
    }
    return ZKL_NEVER;
}

enum zkl_due zkl_session_due(const struct zkl_session *session, bool backlog, int64_t now_ms)
{
    if (zkl_state_is_final(session->state)) return ZKL_DUE_NOTHING;
    for (int due = 0; due < ZKL_DUE_COUNT; due++) {
        int64_t time_ms = due_time(session, (enum zkl_due)due, backlog);
        if (time_ms != ZKL_NEVER && time_ms <= now_ms) return (enum zkl_due)due;
    }
    return ZKL_DUE_NOTHING;
}

int64_t zkl_session_deadline(const struct zkl_session *session, bool backlog)
{
    int64_t first_ms = ZKL_NEVER;
    if (zkl_state_is_final(session->state)) return first_ms;
    for (int due = 0; due < ZKL_DUE_COUNT; due++) {
        first_ms = lesser(first_ms, due_time(session, (enum zkl_due)due, backlog));
    }
    return first_ms;
}
