/* See membership.h. */
#include "main/config/membership.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/saved_text.h"
#include "host/input_file.h"
#include "main/config/cfg_file.h"
#include "ensemble/membership/config.h"
#include "main/config/client_address.h"
#include "main/machine.h"

#define BLANKS " \t\r\n"

enum { MYID_MAX = 256, IDS_TEXT_MAX = 256 };

/* "1, 2, 3". */
static void list_ids(const struct zkl_zoo_cfg *cfg, char text[IDS_TEXT_MAX])
{
    size_t used = 0;
    text[0] = '\0';
    for (size_t i = 0; i < cfg->server_count && used < IDS_TEXT_MAX; i++) {
        used += (size_t)snprintf(text + used, IDS_TEXT_MAX - used, "%s%lld", i > 0 ? ", " : "",
                                 (long long)cfg->servers[i].id);
    }
}

/* Keeps the first line that is not blank. Returns NULL, or why the file cannot be read. */
static const char *read_myid(const char *name, char text[MYID_MAX], bool *has_more)
{
    char *all;
    size_t total;
    int status = zkl_cfg_file_read(name, &all, &total);
    if (status != 0) return zkl_input_file_error(status);
    struct zkl_slice content = { (const uint8_t *)text, total < MYID_MAX ? total : MYID_MAX - 1 };
    memcpy(text, all, content.size);
    free(all);
    text[content.size] = '\0';
    const char *problem = zkl_saved_text_begin(&content);
    const char *line = (const char *)content.base;
    line += strspn(line, BLANKS);
    size_t size = strcspn(line, "\r\n");
    *has_more = line[size + strspn(line + size, BLANKS)] != '\0';
    memmove(text, line, size);
    text[size] = '\0';
    return problem;
}

static const struct zkl_server_line *find_own(const struct zkl_zoo_cfg *cfg, const char *text)
{
    char *end;
    long long id = strtoll(text, &end, 10);
    if (end == text || end[strspn(end, BLANKS)] != '\0') return NULL;
    for (size_t i = 0; i < cfg->server_count; i++) {
        if (cfg->servers[i].id == id) return &cfg->servers[i];
    }
    return NULL;
}

/* Both would listen there; the second one would say that the port is in use, and not by whom. */
static bool check_client_port(const struct zkl_zoo_cfg *cfg, const struct zkl_server_line *own,
                              zkl_cfg_tell_fn *tell, void *user)
{
    char why[160];
    bool elsewhere = cfg->client_address[0] != '\0' && strcmp(cfg->client_address, own->host) != 0;
    bool apart = cfg->client_port != own->quorum_port && cfg->client_port != own->election_port;
    if (apart || elsewhere) return true;
    snprintf(why, sizeof why,
             "clientPort=%d is also the quorum or election port of this entry: choose another "
             "port for clients",
             cfg->client_port);
    tell(user, ZKL_CFG_ERROR, own->line, why);
    return false;
}

/* As for secureClientPort, a TLS port without a key store stays closed if clients have another. */
static bool check_tls_port(struct zkl_zoo_cfg *cfg, const struct zkl_server_line *own,
                           zkl_cfg_tell_fn *tell, void *user)
{
    struct zkl_cfg_tls *tls = &cfg->tls;
    if (tls->port < 0 && tls->address[0] != '\0') {
        tell(
            user, ZKL_CFG_ERROR, own->line,
            "secureClientPortAddress requires a TLS port: set secureClientPort, or add the port to "
            "this entry");
        return false;
    }
    if (own->clients[ZKL_CLIENTS_TLS].port < 0 || tls->files.cert[0] != '\0') return true;
    bool has_plain_port = cfg->client_port >= 0;
    tell(user, has_plain_port ? ZKL_CFG_NOTE : ZKL_CFG_ERROR, own->line,
         "the TLS port of this entry stays closed without a certificate and its key: set "
         "ssl.keyStore.location");
    tls->port = -1;
    tls->address[0] = '\0';
    tls->lacks_key = true;
    return has_plain_port;
}

