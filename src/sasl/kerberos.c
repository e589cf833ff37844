/* GSSAPI as RFC 4752 has it, over MIT's Kerberos, for authentication alone: no layer of its own protects
 * what follows, which is TLS's affair.
 *
 * GNU SASL has this mechanism as well, but keeps to itself why Kerberos has refused. */
#define _POSIX_C_SOURCE 200809L

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "sasl/kerberos.h"

struct zkl_gss gss;

#define SYMBOL(name)                                                                               \
    {                                                                                              \
#name, offsetof(struct zkl_gss, name)                                                      \
    }
static const struct zkl_symbol symbols[] = {
    SYMBOL(gss_acquire_cred_from),
    SYMBOL(gss_release_cred),
    SYMBOL(gss_import_name),
    SYMBOL(gss_display_name),
    SYMBOL(gss_canonicalize_name),
    SYMBOL(gss_release_name),
    SYMBOL(gss_init_sec_context),
    SYMBOL(gss_accept_sec_context),
    SYMBOL(gss_delete_sec_context),
    SYMBOL(gss_wrap),
    SYMBOL(gss_unwrap),
    SYMBOL(gss_release_buffer),
    SYMBOL(gss_display_status),
};

#define OID(bytes)                                                                                 \
    {                                                                                              \
        sizeof(bytes) - 1, bytes                                                                   \
    }
const struct zkl_gss_oid zkl_kerberos = OID("\x2a\x86\x48\x86\xf7\x12\x01\x02\x02");
static const struct zkl_gss_oid service_at_host = OID("\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04"),
                                principal_name = OID("\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01");

/* The one layer that both sides have to agree on: none. The size that follows belongs to the others. */
static const uint8_t no_layer[4] = { 1, 0, 0, 0 };

struct kerberos {
    void *credential, *context;
    void *peer; /* at a client the server's name, at a server the client's */
    enum { TICKETS, LAYER, LAYER_ANSWER } stage;
};

static bool load(char *message)
{
    static bool loaded;
    if (!loaded)
        loaded = zkl_library_load(ZKL_LIBRARY_GSSAPI, symbols, sizeof(symbols) / sizeof(symbols[0]),
                                  &gss);
    if (!loaded) {
        snprintf(message, ZKL_SASL_MESSAGE_SIZE,
                 "GSSAPI needs MIT Kerberos, which is not installed or cannot be loaded (Debian: "
                 "apt install libgssapi-krb5-2): %s",
                 zkl_library_error());
    }
    return loaded;
}

/* Kerberos opens a keytab itself, and seeks in it. */
static bool is_pipe(const char *keytab)
{
    struct stat about;
    if (keytab != NULL && strncmp(keytab, "FILE:", 5) == 0) keytab += 5;
    return keytab != NULL && stat(keytab, &about) == 0 && S_ISFIFO(about.st_mode);
}

static bool start(struct zkl_sasl *sasl)
{
    const struct zkl_sasl_options *options = zkl_sasl_options(sasl);
    char message[ZKL_SASL_MESSAGE_SIZE];
    if (!options->is_server && options->host == NULL && strchr(options->service, '/') == NULL) {
        zkl_sasl_say(sasl, "GSSAPI requires the server's host name");
        return false;
    }
    if (options->keytab != NULL && !zkl_sasl_is_private(options->keytab, message)) {
        zkl_sasl_say(sasl, "%s", message);
        return false;
    }
    const char *keytab = options->keytab;
    if (keytab == NULL && options->is_server) keytab = getenv("KRB5_KTNAME");
    if (is_pipe(keytab)) {
        zkl_sasl_say(sasl,
                     "the keytab %.300s is a pipe, which Kerberos cannot read: use a regular file",
                     keytab);
        return false;
    }
    *zkl_sasl_own(sasl) = calloc(1, sizeof(struct kerberos));
    return *zkl_sasl_own(sasl) != NULL;
}

static void finish(struct zkl_sasl *sasl)
{
    struct kerberos *own = *zkl_sasl_own(sasl);
    uint32_t minor;
    if (own->context != NULL) gss.gss_delete_sec_context(&minor, &own->context, NULL);
    if (own->credential != NULL) gss.gss_release_cred(&minor, &own->credential);
    if (own->peer != NULL) gss.gss_release_name(&minor, &own->peer);
    free(own);
}

/* --- who we are, and who the server is ------------------------------------------------------- */

static uint32_t import(uint32_t *minor, const char *text, const struct zkl_gss_oid *type,
                       void **name)
{
    struct zkl_gss_bytes bytes = { strlen(text), (void *)(uintptr_t)text };
    return gss.gss_import_name(minor, &bytes, type, name);
}

