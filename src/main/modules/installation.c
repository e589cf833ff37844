/* The Lua module zklua.installation: what `zklua server` would make of an Apache installation. It runs
 * the server's own code up to the point where that would open a socket or the data. It does not run
 * main/container, so `zklua preflight` does not see the container's variables.
 *
 *     installation.read{ directory = DIR, name = ZOO.CFG, environment_file = FILE,
 *                        flags = { { text = FLAGS or word = FLAG, origin = NAME }, ... } }
 *     installation.read{ name = ZOO.CFG, process_directory = DIR, flags = ... }
 *     installation.properties{ process_directory = DIR, flags = ... }
 *
 * With `process_directory`, the flags are those of a JVM that runs there, and no variable or
 * environment file is read. `properties` lists their -D properties in order, as { name, value }.
 * `read` returns a zklua.preflight.Installation: see
 * lua/zklua/cli/verbs/ensemble/preflight/settings.lua. An environment file can change the working
 * directory of this process. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */
#define _DEFAULT_SOURCE         /* explicit_bzero */

#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lua/binding.h"
#include "main/config/cfg_differences.h"
#include "main/config/membership.h"
#include "main/config/jvm/installation.h"
#include "main/server/errors.h"
#include "main/server/plan.h"
#include "main/server/plan_cfg.h"
#include "main/server/plan_jvm.h"
#include "server/access/schemes.h"
#include "tls/digest.h"
#include "uv/dry_start.h"

#define CLASS "zklua.installation.Reading"

/* Positions on the Lua stack. */
enum { QUERY = 1, READING, RESULT };

/* A userdata, so that a Lua error frees it. */
struct reading {
    struct zkl_installation installation;
    struct zkl_plan plan;
};

static int reading_close(lua_State *L)
{
    struct reading *reading = lua_touserdata(L, 1);
    zkl_errors_redirect(NULL, NULL);
    zkl_installation_free(&reading->installation);
    free(reading->plan.users);
    explicit_bzero(reading, sizeof *reading);
    return 0;
}

/* NULL sets nothing. */
static void set_text(lua_State *L, const char *key, const char *text)
{
    lua_pushstring(L, text);
    lua_setfield(L, -2, key);
}

static void set_flag(lua_State *L, const char *key, bool flag)
{
    lua_pushboolean(L, flag);
    lua_setfield(L, -2, key);
}

static void set_integer(lua_State *L, const char *key, int64_t number)
{
    lua_pushinteger(L, number);
    lua_setfield(L, -2, key);
}

static void set_id(lua_State *L, int64_t id)
{
    lua_pushfstring(L, "%I", (lua_Integer)id);
    lua_setfield(L, -2, "id");
}

/* Pops a value into the list `name` of the result. */
static void append(lua_State *L, const char *name)
{
    lua_getfield(L, RESULT, name);
    lua_insert(L, -2);
    lua_rawseti(L, -2, luaL_len(L, -2) + 1);
    lua_pop(L, 1);
}

/* The table at `index` keeps the string alive. */
static const char *text_field(lua_State *L, int index, const char *key)
{
    const char *text = lua_getfield(L, index, key) == LUA_TSTRING ? lua_tostring(L, -1) : NULL;
    lua_pop(L, 1);
    return text;
}

static void on_setting(void *user, const struct zkl_cfg_setting *setting)
{
    static const char *const outcomes[] = { [ZKL_CFG_APPLIED] = "applied",
                                            [ZKL_CFG_IGNORED] = "ignored",
                                            [ZKL_CFG_DIFFERS] = "differs",
                                            [ZKL_CFG_REFUSED] = "refused" };
    lua_State *L = user;
    lua_newtable(L);
    set_text(L, "name", setting->name);
    set_text(L, "value", setting->value);
    set_text(L, "origin", setting->origin);
    set_integer(L, "line", setting->line);
    set_text(L, "outcome", outcomes[setting->outcome]);
    set_text(L, "why", setting->why);
    set_integer(L, "possible_differences", setting->possible_differences);
    append(L, "settings");
}

