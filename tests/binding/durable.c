/* A member of an ensemble with its server and its disk, as the driver puts them together, but alone:
 * nobody answers it, and a spec tells it what to ask of the disk in place of a leader. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "uv/disk/durable.h"

#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "binding/disk.h"
#include "binding/objects.h"
#include "binding/records.h"
#include "binding/server_testing.h"
#include "ensemble/state/state.h"
#include "server/state.h"
#include "uv/common/log.h"
#include "uv/disk/health.h"
#include "uv/status/turn_times.h"

#define METATABLE "zklua.testing.durable"
#define LIMIT_MS 30000 /* of a wait for the driver */

struct durable_object {
    struct zkl_testing_allocator allocator;
    uv_loop_t loop;
    struct zkl_server *server; /* NULL: closed */
    struct zkl_store *store;
    struct zkl_member *member;
    struct zkl_durable *durable;
    struct zkl_disk *disk;   /* NULL: real files */
    int64_t manual_ms;       /* the time, with a simulated disk */
    atomic_int list_copies;
    atomic_size_t block_max; /* of the store's allocations */
    int rebuilds;            /* jobs that gave the server to the logger */
    int overlaps;            /* of these, with a background job beside them */
    bool failed;
};

/* The last line of the driver's, which all others write to standard error. */
static char told[ZKL_LOG_LINE_MAX];

void zkl_log(enum zkl_log_level level, const char *format, ...)
{
    va_list arguments;
    (void)level;
    va_start(arguments, format);
    vsnprintf(told, sizeof told, format, arguments);
    va_end(arguments);
}

void zkl_log_report(enum zkl_log_level level, const char *what, const char *text)
{
    zkl_log(level, "%s%s", what, text);
}

/* For the store, which several threads use at once. */
static void *allocate(void *context, void *block, size_t old_size, size_t new_size)
{
    const struct durable_object *object = context;
    (void)old_size;
    if (new_size > object->block_max) return NULL;
    if (new_size > 0) return realloc(block, new_size);
    free(block);
    return NULL;
}

static int64_t real_ms(void)
{
    return (int64_t)(uv_hrtime() / 1000000);
}

static struct zkl_clock now(const struct durable_object *object)
{
    int64_t now_ms = object->disk != NULL ? object->manual_ms : real_ms();
    return (struct zkl_clock) { now_ms, 1700000000000 };
}

static void test_random(void *context, uint8_t *bytes, size_t size)
{
    (void)context;
    memset(bytes, 7, size);
}

/* Without an answer from the other voter it looks for a leader for ever. */
static struct zkl_member *new_member(struct durable_object *object, struct zkl_held held)
{
    const struct zkl_member_address members[] = {
        { .id = 1, .host = zkl_text("127.0.0.1"), .quorum_port = 1, .election_port = 2 },
        { .id = 2, .host = zkl_text("127.0.0.1"), .quorum_port = 3, .election_port = 4 },
    };
    const struct zkl_member_options options = {
        .allocator = zkl_testing_hook(&object->allocator),
        .id = 1,
        .members = members,
        .member_count = 2,
    };
    return zkl_member_new(&options, object->server, held, now(object));
}

static void on_busy(void *user)
{
    ((struct durable_object *)user)->rebuilds++;
}

static void copy_lists(void *user, struct zkl_slice active, struct zkl_slice proposed)
{
    (void)active, (void)proposed;
    ((struct durable_object *)user)->list_copies++;
}

static void start(lua_State *L, struct durable_object *object)
{
    const struct zkl_server_options server = {
        .allocator = zkl_testing_hook(&object->allocator),
        .crypto = { zkl_testing_sha1, test_random, NULL },
        .history_max = 1 << 20,
    };
    struct zkl_store_options store = {
        .allocator = { allocate, object },
        .files = object->disk != NULL ? zkl_disk_files(object->disk) : &zkl_posix_files,
        .data_directory = luaL_checkstring(L, 1),
        .preallocate_bytes = 65536,
        .snapshot_count = 200,
        .snapshots_kept = 3,
        .autocreate = true,
        .seed = 1,
    };
    struct zkl_store_report report;
    struct zkl_durable_options options = {
        .on_busy = on_busy,
        .user = object,
        .list_copier = { copy_lists, object },
        .purge_interval_ms = lua_tointeger(L, 2),
    };
    object->server = options.server = zkl_server_new(&server);
    object->store = options.store = zkl_store_open(&store, object->server, &report);
    if (object->store == NULL || zkl_store_held(object->store, &options.held, &report) != 0) {
        luaL_error(L, "%s", report.text);
    }
    object->member = options.member = new_member(object, options.held);
    zkl_durable_new(&object->loop, &options, &object->durable);
}

