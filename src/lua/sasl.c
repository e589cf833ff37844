/* core.sasl: see lua/library/core.lua. The mechanisms of zklua/sasl.h, for the driver in Lua and for specs.
 * What a JAAS file says never becomes a string of Lua's, which nobody could clear. */
#define _POSIX_C_SOURCE 200809L

#include <stdio.h>

#include "host/portable.h"
#include "lua/binding.h"
#include "zklua/sasl.h"

static const char class[] = "zklua.core.Sasl";

struct exchange {
    struct zkl_sasl *sasl; /* NULL once closed */
    bool may_block;
};

/* ---- What a login module of Java's is told. */

struct login {
    bool is_known;
    enum zkl_sasl_mechanism mechanism;
    char module[128];
    char username[ZKL_SASL_NAME_SIZE], password[ZKL_SASL_NAME_SIZE], principal[ZKL_SASL_NAME_SIZE],
        keyTab[ZKL_SASL_NAME_SIZE], ticketCache[ZKL_SASL_NAME_SIZE];
};

static bool ends_with(const char *text, const char *end)
{
    size_t size = strlen(text), end_size = strlen(end);
    return size >= end_size && strcmp(text + size - end_size, end) == 0;
}

static bool take_option(void *context, const char *module, const char *name, const char *value)
{
    struct login *login = context;
    const struct {
        const char *name;
        char *to;
    } wanted[] = {
        { "username", login->username },       { "password", login->password },
        { "principal", login->principal },     { "keyTab", login->keyTab },
        { "ticketCache", login->ticketCache },
    };
    bool is_kerberos = ends_with(module, ".Krb5LoginModule");
    /* Kafka's modules only supply a name and a password, which Java then uses for DIGEST-MD5
     * unless an earlier module has supplied credentials. */
    bool is_kafka = ends_with(module, ".PlainLoginModule") ||
                    ends_with(module, ".ScramLoginModule");
    if (is_kafka && login->is_known && strcmp(module, login->module) != 0) return true;
    snprintf(login->module, sizeof(login->module), "%s", module);
    login->is_known = is_kerberos || is_kafka || ends_with(module, ".DigestLoginModule");
    login->mechanism = is_kerberos ? ZKL_SASL_GSSAPI : ZKL_SASL_DIGEST_MD5;
    for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++) {
        if (strcmp(name, wanted[i].name) == 0) {
            snprintf(wanted[i].to, ZKL_SASL_NAME_SIZE, "%s", value);
        }
    }
    return true;
}

static const char *given(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static struct zkl_sasl *new_by_file(const char *file, const char *section,
                                    struct zkl_sasl_options *options, char *message)
{
    struct login login = { .is_known = false };
    struct zkl_sasl *sasl = NULL;
    if (zkl_jaas_read_file(file, section, take_option, &login, message)) {
        options->mechanism = login.mechanism;
        options->user = given(login.username);
        options->password = given(login.password);
        options->principal = given(login.principal);
        options->keytab = given(login.keyTab);
        options->tickets = given(login.ticketCache);
        if (login.is_known) {
            sasl = zkl_sasl_new(options, message);
        } else {
            snprintf(message, ZKL_SASL_MESSAGE_SIZE,
                     "%.200s: section %s must use DigestLoginModule, PlainLoginModule, "
                     "ScramLoginModule or Krb5LoginModule, not %s",
                     file, section, login.module[0] != '\0' ? login.module : "nothing");
        }
    }
    zkl_wipe(&login, sizeof(login));
    return sasl;
}

struct zkl_sasl *zkl_sasl_open(const char *file, const char *section,
                               struct zkl_sasl_options *options, char *message)
{
    if (file == NULL) return zkl_sasl_new(options, message);
    return new_by_file(file, section != NULL ? section : "Client", options, message);
}

/* ---- Exchanges. */

struct zkl_sasl_options zkl_sasl_fields(lua_State *L)
{
    static const char *const words[] = { "DIGEST-MD5", "GSSAPI", NULL };
    lua_getfield(L, 1, "mechanism");
    int mechanism = luaL_checkoption(L, -1, words[0], words);
    lua_getfield(L, 1, "server");
    bool is_server = lua_toboolean(L, -1);
    return (struct zkl_sasl_options) {
        .is_server = is_server,
        .mechanism = (enum zkl_sasl_mechanism)mechanism,
        .service = zkl_text_field(L, "service"),
        .user = zkl_text_field(L, "user"),
        .password = zkl_text_field(L, "password"),
        .host = zkl_text_field(L, "host"),
        .principal = zkl_text_field(L, "principal"),
        .keytab = zkl_text_field(L, "keytab"),
        .tickets = zkl_text_field(L, "tickets"),
    };
}

int zkl_sasl_exchange(lua_State *L)
{
    char message[ZKL_SASL_MESSAGE_SIZE];
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 1);
    const char *file = zkl_text_field(L, "jaas"), *section = zkl_text_field(L, "section");
    struct zkl_sasl_options options = zkl_sasl_fields(L);
    struct exchange *self = zkl_new_userdata(L, sizeof(*self));
    *self = (struct exchange) { NULL, false };
    luaL_getmetatable(L, class);
    lua_setmetatable(L, -2);
    self->sasl = zkl_sasl_open(file, section, &options, message);
    self->may_block = options.mechanism == ZKL_SASL_GSSAPI;
    if (self->sasl != NULL) return 1;
    lua_pushnil(L);
    lua_pushstring(L, message);
    return 2;
}

