#define _POSIX_C_SOURCE 200809L /* what uv.h needs */
#define _DEFAULT_SOURCE

#include "uv/common/secure.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "base/list.h"
#include "uv/common/log.h"
#include "uv/common/resource_error.h"
#include "uv/common/tls_expiry.h"
#include "uv/common/worker.h"

enum {
    FIRST_MAX = 256, /* plain bytes right behind a handshake; the others wait where they are */
    NICE = 5,
    STOP_MS = 2000
};
#define LOOK_NS UINT64_C(1000000000)
#define WORK_NS                                                                                    \
    UINT64_C(10000000) /* the thread begins no more steps before it gives back what is done */

struct zkl_handshakes {
    struct zkl_handshakes_options options;
    struct zkl_worker worker;
    uv_async_t done; /* wakes the loop */
    bool stopped, is_hung;
    /* Handshakes, by whose turn it is. */
    struct zkl_list asked; /* the thread's, when it is free; newest first, members oldest first */
    struct zkl_list taken; /* the thread has them, and has done the first `done_count` */
    size_t done_count;
    struct zkl_list silent; /* their peers'; oldest first */
    uint32_t count;         /* that have begun */
    uint64_t exceeded;
    int64_t expires; /* the certificate, as last known */
    struct zkl_tls_dates dates; /* likewise */
    int64_t checked_ms;         /* the wall clock at the start of the last job */
    /* Host names, each with its NUL; an empty one is the last. NULL: `hosts` is current. */
    char *next_names;
    /* The thread's, while it has a job. */
    const char *hosts[ZKL_HANDSHAKES_HOSTS_MAX + 1]; /* the context points here */
    char *names;                                     /* and `hosts` here, or into the options */
    bool checks_dates;
    struct zkl_tls_dates next_dates;
    struct zkl_tls_expiry_log log;
    struct zkl_tls_context *context, *calling;
    uint64_t looked_ns;
    bool stepped_back;
};

struct zkl_secure {
    struct zkl_handshakes *all;
    void *connection;     /* NULL: it went while the thread had this */
    struct zkl_list link; /* in one of the three; none: it has not begun, or is over */
    enum { NEW, ASKED, TAKEN, SILENT, OVER } phase;
    bool ended;          /* the peer was told that no more will come */
    bool calls;          /* it is we who have called */
    char *peer;          /* whom; NULL: anybody */
    struct zkl_tls *tls; /* the thread makes it. NULL in other phases than NEW: no memory */
    uint8_t *heard;      /* what came for this step, and maybe plain bytes behind it */
    size_t heard_size;
    size_t first_size; /* of `first` */
    uint8_t *kept;
    char address[INET6_ADDRSTRLEN]; /* the peer's */
    uint8_t first[FIRST_MAX];
};

/* --- the thread ----------------------------------------------------------------------- */

static void look_at_files(struct zkl_handshakes *all)
{
    char message[ZKL_TLS_MESSAGE_SIZE];
    uint64_t now_ns = uv_hrtime();
    /* The check of the dates must not keep the next handshake from seeing a new file. */
    bool is_for_handshake = !zkl_list_empty(&all->taken) && now_ns - all->looked_ns >= LOOK_NS;
    if (!is_for_handshake && !all->checks_dates) return;
    if (is_for_handshake) all->looked_ns = now_ns;
    int64_t expired = zkl_tls_context_expires(all->context);
    if (!zkl_tls_context_refresh(all->context, true, message) ||
        (all->calling != NULL && !zkl_tls_context_refresh(all->calling, true, message))) {
        zkl_log(ZKL_LOG_WARNING, "cannot load the new TLS files, still using the old ones: %s",
                message);
    } else if (zkl_tls_context_expires(all->context) != expired) {
        zkl_log(ZKL_LOG_INFO, "TLS: certificate reloaded");
    }
    int64_t now = all->checked_ms / 1000;
    zkl_tls_find_dates(all->context, all->calling, now, &all->next_dates);
    zkl_tls_expiry_warn(&all->log, all->options.port, all->options.tls, &all->next_dates, now);
}