/* open(directory, purge_interval_ms, disk). A simulated disk is not thread-safe, so with one the
 * clock moves only by advance(), and the spec decides which jobs are due together. */
static int durable_open(lua_State *L)
{
    lua_settop(L, 3);
    struct durable_object *object = lua_newuserdata(L, sizeof *object);
    memset(object, 0, sizeof *object);
    zkl_testing_push_object(L, METATABLE);
    uv_loop_init(&object->loop);
    object->block_max = SIZE_MAX;
    object->disk = zkl_testing_to_disk(L, 3);
    object->manual_ms = 1000000;
    told[0] = '\0';
    start(L, object);
    return 1;
}

static struct durable_object *to_object(lua_State *L)
{
    struct durable_object *object = luaL_checkudata(L, 1, METATABLE);
    luaL_argcheck(L, object->server != NULL, 1, "it was closed");
    return object;
}

/* learn(payload): a leader's transaction; 0 or a status */
static int durable_learn(lua_State *L)
{
    struct zkl_slice payload;
    bool skipped;
    payload.base = (const uint8_t *)luaL_checklstring(L, 2, &payload.size);
    lua_pushnumber(L, zkl_server_learn(to_object(L)->server, payload, &skipped));
    return 1;
}

/* commit(zxid): all up to it happens, as far as it is durable */
static int durable_commit(lua_State *L)
{
    zkl_member_commit(to_object(L)->member, (int64_t)luaL_checknumber(L, 2));
    return 0;
}

/* ask(kind, zxid, accepted, current) */
static int durable_ask(lua_State *L)
{
    static const char *const kinds[] = { "none",  "append", "epochs", "truncate",
                                         "renew", "reload", NULL };
    enum zkl_job_kind kind = (enum zkl_job_kind)luaL_checkoption(L, 2, NULL, kinds);
    const struct zkl_held held = {
        .zxid = (int64_t)luaL_optnumber(L, 3, 0),
        .accepted_epoch = (int64_t)luaL_optnumber(L, 4, 0),
        .current_epoch = (int64_t)luaL_optnumber(L, 5, 0),
    };
    zkl_member_ask(to_object(L)->member, kind, held);
    return 0;
}

/* set_identity(value): the member has a new proposed identity to save */
static int durable_set_identity(lua_State *L)
{
    struct zkl_member *member = to_object(L)->member;
    member->identity.now.value = (uint64_t)luaL_checkinteger(L, 2);
    member->identity.now.state = ZKL_IDENTITY_PROPOSED;
    member->identity.changed = true;
    return 0;
}

/* change_lists(): the member has to save its member lists */
static int durable_change_lists(lua_State *L)
{
    to_object(L)->member->lists.changed = true;
    return 0;
}

/* note_digest(zxid, differs): the result of comparing a leader's digest with the tree's */
static int durable_note_digest(lua_State *L)
{
    zkl_mismatches_note(to_object(L)->server, zkl_testing_to_i64(L, 2), lua_toboolean(L, 3));
    return 0;
}

/* advance(ms) */
static int durable_advance(lua_State *L)
{
    to_object(L)->manual_ms += luaL_checkinteger(L, 2);
    return 0;
}

/* serve(epoch): as a follower, whoever leads; serve(): no more */
static int durable_serve(lua_State *L)
{
    struct durable_object *object = to_object(L);
    int64_t epoch = (int64_t)luaL_optnumber(L, 2, 0);
    if (epoch == 0)
        zkl_server_retire(object->server, now(object));
    else
        zkl_server_serve(object->server, ZKL_FOLLOWER, epoch, now(object));
    return 0;
}

/* Whether the disk has more to do for the member. */
static bool works(const struct durable_object *object)
{
    const struct zkl_member *member = object->member;
    if (object->failed) return false;
    return member->working != ZKL_JOB_NONE || member->job.kind != ZKL_JOB_NONE ||
           member->held.zxid < zkl_server_last_zxid(object->server);
}

static void turn(struct durable_object *object)
{
    struct zkl_clock clock = now(object);
    struct zkl_disk_health health;
    int rebuilds = object->rebuilds;
    object->failed = !zkl_durable_settle(object->durable, clock) ||
                     !zkl_durable_pump(object->durable, clock);
    zkl_durable_health(object->durable, clock.now_ms + 1, &health);
    if (object->rebuilds > rebuilds && health.background_pending_ms > 0) object->overlaps++;
}

