/* Who a client is: credentials in one packet, and logins by SASL, whose tokens the host works on. Both are
 * answered at once, before answers to earlier requests, and with zxid 0. */
#include <string.h>

#include "base/memory.h"
#include "server/access/schemes.h"
#include "server/connections/replies.h"
#include "server/requests/login_failures.h"
#include "server/requests/requests.h"

static void answer(struct zkl_connection *connection, int32_t xid, int32_t code)
{
    struct zkl_reply_header header = { xid, 0, code };
    struct zkl_writer writer;
    if (!zkl_reply_begin(connection, &writer, &header, 0)) return;
    zkl_reply_end(connection, &writer);
}

static void answer_token(struct zkl_connection *connection, int32_t xid, int32_t code,
                         struct zkl_slice token)
{
    struct zkl_reply_header header = { xid, 0, code };
    struct zkl_result result = { .op = ZKL_OP_SASL, .data = token };
    struct zkl_writer writer;
    if (!zkl_reply_begin(connection, &writer, &header, 4 + token.size)) return;
    zkl_result_write(&writer, &result);
    zkl_reply_end(connection, &writer);
}

/* --- failures ----------------------------------------------------------------- */

static struct zkl_login_attempt attempt_of(const struct zkl_connection *connection)
{
    return (struct zkl_login_attempt) { connection->server, &connection->peer,
                                        &connection->identities, connection->session_id };
}

static void tell_failure(struct zkl_connection *connection, const char *why)
{
    const struct zkl_login_attempt attempt = attempt_of(connection);
    zkl_login_refused(&attempt, why);
}

/* From there so many failed lately that one more is not heard. */
static bool is_crowded(struct zkl_connection *connection)
{
    const struct zkl_login_attempt attempt = attempt_of(connection);
    if (!zkl_login_is_throttled(&attempt)) return false;
    zkl_connection_end(connection, ZKL_CLOSE_AT_ONCE);
    return true;
}

static void note_failure(struct zkl_connection *connection, const char *why)
{
    const struct zkl_login_attempt attempt = attempt_of(connection);
    zkl_login_failed(&attempt, why);
}

/* --- credentials in one packet ------------------------------------------------- */

/* A client that names another ensemble is disconnected without a reply, as by Apache. It then tries
 * its other servers, where AUTHFAILED would end its session. */
static void check_ensemble(struct zkl_connection *connection, int32_t xid, struct zkl_slice name)
{
    struct zkl_slice names = connection->server->options.ensemble_names;
    struct zkl_tally *tally = &connection->server->tally;
    if (name.size == 0 || names.size == 0) {
        tally->ensemble_auth_skip++;
    } else if (zkl_list_has(names, name)) {
        tally->ensemble_auth_success++;
    } else {
        tally->ensemble_auth_fail++;
        tell_failure(connection, "the client expects another ensemble (see ensembleAuthName)");
        zkl_connection_end(connection, ZKL_CLOSE_AFTER_OUTPUT);
        return;
    }
    answer(connection, xid, ZKL_CODE_OK);
}

/* If so, the connection is ending. */
static bool lacks_memory(struct zkl_connection *connection)
{
    if (zkl_memory_admits_identity(connection->server)) return false;
    zkl_connection_starve(connection, "connections" ZKL_SHARE_IS_USED_UP);
    return true;
}

void zkl_login_auth(struct zkl_connection *connection, int32_t xid, struct zkl_reader *reader)
{
    struct zkl_server *server = connection->server;
    struct zkl_request request;
    zkl_request_read(reader, ZKL_OP_AUTH, &request);
    if (reader->failed) {
        zkl_connection_refuse(connection, xid, "invalid auth packet");
        return;
    }
    if ((server->options.schemes & ZKL_SCHEME_ENSEMBLE) != 0 &&
        zkl_slice_is(request.scheme, "ensemble")) {
        check_ensemble(connection, xid, request.data);
        return;
    }
    server->heard_password = true;
    if (server->options.digest_users.size > 0 && is_crowded(connection)) return;
    if (lacks_memory(connection)) return;
    int32_t code = zkl_identities_add(&connection->identities, &server->connections_account.hook,
                                      &server->options, request.scheme, request.data);
    if (code == ZKL_CODE_SYSTEMERROR) {
        zkl_connection_starve(connection, "out of memory for its request");
        return;
    }
    if (!zkl_identities_are_users(&connection->identities, server->options.digest_users)) {
        code = ZKL_CODE_AUTHFAILED;
    }
    answer(connection, xid, code);
    if (code == ZKL_CODE_OK) return;
    note_failure(connection, "unknown user, wrong password or unsupported scheme");
    zkl_connection_end(connection, ZKL_CLOSE_AFTER_OUTPUT);
}