static void step(struct zkl_secure *secure)
{
    if (secure->tls == NULL) {
        bool asks = secure->all->options.tls->asks_address;
        const char *address = asks ? secure->address : NULL;
        secure->tls = secure->calls ? zkl_tls_new(secure->all->calling, secure->peer)
                                    : zkl_tls_new(secure->all->context, address);
        if (secure->tls == NULL) return;
    }
    zkl_tls_feed(secure->tls, (struct zkl_slice) { secure->heard, secure->heard_size });
    secure->first_size = zkl_tls_read(secure->tls, secure->first, sizeof secure->first);
    /* Each member reports its own chain. */
    if (secure->all->calling == NULL) zkl_tls_note_peer(secure->all->context, secure->tls);
}

/* Those who are served already go first where there are not enough CPUs: on Linux this is about the
 * thread that calls it. */
static void step_back(struct zkl_handshakes *all)
{
    if (all->stepped_back) return;
    all->stepped_back = true;
    setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICE);
}

static void work(void *argument)
{
    struct zkl_handshakes *all = argument;
    step_back(all);
    uint64_t until_ns = uv_hrtime() + WORK_NS;
    all->done_count = 0;
    look_at_files(all);
    for (struct zkl_list *i = all->taken.next; i != &all->taken; i = i->next) {
        step(ZKL_LIST_ELEMENT(i, struct zkl_secure, link));
        all->done_count++;
        if (uv_hrtime() >= until_ns) return;
    }
}

/* --- what it gets, and gives back --------------------------------------------------------- */

static void on_done(uv_async_t *handle)
{
    (void)handle; /* the loop turns, and its end settles */
}

struct zkl_tls_options zkl_secure_calling_options(const struct zkl_tls_options *accepting)
{
    struct zkl_tls_options calling = *accepting;
    calling.is_server = false;
    calling.verify = ZKL_TLS_REQUIRED;
    return calling;
}

static bool make_contexts(struct zkl_handshakes *all, const struct zkl_handshakes_options *options,
                          char *message)
{
    struct zkl_tls_options accepting = *options->tls;
    for (size_t i = 0; accepting.hosts != NULL && accepting.hosts[i] != NULL; i++) {
        ZKL_ASSERT(i < ZKL_HANDSHAKES_HOSTS_MAX);
        all->hosts[i] = accepting.hosts[i];
    }
    if (accepting.hosts != NULL) accepting.hosts = all->hosts;
    all->context = zkl_tls_context_new(&accepting, message);
    if (all->context == NULL || !options->calls) return all->context != NULL;
    const struct zkl_tls_options calling = zkl_secure_calling_options(options->tls);
    all->calling = zkl_tls_context_new(&calling, message);
    return all->calling != NULL;
}

static void free_all(struct zkl_handshakes *all)
{
    if (all == NULL) return;
    zkl_tls_context_free(all->context);
    zkl_tls_context_free(all->calling);
    free(all->names);
    free(all->next_names);
    free(all);
}

static void on_failed(uv_handle_t *handle)
{
    free_all(handle->data);
}

struct zkl_handshakes *zkl_handshakes_new(const struct zkl_handshakes_options *options)
{
    char message[ZKL_TLS_MESSAGE_SIZE] = "out of memory";
    struct zkl_handshakes *all = calloc(1, sizeof *all);
    if (all == NULL || !make_contexts(all, options, message)) {
        zkl_log(ZKL_LOG_ERROR, "cannot enable TLS: %s", message);
        free_all(all);
        return NULL;
    }
    all->options = *options;
    /* An abandoned thread outlives the caller's options. */
    all->options.tls = zkl_tls_context_options(all->context);
    if (options->handshakes_max == 0) all->options.handshakes_max = ZKL_HANDSHAKES_MAX;
    all->looked_ns = uv_hrtime();
    all->expires = zkl_tls_context_expires(all->context);
    zkl_tls_find_dates(all->context, all->calling, time(NULL), &all->dates);
    zkl_list_init(&all->asked);
    zkl_list_init(&all->taken);
    zkl_list_init(&all->silent);
    int status = uv_async_init(options->loop, &all->done, on_done);
    if (status == 0) {
        status = zkl_worker_start(&all->worker, &all->done);
        if (status == 0) return all;
        all->done.data = all;
        uv_close((uv_handle_t *)&all->done, on_failed);
    } else {
        free_all(all);
    }
    zkl_log(ZKL_LOG_ERROR, "cannot start the TLS thread: %s", zkl_resource_error(status));
    return NULL;
}

