/* The keepalive thread, and what it shares with the program: see keepalive.h. */
#define _POSIX_C_SOURCE 200809L

#include "lua/keepalive.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bounds.h"
#include "client/handover.h"
#include "host/portable.h"

enum {
    /* How long a recalled thread waits for the answer to its ConnectRequest. A server that took it
     * after the program's would move the session away from the program. */
    RECALL_MAX_MS = 500,
    CLOSE_MAX_MS = 1000, /* it may need a new connection */
    RENEWALS_PER_TIMEOUT = 10,
    GAP_MAX_MS = 250,
    GAPS_PER_TIMEOUT = 40,
    TAKEOVERS_PER_TIMEOUT = 16, /* this share is left for one before the work must stop */
    RETURNS_PER_TIMEOUT = 6,  /* a program that runs for this share takes over, connected or not */
    RESERVES_PER_TIMEOUT = 5, /* without max_block, this share of the lease is left at a takeover */
    LINGERS_PER_TIMEOUT = 6, /* the thread stays for this share after a command, for the next one */
    LINK_COUNT = 2,
    TEXT_COUNT = 9
};

enum mode {
    IDLE,     /* until the program has been away too long */
    SERVING,  /* the thread runs a clone */
    RECALLED, /* the program is about to reconnect; IDLE when the thread's link is gone */
    CLOSING   /* the program has ended; IDLE when the session is closed */
};

struct zkl_keepalive {
    struct zkl_access access; /* the thread's */
    bool is_for_commands;     /* it serves only shell commands, and has no max_block_ms */
    int64_t max_block_ms;
    int wake[2]; /* a pipe to the thread */
    atomic_llong *shared_lease;

    pthread_mutex_t mutex; /* guards the rest; never held across I/O */
    bool is_ended;         /* the thread frees all this */
    enum mode mode;
    int64_t until_ms;         /* of RECALLED and CLOSING */
    int64_t seen_ms;          /* the last check-in */
    int64_t progress_ms;      /* the last check-in or report of progress */
    int64_t returned_ms;      /* the last check-in after a block */
    bool has_hold;            /* otherwise a thread for commands does nothing */
    int64_t renewing_ms;      /* since when the program renews the lease, or ZKL_NEVER */
    int64_t margin_ms;        /* its work stops so long before the end of the work lease */
    bool has_overrun;         /* a call has outlasted max_block since the program last asked */
    enum zkl_absence absence;
    struct zkl_client *model; /* for clones, and never driven; NULL: nothing to resume */
    struct zkl_handover_info program;
    bool has_lease;    /* the thread has changed program.lease */
    bool has_attached; /* the thread has sent a ConnectRequest since the last check-in */
    bool is_refused;   /* and a server has rejected the session or the credentials */
    bool has_link;     /* a server has granted the thread the session */
    bool is_taken;     /* it has sent a ConnectRequest since the program was last connected */
    size_t endpoint; /* the thread's server */
    char trouble[ZKL_TROUBLE_SIZE];
};

static const struct zkl_allocator allocator = { zkl_realloc, NULL };

/* Of the process's last shell command; ZKL_NEVER while it runs. */
static atomic_llong command_end_ms;

static int64_t clock_ms(void)
{
    return zkl_monotonic_us() / 1000;
}

static void lock(struct zkl_keepalive *keepalive)
{
    pthread_mutex_lock(&keepalive->mutex);
}

static void unlock(struct zkl_keepalive *keepalive)
{
    pthread_mutex_unlock(&keepalive->mutex);
}

/* --- memory ------------------------------------------------------------------- */

static const char **text_at(struct zkl_access *access, size_t index)
{
    struct zkl_sasl_options *sasl = &access->sasl;
    const char **texts[TEXT_COUNT] = {
        &access->server_name, &access->jaas,    &access->section, &sasl->service, &sasl->user,
        &sasl->password,      &sasl->principal, &sasl->keytab,    &sasl->tickets,
    };
    return texts[index];
}

