/* Four-letter words: what an administrator asks with `echo mntr | nc`. The text is Apache's, as
 * far as a server without I/O can know it; what it says about directories comes from the
 * options' config_text. The connection ends behind the answer. */
#include <string.h>

#include "server/access/schemes.h"
#include "server/commands/json.h"
#include "wire/bytes.h"

enum { COMMAND_SIZE = 4, LONG_ANSWER = 16 * 1024 };

/* --- the words: the server ---------------------------------------------------- */

static void say_ruok(struct zkl_text *text)
{
    zkl_text_put(text, "imok");
}

static void say_isro(struct zkl_text *text)
{
    const char *mode = text->server->role == ZKL_READ_ONLY ? "ro" : "rw";
    zkl_text_put(text, zkl_lets_clients_in(text->server) ? mode : "null");
}

/* Not in Apache: why clients are not served. */
static void say_wait(struct zkl_text *text)
{
    struct zkl_slice why = text->server->report.waits;
    if (zkl_lets_clients_in(text->server)) {
        why = zkl_text("serving");
    } else if (why.size == 0) {
        why = zkl_text("it has no leader");
    }
    zkl_text_slice(text, why);
    zkl_text_put(text, "\n");
}

static void say_gtmk(struct zkl_text *text)
{
    zkl_text_i64(text, text->server->trace_mask);
}

/* Eight bytes follow the word. */
static void say_stmk(struct zkl_text *text)
{
    text->server->trace_mask = zkl_load_i64(text->argument);
    say_gtmk(text);
}

static void put_version(struct zkl_text *text)
{
    zkl_text_put(text, "Zookeeper version: ");
    zkl_text_slice(text, text->server->options.version);
    zkl_text_put(text, "\n");
    if (text->server->role != ZKL_READ_ONLY) return;
    zkl_text_put(text, "READ-ONLY mode; serving only read-only clients\n");
}

static void put_statistics(struct zkl_text *text)
{
    const struct zkl_server *server = text->server;
    zkl_text_named(text, "Latency min/avg/max: ", server->latency.min_ms);
    zkl_text_put(text, "/");
    zkl_text_average(text, &server->latency);
    zkl_text_named(text, "/", server->latency.max_ms);
    zkl_text_named(text, "\nReceived: ", (int64_t)(server->received - server->received_before));
    zkl_text_named(text, "\nSent: ", (int64_t)(server->sent - server->sent_before));
    zkl_text_named(text, "\nConnections: ", (int64_t)server->connection_count);
    zkl_text_named(text, "\nOutstanding: ", (int64_t)server->outstanding);
    zkl_text_put(text, "\nZxid: ");
    zkl_text_hex(text, server->zxid);
    zkl_text_put(text, "\nMode: ");
    zkl_text_put(text, zkl_text_role(text));
    zkl_text_named(text, "\nNode count: ", zkl_text_node_count(text));
    zkl_text_put(text, "\n");
    if (server->report.outdated.size == 0) return;
    zkl_text_put(text, "Warning: ");
    zkl_text_slice(text, server->report.outdated);
    zkl_text_put(text, "\n");
}

/* Not in Apache. It is the last line, and is absent while the disk is healthy. */
static void put_disk(struct zkl_text *text)
{
    static const char *const STATES[] = {
        [ZKL_DISK_SLOW] = "Disk: slow: ",
        [ZKL_DISK_STALLED] = "Disk: stalled: ",
        [ZKL_DISK_HUNG] = "Disk: hung: ",
    };
    const struct zkl_disk_health *disk = &text->server->report.disk;
    if (disk->state == ZKL_DISK_OK) return;
    zkl_text_put(text, STATES[disk->state]);
    zkl_text_put(text, disk->why);
    zkl_text_put(text, "\n");
}

static void put_proposals(struct zkl_text *text)
{
    const struct zkl_sizes *proposals = &text->server->tally.proposals;
    zkl_text_named(text, "Proposal sizes last/min/max: ", proposals->last);
    zkl_text_named(text, "/", proposals->min);
    zkl_text_named(text, "/", proposals->max);
    zkl_text_put(text, "\n");
}

