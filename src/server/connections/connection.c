/* One connection from accept to its end: its output, its limits, and what is left behind.
 *
 * A connection ends in two steps. zkl_connection_end takes it out of everything that goes on:
 * no bytes are taken in, nothing is answered, its session is on its own. Its memory stays until
 * the driver has closed it. Watches go in the second step only, because the first one may come
 * in the middle of telling them.
 *
 * Output is in two buffers: `shown` is what the driver writes and may not move, `output` grows
 * behind it. They change places when the first runs empty. */
#include <string.h>

#include "base/memory.h"
#include "server/connections/connection.h"

/* --- addresses ---------------------------------------------------------------- */

/* All connections from one address, counted while connection_per_address_max is set. */
struct zkl_address {
    struct zkl_map_node entry;
    uint8_t bytes[16];
    uint8_t size;
    uint32_t count;
};

static uint64_t hash_address(const struct zkl_server *server, const struct zkl_peer *peer)
{
    return zkl_hash(&server->tree.key, peer->address, peer->address_size);
}

/* The count of an address, made if there is none. NULL: out of memory. */
static struct zkl_address *count_address(struct zkl_server *server, const struct zkl_peer *peer)
{
    uint64_t hash = hash_address(server, peer);
    struct zkl_map_node *node = zkl_map_first(&server->addresses, hash);
    for (; node != NULL; node = zkl_map_next(node, hash)) {
        struct zkl_address *address = ZKL_LIST_ELEMENT(node, struct zkl_address, entry);
        if (address->size == peer->address_size &&
            memcmp(address->bytes, peer->address, address->size) == 0) {
            return address;
        }
    }
    if (!zkl_map_reserve(&server->addresses)) return NULL;
    struct zkl_address *address = zkl_allocate(&server->connections_account.hook, sizeof *address);
    if (address == NULL) return NULL;
    *address = (struct zkl_address) { .size = peer->address_size };
    memcpy(address->bytes, peer->address, peer->address_size);
    zkl_map_insert(&server->addresses, &address->entry, hash);
    return address;
}

static void drop_address(struct zkl_server *server, struct zkl_address *address)
{
    if (address == NULL || address->count > 0) return;
    zkl_map_remove(&server->addresses, &address->entry);
    zkl_release(&server->connections_account.hook, address, sizeof *address);
}

static int refuse_peer(struct zkl_server *server, const struct zkl_peer *peer, const char *detail)
{
    server->tally.refused++;
    zkl_news(server, ZKL_NEWS_CONNECTION_LIMIT, NULL, 0, (int64_t)server->connection_count,
             detail)->peer = *peer;
    return ZKL_E_LIMIT;
}

/* Unix sockets are not counted: only this machine's own users get there. */
static int admit(struct zkl_server *server, const struct zkl_peer *peer,
                 struct zkl_address **address)
{
    const struct zkl_server_options *options = &server->options;
    *address = NULL;
    if (options->connection_max > 0 && server->connection_count >= options->connection_max) {
        return refuse_peer(server, peer, "too many connections");
    }
    if (options->connection_per_address_max == 0 || peer->address_size == 0) return ZKL_OK;
    *address = count_address(server, peer);
    if (*address == NULL) return ZKL_E_NOMEM;
    if ((*address)->count >= options->connection_per_address_max) {
        return refuse_peer(server, peer, "too many connections from one address (maxClientCnxns)");
    }
    return ZKL_OK;
}

int zkl_connection_certified(struct zkl_connection *connection, struct zkl_slice subject)
{
    struct zkl_server *server = connection->server;
    connection->is_secure = true;
    if (subject.size == 0) return ZKL_OK;
    int32_t code = zkl_identities_vouch(&connection->identities, &server->connections_account.hook,
                                        server->options.super_subject, zkl_text("x509"), subject);
    if (code == ZKL_CODE_OK) return ZKL_OK;
    return code == ZKL_CODE_SYSTEMERROR ? ZKL_E_NOMEM : ZKL_E_LIMIT;
}

/* --- accept ------------------------------------------------------------------- */

