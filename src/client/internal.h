/* The client as its own files see it: the parts, and which file does what with them.
 *
 *   requests.c  takes requests in: checks, encodes, queues
 *   replies.c   takes frames in: matches, decodes, makes events
 *   login.c     SASL tokens between the host and the server, before all that
 *   links.c     what is written beside requests: handshake, credentials, watches, pings;
 *               and what happens when a link or the session ends
 *   adapt.c     adapts requests to servers that lack operations
 *   failover.c  leaves a silent server early
 *   lease.c     the time until which work under a hold may run
 *   handover.c  lends the session to a second client
 *   events.c    the order in which things become events, and what time brings
 *   client.c    the other public calls: they note what happened */
#ifndef ZKLUA_CLIENT_INTERNAL_H
#define ZKLUA_CLIENT_INTERNAL_H

#include "base/buffer.h"
#include "client/auth.h"
#include "client/adapt.h"
#include "client/failover.h"
#include "client/lease.h"
#include "client/pending.h"
#include "client/session.h"
#include "client/watches.h"
#include "zklua/client.h"

#define ZKL_HANDSHAKE_SIZE_MAX 1024     /* a ConnectResponse has 37 bytes */
#define ZKL_REARM_PATH_BYTES_MAX (128 * 1024)
#define ZKL_CLOSE_FRAME_SIZE 12
#define ZKL_PROBE_SESSION_TIMEOUT_MS 1000 /* servers raise it to their minimum */

struct zkl_link {
    struct zkl_buffer input;
    struct zkl_buffer prelude; /* bytes of this link alone; goes out before requests, and is
                                  filled only when it is empty, so that it never moves */
    size_t skip_size;          /* bytes of an oversized reply that are still to be discarded */
    int64_t asked_zxid;        /* in its ConnectRequest */
    bool ended;                /* lost as soon as the whole frames in `input` are taken */
    enum zkl_reason reason;
    const char *detail;
};

/* Of the main link. */
enum zkl_login_stage {
    ZKL_LOGIN_OVER,   /* or none is wanted */
    ZKL_LOGIN_DUE,    /* the host will be asked for the first token */
    ZKL_LOGIN_HOST,   /* makes a token */
    ZKL_LOGIN_SERVER, /* has one, and has not answered */
    ZKL_LOGIN_FAILED  /* says the host */
};

struct zkl_client {
    struct zkl_allocator allocator;
    struct zkl_slice chroot; /* ours */
    size_t reply_size_max, request_size_max, output_size_max;
    int64_t now_ms;

    struct zkl_session session;
    struct zkl_work_lease lease;
    struct zkl_failover failover;
    struct zkl_pendings pendings;
    struct zkl_watches watches;
    struct zkl_auth auth;
    bool login_wanted;
    enum zkl_login_stage login;
    int32_t login_round;      /* the xid of the last token */
    const char *login_detail; /* why it has FAILED */
    struct zkl_link links[ZKL_LINK_COUNT];
    struct zkl_buffer scratch; /* watch lists, while a piece is being put together */
    size_t rearm_count;        /* setWatches pieces without an answer */

    struct zkl_adaptation adaptation;
    bool adapted;       /* the host has set `adaptation` */
    bool provisional;   /* the session was created while the host was probing */
    int32_t unknown_op; /* see zkl_client_take_unknown_op */

    bool superseded;           /* see zkl_client_supersede */
    size_t successor_endpoint; /* as given there */
    uint64_t drained_bytes;    /* bytes_in at the last zkl_client_drain_superseded */

    struct zkl_event event;    /* shown by peek_event while event_ready */
    bool event_ready;
    size_t held_link;          /* whose input the event's slices are in; ZKL_LINK_COUNT: none */
    struct zkl_watch *pinned;  /* whose path the event shows */
    int64_t parent_zxid;       /* of the event for watches.parent */
    bool end_said;

    uint8_t close_frame[ZKL_CLOSE_FRAME_SIZE];
    size_t close_left;         /* bytes of it that were not sent */
    bool close_queued;         /* it goes out behind the last request */
    int32_t close_xid;

    uint64_t bytes_in, bytes_out, frames_in, frames_out;
};

static inline void zkl_client_note_time(struct zkl_client *client, int64_t now_ms)
{
    if (now_ms > client->now_ms) client->now_ms = now_ms;
}
static inline uint32_t zkl_client_main_link(const struct zkl_client *client)
{
    return client->session.attempts[client->session.main].link;
}

