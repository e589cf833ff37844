/* require "zklua.core": the module table, and others like it for simulated systems. */
#define _GNU_SOURCE

#include "lua/binding.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/duration.h"
#include "ensemble/state/reasons.h"
#include "host/stderr_queue.h"
#include "server/access/identities.h"
#include "tls/digest.h"

/* --- the system ------------------------------------------------------------------ */

static int64_t now_us(lua_State *L)
{
    return zkl_system_now_us(zkl_system_of(L));
}

/* --- functions ------------------------------------------------------------------ */

static int core_now(lua_State *L)
{
    lua_pushnumber(L, (lua_Number)now_us(L) / 1e6);
    return 1;
}

/* core.begin_call(tasks, path): one call in place of running, isyieldable, type and now. */
static int core_begin_call(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    if (lua_type(L, 2) != LUA_TSTRING || !lua_isyieldable(L)) return 0;
    lua_pushthread(L);
    lua_rawget(L, 1);
    return 1 + core_now(L);
}

static int core_pid(lua_State *L)
{
    lua_pushinteger(L, zkl_system_pid(zkl_system_of(L)));
    return 1;
}

/* A socket that is closed with unread bytes resets its connection, and the peer may never see
 * what was written last. For a process that is about to end, without a loop to wait in. */
static int core_drain(lua_State *L)
{
    int socket = (int)luaL_checkinteger(L, 1);
    int64_t end_us = now_us(L) + (int64_t)(luaL_checknumber(L, 2) * 1e6);
    char dropped[4096];
    bool ended = false;
    int64_t left_us;
    while (!ended && (left_us = end_us - now_us(L)) > 0) {
        struct pollfd readable = { socket, POLLIN, 0 };
        if (poll(&readable, 1, (int)((left_us + 999) / 1000)) <= 0) continue;
        ssize_t size = recv(socket, dropped, sizeof dropped, MSG_DONTWAIT);
        ended = size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR);
    }
    lua_pushboolean(L, ended);
    return 1;
}

static int core_hostname(lua_State *L)
{
    char name[ZKL_HOSTNAME_SIZE];
    if (!zkl_system_hostname(zkl_system_of(L), name)) {
        return luaL_error(L, "cannot get the host name");
    }
    lua_pushstring(L, name);
    return 1;
}

static int core_random_hex(lua_State *L)
{
    uint8_t bytes[1024];
    size_t count = (size_t)zkl_arg_integer(L, ZKL_ARG(1, "count"), 0, sizeof bytes, -1);
    if (!zkl_system_random(zkl_system_of(L), bytes, count)) {
        return luaL_error(L, "cannot get random bytes from the system");
    }
    zkl_push_hex_bytes(L, bytes, count);
    return 1;
}

/* For the directory that is open at a descriptor: its name may lead elsewhere by now. */
static int core_is_trusted(lua_State *L)
{
    struct stat about;
    int directory = (int)luaL_checkinteger(L, 1);
    lua_pushboolean(L, fstat(directory, &about) == 0 && zkl_trust_directory(&about) == ZKL_TRUSTED);
    return 1;
}

/* true, false where somebody else has it, or nil: the file system does not lock. */
static int core_lock(lua_State *L)
{
    int file = (int)luaL_checkinteger(L, 1);
    int status;
    do status = flock(file, LOCK_EX | LOCK_NB);
    while (status != 0 && errno == EINTR);
    if (status != 0 && errno != EWOULDBLOCK) return 0;
    lua_pushboolean(L, status == 0);
    return 1;
}

static int core_write_stderr(lua_State *L)
{
    FILE *const *file = luaL_testudata(L, 1, "FILE*"); /* the first member in every Lua */
    struct zkl_slice text = zkl_arg_string(L, ZKL_ARG(2, "text"));
    bool is_stderr = file != NULL && *file == stderr;
    if (is_stderr) zkl_stderr_write((const char *)text.base, text.size);
    lua_pushboolean(L, is_stderr);
    return 1;
}

