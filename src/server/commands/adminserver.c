/* What Apache's AdminServer answers to GET /commands/NAME: what the four-letter words tell, as members of
 * an object by its names. Not there is what tells of Java, and the file of settings, for there are passwords
 * in it. */
#include "server/access/schemes.h"
#include "server/commands/json.h"

enum { NAMES_MAX = 3, LONG_ANSWER = 16 * 1024 };

static const char UNKNOWN[] = "Unknown command: "; /* and its name */

/* --- what is told in another way than by words -------------------------------------------- */

static void say_nothing(struct zkl_text *text)
{
    (void)text;
}

static void say_is_read_only(struct zkl_text *text)
{
    zkl_json_bool(text, "read_only", text->server->role == ZKL_READ_ONLY);
}

static void say_trace_mask(struct zkl_text *text)
{
    zkl_json_number(text, "tracemask", text->server->trace_mask);
}

static void say_sizes(struct zkl_text *text, const char *name, const struct zkl_sizes *sizes)
{
    zkl_json_open(text, name, '{');
    zkl_json_number(text, "last_buffer_size", sizes->last);
    zkl_json_number(text, "min_buffer_size", sizes->min);
    zkl_json_number(text, "max_buffer_size", sizes->max);
    zkl_json_close(text);
}

static void say_statistics(struct zkl_text *text)
{
    const struct zkl_server *server = text->server;
    zkl_json_open(text, "server_stats", '{');
    zkl_json_number(text, "packets_sent", (int64_t)(server->sent - server->sent_before));
    zkl_json_number(text, "packets_received", (int64_t)(server->received - server->received_before));
    say_sizes(text, "client_response_stats", &server->tally.answers);
    zkl_json_number(text, "data_dir_size", server->report.data_bytes);
    zkl_json_number(text, "log_dir_size", server->report.log_bytes);
    zkl_json_words(text, "server_state", zkl_text(zkl_text_role(text)));
    zkl_json_number(text, "last_processed_zxid", server->zxid);
    zkl_json_number(text, "outstanding_requests", (int64_t)server->outstanding);
    zkl_json_next(text, "avg_latency");
    zkl_text_average(text, &server->latency);
    zkl_json_number(text, "max_latency", server->latency.max_ms);
    zkl_json_number(text, "min_latency", server->latency.min_ms);
    zkl_json_number(text, "num_alive_client_connections", (int64_t)server->connection_count);
    zkl_json_number(text, "uptime", server->clock.now_ms - server->started_ms);
    zkl_json_number(text, "auth_failed_count", (int64_t)server->tally.auth_failed);
    zkl_json_close(text);
}

static void say_server_stats(struct zkl_text *text)
{
    const struct zkl_server *server = text->server;
    zkl_json_words(text, "version", server->options.version);
    zkl_json_bool(text, "read_only", server->role == ZKL_READ_ONLY);
    say_statistics(text);
    say_sizes(text, "client_response", &server->tally.answers);
    if (server->role == ZKL_LEADER) say_sizes(text, "proposal_stats", &server->tally.proposals);
    zkl_json_number(text, "node_count", zkl_text_node_count(text));
}

static void say_stats(struct zkl_text *text)
{
    say_server_stats(text);
    zkl_say_connections(text, true);
}

static void say_last_snapshot(struct zkl_text *text)
{
    const struct zkl_report *report = &text->server->report;
    char hex[ZKL_HEX_SIZE_MAX];
    size_t size = zkl_format_hex(hex, (uint64_t)report->snapshot_zxid);
    if (report->snapshot_s == 0) return; /* there is none */
    zkl_json_words(text, "zxid", (struct zkl_slice) { (const uint8_t *)hex + 2, size - 2 });
    zkl_json_number(text, "timestamp", report->snapshot_s);
}

static void say_leader(struct zkl_text *text)
{
    const struct zkl_report *report = &text->server->report;
    zkl_json_bool(text, "is_leader", text->server->role == ZKL_LEADER);
    zkl_json_number(text, "leader_id", report->leader);
    zkl_json_words(text, "leader_ip", report->leader_host);
}

/* By the names of Apache's phases: "broadcast" while it serves. */
static void say_zab_state(struct zkl_text *text)
{
    const struct zkl_server *server = text->server;
    const char *state = server->report.peer_state;
    const char *phase = state != NULL ? strstr(state, " - ") : NULL;
    char hex[ZKL_HEX_SIZE_MAX];
    size_t size = zkl_format_hex(hex, (uint64_t)server->zxid);
    if (state != NULL) {
        zkl_json_number(text, "myid", server->options.myid);
        zkl_json_bool(text, "is_leader", server->role == ZKL_LEADER);
        zkl_json_words(text, "last_zxid", (struct zkl_slice) { (const uint8_t *)hex, size });
        zkl_json_number(text, "zab_epoch", server->zxid >> 32);
        zkl_json_number(text, "zab_counter", server->zxid & UINT32_MAX);
    }
    zkl_json_bool(text, "voting",
                  state != NULL && zkl_server_is_ready(server) && server->role != ZKL_OBSERVER);
    zkl_json_words(text, "zabstate", zkl_text(phase != NULL ? phase + 3 : ""));
}

/* --- which is which --------------------------------------------------------------------------- */

