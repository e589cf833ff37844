#define _POSIX_C_SOURCE 200809L /* sigaction, clock_gettime, poll */

#include "main/interrupt.h"

#include <errno.h>
#include <fcntl.h>
#include <lauxlib.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    /* How long the loop may take to turn before a coroutine counts as computing. */
    GRACE_MS = 200,
    /* timeout(1) signals its child twice, once by number and once with the whole group: a signal
     * that follows the first within this time is the same one. */
    SAME_SIGNAL_MS = 100,
    /* A prime: a loop whose length divides the interval would always be seen at the same place,
     * which may be one that is spared. */
    HOOK_INSTRUCTIONS = 997,
};

static const int caught[] = { SIGINT, SIGTERM, SIGHUP };

/* Written by the handler or read by it, hence lock-free atomics. */
static atomic_int first_signal;
static atomic_llong first_signal_ms;
static atomic_bool armed; /* from the first signal on */
static atomic_bool at_console; /* where SIGINT ends a line and not the program */
static atomic_llong raise_at_ms;
static _Atomic(lua_State *) running; /* NULL while the main thread runs: it is never interrupted */
static int wake_pipe[2] = { -1, -1 };
static atomic_llong deferred_ms; /* when a deferred SIGTERM arrived, or 0 */
static atomic_llong defer_limit_ms;
static int defer_pipe[2] = { -1, -1 };
static const char *spared_chunks = "";
static size_t spared_size;
static long long block_limit_ms = GRACE_MS;
static atomic_int hook_mask = LUA_MASKCOUNT;
/* Since the main thread last resumed a coroutine: how often that was found to block the loop, and
 * how many of its next instructions raise. Each such error leaves one more pcall. */
static int strikes, errors_due;
/* The calls that have begun since the last such error, and have not returned. They are handlers of
 * that error, such as __close, so the further errors wait for them. */
static int handler_calls;
static unsigned resumes; /* by the main thread */