bool zkl_membership_find(struct zkl_zoo_cfg *cfg, zkl_cfg_tell_fn *tell, void *user)
{
    char name[ZKL_ZOO_CFG_PATH_MAX + 8], text[MYID_MAX], ids[IDS_TEXT_MAX];
    char why[ZKL_ZOO_CFG_PATH_MAX + IDS_TEXT_MAX + MYID_MAX + 256];
    snprintf(name, sizeof name, "%s/myid", cfg->data_directory);
    list_ids(cfg, ids);
    bool has_more = false;
    const char *problem = read_myid(name, text, &has_more);
    if (problem != NULL) {
        snprintf(why, sizeof why,
                 "cannot read %s: %s; it must contain the id of this server, "
                 "one of: %s",
                 name, problem, ids);
        tell(user, ZKL_CFG_ERROR, 0, why);
        return false;
    }
    const struct zkl_server_line *own = find_own(cfg, text);
    if (own == NULL) {
        snprintf(why, sizeof why,
                 "%s contains '%s', which matches no server.N entry; expected "
                 "one of: %s",
                 name, text, ids);
        tell(user, ZKL_CFG_ERROR, 0, why);
        return false;
    }
    cfg->own_id = own->id;
    if (has_more) {
        snprintf(why, sizeof why, "%s: the lines after the first are ignored", name);
        tell(user, ZKL_CFG_NOTE, 0, why);
    }
    if (cfg->peer_type[0] != '\0' && own->observer != (strcasecmp(cfg->peer_type, "observer") == 0)) {
        snprintf(why, sizeof why,
                 "peerType=%s is ignored: the entry server.%lld, which takes "
                 "precedence, has the role %s",
                 cfg->peer_type, (long long)own->id, own->observer ? "observer" : "participant");
        tell(user, ZKL_CFG_NOTE, own->line, why);
    }
    if (!zkl_client_address_merge(cfg, own, tell, user)) return false;
    if (!check_tls_port(cfg, own, tell, user)) return false;
    if (cfg->client_port >= 0) return check_client_port(cfg, own, tell, user);
    if (cfg->tls.port >= 0) return true;
    bool has_address = cfg->client_address[0] != '\0';
    tell(user, has_address ? ZKL_CFG_ERROR : ZKL_CFG_NOTE, own->line,
         "no client port is set, so no client can connect to this member: set clientPort, or "
         "append ';PORT' to this entry");
    return !has_address;
}

bool zkl_membership_listens_everywhere(const struct zkl_zoo_cfg *cfg)
{
    for (size_t i = 0; zkl_zoo_cfg_is_member(cfg) && i < cfg->server_count; i++) {
        const struct zkl_server_line *line = &cfg->servers[i];
        if (line->id == cfg->own_id)
            return cfg->quorum_on_all || zkl_host_is_wildcard(zkl_text(line->host));
    }
    return false;
}

struct zkl_member_options zkl_membership_options(
    const struct zkl_zoo_cfg *cfg, struct zkl_member_address members[ZKL_MEMBERS_MAX])
{
    for (size_t i = 0; i < cfg->server_count; i++) {
        const struct zkl_server_line *line = &cfg->servers[i];
        members[i] = (struct zkl_member_address) {
            .id = line->id,
            .observer = line->observer,
            .host = zkl_text(line->host),
            .quorum_port = line->quorum_port,
            .election_port = line->election_port,
            .grouped = line->grouped,
            .group = line->group,
            .weight = line->weight,
        };
        for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++) {
            const struct zkl_line_client *client = &line->clients[kind];
            members[i].clients[kind].host = zkl_text(client->host);
            members[i].clients[kind].port = client->port > 0 ? (uint16_t)client->port : 0;
        }
    }
    return (struct zkl_member_options) {
        .allocator = zkl_machine_allocator,
        .id = cfg->own_id,
        .members = members,
        .member_count = cfg->server_count,
        .list_version = cfg->list_version,
        .reconfig_enabled = cfg->reconfig_enabled,
        .tick_time_ms = cfg->tick_time_ms,
        .init_limit = cfg->init_limit,
        .sync_limit = cfg->sync_limit,
        .failover_delay_ms = cfg->failover_delay_ms == 0  ? ZKL_FAILOVER_OFF
                             : cfg->failover_delay_ms > 0 ? cfg->failover_delay_ms
                                                          : 0,
        .observer_master_port = (uint16_t)cfg->observer_master_port,
        .read_only = cfg->read_only_mode,
        .frame_size_max = (size_t)cfg->request_size_max,
        .allows_one_voter = !cfg->standalone_enabled,
    };
}