static void init_connection(struct zkl_connection *connection, struct zkl_server *server,
                            const struct zkl_peer *peer)
{
    struct zkl_allocator blocks = zkl_blocks_hook(&server->blocks);
    *connection = (struct zkl_connection) {
        .server = server, .peer = *peer, .reads = true, .since_ms = server->clock.now_ms,
        .established_wall_ms = server->clock.wall_ms,
    };
    zkl_list_init(&connection->link);
    zkl_list_init(&connection->changed);
    zkl_list_init(&connection->in_time);
    zkl_list_init(&connection->proposals);
    zkl_list_init(&connection->deferred);
    zkl_list_init(&connection->waiting);
    zkl_list_init(&connection->lease.link);
    connection->lease.place.index = ZKL_HEAP_NOWHERE;
    zkl_list_init(&connection->stopped);
    zkl_list_init(&connection->resting);
    zkl_watch_list_init(&connection->watches, connection);
    zkl_buffer_init(&connection->input, &blocks);
    zkl_buffer_init(&connection->shown, &blocks);
    zkl_buffer_init(&connection->output, &blocks);
}

static int lacks_memory(struct zkl_server *server, const struct zkl_peer *peer,
                        struct zkl_address *address)
{
    drop_address(server, address);
    server->tally.refused++;
    zkl_news(server, ZKL_NEWS_NOMEM, NULL, 0, (int64_t)server->connection_count,
             zkl_memory_admits_connection(server) ? "out of memory for a new connection"
                                                  : "connections" ZKL_SHARE_IS_USED_UP)
        ->peer = *peer;
    return ZKL_E_NOMEM;
}

int zkl_server_accept(struct zkl_server *server, const struct zkl_peer *peer,
                      struct zkl_clock clock, struct zkl_connection **accepted)
{
    ZKL_ASSERT(peer->address_size == 0 || peer->address_size == 4 || peer->address_size == 16);
    server->clock = clock;
    if (server->failed) return ZKL_E_LIMIT;
    struct zkl_address *address;
    int status = admit(server, peer, &address);
    if (status == ZKL_E_NOMEM) return lacks_memory(server, peer, NULL);
    if (status != ZKL_OK) return status;
    const struct zkl_allocator *allocator = &server->connections_account.hook;
    struct zkl_connection *connection = zkl_memory_admits_connection(server)
                                            ? zkl_allocate(allocator, sizeof *connection)
                                            : NULL;
    if (connection == NULL) return lacks_memory(server, peer, address);
    init_connection(connection, server, peer);
    if (!zkl_identities_init(&connection->identities, allocator, &server->tree.key, peer)) {
        zkl_release(allocator, connection, sizeof *connection);
        return lacks_memory(server, peer, address);
    }
    connection->address = address;
    if (address != NULL) address->count++;
    zkl_list_push(&server->connections, &connection->link);
    zkl_list_push(&server->handshakes, &connection->in_time);
    server->connection_count++;
    *accepted = connection;
    return ZKL_OK;
}

void zkl_connection_set_user(struct zkl_connection *connection, void *user)
{
    connection->user = user;
}

void *zkl_connection_user(const struct zkl_connection *connection)
{
    return connection->user;
}

/* --- what the driver is told -------------------------------------------------- */

/* It has to look at it again. */
static void tell_driver(struct zkl_connection *connection)
{
    if (!zkl_list_empty(&connection->changed)) return;
    zkl_list_push(&connection->server->changed, &connection->changed);
}

/* `output` comes to the front when nothing is being written. */
static void turn_output(struct zkl_connection *connection)
{
    if (connection->held) return;
    if (zkl_buffer_size(&connection->shown) > 0 || zkl_buffer_size(&connection->output) == 0) {
        return;
    }
    struct zkl_buffer empty = connection->shown;
    connection->shown = connection->output;
    connection->output = empty;
}

struct zkl_connection *zkl_server_next_connection(struct zkl_server *server)
{
    if (zkl_list_empty(&server->changed)) return NULL;
    struct zkl_connection *connection =
        ZKL_LIST_ELEMENT(server->changed.next, struct zkl_connection, changed);
    zkl_list_remove(&connection->changed);
    turn_output(connection);
    return connection;
}

struct zkl_slice zkl_connection_output(const struct zkl_connection *connection)
{
    struct zkl_slice bytes = { NULL, zkl_buffer_size(&connection->shown) };
    if (connection->ending == ZKL_CLOSE_AT_ONCE) bytes.size = 0;
    if (bytes.size > 0) bytes.base = zkl_buffer_start(&connection->shown);
    return bytes;
}

