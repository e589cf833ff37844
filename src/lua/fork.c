/* Separates a forked child from its parent's event loop and connections.
 *
 * A child inherits the parent's epoll instance and sockets. If it closed a socket through libuv, as
 * the end of its Lua state does, the socket would leave the shared epoll instance and the parent
 * would never hear from it again. If it ran the loop, it would read the parent's replies. So, before
 * fork returns in the child, each registered socket is replaced by one that never becomes readable,
 * and each registered loop gets its own kernel state from uv_loop_fork. */
#define _GNU_SOURCE /* dladdr, which musl, macOS and BSD have too */

#include "lua/binding.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/stderr_queue.h"

/* This module links neither luv nor libuv. These are NULL unless the executable has them. */
extern void *luv_loop(lua_State *L) __attribute__((weak));
extern int uv_loop_fork(void *loop) __attribute__((weak));

struct loop {
    struct loop *next;
    void *handle; /* a uv_loop_t */
    int (*fork)(void *handle);
    pthread_t thread; /* only this thread's loop is in a known state when it forks */
};

/* Identifies a file, because its descriptor may have been closed and reused since. */
struct identity {
    dev_t device;
    ino_t inode; /* 0: the descriptor is not registered */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the three below */
static struct loop *loops;
static struct identity *sockets; /* indexed by descriptor, so limited by RLIMIT_NOFILE */
static size_t socket_count;

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

static void replace_sockets(void)
{
    int inert = socket(AF_UNIX, SOCK_DGRAM, 0);
    if (inert < 0) return;
    fcntl(inert, F_SETFL, O_NONBLOCK);
    for (size_t fd = 0; fd < socket_count; fd++) {
        struct stat file;
        if (sockets[fd].inode != 0 && fstat((int)fd, &file) == 0 &&
            file.st_dev == sockets[fd].device && file.st_ino == sockets[fd].inode) {
            dup2(inert, (int)fd);
            fcntl((int)fd, F_SETFD, FD_CLOEXEC); /* no race: the child has one thread */
        }
    }
    close(inert);
}

static void in_child(void)
{
    replace_sockets();
    for (struct loop *loop = loops; loop != NULL; loop = loop->next) {
        if (pthread_equal(loop->thread, pthread_self())) loop->fork(loop->handle);
    }
    unlock();
}

/* After os.exit, servers and the guards of zk.run must not wait for the reader of standard error. */
static void drop_sockets(void)
{
    lock();
    replace_sockets();
    unlock();
}

static void add_handlers(void)
{
    zkl_stderr_before_flush = drop_sockets;
    int status = pthread_atfork(lock, unlock, in_child);
    ZKL_ASSERT(status == 0);
}

/* Call after libuv has made a loop: its own handler, which uv_loop_fork needs, then runs first. */
static void watch_forks(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, add_handlers);
}

static bool reserve(size_t fd)
{
    if (fd < socket_count) return true;
    size_t count = 2 * fd + 1;
    struct identity *grown = realloc(sockets, count * sizeof *grown);
    if (grown == NULL) return false;
    memset(grown + socket_count, 0, (count - socket_count) * sizeof *grown);
    sockets = grown;
    socket_count = count;
    return true;
}

bool zkl_isolate_descriptor(int fd)
{
    struct stat file;
    if (fstat(fd, &file) != 0) return false;
    watch_forks();
    lock();
    bool reserved = reserve((size_t)fd);
    if (reserved) sockets[fd] = (struct identity) { file.st_dev, file.st_ino };
    unlock();
    return reserved;
}

int zkl_isolate_socket(lua_State *L)
{
    int fd = (int)zkl_arg_integer(L, ZKL_ARG(1, "fd"), 0, INT32_MAX, -1);
    if (zkl_isolate_descriptor(fd)) return 0;
    if (errno == EBADF) return luaL_argerror(L, 1, "not an open descriptor");
    return luaL_error(L, "not enough memory");
}

/* Fills in the loop of L and uv_loop_fork, from the library that contains `of_luv`. */
static bool find_loop(lua_State *L, lua_CFunction of_luv, struct loop *loop)
{
    void *(*get_loop)(lua_State *) = luv_loop;
    void *address, *library = NULL;
    Dl_info info;
    loop->fork = uv_loop_fork;
    memcpy(&address, &of_luv, sizeof address);
    if (dladdr(address, &info) != 0) library = dlopen(info.dli_fname, RTLD_LAZY | RTLD_NOLOAD);
    if (library != NULL) {
        if ((address = dlsym(library, "luv_loop"))) memcpy(&get_loop, &address, sizeof address);
        if ((address = dlsym(library, "uv_loop_fork")))
            memcpy(&loop->fork, &address, sizeof address);
        dlclose(library);
    }
    loop->handle = get_loop != NULL && loop->fork != NULL ? get_loop(L) : NULL;
    return loop->handle != NULL;
}

static int forget_loop(lua_State *L)
{
    const struct loop *loop = lua_touserdata(L, 1);
    lock();
    struct loop **place = &loops;
    while (*place != NULL && *place != loop) place = &(*place)->next;
    if (*place != NULL) *place = loop->next;
    unlock();
    return 0;
}

int zkl_isolate_loop(lua_State *L)
{
    static const char key[] = "zklua.core.loop";
    luaL_argcheck(L, lua_iscfunction(L, 1), 1, "luv function expected");
    lua_getfield(L, LUA_REGISTRYINDEX, key);
    if (!lua_isnil(L, -1)) return 0; /* a Lua state has one loop */
    struct loop *loop = zkl_new_userdata(L, sizeof *loop);
    if (!find_loop(L, lua_tocfunction(L, 1), loop)) return 0;
    /* Newer than luv's loop, so finalized before it. */
    lua_newtable(L);
    lua_pushcfunction(L, forget_loop);
    lua_setfield(L, -2, "__gc");
    lua_setmetatable(L, -2);
    lua_setfield(L, LUA_REGISTRYINDEX, key);
    watch_forks();
    loop->thread = pthread_self();
    lock();
    loop->next = loops;
    loops = loop;
    unlock();
    return 0;
}