static long long now_ms(void)
{
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (long long)time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

/* Asks the function of zkl_interrupt_spare, which the registry has at the address of this key. */
static const char spare_key;
static bool is_spared(lua_State *L)
{
    bool has_answered = lua_rawgetp(L, LUA_REGISTRYINDEX, &spare_key) == LUA_TFUNCTION &&
                        lua_pcall(L, 0, 1, 0) == LUA_OK;
    bool answer = has_answered && lua_toboolean(L, -1);
    lua_pop(L, 1);
    return answer;
}

static void hook(lua_State *L, lua_Debug *where)
{
    if (!atomic_load(&armed)) { /* the signal was dealt with */
        lua_sethook(L, NULL, 0, 0);
        return;
    }
    long long now = now_ms();
    if (errors_due == 0 && now < atomic_load(&raise_at_ms)) {
        if (lua_gethookcount(L) == 1) lua_sethook(L, hook, hook_mask, HOOK_INSTRUCTIONS);
        return;
    }
    if (errors_due > 0) {
        if (where->event == LUA_HOOKCALL) handler_calls++;
        if (where->event == LUA_HOOKRET && handler_calls > 0) handler_calls--;
        if (where->event != LUA_HOOKCOUNT) return;
        if (handler_calls > 0 && now < atomic_load(&raise_at_ms)) return;
    }
    if (where->event != LUA_HOOKCOUNT) { /* raise at the next instruction, which has a line */
        lua_sethook(L, hook, hook_mask, 1);
        return;
    }
    lua_getinfo(L, "Sl", where);
    /* The library's own work has to be whole; who called it will be caught soon enough. */
    if (spared_size > 0 && strncmp(where->source, spared_chunks, spared_size) == 0) return;
    /* Not earlier: its instructions count towards HOOK_INSTRUCTIONS, whose rest is no prime. */
    if (errors_due == 0 && is_spared(L)) {
        zkl_interrupt_turned();
        return;
    }
    if (errors_due == 0) errors_due = ++strikes > 2 ? strikes - 1 : 1;
    if (--errors_due > 0) lua_sethook(L, hook, LUA_MASKCOUNT | LUA_MASKCALL | LUA_MASKRET, 1);
    handler_calls = 0;
    /* Whoever catches this gets a moment to clean up before it is raised again. */
    atomic_store(&raise_at_ms, now + GRACE_MS);
    lua_pushfstring(L, "%s:%d: interrupted", where->short_src, where->currentline);
    lua_error(L);
}

static void watch(lua_State *L)
{
    /* Setting it anew would start its count anew: coroutines that take turns would escape. */
    if (lua_gethook(L) == hook && (lua_gethookmask(L) & hook_mask) == hook_mask) return;
    lua_sethook(L, hook, hook_mask, HOOK_INSTRUCTIONS);
}

/* ---- In signal handlers: nothing but async-signal-safe calls, and lua_sethook, which Lua
 * ---- allows there. */

static void die_of(int signal)
{
    struct sigaction action = { .sa_handler = SIG_DFL };
    sigemptyset(&action.sa_mask);
    sigaction(signal, &action, NULL);
    raise(signal);
}

static void arm_and_wake(long long interrupt_at_ms, int fd)
{
    atomic_store(&raise_at_ms, interrupt_at_ms);
    atomic_store(&armed, true);
    lua_State *L = atomic_load(&running);
    if (L != NULL) watch(L);
    ssize_t written = write(fd, "!", 1); /* one byte fits into an empty pipe */
    (void)written;
}

void zkl_interrupt_ask(int signal)
{
    int saved_errno = errno;
    int none = 0;
    if (atomic_compare_exchange_strong(&first_signal, &none, signal)) {
        long long now = now_ms();
        atomic_store(&first_signal_ms, now);
        arm_and_wake(now + GRACE_MS, wake_pipe[1]);
    } else if (signal == SIGINT && atomic_load(&at_console)) {
        /* It has not been dealt with yet, and will be. */
    } else if (now_ms() - atomic_load(&first_signal_ms) >= SAME_SIGNAL_MS) {
        die_of(signal); /* takes effect when this handler returns */
    }
    errno = saved_errno;
}

static void on_deferred(int signal)
{
    int saved_errno = errno;
    long long now = now_ms();
    long long before = 0;
    if (atomic_load(&first_signal) == 0 &&
        atomic_compare_exchange_strong(&deferred_ms, &before, now)) {
        arm_and_wake(now + atomic_load(&defer_limit_ms) + GRACE_MS, defer_pipe[1]);
    } else if (now - before >= SAME_SIGNAL_MS) {
        zkl_interrupt_ask(signal);
    }
    errno = saved_errno;
}

/* A broken connection is the driver's business and reported there. A reader of our output that
 * went away ends the program, as it ends any other, but tidily. */
static void on_broken_pipe(int signal)
{
    int saved_errno = errno;
    struct pollfd output = { .fd = STDOUT_FILENO };
    if (poll(&output, 1, 0) == 1 && (output.revents & POLLERR) != 0
        && atomic_load(&first_signal) == 0) {
        zkl_interrupt_ask(signal);
    }
    errno = saved_errno;
}

/* ---- The rest of the program. */

static int catch_signal(int signal, void (*handler)(int))
{
    struct sigaction action = { .sa_handler = handler };
    struct sigaction before;
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < sizeof(caught) / sizeof(caught[0]); i++) {
        sigaddset(&action.sa_mask, caught[i]);
    }
    if (sigaction(signal, NULL, &before) != 0) return -1;
    if (before.sa_handler == SIG_IGN && signal == SIGHUP) return 0; /* nohup means it */
    if (handler == on_deferred) action.sa_flags = SA_RESTART;
    /* Otherwise no SA_RESTART: a read from the terminal must end, too. */
    return sigaction(signal, &action, NULL);
}

static int open_pipe(int ends[2])
{
    if (pipe(ends) != 0) return -1;
    for (int i = 0; i < 2; i++) {
        if (fcntl(ends[i], F_SETFD, FD_CLOEXEC) != 0) return -1;
        if (fcntl(ends[i], F_SETFL, O_NONBLOCK) != 0) return -1;
    }
    return 0;
}

int zkl_interrupt_install(void)
{
    if (open_pipe(wake_pipe) != 0) return -1;
    for (size_t i = 0; i < sizeof(caught) / sizeof(caught[0]); i++) {
        if (catch_signal(caught[i], zkl_interrupt_ask) != 0) return -1;
    }
    return catch_signal(SIGPIPE, on_broken_pipe);
}