/* Whether a difference has an effect depends on all settings, and on the role of this server. */
static void set_differences(lua_State *L, const struct zkl_zoo_cfg *cfg)
{
    lua_getfield(L, RESULT, "settings");
    for (lua_Integer i = 1; i <= luaL_len(L, -1); i++) {
        lua_geti(L, -1, i);
        lua_getfield(L, -1, "possible_differences");
        uint32_t possible = (uint32_t)lua_tointeger(L, -1);
        lua_pop(L, 1);
        set_text(L, "difference", zkl_cfg_difference(cfg, text_field(L, -1, "name"), possible));
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
}

static void on_credential(void *user, const struct zkl_credential *credential)
{
    lua_State *L = user;
    lua_newtable(L);
    set_text(L, "check", credential->use);
    set_text(L, "file", credential->file);
    set_text(L, "problem", credential->problem);
    set_text(L, "handshake", credential->handshake);
    set_flag(L, "is_untrusted", credential->is_untrusted);
    set_flag(L, "is_wrong_host", credential->is_wrong_host);
    set_text(L, "unusable_ciphers", credential->unusable_ciphers);
    set_flag(L, "is_expiring", credential->is_expiring);
    if (credential->expires != 0) set_integer(L, "expires", credential->expires);
    append(L, "credentials");
}

static void on_certificate(void *user, const struct zkl_certificate_finding *finding)
{
    lua_State *L = user;
    lua_newtable(L);
    set_text(L, "check", finding->check);
    set_text(L, "outcome", finding->outcome);
    set_text(L, "what", finding->what);
    set_text(L, "advice", finding->advice);
    append(L, "certificates");
}

/* What the four-letter command `conf` of Apache ZooKeeper prints for this configuration. */
static void set_conf(lua_State *L, const struct zkl_zoo_cfg *cfg)
{
    int64_t tick = cfg->tick_time_ms;
    int64_t min = cfg->session_timeout_min_ms, max = cfg->session_timeout_max_ms;
    lua_newtable(L);
    if (cfg->client_port != 0) set_integer(L, "clientPort", cfg->client_port);
    if (cfg->tls.port != 0 && !cfg->tls.lacks_key)
        set_integer(L, "secureClientPort", cfg->tls.port);
    set_integer(L, "tickTime", tick);
    if (cfg->client_port >= 0) set_integer(L, "maxClientCnxns", cfg->connections_per_address);
    set_integer(L, "minSessionTimeout", min > 0 ? min : 2 * tick);
    set_integer(L, "maxSessionTimeout", max > 0 ? max : 20 * tick);
    if (cfg->init_limit > 0) set_integer(L, "initLimit", cfg->init_limit);
    if (cfg->sync_limit > 0) set_integer(L, "syncLimit", cfg->sync_limit);
    lua_setfield(L, -2, "conf");
}

static void set_members(lua_State *L, const struct zkl_zoo_cfg *cfg)
{
    lua_newtable(L);
    for (size_t i = 0; i < cfg->server_count; i++) {
        lua_newtable(L);
        set_id(L, cfg->servers[i].id);
        set_text(L, "host", cfg->servers[i].host);
        set_integer(L, "port", cfg->servers[i].quorum_port);
        set_flag(L, "observer", cfg->servers[i].observer);
        lua_rawseti(L, -2, (lua_Integer)i + 1);
    }
    lua_setfield(L, -2, "members");
}

/* The address of each open port, by its key; "": every address. */
static void set_listeners(lua_State *L, const struct zkl_zoo_cfg *cfg)
{
    lua_newtable(L);
    const struct {
        const char *key, *address;
        bool is_open;
    } ports[] = {
        { "clientPortAddress", cfg->client_address, cfg->client_port >= 0 },
        { "secureClientPortAddress", cfg->tls.address, cfg->tls.port >= 0 },
        { "admin.serverAddress", cfg->admin.address, cfg->admin.is_served },
        { "metricsProvider.httpHost", cfg->metrics.address, cfg->metrics.is_served },
        { "server.N", "", zkl_membership_listens_everywhere(cfg) },
    };
    for (size_t i = 0; i < sizeof ports / sizeof ports[0]; i++) {
        if (!ports[i].is_open) continue;
        lua_pushstring(L, ports[i].address);
        lua_setfield(L, -2, ports[i].key);
    }
    lua_setfield(L, -2, "listeners");
}

/* Also of a configuration that was refused, so that one run reports all problems. */
static void set_config(lua_State *L, const struct zkl_zoo_cfg *cfg, const char *name)
{
    const struct zkl_tls_options tls = zkl_cfg_tls_options(cfg);
    char unused[ZKL_DIGEST_MESSAGE_SIZE];
    size_t hash_size = zkl_digest_size(cfg->schemes.algorithm, unused);
    lua_newtable(L);
    set_text(L, "name", name);
    set_text(L, "data", cfg->data_directory);
    set_text(L, "log", cfg->log_directory[0] != '\0' ? cfg->log_directory : cfg->data_directory);
    set_flag(L, "is_member", zkl_zoo_cfg_is_member(cfg));
    set_id(L, cfg->own_id);
    set_members(L, cfg);
    set_conf(L, cfg);
    set_flag(L, "allows_conf", zkl_list_names(zkl_text(cfg->commands), zkl_text("conf")));
    set_integer(L, "request_size_max", cfg->request_size_max);
    set_integer(L, "digest_hash_size", (int64_t)(hash_size + 2) / 3 * 4);
    set_flag(L, "has_digest", (zkl_cfg_scheme_flags(&cfg->schemes) & ZKL_SCHEME_NO_DIGEST) == 0);
    set_flag(L, "ttl_nodes", cfg->ttl_nodes);
    set_flag(L, "ttl_353", cfg->ttl_353);
    set_flag(L, "digests", cfg->writes_digest);
    set_flag(L, "trust_empty_snapshot", cfg->trust_empty_snapshot);
    set_flag(L, "apache_passwords", cfg->apache_passwords);
    set_flag(L, "skip_acl", cfg->skip_acl);
    set_flag(L, "has_sasl", cfg->logins.file[0] != '\0');
    set_flag(L, "has_x509", tls.cert != NULL && tls.verify != ZKL_TLS_UNCHECKED);
    set_flag(L, "omits_admin", cfg->admin.is_enabled && !cfg->admin.is_served);
    set_listeners(L, cfg);
    set_flag(L, "exports_jvm", cfg->metrics.is_served && cfg->metrics.tells_process);
    set_integer(L, "data_file_mode", cfg->data_file_mode);
    set_flag(L, "has_admin", cfg->admin.is_enabled);
    set_flag(L, "serves_snapshots", cfg->admin.serves_snapshots);
    set_text(L, "required_schemes", cfg->logins.schemes);
    lua_setfield(L, RESULT, "config");
}

/* Adds every source, also after one that fails. false: flags->error has the first failure. */
static bool add_flags(lua_State *L, struct zkl_jvm_flags *flags)
{
    flags->process_directory = text_field(L, QUERY, "process_directory");
    lua_getfield(L, QUERY, "flags");
    luaL_checktype(L, -1, LUA_TTABLE);
    for (lua_Integer i = 1; i <= luaL_len(L, -1); i++) {
        luaL_argcheck(L, lua_geti(L, -1, i) == LUA_TTABLE, QUERY, "invalid flags");
        const char *word = text_field(L, -1, "word"), *text = text_field(L, -1, "text");
        const char *origin = text_field(L, -1, "origin");
        luaL_argcheck(L, origin != NULL && (word != NULL || text != NULL), QUERY, "invalid flags");
        if (word != NULL)
            zkl_jvm_flags_add_word(flags, word, origin);
        else
            zkl_jvm_flags_add(flags, text, ZKL_JVM_QUOTED, origin);
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
    return flags->error[0] == '\0';
}

/* Returns why the zoo.cfg and the flags cannot be found, or NULL. */
static const char *find(lua_State *L, struct zkl_installation *installation, bool only_flags)
{
    const struct zkl_installation_query query = {
        .cfg_directory = text_field(L, QUERY, "directory"),
        .cfg_name = text_field(L, QUERY, "name"),
        .environment_file = text_field(L, QUERY, "environment_file"),
        .other_launchers = true,
    };
    if (only_flags) {
        luaL_argcheck(L, query.cfg_name != NULL, QUERY, "name expected");
        snprintf(installation->cfg_name, sizeof installation->cfg_name, "%s", query.cfg_name);
    } else {
        mode_t mask = umask(077);
        umask(mask);
        bool is_found = zkl_installation_find(installation, &query);
        umask(mask);
        if (!is_found) return installation->error;
    }
    return add_flags(L, &installation->flags) ? NULL : installation->flags.error;
}

/* The variables that turn on or configure JMX in the scripts of Apache ZooKeeper and Kafka. */
static void set_jmx_variables(lua_State *L, const struct zkl_env *env)
{
    static const char *const names[] = { "JMXPORT",  "JMXHOSTNAME",  "JMXAUTH",  "JMXSSL",
                                         "JMXLOG4J", "JMXLOCALONLY", "JMX_PORT", "KAFKA_JMX_OPTS" };
    const char *disable = zkl_env_get(env, "JMXDISABLE");
    if (disable[0] != '\0' && strcmp(disable, "false") != 0) return;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (zkl_env_get(env, names[i])[0] == '\0') continue;
        lua_pushstring(L, names[i]);
        append(L, "jmx_variables");
    }
}

static void set_sources(lua_State *L, const struct zkl_installation *installation)
{
    const struct zkl_jvm_flags *flags = &installation->flags;
    set_text(L, "name", installation->cfg_name);
    if (installation->env.warning[0] != '\0') set_text(L, "warning", installation->env.warning);
    for (size_t i = 0; i < installation->env.sourced_count; i++) {
        lua_pushstring(L, installation->env.sourced[i]);
        append(L, "sourced");
    }
    for (size_t i = 0; i < flags->option_count; i++) {
        lua_newtable(L);
        set_text(L, "name", flags->options[i].name);
        set_text(L, "origin", flags->options[i].origin);
        append(L, "options");
    }
    lua_newtable(L);
    for (size_t i = 0; i < flags->count; i++) {
        set_text(L, flags->properties[i].name, flags->properties[i].value);
    }
    lua_setfield(L, RESULT, "properties");
}

static int dry_start(const struct zkl_serve_options *options, void *user)
{
    zkl_dry_start(options, &(struct zkl_dry_start_report) { on_credential, on_certificate, user });
    return 0;
}

/* Checks QUERY, and pushes READING and an empty RESULT. */
static struct reading *begin_reading(lua_State *L)
{
    luaL_checktype(L, QUERY, LUA_TTABLE);
    lua_settop(L, QUERY);
    struct reading *reading = lua_newuserdatauv(L, sizeof *reading, 0);
    memset(reading, 0, sizeof *reading);
    luaL_setmetatable(L, CLASS);
    lua_toclose(L, READING);
    lua_newtable(L);
    return reading;
}

static int installation_properties(lua_State *L)
{
    struct zkl_jvm_flags *flags = &begin_reading(L)->installation.flags;
    add_flags(L, flags); /* despite an error, the other properties count */
    for (size_t i = 0; i < flags->count; i++) {
        lua_newtable(L);
        set_text(L, "name", flags->properties[i].name);
        set_text(L, "value", flags->properties[i].value);
        lua_rawseti(L, RESULT, (lua_Integer)i + 1);
    }
    return 1;
}

static int installation_read(lua_State *L)
{
    static const char *const lists[] = { "sourced",     "options",       "settings",
                                         "credentials", "jmx_variables", "certificates" };
    struct reading *reading = begin_reading(L);
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        lua_newtable(L);
        lua_setfield(L, RESULT, lists[i]);
    }
    struct zkl_installation *installation = &reading->installation;
    bool only_flags = text_field(L, QUERY, "process_directory") != NULL;
    const char *error = find(L, installation, only_flags);
    set_text(L, "error", error);
    set_sources(L, installation);
    set_text(L, "bin_directory", installation->bin_directory);
    if (!only_flags) set_jmx_variables(L, &installation->env);
    if (error != NULL || installation->cfg_name[0] == '\0') return 1;
    zkl_errors_redirect(on_setting, L);
    const char *name = installation->cfg_name;
    const struct zkl_jvm_flags *flags = &installation->flags;
    int status = only_flags
                     ? zkl_server_plan_jvm(&reading->plan, name, zkl_jvm_flags_properties(flags))
                     : zkl_plan_with_flags(&reading->plan, name, flags, installation);
    if (status == ZKL_EXIT_OK) status = zkl_plan_run(&reading->plan, dry_start, L);
    set_flag(L, "starts", status == ZKL_EXIT_OK);
    set_differences(L, &reading->plan.cfg);
    if (reading->plan.cfg.data_directory[0] != '\0') set_config(L, &reading->plan.cfg, name);
    return 1;
}

int luaopen_zklua_installation(lua_State *L);
int luaopen_zklua_installation(lua_State *L)
{
    static const luaL_Reg functions[] = { { "read", installation_read },
                                          { "properties", installation_properties },
                                          { NULL, NULL } };
    luaL_newmetatable(L, CLASS);
    lua_pushcfunction(L, reading_close);
    lua_setfield(L, -2, "__close");
    lua_pop(L, 1);
    luaL_newlib(L, functions);
    return 1;
}
