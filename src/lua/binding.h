/* What the files of the binding share. Nothing in this folder calls Lua or yields, and only the
 * recall of a keepalive thread and core.drain wait, briefly.
 *
 * Every C function of the module has the same two first upvalues: the metatable of its class
 * (of clients, where it is no method), so that checking `self` is one comparison, and the array
 * of words, so that the constant strings of the hot paths are pushed without hashing them again. */
#ifndef ZKLUA_LUA_BINDING_H
#define ZKLUA_LUA_BINDING_H

#include <stdatomic.h>

#include "base/list.h"
#include "lua/compat.h"
#include "lua/system.h"
#include "wire/codec.h"
#include "zklua/client.h"
#include "zklua/sasl.h"

#define ZKL_UPVALUE_METATABLE lua_upvalueindex(1)
#define ZKL_UPVALUE_WORDS lua_upvalueindex(2)
#define ZKL_UPVALUE_BODY lua_upvalueindex(3) /* event and output: what runs protected */
#define ZKL_UPVALUE_SYSTEM lua_upvalueindex(3) /* what asks the system: see zkl_system_of */

/* --- words ------------------------------------------------------------------ */

/* clang-format off */
#define ZKL_WORDS(X) \
    /* events */ \
    X(connect) X(disconnect) X(state) X(reply) X(watch) X(end) \
    /* states and reasons */ \
    X(connecting) X(connected) X(readonly) X(disconnected) X(expired) X(authfailed) X(closed) \
    X(none) X(driver) X(timeout) X(refused) X(protocol) X(nomem) X(expired_here) X(auth) \
    X(rebalance) X(close) \
    /* watch types */ \
    X(created) X(deleted) X(changed) X(children) X(gap) \
    /* stat */ \
    X(czxid) X(mzxid) X(pzxid) X(ctime) X(mtime) X(version) X(cversion) X(aversion) \
    X(ephemeral_owner) X(data_length) X(children_count) X(null) \
    /* results */ \
    X(op) X(path) X(stat) X(data) X(code) X(create) X(delete) X(set) X(get) X(check) X(error) \
    X(perms) X(scheme) X(id) X(user) X(zxid) \
    /* takers of replies */ \
    X(a) X(b) X(pending)
/* clang-format on */

enum zkl_word {
    ZKL_WORD_NONE, /* Lua's arrays begin at 1 */
#define X(word) ZKL_WORD_##word,
    ZKL_WORDS(X)
#undef X
    ZKL_WORD_STAT_METATABLE /* no word, but as often wanted */
};

static inline void zkl_push_word(lua_State *L, enum zkl_word word)
{
    (void)lua_rawgeti(L, ZKL_UPVALUE_WORDS, (int)word);
}

/* --- metrics ---------------------------------------------------------------- */

#define ZKL_SLOTS(X) \
    X(create) X(delete) X(set) X(get) X(exists) X(children) X(get_acl) X(set_acl) X(sync) \
    X(count) X(ephemerals) X(whoami) X(add_watch) X(add_auth) X(config) X(reconfig) X(multi) \
    X(multi_read)

enum zkl_slot {
#define X(name) ZKL_SLOT_##name,
    ZKL_SLOTS(X)
#undef X
    ZKL_SLOT_COUNT
};

enum { ZKL_LATENCY_BUCKETS = 32 };

/* One row per operation. Bucket 0 counts what took less than 1 us, bucket i what took
 * 2^(i-1) us or more and less than 2^i, the last one also all that took longer. */
struct zkl_metrics {
    struct {
        uint64_t count, errors, sum_us;
        uint64_t buckets[ZKL_LATENCY_BUCKETS];
    } slots[ZKL_SLOT_COUNT];
};

/* What a request carries to its reply: when it was submitted, and as what. */
uint64_t zkl_metrics_tag(enum zkl_slot slot, int64_t now_us);
/* Beside it, for a multi: who has asked wants to know what failed, and nothing else. */
#define ZKL_TAG_QUIET (UINT64_C(1) << 63)
/* For a read of children: the reply is a listing (see listing.c), not a table of names. */
#define ZKL_TAG_LISTING (UINT64_C(1) << 62)
void zkl_metrics_record(struct zkl_metrics *metrics, uint64_t tag, bool failed, int64_t now_us);
/* Pushes a table of the slots that were used. */
void zkl_metrics_push(lua_State *L, const struct zkl_metrics *metrics);