static int core_forks(lua_State *L)
{
    lua_pushinteger(L, (lua_Integer)zkl_fork_count());
    return 1;
}

/* Returns four numbers for the function at a stack level: a hash of its line and those of its callers,
 * its line, a hash of its callers' lines, and what that hash would be for its caller. In Lua this
 * would cost a table for each frame. */
static int core_call_site(lua_State *L)
{
    enum { FRAMES = 5, FACTOR = 65599 };
    int level = (int)luaL_checkinteger(L, 1);
    uint32_t lines[FRAMES] = { 0 };
    lua_Debug frame;
    for (int i = 0; i < FRAMES && lua_getstack(L, level + i, &frame); i++) {
        lua_getinfo(L, "l", &frame);
        lines[i] = (uint32_t)frame.currentline;
    }
    uint32_t callers = (lines[1] * FACTOR + lines[2]) * FACTOR + lines[3];
    uint32_t outer = (lines[2] * FACTOR + lines[3]) * FACTOR + lines[4];
    uint32_t results[] = { (callers * FACTOR + lines[4]) * FACTOR + lines[0], lines[0], callers, outer };
    for (int i = 0; i < 4; i++) lua_pushinteger(L, (lua_Integer)(results[i] & INT32_MAX));
    return 4;
}

/* Lua's own function of this name is not there inside of nginx. */
static int core_isyieldable(lua_State *L)
{
    lua_pushboolean(L, lua_isyieldable(L));
    return 1;
}

static int core_check_path(lua_State *L)
{
    const char *complaint = zkl_path_check(zkl_arg_string(L, ZKL_ARG(1, "path")),
                                           lua_toboolean(L, 2));
    if (complaint == NULL) return 0;
    lua_pushstring(L, complaint);
    return 1;
}

static int core_split_sequence(lua_State *L)
{
    struct zkl_slice name = zkl_arg_string(L, ZKL_ARG(1, "name"));
    size_t prefix_size;
    int64_t sequence;
    if (!zkl_split_sequence(name, &prefix_size, &sequence)) return 0;
    zkl_push_slice(L, (struct zkl_slice) { name.base, prefix_size });
    lua_pushinteger(L, sequence);
    return 2;
}

/* core.parse_duration(text, bare_seconds): seconds, or nothing. See base/duration.h. */
static int core_parse_duration(lua_State *L)
{
    struct zkl_slice text = zkl_arg_string(L, ZKL_ARG(1, "text"));
    double seconds;
    if (!zkl_parse_duration(text, luaL_checknumber(L, 2), &seconds)) return 0;
    if (seconds <= (double)ZKL_EXACT_MAX && (double)(int64_t)seconds >= seconds) {
        lua_pushinteger(L, (lua_Integer)seconds); /* prints as 90, not as 90.0 */
    } else {
        lua_pushnumber(L, seconds);
    }
    return 1;
}

/* FNV-1a and a last stir: easy to steer, and so for chance alone. */
static uint64_t stir_in(uint64_t word, const void *bytes, size_t size)
{
    const uint8_t *at = bytes;
    for (size_t i = 0; i < size; i++) word = (word ^ at[i]) * UINT64_C(0x100000001b3);
    return word;
}

static uint64_t stir(uint64_t word)
{
    word = (word ^ (word >> 33)) * UINT64_C(0xff51afd7ed558ccd);
    word = (word ^ (word >> 33)) * UINT64_C(0xc4ceb9fe1a85ec53);
    return word ^ (word >> 33);
}

/* A whole number below 2^53 that follows from the three, and hardly from less: for simulations,
 * where chance has to be the same again. */
