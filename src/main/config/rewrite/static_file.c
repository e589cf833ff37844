/* See static_file.h. */
#define _DEFAULT_SOURCE /* explicit_bzero */

#include "main/config/rewrite/static_file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "main/config/cfg_dynamic.h"
#include "main/config/rewrite/escape.h"
#include "wire/codec.h"
#include "wire/properties.h"

enum kind { OTHER, MEMBER, VERSION, POINTER, PEER_TYPE, CLIENT, SECURE, STANDALONE };

/* A comment, an empty line, or a setting with its continuation lines. */
struct entry {
    struct zkl_slice text;
    enum kind kind;
    int64_t version; /* VERSION and POINTER */
};

static bool is_line_end(uint8_t c)
{
    return c == '\n' || c == '\r';
}

static size_t entry_size(struct zkl_slice rest)
{
    size_t at = 0;
    while (at < rest.size && rest.base[at] <= ' ' && !is_line_end(rest.base[at])) at++;
    bool is_comment = at < rest.size && (rest.base[at] == '#' || rest.base[at] == '!');
    while (at < rest.size) {
        bool is_escaped = !is_comment && rest.base[at] == '\\' && at + 1 < rest.size;
        if (is_escaped) at++;
        uint8_t c = rest.base[at++];
        if (c == '\r' && at < rest.size && rest.base[at] == '\n') at++;
        if (is_line_end(c) && !is_escaped) break;
    }
    return at;
}

static bool classify(void *user, int line, const char *key, const char *value)
{
    struct entry *entry = user;
    uint64_t version;
    (void)line;
    if (strcmp(key, "version") == 0) {
        entry->kind = VERSION;
        if (zkl_parse_hex(zkl_text(value), &version)) entry->version = (int64_t)version;
    } else if (zkl_cfg_is_member_key(key)) {
        entry->kind = MEMBER;
    } else if (strcmp(key, "dynamicConfigFile") == 0) {
        entry->kind = POINTER;
        entry->version = zkl_cfg_name_version(value);
    } else if (strcmp(key, "peerType") == 0) {
        entry->kind = PEER_TYPE;
    } else if (strcmp(key, "clientPort") == 0 || strcmp(key, "clientPortAddress") == 0) {
        entry->kind = CLIENT;
    } else if (strcmp(key, "secureClientPort") == 0 ||
               strcmp(key, "secureClientPortAddress") == 0) {
        entry->kind = SECURE;
    } else if (strcmp(key, "standaloneEnabled") == 0) {
        entry->kind = STANDALONE;
    }
    return true;
}

/* false: out of memory. */
static bool take_entry(struct zkl_slice *rest, struct entry *entry)
{
    size_t size = entry_size(*rest);
    *entry = (struct entry) { .text = { rest->base, size }, .kind = OTHER };
    char *copy = malloc(size + 1);
    if (copy == NULL) return false;
    memcpy(copy, rest->base, size);
    zkl_properties_read_leniently(copy, size, classify, entry);
    explicit_bzero(copy, size); /* passwords */
    free(copy);
    *rest = (struct zkl_slice) { rest->base + size, rest->size - size };
    return true;
}

bool zkl_static_file_scan(struct zkl_static_file *file)
{
    struct entry entry;
    file->is_dynamic = false;
    file->version = 0;
    for (struct zkl_slice rest = file->text; rest.size > 0;) {
        if (!take_entry(&rest, &entry)) return false;
        if (entry.kind == POINTER) file->is_dynamic = true;
        if (entry.kind == (file->is_dynamic ? POINTER : VERSION)) file->version = entry.version;
    }
    return true;
}

bool zkl_static_file_members(const struct zkl_static_file *file, struct zkl_buffer *members)
{
    struct entry entry;
    for (struct zkl_slice rest = file->text; rest.size > 0;) {
        if (!take_entry(&rest, &entry)) return false;
        if (entry.kind == MEMBER && !zkl_buffer_append(members, entry.text.base, entry.text.size))
            return false;
    }
    return true;
}

static int put_setting(struct zkl_buffer *result, const char *key, const char *value)
{
    char escaped[6 * PATH_MAX];
    if (!zkl_properties_escape(value, escaped, sizeof escaped)) return -EINVAL;
    bool done = zkl_buffer_append(result, key, strlen(key)) && zkl_buffer_append(result, "=", 1) &&
                zkl_buffer_append(result, escaped, strlen(escaped)) &&
                zkl_buffer_append(result, "\n", 1);
    return done ? 0 : -ENOMEM;
}

static bool stays(enum kind kind, const struct zkl_static_change *change)
{
    const struct zkl_client_binding *binding = change->binding;
    if (kind == CLIENT) return binding == NULL;
    if (kind == SECURE) return binding == NULL || !binding->ports[ZKL_CLIENTS_TLS].was_in_line;
    return kind == OTHER || (kind == STANDALONE && !change->has_one_voter);
}

static int put_client_address(struct zkl_buffer *result, const struct zkl_client_port *client,
                              const char *port_key, const char *address_key)
{
    char port[16];
    if (client->port < 0 || zkl_client_port_is_in_line(client)) return 0;
    snprintf(port, sizeof port, "%d", (int)client->port);
    int status = put_setting(result, port_key, port);
    if (status != 0 || client->host[0] == '\0') return status;
    return put_setting(result, address_key, client->host);
}

static int put_change(struct zkl_buffer *result, const struct zkl_static_change *change)
{
    int status = 0;
    if (!stays(CLIENT, change)) {
        status = put_client_address(result, &change->binding->ports[ZKL_CLIENTS_PLAIN],
                                    "clientPort", "clientPortAddress");
    }
    if (status == 0 && !stays(SECURE, change)) {
        status = put_client_address(result, &change->binding->ports[ZKL_CLIENTS_TLS],
                                    "secureClientPort", "secureClientPortAddress");
    }
    if (status == 0 && change->has_one_voter)
        status = put_setting(result, "standaloneEnabled", "false");
    return status == 0 ? put_setting(result, "dynamicConfigFile", change->dynamic_file) : status;
}

int zkl_static_file_rewrite(const struct zkl_static_file *file,
                            const struct zkl_static_change *change, struct zkl_buffer *result)
{
    struct entry entry;
    bool is_changed = false;
    for (struct zkl_slice rest = file->text; rest.size > 0;) {
        if (!take_entry(&rest, &entry)) return -ENOMEM;
        if (stays(entry.kind, change)) {
            if (!zkl_buffer_append(result, entry.text.base, entry.text.size)) return -ENOMEM;
        } else if (!is_changed && (entry.kind == MEMBER || entry.kind == POINTER)) {
            int status = put_change(result, change);
            if (status != 0) return status;
            is_changed = true;
        }
    }
    return is_changed ? 0 : -EINVAL;
}