static void release(struct zkl_secure *secure)
{
    zkl_list_remove(&secure->link);
    if (secure->phase != NEW && secure->phase != OVER) secure->all->count--;
    zkl_tls_free(secure->tls);
    free(secure->heard);
    free(secure->kept);
    free(secure->peer);
    free(secure);
}

/* A step of it is done. */
static void give_back(struct zkl_secure *secure)
{
    struct zkl_handshakes *all = secure->all;
    secure->phase = SILENT;
    if (secure->first_size == 0) {
        free(secure->heard);
        secure->heard = NULL;
    }
    if (zkl_secure_state(secure) == ZKL_TLS_HANDSHAKE) {
        zkl_list_push(&all->silent, &secure->link);
    } else {
        secure->phase = OVER;
        all->count--;
    }
    if (!all->stopped) all->options.on_step(secure->connection);
}

/* What the thread did not come to waits behind what has come meanwhile. When there are more than it can
 * do, those who have waited long are about to give up, and work for them would be for nobody. Members are
 * few and strangers at their ports are kept few (calls.c): there everybody's turn comes soon. */
static void take_back(struct zkl_handshakes *all)
{
    struct zkl_list left;
    zkl_list_init(&left);
    while (!zkl_list_empty(&all->taken)) {
        struct zkl_secure *secure = ZKL_LIST_ELEMENT(all->taken.next, struct zkl_secure, link);
        bool is_done = all->done_count > 0;
        if (is_done) all->done_count--;
        zkl_list_remove(&secure->link);
        secure->phase = ASKED;
        if (secure->connection == NULL)
            release(secure);
        else if (is_done)
            give_back(secure);
        else
            zkl_list_push(&left, &secure->link);
    }
    if (all->options.calls) zkl_list_join(&left, &all->asked);
    zkl_list_join(&all->asked, &left);
}

void zkl_handshakes_allow(struct zkl_handshakes *all, const struct zkl_slice *hosts, size_t count)
{
    size_t size = 1;
    ZKL_ASSERT(count <= ZKL_HANDSHAKES_HOSTS_MAX);
    for (size_t i = 0; i < count; i++) size += hosts[i].size + 1;
    char *names = calloc(size, 1), *at = names;
    if (names == NULL) {
        zkl_log(ZKL_LOG_ERROR,
                "out of memory: quorum TLS keeps accepting the hosts of the previous "
                "member list; restart this server");
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (hosts[i].size == 0 || memchr(hosts[i].base, 0, hosts[i].size) != NULL) continue;
        memcpy(at, hosts[i].base, hosts[i].size);
        at += hosts[i].size + 1;
    }
    free(all->next_names);
    all->next_names = names;
}

/* Only while the thread has no job. */
static void adopt_hosts(struct zkl_handshakes *all)
{
    size_t count = 0;
    free(all->names);
    all->names = all->next_names;
    all->next_names = NULL;
    for (const char *name = all->names; *name != '\0'; name += strlen(name) + 1) {
        all->hosts[count++] = name;
    }
    all->hosts[count] = NULL;
}