static int core_mix(lua_State *L)
{
    uint64_t seed = (uint64_t)zkl_arg_integer(L, ZKL_ARG(1, "seed"), 0, ZKL_EXACT_MAX, -1);
    struct zkl_slice text = zkl_arg_string(L, ZKL_ARG(2, "text"));
    uint64_t number = (uint64_t)zkl_arg_integer(L, ZKL_ARG(3, "number"), 0, ZKL_EXACT_MAX, -1);
    uint64_t word = stir_in(seed ^ UINT64_C(0xcbf29ce484222325), text.base, text.size);
    lua_pushnumber(L, (lua_Number)(stir(stir_in(word, &number, sizeof number)) >> 11));
    return 1;
}

static int core_format_zxid(lua_State *L)
{
    zkl_push_hex(L, zkl_arg_integer(L, ZKL_ARG(1, "zxid"), 0, INT64_MAX, -1));
    return 1;
}

/* "user:" and the base64 of the hash of "user:password", as the digest scheme writes ids. */
static int core_digest_id(lua_State *L)
{
    struct zkl_slice user = zkl_arg_string(L, ZKL_ARG(1, "user"));
    zkl_arg_string(L, ZKL_ARG(2, "password"));
    uint8_t hash[ZKL_DIGEST_SIZE_MAX], text[ZKL_HASH_TEXT_MAX];
    char why[ZKL_DIGEST_MESSAGE_SIZE];
    const char *algorithm = luaL_optstring(L, 3, "SHA1");
    if (memchr(user.base, ':', user.size) != NULL) {
        zkl_arg_refuse(L, ZKL_ARG(1, "user"), "must not contain ':'");
    }
    if (zkl_digest_size(algorithm, why) == 0) {
        lua_pushnil(L);
        lua_pushstring(L, why);
        return 2;
    }
    lua_pushvalue(L, 1);
    lua_pushliteral(L, ":");
    lua_pushvalue(L, 2);
    lua_concat(L, 3);
    size_t size;
    const char *both = lua_tolstring(L, -1, &size);
    size = zkl_digest(algorithm, (struct zkl_slice) { (const uint8_t *)both, size }, hash);
    if (size == 0) return luaL_error(L, "not enough memory");
    size = zkl_hash_to_base64(hash, size, text);
    lua_pushvalue(L, 1);
    lua_pushliteral(L, ":");
    lua_pushlstring(L, (const char *)text, size);
    lua_concat(L, 3);
    return 1;
}

static int core_member_reasons(lua_State *L)
{
    lua_newtable(L);
    const struct zkl_member_reason *reason;
    for (int i = 0; (reason = zkl_reason_at((size_t)i)) != NULL; i++) {
        lua_createtable(L, 0, 2);
        lua_pushstring(L, reason->reply);
        lua_setfield(L, -2, "reply");
        lua_pushstring(L, reason->log);
        lua_setfield(L, -2, "log");
        lua_rawseti(L, -2, i + 1);
    }
    return 1;
}

/* --- the module table ------------------------------------------------------------ */

/* Those that ask the system: which one is their third upvalue. */
static const luaL_Reg system_functions[] = {
    { "now", core_now },           { "begin_call", core_begin_call },
    { "pid", core_pid },           { "drain", core_drain },
    { "hostname", core_hostname }, { "random_hex", core_random_hex },
    { "client", zkl_new_client },  { NULL, NULL },
};