static void end_burst(struct zkl_connection *connection)
{
    connection->server->burst -= connection->burst;
    connection->burst = 0;
}

void zkl_connection_wrote(struct zkl_connection *connection, size_t size)
{
    ZKL_ASSERT(size <= zkl_buffer_size(&connection->shown));
    zkl_buffer_consume(&connection->shown, size);
    connection->server->bytes_out += size;
    connection->server->output_bytes -= size;
    connection->flow.moved += (uint32_t)size;
    connection->flow.sent_ms = (uint32_t)connection->server->clock.now_ms;
    if (zkl_buffer_size(&connection->shown) == 0) zkl_buffer_free(&connection->shown);
    if (zkl_connection_waiting(connection) <= ZKL_OUTPUT_CLOSE) end_burst(connection);
}

void zkl_connection_show(struct zkl_connection *connection)
{
    turn_output(connection);
    bool more = zkl_buffer_size(&connection->shown) > 0;
    /* Something to write, or a close that has waited for the last of it. */
    if (more || connection->ending != ZKL_STAYS) tell_driver(connection);
}

bool zkl_connection_takes(const struct zkl_connection *connection)
{
    return (connection->phase == ZKL_CONNECTION_NEW || connection->phase == ZKL_CONNECTION_OPEN) &&
           !connection->held && connection->login == NULL &&
           !zkl_connection_is_paused(connection) && !zkl_connection_is_full(connection) &&
           !zkl_prep_is_spent(&connection->server->prep);
}

void zkl_connection_update(struct zkl_connection *connection)
{
    /* So that it reads ahead, and its pings renew its session. */
    if (connection->phase == ZKL_CONNECTION_OPEN && zkl_connection_is_full(connection)) {
        connection->flow.was_full = true;
        if (zkl_list_empty(&connection->stopped)) zkl_connection_block(connection);
    }
    bool reads = zkl_connection_reads(connection);
    if (reads == connection->reads) return;
    connection->reads = reads;
    tell_driver(connection);
}

bool zkl_connection_reads(const struct zkl_connection *connection)
{
    return zkl_connection_takes(connection) ||
           (connection->read_ahead.has_room && zkl_connection_is_paused(connection));
}

enum zkl_ending zkl_connection_ending(const struct zkl_connection *connection)
{
    return connection->ending;
}

/* --- output ------------------------------------------------------------------- */

/* One commit can bring more events than may wait, before anybody could read the first. */
static bool may_burst(struct zkl_connection *connection, size_t size)
{
    struct zkl_server *server = connection->server;
    if (server->clock.now_ms - connection->read_ms >= ZKL_BURST_TIME_MS) return false;
    if (size > ZKL_BURST_MAX - server->burst) return false;
    connection->burst += (uint32_t)size;
    server->burst += size;
    return true;
}

/* Judged by what waits already: one answer may be as large as it is, for its client asked for
 * it while there was room. Such an answer does not count against what is queued behind it. */
uint8_t *zkl_connection_room(struct zkl_connection *connection, size_t size)
{
    if (connection->phase == ZKL_CONNECTION_ENDING) return NULL;
    size_t waiting = zkl_connection_waiting(connection);
    if (waiting <= ZKL_OUTPUT_STOP) {
        connection->read_ms = connection->server->clock.now_ms;
        connection->large_reply = size > ZKL_OUTPUT_STOP ? (uint32_t)size : 0;
    }
    if (waiting > ZKL_OUTPUT_CLOSE + (size_t)connection->large_reply &&
        !may_burst(connection, size)) {
        zkl_connection_end_unread(connection);
        return NULL;
    }
    bool grows = size > connection->output.capacity - connection->output.end;
    if (grows && zkl_pressure_refuses_output(connection)) {
        zkl_connection_starve(connection, "connections" ZKL_SHARE_IS_USED_UP
                                          ", and this client does not read its replies");
        return NULL;
    }
    if (!zkl_buffer_reserve(&connection->output, size)) {
        zkl_connection_starve(connection, "out of memory for its replies");
        return NULL;
    }
    return zkl_buffer_end(&connection->output);
}

