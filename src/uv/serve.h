/* Runs a server on a libuv loop of its own until SIGTERM, SIGINT or SIGHUP, until the disk fails
 * or, where that is asked for, until nobody uses it. One per process: it takes the signals. */
#ifndef ZKLUA_UV_SERVE_H
#define ZKLUA_UV_SERVE_H

#include "store/store.h"
#include "uv/admin/admin.h"
#include "uv/clients/client_binding.h"
#include "uv/clients/logins.h"
#include "uv/common/listen.h"
#include "uv/disk/durable.h"
#include "uv/peers/member_sasl.h"
#include "uv/peers/members.h"
#include "zklua/ensemble.h"
#include "zklua/tls.h"

/* What the helper of `local:` is beside a server (main/server/local.h); zero: nothing of it. */
struct zkl_serve_local {
    bool own_processes;    /* peers at Unix sockets must be of this user, and sessions end with the
                              process that attached them (owners.c) */
    int64_t idle_ms;       /* ends when it had neither session nor connection for so long */
    const char *name;      /* what messages call the data directory */
    void (*on_ready)(void *user); /* once, when the first client can be answered */
    void *user;
};

struct zkl_serve_options {
    struct zkl_server_options server; /* config_text, secret: written here */
    struct zkl_store_options store;   /* data_directory NULL: nothing is kept */
    bool group_reads;                 /* dataFileMode=0640; store.files is to match */
    const char *const *listen;
    size_t listen_count;
    int backlog;                      /* <= 0: ZKL_LISTEN_BACKLOG */
    int64_t purge_interval_ms;        /* 0: never of its own */
    int64_t slow_sync_ms;             /* a batch that took longer is told */
    struct zkl_serve_local local;
    /* Called when the key stores and JAAS files are read, and signals are not yet caught. May be NULL. */
    void (*before_signals)(const struct zkl_serve_options *options);
    /* Called after each turn, to return freed memory to the system. Returns its deadline. May be NULL. */
    int64_t (*trim)(int64_t now_ms);
    const char *audit_file;                    /* NULL: no audit log */
    int64_t audit_bytes_max;                   /* of it and its older ones */
    struct zkl_logins_options logins;
    const struct zkl_tls_options *tls; /* NULL: none is served. At addresses "tls:HOST:PORT", and */
    bool tls_at_every_port;            /* at the others as well */
    uint32_t handshakes_max;           /* as in uv/common/secure.h */
    struct zkl_admin_options admin;
    const struct zkl_member_options *ensemble; /* NULL: it stands alone */
    const struct zkl_client_binding *client_binding; /* with it: the entries of `listen` */
    struct zkl_list_copier list_copier;
    bool quorum_at_every_address;              /* not only at that of its own line */
    int32_t election_bind_attempts;            /* 0: unlimited; < 0: the default */
    const struct zkl_quorum_tls *quorum_tls;   /* NULL: members do without */
    struct zkl_quorum_sasl quorum_sasl;        /* file NULL: likewise */
    bool explain;                              /* the way of each write is told */
};

/* Descriptors that connections leave for the disk and the rest. */
#define ZKL_DESCRIPTORS_RESERVED (64 + ZKL_VISITORS_MAX)

/* 0: stopped because it was asked to; 1: could not start, or had to stop, which SIGHUP is. The log
 * has said why. */
int zkl_serve(const struct zkl_serve_options *options);

#endif
