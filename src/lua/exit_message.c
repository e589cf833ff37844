/* core.exit_message: a text that exit() writes to standard error unless it has been withdrawn.
 * os.exit runs no finalizer, and a program may have copied that function before zklua was loaded. */
#include "lua/binding.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "host/stderr_queue.h"

/* Not a userdata: Lua frees one that is made while its state closes without calling __gc. */
struct exit_message {
    struct exit_message *next, *previous;
    lua_State *handler; /* the coroutine that has received the text, or NULL */
    const char *text;
    size_t size;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the ring */
static struct exit_message ring = { .next = &ring, .previous = &ring };

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

/* Call with the mutex. A message that is not in the ring stays as it is. */
static void unlink_message(struct exit_message *message)
{
    message->previous->next = message->next;
    message->next->previous = message->previous;
    message->next = message->previous = message;
}

static void write_at_exit(void)
{
    lock();
    for (const struct exit_message *at = ring.next; at != &ring; at = at->next) {
        bool has_called_exit = at->handler != NULL && lua_status(at->handler) != LUA_YIELD;
        if (!has_called_exit) zkl_stderr_write(at->text, at->size);
    }
    unlock();
    zkl_stderr_flush();
}

static void forget_in_child(void)
{
    while (ring.next != &ring) unlink_message(ring.next);
    unlock();
}

static void add_handlers(void)
{
    pthread_atfork(lock, unlock, forget_in_child);
    atexit(write_at_exit);
}

static int collect(lua_State *L)
{
    struct exit_message **holder = lua_touserdata(L, 1);
    lock();
    if (*holder != NULL) unlink_message(*holder);
    unlock();
    free(*holder);
    *holder = NULL;
    return 0;
}

/* The upvalue of `withdraw` and `begin` is the holder. */
static int withdraw(lua_State *L)
{
    lua_settop(L, 0);
    lua_pushvalue(L, lua_upvalueindex(1));
    return collect(L);
}

static int begin(lua_State *L)
{
    struct exit_message **holder = lua_touserdata(L, lua_upvalueindex(1));
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_pushthread(L);
    zkl_hold(L);
    lock();
    if (*holder != NULL) (*holder)->handler = L;
    unlock();
    return 0;
}

int zkl_exit_message(lua_State *L)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    size_t size;
    const char *text = luaL_checklstring(L, 1, &size);
    struct exit_message **holder = zkl_new_holder(L, sizeof(struct exit_message *));
    *holder = NULL;
    if (luaL_newmetatable(L, "zklua.exit_message")) {
        lua_pushcfunction(L, collect);
        lua_setfield(L, -2, "__gc");
    }
    lua_setmetatable(L, -2);
    lua_pushvalue(L, -1);
    lua_pushcclosure(L, withdraw, 1);
    lua_insert(L, -2);
    lua_pushcclosure(L, begin, 1);

    struct exit_message *message = malloc(sizeof *message + size);
    if (message == NULL) return luaL_error(L, "not enough memory");
    *message = (struct exit_message) { .text = memcpy(message + 1, text, size), .size = size };
    *holder = message;
    pthread_once(&once, add_handlers);
    lock();
    message->next = &ring;
    message->previous = ring.previous;
    ring.previous->next = message;
    ring.previous = message;
    unlock();
    return 2;
}