static bool copy_texts(struct zkl_access *access)
{
    bool ok = true;
    for (size_t i = 0; i < TEXT_COUNT; i++) {
        const char **text = text_at(access, i);
        if (*text != NULL && (*text = strdup(*text)) == NULL) ok = false;
    }
    return ok;
}

static void destroy(struct zkl_keepalive *keepalive)
{
    for (size_t i = 0; i < TEXT_COUNT; i++) {
        char *text = (char *)(uintptr_t)*text_at(&keepalive->access, i);
        if (text != NULL) zkl_wipe(text, strlen(text));
        free(text);
    }
    for (size_t i = 0; i < 2; i++) {
        if (keepalive->wake[i] >= 0) close(keepalive->wake[i]);
    }
    zkl_tls_context_free(keepalive->access.tls);
    zkl_client_free(keepalive->model);
    pthread_mutex_destroy(&keepalive->mutex);
    free(keepalive);
}

/* --- times; with the mutex ---------------------------------------------------- */

int64_t zkl_keepalive_gap_ms(int32_t session_timeout_ms)
{
    return lesser(session_timeout_ms / GAPS_PER_TIMEOUT + 2, GAP_MAX_MS);
}

static int64_t renewal_interval_ms(const struct zkl_keepalive *keepalive)
{
    return keepalive->program.timeout_ms / RENEWALS_PER_TIMEOUT + 1;
}

static int64_t blocked_ms(const struct zkl_keepalive *keepalive)
{
    if (keepalive->is_for_commands && command_end_ms == ZKL_NEVER) return keepalive->seen_ms;
    return keepalive->seen_ms + zkl_keepalive_gap_ms(keepalive->program.timeout_ms);
}

/* The last moment for a takeover that renews the work lease before the work must stop. */
static int64_t last_for_work_ms(const struct zkl_keepalive *keepalive)
{
    const struct zkl_proven *work = &keepalive->program.lease.work;
    if (keepalive->renewing_ms == ZKL_NEVER) return ZKL_NEVER;
    return work->until_ms - keepalive->margin_ms - work->timeout_ms / TAKEOVERS_PER_TIMEOUT;
}

/* A heartbeat may be late by one renewal interval, unless that endangers the work lease. */
static int64_t overdue_ms(const struct zkl_keepalive *keepalive)
{
    const struct zkl_handover_info *program = &keepalive->program;
    const struct zkl_proven *work = &program->lease.work;
    int64_t interval_ms = renewal_interval_ms(keepalive);
    int64_t due_ms = program->lease.valid_until_ms - program->timeout_ms +
                     program->ping_interval_ms;
    if (keepalive->renewing_ms == ZKL_NEVER) return due_ms + interval_ms;
    due_ms = lesser(due_ms, greater(work->renewed_ms + interval_ms, keepalive->renewing_ms));
    return lesser(due_ms + interval_ms, last_for_work_ms(keepalive));
}

static int64_t takeover_ms(const struct zkl_keepalive *keepalive)
{
    const struct zkl_handover_info *program = &keepalive->program;
    int64_t earliest_ms = greater(overdue_ms(keepalive), blocked_ms(keepalive));
    if (!keepalive->is_for_commands) return earliest_ms;
    int64_t last_ms = program->lease.valid_until_ms - program->timeout_ms / RESERVES_PER_TIMEOUT;
    return greater(earliest_ms, lesser(last_ms, last_for_work_ms(keepalive)));
}

static int64_t limit_ms(const struct zkl_keepalive *keepalive)
{
    if (keepalive->mode > SERVING) return keepalive->until_ms;
    if (!keepalive->is_for_commands) return keepalive->progress_ms + keepalive->max_block_ms;
    if (!keepalive->has_hold) return 0;
    int64_t end_ms = command_end_ms;
    if (end_ms == ZKL_NEVER) return ZKL_NEVER;
    return end_ms + keepalive->program.timeout_ms / LINGERS_PER_TIMEOUT;
}

/* --- the thread --------------------------------------------------------------- */

