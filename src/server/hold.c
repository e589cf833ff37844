/* See hold.h. */
#include "base/bounds.h"
#include "base/moment.h"
#include "server/requests/requests.h"

enum { HOLD_MIN_MS = 2000 }; /* a shorter tick does not shorten an election */

static struct zkl_connection *next_connection(const struct zkl_server *server,
                                              const struct zkl_connection *previous)
{
    struct zkl_list *link = previous != NULL ? previous->link.next : server->connections.next;
    if (link == &server->connections) return NULL;
    return ZKL_LIST_ELEMENT(link, struct zkl_connection, link);
}

/* The next one that is held and still open. */
static struct zkl_connection *next_held(const struct zkl_server *server,
                                        const struct zkl_connection *previous)
{
    struct zkl_connection *connection = next_connection(server, previous);
    while (connection != NULL && !(connection->held && connection->phase == ZKL_CONNECTION_OPEN)) {
        connection = next_connection(server, connection);
    }
    return connection;
}

/* --- when a role ends ---------------------------------------------------------------- */

/* A leader is about to forget the proposals that its disk was not given, and with them the requests. */
static bool has_unlogged_proposal(const struct zkl_server *server,
                                  const struct zkl_server_session *session)
{
    if (server->role != ZKL_LEADER || session->prepared_count == 0) return false;
    struct zkl_list *link = session->prepared.next;
    for (; link != &session->prepared; link = link->next) {
        const struct zkl_proposal *proposal = ZKL_LIST_ELEMENT(link, struct zkl_proposal,
                                                               on_session);
        if (proposal->op != ZKL_OP_SYNC && !proposal->shown) return true;
    }
    return false;
}

/* Its reply promises that the commit is durable in every quorum, which only its own leader checks. */
static bool awaits_reconfig(const struct zkl_connection *connection)
{
    struct zkl_list *link = connection->proposals.next;
    for (; link != &connection->proposals; link = link->next) {
        if (ZKL_LIST_ELEMENT(link, struct zkl_proposal, on_connection)->op == ZKL_OP_RECONFIG)
            return true;
    }
    return false;
}

static bool can_keep(const struct zkl_connection *connection)
{
    const struct zkl_server_session *session = connection->session;
    return connection->phase == ZKL_CONNECTION_OPEN && connection->login == NULL &&
           !session->closing && !awaits_reconfig(connection) &&
           !has_unlogged_proposal(connection->server, session);
}

void zkl_hold_begin(struct zkl_server *server)
{
    bool keeps_any = false;
    for (struct zkl_connection *each = NULL; (each = next_connection(server, each));) {
        if (!can_keep(each)) {
            zkl_connection_end(each, ZKL_CLOSE_AT_ONCE);
            continue;
        }
        keeps_any = each->held = true;
        zkl_lease_await(each);
        zkl_connection_update(each);
    }
    if (!keeps_any) {
        zkl_server_end_hold(server, server->clock);
        zkl_forwards_forget(server);
        return;
    }
    zkl_forwards_suspend(server);
    if (server->holds) return; /* a role that ends before it serves gains no time */
    server->holds = true;
    server->is_joining = false;
    server->hold_began_ms = server->clock.now_ms;
}

void zkl_server_close_short_sessions(struct zkl_server *server, int64_t silent_ms,
                                     struct zkl_clock clock)
{
    server->clock = clock;
    for (struct zkl_connection *each = NULL; (each = next_connection(server, each));) {
        if (!zkl_lease_applies(each) || silent_ms < zkl_lease_stall_max_ms(each)) continue;
        zkl_connection_end_early(each, "a quorum does not respond to this leader");
    }
}

void zkl_server_end_hold(struct zkl_server *server, struct zkl_clock clock)
{
    if (!server->holds) return;
    server->clock = clock;
    server->holds = false;
    for (struct zkl_connection *each = NULL; (each = next_held(server, each));) {
        zkl_connection_end(each, ZKL_CLOSE_AT_ONCE);
    }
    zkl_forwards_forget(server);
}

void zkl_server_set_joining(struct zkl_server *server, bool is_joining)
{
    server->is_joining = is_joining;
}

/* With slow disks or much data, the others do not serve sooner, so moving would gain nothing. */
int64_t zkl_hold_deadline(const struct zkl_server *server)
{
    if (!server->holds) return ZKL_NEVER;
    int64_t limit_ms = greater(server->options.tick_time_ms, HOLD_MIN_MS);
    return server->hold_began_ms + (server->is_joining ? limit_ms * 5 / 2 : limit_ms);
}

void zkl_hold_tick(struct zkl_server *server)
{
    if (server->clock.now_ms < zkl_hold_deadline(server)) return;
    for (struct zkl_connection *each = NULL; (each = next_held(server, each));) {
        zkl_connection_end_early(each, "this server has not rejoined a quorum in time");
    }
    zkl_server_end_hold(server, server->clock);
}

/* --- when the next role begins --------------------------------------------------------- */

/* Whether the tree has all transactions of the epochs before `epoch`, and no digest disputes that. */
static bool has_whole_history(const struct zkl_server *server, int64_t epoch)
{
    if (server->in_doubt) return false;
    if (zkl_list_empty(&server->prep.proposals)) return true;
    const struct zkl_proposal *unapplied = ZKL_LIST_ELEMENT(server->prep.proposals.next,
                                                            struct zkl_proposal, link);
    return unapplied->header.zxid >> 32 >= epoch;
}

void zkl_hold_rejoin(struct zkl_server *server, int64_t epoch)
{
    if (!server->holds) return;
    if (!has_whole_history(server, epoch)) {
        zkl_server_end_hold(server, server->clock);
        return;
    }
    for (struct zkl_connection *each = NULL; (each = next_held(server, each));) {
        if (zkl_moves_superseded(each) || !zkl_rewind(each, epoch > server->epoch)) {
            zkl_connection_end(each, ZKL_CLOSE_AT_ONCE);
            continue;
        }
        each->unproven = true;
        each->session->askers = ZKL_ASKERS_HERE;
        /* A new leader knows only the timeout that the session was created with. */
        zkl_renew_session_now(each);
    }
    zkl_forwards_forget(server);
}

void zkl_hold_release(struct zkl_server *server)
{
    if (!server->holds || !zkl_lets_clients_in(server)) return;
    server->holds = false;
    for (struct zkl_connection *each = NULL; (each = next_held(server, each));) {
        each->held = false;
        zkl_connection_show(each);
        zkl_connection_soon(each);
    }
    zkl_intake_wake(server);
}