/* closeSession goes behind everything else. */
static inline bool zkl_client_close_is_next(const struct zkl_client *client)
{
    return client->close_queued && client->close_left > 0 &&
           zkl_list_empty(&client->pendings.queue);
}

static inline bool zkl_client_close_is_sent(const struct zkl_client *client)
{
    return client->close_queued && client->close_left == 0;
}

static inline void zkl_client_settle_watch(struct zkl_client *client, struct zkl_pending *pending,
                                           uint32_t kind)
{
    if (pending->watch == NULL) return;
    zkl_watches_settle(&client->watches, pending->watch, pending->watch_kind, kind);
    pending->watch = NULL;
}

/* Ends a request without the server's reply. If it is queued, it will not be sent. */
static inline void zkl_client_answer_early(struct zkl_client *client, struct zkl_pending *pending,
                                           int32_t code)
{
    zkl_pendings_answer_early(&client->pendings, pending, code);
    if (pending->place != ZKL_PLACE_QUEUE) return;
    zkl_client_settle_watch(client, pending, 0);
    zkl_pendings_leave(&client->pendings, pending);
}

/* requests.c */
int zkl_client_queue_remove_watches(struct zkl_client *client, struct zkl_slice server_path);

/* replies.c: one whole frame of a link; true: client->event was made. */
bool zkl_client_take_frame(struct zkl_client *client, size_t index, struct zkl_slice body);
/* Reports the change of children that `watches.parent` stands for. true: client->event was made. */
bool zkl_client_produce_children(struct zkl_client *client);
/* A REPLY for `pending`, which leaves. */
void zkl_client_reply(struct zkl_client *client, struct zkl_pending *pending, int32_t code);
/* One reference less to a watch; the server is told when the last one on its path goes. */
void zkl_client_release_watch(struct zkl_client *client, struct zkl_watch *watch, uint32_t kind);

/* adapt.c */
/* Rewrites a request that waits to be sent, or fails it, if the server lacks its operation. */
void zkl_client_adapt_request(struct zkl_client *client, struct zkl_pending *pending);
/* Returns true if the reply rejects an unknown operation; the link will be lost. */
bool zkl_client_take_rejection(struct zkl_client *client, size_t index,
                               const struct zkl_reply_header *header);
/* A probe can end a session before it was ever READY. That is no expiry: another one replaces it. */
void zkl_client_forget_provisional(struct zkl_client *client, size_t index,
                                   const struct zkl_connect_response *response);

/* login.c */
/* A link was granted: whoever wants to log in does so first. */
void zkl_client_begin_login(struct zkl_client *client);
/* true: client->event was made. */
bool zkl_client_produce_login(struct zkl_client *client);
/* The server's answer to a token has come; true: client->event was made, whose token is in `reader`. */
bool zkl_client_take_token(struct zkl_client *client, struct zkl_reader *reader,
                           const struct zkl_reply_header *header);
static inline bool zkl_client_login_waits(const struct zkl_client *client)
{
    return client->login == ZKL_LOGIN_FAILED ||
           (client->login == ZKL_LOGIN_DUE &&
            zkl_buffer_size(&client->links[client->session.main].prelude) == 0);
}

/* links.c */
/* A frame into the prelude. false: no memory, and the link will be lost. */
bool zkl_client_write_request(struct zkl_client *client, size_t index, int32_t xid,
                              const struct zkl_request *request);
void zkl_client_send_handshake(struct zkl_client *client, size_t index);
/* Moves the main link through AUTH and REARM to READY, as far as it goes now. */
void zkl_client_advance(struct zkl_client *client);
void zkl_client_send_ping(struct zkl_client *client);
/* The link will be lost; `at_once`: without looking at what it has sent. */
void zkl_client_fail_link(struct zkl_client *client, size_t index, enum zkl_reason reason,
                          const char *detail, bool at_once);
void zkl_client_lose_link(struct zkl_client *client, size_t index);
/* The main link's requests, watches and credentials have no server any more. */
void zkl_client_main_gone(struct zkl_client *client, size_t index);
void zkl_client_finish(struct zkl_client *client, enum zkl_state state, enum zkl_reason reason,
                       const char *detail);
/* Whether close has to wait for a new link. */
bool zkl_client_close_waits(const struct zkl_client *client);

#endif