/* --- clients ---------------------------------------------------------------- */

/* Counts what a client holds. Tests make the limit-th allocation and all after it fail. */
struct zkl_meter {
    size_t bytes;
    uint64_t allocations;
    uint64_t allocation_limit; /* 0: none */
};
struct zkl_allocator zkl_meter_allocator(struct zkl_meter *meter);

/* Requests for many nodes, whose replies go into one table: see rows.c. */
struct zkl_rows {
    int32_t first_xid, count; /* of the requests, which are numbered one after the other */
    int32_t left;             /* without a reply; 0: not in use */
    int32_t per_node;
    int reference; /* of the table, in the registry */
};
enum { ZKL_ROWS_MAX = 64, ZKL_ROWS_RUN_MAX = 1000 };

/* The userdata. */
struct zkl_binding {
    struct zkl_client *core; /* NULL once collected */
    struct zkl_system *system;
    struct zkl_keepalive *keepalive; /* NULL: no thread */
    atomic_llong *shared_lease;      /* see zkl_shared_lease */
    struct zkl_list bonds;           /* of child processes to its lease: see guard.c */
    struct zkl_meter meter;
    unsigned forks;     /* of this process when the client was made */
    bool busy;          /* inside event or output: see check_driver in client.c */
    bool inexact;       /* a number met that this Lua cannot hold: see zkl_push_event */
    bool rejects_writes;
    size_t request_size_max;
    uint8_t *scratch;   /* multi is encoded here, reused */
    size_t scratch_size;
    struct zkl_rows rows[ZKL_ROWS_MAX];
    size_t rows_used;
    int delivered; /* replies, by the current call of deliver */
    struct zkl_metrics metrics;
};

/* `self` of a method: raises unless it is a client, alive and of this process. */
struct zkl_binding *zkl_check_client(lua_State *L);

int zkl_new_client(lua_State *L);
extern const luaL_Reg zkl_client_methods[];
extern const luaL_Reg zkl_request_methods[];
/* Event, deliver and output, whose bodies run protected: body = third upvalue. */
int zkl_method_event(lua_State *L);
int zkl_body_event(lua_State *L);
int zkl_method_deliver(lua_State *L);
int zkl_body_deliver(lua_State *L);
int zkl_method_output(lua_State *L);
int zkl_body_output(lua_State *L);
int zkl_method_gc(lua_State *L);

/* binding.c */
int zkl_push_submitted(lua_State *L, struct zkl_binding *binding, int status, int32_t xid);
/* Makes room for `size` bytes in the scratch, whose contents stay. */
bool zkl_reserve_scratch(struct zkl_binding *binding, size_t size);

/* keepalive_methods.c. The first two are for a binding that has a thread: see keepalive.h. */
void zkl_check_in(struct zkl_binding *binding);
void zkl_end_keepalive(struct zkl_binding *binding);
void zkl_read_info(struct zkl_binding *binding, struct zkl_client_info *info); /* with its lease */
/* The end of the work lease as a keepalive thread has renewed it, or 0, in memory that a process
 * forked from now on shares. NULL: out of memory. */
atomic_llong *zkl_shared_lease(struct zkl_binding *binding);
void zkl_free_shared_lease(struct zkl_binding *binding);
extern const luaL_Reg zkl_keepalive_methods[];

extern const luaL_Reg zkl_lease_methods[]; /* lease.c */

/* rows.c. The rows that a reply belongs to, NULL for others; the reply as part of them, which gives the
 * event's values when it was the last, and else none; and the end of a client that still has some. */
int zkl_method_nodes(lua_State *L);
struct zkl_rows *zkl_rows_of(struct zkl_binding *binding, const struct zkl_event *event);

/* --- servers ---------------------------------------------------------------- */