static const luaL_Reg functions[] = {
    { "survive_broken_pipes", zkl_survive_broken_pipes },
    { "catch_ctrl_c", zkl_catch_ctrl_c },
    { "ctrl_c_came", zkl_ctrl_c_came },
    { "leave_ctrl_c", zkl_leave_ctrl_c },
    { "is_trusted", core_is_trusted },
    { "lock", core_lock },
    { "output_file", zkl_output_file },
    { "private_file", zkl_private_file },
    { "write_stderr", core_write_stderr },
    { "forks", core_forks },
    { "call_site", core_call_site },
    { "spawn", zkl_spawn_guarded },
    { "isolate_socket", zkl_isolate_socket },
    { "isolate_loop", zkl_isolate_loop },
    { "lookup", zkl_lookup },
    { "isyieldable", core_isyieldable },
    { "check_path", core_check_path },
    { "split_sequence", core_split_sequence },
    { "parse_duration", core_parse_duration },
    { "format_zxid", core_format_zxid },
    { "quote", zkl_quote },
    { "encode_base64", zkl_encode_base64 },
    { "decode_base64", zkl_decode_base64 },
    { "saved_text", zkl_saved_text },
    { "invisible", zkl_invisible },
    { "parse_properties", zkl_parse_properties },
    { "redact", zkl_redact },
    { "path_spelling", zkl_path_spelling },
    { "split_member_line", zkl_split_member_line },
    { "parse_groups", zkl_parse_groups },
    { "majority", zkl_majority },
    { "is_quorum", zkl_is_quorum },
    { "predict_reconfig", zkl_predict_reconfig },
    { "digest_id", core_digest_id },
    { "member_reasons", core_member_reasons },
    { "mix", core_mix },
    { "terminal_size", zkl_terminal_size },
    { "gunzip", zkl_gunzip },
    { "acl", zkl_encode_acl },
    { "tls", zkl_tls_context },
    { "sasl", zkl_sasl_exchange },
    { "is_private", zkl_is_private },
    { "read_input", zkl_read_input },
    { NULL, NULL },
};

static void push_words(lua_State *L)
{
    static const char *const words[] = {
#define X(word) #word,
        ZKL_WORDS(X)
#undef X
    };
    const int count = sizeof words / sizeof words[0];
    lua_createtable(L, count, 0);
    for (int i = 0; i < count; i++) {
        lua_pushstring(L, words[i]);
        lua_rawseti(L, -2, i + 1);
    }
    lua_newtable(L);
    lua_rawseti(L, -2, ZKL_WORD_STAT_METATABLE);
}

static void push_codes(lua_State *L)
{
    static const struct {
        const char *name;
        int32_t number;
    } codes[] = {
#define X(name, number) { #name, (number) },
        ZKL_CODES(X)
#undef X
            { "TIMEOUT", ZKL_CODE_TIMEOUT },
        { "CANCELLED", ZKL_CODE_CANCELLED },
        { "NOTCONNECTED", ZKL_CODE_NOTCONNECTED },
        { "CLOSED", ZKL_CODE_CLOSED },
        { "TOOLARGE", ZKL_CODE_TOOLARGE },
    };
    const size_t count = sizeof codes / sizeof codes[0];
    lua_createtable(L, 0, (int)count);
    for (size_t i = 0; i < count; i++) {
        lua_pushinteger(L, codes[i].number);
        lua_setfield(L, -2, codes[i].name);
    }
}

/* What stands at `metatable` and above it are the two upvalues of every function. */
static void push_function(lua_State *L, int metatable, lua_CFunction function)
{
    lua_pushvalue(L, metatable);
    lua_pushvalue(L, metatable + 1);
    lua_pushcclosure(L, function, 2);
}

static void set_functions(lua_State *L, int metatable, const luaL_Reg *list)
{
    lua_pushvalue(L, metatable);
    lua_pushvalue(L, metatable + 1);
    luaL_setfuncs(L, list, 2);
}

/* A method whose body runs protected: the body is its third upvalue. */
static void set_guarded(lua_State *L, int metatable, const char *name, lua_CFunction method,
                        lua_CFunction body)
{
    lua_pushvalue(L, metatable);
    lua_pushvalue(L, metatable + 1);
    push_function(L, metatable, body);
    lua_pushcclosure(L, method, 3);
    lua_setfield(L, -2, name);
}

/* Ends the metatable at `metatable` with the table of methods that is on the top. */
static void finish_metatable(lua_State *L, int metatable, const char *name, lua_CFunction gc)
{
    lua_setfield(L, metatable, "__index");
    if (gc != NULL) {
        lua_pushcfunction(L, gc);
        lua_setfield(L, metatable, "__gc");
    }
    lua_pushstring(L, name);
    lua_setfield(L, metatable, "__name");
    lua_pushstring(L, name); /* hides __gc: nobody but the collector frees an object */
    lua_setfield(L, metatable, "__metatable");
}

