/* What is to be served, and the serving of it: what the command line, a zoo.cfg and the helper of
 * `local:` have in common. */
#ifndef ZKLUA_MAIN_PLAN_H
#define ZKLUA_MAIN_PLAN_H

#include "main/config/zoo_cfg.h"
#include "uv/serve.h"

struct zkl_plan {
    struct zkl_zoo_cfg cfg;
    const char *cfg_name; /* the zoo.cfg; NULL: there is none */
    bool memory; /* nothing is kept: no data_directory */
    bool is_open; /* --open */
    char addresses[ZKL_LISTENERS_MAX * 64 +
                   2 * ZKL_ZOO_CFG_LIST_MAX]; /* what `listen` may point to */
    const char *listen[ZKL_LISTENERS_MAX];
    size_t listen_count;
    char *users; /* who alone may log in by digest, and has to; NULL: everybody may do without */
    struct zkl_tls_options tls; /* no `cert`: none is served */
    struct zkl_admin_options admin;
    char http[ZKL_WEB_PORTS_MAX][ZKL_ZOO_CFG_LIST_MAX + 8]; /* its addresses */
    struct zkl_serve_local local;
    bool explain; /* a member of an ensemble tells the way of each write */
};

/* What a server without a configuration is: made for one machine and its programs, so that the
 * limits of Apache's that guard against the world are wider, and old files go. */
void zkl_plan_defaults(struct zkl_plan *plan);

/* Tells of these topics by HTTP, too. One address may have several. */
void zkl_plan_http(struct zkl_plan *plan, const char *host, int port, unsigned topics);

/* The directory for this user's data where none is named. An exit status; it was said why. */
int zkl_plan_state_directory(char directory[ZKL_ZOO_CFG_PATH_MAX]);

/* "HOST PID", for the files that tell who has a directory. */
#define ZKL_OWNER_TEXT_MAX 128
void zkl_plan_owner(char owner[ZKL_OWNER_TEXT_MAX]);

/* Calls `run`, which returns 0 for success, with the options of the server. An exit status. */
typedef int zkl_plan_run_fn(const struct zkl_serve_options *options, void *user);
int zkl_plan_run(const struct zkl_plan *plan, zkl_plan_run_fn *run, void *user);

/* Until a signal, or the disk, ends it. An exit status. */
int zkl_plan_serve(const struct zkl_plan *plan);

/* Opens the TLS and JAAS files as zkl_plan_serve would, but no port and no data. Also fails for TLS
 * settings with which the server would start, and reject its clients or members. An exit status. */
int zkl_plan_check(const struct zkl_plan *plan);

#endif
