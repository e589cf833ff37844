/* The text form of a member list. See config.h. */
#include "ensemble/membership/config.h"
#include "ensemble/membership/groups.h"
#include "wire/codec.h"
#include "wire/member_line.h"
#include "wire/writer.h"

/* --- writing ----------------------------------------------------------------------------------- */

static void put_slice(struct zkl_writer *writer, struct zkl_slice text)
{
    zkl_write_raw(writer, text.base, text.size);
}

static void put(struct zkl_writer *writer, const char *text)
{
    put_slice(writer, zkl_text(text));
}

static void put_number(struct zkl_writer *writer, const char *before, int64_t number)
{
    char digits[ZKL_DECIMAL_SIZE_MAX];
    put(writer, before);
    zkl_write_raw(writer, (const uint8_t *)digits, zkl_format_decimal(digits, number));
}

void zkl_address_write(struct zkl_writer *writer, struct zkl_slice host, uint16_t port)
{
    bool ipv6 = host.size > 0 && memchr(host.base, ':', host.size) != NULL;
    if (ipv6) put(writer, "[");
    put_slice(writer, host);
    put_number(writer, ipv6 ? "]:" : ":", port);
}

static void write_server(struct zkl_writer *writer, const struct zkl_member_address *server)
{
    put_number(writer, "server.", server->id);
    put(writer, "=");
    if (server->addresses.size > 0) {
        put_slice(writer, server->addresses);
    } else {
        zkl_address_write(writer, server->host, server->quorum_port);
        put_number(writer, ":", server->election_port);
        put(writer, server->observer ? ":observer" : ":participant");
    }
    bool has_tls = server->clients[ZKL_CLIENTS_TLS].port != 0;
    for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++) {
        const struct zkl_client_address *client = &server->clients[kind];
        if (client->port != 0 || has_tls) put(writer, ";");
        if (client->port == 0) continue;
        zkl_address_write(writer, client->host.size > 0 ? client->host : zkl_text("0.0.0.0"),
                          client->port);
    }
    put(writer, "\n");
}

/* The lowest group above `after`; -1: none. */
static int64_t next_group(const struct zkl_member_address *servers, size_t count, int64_t after)
{
    int64_t next = -1;
    for (size_t i = 0; i < count; i++) {
        int64_t group = servers[i].group;
        if (servers[i].grouped && group > after && (next < 0 || group < next)) next = group;
    }
    return next;
}

static void write_groups(struct zkl_writer *writer, const struct zkl_member_address *servers,
                         size_t count)
{
    for (int64_t group = -1; (group = next_group(servers, count, group)) >= 0;) {
        const char *separator = "=";
        put_number(writer, "group.", group);
        for (size_t i = 0; i < count; i++) {
            if (!servers[i].grouped || servers[i].group != group) continue;
            put_number(writer, separator, servers[i].id);
            separator = ":";
        }
        put(writer, "\n");
    }
    for (size_t i = 0; i < count; i++) {
        if (!servers[i].grouped) continue;
        put_number(writer, "weight.", servers[i].id);
        put_number(writer, "=", servers[i].weight);
        put(writer, "\n");
    }
}

void zkl_config_write(struct zkl_writer *writer, const struct zkl_member_address *servers,
                      size_t count, int64_t version)
{
    char digits[ZKL_HEX_SIZE_MAX];
    size_t size = zkl_format_hex(digits, (uint64_t)version);
    for (size_t i = 0; i < count; i++) write_server(writer, &servers[i]);
    write_groups(writer, servers, count);
    put(writer, "version=");
    zkl_write_raw(writer, (const uint8_t *)digits + 2, size - 2); /* without "0x" */
}

static void say_role(const struct zkl_config *config, bool observers, const char **separator,
                     struct zkl_words *words)
{
    size_t count = observers ? config->count - config->voter_count : config->voter_count, said = 0;
    if (count == 0) return;
    zkl_words_put(words, *separator);
    *separator = ", ";
    zkl_words_put(words, observers ? "observer" : "voter");
    if (count > 1) zkl_words_put(words, "s");
    for (size_t i = 0; i < config->count; i++) {
        if (config->servers[i].observer != observers) continue;
        zkl_words_put(words, said == 0 ? " " : said == count - 1 ? " and " : ", ");
        zkl_words_number(words, config->servers[i].id);
        said++;
    }
}

void zkl_config_say(const struct zkl_config *config, struct zkl_words *words)
{
    const char *separator = config->grouped ? "groups with weights, " : "";
    say_role(config, false, &separator, words);
    say_role(config, true, &separator, words);
}

/* --- parsing ----------------------------------------------------------------------------------- */

static bool read_port(struct zkl_slice text, uint16_t *port)
{
    int64_t number;
    if (!zkl_parse_decimal(text, &number) || number < 0 || number > UINT16_MAX) return false;
    *port = (uint16_t)number;
    return true;
}

/* A host is written back into lists and files, where it must stay one field of one line. */
static bool is_printable(struct zkl_slice text, const char *forbidden)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.base[i];
        if (byte <= ' ' || byte > '~') return false;
        if (memchr(forbidden, byte, strlen(forbidden)) != NULL) return false;
    }
    return true;
}

static bool read_host(struct zkl_slice field, struct zkl_slice *host)
{
    *host = zkl_without_brackets(field);
    return is_printable(*host, "[]|;\\");
}

static bool has_valid_role(const struct zkl_member_line *line)
{
    static const char word[] = "participant";
    if (line->field_count == 3 || line->is_observer) return line->field_count <= 4;
    if (line->field_count != 4 || line->role.size != sizeof word - 1) return false;
    for (size_t i = 0; i < line->role.size; i++) {
        if ((line->role.base[i] | 0x20) != word[i]) return false;
    }
    return true;
}