/* turn(): one turn of the loop, without waiting. Returns false if the driver reports a failure. */
static int durable_turn(lua_State *L)
{
    struct durable_object *object = to_object(L);
    turn(object);
    uv_run(&object->loop, UV_RUN_NOWAIT);
    lua_pushboolean(L, !object->failed);
    return 1;
}

/* Waits until a thread has finished a job, or for a millisecond. */
static void await_threads(lua_State *L, struct durable_object *object, int64_t since_ms)
{
    if (real_ms() > since_ms + LIMIT_MS) luaL_error(L, "the disk does not finish");
    poll(&(struct pollfd) { .fd = uv_backend_fd(&object->loop), .events = POLLIN }, 1, 1);
    uv_run(&object->loop, UV_RUN_NOWAIT);
}

/* pump(): the second half of a turn. The driver takes no result, as if its threads were slow. */
static int durable_pump(lua_State *L)
{
    struct durable_object *object = to_object(L);
    lua_pushboolean(L, zkl_durable_pump(object->durable, now(object)));
    return 1;
}

/* settle(): the first half of a turn, until the logger's result is taken. false: a failure. */
static int durable_settle(lua_State *L)
{
    struct durable_object *object = to_object(L);
    struct zkl_disk_health health;
    for (int64_t since_ms = real_ms();; await_threads(L, object, since_ms)) {
        object->failed = !zkl_durable_settle(object->durable, now(object));
        zkl_durable_health(object->durable, now(object).now_ms + 1, &health);
        if (object->failed || health.log_pending_ms == 0) break;
    }
    lua_pushboolean(L, !object->failed);
    return 1;
}

/* drain(): turns the loop until all threads are idle. false: the driver reports a failure. */
static int durable_drain(lua_State *L)
{
    struct durable_object *object = to_object(L);
    int64_t since_ms = real_ms();
    for (turn(object); works(object) || !zkl_durable_idle(object->durable); turn(object)) {
        await_threads(L, object, since_ms);
    }
    lua_pushboolean(L, !object->failed);
    return 1;
}

static void set_flag(lua_State *L, const char *name, bool value)
{
    lua_pushboolean(L, value);
    lua_setfield(L, -2, name);
}

/* state(): what the driver has reported to the member and the server */
static int durable_state(lua_State *L)
{
    const struct durable_object *object = to_object(L);
    const struct zkl_member *member = object->member;
    lua_newtable(L);
    zkl_testing_set_i64(L, "accepted", member->held.accepted_epoch);
    zkl_testing_set_i64(L, "current", member->held.current_epoch);
    zkl_testing_set_i64(L, "zxid", member->held.zxid);
    zkl_testing_set_i64(L, "list_copies", object->list_copies);
    set_flag(L, "awaits_job",
             member->working != ZKL_JOB_NONE || member->identity.saving || member->lists.saving);
    set_flag(L, "saves_mismatches", zkl_durable_saves_mismatches(object->durable));
    set_flag(L, "server_failed", object->server->failed);
    return 1;
}

/* run(): turns the loop until the disk has done everything. What it holds, and the tree's zxid and
 * digest; or nil, it has failed. */
static int durable_run(lua_State *L)
{
    struct durable_object *object = to_object(L);
    int64_t since_ms = real_ms();
    while (works(object)) {
        turn(object);
        if (works(object)) await_threads(L, object, since_ms);
    }
    if (object->failed) return 0;
    const struct zkl_held *held = &object->member->held;
    lua_newtable(L);
    zkl_testing_set_i64(L, "accepted", held->accepted_epoch);
    zkl_testing_set_i64(L, "current", held->current_epoch);
    zkl_testing_set_i64(L, "zxid", held->zxid);
    zkl_testing_set_i64(L, "tree", zkl_server_zxid(object->server));
    zkl_testing_set_i64(L, "digest", (int64_t)zkl_server_digest(object->server));
    return 1;
}

/* limit(bytes): the store gets no larger block of memory from now on */
static int durable_limit(lua_State *L)
{
    to_object(L)->block_max = (size_t)luaL_checkinteger(L, 2);
    return 0;
}

/* stop(): as at a shutdown. Turns the loop until the driver is idle, and returns the zxid that the
 * member then holds. */