static void wake(const struct zkl_keepalive *keepalive)
{
    ssize_t ignored = write(keepalive->wake[1], "", 1); /* a full pipe wakes the thread as well */
    (void)ignored;
}

/* wanted[0] is filled in here. */
static void wait_for(const struct zkl_keepalive *keepalive, struct pollfd *wanted, nfds_t count,
                     int64_t until_ms)
{
    wanted[0] = (struct pollfd) { keepalive->wake[0], POLLIN, 0 };
    int64_t left_ms = lesser(until_ms - clock_ms(), INT_MAX);
    char bytes[16];
    if (poll(wanted, count, left_ms > 0 ? (int)left_ms : 0) <= 0 || wanted[0].revents == 0) return;
    ssize_t ignored = read(keepalive->wake[0], bytes, sizeof bytes);
    (void)ignored;
}

/* Returns whether the thread may send a ConnectRequest. If so, the program's links are superseded. */
static bool may_attach(struct zkl_keepalive *keepalive)
{
    lock(keepalive);
    int64_t now_ms = clock_ms();
    bool is_blocked = keepalive->mode == SERVING && now_ms >= blocked_ms(keepalive);
    bool may = (is_blocked || keepalive->mode == CLOSING) && now_ms < limit_ms(keepalive);
    if (may) keepalive->has_attached = keepalive->is_taken = true;
    unlock(keepalive);
    return may;
}

/* Passes the clone's state on. Returns the time at which the thread must leave the session. */
static int64_t report(struct zkl_keepalive *keepalive, struct zkl_client *clone,
                      enum zkl_reason end, const char *trouble)
{
    struct zkl_handover_info info;
    zkl_client_handover_info(clone, &info);
    lock(keepalive);
    enum mode mode = keepalive->mode;
    bool is_over = info.state >= ZKL_EXPIRED;
    struct zkl_lease *lease = &keepalive->program.lease;
    bool had_link = keepalive->has_link;
    keepalive->has_link = !is_over && info.has_link && !info.in_handshake;
    if (keepalive->has_link && !had_link) keepalive->absence = ZKL_ABSENCE_TAKEN;
    if (mode == SERVING && end == ZKL_REASON_EXPIRED) {
        lease->valid_until_ms = lease->work.until_ms = 0;
        keepalive->has_lease = true;
    } else if (mode == SERVING && keepalive->has_link) {
        *lease = info.lease;
        keepalive->has_lease = true;
    }
    if (!keepalive->is_ended) atomic_store(keepalive->shared_lease, lease->work.until_ms);
    keepalive->endpoint = info.endpoint;
    if (end == ZKL_REASON_EXPIRED || end == ZKL_REASON_AUTH) keepalive->is_refused = true;
    snprintf(keepalive->trouble, sizeof keepalive->trouble, "%s", trouble);
    int64_t until_ms = is_over || (mode == RECALLED && !info.in_handshake) ? 0 : limit_ms(keepalive);
    unlock(keepalive);
    if (mode == CLOSING && info.has_link) zkl_client_close(clone, clock_ms(), until_ms);
    return until_ms;
}

/* Renews the lease as often as the program would. Returns when the next renewal is due. */
static int64_t renew(struct zkl_keepalive *keepalive, struct zkl_client *clone)
{
    int64_t now_ms = clock_ms();
    lock(keepalive);
    bool is_wanted = keepalive->renewing_ms != ZKL_NEVER && keepalive->mode == SERVING &&
                     keepalive->has_link;
    int64_t margin_ms = keepalive->margin_ms;
    unlock(keepalive);
    if (!is_wanted) return ZKL_NEVER;
    struct zkl_lease_plan plan;
    zkl_client_plan_lease(clone, margin_ms, now_ms, &plan);
    if (now_ms < plan.send_ms) return lesser(plan.send_ms, now_ms + plan.interval_ms);
    int32_t xid;
    (void)zkl_client_renew(clone, now_ms, &plan, 0, &xid);
    return now_ms + plan.interval_ms;
}

