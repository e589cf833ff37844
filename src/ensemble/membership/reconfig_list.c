/* See reconfig_list.h. */
#include "ensemble/membership/reconfig_list.h"

#include "base/buffer.h"
#include "ensemble/membership/groups.h"
#include "wire/codec.h"
#include "wire/member_line.h"
#include "wire/properties.h"
#include "wire/writer.h"

enum { HOST_SIZE_MAX = 253 }; /* of a DNS name */

/* The list so far. Its slices point into the active list and into the text of the request. */
struct draft {
    struct zkl_member_address servers[ZKL_MEMBERS_MAX];
    struct zkl_slice values[ZKL_MEMBERS_MAX]; /* in a preview, which has only the servers' ids */
    size_t count;
    struct zkl_buffer groups; /* the group.N and weight.N entries, each after a newline */
    int32_t code;
    bool is_preview;
};

static int32_t code_of(int status)
{
    if (status == ZKL_OK) return 0;
    return status == ZKL_E_NOMEM ? ZKL_RECONFIG_NOMEM : ZKL_CODE_BADARGUMENTS;
}

static void remove_server(struct draft *draft, int64_t id)
{
    for (size_t i = 0; i < draft->count; i++) {
        if (draft->servers[i].id != id) continue;
        draft->servers[i] = draft->servers[--draft->count];
        draft->values[i] = draft->values[draft->count];
    }
}

static int32_t put_server(struct draft *draft, const struct zkl_member_address *server,
                          struct zkl_slice value)
{
    remove_server(draft, server->id);
    if (draft->count == ZKL_MEMBERS_MAX) return ZKL_CODE_BADARGUMENTS;
    draft->values[draft->count] = value;
    draft->servers[draft->count++] = *server;
    return 0;
}

/* --- one server -------------------------------------------------------------------------------- */

static int32_t check_port(struct zkl_slice text)
{
    int64_t port;
    if (!zkl_parse_decimal(text, &port) || port == 0 || port < INT32_MIN || port > INT32_MAX) {
        return ZKL_CODE_BADARGUMENTS;
    }
    return port < 0 || port > UINT16_MAX ? ZKL_CODE_MARSHALLINGERROR : 0;
}

/* Without brackets, the colons of a client host are ambiguous. */
static bool has_bare_colon(struct zkl_slice host)
{
    return host.size > 0 && host.base[0] != '[' && memchr(host.base, ':', host.size) != NULL;
}

static int32_t check_client(const struct zkl_client_part *part)
{
    if (has_bare_colon(part->host) || zkl_without_brackets(part->host).size > HOST_SIZE_MAX) {
        return ZKL_CODE_BADARGUMENTS;
    }
    return part->text.size > 0 ? check_port(part->port) : 0;
}

static bool is_same_host(struct zkl_slice a, struct zkl_slice b)
{
    if (a.size != b.size) return false;
    for (size_t i = 0; i < a.size; i++) {
        if ((a.base[i] | 0x20) != (b.base[i] | 0x20)) return false;
    }
    return true;
}

/* The member could open only one of the two. */
static bool shares_client_port(const struct zkl_member_address *server)
{
    const struct zkl_client_address *plain = &server->clients[ZKL_CLIENTS_PLAIN];
    const struct zkl_client_address *tls = &server->clients[ZKL_CLIENTS_TLS];
    return plain->port != 0 && plain->port == tls->port &&
           (zkl_host_is_wildcard(plain->host) || zkl_host_is_wildcard(tls->host) ||
            is_same_host(plain->host, tls->host));
}