static const struct command {
    const char *names[NAMES_MAX]; /* the first is the one that an answer has */
    void (*say)(struct zkl_text *text);
    enum {
        ANSWERS = 1,  /* also while no client is let in */
        LISTS = 2,    /* the answer grows with what there is */
        CHANGES = 4,  /* which its caller and the list of words have to permit: the last name */
        ENSEMBLE = 8, /* there has to be one */
        PATHS = 16    /* the answer has paths of nodes */
    } flags;
} COMMANDS[] = {
    { { "configuration", "config", "conf" }, zkl_say_conf, 0 },
    { { "connection_stat_reset", "crst" }, zkl_reset_connections, CHANGES },
    { { "connections", "cons" }, zkl_say_cons, LISTS },
    { { "dirs" }, zkl_say_dirs, 0 },
    { { "dump" }, zkl_say_dump, LISTS | PATHS },
    { { "environment", "env", "envi" }, zkl_say_envi, ANSWERS },
    { { "get_trace_mask", "gtmk" }, say_trace_mask, ANSWERS },
    { { "hash" }, zkl_say_hash, LISTS },
    { { "is_read_only", "isro" }, say_is_read_only, 0 },
    { { "last_snapshot", "lsnp" }, say_last_snapshot, 0 },
    { { "leader", "lead" }, say_leader, ENSEMBLE },
    { { "monitor", "mntr" }, zkl_say_mntr, 0 },
    { { "ruok" }, say_nothing, 0 },
    { { "server_stats", "srvr" }, say_server_stats, 0 },
    { { "stat_reset", "srst" }, zkl_reset_server, CHANGES },
    { { "stats", "stat" }, say_stats, LISTS },
    { { "voting_view" }, zkl_say_voting_view, 0 },
    { { "watch_summary", "wchs" }, zkl_say_wchs, 0 },
    { { "watches", "wchc" }, zkl_say_wchc, LISTS | PATHS },
    { { "watches_by_path", "wchp" }, zkl_say_wchp, LISTS | PATHS },
    { { "zabstate" }, say_zab_state, ANSWERS },
};

static bool is_name(const char *name, struct zkl_slice asked)
{
    return name != NULL && strlen(name) == asked.size && memcmp(name, asked.base, asked.size) == 0;
}

static const struct command *find_command(struct zkl_slice asked)
{
    for (size_t i = 0; i < sizeof COMMANDS / sizeof COMMANDS[0]; i++) {
        for (size_t name = 0; name < NAMES_MAX; name++) {
            if (is_name(COMMANDS[i].names[name], asked)) return &COMMANDS[i];
        }
    }
    return NULL;
}

const char *zkl_server_command_name(size_t index)
{
    return index < sizeof COMMANDS / sizeof COMMANDS[0] ? COMMANDS[index].names[0] : NULL;
}

bool zkl_server_command_has_paths(struct zkl_slice name)
{
    const struct command *command = find_command(name);
    return command != NULL && (command->flags & PATHS);
}

/* NULL: it is answered. */
static const char *why_not(const struct zkl_server *server, const struct command *command,
                           bool may_change)
{
    if (command == NULL) return UNKNOWN;
    if (!zkl_lets_clients_in(server) && !(command->flags & ANSWERS)) return ZKL_NOT_SERVING;
    if ((command->flags & ENSEMBLE) && server->report.quorum_size == 0) {
        return "server is not initialized"; /* Apache's words */
    }
    if (!(command->flags & CHANGES)) return NULL;
    if (!may_change) return "It changes something: ask by POST";
    bool is_listed = zkl_list_names(server->options.commands, zkl_text(command->names[1]));
    return is_listed ? NULL : "It is not in the list of four-letter words";
}

static void put_answer(struct zkl_text *text, const struct command *command, struct zkl_slice asked,
                       const char *error)
{
    zkl_json_begin(text);
    if (error == NULL) command->say(text);
    zkl_json_end(text);
    if (error != NULL && !zkl_lets_clients_in(text->server) &&
        text->server->report.waits.size > 0) {
        zkl_json_words(text, "waits", text->server->report.waits);
    }
    zkl_json_words(text, "command", error == NULL ? zkl_text(command->names[0]) : asked);
    zkl_json_next(text, "error");
    zkl_text_put(text, error == NULL ? "null" : "\"");
    if (error != NULL) zkl_text_put(text, error);
    if (error == UNKNOWN) zkl_json_inside(text, asked);
    if (error != NULL) zkl_text_put(text, "\"");
    zkl_json_close(text);
    zkl_text_put(text, "\n");
}

bool zkl_server_is_ready(const struct zkl_server *server)
{
    return zkl_lets_clients_in(server) && server->role != ZKL_READ_ONLY && !server->failed;
}

/* Many watches may be looked at for a short answer. */
static void note_toil(struct zkl_server *server, size_t size)
{
    if (size + server->watches.paths.count > LONG_ANSWER) zkl_connection_toiled(server, 0);
}

int zkl_server_command(struct zkl_server *server, struct zkl_slice name, bool may_change,
                       struct zkl_clock clock, struct zkl_buffer *json)
{
    server->clock = clock;
    const struct command *command = find_command(name);
    const char *error = why_not(server, command, may_change);
    bool lists = error == NULL && (command->flags & LISTS);
    if (lists && !zkl_connection_rested(server)) return ZKL_E_LIMIT;
    struct zkl_text text = zkl_text_into(server, json);
    size_t before = zkl_buffer_size(json);
    put_answer(&text, command, name, error);
    if (lists) note_toil(server, zkl_buffer_size(json) - before);
    return text.starved ? ZKL_E_NOMEM : ZKL_OK;
}