static struct zkl_sasl *check(lua_State *L)
{
    struct exchange *self = luaL_checkudata(L, 1, class);
    if (self->sasl == NULL) luaL_error(L, "this SASL exchange is closed");
    return self->sasl;
}

static struct zkl_sasl *check_idle(lua_State *L)
{
    struct zkl_sasl *sasl = check(L);
    if (zkl_sasl_is_busy(sasl)) luaL_error(L, "this SASL exchange is busy");
    return sasl;
}

static int sasl_begin(lua_State *L)
{
    struct zkl_sasl *sasl = check_idle(L);
    struct zkl_slice token = { NULL, 0 };
    token.base = (const uint8_t *)luaL_optlstring(L, 2, NULL, &token.size);
    if (((struct exchange *)lua_touserdata(L, 1))->may_block) {
        zkl_sasl_begin(sasl, token);
    } else {
        zkl_sasl_step(sasl, token);
    }
    return 0;
}

static int sasl_busy(lua_State *L)
{
    lua_pushboolean(L, zkl_sasl_is_busy(check(L)));
    return 1;
}

static int sasl_result(lua_State *L)
{
    static const char *const words[] = { "more", "done", "failed", "unreachable" };
    const struct zkl_sasl *sasl = check_idle(L);
    enum zkl_sasl_state state = zkl_sasl_state(sasl);
    struct zkl_slice token = zkl_sasl_token(sasl);
    lua_pushstring(L, words[state]);
    if (state >= ZKL_SASL_FAILED) {
        lua_pushstring(L, zkl_sasl_error(sasl));
    } else if (token.base != NULL) {
        lua_pushlstring(L, (const char *)token.base, token.size);
    } else {
        lua_pushnil(L);
    }
    return 2;
}

static int sasl_identity(lua_State *L)
{
    lua_pushstring(L, zkl_sasl_identity(check_idle(L)));
    return 1;
}

static int sasl_close(lua_State *L)
{
    struct exchange *self = luaL_checkudata(L, 1, class);
    zkl_sasl_free(self->sasl);
    self->sasl = NULL;
    return 0;
}

/* core.is_private(file): true, or false and what to type. */
int zkl_is_private(lua_State *L)
{
    char message[ZKL_SASL_MESSAGE_SIZE];
    bool ok = zkl_sasl_is_private(luaL_checkstring(L, 1), message);
    lua_pushboolean(L, ok);
    if (ok) return 1;
    lua_pushstring(L, message);
    return 2;
}

void zkl_register_sasl(lua_State *L)
{
    static const luaL_Reg methods[] = {
        { "begin", sasl_begin },       { "busy", sasl_busy },   { "result", sasl_result },
        { "identity", sasl_identity }, { "close", sasl_close }, { NULL, NULL },
    };
    zkl_new_class(L, class, sasl_close, methods);
}