static int32_t read_server(const struct draft *draft, struct zkl_slice id_text,
                           struct zkl_slice value, struct zkl_member_address *server)
{
    struct zkl_member_line line = zkl_member_line_split(value);
    int64_t id;
    if (!zkl_parse_decimal(id_text, &id)) return ZKL_CODE_MARSHALLINGERROR;
    *server = (struct zkl_member_address) { .id = id };
    if (draft->is_preview) return 0;
    int32_t code = check_client(&line.clients[ZKL_CLIENTS_PLAIN]);
    if (code == 0) code = check_client(&line.clients[ZKL_CLIENTS_TLS]);
    if (code == 0 && line.has_several_addresses) code = ZKL_CODE_BADARGUMENTS;
    if (code == 0) code = check_port(line.quorum_port);
    if (code == 0) code = check_port(line.election_port);
    if (code == 0) code = code_of(zkl_config_read_address(id, value, server));
    if (code != 0) return code;
    /* Java resolves an empty host name to the loopback address, not to the wildcard. */
    for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++) {
        if (line.clients[kind].has_host && server->clients[kind].host.size == 0) {
            server->clients[kind].host = zkl_text("localhost");
        }
    }
    bool is_valid = server->quorum_port != server->election_port && !shares_client_port(server) &&
                    server->host.size <= HOST_SIZE_MAX;
    return is_valid ? 0 : ZKL_CODE_BADARGUMENTS;
}

/* --- two servers at one address ---------------------------------------------------------------- */

/* Such a host means another machine to each server. Names are not resolved here. */
static bool is_relative(struct zkl_slice host)
{
    return zkl_host_is_wildcard(host) || (host.size > 4 && memcmp(host.base, "127.", 4) == 0) ||
           is_same_host(host, zkl_text("localhost")) || is_same_host(host, zkl_text("::1")) ||
           is_same_host(host, zkl_text("0:0:0:0:0:0:0:1"));
}

static bool listens_at(const struct zkl_member_address *server, struct zkl_slice host,
                       uint16_t port)
{
    if (is_relative(host)) return false;
    for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++) {
        const struct zkl_client_address *client = &server->clients[kind];
        if (port == client->port && is_same_host(host, client->host)) return true;
    }
    return (port == server->quorum_port || port == server->election_port) &&
           is_same_host(host, server->host);
}

static bool has_conflict(const struct draft *draft, const struct zkl_member_address *joiner)
{
    for (size_t i = 0; i < draft->count; i++) {
        const struct zkl_member_address *other = &draft->servers[i];
        if (other->id == joiner->id) continue;
        if (listens_at(other, joiner->host, joiner->quorum_port) ||
            listens_at(other, joiner->host, joiner->election_port)) {
            return true;
        }
        for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++) {
            if (listens_at(other, joiner->clients[kind].host, joiner->clients[kind].port))
                return true;
        }
    }
    return false;
}

/* --- incremental: servers that leave and servers that join -------------------------------------- */

/* Takes the next item before a `mark`, without the spaces around it. Skips empty items. */
static bool next_item(struct zkl_slice *text, uint8_t mark, struct zkl_slice *item)
{
    while (text->size > 0) {
        *item = zkl_config_take(text, mark);
        while (item->size > 0 && item->base[item->size - 1] <= ' ') item->size--;
        for (; item->size > 0 && item->base[0] <= ' '; item->size--) item->base++;
        if (item->size > 0) return true;
    }
    return false;
}

/* "server.4=HOST:2888:3888;2181". Whatever precedes the last dot of the key is not checked. */
static int32_t join(struct draft *draft, struct zkl_slice entry)
{
    struct zkl_slice key, value, extra;
    struct zkl_member_address server;
    if (!next_item(&entry, '=', &key) || !next_item(&entry, '=', &value) ||
        next_item(&entry, '=', &extra)) {
        return ZKL_CODE_BADARGUMENTS;
    }
    size_t at = key.size;
    while (at > 0 && key.base[at - 1] != '.') at--;
    struct zkl_slice id = { key.base + at, key.size - at };
    int32_t code = read_server(draft, id, value, &server);
    if (code != 0) return code;
    bool has_client = server.clients[ZKL_CLIENTS_PLAIN].port != 0 ||
                      server.clients[ZKL_CLIENTS_TLS].port != 0;
    if (!draft->is_preview && (!has_client || has_conflict(draft, &server))) {
        return ZKL_CODE_BADARGUMENTS;
    }
    return put_server(draft, &server, value);
}