void zkl_connection_commit(struct zkl_connection *connection, size_t size)
{
    zkl_buffer_commit(&connection->output, size);
    connection->server->output_bytes += size;
    zkl_work_step(&connection->server->work, size);
    connection->sent++;
    connection->server->sent++;
    connection->last_response_ms = connection->server->clock.now_ms;
    if (size > 0)
        zkl_sizes_note(&connection->server->tally.answers,
                       (int64_t)size - 4); /* told without the length */
    tell_driver(connection);
}

int64_t zkl_connection_session(const struct zkl_connection *connection)
{
    return connection->session != NULL ? connection->session->id : 0;
}

/* --- the end ------------------------------------------------------------------ */

void zkl_deferred_free(struct zkl_connection *connection, struct zkl_deferred *deferred)
{
    struct zkl_server *server = connection->server;
    connection->reserved -= deferred->reserved;
    zkl_list_remove(&deferred->link);
    server->deferred_bytes -= deferred->size;
    server->expected_bytes -= deferred->expected;
    server->at_risk -= deferred->at_risk;
    zkl_release(&server->buffers_account.hook, deferred, sizeof *deferred + deferred->size);
}

static void forget_deferred(struct zkl_connection *connection)
{
    while (!zkl_list_empty(&connection->deferred)) {
        zkl_deferred_free(connection,
                          ZKL_LIST_ELEMENT(connection->deferred.next, struct zkl_deferred, link));
    }
}

/* Its writes go on without anybody to answer. */
static void forget_proposals(struct zkl_connection *connection)
{
    while (!zkl_list_empty(&connection->proposals)) {
        struct zkl_proposal *proposal =
            ZKL_LIST_ELEMENT(connection->proposals.next, struct zkl_proposal, on_connection);
        zkl_list_remove(&proposal->on_connection);
        proposal->connection = NULL;
    }
}

void zkl_connection_forget_login(struct zkl_connection *connection)
{
    struct zkl_login *login = connection->login;
    if (login == NULL) return;
    connection->login = NULL;
    zkl_list_remove(&login->link);
    zkl_release(&connection->server->connections_account.hook, login, sizeof *login + login->size);
}

void zkl_connection_end(struct zkl_connection *connection, enum zkl_ending ending)
{
    struct zkl_server *server = connection->server;
    ZKL_ASSERT(ending != ZKL_STAYS);
    if (connection->held) ending = ZKL_CLOSE_AT_ONCE; /* its output may never be sent */
    if (ending > connection->ending) {
        connection->ending = ending;
        tell_driver(connection);
    }
    if (connection->phase == ZKL_CONNECTION_ENDING) return;
    connection->phase = ZKL_CONNECTION_ENDING;
    connection->reads = false;
    if (connection->session != NULL) connection->session->connection = NULL;
    connection->session = NULL;
    zkl_connection_forget_login(connection);
    forget_deferred(connection);
    forget_proposals(connection);
    server->outstanding -= connection->outstanding;
    connection->outstanding = 0;
    zkl_list_remove(&connection->waiting);
    zkl_lease_forget(connection);
    zkl_list_remove(&connection->stopped);
    zkl_list_remove(&connection->resting);
    connection->is_in_rotation = false;
    /* Who does not take its last output is not waited for. */
    zkl_list_remove(&connection->in_time);
    connection->since_ms = server->clock.now_ms;
    zkl_list_push(&server->handshakes, &connection->in_time);
}

void zkl_connection_end_all(struct zkl_server *server)
{
    struct zkl_list *link = server->connections.next;
    for (; link != &server->connections; link = link->next) {
        zkl_connection_end(ZKL_LIST_ELEMENT(link, struct zkl_connection, link), ZKL_CLOSE_AT_ONCE);
    }
}

void zkl_connection_refuse(struct zkl_connection *connection, int64_t number, const char *detail)
{
    zkl_news(connection->server, ZKL_NEWS_PROTOCOL, connection, connection->session_id, number,
             detail);
    zkl_connection_end(connection, ZKL_CLOSE_AFTER_OUTPUT);
}

void zkl_connection_starve(struct zkl_connection *connection, const char *detail)
{
    if (connection->server->refusal != NULL) detail = zkl_server_shortage(connection->server);
    connection->server->tally.cut_off++;
    zkl_news(connection->server, ZKL_NEWS_NOMEM, connection, connection->session_id, 0, detail);
    zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
}