/* Not in Apache. `doctor` reads it from `srvr`, which no whitelist disables. */
static void put_expiring(struct zkl_text *text, const struct zkl_fact *fact)
{
    zkl_text_put(text, "Expiring: ");
    zkl_text_put(text, fact->name);
    zkl_text_named(text, " ", fact->number);
    zkl_text_put(text, "\n");
}

static void say_srvr(struct zkl_text *text)
{
    put_version(text);
    put_statistics(text);
    if (text->server->role == ZKL_LEADER) put_proposals(text);
    zkl_text_tls_facts(text, put_expiring, true);
    put_disk(text);
}

static void say_stat(struct zkl_text *text)
{
    put_version(text);
    zkl_text_put(text, "Clients:\n");
    zkl_say_connections(text, true);
    put_statistics(text);
    put_disk(text);
}

void zkl_reset_connections(struct zkl_text *text)
{
    struct zkl_list *list = &text->server->connections, *link;
    for (link = list->next; link != list; link = link->next) {
        struct zkl_connection *connection = ZKL_LIST_ELEMENT(link, struct zkl_connection, link);
        connection->received = connection->sent = 0;
        connection->latency = (struct zkl_latency) { 0 };
    }
}

static void say_crst(struct zkl_text *text)
{
    zkl_reset_connections(text);
    zkl_text_put(text, "Connection stats reset.\n");
}

void zkl_reset_server(struct zkl_text *text)
{
    struct zkl_server *server = text->server;
    server->received_before = server->received;
    server->sent_before = server->sent;
    server->latency = (struct zkl_latency) { 0 };
    server->bytes_in_before = server->bytes_in;
    server->bytes_out_before = server->bytes_out;
    zkl_tally_reset(&server->tally);
    zkl_rates_reset(&server->rates, server->clock.now_ms);
    server->slow.count = 0;
}

static void say_srst(struct zkl_text *text)
{
    zkl_reset_server(text);
    zkl_text_put(text, "Server stats reset.\n");
}

/* The zxid without "0x". */
static void put_digest(struct zkl_text *text, const struct zkl_digest_point *point)
{
    if (zkl_text_is_json(text)) {
        zkl_json_open(text, NULL, '{');
        zkl_json_number(text, "zxid", point->zxid);
        zkl_json_number(text, "digest", (int64_t)point->digest);
        zkl_json_number(text, "digest_version", 2);
        zkl_json_close(text);
        return;
    }
    char hex[ZKL_HEX_SIZE_MAX];
    size_t size = zkl_format_hex(hex, (uint64_t)point->zxid);
    zkl_text_bytes(text, hex + 2, size - 2);
    zkl_text_named(text, ": ", (int64_t)point->digest);
    zkl_text_put(text, "\n");
}

void zkl_say_hash(struct zkl_text *text)
{
    const struct zkl_server *server = text->server;
    size_t kept = server->digest_count < ZKL_DIGESTS_KEPT ? server->digest_count
                                                          : ZKL_DIGESTS_KEPT;
    if (zkl_text_is_json(text)) zkl_json_open(text, "digests", '[');
    for (size_t i = server->digest_count - kept; i < server->digest_count; i++) {
        put_digest(text, &server->digests[i % ZKL_DIGESTS_KEPT]);
    }
    if (zkl_text_is_json(text)) zkl_json_close(text);
}

/* --- which is which ----------------------------------------------------------- */

static const struct word {
    char name[COMMAND_SIZE + 1];
    void (*say)(struct zkl_text *text);
    size_t argument_size; /* of bytes that follow it */
    bool lists;           /* the answer grows with what there is */
} WORDS[] = {
    { "conf", zkl_say_conf, 0, false }, { "cons", zkl_say_cons, 0, true },
    { "crst", say_crst, 0, false },     { "dirs", zkl_say_dirs, 0, false },
    { "dump", zkl_say_dump, 0, true },  { "envi", zkl_say_envi, 0, false },
    { "gtmk", say_gtmk, 0, false },     { "hash", zkl_say_hash, 0, true },
    { "isro", say_isro, 0, false },     { "mntr", zkl_say_mntr, 0, false },
    { "rate", zkl_say_rate, 0, true },  { "ruok", say_ruok, 0, false },
    { "slow", zkl_say_slow, 0, true },  { "srst", say_srst, 0, false },
    { "srvr", say_srvr, 0, false },     { "stat", say_stat, 0, true },
    { "stmk", say_stmk, 8, false },     { "wchc", zkl_say_wchc, 0, true },
    { "wchp", zkl_say_wchp, 0, true },  { "wchs", zkl_say_wchs, 0, false },
    { "wait", say_wait, 0, false },
};