static int32_t read_changes(struct draft *draft, const struct zkl_request *request)
{
    struct zkl_slice leaving = request->leaving, joining = request->joining, item;
    if (leaving.size > ZKL_LIST_SIZE_MAX || joining.size > ZKL_LIST_SIZE_MAX) {
        return ZKL_CODE_BADARGUMENTS;
    }
    while (next_item(&leaving, ',', &item)) {
        int64_t id;
        if (!zkl_parse_decimal(item, &id)) return ZKL_CODE_MARSHALLINGERROR;
        remove_server(draft, id);
    }
    while (next_item(&joining, ',', &item)) {
        int32_t code = join(draft, item);
        if (code != 0) return code;
    }
    return 0;
}

/* --- bulk: the whole list, in the syntax of a zoo.cfg ------------------------------------------- */

/* "group.1=1:2:3" or "weight.3=0". Only numbers are passed on to the parser of lists. */
static int32_t put_group_entry(struct draft *draft, const char *key, const char *value)
{
    if (!zkl_groups_is_numeric(zkl_text(key), zkl_text(value))) return ZKL_CODE_MARSHALLINGERROR;
    bool stored = zkl_buffer_append(&draft->groups, "\n", 1) &&
                  zkl_buffer_append(&draft->groups, key, strlen(key)) &&
                  zkl_buffer_append(&draft->groups, "=", 1) &&
                  zkl_buffer_append(&draft->groups, value, strlen(value));
    return stored ? 0 : ZKL_RECONFIG_NOMEM;
}

static int32_t read_entry(struct draft *draft, const char *key, const char *value)
{
    struct zkl_slice id = zkl_text(key);
    if (zkl_config_skip(&id, "server.")) {
        struct zkl_member_address server;
        int32_t code = read_server(draft, id, zkl_text(value), &server);
        return code != 0 ? code : put_server(draft, &server, zkl_text(value));
    }
    if (zkl_groups_is_key(zkl_text(key))) return put_group_entry(draft, key, value);
    if (strcmp(key, "version") != 0) return ZKL_CODE_BADARGUMENTS;
    uint64_t replaced;
    return zkl_parse_hex(zkl_text(value), &replaced) ? 0 : ZKL_CODE_MARSHALLINGERROR;
}

static bool on_entry(void *user, int line, const char *key, const char *value)
{
    struct draft *draft = user;
    (void)line;
    draft->code = read_entry(draft, key, value);
    return draft->code == 0;
}

/* Entries are separated by commas or newlines. The draft points into `copy` afterwards. */
static int32_t read_members(struct draft *draft, struct zkl_slice members, struct zkl_buffer *copy)
{
    const char *why;
    if (members.size > ZKL_LIST_SIZE_MAX) return ZKL_CODE_BADARGUMENTS;
    if (!zkl_buffer_reserve(copy, members.size + 1)) return ZKL_RECONFIG_NOMEM;
    uint8_t *text = zkl_buffer_end(copy);
    for (size_t i = 0; i < members.size; i++) {
        text[i] = members.base[i] == ',' ? '\n' : members.base[i];
    }
    int line = zkl_properties_read((char *)text, members.size, on_entry, draft, &why);
    return line > 0 ? ZKL_CODE_BADARGUMENTS : draft->code;
}

/* --- the result -------------------------------------------------------------------------------- */

static int32_t check_voters(const struct zkl_config *list, bool is_bulk, bool allows_one_voter)
{
    if (list->voter_count >= (allows_one_voter ? 1 : 2)) return 0;
    bool has_observers = list->count > list->voter_count;
    return is_bulk && (allows_one_voter || has_observers) ? ZKL_CODE_MARSHALLINGERROR
                                                          : ZKL_CODE_BADARGUMENTS;
}

