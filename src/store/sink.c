/* A server as the one who takes what is recovered: the public calls that recover into it. */
#include "store/internal.h"

static void begin(void *context)
{
    zkl_server_restore_begin(context);
}

static int take_session(void *context, int64_t id, int32_t timeout_ms)
{
    return zkl_server_restore_session(context, id, timeout_ms);
}

static int take_acl(void *context, int64_t id, struct zkl_vector acl)
{
    return zkl_server_restore_acl(context, id, acl);
}

static int take_node(void *context, const struct zkl_restored_node *node)
{
    return zkl_server_restore_node(context, node);
}

static void take_soon(void *context, struct zkl_slice path)
{
    zkl_server_restore_soon(context, path);
}

static int take_end(void *context, int64_t zxid)
{
    return zkl_server_restore_end(context, zxid);
}

static int take_digest(void *context, int64_t zxid, uint64_t digest)
{
    return zkl_server_restore_digest(context, zxid, digest);
}

static int take_replay(void *context, struct zkl_slice payload, bool *skipped)
{
    return zkl_server_replay(context, payload, skipped);
}

static const char *why(void *context)
{
    return zkl_server_why(context);
}

static bool in_doubt(void *context)
{
    return zkl_server_in_doubt(context);
}

static void missing(void *context, int64_t zxid)
{
    zkl_server_replay_without(context, zxid);
}

static void mismatches(void *context, const struct zkl_mismatches *stored)
{
    zkl_server_restore_mismatches(context, stored);
}

static struct zkl_sink server_sink(struct zkl_server *server)
{
    return (struct zkl_sink) {
        begin,       take_session, take_acl, take_node, take_soon, take_end,   take_digest,
        take_replay, why,          in_doubt, missing,   NULL,      mismatches, server,
    };
}

/* Everything was read; what came out does not fit together. */
static int judge(const struct zkl_store_options *options, struct zkl_server *server,
                 struct zkl_store_report *report)
{
    if (!zkl_server_in_doubt(server)) return 0;
    int64_t zxid = zkl_server_zxid(server);
    struct zkl_place place;
    int status = zkl_place_init(&place, options, report);
    if (status != 0) return status;
    zkl_damaged(report, zxid, zxid, "%s is readable but inconsistent: %s", options->data_directory,
                zkl_server_why(server));
    return zkl_advise(&place, report, "; ",
                      "keep a copy and run zklua server --salvage DIR OUT to recover the nodes as "
                      "they are");
}

struct zkl_store *zkl_store_open(const struct zkl_store_options *options,
                                 struct zkl_server *server, struct zkl_store_report *report)
{
    struct zkl_sink sink = server_sink(server);
    struct zkl_store *store = zkl_store_open_sink(options, &sink, report);
    if (store == NULL || judge(options, server, report) == 0) return store;
    zkl_store_close(store);
    return NULL;
}

int zkl_store_read(const struct zkl_store_options *options, struct zkl_server *server,
                   struct zkl_store_report *report)
{
    struct zkl_sink sink = server_sink(server);
    int status = zkl_store_read_sink(options, &sink, report);
    return status == 0 ? judge(options, server, report) : status;
}

int zkl_store_dry_run(const struct zkl_store_options *options, struct zkl_server *server,
                      struct zkl_store_report *report)
{
    if (server == NULL) return zkl_store_dry_run_sink(options, NULL, report);
    struct zkl_sink sink = server_sink(server);
    int status = zkl_store_dry_run_sink(options, &sink, report);
    return status == 0 ? judge(options, server, report) : status;
}

int zkl_store_check(const struct zkl_store_options *options, struct zkl_server *server,
                    struct zkl_store_report *report)
{
    struct zkl_sink sink = server_sink(server);
    int status = zkl_store_check_sink(options, &sink, report);
    return status == 0 ? judge(options, server, report) : status;
}

int zkl_store_salvage(const struct zkl_store_options *options, const char *out,
                      struct zkl_server *server, struct zkl_store_report *report)
{
    struct zkl_sink sink = server_sink(server);
    int status = zkl_store_salvage_sink(options, out, &sink, report);
    return status == 0 ? zkl_settle(options, out, server, &sink, report) : status;
}

int zkl_store_truncate(struct zkl_store *store, int64_t zxid, struct zkl_server *server,
                       struct zkl_store_report *report)
{
    struct zkl_sink sink = server_sink(server);
    return zkl_store_truncate_sink(store, zxid, &sink, report);
}

int zkl_store_reload(struct zkl_store *store, struct zkl_server *server,
                     struct zkl_store_report *report)
{
    struct zkl_sink sink = server_sink(server);
    return zkl_store_reload_sink(store, &sink, report);
}

int zkl_store_past(const struct zkl_store_options *options, const struct zkl_past_moment *moment,
                   struct zkl_server *server, struct zkl_past *past,
                   struct zkl_store_report *report)
{
    struct zkl_sink sink = server_sink(server);
    int status = zkl_past_sink(options, moment, &sink, past, report);
    if (status == 0 && zkl_server_in_doubt(server)) {
        zkl_warn(report, "the files are inconsistent, and nodes are shown as stored: %s",
                 zkl_server_why(server));
        zkl_server_restore_accept(server);
    }
    return status;
}