static void fill_client(lua_State *L, int metatable)
{
    lua_newtable(L);
    set_functions(L, metatable, zkl_client_methods);
    set_functions(L, metatable, zkl_request_methods);
    set_functions(L, metatable, zkl_keepalive_methods);
    set_functions(L, metatable, zkl_lease_methods);
    set_guarded(L, metatable, "event", zkl_method_event, zkl_body_event);
    set_guarded(L, metatable, "deliver", zkl_method_deliver, zkl_body_deliver);
    set_guarded(L, metatable, "output", zkl_method_output, zkl_body_output);
    finish_metatable(L, metatable, "zklua.core.Client", zkl_method_gc);
}

/* Pushes the metatable of members, whose functions share the words at `words`. */
static void push_member_metatable(lua_State *L, int words)
{
    lua_newtable(L);
    int metatable = lua_gettop(L);
    lua_pushvalue(L, words);
    lua_newtable(L);
    set_functions(L, metatable, zkl_member_methods);
    set_guarded(L, metatable, "output", zkl_method_member_output, zkl_body_bytes);
    finish_metatable(L, metatable, "zklua.core.Member", NULL);
    lua_settop(L, metatable);
}

static void fill_server(lua_State *L, int metatable)
{
    lua_newtable(L);
    set_functions(L, metatable, zkl_server_methods);
    set_functions(L, metatable, zkl_log_methods);
    set_guarded(L, metatable, "output", zkl_method_server_output, zkl_body_bytes);
    lua_pushvalue(L, metatable);
    lua_pushvalue(L, metatable + 1);
    push_member_metatable(L, metatable + 1);
    lua_pushcclosure(L, zkl_new_member, 3);
    lua_setfield(L, -2, "member");
    finish_metatable(L, metatable, "zklua.core.Server", zkl_server_gc);
}

/* Pushes a module table; at `system` stands the holder of a simulated system, or nil. What is
 * made by its functions knows that system. */
static void push_module(lua_State *L, int metatable, int server_metatable, int system)
{
    lua_newtable(L);
    set_functions(L, metatable, functions);
    lua_pushvalue(L, metatable);
    lua_pushvalue(L, metatable + 1);
    lua_pushvalue(L, system);
    luaL_setfuncs(L, system_functions, 3);
    lua_pushvalue(L, server_metatable);
    lua_pushvalue(L, metatable + 1);
    lua_pushvalue(L, system);
    lua_pushcclosure(L, zkl_new_server, 3);
    lua_setfield(L, -2, "server");
    push_codes(L);
    lua_setfield(L, -2, "codes");
    lua_rawgeti(L, metatable + 1, ZKL_WORD_STAT_METATABLE);
    lua_setfield(L, -2, "stat");
    lua_pushstring(L, ZKLUA_VERSION);
    lua_setfield(L, -2, "_VERSION");
}

/* --- simulated systems --------------------------------------------------------------- */

static int collect_system(lua_State *L)
{
    struct zkl_system **holder = lua_touserdata(L, 1);
    zkl_system_release(*holder);
    *holder = NULL;
    return 0;
}

/* Pushes it. */
static struct zkl_system *new_system(lua_State *L, uint64_t seed)
{
    struct zkl_system **holder = zkl_new_userdata(L, sizeof *holder);
    *holder = NULL;
    lua_newtable(L);
    lua_pushcfunction(L, collect_system);
    lua_setfield(L, -2, "__gc");
    lua_setmetatable(L, -2);
    *holder = zkl_system_new(seed);
    if (*holder == NULL) luaL_error(L, "not enough memory");
    return *holder;
}

static int64_t microseconds(lua_State *L, int index)
{
    lua_Number seconds = luaL_checknumber(L, index);
    luaL_argcheck(L, seconds >= 0 && seconds < 9e9, index, "out of range");
    return (int64_t)(seconds * 1e6 + 0.5);
}