int zkl_new_server(lua_State *L);
int zkl_new_member(lua_State *L);
extern const luaL_Reg zkl_server_methods[];
extern const luaL_Reg zkl_log_methods[];
extern const luaL_Reg zkl_member_methods[];
/* Output, as that of clients; both have the same body. */
int zkl_method_server_output(lua_State *L);
int zkl_method_member_output(lua_State *L);
int zkl_body_bytes(lua_State *L);
int zkl_server_gc(lua_State *L);
/* The core of one that was made with `past` and is still empty, for who restores into it, on any
 * thread: meanwhile nobody else can use it. NULL: it is none. Given back, it serves; one that is not
 * is good for nothing but to be collected, when nobody restores any more. */
struct zkl_server *zkl_server_lend(lua_State *L, int index);
void zkl_server_return(lua_State *L, int index);

/* --- arguments -------------------------------------------------------------- */

/* A value on the stack and how to name it in a complaint. */
struct zkl_arg {
    int index;
    const char *name;
    int argument;  /* it is this argument, or a part of it */
    int operation; /* > 0: of which operation in the list it is a field */
};
#define ZKL_ARG(index, name) ((struct zkl_arg){ (index), (name), (index), 0 })

_Noreturn void zkl_arg_refuse(lua_State *L, struct zkl_arg arg, const char *complaint);
struct zkl_slice zkl_arg_string(lua_State *L, struct zkl_arg arg);
/* nil is null. */
struct zkl_slice zkl_arg_bytes(lua_State *L, struct zkl_arg arg);
/* A whole number in min..max; nil is `fallback`, and refused where that is not in range. */
int64_t zkl_arg_integer(lua_State *L, struct zkl_arg arg, int64_t min, int64_t max,
                        int64_t fallback);
/* Seconds; nil and infinity are ZKL_NEVER. Rounded up to the millisecond. */
int64_t zkl_arg_time_ms(lua_State *L, struct zkl_arg arg);
/* What core.acl made; nil is world:anyone with all permissions. */
struct zkl_vector zkl_arg_acl(lua_State *L, struct zkl_arg arg);
/* A text of the table at 1, which stays alive with it; NULL: none. Raises for anything else. */
const char *zkl_text_field(lua_State *L, const char *name);
/* Fills `hex` digits' worth of bytes; false: not that many hexadecimal digits. */
bool zkl_parse_password(struct zkl_slice hex, uint8_t password[ZKL_PASSWORD_SIZE]);
/* The list at `arg` as slices in a userdata, which is pushed; they borrow from the list. */
const struct zkl_slice *zkl_arg_endpoints(lua_State *L, struct zkl_arg arg, size_t *count);
/* core.acl: see lua/library/core.lua. */
int zkl_encode_acl(lua_State *L);

/* --- values ----------------------------------------------------------------- */

/* One event on its way to Lua. */
struct zkl_conversion {
    lua_State *L;
    struct zkl_binding *binding;
    bool inexact; /* a number was left out because this Lua would have rounded it */
};
/* Pushes the values of core.lua's event(); gives their count. */
int zkl_push_event(struct zkl_conversion *c, const struct zkl_event *event);
int zkl_push_rows(struct zkl_conversion *c, struct zkl_rows *rows, const struct zkl_event *event);
void zkl_drop_rows(lua_State *L, struct zkl_binding *binding);
void zkl_push_code(lua_State *L, int32_t code);
void zkl_push_int64(struct zkl_conversion *c, int64_t value);
void zkl_push_slice(lua_State *L, struct zkl_slice slice);
void zkl_push_hex(lua_State *L, int64_t value);
void zkl_push_state(lua_State *L, enum zkl_state state);
void zkl_push_hex_bytes(lua_State *L, const uint8_t *bytes, size_t size);
/* Fields of the table at the top. */
void zkl_set_number(lua_State *L, const char *key, double value);
void zkl_set_count(lua_State *L, const char *key, uint64_t value);

/* --- the system ---------------------------------------------------------------- */

/* Of the module table that the running function stands in. */
struct zkl_system *zkl_system_of(lua_State *L);