int zkl_config_read_address(int64_t id, struct zkl_slice value, struct zkl_member_address *server)
{
    struct zkl_member_line parts = zkl_member_line_split(value);
    *server = (struct zkl_member_address) { .id = id, .observer = parts.is_observer };
    if (parts.has_several_addresses) server->addresses = parts.addresses;
    bool valid = id >= 0 && id <= ZKL_SERVER_ID_MAX && has_valid_role(&parts) &&
                 is_printable(server->addresses, "\\") && read_host(parts.host, &server->host) &&
                 server->host.size > 0 && read_port(parts.quorum_port, &server->quorum_port) &&
                 read_port(parts.election_port, &server->election_port);
    for (int kind = 0; valid && kind < ZKL_CLIENT_KINDS; kind++) {
        const struct zkl_client_part *part = &parts.clients[kind];
        valid = part->text.size == 0 || (read_host(part->host, &server->clients[kind].host) &&
                                         read_port(part->port, &server->clients[kind].port));
    }
    return valid ? ZKL_OK : ZKL_E_CORRUPT;
}

static int read_server(struct zkl_slice line, struct zkl_member_address *server)
{
    struct zkl_slice key = zkl_config_take(&line, '=');
    int64_t id;
    if (!zkl_config_skip(&key, "server.") || !zkl_parse_decimal(key, &id)) return ZKL_E_CORRUPT;
    return zkl_config_read_address(id, line, server);
}

static void sort(struct zkl_member_address *servers, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        struct zkl_member_address server = servers[i];
        size_t at = i;
        for (; at > 0 && servers[at - 1].id > server.id; at--) servers[at] = servers[at - 1];
        servers[at] = server;
    }
}

int zkl_config_assemble(struct zkl_config_view *view, size_t count, int64_t version)
{
    struct zkl_config *config = &view->config;
    bool has_loose_voter = false;
    *config = (struct zkl_config) { .servers = view->servers, .count = count, .version = version };
    sort(view->servers, count);
    for (size_t i = 0; i < count; i++) {
        const struct zkl_member_address *server = &view->servers[i];
        if (server->id < 0 || server->id > ZKL_SERVER_ID_MAX) return ZKL_E_CORRUPT;
        if (i > 0 && server->id == view->servers[i - 1].id) return ZKL_E_CORRUPT;
        config->voter_count += !server->observer;
        if (!server->grouped) {
            has_loose_voter = has_loose_voter || !server->observer;
        } else if (server->group < 0 || server->weight < 0 || server->weight > ZKL_WEIGHT_MAX) {
            return ZKL_E_CORRUPT;
        } else {
            config->grouped = true;
        }
    }
    return config->grouped && has_loose_voter ? ZKL_E_CORRUPT : ZKL_OK;
}

static int read_groups(struct zkl_slice text, struct zkl_config_view *view)
{
    struct zkl_groups groups = { .weight_max = ZKL_WEIGHT_MAX, .servers = &view->config };
    size_t grouped = 0;
    while (text.size > 0) {
        struct zkl_slice value = zkl_config_take(&text, '\n'), key = zkl_config_take(&value, '=');
        if (zkl_groups_is_key(key) && zkl_groups_read(&groups, key, value, 0) != ZKL_GROUPS_OK) {
            return ZKL_E_CORRUPT;
        }
    }
    for (size_t i = 0; i < view->config.count; i++) {
        zkl_groups_assign(&groups, &view->servers[i]);
        grouped += view->servers[i].grouped;
    }
    /* Weights require groups, and a group may name only listed servers. */
    if (grouped == 0 || grouped < groups.groups.count) return ZKL_E_CORRUPT;
    return zkl_config_assemble(view, view->config.count, view->config.version);
}

int zkl_config_read(struct zkl_slice text, struct zkl_config_view *view)
{
    size_t count = 0;
    uint64_t version = 0;
    bool has_groups = false;
    while (text.size > 0 && text.base[text.size - 1] == '\n') text.size--;
    if (text.size > ZKL_LIST_SIZE_MAX) return ZKL_E_LIMIT;
    for (struct zkl_slice rest = text; rest.size > 0;) {
        struct zkl_slice line = zkl_config_take(&rest, '\n');
        if (zkl_groups_is_key(line)) {
            has_groups = true;
        } else if (zkl_config_skip(&line, "version=")) {
            if (!zkl_parse_hex(line, &version)) return ZKL_E_CORRUPT;
        } else if (line.size > 0) {
            if (count == ZKL_MEMBERS_MAX) return ZKL_E_LIMIT;
            if (read_server(line, &view->servers[count++]) != ZKL_OK) return ZKL_E_CORRUPT;
        }
    }
    int status = zkl_config_assemble(view, count, (int64_t)version);
    if (status == ZKL_OK && has_groups) status = read_groups(text, view);
    view->config.text = text;
    return status;
}

/* Also for a list that this server cannot use: it may still replace the one that it has. */
int64_t zkl_config_version(struct zkl_slice text)
{
    uint64_t version = 0;
    bool has_voter = false;
    while (text.size > 0) {
        struct zkl_slice line = zkl_config_take(&text, '\n');
        int64_t id;
        if (zkl_config_skip(&line, "server.")) {
            if (!zkl_parse_decimal(zkl_config_take(&line, '='), &id) || line.size == 0) return 0;
            has_voter = has_voter || !zkl_member_line_split(line).is_observer;
        } else if (zkl_config_skip(&line, "version=")) {
            if (!zkl_parse_hex(line, &version)) return 0;
        } else if (line.size > 0 && !zkl_groups_is_key(line)) {
            return 0;
        }
    }
    return has_voter && version <= INT64_MAX ? (int64_t)version : 0;
}