static int core_set_time(lua_State *L)
{
    struct zkl_system *system = zkl_system_of(L);
    int64_t time_us = microseconds(L, 1), wall_us = microseconds(L, 2);
    luaL_argcheck(L, time_us >= system->now_us, 1, "the clock cannot be set back");
    system->now_us = time_us;
    system->wall_us = wall_us;
    return 0;
}

/* core.simulate(options); the third upvalue is the metatable of servers. */
static int core_simulate(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 1);
    lua_pushvalue(L, ZKL_UPVALUE_METATABLE);
    int metatable = lua_gettop(L);
    lua_pushvalue(L, ZKL_UPVALUE_WORDS);
    lua_pushvalue(L, lua_upvalueindex(3));
    int server_metatable = lua_gettop(L);
    lua_getfield(L, 1, "seed");
    uint64_t seed = (uint64_t)zkl_arg_integer(L, (struct zkl_arg) { -1, "seed", 1, 0 }, 0,
                                              ZKL_EXACT_MAX, -1);
    lua_getfield(L, 1, "pid");
    int64_t pid = zkl_arg_integer(L, (struct zkl_arg) { -1, "pid", 1, 0 }, 1, INT32_MAX, 1);
    lua_getfield(L, 1, "hostname");
    struct zkl_arg arg = { lua_gettop(L), "hostname", 1, 0 };
    struct zkl_slice hostname = zkl_arg_string(L, arg);
    if (hostname.size >= ZKL_HOSTNAME_SIZE) zkl_arg_refuse(L, arg, "is too long");
    struct zkl_system *system = new_system(L, seed);
    system->pid = (lua_Integer)pid;
    memcpy(system->hostname, hostname.base, hostname.size);
    int holder = lua_gettop(L);
    push_module(L, metatable, server_metatable, holder);
    lua_pushvalue(L, metatable);
    lua_pushvalue(L, metatable + 1);
    lua_pushvalue(L, holder);
    lua_pushcclosure(L, core_set_time, 3);
    lua_setfield(L, -2, "set_time");
    lua_pushnil(L);
    lua_setfield(L, -2, "drain"); /* there is no socket, and its time would never be over */
    return 1;
}

/* The module's threads and exit handler outlive lua_close. macOS has no -z nodelete. */
static void stay_loaded(void)
{
#ifdef __APPLE__
    Dl_info info;
    if (dladdr(functions, &info) != 0) (void)dlopen(info.dli_fname, RTLD_LAZY | RTLD_NOLOAD);
#endif
}

/* The rock hides all other symbols. */
__attribute__((visibility("default"))) int luaopen_zklua_core(lua_State *L);

int luaopen_zklua_core(lua_State *L)
{
    zkl_check_version(L);
    stay_loaded();
    zkl_watch_forks();
    zkl_register_tls(L);
    zkl_register_sasl(L);
    static const luaL_Reg scans[] = {
        { "bounds", zkl_method_bounds },
        { "item_stems", zkl_method_item_stems },
        { "first_items", zkl_method_first_items },
        { NULL, NULL },
    };
    zkl_register_listing(L, scans);
    zkl_register_output_file(L);
    zkl_register_private_file(L);
    zkl_register_guard(L);
    lua_newtable(L);
    int metatable = lua_gettop(L);
    push_words(L);
    fill_client(L, metatable);
    lua_newtable(L);
    int server_metatable = lua_gettop(L);
    lua_pushvalue(L, metatable + 1);
    fill_server(L, server_metatable);
    lua_pushnil(L);
    push_module(L, metatable, server_metatable, lua_gettop(L));
    lua_pushvalue(L, metatable);
    lua_pushvalue(L, metatable + 1);
    lua_pushvalue(L, server_metatable);
    lua_pushcclosure(L, core_simulate, 3);
    lua_setfield(L, -2, "simulate");
    return 1;
}
