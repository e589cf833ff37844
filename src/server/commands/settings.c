/* How this server was started, in lines key=value that its driver has written: for the four-letter words
 * conf, envi and dirs, and as members of JSON. */
#include "base/decimal.h"
#include "server/access/schemes.h"
#include "server/commands/json.h"
#include "wire/member_line.h"

enum { NAME_SIZE_MAX = 64 };

/* A line without its end. Without `=` it is a headline: value.base is NULL. */
struct setting {
    struct zkl_slice name, value;
};

static struct setting next_setting(struct zkl_slice *lines)
{
    const uint8_t *end = memchr(lines->base, '\n', lines->size);
    size_t size = end != NULL ? (size_t)(end - lines->base) : lines->size;
    struct setting setting = { { lines->base, size }, { NULL, 0 } };
    const uint8_t *equals = memchr(lines->base, '=', size);
    if (equals != NULL) {
        setting.name.size = (size_t)(equals - lines->base);
        setting.value = (struct zkl_slice) { equals + 1, size - setting.name.size - 1 };
    }
    size_t taken = end != NULL ? size + 1 : size;
    lines->base += taken;
    lines->size -= taken;
    return setting;
}

/* A member's list and ports can change while it runs. */
static struct zkl_slice config_text(const struct zkl_server *server)
{
    return server->report.config_text.size > 0 ? server->report.config_text
                                               : server->options.config_text;
}

static bool is_named(const struct setting *setting, const char *name)
{
    return setting->name.size == strlen(name) &&
           memcmp(setting->name.base, name, setting->name.size) == 0;
}

/* --- as members --------------------------------------------------------------------- */

/* clientPort is client_port there. */
static void put_member(struct zkl_text *text, const struct setting *setting)
{
    char name[NAME_SIZE_MAX];
    size_t size = 0;
    for (size_t i = 0; i < setting->name.size && size + 2 < sizeof name; i++) {
        char letter = (char)setting->name.base[i];
        bool is_capital = letter >= 'A' && letter <= 'Z';
        if (is_capital) name[size++] = '_';
        name[size++] = (char)(is_capital ? letter - 'A' + 'a' : letter);
    }
    name[size] = '\0';
    int64_t number;
    if (zkl_parse_decimal(setting->value, &number)) zkl_json_number(text, name, number);
    else zkl_json_words(text, name, setting->value);
}

/* --- the words ------------------------------------------------------------------------ */

static void put_setting(struct zkl_text *text, const struct setting *setting)
{
    if (zkl_text_is_json(text)) {
        if (setting->value.base != NULL) put_member(text, setting);
        return;
    }
    zkl_text_slice(text, setting->name);
    if (setting->value.base != NULL) zkl_text_put(text, "=");
    zkl_text_slice(text, setting->value);
    zkl_text_put(text, "\n");
}

/* What changes while the server runs is as the driver has told it last. */
void zkl_say_conf(struct zkl_text *text)
{
    const struct zkl_report *report = &text->server->report;
    struct zkl_slice lines = config_text(text->server);
    while (lines.size > 0) {
        struct setting setting = next_setting(&lines);
        char digits[ZKL_DECIMAL_SIZE_MAX];
        bool is_data = is_named(&setting, "dataDirSize");
        if (is_data || is_named(&setting, "dataLogSize")) {
            int64_t bytes = is_data ? report->data_bytes : report->log_bytes;
            setting.value = (struct zkl_slice) { (const uint8_t *)digits,
                                                 zkl_format_decimal(digits, bytes) };
        }
        put_setting(text, &setting);
    }
}

void zkl_say_envi(struct zkl_text *text)
{
    struct setting version = { zkl_text("zookeeper.version"), text->server->options.version };
    struct zkl_slice lines = text->server->options.environment;
    if (!zkl_text_is_json(text)) zkl_text_put(text, "Environment:\n");
    put_setting(text, &version);
    while (lines.size > 0) {
        struct setting setting = next_setting(&lines);
        put_setting(text, &setting);
    }
}

void zkl_say_dirs(struct zkl_text *text)
{
    const struct zkl_report *report = &text->server->report;
    if (zkl_text_is_json(text)) {
        zkl_json_number(text, "datadir_size", report->data_bytes);
        zkl_json_number(text, "logdir_size", report->log_bytes);
        return;
    }
    zkl_text_named(text, "datadir_size: ", report->data_bytes);
    zkl_text_named(text, "\nlogdir_size: ", report->log_bytes);
    zkl_text_put(text, "\n");
}

/* --- the members of an ensemble ------------------------------------------------------- */

/* "HOST:PORT", in an array: Apache's members can have several. */
static void put_address(struct zkl_text *text, const char *name, struct zkl_slice host,
                        struct zkl_slice port)
{
    zkl_json_open(text, name, '[');
    zkl_json_next(text, NULL);
    zkl_text_put(text, "\"");
    zkl_json_inside(text, host);
    zkl_text_put(text, ":");
    zkl_json_inside(text, port);
    zkl_text_put(text, "\"");
    zkl_json_close(text);
}

/* Of a line server.1=zk1:2888:3888:participant;zk1:2181, whose end may be missing. */
static void put_voter(struct zkl_text *text, struct zkl_slice number, struct zkl_slice value)
{
    struct zkl_member_line line = zkl_member_line_split(value);
    char id[ZKL_DECIMAL_SIZE_MAX + 1];
    if (!zkl_slice_is(line.role, "participant") || number.size >= sizeof id) return;
    memcpy(id, number.base, number.size);
    id[number.size] = '\0';
    zkl_json_open(text, id, '{');
    put_address(text, "server_addresses", line.host, line.quorum_port);
    put_address(text, "election_addresses", line.host, line.election_port);
    zkl_json_words(text, "client_address", line.clients[0].text);
    zkl_json_words(text, "learner_type", line.role);
    zkl_json_close(text);
}

void zkl_say_voting_view(struct zkl_text *text)
{
    static const char SERVER[] = "server.";
    struct zkl_slice lines = config_text(text->server);
    zkl_json_open(text, "current_config", '{');
    while (lines.size > 0) {
        struct setting line = next_setting(&lines);
        bool is_member = line.name.size > strlen(SERVER) && line.value.base != NULL &&
                         memcmp(line.name.base, SERVER, strlen(SERVER)) == 0;
        if (!is_member) continue;
        struct zkl_slice number = { line.name.base + strlen(SERVER),
                                    line.name.size - strlen(SERVER) };
        put_voter(text, number, line.value);
    }
    zkl_json_close(text);
}