bool zkl_handshakes_settle(struct zkl_handshakes *all, int64_t wall_ms)
{
    bool is_due = wall_ms / ZKL_TLS_CHECK_MS != all->checked_ms / ZKL_TLS_CHECK_MS;
    bool has_new_date = false;
    if (zkl_worker_take(&all->worker)) {
        for (int i = 0; i < ZKL_TLS_PARTS; i++)
            has_new_date |= all->dates.of[i].expires != all->next_dates.of[i].expires;
        all->expires = zkl_tls_context_expires(all->context);
        all->dates = all->next_dates;
        take_back(all);
    }
    if ((zkl_list_empty(&all->asked) && !is_due) || !zkl_worker_free(&all->worker))
        return has_new_date;
    if (all->next_names != NULL) adopt_hosts(all);
    all->checks_dates = is_due;
    all->checked_ms = wall_ms;
    zkl_list_join(&all->taken, &all->asked);
    for (struct zkl_list *i = all->taken.next; i != &all->taken; i = i->next) {
        ZKL_LIST_ELEMENT(i, struct zkl_secure, link)->phase = TAKEN;
    }
    zkl_worker_ask(&all->worker, work, all);
    return has_new_date;
}

void zkl_handshakes_stop(struct zkl_handshakes *all)
{
    if (all->stopped) return;
    all->stopped = true;
    all->is_hung = !zkl_worker_stop_within(&all->worker, STOP_MS);
    if (all->is_hung)
        zkl_log(ZKL_LOG_WARNING, "the TLS thread does not respond; check the file system of the "
                                 "key store and the trust store");
    else
        take_back(all);
    uv_close((uv_handle_t *)&all->done, NULL);
}

void zkl_handshakes_free(struct zkl_handshakes *all)
{
    if (all == NULL || all->is_hung) return;
    ZKL_ASSERT(all->stopped && all->count == 0);
    free_all(all);
}

void zkl_handshakes_note_peer(struct zkl_handshakes *all, const struct zkl_tls *tls)
{
    if (zkl_worker_free(&all->worker)) zkl_tls_note_peer(all->context, tls);
}

void zkl_handshakes_report(struct zkl_handshakes *all, struct zkl_report *report)
{
    report->tls_dates[all->options.port] = all->dates;
    if (all->options.port != ZKL_TLS_CLIENT_PORT) return;
    report->tls_handshakes = all->count;
    report->tls_exceeded = all->exceeded;
    report->tls_expires = all->expires;
}

/* --- one connection ------------------------------------------------------------------------ */

struct zkl_secure *zkl_secure_new(struct zkl_handshakes *all, void *connection,
                                  const struct zkl_peer *peer)
{
    struct zkl_secure *secure = calloc(1, sizeof *secure);
    if (secure == NULL) return NULL;
    secure->all = all;
    secure->connection = connection;
    if (peer != NULL && peer->address_size > 0) {
        uv_inet_ntop(peer->address_size == 4 ? AF_INET : AF_INET6, peer->address, secure->address,
                     sizeof secure->address);
    }
    zkl_list_init(&secure->link);
    return secure;
}

struct zkl_secure *zkl_secure_call(struct zkl_handshakes *all, void *connection, const char *peer)
{
    const struct zkl_slice nothing = { (const uint8_t *)"", 0 };
    struct zkl_secure *secure = zkl_secure_new(all, connection, NULL);
    if (secure == NULL) return NULL;
    secure->calls = true;
    secure->peer = peer != NULL ? strdup(peer) : NULL;
    if ((peer == NULL || secure->peer != NULL) && zkl_secure_ask(secure, nothing)) return secure;
    zkl_secure_free(secure);
    return NULL;
}

void zkl_secure_free(struct zkl_secure *secure)
{
    if (secure == NULL) return;
    secure->connection = NULL;
    if (secure->phase != TAKEN) release(secure);
}

bool zkl_secure_is_new(const struct zkl_secure *secure)
{
    return secure->phase == NEW;
}

bool zkl_secure_reads(const struct zkl_secure *secure)
{
    return secure->phase != ASKED && secure->phase != TAKEN;
}

/* Whoever takes part in a handshake answers within a moment: the oldest that waits for its peer is
 * the one that matters least. */