void zkl_connection_end_unread(struct zkl_connection *connection)
{
    connection->server->tally.cut_off++;
    zkl_news(connection->server, ZKL_NEWS_SLOW, connection, connection->session_id,
             (int64_t)zkl_connection_waiting(connection), "the client does not read its replies");
    zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
}

void zkl_connection_end_early(struct zkl_connection *connection, const char *why)
{
    struct zkl_server *server = connection->server;
    if (connection->session == NULL) {
        zkl_news(server, ZKL_NEWS_PROTOCOL, connection, 0, connection->timeout_ms,
                 "the ensemble did not grant its session in time; check the members' disks and "
                 "links");
    } else {
        zkl_news(server, ZKL_NEWS_LEASE, connection, connection->session_id, connection->timeout_ms,
                 why);
    }
    zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
}

void zkl_connection_end_lease(struct zkl_connection *connection)
{
    if (connection->session == NULL) zkl_lease_note_refusal(connection);
    zkl_connection_end_early(connection,
                             zkl_list_empty(&connection->lease.link)
                                 ? "this server has read no request or heartbeat from the client"
                                 : "no leader with a quorum has renewed it in time; check for a "
                                   "partition or replication lag");
}

void zkl_connection_expire(struct zkl_server *server)
{
    for (struct zkl_connection *due; (due = zkl_leases_next_overdue(server)) != NULL;) {
        zkl_connection_end_lease(due);
    }
    while (!zkl_list_empty(&server->handshakes)) {
        struct zkl_connection *connection =
            ZKL_LIST_ELEMENT(server->handshakes.next, struct zkl_connection, in_time);
        if (server->clock.now_ms - connection->since_ms < ZKL_HANDSHAKE_TIME_MS) return;
        if (connection->phase != ZKL_CONNECTION_ENDING) {
            server->tally.late_handshakes++;
            zkl_news(server, ZKL_NEWS_PROTOCOL, connection, 0, ZKL_HANDSHAKE_TIME_MS,
                     "timed out waiting for the session handshake");
        }
        zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
        zkl_list_remove(&connection->in_time);
    }
}

static void release(struct zkl_connection *connection)
{
    const struct zkl_allocator *allocator = &connection->server->connections_account.hook;
    zkl_identities_free(&connection->identities, allocator);
    zkl_release(allocator, connection, sizeof *connection);
}

void zkl_connection_remove_departed_watch(struct zkl_server *server)
{
    if (zkl_list_empty(&server->departed)) return;
    struct zkl_connection *connection = ZKL_LIST_ELEMENT(server->departed.next,
                                                         struct zkl_connection, link);
    zkl_work_step(&server->work, 0);
    if (zkl_watch_remove_first(&server->watches, &connection->watches)) return;
    zkl_list_remove(&connection->link);
    release(connection);
}

void zkl_connection_free_departed(struct zkl_server *server)
{
    enum { DEPARTURES_US = 2000 };
    struct zkl_work *work = &server->work;
    zkl_budget_begin(work, &server->departure_budget);
    while (!zkl_list_empty(&server->departed) &&
           !zkl_budget_is_spent(work, &server->departure_budget, DEPARTURES_US)) {
        zkl_connection_remove_departed_watch(server);
    }
    zkl_budget_end(work, &server->departure_budget);
}

void zkl_connection_free(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
    for (size_t i = 0; i < ZKL_LONG_ANSWERS_MAX; i++) {
        if (server->long_answers[i] == connection) server->long_answers[i] = NULL;
    }
    zkl_list_remove(&connection->in_time);
    zkl_list_remove(&connection->changed);
    zkl_list_remove(&connection->link);
    end_burst(connection);
    zkl_pressure_forget(connection);
    server->output_bytes -= zkl_connection_waiting(connection);
    zkl_buffer_free(&connection->input);
    zkl_buffer_free(&connection->shown);
    zkl_buffer_free(&connection->output);
    if (connection->address != NULL) {
        connection->address->count--;
        drop_address(server, connection->address);
    }
    server->connection_count--;
    if (connection->watches.count == 0) {
        release(connection);
    } else {
        zkl_list_push(&server->departed, &connection->link);
        zkl_connection_free_departed(server);
    }
}