/* Kerberos completes a name without a realm with the default one. */
void zkl_gssapi_default_realm(char *realm)
{
    struct zkl_gss_bytes text = { 0, NULL };
    void *name = NULL, *whole = NULL;
    uint32_t minor;
    if (import(&minor, "x", &principal_name, &name) == GSS_COMPLETE &&
        gss.gss_canonicalize_name(&minor, name, &zkl_kerberos, &whole) == GSS_COMPLETE &&
        gss.gss_display_name(&minor, whole, &text, NULL) == GSS_COMPLETE) {
        size_t start = strlen("x@");
        if (text.size > start && text.size < ZKL_SASL_NAME_SIZE) {
            snprintf(realm, ZKL_SASL_NAME_SIZE, "%.*s", (int)(text.size - start),
                     (const char *)text.base + start);
        }
        gss.gss_release_buffer(&minor, &text);
    }
    if (whole != NULL) gss.gss_release_name(&minor, &whole);
    if (name != NULL) gss.gss_release_name(&minor, &name);
}

/* Tickets that were got with a keytab stay in the memory of this process, for the next connections. */
static uint32_t acquire(struct kerberos *own, const struct zkl_sasl_options *options,
                        uint32_t *minor)
{
    char cache[2 * ZKL_SASL_NAME_SIZE + 32];
    struct zkl_gss_pair pairs[2];
    struct zkl_gss_store store = { 0, pairs };
    void *name = NULL;
    uint32_t major = GSS_COMPLETE;
    if (options->keytab != NULL) {
        pairs[store.count++] = (struct zkl_gss_pair) { options->is_server ? "keytab"
                                                                          : "client_keytab",
                                                       options->keytab };
    }
    if (options->tickets != NULL) {
        pairs[store.count++] = (struct zkl_gss_pair) { "ccache", options->tickets };
    } else if (options->keytab != NULL && !options->is_server) {
        snprintf(cache, sizeof(cache), "MEMORY:zklua:%s:%s",
                 options->principal != NULL ? options->principal : "", options->keytab);
        pairs[store.count++] = (struct zkl_gss_pair) { "ccache", cache };
    }
    if (options->principal != NULL) {
        major = import(minor, options->principal, &principal_name, &name);
    }
    if (major != GSS_COMPLETE) return major;
    const struct zkl_gss_oids mechanisms = { 1, &zkl_kerberos };
    major = gss.gss_acquire_cred_from(
        minor, name, 0, &mechanisms, options->is_server ? GSS_ACCEPT : GSS_INITIATE,
        store.count > 0 ? &store : NULL, &own->credential, NULL, NULL);
    uint32_t ignored;
    if (name != NULL) gss.gss_release_name(&ignored, &name);
    return major;
}

static uint32_t name_server(struct kerberos *own, const struct zkl_sasl_options *options,
                            uint32_t *minor)
{
    char text[2 * ZKL_SASL_NAME_SIZE];
    if (strchr(options->service, '/') != NULL) { /* a whole principal */
        return import(minor, options->service, &principal_name, &own->peer);
    }
    snprintf(text, sizeof(text), "%s@%s", options->service, options->host);
    return import(minor, text, &service_at_host, &own->peer);
}

static uint32_t prepare(struct kerberos *own, const struct zkl_sasl_options *options,
                        uint32_t *minor)
{
    uint32_t major = own->credential == NULL ? acquire(own, options, minor) : GSS_COMPLETE;
    if (major != GSS_COMPLETE || options->is_server || own->peer != NULL) return major;
    return name_server(own, options, minor);
}

/* --- rounds ------------------------------------------------------------------------------------ */

/* Hands on what the library has made, and frees it. */
static bool answer(struct zkl_sasl *sasl, struct zkl_gss_bytes *output)
{
    uint32_t minor;
    bool is_too_long = output->size > ZKL_SASL_TOKEN_MAX;
    bool ok = zkl_sasl_answer(sasl, output->base, output->size);
    gss.gss_release_buffer(&minor, output);
    if (!ok) zkl_sasl_say(sasl, is_too_long ? "the Kerberos token is too long" : "out of memory");
    return ok;
}

static enum zkl_sasl_state say_layer(struct zkl_sasl *sasl, struct kerberos *own,
                                     enum zkl_sasl_state next)
{
    const struct zkl_gss_bytes bytes = { sizeof(no_layer), (void *)(uintptr_t)no_layer };
    struct zkl_gss_bytes output = { 0, NULL };
    uint32_t minor, major = gss.gss_wrap(&minor, own->context, 0, 0, &bytes, NULL, &output);
    if (major != GSS_COMPLETE) return zkl_kerberos_explain(sasl, major, minor);
    return answer(sasl, &output) ? next : ZKL_SASL_FAILED;
}

