/* DIGEST-MD5 as Apache ZooKeeper speaks it: the realm and the host are one fixed name, and both
 * sides prove that they know the password. */
#define _POSIX_C_SOURCE 200809L

#include <stdio.h>

#include "host/portable.h"
#include "sasl/internal.h"

/* What we use of GNU SASL 2, by the names that it has there, with its numbers. */
enum { GSASL_OK = 0, GSASL_NEEDS_MORE = 1, GSASL_NO_CALLBACK = 51, GSASL_NO_PASSWORD = 55 };
enum {
    GSASL_AUTHID = 1,
    GSASL_AUTHZID,
    GSASL_PASSWORD,
    GSASL_SERVICE = 5,
    GSASL_HOSTNAME,
    GSASL_REALM = 11
};
typedef int on_property(void *library, void *session, int property);
static struct {
    int (*gsasl_init)(void **library);
    void (*gsasl_callback_set)(void *library, on_property *callback);
    int (*gsasl_client_start)(void *library, const char *mechanism, void **session);
    int (*gsasl_server_start)(void *library, const char *mechanism, void **session);
    void (*gsasl_session_hook_set)(void *session, void *hook);
    void *(*gsasl_session_hook_get)(void *session);
    int (*gsasl_property_set)(void *session, int property, const char *value);
    const char *(*gsasl_property_fast)(void *session, int property);
    int (*gsasl_step)(void *session, const char *input, size_t input_size, char **output,
                      size_t *size);
    void (*gsasl_finish)(void *session);
    void (*gsasl_free)(void *memory);
    const char *(*gsasl_strerror)(int code);
} gnu;

#define SYMBOL(name) { #name, offsetof(typeof(gnu), name) }
static const struct zkl_symbol symbols[] = {
    SYMBOL(gsasl_init),
    SYMBOL(gsasl_callback_set),
    SYMBOL(gsasl_client_start),
    SYMBOL(gsasl_server_start),
    SYMBOL(gsasl_session_hook_set),
    SYMBOL(gsasl_session_hook_get),
    SYMBOL(gsasl_property_set),
    SYMBOL(gsasl_property_fast),
    SYMBOL(gsasl_step),
    SYMBOL(gsasl_finish),
    SYMBOL(gsasl_free),
    SYMBOL(gsasl_strerror),
};

static void *library; /* its state, which all exchanges share and none changes */

/* Its copy of a password does not stay in free memory. */
static void forget_password(void *session)
{
    const char *password = gnu.gsasl_property_fast(session, GSASL_PASSWORD);
    if (password != NULL) zkl_wipe((char *)(uintptr_t)password, strlen(password));
}

static bool find_password(const struct zkl_sasl_options *options, const char *user, char *password)
{
    if (user == NULL) return false;
    if (options->find_password != NULL) {
        return options->find_password(options->context, user, password);
    }
    if (strcmp(user, options->user) != 0) return false;
    snprintf(password, ZKL_SASL_PASSWORD_SIZE, "%s", options->password);
    return true;
}

/* It asks a server for what it was not told: the password of the user who has come. */
static int find_property(void *of, void *session, int property)
{
    (void)of;
    const struct zkl_sasl_options *options = zkl_sasl_options(gnu.gsasl_session_hook_get(session));
    char password[ZKL_SASL_PASSWORD_SIZE] = "";
    if (property != GSASL_PASSWORD || !options->is_server) return GSASL_NO_CALLBACK;
    const char *user = gnu.gsasl_property_fast(session, GSASL_AUTHID);
    if (!find_password(options, user, password)) return GSASL_NO_PASSWORD;
    int status = gnu.gsasl_property_set(session, GSASL_PASSWORD, password);
    zkl_wipe(password, sizeof(password));
    return status;
}

static bool load(char *message)
{
    if (library != NULL) return true;
    if (!zkl_library_load(ZKL_LIBRARY_GSASL, symbols, sizeof(symbols) / sizeof(symbols[0]), &gnu) ||
        gnu.gsasl_init(&library) != GSASL_OK) {
        snprintf(message, ZKL_SASL_MESSAGE_SIZE,
                 "DIGEST-MD5 needs GNU SASL 2, which is not installed or cannot be loaded (Debian: "
                 "apt install libgsasl18): %s",
                 zkl_library_error());
        library = NULL;
        return false;
    }
    gnu.gsasl_callback_set(library, find_property);
    return true;
}

static bool start(struct zkl_sasl *sasl)
{
    const struct zkl_sasl_options *options = zkl_sasl_options(sasl);
    void **session = zkl_sasl_own(sasl);
    int status;
    if (options->find_password == NULL && (options->user == NULL || options->password == NULL)) {
        zkl_sasl_say(sasl, "DIGEST-MD5 requires a user name and a password");
        return false;
    }
    if (options->is_server) {
        status = gnu.gsasl_server_start(library, "DIGEST-MD5", session);
        if (status == GSASL_OK) {
            status = gnu.gsasl_property_set(*session, GSASL_REALM, options->digest_host);
        }
    } else {
        if (strpbrk(options->user, "\"\\") != NULL) { /* the library does not quote them */
            zkl_sasl_say(sasl, "DIGEST-MD5 does not support user names that contain '\"' or '\\'");
            return false;
        }
        const struct {
            int property;
            const char *value;
        } about[] = {
            { GSASL_AUTHID, options->user },          { GSASL_AUTHZID, options->user },
            { GSASL_PASSWORD, options->password },    { GSASL_SERVICE, options->service },
            { GSASL_HOSTNAME, options->digest_host },
        };
        status = gnu.gsasl_client_start(library, "DIGEST-MD5", session);
        for (size_t i = 0; status == GSASL_OK && i < sizeof(about) / sizeof(about[0]); i++) {
            status = gnu.gsasl_property_set(*session, about[i].property, about[i].value);
        }
    }
    if (status != GSASL_OK) {
        zkl_sasl_say(sasl, "cannot initialize GNU SASL: %s", gnu.gsasl_strerror(status));
        return false;
    }
    gnu.gsasl_session_hook_set(*session, sasl);
    return true;
}