bool zkl_login_lets_in(struct zkl_connection *connection, int32_t xid)
{
    struct zkl_slice schemes = connection->server->options.auth_schemes;
    if (schemes.size == 0 || connection->let_in) return true;
    connection->let_in = zkl_identities_are_of(&connection->identities, schemes);
    if (connection->let_in) return true;
    tell_failure(connection, "request sent before authenticating");
    answer(connection, xid, ZKL_CODE_SESSIONCLOSEDREQUIRESASLAUTH);
    zkl_connection_end(connection, ZKL_CLOSE_AFTER_OUTPUT);
    return false;
}

/* --- SASL ---------------------------------------------------------------------- */

static void refuse(struct zkl_connection *connection, int32_t xid, const char *why)
{
    const struct zkl_slice nothing = { NULL, 0 };
    const struct zkl_server *server = connection->server;
    bool required = zkl_list_names(server->options.auth_schemes, zkl_text("sasl"));
    note_failure(connection, why);
    answer_token(connection, xid,
                 required ? ZKL_CODE_SESSIONCLOSEDREQUIRESASLAUTH : ZKL_CODE_AUTHFAILED, nothing);
    zkl_connection_end(connection, ZKL_CLOSE_AFTER_OUTPUT);
}

void zkl_login_sasl(struct zkl_connection *connection, int32_t xid, struct zkl_reader *reader)
{
    struct zkl_server *server = connection->server;
    struct zkl_request request;
    zkl_request_read(reader, ZKL_OP_SASL, &request);
    if ((server->options.schemes & ZKL_SCHEME_SASL) == 0) { /* no error and a null token: clients take that as a refusal */
        const struct zkl_slice nothing = { NULL, 0 };
        answer_token(connection, xid, ZKL_CODE_OK, nothing);
        return;
    }
    if (reader->failed || request.data.size > ZKL_LOGIN_TOKEN_MAX) {
        refuse(connection, xid, "invalid SASL token");
        return;
    }
    if (is_crowded(connection) || lacks_memory(connection)) return;
    size_t size = request.data.size;
    struct zkl_login *login =
        zkl_allocate(&server->connections_account.hook, sizeof *login + size);
    if (login == NULL) {
        zkl_connection_starve(connection, "out of memory for its authentication");
        return;
    }
    *login = (struct zkl_login) { .connection = connection, .xid = xid, .size = size };
    zkl_list_init(&login->link);
    if (size > 0) memcpy(login->token, request.data.base, size);
    zkl_list_push(&server->logins.asked, &login->link);
    connection->login = login;
}

struct zkl_connection *zkl_server_next_login(struct zkl_server *server, struct zkl_slice *token)
{
    struct zkl_list *asked = &server->logins.asked;
    if (zkl_list_empty(asked)) return NULL;
    struct zkl_login *login = ZKL_LIST_ELEMENT(asked->next, struct zkl_login, link);
    zkl_list_remove(&login->link);
    *token = (struct zkl_slice) { login->token, login->size };
    return login->connection;
}

/* false: it is ending. */
static bool name_client(struct zkl_connection *connection, const struct zkl_login_answer *said)
{
    const struct zkl_slice nobody = { NULL, 0 };
    int32_t code = zkl_identities_vouch(
        &connection->identities, &connection->server->connections_account.hook,
        said->is_super ? said->name : nobody, zkl_text("sasl"), said->name);
    if (code == ZKL_CODE_OK) return true;
    if (code == ZKL_CODE_SYSTEMERROR) {
        zkl_connection_starve(connection, "out of memory for its identity");
    } else {
        zkl_connection_refuse(connection, 0,
                              "too many identities, or an identity that is too "
                              "long");
    }
    return false;
}

void zkl_login_answered(struct zkl_connection *connection, const struct zkl_login_answer *said)
{
    int32_t xid = connection->login->xid;
    zkl_connection_forget_login(connection);
    /* Its pings have waited, too. */
    zkl_renew_session(connection);
    if (said->result == ZKL_LOGIN_REFUSED) {
        refuse(connection, xid, said->why);
    } else if (said->result == ZKL_LOGIN_GOES_ON || name_client(connection, said)) {
        answer_token(connection, xid, ZKL_CODE_OK, said->token);
    }
}