/* Drives a clone until it has ended or is no longer wanted. Returns true if it has ended. */
static bool serve(struct zkl_keepalive *keepalive, struct zkl_client *clone,
                  struct zkl_keepalive_link *links[LINK_COUNT], char trouble[ZKL_TROUBLE_SIZE])
{
    enum zkl_reason end = ZKL_REASON_NONE;
    for (;;) {
        int64_t now_ms = clock_ms();
        for (size_t i = 0; i < LINK_COUNT; i++) {
            if (!zkl_keepalive_link_advance(links[i], now_ms)) continue;
            if (!may_attach(keepalive)) return false;
            zkl_keepalive_link_attach(links[i], now_ms);
        }
        zkl_client_tick(clone, now_ms);
        const struct zkl_event *event;
        while ((event = zkl_client_peek_event(clone))->kind != ZKL_EVENT_NONE) {
            if (event->kind == ZKL_EVENT_STATE && event->state >= ZKL_EXPIRED) end = event->reason;
            if (event->kind == ZKL_EVENT_STATE && event->state == ZKL_CONNECTED) trouble[0] = '\0';
            if (!zkl_keepalive_link_obey(links[0], event, now_ms)) {
                (void)zkl_keepalive_link_obey(links[1], event, now_ms);
            }
            zkl_client_pop_event(clone);
        }
        int64_t until_ms = report(keepalive, clone, end, trouble);
        if (clock_ms() >= until_ms) return end != ZKL_REASON_NONE;
        until_ms = lesser(until_ms, renew(keepalive, clone));
        struct pollfd wanted[1 + LINK_COUNT];
        for (size_t i = 0; i < LINK_COUNT; i++) {
            until_ms = lesser(until_ms, zkl_keepalive_link_flush(links[i], &wanted[1 + i], now_ms));
        }
        wait_for(keepalive, wanted, 1 + LINK_COUNT, lesser(until_ms, zkl_client_deadline(clone)));
    }
}

/* Called with the mutex, and releases it meanwhile. A clone that gives up by its own clock is followed
 * by another: servers that restart give the session a new timeout. */
static void take_over(struct zkl_keepalive *keepalive)
{
    struct zkl_client *clone = zkl_client_clone(keepalive->model, clock_ms(), &allocator,
                                                (uint64_t)zkl_monotonic_us());
    if (clone == NULL) return;
    zkl_client_set_lease(clone, keepalive->program.lease);
    zkl_client_begin_at(clone, keepalive->program.endpoint);
    if (keepalive->mode == IDLE) keepalive->mode = SERVING;
    if (keepalive->absence < ZKL_ABSENCE_TRIED) keepalive->absence = ZKL_ABSENCE_TRIED;
    unlock(keepalive);
    char trouble[ZKL_TROUBLE_SIZE] = "";
    struct zkl_keepalive_link *links[LINK_COUNT];
    for (size_t i = 0; i < LINK_COUNT; i++) {
        links[i] = zkl_keepalive_link_new(&keepalive->access, clone, trouble);
    }
    bool has_ended = links[0] == NULL || links[1] == NULL ||
                     serve(keepalive, clone, links, trouble);
    for (size_t i = 0; i < LINK_COUNT; i++) zkl_keepalive_link_free(links[i]);
    zkl_client_free(clone);
    lock(keepalive);
    keepalive->has_link = false;
    if (keepalive->mode == CLOSING && !has_ended) {
        wake(keepalive); /* the program ended while this clone was leaving; the next one closes */
    } else {
        keepalive->mode = IDLE;
    }
}