/* --- other functions of the module ------------------------------------------- */

/* tls.c: core.tls, and the classes of what it gives */
int zkl_tls_context(lua_State *L);
void zkl_register_tls(lua_State *L);
/* Takes the context out of the object at the absolute `index`, which is useless afterwards. */
struct zkl_tls_context *zkl_tls_take_context(lua_State *L, int index);
/* A class of objects that nobody but the collector frees. `gc` may be NULL. */
void zkl_new_class(lua_State *L, const char *name, lua_CFunction gc, const luaL_Reg *methods);

/* sasl.c: core.sasl and core.is_private, and the class of what the first gives */
int zkl_sasl_exchange(lua_State *L);
int zkl_is_private(lua_State *L);
void zkl_register_sasl(lua_State *L);
/* The options in the table at 1, whose strings stay alive with it. */
struct zkl_sasl_options zkl_sasl_fields(lua_State *L);
/* zkl_sasl_new, with what a JAAS file says unless `file` is NULL. For any thread. */
struct zkl_sasl *zkl_sasl_open(const char *file, const char *section,
                               struct zkl_sasl_options *options, char *message);

/* input_file.c: core.read_input */
int zkl_read_input(lua_State *L);

/* output_file.c: core.output_file, and the class of what it returns */
int zkl_output_file(lua_State *L);
void zkl_register_output_file(lua_State *L);

/* private_file.c: core.private_file, and the class of what it returns */
int zkl_private_file(lua_State *L);
void zkl_register_private_file(lua_State *L);

/* listing.c: the names of children as one object, and its class */
void zkl_push_listing(lua_State *L, struct zkl_vector names);
void zkl_register_listing(lua_State *L, const luaL_Reg *scans); /* more methods */
/* listing_bounds.c */
int zkl_method_bounds(lua_State *L);
/* listing_items.c */
int zkl_method_item_stems(lua_State *L);
int zkl_method_first_items(lua_State *L);

/* quote.c: core.quote */
int zkl_quote(lua_State *L);

/* base64.c: core.encode_base64, core.decode_base64 */
int zkl_encode_base64(lua_State *L);
int zkl_decode_base64(lua_State *L);

/* config.c: core.saved_text, core.invisible, core.parse_properties, core.redact, core.path_spelling,
 * core.split_member_line */
int zkl_saved_text(lua_State *L);
int zkl_invisible(lua_State *L);
int zkl_parse_properties(lua_State *L);
int zkl_redact(lua_State *L);
int zkl_path_spelling(lua_State *L);
int zkl_split_member_line(lua_State *L);

/* membership.c: core.parse_groups, core.majority, core.is_quorum, core.predict_reconfig */
int zkl_parse_groups(lua_State *L);
int zkl_majority(lua_State *L);
int zkl_is_quorum(lua_State *L);
int zkl_predict_reconfig(lua_State *L);

/* broken_pipe.c: core.survive_broken_pipes */
int zkl_survive_broken_pipes(lua_State *L);
/* guard.c: core.spawn */
void zkl_register_guard(lua_State *L);
int zkl_spawn_guarded(lua_State *L);
/* Call before the session is closed, which ends its lease at once. Blocks for up to a second. */
void zkl_kill_bound_children(struct zkl_binding *binding);

/* fork.c: core.isolate_socket, core.isolate_loop */
int zkl_isolate_socket(lua_State *L);
bool zkl_isolate_descriptor(int fd); /* for any thread; false: see errno */
int zkl_isolate_loop(lua_State *L);
/* lookup.c: core.lookup */
int zkl_lookup(lua_State *L);
/* ctrl_c.c: core.catch_ctrl_c, core.ctrl_c_came, core.leave_ctrl_c */
int zkl_catch_ctrl_c(lua_State *L);
int zkl_ctrl_c_came(lua_State *L);
int zkl_leave_ctrl_c(lua_State *L);
/* show.c: core.terminal_size, core.gunzip */
int zkl_terminal_size(lua_State *L);
int zkl_gunzip(lua_State *L);

#endif
