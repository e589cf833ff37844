/* What mntr tells, as Prometheus reads it, by the names and types that Apache's servers have there: theirs are not
 * those that Prometheus recommends, but dashboards and alerts go by them. */
#include "server/commands/text.h"

static void put_type(struct zkl_text *text, const char *name, const char *type)
{
    zkl_text_put(text, "# HELP ");
    zkl_text_put(text, name);
    zkl_text_put(text, " ");
    zkl_text_put(text, name);
    zkl_text_put(text, "\n# TYPE ");
    zkl_text_put(text, name);
    zkl_text_put(text, type);
}

static void put_sample(struct zkl_text *text, const char *name, const char *behind, int64_t number)
{
    zkl_text_put(text, name);
    zkl_text_named(text, behind, number);
    zkl_text_put(text, "\n");
}

static void put_recent_median(struct zkl_text *text, const struct zkl_fact *fact)
{
    int64_t median;
    zkl_text_put(text, fact->name);
    zkl_text_put(text, "{quantile=\"0.5\"} ");
    if (zkl_sample_window_median(fact->recent, text->server->clock.now_ms, &median)) {
        zkl_text_i64(text, median);
    } else {
        zkl_text_put(text, "NaN");
    }
    zkl_text_put(text, "\n");
}

static void put_summary(struct zkl_text *text, const struct zkl_fact *fact)
{
    static const struct {
        const char *label;
        uint64_t of_thousand;
    } QUANTILES[] = { { "{quantile=\"0.5\"} ", 500 },
                      { "{quantile=\"0.9\"} ", 900 },
                      { "{quantile=\"0.99\"} ", 990 } };
    put_type(text, fact->name, " summary\n");
    for (size_t i = 0; fact->spread != NULL && i < sizeof QUANTILES / sizeof QUANTILES[0]; i++) {
        put_sample(text, fact->name, QUANTILES[i].label,
                   zkl_fact_quantile(fact, QUANTILES[i].of_thousand));
    }
    if (fact->recent != NULL) put_recent_median(text, fact);
    put_sample(text, fact->name, "_sum ", fact->numbers->sum_ms);
    put_sample(text, fact->name, "_count ", (int64_t)fact->numbers->count);
}

/* As in Apache ZooKeeper, a server that does not serve has no gauges. An alert on that
 * must also fire in read-only mode. */
static bool has_gauges(const struct zkl_server *server)
{
    return zkl_lets_clients_in(server) && server->role != ZKL_READ_ONLY;
}

static void put_gauge(struct zkl_text *text, const struct zkl_fact *fact)
{
    put_type(text, fact->name, " gauge\n");
    put_sample(text, fact->name, " ", fact->number);
}

static void put_fact(struct zkl_text *text, const struct zkl_fact *fact)
{
    bool serves = has_gauges(text->server);
    switch (fact->kind) {
    case ZKL_FACT_TEXT: break;
    case ZKL_FACT_GAUGE:
        if (serves) put_gauge(text, fact);
        break;
    case ZKL_FACT_COUNTER:
        put_type(text, fact->name, " counter\n");
        put_sample(text, fact->name, " ", fact->number);
        break;
    case ZKL_FACT_AVERAGE:
        if (!serves) break;
        put_type(text, fact->name, " gauge\n");
        zkl_text_put(text, fact->name);
        zkl_text_put(text, " ");
        zkl_text_average(text, fact->numbers);
        zkl_text_put(text, "\n");
        break;
    case ZKL_FACT_SUMMARY:
        put_summary(text, fact);
        break;
    }
}

int zkl_server_metrics(struct zkl_server *server, struct zkl_clock clock, struct zkl_buffer *page)
{
    server->clock = clock;
    struct zkl_text text = zkl_text_into(server, page);
    zkl_text_facts(&text, put_fact);
    /* A hung disk or an expired date may be why it does not serve, so their alerts must fire. */
    if (!has_gauges(server)) {
        zkl_text_disk_facts(&text, put_gauge);
        zkl_text_tls_facts(&text, put_gauge, false);
    }
    return text.starved ? ZKL_E_NOMEM : ZKL_OK;
}