static void *run(void *argument)
{
    struct zkl_keepalive *keepalive = argument;
    lock(keepalive);
    while (!keepalive->is_ended) {
        int64_t now_ms = clock_ms();
        bool is_due = keepalive->mode == CLOSING || now_ms >= takeover_ms(keepalive);
        if (keepalive->model != NULL && !keepalive->is_refused && is_due &&
            now_ms < limit_ms(keepalive)) {
            take_over(keepalive);
        }
        /* A check-in wakes nobody, and never makes a takeover due sooner than this. */
        now_ms = clock_ms();
        int64_t until_ms = lesser(takeover_ms(keepalive), now_ms + renewal_interval_ms(keepalive));
        if (until_ms <= now_ms)
            until_ms = now_ms + zkl_keepalive_gap_ms(keepalive->program.timeout_ms);
        if (keepalive->is_ended) break;
        unlock(keepalive);
        struct pollfd wanted;
        wait_for(keepalive, &wanted, 1, until_ms);
        lock(keepalive);
    }
    unlock(keepalive);
    destroy(keepalive);
    return NULL;
}

/* --- the program -------------------------------------------------------------- */

/* Makes the thread leave or close the session, and waits for that. Called with the mutex. */
static void dismiss(struct zkl_keepalive *keepalive, enum mode mode, int64_t patience_ms)
{
    keepalive->mode = mode;
    keepalive->until_ms = clock_ms() + patience_ms;
    wake(keepalive);
    while (keepalive->mode == mode && clock_ms() < keepalive->until_ms) {
        unlock(keepalive);
        poll(NULL, 0, 1);
        lock(keepalive);
    }
}

static bool open_pipe(int ends[2])
{
    if (pipe(ends) != 0) return false;
    for (size_t i = 0; i < 2; i++) {
        fcntl(ends[i], F_SETFD, FD_CLOEXEC);
        fcntl(ends[i], F_SETFL, O_NONBLOCK);
    }
    return true;
}

static void take_lease(struct zkl_keepalive *keepalive, struct zkl_client *client)
{
    if (keepalive->has_lease) zkl_client_set_lease(client, keepalive->program.lease);
    keepalive->has_lease = false;
}

static void note_progress(struct zkl_keepalive *keepalive, int64_t now_ms)
{
    if (now_ms - keepalive->progress_ms > keepalive->max_block_ms) keepalive->has_overrun = true;
    keepalive->progress_ms = now_ms;
}

/* The model outlasts the program's client, for zkl_keepalive_end. Returns whether it has changed. */
static bool refresh_model(struct zkl_keepalive *keepalive, const struct zkl_client *client,
                          const struct zkl_handover_info *info)
{
    const struct zkl_handover_info *known = &keepalive->program;
    bool is_current = keepalive->model != NULL && info->is_resumable &&
                      info->endpoints == known->endpoints &&
                      info->credential_count == known->credential_count;
    if (is_current || info->state >= ZKL_EXPIRED) return false;
    zkl_client_free(keepalive->model);
    keepalive->model = info->is_resumable ? zkl_client_clone(client, 0, &allocator, 0) : NULL;
    return true;
}

bool zkl_keepalive_check_in(struct zkl_keepalive *keepalive, struct zkl_client *client)
{
    struct zkl_handover_info info;
    lock(keepalive);
    take_lease(keepalive, client);
    if (keepalive->has_attached) zkl_client_supersede(client, keepalive->endpoint);
    keepalive->has_attached = keepalive->is_refused = false;
    zkl_client_handover_info(client, &info);
    int64_t now_ms = clock_ms();
    if (now_ms >= blocked_ms(keepalive)) keepalive->returned_ms = now_ms;
    keepalive->seen_ms = now_ms;
    note_progress(keepalive, now_ms);
    if (info.state == ZKL_CONNECTED && info.has_link) {
        keepalive->is_taken = false;
        if (keepalive->is_for_commands) keepalive->absence = ZKL_ABSENCE_NONE;
    }
    bool is_outdated = refresh_model(keepalive, client, &info);
    keepalive->program = info;
    bool has_had_time = now_ms - keepalive->returned_ms > info.timeout_ms / RETURNS_PER_TIMEOUT;
    if ((info.has_link || has_had_time || is_outdated) && keepalive->mode == SERVING) {
        dismiss(keepalive, RECALLED, lesser(RECALL_MAX_MS, renewal_interval_ms(keepalive)));
        keepalive->seen_ms = clock_ms();
    }
    unlock(keepalive);
    return info.state < ZKL_EXPIRED;
}