static int durable_stop(lua_State *L)
{
    struct durable_object *object = to_object(L);
    zkl_durable_stop(object->durable);
    int64_t since_ms = real_ms();
    for (turn(object); !zkl_durable_idle(object->durable); turn(object)) {
        await_threads(L, object, since_ms);
    }
    lua_pushinteger(L, (lua_Integer)object->member->held.zxid);
    return 1;
}

/* rebuilds(): how many jobs have rebuilt the tree on the logger's thread, and how many of them
 * started while a background job was running */
static int durable_rebuilds(lua_State *L)
{
    const struct durable_object *object = to_object(L);
    lua_pushinteger(L, object->rebuilds);
    lua_pushinteger(L, object->overlaps);
    return 2;
}

/* told(): the last line of the log */
static int durable_told(lua_State *L)
{
    lua_pushstring(L, told);
    return 1;
}

/* close(): with what is under way */
static int durable_close(lua_State *L)
{
    struct durable_object *object = luaL_checkudata(L, 1, METATABLE);
    if (object->server == NULL) return 0;
    if (object->durable != NULL) {
        zkl_durable_stop(object->durable);
        zkl_durable_free(object->durable);
    }
    uv_run(&object->loop, UV_RUN_DEFAULT);
    uv_loop_close(&object->loop);
    zkl_member_free(object->member);
    if (object->store != NULL) zkl_store_close(object->store);
    zkl_testing_let_go_of_disk(object->disk);
    zkl_server_free(object->server);
    object->server = NULL;
    lua_pushnumber(L, (lua_Number)object->allocator.block_count);
    return 1;
}

/* starts_standby(libuv_version): whether a loop gets a standby thread with that version */
static int durable_starts_standby(lua_State *L)
{
    unsigned libuv_version = (unsigned)luaL_checkinteger(L, 1);
    uv_loop_t loop;
    if (uv_loop_init(&loop) != 0) return luaL_error(L, "cannot create a loop");
    struct zkl_standby *standby = zkl_standby_new(&loop, libuv_version);
    lua_pushboolean(L, standby != NULL);
    if (standby != NULL) zkl_standby_run(standby); /* the loop is empty, so this only frees it */
    uv_loop_close(&loop);
    return 1;
}

/* recent(now_ms, took_ms, at_ms, ...): takes each pair for an fsync and for a turn of the loop.
 * Returns whether the disk is slow, and the longest turn. */
static int durable_recent(lua_State *L)
{
    struct zkl_recent_fsyncs fsyncs = { 0 };
    struct zkl_turn_times turns = { 0 };
    const struct zkl_job_timer idle = { 0 };
    struct zkl_disk_health health;
    int64_t now_ms = zkl_testing_to_i64(L, 1);
    for (int i = 2; i < lua_gettop(L); i += 2) {
        zkl_recent_fsyncs_add(&fsyncs, zkl_testing_to_i64(L, i), zkl_testing_to_i64(L, i + 1));
        zkl_turn_times_add(&turns, zkl_testing_to_i64(L, i), zkl_testing_to_i64(L, i + 1));
    }
    zkl_disk_judge(&fsyncs, &idle, &idle, now_ms, &health);
    lua_pushboolean(L, health.state == ZKL_DISK_SLOW);
    lua_pushinteger(L, (lua_Integer)zkl_turn_times_longest(&turns, now_ms));
    return 2;
}

int zkl_testing_open_durable(lua_State *L)
{
    static const luaL_Reg methods[] = {
        { "learn", durable_learn }, { "commit", durable_commit },     { "ask", durable_ask },
        { "serve", durable_serve }, { "turn", durable_turn },         { "run", durable_run },
        { "told", durable_told },   { "close", durable_close },       { "limit", durable_limit },
        { "stop", durable_stop },   { "rebuilds", durable_rebuilds }, { "pump", durable_pump },
        { "drain", durable_drain }, { "settle", durable_settle },     { "state", durable_state },
        { "set_identity", durable_set_identity }, { "change_lists", durable_change_lists },
        { "note_digest", durable_note_digest },   { "advance", durable_advance },
        { NULL, NULL },
    };
    zkl_testing_define(L, METATABLE, methods, durable_close);
    lua_newtable(L);
    lua_pushcfunction(L, durable_open);
    lua_setfield(L, -2, "open");
    lua_pushcfunction(L, durable_starts_standby);
    lua_setfield(L, -2, "starts_standby");
    lua_pushcfunction(L, durable_recent);
    lua_setfield(L, -2, "recent");
    return 1;
}
