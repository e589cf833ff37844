/* Text, piece by piece, at most ZKL_OUTPUT_STOP bytes: what is longer is cut. For four-letter words,
 * into the output of their connection; and what others ask over HTTP, into a buffer of theirs. */
#ifndef ZKLUA_SERVER_TEXT_H
#define ZKLUA_SERVER_TEXT_H

#include "server/connections/connection.h"

/* What is open in a text that is JSON, and how far all is whole: json.c. */
#define ZKL_JSON_DEPTH_MAX 6
struct zkl_json {
    char closers[ZKL_JSON_DEPTH_MAX];
    size_t depth; /* 0: it is none */
    bool first;   /* nothing stands in the innermost yet */
    size_t whole, whole_depth;
    bool whole_first;
};

struct zkl_text {
    struct zkl_server *server;
    struct zkl_connection *connection; /* whose output it is; NULL: */
    struct zkl_buffer *buffer;         /* it goes there */
    const uint8_t *argument; /* what follows the word */
    size_t size;
    struct zkl_json json;
    bool full;    /* nothing more is taken */
    bool starved; /* for want of memory */
};

/* There is no memory for what it would tell. */
void zkl_text_starve(struct zkl_text *text);
void zkl_text_bytes(struct zkl_text *text, const void *bytes, size_t size);
void zkl_text_put(struct zkl_text *text, const char *string);
void zkl_text_slice(struct zkl_text *text, struct zkl_slice slice);
void zkl_text_u64(struct zkl_text *text, uint64_t number);
void zkl_text_i64(struct zkl_text *text, int64_t number);
void zkl_text_hex(struct zkl_text *text, int64_t number); /* 0x1f */
void zkl_text_named(struct zkl_text *text, const char *name, int64_t number);
/* As Java prints a double that was rounded to four places: "0.0", "1.25". */
void zkl_text_average(struct zkl_text *text, const struct zkl_latency *latency);
/* "Sun Nov 22 01:31:27 UTC 2026" */
void zkl_text_date(struct zkl_text *text, int64_t wall_ms);
/* "10.0.0.1:2181" */
void zkl_text_address(struct zkl_text *text, const struct zkl_connection *connection);

/* For an answer into a buffer that is not a connection's. */
static inline struct zkl_text zkl_text_into(struct zkl_server *server, struct zkl_buffer *buffer)
{
    return (struct zkl_text) { .server = server, .buffer = buffer };
}

/* monitor.c: what is counted and measured, each by Apache's name. */
struct zkl_fact {
    const char *name;
    enum zkl_fact_kind {
        ZKL_FACT_TEXT,
        ZKL_FACT_GAUGE,   /* goes up and down */
        ZKL_FACT_COUNTER, /* goes up, until srst */
        ZKL_FACT_AVERAGE, /* of `numbers`, alone */
        ZKL_FACT_SUMMARY  /* all about `numbers`, and of how they are spread if that is known */
    } kind;
    int64_t number;                    /* GAUGE, COUNTER */
    struct zkl_slice words;            /* TEXT */
    const struct zkl_latency *numbers; /* AVERAGE, SUMMARY */
    const struct zkl_spread *spread;   /* SUMMARY; NULL: not known */
    const struct zkl_sample_window
        *recent; /* SUMMARY without `spread`, for Prometheus; may be NULL */
};
/* Prints each of them by `print`: mntr's lines, JSON, what Prometheus reads. */
typedef void zkl_print_fact(struct zkl_text *text, const struct zkl_fact *fact);
void zkl_text_facts(struct zkl_text *text, zkl_print_fact *print);
/* Prints the ages of the pending disk operations. */
void zkl_text_disk_facts(struct zkl_text *text, zkl_print_fact *print);
/* Prints each TLS date and whether it is near; or only the dates that are. */
void zkl_text_tls_facts(struct zkl_text *text, zkl_print_fact *print, bool only_near);
void zkl_text_quorum_facts(struct zkl_text *text, zkl_print_fact *print); /* quorum_metrics.c */
/* So many of a thousand were no more than this. */
int64_t zkl_fact_quantile(const struct zkl_fact *fact, uint64_t of_thousand);
void zkl_tally_reset(struct zkl_tally *tally);
/* "standalone", "leader" ... */
const char *zkl_text_role(const struct zkl_text *text);
/* The root has two names in Apache, and counts twice. */
static inline int64_t zkl_text_node_count(const struct zkl_text *text)
{
    return (int64_t)text->server->tree.nodes.count + 1;
}

#define ZKL_NOT_SERVING "This ZooKeeper instance is not currently serving requests"

/* fourletter.c: true: these bytes begin with one; its answer and the end are on their way, unless
 * it lacks what belongs to it or has to wait for its turn. size >= 4. */
bool zkl_four_letter(struct zkl_connection *connection, const uint8_t *bytes, size_t size);
/* The same text into a buffer, whatever the list of words lets in, for who administers the server.
 * ZKL_E_ARGUMENT: there is no such word, or it changes something. */
int zkl_four_letter_tell(struct zkl_server *server, struct zkl_slice name,
                         struct zkl_buffer *buffer);

/* What follows is told as the word of its name says it; into a text that is JSON (json.h) as members of its
 * object, by the names of Apache's AdminServer. */
void zkl_say_mntr(struct zkl_text *text); /* monitor.c */
void zkl_say_conf(struct zkl_text *text); /* settings.c */
void zkl_say_envi(struct zkl_text *text);
void zkl_say_dirs(struct zkl_text *text);
void zkl_say_voting_view(struct zkl_text *text);             /* JSON only: the members that vote */
void zkl_say_hash(struct zkl_text *text);                    /* fourletter.c */
void zkl_say_connections(struct zkl_text *text, bool brief); /* connections.c */
void zkl_say_cons(struct zkl_text *text);
void zkl_say_dump(struct zkl_text *text); /* listings.c: these grow with what there is */
void zkl_say_wchs(struct zkl_text *text);
void zkl_say_wchc(struct zkl_text *text);
void zkl_say_wchp(struct zkl_text *text);

/* busy.c: words only */
void zkl_say_rate(struct zkl_text *text);
void zkl_say_slow(struct zkl_text *text);

/* fourletter.c: count from now on, and say nothing. */
void zkl_reset_connections(struct zkl_text *text);
void zkl_reset_server(struct zkl_text *text);

#endif