static void write_draft(struct zkl_writer *writer, const struct draft *draft)
{
    size_t size = zkl_buffer_size(&draft->groups);
    zkl_config_write(writer, draft->servers, draft->count, 0);
    if (size > 0) zkl_write_raw(writer, zkl_buffer_start(&draft->groups), size);
}

/* Goes through the parser that every member will apply to the text. */
static int32_t finish(const struct zkl_allocator *allocator, const struct draft *draft,
                      int64_t version, struct zkl_config **next)
{
    struct zkl_writer writer = { NULL, 0, 0 };
    struct zkl_config_view view;
    struct zkl_buffer text;
    write_draft(&writer, draft);
    zkl_buffer_init(&text, allocator);
    if (!zkl_buffer_reserve(&text, writer.size)) return ZKL_RECONFIG_NOMEM;
    writer = (struct zkl_writer) { zkl_buffer_end(&text), writer.size, 0 };
    write_draft(&writer, draft);
    int status = zkl_config_read((struct zkl_slice) { writer.base, writer.size }, &view);
    if (status == ZKL_OK) {
        *next = zkl_config_create(allocator, view.servers, view.config.count, version, &status);
    }
    zkl_buffer_free(&text);
    return code_of(status);
}

int32_t zkl_reconfig_list(const struct zkl_allocator *allocator, const struct zkl_config *active,
                          const struct zkl_request *request, bool allows_one_voter, int64_t version,
                          struct zkl_config **next)
{
    struct draft draft = { .count = 0 };
    struct zkl_buffer copy;
    bool is_bulk = request->members.base != NULL;
    *next = NULL;
    if (!is_bulk) {
        if (active->grouped) return ZKL_CODE_BADARGUMENTS;
        for (size_t i = 0; i < active->count; i++)
            draft.servers[draft.count++] = active->servers[i];
    }
    zkl_buffer_init(&draft.groups, allocator);
    zkl_buffer_init(&copy, allocator);
    int32_t code = is_bulk ? read_members(&draft, request->members, &copy)
                           : read_changes(&draft, request);
    if (code == 0) code = finish(allocator, &draft, version, next);
    zkl_buffer_free(&copy);
    zkl_buffer_free(&draft.groups);
    if (code == 0) code = check_voters(*next, is_bulk, allows_one_voter);
    if (code != 0) {
        zkl_config_free(allocator, *next);
        *next = NULL;
    }
    return code;
}

static void write_preview(struct zkl_writer *writer, const struct draft *draft)
{
    for (size_t i = 0; i < draft->count; i++) {
        char id[ZKL_DECIMAL_SIZE_MAX];
        zkl_write_raw(writer, (const uint8_t *)"\nserver.", strlen("\nserver."));
        zkl_write_raw(writer, (const uint8_t *)id, zkl_format_decimal(id, draft->servers[i].id));
        zkl_write_raw(writer, (const uint8_t *)"=", 1);
        zkl_write_raw(writer, draft->values[i].base, draft->values[i].size);
    }
    size_t size = zkl_buffer_size(&draft->groups);
    if (size > 0) zkl_write_raw(writer, zkl_buffer_start(&draft->groups), size);
}

int32_t zkl_reconfig_preview(const struct zkl_allocator *allocator, struct zkl_slice active,
                             const struct zkl_request *request, struct zkl_writer *writer)
{
    struct draft draft = { .is_preview = true };
    struct zkl_buffer copy;
    bool is_bulk = request->members.base != NULL;
    zkl_buffer_init(&draft.groups, allocator);
    zkl_buffer_init(&copy, allocator);
    int32_t code = read_members(&draft, is_bulk ? request->members : active, &copy);
    if (code == 0 && !is_bulk) {
        zkl_buffer_clear(&draft.groups); /* only a complete list can have groups */
        code = read_changes(&draft, request);
    }
    if (code == 0) write_preview(writer, &draft);
    zkl_buffer_free(&copy);
    zkl_buffer_free(&draft.groups);
    return code;
}