/* Tickets go to and fro until both sides know each other. */
static enum zkl_sasl_state exchange_tickets(struct zkl_sasl *sasl, struct kerberos *own,
                                            struct zkl_slice token)
{
    const struct zkl_sasl_options *options = zkl_sasl_options(sasl);
    const uint32_t wanted = GSS_MUTUAL | GSS_REPLAY | GSS_SEQUENCE | GSS_INTEGRITY;
    struct zkl_gss_bytes input = { token.size, (void *)(uintptr_t)token.base },
                         output = { 0, NULL };
    uint32_t minor = 0, granted = 0, major = prepare(own, options, &minor);
    if (major != GSS_COMPLETE) return zkl_kerberos_explain(sasl, major, minor);
    if (options->is_server) {
        major = gss.gss_accept_sec_context(&minor, &own->context, own->credential, &input, NULL,
                                           &own->peer, NULL, &output, &granted, NULL, NULL);
    } else {
        major = gss.gss_init_sec_context(&minor, own->credential, &own->context, own->peer,
                                         &zkl_kerberos, wanted, 0, NULL, &input, NULL, &output,
                                         &granted, NULL);
    }
    if (major != GSS_COMPLETE && major != GSS_CONTINUE) {
        uint32_t ignored;
        gss.gss_release_buffer(&ignored, &output);
        return zkl_kerberos_explain(sasl, major, minor);
    }
    if (major == GSS_COMPLETE && options->is_server && output.size == 0) {
        own->stage = LAYER_ANSWER;
        return say_layer(sasl, own, ZKL_SASL_MORE);
    }
    if (!answer(sasl, &output)) return ZKL_SASL_FAILED;
    if (major == GSS_CONTINUE) return ZKL_SASL_MORE;
    if (!options->is_server && (granted & wanted) != wanted) {
        return zkl_sasl_say(sasl, "the server failed to prove its identity");
    }
    own->stage = LAYER;
    return ZKL_SASL_MORE;
}

static enum zkl_sasl_state accept_client(struct zkl_sasl *sasl, struct kerberos *own,
                                         const struct zkl_gss_bytes *plain)
{
    struct zkl_gss_bytes text = { 0, NULL };
    char name[ZKL_SASL_NAME_SIZE];
    uint32_t minor, major = gss.gss_display_name(&minor, own->peer, &text, NULL);
    if (major != GSS_COMPLETE) return zkl_kerberos_explain(sasl, major, minor);
    snprintf(name, sizeof(name), "%.*s", (int)text.size, (const char *)text.base);
    bool fits = text.size < sizeof(name);
    gss.gss_release_buffer(&minor, &text);
    const char *wanted = (const char *)plain->base + sizeof(no_layer);
    size_t size = plain->size - sizeof(no_layer);
    if (!fits || (size > 0 && (size != strlen(name) || memcmp(wanted, name, size) != 0))) {
        return zkl_sasl_say(
            sasl, "the client authenticated as %s but requested another authorization ID", name);
    }
    if (!zkl_sasl_set_identity(sasl, name)) return zkl_sasl_say(sasl, "out of memory");
    return ZKL_SASL_DONE;
}

/* What the other side says of layers, and at a server who the client wants to be. */
static enum zkl_sasl_state agree(struct zkl_sasl *sasl, struct kerberos *own,
                                 struct zkl_slice token)
{
    bool is_server = zkl_sasl_options(sasl)->is_server;
    const struct zkl_gss_bytes input = { token.size, (void *)(uintptr_t)token.base };
    struct zkl_gss_bytes plain = { 0, NULL };
    uint32_t minor, major = gss.gss_unwrap(&minor, own->context, &input, &plain, NULL, NULL);
    if (major != GSS_COMPLETE) return zkl_kerberos_explain(sasl, major, minor);
    enum zkl_sasl_state state;
    if (plain.size < sizeof(no_layer) || (!is_server && plain.size > sizeof(no_layer))) {
        state = zkl_sasl_say(sasl, "invalid security layer token: %zu bytes, expected 4",
                             plain.size);
    } else if ((*(const uint8_t *)plain.base & no_layer[0]) == 0) {
        state = zkl_sasl_say(
            sasl, "the peer requires a Kerberos security layer, which ZooKeeper does not support");
    } else {
        state = is_server ? accept_client(sasl, own, &plain) : say_layer(sasl, own, ZKL_SASL_DONE);
    }
    gss.gss_release_buffer(&minor, &plain);
    return state;
}

static enum zkl_sasl_state step(struct zkl_sasl *sasl, struct zkl_slice token)
{
    struct kerberos *own = *zkl_sasl_own(sasl);
    if (own->stage == TICKETS) return exchange_tickets(sasl, own, token);
    if (own->stage == LAYER && zkl_sasl_options(sasl)->is_server) {
        own->stage = LAYER_ANSWER;
        return say_layer(sasl, own, ZKL_SASL_MORE);
    }
    return agree(sasl, own, token);
}

const struct zkl_sasl_mechanism_of zkl_gssapi = { load, start, step, finish };
