#define _GNU_SOURCE /* explicit_bzero */

#include "uv/clients/logins.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/access/schemes.h"
#include "uv/common/background.h"
#include "uv/common/login_section.h"
#include "uv/common/name_rules.h"
#include "uv/common/resource_error.h"
#include "uv/host.h"
#include "zklua/sasl.h"

/* --- the file of users ------------------------------------------------------------ */

static bool read_service(const struct zkl_logins_options *options,
                         struct zkl_login_section *service, char *message)
{
    if (!zkl_login_section_read(options->file, options->section, service, message)) return false;
    if (service->has_users || service->has_kerberos) return true;
    snprintf(message, ZKL_SASL_MESSAGE_SIZE,
             "%.300s defines neither users (user_NAME=\"PASSWORD\") nor a Krb5LoginModule",
             options->file);
    return false;
}

static bool find_password(void *exchange, const char *user, char *password);

/* `exchange` is who asks for passwords. */
static struct zkl_sasl *open_sasl(const struct zkl_login_section *service, bool is_kerberos,
                                  struct zkl_exchange *exchange, char *message)
{
    const struct zkl_sasl_options sasl = {
        .is_server = true,
        .mechanism = is_kerberos ? ZKL_SASL_GSSAPI : ZKL_SASL_DIGEST_MD5,
        .find_password = find_password,
        .context = exchange,
        .principal = service->principal[0] != '\0' ? service->principal : NULL,
        .keytab = service->keytab[0] != '\0' ? service->keytab : NULL,
    };
    return zkl_sasl_new(&sasl, message);
}

/* The server's realm: that of its principal, or else the default one. "": there is none. */
static void find_realm(const struct zkl_login_section *service, char realm[ZKL_SASL_NAME_SIZE])
{
    const char *at = strrchr(service->principal, '@');
    snprintf(realm, ZKL_SASL_NAME_SIZE, "%s", at != NULL ? at + 1 : "");
    if (realm[0] == '\0' && service->has_kerberos) zkl_sasl_default_realm(realm);
}

bool zkl_logins_lack_section(const struct zkl_logins_options *options)
{
    char message[ZKL_SASL_MESSAGE_SIZE];
    struct zkl_login_section service = { .user = NULL };
    return !read_service(options, &service, message) &&
           strstr(message, ZKL_JAAS_NO_SECTION) != NULL;
}

bool zkl_logins_lack_users(const struct zkl_logins_options *options)
{
    char message[ZKL_SASL_MESSAGE_SIZE];
    struct zkl_login_section service = { .user = NULL };
    return zkl_login_section_read(options->file, options->section, &service, message) &&
           !service.has_users && !service.has_kerberos;
}

bool zkl_logins_check(const struct zkl_logins_options *options, char *message)
{
    struct zkl_login_section service = { .user = NULL };
    if (!read_service(options, &service, message)) return false;
    for (int is_kerberos = 0; is_kerberos < 2; is_kerberos++) {
        if (!(is_kerberos ? service.has_kerberos : service.has_users)) continue;
        struct zkl_sasl *sasl = open_sasl(&service, is_kerberos, NULL, message);
        if (sasl == NULL) return false;
        zkl_sasl_free(sasl);
    }
    if (!service.has_kerberos || !(options->removes_host || options->removes_realm)) return true;
    char realm[ZKL_SASL_NAME_SIZE];
    find_realm(&service, realm);
    if (realm[0] != '\0') return true;
    snprintf(message, ZKL_SASL_MESSAGE_SIZE,
             "the kerberos.remove... settings need this server's realm: set "
             "principal=\"zookeeper/HOST@REALM\" in %.300s, or default_realm in krb5.conf",
             options->file);
    return false;
}

/* --- names ------------------------------------------------------------------------ */

/* Turns "app/host@REALM" into the name that ACLs have. Without a rule for it, it stays: bob of another
 * realm is another bob. */
static void shorten(const struct zkl_logins_options *options, const char *realm,
                    char name[ZKL_SASL_NAME_SIZE])
{
    char parts[ZKL_SASL_NAME_SIZE], user[ZKL_SASL_NAME_SIZE], whole[3 * ZKL_SASL_NAME_SIZE];
    snprintf(parts, sizeof parts, "%s", name);
    char *at = strchr(parts, '@');
    if (at == NULL) return;
    *at = '\0';
    char *slash = strchr(parts, '/');
    if (slash != NULL) *slash = '\0';
    const struct zkl_principal principal = { parts, slash != NULL ? slash + 1 : NULL, at + 1 };
    const char *rules = options->name_rules != NULL ? options->name_rules : ZKL_NAME_RULES_DEFAULT;
    if (!zkl_name_rules_apply(rules, realm, &principal, user)) return;
    bool has_host = slash != NULL && !options->removes_host, has_realm = !options->removes_realm;
    int size = snprintf(whole, sizeof whole, "%s%s%s%s%s", user, has_host ? "/" : "",
                        has_host ? principal.host : "", has_realm ? "@" : "",
                        has_realm ? principal.realm : "");
    if (size > 0 && size < ZKL_SASL_NAME_SIZE) memcpy(name, whole, (size_t)size + 1);
}

/* --- exchanges --------------------------------------------------------------------- */

struct zkl_exchange {
    struct zkl_host *host;
    struct zkl_exchange **place;       /* NULL: the connection is no more */
    struct zkl_connection *connection;
    struct zkl_sasl *sasl;             /* NULL: not begun */
    bool is_busy;                      /* a thread has it */
    struct zkl_slice token;            /* ours */
    char realm[ZKL_SASL_NAME_SIZE];    /* this server's */
    char user[64];                     /* who it wants to be, where that is known; "" */
    char message[ZKL_SASL_MESSAGE_SIZE];
};

