/* Slows clients down when their requests and replies take too much memory, and disconnects them only
 * if that does not help.
 *
 * A large request or reply needs room (server/memory.c). Without it, the connection is not read until
 * the ones before it have had theirs. In each direction, one connection at a time may overdraw the room,
 * so that anything can be sent in the end. Small requests never wait. */
#ifndef ZKLUA_SERVER_PRESSURE_H
#define ZKLUA_SERVER_PRESSURE_H

#include "base/list.h"
#include "zklua/server.h"

#define ZKL_SMALL_SIZE (64 * 1024) /* of a request or reply that does not wait */
#define ZKL_PRESSURE_CHECK_MS 100
#define ZKL_CLIENT_STALL_MS 1000 /* in which a client has to move ZKL_SMALL_SIZE bytes */

enum zkl_direction { ZKL_REPLIES, ZKL_REQUESTS, ZKL_DIRECTIONS };

struct zkl_room_queue {
    struct zkl_list waiting;          /* oldest first; of zkl_connection.resting */
    struct zkl_connection *overdrawn; /* the last one that was admitted without room; or NULL */
};

struct zkl_pressure {
    struct zkl_room_queue queues[ZKL_DIRECTIONS];
    struct zkl_connection *admitted; /* the one that has just left its queue */
    int64_t since_ms;           /* when a check first found pressure; ZKL_NEVER: there is none */
    int64_t check_ms;           /* of the next check */
    int64_t congested_until_ms; /* writers have been faster than their watchers */
};

/* Of one connection. */
struct zkl_flow {
    uint32_t moved; /* bytes in and out since a check last found it idle, or moving enough; wraps */
    uint32_t sent_ms;   /* when the driver last sent something; wraps */
    uint32_t needed;    /* in a queue: the size of its request or reply */
    uint8_t stalls;     /* checks since `moved` was reset */
    bool waits_to_send; /* it is in the queue of requests */
    bool was_full;      /* since its output last had room */
};

void zkl_pressure_init(struct zkl_pressure *pressure);
/* Before a connection is freed. */
void zkl_pressure_forget(const struct zkl_connection *connection);

static inline bool zkl_pressure_has_waiters(const struct zkl_pressure *pressure)
{
    return !zkl_list_empty(&pressure->queues[ZKL_REPLIES].waiting) ||
           !zkl_list_empty(&pressure->queues[ZKL_REQUESTS].waiting);
}

/* Whether so much of its output waits that it takes no more requests. */
bool zkl_connection_is_full(const struct zkl_connection *connection);
/* Whether requests and replies of any size may be taken without asking. */
bool zkl_pressure_is_absent(const struct zkl_server *server);
/* Whether there is room for a request or reply of `size` bytes. If not, the connection waits. */
bool zkl_pressure_admits(struct zkl_connection *connection, enum zkl_direction direction,
                         uint64_t size);
/* Whether there is room for the first connection of a queue now. */
bool zkl_pressure_has_next(const struct zkl_server *server);
/* If so, removes it and makes it `admitted`, which the caller clears after serving it. Or NULL. */
struct zkl_connection *zkl_pressure_next(struct zkl_server *server);
/* Whether its output may not grow, because the limit is exceeded and it has more than its share. */
bool zkl_pressure_refuses_output(const struct zkl_connection *connection);
/* An event has been queued for it. */
void zkl_pressure_note_event(struct zkl_connection *connection);
/* While it is, each client has only one write in flight, and sessions expire more slowly. */
bool zkl_pressure_is_congested(const struct zkl_server *server);

/* stalls.c: disconnects the clients that keep others waiting. */
void zkl_pressure_tick(struct zkl_server *server);
int64_t zkl_pressure_deadline(const struct zkl_server *server);

#endif