static bool make_room(struct zkl_handshakes *all)
{
    if (all->count < all->options.handshakes_max) return true;
    all->exceeded++;
    if (zkl_list_empty(&all->silent)) return false;
    struct zkl_secure *oldest = ZKL_LIST_ELEMENT(all->silent.next, struct zkl_secure, link);
    zkl_list_remove(&oldest->link);
    oldest->phase = OVER; /* it has failed, whatever it says now */
    all->count--;
    all->options.on_crowded(oldest->connection);
    return true;
}

bool zkl_secure_ask(struct zkl_secure *secure, struct zkl_slice records)
{
    struct zkl_handshakes *all = secure->all;
    ZKL_ASSERT((secure->phase == NEW || secure->phase == SILENT) && secure->heard == NULL);
    if (secure->phase == NEW && !make_room(all)) return false;
    secure->heard = malloc(records.size + 1); /* of no bytes, too */
    if (secure->heard == NULL) return false;
    memcpy(secure->heard, records.base, records.size);
    secure->heard_size = records.size;
    if (secure->phase == NEW) all->count++;
    secure->phase = ASKED;
    zkl_list_remove(&secure->link);
    zkl_list_push(all->options.calls ? &all->asked : all->asked.next, &secure->link);
    return true;
}

enum zkl_tls_state zkl_secure_state(const struct zkl_secure *secure)
{
    if (secure->phase != SILENT && secure->phase != OVER) return ZKL_TLS_HANDSHAKE;
    return secure->tls != NULL ? zkl_tls_state(secure->tls) : ZKL_TLS_FAILED;
}

const char *zkl_secure_error(const struct zkl_secure *secure)
{
    return secure->tls != NULL ? zkl_tls_error(secure->tls) : "out of memory";
}

const struct zkl_tls *zkl_secure_tls(const struct zkl_secure *secure)
{
    ZKL_ASSERT(secure->phase == OVER);
    return secure->tls;
}

size_t zkl_secure_subject(const struct zkl_secure *secure, char *text, size_t size)
{
    return zkl_tls_subject(secure->tls, text, size);
}

void zkl_secure_feed(struct zkl_secure *secure, struct zkl_slice records)
{
    zkl_tls_feed(secure->tls, records);
}

size_t zkl_secure_read(struct zkl_secure *secure, uint8_t *to, size_t size)
{
    size_t first_size = secure->first_size;
    if (first_size > 0) {
        ZKL_ASSERT(first_size <= size);
        memcpy(to, secure->first, first_size);
        explicit_bzero(secure->first, first_size); /* there may be a password in it */
        secure->first_size = 0;
        return first_size;
    }
    size_t count = zkl_tls_read(secure->tls, to, size);
    if (count == 0) {
        free(secure->heard);
        secure->heard = NULL;
    }
    return count;
}

size_t zkl_secure_write(struct zkl_secure *secure, struct zkl_slice bytes)
{
    return zkl_tls_write(secure->tls, bytes);
}

void zkl_secure_end(struct zkl_secure *secure)
{
    if (!secure->ended) zkl_tls_end(secure->tls);
    secure->ended = true;
}

struct zkl_slice zkl_secure_output(const struct zkl_secure *secure)
{
    const struct zkl_slice nothing = { NULL, 0 };
    if (!zkl_secure_reads(secure) || secure->tls == NULL) return nothing;
    return zkl_tls_output(secure->tls);
}

void zkl_secure_sent(struct zkl_secure *secure, size_t size)
{
    zkl_tls_sent(secure->tls, size);
}

const uint8_t *zkl_secure_keep(struct zkl_secure *secure, struct zkl_slice output)
{
    secure->kept = malloc(output.size);
    if (secure->kept == NULL) return NULL;
    memcpy(secure->kept, output.base, output.size);
    zkl_tls_sent(secure->tls, output.size);
    return secure->kept;
}

void zkl_secure_drop(struct zkl_secure *secure)
{
    free(secure->kept);
    secure->kept = NULL;
}