static void free_exchange(struct zkl_exchange *exchange)
{
    zkl_sasl_free(exchange->sasl);
    free((void *)(uintptr_t)exchange->token.base);
    free(exchange);
}

void zkl_exchange_leave(struct zkl_exchange *exchange)
{
    exchange->place = NULL;
    if (!exchange->is_busy) free_exchange(exchange);
}

static bool find_password(void *context, const char *user, char *password)
{
    struct zkl_exchange *exchange = context;
    char message[ZKL_SASL_MESSAGE_SIZE];
    struct zkl_login_section service = { .user = user, .password = password };
    snprintf(exchange->user, sizeof exchange->user, "%s", user);
    const struct zkl_logins_options *options = &exchange->host->options->logins;
    if (!read_service(options, &service, message) || !service.is_found) return false;
    if (options->super_password != NULL && strcmp(user, "super") == 0) {
        snprintf(password, ZKL_SASL_PASSWORD_SIZE, "%s", options->super_password);
    }
    return true;
}

/* A client that wants Kerberos begins with a token, one that has a password with none. */
static void begin(struct zkl_exchange *exchange)
{
    const struct zkl_logins_options *options = &exchange->host->options->logins;
    struct zkl_login_section service = { .user = NULL };
    if (!read_service(options, &service, exchange->message)) return;
    bool is_kerberos = service.has_kerberos && (exchange->token.size > 0 || !service.has_users);
    find_realm(&service, exchange->realm);
    exchange->sasl = open_sasl(&service, is_kerberos, exchange, exchange->message);
}

/* In a thread. */
static void work(void *argument)
{
    struct zkl_exchange *exchange = argument;
    if (exchange->sasl == NULL) begin(exchange);
    if (exchange->sasl != NULL) zkl_sasl_step(exchange->sasl, exchange->token);
}

static struct zkl_login_answer judge(struct zkl_exchange *exchange, char name[ZKL_SASL_NAME_SIZE])
{
    const struct zkl_logins_options *options = &exchange->host->options->logins;
    struct zkl_login_answer answer = { .result = ZKL_LOGIN_REFUSED, .why = exchange->message };
    if (exchange->sasl == NULL) return answer;
    answer.token = zkl_sasl_token(exchange->sasl);
    switch (zkl_sasl_state(exchange->sasl)) {
    case ZKL_SASL_MORE:
        answer.result = ZKL_LOGIN_GOES_ON;
        break;
    case ZKL_SASL_DONE:
        snprintf(name, ZKL_SASL_NAME_SIZE, "%s", zkl_sasl_identity(exchange->sasl));
        shorten(options, exchange->realm, name);
        answer.result = ZKL_LOGIN_DONE;
        answer.name = zkl_text(name);
        answer.is_super =
            options->super_users != NULL && zkl_list_names(zkl_text(options->super_users), answer.name);
        break;
    case ZKL_SASL_FAILED:
    case ZKL_SASL_UNREACHABLE:
        snprintf(exchange->message, sizeof exchange->message, "%s%s%s", exchange->user,
                 exchange->user[0] != '\0' ? ": " : "", zkl_sasl_error(exchange->sasl));
        break;
    }
    return answer;
}

static void on_worked(void *argument)
{
    struct zkl_exchange *exchange = argument;
    struct zkl_host *host = exchange->host;
    char name[ZKL_SASL_NAME_SIZE];
    exchange->is_busy = false;
    host->logins_under_way--;
    if (!host->closed) zkl_host_wake(host); /* others may wait for the thread */
    if (exchange->place == NULL) {
        free_exchange(exchange);
        return;
    }
    struct zkl_login_answer answer = judge(exchange, name);
    if (answer.result != ZKL_LOGIN_GOES_ON) *exchange->place = NULL;
    zkl_connection_login(exchange->connection, &answer, zkl_host_clock());
    if (answer.result != ZKL_LOGIN_GOES_ON) free_exchange(exchange);
}

static struct zkl_exchange *make(struct zkl_exchange **place, struct zkl_host *host,
                                 struct zkl_connection *connection)
{
    struct zkl_exchange *exchange = calloc(1, sizeof *exchange);
    if (exchange == NULL) return NULL;
    exchange->host = host;
    exchange->place = place;
    exchange->connection = connection;
    return exchange;
}

void zkl_exchange_step(struct zkl_exchange **place, struct zkl_host *host,
                       struct zkl_connection *connection, struct zkl_slice token)
{
    /* Not libuv's thread pool, which aborts if it cannot start. No step is abandoned. */
    static const struct zkl_background_job step = { .run = work, .done = on_worked };
    struct zkl_login_answer answer = { .result = ZKL_LOGIN_REFUSED, .why = "out of memory" };
    uint8_t *copy = malloc(token.size + 1);
    if (*place == NULL) *place = make(place, host, connection);
    struct zkl_exchange *exchange = *place;
    if (exchange != NULL && copy != NULL) {
        if (token.size > 0) memcpy(copy, token.base, token.size);
        free((void *)(uintptr_t)exchange->token.base);
        exchange->token.base = copy;
        exchange->token.size = token.size;
        if (zkl_background_begin(&host->loop, &step, exchange) != NULL) {
            exchange->is_busy = true;
            host->logins_under_way++;
            return;
        }
        answer.why = zkl_resource_error(UV_EAGAIN);
    } else {
        free(copy);
    }
    zkl_connection_login(connection, &answer, zkl_host_clock());
}