/* The value of `name` in a list name=value,name="value", as far as there is one without quoted quotes. */
static struct zkl_slice find_parameter(struct zkl_slice list, const char *name)
{
    const uint8_t *at = list.base, *end = at + list.size;
    while (at < end) {
        const uint8_t *from = at;
        while (at < end && *at != '=' && *at != ',') at++;
        struct zkl_slice key = { from, (size_t)(at - from) };
        if (at < end && *at == '=') at++;
        bool is_quoted = at < end && *at == '"';
        if (is_quoted) at++;
        from = at;
        while (at < end && *at != (is_quoted ? '"' : ',')) {
            at += is_quoted && *at == '\\' && end - at > 1 ? 2 : 1;
        }
        struct zkl_slice value = { from, (size_t)(at - from) };
        while (key.size > 0 && (*key.base == ' ' || *key.base == '\t')) key.base++, key.size--;
        if (key.size == strlen(name) && memcmp(key.base, name, key.size) == 0) return value;
        while (at < end && *at != ',') at++;
        if (at < end) at++;
    }
    return (struct zkl_slice) { NULL, 0 };
}

/* The library compares neither. Somebody between a client and another service could use its answers here,
 * and whoever has a password could be anybody. */
static bool is_meant_for_us(struct zkl_sasl *sasl, struct zkl_slice response)
{
    const struct zkl_sasl_options *options = zkl_sasl_options(sasl);
    char wanted[2 * ZKL_SASL_NAME_SIZE];
    int size = snprintf(wanted, sizeof(wanted), "%s/%s", options->service, options->digest_host);
    struct zkl_slice uri = find_parameter(response, "digest-uri");
    if (uri.size != (size_t)size || memcmp(uri.base, wanted, uri.size) != 0) {
        zkl_sasl_say(sasl, "the client's response is for a service other than %s", wanted);
        return false;
    }
    return true;
}

static enum zkl_sasl_state accept_user(struct zkl_sasl *sasl, void *session)
{
    const char *user = gnu.gsasl_property_fast(session, GSASL_AUTHID);
    const char *wanted = gnu.gsasl_property_fast(session, GSASL_AUTHZID);
    if (wanted != NULL && wanted[0] != '\0' && strcmp(wanted, user) != 0) {
        return zkl_sasl_say(sasl, "the client's authorization ID differs from its user name");
    }
    if (!zkl_sasl_set_identity(sasl, user)) return zkl_sasl_say(sasl, "out of memory");
    return ZKL_SASL_DONE;
}

static enum zkl_sasl_state explain(struct zkl_sasl *sasl, int status)
{
    enum { PARSE_ERROR = 30, AUTHENTICATION_ERROR = 31 };
    bool is_server = zkl_sasl_options(sasl)->is_server;
    switch (status) {
    case GSASL_NO_PASSWORD:
        return zkl_sasl_say(sasl, "unknown user");
    case AUTHENTICATION_ERROR:
        return zkl_sasl_say(sasl, is_server
                                      ? "wrong password"
                                      : "the server failed to prove that it knows the password");
    case PARSE_ERROR:
        return zkl_sasl_say(sasl, is_server ? "the client's response does not match the challenge"
                                            : "the server sent an invalid DIGEST-MD5 token");
    default:
        return zkl_sasl_say(sasl, "GNU SASL: %s", gnu.gsasl_strerror(status));
    }
}

static enum zkl_sasl_state step(struct zkl_sasl *sasl, struct zkl_slice token)
{
    void *session = *zkl_sasl_own(sasl);
    bool is_server = zkl_sasl_options(sasl)->is_server;
    bool is_response = is_server && gnu.gsasl_property_fast(session, GSASL_AUTHID) == NULL &&
                       token.size > 0;
    char *output = NULL;
    size_t size = 0;
    if (memchr(token.base, '\0', token.size) != NULL) {
        return zkl_sasl_say(sasl, "invalid DIGEST-MD5 token: it contains a NUL byte");
    }
    if (is_response && !is_meant_for_us(sasl, token)) return ZKL_SASL_FAILED;
    /* The library takes an input of no bytes for a string, and looks for its end. */
    const char *input = token.size > 0 ? (const char *)token.base : "";
    int status = gnu.gsasl_step(session, input, token.size, &output, &size);
    bool is_over = status != GSASL_NEEDS_MORE;
    /* A client's first token is empty. Once it has checked the server there is nothing to say. */
    bool speaks = size > 0 || !is_over;
    bool ok = (status != GSASL_OK && status != GSASL_NEEDS_MORE) || !speaks ||
              zkl_sasl_answer(sasl, output, size);
    gnu.gsasl_free(output);
    if (is_over || size > 0) forget_password(session);
    if (!ok && size > ZKL_SASL_TOKEN_MAX) return zkl_sasl_say(sasl, "the token is too long");
    if (!ok) return zkl_sasl_say(sasl, "out of memory");
    if (status == GSASL_NEEDS_MORE) return ZKL_SASL_MORE;
    if (status != GSASL_OK) return explain(sasl, status);
    return is_server ? accept_user(sasl, session) : ZKL_SASL_DONE;
}

static void finish(struct zkl_sasl *sasl)
{
    void *session = *zkl_sasl_own(sasl);
    forget_password(session);
    gnu.gsasl_finish(session);
}

const struct zkl_sasl_mechanism_of zkl_digest_md5 = { load, start, step, finish };