/* Also while no client is let in: what is so all the time. */
static bool is_always_said(const struct word *word)
{
    return word->say == say_ruok || word->say == say_isro || word->say == zkl_say_envi ||
           word->say == say_gtmk || word->say == say_stmk || word->say == say_wait;
}

static bool is_harmless(const struct word *word)
{
    return word->say != say_crst && word->say != say_srst && word->say != say_stmk;
}

static bool is_allowed(const struct zkl_server *server, const struct word *word)
{
    return word->say == say_srvr || word->say == say_wait ||
           zkl_list_names(server->options.commands, zkl_text(word->name));
}

/* Who does not read a long answer keeps it only until some others have got theirs. */
static void note_long(struct zkl_connection *connection)
{
    struct zkl_server *server = connection->server;
    struct zkl_connection **place =
        &server->long_answers[server->long_answer_count++ % ZKL_LONG_ANSWERS_MAX];
    if (*place != NULL && zkl_connection_waiting(*place) > 0) {
        server->tally.cut_off++;
        zkl_connection_end(*place, ZKL_CLOSE_AT_ONCE);
    }
    *place = connection;
    zkl_connection_toiled(server, 0);
}

/* Apache's bytes, because readiness scripts compare the whole answer. Its `hash` has no line end. */
static void say_not_serving(struct zkl_text *text, const struct word *word)
{
    zkl_text_put(text, word->say == zkl_say_hash ? ZKL_NOT_SERVING : ZKL_NOT_SERVING "\n");
}

static void answer(struct zkl_connection *connection, const struct word *word,
                   const uint8_t *argument)
{
    struct zkl_text text = { .server = connection->server, .connection = connection,
                             .argument = argument };
    if (is_allowed(text.server, word)) {
        if (zkl_lets_clients_in(text.server) || is_always_said(word)) {
            word->say(&text);
        } else {
            say_not_serving(&text, word);
        }
        /* wchc and wchp may look at many watches and tell none. */
        if (word->lists && text.size + text.server->watches.paths.count > LONG_ANSWER) {
            note_long(connection);
        }
    } else {
        zkl_text_put(&text, word->name);
        zkl_text_put(&text, " is not executed because it is not in the whitelist.\n");
    }
    if (connection->phase == ZKL_CONNECTION_ENDING) return;
    zkl_connection_commit(connection, 0);
    zkl_connection_end(connection, ZKL_CLOSE_AFTER_OUTPUT);
}

bool zkl_four_letter(struct zkl_connection *connection, const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < sizeof WORDS / sizeof WORDS[0]; i++) {
        if (memcmp(WORDS[i].name, bytes, COMMAND_SIZE) != 0) continue;
        if (size < COMMAND_SIZE + WORDS[i].argument_size) return true;
        if (WORDS[i].lists && is_allowed(connection->server, &WORDS[i]) &&
            !zkl_connection_may_toil(connection)) {
            return true;
        }
        connection->received++;
        connection->server->received++;
        answer(connection, &WORDS[i], bytes + COMMAND_SIZE);
        return true;
    }
    return false;
}

int zkl_four_letter_tell(struct zkl_server *server, struct zkl_slice name,
                         struct zkl_buffer *buffer)
{
    struct zkl_text text = zkl_text_into(server, buffer);
    for (size_t i = 0; i < sizeof WORDS / sizeof WORDS[0]; i++) {
        if (!zkl_slice_is(name, WORDS[i].name) || !is_harmless(&WORDS[i])) continue;
        WORDS[i].say(&text);
        if (text.size > LONG_ANSWER) zkl_connection_toiled(server, 0);
        return text.starved ? ZKL_E_NOMEM : ZKL_OK;
    }
    return ZKL_E_ARGUMENT;
}