struct zkl_keepalive *zkl_keepalive_start(const struct zkl_access *access, int64_t max_block_ms,
                                          struct zkl_client *client, atomic_llong *shared_lease)
{
    struct zkl_keepalive *keepalive = calloc(1, sizeof *keepalive);
    if (keepalive == NULL || pthread_mutex_init(&keepalive->mutex, NULL) != 0) {
        zkl_tls_context_free(access->tls);
        free(keepalive);
        return NULL;
    }
    keepalive->access = *access;
    keepalive->is_for_commands = max_block_ms == 0;
    keepalive->max_block_ms = max_block_ms;
    keepalive->progress_ms = clock_ms();
    keepalive->renewing_ms = ZKL_NEVER;
    keepalive->wake[0] = keepalive->wake[1] = -1;
    zkl_keepalive_check_in(keepalive, client);
    keepalive->shared_lease = shared_lease;
    if (copy_texts(&keepalive->access) && open_pipe(keepalive->wake) &&
        keepalive->shared_lease != NULL && zkl_start_thread(run, keepalive)) {
        return keepalive;
    }
    destroy(keepalive);
    return NULL;
}

void zkl_keepalive_take_lease(struct zkl_keepalive *keepalive, struct zkl_client *client)
{
    lock(keepalive);
    take_lease(keepalive, client);
    unlock(keepalive);
}

enum zkl_absence zkl_keepalive_progress(struct zkl_keepalive *keepalive)
{
    lock(keepalive);
    enum zkl_absence absence = keepalive->absence;
    keepalive->absence = ZKL_ABSENCE_NONE;
    note_progress(keepalive, clock_ms());
    if (keepalive->progress_ms >= blocked_ms(keepalive)) {
        if (keepalive->has_link) absence = ZKL_ABSENCE_TAKEN;
        if (absence == ZKL_ABSENCE_NONE && !keepalive->is_for_commands)
            absence = ZKL_ABSENCE_BLOCKED;
    }
    unlock(keepalive);
    return absence;
}

void zkl_keepalive_set_command_end(int64_t end_ms)
{
    atomic_store_explicit(&command_end_ms, end_ms, memory_order_relaxed);
}

void zkl_keepalive_set_has_hold(struct zkl_keepalive *keepalive, bool has_hold)
{
    lock(keepalive);
    keepalive->has_hold = has_hold;
    if (keepalive->mode == SERVING) wake(keepalive); /* its limit has changed */
    unlock(keepalive);
}

bool zkl_keepalive_take_overrun(struct zkl_keepalive *keepalive)
{
    lock(keepalive);
    note_progress(keepalive, clock_ms());
    bool has_overrun = keepalive->has_overrun;
    keepalive->has_overrun = false;
    unlock(keepalive);
    return has_overrun;
}

void zkl_keepalive_set_renewing(struct zkl_keepalive *keepalive, int64_t margin_ms)
{
    lock(keepalive);
    keepalive->renewing_ms = margin_ms >= 0 ? lesser(keepalive->renewing_ms, clock_ms())
                                            : ZKL_NEVER;
    keepalive->margin_ms = margin_ms;
    wake(keepalive);
    unlock(keepalive);
}

void zkl_keepalive_trouble(struct zkl_keepalive *keepalive, char trouble[ZKL_TROUBLE_SIZE])
{
    lock(keepalive);
    memcpy(trouble, keepalive->trouble, ZKL_TROUBLE_SIZE);
    unlock(keepalive);
}

void zkl_keepalive_end(struct zkl_keepalive *keepalive)
{
    lock(keepalive);
    if (keepalive->is_taken && keepalive->model != NULL && !keepalive->is_refused &&
        (keepalive->has_link || keepalive->program.state != ZKL_EXPIRED)) {
        dismiss(keepalive, CLOSING, CLOSE_MAX_MS);
    }
    keepalive->is_ended = true;
    wake(keepalive);
    unlock(keepalive);
}