int zkl_interrupt_defer(long long limit_ms)
{
    struct sigaction present;
    if (sigaction(SIGTERM, NULL, &present) != 0) return -1;
    if (present.sa_handler != zkl_interrupt_ask && present.sa_handler != on_deferred &&
        present.sa_handler != SIG_DFL) {
        errno = EBUSY;
        return -1;
    }
    if (defer_pipe[0] < 0 && open_pipe(defer_pipe) != 0) return -1;
    if (limit_ms > atomic_load(&defer_limit_ms)) atomic_store(&defer_limit_ms, limit_ms);
    return catch_signal(SIGTERM, on_deferred) == 0 ? defer_pipe[0] : -1;
}

long long zkl_interrupt_deferred_for(void)
{
    return now_ms() - atomic_load(&deferred_ms);
}

void zkl_interrupt_resume(void)
{
    struct sigaction present;
    if (sigaction(SIGTERM, NULL, &present) == 0 && present.sa_handler == on_deferred) {
        catch_signal(SIGTERM, zkl_interrupt_ask);
    }
    atomic_store(&defer_limit_ms, 0);
    if (atomic_load(&deferred_ms) != 0 && atomic_load(&first_signal) == 0) {
        zkl_interrupt_ask(SIGTERM);
    }
}

int zkl_interrupt_wake_fd(void)
{
    return wake_pipe[0];
}

int zkl_interrupt_signal(void)
{
    return atomic_load(&first_signal);
}

bool zkl_interrupt_settle(void)
{
    atomic_store(&at_console, true);
    int first = atomic_load(&first_signal);
    if (first != SIGINT) return first == 0;
    atomic_store(&armed, false);
    char bytes[16];
    while (read(wake_pipe[0], bytes, sizeof(bytes)) > 0) continue;
    /* Last: until then no other signal writes into the pipe. */
    return atomic_compare_exchange_strong(&first_signal, &first, 0);
}

void zkl_interrupt_begin(long long limit_ms)
{
    /* Coroutines are watched when they are next resumed. */
    block_limit_ms = limit_ms > 0 ? limit_ms : GRACE_MS;
    if (limit_ms > 0) hook_mask = LUA_MASKCOUNT | LUA_MASKRET;
    zkl_interrupt_turned();
    atomic_store(&armed, true);
}

unsigned zkl_interrupt_resumes(void)
{
    return resumes;
}

void zkl_interrupt_spare(lua_State *L)
{
    lua_rawsetp(L, LUA_REGISTRYINDEX, &spare_key);
}

void zkl_interrupt_turned(void)
{
    atomic_store(&raise_at_ms, now_ms() + block_limit_ms);
}

void zkl_interrupt_die(int signal)
{
    die_of(signal);
    _exit(128 + signal); /* blocked, or ignored by whoever started us */
}

/* Moves `argument_count` values from `L` to `co` and runs it until it yields, returns or fails.
 * Returns how many values it left on `L`, or -1 and the error value there. */
static int resume(lua_State *L, lua_State *co, int argument_count)
{
    if (!lua_checkstack(co, argument_count)) {
        lua_pushliteral(L, "too many arguments to resume");
        return -1;
    }
    lua_xmove(L, co, argument_count);

    lua_State *before = atomic_load(&running);
    int result_count;
    /* First `running`, then `armed`: the handler sets them in the other order. */
    atomic_store(&running, co);
    if (atomic_load(&armed)) watch(co);
    int status = lua_resume(co, L, argument_count, &result_count);
    atomic_store(&running, before);
    if (before != NULL && atomic_load(&armed)) watch(before);
    if (before == NULL) {
        strikes = errors_due = 0;
        resumes++;
    }

    if (status != LUA_OK && status != LUA_YIELD) {
        lua_xmove(co, L, 1);
        return -1;
    }
    if (!lua_checkstack(L, result_count + 1)) {
        lua_pop(co, result_count);
        lua_pushliteral(L, "too many results to resume");
        return -1;
    }
    lua_xmove(co, L, result_count);
    return result_count;
}

static int tracked_resume(lua_State *L)
{
    lua_State *co = lua_tothread(L, 1);
    luaL_argexpected(L, co != NULL, 1, "coroutine");
    int count = resume(L, co, lua_gettop(L) - 1);
    lua_pushboolean(L, count >= 0);
    lua_insert(L, count >= 0 ? -(count + 1) : -2);
    return count >= 0 ? count + 1 : 2;
}

void zkl_interrupt_track(lua_State *L, const char *spared)
{
    spared_chunks = spared;
    spared_size = strlen(spared);
    lua_getglobal(L, "coroutine");
    lua_pushcfunction(L, tracked_resume);
    lua_setfield(L, -2, "resume");
    lua_pop(L, 1);
}
